# SPDX-License-Identifier: MIT
"""Play four million DHT nodes in one process.  LargeDht of internet.py starts this program.

    large_dht_nodes.py FIRST_OCTET SETTINGS_AS_JSON

The nodes fill the network FIRST_OCTET.0.0.0/8, which must be local.  A node is a number of 22 bits,
with which its id begins.  Its address, routing table, delay and faults follow from that number and
the seed, so only stored items need memory.  The bootstrap node FIRST_OCTET.0.0.2 names random
nodes, and stores nothing.  Signatures are not checked.

The program prints "ready".  It answers each line of its input with the largest number of queries
that any node has had from one address within ten seconds, and exits at the end of its input.
"""

import collections
import dataclasses
import hashlib
import heapq
import json
import os
import random
import select
import socket
import statistics
import struct
import sys
import time

PORT = 6881
BITS = 22
NODES = 1 << BITS
BUCKET = 8
NEIGHBOUR_BITS = 5  # A node knows most of the nodes that differ from it only in that many bits.
SCATTER = 0x2F6B35  # Any odd factor permutes the numbers, so that neighbours are in other networks.
BOOTSTRAP_HOST = 2
TOKEN_SECONDS = 300
WINDOW_SECONDS = 10
IP_PKTINFO = 8


@dataclasses.dataclass
class Settings:
    """The shares are guesses.  Nobody has measured them in the real DHT for this project."""

    seed: int = 1
    dead: float = 0.5  # of all nodes; the next four are shares of the living ones
    no_bep44: float = 0.3  # half of them ignore "get", and half take it for "find_node"
    selective: float = 0.1  # answer only half of all callers
    wrong_address: float = 0.02
    invented_id: float = 0  # claim an id next to each target, and store nothing
    known_neighbours: float = 0.8
    loss: float = 0.05
    round_trip: float = 0.17  # the median in seconds; a tenth of the nodes need 2.8 times as long


def bdecode(data):
    stack, at = [[]], 0
    while at < len(data):
        letter = data[at:at + 1]
        if letter in b"dl":
            stack.append([letter])
            at += 1
        elif letter == b"e":
            kind, *parts = stack.pop()
            stack[-1].append(parts if kind == b"l" else dict(zip(parts[::2], parts[1::2])))
            at += 1
        elif letter == b"i":
            digits = data[at + 1:].partition(b"e")[0]
            stack[-1].append(int(digits))
            at += len(digits) + 2
        else:
            digits, _, rest = data[at:].partition(b":")
            stack[-1].append(rest[:int(digits)])
            at += len(digits) + 1 + int(digits)
    return stack[0][0]


def bencode(value):
    if isinstance(value, bytes):
        return b"%d:" % len(value) + value
    if isinstance(value, int):
        return b"i%de" % value
    if isinstance(value, list):
        return b"l%se" % b"".join(bencode(part) for part in value)
    return b"d%se" % b"".join(bencode(part) for pair in sorted(value.items()) for part in pair)


def compact(host, port):
    return socket.inet_aton(host) + port.to_bytes(2, "big")


class Refused(Exception):
    """A node answers with an error of that number."""


class Nodes:
    def __init__(self, octet, settings):
        self.octet, self.settings = octet, settings
        self.random = random.Random(settings.seed)
        self.items = {}

    def digest(self, *words):
        return hashlib.blake2b(repr((self.settings.seed, words)).encode()).digest()

    def fraction(self, *words):
        """Return a number between 0 and 1 that depends only on the words and the seed."""
        return (int.from_bytes(self.digest(*words)[:4], "big") + 0.5) / 2 ** 32

    def id_of(self, node):
        tail = int.from_bytes(self.digest("id", node)[:20], "big") >> BITS
        return (node << 160 - BITS | tail).to_bytes(20, "big")

    def address_of(self, node):
        return struct.pack(">IH", self.octet << 24 | node * SCATTER % NODES << 2 | 1, PORT)

    def node_at(self, host):
        return (host >> 2) * pow(SCATTER, -1, NODES) % NODES

    def describe(self, nodes):
        return b"".join(self.id_of(node) + self.address_of(node) for node in nodes)

    def fault_of(self, node):
        """Return the name of a share in Settings, or None."""
        if self.fraction("dead", node) < self.settings.dead:
            return "dead"
        position, end = self.fraction("fault", node), 0
        for fault in "no_bep44", "selective", "wrong_address", "invented_id":
            end += getattr(self.settings, fault)
            if position < end:
                return fault
        return None

    def delay_of(self, host):
        slowness = statistics.NormalDist(sigma=0.8).inv_cdf(self.fraction("delay", host))
        return self.settings.round_trip * self.random.lognormvariate(slowness, 0.2)

    def closest_known(self, node, target):
        """Return the nodes that one node names for a target, dead or alive."""
        goal = int.from_bytes(target, "big") >> 160 - BITS
        distance_bits = (node ^ goal).bit_length()
        if distance_bits <= NEIGHBOUR_BITS:
            known = {node ^ k for k in range(1, 1 << NEIGHBOUR_BITS)
                     if self.fraction("knows", node, k) < self.settings.known_neighbours}
        else:  # one bucket, drawn from the half in which the target is
            half = 1 << distance_bits - 1
            draws = struct.unpack_from(f">{BUCKET}I", self.digest("bucket", node, half))
            known = {goal - goal % half + draw % half for draw in draws}
        return sorted(known, key=goal.__xor__)[:BUCKET]

    def token(self, node, caller, age=0):
        return self.digest("token", node, caller, time.monotonic() // TOKEN_SECONDS - age)[:4]

    def put(self, node, caller, arguments):
        if arguments[b"token"] not in (self.token(node, caller), self.token(node, caller, 1)):
            raise Refused(203)
        place = node, hashlib.sha1(arguments[b"k"]).digest()
        if place in self.items and self.items[place][b"seq"] > arguments[b"seq"]:
            raise Refused(302)
        self.items[place] = {key: arguments[key] for key in (b"k", b"seq", b"sig", b"v")}

    def get(self, node, arguments):
        item = self.items.get((node, arguments[b"target"]), {})
        if item and item[b"seq"] <= arguments.get(b"seq", -1):
            return {b"seq": item[b"seq"]}
        return item

    def results(self, node, fault, caller, method, arguments):
        results = {b"id": self.id_of(node)}
        target = arguments.get(b"target") or arguments.get(b"info_hash")
        if target:
            results[b"nodes"] = self.describe(self.closest_known(node, target))
        if target and fault == "invented_id":
            results[b"id"] = target[:16] + results[b"id"][16:]
        if method == b"get_peers":
            results[b"token"] = self.token(node, caller)
        if fault == "no_bep44":
            return results
        if method == b"get":
            results.update({b"token": self.token(node, caller), **self.get(node, arguments)})
        if method == b"put" and fault != "invented_id":
            self.put(node, caller, arguments)
        return results

    def answer_as_node(self, node, sender, query):
        fault, method = self.fault_of(node), query[b"q"]
        reply = {b"ip": compact(*sender)}
        if fault == "dead":
            return None
        if fault == "selective" and self.fraction("admits", node, sender[0]) < 0.5:
            return None
        if fault == "no_bep44" and self.fraction("old", node) < 0.5:
            if method in (b"get", b"put"):
                return None
            reply = {}  # It is older than BEP 42 too.
        if fault == "wrong_address":
            reply[b"ip"] = self.address_of(self.random.randrange(NODES))
        try:
            return {**reply, b"y": b"r",
                    b"r": self.results(node, fault, sender[0], method, query[b"a"])}
        except Refused as error:
            return {**reply, b"y": b"e", b"e": [*error.args, b"refused"]}

    def answer_as_bootstrap_node(self, sender):
        """It names three nodes, and has dropped four of five dead ones from its list."""
        named = []
        while len(named) < 3:
            node = self.random.randrange(NODES)
            if self.fault_of(node) != "dead" or self.random.random() < 0.2:
                named.append(node)
        return {b"ip": compact(*sender), b"y": b"r",
                b"r": {b"id": self.digest("bootstrap")[:20], b"nodes": self.describe(named)}}

    def answer(self, host, sender, query):
        """Return the reply to a query for the address with those last 24 bits, or None."""
        if self.random.random() < self.settings.loss:
            return None
        if host == BOOTSTRAP_HOST:
            return self.answer_as_bootstrap_node(sender)
        if host % 4 != 1:
            return None
        return self.answer_as_node(self.node_at(host), sender, query)


class Load:
    """Counts the queries from each address to each node in a sliding window."""

    def __init__(self):
        self.recent, self.counts, self.highest = collections.deque(), collections.Counter(), 0

    def add(self, pair, now):
        while self.recent and self.recent[0][0] < now - WINDOW_SECONDS:
            self.counts[self.recent.popleft()[1]] -= 1
        self.recent.append((now, pair))
        self.counts[pair] += 1
        self.highest = max(self.highest, self.counts[pair])


class Server:
    def __init__(self, nodes):
        self.nodes, self.load, self.delayed = nodes, Load(), []
        self.socket = socket.socket(type=socket.SOCK_DGRAM)
        self.socket.setsockopt(socket.IPPROTO_IP, IP_PKTINFO, 1)
        self.socket.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 1 << 22)
        self.socket.bind(("", PORT))

    def receive(self):
        datagram, ((_, _, info),), _, sender = self.socket.recvmsg(1500, socket.CMSG_SPACE(12))
        address, now = info[8:], time.monotonic()
        host, query = int.from_bytes(address[1:], "big"), bdecode(datagram)
        self.load.add((sender[0], host), now)
        if reply := self.nodes.answer(host, sender, query):
            heapq.heappush(self.delayed, (now + self.nodes.delay_of(host), address, sender,
                                          bencode({**reply, b"t": query[b"t"]})))

    def send_due(self):
        """Return the seconds until the next reply is due, or None."""
        while self.delayed:
            remaining = self.delayed[0][0] - time.monotonic()
            if remaining > 0:
                return remaining
            _, address, receiver, datagram = heapq.heappop(self.delayed)
            source = socket.IPPROTO_IP, IP_PKTINFO, struct.pack("I4s4x", 0, address)
            self.socket.sendmsg([datagram], [source], 0, receiver)
        return None

    def run(self):
        print("ready", flush=True)
        while True:
            readable = select.select([self.socket, sys.stdin], [], [], self.send_due())[0]
            if self.socket in readable:
                self.receive()
            if sys.stdin not in readable:
                continue
            if not os.read(sys.stdin.fileno(), 1):
                return
            print(self.load.highest, flush=True)


if __name__ == "__main__":
    Server(Nodes(int(sys.argv[1]), Settings(**json.loads(sys.argv[2])))).run()
