# SPDX-License-Identifier: MIT
"""Accounts of a machine (machine.py) that run peerfs from systemd or from fstab."""

import os
import stat

from devices import write
from machine import User, sh, tmpfs


class Login(User):
    """A user whose service manager is running."""

    def __init__(self, top, name):
        super().__init__(top, name)
        self.environ["XDG_RUNTIME_DIR"] = f"/run/user/{self.uid}"
        self.log_in()

    def log_in(self):
        sh("systemctl", "start", f"user@{self.uid}")

    def log_out(self):
        sh("systemctl", "stop", f"user@{self.uid}")

    def unit(self, key):
        return self.shell(f"systemctl --user show --value -p {key} peerfs")

    def in_unit(self):
        return self.unit("ActiveState") == "active" and self.unit("MainPID") == str(self.pid())


def login_with_folder(make, kind=Login):
    user = make("user", kind)
    user.create()
    user.shell("printf text >docs/f")
    return user


class Service(User):
    """The account "peerfs", with its home in /var/lib."""

    def __init__(self, top, name):
        super().__init__(top, name)
        tmpfs("/var/lib")
        tmpfs("/var/tmp", "1777")
        tmpfs("/tmp", "1777")
        for name, major, minor in ("full", 1, 7), ("tty", 5, 0), ("ptmx", 5, 2):
            os.mknod("/dev/" + name, stat.S_IFCHR, os.makedev(major, minor))  # for PrivateDevices
        self.home = self.environ["HOME"] = "/var/lib/peerfs"
        os.mkdir(self.home, 0o700)
        os.chown(self.home, self.uid, self.uid)
        entry = f"peerfs:x:{self.uid}:{self.uid}::{self.home}:/bin/false"
        sh("sed", "-i", f"s|^{self.name}:.*|{entry}|", "/etc/passwd")


def with_folder(make):
    user = make("user", User)
    user.create()
    user.shell("echo text >docs/f")
    return user


def fstab_entry(user, options):
    user.run("daemon", "stop")
    write("/etc/fstab", f"peerfs:docs {user.dir} fuse.peerfs {options} 0 0\n".encode())
