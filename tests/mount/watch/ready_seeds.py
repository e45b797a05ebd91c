# SPDX-License-Identifier: MIT
"""Save, pin and cut the network at random.  Once "wait --ready" succeeds, the laptop can leave.

A colleague edits, copies and deletes the laptop's files meanwhile.
The cuts are silent, so the sessions outlast them.  For more seeds, set READY_SEEDS=1-50.
"""

import os
import random
import subprocess

import pytest

from devices import eventually, read, write
from network import Machine, ip, switch
from readiness import WAIT_READY, join, laptop_and_nas

pytestmark = [pytest.mark.devices, pytest.mark.data_loss]
FIRST, LAST = map(int, os.environ.get("READY_SEEDS", "1-2").split("-"))
SIZES = 10, 5000, 300_000, 3_000_000
DIRECTORIES = "trip", "work", "films"


class Trip:
    """A laptop and a keeper.  With a helper, the keeper is off while the laptop waits."""

    def __init__(self, make, has_helper):
        self.lan, self.is_cut = switch(), False
        self.laptop, self.nas = make("laptop", Machine), make("nas", Machine)
        self.helper = make("server", Machine) if has_helper else None
        for number, machine in enumerate(filter(None, (self.nas, self.laptop, self.helper)), 1):
            machine.plug(self.lan, f"192.168.1.{number}")
        self.nas.run("create", "docs", self.nas.dir, "--keep")
        for name in DIRECTORIES:
            os.mkdir(self.nas.path(name))
        join(self.nas, self.laptop, self.laptop.dir, "--on-demand")
        if self.helper:
            join(self.nas, self.helper, "--no-mount", role="helper")
        eventually(lambda: self.laptop.connected() == 1 + has_helper)
        eventually(lambda: all(os.path.isdir(self.laptop.path(name)) for name in DIRECTORIES))
        self.saved, self.received, self.pinned, self.open_files = {}, {}, set(), []

    def new_name(self, author):
        return f"{random.choice(DIRECTORIES)}/{author}{random.getrandbits(32)}"

    def save(self):
        is_new = not self.saved or random.random() < 0.6
        name = self.new_name("laptop") if is_new else random.choice(sorted(self.saved))
        self.saved[name] = random.randbytes(random.choice(SIZES))
        write(self.laptop.path(name), self.saved[name])

    def write_and_keep_open(self):
        name = self.new_name("log")
        self.saved[name] = random.randbytes(random.choice(SIZES))
        self.open_files.append(open(self.laptop.path(name), "wb", buffering=0))
        self.open_files[-1].write(self.saved[name])

    def rename(self):
        if self.saved:
            old, new = random.choice(sorted(self.saved)), self.new_name("laptop")
            os.rename(self.laptop.path(old), self.laptop.path(new))
            self.saved[new] = self.saved.pop(old)

    def receive(self):
        name = self.new_name("nas")
        self.received[name] = random.randbytes(random.choice(SIZES))
        write(self.nas.path(name), self.received[name])

    def pin(self):
        name = random.choice(DIRECTORIES)
        os.setxattr(self.laptop.path(name), "user.peerfs.pin", b"keep")
        self.pinned.add(name)

    def limit(self):
        rate = random.choice(["500K", "2M", "any"])
        self.laptop.run("limit", "docs", "--lan-up", rate, "--lan-down", rate)

    def set_cut(self, is_cut):
        self.is_cut = is_cut
        ip(f"link set {self.laptop.cable} " + ("nomaster" if is_cut else f"master {self.lan}"))

    def toggle_cut(self):
        self.set_cut(not self.is_cut)

    def play(self):
        actions = [self.save, self.save, self.write_and_keep_open, self.rename, self.receive,
                   self.receive, self.pin, self.limit, self.toggle_cut]
        for _ in range(random.randint(8, 20)):
            random.choice(actions)()

    def wait_until_ready(self):
        """Go on playing after each wait that times out."""
        for _ in range(0 if self.helper else 3):
            if not self.is_cut:
                self.nas.run("wait", "--pushed")
            self.laptop.run("wait", "--ready", "--timeout", "1", code=None)
            assert self.laptop.code == 7 or (self.laptop.code == 0 and not self.is_cut)
            if self.laptop.code == 0:
                return
            self.play()
        if self.helper:
            self.nas.run("wait", "--helper")
            self.nas.stop()
        self.set_cut(False)
        if not self.helper:
            self.nas.run("wait", "--pushed")
        self.laptop.run(*WAIT_READY)

    def check(self):
        for name, data in self.received.items():
            if os.path.dirname(name) in self.pinned:
                assert read(self.laptop.path(name)) == data, name
        if self.helper:
            self.nas.start()
        for name, data in self.saved.items():
            eventually(lambda: read(self.nas.path(name)) == data, what=name)


class Team:
    """A laptop, a colleague who stores files on demand, and a keeper that comes and goes."""

    def __init__(self, make):
        self.laptop, self.nas = laptop_and_nas(make)
        self.desk = make("desk")
        join(self.nas, self.desk, self.desk.dir, "--on-demand")
        eventually(lambda: self.laptop.connected() == self.desk.connected() == 2)
        self.files, self.has_keeper = {}, True
        self.save()

    def await_same_tree(self, author, other):
        """Nobody changes a file that they have not seen, so there are no conflicts."""
        author.run("wait", "--pushed")
        marker = f"marker{random.getrandbits(32)}"
        os.symlink("x", author.path(marker))
        eventually(lambda: marker in os.listdir(other.dir))

    def save(self):
        name = f"file{random.getrandbits(32)}"
        self.files[name] = random.randbytes(random.choice(SIZES[2:]))
        write(self.laptop.path(name), self.files[name])
        self.await_same_tree(self.laptop, self.desk)

    def edit(self, name=None):
        name, tag = name or random.choice(sorted(self.files)), random.randbytes(3)
        with open(self.desk.path(name), "r+b") as file:
            file.write(tag)
        self.files[name] = tag + self.files[name][3:]

    def copy(self):
        source, name = random.choice(sorted(self.files)), f"copy{random.getrandbits(32)}"
        subprocess.check_call(["cp", self.desk.path(source), self.desk.path(name)])
        self.files[name] = self.files[source]

    def delete(self):
        if len(self.files) > 1:
            name = random.choice(sorted(self.files))
            os.unlink(self.desk.path(name))
            del self.files[name]

    def toggle_keeper(self):
        self.has_keeper = not self.has_keeper
        if self.has_keeper:
            self.nas.start()
        else:
            self.nas.stop()

    def is_ready(self):
        self.await_same_tree(self.desk, self.laptop)
        self.laptop.run("wait", "--ready", "--timeout", "1", code=None)
        assert self.laptop.code in (0, 7)
        return self.laptop.code == 0


@pytest.mark.slow(10)
@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
def a_colleagues_changes_need_no_ready_laptop(make, seed):
    random.seed(seed)
    team = Team(make)
    team.toggle_keeper()
    team.save()
    for _ in range(random.randint(3, 8)):
        random.choice([team.save, team.edit, team.edit, team.copy, team.delete])()
    for name in sorted(team.files):  # Leave few files that show the laptop as author.
        if name.startswith("file") and random.random() < 0.8:
            team.edit(name)
    if not team.is_ready():
        team.toggle_keeper()
        team.laptop.run(*WAIT_READY)
    team.laptop.kill()
    if not team.has_keeper:
        team.toggle_keeper()
    for name, data in team.files.items():
        eventually(lambda: read(team.desk.path(name)) == data, what=name)


@pytest.mark.slow(10)
@pytest.mark.parametrize("seed", range(FIRST, LAST + 1))
def everything_is_elsewhere_once_ready(make, seed):
    random.seed(seed)
    trip = Trip(make, has_helper=seed % 2 == 0)
    try:
        trip.play()
        trip.wait_until_ready()
        trip.set_cut(True)
        trip.check()
        trip.laptop.go_offline()  # Otherwise its stop would wait for the silent members.
    finally:
        for file in trip.open_files:
            file.close()
