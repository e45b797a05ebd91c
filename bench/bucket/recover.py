#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls, allow-subclassing-any
"""Measure the recovery of a bucket with 1,000 objects, from a server that takes 50 ms a request."""

import argparse
import random
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import scratch, show  # noqa: E402

from bucket import Keeper, seconds  # noqa: E402
from s3_provider import Provider  # noqa: E402

OBJECTS = 1000
FILE_BYTES = 140_000  # a keeper with packs of 1 MiB does not merge objects of this size


def fill(keeper: Keeper, server: Provider, key: Path) -> None:
    keeper.configure(cache_size="4M", brake="no")
    keeper.create()
    keeper.cli("keep", keeper.folder_name, "all")
    key.write_text(keeper.run("recovery", "--print", keeper.folder_name))
    keeper.use(server)
    for k in range(OBJECTS):
        (keeper.mount / str(k)).write_bytes(random.randbytes(FILE_BYTES))
        keeper.upload()


def recover(spare: Keeper, server: Provider, key: Path) -> None:
    spare.environ |= server.env
    show("recover", seconds(spare.run, "recovery", "--restore", str(spare.mount), "--take-over",
                            "--file", str(key), "--bucket", f"s3://{server.bucket}/docs",
                            "--endpoint", server.endpoint), "s")
    if spare.bucket()["objects"] < OBJECTS:
        sys.exit("too few objects were recovered")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--dir", help="where to put the stores")
    parser.add_argument("--rounds", type=int, default=3)
    arguments = parser.parse_args()
    with scratch("recover-", arguments.dir) as top, Provider() as server:
        for number, step in enumerate([fill] + [recover] * arguments.rounds):
            device = Keeper(arguments.build.resolve(), top, f"device{number}")
            try:
                step(device, server, top / "key")
            finally:
                device.stop()
            if step is fill:
                filled = dict(server.objects)
            server.objects, server.latency = dict(filled), 0.05


if __name__ == "__main__":
    main()
