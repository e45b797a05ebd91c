#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure how long stat waits while a revocation makes a device rebuild its tree.

Three devices share a folder that has a checkpoint.  The observer has applied a change that the
admin had not seen when it revoked the author.  It therefore rebuilds its tree, while this program
calls stat on one file after another in its mount.  Needs root and /dev/fuse.
"""

import argparse
import contextlib
import os
import statistics
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILES_PER_DIR = 1000
SECONDS_MAX = 1800
STAT_PAUSE_SECONDS = 0.001


def path_of(device: pair.Device, number: int) -> str:
    return f"{device.mount}/d{number // FILES_PER_DIR}/f{number}"


def fill(device: pair.Device, files: int) -> None:
    for number in range(files):
        if number % FILES_PER_DIR == 0:
            os.mkdir(os.path.dirname(path_of(device, number)))
        os.mknod(path_of(device, number))


def has_checkpoint(device: pair.Device) -> bool:
    return bool(device.status()["checkpoints"]["latest"])


def wait_for_file(path: str) -> None:
    pair.wait_for(path, lambda: os.path.exists(path), SECONDS_MAX, 0.1)


@contextlib.contextmanager
def revoked(build: Path, top: Path, files: int) -> Iterator[pair.Device]:
    """Yield the observer, which is paused and has not heard of the revocation."""
    with contextlib.ExitStack() as stack:
        devices = [pair.Device(build, top, name, None) for name in ("admin", "author", "observer")]
        admin, author, observer = devices
        for device in devices:
            stack.callback(device.stop)
        admin.create()
        fill(admin, files)
        admin.cli("gc")
        pair.wait_for("a checkpoint", lambda: has_checkpoint(admin), SECONDS_MAX, 1)
        for device in author, observer:
            device.cli("join", admin.invite(), device.dir)
            wait_for_file(path_of(device, files - 1))
        admin.stop()
        (author.mount / "late").touch()
        wait_for_file(f"{observer.mount}/late")
        author.stop()
        observer.cli("pause")
        admin.start()
        admin.cli("revoke", "author")
        yield observer


def measure(observer: pair.Device, files: int, seconds_after: float) -> None:
    waits: list[float] = []
    start, end = time.monotonic(), None

    def timed_exists(path: str) -> bool:
        before = time.monotonic()
        exists = os.path.exists(path)
        waits.append(time.monotonic() - before)
        return exists

    observer.cli("resume")
    while end is None or time.monotonic() < end + seconds_after:
        if not timed_exists(path_of(observer, len(waits) * 7919 % files)):
            sys.exit("a file of the admin has disappeared")
        if end is None and not timed_exists(f"{observer.mount}/late"):
            end = time.monotonic()
        if time.monotonic() > start + SECONDS_MAX:
            sys.exit("the revocation has had no effect")
        time.sleep(STAT_PAUSE_SECONDS)
    pair.show(f"revocation-{files}", end - start, "s")
    pair.show(f"stat-p99-{files}", statistics.quantiles(waits, n=100)[-1] * 1000, "ms")
    pair.show(f"stat-longest-{files}", max(waits) * 1000, "ms")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="where peerfs and peerfsd were built")
    parser.add_argument("--files", type=int, nargs="+", default=[100_000, 1_000_000])
    parser.add_argument("--after", type=float, default=30, metavar="SECONDS",
                        help="how long to go on while the old tree is deleted")
    parser.add_argument("--dir", help="where the scratch directory is made")
    options = parser.parse_args()
    for files in options.files:
        with pair.scratch("revoke-", options.dir) as top:
            with revoked(options.build.resolve(), top, files) as observer:
                measure(observer, files, options.after)


if __name__ == "__main__":
    main()
