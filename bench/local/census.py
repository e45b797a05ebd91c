#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure the census of copies in a large folder whose last file is lost.

Prints lines "name value unit".  Needs /dev/fuse.
"""

import argparse
import contextlib
import os
import pathlib
import time
from typing import Any

from watch import cpu_percent, cpu_seconds, fill, pair, show, wait_for


def lose_a_file(desk: Any, laptop: Any) -> None:
    laptop.join(desk.invite())
    pathlib.Path(laptop.path("report")).write_bytes(os.urandom(1 << 20))
    laptop.cli("wait", "--pushed")
    laptop.stop()
    desk.cli("retire", "laptop", "--force")


def is_reported(desk: Any) -> bool:
    time.sleep(1)
    return 'problem="no_holder"' in desk.cli("metrics")


def time_status(desk: Any, name: str, files: int) -> None:
    began = time.monotonic()
    unkept = desk.json("status")["folders"][0]["safety"]["unkept"]
    show(name, (time.monotonic() - began) * 1000, "ms")
    assert unkept["no_holder"]["files"] == 1 and unkept["this_device_only"]["files"] >= files


def measure(desk: Any, files: int) -> None:
    pid = desk.pid()
    began, cpu = time.monotonic(), cpu_seconds(pid)
    wait_for("the error", lambda: is_reported(desk), 600)
    show("first-pass", time.monotonic() - began, "s")
    show("first-pass-cpu", cpu_seconds(pid) - cpu, "s")
    show("idle-cpu", min(cpu_percent(pid) for _ in range(3)), "%")
    time_status(desk, "status", files)
    pathlib.Path(desk.path("new")).write_bytes(b"change")
    time_status(desk, "status-after-change", files)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=lambda text: pathlib.Path(text).resolve())
    parser.add_argument("--count", type=int, default=1_000_000, help="the number of files")
    options = parser.parse_args()
    with pair.scratch("peerfs-census-") as top, contextlib.ExitStack() as stack:
        desk, laptop = (pair.Device(options.build, top, name) for name in ("desk", "laptop"))
        for device in desk, laptop:
            stack.callback(device.stop)
        desk.create()
        lose_a_file(desk, laptop)
        fill(desk, options.count)
        measure(desk, options.count)


if __name__ == "__main__":
    main()
