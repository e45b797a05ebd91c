# SPDX-License-Identifier: MIT
"""A scripted peerfs-reach for several devices: see src/codec/reach_protocol.h.

It sends no packet.  Two devices that search with the same secret get the state that the test has
chosen, and their streams are copied inside this process.
"""

import contextlib
import dataclasses
import os
import shutil
import socket
import struct
import threading

from devices import PEERFS
from network import Machine

START, MAPPED, FIND, FORGET, OPEN, ACCEPT, MOVED, HURRY, TEST = range(1, 10)
SELF, TARGET, INCOMING = range(64, 67)
(SEARCHING, RECORD_SEEN, CONNECTED, NO_DHT, NO_RECORD, NO_ANSWER, NO_PATH, BOTH_SYMMETRIC,
 WRONG_CLOCK) = range(9)
ONLINE, NO_NETWORK, NO_NAMES, UDP_BLOCKED = range(2, 6)
RARELY, OFTEN = range(2)
CONTACT, ADDRESS, WRITE, READ, PASSED = range(1, 6)


class BareMachine(Machine):
    """A computer on which peerfs-reach is not installed."""

    def __init__(self, top, name):
        programs = os.path.join(top, "bin-" + name)
        os.mkdir(programs)
        for program in ("peerfs", "peerfsd", "peerfs-poke", "peerfs-web"):
            source = os.path.join(os.path.dirname(PEERFS), program)
            try:
                os.link(source, os.path.join(programs, program))
            except OSError:
                shutil.copy(source, programs)
        self.program = os.path.join(programs, "peerfs")
        super().__init__(top, name)


@dataclasses.dataclass
class Daemon:
    """What one daemon has said."""

    connection: socket.socket = None
    targets: dict = dataclasses.field(default_factory=dict)  # number -> secret
    secrets: list = dataclasses.field(default_factory=list)  # of all its searches so far
    kinds: list = dataclasses.field(default_factory=list)  # of all its messages
    incoming: list = dataclasses.field(default_factory=list)
    test: int = 0
    polling: int = None  # of its latest search

    def send(self, kind, number=0, body=b""):
        with contextlib.suppress(OSError):
            self.connection.send(struct.pack("<BBI", 1, kind, number) + body)


def start(function, *args):
    threading.Thread(target=function, args=args, daemon=True).start()


def copy(source, destination):
    with contextlib.suppress(OSError):
        while data := source.recv(65536):
            destination.sendall(data)
    with contextlib.suppress(OSError):
        destination.shutdown(socket.SHUT_WR)


class FakeReach:
    """reach[device] is a Daemon."""

    def __init__(self, *devices):
        self.lock = threading.Lock()
        self.daemons, self.streams = {}, []
        self.paired, self.single, self.dht, self.step = CONNECTED, NO_RECORD, ONLINE, PASSED
        for device in devices:
            directory = os.path.join(device.home, "data", "reach")
            os.makedirs(directory, exist_ok=True)
            listener = socket.socket(socket.AF_UNIX, socket.SOCK_SEQPACKET)
            listener.bind(os.path.join(directory, "socket"))
            listener.listen()
            self.daemons[device.name] = Daemon()
            start(self.serve, listener, self[device])

    def __getitem__(self, device):
        return self.daemons[device.name]

    def script(self, paired, single=None, dht=ONLINE, step=PASSED):
        """Set the state of targets that search too, and of the others.  Tunnels may end."""
        with self.lock:
            self.paired, self.single = paired, paired if single is None else single
            self.dht, self.step = dht, step
            while paired != CONNECTED and self.streams:
                with contextlib.suppress(OSError):
                    self.streams.pop().shutdown(socket.SHUT_RDWR)
            self.report()

    def partner(self, daemon, secret):
        return next(((other, number) for other in self.daemons.values() if other is not daemon
                     for number, theirs in other.targets.items() if theirs == secret), None)

    def report(self):
        outside = bytes(10) + b"\xff\xff" + socket.inet_aton("11.0.0.1")
        for daemon in self.daemons.values():
            if not daemon.connection:
                continue
            daemon.send(SELF, body=struct.pack("<BB16sH???IB?", self.dht, 1, outside, 1, 0, 0, 1,
                                               daemon.test, self.step, self.step != PASSED))
            for number, secret in daemon.targets.items():
                state = self.paired if self.partner(daemon, secret) else self.single
                daemon.send(TARGET, number, bytes([state]) + bytes(18))

    def serve(self, listener, daemon):
        while True:
            connection = daemon.connection = listener.accept()[0]
            with connection, contextlib.suppress(ConnectionResetError):
                while (packet := socket.recv_fds(connection, 1024, 1))[0]:
                    with self.lock:
                        self.take(daemon, packet[0], [socket.socket(fileno=fd) for fd in packet[1]])
            with self.lock:
                daemon.connection, daemon.targets = None, {}
                self.report()

    def take(self, daemon, message, streams):
        _, kind, number = struct.unpack("<BBI", message[:6])
        daemon.kinds.append(kind)
        for stream in streams:
            stream.setblocking(True)
        if kind == FIND:
            daemon.targets[number] = message[6:38]
            daemon.secrets.append(message[6:38])
            daemon.polling = message[39]
        elif kind == FORGET:
            del daemon.targets[number]
        elif kind == TEST:
            daemon.test = number
        elif kind == OPEN and (found := self.partner(daemon, daemon.targets[number])):
            if self.paired == CONNECTED:
                found[0].incoming.append((found[1], streams[0]))
                found[0].send(INCOMING, found[1])
        elif kind == ACCEPT:
            waiting = next(entry for entry in daemon.incoming if entry[0] == number)
            daemon.incoming.remove(waiting)
            self.streams += [waiting[1], streams[0]]
            start(copy, waiting[1], streams[0])
            start(copy, streams[0], waiting[1])
        self.report()
