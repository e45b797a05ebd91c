# SPDX-License-Identifier: MIT
"""Run everyday programs on peerfs with a connected keeper, on a plain disk and on gocryptfs.

Each contender has its own ext4 on a loop device, whose flushes are counted.  Each round has new,
empty file systems, so that peerfs finds no duplicates.
"""

import contextlib
import io
import json
import os
import random
import shutil
import sqlite3
import subprocess
import tarfile
import time
import zipfile
from collections.abc import Callable
from functools import partial
from pathlib import Path
from typing import NamedTuple

from filesystems import FOLDER, IGNORED, INODES, Disk, FileSystem, Gocryptfs, Peerfs, run
from large_files import random_blocks, read_exactly, touch_memory, write_file
from meter import Cost, Turn, rotated, run_round, settle, wait_until

PAGE = 4096
STATUS_RUNS = 10
GIT = "git -c user.name=bench -c user.email=bench@example.org -c gc.auto=0"
Job = Callable[[Path], object]


class Plain(FileSystem):
    def start(self) -> None:
        self.mount = self.storage

    def stop(self) -> None:
        """There is no daemon."""


REFERENCES: dict[str, type[FileSystem]] = {"disk": Plain, "gocryptfs": Gocryptfs}


class Contenders(NamedTuple):
    builds: dict[str, Path]  # "peerfs", and perhaps "old"; each gets its own keeper
    references: list[str]


# ---- the work ----

def make_inputs(home: Path, files: int) -> None:
    """Pack the first files of npm's own tree as an archive and a package, and write a C project."""
    npm = Path(shutil.which("npm") or "").resolve().parents[1]
    paths = sorted(Path(top, name) for top, _, names in os.walk(npm, followlinks=True)
                   for name in names if Path(top, name).is_file())[:files]
    for archive in tarfile.open(home / "tree.tar", "w"), tarfile.open(home / "tree.tgz", "w:gz"):
        contents = {"package.json": b'{"name": "tree", "version": "1.0.0"}'}
        for path in paths:  # the suffix keeps peerfs from finding the files of the other archive
            name = str(path.relative_to(npm)).replace("node_modules", "modules")
            contents[f"lib/{name}"] = path.read_bytes() + str(archive.name)[-3:].encode()
        with archive:
            for name, data in contents.items():
                member = tarfile.TarInfo(f"package/{name}")
                member.size = len(data)
                archive.addfile(member, io.BytesIO(data))
    project, headers = home / "project", range(80)
    project.mkdir()
    for k in headers:
        (project / f"{k}.h").write_text("".join(f"int f{k}_{j}(int);\n" for j in range(30)))
    includes = "#include <stdio.h>\n" + "".join(f'#include "{k}.h"\n' for k in headers)
    for name in "main", *(f"unit{k}" for k in range(1, files // 25)):
        (project / f"{name}.c").write_text(includes + f'int {name}(void) {{ return puts(""); }}\n')
    (project / "Makefile").write_text(
        "CFLAGS = -O2 -g -MMD\nmain: $(patsubst %.c,%.o,$(wildcard *.c))\n")


def shell(command: str, mount: Path) -> None:
    """Run a command without the user's configuration, and with a home outside the counted disk."""
    environment = {"PATH": os.environ["PATH"], "HOME": f"{mount.parent}.home"}
    subprocess.run(["sh", "-ec", command], cwd=mount, env=environment, check=True,
                   stdout=subprocess.DEVNULL)


def unpack(home: Path, mount: Path) -> None:
    shell(f"tar --no-same-owner -xf '{home}/tree.tar'", mount)


def insert_rows(count: int, mount: Path) -> None:
    with contextlib.closing(sqlite3.connect(mount / "db", isolation_level=None)) as database:
        database.executescript("pragma journal_mode = wal; create table lines (line text)")
        for number in range(count):
            database.execute("insert into lines values (?)", (f"{number} " * 20,))


def write_zip(mount: Path) -> None:
    with zipfile.ZipFile(mount / IGNORED / "archive.zip", "w") as archive:
        for number in range(200):
            archive.writestr(str(number), os.urandom(8000))


def overwrite(count: int, mount: Path) -> None:
    pages, generator = (mount / "large").stat().st_size // PAGE, random.Random(0)
    with open(mount / "large", "r+b", buffering=0) as file:
        for _ in range(count):
            os.pwrite(file.fileno(), os.urandom(PAGE), generator.randrange(pages) * PAGE)
        os.fsync(file)


def make_jobs(home: Path, files: int, mib: int) -> dict[str, Job]:
    git = f"{GIT} -C package"
    blocks = random_blocks(mib)
    commands = {
        "commit": f"{git} init -qb main; {git} add -f .; {git} commit -qm Import",
        "status": f"{git} status;" * STATUS_RUNS,
        "remove": "rm -rf package",
        "build": "make -s -j4 -C project",
        "npm": "mkdir app; cd app; echo {} >package.json; npm install -s --offline --no-audit "
               f"--no-fund --no-update-notifier '{home}/tree.tgz'"}
    return {"untar": partial(unpack, home),
            **{work: partial(shell, command) for work, command in commands.items()},
            "sqlite": partial(insert_rows, files),
            "zip": write_zip,
            "write": lambda mount: write_file(mount / "large", blocks),
            "read": lambda mount: read_exactly(mount / "large", mib),
            "overwrite": partial(overwrite, files)}


# ---- the rounds ----

class Round:
    def __init__(self, contenders: Contenders, home: Path, number: int,
                 inodes: int = INODES) -> None:
        self.order = rotated([*contenders.builds, *contenders.references], number)
        names = *self.order, *(f"{name}-keeper" for name in contenders.builds)
        self.disks = {name: Disk(home / f"{name}{number}", inodes) for name in names}
        self.laptops: dict[str, Peerfs] = {}
        self.keepers: dict[str, Peerfs] = {}
        for name, build in contenders.builds.items():
            self.laptops[name] = laptop = Peerfs(build, self.disks[name].path)
            self.keepers[name] = Peerfs(build, self.disks[f"{name}-keeper"].path, laptop)
            self.keepers[name].peerfs("keep", FOLDER, "all")
        self.systems: dict[str, FileSystem] = dict(self.laptops)
        for name in contenders.references:
            self.systems[name] = REFERENCES[name](contenders.builds["peerfs"],
                                                  self.disks[name].path)

    def add_project(self, project: Path) -> None:
        for laptop in self.laptops.values():
            laptop.make_ignored_directory()
        for system in self.systems.values():
            (system.mount / IGNORED).mkdir(exist_ok=True)
            shutil.copytree(project, system.mount / "project")

    def settle(self) -> None:
        wait_until("the keeper", pause=0.2, condition=lambda: all(
            json.loads(laptop.peerfs("status", "--json"))["folders"][0]["connected"]
            for laptop in self.laptops.values()))
        settle([device.daemons for device in (*self.laptops.values(), *self.keepers.values())])

    def prepare(self, work: str, job: Job) -> None:
        for system in self.systems.values():
            if work == "status":
                job(system.mount)
            if work == "read":
                system.flush(system.mount / "large")
                system.make_cold()
        if work in ("status", "read"):
            self.settle()

    def measure(self, work: str, job: Job, memory_mib: int = 0) -> dict[str, Cost]:
        """Give each contender a turn, which may fill that much of the page cache."""
        before = {name: self.disks[name].flushes() for name in self.order}
        turns = [Turn(name, partial(job, self.systems[name].mount), self.systems[name].daemons)
                 for name in self.order]
        for turn in turns if memory_mib else ():
            turn.prepare = partial(touch_memory, memory_mib)
        for name, keeper in self.keepers.items():
            turns[self.order.index(name)].receiver = keeper.daemons
        runs = STATUS_RUNS if work == "status" else 1
        costs = run_round(turns)
        for name, cost in costs.items():
            print(f"{name}-{work}-elapsed {cost.elapsed / runs:.6g} s")
            print(f"{name}-{work}-cpu {cost.processor / runs:.6g} s")
            print(f"{name}-{work}-flushes {self.disks[name].flushes() - before[name]} flushes",
                  flush=True)
        return costs

    def measure_delay(self, name: str, files: int) -> None:
        """Write files 5 ms apart, and wait until the keeper has read the last one."""
        for number in reversed(range(files)):
            time.sleep(0.005)
            (self.laptops["peerfs"].mount / f"{name}{number}").write_bytes(os.urandom(PAGE))
        last, started = self.keepers["peerfs"].mount / f"{name}0", time.monotonic()
        wait_until("the last file", lambda: last.exists() and last.read_bytes(), pause=0.001)
        print(f"delay-{name} {time.monotonic() - started:.6g} s", flush=True)

    def stop(self) -> None:
        for system in *self.systems.values(), *self.keepers.values():
            system.stop()
        for disk in self.disks.values():
            run("umount", "--lazy", disk.path)


def measure(contenders: Contenders, home: Path, files: int, mib: int, rounds: int) -> None:
    make_inputs(home, files)
    jobs = make_jobs(home, files, mib)
    for number in range(rounds):
        current = Round(contenders, home, number)
        current.add_project(home / "project")
        current.settle()
        for work, job in jobs.items():
            current.prepare(work, job)
            current.measure(work, job, 10 * mib if work in ("write", "read") else 0)
        current.measure_delay("single", 1)
        current.measure_delay("steady", 100 + 15 * number)  # end at different points of a batch
        current.stop()


def measure_copy(contenders: Contenders, home: Path, mib: int, rounds: int) -> None:
    """Measure only the write of a large file, so that there is time for many rounds."""
    blocks = random_blocks(mib)
    for number in range(rounds):
        current = Round(contenders, home, number)
        current.settle()
        current.measure("copy", lambda mount: write_file(mount / "large", blocks), 10 * mib)
        current.stop()


def measure_unpack(contenders: Contenders, home: Path, files: int, rounds: int) -> None:
    """Measure only the unpacking, in a new folder without ignore rules."""
    make_inputs(home, files)
    for number in range(rounds):
        current = Round(contenders, home, number)
        current.settle()
        current.measure("unpack", partial(unpack, home))
        current.stop()
