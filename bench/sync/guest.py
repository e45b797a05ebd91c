#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Time one change in a directory that is shared with a guest, for directories of several sizes.

Two daemons run on loopback.  The CPU time is that of the inviting daemon and its exchange.  Each
time includes the second for which the exchange lets a change settle.

The rows "page" and "log" change a large file.  Their CPU time is that of both daemons and the
exchange, until those are idle.  The bytes are those that the inviting daemon has written to files
and sockets.
"""

import argparse
import contextlib
import os
import pathlib
import statistics
import sys
import time
from collections.abc import Callable, Iterator

sys.path.append(str(pathlib.Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402
import exchanges  # noqa: E402
import processes  # noqa: E402

MIB = 1 << 20
FILES_PER_DIRECTORY = 100
CPUCLOCK_SCHED = 2


def cpu_seconds(pids: list[int]) -> float:
    return sum(time.clock_gettime(~pid << 3 | CPUCLOCK_SCHED) for pid in pids)


def measure(name: str, share: exchanges.Share, ends: tuple[str, str], rounds: int) -> None:
    """Append to the first file, and wait until the second has the same size."""
    pids = [share.owner.pid(), share.pid()]
    seconds, cpu = [], []
    for _ in range(rounds):
        started, cpu_before = time.monotonic(), cpu_seconds(pids)
        with open(ends[0], "ab") as f:
            f.write(b"one more line\n")
        size = os.path.getsize(ends[0])
        pair.wait_for(name, lambda: os.path.getsize(ends[1]) == size, 3600, 0.01)
        seconds.append(time.monotonic() - started)
        pair.wait_for("quiet", lambda: not share.state()["waiting"], pause=0.01)
        cpu.append(cpu_seconds(pids) - cpu_before)
    pair.show(name, statistics.median(seconds), "s")
    pair.show(name + ".cpu", statistics.median(cpu) * 1000, "ms")


def fill_small(top: pathlib.Path, count: int) -> None:
    for k in range(count):
        directory = top / str(k // FILES_PER_DIRECTORY)
        directory.mkdir(parents=True, exist_ok=True)
        (directory / str(k)).write_bytes(os.urandom(500))


def fill_large(top: pathlib.Path, mebibytes: int) -> None:
    fill_small(top, 1)
    with open(top / "large", "wb") as f:
        for _ in range(mebibytes):
            f.write(os.urandom(MIB))


@contextlib.contextmanager
def shared(build: pathlib.Path, name: str, fill: Callable[[pathlib.Path, int], None],
           size: int) -> Iterator[exchanges.Share]:
    with pair.scratch("peerfs-guest-") as top:
        owner, guest = pair.Device(build, top, "ann"), pair.Device(build, top, "fred")
        try:
            owner.create()
            fill(owner.mount / "shop", size)
            started = time.monotonic()
            share = exchanges.Share(owner, guest, "shop")
            pair.show(f"{name}.invite_and_join", time.monotonic() - started, "s")
            yield share
        finally:
            guest.stop()
            owner.stop()


def run(build: pathlib.Path, name: str, fill: Callable[[pathlib.Path, int], None],
        size: int) -> None:
    with shared(build, name, fill, size) as share:
        small = share.ours("0/0"), share.theirs("0/0")
        measure(f"{name}.to_guest", share, small, 7)
        measure(f"{name}.from_guest", share, small[::-1], 7)
        if fill is fill_large:
            large = share.ours("large"), share.theirs("large")
            measure(f"{name}.append_to_it", share, large, 1)


def await_idle(pids: list[int]) -> None:
    """Wait for three seconds with hardly any work.  The index is written after two."""
    def is_idle() -> bool:
        before = cpu_seconds(pids)
        time.sleep(3)
        return cpu_seconds(pids) - before < 0.01

    pair.wait_for("idle daemons", is_idle, 3600)


@contextlib.contextmanager
def cost(name: str, share: exchanges.Share) -> Iterator[None]:
    pids = [share.owner.pid(), share.guest.pid(), share.pid()]
    await_idle(pids)
    cpu, written = cpu_seconds(pids), processes.told(pids[0], "io", "wchar")
    yield
    await_idle(pids)
    pair.show(f"{name}.cpu", (cpu_seconds(pids) - cpu) * 1000, "ms")
    pair.show(f"{name}.written", (processes.told(pids[0], "io", "wchar") - written) / MIB, "MiB")


def await_version(share: exchanges.Share) -> None:
    """Wait until the guest has the large file's version, without reading it."""
    def stamp(path: str) -> tuple[int, int]:
        found = os.stat(path)
        return found.st_size, found.st_mtime_ns

    pair.wait_for("the copy", lambda: os.path.exists(share.theirs("large")) and
                  stamp(share.theirs("large")) == stamp(share.ours("large")), 3600, 0.2)


def write_to_guest(share: exchanges.Share, offset: int, pieces: list[bytes]) -> None:
    """Write pieces in a row, four each second, and wait until the guest has them."""
    data = b""
    for piece in pieces:
        with open(share.ours("large"), "r+b", buffering=0) as f:
            os.pwrite(f.fileno(), piece, offset + len(data))
        data += piece
        time.sleep(0.25)
    await_version(share)
    with open(share.theirs("large"), "rb", buffering=0) as f:
        assert os.pread(f.fileno(), len(data), offset) == data


def change_pages(build: pathlib.Path, mebibytes: int, rounds: int) -> None:
    with shared(build, "page", fill_large, mebibytes) as share:
        await_version(share)
        for k in range(1, rounds + 1):
            with cost("page", share):
                write_to_guest(share, mebibytes * k // (rounds + 1) * MIB, [os.urandom(4096)])


def append_to_log(build: pathlib.Path, mebibytes: int) -> None:
    with shared(build, "log", fill_large, mebibytes) as share:
        await_version(share)
        with cost("log", share):
            write_to_guest(share, mebibytes * MIB, [os.urandom(100) for _ in range(20)])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--files", type=int, nargs="*", default=[2000, 20000])
    parser.add_argument("--large", type=int, default=1024, help="MiB of the large file; 0: none")
    parser.add_argument("--page", type=int, default=256, metavar="MIB",
                        help="change one page of such a file; 0: do not")
    parser.add_argument("--rounds", type=int, default=3, help="of that change")
    parser.add_argument("--log", type=int, default=64, metavar="MIB",
                        help="append to such a file twenty times; 0: do not")
    options = parser.parse_args()
    for count in options.files:
        run(options.build.resolve(), f"files_{count}", fill_small, count)
    if options.large:
        run(options.build.resolve(), f"large_{options.large}_mib", fill_large, options.large)
    if options.page:
        change_pages(options.build.resolve(), options.page, options.rounds)
    if options.log:
        append_to_log(options.build.resolve(), options.log)


if __name__ == "__main__":
    main()
