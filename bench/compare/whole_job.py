# SPDX-License-Identifier: MIT
"""Measure the whole job: work on a laptop until the NAS has it, then read it on a third computer.

The products take turns at each step.  A plain directory gets the same work, and the third
computer's files are compared with it.
"""

import contextlib
import os
import random
import shutil
import sqlite3
import sys
import time
from collections import Counter
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from computers import Delay
from filesystems import MIB, read_file, run
from households import Household, file_sizes, is_copy
from large_files import random_blocks, touch_memory, write_file
from meter import rotated, settle
from workstation import PAGE, make_inputs

OVERWRITES, COMMITS, REPEATS = 500, 200, 5
Work = Callable[[Path], object]
# These steps need few round trips, and no file of the other steps.
EDITS = "write", "overwrite", "copy", "rows", "append"


class Contender(NamedTuple):
    kind: type[Household]
    build: Path  # of peerfs, if it uses one
    rounds: int
    only_edits: bool = False


class Line(NamedTuple):
    mbit: int | None
    delay: Delay | None  # None at home


class Step(NamedTuple):
    name: str
    changes: str  # an entry of the folder; empty for a step on the third computer
    works: list[Work]  # the NAS is awaited after each


# ---- the work; it gives the same bytes in every folder ----

def unpack(archive: Path, folder: Path) -> None:
    run("tar", "--no-same-owner", "-xf", archive, "-C", folder)


def overwrite(folder: Path) -> None:
    generator = random.Random(1)
    with open(folder / "large", "r+b", buffering=0) as file:
        pages = os.fstat(file.fileno()).st_size // PAGE
        for _ in range(OVERWRITES):
            os.pwrite(file.fileno(), generator.randbytes(PAGE), generator.randrange(pages) * PAGE)
        os.fsync(file)


def connect(path: Path) -> contextlib.closing[sqlite3.Connection]:
    return contextlib.closing(sqlite3.connect(path, isolation_level=None))


def commit_rows(folder: Path) -> None:
    with connect(folder / "new.db") as database:
        database.execute("create table lines (line text)")
        for number in range(COMMITS):
            database.execute("insert into lines values (?)", (f"{number} " * 50,))


def make_old_files(directory: Path) -> None:
    """Write a database of 20 MB and a log of 8 MB."""
    generator = random.Random(2)
    directory.mkdir()
    with connect(directory / "db") as database:
        database.executescript("create table photos (stars, thumbnail); begin")
        database.executemany("insert into photos values (0, ?)",
                             [(generator.randbytes(950),) for _ in range(20_000)])
        database.execute("commit")
    (directory / "log").write_text("".join(
        f"{number:09} GET /items/{generator.randbytes(14).hex()} 200\n"
        for number in range(150_000)))


def update_row(number: int, folder: Path) -> None:
    with connect(folder / "old/db") as database:
        database.execute("update photos set stars = 5 where rowid = ?", (1 + 3_000 * number,))


def append_line(number: int, folder: Path) -> None:
    with open(folder / "old/log", "a", encoding="ascii") as log:
        print("line", number, file=log)


def browse(folder: Path) -> None:
    """List everything, and read one small file and 1 MiB of the large one."""
    sizes = file_sizes(folder)
    read_file(folder / "package/package.json")
    with open(folder / "large", "rb") as file:
        file.seek(sizes[Path("large")] // 2)
        file.read(MIB)


def read_all(folder: Path) -> None:
    for name in sorted(file_sizes(folder)):
        read_file(folder / name)


def make_steps(home: Path, files: int, mib: int) -> list[Step]:
    make_inputs(home, files)
    make_old_files(home / "old")
    blocks = random_blocks(mib)
    return [
        Step("untar", "package", [partial(unpack, home / "tree.tar")]),
        Step("write", "large", [lambda folder: write_file(folder / "large", blocks)]),
        Step("overwrite", "large", [overwrite]),
        Step("commits", "new.db", [commit_rows]),
        Step("copy", "old", [lambda folder: run("cp", "-r", home / "old", folder)]),
        Step("rows", "old", [partial(update_row, number) for number in range(REPEATS)]),
        Step("append", "old", [partial(append_line, number) for number in range(REPEATS)]),
        Step("join", "", [browse]),
        Step("read", "", [read_all]),
        Step("remove", "package", [lambda folder: run("rm", "-r", folder / "package")])]


# ---- the rounds ----

UNITS = {"cpu": "s", "elapsed": "s", "traffic": "MiB", "written": "MiB", "memory": "MiB"}


def read_counters(household: Household) -> dict[str, float]:
    counters = {"traffic": household.network.traffic(), "cpu": 0.0}
    for name, computer in household.computers.items():
        counters[f"written-{name}"] = computer.disk.written()
        counters[f"cpu-{name}"] = computer.cpu()
        counters["cpu"] += counters[f"cpu-{name}"]
    return counters


def show(household: Household, step: str, figures: dict[str, float]) -> None:
    for figure, value in figures.items():
        unit = UNITS[figure.split("-")[0]]
        print(f"{household.name}-{step}-{figure} {max(value, 0):.5g} {unit}", flush=True)


def take_turn(household: Household, step: Step, work: Work, expected: Path) -> float:
    """Do one work in one household, and return the elapsed time."""
    started, checking = time.monotonic(), household.checking_seconds
    if step.name == "join":
        household.join(expected)
    computer = household.laptop if step.changes else household.third
    with computer.running():
        work(household.folder(computer))
    if step.changes:
        household.wait_for_nas(expected, step.changes)
    return time.monotonic() - started - (household.checking_seconds - checking)


class Round:
    def __init__(self, contenders: list[Contender], home: Path, line: Line) -> None:
        self.expected = home / "expected"
        self.expected.mkdir(parents=True)
        self.households = [one.kind(one.build, home / one.kind.name, line.mbit, line.delay)
                           for one in contenders]
        self.doing_all = [household for household, one in zip(self.households, contenders)
                          if not one.only_edits]
        self.totals: dict[Household, Counter[str]] = {one: Counter() for one in self.households}
        self.settle()

    def settle(self, due: float | None = None) -> None:
        settle([computer for one in self.households for computer in one.computers.values()], due)

    def measure(self, step: Step, mib: int) -> None:
        households = self.households if step.name in EDITS else self.doing_all
        before = {one: read_counters(one) for one in households}
        elapsed, due = dict.fromkeys(households, 0.0), 0.0
        for work in step.works:
            if step.changes:
                work(self.expected)
            for one in households:
                if step.name in ("write", "join", "read"):
                    touch_memory(4 * mib)
                elapsed[one] += take_turn(one, step, work, self.expected)
                due = max(due, time.monotonic() + one.delay)
        self.settle(due)
        for one in households:
            costs = {key: value - before[one][key] for key, value in read_counters(one).items()}
            costs["elapsed"] = elapsed[one]
            show(one, step.name, costs)
            self.totals[one].update(costs)

    def verify(self) -> None:
        """Compare the files of the third computers.  This counts for no step."""
        for one in self.doing_all:
            if not is_copy(one.folder(one.third), self.expected):
                sys.exit(f"the third computer of {one.name} has wrong contents")
        self.settle()

    def finish(self) -> None:
        for one in self.doing_all:
            memory = {f"memory-{name}": computer.peak_memory()
                      for name, computer in one.computers.items()}
            show(one, "job", {**self.totals[one], **memory})
        for one in self.households:
            one.switch_off()


def measure(contenders: list[Contender], home: Path, files: int, mib: int, line: Line) -> None:
    steps = make_steps(home, files, mib)
    for number in range(max(one.rounds for one in contenders)):
        present = [one for one in contenders if number < one.rounds]
        current = Round(rotated(present, number), home / f"round{number}", line)
        for step in steps:
            current.measure(step, mib)
            if step.name == "read":
                current.verify()
        current.finish()
        shutil.rmtree(current.expected)
