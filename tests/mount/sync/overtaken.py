# SPDX-License-Identifier: MIT
"""A save does not hide a version that arrived while the document was open for writing.

tests/unit/replica/content/test_overtaken.c has the whole table.  These cases add the kernel's
caches, ignored names, the restart of a real daemon, and SQLite.
"""

import os
import re
import shutil
import sqlite3
from contextlib import closing

import pytest

import hangs
from devices import eventually, helper, pair, read, same, write
from released import Released

START, THEIRS, MINE = (word * 500 for word in (b"start", b"theirs", b"mine"))
BOTH = {"plan": MINE, "plan (beta)": THEIRS}


def in_place(path):
    write(path, MINE)


def without_truncation(path):
    with open(path, "r+b") as f:
        f.write(MINE)
        f.truncate()


def rename_over(path, suffix=".new"):
    write(path + suffix, MINE)
    os.rename(path + suffix, path)


def two_renames(path, suffix=".new"):
    write(path + suffix, MINE)
    shutil.move(path, path + ".old" + suffix)  # An open file cannot be renamed to an ignored name.
    os.rename(path + suffix, path)
    os.unlink(path + ".old" + suffix)


def unlink_and_create(path):
    os.unlink(path)
    write(path, MINE)


def backup_rename(path):
    os.rename(path, path + "~")
    write(path, MINE)
    os.unlink(path + "~")


WAYS = [in_place, without_truncation, rename_over, two_renames, unlink_and_create, backup_rename,
        lambda path: rename_over(path, ".ignored"), lambda path: two_renames(path, ".ignored")]


@helper
def overtake(a, b, top):
    """Return a document of a that is open, and that b has edited since."""
    os.mkdir(a.path(top))
    path = a.path(top, "plan")
    write(path, START)
    editor = open(path, "r+b")
    eventually(lambda: read(b.path(top, "plan")) == START, what="the document")
    write(b.path(top, "plan"), THEIRS)
    eventually(lambda: read(path) == THEIRS, what="the edit")  # This fills the page cache.
    assert os.listdir(a.path(top)) == ["plan"]
    return editor


@helper
def expect(wanted, top, *devices):
    def listing(device):
        return {re.sub(r"\(conflict (\w+) .*\)", r"(\1)", name): read(device.path(top, name))
                for name in os.listdir(device.path(top))}

    for device in devices:
        eventually(lambda: listing(device) == wanted, what=f"{top} on {device.name}")


def each_way_to_save(make):
    a, b = pair(make)
    write(a.path(".peerfsignore"), b"*.ignored\n")
    for number, save in enumerate(WAYS):
        with overtake(a, b, str(number)) as editor:
            save(editor.name)
            expect(BOTH, str(number), a, b)
    assert len(b.json("conflicts")["conflicts"]) == len(WAYS)
    b.run("resolve", b.path("4/plan"), "--keep", "beta")
    expect({"plan": THEIRS}, "4", a, b)


def the_copy_of_a_save_by_rename_can_be_merged(make):
    a, b = pair(make)
    write(a.path("plan"), b"1\n2\n3\n4\n")
    with open(a.path("plan"), "r+b"):
        same(a, b)
        write(b.path("plan"), b"theirs\n2\n3\n4\n")
        same(a, b)
        write(a.path("new"), b"1\n2\n3\nmine\n")
        os.rename(a.path("new"), a.path("plan"))
    a.run("resolve", a.path("plan"), "--merge")
    expect({"plan": b"theirs\n2\n3\nmine\n"}, "", a, b)


def a_reload_from_the_page_cache(make):
    a, b = pair(make)
    editor = overtake(a, b, "dir")
    editor.close()
    with open(editor.name, "r+b") as f:
        assert f.read() == THEIRS
    rename_over(editor.name)
    expect({"plan": MINE}, "dir", a, b)


def a_restart_in_the_middle_of_a_save(make):
    a, b = pair(make)
    with overtake(a, b, "dir") as editor:
        a.run("daemon", "restart")
        os.unlink(editor.name)
    a.run("daemon", "restart")
    write(editor.name, MINE)
    expect(BOTH, "dir", a, b)


@pytest.mark.slow(2)
def an_editor_stays_open_over_an_upgrade(make):
    a, b = make("alpha", Released), make("beta")
    a.create()
    b.join(a.invite())
    with overtake(a, b, "dir") as editor:
        a.upgrade()
        two_renames(editor.name)
    expect(BOTH, "dir", a, b)


@pytest.mark.parametrize("mode", ["delete", "wal", "off"])
def an_idle_connection_makes_no_copy_of_a_database(make, mode):
    def run(device, statement):
        with closing(sqlite3.connect(device.path("db"), isolation_level=None)) as db:
            db.execute(f"pragma journal_mode={mode}")
            return db.execute(statement).fetchall()

    a, b = pair(make)
    run(a, "create table t(x)")
    same(a, b)
    with hangs.program("sh", "-c", 'exec 3<>"$0"; echo; exec cat', a.path("db")) as idle:
        assert idle.stdout.readline() == b"\n"
        for number, device in enumerate([b, a, b, a]):
            run(device, f"insert into t values({number})")
            same(a, b)
    assert run(b, "select * from t") == [(0,), (1,), (2,), (3,)]
    assert os.listdir(a.dir) == ["db"]
