# SPDX-License-Identifier: MIT
"""Create, write, rename and unlink many files in one directory.

Each round has a new directory.  All rounds of one operation run before the next operation, and
unlink is last.  ext4 can be slow to create files after a removal, because it searches for inodes
that were not used recently.  That would slow every contender except peerfs.
"""

import os
import sys
from collections.abc import Callable
from dataclasses import dataclass
from functools import partial
from pathlib import Path

from filesystems import FileSystem, Gocryptfs, Passthrough, Peerfs, Rclone, Sshfs
from meter import Daemons, Turn, rotated, run_round, settle
from results import Results

FILE_BYTES = 4096
DEEP = "1/2/3/4/5/6/7"  # a round's directory is the eighth level
CREATE = os.O_CREAT | os.O_EXCL | os.O_WRONLY
REFERENCES = {"passthrough": Passthrough, "gocryptfs": Gocryptfs, "rclone": Rclone, "sshfs": Sshfs}

Files = list[tuple[bytes, bytes]]  # a name and contents for each file


def create(directory: int, files: Files) -> None:
    for name, _ in files:
        os.close(os.open(b"e" + name, CREATE, 0o644, dir_fd=directory))


def write(directory: int, files: Files) -> None:
    for name, contents in files:
        file = os.open(b"f" + name, CREATE, 0o644, dir_fd=directory)
        os.write(file, contents)
        os.close(file)


def rename(directory: int, files: Files) -> None:
    for name, _ in files:
        os.rename(b"e" + name, b"r" + name, src_dir_fd=directory, dst_dir_fd=directory)


def unlink(directory: int, files: Files) -> None:
    for name, _ in files:
        os.unlink(b"r" + name, dir_fd=directory)


Operation = Callable[[int, Files], None]
OPERATIONS: tuple[Operation, ...] = (create, write, rename, unlink)
EXISTING_PREFIX: dict[Operation, str] = {rename: "e", unlink: "r"}  # of the names that it works on


@dataclass
class Contender:
    name: str
    system: FileSystem
    parent: Path  # of the directories of the rounds
    receiver: Peerfs | None = None

    def groups(self) -> list[Daemons]:
        return [self.system.daemons, self.receiver.daemons if self.receiver else Daemons()]

    def prepare(self, directory: str, operation: Operation, files: Files) -> None:
        if self.receiver and self.name == "listed":
            os.listdir(self.receiver.mount / directory)
        if isinstance(self.system, Passthrough):
            # It keeps a descriptor for each file that the kernel knows, and would run out of them.
            # Mount it again, and look up only the files that this turn needs.
            self.system.stop()
            self.system.start()
            if prefix := EXISTING_PREFIX.get(operation):
                for name, _ in files:
                    os.stat(self.parent / directory / (prefix + name.decode()))


def make_contender(name: str, build: Path, home: Path) -> Contender:
    """Start a reference, or peerfs in one of these situations:

      peerfs      alone
      connected   with a connected device, on which no program uses the folder
      listed      with a connected device, on which a program has listed the directory
      deep        alone, in a deep directory
      ignoring    the same, with an ignored directory at the top of the folder
    """
    if name in REFERENCES:
        reference = REFERENCES[name](build, home / name)
        return Contender(name, reference, reference.mount)
    system = Peerfs(build, home / name)
    if name in ("connected", "listed"):
        return Contender(name, system, system.mount, Peerfs(build, home / f"{name}-peer", system))
    if name == "ignoring":
        system.make_ignored_directory()
    return Contender(name, system, system.mount if name == "peerfs" else system.mount / DEEP)


class Series:
    """Contenders that are compared with each other at one number of files."""

    def __init__(self, contenders: list[Contender], count: int, rounds: int, suffix: str) -> None:
        self.contenders, self.count, self.rounds, self.suffix = contenders, count, rounds, suffix
        for contender in contenders:
            for number in range(rounds):
                (contender.parent / str(number)).mkdir(parents=True)

    def measure(self, operation: Operation, results: Results) -> None:
        for number in range(self.rounds):
            # The contents are new in each round, so that peerfs finds no duplicates.
            files = [(b"%06d" % k, os.urandom(FILE_BYTES) if operation is write else b"")
                     for k in range(self.count)]
            turns, directories = [], []
            for contender in rotated(self.contenders, number):
                contender.prepare(str(number), operation, files)
                directories.append(os.open(contender.parent / str(number), os.O_PATH))
                turns.append(Turn(contender.name, partial(operation, directories[-1], files),
                                  *contender.groups()))
            results.add(operation.__name__ + self.suffix, run_round(turns), self.count)
            for directory in directories:
                os.close(directory)

    def finish(self) -> None:
        """Check that the receivers have followed, and stop all contenders."""
        for contender in self.contenders:
            if contender.receiver:
                last = str(self.rounds - 1)
                names = set(os.listdir(contender.parent / last))
                if set(os.listdir(contender.receiver.mount / last)) != names:
                    sys.exit(f"the receiver of '{contender.name}' lacks some of the changes")
                contender.receiver.stop()
            contender.system.stop()


def measure(all_series: list[Series], results: Results) -> None:
    settle([group for series in all_series for contender in series.contenders
            for group in contender.groups()])
    for operation in OPERATIONS:
        for series in all_series:
            series.measure(operation, results)
    for series in all_series:
        series.finish()
