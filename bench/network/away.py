#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure a laptop that is away from home: time to connect, idle traffic, speed and memory.

All parts run in a closed internet, with the simulated DHT of tests/lib/large_dht_nodes.py.  Needs
root, /dev/fuse, nft, and in BUILD the programs, bench/network/delay and tests/mount/shim.so.
"""

import argparse
import math
import os
import statistics
import sys
import time
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path
from typing import Any

sys.path[1:1] = [str(Path(__file__).resolve().parents[1] / name)
                 for name in ("lib", "sync", "../tests/lib")]
import hosts as untyped_hosts  # noqa: E402
import internet as untyped_internet  # noqa: E402
import network  # noqa: E402
import reach_pairs as untyped_reach_pairs  # noqa: E402
import shifts as untyped_shifts  # noqa: E402
import travel as untyped_travel  # noqa: E402
from pair import show  # noqa: E402

hosts: Any = untyped_hosts
internet: Any = untyped_internet
reach_pairs: Any = untyped_reach_pairs
shifts: Any = untyped_shifts
travel: Any = untyped_travel

CALM_SECONDS = 75  # after this, a device polls for an absent member at its idle rate
SETTLE_SECONDS = 180  # after this, the first look-ups for all absent members have ended
DAY_SECONDS = 86400
MBIT, ROUND_TRIP_MS = 50, 40
GIVE_UP_SECONDS = 180
READ_TIMEOUT_SECONDS = 20
# The settings of the DHT, and whether colleagues are absent too.
CALLS: dict[str, tuple[dict[str, float], bool]] = {
    "defaults": ({}, False),
    "team": ({}, True),
    "no-bep44": ({"no_bep44": 0.7}, False),
    "invented-ids": ({"invented_id": 0.15}, False),
}


class World:
    def __init__(self, options: argparse.Namespace, top: Path) -> None:
        self.options, self.top = options, top
        self.internet = internet.Internet()
        self.dht = internet.LargeDht(self.internet, seed=options.seed)
        self.machines: list[Any] = []

    def make(self, name: str, kind: Any) -> Any:
        self.machines.append(kind(str(self.top), name))
        return self.machines[-1]

    def home(self, kind: str = "plain") -> Any:
        return travel.Home(self.make, self.internet, self.dht, kind)

    def site(self, kind: str = "plain", **options: Any) -> Any:
        return travel.site(self.internet, kind, **options)

    def close(self) -> None:
        while self.machines:
            self.machines.pop().close()


def call_time(pair: Any, number: int, other_absent: int) -> float:
    """Return the seconds from a laptop's call until it has a tunnel, or infinity."""
    time.sleep(3 * number)  # The programs of one site share the limits of the first nodes.
    pair.wait_at_home(other_absent)
    time.sleep(SETTLE_SECONDS + number / 2)  # Each call meets another phase of the polls.
    begun = time.monotonic()
    pair.call()
    while not pair.is_connected():
        if time.monotonic() > begun + GIVE_UP_SECONDS:
            return math.inf
        time.sleep(0.1)
    return time.monotonic() - begun


def measure_calling(world: World) -> None:
    """All pairs run at the same time, because they mostly wait."""
    options = world.options
    dhts, calls = [], []
    for name, (settings, is_team) in CALLS.items():
        dhts.append(internet.LargeDht(world.internet, seed=options.seed, **settings))
        sites = [reach_pairs.Callers(world.internet, dhts[-1], options.build) for _ in range(2)]
        world.machines += sites
        calls += [(name, reach_pairs.Pair(*sites, nas_leads=number % 2), number,
                   options.absent if is_team else 0) for number in range(options.pairs)]
    with ThreadPoolExecutor(len(calls)) as threads:
        results = list(threads.map(lambda call: call_time(*call[1:]), calls))
    for name in CALLS:
        times = [seconds for call, seconds in zip(calls, results) if call[0] == name]
        in_time = sum(seconds <= READ_TIMEOUT_SECONDS for seconds in times)
        show(f"call-{name}-median", statistics.median(times), "s")
        show(f"call-{name}-worst", max(times), "s")
        show(f"call-{name}-within-20-s", 100 * in_time / len(times), "%")
    show("call-busiest-node", max(dht.check_load() for dht in dhts), "queries/10s")


def travel_times(home: Any, laptop: Any, first: Any, second: Any) -> dict[str, float]:
    """Return the seconds from each event until files have travelled both ways."""
    def after(event: Any) -> float:
        event()
        return float(hosts.timed(internet.exchange, laptop, home.nas))

    times = {"move": after(partial(first.admit, laptop))}
    if not home.site.prefix6:  # a tunnel over IPv6 would not notice
        times["new-address"] = after(home.site.renumber)
    laptop.unplug()
    time.sleep(CALM_SECONDS)
    times["return"] = after(partial(second.admit, laptop))
    return times


def measure_connecting(world: World) -> None:
    """All pairs run at the same time, because they mostly wait."""
    trips = []
    for at_home, away in travel.CONNECTING_PAIRS:
        home = world.home(at_home)
        trips.append((home, home.add_laptop(), world.site(away), world.site(away)))
    with ThreadPoolExecutor(len(trips)) as threads:
        results = list(threads.map(lambda trip: travel_times(*trip), trips))
    for (at_home, away), times in zip(travel.CONNECTING_PAIRS, results):
        for event, seconds in times.items():
            show(f"{event}-{at_home}-{away}", seconds, "s")
    everything = [seconds for times in results for seconds in times.values()]
    show("connect-median", statistics.median(everything), "s")
    show("connect-worst", max(everything), "s")


def companion_bytes(machine: Any) -> int:
    """Return the resident memory of all processes of peerfs-reach, counting their files once."""
    namespace = os.readlink(f"/proc/{machine.holder.pid}/ns/net")
    private = files = 0
    for process in Path("/proc").glob("[0-9]*"):
        try:
            status = dict(line.split(":", 1) for line in (process / "status").open())
            if "peerfs-reach" not in status["Name"] or os.readlink(process / "ns/net") != namespace:
                continue
        except OSError:
            continue
        private += int(status["RssAnon"].split()[0])
        files = max(files, int(status["RssFile"].split()[0]))
    if not private:
        sys.exit(f"away: peerfs-reach does not run on {machine.name}")
    return (private + files) << 10


def measure_idle(world: World) -> None:
    connected = world.home()
    laptop = world.site("symmetric").admit(connected.add_laptop())
    internet.exchange(laptop, connected.nas)
    subjects = {"connected": laptop}
    for count, days in (1, 1), (world.options.absent, 1), (world.options.absent, 30):
        home = world.home()
        for number in range(count):
            home.add_laptop(f"absent{number}-").close()
        shifts.boot(home.nas, days * DAY_SECONDS)
        subjects[f"absent-{count}-days-{days}"] = home.nas
    time.sleep(SETTLE_SECONDS)
    meters = {name: internet.Meter(machine) for name, machine in subjects.items()}
    time.sleep(world.options.seconds)
    for name, meter in meters.items():
        show(f"idle-{name}", meter.bytes() * DAY_SECONDS / world.options.seconds / 1e6, "MB")
    for name, machine in subjects.items():
        show(f"memory-{name}", companion_bytes(machine) / hosts.MIB, "MiB")


def laptop_on_slow_line(world: World, route: str, loss_percent: int) -> tuple[Any, ...]:
    """Return a NAS, a laptop that reaches it by that route, and the laptop's meter."""
    home = world.home()
    laptop = home.add_laptop()
    line = internet.Line(MBIT, ROUND_TRIP_MS, loss_percent,
                         world.options.build / "bench/network/delay")
    if route == "direct":
        home.site.forward_port(home.nas)
        laptop.run("config", "set", "device.dht", "no")
        laptop.run("peers", "add", home.site.address)
    world.site(line=line).admit(laptop)
    internet.exchange(laptop, home.nas)
    home.await_route(laptop, route)
    return home.nas, laptop, internet.Meter(laptop)


def read_new_file(nas: Any, laptop: Any, meter: Any, name: str, size: int) -> float:
    """Return the rate in Mbit/s.  The file is new, so that no earlier read has prefetched it."""
    Path(nas.path(name)).write_bytes(os.urandom(size))
    hosts.wait_for("the file", lambda: os.path.getsize(laptop.path(name)) == size, pause=0.1)
    before = meter.bytes()
    seconds: float = hosts.timed(hosts.read_all, laptop.path(name), size)
    if meter.bytes() - before < size:
        sys.exit("away: the laptop had fetched the file before the read")
    return size * 8 / seconds / 1e6


def measure_reading(world: World) -> None:
    size = world.options.mib * hosts.MIB
    for loss in 0, 1:
        readers = {route: laptop_on_slow_line(world, route, loss) for route in ("tunnel", "direct")}
        for number in range(world.options.rounds):
            for route, (nas, laptop, meter) in readers.items():
                rate = read_new_file(nas, laptop, meter, f"file{number}", size)
                show(f"read-{route}-loss-{loss}", rate, "Mbit/s")
        show("memory-after-reading", companion_bytes(readers["tunnel"][1]) / hosts.MIB, "MiB")
        world.close()


PARTS = {"call": measure_calling, "connect": measure_connecting, "idle": measure_idle,
         "read": measure_reading}


def measure(options: argparse.Namespace, top: Path) -> None:
    network.Machine.program = str(options.build / "peerfs")
    shifts.SHIM = str(options.build / "tests/mount/shim.so")
    network.ip("link set lo up")  # type: ignore[no-untyped-call]
    world = World(options, top)
    for part in options.parts:
        PARTS[part](world)
        world.close()
    if options.parts != ["call"]:  # That part has DHTs of its own.
        show("busiest-node", world.dht.check_load(), "queries/10s")


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=lambda name: Path(name).resolve(),
                        help="the directory in which peerfs was built")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--pairs", type=int, default=20, help="calls in each DHT (default: 20)")
    parser.add_argument("--seed", type=int, default=1, help="of the DHT (default: 1)")
    parser.add_argument("--absent", type=int, default=12, help="absent members (default: 12)")
    parser.add_argument("--seconds", type=int, default=1800,
                        help="how long idle traffic is counted (default: 1800)")
    parser.add_argument("--mib", type=int, default=32, help="the size of a file (default: 32)")
    parser.add_argument("--rounds", type=int, default=3, help="reads on each line (default: 3)")
    parser.add_argument("--dir", help="where all files are stored (default: $TMPDIR)")
    options = parser.parse_args()
    hosts.enter(partial(measure, options), options.dir)


if __name__ == "__main__":
    main()
