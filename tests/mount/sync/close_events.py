# SPDX-License-Identifier: MIT
"""IN_CLOSE_WRITE on another device means that the writer has closed the file."""

import os
import sqlite3
from contextlib import closing, suppress

import pytest

from devices import eventually, pair, read, same, write
from git_workload import apart
from inotify import Watch
from released import Released

MODIFY, CLOSE_WRITE, CREATE = 0x2, 0x8, 0x100


class Importer:
    """Watches the root of a device."""

    def __init__(self, writer, reader):
        eventually(lambda: reader.status()["inotify"], what="peerfs-poke")
        self.writer, self.reader, self.markers = writer, reader, 0
        self.watch = Watch(reader.dir, mask=MODIFY | CLOSE_WRITE | CREATE)

    def events(self, name):
        """Return the events of a name up to now.  Events are in order, so a new one ends them."""
        self.markers += 1
        marker = f"marker {self.markers} of {self.writer.name}"
        os.mknod(self.writer.path(marker))
        seen = self.watch.until([("CLOSE_WRITE", self.reader.dir, marker)])
        return [kind for kind, _, other in seen if other == name]

    def await_size(self, name, size):
        path = self.reader.path(name)
        eventually(lambda: os.path.exists(path) and os.path.getsize(path) == size, what=name)

    def await_close(self, name):
        self.watch.until([("CLOSE_WRITE", self.reader.dir, name)], seconds=60)


def times(device, name):
    st = os.stat(device.path(name))
    return st.st_mtime_ns, st.st_ctime_ns


@pytest.mark.slow(2)
@pytest.mark.parametrize("mode", ["wb", "ab"])
def the_event_follows_the_close(make, mode):
    a, b = pair(make)
    importer = Importer(a, b)
    with open(a.path("scan"), mode, buffering=0) as file:
        for pages, event in (1, "CREATE"), (2, "MODIFY"):
            file.write(b"page" * 1000)
            importer.await_size("scan", pages * 4000)
            assert importer.events("scan") == [event]
        before = times(a, "scan"), times(b, "scan"), a.json("versions", a.path("scan"))["versions"]
        with open(b.path("scan"), "rb"):  # a viewer must not hide the event
            file.close()
            importer.await_close("scan")
    assert (times(a, "scan"), times(b, "scan")) == before[:2]
    assert len(a.json("versions", a.path("scan"))["versions"]) == len(before[2])
    assert not os.listxattr(b.path("scan"))
    os.chmod(a.path("scan"), 0o600)
    assert importer.events("scan") == []


def a_last_write_gives_one_event(make):
    a, b = pair(make)
    importer = Importer(a, b)
    with open(a.path("scan"), "wb", buffering=0) as file:
        file.write(b"first")
        importer.await_size("scan", 5)
        file.write(b"last")
    importer.await_size("scan", 9)
    assert importer.events("scan").count("CLOSE_WRITE") == 1


def an_open_database_gives_no_event(make):
    a, b = pair(make)
    importer = Importer(a, b)
    with closing(sqlite3.connect(a.path("db"))) as db:
        db.executescript("pragma journal_mode = wal; create table t(v)")
        a.run("wait", "--pushed")
        importer.await_size("db", 8192)
        assert "CLOSE_WRITE" not in importer.events("db")
    importer.await_close("db")


@pytest.mark.parametrize("end", ["crash", "restart"])
def the_close_is_reported_by_the_next_daemon(make, end):
    a, b = pair(make)
    importer = Importer(a, b)
    with suppress(OSError if end == "crash" else ()):  # closing fails on a dead mount
        with open(a.path("scan"), "wb", buffering=0) as file:
            file.write(b"page")
            importer.await_size("scan", 4)
            seen = importer.events("scan")
            if end == "crash":
                a.kill()
            else:
                a.run("daemon", "restart")
                seen += importer.events("scan")
    assert seen == ["CREATE"]
    if end == "crash":
        a.unmount()
        a.start()
    importer.await_close("scan")


@pytest.mark.slow(2)
def a_close_conflicts_with_nothing(make):
    a, b = pair(make)
    importer = Importer(a, b)
    with open(a.path("edited"), "wb", buffering=0) as edited, \
            open(a.path("removed"), "wb", buffering=0) as removed:
        for file in edited, removed:
            file.write(b"old")
        for name in "edited", "removed":
            importer.await_size(name, 3)
        with apart(a, b):
            write(b.path("edited"), b"newer")
            os.unlink(b.path("removed"))
            mtime, _ = times(b, "edited")
            edited.close()
            removed.close()
    assert os.listdir(a.dir) == ["edited"] and read(a.path("edited")) == b"newer"
    assert times(a, "edited")[0] == mtime


@pytest.mark.slow(2)
def the_previous_release_still_gives_and_gets_events(make):
    old, new = make("old", Released), make("new")
    old.create()
    new.join(old.invite())
    for name, writer, reader in ("by old", old, new), ("by new", new, old):
        importer = Importer(writer, reader)
        with open(writer.path(name), "wb", buffering=0) as file:
            file.write(b"page")
            importer.await_size(name, 4)
            assert importer.events(name) == ["CREATE"]
        importer.await_close(name)
    assert sorted(same(old, new)) == ["by new", "by old", "marker 1 of new", "marker 1 of old"]
