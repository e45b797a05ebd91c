# SPDX-License-Identifier: MIT
"""The trash hides no work that the trashing device had not seen, and mixes up no entries."""

import contextlib
import os
import shutil

import pytest

from devices import eventually, pair, read, tree, write
from freedesktop import BIN, TRASH, empty, files, meet, put, trash


def conflicts(device):
    return sorted((c["path"].strip("/"), c["kind"]) for c in device.json("conflicts")["conflicts"])


@contextlib.contextmanager
def apart(a, b):
    meet(a, b)
    b.run("pause")
    eventually(lambda: not a.connected())
    yield
    eventually(lambda: not any(device.status()["files_unsealed"] for device in (a, b)))
    b.run("resume")
    meet(a, b)


@pytest.mark.parametrize("then", ["nothing", "empty", "remove"])
def unseen_work_comes_back(make, then):
    a, b = make("alpha"), make("beta")
    a.create()
    b.join(a.invite())
    put(a, "born/deep/f", "born/other", "d/added/f", "d/file", "d/target/f", "loose", "d/idle/f")
    os.rename(a.path("born"), a.path("d/edited"))
    with apart(a, b):
        trash(a, "d/edited", "d/added", "d/file", "d/target", "d/idle")
        if then == "empty":
            empty(a)
        if then == "remove":
            shutil.rmtree(a.path(TRASH))
        work = put(b, "d/edited/deep/f", "d/added/new", "d/file", data=b"work")
        os.rename(b.path("loose"), b.path("d/target/loose"))
    work["d/target/loose"] = b"old"
    if then == "nothing":
        work |= dict.fromkeys(["d/edited/other", "d/added/f", "d/target/f"], b"old")
    eventually(lambda: files(a) == files(b) == work)
    assert {("d/edited", "survivors"), ("d/added", "survivors"),
            ("d/file", "kept")} <= set(conflicts(a))
    a.run("resolve", a.path("d/file"), "--keep", "both")
    assert ("d/file", "kept") not in conflicts(a)
    trash(a, "d/edited", "d/added", "d/file", "d/target")  # now it has seen the work
    meet(a, b)
    assert not files(b)


def a_file_with_former_names_comes_back(make):
    a, b = pair(make)
    put(a, "first", "d/older", "d/replaced")
    os.link(a.path("first"), a.path("d/linked"))
    os.unlink(a.path("first"))
    os.rename(a.path("d/older"), a.path("d/replaced"))
    with apart(a, b):
        trash(a, "d/linked", "d/replaced")
        empty(a)
        work = put(b, "d/linked", "d/replaced", data=b"work")
    eventually(lambda: files(a) == files(b) == work)


def unchanged_saves_and_own_work_stay(make):
    a, b = pair(make)
    put(a, "d/in-place", "d/renamed", "d/own", "file", "both/f")
    with apart(a, b):
        trash(a, "d", "file", "both")
        put(a, BIN + "/d/own", data=b"own")
        put(b, "d/in-place", "d/new", "file")
        os.rename(b.path("d/new"), b.path("d/renamed"))
        put(b, "both/f", data=b"unwanted")
        trash(b, "both")
    assert not files(a) and not files(b)


def nothing_is_replaced_or_shared(make):
    a, b = pair(make)
    put(a, ".peerfsignore", data=b"/d/secret\n")
    put(a, "d/f", "d/secret", "file")
    with apart(a, b):
        put(a, "file", data=b"discarded")
        trash(a, "d", "file")
        new = put(a, "d/f", "file", data=b"new")
        put(b, "d/f", "file", data=b"work")
    eventually(lambda: list(files(b).values()).count(b"work") == 2)
    assert new.items() <= files(b).items()
    [secret] = set(files(a)) - set(files(b))
    assert secret.startswith("d (conflict alpha ") and secret.endswith("/secret")


def a_write_to_an_open_file_comes_back(make):
    a, b = pair(make)
    put(a, "d/f")
    meet(a, b)
    with open(b.path("d/f"), "ab") as file:
        trash(a, "d")
        eventually(lambda: not os.path.exists(b.path("d")))
        file.write(b" and new")
    eventually(lambda: files(a) == {"d/f": b"old and new"})


def a_write_after_the_emptying_comes_back(make):
    a, b = pair(make)
    put(a, "d/f", "file")
    meet(a, b)
    with open(b.path("d/f"), "ab") as one, open(b.path("file"), "ab") as other:
        trash(a, "d", "file")
        empty(a)
        meet(a, b)
        one.write(b" and new")
        other.write(b" and new")
    eventually(lambda: files(a) == {"d/f": b"old and new", "file": b"old and new"})


def equal_names_keep_their_contents(make):
    a, b = pair(make)
    for name in "x/report", "y/report", "z/report", "x/d/one", "y/d/two":
        put(a, name, data=name.encode())
    trash(a, "x/report")
    meet(a, b)
    with pytest.raises(FileExistsError):
        os.rename(b.path("y/report"), b.path(BIN, "report"))
    trash(b, "y/report")
    assert files(b, BIN) == {"report": b"x/report", "report.2": b"y/report"}
    meet(a, b)
    assert b"x/report" in read(a.path(TRASH, "info/report.trashinfo"))
    empty(b)
    trash(b, "z/report")
    eventually(lambda: not os.listdir(a.path(TRASH, "info")), what="no stale .trashinfo")


@pytest.mark.parametrize("first", [0, 1])
def equal_names_trashed_apart_are_put_back(make, first):
    a, b = pair(make)
    put(a, ".peerfsignore", data=b"secret\n")
    for name in "x/r.txt", "y/r.txt", "x/d/same", "y/d/same", "x/d/sub/one", "y/d/sub/two":
        put(a, name, data=name.encode())
    with apart(a, b):
        put(a, "x/d/secret")
        put(b, "y/d/secret")
        put(b, "y/d/sub/two", data=b"edited")
        shared = {name: data for name, data in files(b).items() if name != "y/d/secret"}
        trash(a, "x/d", "x/r.txt")
        trash(b, "y/d", "y/r.txt")
    eventually(lambda: len(os.listdir(a.path(BIN))) == len(os.listdir(b.path(BIN))) == 4)
    assert list(files(a)) == [".peerfsignore"]
    for device in (b, a) if first else (a, b):
        for name, info in files(device, TRASH + "/info").items():
            os.rename(device.path(BIN, name.removesuffix(".trashinfo")),
                      device.path(info.decode().split("Path=")[1].strip()))
        meet(a, b)
    assert files(a) == shared | {"x/d/secret": b"old"}
    assert files(b) == shared | {"y/d/secret": b"old"}
    assert not conflicts(a) and not files(a, BIN) and not files(b, BIN)


def saving_a_file_does_not_reserve_its_name(make):
    """If the rename into the trash fails, KDE deletes the entry that is in the way."""
    a, b = pair(make)
    put(b, "x/report", "y/report")
    put(b, "x/new", data=b"saved")
    os.rename(b.path("x/new"), b.path("x/report"))
    meet(a, b)
    trash(a, "x/report")
    meet(a, b)
    trash(b, "y/report")
    assert files(b, BIN) == {"report": b"saved", "report.2": b"old"}


def a_program_cannot_save_into_the_trash_of_another_device(make):
    a, b = pair(make)
    put(b, "d/sub/f")
    meet(a, b)
    with contextlib.ExitStack() as stack:
        stack.callback(os.close, cwd := os.open(b.path("d/sub"), os.O_RDONLY))
        trash(a, "d")
        meet(a, b)
        with pytest.raises(FileNotFoundError):
            write(f"/proc/self/fd/{cwd}/new", b"work")
        os.rename(b.path(BIN, "d"), b.path("d"))
        write(f"/proc/self/fd/{cwd}/new", b"work")
    eventually(lambda: files(a) == {"d/sub/f": b"old", "d/sub/new": b"work"})


def a_directory_that_was_moved_twice_can_be_resolved(make):
    a, b = pair(make)
    put(a, "d/f", "e/f")
    with apart(a, b):
        trash(a, "d")
        os.rename(a.path("e"), a.path("first"))
        os.rename(b.path("d"), b.path("kept"))
        os.rename(b.path("e"), b.path("second"))
    assert [kind for _, kind in conflicts(a)] == ["renamed-twice"] * 2
    before = files(a)
    a.run("resolve", a.dir, "--all", "--keep", "both")
    meet(a, b)
    assert not conflicts(a) and not conflicts(b) and files(b) == before


def a_directory_put_back_during_an_emptying_is_listed(make):
    a, b = pair(make)
    work = put(a, "d/f", "d/sub/g")
    trash(a, "d")
    with apart(a, b):
        os.rename(a.path(BIN, "d"), a.path("d"))
        empty(b)
    assert conflicts(a) == conflicts(b) == [("d", "survivors")]
    for name in "d/f", "d/sub":
        a.run("restore", a.path(name))
    a.run("resolve", a.path("d"), "--keep", "both")
    assert files(a) == work and not conflicts(a)


@pytest.mark.slow(2)
@pytest.mark.parametrize("action", ["add", "rename", "put back"])
def a_removed_directory_comes_back_whole(make, action):
    a, b = pair(make)
    put(a, "d/f", "d/sub/g")
    top = a.path("e" if action == "rename" else "d")
    source = BIN + "/d" if action == "put back" else "d"
    if action == "put back":
        trash(a, "d")
    with apart(a, b):
        if action == "add":
            put(a, "d/new")
        else:
            os.rename(a.path(source), top)
        work = tree(top)
        shutil.rmtree(b.path(source))
    for d in a, b, a, b:  # the removals are collected once both have written after them
        write(d.path("unrelated-" + d.name), os.urandom(8))
        meet(a, b)
    if action != "rename":
        assert "the rest of a removed directory" in a.run("conflicts")
        a.run("resolve", top, "--keep", "mine", code=8)
        assert "--whole" in a.error
    a.run("resolve", top, "--whole", "--keep", "mine")
    assert tree(top) == work and not conflicts(a)


@pytest.mark.slow(2)
@pytest.mark.parametrize("first", ["work", "removal"])
@pytest.mark.parametrize("user", [0, 1])
def a_removed_directory_comes_back_after_it_was_used(make, first, user):
    """LevelDB rotates its log before it finds its tables missing, which ends the conflict."""
    a, b = devices = pair(make)
    user = devices[user]
    put(b, "d/table", "d/journal")
    with apart(a, b):
        if first == "removal":
            shutil.rmtree(b.path("d"))
        os.unlink(a.path("d/journal"))
        put(a, "d/LOG", "d/new table")
        work = tree(a.path("d"))
        if first == "work":
            shutil.rmtree(b.path("d"))
    meet(a, b)
    put(user, "d/LOCK")
    os.rename(user.path("d/LOG"), user.path("d/LOG.old"))
    put(user, "d/LOG")
    for d in a, b, a, b:  # the removals are collected once both have written after them
        write(d.path("unrelated-" + d.name), os.urandom(8))
        meet(a, b)
    eventually(lambda: not user.status()["removed_remembered"])
    assert not conflicts(user)
    used = tree(user.path("d"))
    user.run("resolve", user.path("d"), "--whole", "--keep", b.name, "--yes", code=8)
    assert tree(user.path("d")) == used
    user.run("resolve", user.path("d"), "--whole", "--keep", a.name, "--yes")
    assert tree(user.path("d")) == (work | used if user is a else work)
