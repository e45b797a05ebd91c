#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""make - a store for older.py, with some of everything, as the program of today writes it

	PEERFS=build/peerfs tests/stores/make.py NAME

writes NAME.tar.xz and NAME.json beside this file; NAME is the commit that was built.  It needs
Garage (tests/lib/s3.py).
"""

import glob
import json
import os
import random
import shutil
import subprocess
import sys

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import older  # noqa: E402
import s3  # noqa: E402
import sandbox  # noqa: E402
from buckets import Keeper  # noqa: E402
from devices import eventually, loopback_up, pair, read, same, write  # noqa: E402
from sqlite_workload import Connection  # noqa: E402

BASE = b"base"
KEPT_DAYS = "36500"  # what was replaced is to be there whenever the test runs


def fill(a):
    """Types, names, attributes, contents of all forms."""
    os.makedirs(a.path("d", "below", "empty"))
    os.chmod(a.path("d", "below"), 0o1750)
    for name in (b"no\xff\ntext", "Zürich \u65e5\u672c".encode(), b" blank ", b"it's \"$HOME\"\\",
                 b"n" * 255):
        write(os.path.join(os.fsencode(a.path("d")), name), name)
    write(a.path("none"), b"")
    write(a.path("inline"), b"i" * 1024)
    lines = random.Random(1)
    write(a.path("large"), b"".join(b"%06d %s\n" % (lines.randrange(10**6), b"-" * 992)
                                    for _ in range(3000)))
    with open(a.path("sparse"), "wb") as f:
        f.truncate(50_000_000)
        f.seek(20_000_000)
        f.write(b"middle")
    os.link(a.path("inline"), a.path("d", "second name"))
    os.symlink("../inline", a.path("d", "link"))
    os.mkfifo(a.path("fifo"), 0o600)
    os.setxattr(a.path("inline"), "user.colour", b"red\0")
    os.setxattr(a.path("d"), "user.note", b"of a directory")
    os.chmod(a.path("inline"), 0o751)
    for name in ("inline", "d/below/empty", "d/link"):
        os.utime(a.path(name), ns=(1, 1_234_567_890_123_456_789), follow_symlinks=False)


def sealed(*devices):
    eventually(lambda: not any(d.status()["files_unsealed"] for d in devices),
               what="versions")


def past(a, b):
    """What was replaced, removed and renamed, by either."""
    for name in ("many", "gone"):
        for n, d in enumerate((a, b, a)):
            write(d.path(name), b"version %d " % n * 10 ** n)
            sealed(a, b)
            same(a, b)
    os.unlink(b.path("gone"))
    os.makedirs(b.path("old", "tree"))
    write(b.path("old", "tree", "f"), b"removed with its directory")
    same(a, b)
    os.rename(a.path("old", "tree", "f"), a.path("moved"))
    os.removedirs(a.path("old", "tree"))
    same(a, b)


def truncated(a, b):
    """Truncate the logs with a purge, so that the history so far is in no bundle."""
    write(a.path("purged"), b"a password")
    sealed(a)
    os.unlink(a.path("purged"))
    same(a, b)
    a.run("purge", a.path("purged"), "--yes")
    assert a.status()["checkpoints"]["truncated"]


def apart(a, b):
    """Conflicts; of one file both had BASE, though alpha had seen more when it wrote."""
    for name in ("edited", "held", "removed"):
        write(a.path(name), BASE)
    same(a, b)
    with open(a.path("held"), "r+b", buffering=0) as f:
        write(b.path("held"), b"seen by alpha")
        same(a, b)
        b.unmount()
        b.stop()
        f.write(b"written over the base")
    write(a.path("edited"), b"by alpha")
    os.unlink(a.path("removed"))
    sealed(a)
    a.unmount()
    a.stop()
    b.start()
    for name in ("edited", "held", "removed"):
        write(b.path(name), b"and by beta: " + name.encode())
    sealed(b)
    a.start()
    eventually(lambda: a.connected() and b.connected(), what="a session")
    same(a, b)


def mended(a):
    """A version whose sealing got as far as a rotten write, which was then made again."""
    sound, rotten = b"".join(b"%0999d\n" % n for n in range(3000)), b"this will rot " * 100
    with open(a.path("mended"), "wb", buffering=0) as f:
        f.write(sound)
        f.write(rotten)
        a.kill()
    a.unmount()
    log = max(glob.glob(older.store(a) + "/data/*"))
    write(log, read(log).replace(b"will rot", b"did rot ", 1))
    a.start()
    eventually(lambda: b"/mended: a version could not be" in read(a.log), what="a word of it")
    with open(a.path("mended"), "r+b", buffering=0) as f:
        os.pwrite(f.fileno(), rotten, len(sound))
    sealed(a)
    assert read(a.path("mended")) == sound + rotten


def hot_database(a):
    """Leave a SQLite database whose rows are in the WAL of a killed program."""
    connection = Connection(a.path("app.db"), "wal")
    connection.run("create table item(id); insert into item values (1), (2), (3);")
    a.run("wait", "--pushed", "--timeout", "1", code=None)  # publishes an image
    connection.run("insert into item values (4);")
    connection.kill()
    os.unlink(a.path("app.db-shm"))  # its contents do not outlast the last close


def ignored(a):
    """Write ignored files in both of their forms.  older.py knows them by their suffix."""
    write(a.path(".peerfsignore"), b"*" + older.IGNORED.encode() + b"\n")
    write(a.path("small" + older.IGNORED), b"in blocks " * 1000)
    write(a.path("large" + older.IGNORED), b"".join(b"%0999d\n" % n for n in range(1000)))
    os.link(a.path("large" + older.IGNORED), a.path("link" + older.IGNORED))
    with open(a.path("sparse" + older.IGNORED), "wb", buffering=0) as f:
        f.write(b"the start of a file with holes")
        os.pwrite(f.fileno(), b"middle", 2_000_000)
        f.truncate(5_000_000)


def compacted(a):
    """Wait for the compaction at rest.  Its snapshot has the drafts of the hot database."""
    def snapshot_has_sidecar():
        journal = read(older.store(a) + "/journal")
        return journal.startswith(b"PFSJ") and b"app.db-wal" in journal and b"app.db-shm" not in journal

    eventually(snapshot_has_sidecar, seconds=120, what="a compaction")


def in_bucket(a, server):
    """Move the packs to a bucket, and put a copy of that and a recovery key into the home."""
    write(os.path.join(a.home, older.RECOVERY_KEY), a.run("recovery", "--print", "docs").encode())
    a.run("keep", "docs", "all")
    a.use(server)
    a.upload()


def save_bucket(a, server):
    shutil.rmtree(older.store(a) + "/s3")  # the server's address and credentials
    for key in server.list():
        path = os.path.join(a.home, older.BUCKET, key)
        os.makedirs(os.path.dirname(path), exist_ok=True)
        write(path, server.get(key))


def store(make, server, to):
    """Two devices that exchanged; what alpha has is packed."""
    a, b = pair(make)
    fill(a)
    same(a, b)
    past(a, b)
    truncated(a, b)
    b.run("rename", "second")
    apart(a, b)
    assert len(read(b.path("large"))) == 3_000_000
    for device, name in (a, "moved"), (b, "none"):
        os.chmod(device.path(name), 0o444)  # or the claim would change the mode on other devices
        device.run("claim", device.path(name))
    same(a, b)
    b.unmount()
    b.stop()
    a.run("config", "set", "folder.docs.keep_versions", KEPT_DAYS)
    mended(a)
    in_bucket(a, server)
    hot_database(a)
    compacted(a)
    ignored(a)
    a.upload()
    with open(a.path("d", "unsealed"), "wb", buffering=0) as f, \
            open(a.path("many"), "r+b", buffering=0) as g:
        f.write(b"in the data log " * 1000)
        g.write(b"VERSION")
        shown = older.told(a, ["edited", "held", "gone"])
        a.kill()
    a.unmount()
    a.stop()
    save_bucket(a, server)
    for c in shown["conflicts"]:
        c["base"] = len(BASE)  # by the rules, whatever the program told
    with open(to + ".json", "w", encoding="ascii") as f:
        json.dump(shown, f, indent=1, sort_keys=True)
        f.write("\n")
    environ = dict(os.environ, XZ_OPT="-9e")
    subprocess.check_call(["tar", "-cJSf", to + ".tar.xz", "-C", a.home, "--owner=0", "--group=0",
                           "--sort=name", "--exclude=./run", "--exclude=*.log", "--exclude=daemon.lock",
                           "--exclude=last-run", "--exclude=buckets.*", "."], env=environ)


def main(scratch):
    loopback_up()
    random.seed(1)
    with s3.Garage(os.path.join(scratch, "garage")) as server:
        store(lambda name: Keeper(scratch, name), server, os.path.join(older.HERE, sys.argv[1]))


if __name__ == "__main__":
    if len(sys.argv) != 2:
        sys.exit(__doc__)
    sys.exit(sandbox.call(main, "peerfs-store-"))
