#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Time one change in a directory that is shared with a guest, for directories of several sizes.

Two daemons run on loopback.  The CPU time is that of the inviting daemon and its exchange.  Each
time includes the second for which the exchange lets a change settle.
"""

import argparse
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Callable

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402
import exchanges  # noqa: E402

MIB = 1 << 20
FILES_PER_DIRECTORY = 100
CPUCLOCK_SCHED = 2


def cpu_seconds(pids: list[int]) -> float:
    return sum(time.clock_gettime(~pid << 3 | CPUCLOCK_SCHED) for pid in pids)


def measure(name: str, share: exchanges.Share, ends: tuple[str, str], rounds: int) -> None:
    """Append to the first file, and wait until the second has the same size."""
    pids = [share.owner.pid(), share.pid()]
    seconds, cpu = [], []
    for _ in range(rounds):
        started, cpu_before = time.monotonic(), cpu_seconds(pids)
        with open(ends[0], "ab") as f:
            f.write(b"one more line\n")
        size = os.path.getsize(ends[0])
        pair.wait_for(name, lambda: os.path.getsize(ends[1]) == size, 3600, 0.01)
        seconds.append(time.monotonic() - started)
        pair.wait_for("quiet", lambda: not share.state()["waiting"], pause=0.01)
        cpu.append(cpu_seconds(pids) - cpu_before)
    pair.show(name, statistics.median(seconds), "s")
    pair.show(name + ".cpu", statistics.median(cpu) * 1000, "ms")


def fill_small(top: pathlib.Path, count: int) -> None:
    for k in range(count):
        directory = top / str(k // FILES_PER_DIRECTORY)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / str(k)).write_bytes(os.urandom(500))


def fill_large(top: pathlib.Path, mebibytes: int) -> None:
    fill_small(top, 1)
    with open(top / "large", "wb") as f:
        for _ in range(mebibytes):
            f.write(os.urandom(MIB))


def run(build: pathlib.Path, name: str, fill: Callable[[pathlib.Path, int], None],
        size: int) -> None:
    with pair.scratch("peerfs-guest-") as top:
        owner, guest = pair.Device(build, top, "ann"), pair.Device(build, top, "fred")
        try:
            owner.create()
            fill(owner.mount / "shop", size)
            started = time.monotonic()
            share = exchanges.Share(owner, guest, "shop")
            pair.show(f"{name}.invite_and_join", time.monotonic() - started, "s")
            small = share.ours("0/0"), share.theirs("0/0")
            measure(f"{name}.to_guest", share, small, 7)
            measure(f"{name}.from_guest", share, small[::-1], 7)
            if fill is fill_large:
                large = share.ours("large"), share.theirs("large")
                measure(f"{name}.append_to_it", share, large, 1)
        finally:
            guest.stop()
            owner.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--files", type=int, nargs="*", default=[2000, 20000])
    parser.add_argument("--large", type=int, default=1024, help="MiB of the large file; 0: none")
    options = parser.parse_args()
    for count in options.files:
        run(options.build.resolve(), f"files_{count}", fill_small, count)
    if options.large:
        run(options.build.resolve(), f"large_{options.large}_mib", fill_large, options.large)


if __name__ == "__main__":
    main()
