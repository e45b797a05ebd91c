#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The device library has no annotations.
# mypy: allow-untyped-calls
"""Measure what the delay of first versions costs, in a folder that has ignore rules.

Each figure is the median of a build, and then its ratio to that of another build.  The builds take
turns.  Prints lines "name value unit" for bench/report.py.  Run it through bench/isolated.
"""

import argparse
import contextlib
import os
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from collections import defaultdict
from collections.abc import Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, two, wait_for  # noqa: E402

FILE_BYTES = 4096
FILES_PER_DIRECTORY = 20
REST_SECONDS = 0.6  # ends a fill, and refills the budgets of src/base/batching.h
POLL_SECONDS = 0.0002
CPUCLOCK_SCHED = 2

Save = Callable[[Path, bytes], str]
Samples = dict[str, list[float]]


def in_place(top: Path, data: bytes) -> str:
    (top / "document").write_bytes(data)
    return "document"


def new_file(top: Path, data: bytes) -> str:
    name = data[:8].hex()
    (top / name).write_bytes(data)
    return name


def by_rename(top: Path, data: bytes) -> str:
    with tempfile.NamedTemporaryFile(dir=top, delete=False) as file:
        file.write(data)
    os.rename(file.name, top / "document")
    return "document"


def in_new_directory(top: Path, data: bytes) -> str:
    directory = data[:8].hex()
    (top / directory).mkdir()
    return directory + "/" + in_place(top / directory, data)


def holds(path: Path, data: bytes) -> bool:
    with contextlib.suppress(FileNotFoundError):
        return path.read_bytes() == data
    return False


def arrival_ms(writer: Device, reader: Device, save: Save) -> float:
    time.sleep(REST_SECONDS)
    data, started = os.urandom(FILE_BYTES), time.monotonic()
    path = reader.mount / save(writer.mount, data)
    wait_for("the save", lambda: holds(path, data), pause=POLL_SECONDS)
    return (time.monotonic() - started) * 1000


def cpu_seconds(pid: int) -> float:
    return time.clock_gettime(~pid << 3 | CPUCLOCK_SCHED)  # see clock_getcpuclockid(3)


def untar_cpu(writer: Device, archive: Path) -> float:
    """Return the CPU time of the daemon until the other device has all files."""
    pid = writer.daemon_pid()
    target = Path(tempfile.mkdtemp(dir=writer.mount))
    time.sleep(REST_SECONDS)
    before = cpu_seconds(pid)
    subprocess.check_call(["tar", "-xf", archive, "-C", target])
    writer.cli("wait", "--pushed")
    return cpu_seconds(pid) - before


def make_archive(top: Path, files: int) -> Path:
    for number in range(files):
        directory = top / "source" / str(number // FILES_PER_DIRECTORY)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / f"{number}.c").write_bytes(os.urandom(FILE_BYTES))
    return Path(shutil.make_archive(str(top / "source"), "tar", top, "source"))


def report(ours: Samples, theirs: Samples) -> None:
    for name, values in ours.items():
        median = statistics.median(values)
        show(name, median, "s" if name == "untar-cpu" else "ms")
        show(name + "-ratio", median / statistics.median(theirs[name]), "times")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, required=True, help="another such directory")
    parser.add_argument("--files", type=int, default=3000, help="in the archive")
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    with contextlib.ExitStack() as stack:
        sides: list[tuple[Device, Device, Samples]] = []
        for build in options.build, options.against:
            top = stack.enter_context(scratch("peerfs-bench-"))
            writer, reader = stack.enter_context(two(build.resolve(), top))
            (writer.mount / ".peerfsignore").write_text(".env\n")
            sides.append((writer, reader, defaultdict(list)))
        archive = make_archive(top, options.files)
        for save in [in_place, new_file, by_rename, in_new_directory] * options.rounds:
            for writer, reader, samples in sides:
                samples[save.__name__.replace("_", "-")].append(arrival_ms(writer, reader, save))
        for number in range(options.rounds):
            for writer, _, samples in reversed(sides) if number % 2 else sides:
                samples["untar-cpu"].append(untar_cpu(writer, archive))
        report(sides[0][2], sides[1][2])


if __name__ == "__main__":
    main()
