#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the packs of an author and a keeper over a simulated year.

Each day, the author replaces 5 % of the files with random bytes.  Retention is the default of 30
days.  timeshift.so moves the clocks of both daemons.  Nothing runs "peerfs gc", so the figures are
those of the collection in the background.
"""

import argparse
import os
import random
import struct
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, wait_for  # noqa: E402

DAY = 86400
FILE_BYTES = 256 << 10
RETENTION_DAYS = 30
SETTLED_DAY = 60


def disk_bytes(directory: Path) -> int:
    total = 0
    for path in directory.iterdir():
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            continue
    return total


def live_a_year(author: Device, keeper: Device, clock: int, files: int, days: int) -> None:
    rng = random.Random(1)
    paths = [author.mount / f"file{k}" for k in range(files)]
    packs: dict[str, list[int]] = {"author": [], "keeper": []}

    for day in range(days + 1):
        os.pwrite(clock, struct.pack("=q", day * DAY), 0)
        wait_for("a connection", lambda: author.connected() and keeper.connected())
        for path in rng.sample(paths, files // 20) if day else paths:
            path.write_bytes(rng.randbytes(FILE_BYTES))
        author.cli("wait", author.dir, "--copies", "1")
        for device in author, keeper:
            packs[device.name].append(disk_bytes(device.home / "data/folders/bench/packs"))

    middle = (SETTLED_DAY + days) // 2
    show("needed", (files + RETENTION_DAYS * (files // 20)) * FILE_BYTES / 2**20, "MiB")
    for name, sizes in packs.items():
        show(f"{name}-peak", max(sizes) / 2**20, "MiB")
        show(f"{name}-early", max(sizes[SETTLED_DAY:middle]) / 2**20, "MiB")
        show(f"{name}-late", max(sizes[middle:]) / 2**20, "MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--dir", help="where to put the stores")
    parser.add_argument("--mib", type=int, default=200, help="the size of the tree")
    parser.add_argument("--days", type=int, default=365)
    args = parser.parse_args()
    if args.days < SETTLED_DAY + 2 or args.mib < 5:
        parser.error(f"it needs at least {SETTLED_DAY + 2} days and 5 MiB")
    build = args.build.resolve()

    with scratch("peerfs-year-", args.dir) as top:
        author, keeper = (Device(build, top, name, listen=None) for name in ("author", "keeper"))
        clock = os.open(top / "clock", os.O_RDWR | os.O_CREAT, 0o600)
        os.truncate(clock, 8)
        try:
            author.create()
            keeper.join(author.invite())
            keeper.cli("keep", keeper.dir, "all")
            for device in author, keeper:
                device.cli("daemon", "stop")
                device.environ.update(LD_PRELOAD=str(build / "bench/space/timeshift.so"),
                                      TIMESHIFT=str(top / "clock"))
                device.start()
                del device.environ["LD_PRELOAD"]
            live_a_year(author, keeper, clock, (args.mib << 20) // FILE_BYTES, args.days)
        finally:
            os.close(clock)
            author.stop()
            keeper.stop()


if __name__ == "__main__":
    main()
