# SPDX-License-Identifier: MIT
"""What daemons write while minutes and hours pass.  timeshift.so advances their clocks."""

import contextlib
import glob
import mmap
import os
import socket
import sqlite3
import struct
import subprocess

import pytest

from devices import PEERFS, eventually, pair, read, skip, write

MIB = 1 << 20
SAVE = b"the last save"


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

        for _ in range(24):
            scatter()
            clock.advance(10)
        assert has_versions(1)
        for _ in range(5):
            scatter()
            clock.advance(10)
        clock.advance(10)
        eventually(lambda: has_versions(2), what="a version after five minutes")
        scatter()
        a.run("wait", "--timeout", "1", code=None)
        eventually(lambda: has_versions(3), what="a version after wait")
        scatter()
    eventually(lambda: has_versions(4), what="a version after close")


def save_pages(stack, path, how):
    """Change scattered pages of a large file, and leave it open."""
    fd = os.open(path, os.O_RDWR | (getattr(os, how) if how.startswith("O_") else 0))
    stack.callback(os.close, fd)
    pages = stack.enter_context(mmap.mmap(fd, 0)) if how in ("msync", "mmap-dup") else None
    for k in range(16):
        if pages:
            pages[k * MIB:k * MIB + len(SAVE)] = SAVE
        else:
            os.pwrite(fd, SAVE, k * MIB)
    if how == "msync":
        pages.flush()
    elif how in ("fsync", "fdatasync"):
        getattr(os, how)(fd)
    elif how.endswith("dup"):
        os.close(os.dup(fd))


def create_database(path):
    with contextlib.closing(sqlite3.connect(path)) as db, db:
        db.execute("CREATE TABLE t (mark, filler)")
        db.executemany("INSERT INTO t VALUES (zeroblob(?), zeroblob(?))", [(len(SAVE), MIB)] * 16)


def save_rows(stack, path, mode):
    db = stack.enter_context(contextlib.closing(sqlite3.connect(path, isolation_level=None)))
    db.execute(f"PRAGMA journal_mode = {mode}")
    db.execute("UPDATE t SET mark = ?", [SAVE])


@pytest.mark.slow(2)
@pytest.mark.parametrize("how", [
    "fsync", "msync", "WAL",
    *(pytest.param(how, marks=pytest.mark.full) for how in (
        "fdatasync", "O_SYNC", "O_DSYNC", "dup", "mmap-dup", "DELETE", "TRUNCATE", "PERSIST",
        "OFF"))])
def a_save_leaves_before_the_lid_closes(make, how):
    """As with NetworkManager, the network goes down without a warning."""
    a, keeper = pair(make)
    keeper.run("keep", keeper.dir, "all")
    a.await_keeper()
    create_database(a.path("work"))
    a.run("wait", "--copies", "1")
    clock = Clock(a, keeper)
    eventually(a.connected)
    with contextlib.ExitStack() as stack:
        (save_rows if how.isupper() and how.isalpha() else save_pages)(stack, a.path("work"), how)
        clock.advance(30)
        # The usual interval has 270 seconds left.  Reading must not be what fetches the save.
        eventually(lambda: os.getxattr(keeper.path("work"), "user.peerfs.state") == b"local"
                   and SAVE in read(keeper.path("work")), seconds=90, what="the save")
        subprocess.check_call(["ip", "link", "set", "lo", "down"])
        stack.callback(subprocess.check_call, ["ip", "link", "set", "lo", "up"])
        assert read(keeper.path("work")).count(SAVE) == 16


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
