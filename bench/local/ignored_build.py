#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The device library has no annotations.
# mypy: allow-untyped-calls
"""Write files of 400 kB to an ignored directory, as a build does, while each flush takes 10 ms.

In "kept", a new process writes each file.  In "burst", one process writes them all without a pause,
which is faster than most disks.  "temporary" does the same, and keeps only the last ten.

The builds take turns.  Run this with bench/isolated.
"""

import argparse
import os
import re
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

CONTENTS = os.urandom(400_000)


def written_bytes(device: pair.Device) -> int:
    """The kernel counts pages when they become dirty, and again if they are never written."""
    io = dict(re.findall(r"(\w+): (\d+)", Path(f"/proc/{device.daemon_pid()}/io").read_text()))
    return int(io["write_bytes"]) - int(io["cancelled_write_bytes"])


def write_in_a_process(target: Path, number: int) -> None:
    with open(target / str(number), "wb") as file:
        subprocess.check_call(["head", "-c", str(len(CONTENTS)), "/dev/urandom"], stdout=file)


def write(target: Path, number: int) -> None:
    (target / str(number)).write_bytes(CONTENTS)


def write_and_remove(target: Path, number: int) -> None:
    write(target, number)
    if number >= 10:
        (target / str(number - 10)).unlink()


def build(name: str, device: pair.Device, files: int, step: Callable[[Path, int], None]) -> None:
    target = device.mount / "target" / name
    target.mkdir(parents=True)
    before, start, slowest = written_bytes(device), time.monotonic(), 0.0
    for number in range(files):
        began = time.monotonic()
        step(target, number)
        slowest = max(slowest, time.monotonic() - began)
    pair.show(name + "-elapsed", time.monotonic() - start, "s")
    pair.show(name + "-slowest", slowest, "s")
    with open(target / "last", "wb") as last:
        os.fsync(last.fileno())
    pair.show(name + "-flushed", time.monotonic() - start, "s")
    pair.show(name + "-written", (written_bytes(device) - before) / (1 << 20), "MiB")


def measure(name: str, programs: Path, delay: Path, files: int) -> None:
    with pair.scratch("peerfs-bench-") as top:
        device = pair.Device(programs, top, "laptop")
        device.env.update(LD_PRELOAD=str(delay), DELAY_FLUSH_MS="10")
        try:
            device.create()
            (device.mount / ".peerfsignore").write_text("target\n")
            build(name + "-kept", device, files, write_in_a_process)
            build(name + "-burst", device, files, write)
            build(name + "-temporary", device, files, write_and_remove)
            if device.status()["files"] > 1:
                sys.exit("the files were not ignored")
        finally:
            device.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, nargs="*", default=[],
                        help="other builds, which are reported by the names of their directories")
    parser.add_argument("--files", type=int, default=600)
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    delay = options.build.resolve() / "tests/mount/delay.so"
    if not delay.exists():
        sys.exit(f"{delay} is missing. Run: make mount-programs")
    builds = {"peerfs": options.build} | {path.name: path for path in options.against}
    for _ in range(options.rounds):
        for name, programs in builds.items():
            measure(name, programs.resolve(), delay, options.files)


if __name__ == "__main__":
    main()
