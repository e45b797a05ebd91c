# SPDX-License-Identifier: MIT
"""The recipes for Samba and SFTP in docs/servers.md, with real servers on loopback."""
# Not in the default check: it needs Samba and an SSH server, which only --full installs.

import contextlib
import os
import shutil
import socket
import subprocess

import pytest

from devices import eventually, helper, read, skip, write
from machine import User, sh, tmpfs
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


@contextlib.contextmanager
def server(port, *command):
    with subprocess.Popen(command, stdin=subprocess.DEVNULL, start_new_session=True) as process:
        try:
            eventually(lambda: not socket.create_connection(("127.0.0.1", port)).close())
            yield
        finally:
            process.terminate()


def exchange(client, other):
    """Create, overwrite and rename a file, then read another device's edit."""
    for command in "mkdir dir", "put first dir/a", "put second dir/a", "rename dir/a b":
        assert client(command), command
    eventually(lambda: other.shell("cat docs/office/b || true") == "second")
    other.shell("printf ', and longer' >>docs/office/b")
    eventually(lambda: client("get b got") and read("got") == b"second, and longer")


def samba(make):
    alice, bob = office(make, "/usr/sbin/smbd", "smbclient")
    write("/etc/fuse.conf", b"user_allow_other\n")
    alice.run("config", "set", "folder.docs.others", "yes")
    alice.run("umount", "docs")
    alice.start()
    tmpfs("/var/log")
    os.mkdir("/var/log/samba")
    places = ("private dir", "lock dir", "state directory", "cache directory", "pid directory",
              "ncalrpc dir")
    write("smb.conf", "\n".join(["[global]", "interfaces = 127.0.0.1", "bind interfaces only = yes",
                                 *(place + " = /run/gateway" for place in places),
                                 settings(SAMBA, alice)]).encode())
    conf = os.path.abspath("smb.conf")
    subprocess.run(["smbpasswd", "-c", conf, "-sa", bob.name],
                   input=b"secret\nsecret\n", check=True)

    def client(command):
        return not subprocess.call(["smbclient", "-s", conf, "-U", bob.name + "%secret",
                                    "//127.0.0.1/team", "-c", command])

    with server(445, "/usr/sbin/smbd", "--foreground", "--no-process-group", "-s", conf):
        exchange(client, bob)
        assert client("put first b:tag") and client("get b:tag got") and read("got") == b"first"
        assert not client("put first .DS_Store")
        alice.run("umount", "docs", "--lazy")
        assert not client("put first stray") and not os.listdir(alice.dir)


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
