# SPDX-License-Identifier: MIT
"""revive - a daemon is killed while programs are at work, and the next one goes on with the mount"""

import errno
import fcntl
import os
import random
import signal
import subprocess

import pytest

from busy_programs import Work, go_on_over, needs_resending, works
from devices import FULL, PEERFS, eventually, freeze, helper, read, same, write
from manager import Unit
from syscalls import exchange

CRASHES = 500 if FULL else 15
pytestmark = needs_resending


def fails(number, act):
    try:
        act()
    except OSError as e:
        return e.errno == number
    return False


@helper
def alone(make):
    one = make("one", Unit)
    one.create()
    return one


@helper
def with_another(make):
    one, other = alone(make), make("other")
    other.join(one.invite())
    return one, other


def once_each(one):
    """Calls that must not be carried out twice, each kind in a directory of its own."""
    for name in "xnd":
        os.mkdir(one.path(name))
    a, b, c, d = one.path("x/a"), one.path("x/b"), one.path("n/c"), one.path("n/d")
    write(a, b"1")
    write(b, b"0")

    def swap(k):
        for _ in range(5):
            exchange(a, b)
        assert read(a) == b"%d" % (k % 2)

    def names(_):
        os.close(os.open(c, os.O_CREAT | os.O_EXCL | os.O_WRONLY))
        os.link(c, d)
        os.unlink(c)
        os.rename(d, c)
        assert os.stat(c).st_nlink == 1
        os.unlink(c)

    def directories(_):
        os.mkdir(one.path("d/e"))
        assert os.listdir(one.path("d")) == ["e"]
        os.rmdir(one.path("d/e"))

    return [Work(act) for act in (swap, names, directories)]


@pytest.mark.slow(25)
def nobody_notices(make):
    """Programs of all kinds go on over many crashes and some upgrades; each call counts once."""
    one = alone(make)

    def crash():
        if random.randrange(8) == 0:
            one.run("daemon", "restart")
        one.crash()

    go_on_over(one, works(one, apart=True) + once_each(one), crash, CRASHES)


@pytest.mark.slow(2)
def ignored_too(make):
    """So do they in what is ignored."""
    one = alone(make)
    write(one.path(".peerfsignore"), b"*\n")
    go_on_over(one, works(one, apart=True) + once_each(one), one.crash, CRASHES // 5)
    assert one.status()["files"] == 1
    with open(one.path("f"), "wb", buffering=0) as f:
        os.rename(one.path("f"), one.path(".peerfsignore"))
        f.write(b"a")
        one.crash()
        f.write(b"b")
    assert read(one.path(".peerfsignore")) == b"ab"


def what_is_held(make):
    """Files without a name keep their bytes, a half read directory its place, a lock its holder."""
    one = alone(make)
    names = [f"{k:040}" for k in range(3000)]
    for name in names:
        os.mknod(one.path(name))
    data = os.urandom(300_000)
    unnamed = os.open(one.dir, os.O_TMPFILE | os.O_RDWR | os.O_DIRECT)
    os.write(unnamed, data)
    with os.scandir(one.dir) as entries, open(one.path(names[-1]), "rb") as locked:
        fcntl.flock(locked, fcntl.LOCK_EX)
        seen = [next(entries).name for _ in range(100)]
        os.unlink(one.path(seen[-1]))
        one.crash()
        one.crash()
        assert sorted(seen + [e.name for e in entries]) == names
        assert subprocess.call(["flock", "-n", locked.name, "true"]) == 1
    assert os.pread(unnamed, len(data) + 1, 0) == data
    os.close(unnamed)
    eventually(lambda: not one.status()["files_unsealed"], what="its bytes to go")
    one.run("umount", one.dir)
    eventually(lambda: not one.order(), what="the manager to let go")


def others_go_on(make):
    """Nothing cached outlasts a change elsewhere, and no handle slips onto another version."""
    one, other = with_another(make)
    os.mkdir(other.path("d"))
    for name in "old", "held", "d/cached", "d/gone":
        write(other.path(name), b"first")
    same(one, other)
    old, held = (os.open(one.path(name), os.O_RDWR | os.O_DIRECT) for name in ("old", "held"))
    write(other.path("old"), b"second")
    same(one, other)
    newer = os.open(one.path("old"), os.O_RDONLY | os.O_DIRECT)
    one.order("kill")
    for name in "held", "d/cached", "d/new":
        write(other.path(name), b"while it was away")
    os.unlink(other.path("d/gone"))
    one.order("launch")
    same(one, other)
    assert not os.path.exists(one.path("d/gone"))
    assert os.pread(held, 99, 0) == b"first" and os.pread(newer, 99, 0) == b"second"
    for act in os.fstat, lambda fd: os.read(fd, 9), lambda fd: os.write(fd, b"x"), \
            lambda fd: os.ftruncate(fd, 0):
        assert fails(errno.ESTALE, lambda act=act: act(old))
    for fd in old, held, newer:
        os.close(fd)
    assert same(one, other)["old"][1] == b"second"


def held_without_a_handle(make):
    """The kernel is told of a change of what it was told of by the daemon before."""
    one, other = make("one", Unit), make("other")
    one.run("config", "set", "folder.docs.inotify", "no")  # events would look at it
    one.crash()
    one.create()
    other.join(one.invite())
    write(other.path("f"), b"first")
    same(one, other)
    held = os.open(one.path("f"), os.O_PATH)
    assert os.fstat(held).st_size == 5
    one.crash()
    write(other.path("f"), b"much longer")
    eventually(lambda: os.fstat(held).st_size == 11, what="its new size")


def a_command_in_the_gap(make):
    """It waits for the manager's daemon: one of its own would not have the mount."""
    one = alone(make)
    one.order("kill")
    with subprocess.Popen([PEERFS, "daemon", "start"], env=one.environ) as command:
        eventually(lambda: read(f"/proc/{command.pid}/stat").split()[2] in b"SZ", what="its look")
        one.order("launch")
    assert command.returncode == 0 and os.listdir(one.dir) == []


def poker(one):
    """The process of its peerfs-poke."""
    for pid in filter(str.isdigit, os.listdir("/proc")):
        if read(f"/proc/{pid}/cmdline") == f"peerfs-poke\0docs\0{one.dir}\0".encode():
            return int(pid)
    return None


def an_order_is_not_carried_out(make):
    """A removal that was to be played to watchers for the last daemon removes nothing."""
    one, other = with_another(make)
    write(one.path("f"), b"first")
    same(one, other)
    found = []
    eventually(lambda: one.status()["inotify"] and not found.append(poker(one)), what="events")
    freeze(found[-1])
    try:
        os.unlink(other.path("f"))
        same(one, other)
        one.crash()
        write(one.path("f"), b"second")
    finally:
        os.kill(found[-1], signal.SIGCONT)
    eventually(lambda: one.ended(found[-1]), what="its end")
    assert read(one.path("f")) == b"second"
    eventually(lambda: one.status()["inotify"], what="events again")


def nobody_waits_for_ever(make):
    """A mount that cannot go on is ended, as is that of a daemon that stops."""
    one = alone(make)

    def other_format():
        one.order("kill", "spoil", "launch")

    def folder_is_gone():
        one.order("kill")
        os.rename(one.home + "/data/folders", one.home + "/away")
        one.order("launch")

    def stopped():
        one.stop()
        assert one.order("launch") == 0

    for trouble in other_format, stopped, folder_is_gone:
        held = os.open(one.dir, os.O_PATH)
        trouble()
        assert fails(errno.ENOTCONN, lambda fd=held: os.listdir(f"/proc/self/fd/{fd}"))
        os.close(held)
        if trouble is folder_is_gone:
            eventually(lambda: not one.order(), what="the manager to let go")
        else:
            assert os.listdir(one.dir) == [] and one.order() == 2, "it is mounted anew"
