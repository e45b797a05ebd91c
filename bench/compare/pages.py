# SPDX-License-Identifier: MIT
"""Measure the traffic and space of each version of a file when only some of its pages change.

Each trace of page_traces.py is replayed on a laptop, and the NAS receives every measured version.
"""

import contextlib
import json
import os
import sys
import time
from pathlib import Path

import page_traces
from filesystems import FOLDER, MIB, Peerfs, read_file
from households import (Household, PeerfsHousehold, SshfsHousehold, SyncthingHousehold,
                        is_same_entry)
from meter import wait_until
from page_traces import Pages, Trace
from pair import show

COLD_READS = 3


class PromptSyncthing(SyncthingHousehold):
    """Syncthing without its delays for scans and pulls.  It is quicker, with the same traffic."""

    def share(self) -> None:
        super().share()
        with self.network.entered():
            for device in self.devices.values():
                device.ask("PATCH", f"config/folders/{FOLDER}",
                           {"fsWatcherEnabled": False, "pullerDelayS": 0})

    def wait_for_nas(self, expected: Path, changed: str) -> None:
        copy = self.folder(self.nas) / changed
        with self.network.entered():
            self.devices[self.laptop].ask("POST", f"db/scan?folder={FOLDER}&sub={changed}")
        wait_until(f"{changed} on the NAS of Syncthing",
                   lambda: is_same_entry(copy, expected / changed), 0.02)


def write_pages(path: Path, pages: Pages) -> None:
    with open(path, "r+b", buffering=0) as file:
        for at, page in sorted(pages.items()):
            os.pwrite(file.fileno(), page, at)
        os.fsync(file)


def store_bytes(device: Peerfs) -> int:
    """Return the size of the whole store.  A version also adds to the journal and the index.

    The reserve for a full disk does not count: it is limited, and follows earlier files late.
    """
    total = 0
    for directory, _, names in os.walk(device.storage / "data/folders" / FOLDER):
        for name in set(names) - {"reserve"}:
            with contextlib.suppress(FileNotFoundError):  # The daemon is running.
                total += os.lstat(os.path.join(directory, name)).st_size
    return total


def replay(one: Household, name: str, versions: list[Pages], expected: Path) -> None:
    for pages in versions:
        write_pages(expected / name, pages)
        with one.laptop.running():
            write_pages(one.folder(one.laptop) / name, pages)
        one.wait_for_nas(expected, name)


def prepare(one: Household, trace: Trace, expected: Path) -> None:
    """Write the first version and the warm-up versions.

    Only the results of peerfs depend on earlier versions, so the other tools get them as one.
    """
    (expected / trace.name).write_bytes(trace.first)
    with one.laptop.running():
        (one.folder(one.laptop) / trace.name).write_bytes(trace.first)
    if isinstance(one, PeerfsHousehold):
        replay(one, trace.name, [{}, *trace.warm_up], expected)
    else:
        merged = {at: page for pages in trace.warm_up for at, page in pages.items()}
        replay(one, trace.name, [merged], expected)


def verify(copy: Path, original: Path) -> None:
    if copy.read_bytes() != original.read_bytes():
        sys.exit(f"{copy} has wrong contents")


def measure_trace(one: Household, trace: Trace, expected: Path) -> None:
    def counters() -> dict[str, float]:
        mib = {"traffic": one.network.traffic()}
        if isinstance(one, PeerfsHousehold):
            mib["laptop"] = store_bytes(one.first) / MIB
            mib["keeper"] = store_bytes(one.keeper) / MIB
        return mib

    prepare(one, trace, expected)
    before = counters()
    replay(one, trace.name, trace.measured, expected)
    for figure, mib in counters().items():
        show(f"{one.name}-{trace.name}-{figure}",
             (mib - before[figure]) * 1024 / len(trace.measured), "KiB")
    verify(one.folder(one.nas) / trace.name, expected / trace.name)


def time_read(path: Path) -> float:
    started = time.monotonic()
    read_file(path)
    return time.monotonic() - started


def count_blocks(device: Peerfs) -> int:
    """Count the fetched blocks, as a measure of the index's size.

    Each block takes the same space in the index.  The index files grow in steps that are too large
    for their sizes to show the difference.
    """
    return int(json.loads(device.peerfs("status", "--json"))["folders"][0]["pieces"])


def measure_fragmentation(one: PeerfsHousehold, trace: Trace, expected: Path) -> None:
    """Compare a file with many scattered overwrites to a file that was written in one pass."""
    prepare(one, trace, expected)
    prepare(one, Trace("fresh", os.urandom(len(trace.first)), [], []), expected)
    for name in trace.name, "fresh":
        with one.third.running():
            reader = Peerfs(one.build, one.third.path / f"reads-{name}", one.first)
            reader.peerfs("wait", FOLDER, "--pulled")
            show(f"{name}-remote-read", time_read(reader.mount / name), "s")
            verify(reader.mount / name, expected / name)
            show(f"{name}-index", count_blocks(reader), "blocks")
            reader.stop()
    seconds: dict[str, list[float]] = {trace.name: [], "fresh": []}
    with one.nas.running():
        for _ in range(COLD_READS):
            one.keeper.stop()
            one.keeper.start()
            for name, samples in seconds.items():
                samples.append(time_read(one.keeper.mount / name))
    for name, samples in seconds.items():
        show(f"{name}-cold-read", sorted(samples)[COLD_READS // 2], "s")


def measure(build: Path, home: Path, rounds: int, mbit: int | None) -> None:
    traces, everywhere = page_traces.make_all(home), page_traces.everywhere()
    for number in range(rounds):
        for trace in traces:
            show(f"changed-{trace.name}", trace.written() / 1024 / len(trace.measured), "KiB")
        for kind in PeerfsHousehold, PromptSyncthing, SshfsHousehold:
            started, one = time.monotonic(), kind(build, home / f"{kind.name}{number}", mbit)
            for trace in traces:
                if isinstance(one, PeerfsHousehold) or trace.name != "scattered":
                    measure_trace(one, trace, home)
            if isinstance(one, PeerfsHousehold):
                measure_fragmentation(one, everywhere, home)
            one.switch_off()
            print(f"# {one.name} took {time.monotonic() - started:.0f} s")
