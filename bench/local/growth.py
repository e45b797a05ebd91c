#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure work whose cost should not depend on the size of the folder.

Prints lines "name value unit" for bench/report.py.  Times are the daemon's CPU time.  Run it
through bench/isolated, with the stores on a disk.
"""

import argparse
import contextlib
import os
import sys
import time
from collections.abc import Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, two  # noqa: E402

FILE_BYTES, FILES_PER_DIRECTORY, ADDED_FILES = 1200, 500, 5000
IDLE_BYTES = 4096
SAVES = 10


@contextlib.contextmanager
def cpu_time(name: str, pid: int) -> Iterator[None]:
    clock = (~pid << 3) | 2  # clock_getcpuclockid(3)
    before = time.clock_gettime(clock)
    yield
    show(name, (time.clock_gettime(clock) - before) * 1000, "ms")


def written_at_rest(pid: int) -> int:
    """Wait until a process has been idle for five seconds, and return the bytes it has written."""
    previous = -IDLE_BYTES
    while True:
        total = int(Path(f"/proc/{pid}/io").read_text("ascii").split("wchar:")[1].split()[0])
        if total - previous < IDLE_BYTES:
            return total
        previous = total
        time.sleep(5)


def add_files(top: Path, count: int) -> None:
    for number in range(count):
        directory = top / str(number // FILES_PER_DIRECTORY)
        if number % FILES_PER_DIRECTORY == 0:
            directory.mkdir(parents=True)
        (directory / str(number)).write_bytes(os.urandom(FILE_BYTES))


def measure_links(device: Device, pid: int, count: int) -> None:
    paths = [device.mount / f"link-{number}" for number in range(count)]
    paths[0].write_bytes(b"x")
    with cpu_time(f"link-{count}", pid):
        for path in paths[1:]:
            os.link(paths[0], path)
    with cpu_time(f"unlink-{count}", pid):
        for path in paths:
            path.unlink()


def await_copies(device: Device, path: Path) -> None:
    device.cli("wait", str(path), "--copies", "1")


def measure_changes(device: Device, name: str, changed: Path) -> None:
    pid = device.daemon_pid()
    written_at_rest(pid)
    changed.write_bytes(os.urandom(FILE_BYTES))
    await_copies(device, device.mount)
    with cpu_time(name, pid):
        device.cli("changes", "--since", "4s")


def measure_evictions(device: Device, pid: int, top: Path, files: int) -> None:
    for name, directory in ("first", "1"), ("next", "2"), ("after-save", "3"):
        if name == "after-save":
            (top / "0/0").write_bytes(os.urandom(FILE_BYTES))
            await_copies(device, device.mount)
        with cpu_time(f"evict-{name}-{files}", pid):
            device.cli("evict", str(top / directory))


def measure_renames(device: Device, keeper: Device, directory: Path, files: int) -> None:
    pid = keeper.daemon_pid()
    written_at_rest(pid)
    renamed = directory.with_name("renamed")
    with cpu_time(f"renames-on-keeper-{files}", pid):
        for old, new in (directory, renamed), (renamed, directory):
            old.rename(new)
            await_copies(device, device.mount)


def measure_waits(device: Device, keeper: Device, directory: Path, files: int) -> None:
    """Wait for the last file of a directory, first with the keeper and then without it."""
    pid = device.daemon_pid()
    written_at_rest(pid)
    with cpu_time(f"saves-with-wait-{files}", pid):
        for _ in range(SAVES):
            (directory / "last").write_bytes(os.urandom(FILE_BYTES))
            await_copies(device, directory)
    keeper.cli("daemon", "stop")
    (directory / "last").write_bytes(os.urandom(FILE_BYTES))
    with cpu_time(f"wait-in-vain-{files}", pid), contextlib.suppress(SystemExit):
        device.cli("wait", directory, "--copies", "1", "--timeout", "10")
    keeper.cli("daemon", "start")


def measure_size(device: Device, keeper: Device, files: int) -> None:
    top, filler = device.mount / f"added-{files}", device.mount / "filler"
    pid = device.daemon_pid()
    before = written_at_rest(pid)
    add_files(top, ADDED_FILES)
    show(f"add-written-{files}", (written_at_rest(pid) - before) / 2**20, "MiB")
    keeper.cli("daemon", "start")
    await_copies(device, device.mount)
    measure_changes(device, f"changes-{files}", top / "0/0")
    measure_evictions(device, pid, top, files)
    measure_renames(device, keeper, filler, files)
    measure_waits(device, keeper, filler, files)
    device.cli("daemon", "stop")
    device.cli("mount", device.folder_name)
    measure_changes(device, f"changes-after-start-{files}", top / "0/0")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--files", type=int, nargs="*", default=[10_000, 100_000])
    parser.add_argument("--links", type=int, nargs="*", default=[1000, 4000])
    options = parser.parse_args()
    with scratch("peerfs-bench-") as top, two(options.build.resolve(), top) as (device, keeper):
        keeper.cli("keep", str(keeper.mount), "all")
        device.cli("wait", str(device.mount), "--pushed")
        present = 0
        for files in sorted(options.files):
            keeper.cli("daemon", "stop")  # its traffic would count as written
            add_files(device.mount / "filler" / str(files), files - present)
            measure_size(device, keeper, files)
            present = files + ADDED_FILES
        for count in options.links:
            measure_links(device, device.daemon_pid(), count)


if __name__ == "__main__":
    main()
