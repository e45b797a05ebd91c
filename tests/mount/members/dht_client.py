# SPDX-License-Identifier: MIT
# Not in the default check: it needs python3-libtorrent, which only CI installs.
"""The DHT client against other implementations, and the network in which that is tested."""

import subprocess

import pytest

from devices import PATIENCE, helper
from internet import BUILD, Dht, Internet, Site
from network import Machine


@helper
def drive(machine, dht, *arguments):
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


def network_refuses_a_namespace_with_routes(make):
    Site(Internet())
    with pytest.raises(RuntimeError, match="has routes"):
        Internet()
