#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Time from a save of 100 KiB to its confirmation by a keeper, during a large upload.

The laptop sends 20 Mbit/s, and the round trip takes 40 ms.  The upload is one video, and optionally
many files of 8 KiB.  A save that is confirmed only after the upload ends the run.
"""

import argparse
import os
import sys
import time
from functools import partial
from pathlib import Path
from typing import Any

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / name) for name in ("lib", "sync")]
import hosts as untyped_hosts  # noqa: E402
from pair import show  # noqa: E402

hosts: Any = untyped_hosts


def is_confirmed(path: Path) -> bool:
    return bool(os.getxattr(path, "user.peerfs.holders"))


def time_save(path: Path) -> float:
    began = time.monotonic()
    path.write_bytes(os.urandom(100 << 10))
    hosts.wait_for("the confirmation", partial(is_confirmed, path), hosts.PATIENCE, 0.02)
    return time.monotonic() - began


def measure(options: argparse.Namespace, top: Path) -> None:
    build, net = options.build.resolve(), hosts.Net(0)
    uplink = hosts.Host(net, build, 40)
    uplink.limit(20)
    laptop = hosts.Folder(build, top, uplink).source
    keeper = hosts.Device(build, top, hosts.Host(net, build))
    if options.helper:
        keeper.cli("join", laptop.cli("invite", "bench", "--print", "--role", "helper").strip())
        laptop.cli("keep", "bench", "all", "--helper", keeper.name)
    else:
        keeper.join(laptop.invite())
        keeper.cli("keep", "bench", "all")
    time_save(laptop.mount / "first")
    for k in range(options.rounds):
        time.sleep(1)
        show("save-idle", time_save(laptop.mount / f"letter{k}"), "s")
    laptop.cli("pause")
    with open(laptop.mount / "video", "wb") as video:
        for _ in range(options.mib):
            video.write(os.urandom(hosts.MIB))
    for k in range(options.files):
        (laptop.mount / f"file{k}").write_bytes(os.urandom(8 << 10))
    laptop.cli("resume")
    laptop.cli("wait", "--pushed")
    for k in range(options.rounds):
        time.sleep(1)
        show("save-during-upload", time_save(laptop.mount / f"thesis{k}"), "s")
        if is_confirmed(laptop.mount / "video"):
            break


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--mib", type=int, default=80, help="the video's size (default: 80)")
    parser.add_argument("--files", type=int, default=0, help="small files in the upload")
    parser.add_argument("--helper", action="store_true", help="the keeper is a helper")
    parser.add_argument("--rounds", type=int, default=5, help="(default: 5)")
    parser.add_argument("--dir", help="where all files are stored (default: $TMPDIR)")
    options = parser.parse_args()
    hosts.enter(partial(measure, options), options.dir)


if __name__ == "__main__":
    main()
