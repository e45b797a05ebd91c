# SPDX-License-Identifier: MIT
"""units - the user unit and the system template under a real systemd"""

import os
import re
import signal
import tempfile

import pytest

import machine
from devices import eventually, mounted, write
from logins import Login, login_with_folder
from machine import User, sh
from terminal import Terminal

SURVIVES_CRASH = tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 16)
pytestmark = pytest.mark.machine(systemd=True)


def has_folder(user):
    return mounted(user.dir) and user.shell("cat docs/f") == "text"


def autostart(make):
    """The unit takes over without unmounting, mounts at login, and unmounts at logout."""
    user = login_with_folder(make)
    release = user.hold(user.path("log"))
    assert "enable-linger " + user.name in user.run("autostart", "on")
    assert user.in_unit() and release("kept") and user.shell("cat docs/log") == "kept"
    user.run("autostart", "on")
    user.poke()
    user.log_out()
    assert os.listdir(user.dir) == []
    user.log_in()
    eventually(user.in_unit, what="the unit")
    assert has_folder(user) and user.json("daemon", "status")["autostart"]
    release = user.hold(user.path("log"))
    user.run("autostart", "off")
    assert release("too") and user.shell("cat docs/log") == "kepttoo"
    assert not user.json("daemon", "status")["systemd"]
    user.run("daemon", "stop")
    user.log_out()
    user.log_in()
    assert user.unit("ActiveState") == "inactive" and not user.json("autostart")["autostart"]


@pytest.mark.parametrize("options, is_refused, lingers", [
    ([], False, True), ([], True, False), (["--on-demand"], False, False)])
def the_plan_decides_about_lingering(make, options, is_refused, lingers):
    """The plan sets up autostart before the device becomes a keeper."""
    write("/usr/local/bin/loginctl", b'#!/bin/sh\necho "$@" >"$HOME/loginctl"\n')
    os.chmod("/usr/local/bin/loginctl", 0o755)
    user = make("alice", Login)
    os.symlink("pts/ptmx", "/dev/ptmx")
    terminal = Terminal(user, "create", user.dir, *options)
    assert ("also without a login" in terminal.plan()) == (not options)
    if is_refused:
        terminal.change("peerfs runs").plan()
    terminal.answer("").finish()
    assert user.in_unit()
    assert ("enable-linger " + user.name in user.shell("cat loginctl || true")) == lingers


@pytest.mark.slow(5)
def commands_use_the_unit(make):
    """With autostart on, every start is one of the unit: also from cron, and by "unlock"."""
    user = login_with_folder(make)
    user.run("autostart", "on")
    for _ in range(7):  # more than the unit's start limit
        user.run("daemon", "stop")
        assert not mounted(user.dir)
        runtime = user.environ.pop("XDG_RUNTIME_DIR")
        user.run("mount", "docs")
        user.environ["XDG_RUNTIME_DIR"] = runtime
        assert user.in_unit() and has_folder(user)
    user.shell("systemctl --user reload peerfs")
    assert user.in_unit() and has_folder(user)
    user.run("passphrase", typed="secret\nsecret\n", code=None)
    if "keyring" in user.error:
        return
    user.run("lock")
    user.run("daemon", "start", code=9)
    user.run("unlock", typed="secret\n")
    assert user.in_unit() and has_folder(user)
    user.run("lock")


def crash_and_signal(make):
    """A crash keeps the mount.  A daemon that is told to end leaves no dead one."""
    user = login_with_folder(make)
    user.run("autostart", "on")
    release, pid = user.hold(user.path("log")), user.pid()
    user.kill()
    eventually(lambda: user.unit("MainPID") not in ("0", str(pid)) and user.in_unit(),
               what="the next daemon")
    assert release("kept") == SURVIVES_CRASH and has_folder(user)
    os.kill(user.pid(), signal.SIGTERM)
    eventually(lambda: user.unit("ActiveState") == "inactive", what="the stop")
    assert os.listdir(user.dir) == []


def any_prefix_and_home(make):
    """The unit works from any prefix and with PEERFS_HOME.  It runs only one device."""
    user = make("user", Login)
    machine.install("/run/my prefix", machine.PATH)
    user.program = "/run/my prefix/bin/peerfs"
    user.environ["PEERFS_HOME"] = user.home + "/my device"
    user.create()
    user.run("autostart", "on")
    user.log_out()
    user.log_in()
    eventually(user.in_unit, what="the unit")
    assert mounted(user.dir)
    assert os.readlink(f"/proc/{user.pid()}/exe") == "/run/my prefix/sbin/peerfsd"
    device = user.environ.pop("PEERFS_HOME")
    user.run("autostart", "on", code=9)
    user.run("autostart", "off")
    user.environ["PEERFS_HOME"] = device
    assert user.json("autostart")["autostart"]
    user.run("autostart", "off")


def no_manager(make):
    """Without a user manager, the system template is suggested."""
    user = make("user", User)
    user.run("autostart", "on", code=1)
    assert "peerfs@" + user.name in user.error, user.error


def system_template(make):
    """The template runs a user's daemon and mounts, also a folder whose disk appears later."""
    user = make("user", User)
    unit, at = "peerfs@" + user.name, user.home + "/at"
    user.shell("mkdir -p disk/docs at")
    sh("mount", "--bind", user.home + "/disk", at)
    user.run("config", "set", "folder.docs.store", at + "/docs")
    user.create()
    user.run("create", "notes", user.home + "/notes")
    user.shell("printf text >docs/f")
    sh("systemctl", "start", unit)
    assert sh("systemctl", "show", "--value", "-p", "MainPID", unit) == str(user.pid())
    sh("systemctl", "stop", unit)
    assert os.listdir(user.dir) == []
    sh("umount", at)
    sh("systemctl", "start", unit)
    release = user.hold(user.home + "/notes/log")
    assert mounted(user.home + "/notes") and not mounted(user.dir)
    sh("mount", "--bind", user.home + "/disk", at)
    eventually(lambda: has_folder(user), what="the folder")
    assert release("kept") and user.shell("cat notes/log") == "kept"
    assert sh("systemctl", "show", "--value", "-p", "MainPID", unit) == str(user.pid())
    assert user.shell("find . -user root") == ""
    sh("systemctl", "stop", unit)
    assert not mounted(user.dir) and not mounted(user.home + "/notes")


def store_move_leaves_the_template_alone(make):
    """The command could not start the unit again, so it refuses before it stops anything."""
    user = login_with_folder(make, User)
    unit, target = "peerfs@" + user.name, user.home + "/disk"
    user.shell("mkdir disk")
    sh("mount", "--bind", "/var/tmp", target)
    sh("mount", "-o", "remount,bind,rw", target)
    with tempfile.TemporaryDirectory(dir=target) as disk:
        os.chown(disk, user.uid, user.uid)
        sh("systemctl", "start", unit)
        user.run("store", "move", "docs", disk, code=9)
        assert f'"systemctl stop {unit}"' in user.error and has_folder(user)
        assert sh("systemctl", "show", "--value", "-p", "MainPID", unit) == str(user.pid())
        sh("systemctl", "stop", unit)
        user.run("store", "move", "docs", disk)
        sh("systemctl", "start", unit)
        assert user.status()["store"] == disk and has_folder(user)
        sh("systemctl", "stop", unit)
