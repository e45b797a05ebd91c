# SPDX-License-Identifier: MIT
"""two-polite - programs that read all they find do not pull the folder over the network"""

import errno
import os
import subprocess
import sys

import hangs
from devices import PATIENCE, eventually, pair, read, remount_directly, write
from hangs import cat_as, fetched

THREADED = """
import sys, threading
def call(name):
    with open("/proc/thread-self/comm", "w") as f:
        f.write(name)
def work():
    call(sys.argv[2])
    try:
        open(sys.argv[3], "rb").read()
        print(0)
    except OSError as e:
        print(e.errno)
call(sys.argv[1])
threading.Thread(target=work).start()
"""


def listed_programs(make):
    """By their whole names, of which the kernel keeps 15 bytes; by process, and by thread."""
    a, b = pair(make, polite="backup , a-scanner-with-a-long-name")
    paths = hangs.far(a, b, 3, 1 << 20)
    b.run("config", "set", "folder.docs.polite", "/usr/bin/backup", code=2)
    for name in ("gdk-pixbuf-thumbnailer", "totem-video-thumbnailer", "evince-thumbnailer", "tumblerd",
                 "glycin-thumbnailer", "gst-video-thumbnailer", "gnome-thumbnail-font",
                 "tracker-extract-3", "baloo_file_extractor", "updatedb.plocate", "backup",
                 "a-scanner-with-a-long-name"):
        assert b"No route to host" in cat_as(b, name, paths[0]).stderr, name
    for names in ("tracker-extract-3", "pool-7"), ("python3", "backup"):
        with hangs.program(sys.executable, "-c", THREADED, *names, paths[0]) as p:
            assert hangs.errors(p) == [errno.EHOSTUNREACH], names
    assert fetched(b) == 0  # nor by the kernel's read-ahead
    for k, name in enumerate(("cat", "backups", "back")):
        assert cat_as(b, name, paths[k]).stdout == read(a.path(f"far{k}")), name
    with open(paths[0], "rb") as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
    assert cat_as(b, "tumblerd", paths[0]).stdout == read(a.path("far0"))


def kde_workers(make):
    """Only the worker that is connected to the display makes thumbnails.  The others copy files."""
    a, b = pair(make)
    rows = [("kioslave5", "QXcbEventQueue", errno.EHOSTUNREACH),
            ("kioworker", "WaylandEventThr", errno.EHOSTUNREACH),
            ("kioslave5", "QDBusConnection", 0), ("dolphin", "QXcbEventQueue", 0)]
    for path, (*names, error) in zip(hangs.far(a, b, len(rows), 100_000), rows):
        with hangs.program(sys.executable, "-c", THREADED, *names, path) as p:
            assert hangs.errors(p) == [error], names


def kde_offscreen_thumbnailer(make):
    """It has no display thread, but is nicer than its parent by 5."""
    a, b = pair(make)
    rows = [("kioworker", 5, errno.EHOSTUNREACH), ("kioworker", 0, 0), ("kioworker", 10, 0),
            ("dolphin", 5, 0)]
    for path, (name, nice, error) in zip(hangs.far(a, b, len(rows), 100_000), rows):
        with hangs.program("nice", f"-n{nice}", sys.executable, "-c", THREADED, name, name, path) as p:
            assert hangs.errors(p) == [error], (name, nice)


SCANNER = """
import os, sys
with open("/proc/self/comm", "w") as f:
    f.write(sys.argv[1])
try:
    fd = 0 if sys.argv[2] == "-" else os.open(sys.argv[2], os.O_RDONLY)
except OSError as e:
    print(-e.errno)
else:
    print(len(open(fd, "rb").read()))
"""


def scan(path, name="clamscan", stdin=None):
    """Return the number of bytes that a scanner has read, or the negated error of its open()."""
    return int(subprocess.check_output([sys.executable, "-c", SCANNER, name, path], stdin=stdin,
                                       timeout=PATIENCE))


def a_scanner_reads_all_or_cannot_open(make):
    size, refused = 4 << 20, -errno.EHOSTUNREACH
    a, b = pair(make, polite="my-scanner")
    a.run("keep", "docs", "all")
    path, inherited = hangs.far(a, b, 2, size)
    assert scan(path) == scan(path, "my-scanner") == refused
    assert scan(b.path(".peerfs/at/now/far0")) == refused
    assert fetched(b) == 0
    assert scan(b.path("near")) == len(hangs.NEAR)
    with open(path, "rb", buffering=0) as f:
        f.read(1)
    assert scan(path) == refused  # only its start is here
    read(path)
    assert scan(path) == scan(path, "my-scanner") == size
    with open(path, "rb"):  # An open file is not evicted.
        b.run("evict", path, code=None)
        assert scan(path) == size
    eventually(lambda: b.run("evict", path, code=None) and b.about("far0")["local"] == 0)
    assert scan(path) == refused  # whatever the kernel has cached
    with open(inherited, "rb") as f:
        assert scan("-", stdin=f) == size


def a_refusal_is_no_failed_read(make):
    a, b = pair(make)
    a.run("keep", "docs", "all")
    path, = hangs.far(a, b, 1, 200_000)
    eventually(lambda: "only in one full copy" in b.run("why", path), what="the keeper's promise")
    before = b.run("why", path)
    for name in "tumblerd", "clamscan":
        assert b"No route to host" in cat_as(b, name, path).stderr, name
        assert b.run("why", path) == before, name


def header_read(make):
    """A look at the first bytes of a large file fetches about a chunk."""
    a, b = pair(make)
    path, = hangs.far(a, b, 1, 8 << 20)
    subprocess.run(["head", "-c", "512", path], stdout=subprocess.DEVNULL, check=True, timeout=PATIENCE)
    eventually(lambda: hangs.waiting(b) == 0, what="the kernel's read-ahead")
    write(a.path("after"), b"")  # behind whatever was asked for
    eventually(lambda: os.path.exists(b.path("after")), what="a round trip")
    assert 0 < b.about("far0")["local"] <= 512 << 10, b.about("far0")


GREEDY = """
import sys, threading
with open("/proc/self/comm", "w") as f:
    f.write("greedy")
for path in sys.argv[1:]:  # each by another thread
    t = threading.Thread(target=lambda: open(path, "rb").read())
    t.start()
    t.join()
print("done")
"""


def mass_read(make):
    """With one file a minute, the third waits a minute: alone, by name, and not when it is killed."""
    a, b = pair(make, mass_read="1")
    paths = hangs.far(a, b, 7)[::-1]
    assert b.status()["slowed"] == []
    with hangs.program(sys.executable, "-c", GREEDY, *paths[:3]) as p:
        eventually(lambda: b.status()["opens_waiting"] == 1, what="an open that waits")
        assert b.status()["slowed"] == [{"name": "greedy", "pid": p.pid, "files": 2}]
        assert f"greedy (process {p.pid}) is slowed down: it read 2 files" in b.run("status")
        assert cat_as(b, "cat", paths[2]).stdout == read(a.path("far4"))  # the very file
        hangs.life_goes_on(b, 0)
        assert b.status()["opens_waiting"] == 1
        p.terminate()
        eventually(lambda: p.poll() is not None, seconds=30, what="its end, before its turn")
    assert b.status()["slowed"] == [] and b.status()["opens_waiting"] == 0
    with hangs.program(sys.executable, "-c", GREEDY, *paths[3:6]) as p:
        eventually(lambda: b.status()["opens_waiting"] == 1, what="an open that waits")
        b.run("daemon", "restart")
        assert p.communicate(timeout=PATIENCE) == (b"done\n", None) and p.returncode == 0


def slowed_is_not_stopped(make):
    """Its turns come; files that are here do not count; and 0 is no limit."""
    a, b = pair(make, mass_read="300")
    paths = sorted(hangs.far(a, b, 305), reverse=True)
    for path in paths:
        read(path)
    assert [s["pid"] for s in b.status()["slowed"]] == [os.getpid()]
    assert a.status()["slowed"] == []
    b.run("daemon", "restart")
    for path in paths:
        with open(path, "rb") as f:
            os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
            f.read()
    assert b.status()["slowed"] == []
    b.run("config", "set", "folder.docs.mass_read", "0")
    b.run("daemon", "restart")
    eventually(lambda: b.connected() == 1, what="a connection")
    for name in "cba":
        write(a.path(name), os.urandom(3000))
        eventually(lambda n=name: len(read(b.path(n))) == 3000, what="a file")
    assert b.status()["slowed"] == []


def desktop_remote(make):
    """The type is that of sshfs, and the mount is known for ours all the same."""
    a = make("alpha")
    a.run("config", "set", "folder.docs.desktop_remote", "yes")
    a.create()

    def mounts():
        return [line.split()[:3] for line in read("/proc/self/mounts").decode().splitlines()
                if line.split()[1] == a.dir]

    assert mounts() == [["peerfs:docs", a.dir, "fuse.sshfs"]]
    a.poke()
    write(a.path("f"), b"x")
    second = a.dir + "-second"
    os.mkdir(second)
    a.run("peerfs:docs", second)  # which looks for the first among the mounts
    subprocess.check_call(["umount", second])
    remount_directly(a.dir, "noatime")
    os.utime(a.path("f"), (1, 2))
    assert read(a.path("f")) == b"x"
    assert subprocess.check_output(["stat", "--cached=never", "-c%X", a.path("f")]) == b"1\n"
    a.run("daemon", "restart")
    a.kill()
    a.start()
    assert mounts() == [["peerfs:docs", a.dir, "fuse.sshfs"]] and read(a.path("f")) == b"x"
    a.run("umount", a.dir)
    assert not mounts()
