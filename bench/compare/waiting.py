#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure how long a save and a listing wait for other work, on a modelled hard disk and SSD.

  idle       nothing else happens
  download   pin photos that another device has
  scrub      verify those photos
  gc         free every second photo
  copy       cp a large file into the shared tree; also on plain ext4 and gocryptfs
  ignored    the same in an ignored directory, where the saves then are too

It prints lines "CONTENDER-DISK-JOB-FIGURE value unit" for bench/figures.py and bench/report.py.
It needs root, /dev/fuse, loop devices and gocryptfs, and runs in private namespaces.
"""

import argparse
import os
import shutil
import sys
import tempfile
import threading
import time
from collections.abc import Callable, Iterator
from concurrent.futures import ThreadPoolExecutor
from contextlib import closing, contextmanager
from functools import partial
from pathlib import Path
from typing import NamedTuple

BENCH = Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / "lib"), str(BENCH.parent / "tests/lib")]

import sandbox  # noqa: E402
from filesystems import FOLDER, MIB, FileSystem, Peerfs, run, state  # noqa: E402
from harddisk import HARD_DISK, SATA_SSD, HardDisk  # noqa: E402
from large_files import touch_memory  # noqa: E402
from meter import own_cpu, rotated, wait_until, wait_until_idle  # noqa: E402
from pair import show  # noqa: E402
from workstation import REFERENCES  # noqa: E402

DISKS = {"hdd": HARD_DISK, "ssd": SATA_SSD}
PHOTO_JOBS = ("download", "scrub", "gc")
JOBS = ("idle", *PHOTO_JOBS, "copy", "ignored")
LETTER_BYTES = 20_000
LETTERS = 20
PHOTO_MIB = 4
PAUSE_SECONDS = 0.2  # between two saves, and between two listings
IDLE_SECONDS = 1


class Wait(NamedTuple):
    elapsed: float
    disk: float  # the modelled disk's busy time meanwhile, to which a loaded machine adds little


def save(directory: Path) -> None:
    with open(directory / "letter.new", "wb", buffering=0) as file:
        file.write(os.urandom(LETTER_BYTES))
        os.fsync(file)
    (directory / "letter.new").replace(directory / "letter")


def list_directory(directory: Path) -> None:
    """Do what ls -l does, without the time that starting a program takes."""
    for name in os.listdir(directory):
        if name != "letter.new":
            (directory / name).lstat()


def make_letters(parent: Path) -> Path:
    directory = parent / "letters"
    directory.mkdir()
    for number in range(LETTERS):
        (directory / str(number)).write_bytes(os.urandom(LETTER_BYTES))
    save(directory)
    return directory


def write_random(path: Path, mib: int) -> None:
    with open(path, "wb") as file:
        file.writelines(os.urandom(MIB) for _ in range(mib))


class Desk:
    """One contender on a disk of its own, and a user who saves and lists letters there."""

    def __init__(self, name: str, system: FileSystem, disk: HardDisk,
                 options: argparse.Namespace) -> None:
        self.name, self.system, self.disk, self.options = name, system, disk, options
        self.letters = make_letters(system.mount)
        self.longest_listing = 0.0

    def repeat(self, action: Callable[[Path], None], done: threading.Event) -> Wait:
        """Repeat an action until the job is done, and return the longest times."""
        worst = Wait(0, 0)
        while not done.is_set():
            started, busy = time.monotonic(), self.disk.busy_seconds()
            action(self.letters)
            worst = Wait(max(worst.elapsed, time.monotonic() - started),
                         max(worst.disk, self.disk.busy_seconds() - busy))
            done.wait(PAUSE_SECONDS)
        return worst

    @contextmanager
    def working(self, job: str) -> Iterator[None]:
        """Let the user save and list during this block, and print the longest waits."""
        actions = {} if self.options.no_saves else {"save": save, "ls": list_directory}
        done = threading.Event()
        with ThreadPoolExecutor() as pool:
            waits = {name: pool.submit(self.repeat, actions[name], done) for name in actions}
            try:
                yield
            finally:
                done.set()
        for name, wait in waits.items():
            show(f"{self.name}-{job}-{name}", wait.result().elapsed, "s")
            show(f"{self.name}-{job}-{name}-disk", wait.result().disk, "s")
        if waits:
            self.longest_listing = max(self.longest_listing, waits["ls"].result().elapsed)

    @contextmanager
    def at_real_speed(self) -> Iterator[None]:
        """Finish the set-up, and make the disk take its time during this block."""
        wait_until_idle([self.system.daemons])
        self.disk.sync()
        touch_memory(4 * min(self.options.mib, 256))
        self.disk.set_sleeping(True)
        yield
        self.disk.set_sleeping(False)

    def measure(self, job: str, work: Callable[[], object]) -> None:
        with self.at_real_speed(), self.working(job):
            started = time.monotonic()
            work()
            show(f"{self.name}-{job}-elapsed", time.monotonic() - started, "s")

    def measure_copy(self, job: str, film: Path) -> None:
        """Copy a file next to the letters, and flush it.

        On the references, the user stops when cp returns: cp itself would not flush.  On peerfs,
        the user goes on until the file has its final stored form.
        """
        def flush() -> None:
            run("sync", copy)
            show(f"{self.name}-{job}-elapsed", time.monotonic() - started, "s")

        copy = self.letters.parent / "film"
        with self.at_real_speed():
            started, cpu = time.monotonic(), own_cpu() + self.system.daemons.cpu()
            with self.working(job):
                run("cp", film, copy)
                if isinstance(self.system, Peerfs):
                    flush()
                    wait_until("the ingest", lambda: state(copy) in ("local", "ignored"), 0.1)
                    show(f"{self.name}-{job}-stored", time.monotonic() - started, "s")
            if not isinstance(self.system, Peerfs):
                flush()
            show(f"{self.name}-{job}-cpu", own_cpu() + self.system.daemons.cpu() - cpu, "s")


def measure_photos(desk: Desk, device: Peerfs, source: Peerfs) -> None:
    """Download, scrub and collect.  Each job needs the result of the download."""
    def download() -> None:
        device.peerfs("pin", photos)
        device.peerfs("wait", FOLDER, "--pulled")

    def used_mib() -> float:
        desk.disk.sync()
        return shutil.disk_usage(desk.disk.dir).used / MIB

    photos, mib, before = device.mount / "photos", desk.options.mib, used_mib()
    (source.mount / "photos").mkdir()
    for number in range(mib // PHOTO_MIB):
        write_random(source.mount / f"photos/{number:05}.jpg", PHOTO_MIB)
    source.peerfs("wait", FOLDER, "--pushed")
    if used_mib() - before > mib / 2:
        sys.exit("the photos were downloaded before they were pinned")
    desk.measure("download", download)
    if "scrub" in desk.options.jobs:
        desk.measure("scrub", partial(device.peerfs, "scrub", FOLDER))
    if "gc" in desk.options.jobs:
        # Otherwise gc would wait for the source to confirm each new save.
        device.peerfs("revoke", source.home.name, FOLDER)
        for photo in sorted(photos.iterdir())[::2]:
            photo.unlink()
        before = used_mib()
        desk.measure("gc", partial(device.peerfs, "gc", FOLDER, "--older-than", "0"))
        if before - used_mib() < mib / 4:
            sys.exit("gc has not freed the removed photos")


def measure_peerfs(name: str, build: Path, disk: HardDisk, film: Path,
                   options: argparse.Namespace) -> Desk:
    device = Peerfs(build, disk.dir / "laptop")
    source = Peerfs(build, disk.dir.with_name("source"), device)
    for member in source, device:
        member.peerfs("keep", FOLDER, "none")
    desk = Desk(name, device, disk, options)
    if "idle" in options.jobs:
        desk.measure("idle", partial(time.sleep, IDLE_SECONDS))
    if set(PHOTO_JOBS) & set(options.jobs):
        measure_photos(desk, device, source)
    source.stop()
    shutil.rmtree(source.home)
    if "copy" in options.jobs:
        desk.measure_copy("copy", film)
    if "ignored" in options.jobs:
        desk.letters = make_letters(device.make_ignored_directory())
        desk.measure_copy("ignored", film)
    return desk


def take_turn(contender: str, kind: str, film: Path, options: argparse.Namespace) -> None:
    home, name = film.with_name("turn"), f"{contender}-{kind}"
    home.mkdir()
    with closing(HardDisk(options.build, home / "disk", DISKS[kind])) as disk:
        if contender in REFERENCES:
            desk = Desk(name, REFERENCES[contender](options.build, disk.dir / "laptop"), disk,
                        options)
            desk.measure_copy("copy", film)
        else:
            build = options.against if contender == "old" else options.build
            desk = measure_peerfs(name, build, disk, film, options)
        if not options.no_saves:
            show(f"{name}-ls", desk.longest_listing, "s")
        desk.system.stop()
        disk.sync()
    shutil.rmtree(home)


def parse_options() -> argparse.Namespace:
    def directory(text: str) -> Path:
        return Path(text).resolve()

    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=directory)
    parser.add_argument("--jobs", nargs="+", choices=JOBS, default=JOBS)
    parser.add_argument("--disks", nargs="+", choices=DISKS, default=DISKS)
    parser.add_argument("--mib", type=int, default=256, help="of photos, and of the large file")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--against", type=directory, metavar="OLD",
                        help='also measure this build of peerfs, under the name "old"')
    parser.add_argument("--alone", action="store_true", help="omit plain ext4 and gocryptfs")
    parser.add_argument("--no-saves", action="store_true",
                        help="neither save nor list, to compare the cost of the jobs themselves")
    parser.add_argument("--dir", type=directory,
                        help="for the disk images, six times --mib (default: $TMPDIR)")
    options = parser.parse_args()
    if options.mib < 8 * PHOTO_MIB:
        parser.error(f"--mib must be at least {8 * PHOTO_MIB}")
    return options


def main() -> None:
    options = parse_options()
    if os.geteuid() != 0 or not shutil.which("gocryptfs"):
        sys.exit("waiting: this benchmark needs root and gocryptfs")
    contenders = ["peerfs", *(["old"] if options.against else []),
                  *([] if options.alone else REFERENCES)]
    tempfile.tempdir = options.dir and str(options.dir)

    def measure(scratch: str) -> int:
        run("ip", "link", "set", "lo", "up")
        film = Path(scratch, "film")
        write_random(film, options.mib)
        try:
            for number in range(options.rounds):
                for kind in options.disks:
                    for contender in rotated(contenders, number):
                        take_turn(contender, kind, film, options)
        except SystemExit as error:
            print(f"waiting: {error}", file=sys.stderr)
            return 1
        return 0

    sandbox.enter(measure, "waiting.")  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
