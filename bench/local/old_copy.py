#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure "peerfs join --adopt" with an old copy of the folder, against another build.

Both computers start with the same files.  In the folder, a third of the directories is then moved,
and every twentieth file is edited.  --tidy changes those shares.  The CPU time is that of the
command and both daemons, from the start of the command until all have been idle for a moment.
Prints lines "name value unit" for bench/report.py, then the ratio of the medians.  Needs /dev/fuse
and root.
"""

import argparse
import json
import os
import resource
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path
from typing import Any

from adopt import make_tree

BYTES_PER_FILE = 4096  # on average
AIM_RATIO = 1.5


class Computer:
    def __init__(self, build: Path, work: Path, name: str, port: int) -> None:
        self.program, self.dir = str(build.resolve() / "peerfs"), work / name
        self.environ = {**os.environ, "PEERFS_HOME": str(work / f"home-{name}")}
        self.run("init", "--name", name, "--listen", f"127.0.0.1:{port}")
        self.run("daemon", "start")
        self.pid: int = self.ask("status")["pid"]

    def run(self, *args: str) -> str:
        return subprocess.run([self.program, *args], env=self.environ, check=True, text=True,
                              stdin=subprocess.DEVNULL, stdout=subprocess.PIPE).stdout

    def ask(self, *args: str) -> Any:
        return json.loads(self.run(*args, "--json"))

    def cpu(self) -> float:
        return time.clock_gettime((~self.pid << 3) | 2)  # clock_getcpuclockid(3)


def cpu_when_idle(computers: list[Computer]) -> float:
    """Wait until the daemons rest, and return their CPU time and that of all ended commands."""
    before, now = -1.0, 0.0
    while now - before > 0.05:
        time.sleep(2.5)  # The index is written after two seconds.
        before, now = now, sum(computer.cpu() for computer in computers)
    commands = resource.getrusage(resource.RUSAGE_CHILDREN)
    return now + commands.ru_utime + commands.ru_stime


def tidy(top: Path, share: float) -> None:
    """Edit and move files.  With a share of 1, that is a twentieth and a third of them."""
    for path in sorted(top.glob("[0-9]*/*/*"))[::round(20 / share)]:
        with path.open("ab") as file:
            file.write(b"edited")
    (top / "sorted").mkdir()
    for directory in sorted(top.glob("[0-9]*/*"))[::round(3 / share)]:
        directory.rename(top / "sorted" / directory.name)


def turn(build: Path, tree: Path, work: Path, share: float) -> dict[str, tuple[float, str]]:
    computers = [Computer(build, work, "desktop", 27182), Computer(build, work, "laptop", 27183)]
    desktop, laptop = computers
    try:
        for computer in computers:
            shutil.copytree(tree, computer.dir)
        desktop.run("create", "docs", str(desktop.dir), "--adopt", "--keep", "--json")
        if share:
            tidy(desktop.dir, share)
        invitation = desktop.run("invite", "docs", "--print").strip()
        before = cpu_when_idle(computers)
        result = laptop.ask("join", invitation, str(laptop.dir), "--adopt")["adopted"][0]
        cpu = cpu_when_idle(computers) - before
        fetched = laptop.ask("status")["folders"][0]["fetched_bytes"]
    finally:
        for computer in computers:
            computer.run("daemon", "stop")
    return {"cpu": (cpu, "s"), "fetched": (fetched, "B"), "added": (result["copied"], "files")}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, required=True, help="a build with the same flags")
    parser.add_argument("--files", type=int, default=100_000)
    parser.add_argument("--tidy", type=float, default=1, help="from 0 to 3 (default: 1)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--dir", help="where the trees and the stores go (default: $TMPDIR)")
    options = parser.parse_args()
    if not os.environ.get("PEERFS_BENCH_NS"):  # no mount or beacon leaves these namespaces
        os.environ["PEERFS_BENCH_NS"] = "1"
        os.execvp("unshare", ["unshare", "-mn", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    builds = {"peerfs": options.build, "old": options.against}
    seconds: dict[str, list[float]] = {name: [] for name in builds}
    with tempfile.TemporaryDirectory(prefix="peerfs-bench-", dir=options.dir) as top:
        make_tree(Path(top, "tree"), options.files, options.files * BYTES_PER_FILE)
        for number in range(options.rounds):
            for name in sorted(builds, reverse=number % 2 == 1):
                with tempfile.TemporaryDirectory(dir=top) as work:
                    figures = turn(builds[name], Path(top, "tree"), Path(work), options.tidy)
                seconds[name].append(figures["cpu"][0])
                for figure, (value, unit) in figures.items():
                    print(f"{name}-{figure} {value:.3f} {unit}", flush=True)
    ratio = statistics.median(seconds["peerfs"]) / statistics.median(seconds["old"])
    print(f"# the join takes {ratio:.2f} times the other build's CPU time (aim: {AIM_RATIO})")


if __name__ == "__main__":
    main()
