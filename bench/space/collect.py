#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the collection of 100,000 and of 1,000,000 blocks by a real daemon.

The files are removed, and the daemon is restarted with keep_versions = 0.  Until the packs are
empty, a program calls stat() on the mount.  Each call names a new missing file, so that the kernel
must ask the daemon.
"""

import argparse
import contextlib
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show  # noqa: E402

SIZES = {"few": 100_000, "many": 1_000_000}
STAT_PAUSE = 0.01
TIME_LIMIT = 300


def cpu_seconds(pid: int) -> float:
    process_clock = ~pid << 3 | 2  # as clock_getcpuclockid(3) returns it
    return time.clock_gettime(process_clock)


def anonymous_mib(pid: int) -> float:
    status = Path(f"/proc/{pid}/status").read_text()
    return int(status.split("RssAnon:")[1].split()[0]) / 1024


def stored_bytes(store: Path) -> int:
    total = 0
    for pack in (store / "packs").iterdir():
        with contextlib.suppress(FileNotFoundError):
            total += pack.stat().st_blocks * 512
    return total


def collect(device: Device, store: Path, label: str) -> None:
    goal = stored_bytes(store) / 100
    device.cli("mount", device.folder_name, device.mount)
    pid = device.pid()
    before, memory, delays = cpu_seconds(pid), 0.0, list[float]()
    deadline = time.monotonic() + TIME_LIMIT
    while stored_bytes(store) > goal:
        if time.monotonic() > deadline:
            sys.exit("the blocks were not freed")
        began = time.perf_counter()
        os.path.exists(device.mount / f"missing-{len(delays)}")
        delays.append(time.perf_counter() - began)
        memory = max(memory, anonymous_mib(pid))
        time.sleep(STAT_PAUSE)
    show(f"cpu-{label}", cpu_seconds(pid) - before, "s")
    show(f"memory-{label}", memory, "MiB")
    show(f"stat-p99-{label}", sorted(delays)[len(delays) * 99 // 100] * 1000, "ms")


def measure(build: Path, top: Path, label: str) -> None:
    device = Device(build, top, label)
    store = device.home / "data/folders" / device.folder_name
    try:
        device.cli("config", "set", f"folder.{device.folder_name}.brake", "no")
        device.create()
        device.stop()
        subprocess.run([build / "bench/space/fill", store, str(SIZES[label])], env=device.env,
                       check=True)
        device.cli("mount", device.folder_name, device.mount)
        for file in list(device.mount.iterdir()):
            file.unlink()
        device.stop()
        device.cli("config", "set", f"folder.{device.folder_name}.keep_versions", "0")
        collect(device, store, label)
    finally:
        device.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--dir", help="where to put the stores")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    for label in list(SIZES) * arguments.rounds:
        with scratch("collect-", arguments.dir) as top:
            measure(arguments.build.resolve(), top, label)


if __name__ == "__main__":
    main()
