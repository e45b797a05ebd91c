# SPDX-License-Identifier: MIT
"""Real git and real sqlite3 on three daemons, with partitions and kill -9.

Each round partitions the devices, lets them work, reunites them and checks the results.  A run is
a series of episodes, each in a new folder.  SEED is the seed of the first episode, and ROUNDS the
total number of rounds.  A failure prints the seed of its episode and what each device did.
"""

import os
import random
import shutil
import subprocess

import pytest

from devices import FULL, eventually, helper, skip, tree
from git_workload import GitWorkload, use_current_git
from sqlite_workload import MODES, Database, consistent_rows

SEED = int(os.environ.get("SEED", "1"))
ROUNDS = int(os.environ.get("ROUNDS", "100" if FULL else "4"))
EPISODE_ROUNDS = 20
LOCAL_SUFFIXES = ("-journal", "-wal", "-shm")


def converge(devices):
    """Wait until all devices have published everything and applied the same changes."""
    def counts():
        states = [device.status() for device in devices]
        busy = any(s["files_unsealed"] or s["records_held"] or s["bundles_waiting"] for s in states)
        return set() if busy else {s["bundles"] for s in states}

    eventually(lambda: len(counts()) == 1, what="the same changes on all devices")


def shared_tree(device):
    return {path: entry for path, entry in tree(device.dir).items()
            if not path.endswith(LOCAL_SUFFIXES)}


def equalize(devices):
    """Wait for equal trees.  Reading them also makes all contents available offline."""
    def equal():
        converge(devices)
        first, *others = map(shared_tree, devices)
        differ = {path for other in others for path, _ in other.items() ^ first.items()}
        if differ:
            print("  not equal yet:", sorted(differ)[:5])
        return not differ

    eventually(equal, what="equal trees")


class Episode:
    def __init__(self, make, seed):
        self.dice = random.Random(seed)
        reftables = (seed & 2, seed & 1) if use_current_git() else (False, False)
        self.devices = [make(f"{name}{seed}") for name in ("alpha", "beta", "gamma")]
        first = self.devices[0]
        first.create()
        for device in self.devices[1:]:
            device.join(first.invite())
        self.git = GitWorkload(self.dice, first, "git", reftables)
        self.staged = None  # the index of the only side that has worked
        self.databases = [Database(self.dice, first, "data", mode)
                          for mode in ("wal", self.dice.choice(MODES[:3]))]
        equalize(self.devices)

    def crash(self, device, with_git):
        """Kill the daemon while git and SQLite are at work, and start it again."""
        pid = device.pid()
        finish = self.dice.choice(self.databases).start_commit(device)
        process = self.git.start_step(device) if with_git else None
        if process:
            try:
                process.wait(timeout=self.dice.uniform(0, 0.05))  # the moment of the crash
            except subprocess.TimeoutExpired:
                pass
        device.kill(pid)
        if process:
            process.communicate()
        finish()
        for database in self.databases:
            database.kill(device)
        device.unmount()
        device.start()
        if process:
            self.git.clean_up(device)
        return "kill -9", process and process.args[3:]

    def work_apart(self):
        """Cut off some devices.  In each side, one device uses git, and all use SQLite.

        In some rounds, the devices that are cut off only look at the repository.
        """
        devices = self.dice.sample(self.devices, 3)
        isolated = devices[:self.dice.choice((0, 1, 1, 1, 2))]
        onlookers = isolated if self.dice.random() < 0.3 else []
        git_users = devices[len(onlookers):len(isolated) + 1]
        only_writer = self.dice.choice((None, *devices))
        self.git.begin(devices[0])
        for device in isolated:
            device.run("pause")
        print("isolated:", [device.name for device in isolated])
        for _ in range(self.dice.randrange(6, 16)):
            device = self.dice.choice(devices)
            if self.dice.random() < 0.05:
                done = self.crash(device, device in git_users)
            elif device is devices[0] and self.dice.random() < 0.2:
                done = self.git.change_rules(device)
            elif device in git_users and self.dice.random() < 0.6:
                done = self.git.step(device)
            elif only_writer in (None, device):
                done = self.dice.choice(self.databases).step(device)
            else:
                done = "read", len(consistent_rows(self.dice.choice(self.databases).path(device)))
            print(" ", device.name, done)
        for device in onlookers:
            print(" ", device.name, self.git.look(device))
        self.staged = self.git.staged(git_users[0]) if onlookers else None
        for device in git_users:
            self.git.end_side(device)
        for device in isolated:
            device.run("resume")

    def check(self):
        for database in self.databases:
            database.recover()
        equalize(self.devices)
        if self.staged:
            eventually(lambda: all(self.git.staged(d) == self.staged for d in self.devices),
                       what="the index of the side that has worked")
        for device in self.devices:
            self.git.check_intact(device)
        device = self.dice.choice(self.devices)
        for database in self.databases:
            database.check(device)
            database.tidy(device)
        self.git.check_usable(device)
        if device.json("conflicts")["conflicts"]:
            device.run("resolve", "--all", device.path("git"), "--keep", "both")
        equalize(self.devices)
        self.git.check_tips(self.dice.choice(self.devices))
        self.git.tidy(device)
        equalize(self.devices)

    def close(self):
        for device in self.devices:
            device.close()
            assert not device.crash_report(), device.crash_report()
            shutil.rmtree(os.path.join(device.home, "data", "folders"))


@helper
def run_episode(make, seed, rounds):
    episode = Episode(make, seed)
    for k in range(rounds):
        print(f"SEED={seed}, round {k + 1}")
        episode.work_apart()
        episode.check()
    episode.close()


@pytest.mark.slow(20)
@pytest.mark.devices
@pytest.mark.time_limit(600 + 30 * ROUNDS)
def git_and_sqlite_lose_nothing(make):
    if not shutil.which("git") or not shutil.which("sqlite3"):
        skip("needs git and sqlite3")
    for k, done in enumerate(range(0, ROUNDS, EPISODE_ROUNDS)):
        run_episode(make, SEED + k, min(EPISODE_ROUNDS, ROUNDS - done))
