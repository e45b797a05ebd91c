#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Time the rounds in which one device saves a new file and a program on another reads it.

The reference is the same round after a rest.  Prints lines "name value unit" for bench/report.py.
Run it through bench/isolated.
"""

import argparse
import contextlib
import os
import statistics
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, two  # noqa: E402

FILE_BYTES = 4096
REST_SECONDS = 2.5  # refills the budgets of src/base/batching.h
POLL_SECONDS = 0.0002
SLOW_POLL_SECONDS = 0.002  # the file is prefetched before the reader opens it


def round_ms(writer: Device, reader: Device, name: str, pause: float = POLL_SECONDS) -> float:
    data, started = os.urandom(FILE_BYTES), time.monotonic()
    (writer.mount / name).write_bytes(data)
    while True:
        with contextlib.suppress(FileNotFoundError):
            if (reader.mount / name).read_bytes() == data:
                return (time.monotonic() - started) * 1000
        time.sleep(pause)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--rounds", type=int, default=60)
    options = parser.parse_args()
    with scratch("peerfs-bench-") as top, two(options.build.resolve(), top) as (writer, reader):
        single = []
        for number in range(5):
            time.sleep(REST_SECONDS)
            single.append(round_ms(writer, reader, f"single-{number}"))
        turns = [round_ms(writer, reader, f"turn-{number}") for number in range(options.rounds)]
        prefetched = [round_ms(writer, reader, f"prefetched-{number}", SLOW_POLL_SECONDS)
                      for number in range(options.rounds)]
        show("single-save", statistics.median(single), "ms")
        show("turn-median", statistics.median(turns), "ms")
        show("turn-mean", statistics.mean(turns), "ms")
        show("turn-prefetched-median", statistics.median(prefetched), "ms")


if __name__ == "__main__":
    main()
