#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the history that ten minutes of scattered writes to an open disk image leave.

Every five seconds, 50 random pages are overwritten.  timeshift.so moves the daemon's clocks.
"""

import argparse
import os
import random
import struct
import sys
import time
from pathlib import Path

from year import disk_bytes

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show  # noqa: E402

PAGE = 4096


def measure(device: Device, clock: int, size: int) -> None:
    rng = random.Random(1)
    image = device.mount / "image"
    image.write_bytes(rng.randbytes(size))
    with open(image, "r+b", buffering=0) as f:
        for seconds in range(5, 601, 5):
            for _ in range(50):
                os.pwrite(f.fileno(), rng.randbytes(PAGE), rng.randrange(size // PAGE) * PAGE)
            os.pwrite(clock, struct.pack("=q", seconds), 0)
            device.connected()  # wakes the daemon's timers
            time.sleep(0.3)  # for a version that is due
    device.cli("daemon", "stop")
    show("history", (disk_bytes(device.home / "data/folders/bench/packs") - size) / 2**20, "MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--dir", help="where to put the store")
    parser.add_argument("--mib", type=int, default=32, help="the size of the image")
    args = parser.parse_args()
    build = args.build.resolve()

    with scratch("peerfs-scattered-", args.dir) as top, open(top / "clock", "wb") as clock:
        clock.truncate(8)
        device = Device(build, top, "author")
        device.environ.update(LD_PRELOAD=str(build / "bench/space/timeshift.so"),
                              TIMESHIFT=clock.name)
        try:
            device.create()
            measure(device, clock.fileno(), args.mib << 20)
        finally:
            device.stop()


if __name__ == "__main__":
    main()
