# SPDX-License-Identifier: MIT
"""The findings of "peerfs doctor" about FUSE, AppArmor and systemd, as an ordinary user."""

import os
import shutil
import stat

import pytest

import machine
from devices import eventually, write
from findings import await_problem, cure, examine
from logins import Login
from machine import UNITS, User, sh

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


@pytest.mark.slow(2)
@pytest.mark.machine(systemd=True)
def units_that_conflict_or_fail(make):
    user = with_folder(make, Login)
    unit = "peerfs@" + user.name
    shutil.copy(UNITS + "/default.target", UNITS + "/multi-user.target")
    user.run("autostart", "on")
    user.stop()
    os.chmod("/usr/local/sbin/peerfsd", 0o644)
    user.shell("! systemctl --user start peerfs")
    eventually(lambda: user.unit("ActiveState") == "failed", what="the start limit")
    os.chmod("/usr/local/sbin/peerfsd", 0o755)
    assert "has failed" in cure(user, "unit_broken", "warning", slice(1, 2))["text"]

    sh("sh", "-c", f"systemctl enable {unit} && ! systemctl start {unit}")
    assert "conflicts" in cure(user, "unit_broken", "warning", slice(0, 2))["text"]
    user.log_out()
    assert user.json("status")["systemd"]

    # The machine has no system bus, through which a user could ask systemd.
    write("/usr/local/bin/systemctl",
          f'#!/bin/sh\n[ "$*" = "is-failed {unit}" ] && echo failed\n'.encode())
    os.chmod("/usr/local/bin/systemctl", 0o755)
    assert unit + " has failed" in examine(user)["unit_broken"]["text"]
    os.unlink("/usr/local/bin/systemctl")


@pytest.mark.machine(systemd=True)
def the_sleep_unit_of_a_private_installation(make):
    user = make("user", User)
    machine.install("/run/mine", machine.PATH)
    user.program = "/run/mine/bin/peerfs"
    os.makedirs("/run/mine/lib/systemd/system")
    write("/run/mine/lib/systemd/system/peerfs-sleep.service", b"[Service]\nExecStart=/bin/true\n")
    machine.tmpfs("/lib/systemd/system")
    shutil.copy(UNITS + "/default.target", "/lib/systemd/system/sleep.target")
    os.environ["SYSTEMD_OFFLINE"] = "1"  # the machine's systemd does not read /etc
    cure(user, "no_sleep_unit", "note")


@pytest.mark.machine
def a_volume_that_belongs_to_root(make):
    user = make("user", User)
    user.environ["PEERFS_HOME"] = "/run/volume"
    os.mkdir("/run/volume")
    user.run("serve", code=1)
    assert f"runs as user {user.uid}" in user.error, user.error
    sh(*user.error.rpartition(": ")[2].split())
    user.run("daemon", "start")
