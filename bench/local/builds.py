#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The device library has no annotations.
# mypy: allow-untyped-calls
"""Build small projects with npm, Python, CMake and Cargo, in a folder without ignore rules.

A keeper is connected.  Each project is built twice, and the builds of peerfs take turns.  The CPU
time is that of the tools and of both daemons.  Run this with bench/isolated.
"""

import argparse
import contextlib
import os
import sys
import time
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path += [str(TOP / "bench/lib"), str(TOP / "tests/lib")]
import pair  # noqa: E402
import projects  # noqa: E402


def cpu_seconds(devices: list[pair.Device]) -> float:
    stats = [Path(f"/proc/{device.daemon_pid()}/stat").read_text() for device in devices]
    ticks = sum(int(field) for stat in stats for field in stat.rpartition(")")[2].split()[11:13])
    return ticks / os.sysconf("SC_CLK_TCK")


def tools_seconds() -> float:
    return os.times().children_user + os.times().children_system


def measure(name: str, programs: Path) -> None:
    with pair.scratch("peerfs-bench-") as top, contextlib.ExitStack() as stack:
        laptop, keeper = devices = [pair.Device(programs, top, k) for k in ("laptop", "nas")]
        for device in devices:
            stack.callback(device.stop)
        laptop.create()
        keeper.cli("join", laptop.invite(), keeper.mount, "--keep")
        for title, project in projects.PROJECTS.items():
            projects.start(project, str(laptop.mount / title), str(top))
        cpu = -cpu_seconds(devices)
        elapsed, tools = time.monotonic(), tools_seconds()
        for title, project in 2 * list(projects.PROJECTS.items()):
            projects.shell(project.build, str(laptop.mount / title), str(top))
        pair.show(name + "-elapsed", time.monotonic() - elapsed, "s")
        cpu += tools_seconds() - tools
        laptop.cli("wait", "--pushed")
        pair.show(name + "-cpu", cpu + cpu_seconds(devices), "s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, help='another build, which is reported as "old"')
    parser.add_argument("--rounds", type=int, default=5)
    options = parser.parse_args()
    if projects.missing_tools():
        sys.exit("these programs are missing: " + ", ".join(projects.missing_tools()))
    builds = [("peerfs", options.build), *([("old", options.against)] if options.against else [])]
    for _ in range(options.rounds):
        for name, programs in builds:
            measure(name, programs.resolve())
        builds.reverse()


if __name__ == "__main__":
    main()
