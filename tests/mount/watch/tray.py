# SPDX-License-Identifier: MIT
"""The notifier shows the verdict "ready" in the desktop's panel."""

import contextlib
import os
import signal
import subprocess

import pytest

import panel
from devices import PATIENCE, PEERFS, eventually, freeze, helper, read, skip, write
from notifications import Desktop, script
from readiness import add_helper, busy_log, laptop_and_nas
from watching import Follower

pytestmark = pytest.mark.devices


@contextlib.contextmanager
def login(device, **environ):
    """Start the notifier in a session, and yield the address of its bus."""
    if not panel.is_available():
        skip("needs dbus-daemon, busctl and python3-gi")
    desktop = Desktop(device)
    with panel.session_bus(device.home) as bus, Follower(
            device, "events", "--notify",
            environ={"PATH": device.home, "DBUS_SESSION_BUS_ADDRESS": bus, **environ}):
        yield bus
    assert not desktop.shown()


def await_icon(icon, state):
    eventually(lambda: icon.property("IconName") == f"peerfs-{state}", what=state, pause=0.2)


@helper
def await_label(icon, label):
    eventually(lambda: label in icon.menu(), what=label, pause=0.2)


@pytest.mark.slow(15)
def the_icon_follows_the_daemon(make):
    laptop, _ = laptop_and_nas(make)
    with login(laptop) as bus:
        with panel.panel(bus) as next_icon:
            icon = next_icon()
            await_icon(icon, "ready")
            assert list(icon.menu()) == ["Up to date", "docs – Up to date", "Open peerfs",
                                         "Pause syncing"]
            with busy_log(laptop.path("<b>_\n.log")):
                await_label(icon, "<b>__?.log is being written")
                assert icon.property("ToolTip")[3] == "&lt;b&gt;_?.log is being written"
            icon.click("Pause syncing")
            await_label(icon, "Resume syncing")
            assert laptop.status()["paused"]
            icon.click("Resume syncing")
            await_icon(icon, "ready")
            laptop.run_umount()
            await_label(icon, "Not mounted")
        with panel.panel(bus) as next_icon:
            pid = next_icon().pid()
            laptop.run("config", "set", "device.tray", "no")
            eventually(lambda: laptop.ended(pid), what="the end of the tray")
            laptop.run("config", "set", "device.tray", "yes")
            icon = next_icon()
            laptop.kill()
            await_icon(icon, "off")
            pid = icon.pid()
    eventually(lambda: laptop.ended(pid), what="the end of the tray")


@pytest.mark.slow(5)
@pytest.mark.parametrize("in_unit", [False, True])
def a_file_manager_inherits_nothing(make, in_unit):
    """On the tray's output, the letter "p" would pause syncing."""
    laptop, _ = laptop_and_nas(make)
    script(laptop, "systemd-run",
           '#!/bin/sh\nwhile [ "${1#-}" != "$1" ]; do shift; done\nDISPLAY=:9 exec "$@"\n')
    script(laptop, "xdg-open", f"""#!/bin/sh
        seen=$(/bin/readlink /proc/$$/fd/0 /proc/$$/fd/1 /proc/$$/fd/2)
        echo "$1" $seen "$DISPLAY" >{laptop.home}/opened""")
    unit = {"INVOCATION_ID": "1"} if in_unit else {}
    with login(laptop, DISPLAY=":0", **unit) as bus, panel.panel(bus) as next_icon:
        icon = next_icon()
        await_label(icon, "docs – Up to date")
        icon.click("docs – Up to date")
        eventually(lambda: read(laptop.home + "/opened").decode().split() == [
            "file://" + laptop.dir, *["/dev/null"] * 3, ":9" if in_unit else ":0"])


@pytest.mark.slow(10)
def the_tick_returns_when_a_helper_holds_the_save(make):
    laptop, nas = laptop_and_nas(make)
    add_helper(make, laptop, nas)
    write(laptop.path("report"), os.urandom(1 << 20))
    with login(laptop) as bus, panel.panel(bus) as next_icon:
        await_icon(next_icon(), "ready")


@pytest.mark.slow(20)
def the_tick_expires_when_the_daemon_or_the_notifier_hangs(make):
    laptop, _ = laptop_and_nas(make)
    with login(laptop) as bus, panel.panel(bus) as next_icon:
        icon = next_icon()
        await_icon(icon, "ready")
        notifier = int(read(f"/proc/{icon.pid()}/stat").rpartition(b")")[2].split()[1])
        for pid in notifier, laptop.pid():
            freeze(pid)
            try:
                await_icon(icon, "off")
            finally:
                os.kill(pid, signal.SIGCONT)
            await_icon(icon, "ready")


@pytest.mark.slow(2)
def invalid_input_ends_the_tray(make):
    if not panel.is_available():
        skip("needs dbus-daemon, busctl and python3-gi")
    with panel.session_bus(make("laptop").home) as bus:
        for line in b"\xff", b"[]", b'{"state": "../x", "text": ""}', b'{"state": "ready"}':
            tray = subprocess.run([PEERFS + "-tray"], input=line + b"\n", capture_output=True,
                                  env={"DBUS_SESSION_BUS_ADDRESS": bus}, timeout=PATIENCE)
            assert tray.returncode == 1 and b"cannot read the input" in tray.stderr, tray
