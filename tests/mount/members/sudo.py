# SPDX-License-Identifier: MIT
"""Under a real sudo, a person is told from a script, and is not locked out of her files."""

import os
import shutil
import subprocess

import pytest

from devices import PEERFS, helper, mounted, read, skip, write
from terminal import Terminal

NOBODY, REFUSED = 65534, 9
SUDO = ["setpriv", f"--reuid={NOBODY}", f"--regid={NOBODY}", "--clear-groups", "sudo", "-n"]
pytestmark = pytest.mark.parametrize("pty", ["use_pty", "!use_pty"], ids=["pty", "no-pty"])


@helper
def sudoer(make, pty):
    """Return root's device.  The user nobody may use sudo, and owns that device's directory."""
    if not shutil.which("sudo") or not os.path.exists("/etc/sudoers"):
        skip("no sudo")
    root = make("root")
    rules = root.dir + "-sudoers"
    write(rules, f"Defaults {pty}, !fqdn, !env_reset, !syslog\n"
                 f"#{NOBODY} ALL=(ALL) NOPASSWD: ALL\n".encode())
    os.chmod(rules, 0o440)
    subprocess.check_call(["mount", "--bind", rules, "/etc/sudoers"])
    subprocess.check_call(["mount", "-t", "tmpfs", "tmpfs", "/run"])
    os.mkdir(root.dir)
    write(root.path("thesis"), b"text")
    os.chown(root.dir, NOBODY, NOBODY)
    return root


@helper
def typed(device, *words, before=(), cwd="/"):
    return Terminal(device, *SUDO[1:], *before, PEERFS, *words, program=SUDO[0], cwd=cwd)


@helper
def scripted(device, *words):
    return Terminal(device, "-c", '"$@"; exit $?', "sh", *SUDO, PEERFS, *words, program="sh")


def a_person_is_refused_in_her_own_directories(make, pty):
    root, friend = sudoer(make, pty), make("friend")
    friend.create()
    friend.run("create", "pics", friend.dir + "-pics")
    one, both = friend.invite(), friend.run("invite", "--all", "--print").strip()
    for words, cwd in [(["create", root.dir], "/"), (["create", root.path("new", "deep")], "/"),
                       (["create", "docs", "new"], root.dir), (["create", "docs"], root.dir),
                       (["join", one, root.dir], "/"), (["join", both], root.dir),
                       (["recovery", "--restore", root.dir, "--at", "127.0.0.1"], "/")]:
        assert "without sudo" in typed(root, *words, cwd=cwd).finish(REFUSED), words
    assert os.listdir(root.dir) == ["thesis"]
    root.run("daemon", "status", code=None)
    assert root.code, "a daemon was started"

    for command in (typed(root, "create", root.dir + "-of-root"),
                    typed(root, "create", root.dir, before=["env", "-u", "SUDO_UID"])):
        assert "Create the folder" in command.plan()
        command.answer("n").finish(1)
    # A helper mounts nothing.
    typed(root, "join", friend.invite("--role", "helper"), cwd=root.dir).finish()


def a_script_meets_no_question(make, pty):
    root = sudoer(make, pty)
    assert "missing argument DIR" in scripted(root, "create", "docs").finish(2)
    output = scripted(root, "create", "docs", root.dir, "--adopt", "--keep").finish()
    output += scripted(root, "invite", "docs", "--print").finish()
    assert "peerfs1:" in output and "?" not in output
    assert mounted(root.dir) and read(root.path("thesis")) == b"text"
