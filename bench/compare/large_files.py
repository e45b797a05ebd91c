# SPDX-License-Identifier: MIT
"""Read and write a large file on one device, and compare that with the passthrough."""

import mmap
import os
import sys
from functools import partial
from pathlib import Path

from filesystems import MIB, FileSystem, Passthrough, Peerfs, read_file
from meter import Cost, Turn, rotated, run_round
from results import Results

Contenders = list[tuple[str, FileSystem, Path]]  # name, file system and the file in it


def random_blocks(mib: int) -> list[bytes]:
    """Return contents that can be neither compressed nor deduplicated."""
    return [os.urandom(MIB) for _ in range(mib)]


def write_file(path: Path, blocks: list[bytes]) -> None:
    with open(path, "xb") as file:
        file.writelines(blocks)
        file.flush()
        os.fsync(file)


def read_exactly(path: Path, mib: int) -> None:
    if (size := read_file(path)) != mib * MIB:
        sys.exit(f"{path} has {size} bytes instead of {mib * MIB}")


def touch_memory(mib: int) -> None:
    """Prepare memory for the page cache.

    A virtual machine may return free memory to its host, and its next use is then several times
    as expensive.  Touch that memory first, or the result would depend on the previous turn.
    """
    mmap.mmap(-1, mib * MIB, mmap.MAP_PRIVATE | mmap.MAP_POPULATE).close()


def run_alone(turn: Turn, mib: int) -> dict[str, Cost]:
    """Run a round of one turn, which may put two copies of the file into the page cache."""
    os.sync()
    touch_memory(2 * mib)
    return run_round([turn])


def measure_reads(work: str, contenders: Contenders, mib: int, results: Results) -> None:
    for name, system, path in contenders:
        system.make_cold()
        turn = Turn(name, partial(read_exactly, path, mib), system.daemons)
        results.add(work, run_alone(turn, mib), mib, "MiB")


def local_read(build: Path, home: Path, mib: int, rounds: int, results: Results) -> None:
    """Read a shared file whose contents are on this device."""
    ours, theirs = Peerfs(build, home / "peerfs"), Passthrough(build, home / "passthrough")
    contenders: Contenders = [("peerfs", ours, ours.mount / "large"),
                              ("passthrough", theirs, theirs.mount / "large")]
    blocks = random_blocks(mib)
    for _, system, path in contenders:
        write_file(path, blocks)
        system.flush(path)
    for number in range(rounds):
        measure_reads("local-read", rotated(contenders, number), mib, results)
    ours.stop()
    theirs.stop()


def ignored_file(build: Path, home: Path, mib: int, rounds: int, results: Results) -> None:
    """Write an ignored file and read it.  Each round has new, empty file systems."""
    blocks = random_blocks(mib)
    for number in range(rounds):
        ours = Peerfs(build, home / f"peerfs{number}")
        theirs = Passthrough(build, home / f"passthrough{number}")
        contenders: Contenders = [("peerfs", ours, ours.make_ignored_directory() / "large"),
                                  ("passthrough", theirs, theirs.mount / "large")]
        contenders = rotated(contenders, number)
        for name, system, path in contenders:
            turn = Turn(name, partial(write_file, path, blocks), system.daemons)
            results.add("ignored-write", run_alone(turn, mib), mib, "MiB")
            system.flush(path)
        measure_reads("ignored-read", contenders, mib, results)
        ours.stop()
        theirs.stop()
