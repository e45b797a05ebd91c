#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The device library has no annotations.
# mypy: allow-untyped-calls
"""Compare the repair of a keeper's damaged journal with its join.

Both end when the keeper has confirmed every file.  A page of its first segment is zeroed, so most
records must come from the other device again.  This needs root.
"""

import argparse
import os
import re
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILE_BYTES = 3000
DIRECTORY_FILES = 1000
PAGE_BYTES = 4096


def repair(keeper: pair.Device) -> int:
    """Repair the store, and return the peak memory of the command or the daemon, in KiB."""
    command = subprocess.Popen([keeper.program, "fsck", "bench", "--repair"], env=keeper.env,
                               stdout=subprocess.DEVNULL)
    _, status, usage = os.wait4(command.pid, 0)
    if status:
        sys.exit("the repair failed")
    keeper.start()
    wanted = keeper.home / "data/folders/bench/damaged/00000001/wanted"
    pair.wait_for("the end of the repair", lambda: not wanted.exists(), 3600, 0.02)
    peak = re.findall(r"VmHWM:\s*(\d+)", Path(f"/proc/{keeper.pid()}/status").read_text())
    return max(int(usage.ru_maxrss), int(peak[0]))


def measure(author: pair.Device, keeper: pair.Device, files: int) -> None:
    author.create()
    for number in range(files):
        directory = author.mount / str(number // DIRECTORY_FILES)
        directory.mkdir(exist_ok=True)
        (directory / str(number)).write_bytes(os.urandom(FILE_BYTES))
    began = time.monotonic()
    keeper.join(author.invite())
    keeper.cli("keep", keeper.dir, "all")
    author.cli("wait", "bench", "--copies", "1")
    pair.show(f"join-{files}", time.monotonic() - began, "s")

    keeper.cli("gc")
    before = keeper.status()
    keeper.stop()
    with min(Path(before["store"], "segments").iterdir()).open("r+b") as segment:
        os.pwrite(segment.fileno(), bytes(PAGE_BYTES), 4 * PAGE_BYTES)
    began = time.monotonic()
    peak = repair(keeper)
    (author.mount / "later").touch()
    author.cli("wait", "bench", "--copies", "1")
    pair.show(f"repair-{files}", time.monotonic() - began, "s")
    pair.show(f"repair-{files}-memory", peak / 1024, "MiB")
    after = keeper.status()
    pair.show(f"repair-{files}-downloaded", after["pack_bytes"] - before["pack_bytes"], "B")
    if after["files"] != files + 1:
        sys.exit("files are missing")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--files", type=int, default=100_000)
    options = parser.parse_args()
    if not os.environ.get("PEERFS_BENCH_NS"):  # no mount or beacon leaves these namespaces
        os.environ["PEERFS_BENCH_NS"] = "1"
        os.execvp("unshare", ["unshare", "-mn", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    with pair.scratch("peerfs-bench-") as top:
        author, keeper = (pair.Device(options.build.resolve(), top, name) for name in "ab")
        try:
            measure(author, keeper, options.files)
        finally:
            author.stop()
            keeper.stop()


if __name__ == "__main__":
    main()
