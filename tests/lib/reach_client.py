# SPDX-License-Identifier: MIT
"""Play the daemon's part towards peerfs-reach: see src/codec/reach_protocol.h."""

import queue
import socket
import struct
import threading

START, MAPPED, FIND, FORGET, OPEN, ACCEPT, MOVED, HURRY, TEST = range(1, 10)
SELF, TARGET, INCOMING = range(64, 67)
TARGET_STATES = ("searching", "record seen", "connected", "no DHT", "no record", "no answer",
                 "no path", "both symmetric", "wrong clock")
DHT_STATES = ("idle", "starting", "online", "no network", "no names", "UDP blocked")
NAT_KINDS = ("unknown", "stable", "symmetric")
TEST_STEPS = ("none", "contact", "address", "write", "read", "passed")


class ReachClient:
    """One connection to peerfs-reach.  A thread keeps `own` and `states` current."""

    def __init__(self, directory, nodes):
        self.own = {}
        self.states = {}
        self.incoming = queue.Queue()
        self.has_ended = False
        self.socket = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
        self.socket.connect(f"{directory}/socket")
        self.send(START, body=nodes.encode())
        threading.Thread(target=self.listen, daemon=True).start()

    def send(self, kind, number=0, body=b"", fds=()):
        socket.send_fds(self.socket, [struct.pack("<BBI", 1, kind, number) + body], fds)

    def close(self):
        self.socket.shutdown(socket.SHUT_RDWR)

    def find(self, number, secret, is_leader):
        self.send(FIND, number, secret + bytes([is_leader, 1]))

    def open(self, number, kind=OPEN):
        """Return our end of a new stream."""
        ours, theirs = socket.socketpair()
        with theirs:
            self.send(kind, number, fds=[theirs.fileno()])
        return ours

    def listen(self):
        try:
            while message := self.socket.recv(1024):
                self.take(message[1], struct.unpack("<I", message[2:6])[0], message[6:])
        except ConnectionResetError:
            pass
        self.has_ended = True

    def take(self, kind, number, body):
        if kind == TARGET:
            self.states[number] = TARGET_STATES[body[0]]
        elif kind == INCOMING:
            self.incoming.put(self.open(number, ACCEPT))
        else:
            dht, nat, _, _, _, _, _, _, step, failed = struct.unpack("<BB16sH???IB?", body)
            self.own = {"dht": DHT_STATES[dht], "nat": NAT_KINDS[nat],
                        "test": (TEST_STEPS[step], failed)}
