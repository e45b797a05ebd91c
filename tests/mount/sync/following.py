# SPDX-License-Identifier: MIT
"""A read-only handle shows what another device appends, and nothing else."""

import contextlib
import fcntl
import mmap
import os
import random
import select
import subprocess

import pytest

from devices import FULL, PATIENCE, eventually, helper, pair, read, write
from inotify import Watch
from saving import append

pytestmark = pytest.mark.devices


@helper
def shared_log(make, data):
    a, b = pair(make)
    write(a.path("log"), data)
    eventually(lambda: os.stat(b.path("log")).st_size == len(data), what="the log")
    return a, b


@helper
def await_size(fd, size):
    eventually(lambda: os.fstat(fd).st_size == size, what=f"a size of {size}")


@helper
@contextlib.contextmanager
def tail(output, *args):
    with open(output, "wb") as file:
        process = subprocess.Popen(["tail", "-s", "0.02", *args], stdout=file,
                                   stderr=subprocess.DEVNULL)
    try:
        yield lambda text: eventually(lambda: read(output) == text, what=f"{text} from tail")
    finally:
        process.kill()
        process.wait()


def tail_follows_over_a_restart_and_a_rotation(make):
    a, b = shared_log(make, b"1\n")
    log = b.path("log")
    with tail(b.home + "/name", "-F", log) as by_name, tail(b.home + "/fd", "-f", log) as by_fd:
        text = b"1\n"
        for line in (b"", b"2\n", b"3\n", b"4\n"):
            if line == b"4\n":
                b.run("daemon", "restart")
            append(a.path("log"), line)
            text += line
            by_name(text)
            by_fd(text)
        os.rename(a.path("log"), a.path("log.1"))
        write(a.path("log"), b"new\n")
        by_name(text + b"new\n")
        append(a.path("log.1"), b"late\n")
        append(a.path("log"), b"newer\n")
        by_fd(text + b"late\n")
        by_name(text + b"new\nnewer\n")


def watchers_of_each_handle_hear_of_growth(make):
    """Each handle is opened on another version, and is read only after an event for its inode."""
    a, b = shared_log(make, b"0")
    eventually(lambda: b.status()["inotify"], what="peerfs-poke")
    with contextlib.ExitStack() as stack:
        readers = []
        for _ in range(4):
            file = stack.enter_context(open(b.path("log"), "rb", buffering=0))
            readers.append((file, stack.enter_context(contextlib.closing(Watch(b.path("log"))))))
            file.read()
            added = os.urandom(3000)
            append(a.path("log"), added)
            for file, watch in readers:
                got = b""
                while got != added:
                    assert select.select([watch.fd], [], [], PATIENCE)[0], "no event"
                    watch.take()
                    got += file.read()


@pytest.mark.slow(2)
def a_busy_reader_gets_exactly_the_appended_bytes(make):
    """The reader keeps the last page in the kernel's cache while the file grows."""
    rng = random.Random(1)
    sizes = (1, 90, 700, 5000, 70000)
    parts = [rng.randbytes(rng.choice(sizes)) for _ in range(1500 if FULL else 60)]
    parts[30] = bytes(3 << 20)
    a, b = shared_log(make, b"")
    with open(b.path("log"), "rb", buffering=0) as file:
        for part in parts:
            append(a.path("log"), part)
            got = bytearray()

            def complete(got=got, part=part):
                got += file.read()
                return len(got) >= len(part)

            eventually(complete, what="the appended bytes", pause=0.0002)
            assert got == part


def a_rewritten_file_is_not_mixed_in(make):
    """The second file grows after the first was examined, because one thread handles both."""
    a, b = shared_log(make, b"old")
    write(a.path("control"), b"1")
    eventually(lambda: read(b.path("control")) == b"1", what="the second file")
    with open(b.path("log"), "rb", buffering=0) as file, open(b.path("control"), "rb") as control:
        with mmap.mmap(file.fileno(), 0, prot=mmap.PROT_READ) as mapping:
            append(a.path("log"), b"er")
            await_size(file.fileno(), 5)
            write(a.path("log"), b"oldEr and longer")
            for size in (2, 3):
                append(a.path("control"), b"x")
                await_size(control.fileno(), size)
            assert read(b.path("log")) == b"oldEr and longer"
            assert (file.read(), mapping[:]) == (b"older", b"old")


def growth_resumes_after_the_author_returns(make):
    """A writer keeps the handle from growing until the author is gone.  A restart checks again."""
    data = os.urandom(100_000)
    a, b = shared_log(make, data[:50_000])
    b.run("config", "set", "folder.docs.working_set", "0")
    with open(b.path("log"), "rb", buffering=0) as file:
        with open(b.path("log"), "r+b"):
            append(a.path("log"), data[50_000:])
            eventually(lambda: os.stat(b.path("log")).st_size == len(data), what="the version")
            a.stop()
        b.run("daemon", "restart")
        assert os.fstat(file.fileno()).st_size == 50_000
        a.start()
        await_size(file.fileno(), len(data))
        assert file.read() == data


def locks_hold_while_the_contents_stay(make):
    """Remote changes of name and attributes keep the kernel's inode, which carries the locks."""
    a, b = shared_log(make, b"contents")
    with open(b.path("log"), "rb") as holder:
        fcntl.flock(holder, fcntl.LOCK_EX)
        write(a.path("log"), b"contents")
        os.chmod(a.path("log"), 0o600)
        os.rename(a.path("log"), a.path("moved"))
        eventually(lambda: os.path.exists(b.path("moved")), what="the rename")
        with open(b.path("moved"), "rb") as other, pytest.raises(BlockingIOError):
            fcntl.flock(other, fcntl.LOCK_EX | fcntl.LOCK_NB)
