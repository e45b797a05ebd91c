# SPDX-License-Identifier: MIT
"""A program that stays open decides no conflict, and its directory can be repaired later."""

import os
import sqlite3
from contextlib import closing

import pytest

from daemons import await_versions
from devices import eventually, helper, pair, read, same, write
from findings import expect_problem
from git_workload import apart


def conflicts(device):
    return [c["kind"] for c in device.json("conflicts")["conflicts"]]


def contents(device, top):
    return {name: read(device.path(top, name)) for name in os.listdir(device.path(top))}


@helper
def keep(device, top, side, *flags, code=0):
    return device.run("resolve", device.path(top), "--whole", "--keep", side, *flags, code=code)


@pytest.mark.slow(3)
@pytest.mark.parametrize("ending", ["removal", "whole", "restarted"])
def an_old_descriptor_ends_no_conflict(make, ending):
    """The other device acts like a database that assumes a crash, and starts a new log."""
    a, b = pair(make)
    os.mkdir(a.path("db"))
    write(a.path("db/current"), b"log1")

    def start(device, old, new):
        write(device.path("db/tmp"), new.encode())
        os.rename(device.path("db/tmp"), device.path("db/current"))
        write(device.path("db", new), b"")
        same(a, b)
        os.unlink(device.path("db", old))
        same(a, b)

    with open(a.path("db/log1"), "wb", buffering=0) as log:
        log.write(b"0")
        a.run("wait", "--pushed")
        start(b, "log1", "log2")
        for save in b"1", b"2", b"3":
            log.write(save)
            a.run("wait", "--pushed")
            assert conflicts(a) == conflicts(b) == ["kept"]
    if ending == "removal":
        b.run("resolve", b.path("db/log1"), "--keep", "mine")
        assert contents(b, "db") == {"current": b"log2", "log2": b""}
        return
    if ending == "restarted":
        start(a, "log1", "log3")
        keep(a, "db", "mine", code=8)
    keep(a, "db", "mine", *["--yes"][:ending == "restarted"])
    same(a, b)
    early = {"tmp": b"log3"} if ending == "restarted" else {}  # it preceded the mixture
    assert contents(b, "db") == {"current": b"log1", "log1": b"0123"} | early and not conflicts(b)
    keep(b, "db", "mine", "--again")
    assert contents(b, "db") == {"current": b"log2", "log2": b""}


@pytest.mark.slow(3)
def an_old_descriptor_has_its_own_base_and_side(make):
    a, b = pair(make)
    base = b"".join(b"%d\n" % k for k in range(20))
    for top in "merged", "chosen":
        os.mkdir(a.path(top))
        write(a.path(top, "text"), base)
        same(a, b)
        with open(a.path(top, "text"), "ab", buffering=0) as old:
            for line in b"\n3\n", b"\n9\n":
                write(b.path(top, "new"), line)
                edited = read(b.path(top, "text")).replace(line, b"\nedit\n")
                write(b.path(top, "text"), edited)
                same(a, b)
            for _ in range(2):
                old.write(b"end\n")
                a.run("wait", "--pushed")
    same(a, b)
    assert [c["base"]["size"] for c in b.json("conflicts")["conflicts"]] == [len(base)] * 2
    b.run("resolve", b.path("merged/text"), "--merge")
    assert read(b.path("merged/text")) == edited + b"end\n" * 2
    keep(b, "chosen", "theirs")
    assert contents(b, "chosen") == {"text": base + b"end\n" * 2}


@pytest.mark.slow(3)
def later_changes_stay_or_need_consent(make):
    a, b = pair(make)
    cases = {f"{user.name}-{side.name}": (user, side) for user in (a, b) for side in (a, b)}
    for top in cases:
        os.mkdir(a.path(top))
        for name in "both", "edited", "removed", "moved":
            write(a.path(top, name), b"old")
    with apart(a, b):
        for top in cases:
            for d in a, b:
                write(d.path(top, "both"), d.name.encode())
                write(d.path(top, d.name), b"work")
    for top in cases:
        write(a.path(top, "edited"), b"later")
        os.unlink(a.path(top, "removed"))
        os.rename(a.path(top, "moved"), a.path(top, "renamed"))
        write(a.path(top, "new"), b"later")
    same(a, b)
    for top, (user, side) in cases.items():
        before = contents(user, top)
        said = keep(user, top, side.name, "--dry-run")
        if side is b:
            assert "remove  new (changed after" in said and "remove  alpha\n" in said, said
            keep(user, top, side.name, code=8)
        assert contents(user, top) == before
        keep(user, top, side.name, *["--yes"][:side is b])
        assert contents(user, top) == {"both": side.name.encode(), side.name: b"work"} | (
            {"edited": b"later", "renamed": b"old", "new": b"later"} if side is a else
            {"edited": b"old", "removed": b"old", "moved": b"old"})


@pytest.mark.slow(3)
def opposite_choices_leave_one_side_complete(make):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    for name in "both", "alpha.edit", "beta.edit", "alpha.gone", "beta.gone":
        write(a.path("d", name), b"old")
    with apart(a, b):
        for d in a, b:
            for name in "both", d.name, d.name + ".edit":
                write(d.path("d", name), d.name.encode())
            os.unlink(d.path("d", d.name + ".gone"))
        had = {d: contents(d, "d") for d in (a, b)}
    with apart(a, b):
        for d in a, b:
            keep(d, "d", "mine")
    assert any(side.items() <= contents(a, "d").items() for side in had.values()) and conflicts(a)
    keep(a, "d", "mine")
    assert contents(a, "d") == had[a]


def connect(path):
    return closing(sqlite3.connect(path, isolation_level=None))


def rows(path):
    with connect(path) as db:
        return [row for row, in db.execute("select * from t")]


@pytest.mark.slow(3)
@pytest.mark.parametrize("mode", ["delete", "wal", "memory"])
def an_outdated_database_becomes_the_conflict_copy(make, mode):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    with connect(a.path("d/app.db")) as db:
        db.executescript(f"pragma journal_mode = {mode}; create table t(v)")
    same(a, b)
    with connect(a.path("d/app.db")) as old:
        old.executescript(f"pragma journal_mode = {mode}; select * from t")
        assert not a.status()["outdated_databases"]
        with connect(b.path("d/app.db")) as new:
            new.execute("insert into t values ('new')")
            b.run("wait", "--pushed")
            assert a.status()["outdated_databases"] == [{"path": "d/app.db"}]
            if mode == "delete":
                expect_problem(a, "outdated_database")
            for k in range(3):
                old.execute("insert into t values (?)", (k,))
                a.run("wait", "--pushed")
            assert not b.status()["outdated_databases"]
    same(a, b)
    eventually(lambda: not a.status()["outdated_databases"])
    names = sorted(os.listdir(b.path("d")))
    assert [rows(b.path("d", name)) for name in names] == [[0, 1, 2], ["new"]]
    assert names[1] == "app.db" and conflicts(b) == ["copy"]
    keep(a, "d", "mine")
    assert os.listdir(a.path("d")) == ["app.db"] and rows(a.path("d/app.db")) == [0, 1, 2]


def a_restored_database_appears_when_its_program_ends(make):
    """The kernel still has the pages of the version that the program has used."""
    a = make("alpha")
    a.create()
    for script in ("pragma journal_mode = wal; create table t(v)", "insert into t values (1)"):
        with connect(a.path("db")) as db:
            db.executescript(script)
        eventually(lambda: not a.status()["files_unsealed"])
    with connect(a.path("db")) as old:
        old.executescript("select * from t")
        a.run("restore", a.path("db"))
        old.execute("insert into t values (2)")
    eventually(lambda: not a.status()["files_unsealed"])
    eventually(lambda: rows(a.path("db")) == [], what="the restored version")
    copies = [rows(a.path(name)) for name in os.listdir(a.dir) if "conflict" in name]
    assert copies == [[1, 2]]


@pytest.mark.parametrize("choice, is_written", [
    ("--keep=alpha", False), ("--keep=beta", False), ("--keep=beta", True), ("--keep=base", False),
    ("--merge", False)])
def resolve_removes_no_side_that_a_program_can_still_write(make, choice, is_written):
    a, b = pair(make)
    base = b"".join(b"%d\n" % k for k in range(20))
    write(a.path("log"), base)
    with apart(a, b):
        write(a.path("log"), b"alpha\n" + base)
        await_versions(a)
        write(b.path("log"), base + b"beta\n")
    copy, = (a.path(name) for name in os.listdir(a.dir) if "alpha" in name)
    dropped = a.path("log") if choice == "--keep=alpha" else copy
    with open(dropped, "ab", buffering=0) as log:
        if is_written:
            log.write(b"before\n")
        a.run("resolve", a.path("log"), choice, code=8 if choice == "--merge" else 1)
        subject = "a side" if choice == "--merge" else f"{dropped}: it"
        assert subject + " is being written. Close " in a.error
        log.write(b"after\n")
    same(a, b)
    assert len(os.listdir(b.dir)) == 2
    assert read(b.path(os.path.basename(dropped))).endswith(b"after\n")
    a.run("resolve", a.path("log"), choice)
    assert os.listdir(a.dir) == ["log"]
