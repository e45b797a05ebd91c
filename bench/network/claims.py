#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure the time of an uncontended claim, and what claims cost a folder that has none.

The first is given in round trips: the time with a delay, less the time without, over the delay.
The second compares the daemon's instructions under valgrind, or with --time the elapsed time, with
those of a build that lacks claims.  It needs root and /dev/fuse, and runs in private namespaces.
"""

import argparse
import os
import re
import statistics
import subprocess
import sys
import time
from pathlib import Path
from typing import Any

BENCH = Path(__file__).resolve().parents[1]
sys.path += [str(path) for path in (BENCH, BENCH / "lib", BENCH / "sync")]

import hosts as untyped_hosts  # noqa: E402

hosts: Any = untyped_hosts
show = hosts.pair.show
DELAY_MS = 40


def time_claims(lab: Any, delay: int, rounds: int) -> dict[str, float]:
    """Return the median milliseconds of each form, on one of three writers."""
    folder = lab.folder(lab.host(delay))
    for _ in range(2):
        folder.join(lab.host())
    device, path = folder.source, folder.source.mount / "f"
    path.write_text("x")
    folder.rest()
    times: dict[str, list[float]] = {"claim": [], "command": []}
    for _ in range(rounds):
        times["claim"].append(hosts.timed(device.cli, "claim", path))
        device.cli("release", path)
    for _ in range(rounds):
        times["command"].append(hosts.timed(device.cli, "claim", path, "--", "true"))
    folder.only([])
    return {form: 1000 * statistics.median(samples) for form, samples in times.items()}


def work(top: Path, files: int) -> float:
    """Use each operation that checks for claims, and return the seconds."""
    began = time.monotonic()
    for n in range(files):
        path = top / str(n)
        path.write_text("x")
        os.close(os.open(path, os.O_WRONLY))
        path.chmod(0o600)
        path.stat()
        path.rename(top / "renamed").unlink()
    return time.monotonic() - began


def cost(lab: Any, build: Path, options: argparse.Namespace) -> float:
    """Return the microseconds or instructions for one file."""
    device = hosts.Device(build, lab.top, lab.host())
    device.cli("config", "set", "device.confine", "no")
    counts = device.home / "callgrind"
    valgrind = ["valgrind", "-q", "--tool=callgrind", f"--callgrind-out-file={counts}",
                "--toggle-collect=fuse_session_process_buf"]
    with device.host.inside():
        daemon = subprocess.Popen([*([] if options.time else valgrind), build / "peerfsd"],
                                  env=device.env, stderr=subprocess.DEVNULL)
    hosts.wait_for("the daemon", (device.home / "run/ctl.sock").exists, pause=0.1)
    device.create()
    total = 1e6 * work(device.mount, options.files)
    device.stop()
    daemon.wait()
    if not options.time:
        total = int(re.findall(r"^totals: (\d+)", counts.read_text(), re.M)[0])
    return total / int(options.files)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--against", type=Path, metavar="BUILD", help="measure the cost instead")
    parser.add_argument("--time", action="store_true", help="on an idle machine")
    parser.add_argument("--rounds", type=int, default=15, help="(default: 15)")
    parser.add_argument("--files", type=int, default=200, help="(default: 200)")
    options = parser.parse_args()

    def measure(top: Path) -> None:
        lab = hosts.Lab(options.build.resolve(), top, ())
        if options.against:
            for _ in range(options.rounds):
                for name, build in ("unclaimed", options.build), ("reference", options.against):
                    show(name, cost(lab, build.resolve(), options),
                         "us" if options.time else "instructions")
            return
        near, far = (time_claims(lab, delay, options.rounds) for delay in (0, DELAY_MS))
        for form in near:
            show(f"{form}-0ms", near[form], "ms")
            show(f"{form}-{DELAY_MS}ms", far[form], "ms")
            show(form, (far[form] - near[form]) / DELAY_MS, "round-trips")

    hosts.enter(measure, None)


if __name__ == "__main__":
    main()
