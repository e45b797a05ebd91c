# SPDX-License-Identifier: MIT
"""A closed internet with routers of several kinds, and a BitTorrent DHT of its own.

The caller's network namespace becomes the backbone, so it must be empty.  Sites are 11.0.N.2 and
DHT nodes 11.1.N.1, because miniupnpd refuses the ranges that are reserved for documentation.
A LargeDht has a whole network, from 21.0.0.0/8 on.

    internet = Internet()
    dht = Dht(internet)
    home, phone = Site(internet, "plain"), Site(internet, "symmetric")
    nas, laptop = (home.admit(make(name, Machine)) for name in ("nas", "laptop"))
    dht.opt_in(nas, laptop)
    ...
    phone.admit(laptop)
    home.renumber()
    exchange(laptop, nas)
"""

import itertools
import json
import os
import pathlib
import shutil
import subprocess
import sys

from devices import PATIENCE, PEERFS, eventually, read, skip, write
from network import Host, Router, has_six, ip, switch
from routers import Gateway, need_tools

HERE = pathlib.Path(__file__).parent
BUILD = pathlib.Path(PEERFS).parent
SYSTEM_PYTHON = "/usr/bin/python3"
BITTORRENT_DHT = pathlib.Path(os.environ.get("PEERFS_BITTORRENT_DHT", BUILD / "bittorrent-dht"))
PEERFS_PORT = 27182
NODE_PORT = 6881
BANNING_QUERIES = 50  # libtorrent bans an address that sends so many within ten seconds
HOPS = 8  # between two sites: a packet with a smaller TTL leaves its router, but arrives nowhere

MASQUERADE = "masquerade"
RANDOM_PORTS = "masquerade fully-random"
DROP_STRANGERS = "iifname eth0 ct state new drop"
# How each kind of router translates, what it drops when forwarding, and what it drops for itself.
KINDS = {
    # It keeps the source port, as most home routers do.
    "plain": (MASQUERADE, "", DROP_STRANGERS),
    # It answers strangers itself, so a packet that arrives early takes the port away.
    "lax": (MASQUERADE, "", ""),
    # It changes the port, but equally for all destinations (RFC 4787).
    "carrier": ("meta l4proto { tcp, udp } masquerade to : th sport ^ 0x1555", "", DROP_STRANGERS),
    # It picks a random port for each destination.
    "symmetric": (RANDOM_PORTS, "", DROP_STRANGERS),
    # It is also so far from its computers that a packet with a small TTL does not open it.
    "distant": (RANDOM_PORTS, f"ip ttl < {HOPS} drop", DROP_STRANGERS),
    "noudp": (MASQUERADE, "meta l4proto udp drop", DROP_STRANGERS),
}
SITE_RULES = """flush ruleset
table inet filter {
    chain miniupnpd { }
    chain prerouting_miniupnpd { }
    chain postrouting_miniupnpd { }
    chain before { type nat hook prerouting priority -100; jump prerouting_miniupnpd; }
    chain after { type nat hook postrouting priority 100; meta nfproto ipv4 oifname eth0 %s; }
    chain forward { type filter hook forward priority 0; %s
                    jump miniupnpd; ct status dnat accept
                    iifname eth0 ct state { new, invalid } drop; }
    chain input { type filter hook input priority 0; meta l4proto ipv6-icmp accept; %s
    }
}"""

serial = itertools.count(1)


def batch(lines, *before):
    """Run several commands of ip(8) in one process."""
    subprocess.run([*before, "ip", "-batch", "-"], input="\n".join(lines) + "\n", text=True,
                   check=True)


def routes():
    """Return the routes of this namespace, except those of the loopback interface."""
    listed = json.loads(subprocess.check_output(["ip", "-json", "route", "show", "table", "all"]))
    return [route for route in listed if route.get("dev") != "lo"]


class Internet:
    """The backbone."""

    def __init__(self):
        if routes():
            raise RuntimeError("cannot build the test network: this namespace has routes, which "
                               "may lead outside. Run it in a new one, as bench/isolated does.")
        if not shutil.which("nft"):
            skip("needs nft")
        self.numbers, self.dht_numbers = itertools.count(1), itertools.count(1)
        write("/proc/sys/net/ipv4/ip_forward", b"1")
        if has_six():
            write("/proc/sys/net/ipv6/conf/all/forwarding", b"1")
        # With br_netfilter, this hook also sees the packets on the sites' switches.
        subprocess.check_call(["nft", f"""table inet backbone {{
            chain hops {{ type filter hook forward priority 0; iifname "switch*" accept
                          ip ttl < {HOPS} drop; ip6 hoplimit < {HOPS} drop; }}
        }}"""])


class Line:
    """A slow line.  Rate and loss apply to each direction.  It needs bench/network/delay."""

    def __init__(self, mbit, round_trip_ms, loss_percent=0, program=BUILD / "bench/network/delay"):
        self.mbit, self.round_trip_ms = mbit, round_trip_ms
        self.command = [program, str(round_trip_ms * 500), str(round(loss_percent * 100))]

    def extend(self, cable):
        """Put the line at the end of a cable, and return the name of the new end."""
        near, far, joint = f"near-{cable}", f"far-{cable}", switch()
        self.process = subprocess.Popen([self.command[0], near, far, *self.command[1:]],
                                        stdout=subprocess.PIPE)
        assert self.process.stdout.readline() == b"ready\n"
        batch(f"link set {end} master {joint} up" for end in (near, cable))
        for end in near, far:  # with a queue of one round trip, as in a typical modem
            subprocess.check_call(["tc", "qdisc", "add", "dev", end, "root", "tbf", "burst", "32k",
                                   "rate", f"{self.mbit}mbit", "latency",
                                   f"{self.round_trip_ms}ms"])
        return far


class Site(Gateway):
    """A network behind a router of one of the KINDS, which lets in only replies.

    The router forgets a UDP flow after 30 seconds.  With ipv6, the computers also get public IPv6
    addresses, behind a firewall.
    """

    def __init__(self, internet, kind="plain", ipv6=False, line=None):
        if ipv6 and not has_six():
            skip("needs IPv6")
        self.number = n = next(internet.numbers)
        self.prefix, self.prefix6 = f"192.168.{n}.", ipv6 and f"2001:db8:{n}::"
        self.hosts, self.outside_hosts = itertools.count(10), itertools.count(2)
        self.RULES, self.process = SITE_RULES % KINDS[kind], None
        Router.__init__(self, self.prefix + "1")
        self.uplink = line.extend(self.cable) if line else self.cable
        batch([f"link set {self.uplink} up", f"addr add 11.0.{n}.1/24 dev {self.uplink}"])
        self.call("sh", "-c", "echo 30 >/proc/sys/net/netfilter/nf_conntrack_udp_timeout_stream")
        self.renumber()
        if ipv6:
            self.route_ipv6()

    def route_ipv6(self):
        batch([f"addr add fe80::1/64 dev {self.uplink} nodad",
               f"route add {self.prefix6}/48 via fe80::2 dev {self.uplink}"])
        self.call("sh", "-c", "echo 1 >/proc/sys/net/ipv6/conf/all/forwarding")
        batch(["addr add fe80::2/64 dev eth0 nodad", "route add default via fe80::1 dev eth0",
               "addr add fe80::1/64 dev lan nodad", f"addr add {self.prefix6}1/64 dev lan nodad"],
              *self.command())

    def renumber(self):
        """Give the router a new outside address.  Its computers are not told."""
        self.address = f"11.0.{self.number}.{next(self.outside_hosts)}"
        batch(["link set eth0 up", "addr flush dev eth0 to 11.0.0.0/8",
               f"addr add {self.address}/24 dev eth0",
               f"route add default via 11.0.{self.number}.1"], *self.command())
        ip(f"neigh flush dev {self.uplink}")

    def admit(self, machine, number=None):
        """Move a computer to this network, and return it."""
        number = number or next(self.hosts)
        machine.unplug()
        machine.address = f"{self.prefix}{number}"
        super().admit(machine, number)
        if self.prefix6:
            batch([f"addr add {self.prefix6}{number}/64 dev eth0 nodad",
                   f"route add default via {self.prefix6}1"], *machine.command())
        return machine

    def map_ports(self, protocol="UPnP"):
        """Let the computers ask the router for a port."""
        need_tools()
        self.boot(protocol)

    def forward_port(self, machine):
        """Forward the daemon's TCP port, as a user would by hand."""
        self.call("nft", f"add rule inet filter before iifname eth0 tcp dport {PEERFS_PORT} "
                         f"dnat ip to {machine.address}")


class Meter:
    """Counts the bytes, with IP headers, that a computer sends and receives, except broadcasts."""

    def __init__(self, machine):
        self.machine = machine
        machine.call("nft", """table ip usage {
            counter total { }
            chain in { type filter hook input priority 0
                       iifname eth0 meta pkttype host counter name total; }
            chain out { type filter hook output priority 0
                        oifname eth0 fib daddr type unicast counter name total; }
        }""")

    def bytes(self):
        listed = json.loads(self.machine.call("nft", "--json", "list counter ip usage total"))
        return listed["nftables"][-1]["counter"]["bytes"]


def node_command(implementation):
    """Return the command that runs nodes of an implementation, or skip the case."""
    if implementation == "libtorrent":
        if not list(pathlib.Path("/usr/lib/python3/dist-packages").glob("libtorrent*")):
            skip("needs python3-libtorrent")
        return [SYSTEM_PYTHON, "-B", HERE / "dht_nodes.py"]
    assert implementation == "bittorrent-dht"
    if not shutil.which("node") or not (BITTORRENT_DHT / "node_modules").exists():
        skip("needs Node.js and scripts/fetch-bittorrent-dht")
    return ["node", HERE / "dht_nodes.mjs", BITTORRENT_DHT]


class DhtHost(Host):
    """A host with all nodes of a DHT.  first_nodes has the addresses to start from."""

    def first_nodes_setting(self):
        return ",".join(f"{node}:{NODE_PORT}" for node in self.first_nodes)

    def opt_in(self, *machines):
        """Let computers use this DHT."""
        for machine in machines:
            machine.run("config", "set", "device.dht_nodes", self.first_nodes_setting())
            machine.run("config", "set", "device.dht", "yes")


class Dht(DhtHost):
    """Unmodified DHT nodes, of which the last ones die once the others know them.

    The implementations, "libtorrent" and "bittorrent-dht", share the nodes equally.
    """

    def __init__(self, internet, nodes=16, dead=4, implementations=("libtorrent",)):
        assert isinstance(internet, Internet)
        commands = [node_command(name) for name in implementations]
        super().__init__()
        self.nodes = [f"11.1.{n}.1" for n in range(1, nodes + 1)]
        self.first_nodes = self.nodes[:2]
        batch([f"link set {self.cable} up", f"addr add 11.2.0.1/24 dev {self.cable}",
               "route add 11.1.0.0/16 via 11.2.0.2"])
        # libtorrent uses a socket only for the network of its address, hence the wide mask.
        batch(["link set eth0 up", "addr add 11.2.0.2/24 dev eth0",
               "route add default via 11.2.0.1",
               *(f"addr add {node}/8 dev eth0 noprefixroute" for node in self.nodes)],
              *self.command())
        self.call("nft", """table ip churn {
            set dead { type ipv4_addr; }
            chain in { type filter hook input priority 0; ip daddr @dead drop; }
            chain out { type filter hook output priority 0; ip saddr @dead drop; }
        }""")
        self.processes = [
            subprocess.Popen(self.command(*command, str(NODE_PORT), ",".join(self.nodes),
                                          ",".join(self.nodes[k::len(commands)])),
                             stdin=subprocess.PIPE, stdout=subprocess.PIPE)
            for k, command in enumerate(commands)]
        for process in self.processes:
            assert process.stdout.readline() == b"ready\n", "the DHT nodes did not start"
        self.silence(self.nodes[nodes - dead:])

    def silence(self, nodes):
        """Make nodes die without notice."""
        if nodes:
            self.call("nft", f"add element ip churn dead {{ {', '.join(nodes)} }}")


class LargeDht(DhtHost):
    """Four million simulated nodes with delays and faults; see Settings in large_dht_nodes.py.

    One of the two first nodes is dead.
    """

    def __init__(self, internet, **settings):
        super().__init__()
        n = next(internet.dht_numbers)
        octet = 20 + n
        self.first_nodes = [f"{octet}.0.0.2", f"{octet}.0.0.3"]
        batch([f"link set {self.cable} up", f"addr add 11.3.{n}.1/24 dev {self.cable}",
               f"route add {octet}.0.0.0/8 via 11.3.{n}.2"])
        batch(["link set eth0 up", f"addr add 11.3.{n}.2/24 dev eth0",
               f"route add default via 11.3.{n}.1", f"route add local {octet}.0.0.0/8 dev lo"],
              *self.command())
        self.process = subprocess.Popen(
            self.command(sys.executable, "-B", HERE / "large_dht_nodes.py", str(octet),
                         json.dumps(settings)),
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)
        assert self.process.stdout.readline() == b"ready\n", "the DHT nodes did not start"

    def check_load(self):
        """Return the most queries that a node has had from one address within ten seconds."""
        self.process.stdin.write(b"\n")
        highest = int(self.process.stdout.readline())
        assert 0 < highest < BANNING_QUERIES, f"a node had {highest} queries within ten seconds"
        return highest


def exchange(*machines, seconds=PATIENCE):
    """Write a file on each computer, and wait until all can read all.

    The files are too large to travel inside their records.
    """
    number = next(serial)
    files = {f"note-{number}-{machine.name}": os.urandom(4096) for machine in machines}
    for machine, name in zip(machines, files):
        write(machine.path(name), files[name])
    eventually(lambda: all(read(machine.path(name)) == contents
                           for machine in machines for name, contents in files.items()),
               seconds, what="files to travel")
