# SPDX-License-Identifier: MIT
"""Notifications stay until they are seen.  GNOME groups those of an installed application."""

import contextlib
import json
import os
import pathlib
import shutil
import signal
import subprocess
import sys

import pytest

from devices import PATIENCE, PEERFS, eventually, pair, read, skip, write
from notifications import script
from watching import Follower, make_conflicts

DESKTOP_FILE = pathlib.Path(__file__).parents[3] / "data/desktop/peerfs.desktop"


@pytest.mark.slow(8)
def no_notification_names_the_desktop_file(make):
    """GNOME empties such a group when its first sender exits.  Both ways of sending are tried.
    Other desktops then keep no history, so an error must not expire."""
    a, b = pair(make)
    script(b, "notify-send", f"#!{sys.executable}\nimport json, sys\n"
           "print(json.dumps(sys.argv[1:]), file=open(sys.argv[0] + '.calls', 'a'))\n"
           "sys.exit('--print-id' in sys.argv)\n")
    a.run("revoke", "beta", "--yes")
    calls = b.home + "/notify-send.calls"
    with Follower(b, "events", "--notify", environ={"PATH": b.home}):
        eventually(lambda: read(calls).count(b"\n") >= 2, what="both attempts")
    for arguments in map(json.loads, read(calls).splitlines()[:2]):
        options = dict(word.partition("=")[::2] for word in arguments[:arguments.index("--")])
        assert options["--app-name"].lower() != DESKTOP_FILE.stem and "--hint" not in options
        assert options["--expire-time"] == "0"


@contextlib.contextmanager
def running(*command, **keywords):
    with subprocess.Popen(command, **keywords) as process:
        try:
            yield process
        finally:
            process.kill()


@contextlib.contextmanager
def gnome_session(home):
    """Run GNOME Shell without a display, and yield the environment of its session."""
    os.makedirs(home + "/.local/share/applications")
    shutil.copy(DESKTOP_FILE, home + "/.local/share/applications")
    os.mkdir(home + "/run", 0o700)
    bus = f"unix:path={home}/run/bus"
    env = {"HOME": home, "XDG_RUNTIME_DIR": home + "/run", "LANG": "C.UTF-8",
           "PATH": os.path.dirname(PEERFS) + ":" + os.environ["PATH"],
           "DBUS_SESSION_BUS_ADDRESS": bus, "DBUS_SYSTEM_BUS_ADDRESS": bus}
    with running("dbus-daemon", "--session", "--address", bus, env=env):
        eventually(lambda: os.path.exists(home + "/run/bus"), what="the bus")
        with running("gnome-shell", "--headless", "--no-x11", "--virtual-monitor", "800x600",
                     env=env):
            eventually(lambda: notify(env), what="GNOME Shell", pause=1)
            yield env


def notify(env):
    """Send a notification of another program.  The shell has then handled all earlier events."""
    return subprocess.run(["notify-send", "other"], env=env, check=False,
                          timeout=PATIENCE).returncode == 0


def senders():
    """Return the notify-send processes, each of which ends when its notification is closed."""
    found = subprocess.run(["pgrep", "-r", "R,S,D", "-x", "notify-send"], capture_output=True,
                           check=False)
    return {int(pid) for pid in found.stdout.split()}


@pytest.mark.full
def an_unread_notification_outlives_the_first(make):
    if not shutil.which("gnome-shell") or not shutil.which("notify-send"):
        skip("needs gnome-shell and notify-send")
    a, b = pair(make)
    log = a.home + "/signals"
    write(log, b"")
    with gnome_session(a.home + "/session") as env, open(log, "ab") as output, \
            running("dbus-monitor", "interface=org.freedesktop.Notifications", env=env,
                    stdout=output), \
            Follower(a, "events", "--notify", environ={
                name: env[name] for name in ("PATH", "DBUS_SESSION_BUS_ADDRESS")}) as stream:
        stream.expect("watching")
        make_conflicts(a, b, ["first"])
        eventually(lambda: b"first" in read(log), what="the first notification")
        (first,) = senders()
        make_conflicts(a, b, ["unread"])
        eventually(lambda: b"unread" in read(log), what="the second notification")
        assert notify(env)
        (unread,) = senders() - {first}
        os.kill(first, signal.SIGKILL)  # It also ends when the user closes its notification.
        eventually(lambda: first not in senders(), what="the end of the first sender")
        for _ in range(3):
            assert notify(env)
        assert b"NotificationClosed" not in read(log) and senders() == {unread}
