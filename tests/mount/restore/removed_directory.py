# SPDX-License-Identifier: MIT
"""removed_directory - which removals a restore counts as the deletion of a directory"""

import os
import re
import shlex
import shutil
import sqlite3
import time
from contextlib import closing

from devices import eventually, helper, pair, read, same, write


@helper
def pause():
    """Let more time pass than RUN_PAUSE_MS."""
    end = time.time() + 1.2
    eventually(lambda: time.time() > end, what="a pause")


@helper
def fill(a, *names):
    for name in names:
        os.makedirs(os.path.dirname(a.path("d", name)), exist_ok=True)
        write(a.path("d", name), b"work")
    pause()


def an_interrupted_deletion(make):
    a, b = pair(make)
    fill(a, "1", "2", "3/f")
    same(a, b)
    os.unlink(b.path("d/1"))
    same(a, b)
    os.unlink(a.path("d/2"))
    a.stop()
    a.start()
    pause()
    shutil.rmtree(a.path("d"))
    said = a.run("restore", a.path("d"))
    assert sorted(os.listdir(a.path("d"))) == ["2", "3"]
    assert "left out 1 entry " in said
    a.run(*shlex.split(re.search(r"peerfs (restore .* --to) DIR", said)[1]), a.home)
    assert read(f"{a.home}/d/1") == b"work"


def finished_work_stays_finished(make):
    a = make("alpha")
    a.create()
    fill(a, "MERGE_HEAD", "file")
    write(a.path("d/index.lock"), b"")
    os.unlink(a.path("d/MERGE_HEAD"))
    os.unlink(a.path("d/index.lock"))
    pause()
    shutil.rmtree(a.path("d"))
    assert a.json("restore", a.path("d"), "--to", a.home)["left_out"] == 2
    a.run("restore", a.path("d"))
    assert os.listdir(a.path("d")) == os.listdir(f"{a.home}/d") == ["file"]


def what_git_has_cleaned_up_is_not_reported(make):
    a, b = pair(make)
    fill(a, ".git/refs/heads/merged", ".git/objects/ab/cd", ".git/HEAD", "file")
    os.symlink("testing", a.path("d/.git/tvzMA8f"))
    os.unlink(a.path("d/.git/tvzMA8f"))
    os.unlink(a.path("d/.git/refs/heads/merged"))
    fill(a, ".git/index")
    shutil.rmtree(a.path("d"))
    assert "left out" not in a.run("restore", a.path("d"))

    pause()  # This removal may be the start of the deletion, so the repository may be incomplete.
    same(a, b)
    os.unlink(b.path("d/.git/objects/ab/cd"))
    same(a, b)
    shutil.rmtree(a.path("d"))
    assert "left out 1 entry " in a.run("restore", a.path("d"))


def a_database_keeps_its_last_commit(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("d"))
    with closing(sqlite3.connect(a.path("d/db"))) as db:
        db.executescript("create table t(x); insert into t values(1)")
    shutil.rmtree(a.path("d"))
    a.run("restore", a.path("d"))
    names = os.listdir(a.path("d"))
    with closing(sqlite3.connect(a.path("d/db"))) as db:
        assert db.execute("select x from t").fetchall() == [(1,)]
    assert names == ["db"]
