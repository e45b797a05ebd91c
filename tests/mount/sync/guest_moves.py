# SPDX-License-Identifier: MIT
"""A guest's renames, the order in which files cross, and an inviting computer that is restored."""

import contextlib
import os
import shutil
import signal
import sqlite3
import subprocess
import sys

import pytest

from devices import eventually, freeze, helper, read, write
from exchanges import Share, files_in, git, put
from shims import imitate

CRASH = """
import os, sqlite3, sys
db = sqlite3.connect(sys.argv[1])
db.execute("pragma journal_mode=wal")
db.execute("create table t(x)")
db.execute("insert into t values('hers')")
db.commit()
os._exit(0)
"""


@helper
def share_files(make, files):
    ann = make("ann")
    ann.create()
    put(ann.path("job"), files)
    return Share(ann, make("dan"), "job")


@helper
@contextlib.contextmanager
def frozen(share):
    """Let the exchange find all changes of a block at once."""
    pid = share.pid()
    freeze(pid)
    yield
    share.guest.run("wait", "--pushed")
    os.kill(pid, signal.SIGCONT)


@pytest.mark.slow(4)
def his_rename_moves_a_project_whole(make):
    ann = make("ann")
    ann.create()
    put(ann.path("job/site"), {".gitignore": b"secret\n", "main.js": b"code"})
    for command in ("init", "-q", "--template="), ("add", "."), ("commit", "-qm", "first"):
        git(ann.path("job/site"), *command)
    put(ann.path("job/site"), {"secret": b"SECRET", ".env": b"SECRET"})
    s = Share(ann, make("dan"), "job")
    os.rename(s.theirs("site"), s.theirs("website"))
    eventually(lambda: read(s.ours("website/.env")) == b"SECRET")
    assert not os.path.exists(s.ours("site")) and read(s.ours("website/secret")) == b"SECRET"
    assert git(s.ours("website"), "status", "--porcelain") == "?? .env\n"
    s.catch_up()
    assert sorted(files_in(s.theirs())) == ["website/.gitignore", "website/main.js"]

    git(s.ours("website"), "switch", "-qc", "other")
    s.await_pause("branch")
    os.rename(s.ours("website"), s.ours("web"))
    eventually(lambda: s.catch_up().get("repository") == "web")
    assert os.path.exists(s.theirs("website"))


@pytest.mark.slow(3)
def his_move_takes_no_secret_into_the_release_for_another_guest(make):
    s = share_files(make, {".gitignore": b"*.h5\n", "out/a": b"a", "d/f": b"f", "d/x.h5": b"KEY"})
    s.owner.run("invite", s.ours(), "--guest", "--print", "--for", "gina")
    s.owner.run("invite", "--release", s.ours("out"), "--for", "gina")
    os.rename(s.theirs("d"), s.theirs("out/d"))
    eventually(lambda: s.owner.json("conflicts")["conflicts"], what="the refusal")
    assert read(s.ours("d/x.h5")) == b"KEY" and not os.path.exists(s.ours("out/d"))


@pytest.mark.slow(3)
def a_move_to_a_tracked_path_shows_no_secret(make):
    ann = make("ann")
    ann.create()
    put(ann.path("job"), {".gitignore": b"*.key\n", "samples/a.key": b"sample", "conf/f": b"f"})
    for command in ("init", "-q", "--template="), ("add", "-f", "."), ("commit", "-qm", "first"):
        git(ann.path("job"), *command)
    s = Share(ann, make("dan"), "job")
    assert read(s.theirs("samples/a.key")) == b"sample"
    with frozen(s):
        write(s.ours("conf/a.key"), b"SECRET")
        shutil.rmtree(s.theirs("samples"))
        os.rename(s.theirs("conf"), s.theirs("samples"))
    eventually(lambda: read(s.ours("samples/a.key")) == b"SECRET")
    s.catch_up()
    assert files_in(s.theirs("samples")) == {"f": b"f"}


@pytest.mark.slow(4)
def an_edit_follows_a_rename_that_arrives_later(make):
    names = ["his", "hers", "saved", "rotated"]
    s = share_files(make, dict.fromkeys(names, b"1"))
    ann, dan, bob = s.owner, s.guest, make("bob")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    eventually(lambda: len(files_in(bob.path("job"))) == len(names))
    bob.go_offline()
    os.rename(bob.path("job/hers"), bob.path("job/hers renamed"))
    write(s.theirs("hers"), b"22")
    eventually(lambda: read(s.ours("hers")) == b"22")

    dan.go_offline()
    for name in "his", "saved", "rotated":
        os.rename(s.theirs(name), s.theirs(name + " renamed"))
    write(s.theirs("rotated"), b"new")
    put(s.ours(), {"his": b"22", "rotated": b"22", "temporary": b"22"})
    os.rename(s.ours("temporary"), s.ours("saved"))
    eventually(lambda: s.catch_up()["bytes"] == 2 * len(names))
    for device in bob, dan:
        device.run("resume")
    # Members get two files as well if one of them saves by a rename.
    wanted = {"his renamed": b"22", "hers renamed": b"22", "saved": b"22", "saved renamed": b"1",
              "rotated": b"22", "rotated renamed": b"1"}
    for top in s.ours(), s.theirs():
        eventually(lambda: {path: text for path, text in files_in(top).items()
                            if text != b"new"} == wanted)


@pytest.mark.slow(4)
@pytest.mark.parametrize("killed", ["exchange", "daemon"])
def a_rename_out_of_a_rule_is_undone_and_listed(make, killed):
    """The note quotes the new path, so the shim delays its version, as a busy disk does."""
    ann = make("ann")
    flag = ann.home + "/data/hold"
    website = "website" + flag
    imitate(ann, hold_read=flag).create()
    put(ann.path("job"), {".peerfsignore": b"/site/local\n", "site/page": b"page"})
    s = Share(ann, make("dan"), "job")
    write(flag, b"")
    with frozen(s):
        os.renames(s.theirs("site"), s.theirs(website))
        write(s.theirs(website, "new"), b"his")
    eventually(lambda: "shim: holding a read" in ann.log_text(), what="the note's ingestion")
    assert not ann.json("conflicts", ann.folder_name)["conflicts"]
    if killed == "exchange":
        s.kill()
        os.unlink(flag)
    else:
        exchange = s.pid()
        ann.kill()
        eventually(lambda: ann.ended(exchange), what="the end of the exchange")
        os.unlink(flag)
        ann.unmount()
        ann.start()
    for device in s.owner, s.guest:
        eventually(lambda: len(device.json("conflicts", device.folder_name)["conflicts"]) == 1)
    note, = s.owner.json("conflicts", s.owner.folder_name)["conflicts"]
    assert f'dan has renamed "site" to "{website}"'.encode() in read(s.owner.dir + note["path"])
    eventually(lambda: read(s.ours("site/new")) == b"his")
    s.await_equal([".peerfsignore"])
    assert not os.path.exists(s.theirs(website)) and read(s.theirs("site/page")) == b"page"
    assert [name for name in os.listdir(s.theirs()) if "undone" in name] == [
        os.path.basename(note["path"])]


@pytest.mark.slow(5)
def a_marker_follows_the_data_that_was_closed_earlier(make):
    s = share_files(make, {"a": b"a"})
    data = os.urandom(20 << 20)
    for name, source, target in ("his", s.theirs, s.ours), ("hers", s.ours, s.theirs):
        with frozen(s):
            put(source(name), {"result": data, "DONE": b"ok"})
        eventually(lambda: os.path.exists(target(name, "DONE")), pause=0.01)
        assert os.path.getsize(target(name, "result")) == len(data)


@pytest.mark.slow(3)
def the_mode_of_a_directory_blocks_nothing(make):
    s = share_files(make, {"conf/settings": b"old", "conf/gone": b"old"})
    os.chmod(s.ours("conf"), 0o555)
    put(s.theirs("conf"), {"settings": b"new", "added": b"new"})
    os.unlink(s.theirs("conf/gone"))
    eventually(lambda: files_in(s.ours("conf")) == {"settings": b"new", "added": b"new"})
    assert os.stat(s.ours("conf")).st_mode & 0o777 == 0o555


@pytest.mark.slow(5)
def the_journal_of_an_ended_program_blocks_nothing(make):
    s = share_files(make, {"a": b"a"})

    def select(path):
        image = bytearray(read(path))
        image[18:20] = b"\1\1"  # A database in memory has no write-ahead log.
        with contextlib.closing(sqlite3.connect(":memory:")) as copy:
            copy.deserialize(bytes(image))
            tables = copy.execute("select name from sqlite_master").fetchall()
            return tables and [x for x, in copy.execute("select x from t")]

    for name in "edited", "removed":
        subprocess.check_call([sys.executable, "-c", CRASH, s.ours(name)])
        eventually(lambda: select(s.theirs(name)) == ["hers"])
        assert os.path.getsize(s.ours(name + "-wal"))
    os.unlink(s.theirs("removed"))
    with contextlib.closing(sqlite3.connect(s.theirs("edited"))) as db, db:
        db.execute("update t set x = 'his'")
    eventually(lambda: sorted(files_in(s.ours())) == ["a", "edited"])
    eventually(lambda: select(s.ours("edited")) == ["his"])


@helper
def copy_home(device, source, target):
    """Copy a device's files while it is stopped.  The copy is another store, as after a restore."""
    device.stop()
    shutil.rmtree(target, ignore_errors=True)
    subprocess.check_call(["cp", "-a", source, target])


@pytest.mark.slow(8)
def a_restored_inviter_brings_nothing_old_back(make):
    names = ["edited", "removed", "removed later", "his", "dir/gone", "old/moved", "put back"]
    s = share_files(make, dict.fromkeys(names, b"1"))
    ann, dan, cat = s.owner, s.guest, make("cat")
    cat.join(ann.invite("--for", "cat", "--with-history"))
    cat.run("keep", "docs", "all")
    eventually(lambda: len(files_in(cat.path("job"))) == len(names))
    copy_home(ann, ann.home, ann.home + "-backup")
    ann.start()
    write(cat.path("job/edited"), b"2")
    os.unlink(cat.path("job/removed"))
    os.rename(cat.path("job/put back"), cat.path("outside"))
    eventually(lambda: read(s.theirs("edited")) == b"2" and len(files_in(s.theirs())) == 5)

    dan.go_offline()
    copy_home(ann, ann.home + "-backup", ann.home)
    write(cat.path("job/edited"), b"3")
    os.unlink(cat.path("job/removed later"))
    shutil.rmtree(cat.path("job/dir"))
    os.rename(cat.path("job/old"), cat.path("job/new"))
    os.rename(cat.path("outside"), cat.path("job/put back"))
    put(s.theirs(), {"his": b"2", "added": b"2"})
    ann.start()
    eventually(lambda: read(s.ours("edited")) == b"3")
    assert s.catch_up().get("pause") == "catching_up"
    assert "was restored or moved" in " ".join(ann.run("status", code=None).split())

    dan.run("resume")
    wanted = {"edited": b"3", "his": b"2", "added": b"2", "new/moved": b"1", "put back": b"1"}
    eventually(lambda: files_in(s.theirs()) == files_in(cat.path("job")) == wanted)
    eventually(lambda: not {"dir", "old"} & {*os.listdir(s.ours()), *os.listdir(s.theirs())})


@pytest.mark.slow(5)
def a_restored_inviter_without_members_gets_its_files_back(make):
    s = share_files(make, {"edited": b"1", "removed": b"1"})
    ann = s.owner
    copy_home(ann, ann.home, ann.home + "-backup")
    ann.start()
    os.unlink(s.ours("removed"))
    wanted = {"edited": b"2", "added": b"2"}
    put(s.ours(), wanted)
    eventually(lambda: files_in(s.theirs()) == wanted)
    copy_home(ann, ann.home + "-backup", ann.home)
    ann.start()
    eventually(lambda: files_in(s.ours()) == files_in(s.theirs()) == wanted)
