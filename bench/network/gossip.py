#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the bytes that one tiny file costs among real daemons that are all connected.

Prints lines "name value unit".  Needs root and /dev/fuse.  The daemons run on loopback in a network
namespace of their own, and each has written a file before.  Bytes are those that all daemons write
to their connections, including acknowledgements and keepalives, but no TCP or IP headers.

  series    files that are 0.4 s apart: the bytes until all have spread, divided by their number
  single    one file: the bytes until it has spread and every member has said so
  idle      with --quiet: one file in an idle folder, and everything that follows in that time
"""

import argparse
import contextlib
import sys
import time
from pathlib import Path

BENCH = Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / name) for name in ("lib", "../tests/lib")]
import sandbox  # noqa: E402
from devices import loopback_up  # noqa: E402
from pair import Device, show, wait_for  # noqa: E402

SPACING = 0.4
SPREAD = 3.5  # seconds until the slowest announcement has left


def sent_bytes(members: list[Device]) -> int:
    return sum(peer.get("sent_bytes", 0)
               for member in members for peer in member.json("peers")["peers"])


def cost(members: list[Device], names: list[str], seconds: float) -> float:
    """Create files on the first member, wait, and return the KB that each has cost."""
    before = sent_bytes(members)
    for name in names:
        (members[0].mount / name).write_text("x\n")
        time.sleep(SPACING)
    wait_for("the last file", lambda: all((m.mount / names[-1]).exists() for m in members))
    time.sleep(seconds)
    return (sent_bytes(members) - before) / len(names) / 1000


def measure(options: argparse.Namespace, top: Path, size: int) -> None:
    members: list[Device] = []
    with contextlib.ExitStack() as stack:
        for number in range(size):
            member = Device(options.build.resolve(), top, f"d{size}-{number}")
            stack.callback(member.stop)
            if members:
                member.join(members[0].invite())
            else:
                member.create()
            (member.mount / f"hello{number}").write_text("x\n")
            members.append(member)
        wait_for("all sessions", lambda: all(m.connected() == size - 1 for m in members), pause=1)
        time.sleep(SPREAD)
        names = [f"file{number}" for number in range(options.files)]
        show(f"series-{size}", cost(members, names, SPREAD), "KB")
        show(f"single-{size}", cost(members, ["single"], SPREAD), "KB")
        if options.quiet:
            time.sleep(options.quiet)
            show(f"idle-{size}", cost(members, ["alone"], options.quiet), "KB")


def main() -> None:
    summary, _, details = __doc__.partition("\n\n")
    parser = argparse.ArgumentParser(description=summary, epilog=details,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="where peerfs and peerfsd were built")
    parser.add_argument("--members", type=int, nargs="+", default=[8, 32], choices=range(2, 33),
                        metavar="N", help="sizes of the folder, from 2 to 32 (8 32)")
    parser.add_argument("--files", type=int, default=50, choices=range(1, 10001), metavar="N",
                        help="in the series (50)")
    parser.add_argument("--quiet", type=float, default=0, metavar="SECONDS")
    options = parser.parse_args()

    def inside(top: str) -> int:
        loopback_up()
        for size in options.members:
            measure(options, Path(top), size)
        return 0

    sandbox.enter(inside, "gossip.")


if __name__ == "__main__":
    main()
