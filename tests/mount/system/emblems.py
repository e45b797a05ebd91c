# SPDX-License-Identifier: MIT
"""The tick means that the contents are here, and that another keeper has them."""

import contextlib
import os
import sqlite3

import pytest

from buckets import keeper_and_laptop, start_server
from devices import eventually, helper, pair, write
from extension import Window

SIZE = 200_000


@helper
def states(device, *names):
    return [os.getxattr(device.path(name), "user.peerfs.sync").decode() for name in names]


@helper
def expect(device, state, *names):
    eventually(lambda: set(states(device, *names)) == {state}, what=f"{state} for {names}")


@helper
def populate(laptop, nas):
    nas.run("keep", "docs", "all")
    os.makedirs(laptop.path("work/deep/er"))
    os.mkdir(laptop.path("photos"))
    for name in "letter", "work/a", "photos/b":
        write(laptop.path(name), os.urandom(SIZE))
    laptop.await_keeper()
    laptop.run("wait", "--copies", "1")
    return laptop, nas


def only_another_keeper_makes_a_file_safe(make):
    laptop, nas = populate(*pair(make))
    expect(laptop, "safe", "", "letter", "work")
    assert states(nas, "", "letter", "work/deep") == ["unsent", "unsent", "empty"]
    laptop.run("evict", laptop.path("photos"))
    expect(laptop, "absent", "", "photos/b")
    expect(laptop, "safe", "work")
    assert laptop.status()["fetched_bytes"] == 0
    nas.stop()
    assert states(laptop, "letter", "work") == ["safe", "safe"]
    write(laptop.path("work/deep/er/new"), os.urandom(SIZE))
    assert states(laptop, "", "work", "work/a") == ["unsent", "unsent", "safe"]
    eventually(lambda: not laptop.status()["files_unsealed"])
    lack, = laptop.status()["safety"]["lacking"]
    assert (lack["name"], lack["files"], lack["bytes"]) == (nas.name, 1, SIZE)
    for name in "letter", "photos/b":
        with open(laptop.path(name), "ab", buffering=0) as draft:
            draft.write(b"more")
            assert states(laptop, name) == ["unsent"]
    write(laptop.path(".peerfsignore"), b"*.o\n")
    write(laptop.path("main.o"), b"code")
    assert states(laptop, "main.o") == ["ignored"]
    laptop.run("events", "--changes", "docs", code=2)


def a_change_without_local_bytes_is_unsent(make):
    laptop, nas = populate(*pair(make))
    laptop.run("evict", laptop.path("letter"))
    nas.stop()
    os.truncate(laptop.path("letter"), SIZE - 1)
    assert states(laptop, "letter") == ["unsent"]
    nas.start()
    eventually(lambda: os.path.getsize(nas.path("letter")) == SIZE - 1, what="the new size")
    eventually(lambda: states(laptop, "letter") != ["unsent"], what="the confirmation")


def a_commit_in_a_journal_is_unsent(make):
    laptop, nas = populate(*pair(make))
    with contextlib.closing(sqlite3.connect(laptop.path("work/db"))) as database:
        database.executescript("pragma journal_mode = wal; create table t (x)")
        laptop.run("wait", "--copies", "1")
        expect(laptop, "safe", "work", "work/db")
        nas.stop()
        database.executescript("insert into t values (1)")
        assert states(laptop, "work", "work/db") == ["unsent", "unsent"]


def a_journal_that_cannot_be_shared_is_unsent(make):
    laptop, _ = populate(*pair(make))
    with contextlib.closing(sqlite3.connect(laptop.path("work/db"))) as database:
        database.executescript("pragma journal_mode = wal; create table t (x)")
    expect(laptop, "safe", "work", "work/db")
    write(laptop.path("work/db-wal"), os.urandom(5000))
    eventually(lambda: "database stuck" in str(laptop.json("why", laptop.path("work/db"))),
               what="the attempt")
    assert states(laptop, "", "work", "work/db", "photos") == ["unsent"] * 3 + ["safe"]
    os.remove(laptop.path("work/db-wal"))
    expect(laptop, "safe", "", "work/db")


@pytest.mark.slow(3)
def contents_in_the_bucket_are_not_here(make):
    keeper, _ = populate(*keeper_and_laptop(make, start_server(make)))
    keeper.drop_cache()
    expect(keeper, "absent", "letter", "work", "")


@pytest.mark.slow(2)
def emblems_follow_events(make):
    laptop, nas = populate(*pair(make))
    window = Window(laptop)
    window.expect(letter="safe", work="safe", photos="safe")
    laptop.run("evict", laptop.path("photos"))
    window.expect(photos="absent")
    laptop.run("fetch", laptop.path("photos"))
    window.expect(photos="safe")
    nas.stop()
    laptop.run("daemon", "restart")
    write(laptop.path("work/deep/er/new"), b"thesis")
    window.expect(letter="safe", work="unsent", photos="safe")
    nas.start()
    window.expect(work="safe")
    laptop.kill()
    window.expect(letter=None, work=None)


@pytest.mark.slow(2)
def no_tick_without_events(make):
    """The folder belongs to another daemon than the one that the extension follows."""
    laptop, _ = populate(*pair(make))
    laptop.run("evict", laptop.path("photos"))
    window = Window(laptop)
    os.environ["PEERFS_HOME"] = laptop.home + "-other"
    window.show("letter")
    window.expect(**{"photos/b": "absent"})  # Files are read in order.
    assert window.emblems["letter"] == [] and states(laptop, "letter") == ["safe"]
