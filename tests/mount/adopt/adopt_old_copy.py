# SPDX-License-Identifier: MIT
"""A computer that joins with an old copy keeps the tidying that was done in the folder since."""

import os
import random
import shutil

import pytest

from adopting import aside, commit, contents, git, put, seal
from devices import eventually, helper, read, write
from findings import expect_problem, problems_in
from freedesktop import TRASH, meet, trash
from reports import is_ignored
from saving import save_by_rename
from stepped import Stepped

MIB = 1 << 20
REMOVE = "mount", "docs", "--remove-originals", "--force"


@helper
def files_named(*names):
    return {name: random.randbytes(3000) for name in names}


@helper
def share(make, files):
    """Return a device whose folder has the files, and one with a plain copy of them."""
    a, b = make("alpha"), make("beta")
    a.create()
    for device in a, b:
        put(device.dir, files)
    seal(a)
    return a, b


@helper
def join(a, b, *options):
    seal(a)
    return b.json("join", a.invite(), b.dir, "--adopt", *options)["adopted"][0]


@helper
def counts(result):
    return [result[key] for key in ("copied", "outdated", "brought_back", "renamed")]


@pytest.mark.data_loss
def tidying_stays_and_deleted_files_return(make):
    moved = files_named("moved", "inbox/sub/photo", "sorted/photo") | {"inbox/empty": b""}
    edited = files_named("edited", "replaced", "replaced and moved", "inbox/retouched")
    deleted = files_named("deleted", "trashed", "thesis/chapter")
    whole = files_named("site/index", "site/css/style")
    a, b = share(make, moved | edited | deleted | whole | files_named("same", "both"))
    for name in "edited", "inbox/retouched", "both":
        write(a.path(name), b"later")
    for name in "replaced", "replaced and moved":
        save_by_rename(a.path(name), b"later")
    seal(a)
    for name in "moved", "inbox", "site", "replaced and moved":
        os.rename(a.path(name), a.path(name + " away"))
    os.rename(a.path("sorted/photo"), a.path("photo"))
    os.rmdir(a.path("sorted"))
    os.unlink(a.path("deleted"))
    shutil.rmtree(a.path("thesis"))
    trash(a, "trashed")
    shutil.rmtree(a.path(TRASH, "info"))
    new = files_named("new", "site/img/logo", "both")
    put(b.dir, new)
    old_copy = contents(b.dir)
    expected = contents(a.dir) | deleted | whole | {
        name.replace("both", "both (from beta)"): data for name, data in new.items()}

    assert counts(join(a, b)) == [8, 8, 5, 1]
    assert contents(b.dir) == expected and contents(aside(b)) == old_copy
    assert not {"inbox", "sorted"} & set(os.listdir(b.dir)) and TRASH in os.listdir(b.dir)
    text = b.run("mount", "docs", "--adopt")
    assert all(f"\n  {name}\n" in text for name in moved | edited) and "rm -r" not in text

    # A file that was left out stays out, and is not removed once the folder lacks its bytes.
    os.unlink(b.path("photo"))
    del expected["photo"]
    assert "5 old versions stay" in b.run(*REMOVE)
    assert contents(b.dir) == expected
    assert contents(aside(b)) == edited | {"sorted/photo": moved["sorted/photo"]}
    assert os.listdir(aside(b) + "/inbox") == ["retouched"]
    assert "old versions" in problems_in(b.json("status"))["originals"]["detail"]


@pytest.mark.parametrize("count", [1, 23])
def the_files_that_come_back_are_named(make, count):
    deleted = sorted(f"site{n:02}" for n in range(count))
    a, b = share(make, files_named("site/index", *deleted))
    os.rename(a.path("site"), a.path("web"))
    for name in deleted:
        os.unlink(a.path(name))
    put(b.dir, files_named("site/logo"))
    seal(a)

    text = b.run("join", a.invite(), b.dir, "--adopt")
    lines = text.split(f"brought back {count + 1} files")[1].splitlines()
    whole, *names = [line.strip() for line in lines if line.startswith("  ")]
    assert whole.startswith("site/ was added whole"), text
    assert len(set(names[:20]) & set(deleted)) == min(count, 20), text
    assert names[min(count, 20):] == (["and 3 more"] if count > 20 else []), text


@pytest.mark.slow(2)
@pytest.mark.data_loss
def moved_files_are_neither_downloaded_nor_kept_twice(make):
    files = {f"inbox/{n}": random.randbytes(20_000) for n in range(60)}
    files |= {"inbox/video": random.randbytes(18 * MIB), "inbox/odd \udcff": b"tiny",
              "inbox/holes": bytes(MIB) + random.randbytes(MIB) + bytes(MIB)}
    lookalikes = {"chunk": random.randbytes(MIB), "hole": bytes(MIB), "inline": b"abc"}
    draft = {"draft": random.randbytes(MIB)}
    a, b = share(make, files | lookalikes | draft)
    os.unlink(b.path("inbox/0"))
    os.link(b.path("inbox/1"), b.path("inbox/0"))
    write(a.path("inbox/0"), files["inbox/1"])
    files["inbox/0"] = files["inbox/1"]
    write(a.path("draft"), b"final")
    seal(a)
    for name in "inbox", *lookalikes:
        os.rename(a.path(name), a.path(name + " away"))
    changed = {name: data[:-1] + bytes([data[-1] ^ 1]) for name, data in lookalikes.items()}
    put(b.dir, changed)
    seal(a)

    text = b.run("join", a.invite(), b.dir, "--adopt", "--move")
    assert "left out 64 files" in text and "\n  draft\n  inbox/\n" in text, text
    assert b.json("peers")["peers"][0]["received_bytes"] < MIB / 4
    assert contents(aside(b)) == draft and os.listdir(aside(b)) == ["draft"]
    a.stop()
    assert all(read(b.path(name.replace("/", " away/"))) == data for name, data in files.items())
    assert all(read(b.path(name)) == data for name, data in changed.items())


@pytest.mark.slow(3)
def a_join_from_a_checkpoint_keeps_the_tidying(make):
    files = {f"inbox/{n}": b"%d" % n for n in range(300)}
    a, b = share(make, files)
    assert a.json("gc", "docs", "--older-than", "0")["folders"][0]["checkpoints"]["log_truncated"]
    for name in files:
        os.rename(a.path(name), a.path(name + " sorted"))
    assert a.json("gc", "docs")["folders"][0]["checkpoints"]["made"]
    assert counts(join(a, b)) == [0, 300, 0, 0]


@pytest.mark.data_loss
def files_stay_out_when_the_history_has_expired(make):
    a, b = share(make, files_named("inbox/photo", "letter"))
    os.rename(a.path("inbox"), a.path("summer"))
    write(a.path("letter"), b"later")
    assert counts(join(a, b)) == [0, 2, 0, 0]
    b.run("gc", "docs", "--older-than", "0")
    assert len(b.json("versions", b.path("letter"))["versions"]) == 1
    b.run(*REMOVE)
    assert contents(b.dir) == contents(a.dir) and list(contents(aside(b))) == ["letter"]


@pytest.mark.data_loss
def a_save_after_the_comparison_tears_no_directory(make):
    files = files_named("project/source")
    a, b = share(make, files)
    os.rename(a.path("project"), a.path("archive"))
    command = Stepped(b, "join", a.invite(), b.dir, "--adopt")
    log = b.home + "/data/adoptions/docs/1.log"  # Its first items are the verdicts.
    command.until(lambda: os.path.exists(log) and os.path.getsize(log) > 100)
    put(aside(b), {"project/late": b"late"})
    command.finish(3)
    assert sorted(contents(b.dir)) == ["archive/source"]
    b.run("mount", "docs", "--adopt")
    assert contents(b.path("project")) == {"source": files["project/source"], "late": b"late"}


def ignored_files_follow_a_moved_directory(make):
    rules = {".peerfsignore": b"/app/secret\n", "app/.peerfsignore": b"cache/\n"}
    a, b = share(make, rules | files_named("app/source", "app/img/logo", "app/lib/source"))
    os.rename(a.path("app/lib"), a.path("lib"))  # out of the reach of its rules
    os.renames(a.path("app"), a.path("archive/app"))
    extra = files_named("app/secret", "app/lib/cache/object", "app/img/Thumbs.db")
    put(b.dir, extra)
    expected = contents(a.dir) | {"archive/" + name: data for name, data in extra.items()}
    assert counts(join(a, b)) == [3, 3, 0, 0]
    assert all(is_ignored(b, "archive/app/" + name) for name in ("secret", "lib/cache/object"))
    b.run(*REMOVE)
    assert not os.path.exists(aside(b)) and not os.path.exists(b.path("app"))
    assert contents(b.dir) == expected | {".peerfsignore.local": b"/archive/app/secret\n"}


@pytest.mark.slow(3)
def repositories_stay_clean(make):
    a, b = make("alpha"), make("beta")
    a.create()
    for name in "ahead", "same", "diverged":
        git(a.dir, "init", "-q", "--template=", name)
        put(a.path(name), files_named("removed", "edited"))
        commit(a.path(name), "one")
    seal(a)
    shutil.copytree(a.dir, b.dir, dirs_exist_ok=True)
    for name in "ahead", "same", "diverged":
        os.unlink(a.path(name, "removed"))
        write(a.path(name, "edited"), b"later")
    commit(a.path("ahead"), "two")
    commit(b.path("diverged"), "unpushed")
    expected = contents(a.dir) | {
        "diverged (from beta)/" + name: data for name, data in contents(b.path("diverged")).items()}
    assert join(a, b)["differing"] == [
        {"path": "diverged", "copy": "diverged (from beta)", "newer": ""}]
    assert contents(b.dir) == expected

    # The repository that was merged is not judged again when its refs differ.
    commit(b.path("same"), "two")
    expected = contents(b.dir)
    b.run(*REMOVE, code=3)
    assert contents(b.dir) == expected


@pytest.mark.slow(2)
def every_member_lists_the_doubled_directories(make):
    a, b = share(make, files_named("dir/one", "two", "three", "Thumbs.db"))
    for name in "dir/one", "two", "three":
        os.unlink(b.path(name))
    put(b.dir, files_named("dir/one/file", "two/file", "three/file", "Thumbs.db"))
    assert join(a, b)["renamed"] == 4
    os.rename(b.path("dir"), b.path("moved"))
    save_by_rename(b.path("two"), b"still unsettled")
    meet(a, b)
    pairs = [("moved/one", "moved/one (from beta)"), ("three", "three (from beta)"),
             ("two", "two (from beta)")]
    expect_problem(a, "doubled", notifications=False)
    for device in a, b:
        assert sorted((p["path"], p["copy"]) for p in device.status()["doubled"]) == pairs
        text = " ".join(device.run("status").split())
        assert all(f'"{path}" and "{copy}"' in text for path, copy in pairs), text
        assert not device.status()["conflicts"]
    os.unlink(a.path("three"))
    os.rename(a.path("two (from beta)"), a.path("four"))
    assert len(a.status()["doubled"]) == 1
    trash(a, "moved")
    eventually(lambda: "doubled" not in problems_in(b.json("status")), what="the end of the note")


@pytest.mark.data_loss
def a_colleague_gets_no_deleted_file_of_an_old_copy(make):
    deleted = files_named("salary", "private/diary", "plans/old/secret")
    kept, new = files_named("report"), files_named("new", "plans/draft")
    a, b = share(make, deleted | kept)
    put(b.dir, new)
    os.unlink(a.path("salary"))
    for name in "private", "plans":
        shutil.rmtree(a.path(name))
    seal(a)
    colleague = make("gamma")
    colleague.join(a.invite("--for", "cat", "--with-history"))
    said = b.run("join", a.invite(), b.dir, "--adopt", "--move", code=None)
    assert contents(b.dir) == kept | new
    assert contents(aside(b)) == deleted and all(name in said for name in deleted)
    b.run(*REMOVE)
    assert contents(aside(b)) == deleted
    eventually(lambda: contents(colleague.dir) == kept | new)
