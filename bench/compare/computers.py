# SPDX-License-Identifier: MIT
"""Computers whose costs are counted separately, although they share one kernel.

A network is a namespace that has only loopback.  A computer has its own disk, and its own UTS
namespace, by which its processes are recognized whenever they start.
"""

import contextlib
import os
import re
import signal
from collections.abc import Iterator
from pathlib import Path

import sandbox
from filesystems import MIB, Disk, run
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


def start_loopback(mbit: int | None) -> None:
    """Bring up the loopback interface, and limit its rate unless mbit is None."""
    run("ip", "link", "set", "lo", "up")
    if mbit:
        run("tc", "qdisc", "add", "dev", "lo", "root", "tbf", "rate", f"{mbit}mbit",
            "burst", "256k", "latency", "50ms")


class Network(Namespace):
    def __init__(self, mbit: int | None) -> None:
        super().__init__("net")
        with self.entered():
            start_loopback(mbit)

    def traffic(self) -> float:
        """Return the MiB that were sent so far, including packet headers."""
        with self.entered():
            table = Path("/proc/thread-self/net/dev").read_text("ascii")
        return int(re.findall(r"\blo: *(\d+)", table)[0]) / MIB


class Computer(Daemons):
    def __init__(self, path: Path, network: Network, delay: float) -> None:
        super().__init__(delay)
        self.path, self.network = path, network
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
