# SPDX-License-Identifier: MIT
"""The recipes for Samba and SFTP in docs/gateways.md, with real servers on loopback."""

import calendar
import os
import re
import shutil
import subprocess
import time

import pytest

from devices import eventually, helper, read, skip, write
from gateway import SMBD, running_samba, server
from machine import User, sh
from shifts import DAY
from shims import SHIM
from transcript import recipe

pytestmark = [pytest.mark.full, pytest.mark.machine]
SAMBA, SFTP = recipe("[team]"), recipe("restrict,")


@helper
def office(make, *programs):
    if not all(map(shutil.which, programs)):
        skip("needs " + " and ".join(programs))
    alice, bob = make("alice", User), make("bob", User)
    alice.create()
    alice.shell("mkdir docs/office")
    bob.join(alice.invite())
    os.mkdir("/run/gateway")
    os.chdir("/run/gateway")
    write("first", b"first")
    write("second", b"second")
    return alice, bob


def settings(text, user):
    return text.replace("/home/alice/team", user.dir).replace("= alice", "= " + user.name)


def exchange(client, other):
    """Create, overwrite and rename a file, then read another device's edit."""
    for command in "mkdir dir", "put first dir/a", "put second dir/a", "rename dir/a b":
        assert client(command), command
    eventually(lambda: other.shell("cat docs/office/b || true") == "second")
    other.shell("printf ', and longer' >>docs/office/b")
    eventually(lambda: client("get b got") and read("got") == b"second, and longer")


@helper
def share(alice):
    """Follow the manual for Samba.  Return a context that runs the server."""
    write("/etc/fuse.conf", b"user_allow_other\n")
    alice.run("config", "set", f"folder.{alice.folder_name}.others", "yes")
    alice.run("umount", alice.folder_name)
    alice.start()
    return running_samba("/run/gateway", alice.name, settings(SAMBA, alice))


def samba(make):
    alice, bob = office(make, SMBD, "smbclient")
    with share(alice) as client:
        exchange(client, bob)
        assert client("put first b:tag") and client("get b:tag got") and read("got") == b"first"
        alice.run("umount", "docs", "--lazy")
        assert not client("put first stray") and not os.listdir(alice.dir)


def names_from_a_mac(make):
    alice, bob = office(make, SMBD, "smbclient")
    alice.shell("echo .DS_Store >docs/.peerfsignore; touch 'docs/office/at 10:30'")
    with share(alice) as client:
        assert client("ls") and "at 10\uf02230" in client.output
        assert client("put first .DS_Store") and client("put first why\uf025")
    eventually(lambda: bob.shell("ls -A docs/office || true") == "at 10:30\nwhy?")


def an_open_document_is_protected(make):
    alice, bob = office(make, SMBD, "smbclient")

    def can_write():
        return bob.shell("if true >>docs/office/plan; then echo yes; fi") == "yes"

    with share(alice) as client:
        assert client("put first plan")
        eventually(lambda: bob.shell("cat docs/office/plan || true") == "first" and can_write())
        with client.holding("plan"):
            eventually(lambda: not can_write())
        eventually(can_write)


def previous_versions(make):
    alice, _ = office(make, SMBD, "smbclient")
    alice.stop()
    os.symlink(str(-2 * DAY), alice.data + "/shift")
    environ = alice.environ
    alice.environ = dict(environ, LD_PRELOAD=shutil.copy(SHIM, "/run/gateway"),
                         SHIM_CLOCK=alice.data + "/shift",
                         ASAN_OPTIONS=environ["ASAN_OPTIONS"] + ":verify_asan_link_order=0")
    alice.folder_name, alice.dir = "early", alice.home + "/early"
    alice.create()
    alice.shell("mkdir early/office; printf good >early/office/plan")
    alice.stop()
    alice.environ = environ
    alice.start()
    with share(alice) as client:
        assert client("put second plan") and client("allinfo plan")
        oldest = min(re.findall(r"(?m)^@GMT\S+", client.output))
        assert time.localtime(calendar.timegm(
            time.strptime(oldest, "@GMT-%Y.%m.%d-%H.%M.%S")))[3:5] == (23, 59)
        assert client(f"get {oldest}/plan got") and read("got") == b"good"
        assert not client(f"put second {oldest}/plan")


def sftp(make):
    alice, bob = office(make, "/usr/sbin/sshd", "sftp")
    for key in "host", "key":
        sh("ssh-keygen", "-qt", "ed25519", "-N", "", "-f", key)
    line = settings(SFTP, alice).replace("ssh-ed25519 AAAA...\n", read("key.pub").decode())
    write("authorized", line.encode())
    alice.shell("umask 077; mkdir .ssh; cp /run/gateway/authorized .ssh/authorized_keys")
    write("known", b"127.0.0.1 " + read("host.pub"))
    write("config", b"ListenAddress 127.0.0.1\nHostKey /run/gateway/host\n"
                    b"Subsystem sftp internal-sftp\n")
    os.makedirs("/run/sshd", exist_ok=True)

    def client(command):
        return not subprocess.run(["sftp", "-F", "none", "-b", "-", "-i", "key",
                                   "-o", "IdentityAgent=none",
                                   "-o", "UserKnownHostsFile=known", alice.name + "@127.0.0.1"],
                                  input=command.encode(), check=False).returncode

    with server(22, "/usr/sbin/sshd", "-De", "-f", "/run/gateway/config"):
        exchange(client, bob)
