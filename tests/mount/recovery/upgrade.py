# SPDX-License-Identifier: MIT
"""upgrade - the daemon is replaced while programs are at work, and none of them gets an error"""

import fcntl
import os
import random
import shutil
import signal
import subprocess
import threading

import pytest

from busy_programs import Work, go_on_over, works
from devices import FULL, PATIENCE, PEERFS, eventually, freeze, pair, read, same, write
from syscalls import exchange

RESTARTS = 100 if FULL else 20
BATCH = 100  # changes


@pytest.mark.slow(10)
def nobody_notices(make):
    """Programs of all kinds go on over many restarts."""
    one = make("one")
    one.create()
    pid = one.pid()
    go_on_over(one, works(one), lambda: one.run("daemon", "restart"), RESTARTS)
    assert one.pid() == pid


def places_and_locks(make):
    """A directory that is half read, and a lock, are as they were."""
    one = make("one")
    one.create()
    os.mkdir(one.path("many"))
    names = {f"name-{k:05d}" for k in range(3000)}
    for name in names:
        write(one.path("many", name), b"")
    f = open(one.path("locked"), "wb")
    fcntl.flock(f, fcntl.LOCK_EX)
    with os.scandir(one.path("many")) as listing:
        seen = [next(listing).name for _ in range(10)]
        one.run("daemon", "restart")
        os.unlink(one.path("many", "name-02999"))
        write(one.path("many", "later"), b"")
        seen += [e.name for e in listing]
    assert len(seen) == len(set(seen)) and set(seen) - {"later"} >= names - {"name-02999"}
    with open(one.path("locked"), "wb") as other:
        try:
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
            raise AssertionError("the lock is gone")
        except BlockingIOError:
            pass
    f.close()


def nothing_piles_up(make):
    """Each daemon has as many descriptors as the one before."""
    one = make("one")
    one.create()
    has = f"/proc/{one.pid()}/fd"
    eventually(lambda: one.status()["inotify"], what="events for those who watch")
    before = len(os.listdir(has))
    for _ in range(3):
        one.run("daemon", "restart")
    eventually(lambda: one.status()["inotify"], what="events for those who watch")
    eventually(lambda: len(os.listdir(has)) <= before, what="no more than before")


def what_others_do(make):
    """Their changes are seen after it; a file that is open keeps its version; who waits waits on."""
    one, two = pair(make)
    write(one.path("theirs"), b"old")
    write(one.path("far"), os.urandom(3 << 20))
    eventually(lambda: read(two.path("theirs")) == b"old")
    eventually(lambda: os.path.getsize(two.path("far")) == 3 << 20)
    held = open(two.path("theirs"), "rb", buffering=0)
    write(one.path("theirs"), b"newer")
    eventually(lambda: read(two.path("theirs")) == b"newer")
    names = os.listdir(two.dir)
    folder = os.open(two.dir, os.O_RDONLY | os.O_DIRECTORY)
    for _ in range(2):  # the kernel keeps what it has read through this one
        assert sorted(os.listdir(folder)) == sorted(names)
    two.run("daemon", "restart")
    eventually(lambda: two.status()["inotify"], what="events for those who watch")
    assert held.read() == b"old" and read(two.path("theirs")) == b"newer"
    held.close()
    assert sorted(os.listdir(two.dir)) == sorted(os.listdir(folder)) == sorted(names)
    os.rename(one.path("theirs"), one.path("moved"))
    eventually(lambda: "moved" in os.listdir(folder), what="a new name")
    os.close(folder)
    eventually(lambda: not os.path.exists(two.path("theirs")) and read(two.path("moved")) == b"newer")
    eventually(two.connected, what="a connection")
    pid = one.pid()
    freeze(pid)
    got = []
    reader = threading.Thread(target=lambda: got.append(read(two.path("far"))), daemon=True)
    reader.start()
    eventually(lambda: two.status()["reads_waiting"] > 0, what="a read that waits")
    two.run("daemon", "restart")
    os.kill(pid, signal.SIGCONT)
    reader.join(PATIENCE)
    assert got and got[0] == read(one.path("far"))


def versions_that_come_meanwhile(make):
    """What others write while no daemon serves the mount is shown, though the old is still open."""
    one, two = pair(make)
    write(one.path("log"), b"\0")
    eventually(lambda: os.path.exists(two.path("log")))
    for k in range(1, RESTARTS + 1):
        eventually(lambda: two.connected() == 1, what="a connection")
        with open(two.path("log"), "rb") as held:
            restart = threading.Thread(target=two.run, args=("daemon", "restart"))
            restart.start()
            eventually(lambda: read(two.log).count(b"becoming") == k, what="the restart")
            write(one.path("log"), bytes([k]) * (k + 1))  # no append, which would grow it
            restart.join(PATIENCE)
            eventually(lambda: os.stat(two.path("log")).st_size == k + 1, what="the new version")
            assert os.fstat(held.fileno()).st_size == k


def limit_lead(writer, reader, batch):
    """Wait until the reader has seen the previous batch begin, which bounds its backlog."""
    os.setxattr(writer.dir, "user.batch", b"%d" % batch)
    eventually(lambda: int(os.getxattr(reader.dir, "user.batch")) >= batch - 1, pause=0.005)


@pytest.mark.slow(10)
def events_are_only_played(make):
    """What another device did is repeated for those who watch, and never done, at the end too."""
    one, two = pair(make)
    names = [f"n{k}" for k in range(40)]
    has = {name: name.encode() for name in names}
    for name in names:
        write(one.path(name), has[name])
    eventually(lambda: len(os.listdir(two.dir)) == len(names))

    def change(count):
        if count % BATCH == 0:
            limit_lead(one, two, count // BATCH)
        a, b = random.sample(names, 2)
        if random.random() < 0.7:
            exchange(one.path(a), one.path(b))
            has[a], has[b] = has[b], has[a]
        else:
            os.unlink(one.path(a))
            write(one.path(a), has[a])

    at_work = [Work(change), Work(lambda _: os.listdir(two.dir))]
    for _ in range(RESTARTS):
        eventually(lambda: two.status()["inotify_told"] > 50, what="events")
        two.run("daemon", "restart")
    for w in at_work:
        w.end()
    same(one, two)
    assert {name: read(one.path(name)) for name in os.listdir(one.dir)} == has


def programs_that_cannot(make):
    """One that does not start, or is none: the daemon says so and goes on."""
    one = make("one")
    one.create()
    write(one.path("log"), b"some text")
    place = os.path.join(one.home, "bin")
    os.mkdir(place)
    shutil.copy(PEERFS, place)
    held = open(one.path("log"), "rb", buffering=0)
    begin = read(one.path("log"))[:8]
    for text in (b"#!/bin/sh\nexit 1\n", b"\x7fELF no program"):
        write(place + "/peerfsd", text)
        os.chmod(place + "/peerfsd", 0o755)
        p = subprocess.run([place + "/peerfs", "daemon", "restart"], env=one.environ,
                           stderr=subprocess.PIPE, text=True, check=False)
        assert p.returncode == 12 and "keeps running" in p.stderr, p
        assert os.pread(held.fileno(), 8, 0) == begin
    # One that passes the test and cannot be run when it counts.
    write(place + "/peerfsd", b"#!/bin/sh\nprintf damaged > \"$0\"\n")
    p = subprocess.run([place + "/peerfs", "daemon", "restart"], env=one.environ,
                       stderr=subprocess.PIPE, text=True, check=False)
    assert p.returncode == 1 and "The old daemon keeps running" in p.stderr, p
    one.run("status")
    assert os.pread(held.fileno(), 8, 0) == begin
    config = read(one.home + "/peerfs.conf")
    write(one.home + "/peerfs.conf", b"[device\n")
    one.run("daemon", "restart", code=2)
    write(one.home + "/peerfs.conf", config)
    assert os.pread(held.fileno(), 8, 0) == begin
    held.close()
