# SPDX-License-Identifier: MIT
"""Copy one large file to the NAS, and read it on a third computer that has none of it.

A real line delivers blocks one by one, which costs more CPU time than the bursts of loopback.
Use --mbit to see that cost.

All computers share this machine's cores.  If those are all busy, the elapsed time follows the CPU
time instead of the line, so each step also prints the number of busy cores.
"""

import shutil
import sys
from pathlib import Path

from filesystems import read_file, run
from households import Household, OldHousehold, PeerfsHousehold, SshfsHousehold, is_copy
from large_files import random_blocks, touch_memory, write_file
from meter import rotated, settle
from whole_job import Step, read_counters, show, take_turn


def measure_step(households: list[Household], step: Step, expected: Path, mib: int) -> None:
    computers = [computer for one in households for computer in one.computers.values()]
    settle(computers)
    before = {one: read_counters(one) for one in households}
    elapsed = {}
    for one in households:
        touch_memory(5 * mib)  # Two disks in memory, their page caches, and the data log.
        elapsed[one] = take_turn(one, step, step.works[0], expected)
    settle(computers)
    for one in households:
        costs = {key: value - before[one][key] for key, value in read_counters(one).items()}
        show(one, step.name, costs | {"elapsed": elapsed[one]})
        print(f"{one.name}-{step.name}-busy {costs['cpu'] / elapsed[one]:.3g} cores", flush=True)


def measure(builds: dict[str, Path], home: Path, mib: int, rounds: int, mbit: int | None) -> None:
    expected = home / "expected"
    expected.mkdir()
    write_file(expected / "large", random_blocks(mib))

    def copy(folder: Path) -> None:
        run("cp", expected / "large", folder)
        run("sync", folder / "large")

    def read(folder: Path) -> None:
        read_file(folder / "large")

    kinds = [PeerfsHousehold, SshfsHousehold] + ([OldHousehold] if "old" in builds else [])
    for number in range(rounds):
        top = home / f"round{number}"
        top.mkdir()
        households = [kind(builds.get(kind.name, home), top / kind.name, mbit)
                      for kind in rotated(kinds, number)]
        measure_step(households, Step("line-copy", "large", [copy]), expected, mib)
        for one in households:
            one.join(expected)
        measure_step(households, Step("line-read", "", [read]), expected, mib)
        for one in households:
            if not is_copy(one.folder(one.third), expected):
                sys.exit(f"the third computer of {one.name} has wrong contents")
            one.switch_off()
    shutil.rmtree(expected)
