# SPDX-License-Identifier: MIT
"""rest - a daemon of which nothing is asked gives back what it does not need, and then sleeps"""

import errno
import fcntl
import os
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import eventually, read, write
from processes import falls_asleep, told
from syscalls import fails


@pytest.mark.slow(55)
def alone(make):
    """What is sealed leaves the data log though nothing more is done; then no thread wakes, until
    something is due again."""
    a = make("alpha")
    a.create()
    data = os.urandom(300_000)
    write(a.path("f"), data)
    a.run("daemon", "restart")  # which begins another segment
    assert a.status()["data_bytes"] >= len(data)
    write(a.path("in the last segment"), data * 4)
    eventually(lambda: a.status()["data_bytes"] == 0, what="an empty data log", pause=0.5)
    falls_asleep(a.pid())
    with open(a.path("f"), "ab", buffering=0) as f:
        f.write(b"more")
        eventually(lambda: not a.status()["files_unsealed"], what="the version of a quiet file", pause=0.1)
    a.kill()
    a.start()
    assert read(a.path("f")) == data + b"more"


@pytest.mark.slow(35)
def with_an_idle_open_file(make):
    """It sleeps, but still finds a lock that is taken much later."""
    a = make("alpha")
    a.create()
    with open(a.path("f"), "wb") as f:
        falls_asleep(a.pid())
        fcntl.flock(f, fcntl.LOCK_EX)
        eventually(lambda: a.json("claims")["claims"], what="the claim", pause=1)


@pytest.mark.slow(35)
def after_a_full_disk(make):
    """Writes end while there is room to seal them; then the data log gives its room back."""
    a = make("alpha")
    disk = os.path.join(a.home, "data", "folders")
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", disk])
    try:
        a.create()
        with open(a.path("f"), "wb") as f:
            fails(errno.ENOSPC, os.posix_fallocate, f.fileno(), 0, 30 << 20)  # no write could fill it
            os.posix_fallocate(f.fileno(), 0, 20 << 20)
        fails(errno.ENOSPC, write, a.path("f"), os.urandom(48 << 20))
        assert os.path.getsize(a.path("f")) > 16 << 20
        eventually(lambda: a.status()["data_bytes"] == 0, 180, what="an empty data log", pause=0.5)
        write(a.path("g"), os.urandom(4 << 20))
    finally:
        subprocess.call(["umount", "-l", disk])


@pytest.mark.slow(30)
def with_a_data_log_that_cannot_shrink(make):
    """A deleted file that is still open keeps its segments, although the disk is nearly full."""
    a = make("alpha")
    disk = os.path.join(a.home, "data", "folders")
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=128m", "tmpfs", disk])
    try:
        a.create()
        with open(a.path("scratch"), "wb", buffering=0) as scratch:
            os.unlink(a.path("scratch"))
            for _ in range(30):
                scratch.write(b"x" * 4096)
                write(a.path("f"), b"y" * (1 << 20))
            falls_asleep(a.pid())
            assert a.status()["data_bytes"] > 26 << 20  # over a quarter of the free space
    finally:
        subprocess.call(["umount", "-l", disk])


def after_reading(make):
    """The chunks that it kept at hand go, and no thread keeps buffers of its own."""
    a = make("alpha")
    a.create()
    if b"san.so" in read(f"/proc/{a.pid()}/maps"):
        return  # a sanitizer has a heap of its own
    with ThreadPoolExecutor(3) as pool:
        list(pool.map(lambda k: write(a.path(str(k)), b"%07d\n" % k * (1 << 17)), range(150)))
    write(a.path("f"), os.urandom(40 << 20))
    eventually(lambda: not a.status()["files_unsealed"], what="its version")
    pid = a.pid()
    with open(a.path("f"), "rb") as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        f.read()
    eventually(lambda: told(pid, "status", "RssAnon") < 24 << 10,
               what="less than it keeps of chunks", pause=0.5)


@pytest.mark.slow(10)
def after_large_requests(make):
    """Nor do the buffers stay that many programs at once have filled."""
    a = make("alpha")
    a.create()
    pid = a.pid()
    if b"san.so" in read(f"/proc/{pid}/maps"):
        return
    before, data = told(pid, "status", "RssAnon"), bytes(8 << 20)

    def work(k):
        fd = os.open(a.path(str(k)), os.O_RDWR | os.O_CREAT | os.O_DIRECT | os.O_SYNC)
        os.write(fd, data)
        os.pread(fd, len(data), 0)
        os.close(fd)

    with ThreadPoolExecutor(24) as pool:
        list(pool.map(work, range(24)))
    eventually(lambda: told(pid, "status", "RssAnon") - before < 4 << 10,
               what="the memory of before", pause=0.5)


@pytest.mark.slow(10)
def many_idle_folders(make):
    """Each takes little memory, also after a live restart, which copies their tables."""
    a = make("alpha")
    a.create()
    if b"san.so" in read(f"/proc/{a.pid()}/maps"):
        return
    count, before = 8, told(a.pid(), "status", "RssAnon")

    def kib_for_each():
        return (told(a.pid(), "status", "RssAnon") - before) // count

    for k in range(count):
        a.run("create", f"idle{k}", f"{a.dir}-idle{k}")
        write(f"{a.dir}-idle{k}/note", b"text")
    eventually(lambda: kib_for_each() <= 2048, what="2 MiB for each folder", pause=0.5)
    a.run("daemon", "restart")
    eventually(lambda: kib_for_each() <= 2048, what="2 MiB after the restart", pause=0.5)


def threads_follow_the_work(make):
    a = make("alpha")
    a.run("daemon", "start")
    tasks = f"/proc/{a.pid()}/task"
    before = len(os.listdir(tasks))
    a.create()

    def work(k):
        with open(a.path(str(k)), "wb", buffering=0) as f:
            f.write(os.urandom(200_000))
            os.fsync(f.fileno())

    for _ in range(2):
        with ThreadPoolExecutor(16) as pool:
            list(pool.map(work, range(32)))
        eventually(lambda: len(os.listdir(tasks)) - before <= 12, what="few threads")


def another_address(make):
    """Nobody looks for them, and yet an address that the machine gets is one to be invited to."""
    a = make("alpha")
    a.run("config", "set", "device.listen", f"0.0.0.0:{a.port}")
    a.create()
    before = len(a.invite())
    for words in "link add one type veth peer name other", "addr add 192.0.2.7/24 dev one", "link set one up":
        subprocess.check_call(["ip", *words.split()])
    eventually(lambda: len(a.invite()) > before, what="an invitation with one address more", pause=0.5)
