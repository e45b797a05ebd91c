#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""trust - what peers that attack cost a daemon, and the honest member beside them

The attacker is tests/mount/rogue (make check-programs), on loopback.  Prints lines "name value unit"
for bench/report.py.  Needs /dev/fuse.  That three commands pair two machines is no measurement:
tests/mount/members/two-nearby.py types them.
"""

import argparse
import contextlib
import json
import os
import pathlib
import resource
import socket
import subprocess
import sys
import time

BENCH = pathlib.Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / d) for d in (".", "lib")]
from pair import Device, scratch, show, two, wait_for
from report import quantile


def status(device):
    return json.loads(device.cli("status", "--json"))


def processor(pid):
    """Seconds, of all threads."""
    return time.clock_gettime(~pid << 3 | 2)  # as clock_getcpuclockid(3) makes it


def mebibytes(pid, which):
    return int(pathlib.Path(f"/proc/{pid}/status").read_text().split(which + ":")[1].split()[0]) / 1024


class Rogue:
    def __init__(self, victim, top, member):
        device = Device(victim.build, top, "rogue")
        try:
            if member:
                device.cli("join", victim.cli("invite", "bench", "--print").strip(), str(device.mount))
        finally:
            device.stop()
        s = status(victim)
        self.program, self.port, self.pid = victim.build / "tests/mount/rogue", s["port"], s["pid"]
        self.known = [s["folders"][0]["id"], device.home / "data/device.key"]

    @contextlib.contextmanager
    def begun(self, *what, port=None):
        words = [self.program, port or self.port, *self.known, *what]
        with subprocess.Popen([str(w) for w in words], stdout=subprocess.PIPE, text=True) as p:
            try:
                yield p
            finally:
                p.kill()

    def costs(self, *what, pid=None, port=None):
        """Seconds of the victim's processor."""
        before = processor(pid or self.pid)
        with self.begun(*what, port=port) as p:
            assert p.wait() == 0
        return processor(pid or self.pid) - before


def garbage(o, top, a, b):
    """processor time for a connection that sends nonsense, beside a server that accepts and closes"""
    rogue = Rogue(a, top, False)
    with socket.create_server(("127.0.0.1", 0)) as s:
        port = s.getsockname()[1]
    with rogue.begun("bare", port=port) as bare:
        assert bare.stdout.readline()
        for _ in range(o.rounds):
            show("bad-connection", rogue.costs("garbage", 20_000) * 50, "us")
            show("bare-connection", rogue.costs("garbage", 20_000, pid=bare.pid, port=port) * 50, "us")
            b.cli("daemon", "stop")
            with rogue.begun("garbage", 1_000_000) as flood:
                begun = time.monotonic()
                b.cli("daemon", "start")
                wait_for("the honest one", lambda: status(b)["folders"][0]["connected"])
                show("honest-start-and-connect", time.monotonic() - begun, "s")
                assert flood.poll() is None


def shake(o, top, a, _):
    """handshakes in a second of the processor, beside their work on curves alone"""
    rogue = Rogue(a, top, False)
    for _ in range(o.rounds):
        show("handshakes", 2000 / rogue.costs("shake", 2000), "/s")
        with rogue.begun("curve", 5000) as p:
            show("curves", 5000 / float(p.stdout.read()), "/s")


def transfer(a, b, name, mib=128):
    with open(a.mount / name, "wb") as f:
        for _ in range(mib):
            f.write(os.urandom(1 << 20))
    wait_for("the file", lambda: (b.mount / name).exists() and (b.mount / name).stat().st_size == mib << 20)
    begun = time.monotonic()
    with open(b.mount / name, "rb", buffering=0) as f:
        while f.read(1 << 20):
            pass
    return mib / (time.monotonic() - begun)


def slow(o, top, a, b):
    """memory with 1,000 peers that dribble; a transfer beside them, and without"""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    rogue = Rogue(a, top, False)
    with rogue.begun("slow", 1000) as p:
        assert p.stdout.readline()
        show("slow-memory", mebibytes(rogue.pid, "VmHWM"), "MiB")
    for k in range(o.rounds):
        show("transfer-alone", transfer(a, b, f"alone{k}"), "MiB/s")
        with rogue.begun("slow", 1000) as p:
            assert p.stdout.readline()
            show("transfer-beside-slow", transfer(a, b, f"beside{k}"), "MiB/s")


def log(o, top, a, b):
    """memory, and a stat that the kernel cannot answer by itself, while a member's huge log comes in"""
    rogue = Rogue(a, top, True)
    b.stop()
    waits, own, mapped = [], 0, 0
    begun = time.monotonic()
    with rogue.begun("deep" if o.deep else "log", o.records, o.each) as p:
        while p.poll() is None:
            asked = time.monotonic()
            os.path.exists(a.mount / f"absent{len(waits)}")
            waits.append((time.monotonic() - asked) * 1000)
            own = max(own, mebibytes(rogue.pid, "RssAnon"))
            mapped = max(mapped, mebibytes(rogue.pid, "RssFile"))
            # As a user who comes at any moment: a long wait is as many samples as it has moments.
            waits += [waits[-1] - ms for ms in range(10, int(waits[-1]), 10)]
            time.sleep(0.01)
        assert p.returncode == 0
    show("log-taken", time.monotonic() - begun, "s")
    show("log-anonymous", own, "MiB")
    show("log-mapped", mapped, "MiB")
    for name, q in ("median", 0.5), ("p99", 0.99), ("longest", 1):
        show("log-stat-" + name, quantile(waits, q), "ms")


def main():
    words = __doc__.split("\n\n", 1)
    parser = argparse.ArgumentParser(description=words[0], epilog=words[1])
    figures = parser.add_subparsers(required=True, metavar="FIGURE")
    for measure in garbage, shake, slow, log:
        figure = figures.add_parser(measure.__name__, help=measure.__doc__)
        figure.add_argument("build", type=pathlib.Path, help="where peerfs and peerfsd were built")
        figure.add_argument("--dir", help="where the scratch directory is made")
        if measure is log:
            figure.add_argument("--records", type=int, default=10_000_000)
            figure.add_argument("--each", type=int, default=2048,
                                help="records in a bundle; more than this are set aside")
            figure.add_argument("--deep", action="store_true",
                                help="so many directories, each in the last; then a bundle of moves")
        else:
            figure.add_argument("--rounds", type=int, default=5)
        figure.set_defaults(measure=measure)
    o = parser.parse_args()
    with scratch("trust.", o.dir) as top, two(o.build.resolve(), top) as (a, b):
        o.measure(o, top, a, b)


if __name__ == "__main__":
    main()
