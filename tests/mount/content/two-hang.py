# SPDX-License-Identifier: MIT
"""two-hang - whatever becomes of the devices that hold a file, nothing hangs

No case looks at a clock.  Where reads may wait for an hour, what ends meanwhile has not waited for
them; and a read has ended in its time if the daemon has let it wait once.
"""

import contextlib
import errno
import os
import signal
import subprocess
import sys

import pytest

from devices import PATIENCE, eventually, pair, read, write
from hangs import (HOUR, NEAR, errors, far, held_readers, life_goes_on, program, readers, release,
                   stopped, waiting)
from network import Machine, switch
from processes import expect


def cabled(make, read_timeout):
    a, b, net = make("alpha", Machine), make("beta", Machine), switch()
    a.plug(net, "192.0.2.1")
    b.plug(net, "192.0.2.2")
    b.run("config", "set", "folder.docs.read_timeout", read_timeout)
    a.create()
    b.join(a.invite())
    return a, b


def killed(p):
    assert p.poll() is None
    p.terminate()
    assert p.wait(PATIENCE) == -signal.SIGTERM


def a_thousand_parked(make):
    """A peer is stopped: a thousand reads wait, hold up nobody, and end with their process."""
    a, b = pair(make, read_timeout=HOUR)
    # The session with the stopped peer lasts 45 seconds, and a slowed daemon would need longer.
    maps = read(f"/proc/{b.pid()}/maps")
    paths = far(a, b, 102 if b"libtsan" in maps or b"delay.so" in maps else 1002)
    with contextlib.ExitStack() as ends:
        crowd = ends.enter_context(held_readers("plain", *paths[2:]))
        others = [ends.enter_context(held_readers(how, path))
                  for how, path in zip(("direct", "mapped"), paths)]
        with stopped(a):
            for p in crowd, *others:
                release(p)
            life_goes_on(b, len(paths))
            for p in crowd, *others:
                killed(p)
            before = waiting(b)
            patient = ends.enter_context(readers("direct", paths[0]))
            eventually(lambda: waiting(b) > before, what="one more")
        assert errors(patient) == [0]
    eventually(lambda: waiting(b) == 0, what="the end of all")


def more_than_the_kernel_sends(make):
    """The kernel has only so many read-aheads under way: absent bytes do not get them all."""
    a, b = pair(make, read_timeout=HOUR)
    steps, step = 4200, 8192
    path, = far(a, b, 1, steps * step)
    advise = f"""import os, sys
fd = os.open(sys.argv[1], os.O_RDONLY)
for k in range({steps}):
    os.posix_fadvise(fd, k * {step}, {step}, os.POSIX_FADV_WILLNEED)
print(flush=True)
os.write(1, os.pread(fd, {step}, {(steps - 1) * step}))"""
    with contextlib.ExitStack() as ends:
        with stopped(a):
            p = ends.enter_context(program(sys.executable, "-c", advise, path))
            expect(p.stdout, "\n")
            life_goes_on(b, 1)
            assert p.poll() is None  # whose read-ahead was refused waits like any other
        assert p.communicate(timeout=PATIENCE)[0] == read(a.path("far0"))[-step:]


def cable_pulled(make):
    """In the middle of a file; the read waits alone, and goes on when the cable is back."""
    a, b = cabled(make, HOUR)
    path, = far(a, b, 1, 12 << 20)
    with program("cat", path) as cat:  # which gets no further than its pipe lets it
        first = os.read(cat.stdout.fileno(), 1)
        a.unplug()
        with subprocess.Popen(["cmp", "-i", "0:1", "-", a.path("far0")], stdin=cat.stdout) as rest:
            try:
                life_goes_on(b, 1)
                assert cat.poll() is None
                a.ip("link set eth0 up")
                assert rest.wait(PATIENCE) == 0 and first == read(a.path("far0"))[:1]
            finally:
                rest.kill()


def waits_once(b, paths, error):
    """The kernel asks again for a page whose read-ahead has failed, for each who waits for it."""
    with contextlib.ExitStack() as ends:
        for path in paths:  # or the opens could fail, and not the reads
            ends.enter_context(open(path, "r+b"))
        plain = ends.enter_context(readers("plain", *[paths[0]] * 3))
        direct = ends.enter_context(readers("direct", paths[1]))
        mapped = ends.enter_context(readers("mapped", paths[2]))
        assert errors(plain) == [error] * 3 and errors(direct) == [error]
        assert mapped.wait(PATIENCE) == -signal.SIGBUS
    lines = [os.path.basename(path).encode() + b" failed" for path in paths]
    eventually(lambda: all(line in read(b.log) for line in lines), what="the reasons in the log")
    assert [read(b.log).count(line) for line in lines] == [1, 1, 1], read(b.log)


def ends_by_itself(make):
    """After one read_timeout, with the reason; whoever opens the file then has a try of his own."""
    a, b = cabled(make, "2")
    b.run("config", "set", "folder.docs.working_set", "0")  # It would fetch the later files.
    paths = far(a, b, 3, 20_000)
    with stopped(a):
        waits_once(b, paths, errno.ETIMEDOUT)
    assert read(paths[2]) == read(a.path("far2"))
    paths = [path + "-again" for path in paths]  # nothing of these is wanted yet
    for path in paths:
        write(a.path(os.path.basename(path)), os.urandom(20_000))
    eventually(lambda: all(os.path.getsize(path) for path in paths), what="more files")
    a.unplug()
    waits_once(b, paths, errno.ETIMEDOUT)


def holder_killed(make):
    """Reads wait for it, but not on a device that is paused."""
    a, b = pair(make, read_timeout=HOUR, working_set="0")
    early, *paths = far(a, b, 4, 20_000)
    a.kill()
    eventually(lambda: b.connected() == 0, what="solitude")
    with program("cat", early) as cat:
        life_goes_on(b, 1)
        b.run("pause")
        assert cat.wait(PATIENCE) == 1
    waits_once(b, paths, errno.EHOSTUNREACH)
    life_goes_on(b, 0)


def holder_restarts(make):
    """All settings are the defaults.  A third device stays connected, and lacks the file."""
    a, b = pair(make)
    make("gamma").join(a.invite())
    path, = far(a, b, 1, 20_000)
    contents = read(a.path("far0"))
    eventually(lambda: b.connected() == 2, what="both connections")
    a.stop()
    eventually(lambda: b.connected() == 1, what="the end of one")
    with program("cat", path) as cat:
        eventually(lambda: waiting(b) or cat.poll(), what="the read")
        a.start()
        assert cat.communicate(timeout=PATIENCE)[0] == contents


def network_lost(make):
    """A long read_timeout also applies after a start, but only while there is a network."""
    a, b = cabled(make, HOUR)
    path, = far(a, b, 1, 20_000)
    a.stop()
    b.run("daemon", "restart")
    with program("cat", path) as cat:
        eventually(lambda: waiting(b) or cat.poll(), what="the read")
        with pytest.raises(subprocess.TimeoutExpired):
            cat.wait(1.5)  # That is longer than the wait of a device that expects nobody.
        b.unplug()
        assert cat.wait(PATIENCE) == 1


def daemon_killed(make):
    """Under reads that wait: they end, nothing hangs in the dead mount, the next one works."""
    a, b = pair(make, read_timeout=HOUR)
    paths = far(a, b, 50)
    with stopped(a), readers("plain", *paths) as p:
        life_goes_on(b, 50)
        b.kill()
        got = errors(p)
        assert len(got) == 50 and set(got) <= {errno.ENOTCONN, errno.ECONNABORTED}, got
        for command in ["ls", "-lR"], ["df"], ["stat"]:
            subprocess.run([*command, b.dir], capture_output=True, check=False, timeout=PATIENCE)
    b.start()
    eventually(lambda: b.connected() == 1, what="a connection")
    assert read(b.path("near")) == NEAR and read(paths[0]) == read(a.path("far0"))
