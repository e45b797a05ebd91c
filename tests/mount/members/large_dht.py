# SPDX-License-Identifier: MIT
"""peerfs-reach finds its peer among millions of DHT nodes, most of which are dead or faulty."""

import pytest

from devices import eventually, helper
from internet import Internet, LargeDht
from reach_client import MOVED
from reach_pairs import Callers, Pair
from released import Released


@helper
def is_connected(pair):
    """Call again after a failed call.  On an overloaded machine, all nodes can seem dead."""
    if pair.laptop.states.get(1) in ("no DHT", "no record", "no answer"):
        pair.nas.send(MOVED)
        del pair.laptop.states[1]  # so that each failure counts once
        pair.laptop.send(MOVED)
    return pair.is_connected()


@helper
def connect(pairs):
    for pair in pairs:
        pair.wait_at_home()
    eventually(lambda: all(pair.nas.own.get("nat") == "stable" for pair in pairs))
    for pair in pairs:
        pair.call()
    eventually(lambda: all([is_connected(pair) for pair in pairs]))
    for pair in pairs:
        ours = pair.laptop.open(1)
        ours.sendall(b"hello")
        assert pair.nas.incoming.get().recv(100) == b"hello"


@pytest.mark.slow(30)
def pairs_connect_and_overload_no_node(make):
    internet = Internet()
    dht = LargeDht(internet, invented_id=0.05)
    home, away = Callers(internet, dht), Callers(internet, dht)
    connect([Pair(home, away, nas_leads) for nas_leads in (True, False, True)])
    dht.check_load()


@pytest.mark.slow(15)
def the_previous_release_connects(make):
    internet = Internet()
    dht = LargeDht(internet, dead=0, no_bep44=0, selective=0, wrong_address=0, loss=0)
    old, new = Callers(internet, dht, Released.build), Callers(internet, dht)
    connect([Pair(*sites, nas_leads)
             for sites in ((old, new), (new, old)) for nas_leads in (True, False)])
