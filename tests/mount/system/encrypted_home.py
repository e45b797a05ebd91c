# SPDX-License-Identifier: MIT
"""Autostart in a home directory that is locked until its user logs in.

fscrypt and the service managers are real.  The test takes the place of logind, and starts the
manager of a lingering user at boot.
"""

import contextlib
import fcntl
import os
import shutil
import struct
import subprocess
import tempfile

import pytest

import machine
import sandbox
from devices import eventually, mounted, skip, write
from findings import cure, examine
from logins import Login, login_with_folder
from machine import User, sh
from terminal import Terminal

ADD_KEY, SET_POLICY = 0xC0506617, 0x800C6613  # see <linux/fscrypt.h>
KEY = bytes(range(64))
LINGERING = "/var/lib/systemd/linger"
LOGINCTL = f"""#!/bin/sh
case "$*" in
*enable-linger*) touch {LINGERING}/"$(id -un)" ;;
*disable-linger*) rm {LINGERING}/"$(id -un)" ;;
esac
""".encode()


def unlock(path):
    """Add the key, and encrypt the directory unless it is encrypted already."""
    directory = os.open(path, os.O_RDONLY)
    try:
        key = bytearray(struct.pack("II32sI36x", 2, 0, b"", len(KEY)) + KEY)
        fcntl.ioctl(directory, ADD_KEY, key)
        fcntl.ioctl(directory, SET_POLICY, bytes([2, 1, 4, 3, 0, 0, 0, 0]) + key[8:24])
    finally:
        os.close(directory)


def imitate_logind(state):
    """Record in a directory which users linger."""
    machine.tmpfs("/var/lib")
    os.makedirs(LINGERING)
    sh("mount", "--bind", state, LINGERING)
    os.chmod(LINGERING, 0o777)
    write("/usr/local/bin/loginctl", LOGINCTL)
    os.chmod("/usr/local/bin/loginctl", 0o755)


class Laptop(Login):
    """The user of a machine that has just booted.  Nobody has logged in yet."""

    def __init__(self, disk):
        User.__init__(self, None, "alice")
        self.environ["XDG_RUNTIME_DIR"] = f"/run/user/{self.uid}"
        sh("mount", "--bind", disk + "/home", self.home)
        os.symlink("pts/ptmx", "/dev/ptmx")
        imitate_logind(disk + "/linger")
        if os.listdir(LINGERING):
            super().log_in()

    def log_in(self):
        unlock(self.home)
        os.chown(self.home, self.uid, self.uid)
        super().log_in()

    def has_folder(self):
        return mounted(self.dir) and self.shell("cat docs/f") == "text"


@contextlib.contextmanager
def plugged_in(image, disk):
    """Mount the image.  Unmounting it removes its keys."""
    if subprocess.call(["mount", "-o", "loop", image, disk]):
        skip("cannot mount a disk image")
    try:
        yield
    finally:
        eventually(lambda: subprocess.call(["umount", disk], stderr=subprocess.DEVNULL) == 0)


def boot_for_each(sessions):
    """Boot a machine with the same disk for each function, and call that after the login."""
    def run(session):
        user = Laptop(disk)
        assert ".config" not in os.listdir(user.home)  # The names are encrypted, too.
        user.log_in()
        session(user)
        user.log_out()

    if sandbox.in_user_namespace() or not shutil.which("mkfs.ext4"):
        skip("needs root and mkfs.ext4")
    disk = tempfile.mkdtemp()
    image = disk + ".image"
    sh("truncate", "-s", "1G", image)
    sh("mkfs.ext4", "-q", "-O", "encrypt", image)
    with plugged_in(image, disk):
        os.mkdir(disk + "/home")
        os.mkdir(disk + "/linger")
        try:
            unlock(disk + "/home")
        except OSError:
            skip("this kernel has no fscrypt")
    for session in sessions:
        with plugged_in(image, disk):
            assert machine.call(lambda s=session: run(s), systemd=True) == 0, session.__name__


@pytest.mark.slow(5)
def the_folder_returns_at_each_login(make):
    def accept_the_defaults(user):
        terminal = Terminal(user, "create", user.dir)
        assert "without a login" not in terminal.plan()
        terminal.answer("").finish()
        user.shell("printf text >docs/f")
        assert user.status()["keeps"] and user.in_unit() and not os.listdir(LINGERING)
        assert "enable-linger" not in user.run("autostart", "on") + user.run("doctor", code=None)

    def enable_lingering(user):
        eventually(user.has_folder)
        user.shell("loginctl enable-linger")
        user.run("autostart", "on")
        assert "loginctl disable-linger " + user.name in user.error

    def follow_the_doctor(user):
        assert user.unit("ActiveState") == "inactive"
        assert "locked until you log in" in cure(user, "unit_broken", "warning",
                                                 slice(None))["text"]
        assert user.has_folder() and user.in_unit() and not os.listdir(LINGERING)

    boot_for_each([accept_the_defaults, enable_lingering, follow_the_doctor,
                   lambda user: eventually(user.has_folder)])


@pytest.mark.machine(systemd=True)
def a_home_of_systemd_homed_does_not_linger(make):
    """Such a home is a mount point, and holds the user's record."""
    imitate_logind(tempfile.mkdtemp())
    user = make("user", Login)
    sh("mount", "--bind", user.home, user.home)
    user.create()
    user.run("keep", "docs", "all")
    assert "enable-linger" in user.run("autostart", "on") and "no_lingering" in examine(user)
    user.shell("echo {} >.identity")
    assert "enable-linger" not in user.run("autostart") and "no_lingering" not in examine(user)


@pytest.mark.machine
def autostart_without_systemd_does_not_advise_systemctl(make):
    user = login_with_folder(make, User)
    user.run("autostart", "on", code=1)
    assert "peerfs daemon start" in user.error and "systemctl" not in user.error
