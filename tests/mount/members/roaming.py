# SPDX-License-Identifier: MIT
"""Devices reconnect when their network changes.

A broken session used to be noticed after 30 to 45 seconds.  A read fails after 20, so a read that
completes shows that the session was replaced.  A keepalive repairs some paths after 15.
"""

import concurrent.futures
import os
import shutil

import pytest
from devices import eventually, helper, read, skip, write
from network import Machine, Router, switch

pytestmark = pytest.mark.devices
BEFORE_KEEPALIVE = 10  # seconds


@helper
def laptop_at_home(make, size):
    """Return a public server with a file, and a laptop behind a router that lacks the contents."""
    if not shutil.which("nft") or not shutil.which("tc"):
        skip("needs nft and tc")
    server, laptop = make("server", Machine), make("laptop", Machine)
    router = Router("192.168.1.1")
    router.wan = switch()
    server.plug(router.wan, "198.51.100.1")
    router.plug(router.wan, "198.51.100.2")
    go_home(laptop, router, "192.168.1.2")
    server.create()
    write(server.path("file"), os.urandom(size))
    laptop.join(server.invite())
    eventually(lambda: os.path.getsize(laptop.path("file")) == size, what="the file")
    eventually(lambda: laptop.connected() == 1, what="the session")
    return server, laptop, router


def go_home(laptop, router, address):
    laptop.plug(router.lan, address)
    laptop.ip("route add default via 192.168.1.1")


def read_across(server, laptop, repair):
    """Start a read on a broken network, and repair the network while the read waits."""
    with concurrent.futures.ThreadPoolExecutor() as pool:
        contents = pool.submit(read, laptop.path("file"))
        eventually(lambda: laptop.status()["reads_waiting"], what="the waiting read")
        repair()
        assert contents.result() == read(server.path("file"))


def address_changes(make):
    server, laptop, router = laptop_at_home(make, 500_000)
    laptop.unplug()
    read_across(server, laptop, lambda: go_home(laptop, router, "192.168.1.3"))
    laptop.unplug()
    go_home(laptop, router, "192.168.1.4")
    write(server.path("news"), b"")  # the laptop has nothing to send
    eventually(lambda: os.path.exists(laptop.path("news")), BEFORE_KEEPALIVE, "the new file")


@pytest.mark.slow(1)
def session_ends_with_its_address(make):
    """Nothing can replace the session.  Other interfaces do not end it."""
    _, laptop, router = laptop_at_home(make, 500_000)
    ended = read(laptop.log).count(b" ended: ")
    laptop.ip("link add docker0 up type bridge")
    laptop.ip("addr add 172.17.0.1/16 dev docker0")
    laptop.ip("route add default via 172.17.0.2 metric 100")
    laptop.ip("link del docker0")
    assert len(read(laptop.path("file"))) == 500_000
    assert read(laptop.log).count(b" ended: ") == ended
    laptop.plug(switch(), "192.168.2.2")
    laptop.ip("route add default via 192.168.2.1")
    eventually(lambda: laptop.connected() == 0, 35, "the end of the session")


def router_gets_another_address(make):
    """Nothing changes on the laptop, so only the read can reveal the broken path.

    The server has a firewall, so it does not reset the old connection.
    """
    server, laptop, router = laptop_at_home(make, 500_000)
    server.call("nft", "table ip firewall { chain out { type filter hook output priority filter;"
                "tcp flags & rst == rst drop; }; }")
    router.unplug()
    read_across(server, laptop, lambda: router.plug(router.wan, "198.51.100.3"))


def throttle(server, rate, queue_bytes):
    server.call("tc", "qdisc", "add", "dev", "eth0", "root", "tbf", "rate", rate, "burst", "4k",
                "limit", str(queue_bytes))


def received(machine):
    lines = read(f"/proc/{machine.holder.pid}/net/dev").decode().splitlines()
    return next(int(line.split()[1]) for line in lines if "eth0:" in line)


def router_restarts(make):
    """The router keeps its address but forgets all connections, after the last request."""
    size = 1_000_000
    server, laptop, router = laptop_at_home(make, size)
    throttle(server, "4mbit", 100_000)

    def restart():
        eventually(lambda: received(laptop) > 600_000, what="the download", pause=0.02)
        router.unplug()
        server.call("tc", "qdisc", "del", "dev", "eth0", "root")
        router.plug(router.wan, "198.51.100.2")
        eventually(lambda: received(laptop) > size, BEFORE_KEEPALIVE, "the rest of the file")

    read_across(server, laptop, restart)


@pytest.mark.slow(8)
def saturated_link_keeps_its_session(make):
    """The server's uplink queues for seconds, and the laptop's network changes harmlessly."""
    server, laptop, _ = laptop_at_home(make, 150_000)
    ended = read(laptop.log).count(b" ended: ")
    throttle(server, "200kbit", 100_000)

    def add_address():
        eventually(lambda: received(laptop) > 40_000, what="the download")
        laptop.ip("addr add 192.168.1.9/24 dev eth0")

    read_across(server, laptop, add_address)
    assert read(laptop.log).count(b" ended: ") == ended
