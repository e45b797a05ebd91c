# SPDX-License-Identifier: MIT
"""upgrade - the daemon is replaced while programs are at work, and none of them gets an error"""

import ctypes
import fcntl
import mmap
import os
import random
import shutil
import signal
import subprocess
import threading

import pytest

from devices import FULL, PATIENCE, PEERFS, eventually, freeze, pair, read, same, write
from released import Released

libc = ctypes.CDLL(None, use_errno=True)
RESTARTS = 100 if FULL else 20


class Work(threading.Thread):
    """A program that does one thing again and again; an error of it fails the test."""

    def __init__(self, act):
        super().__init__(daemon=True)
        self.act, self.rounds, self.over, self.error = act, 0, False, None
        self.start()

    def run(self):
        try:
            while not self.over:
                self.act(self.rounds)
                self.rounds += 1
        except Exception as e:  # told by end()
            self.error = e

    def end(self):
        self.over = True
        self.join(PATIENCE)
        assert not self.is_alive(), f"{self.act.__name__} hangs"
        if self.error:
            raise AssertionError(f"{self.act.__name__}, round {self.rounds}") from self.error


def exchange(a, b):
    if libc.renameat2(-100, os.fsencode(a), -100, os.fsencode(b), 2) != 0:
        raise OSError(ctypes.get_errno(), "cannot exchange")


def output(*command, **options):
    p = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False,
                       timeout=PATIENCE, **options)
    assert p.returncode == 0 and not p.stderr, (command, p.returncode, p.stderr)
    return p.stdout


def works(one, apart=False):
    """Programs of all kinds; each checks what it did.  apart: nobody walks through the directory
    in which git asks where it stands (peerfsd(8), Crash)."""
    tree = one.path("tree")
    os.makedirs(tree + "/a/b/c")
    for k in range(300):
        write(f"{tree}/a/{k}", b"%d" % k)
    repo = shutil.copytree(tree, one.path("repo")) if apart else tree
    output("git", "init", "-q", repo)
    output("git", "-C", repo, "add", ".")
    listed = output("ls", "-lR", tree + "/a")
    state = output("git", "-C", repo, "status", "--porcelain")
    log = os.open(one.path("log"), os.O_CREAT | os.O_WRONLY | os.O_APPEND)
    held = open(tree + "/a/7", "rb", buffering=0)
    gone = open(one.path("gone"), "w+b", buffering=0)
    os.unlink(one.path("gone"))
    unnamed = os.open(one.dir, os.O_TMPFILE | os.O_RDWR)
    mapped = open(one.path("mapped"), "w+b")
    mapped.truncate(1 << 16)
    view = mmap.mmap(mapped.fileno(), 1 << 16)

    def append(k):
        assert os.write(log, b"%07d\n" % k) == 8

    def reread(_):
        held.seek(0)
        assert held.read() == b"7"

    def without_a_name(k):
        at = k % 1000 * 9
        assert os.pwrite(gone.fileno(), b"%09d" % k, at) == 9
        assert os.pread(gone.fileno(), 9, at) == b"%09d" % k
        assert os.pwrite(unnamed, b"%09d" % k, at) == 9
        assert os.pread(unnamed, 9, at) == b"%09d" % k
        assert os.fstat(gone.fileno()).st_nlink == 0

    def walk(_):
        assert output("ls", "-lR", tree + "/a") == listed

    def status(_):
        assert output("git", "-C", repo, "status", "--porcelain") == state

    def come_and_go(k):
        top = one.path(f"new{k}")
        os.mkdir(top)
        write(top + "/f", b"%d" % k)
        os.rename(top + "/f", top + "/g")
        assert read(top + "/g") == b"%d" % k and os.listdir(top) == ["g"]
        shutil.rmtree(top)

    def through_memory(k):
        view[k % (1 << 16)] = k % 251
        view.flush()
        assert os.pread(mapped.fileno(), 1, k % (1 << 16)) == bytes([k % 251])

    acts = [append, reread, without_a_name, walk, status, come_and_go, through_memory]
    return [Work(act) for act in acts]


def inside(top):
    """A shell that stands in a directory of the mount; asked by a line, it says where."""
    return subprocess.Popen(["sh", "-c", "while read line; do /bin/pwd && ls >/dev/null || exit 1; done"],
                            cwd=top, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)


def go_on_over(one, at_work, trouble, times):
    """What works() has begun, and a shell, go on after each trouble; all they wrote is there."""
    shell = inside(one.path("tree/a/b"))
    for _ in range(times):
        trouble()
        before = [w.rounds for w in at_work]
        eventually(lambda: all(w.rounds > b or w.error for w, b in zip(at_work, before)),
                   what="all to go on")
        shell.stdin.write(b"\n")
        assert shell.stdout.readline().decode().strip() == one.path("tree/a/b")
    for w in at_work:
        w.end()
    shell.stdin.close()
    assert shell.wait(PATIENCE) == 0
    rounds = at_work[0].rounds
    assert read(one.path("log")) == b"".join(b"%07d\n" % k for k in range(rounds))
    print(f"{times} times;", ", ".join(f"{w.act.__name__} {w.rounds}" for w in at_work))


@pytest.mark.slow(10)
def nobody_notices(make):
    """Programs of all kinds go on over many restarts."""
    one = make("one")
    one.create()
    pid = one.pid()
    go_on_over(one, works(one), lambda: one.run("daemon", "restart"), RESTARTS)
    assert one.pid() == pid


def programs_survive_an_upgrade_from_the_first_release(make):
    """The new daemon reads the open files in hand-over format 6."""
    one = make("one", Released)
    one.create()
    go_on_over(one, works(one), one.upgrade, 1)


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


@pytest.mark.slow(10)
def events_are_only_played(make):
    """What another device did is repeated for those who watch, and never done, at the end too."""
    one, two = pair(make)
    names = [f"n{k}" for k in range(40)]
    has = {name: name.encode() for name in names}
    for name in names:
        write(one.path(name), has[name])
    eventually(lambda: len(os.listdir(two.dir)) == len(names))

    def change(_):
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
