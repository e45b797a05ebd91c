#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure the memory that each further idle folder adds to a daemon.

Each folder is mounted, and has one small file.  Memory is the daemon's anonymous resident memory.
Prints lines "name value unit" for bench/report.py.  Run it through bench/isolated.
"""

import argparse
import re
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show  # noqa: E402


def add_folders(device: Device, top: Path, numbers: range) -> None:
    for number in numbers:
        mount = top / f"{device.name}-{number}"
        device.cli("create", f"folder{number}", mount)
        (mount / "note").write_text("text\n")


def anonymous_mib(device: Device) -> float:
    status = Path(f"/proc/{device.daemon_pid()}/status").read_text("utf-8")
    return int(re.findall(r"RssAnon:\s*(\d+)", status)[0]) / 1024


def measure(devices: list[Device], top: Path, folders: int, settle: float) -> None:
    readings = []
    for numbers in range(1), range(1, 1 + folders):
        for device in devices:
            add_folders(device, top, numbers)
        time.sleep(settle)
        readings.append([anonymous_mib(device) for device in devices])
    for device, first, last in zip(devices, *readings):
        show(f"{device.name}-first-folder", first, "MiB")
        show(f"{device.name}-further-folder", (last - first) / folders, "MiB")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, metavar="OLD",
                        help='also measure this build of peerfs, as "old"')
    parser.add_argument("--folders", type=int, default=12,
                        help="the number of further folders (default: %(default)s)")
    parser.add_argument("--settle", type=float, default=5,
                        help="the seconds before each reading (default: %(default)s)")
    options = parser.parse_args()
    if options.folders < 1:
        parser.error("--folders must be at least 1")
    builds = {"peerfs": options.build} | ({"old": options.against} if options.against else {})
    with scratch("peerfs-bench-") as top:
        devices = [Device(build.resolve(), top, name)  # type: ignore[no-untyped-call]
                   for name, build in builds.items()]
        try:
            measure(devices, top, options.folders, options.settle)
        finally:
            for device in devices:
                device.stop()  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
