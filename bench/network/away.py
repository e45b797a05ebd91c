#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure a laptop that is away from home: time to connect, idle traffic, speed and memory.

All parts run in a closed internet, with 48 libtorrent nodes of which 12 are dead.  Needs root,
/dev/fuse, nft, python3-libtorrent, and in BUILD the programs and bench/network/delay.
"""

import argparse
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
import travel as untyped_travel  # noqa: E402
from pair import show  # noqa: E402

hosts: Any = untyped_hosts
internet: Any = untyped_internet
travel: Any = untyped_travel

CALM_SECONDS = 75  # after this, a device polls for an absent member at its idle rate
DAY_SECONDS = 86400
MBIT, ROUND_TRIP_MS = 50, 40


class World:
    def __init__(self, options: argparse.Namespace, top: Path) -> None:
        self.options, self.top = options, top
        self.internet = internet.Internet()
        self.dht = internet.Dht(self.internet, 48, 12)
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
    for count in 1, world.options.absent:
        home = world.home()
        for number in range(count):
            home.add_laptop(f"absent{number}-").close()
        subjects[f"absent-{count}"] = home.nas
    time.sleep(CALM_SECONDS)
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


PARTS = {"connect": measure_connecting, "idle": measure_idle, "read": measure_reading}


def measure(options: argparse.Namespace, top: Path) -> None:
    network.Machine.program = str(options.build / "peerfs")
    network.ip("link set lo up")  # type: ignore[no-untyped-call]
    world = World(options, top)
    for part in options.parts:
        PARTS[part](world)
        world.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=lambda name: Path(name).resolve(),
                        help="the directory in which peerfs was built")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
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
