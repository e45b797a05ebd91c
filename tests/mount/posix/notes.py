# SPDX-License-Identifier: MIT
"""notes - what one device alone knows of a file: when it was read, and the room kept for it"""

import errno
import os
import subprocess
import time

from daemons import restart
from devices import eventually, pair, read, remount_directly, same, write
from syscalls import allocate, fails

KEEP_SIZE, PUNCH_HOLE, ZERO_RANGE = 1, 2, 16
MIB = 1 << 20


def later():
    """Until the clock, which counts milliseconds, has moved on."""
    then = time.time_ns() + 2_000_000
    eventually(lambda: time.time_ns() > then)


def times(path):
    st = os.stat(path)
    return st.st_atime_ns, st.st_mtime_ns, st.st_ctime_ns


def moves(path, act=read):
    """Whether act changes the access time; no other time ever changes."""
    before = times(path)
    later()
    act(path)
    after = times(path)
    assert after[1:] == before[1:], (before, after)
    return after[0] != before[0]


def relatime(make):
    """The first read after a change counts, from the kernel's pages too; elsewhere it does not."""
    a, b = pair(make)
    f = a.path("f")
    with open(f, "wb", buffering=0) as still_open:
        still_open.write(b"x" * 8192)
        os.utime(still_open.fileno(), ns=(1, 2))  # as cp -p does
        written = times(f)
        later()
    same(a, b)
    restart(a)
    assert times(f)[1:] == written[1:]  # neither the close nor its version changes one
    there = times(b.path("f"))
    later()
    made = times(f)[0]
    write(f, b"y" * 8192)
    assert times(f)[0] == made
    assert not moves(f, lambda _: os.close(os.open(f, os.O_WRONLY)))
    assert not moves(f, lambda _: os.read(os.open(f, os.O_RDONLY | os.O_NOATIME), 9))
    assert moves(f) and not moves(f)
    eventually(lambda: times(b.path("f"))[1] == times(f)[1], what="the version")
    assert times(b.path("f"))[0] == there[0]
    os.mkdir(a.path("d"))
    assert moves(a.path("d"), os.listdir) and not moves(a.path("d"), os.listdir)


def they_last(make):
    """Over the end of the daemon, be they set or read."""
    a = make("alpha")
    a.create()
    for name in "set", "read":
        write(a.path(name), b"x")
    os.utime(a.path("set"), ns=(111, 222))
    restart(a)
    assert moves(a.path("read"))  # all that this daemon has to keep
    before = times(a.path("set")), times(a.path("read"))
    restart(a)
    assert (times(a.path("set")), times(a.path("read"))) == before and before[0][:2] == (111, 222)
    assert not moves(a.path("read")) and moves(a.path("set"))


def options(make):
    a = make("alpha")
    a.create()
    f = a.path("f")

    def remount(words):
        remount_directly(a.dir, words)

    write(f, b"x")
    for words in "noatime", "ro,strictatime":
        remount(words)
        assert not moves(f) and not moves(a.dir, os.listdir)
    remount("rw,strictatime,nodiratime")
    write(a.path("g"), b"")
    assert moves(f) and moves(f) and not moves(a.dir, os.listdir)
    a.run("daemon", "restart")
    assert moves(f)


def blocks(make):
    """What is reserved counts until it is cut off or punched, and writing there adds nothing."""
    a = make("alpha")
    a.create()

    def has():
        return os.stat(a.path("f")).st_blocks * 512

    with open(a.path("f"), "wb", buffering=0) as f:
        for _ in range(2):
            allocate(f.fileno(), 0, 4095, 2)
            assert has() == 8192
        os.pwrite(f.fileno(), b"ab", 4095)
        allocate(f.fileno(), KEEP_SIZE, 8192, MIB - 8192)
    eventually(lambda: not a.status()["files_unsealed"], what="its version")
    restart(a)
    assert has() == MIB
    with open(a.path("f"), "r+b", buffering=0) as f:
        allocate(f.fileno(), ZERO_RANGE, 0, 2 * MIB)
        assert has() == 2 * MIB
        allocate(f.fileno(), PUNCH_HOLE | KEEP_SIZE, 0, MIB)
        assert has() == MIB
        f.truncate(3 * MIB)
        assert has() == MIB
        f.truncate(MIB + 4096)
        assert has() == 4096
        f.truncate(0)
        assert has() == 0


def blocks_as_elsewhere(make):
    """Only holes are reserved, and only what was reserved is given back."""
    a = make("alpha")
    a.create()
    punch, data = PUNCH_HOLE | KEEP_SIZE, None
    for want, steps in ((1, [(data, 0, 8), (0, 8, 1), (punch, 0, 8)]),
                        (7, [(0, 0, 8)] + [(punch, 3, 1)] * 8),
                        (4, [(data, 0, 4), (ZERO_RANGE, 0, 4)]),
                        (8, [(0, 0, 4), (data, 4, 4)]),
                        (4, [(data, 0, 4), (0, 0, 4)])):
        with open(a.path("f"), "wb", buffering=0) as f:
            for mode, at, size in steps:
                if mode is data:
                    os.pwrite(f.fileno(), os.urandom(size * MIB), at * MIB)
                else:
                    allocate(f.fileno(), mode, at * MIB, size * MIB)
            assert round(os.fstat(f.fileno()).st_blocks * 512 / MIB) == want, steps
        os.unlink(a.path("f"))


def shortened_elsewhere(make):
    a, b = pair(make)
    with open(a.path("f"), "wb") as f:
        allocate(f.fileno(), 0, 0, 8 * MIB)
    eventually(lambda: os.path.getsize(b.path("f")) == 8 * MIB, what="the file")
    assert os.stat(b.path("f")).st_blocks == 0
    write(b.path("f"), b"x")
    eventually(lambda: os.path.getsize(a.path("f")) == 1, what="the version")
    assert os.stat(a.path("f")).st_blocks * 512 <= 4096


def room(make):
    """Other files do not get it, until its file is gone."""
    a = make("alpha")
    disk = os.path.join(a.home, "data", "folders")
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", disk])

    def reserve(name, size):
        with open(a.path(name), "wb") as f:
            allocate(f.fileno(), 0, 0, size)

    def free():
        st = os.statvfs(a.dir)
        return st.f_bavail * st.f_frsize

    try:
        a.create()
        before = free()
        reserve("all", before - MIB // 2)
        os.truncate(a.path("all"), 0)
        reserve("kept", 8 * MIB)
        reserve("gone", 10 * MIB)
        restart(a)
        assert free() <= before - 18 * MIB
        fails(errno.ENOSPC, reserve, "too much", 7 * MIB)
        os.unlink(a.path("gone"))
        eventually(lambda: free() > before - 18 * MIB, what="the room of a removed file")
        with open(a.path("filler"), "wb", buffering=0) as f:
            fails(errno.ENOSPC, lambda: [f.write(os.urandom(65536)) for _ in range(48 * 16)])
            with open(a.path("kept"), "r+b", buffering=0) as kept:
                for _ in range(8 * 16 - 8):  # the index and the journal have grown, too
                    assert kept.write(os.urandom(65536)) == 65536
    finally:
        subprocess.call(["umount", "-l", disk])
