#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# The test library has no type annotations.
# mypy: allow-untyped-calls
"""Count how often hole punching replaces a relayed session, for three kinds of routers.

Two devices are behind one router each, and a helper has a public address.  The round trip between
the routers is 50 ms: 10 ms on one side of the helper and 40 ms on the other.  In each trial one
device pauses and resumes its folder, and has 9 seconds to get a direct session.  Needs root,
/dev/fuse, nft, and in BUILD peerfs, peerfsd and bench/network/delay.
"""

import argparse
import pathlib
import subprocess
import sys
import time

BENCH = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / d) for d in (".", "lib", "sync", "../tests/lib")]
import hosts  # noqa: E402
import network  # noqa: E402
from devices import eventually  # noqa: E402
from pair import show  # noqa: E402

SERVER = "198.51.100.10"
TRIAL_SECONDS = 9  # for the first three attempts
RULES = {
    "masquerade": network.Router.RULES,
    # An early SYN is answered with a reset, so both devices must connect at the same moment.
    "resetting": network.Router.RULES.replace("iifname eth0 drop;", ""),
    "random": network.RandomRouter.RULES,
}


def long_cable(build: pathlib.Path, internet: str, one_way_ms: int) -> str:
    """Return a new switch that is connected to another with a delay."""
    stub: str = network.switch()
    near, far = f"near{stub}", f"far{stub}"
    cable = subprocess.Popen([build / "bench/network/delay", near, far, str(one_way_ms * 1000)],
                             stdout=subprocess.PIPE)
    if not cable.stdout or cable.stdout.readline() != b"ready\n":
        sys.exit("punch: bench/network/delay did not start")
    network.ip(f"link set {near} master {stub} up")
    network.ip(f"link set {far} master {internet} up")
    return stub


def route(device: network.Machine) -> str:
    """Return how a device is connected with the admin: "direct", "relayed" or ""."""
    admin = next(peer for peer in device.json("peers")["peers"] if peer["role"] == "admin")
    return str(admin["route"]) if admin["connected"] else ""


def trial(device: network.Machine) -> str:
    """Reconnect a device and return its final route, or "broken" if a relayed session ended."""
    device.run("pause")
    eventually(lambda: not route(device), what="the pause")
    device.run("resume")
    eventually(lambda: route(device), what="a session")
    ended = device.log_text().count(" ended: ")
    deadline = time.monotonic() + TRIAL_SECONDS
    while route(device) != "direct" and time.monotonic() < deadline:
        time.sleep(0.2)
    if route(device) == "direct":
        return "direct"
    return "relayed" if device.log_text().count(" ended: ") == ended else "broken"


def measure(build: pathlib.Path, top: pathlib.Path, kind: str, trials: int) -> None:
    network.Machine.program = str(build / "peerfs")
    network.Router.RULES = RULES[kind]
    internet = network.switch()
    north, south, server = (network.Machine(str(top), f"{kind}-{name}")
                            for name in ("north", "south", "server"))
    server.plug(internet, SERVER)
    network.put_at_home(north, network.Router, long_cable(build, internet, 5), 1)
    network.put_at_home(south, network.Router, long_cable(build, internet, 20), 2)
    north.create()
    north.run("peers", "add", SERVER)
    server.run("join", north.invite("--role", "helper"))
    south.join(north.invite())
    routes = [trial(south) for _ in range(trials)]
    for outcome in "direct", "relayed":
        show(f"{kind}-{outcome}", 100 * routes.count(outcome) / trials, "%")
    for device in north, south, server:
        device.close()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=pathlib.Path)
    parser.add_argument("--trials", type=int, default=20)
    options = parser.parse_args()

    def run(top: pathlib.Path) -> None:
        for kind in RULES:
            measure(options.build.resolve(), top, kind, options.trials)

    hosts.enter(run, None)


if __name__ == "__main__":
    main()
