#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure what top, events and metrics cost the daemon of a large folder.

Prints lines "name value unit" for bench/figures.py.  Needs /dev/fuse.
"""

import argparse
import contextlib
import importlib
import itertools
import os
import pathlib
import random
import statistics
import subprocess
import sys
import time
from collections.abc import Iterator
from typing import Any

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
pair: Any = importlib.import_module("pair")  # it has no type annotations
show, wait_for = pair.show, pair.wait_for

PER_DIRECTORY, SECONDS, SCRAPES = 1000, 10, 50


def cpu_seconds(pid: int) -> float:
    """Return the processor time of a process, including threads that have ended."""
    return time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3)


def cpu_percent(pid: int) -> float:
    before = cpu_seconds(pid)
    time.sleep(SECONDS)
    return (cpu_seconds(pid) - before) / SECONDS * 100


@contextlib.contextmanager
def running(device: Any, *words: str) -> Iterator[None]:
    """Run a command on a terminal whose output is discarded."""
    master, slave = os.openpty()
    with subprocess.Popen(["cat"], stdin=master, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL), \
            subprocess.Popen([device.program, *words], stdin=slave, stdout=slave,
                             env={**device.env, "TERM": "xterm"}) as command:
        os.close(master)
        os.close(slave)
        try:
            yield
        finally:
            command.terminate()


def stat_p99_ms(device: Any, numbers: Iterator[int]) -> float:
    """Time stat(2) of files that the kernel has not cached."""
    times = []
    for number in itertools.islice(numbers, 4000):
        path = device.path(str(number // PER_DIRECTORY), str(number))
        began = time.monotonic()
        os.stat(path)
        times.append(time.monotonic() - began)
        time.sleep(0.002)
    return statistics.quantiles(times, n=100)[98] * 1000


def fill(device: Any, count: int) -> None:
    for number in range(count):
        if number % PER_DIRECTORY == 0:
            os.mkdir(device.path(str(number // PER_DIRECTORY)))
        os.mknod(device.path(str(number // PER_DIRECTORY), str(number)))
    device.stop()
    device.start()


def measure_large(device: Any, count: int) -> None:
    fill(device, count)
    pid = device.json("daemon", "status")["pid"]
    wait_for("an idle daemon", lambda: cpu_percent(pid) < 0.01, 600)
    with running(device, "top"):
        show("top-cpu", cpu_percent(pid), "%")
    with running(device, "events"):
        time.sleep(1)
        show("events-cpu", cpu_percent(pid), "%")
    before = cpu_seconds(pid)
    for _ in range(SCRAPES):
        device.cli("metrics")
    show("scrape-cpu", (cpu_seconds(pid) - before) / SCRAPES * 1000, "ms")
    numbers = iter(random.Random(1).sample(range(count), min(count, 8000)))
    show("stat-p99", stat_p99_ms(device, numbers), "ms")
    with running(device, "top"), running(device, "events"):
        show("stat-p99-watched", stat_p99_ms(device, numbers), "ms")


def measure_downloading(source: Any, device: Any) -> None:
    """Time the samples of top while its list is full of large files, which arrive very slowly."""
    device.join(source.invite())
    for number in range(10):
        pathlib.Path(source.path(str(number))).write_bytes(os.urandom(32 << 20))
    source.cli("wait", "--pushed")
    for number in range(10):  # fetch the lists of chunks, without which a sample has less to do
        with open(device.path(str(number)), "rb", buffering=0) as file:
            for offset in random.Random(number).sample(range(1, 32, 2), 16):
                os.pread(file.fileno(), 1, offset << 20)
    source.cli("limit", "--lan-up", "64K")
    device.cli("pin", device.dir)
    wait_for("the downloads", lambda: len(device.json("top")["folders"][0]["downloads"]) == 10)
    pid = device.pid()
    show("downloading-cpu", cpu_percent(pid), "%")
    with running(device, "top"):
        show("downloading-top-cpu", cpu_percent(pid), "%")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--count", type=int, default=1_000_000, help="the number of files")
    options = parser.parse_args()
    with pair.scratch("peerfs-watch-") as top, contextlib.ExitStack() as stack:
        large, source, target = (pair.Device(options.build, top, name)
                                 for name in ("large", "a", "b"))
        for device in large, source, target:
            stack.callback(device.stop)
        large.create()
        measure_large(large, options.count)
        source.create()
        measure_downloading(source, target)


if __name__ == "__main__":
    main()
