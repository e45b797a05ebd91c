# SPDX-License-Identifier: MIT
"""A backup that is restored into the mount point brings back only what the folder lacks."""

import os
import shutil
import sqlite3

import pytest

from adopting import aside, commit, contents, describe, git, put, seal
from devices import pair, read, write
from findings import apply_fix
from freedesktop import meet
from saving import save_by_rename
from setting_up import start_pairing


def back_up(device):
    seal(device)
    return shutil.copytree(device.dir, device.home + "/backup", symlinks=True)


def restore(device, backup):
    """Put a backup into the mount point, and return where the next mount moves it."""
    seal(device)
    device.run("umount", device.dir)
    shutil.copytree(backup, device.dir, symlinks=True, dirs_exist_ok=True)
    device.run("mount", "docs")
    return device.dir + ".unmounted-files"


def only_new_work_is_adopted(make):
    a = make("alpha")
    a.dir += " it's"
    a.create()
    old = {name: os.urandom(3000) for name in (
        "deleted", "edited", "replaced", "moved", "renamed/sub/photo", "reused/photo", "gone/old")}
    old |= {"small": b"x", "empty": b""}
    put(a.dir, {**old, "revived/old": b"old", "same": b"same", "lookalike": bytes(2 << 20)})
    os.symlink("same", a.path("link"))
    os.symlink("same", a.path("other link"))
    os.mkdir(a.path("hollow"))
    backup = back_up(a)
    with open(backup + "/lookalike", "r+b") as file:  # only its last byte differs
        os.pwrite(file.fileno(), b"1", (2 << 20) - 1)
    shutil.copystat(a.path("lookalike"), backup + "/lookalike")
    os.unlink(backup + "/other link")
    os.symlink("elsewhere", backup + "/other link")
    put(backup, {"revived/new": b"new", "duplicate": old["deleted"]})

    for name in "deleted", "small", "empty", "lookalike", "link", "other link":
        os.unlink(a.path(name))
    write(a.path("edited"), os.urandom(3000))
    save_by_rename(a.path("replaced"), b"revised")
    for name in "moved", "renamed", "reused":
        os.rename(a.path(name), a.path(name + " away"))
    os.mkdir(a.path("reused"))
    for name in "gone", "revived":
        shutil.rmtree(a.path(name))
    os.rmdir(a.path("hollow"))
    before = set(describe(a.dir))
    source = restore(a, backup)

    out = a.run("mount", "docs", "--adopt")
    assert "left out 10 files" in out and contents(source) == old, out
    assert all(f"\n  {name}\n" in out for name in [*old, "link"]), out
    added = {"revived", "revived/new", "revived/old", "duplicate", "lookalike", "other link"}
    assert set(describe(a.dir)) == before | added and not a.status().get("adoptions")
    assert a.json("mount", "docs", "--adopt")["adopted"][0]["outdated"] == 10

    put(source, {"renamed/sub/late": b"late", "deleted": b"edited meanwhile"})
    apply_fix(a, {"text": "", "command": out.partition("To delete them, run: ")[2].strip()})
    assert not os.path.exists(source) and read(a.path("deleted")) == b"edited meanwhile"
    added |= {"deleted", "renamed", "renamed/sub", "renamed/sub/late", "renamed/sub/photo"}
    assert set(describe(a.dir)) == before | added


@pytest.mark.slow(2)
def a_version_must_be_readable(make):
    a, b = pair(make)
    files = {name: os.urandom(100_000) for name in ("fetched", "out of reach")}
    put(b.dir, files)
    backup = back_up(b)
    for name in files:
        os.unlink(b.path(name))
    meet(a, b)
    os.rename(backup + "/out of reach", b.home + "/out of reach")
    source = restore(a, backup)
    assert "left out 1 file " in a.run("mount", "docs", "--adopt")
    b.stop()
    os.rename(b.home + "/out of reach", source + "/out of reach")
    a.run("mount", "docs", "--adopt")
    assert contents(a.dir) == {"out of reach": files["out of reach"]}
    assert os.listdir(source) == ["fetched"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("place", ["repo", pytest.param("", id="root")])
def an_old_repository_is_left_out(make, place):
    a = make("alpha")
    a.create()
    git(a.dir, "init", "-q", "--template=", a.path(place))
    commit(a.path(place), "one")
    backup = back_up(a)
    write(os.path.join(backup, place, "notes"), b"new")
    commit(a.path(place), "two")
    before = contents(a.dir)
    restore(a, backup)
    a.run("mount", "docs", "--adopt")
    assert contents(a.dir) == before | {os.path.join(place, "notes"): b"new"}


@pytest.mark.slow(3)
def new_work_keeps_its_repository_or_database_whole(make):
    a = make("alpha")
    a.create()
    git(a.dir, "init", "-q", "--template=", "repo")
    write(a.path("repo/early"), b"early")
    commit(a.path("repo"), "one")
    database = sqlite3.connect(a.home + "/db", isolation_level=None)
    database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE t(x); PRAGMA wal_checkpoint")
    for name in "busy.db", "idle.db":
        shutil.copy(a.home + "/db", a.path(name))
    backup = back_up(a)
    commit(backup + "/repo", "only in the backup")
    database.execute("INSERT INTO t VALUES (1)")
    shutil.copy(a.home + "/db-wal", backup + "/busy.db-wal")
    put(backup, {"idle.db-wal": b"", "idle.db-shm": bytes(32768)})
    shutil.rmtree(a.path("repo"))
    for name in "busy.db", "idle.db":
        os.unlink(a.path(name))
    repository = contents(backup + "/repo")
    source = restore(a, backup)
    # The second run finds no repository, but only a file that the first has not reached.
    os.rename(source + "/repo/early", a.home + "/early")
    with open(source + "/repo/source", "ab"):
        a.run("mount", "docs", "--adopt", code=3)
    os.rename(a.home + "/early", source + "/repo/early")
    a.run("mount", "docs", "--adopt")
    assert contents(a.path("repo")) == repository
    assert sorted(os.listdir(source)) == ["idle.db", "idle.db-shm", "idle.db-wal"]
    assert sqlite3.connect(a.path("busy.db")).execute("SELECT x FROM t").fetchall() == [(1,)]


@pytest.mark.slow(2)
@pytest.mark.data_loss
@pytest.mark.parametrize("command", ["join", "pairing", "mount"])
def another_directory_is_no_backup(make, command):
    """The folder gets its deleted files back, but not those that it has edited or moved."""
    a, b = make("alpha"), make("beta")
    a.create()
    files = {name: os.urandom(3000) for name in ("thesis/deleted", "edited", "moved", "same")}
    put(a.dir, files)
    seal(a)
    shutil.rmtree(a.path("thesis"))
    os.rename(a.path("moved"), a.path("moved away"))
    write(a.path("edited"), b"later")
    seal(a)
    expected = contents(a.dir) | {"thesis/deleted": files["thesis/deleted"], "new": b"new"}
    put(b.dir, {**files, "new": b"new"})
    if command == "join":
        b.run("join", a.invite(), b.dir, "--adopt")
    elif command == "pairing":
        inviting, joining = start_pairing(a, b, ["docs"], [b.dir, "--adopt"])
        joining.accept_defaults().finish()
        inviting.finish()
    else:
        b.run("join", a.invite(), b.dir + "-first")
        b.run("umount", "docs")
        b.run("mount", "docs", b.dir, "--adopt")
    assert contents(b.dir) == expected
    assert contents(aside(b)) == {**files, "new": b"new"}


def old_ignore_rules_still_protect_their_files(make):
    a = make("alpha")
    a.create()
    put(a.dir, {".peerfsignore": b"secret\n"})
    backup = back_up(a)
    put(backup, {"secret": b"private"})
    write(a.path(".peerfsignore"), b"other\n")
    restore(a, backup)
    a.run("mount", "docs", "--adopt", code=3)
    assert os.listdir(a.dir) == [".peerfsignore"]
