# SPDX-License-Identifier: MIT
"""A household lives for a month, and every notification on its three devices is checked.

The devices are switched off at night, so each morning is also a login.  The laptop goes on a trip
for two weeks.  The desktop and the NAS keep all folders.
"""

import contextlib
import os
import re
import struct
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import PEERFS, eventually, read, skip, write
from watching import Follower, provoke_warning

DAY = 86400
DAYS = range(1, 31)
TRIP = range(10, 24)
FOLDERS = "docs", "pics", "code"

FUNCTIONS = """
fill() { mkdir -p $1; for i in $(seq $2); do echo $$ $i >$1/$i$3; done; }
save() { : >$1.lock; seq $$ $(($$ + 900)) >docs/lu$$.tmp; mv docs/lu$$.tmp $1; rm $1.lock; }
shoot() { mkdir pics/$DAY; head -c 12K /dev/urandom | split -b 4K - pics/$DAY/img; }
"""
SETUP = """
fill docs/thesis 22 .odt; fill docs/letters 10 .odt; fill pics/album 22 .jpg; shoot
cd code; git init -qb old --template=; printf 'node_modules/\\nbundle/\\n' >.gitignore
fill src 22 .js; git add .; git commit -qm one; git switch -qc main
sed -i s/^/new/ src/*; git commit -qam two; fill node_modules 30 .js; fill bundle 22 .js
"""
WEEK = [
    "shoot; rm pics/$DAY/imgaa",
    "cd code; rm -r node_modules; fill node_modules 30 .js",
    "cd code; git switch -q old; git switch -q main",
    "cd code; rm -r bundle; fill bundle 22 .js",
    "cd code; echo $DAY >>src/1.js; git commit -qam work; git gc -q",
    "shoot; for photo in pics/0/*; do echo tag >>$photo; done",
    "save docs/letters/$DAY.odt; mv docs/letters/$DAY.odt docs/letters/sent-$DAY.odt",
]
IGNORE = 27, "echo node_modules/ >code/.peerfsignore; $PEERFS ignore apply ./code --yes"
ACCIDENTS = [  # on the desktop
    ("docs", "thesis", "rm -r docs/thesis"),
    ("pics", "album", "fill pics/album 22 .jpg"),
    ("docs", "thesis", "mkdir -p docs/.Trash-0/files; mv docs/thesis docs/.Trash-0/files"),
]


def advance(clock, seconds):
    with open(clock, "r+b", buffering=0) as f:
        os.pwrite(f.fileno(), struct.pack("q", struct.unpack("q", f.read())[0] + seconds), 0)


class Session(Follower):
    """The notifier of one login.  It has its own clock, so that its delays can be skipped."""

    def __init__(self, device):
        self.device = device
        self.clock = device.home + "/session-clock"
        write(self.clock, read(device.environ["TIMESHIFT"]))
        write(device.home + "/notify.shown", b"")
        super().__init__(device, "events", "--json", "--notify-with", device.home + "/notify",
                         environ={"TIMESHIFT": self.clock})

    def is_delivering(self):
        return bool(read(f"/proc/{self.process.pid}/task/{self.process.pid}/children"))

    def shown(self):
        return read(self.device.home + "/notify.shown").decode().split("\0")[:-1]


def wake(sessions, seconds):
    """Advance the clocks of notifiers, and wait until each has gone through its loop."""
    counts = [len(session.events("warning")) for session in sessions]
    for session in sessions:
        advance(session.clock, seconds)
        provoke_warning(session.device)
    for session, count in zip(sessions, counts):
        session.wait("warning", count + 1)


def drain(sessions):
    """Wait until the notifiers have delivered and recorded all that is due."""
    for _ in "find", "confirm", "deliver", "look":
        wake(sessions, 31)
    eventually(lambda: not any(session.is_delivering() for session in sessions))
    wake([session for session in sessions if session.shown()], 0)


class Household:
    def __init__(self, make):
        self.devices = self.desktop, self.nas, self.laptop = [
            make(name) for name in ("desktop", "nas", "laptop")]
        self.shown = {device.name: [] for device in self.devices}  # of (day, text)
        self.day = 0
        if b"san.so" in read(PEERFS) or b"san_init" in read(PEERFS):
            skip("a sanitizer must be the first library")
        for device in self.devices:
            os.makedirs(device.dir, exist_ok=True)
            write(device.home + "/notify", b'#!/bin/sh\nprintf "%s\\0" "$2" >>"$0.shown"\n')
            os.chmod(device.home + "/notify", 0o755)
            write(device.home + "/data/clock", bytes(8))
            device.environ.update(
                LD_PRELOAD=os.path.join(os.path.dirname(PEERFS), "bench/space/timeshift.so"),
                TIMESHIFT=device.home + "/data/clock")
        for folder in FOLDERS:
            self.desktop.run("create", folder, self.desktop.path(folder), "--keep")
            for device, options in (self.nas, ["--keep"]), (self.laptop, []):
                invitation = self.desktop.run("invite", folder, "--print").strip()
                device.run("join", invitation, device.path(folder), *options)
        self.shell(self.laptop, SETUP)
        self.sync(self.devices)
        for device in self.devices:
            device.stop()

    def shell(self, device, script):
        subprocess.run(["sh", "-ec", FUNCTIONS + script], cwd=device.dir, check=True, env={
            **device.environ, "HOME": device.home, "DAY": str(self.day), "PEERFS": PEERFS,
            "GIT_AUTHOR_NAME": "n", "GIT_COMMITTER_NAME": "n", "EMAIL": "n@example.org"})

    def sync(self, devices):
        """Wait until the devices have the same changes, and know that both keepers have them."""
        def is_done(folder):
            if folder["files_unsealed"] or folder["connected"] < len(devices) - 1:
                return False
            return len(devices) == 1 or (folder["safety"]["safe"] and not folder["records_held"])

        for device in devices:
            eventually(lambda: all(map(is_done, device.json("status")["folders"])), pause=0.5,
                       what=f"{device.name} on day {self.day}")

    @contextlib.contextmanager
    def switched_on(self, *devices):
        for device in devices:
            advance(device.environ["TIMESHIFT"], DAY)
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda device: device.run("daemon", "start"), devices))
        self.sync(devices)
        with contextlib.ExitStack() as stack:
            sessions = [stack.enter_context(Session(device)) for device in devices]
            for session in sessions:
                session.wait("watching")
            yield sessions
            self.sync(devices[::-1])
            drain(sessions)
        for session in sessions:
            self.shown[session.device.name] += [(self.day, text) for text in session.shown()]
            session.device.stop()

    def work_on_laptop(self):
        self.shell(self.laptop, "save docs/report.odt; " + WEEK[self.day % 7])
        if self.day == IGNORE[0]:
            self.shell(self.laptop, IGNORE[1])

    def have_accident(self, witnesses, undoes):
        """If undoes is set, run the command of the notification on the desktop or the NAS."""
        folder, directory, script = ACCIDENTS[self.day % len(ACCIDENTS)]

        def contents(device):
            return [read(device.path(folder, directory, name))
                    for name in sorted(os.listdir(device.path(folder, directory)))]

        before = contents(self.desktop)
        self.shell(self.desktop, script)
        for session in witnesses:
            session.wait("alert")
        if not undoes:
            return
        self.sync([session.device for session in witnesses])
        drain(witnesses)
        self.desktop.run("wait", folder, "--pushed")
        decider = witnesses[self.day % 2]
        decider.device.run(*decider.shown()[-1].partition("run: peerfs ")[2].split())
        eventually(lambda: contents(self.desktop) == before, what="the files")

    def live(self, accident_days):
        for self.day in DAYS:
            at_home = self.devices[:2] if self.day in TRIP else self.devices
            with self.switched_on(*at_home) as sessions:
                self.shell(self.desktop, "save docs/budget.ods")
                if self.day not in TRIP:
                    self.work_on_laptop()
                if self.day in accident_days:
                    self.have_accident(sessions, undoes=self.day + 1 in accident_days)
            if self.day in TRIP:
                with self.switched_on(self.laptop):
                    self.work_on_laptop()


def accident_text(day):
    folder, directory, _ = ACCIDENTS[day % len(ACCIDENTS)]
    return (rf"{folder}: desktop has deleted, trashed or rewritten at least 2\d files in "
            rf"{directory}\. To undo it, run: peerfs reject desktop {folder} --at \S+")


# The laptop says each of these once on its trip, and may repeat them together after a week.
UNSENT = r"[a-z, ]+: \d+ files? \(.*\) (is|are) only on this computer\. Run: peerfs status"
SILENCE = (r"code, docs, pics: the full copies on desktop and nas have not been reachable for a "
           r"week or more; files were last confirmed by desktop.* and nas .*at .*\. "
           r"Run: peerfs status")


def check(shown, accident_days):
    unsent, silence, *reminders = [text for day, text in shown["laptop"] if day in TRIP]
    assert re.fullmatch(UNSENT, unsent) and re.fullmatch(SILENCE, silence) and len(reminders) <= 1
    assert all(re.fullmatch(f"{UNSENT}|{SILENCE}", line)
               for text in reminders for line in text.splitlines())
    expected = {"desktop": [], "nas": [], "laptop": []}
    for day in accident_days:
        for name in "desktop", "nas":
            expected[name].append((day, accident_text(day)))
        if day not in TRIP:
            expected["laptop"].append((day, accident_text(day)))
        elif day + 1 not in accident_days:
            expected["laptop"].append((TRIP.stop, accident_text(day)))
    for name, wanted in expected.items():
        at_home = [(day, text) for day, text in shown[name] if name != "laptop" or day not in TRIP]
        assert [day for day, _ in at_home] == [day for day, _ in wanted], name
        for (_, text), (_, pattern) in zip(at_home, wanted):
            assert re.fullmatch(pattern, text), name


@pytest.mark.slow(60)
@pytest.mark.time_limit(1800)
@pytest.mark.parametrize("accident_days", [
    pytest.param([], id="no accident", marks=pytest.mark.full),
    pytest.param([15], id="one accident"),
    pytest.param(DAYS, id="an accident every day", marks=pytest.mark.full)])
@pytest.mark.full
def every_notification_is_worth_reading(make, accident_days):
    """An accident stays undecided, unless the next day has another.  So one month covers all."""
    household = Household(make)
    household.live(accident_days)
    print(household.shown)
    check(household.shown, accident_days)
