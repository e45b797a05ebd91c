# SPDX-License-Identifier: MIT
"""thrift - what work on a mount costs the daemon in requests, descriptors, memory and disk"""

import errno
import os
import shutil
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

from daemons import alone, await_versions, stop
from devices import eventually, freeze, helper, read, write
from processes import grows, told
from syscalls import fails

FILES = 2000


@helper
def many(make):
    """A device with many long names, of which its kernel knows none."""
    a = alone(make)
    for k in range(FILES):
        os.mknod(a.path(f"{k:0200}"))
    stop(a)
    a.start()
    return a, a.pid()


def contents(make):
    """Writes come by the MiB, pages stay over a close, and a copy moves no bytes."""
    a = alone(make)
    pid, data = a.pid(), os.urandom(32 << 20)
    unsealed = os.open(a.dir, os.O_TMPFILE | os.O_WRONLY)
    assert grows(pid, "syscr", lambda: os.write(unsealed, data)) < 64
    os.close(unsealed)
    write(a.path("f"), data)
    await_versions(a)
    assert read(a.path("f")) == data
    eventually(lambda: grows(pid, "wchar", lambda: read(a.path("f"))) < 1 << 16, what="kept pages")
    with open(a.path("f"), "rb") as f, open(a.path("copy"), "wb") as copy:
        assert grows(pid, "wchar", lambda: (os.copy_file_range(f.fileno(), copy.fileno(), len(data)),
                                            copy.close(), await_versions(a))) < len(data) // 16
    assert read(a.path("copy")) == data


def buffers(make):
    """Programs get a large buffer for a new file, but not for one that they might download."""
    a = alone(make)
    with open(a.path("f"), "wb", buffering=0) as f:
        assert os.fstat(f.fileno()).st_blksize == 1 << 20
        f.write(b"text")
    assert os.stat(a.path("f")).st_blksize == 128 << 10


def names(make):
    """Attributes come with the names, the kernel keeps both and what is not there; open files take no
    descriptors."""
    a, pid = many(make)
    assert grows(pid, "syscr", lambda: [e.stat() for e in os.scandir(a.dir)]) < FILES // 2
    eventually(lambda: grows(pid, "wchar", lambda: os.listdir(a.dir)) < FILES, what="a kept listing")
    assert grows(pid, "syscr", lambda: [os.path.exists(a.path("none")) for _ in range(500)]) < 50
    before = len(os.listdir(f"/proc/{pid}/fd"))
    held = [os.open(a.path(name), os.O_RDWR) for name in os.listdir(a.dir)[:500]]
    assert len(os.listdir(f"/proc/{pid}/fd")) < before + 10
    for fd in held:
        os.close(fd)


def lookup_counts(make):
    """However the kernel has heard of a directory, and how often: its node goes with the last forget."""
    a = alone(make)
    before = a.status()["nodes"]
    for k in range(300):
        os.makedirs(a.path("top", str(k), "below"))
    stop(a)
    a.start()
    for k in range(300):
        os.stat(a.path("top", str(k), "below"))
        os.rename(a.path("top", str(k)), a.path("top", f"moved{k}"))
        with os.scandir(a.path("top")) as entries:  # most of an answer is not wanted
            next(entries).stat()
        fails(errno.EEXIST, os.mkdir, a.path("top", f"moved{k}"))  # which looks again
    assert a.status()["nodes"] > before
    shutil.rmtree(a.path("top"))
    eventually(lambda: a.status()["nodes"] == before, what="no node but the root")


def readers(make):
    """Those who are in the midst of one directory share its list."""
    a, pid = many(make)
    before, held = told(pid, "status", "RssAnon"), [os.scandir(a.dir) for _ in range(100)]
    for entries in held:
        next(entries)
    if b"san.so" not in read(f"/proc/{pid}/maps"):  # a sanitizer has a heap of its own
        assert told(pid, "status", "RssAnon") - before < 20 << 10
    for entries in held[::10]:
        assert len(list(entries)) == FILES - 1
    for entries in held:
        entries.close()


def lookups_side_by_side(make):
    """The kernel asks for a name while it waits for another in that directory."""
    a = alone(make)
    pid, control = a.pid(), "/sys/fs/fuse/connections"
    if not os.path.ismount(control):
        subprocess.check_call(["mount", "-t", "fusectl", "fusectl", control])
    waiting = f"{control}/{os.minor(os.stat(a.dir).st_dev)}/waiting"
    with ThreadPoolExecutor(8) as pool:
        freeze(pid)
        try:
            for name in "abcdefgh":
                pool.submit(os.path.exists, a.path(name))
            eventually(lambda: int(read(waiting)) >= 4, what="several lookups")
        finally:
            os.kill(pid, signal.SIGCONT)
