#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure a keeper of a photo library on a modelled hard disk, with 1 GiB of memory.

Missing libraries are generated in FIXTURE, and stay there.  A time is that of the modelled disk
plus the keeper's CPU time.  $TMPDIR stands in for the SSD, whose own time is not counted.
Run it as root, through bench/isolated.
"""

import argparse
import contextlib
import os
import shutil
import signal
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from harddisk import HardDisk  # noqa: E402
from pair import Device, scratch, show, wait_for  # noqa: E402

MEMORY_BYTES, PHOTO_BYTES, NEW_PHOTOS = 1 << 30, 4 << 20, 64
LIMIT_SECONDS = 600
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
        desktop.cli("wait", desktop.dir, "--pulled", "--timeout", "1h")
        (desktop.mount / "first").write_bytes(os.urandom(PHOTO_BYTES))
        desktop.cli("wait", desktop.mount / "first", "--copies", "1", "--timeout", "1h")
        pid, before = nas.json("status")["pid"], -1.0
        while cpu_seconds(pid) - before > 0.2:  # until the journal has been compacted
            before = cpu_seconds(pid)
            time.sleep(25)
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

    def clock(self) -> float:
        status = Path(f"/proc/{self.pid}/status").read_text("ascii")
        self.peak_kib = max(self.peak_kib, int(status.split("RssAnon:")[1].split()[0]))
        return self.disk.counts().seconds + cpu_seconds(self.pid)

    def boot(self) -> float:
        """Start with empty caches, and return the time until an album has been listed."""
        self.disk.remount()
        for file in self.ssd.glob("*/data.mdb"):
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

    def start(self) -> None:
        show("start" + self.suffix, self.boot(), "s")
        self.time_command("status", self.nas, "status")

    def receive(self) -> None:
        """Compare the disk time alone with that of rsync."""
        new = self.ssd.parent / f"new{self.suffix}"
        new.mkdir()
        for number in range(NEW_PHOTOS):
            (new / str(number)).write_bytes(os.urandom(PHOTO_BYTES))
        self.disk.remount()
        began = self.disk.counts().seconds
        run("rsync", "-a", new, self.disk.dir)
        self.disk.sync()
        show("rsync" + self.suffix, self.disk.counts().seconds - began, "s")
        self.desktop.start()
        shutil.move(new, self.desktop.mount)
        self.desktop.stop()
        self.boot()
        self.disk.sync()
        began = self.disk.counts().seconds
        self.desktop.start()
        self.desktop.cli("wait", self.desktop.mount / new.name, "--copies", "1", "--timeout", "10m")
        os.kill(self.pid, signal.SIGTERM)  # "daemon stop" would also search for uncopied files
        wait_for("the keeper to stop", lambda: self.nas.ended(self.pid), pause=0.1)
        self.disk.sync()
        show("receive" + self.suffix, self.disk.counts().seconds - began, "s")

    def collect(self) -> None:
        self.boot()
        self.time_command("collect", self.nas, "gc", "bench", "--dry-run")
        show("memory" + self.suffix, self.peak_kib / 1024, "MiB")

    def crash(self) -> None:
        """Lose the daemon and all caches while the index lacks a change."""
        self.boot()
        (self.nas.mount / f"last{self.suffix}").write_bytes(b"last")
        self.nas.kill(self.pid)
        run("umount", "-l", self.nas.dir)
        show("crash-start" + self.suffix, self.boot(), "s")
        self.desktop.start()
        file = self.desktop.mount / f"next{self.suffix}"
        file.write_bytes(os.urandom(PHOTO_BYTES))
        self.time_command("confirm", self.desktop, "wait", file, "--copies", "1", "--timeout", "1h")

    def measure(self, place: str, photos: int, parts: list[str]) -> None:
        self.suffix, self.peak_kib = f"-{place}-{photos}", 0
        if parts and (place == "ssd") != any(self.ssd.iterdir()):
            self.disk.remount(modelled=False)
            self.nas.cli("store", "move", "bench", "--index",
                         self.ssd if place == "ssd" else self.nas.home / STORE)
        for part in parts:
            try:
                getattr(self, part)()
            finally:
                self.disk.set_sleeping(False)
                self.desktop.stop()
                self.nas.stop()


def main() -> None:
    parts, places = ["start", "receive", "collect", "crash"], ["ssd", "disk"]
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--fixture", type=Path, help="default: $PEERFS_FIXTURE, or %(default)s",
                        default=os.environ.get("PEERFS_FIXTURE", "/var/tmp/peerfs-photos"))
    parser.add_argument("--photos", type=int, nargs="+", default=[25_000, 250_000])
    parser.add_argument("--parts", nargs="*", choices=parts, default=parts)
    parser.add_argument("--index", nargs="+", choices=places, default=places)
    options = parser.parse_args()
    build = options.build.resolve()
    for photos in options.photos:
        library = options.fixture.resolve() / str(photos)
        if not (library / "complete").exists():
            generate(build, library, photos)
        show(f"index-{photos}", (library / "nas" / STORE / "index/data.mdb").stat().st_size / 2**20,
             "MiB")
        if not options.parts:
            continue
        with (scratch("peerfs-bench-") as top, memory_cgroup() as group,
              contextlib.closing(HardDisk(build, top / "disk")) as disk):
            trial = Trial(build, library, top, disk, group)
            for last in False, True:  # after a crash, later starts would check the packs
                for place in options.index[::-1 if last else 1]:
                    trial.measure(place, photos,
                                  [part for part in options.parts if (part == "crash") == last])


if __name__ == "__main__":
    main()
