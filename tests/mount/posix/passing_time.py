# SPDX-License-Identifier: MIT
"""What daemons write while minutes and hours pass.  timeshift.so advances their clocks."""

import glob
import os
import socket
import struct

from devices import PEERFS, eventually, pair, read, skip, write

MIB = 1 << 20


class Clock:
    def __init__(self, *devices):
        self.devices, self.seconds = devices, 0
        self.path = devices[0].home + "/data/clock"
        write(self.path, bytes(8))
        for device in devices:
            if b"san.so" in read(f"/proc/{device.pid()}/maps"):
                skip("a sanitizer must be the first library")
            device.stop()
            library = os.path.join(os.path.dirname(PEERFS), "bench/space/timeshift.so")
            device.environ.update(LD_PRELOAD=library, TIMESHIFT=self.path)
            device.start()
            del device.environ["LD_PRELOAD"]

    def advance(self, seconds):
        """Take steps that are too short to end a connection, and wake the timers after each."""
        for _ in range(seconds // 10):
            self.seconds += 10
            with open(self.path, "r+b", buffering=0) as f:
                f.write(struct.pack("q", self.seconds))
            for device in self.devices * 3:
                with socket.create_connection(("127.0.0.1", device.port)) as s:
                    s.shutdown(socket.SHUT_WR)
                    s.recv(1)


def an_open_image_gets_few_versions(make):
    a = make("alpha")
    a.create()
    clock = Clock(a)
    write(a.path("image"), bytes(16 * MIB))

    def has_versions(count):
        return len(a.json("versions", a.path("image"))["versions"]) == count

    eventually(lambda: not a.status()["files_unsealed"], what="the first version")
    with open(a.path("image"), "r+b", buffering=0) as f:
        def scatter():
            for k in range(16):
                os.pwrite(f.fileno(), os.urandom(4096), k * MIB)

        for _ in range(5):
            scatter()
            clock.advance(30)
            assert has_versions(1)
        clock.advance(150)
        eventually(lambda: has_versions(2), what="a version after five minutes")
        scatter()
        a.run("wait", "--timeout", "1", code=None)
        eventually(lambda: has_versions(3), what="a version after wait")
        scatter()
    eventually(lambda: has_versions(4), what="a version after close")


def idle_devices_do_not_write(make):
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    write(a.path("f"), os.urandom(10_000))
    eventually(lambda: a.status()["safety"]["safe"], what="the second copy")
    clock = Clock(a, b)

    def times():
        return {path: os.stat(path).st_mtime_ns for d in (a, b)
                for path in glob.glob(d.home + "/data/folders/**", recursive=True)}

    def rests():
        before = times()
        clock.advance(1800)
        return times() == before and a.connected()

    eventually(rests, what="half an hour without a write")
