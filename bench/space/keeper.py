#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The device library has no annotations.
# mypy: allow-untyped-calls
"""Measure the peak anonymous memory of a keeper, sampled every 10 ms.

The keeper joins and downloads a folder, serves it to a third device, and then reads all files
through its own mount.  Run this with bench/isolated.
"""

import argparse
import os
import re
import subprocess
import sys
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILE_BYTES = 3000
DIRECTORY_FILES = 1000


def show_peak(name: str, device: pair.Device, work: Callable[[], object]) -> None:
    status, peak = Path(f"/proc/{device.pid()}/status"), 0
    with ThreadPoolExecutor() as pool:
        job = pool.submit(work)
        while wait([job], 0.01).not_done:
            sizes = re.findall(r"(?:RssAnon|RssShmem|VmSwap):\s*(\d+)", status.read_text())
            peak = max(peak, sum(map(int, sizes)))
        job.result()
    pair.show(name, peak / 1024, "MiB")


def join(author: pair.Device, device: pair.Device, files: int) -> None:
    device.cli("join", author.invite(), device.dir, "--on-demand")
    pair.wait_for("all names", lambda: device.status()["files"] == files, 3600, 0.5)
    author.cli("wait", "bench", "--pushed")


def keep(device: pair.Device, files: int) -> None:
    device.cli("keep", "bench", "all")
    device.cli("wait", "bench", "--pulled")
    if device.status()["pack_bytes"] < files * FILE_BYTES:
        sys.exit("contents are missing")


def measure(author: pair.Device, keeper: pair.Device, third: pair.Device, files: int) -> None:
    author.create()
    for number in range(files):
        directory = author.mount / str(number // DIRECTORY_FILES)
        if number % DIRECTORY_FILES == 0:
            directory.mkdir()
        (directory / str(number)).write_bytes(os.urandom(FILE_BYTES))
    keeper.cli("daemon", "start")
    show_peak(f"keeper-{files}-join", keeper, lambda: join(author, keeper, files))
    show_peak(f"keeper-{files}-download", keeper, lambda: keep(keeper, files))
    join(author, third, files)
    pair.wait_for("both connections", lambda: third.connected() == 2, pause=0.5)
    author.stop()
    show_peak(f"keeper-{files}-serve", keeper, lambda: keep(third, files))
    show_peak(f"keeper-{files}-read", keeper, lambda: subprocess.check_call(
        ["find", keeper.dir, "-type", "f", "-exec", "cat", "{}", "+"], stdout=subprocess.DEVNULL))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--files", type=int, default=100_000)
    options = parser.parse_args()
    with pair.scratch("peerfs-bench-") as top:
        author, keeper, third = (pair.Device(options.build.resolve(), top, name) for name in "abc")
        try:
            measure(author, keeper, third, options.files)
        finally:
            for device in author, keeper, third:
                device.stop()


if __name__ == "__main__":
    main()
