#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Time "peerfs create --adopt" against "cp -a" into a mount, in turns.

Each turn starts a new daemon with an empty store.  Adoption includes creating the folder, verifying
and syncing; "cp -a" does none of these.  The contents do not compress.  Prints lines "name value
unit" for bench/report.py, then the ratio of the medians.  Needs /dev/fuse and root.

The daemon's CPU time lasts until --settle seconds after the command, and includes any checkpoint
that it makes by then.  For each file, it should not depend on --size.
"""

import argparse
import json
import os
import random
import shutil
import statistics
import subprocess
import sys
import tempfile
import time
from pathlib import Path

FILES, BYTES, FILES_PER_DIRECTORY = 100_000, 2 << 30, 100
AIM_RATIO, AIM_MIB = 1.3, 200


def make_tree(top: Path, files: int, total: int) -> None:
    """Write files whose sizes have a log-normal distribution."""
    generator = random.Random(1)
    weights = [generator.lognormvariate(0, 1.5) for _ in range(files)]
    scale = total / sum(weights)
    for number, weight in enumerate(weights):
        group = number // FILES_PER_DIRECTORY
        directory = top / str(group // 32) / str(group)
        if number % FILES_PER_DIRECTORY == 0:
            directory.mkdir(parents=True)
        (directory / f"file-{number}").write_bytes(generator.randbytes(round(weight * scale)))


def peak_mib(pid: int) -> float:
    """Return the highest resident memory of a process so far, or 0 if it has ended."""
    for line in Path(f"/proc/{pid}/status").read_text(encoding="ascii").splitlines():
        if line.startswith("VmHWM:"):
            return int(line.split()[1]) / 1024
    return 0


def measure(command: list[str]) -> tuple[float, float]:
    """Run a command, and return its seconds and its peak memory.

    The peak is sampled, because getrusage(2) would count this process's memory before the exec.
    """
    peak, started = 0.0, time.monotonic()
    with subprocess.Popen(command, stdout=subprocess.DEVNULL) as process:
        while process.poll() is None:
            peak = max(peak, peak_mib(process.pid))
            time.sleep(0.02)
    if process.returncode:
        sys.exit(f"{command[0]} failed")
    return time.monotonic() - started, peak


def turn(peerfs: str, work: Path, adopt: bool, settle: float) -> dict[str, float]:
    """Bring work/tree into a new folder, and leave the tree as it was."""
    def run(*args: str) -> str:
        return subprocess.run([peerfs, *args], check=True, capture_output=True, text=True).stdout

    tree, mount = work / "tree", work / "mount"
    os.environ["PEERFS_HOME"] = str(work / "home")
    run("init", "--name", "bench", "--listen", "127.0.0.1:27182")
    run("daemon", "start")
    try:
        if not adopt:
            run("create", "docs", str(mount))
        os.sync()
        seconds, memory = measure([peerfs, "create", "docs", str(tree), "--adopt"] if adopt
                                  else ["cp", "-a", f"{tree}/.", str(mount)])
        time.sleep(settle)
        pid = json.loads(run("status", "--json"))["pid"]
        daemon, cpu = peak_mib(pid), time.clock_gettime((~pid << 3) | 2)  # clock_getcpuclockid(3)
    finally:
        run("daemon", "stop")
    if adopt:
        (work / "tree.before-peerfs").rename(tree)
    shutil.rmtree(work / "home")
    return {"time": seconds, "memory": memory, "daemon-memory": daemon, "daemon-time": cpu}


def compare(peerfs: str, work: Path, rounds: int, settle: float) -> None:
    results: dict[str, list[float]] = {}
    for number in range(rounds):
        for name in ("cp", "adopt") if number % 2 else ("adopt", "cp"):
            for figure, value in turn(peerfs, work, name == "adopt", settle).items():
                results.setdefault(f"{name}-{figure}", []).append(value)
                print(f"{name}-{figure} {value:.3f} {'s' if 'time' in figure else 'MiB'}",
                      flush=True)
    ratio = statistics.median(results["adopt-time"]) / statistics.median(results["cp-time"])
    print(f"# adoption takes {ratio:.2f} times as long as cp -a (aim: {AIM_RATIO}), "
          f"in {max(results['adopt-memory']):.0f} MiB (aim: {AIM_MIB})")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--size", type=float, default=1,
                        help="the fraction of 100,000 files and 2 GiB (default: 1)")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--settle", type=float, default=0, help="seconds (default: 0)")
    parser.add_argument("--dir", help="where the tree and the store go (default: $TMPDIR)")
    options = parser.parse_args()
    if not os.environ.get("PEERFS_BENCH_NS"):  # no mount or beacon leaves these namespaces
        os.environ["PEERFS_BENCH_NS"] = "1"
        os.execvp("unshare", ["unshare", "-mn", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with tempfile.TemporaryDirectory(prefix="peerfs-bench-", dir=options.dir) as work:
        make_tree(Path(work, "tree"), round(FILES * options.size), round(BYTES * options.size))
        compare(str(options.build.resolve() / "peerfs"), Path(work), options.rounds, options.settle)


if __name__ == "__main__":
    main()
