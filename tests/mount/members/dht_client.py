# SPDX-License-Identifier: MIT
"""The DHT client against other implementations, and the network in which that is tested."""

import socket
import subprocess

import pytest

from devices import PATIENCE, eventually, helper, skip
from internet import BUILD, Dht, Internet, Site
from network import Host, Machine
from routers import socket_on


@helper
def drive(machine, dht, *arguments):
    if not (BUILD / "peerfs-reach").exists():
        skip("peerfs was built without GnuTLS")
    command = machine.command(BUILD / "tests/mount/dht_driver", dht.first_nodes[0], *arguments)
    return subprocess.check_output(command, text=True, timeout=PATIENCE).split()


@pytest.mark.slow(5)
@pytest.mark.parametrize("implementations", [
    "libtorrent",
    pytest.param("bittorrent-dht", marks=pytest.mark.full),
    pytest.param("libtorrent+bittorrent-dht", marks=pytest.mark.full),
])
def values_travel_through_real_nodes(make, implementations):
    """Each write is a new process, so it must outrank the value that the nodes have."""
    internet = Internet()
    dht = Dht(internet, implementations=implementations.split("+"))
    home, phone = Site(internet, "carrier"), Site(internet, "symmetric")
    writer, reader = home.admit(make("writer", Machine)), phone.admit(make("reader", Machine))
    for value in "first", "second":
        assert drive(writer, dht, "write", value) == [home.address, "cone"]
        assert drive(reader, dht, "watch", value) == [phone.address, "symmetric"]
        home.renumber()


def small_ttl_opens_only_the_own_router(make):
    internet = Internet()
    near, far = Site(internet, "lax"), Site(internet, "lax")
    host = near.admit(Host())
    with socket_on(host, socket.SOCK_DGRAM) as sender:
        for ttl in 5, 64:
            sender.setsockopt(socket.SOL_IP, socket.IP_TTL, ttl)
            sender.sendto(b"probe", (far.address, 5000 + ttl))
    eventually(lambda: b"dport=5064" in far.call("cat", "/proc/net/nf_conntrack"))
    assert b"dport=5005" in near.call("cat", "/proc/net/nf_conntrack")
    assert b"dport=5005" not in far.call("cat", "/proc/net/nf_conntrack")


def network_refuses_a_namespace_with_routes(make):
    Site(Internet())
    with pytest.raises(RuntimeError, match="has routes"):
        Internet()
