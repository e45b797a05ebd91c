# SPDX-License-Identifier: MIT
"""The computers of an office read the file of a distant author."""


import concurrent.futures
import os
import shutil
import signal

import pytest
from devices import eventually, freeze, read, skip, write
from network import Host, Machine, switch

SIZE = 6 << 20


class Office:
    """Two subnets with public addresses, and a router between them."""

    def __init__(self, make, kinds):
        if not shutil.which("ip"):
            skip("iproute2 is not installed")
        self.switch, self.router = switch(), Host()
        self.router.plug(self.switch, "198.51.100.1")
        self.router.ip("addr add 203.0.113.1/24 dev eth0")
        self.router.call("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_forward")
        self.author = self.plug(make("author", Machine), "198.51.100", 2)
        self.author.create()
        self.computers = [self.plug(make(f"desk{k}", kind), "203.0.113", 2 + k)
                          for k, kind in enumerate(kinds)]
        for computer in self.computers:
            computer.join(self.author.invite())
        eventually(lambda: all(each.connected() == len(kinds) for each in self.computers),
                   what="all sessions", pause=0.5)
        self.author.run("limit", "--up", "2M")
        self.contents = os.urandom(SIZE)
        write(self.author.path("film"), self.contents)
        eventually(lambda: all(os.path.getsize(each.path("film")) == SIZE
                               for each in self.computers), what="the file")

    def plug(self, machine, subnet, number):
        machine.plug(self.switch, f"{subnet}.{number}")
        machine.ip(f"route add default via {subnet}.1")
        return machine

    def read_at_once(self, readers):
        """Return the number of copies that the author has sent."""
        with concurrent.futures.ThreadPoolExecutor(len(readers)) as pool:
            for contents in pool.map(read, [each.path("film") for each in readers]):
                assert contents == self.contents
        peers = self.author.json("peers")["peers"]
        return sum(peer["served_bytes"] for peer in peers if not peer["self"]) / SIZE


@pytest.mark.full
def readers_share_one_download(make):
    """A computer that stalls fetches some blocks again, so the limit is generous."""
    office = Office(make, [Machine] * 5)
    copies = office.read_at_once(office.computers)
    print(f"{copies:.2f} copies")
    assert 1 <= copies < 2.5


@pytest.mark.slow(10)
def a_sleeping_computer_fails_no_read(make):
    office = Office(make, [Machine] * 4)
    sleeper = office.computers[0].pid()
    freeze(sleeper)
    try:
        office.read_at_once(office.computers[1:])
    finally:
        os.kill(sleeper, signal.SIGCONT)
