# SPDX-License-Identifier: MIT
"""A NAS and laptops that have met at home, for the tests and the benchmark of being away."""

from devices import eventually
from internet import Site, exchange
from network import Machine

# The routers at home and away between which a tunnel is possible.  "+6" adds IPv6.
CONNECTING_PAIRS = [
    ("plain", "plain"),
    ("plain", "carrier"),
    ("plain", "symmetric"),
    ("plain", "distant"),
    ("lax", "lax"),
    ("carrier", "plain"),
    ("carrier", "carrier"),
    ("carrier", "symmetric"),
    ("symmetric", "plain"),
    ("symmetric+6", "symmetric+6"),
]


def site(internet, kind, **options):
    return Site(internet, kind.removesuffix("+6"), ipv6=kind.endswith("+6"), **options)


def member(device, other):
    """Return what "peerfs peers" on a device says about another one."""
    return next(peer for peer in device.json("peers")["peers"] if peer["name"] == other.name)


def route(device, other):
    """Return "direct", "tunnel" or "relayed", or None if the two are not connected."""
    peer = member(device, other)
    return peer["route"] if peer["connected"] else None


class Home:
    """A home whose computers have all turned the DHT on.  The NAS keeps the folder."""

    def __init__(self, make, internet, dht, kind="plain"):
        self.make, self.dht = make, dht
        self.site = site(internet, kind)
        self.nas = self.add_computer("nas")
        self.nas.run("create", self.nas.folder_name, self.nas.dir, "--keep")

    def add_computer(self, name):
        machine = self.site.admit(self.make(f"{name}{self.site.number}", Machine))
        self.dht.opt_in(machine)
        return machine

    def add_laptop(self, name="laptop"):
        laptop = self.add_computer(name)
        laptop.join(self.nas.invite())
        laptop.await_keeper()
        exchange(laptop, self.nas)
        return laptop

    def await_route(self, laptop, expected):
        eventually(lambda: route(laptop, self.nas) == route(self.nas, laptop) == expected,
                   what=f"the route {expected}")
