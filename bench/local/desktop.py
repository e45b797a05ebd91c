#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure what a desktop session costs an idle computer: the daemon, the notifier and the tray.

It needs root, dbus-daemon and PyGObject.  A build without peerfs-tray is measured without it.
"""

import argparse
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, show  # noqa: E402
from web import sleeps  # noqa: E402
import devices  # noqa: E402
import panel  # noqa: E402
import sandbox  # noqa: E402
from notifications import script  # noqa: E402
from watching import Follower  # noqa: E402


def private_megabytes(pid: int) -> float:
    lines = Path(f"/proc/{pid}/smaps_rollup").read_text().splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith("Private_")) * 1024 / 1e6


def measure(arguments: argparse.Namespace, top: str) -> None:
    devices.loopback_up()
    build = arguments.build.resolve()
    laptop, nas = (Device(build, top, name, f"127.0.0.1:{devices.free_port()}")
                   for name in ("laptop", "nas"))
    nas.cli("create", "bench", nas.dir, "--keep")
    laptop.cli("join", nas.invite(), laptop.dir)
    (laptop.mount / "report").write_bytes(bytes(range(256)) * 4096)
    laptop.cli("wait", "--pushed")
    script(laptop, "notify-send", "#!/bin/sh\n")
    with panel.session_bus(top) as bus, panel.panel(bus) as next_icon, Follower(
            laptop, "events", "--notify",
            environ={"PATH": str(laptop.home), "DBUS_SESSION_BUS_ADDRESS": bus}) as notifier:
        pids = {"daemon": laptop.pid(), "notifier": notifier.process.pid}
        if (build / "peerfs-tray").exists():
            icon = next_icon()
            icon.menu()
            pids["tray"] = icon.pid()
        time.sleep(arguments.settle)
        before = {name: sleeps(pid) for name, pid in pids.items()}
        time.sleep(arguments.seconds)
        for name, pid in pids.items():
            show(f"wake-ups-{name}", (sleeps(pid) - before[name]) / arguments.seconds * 60, "/min")
        if "tray" in pids:
            show("memory-tray", private_megabytes(pids["tray"]), "MB")
    laptop.stop()
    nas.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--settle", type=int, default=90, help="seconds before the measurement")
    parser.add_argument("--seconds", type=int, default=300)
    arguments = parser.parse_args()
    sandbox.enter(lambda top: measure(arguments, top), "desktop-")


if __name__ == "__main__":
    main()
