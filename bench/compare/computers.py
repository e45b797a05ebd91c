# SPDX-License-Identifier: MIT
"""Computers whose costs are counted separately, although they share one kernel.

At home, the computers share a network namespace that has only loopback.  Away from home, each has
its own, and a router connects them.  A computer has its own disk, and its own UTS namespace, by
which its processes are recognized whenever they start.
"""

import contextlib
import os
import re
import signal
import subprocess
import sys
from collections.abc import Iterator
from pathlib import Path
from typing import NamedTuple

import sandbox
from filesystems import LOOPBACK, MIB, Disk, run
from meter import Daemons, all_pids, own_cpu

FLAGS = {"net": sandbox.CLONE_NEWNET, "uts": 0x04000000}


class Namespace:
    def __init__(self, kind: str) -> None:
        self.kind, self.link = kind, f"/proc/thread-self/ns/{kind}"
        with self.returning():
            self.call("unshare", FLAGS[kind])
            self.descriptor, self.name = os.open(self.link, os.O_RDONLY), os.readlink(self.link)

    @staticmethod
    def call(function: str, *arguments: int) -> None:
        sandbox.libc(function, *arguments)  # type: ignore[no-untyped-call]

    @contextlib.contextmanager
    def returning(self) -> Iterator[None]:
        """Return to the present namespace at the end of the block."""
        with open(self.link, "rb") as present:
            try:
                yield
            finally:
                self.call("setns", present.fileno(), 0)

    @contextlib.contextmanager
    def entered(self) -> Iterator[None]:
        with self.returning():
            self.call("setns", self.descriptor, 0)
            yield

    def pids(self) -> Iterator[int]:
        for pid in all_pids() - {os.getpid()}:
            with contextlib.suppress(OSError):  # it has ended
                if os.readlink(f"/proc/{pid}/ns/{self.kind}") == self.name:
                    yield pid


def limit_rate(interface: str, mbit: int | None) -> None:
    """Limit what an interface sends, unless mbit is None."""
    if mbit:
        run("tc", "qdisc", "add", "dev", interface, "root", "tbf", "rate", f"{mbit}mbit",
            "burst", "256k", "latency", "50ms")


def start_loopback(mbit: int | None) -> None:
    run("ip", "link", "set", "lo", "up")
    limit_rate("lo", mbit)


class Network(Namespace):
    """The network at home.  Its rate applies to all computers and both directions together."""

    counted = "lo"  # a pattern for the interfaces that receive each packet once

    def __init__(self, mbit: int | None) -> None:
        super().__init__("net")
        with self.entered():
            start_loopback(mbit)

    def attach(self) -> tuple[Namespace, str]:
        """Return the network namespace and the address of a new computer."""
        return self, LOOPBACK

    def traffic(self) -> float:
        """Return the MiB that were sent so far, including packet headers."""
        with self.entered():
            table = Path("/proc/thread-self/net/dev").read_text("ascii")
        return sum(map(int, re.findall(rf"\b{self.counted}: *(\d+)", table))) / MIB

    def close(self) -> None:
        """Stop the processes of the network itself."""


class Delay(NamedTuple):
    relay: Path  # the program bench/network/delay
    round_trip_ms: int


class RoutedNetwork(Network):
    """A router, to which each computer has a line with the full rate in each direction.

    The computers are in different subnets, so no product takes another for a neighbour.
    """

    counted = r"line\d"

    def __init__(self, mbit: int | None, delay: Delay) -> None:
        super().__init__(None)
        self.mbit, self.delay = mbit, delay
        self.relays: list[subprocess.Popen[bytes]] = []
        with self.entered():
            Path("/proc/sys/net/ipv4/ip_forward").write_text("1", "ascii")

    def start_relay(self, line: str) -> None:
        """Create the two ends of a line.  A round trip crosses two lines in both directions."""
        microseconds = self.delay.round_trip_ms * 1000 // 4
        relay = subprocess.Popen([self.delay.relay, line, "eth0", str(microseconds)],
                                 stdout=subprocess.PIPE)
        self.relays.append(relay)
        if not relay.stdout or relay.stdout.readline() != b"ready\n":
            sys.exit(f"{self.delay.relay} did not start")

    def start_interface(self, name: str, address: str) -> None:
        run("ip", "address", "add", f"{address}/24", "dev", name)
        run("ip", "link", "set", name, "txqueuelen", "10000", "up")
        limit_rate(name, self.mbit)

    def attach(self) -> tuple[Namespace, str]:
        number, host = len(self.relays) + 1, Network(None)
        line, router, address = f"line{number}", f"198.18.{number}.1", f"198.18.{number}.2"
        with self.entered():
            self.start_relay(line)
            self.start_interface(line, router)
            run("ip", "link", "set", "eth0", "netns", f"/proc/{os.getpid()}/fd/{host.descriptor}")
        with host.entered():
            self.start_interface("eth0", address)
            run("ip", "route", "add", "default", "via", router)
        return host, address

    def close(self) -> None:
        for relay in self.relays:
            relay.kill()
            relay.communicate()


class Computer(Daemons):
    def __init__(self, path: Path, network: Network, delay: float) -> None:
        super().__init__(delay)
        self.path = path
        self.network, self.address = network.attach()
        self.disk, self.namespace = Disk(path), Namespace("uts")
        self.foreground_seconds = 0.0

    @contextlib.contextmanager
    def running(self) -> Iterator[None]:
        """Run a block on this computer, and count its CPU time."""
        with self.network.entered(), self.namespace.entered():
            before = own_cpu()
            yield
            self.foreground_seconds += own_cpu() - before

    def cpu(self) -> float:
        """Return the CPU time so far.  A process that has ended counts for its parent."""
        self.seconds = dict.fromkeys(self.namespace.pids(), 0.0)
        return self.foreground_seconds + super().cpu()

    def peak_memory(self) -> float:
        """Return the sum of the peak resident MiB of the processes that are still running."""
        kib = 0
        for pid in self.namespace.pids():
            with contextlib.suppress(OSError):
                status = Path(f"/proc/{pid}/status").read_text("utf-8")
                kib += sum(map(int, re.findall(r"VmHWM:\s*(\d+)", status)))
        return kib / 1024

    def switch_off(self) -> None:
        for pid in self.namespace.pids():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        run("umount", "--lazy", self.path)
