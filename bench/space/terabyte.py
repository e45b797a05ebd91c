#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure a keeper of a photo library on a modelled hard disk, with 1 GiB of memory.

Missing libraries are generated in FIXTURE, and stay there.  If 0.5.0 has generated one, the run
begins with the conversion of its index.  --save keeps the library as the merge cycles have left it,
which shortens the runs that use it.  A time is that of the modelled disk plus the keeper's CPU
time.  $TMPDIR represents the SSD, whose own time is not counted.  Run it as root, through
bench/isolated.
"""

import argparse
import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from harddisk import HardDisk  # noqa: E402
from pair import Device, scratch, show, wait_for  # noqa: E402

MEMORY_BYTES, PHOTO_BYTES, NEW_PHOTOS = 1 << 30, 4 << 20, 64
LIMIT_SECONDS = 600
CYCLES = 2
LATER_BATCHES = 8  # their times differ by a factor of two
START_WORK_SECONDS = 62  # by then, the daemon has begun all scans that follow a start
STORE = "data/folders/bench"


class Member(Device):
    """A device whose home may exist already, and whose processes may run in a cgroup."""

    cgroup: Path | None = None

    def init(self, listen: str) -> None:
        if not Path(self.home).exists():
            self.cli("init", "--name", self.name, "--listen", listen)

    def command(self, *args: object) -> list[str]:
        enter = ["sh", "-c", 'echo $$ >"$0/cgroup.procs" && exec "$@"', str(self.cgroup)]
        return (enter if self.cgroup else []) + [str(arg) for arg in args]

    def start(self) -> None:
        self.cli("mount", "bench", self.dir)

    def stop(self) -> None:
        self.run("daemon", "stop", code=None, timeout=None)
        subprocess.call(["umount", "-l", self.dir], stderr=subprocess.DEVNULL)


def run(*words: str | Path) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


def cpu_seconds(pid: int) -> float:
    return time.clock_gettime((~pid << 3) | 2)  # clock_getcpuclockid(3)


def settle(nas: Member, desktop: Member, name: str) -> None:
    """Wait until the keeper has checked its files and compacted its journal."""
    desktop.cli("wait", desktop.dir, "--pulled", "--timeout", "1h")
    (desktop.mount / name).write_bytes(os.urandom(PHOTO_BYTES))
    desktop.cli("wait", desktop.mount / name, "--copies", "1", "--timeout", "1h")
    journal, before = nas.home / STORE / "journal", -1
    while journal.stat().st_size != before:
        before = journal.stat().st_size
        time.sleep(25)


def index_mib(home: Path) -> float:
    return sum(file.stat().st_size for file in (home / STORE / "index").iterdir()) / 2**20


def generate(build: Path, top: Path, photos: int) -> None:
    """Create the homes of a keeper that has the photos, and of a desktop that has their names."""
    top.mkdir(parents=True, exist_ok=True)
    nas, desktop = Member(build, top, "nas", "127.0.0.1:20000"), Member(build, top, "desktop")
    try:
        if not (nas.home / STORE).exists():
            nas.cli("create", "bench", nas.dir, "--keep")
            nas.stop()
            subprocess.run([build / "bench/space/photos", nas.home / STORE, str(photos)],
                           env=nas.env, check=True)
        nas.start()
        desktop.cli("join", nas.cli("invite", "bench", "--print").strip(), desktop.dir,
                    "--on-demand")
        settle(nas, desktop, "first")
    finally:
        desktop.stop()
        nas.stop()
    (top / "complete").touch()


@contextlib.contextmanager
def memory_cgroup() -> Iterator[Path]:
    is_legacy = Path("/sys/fs/cgroup/memory").is_dir()
    group = Path("/sys/fs/cgroup", "memory" if is_legacy else "", f"peerfs-bench-{os.getpid()}")
    group.mkdir()
    try:
        limit = group / ("memory.limit_in_bytes" if is_legacy else "memory.max")
        limit.write_text(str(MEMORY_BYTES), "ascii")
        yield group
    finally:
        time.sleep(1)  # for peerfs-poke to end
        group.rmdir()


class Batch(NamedTuple):
    seconds: float
    has_merged: bool


def mean_commit_seconds(batches: list[Batch]) -> float:
    """Average the batches that are not next to a merge, which can overlap several of them."""
    quiet = [batch.seconds for k, batch in enumerate(batches)
             if not any(near.has_merged for near in batches[max(k - 1, 0):k + 2])]
    if not quiet:
        sys.exit("cycles: every batch was near a merge; use more photos")
    return statistics.fmean(quiet)


class Trial:
    """A copy of a library, and the measurements on it."""

    def __init__(self, build: Path, library: Path, top: Path, disk: HardDisk, group: Path) -> None:
        disk.remount(modelled=False)
        run("cp", "-a", library / "nas", disk.dir)
        run("cp", "-a", library / "desktop", top)
        self.nas, self.desktop = Member(build, disk.dir, "nas"), Member(build, top, "desktop")
        self.nas.cgroup = self.group = group
        self.disk, self.ssd, self.suffix, self.pid, self.peak_kib = disk, top / "ssd", "", 0, 0
        self.ssd.mkdir()
        self.build, self.photos = build, int(library.name)
        self.is_aged = (library / "aged").exists()
        self.merge_seconds = self.receive_seconds = 0.0

    def clock(self) -> float:
        status = Path(f"/proc/{self.pid}/status").read_text("ascii")
        self.peak_kib = max(self.peak_kib, int(status.split("RssAnon:")[1].split()[0]))
        return self.disk.counts().seconds + cpu_seconds(self.pid)

    def boot(self) -> float:
        """Start with empty caches, and return the time until an album has been listed."""
        self.disk.remount()
        for file in self.ssd.glob("*/*"):
            with file.open("rb") as index:
                os.posix_fadvise(index.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        began = self.disk.counts().seconds
        self.disk.set_sleeping(True)  # or background work would get more than its share
        self.nas.start()
        run("ls", self.nas.mount, self.nas.mount / "000500")
        self.pid = next(int(pid) for pid in (self.group / "cgroup.procs").read_bytes().split()
                        if Path(f"/proc/{int(pid)}/comm").read_bytes() == b"peerfsd\n")
        seconds = self.clock() - began
        self.disk.set_sleeping(False)
        return seconds

    def time_command(self, name: str, device: Member, *words: object) -> None:
        began = self.clock()
        self.disk.set_sleeping(True)
        with subprocess.Popen(device.command(device.program, *words), env=device.env,
                              stdout=subprocess.DEVNULL) as child:
            while child.poll() is None and self.clock() - began < LIMIT_SECONDS:
                time.sleep(0.05)
            if child.returncode:
                sys.exit(f"{name}: the command failed")
            child.kill()
        show(name + self.suffix, min(self.clock() - began, LIMIT_SECONDS), "s")

    def confirm(self, name: str) -> None:
        """Measure how long the keeper takes to confirm its copy of a new file."""
        self.desktop.start()
        file = self.desktop.mount / (name + self.suffix)
        file.write_bytes(os.urandom(PHOTO_BYTES))
        self.time_command(name, self.desktop, "wait", file, "--copies", "1", "--timeout", "1h")

    def runs(self) -> set[Path]:
        return set((self.nas.home / STORE / "index").glob("*.run"))

    def convert(self) -> None:
        """Start on an index of 0.5.0, and use the keeper while it converts that."""
        if self.runs():
            return
        lmdb = self.nas.home / STORE / "index/data.mdb"
        old = lmdb.stat().st_ino
        started = self.boot()
        began = self.clock() - started
        show("convert-start" + self.suffix, started, "s")
        wait_for("the first merge", self.runs, seconds=3600, pause=0.1)
        self.confirm("convert-confirm")
        self.disk.set_sleeping(False)
        self.desktop.stop()
        wait_for("the conversion", lambda: self.clock() and lmdb.stat().st_ino != old,
                 seconds=3600, pause=0.1)
        show("convert" + self.suffix, self.clock() - began, "s")
        show("convert-memory" + self.suffix, self.peak_kib / 1024, "MiB")
        show("converted-index" + self.suffix, index_mib(self.nas.home), "MiB")

    def cycles(self) -> None:
        """Average the index's disk time for NEW_PHOTOS over whole merge cycles.

        A cycle replaces every sorted run once.  It needs about 30 GiB, so these photos have no
        contents.  Each batch ends with a commit, whose cost shows in the batches far from a merge.
        The rest of the time is that of the merges.  In a new library, half a cycle more leaves an
        average number of young rows for the other parts.
        """
        self.disk.remount()
        command = self.nas.command(self.build / "bench/space/photos", self.nas.home / STORE,
                                   self.photos, NEW_PHOTOS)
        with subprocess.Popen(command, env=self.nas.env, bufsize=0, stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE) as keeper:

            def add_batch() -> Batch:
                assert keeper.stdin and keeper.stdout
                began, runs = self.disk.counts().seconds, self.runs()
                keeper.stdin.write(b"\n")
                if not keeper.stdout.readline():
                    sys.exit("cycles: the photos could not be added")
                return Batch(self.disk.counts().seconds - began, self.runs() != runs)

            add_batch()
            began, batches = self.disk.counts().seconds, []
            for _ in range(CYCLES):
                old = self.runs()
                while old & self.runs():
                    batches.append(add_batch())
            self.disk.sync()
            cycle_seconds = (self.disk.counts().seconds - began) / len(batches)
            for _ in range(0 if self.is_aged else len(batches) // CYCLES // 2):
                add_batch()
        commit_seconds = mean_commit_seconds(batches)
        self.merge_seconds = cycle_seconds - commit_seconds
        show("cycle-photos" + self.suffix, len(batches) * NEW_PHOTOS / CYCLES, "photos")
        show("cycle" + self.suffix, cycle_seconds, "s")
        show("commit" + self.suffix, commit_seconds, "s")
        show("merges" + self.suffix, self.merge_seconds, "s")
        if not self.is_aged:
            self.prepare()

    def prepare(self) -> None:
        """Let the keeper do what follows the copying of its store.  This is not measured."""
        self.disk.remount(modelled=False)
        self.nas.cgroup = None
        self.nas.start()
        self.nas.cgroup = self.group
        self.desktop.start()
        settle(self.nas, self.desktop, "settled")

    def save(self, library: Path) -> None:
        library.mkdir(parents=True)
        self.disk.remount(modelled=False)
        run("cp", "-a", self.nas.home, self.desktop.home, library)
        (library / "aged").touch()
        (library / "complete").touch()

    def start(self) -> None:
        show("start" + self.suffix, self.boot(), "s")
        self.time_command("status", self.nas, "status")
        self.confirm("start-confirm")

    def new_photos(self, name: str) -> Path:
        new = self.ssd.parent / (name + self.suffix)
        new.mkdir()
        for number in range(NEW_PHOTOS):
            (new / str(number)).write_bytes(os.urandom(PHOTO_BYTES))
        return new

    def idle_disk_seconds(self) -> float:
        """Wait until the keeper has committed its index and has stopped working."""
        before = -1.0
        while self.clock() - before > 0.2:  # a sync alone takes a few flushes
            before = self.clock()
            time.sleep(3)
            self.disk.sync()
        return self.disk.counts().seconds

    def send(self, new: Path) -> float:
        """Return the keeper's disk time for photos that are ready on the desktop."""
        self.desktop.cli("pause", "bench")
        shutil.move(new, self.desktop.mount)
        began = self.idle_disk_seconds()
        self.desktop.cli("resume", "bench")
        self.desktop.cli("wait", self.desktop.mount / new.name, "--copies", "1", "--timeout", "10m")
        return self.idle_disk_seconds() - began

    def receive(self) -> None:
        """Compare the disk time alone with that of rsync, for the batches after a start."""
        first = self.new_photos("first")
        self.disk.remount()
        began = self.disk.counts().seconds
        run("rsync", "-a", first, self.disk.dir)
        self.disk.sync()
        show("rsync" + self.suffix, self.disk.counts().seconds - began, "s")
        self.desktop.start()
        self.desktop.cli("pause", "bench")
        self.boot()
        began = self.disk.counts().seconds
        time.sleep(START_WORK_SECONDS)
        show("after-start" + self.suffix, self.idle_disk_seconds() - began, "s")
        show("receive" + self.suffix, self.send(first), "s")
        self.receive_seconds = statistics.fmean(
            self.send(self.new_photos(f"later-{number}")) for number in range(LATER_BATCHES))
        show("receive-again" + self.suffix, self.receive_seconds, "s")

    def collect(self) -> None:
        self.boot()
        self.time_command("collect", self.nas, "gc", "bench", "--dry-run")
        show("memory" + self.suffix, self.peak_kib / 1024, "MiB")

    def crash(self) -> None:
        """Receive a pack, then lose the daemon and all caches while the index lacks a change."""
        self.boot()
        packs = self.nas.home / STORE / "packs"
        last = max(packs.iterdir())
        self.desktop.start()
        self.send(self.new_photos("before-crash"))
        self.desktop.stop()
        wait_for("a new pack", lambda: max(packs.iterdir()) != last, seconds=600, pause=0.5)
        (self.nas.mount / f"committed{self.suffix}").write_bytes(b"so that no photo is replayed")
        self.idle_disk_seconds()
        (self.nas.mount / f"last{self.suffix}").write_bytes(b"last")
        self.nas.kill(self.pid)
        run("umount", "-l", self.nas.dir)
        show("crash-start" + self.suffix, self.boot(), "s")
        self.confirm("confirm")

    def measure(self, place: str, photos: int, parts: list[str]) -> None:
        self.suffix, self.peak_kib = f"-{place}-{photos}", 0
        if place == "ssd":
            self.merge_seconds = 0.0
            self.disk.remount(modelled=False)
            self.nas.cli("store", "move", "bench", "--index", self.ssd)
        for part in parts:
            try:
                getattr(self, part)()
            finally:
                self.disk.set_sleeping(False)
                self.desktop.stop()
                self.nas.stop()
        if self.receive_seconds and self.merge_seconds:  # The first term includes its commits.
            show("receive-average" + self.suffix, self.receive_seconds + self.merge_seconds, "s")


def main() -> None:
    parts = ["start", "receive", "collect", "crash", "cycles"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--fixture", type=Path, help="default: $PEERFS_FIXTURE, or %(default)s",
                        default=os.environ.get("PEERFS_FIXTURE", "/var/tmp/peerfs-photos"))
    parser.add_argument("--generator", type=Path, metavar="BUILD",
                        help="generate missing libraries with this build, such as one of 0.5.0")
    parser.add_argument("--save", type=Path, metavar="FIXTURE",
                        help="copy new libraries there after their merge cycles")
    parser.add_argument("--photos", type=int, nargs="+", default=[25_000, 250_000])
    parser.add_argument("--parts", nargs="*", choices=parts, default=parts)
    parser.add_argument("--index", choices=["disk", "ssd"], default="disk")
    options = parser.parse_args()
    build = options.build.resolve()
    for photos in options.photos:
        library = options.fixture.resolve() / str(photos)
        if not (library / "complete").exists():
            generate((options.generator or build).resolve(), library, photos)
        show(f"index-{photos}", index_mib(library / "nas"), "MiB")
        if not options.parts:
            continue
        with (scratch("peerfs-bench-") as top, memory_cgroup() as group,
              contextlib.closing(HardDisk(build, top / "disk")) as disk):
            trial = Trial(build, library, top, disk, group)
            chosen = [part for part in parts if part in options.parts]
            trial.measure("disk", photos, ["convert"])
            if "cycles" in chosen and not trial.is_aged:
                chosen.remove("cycles")
                trial.measure("disk", photos, ["cycles"])
                if options.save:
                    trial.save(options.save.resolve() / str(photos))
            else:
                trial.measure("disk", photos, ["prepare"])
            trial.measure(options.index, photos, chosen)


if __name__ == "__main__":
    main()
