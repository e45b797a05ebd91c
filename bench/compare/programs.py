# SPDX-License-Identifier: MIT
"""Run everyday programs and large writes on one device, and compare that with the passthrough."""

import contextlib
import os
import random
import sqlite3
import subprocess
from collections.abc import Callable
from functools import partial
from pathlib import Path

from filesystems import Passthrough, Peerfs, run
from large_files import random_blocks, run_alone, write_file
from meter import Turn, rotated, settle
from results import Results

TOP = Path(__file__).resolve().parents[2]
TRANSACTIONS = 500
OVERWRITES, PAGE = 2000, 4096


def commit_sources(mount: Path) -> None:
    environment = {"PATH": os.environ["PATH"]}  # without the user's configuration
    git = ["git", "-c", "user.name=bench", "-c", "user.email=bench@example.org"]
    for words in ["init", "-q"], ["add", "."], ["commit", "-qm", "Import"]:
        subprocess.run(git + words, cwd=mount / "src", env=environment, check=True)


def insert_rows(mount: Path) -> None:
    with contextlib.closing(sqlite3.connect(mount / "db", isolation_level=None)) as database:
        database.executescript("pragma journal_mode = wal; create table lines (line text)")
        for number in range(TRANSACTIONS):
            database.execute("insert into lines values (?)", (f"{number} " * 20,))


def overwrite(mount: Path) -> None:
    pages, generator = (mount / "large").stat().st_size // PAGE, random.Random(0)
    with open(mount / "large", "r+b", buffering=0) as file:
        for _ in range(OVERWRITES):
            os.pwrite(file.fileno(), os.urandom(PAGE), generator.randrange(pages) * PAGE)
        os.fsync(file)


def measure(build: Path, home: Path, mib: int, rounds: int, results: Results) -> None:
    """Each round has new, empty file systems, so that peerfs finds no duplicates."""
    archive, blocks = home / "sources.tar", random_blocks(mib)
    sources = sorted(path.relative_to(TOP) for path in TOP.glob("src/**/*.[ch]"))
    run("tar", "-cf", archive, "-C", TOP, *sources)
    jobs: list[tuple[str, Callable[[Path], None], int, str]] = [
        ("untar", partial(run, "tar", "--no-same-owner", "-xf", archive, "-C"), len(sources),
         "files"),
        ("commit", commit_sources, len(sources), "files"),
        ("sqlite", insert_rows, TRANSACTIONS, ""),
        ("large-write", lambda mount: write_file(mount / "large", blocks), mib, "MiB"),
        ("overwrite", overwrite, OVERWRITES, "")]
    for number in range(rounds):
        systems = {"peerfs": Peerfs(build, home / f"peerfs{number}"),
                   "passthrough": Passthrough(build, home / f"passthrough{number}")}
        settle([system.daemons for system in systems.values()])
        for work, job, amount, unit in jobs:
            for name, system in rotated(list(systems.items()), number):
                turn = Turn(name, partial(job, system.mount), system.daemons)
                results.add(work, run_alone(turn, mib), amount, unit)
        for system in systems.values():
            system.stop()
