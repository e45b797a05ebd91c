# SPDX-License-Identifier: MIT
"""two-clone - a store that was copied, and one that was put back from a backup: nothing is lost

Both are old images of a device whose life went on.  Each life goes on as an incarnation of its own.
"""

import contextlib
import os
import shutil
import sqlite3
import subprocess
import sys

import pytest

import restoring
from daemons import halt
from devices import eventually, helper, pair, read, same, tree, write

JOB = """
import os, sqlite3
db = sqlite3.connect("results.db")
db.execute("pragma journal_mode=wal")
db.execute("create table results(n)")
db.execute("insert into results values (1)")
db.commit()
model = os.open("model", os.O_WRONLY | os.O_CREAT)
os.write(model, b"half")
print(flush=True)
input()
"""


@helper
def shared(make):
    a, b = pair(make)
    write(a.path("base"), b"base")
    eventually(lambda: read(b.path("base")) == b"base", what="base on beta")
    write(b.path("early"), b"from beta")
    eventually(lambda: read(a.path("early")) == b"from beta", what="early on alpha")
    same(a, b)
    return a, b


def contents(device):
    return sorted(what for _, what in tree(device.dir).values() if what is not None)


@pytest.mark.slow(15)
def copied(make):
    """Two machines with one store, at work at the same time without hearing of each other."""
    a, b = shared(make)
    halt(b)
    c = make("gamma")
    shutil.rmtree(c.home)
    shutil.copytree(b.home, c.home, symlinks=True)
    c.run("config", "set", "device.listen", f"127.0.0.1:{c.port}")
    halt(a)  # so neither learns from it how far the other has come
    b.start()
    c.run("mount", "docs", c.dir)
    for device, text in ((b, b"one"), (c, b"two")):
        write(device.path("life " + text.decode()), text)
        write(device.path("base"), b"base " + text)
        os.rename(device.path("early"), device.path("early " + text.decode()))
    a.start()
    eventually(lambda: {"life one", "life two"} <= set(os.listdir(a.dir)), what="both on alpha")
    same(a, b, c)
    assert contents(a) == [b"base one", b"base two", b"from beta", b"one", b"two"], contents(a)
    assert not a.status()["forks"]
    write(c.path("after"), b"after")
    eventually(lambda: read(b.path("after")) == b"after", what="the other life's next file on beta")
    same(a, b, c)


def put_back(make):
    """A backup of a running device's store is put back after it went on."""
    a, b = shared(make)
    write(b.path("late"), b"in the backup")
    halt(b)
    backup = b.home + ".backup"
    shutil.copytree(b.home, backup, symlinks=True)
    b.start()
    eventually(lambda: b.connected() == 1, what="a connection")
    write(b.path("later"), b"after the backup")
    write(b.path("base"), b"base later")
    eventually(lambda: read(a.path("base")) == b"base later", what="it on alpha")
    same(a, b)
    halt(b)
    halt(a)
    shutil.rmtree(b.home)
    os.rename(backup, b.home)
    b.start()
    write(b.path("offline"), b"before it has heard of what it did")
    write(b.path("base"), b"base again")
    a.start()
    eventually(lambda: os.path.exists(b.path("later")), what="what it did since, on beta")
    same(a, b)
    assert contents(a) == sorted([b"base later", b"base again", b"from beta", b"in the backup",
                                  b"after the backup", b"before it has heard of what it did"])
    assert not a.status()["forks"] and not b.status()["forks"]


def rows_in(path):
    with contextlib.closing(sqlite3.connect(path)) as db:
        return db.execute("select count(*) from results").fetchone()[0]


@pytest.mark.slow(2)
@pytest.mark.parametrize("restore", [restoring.restore_files, restoring.restore_image],
                         ids=["files", "image"])
def files_that_were_open_during_the_backup_do_not_replace_the_finished_ones(make, restore):
    nas, node = pair(make)
    nas.run("keep", "docs", "all")
    node.await_keeper()
    job = subprocess.Popen([sys.executable, "-c", JOB], cwd=node.path(), stdin=subprocess.PIPE,
                           stdout=subprocess.PIPE)
    assert job.stdout.readline()
    node.kill()
    job.kill()
    job.communicate()
    node.unmount()
    backup = restoring.back_up(node)
    node.start()
    write(node.path("model"), b"finished")
    with contextlib.closing(sqlite3.connect(node.path("results.db"))) as db, db:
        db.execute("insert into results values (2)")
    node.run("wait", "--copies", "1")
    node.stop()
    restore(node, backup)
    node.start()
    node.run("wait", "--pushed")
    nas.run("wait", "--pulled")
    assert read(nas.path("model")) == b"finished"
    assert rows_in(nas.path("results.db")) == 2
