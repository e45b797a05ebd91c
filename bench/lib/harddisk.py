# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""An ext4 file system on the modelled disk of bench/machine/spindle.c.  Needs root."""

import mmap
import os
import struct
import subprocess
from pathlib import Path
from typing import NamedTuple

from pair import wait_for

COUNTERS = struct.Struct("3q")
SECTOR = 512


class Speed(NamedTuple):
    mb_per_second: int
    seek_usec: int
    flush_usec: int


HARD_DISK = Speed(150, 8000, 8000)
SATA_SSD = Speed(400, 100, 1000)


class Counts(NamedTuple):
    seconds: float
    seeks: int
    written_bytes: int  # only differences within one mount mean anything, also for the flushes
    flushes: int


class HardDisk:
    """A disk that is mounted on a new directory.  Use it with contextlib.closing()."""

    def __init__(self, build: Path, directory: Path, speed: Speed = HARD_DISK) -> None:
        self.dir = directory
        self.image, self.device, counters = (directory.with_suffix(suffix)
                                             for suffix in (".img", ".dev", ".counters"))
        directory.mkdir()
        self.device.touch()
        counters.write_bytes(bytes(COUNTERS.size))
        with counters.open("r+b") as file:
            self.counters = mmap.mmap(file.fileno(), 0)
        subprocess.run(["mkfs.ext4", "-q", "-E", "lazy_itable_init=1,lazy_journal_init=1",
                        self.image, "40G"], check=True, stdout=subprocess.DEVNULL)
        self.model = subprocess.Popen([build / "bench/machine/spindle", self.device, self.image,
                                       counters, *map(str, speed)])
        wait_for("the disk model", lambda: self.device.stat().st_size)
        self.remount()

    def remount(self, modelled: bool = True) -> None:
        """Drop the disk's cached pages.  Without the model, it is faster and counts no time."""
        if self.dir.is_mount():
            wait_for("the disk to be unused", pause=0.1, condition=lambda: not subprocess.call(
                ["umount", self.dir], stderr=subprocess.DEVNULL))
        subprocess.run(["mount", "-t", "ext4", "-o",
                        "loop,noinit_itable,noatime,no_prefetch_block_bitmaps",
                        self.device if modelled else self.image, self.dir], check=True)

    def set_sleeping(self, sleeps: bool) -> None:
        """Make requests take their time, for work whose batching depends on the disk's speed."""
        struct.pack_into("q", self.counters, 0, sleeps)

    def busy_seconds(self) -> float:
        return float(COUNTERS.unpack(self.counters)[1] / 1e6)

    def counts(self) -> Counts:
        _, busy_usec, seeks = COUNTERS.unpack(self.counters)
        number = self.dir.stat().st_dev
        stat = Path(f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/stat").read_bytes()
        fields = [int(field) for field in stat.split()]
        return Counts(busy_usec / 1e6, seeks, fields[6] * SECTOR, fields[15])

    def sync(self) -> None:
        subprocess.run(["sync", "-f", self.dir], check=True)

    def close(self) -> None:
        self.set_sleeping(False)
        subprocess.call(["umount", "-l", self.dir, self.device])
        self.model.kill()
        self.model.wait()
        self.image.unlink()
