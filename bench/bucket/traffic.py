#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the bytes that a keeper downloads to read 20 of 2,000 files of 30 kB from its bucket."""

import argparse
import random
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import scratch, show  # noqa: E402

from bucket import Keeper, make_files  # noqa: E402
from s3_provider import Provider  # noqa: E402

FILES, READS, FILE_BYTES = 2000, 20, 30_000


def measure(keeper: Keeper, server: Provider, rounds: int) -> None:
    keeper.create()
    keeper.cli("keep", keeper.folder_name, "all")
    keeper.use(server)
    make_files(keeper.mount, FILES, FILE_BYTES)
    for _ in range(rounds):
        keeper.make_cold()
        keeper.cli("daemon", "restart")  # recent downloads are also kept in memory
        keeper.upload()
        before = server.sent
        for path in random.sample(list(keeper.mount.glob("[0-9]/*")), READS):
            path.read_bytes()
        show("traffic", (server.sent - before) / READS / FILE_BYTES, "times")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    with scratch("traffic-") as top, Provider() as server:
        keeper = Keeper(arguments.build.resolve(), top, "keeper")
        try:
            measure(keeper, server, arguments.rounds)
        finally:
            keeper.stop()


if __name__ == "__main__":
    main()
