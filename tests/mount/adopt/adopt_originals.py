# SPDX-License-Identifier: MIT
"""The originals of an adoption are named while they exist, and removing them loses nothing."""

import contextlib
import json
import os
import pathlib
import shutil

import pytest

from adopting import HOLDING, aside, assert_tree, describe, mounted, put, varied_tree
from devices import eventually, read, write
from findings import apply_fix, expect_problem, problems_in
from git_workload import git
from keeping import WAIT, local
from small_disks import MIB, on_each_disk, small_disk
from stepped import Stepped
from terminal import Terminal
from webpage import Server

REMOVE = "mount", "docs", "--remove-originals"
OLD = {"plain": b"plain", "dir/victim": bytes(range(256)) * 20, ".peerfsignore": b"*.key\n"}


def contents(top):
    return {str(path.relative_to(top)): path.read_bytes()
            for path in pathlib.Path(top).rglob("*") if path.is_file()}


def adopt(device, files=None):
    put(device.dir, files or {})
    device.run("create", "docs", device.dir, "--adopt", "--keep")


def make_safe(a, b):
    b.run("join", a.invite(), b.dir, "--keep")
    eventually(lambda: a.status()["safety"]["safe"], what="a safe folder")


def note(device):
    return problems_in(device.json("status")).get("originals")


def they_are_named_until_they_are_removed(make):
    a, b = make("alpha"), make("beta")
    varied_tree(a.dir)
    before = describe(a.dir)
    adopt(a)
    [listed] = a.status()["originals"]
    assert (listed["source"], listed["files"]) == (aside(a), 18) and 1.1 < listed["bytes"] / MIB < 2
    assert a.json("du", a.dir)["originals"] == [listed]
    assert all(f"{aside(a)} take" in a.run(*words) for words in [["status", "--verbose"],
                                                                 ["du", a.dir]])
    assert "originals" not in a.run("status") and "--remove-originals" in a.run("du", a.dir)
    assert not note(a)["fixes"]
    a.run(*REMOVE, code=9)
    assert_tree(aside(a), before)

    make_safe(a, b)
    expect_problem(a, "originals", notifications=False)
    assert f"{aside(a)} take" in a.run("status")
    with Server(a) as page:
        overview = page.call("overview")
        assert [m["folded"] for m in overview["digest"] if m["id"] == "originals"] == [False]
        [button] = (one for one in overview["buttons"] if one["label"] == "Remove the originals")
        job = page.call("fix", id=button["id"])
        eventually(lambda: not os.path.exists(aside(a)), what=f"the end of {job}")
    assert_tree(a.dir, before)
    assert not note(a) and "originals" not in a.run("du", a.dir)
    eventually(lambda: "has no originals" in a.run(*REMOVE))


@pytest.mark.slow(3)
@pytest.mark.data_loss
def their_removal_leaves_the_cache_as_it_was(make):
    a, b, c = make("alpha"), make("beta"), make("gamma")
    photos = {name: os.urandom(100_000) for name in ("away", "dir/away", "fetched", "pinned")}
    adopt(a, photos)
    for keeper in b, c:
        make_safe(a, keeper)
    a.run("wait", "docs", "--copies", "2", *WAIT)
    a.run("keep", "docs", "none")
    assert f"{aside(a)} still take" in a.error
    assert a.error.endswith("To remove them, run: peerfs " + " ".join(REMOVE) + "\n")
    a.run("pin", a.path("pinned"))
    eventually(lambda: a.run("evict", a.dir, code=None) and not a.code, what="the eviction")
    a.run("fetch", a.path("fetched"))
    a.run(*REMOVE)
    assert not os.path.exists(aside(a))
    assert {name: local(a, name) for name in photos} == {
        "away": 0, "dir/away": 0, "fetched": 100_000, "pinned": 100_000}
    assert contents(a.dir) == photos


def the_original_of_a_moved_file_does_not_fill_the_cache(make):
    a, b = make("alpha"), make("beta")
    photo = {"photo": os.urandom(100_000)}
    adopt(a, photo)
    shutil.copy2(a.path("photo"), b.home + "/photo")
    os.rename(a.path("photo"), a.path("sorted"))
    os.makedirs(b.dir, exist_ok=True)
    os.rename(b.home + "/photo", b.path("photo"))
    b.run("join", a.invite(), b.dir, "--adopt")
    b.run("unpin", b.dir)
    eventually(lambda: b.run("evict", b.dir, code=None) and not b.code, what="the eviction")
    b.run(*REMOVE, "--force")
    assert not os.path.exists(aside(b)) and local(b) == 0
    assert contents(b.dir) == {"sorted": photo["photo"]}


@pytest.mark.parametrize("how", ["keep", "unpin", "evict"])
def with_one_keeper_they_are_the_second_copy(make, how):
    a, b = make("alpha"), make("beta")
    adopt(a, {"dir/photo": os.urandom(100_000)})
    make_safe(a, b)
    a.run("unpin", a.dir)
    assert "originals" not in a.error
    if how == "evict":
        said = Terminal(a, "evict", a.dir).answer("y").finish()
    else:
        said = a.run("keep", "docs", "none") + a.error
    if how == "unpin":
        a.run("unpin", a.path("dir"))
        assert "originals" not in a.error
        said = a.run("unpin", a.dir) + a.error
    said = " ".join(said.split())
    assert "They are the second copy" in said and "needs --force" in said
    assert "To remove them" not in said


def a_refreshed_git_index_is_no_change(make):
    a, b = make("alpha"), make("beta")
    for name in "looked", "staged":
        put(a.path(name), {"a.c": b"code"})
        git(a.path(name), "init", "-q", "--template=")
        git(a.path(name), "add", "a.c")
    adopt(a)
    git(a.path("looked"), "update-index", "--refresh", "--untracked-cache")
    git(a.path("staged"), "update-index", "--chmod=+x", "a.c")
    make_safe(a, b)
    a.run(*REMOVE, code=None)
    left = contents(aside(a))
    assert "staged/.git/index" in left and not [name for name in left if "looked" in name]


def a_removal_that_cannot_succeed_is_not_advised_again(make):
    a, b = make("alpha"), make("beta")
    adopt(a, {"edited": b"first", "moved": b"moved", "busy": b"busy"})
    write(a.path("edited"), b"second")
    os.rename(a.path("moved"), a.path("sorted"))
    make_safe(a, b)
    with open(aside(a) + "/busy", "ab"):
        a.run(*REMOVE, "--force", code=3)
    eventually(lambda: note(a)["fixes"], what="the advice to try again")
    a.run(*REMOVE, "--force", code=3)
    assert contents(aside(a)) == {"edited": b"first", "moved": b"moved"}
    assert not note(a)["fixes"] and "may be the only copies" in note(a)["detail"]
    assert "originals" not in a.run("status")


@pytest.mark.slow(2)
def a_large_tree_of_an_older_release_is_measured_once(make):
    a = make("alpha")
    adopt(a, {f"d/{number}": b"x" for number in range(510)})
    path = pathlib.Path(a.home, "data/adoptions/docs/1.json")
    record = json.loads(path.read_text())
    path.write_text(json.dumps({key: record[key] for key in record.keys() - {"files", "bytes"}}))
    assert a.status()["originals"] == [{"source": aside(a), "files": 510, "bytes": 510}]
    assert json.loads(path.read_text()) == record
    shutil.rmtree(aside(a) + "/d")
    assert a.status()["originals"][0]["files"] == 0


# Each row does something after the adoption.  It returns the originals that must stay, and the
# files that the folder must gain.
def late_saves(a, *_):
    put(aside(a), {"new/deep/file": b"new", "dir/victim": b"saved late"})
    return {}, {"new/deep/file": b"new", "dir/victim (from alpha)": b"saved late"}


def late_ignored_file(a, *_):
    put(aside(a), {"secret.key": b"secret"})
    return {}, {"secret.key": b"secret"}


def copy_deleted_elsewhere(a, b, _):
    shutil.rmtree(b.path("dir"))
    eventually(lambda: not os.path.exists(a.path("dir")))
    return {"dir/victim": OLD["dir/victim"]}, {}


def copy_edited_in_secret(a, *_):
    times = os.stat(a.path("dir/victim"))
    write(a.path("dir/victim"), OLD["dir/victim"][::-1])
    os.utime(a.path("dir/victim"), ns=(times.st_atime_ns, times.st_mtime_ns))
    return {"dir/victim": OLD["dir/victim"]}, {}


def open_for_writing(a, _, stack):
    stack.enter_context(open(aside(a) + "/dir/victim", "ab"))
    return {"dir/victim": OLD["dir/victim"]}, {}


def reserved_name(a, *_):
    put(aside(a), {".peerfs/notes": b"notes"})
    return {}, {".peerfs (from alpha)/notes": b"notes"}


def refused_attribute(a, *_):
    os.setxattr(aside(a) + "/plain", "user.peerfs.reserved", b"1")
    return {"plain": OLD["plain"]}, {}


def refused_file(a, *_):
    """Its name is taken by a different file, and so is every other name that it could get."""
    names = ["late", "late (from alpha)", *(f"late (from alpha {n})" for n in range(2, 100))]
    put(a.dir, dict.fromkeys(names, b""))
    put(aside(a), {"late": b"late"})
    return {"late": b"late"}, {}


@pytest.mark.parametrize("row", [
    late_saves, late_ignored_file, copy_deleted_elsewhere, copy_edited_in_secret, open_for_writing,
    reserved_name, refused_attribute, refused_file], ids=lambda row: row.__name__)
@pytest.mark.data_loss
def only_duplicates_are_removed(make, row):
    a, b = make("alpha"), make("beta")
    adopt(a, OLD)
    make_safe(a, b)
    with contextlib.ExitStack() as stack:
        stay, gained = row(a, b, stack)
        expected = contents(a.dir) | gained
        eventually(lambda: note(a)["fixes"], what="a safe folder")
        a.run(*REMOVE, code=3 if stay else 0)
    assert contents(a.dir) == expected and contents(aside(a)) == stay, a.error
    assert all(name.split("/")[0] in a.error for name in stay)
    assert os.path.exists(aside(a)) == bool(note(a)) == bool(stay)
    b.stop()
    assert contents(a.dir) == expected


@pytest.mark.data_loss
def a_late_save_needs_its_second_copy_first(make):
    a, b = make("alpha"), make("beta")
    adopt(a, OLD)
    make_safe(a, b)
    b.stop()
    late = {"late": os.urandom(50_000)}
    put(aside(a), late)
    a.run(*REMOVE, code=9)
    assert contents(a.dir) == contents(aside(a)) == OLD | late
    a.run(*REMOVE, "--force")
    assert contents(a.dir) == OLD | late and not os.path.exists(aside(a))


def save_in_place(path):
    with open(path, "r+b") as file:
        file.write(b"saved")


def save_by_rename(path):
    write(path + ".new", b"saved")
    os.rename(path + ".new", path)


@pytest.mark.parametrize("save", [save_in_place, save_by_rename], ids=["in_place", "by_rename"])
@pytest.mark.data_loss
def saves_during_the_removal_stay(make, save):
    """One file has been examined when it is saved, and the walk has not reached the others."""
    a = make("alpha")
    adopt(a, {"a.db": bytes(512), "b": b"old", "c-wal": b"", "d/e": b"old"})
    command = Stepped(a, *REMOVE, "--force")
    command.until(lambda: os.path.exists(f"{aside(a)}/{HOLDING}"))
    for name in "b", "d/e":
        save(f"{aside(a)}/{name}")
    put(aside(a), {"d/new/f": b"saved"})
    command.finish(3)
    assert contents(aside(a)) == dict.fromkeys(["b", "d/e", "d/new/f"], b"saved")
    assert b"saved" not in contents(a.dir).values()
    a.run(*REMOVE, "--force")
    assert list(contents(a.dir).values()).count(b"saved") == 3 and not os.path.exists(aside(a))


@pytest.mark.data_loss
def a_killed_removal_is_continued(make):
    a = make("alpha")
    adopt(a, {"only": b"file"})
    command = Stepped(a, *REMOVE, "--force")
    command.until(lambda: os.path.exists(f"{aside(a)}/{HOLDING}/only"))
    command.kill()
    os.unlink(a.path("only"))
    assert note(a)
    a.run(*REMOVE, "--force", code=3)
    assert contents(aside(a)) == {"only": b"file"}


def the_removal_needs_no_new_directory(make):
    a = make("alpha")
    disk = a.home + "-disk"
    with mounted(disk, "-t", "tmpfs", "-o", "nr_inodes=20", "tmpfs"):
        a.dir = disk + "/docs"
        adopt(a, {"n" * 255: b"longest name"})
        with pytest.raises(OSError, match="No space"):
            for number in range(20):
                os.mkdir(f"{disk}/{number}")
        a.run(*REMOVE, "--force")
        assert contents(a.dir) == {"n" * 255: b"longest name"} and not os.path.exists(aside(a))
        a.run("umount", "docs")


@pytest.mark.slow(3)
@on_each_disk
@pytest.mark.data_loss
def a_full_disk_names_them_first(make, kind):
    """The advice works without a free byte, also if it is another folder that needs the space."""
    a, b = make("alpha"), make("beta")
    with small_disk(a, kind) as disk:
        a.dir = disk.dir + "/Pictures"
        photos = {f"{number}/photo": os.urandom(MIB) for number in range(6)}
        adopt(a, photos)
        make_safe(a, b)
        a.run("create", "other", disk.dir + "/Other")
        put(aside(a), {"late": os.urandom(50_000)})
        late = read(aside(a) + "/late")
        disk.fill()
        for directory in a.dir, disk.dir + "/Other":
            with contextlib.suppress(OSError):
                write(directory + "/new", bytes(MIB))

        def first_fixes():
            return [problem["fixes"][0] for folder in a.json("status")["folders"]
                    for problem in folder["problems"] if problem["id"] == "disk_full"]

        eventually(lambda: len(first_fixes()) == 2, what="the full disk")
        fix, same_fix = first_fixes()
        assert fix == same_fix and f"{aside(a)} take 6.0 MiB" in fix["text"]
        a.run(*fix["command"].split()[1:], code=3)
        assert contents(aside(a)) == {"late": late}
        disk.make_room()
        eventually(lambda: note(a)["fixes"], what="a safe folder")
        apply_fix(a, note(a)["fixes"][0])
        assert contents(a.dir).items() >= (photos | {"late": late}).items()
        assert not os.path.exists(aside(a))
        a.run("umount", "other")
