# SPDX-License-Identifier: MIT
"""Programs whose reads wait for contents that only an unresponsive device has."""

import contextlib
import os
import shutil
import signal
import subprocess
import sys

from devices import PATIENCE, eventually, freeze, read, write
from processes import expect

HOUR = "3600"
NEAR = os.urandom(300_000)
# Each reader prints the errno that it got, or 0; a mapping gets a signal instead.
READER = """
import mmap, os, resource, sys, threading
resource.setrlimit(resource.RLIMIT_NOFILE, [resource.getrlimit(resource.RLIMIT_NOFILE)[1]] * 2)
how, is_held, *paths = sys.argv[1:]
def one(fd):
    try:
        if how == "mapped":
            mmap.mmap(fd, 0, prot=mmap.PROT_READ)[0]
        os.readv(fd, [mmap.mmap(-1, 4096)])
        os.write(1, b"0\\n")
    except OSError as e:
        os.write(1, b"%d\\n" % e.errno)
threading.stack_size(1 << 18)
fds = [os.open(path, os.O_DIRECT * (how == "direct")) for path in paths]
if is_held:
    os.write(1, b"opened\\n")
    os.read(0, 1)
for fd in fds:
    threading.Thread(target=one, args=[fd]).start()
"""


@contextlib.contextmanager
def program(*args):
    p = subprocess.Popen(args, stdin=subprocess.PIPE, stdout=subprocess.PIPE)
    try:
        yield p
    finally:
        p.kill()
        p.communicate(timeout=PATIENCE)


def readers(how, *paths):
    return program(sys.executable, "-c", READER, how, "", *paths)


@contextlib.contextmanager
def held_readers(how, *paths):
    """Open the files now, and read them after release().  Once the peer is known to be silent,
    the opens themselves would wait, one after another."""
    with program(sys.executable, "-c", READER, how, "held", *paths) as p:
        expect(p.stdout, "opened\n")
        yield p


def release(p):
    os.write(p.stdin.fileno(), b".")


def errors(p):
    return [int(word) for word in p.communicate(timeout=PATIENCE)[0].split()]


@contextlib.contextmanager
def stopped(device):
    """Connected still, and silent."""
    pid = device.pid()
    freeze(pid)
    try:
        yield
    finally:
        os.kill(pid, signal.SIGCONT)


def far(a, b, count, size=3000):
    """Files that b sees and only a holds, beside one that b holds; their paths at b."""
    write(b.path("near"), NEAR)
    for k in range(count):
        write(a.path(f"far{k}"), os.urandom(size))
    paths = [b.path(f"far{k}") for k in range(count)]
    eventually(lambda: all(os.path.getsize(p) == size for p in paths), what="the files", pause=0.05)
    eventually(lambda: a.settled() and b.settled(), what="quiet")
    return paths


def waiting(device):
    return device.status()["reads_waiting"]


def life_goes_on(b, parked):
    """While at least so many reads wait, before and after."""
    eventually(lambda: waiting(b) >= parked, what=f"{parked} parked reads", pause=0.05)
    for command in (["ls", "-lR", b.dir], ["df", b.dir], ["stat", "--cached=never", b.path("far0")],
                    ["dd", "status=none", "iflag=nocache", "count=0", "if=" + b.path("near")],
                    ["cp", b.path("near"), b.path("written")]):
        subprocess.run(command, stdout=subprocess.DEVNULL, check=True, timeout=PATIENCE)
    assert subprocess.check_output(["cat", b.path("near")], timeout=PATIENCE) == NEAR
    assert waiting(b) >= parked
    assert not parked or b"a read of" not in read(b.log), "those that wait now are others"


def fetched(device):
    return device.status()["fetched_bytes"]


def cat_as(device, name, path):
    """What cat does under another name."""
    link = os.path.join(device.home, name)
    if not os.path.exists(link):
        os.symlink(shutil.which("cat"), link)
    return subprocess.run([link, path], capture_output=True, check=False, timeout=PATIENCE,
                          env={"LC_ALL": "C"})
