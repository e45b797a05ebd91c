# SPDX-License-Identifier: MIT
"""two-caches - what the kernel remembers of a mount is never wrong for longer than a moment

The kernel is told to believe names and attributes for a day; so each change from elsewhere must
reach it exactly.  The last case compares what a mount shows through hot caches with what it shows
when it is mounted afresh.
"""

import contextlib
import ctypes
import errno
import mmap
import os
import random
import signal
import subprocess
import sys
import threading

import pytest

from devices import PATIENCE, eventually, freeze, pair, read, same, tree, write
from kernel_caches import attributes, walk


def names_and_attributes(make):
    """Whatever was looked at before, what another device does to it shows: names, modes, sizes."""
    a, b = pair(make)
    os.makedirs(a.path("d", "e"))
    write(a.path("d", "f"), b"one")
    write(a.path("x"), b"x")
    eventually(lambda: read(b.path("x")) == b"x", what="x")

    assert not os.path.exists(b.path("d", "new"))
    write(a.path("d", "new"), b"")
    eventually(lambda: os.path.exists(b.path("d", "new")), what="a name looked for in vain before")

    os.chmod(a.path("d", "f"), 0o640)
    eventually(lambda: os.stat(b.path("d", "f")).st_mode & 0o777 == 0o640, what="the mode")
    os.utime(a.path("d", "f"), ns=(5, 5))
    eventually(lambda: os.stat(b.path("d", "f")).st_mtime_ns == 5, what="the time")
    write(a.path("d", "f"), b"longer than one")
    eventually(lambda: os.stat(b.path("d", "f")).st_size == 15, what="the size")
    assert read(b.path("d", "f")) == b"longer than one"
    os.truncate(a.path("d", "f"), 4)
    eventually(lambda: read(b.path("d", "f")) == b"long", what="the truncation")

    fd = os.open(b.path("d", "e"), os.O_RDONLY | os.O_DIRECTORY)
    os.rename(a.path("d", "e"), a.path("moved"))
    eventually(lambda: os.path.isdir(b.path("moved")), what="a directory that moved")
    assert not os.path.exists(b.path("d", "e"))
    write(a.path("moved", "inside"), b"1")
    eventually(lambda: os.listdir(fd) == ["inside"], what="a name in a directory held open")
    os.close(fd)

    for _ in range(3):  # the second time the kernel need not ask
        assert sorted(os.listdir(b.path("d"))) == ["f", "new"]
    write(a.path("d", "newer"), b"")
    eventually(lambda: sorted(os.listdir(b.path("d"))) == ["f", "new", "newer"], what="a new name")
    os.unlink(a.path("d", "newer"))
    eventually(lambda: sorted(os.listdir(b.path("d"))) == ["f", "new"], what="a name less")

    os.unlink(a.path("x"))
    eventually(lambda: not os.path.exists(b.path("x")), what="the removal")
    os.link(a.path("d", "f"), a.path("hard"))
    eventually(lambda: os.stat(b.path("d", "f")).st_nlink == 2, what="the link count")
    ino = os.stat(b.path("hard")).st_ino
    assert ino == os.stat(b.path("d", "f")).st_ino
    os.setxattr(a.path("hard"), "user.k", b"v")
    eventually(lambda: os.listxattr(b.path("d", "f")) == ["user.k"], what="the attribute")


def absent_names(make):
    """What was looked for in vain shows when it comes: by any way, over an upgrade, among very many."""
    a, b = pair(make)
    write(a.path("x"), b"x")
    ways = {"made": lambda path: write(path, b""), "dir": os.mkdir,
            "linked": lambda path: os.link(a.path("x"), path),
            "moved": lambda path: os.rename(a.path("made"), path)}
    assert not any(os.path.lexists(b.path(name)) for name in [*ways, "later", "0"])
    for name, way in ways.items():
        way(a.path(name))
        eventually(lambda name=name: os.path.lexists(b.path(name)), what=name)
    b.run("daemon", "restart")
    write(a.path("later"), b"")
    eventually(lambda: os.path.lexists(b.path("later")), what="one after an upgrade")
    assert not any(os.path.lexists(b.path(str(k))) for k in range(20000))
    for name in "0", "16383", "16384", "19999":
        write(a.path(name), b"")
        eventually(lambda name=name: os.path.lexists(b.path(name)), what=name)


@contextlib.contextmanager
def meanwhile(act):
    """Another thread does that again and again."""
    over = threading.Event()

    def again():
        while not over.is_set():
            act()

    thread = threading.Thread(target=again)
    thread.start()
    try:
        yield
    finally:
        over.set()
        thread.join()


@pytest.mark.slow(5)
def made_while_absent_names_go(make):
    """Each create begins with a name that is not there.  When those are forgotten, as they are for a
    directory that moves elsewhere, the new file does not lose its name."""
    a, b = pair(make)
    os.mkdir(a.path("x"))
    os.mkdir(b.path("w"))
    same(a, b)

    def move():
        for old, new in "xy", "yx":
            os.rename(a.path(old), a.path(new))
            eventually(lambda new=new: os.path.exists(b.path(new)), what="the move", pause=0.001)

    with meanwhile(move):
        for k in range(60):
            fds = [os.open(b.path("w", f"{k}-{n}"), os.O_CREAT | os.O_WRONLY) for n in range(50)]
            names = [os.readlink(f"/proc/self/fd/{fd}") for fd in fds]
            for fd in fds:
                os.close(fd)
            assert not [n for n in names if n.endswith("(deleted)")], names


def restored_at_once(make):
    """What was looked for in vain is there when "restore" has ended, however busy its directory."""
    a = make("alpha")
    a.create()
    for k in range(20):
        write(a.path(str(k)), b"x")
    eventually(lambda: not a.status()["files_unsealed"], what="versions")
    with subprocess.Popen([sys.executable, "-c", "import os\nwhile True: os.mkdir('t'); os.rmdir('t')"],
                          cwd=a.dir) as busy:
        try:
            for path in (a.path(str(k)) for k in range(20)):
                os.unlink(path)
                assert not os.path.exists(path)
                a.run("restore", path)
                assert os.path.exists(path), path
        finally:
            busy.kill()


def united_while_open(make):
    """Two directories of one name are one: whoever has either open sees what comes into it."""
    for first in (0, 1):
        pair_of = pair(lambda n, first=first: make(f"{n}{first}"))
        a, b = pair_of[first], pair_of[1 - first]
        b.unmount()
        b.stop()
        os.mkdir(a.path("d"))
        write(a.path("d", "there"), b"")
        eventually(lambda a=a: not a.status()["files_unsealed"], what="a version")
        a.unmount()
        a.stop()
        b.start()
        os.mkdir(b.path("d"))
        fd = os.open(b.path("d"), os.O_RDONLY | os.O_DIRECTORY)
        assert not os.listdir(fd) and not os.listdir(fd)
        assert not any(os.access(name, os.F_OK, dir_fd=fd) for name in ("there", "new"))
        a.start()
        eventually(lambda fd=fd: os.access("there", os.F_OK, dir_fd=fd), what="a name that it lacked")
        assert not os.access("new", os.F_OK, dir_fd=fd)
        eventually(lambda fd=fd: os.listdir(fd) == ["there"], what="what was in the other")
        write(a.path("d", "new"), b"")
        eventually(lambda fd=fd: os.access("new", os.F_OK, dir_fd=fd), what="another")
        eventually(lambda fd=fd: sorted(os.listdir(fd)) == ["new", "there"], what="what comes")
        held = f"/proc/self/fd/{fd}/"
        write(held + "made", b"")
        write(b.path("moved"), b"")
        os.rename(b.path("moved"), held + "moved")
        same(a, b)
        for name in "there", "made", "moved":
            assert read(held + name) == b""
            write(a.path("t"), b"saved")
            os.rename(a.path("t"), a.path("d", name))
            eventually(lambda path=held + name: read(path) == b"saved", what="what replaced " + name)
        os.close(fd)


def replaced_under_a_reader(make):
    """A file replaced on the other device is old or new here, never neither, never a mixture."""
    a, b = pair(make)
    size = 200_000
    write(a.path("t"), b"0" * size)
    eventually(lambda: len(read(b.path("t"))) == size, what="t")
    stop = threading.Event()
    seen, wrong = set(), []

    def reader():
        while not stop.is_set():
            try:
                data = read(b.path("t"))
            except OSError as e:
                wrong.append(repr(e))
                continue
            seen.add(data[:1])
            if len(data) != size or data.strip(data[:1]):
                wrong.append((len(data), {data[k:k + 1] for k in range(0, len(data), 4096)}))

    threads = [threading.Thread(target=reader) for _ in range(2)]
    for t in threads:
        t.start()
    for k in range(30):
        digit = b"%d" % (k % 10)
        if k % 2:
            write(a.path("temporary"), digit * size)
            os.rename(a.path("temporary"), a.path("t"))
        else:
            write(a.path("t"), digit * size)
        eventually(lambda d=digit: d in seen, what="the next version")
        seen.clear()
        os.mkdir(b.path(f"answer {k}"))  # otherwise alpha would batch its changes
    stop.set()
    for t in threads:
        t.join()
    assert not wrong, (len(wrong), wrong[:3])


def old_handles(make):
    """Handle and mapping keep their version, size and number; what is written by one merges."""
    a, b = pair(make)
    write(a.path("f"), b"a" * 100_000)
    os.link(a.path("f"), a.path("g"))
    eventually(lambda: len(read(b.path("g"))) == 100_000, what="f")
    fd = os.open(b.path("f"), os.O_RDWR)
    with mmap.mmap(fd, 100_000, prot=mmap.PROT_READ) as m:
        assert m[0:1] == b"a"
        ino = os.fstat(fd).st_ino
        write(a.path("f"), b"b" * 50_000)
        for name in "f", "g":
            eventually(lambda n=name: read(b.path(n)) == b"b" * 50_000, what="the new version")
            assert os.stat(b.path(name)).st_ino == ino
        assert os.fstat(fd).st_size == 100_000 and os.fstat(fd).st_ino == ino
        assert m[99_999:] == b"a" and m[50_000:50_001] == b"a"
    assert os.pread(fd, 10, 99_990) == b"a" * 10
    newer = os.stat(b.path("f")).st_mtime_ns
    os.posix_fallocate(fd, 0, 1)
    os.fchmod(fd, 0o600)
    eventually(lambda: os.stat(b.path("f")).st_mode & 0o777 == 0o600, what="the mode, by the name")
    assert os.stat(b.path("f")).st_mtime_ns == newer
    os.pwrite(fd, b"w", 0)
    assert os.pread(fd, 2, 0) == b"wa" and read(b.path("f"))[:2] == b"bb"
    os.close(fd)
    shown = same(a, b)
    contents = {what for _, what in shown.values()}
    assert b"b" * 50_000 in contents, "the other device's version is lost"
    assert b"w" + b"a" * 99_999 in contents, "what was written by the old handle is lost"


def unlinked_elsewhere(make):
    """A file removed on the other device is read to its end by who has it open here."""
    a, b = pair(make)
    write(a.path("f"), b"a" * 100_000)
    eventually(lambda: len(read(b.path("f"))) == 100_000, what="f")
    with open(b.path("f"), "rb") as f:
        os.unlink(a.path("f"))
        eventually(lambda: not os.path.exists(b.path("f")), what="the removal")
        assert len(f.read()) == 100_000
        assert os.fstat(f.fileno()).st_nlink == 0


def no_writing_to_what_is_gone(make):
    """The kernel may open what another device has removed: what was written to that would be lost."""
    a, b = pair(make)
    names = "there", "held", "here"
    for name in names:
        write(a.path(name), b"old")
    same(a, b)
    writer, reader = os.open(b.path("held"), os.O_RDWR), os.open(b.path("there"), os.O_RDONLY)
    for name in names:  # so those two are on versions of before
        write(a.path(name), b"newer")
        eventually(lambda name=name: read(b.path(name)) == b"newer", what=name)
    there, held, here = (os.open(b.path(name), os.O_PATH) for name in names)
    os.unlink(a.path("there"))
    os.unlink(a.path("held"))
    os.unlink(b.path("here"))
    same(a, b)
    for change in lambda path: write(path, b"work"), lambda path: os.truncate(path, 1):
        change(f"/proc/self/fd/{here}")  # as on any file system
        for k, fd in enumerate((there, held, reader)):
            try:
                change(f"/proc/self/fd/{fd}")
                raise AssertionError(f"number {k} was written to")
            except OSError as e:
                assert e.errno == errno.ESTALE, e
    for fd in writer, reader, there, held, here:
        os.close(fd)


def unread():
    """Whether more than an acknowledgement lies in a socket of this network."""
    rows = read("/proc/self/net/tcp").splitlines()[1:]
    return any(int(row.split()[4].split(b":")[1], 16) > 300 for row in rows)


def as_it_arrives(a, b, name, there, here):
    """here(path) on b, in the moment in which the bundle of there(path) on a comes."""
    pid = b.pid()
    eventually(lambda: a.settled() and b.settled(), what="quiet")
    os.stat(b.path(name))
    doer = threading.Thread(target=here, args=(b.path(name),))
    freeze(pid)  # so both wait for it when it goes on
    try:
        there(a.path(name))
        doer.start()
        eventually(unread, what="the bundle")
    finally:
        os.kill(pid, signal.SIGCONT)
    doer.join()


def as_a_save_arrives(make, deed, files):
    """deed(path) to each of some files, in the moment in which another device's safe-save of it comes."""
    a, b = pair(make)
    for k in range(files):
        write(a.path(f"f{k}"), b"old")
        write(a.path(f"f{k}.new"), b"newer")
    same(a, b)
    for k in range(files):
        as_it_arrives(a, b, f"f{k}", lambda path: os.rename(path + ".new", path), deed)
    return a, b


@pytest.mark.slow(2)
def appended_as_a_save_arrives(make):
    """Whichever of the two files is written to: it stays."""
    def append(path):
        with open(path, "ab") as f:
            f.write(b" work")

    a, b = as_a_save_arrives(make, append, 40)
    assert sum(content.endswith(b" work") for _, content in same(a, b).values()) == 40


@pytest.mark.slow(2)
def renamed_as_a_save_arrives(make):
    """Whichever of the two files is renamed: the new name shows the same on both devices."""
    a, b = as_a_save_arrives(make, lambda path: os.rename(path, path + " renamed"), 40)
    for name in (f"f{k} renamed" for k in range(40)):  # a listing would set the kernel right
        eventually(lambda name=name: read(a.path(name)) == read(b.path(name)), what=name)


@pytest.mark.slow(8)
def removed_as_another_arrives(make):
    """rmdir removes what has just taken the name: the directory that had it lives on elsewhere."""
    def exchange(path):
        assert ctypes.CDLL(None).renameat2(-1, path.encode(), -1, path.encode() + b".new", 2) == 0

    def remove(path):
        with contextlib.suppress(OSError):  # it came first, to the one that is not empty
            os.rmdir(path)

    a, b = pair(make)
    names = [f"d{k}" for k in range(80)]
    for name in names:
        os.makedirs(a.path(name, "x"))
        os.mkdir(a.path(name + ".new"))
    same(a, b)
    for name in names:
        held = os.open(b.path(name), os.O_RDONLY)
        as_it_arrives(a, b, name, exchange, remove)
        eventually(lambda name=name: os.listdir(b.path(name + ".new")) == ["x"], what=name)
        os.close(held)


def named_while_open(make):
    """A file that gets its first name long after the last write does not wait for its close."""
    a, b = pair(make)
    nameless = os.open(b.dir, os.O_TMPFILE | os.O_RDWR)
    os.write(nameless, b"early")
    with open(b.path("clock"), "wb", buffering=0) as f:
        f.write(b"later")
        eventually(lambda: read(a.path("clock")) == b"later", what="the time of quiet")
    os.link(f"/proc/self/fd/{nameless}", b.path("f"), src_dir_fd=nameless)  # so it is linkat(2)
    eventually(lambda: read(a.path("f")) == b"early", what="f")
    os.close(nameless)


def removed_and_back(make):
    """A folder removed here, and kept for what another device made in it, can be worked in."""
    a, b = pair(make)
    for name in "d", "over", "by":
        os.mkdir(a.path(name))
        eventually(lambda n=name: os.path.isdir(b.path(n)), what=name)
    same(a, b)
    held = [os.open(b.path(n), os.O_RDONLY | os.O_DIRECTORY) for n in ("d", "over")]
    a.stop()
    os.rmdir(b.path("d"))
    os.rename(b.path("by"), b.path("over"))
    pid = b.pid()
    freeze(pid)
    try:
        a.start()
        write(a.path("d", "unseen"), b"1")
        write(a.path("over", "unseen"), b"1")
    finally:
        os.kill(pid, signal.SIGCONT)
    for name in "d", "over":
        eventually(lambda n=name: read(b.path(n, "unseen")) == b"1", what=name + " back")
        write(b.path(name, "new"), b"2")
    same(a, b)
    for fd in held:
        os.close(fd)


@pytest.mark.slow(2)
def waiting_reads_hold_up_nobody(make):
    """Hundreds of reads that wait for an absent peer: names and local files answer at once."""
    a, b = pair(make, read_timeout="300")
    files = 300
    os.mkdir(a.path("far"))
    for k in range(files):
        write(a.path("far", str(k)), os.urandom(70_000))
    write(b.path("near"), b"near" * 1000)
    same_names = [str(k) for k in range(files)]
    eventually(lambda: sorted(os.listdir(b.path("far"))) == sorted(same_names), what="names")
    eventually(lambda: b.settled() and a.settled(), what="quiet")
    pid = a.pid()
    freeze(pid)  # connected still, and silent
    try:
        readers = [subprocess.Popen(["cat", b.path("far", str(k))], stdout=subprocess.DEVNULL,
                                    stderr=subprocess.DEVNULL) for k in range(files)]

        def others():
            os.stat(b.path("far", "7"))
            assert not os.path.exists(b.path("nothing"))
            assert read(b.path("near")) == b"near" * 1000
            write(b.path("written"), b"w")
            os.statvfs(b.dir)

        eventually(lambda: b.status()["reads_waiting"] > files // 2, what="the waiting reads")
        for _ in range(40):
            others()
        waiting = [p for p in readers if p.poll() is None]
        assert len(waiting) > files // 2, "the reads did not wait, or held up others until they ended"
        for p in waiting[:20]:
            p.kill()
        for p in waiting[:20]:
            p.wait(60)  # a fatal signal ends a wait
    finally:
        os.kill(pid, signal.SIGCONT)
    for p in readers:
        p.wait(PATIENCE)
    assert all(p.returncode in (0, -9, 1) for p in readers)
    same(a, b)


def act(rng, top):
    """One random operation on a small tree; failures are part of it."""
    def name():
        parts = [rng.choice("abcd") for _ in range(rng.randrange(1, 4))]
        return os.path.join(top, *parts)

    what = rng.randrange(10)
    try:
        if what < 2:
            os.makedirs(name(), exist_ok=True)
        elif what < 5:
            write(name(), os.urandom(8) * rng.randrange(1, 2000))
        elif what < 6:
            os.unlink(name())
        elif what < 8:
            os.rename(name(), name())
        elif what < 9:
            os.link(name(), name())
        else:
            os.chmod(name(), rng.choice([0o600, 0o644, 0o755, 0o700]))
    except OSError:
        pass


def hot_and_cold(make):
    """After random work on both devices at once, hot caches show what a fresh mount shows."""
    a, b = pair(make)
    for _ in range(4):
        stop = threading.Event()
        seeds = random.randrange(2**32), random.randrange(2**32)
        walkers = [threading.Thread(target=walk, args=(d.dir, stop)) for d in (a, b)]
        for t in walkers:
            t.start()
        workers = [threading.Thread(target=lambda d=d, k=k: [
            act(rng, d.dir) for rng in [random.Random(seeds[k])] for _ in range(150)])
            for k, d in enumerate((a, b))]
        for t in workers:
            t.start()
        for t in workers:
            t.join()
        stop.set()
        for t in walkers:
            t.join()
        same(a, b)
    for d in (a, b):
        hot = attributes(d.dir), tree(d.dir)
        d.run("umount", d.dir)
        eventually(lambda d=d: d.status()["mount"] == "", what="it to be unmounted")
        d.run("mount", "docs", d.dir)
        cold = attributes(d.dir), tree(d.dir)
        assert hot[1] == cold[1], "contents differ between hot and cold caches"
        wrong = {p: (hot[0].get(p), cold[0].get(p)) for p in set(hot[0]) | set(cold[0])
                 if hot[0].get(p) != cold[0].get(p)}
        assert not wrong, wrong
