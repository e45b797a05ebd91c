# SPDX-License-Identifier: MIT
"""Real daemons find each other through the DHT, behind each pair of routers."""

import os
import pathlib

import pytest

from devices import FULL, PEERFS, eventually, helper, skip
from internet import Dht, Internet, exchange
from network import Machine
from travel import CONNECTING_PAIRS, Home, member, route, site

PAIRS_IN_CI = [("lax", "lax"), ("carrier", "symmetric")]


@helper
def world(implementations="libtorrent"):
    if not os.path.exists(PEERFS + "-reach"):
        skip("needs peerfs-reach")
    internet = Internet()
    nodes = 48 if FULL else 16
    return internet, Dht(internet, nodes, nodes // 4, implementations.split("+"))


@helper
def leave(home, laptop, destination):
    """Move the laptop, and check that files travel through a tunnel."""
    destination.admit(laptop)
    exchange(laptop, home.nas)
    home.await_route(laptop, "tunnel")


@pytest.mark.slow(20)
@pytest.mark.parametrize("at_home, away", [
    pytest.param(*pair, marks=[] if pair in PAIRS_IN_CI else [pytest.mark.full])
    for pair in CONNECTING_PAIRS])
def laptop_reaches_home(make, at_home, away):
    """Files also travel after a new home address, and the tunnel ends when the laptop returns."""
    internet, dht = world()
    home = Home(make, internet, dht, at_home)
    laptop = home.add_laptop()
    leave(home, laptop, site(internet, away))
    if FULL or away == "lax":
        home.site.renumber()
        exchange(laptop, home.nas)
    home.site.admit(laptop)
    home.await_route(laptop, "direct")


@pytest.mark.full
@pytest.mark.slow(30)
@pytest.mark.parametrize("at_home, away, cause, words", [
    ("symmetric", "symmetric", "both_symmetric", "both networks have a symmetric NAT"),
    ("plain", "noudp", "this_device", "probably blocks UDP"),
])
def impossible_pair_is_explained(make, at_home, away, cause, words):
    """The laptop connects as soon as it moves on to an ordinary network."""
    internet, dht = world()
    home = Home(make, internet, dht, at_home)
    laptop = home.add_laptop()
    site(internet, away).admit(laptop)
    eventually(lambda: member(laptop, home.nas)["search"] == cause, what=cause)
    eventually(lambda: words in laptop.run("status", code=None), what="the cause in the status")
    eventually(lambda: route(laptop, home.nas) is None, what="the end of the session from home")
    leave(home, laptop, site(internet, "plain"))


@pytest.mark.full
@pytest.mark.slow(30)
def mapped_port_at_a_new_address(make):
    """No tunnel is possible, but the NAS's record has its mapped port."""
    internet, dht = world()
    home = Home(make, internet, dht, "symmetric")
    home.site.map_ports("PCP")
    home.nas.run("config", "set", "device.port_mapping", "yes")
    laptop = home.add_laptop()
    eventually(lambda: home.site.address in member(laptop, home.nas)["addresses"],
               what="the mapped address")
    site(internet, "symmetric").admit(laptop)
    exchange(laptop, home.nas)
    home.site.renumber()
    exchange(laptop, home.nas)
    home.await_route(laptop, "direct")


@pytest.mark.full
@pytest.mark.slow(30)
def both_addresses_change_at_once(make):
    internet, dht = world()
    home = Home(make, internet, dht)
    laptop, phone = home.add_laptop(), site(internet, "symmetric")
    leave(home, laptop, site(internet, "plain"))
    home.site.renumber()
    leave(home, laptop, phone)


@pytest.mark.full
@pytest.mark.slow(30)
def two_travellers_meet_at_their_nas(make):
    internet, dht = world()
    home = Home(make, internet, dht)
    laptops = home.add_laptop("first"), home.add_laptop("second")
    for laptop in laptops:
        site(internet, "symmetric").admit(laptop)
    exchange(*laptops, home.nas)
    for laptop in laptops:
        home.await_route(laptop, "tunnel")


@pytest.mark.full
@pytest.mark.slow(30)
def remembered_nodes_replace_dead_first_nodes(make):
    """The nodes come from the disk, because both computers restart.  Half of all nodes are dead."""
    internet, dht = world()
    home = Home(make, internet, dht)
    laptop = home.add_laptop()
    leave(home, laptop, site(internet, "plain"))
    for machine in laptop, home.nas:
        saved, = pathlib.Path(machine.home).rglob("nodes")
        eventually(lambda: saved.stat().st_size > 200, what="the saved nodes")
        machine.unmount()
        machine.stop()
    dht.silence(dht.nodes[:len(dht.nodes) // 4])
    for machine in laptop, home.nas:
        machine.start()
    leave(home, laptop, site(internet, "carrier"))


@pytest.mark.full
@pytest.mark.slow(30)
@pytest.mark.parametrize("implementations", ["bittorrent-dht", "libtorrent+bittorrent-dht"])
@pytest.mark.parametrize("at_home, away", [("lax", "lax"), ("plain", "symmetric")])
def other_implementation_of_the_dht(make, implementations, at_home, away):
    internet, dht = world(implementations)
    home = Home(make, internet, dht, at_home)
    laptop = home.add_laptop()
    leave(home, laptop, site(internet, away))
    home.site.renumber()
    exchange(laptop, home.nas)


@pytest.mark.slow(10)
def two_homes_pair(make):
    """A printed invitation is all that the two have in common."""
    internet, dht = world()
    home = Home(make, internet, dht, "lax")
    guest = site(internet, "carrier").admit(make("guest", Machine))
    dht.opt_in(guest)
    guest.join(home.nas.invite())
    exchange(guest, home.nas)
    home.await_route(guest, "tunnel")
