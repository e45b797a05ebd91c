# SPDX-License-Identifier: MIT
"""The findings of "peerfs doctor" about FUSE, AppArmor and systemd, as an ordinary user."""

import os
import shutil
import stat

import machine
import pytest
from devices import write
from findings import await_problem, cure, examine
from machine import UNITS, User, sh
from units import Login

PROFILE = "/etc/apparmor.d/fusermount3"


def with_folder(make, kind=User):
    user = make("user", kind)
    user.create()
    return user


def fuse_problem(user):
    return examine(user)["fuse"]["text"]


@pytest.mark.machine
def fuse_and_its_permissions(make):
    user = with_folder(make)
    assert "fuse" not in examine(user)
    os.chmod("/dev/fuse", 0o600)
    assert "Permission denied" in cure(user, "fuse", "error")["text"]

    os.rename("/dev/fuse", "/dev/real")
    assert "/dev/fuse is missing" in fuse_problem(user)
    os.mknod("/dev/fuse", stat.S_IFCHR, os.makedev(0, 1))  # a device without a driver
    os.chmod("/dev/fuse", 0o666)
    assert "cannot open /dev/fuse" in fuse_problem(user)
    os.rename("/dev/real", "/dev/fuse")

    user.environ["PATH"] = "/usr/local/bin"
    user.command = lambda *words: [shutil.which("setpriv"), *User.command(user, *words)[1:]]
    assert "fusermount3 is not installed" in fuse_problem(user)
    user.environ["PATH"] = machine.PATH
    shutil.copyfile("/usr/bin/fusermount3", "/run/fusermount3")
    os.chmod("/run/fusermount3", 0o777)
    sh("mount", "--bind", "/run/fusermount3", "/usr/bin/fusermount3")
    assert "chmod" not in examine(user)["fuse"]["fixes"][0]["command"]
    os.chmod("/run/fusermount3", 0o755)
    assert "not setuid root" in cure(user, "fuse", "error")["text"]

    write("/etc/fuse.conf", b"")
    user.run("config", "set", "folder.docs.others", "yes")
    assert "/etc/fuse.conf" in cure(user, "fuse", "error")["text"]
    user.command = lambda *words: ["setpriv", "--no-new-privs", *User.command(user, *words)[1:]]
    assert "NoNewPrivileges" in examine(user)["sandbox"]["detail"]
    del user.command


@pytest.mark.machine
def apparmor(make):
    """The mount point is allowed by the fix, by a wider rule, or when the profile is off."""
    user = with_folder(make)
    user.run("umount", "docs")
    os.makedirs("/etc/apparmor.d/local", exist_ok=True)
    os.makedirs("/etc/apparmor.d/disable", exist_ok=True)
    write(PROFILE, b"profile fusermount3 /usr/bin/fusermount3 {\n}\n")
    write("/usr/local/bin/apparmor_parser", b"#!/bin/sh\n")
    os.chmod("/usr/local/bin/apparmor_parser", 0o755)
    machine.tmpfs("/sys/module")
    os.makedirs("/sys/module/apparmor/parameters")
    write("/sys/module/apparmor/parameters/enabled", b"Y\n")
    user.run("mount", "docs")
    assert "apparmor" not in examine(user)
    user.run("umount", "docs")
    os.makedirs("/run/srv/my docs")
    os.chown("/run/srv/my docs", user.uid, user.uid)
    user.run("mount", "docs", "/run/srv/my docs")
    cure(user, "apparmor", "error")

    for rule, allowed in (("mount -> /run/srv/**/,", True), ("# mount -> /run/srv/**/,", False),
                          ("mount -> /run/srv/,", False), ("mount -> /srv/**/,", False),
                          ("umount /run/srv/**/,", False)):
        write("/etc/apparmor.d/local/fusermount3", rule.encode())
        assert ("apparmor" not in examine(user)) == allowed, rule
    os.symlink(PROFILE, "/etc/apparmor.d/disable/fusermount3")
    assert "apparmor" not in examine(user)


@pytest.mark.machine
def files_of_another_user(make):
    user = with_folder(make)
    user.stop()
    os.chown(user.data + "/device.key", 0, 0)
    cure(user, "device_key", "error")
    os.chown(user.data + "/folders/docs", 0, 0)
    cure(user, "store_access", "error")


@pytest.mark.machine
def ufw(make):
    user, other = with_folder(make), make("other", User)
    other.join(user.invite())
    other.stop()
    os.makedirs("/etc/ufw", exist_ok=True)
    write("/etc/ufw/ufw.conf", b"# ENABLED=yes\nENABLED=no\n")
    await_problem(user, "member_absent", "note")
    assert "firewall" not in examine(user)
    write("/etc/ufw/ufw.conf", b"# comment\nENABLED=yes\n")
    assert "ufw allow 27182/tcp" in examine(user)["firewall"]["fixes"][0]["command"]


@pytest.mark.machine(systemd=True)
def the_user_unit(make):
    user = make("user", Login)
    machine.install("/run/old", machine.PATH)
    user.program = "/run/old/bin/peerfs"
    user.create()
    cure(user, "autostart_off", "note")
    shutil.rmtree("/run/old")
    user.program = machine.INSTALLED
    cure(user, "unit_broken", "warning")

    user.run("daemon", "stop")
    user.shell("setsid -f peerfs daemon run >/dev/null 2>&1")
    cure(user, "outside_unit", "note")
    user.run("keep", "docs", "all")
    assert user.name in examine(user)["no_lingering"]["fixes"][0]["command"]
    machine.tmpfs("/var/lib")
    os.makedirs("/var/lib/systemd/linger")
    write("/var/lib/systemd/linger/" + user.name, b"")
    assert "no_lingering" not in examine(user)


@pytest.mark.machine(systemd=True)
def the_system_unit(make):
    """Without a user manager, every fix uses the template."""
    user = with_folder(make)
    shutil.copy(UNITS + "/default.target", UNITS + "/multi-user.target")
    cure(user, "autostart_off", "note")
    assert user.json("autostart")["system_unit"] == "peerfs@" + user.name
    user.run("daemon", "stop")
    cure(user, "no_daemon", "error")
    assert user.json("status")["systemd"]
    sh("systemctl", "stop", "peerfs@" + user.name)
    user.run("daemon", "start")
    cure(user, "outside_unit", "note")
