# SPDX-License-Identifier: MIT
"""peerfs-reach without a daemon: silence, confinement, crashes, first nodes and its self-test."""

import os
import signal
import subprocess
import tempfile

import pytest

import fatal_signals
from devices import PEERFS, eventually, helper, read, skip
from internet import NODE_PORT, Dht, Internet, Meter, Site
from network import Host
from reach_client import FORGET, MOVED, TEST, ReachClient
from s3_calls import processes

PROGRAM = os.path.join(os.path.dirname(PEERFS), "peerfs-reach")
SECRET = os.urandom(32)


class Computer(Host):
    """A computer that runs only peerfs-reach."""

    def __init__(self, site):
        if not os.access(PROGRAM, os.X_OK):
            skip("peerfs was built without ngtcp2")
        super().__init__()
        if site:
            site.admit(self)
        self.directory = tempfile.mkdtemp() + "/reach"
        fatal_signals.watched_logs.append(self.directory + "/log")
        subprocess.run(self.command(PROGRAM, self.directory), check=True)

    def connect(self, nodes):
        client = ReachClient(self.directory, ",".join(f"{node}:{NODE_PORT}" for node in nodes))
        eventually(lambda: client.own)
        return client

    def worker(self):
        supervisor = processes(self.directory)[0]
        return int(read(f"/proc/{supervisor}/task/{supervisor}/children"))


@helper
def self_test(client):
    """Return the last step, and whether it has failed."""
    client.send(TEST, 1)
    eventually(lambda: client.own["test"][0] == "passed" or client.own["test"][1])
    return client.own["test"]


@helper
def connect_pair(first, second):
    first.find(1, SECRET, is_leader=True)
    second.find(1, SECRET, is_leader=False)
    eventually(lambda: first.states.get(1) == second.states.get(1) == "connected")
    ours = first.open(1)
    ours.sendall(b"hello")
    theirs = second.incoming.get()
    assert theirs.recv(100) == b"hello"
    return ours, theirs


@pytest.mark.slow(15)
@pytest.mark.crashes
def the_worker_is_confined_and_comes_back(make):
    internet = Internet()
    dht = Dht(internet, dead=0)
    home, away = (Computer(Site(internet, kind)) for kind in ("lax", "carrier"))
    meter = Meter(home)
    first, second = home.connect(dht.first_nodes), away.connect(dht.first_nodes)
    first.send(MOVED)
    assert self_test(second) == ("passed", False)
    assert first.own["dht"] == "idle" and meter.bytes() == 0

    ours, theirs = connect_pair(first, second)
    worker = home.worker()
    assert b"NoNewPrivs:\t1\nSeccomp:\t2\n" in read(f"/proc/{worker}/status")
    files = {os.readlink(fd) for fd in os.scandir(f"/proc/{worker}/fd")}
    assert {name for name in files if not name.startswith("socket:")} == {
        "/dev/null", home.directory + "/log", home.directory + "/nodes"}

    # The next worker has only the remembered nodes.
    eventually(lambda: read(home.directory + "/nodes"))
    dht.silence(dht.first_nodes)
    os.kill(worker, signal.SIGSEGV)
    assert ours.recv(1) == b""
    assert b"peerfs-reach: fatal signal SIGSEGV" in read(home.directory + "/log")
    first = home.connect(dht.first_nodes)
    second.send(MOVED)
    assert theirs.recv(1) == b""
    ours, theirs = connect_pair(first, second)

    first.send(FORGET, 1)
    ours.close()
    assert theirs.recv(1) == b""
    theirs.close()
    eventually(lambda: second.states[1] != "connected")

    # Other first nodes replace the remembered ones too.
    first.close()
    first = home.connect([dht.first_nodes[0]])
    first.find(1, SECRET, is_leader=True)
    eventually(lambda: (first.own["dht"], first.states.get(1)) == ("UDP blocked", "no DHT"))


@pytest.mark.slow(10)
def a_silent_tunnel_stays_until_it_is_replaced(make):
    internet = Internet()
    dht = Dht(internet, dead=0)
    train = Site(internet)
    house = Site(internet)
    home, away = Computer(house), Computer(train)
    first, second = home.connect(dht.first_nodes), away.connect(dht.first_nodes)
    ours, theirs = connect_pair(first, second)
    train.call("nft", """table inet gap {
        chain cut { type filter hook forward priority -10; policy drop; }
    }""")
    ours.sendall(b"there")
    theirs.sendall(b"back")
    eventually(lambda: "connected" not in (first.states[1], second.states[1]))
    train.call("nft", "delete table inet gap")
    assert (theirs.recv(100), ours.recv(100)) == (b"there", b"back")
    eventually(lambda: first.states[1] == second.states[1] == "connected")

    train.renumber()
    ours.sendall(b"lost")
    assert theirs.recv(1) == b""
    connect_pair(first, second)


def each_obstacle_has_its_name(make):
    """Only the lack of a route ends a search early."""
    internet = Internet()
    for site, node, expected in ((None, "11.1.1.1", "no network"),
                                 (Site(internet), "no..name", "no names"),
                                 (Site(internet, "noudp"), "11.1.1.1", "UDP blocked")):
        computer = Computer(site)
        client = computer.connect([node])
        client.find(1, SECRET, is_leader=True)
        state = "searching" if site else "no DHT"
        eventually(lambda: (client.own["dht"], client.states.get(1)) == (expected, state))
