#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Compare the journal of an author with that of a peer, after both have come to rest.

"rewrite" saves files of a constant tree of 100, and "create" makes new files.  "offline" does so
while the peer is stopped, which gives the largest bundles and the smallest journal of the peer.
Each file has 3,000 bytes, and the peer reads none.  This needs root.
"""

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILE_BYTES = 3000
CONSTANT_FILES = 100
PATIENCE_SECONDS = 120
REST_SHARE = 16  # at rest, at most this part of a journal is not compacted


def measure(build: Path, name: str, saves: int, files: int) -> None:
    with pair.scratch("peerfs-bench-") as top, pair.two(build, top) as devices:
        author, peer = devices
        if name == "offline":
            peer.stop()
        for number in range(saves):
            (author.mount / str(number % files)).write_bytes(os.urandom(FILE_BYTES))
        if name == "offline":
            peer.start()
        author.cli("wait", "--pushed")

        def are_compacted() -> bool:
            states = [device.status() for device in devices]
            return all(Path(s["store"], "journal").stat().st_size * REST_SHARE < s["journal_bytes"]
                       for s in states)

        deadline = time.monotonic() + PATIENCE_SECONDS
        while not are_compacted():
            if time.monotonic() > deadline:
                sys.exit("the journals were not compacted")
            time.sleep(1)
        sizes = [device.status()["journal_bytes"] for device in devices]
        for who, size in zip(("author", "peer"), sizes):
            print(f"{name}-{saves}-{who} {size / 1024:.1f} KiB", flush=True)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--saves", type=int, nargs="+", default=[1000, 10000])
    options = parser.parse_args()
    if not os.environ.get("PEERFS_BENCH_NS"):  # no mount or beacon leaves these namespaces
        os.environ["PEERFS_BENCH_NS"] = "1"
        os.execvp("unshare", ["unshare", "-mn", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    for saves in options.saves:
        measure(options.build.resolve(), "rewrite", saves, CONSTANT_FILES)
        measure(options.build.resolve(), "create", saves, saves)
        measure(options.build.resolve(), "offline", saves, saves)


if __name__ == "__main__":
    main()
