# SPDX-License-Identifier: MIT
"""peerfs serve as process 1 of its own namespaces.  tests/install runs it in a real container."""

import os
import signal
import subprocess

import pytest

from devices import PATIENCE, PEERFS, Device, eventually, helper, read, write
from stepped import Stepped

NAMESPACES = ["unshare", "--mount", "--pid", "--fork", "--kill-child", "--mount-proc"]
UNPRIVILEGED = ["setpriv", "--bounding-set=-sys_admin", "--no-new-privs"]


def children(pid, *pattern):
    return [int(child) for child in subprocess.run(
        ["pgrep", "-P", str(pid), *pattern], capture_output=True, check=False).stdout.split()]


class Container(Device):
    """Its commands run outside the namespaces, as in a second container with the same volume."""

    def __init__(self, top, name):
        super().__init__(top, name)
        self.file, self.log = self.home + "/invitation", self.home + "/output"

    def launch(self, prefix=(), until="serving until stopped"):
        assert not self.crash_report()
        with open(self.log, "wb") as log:
            self.process = subprocess.Popen(
                [*NAMESPACES, *prefix, PEERFS, "serve", "--file", self.file, self.dir],
                env=self.environ, stdout=log, stderr=log)
        eventually(lambda: until in self.log_text() or self.process.poll() is not None)
        assert until in self.log_text(), self.log_text()
        self.first, = children(self.process.pid)

    def terminate(self):
        os.kill(self.first, signal.SIGTERM)
        assert self.process.wait(PATIENCE) == 0, self.log_text()
        assert self.log_text().endswith(" stopped\n"), self.log_text()

    def inside(self, *command):
        return subprocess.check_output(["nsenter", "-t", str(self.first), "-m", "-p", *command],
                                       env=self.environ, timeout=PATIENCE)


@helper
def invited(make, *options):
    a, box = make("alpha"), make("box", Container)
    a.create()
    write(a.path("file"), b"contents" * 1000)
    write(box.file, a.invite(*options).encode())
    return a, box


def it_keeps_and_mounts_when_it_can(make):
    a, box = invited(make)
    box.launch(UNPRIVILEGED)
    eventually(lambda: any(peer["keeper"] for peer in a.json("peers")["peers"]), what="the keeper")
    a.run("wait", "docs", "--copies", "1")
    assert box.status()["keeps"] and not box.status().get("mount")
    box.run("serve", "--check")
    box.terminate()
    box.run("serve", "--check", code=1)
    a.stop()

    box.launch()  # with the used invitation
    assert box.inside("cat", box.path("docs/file")) == b"contents" * 1000
    box.inside("cp", box.path("docs/file"), box.path("docs/copy"))
    box.terminate()

    os.unlink(box.file)
    box.launch()
    box.inside(PEERFS, "daemon", "restart")
    assert box.inside("cat", box.path("docs/copy")) == b"contents" * 1000
    box.inside(PEERFS, "umount", "docs")
    eventually(lambda: len(children(box.first)) == 2, what="only the daemon and the supervisor")
    assert len(children(box.first, "-f", "daemon hook companions")) == 1
    box.run("daemon", "stop")
    assert box.process.wait(PATIENCE) == 0


@pytest.mark.slow(22)
def an_interrupted_first_start_is_completed(make):
    a, box = invited(make)
    a.stop()
    box.launch(until="waiting for the inviting computer")
    eventually(lambda: box.json("daemon", "status")["folders"], what="the waiting join")
    box.run("serve", "--check", code=1)
    box.terminate()
    a.start()
    box.run("join", "--file", box.file, "--no-mount")
    box.stop()
    box.launch()
    assert box.status()["keeps"]
    box.terminate()


@pytest.mark.slow(2)
@pytest.mark.parametrize("saved", ["mount point", "state"])
def an_interrupted_first_mount_is_completed(make, saved):
    """The join has recorded that the folder stays unmounted."""
    _, box = invited(make)
    box.run("join", "--file", box.file, "--no-mount")
    path = box.home + ("/peerfs.conf" if saved == "mount point" else "/data/mounts/docs")
    before = read(path)
    os.makedirs(box.dir, exist_ok=True)
    Stepped(box, "mount", "docs", box.path("docs")).until(lambda: read(path) != before).kill()
    box.stop()
    box.launch()
    assert box.status()["mount"] == box.path("docs"), box.log_text()
    box.terminate()


def a_helper_fails_with_its_daemon(make):
    _, box = invited(make, "--role", "helper")
    box.launch()
    box.run("serve", "--check")
    os.kill(children(box.first, "-x", "peerfsd")[0], signal.SIGKILL)
    assert box.process.wait(PATIENCE) == 1
    write(box.file, b"nonsense")  # this must not take down the existing folder
    box.launch()
    box.run("serve", "--check")
    box.terminate()


def a_revoked_device_takes_a_new_invitation(make):
    a, box = invited(make)
    box.launch()
    a.run("revoke", "box")
    eventually(lambda: box.status().get("revoked"), what="the revocation")
    box.run("serve", "--check", code=1)
    box.terminate()
    write(box.file, a.invite().encode())
    box.launch()
    assert box.status()["keeps"] and box.status()["role"] == "writer", box.log_text()
    box.terminate()


def it_waits_for_another_and_takes_over_its_daemon(make):
    def start(until):
        with open(a.log, "ab") as log:
            process = subprocess.Popen([PEERFS, "serve"], env=a.environ, stdout=log, stderr=log)
        eventually(lambda: until in a.log_text(), what=until)
        return process

    a = make("alpha")
    first = start("serving until")
    a.create()
    second = start("waiting until the other")
    with open(a.path("file"), "wb", buffering=0) as file:
        first.kill()
        eventually(lambda: a.log_text().count("serving until") == 2, what="the takeover")
        file.write(b"the mount has stayed")
    assert a.pid() in children(second.pid)
    second.terminate()
    assert second.wait(PATIENCE) == 0
    a.run("daemon", "status", code=5)


def bad_invitations_end_the_first_start(make):
    box = make("box", Container)
    box.run("serve", "--file", box.file, code=1)
    assert "cannot read " + box.file in box.error
    for text, message in (b"nonsense", "not an invitation"), (b"85-barrel-arctic", "not a code"):
        write(box.file, text)
        box.run("serve", "--file", box.file, code=9)
        assert message in box.error
    box.run("daemon", "status", code=5)
