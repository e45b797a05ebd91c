#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure the journal and the index after many saves of 100 files, before and after retention.

Two daemons share the folder, and one of them saves.  The retention time is then set to 0, and the
daemons shrink their stores without a command.  This needs root.
"""

import argparse
import os
import subprocess
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILE_BYTES = 100
FILES = 100
QUIET_SECONDS = 90  # without a change of size; a compaction at rest begins after 20
PATIENCE_SECONDS = 1800


def disk_bytes(store: Path, *patterns: str) -> int:
    total = 0
    for path in (path for pattern in patterns for path in store.glob(pattern)):
        try:
            total += path.stat().st_blocks * 512
        except FileNotFoundError:
            continue  # a compaction has replaced it
    return total


def sizes(stores: list[Path]) -> list[tuple[int, int]]:
    return [(disk_bytes(store, "journal", "segments/*"), disk_bytes(store, "index/*"))
            for store in stores]


def wait_for_rest(stores: list[Path]) -> None:
    began = changed = time.monotonic()
    seen = sizes(stores)
    while time.monotonic() < changed + QUIET_SECONDS:
        if time.monotonic() > began + PATIENCE_SECONDS:
            sys.exit("the stores did not come to rest")
        time.sleep(1)
        if (now := sizes(stores)) != seen:
            seen, changed = now, time.monotonic()


def show(name: str, stores: list[Path]) -> None:
    for who, (journal, index) in zip(("author", "peer"), sizes(stores)):
        for part, size in ("journal", journal), ("index", index), ("both", journal + index):
            print(f"{name}-{who}-{part} {size / 1e6:.2f} MB", flush=True)


def measure(build: Path, saves: int) -> None:
    with pair.scratch("peerfs-bench-") as top, pair.two(build, top) as devices:
        author = devices[0]
        stores = [Path(device.status()["store"]) for device in devices]
        for number in range(saves):
            (author.mount / str(number % FILES)).write_bytes(os.urandom(FILE_BYTES))
        author.cli("wait", "--pushed")
        show("retained", stores)
        for device in devices:
            device.cli("config", "set", f"folder.{device.folder_name}.keep_versions", "0")
        wait_for_rest(stores)
        show("expired", stores)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--saves", type=int, default=1_000_000)
    options = parser.parse_args()
    if not os.environ.get("PEERFS_BENCH_NS"):  # no mount or beacon leaves these namespaces
        os.environ["PEERFS_BENCH_NS"] = "1"
        os.execvp("unshare", ["unshare", "-mn", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    measure(options.build.resolve(), options.saves)


if __name__ == "__main__":
    main()
