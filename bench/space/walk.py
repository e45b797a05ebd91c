#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The device library has no annotations.
# mypy: allow-untyped-calls
"""Count a keeper's reads while it walks over all of its photos, and sample its memory.

In an index that does not fit into memory, most of these reads are seeks.  Run this with
bench/isolated.  $TMPDIR must not be a tmpfs, on which each read of the index is made twice.
"""

import argparse
import os
import re
import socket
import subprocess
import sys
import time
from collections.abc import Callable
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

IDLE_SECONDS = 12  # longer than the daemon keeps the memory of a walk
IDLE_READS = 150
MIB = 1 << 20


def daemon_pid(device: pair.Device) -> int:
    """Ask the control socket.  "peerfs status" would start another walk, to count the copies."""
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(str(device.home / "run/ctl.sock"))
        return control.getsockopt(socket.SOL_SOCKET, socket.SO_PEERCRED)


def figure(pid: int, file: str, key: str) -> int:
    text = Path(f"/proc/{pid}/{file}").read_text()
    return int(re.findall(key + r":\s*(\d+)", text)[0])


def await_idle(keeper: pair.Device) -> tuple[int, int]:
    """Return the daemon's reads so far, and its peak of anonymous memory meanwhile, in KiB."""
    pid = daemon_pid(keeper)
    peak, reads = 0, -IDLE_READS - 1
    while (now := figure(pid, "io", "syscr")) - reads > IDLE_READS:
        reads = now
        for _ in range(IDLE_SECONDS * 2):
            peak = max(peak, figure(pid, "status", "RssAnon"))
            time.sleep(0.5)
    return now, peak


def measure(name: str, keeper: pair.Device, before: int, work: Callable[[], object]) -> int:
    work()
    after, peak = await_idle(keeper)
    pair.show(name + "-reads", after - before, "reads")
    pair.show(name + "-peak", peak / 1024, "MiB")
    afterwards = figure(daemon_pid(keeper), "status", "RssAnon")
    pair.show(name + "-afterwards", afterwards / 1024, "MiB")
    return after


def purge(keeper: pair.Device) -> None:
    secret = keeper.mount / "secret"
    secret.write_text("x")
    secret.unlink()
    keeper.cli("purge", secret, "--yes")


def damage_a_chunk(keeper: pair.Device, store: Path) -> None:
    """Nobody else has this chunk, so each start looks for a way to repair it."""
    file = keeper.mount / "damaged"
    file.write_bytes(os.urandom(3 * MIB))
    keeper.cli("umount", "bench")
    keeper.stop()
    with open(max((store / "packs").glob("0*")), "r+b") as pack:
        pack.seek(-MIB, os.SEEK_END)
        pack.write(b"XXXX")
    keeper.cli("mount", "bench", keeper.mount)
    if not subprocess.call(["cat", file], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL):
        sys.exit("no chunk is damaged")
    await_idle(keeper)
    keeper.stop()


def run(name: str, keeper: pair.Device, desk: pair.Device, fill: Path, photos: int) -> None:
    keeper.cli("create", "bench", keeper.mount, "--keep")
    store = Path(keeper.status()["store"])
    keeper.stop()
    subprocess.check_call([fill, store, str(photos)], env=keeper.env, stdout=subprocess.DEVNULL)
    keeper.cli("mount", "bench", keeper.mount)
    desk.cli("join", keeper.invite(), desk.mount, "--on-demand")
    (desk.mount / "first").write_bytes(os.urandom(4 * MIB))
    desk.cli("wait", desk.mount / "first", "--copies", "1")
    reads, _ = await_idle(keeper)
    album = keeper.mount / "000000"
    measure(name + "-keep", keeper, reads, lambda: keeper.cli("keep", album, "none"))
    keeper.cli("keep", "bench", "all")
    reads, _ = await_idle(keeper)
    measure(name + "-purge", keeper, reads, lambda: purge(keeper))
    desk.stop()
    damage_a_chunk(keeper, store)
    measure(name + "-start", keeper, 0, lambda: keeper.cli("mount", "bench", keeper.mount))


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, help="another build, which is reported as old")
    parser.add_argument("--photos", type=int, default=10_000)
    options = parser.parse_args()
    fill = options.build.resolve() / "bench/space/photos"
    for name, build in ("peerfs", options.build), ("old", options.against):
        if not build:
            continue
        with pair.scratch("peerfs-bench-") as top:
            keeper, desk = (pair.Device(build.resolve(), top, device) for device in ("nas", "desk"))
            try:
                run(name, keeper, desk, fill, options.photos)
            finally:
                desk.stop()
                keeper.stop()


if __name__ == "__main__":
    main()
