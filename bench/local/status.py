#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Time "status" and "ls" of the top directory right after one small file has been saved.

The folder has 990 and then 9,900 small files, first alone and then with a keeper on loopback.
Above 10,000 files, neither command counts all of them.  The CPU time is that of the command and its
daemon.  Prints lines "name value unit".
"""

import argparse
import contextlib
import os
import pathlib
import resource
import statistics
import sys
import time

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILES_PER_DIRECTORY = 100
CPUCLOCK_SCHED = 2


def cpu_seconds(daemon: int) -> float:
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.clock_gettime(~daemon << 3 | CPUCLOCK_SCHED) + commands.ru_utime + commands.ru_stime


def fill(top: pathlib.Path, numbers: range) -> None:
    for k in numbers:
        group = k // FILES_PER_DIRECTORY
        directory = top / str(group % 10) / str(group // 10)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / str(k)).write_bytes(os.urandom(3000))


def measure(name: str, device: pair.Device, rounds: int) -> None:
    daemon = device.pid()
    for command in ["status"], ["ls", str(device.mount)]:
        seconds, cpu = [], []
        for _ in range(rounds):
            (device.mount / "0/0/0").write_bytes(os.urandom(3000))
            started, cpu_before = time.monotonic(), cpu_seconds(daemon)
            device.run(*command, code=None)
            seconds.append(time.monotonic() - started)
            cpu.append(cpu_seconds(daemon) - cpu_before)
        pair.show(f"{name}-{command[0]}-elapsed", statistics.median(seconds) * 1000, "ms")
        pair.show(f"{name}-{command[0]}-cpu", statistics.median(cpu) * 1000, "ms")


def run(build: pathlib.Path, scene: str, counts: list[int], rounds: int) -> None:
    with pair.scratch("peerfs-status-") as top, contextlib.ExitStack() as stack:
        desk = pair.Device(build, top, "desk")
        stack.callback(desk.stop)
        desk.create()
        if scene == "keeper":
            nas = pair.Device(build, top, "nas")
            stack.callback(nas.stop)
            nas.join(desk.invite())
            nas.cli("keep", nas.mount, "all")
        for have, count in zip([0, *counts], counts):
            fill(desk.mount, range(have, count))
            if scene == "keeper":
                desk.cli("wait", desk.mount, "--copies", "1")
            time.sleep(3)  # The index is written after two seconds.
            measure(f"{scene}-{count}", desk, rounds)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--files", type=int, nargs="+", default=[990, 9900], help="ascending")
    parser.add_argument("--scenes", nargs="+", choices=["alone", "keeper"],
                        default=["alone", "keeper"])
    parser.add_argument("--rounds", type=int, default=9)
    options = parser.parse_args()
    for scene in options.scenes:
        run(options.build.resolve(), scene, options.files, options.rounds)


if __name__ == "__main__":
    main()
