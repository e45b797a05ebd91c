# SPDX-License-Identifier: MIT
"""The arguments and messages of restore, and what it does when a device or its daemon is gone."""

import glob
import os
import random
import shutil

import pytest

from adopting import put
from daemons import sync
from devices import eventually, json_objects, pair, read, same, write
from stepped import Stepped

pytestmark = pytest.mark.devices
OLD, NEW = random.randbytes(100_000), random.randbytes(100_000)


def restore_takes_several_paths(make):
    a = make("alpha")
    a.create()
    paths = [a.path(name) for name in ("f", "g")]
    for path in paths:
        write(path, path.encode())
        eventually(lambda: not a.status()["files_unsealed"], what="the version")
        os.unlink(path)
    first, second = json_objects(a.run("restore", *paths, "--to", a.home, "--json"))
    assert [first["path"], second["path"]] == paths
    a.run("restore", paths[0], a.path("typo"), paths[1], paths[1], code=3)
    assert a.error.count("peerfs:") == 1 and "typo" in a.error
    assert [read(path).decode() for path in paths] == paths
    a.run("restore", a.path("typo"), a.path("other"), code=10)


def restore_to_outside_ends_without_its_daemon(make):
    """The daemon lists a directory in pages of 256 entries, and is gone before the second."""
    a = make("alpha")
    a.create()
    os.mkdir(a.path("many"))
    for number in range(300):
        write(a.path("many", f"{number:03}"), b"text")
    eventually(lambda: not a.status()["files_unsealed"], what="versions")
    shutil.rmtree(a.path("many"))
    out = os.path.join(os.path.dirname(a.home), "out")
    os.mkdir(out)
    restore = Stepped(a, "restore", a.path("many"), "--to", out)
    restore.until(lambda: os.path.exists(os.path.join(out, "many", "000")))
    a.kill()
    assert len(restore.finish(code=5).splitlines()) <= 300


def restore_says_that_modes_stay(make):
    a = make("alpha")
    a.create()
    write(a.path("key"), b"key")
    eventually(lambda: not a.status()["files_unsealed"], what="the version")
    text = a.run("restore", a.path("key"), "--at", "0s")
    assert "modes and owners have no history" in text and "as it was" not in text, text


def a_version_that_nobody_has_is_not_restored(make):
    a, b = pair(make)
    for data in os.urandom(1 << 20), b"new":
        write(a.path("g"), data)
        eventually(lambda: not a.status()["files_unsealed"], what="the version")
    eventually(lambda: os.path.exists(b.path("g")) and os.path.getsize(b.path("g")) == 3)
    a.stop()
    b.run("restore", b.path("g"), code=None)
    assert b.code != 0 and "old contents could not be fetched" in b.error
    assert read(b.path("g")) == b"new"


def an_unreadable_version_stays_as_a_conflict_copy(make):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    old = {"edited": OLD, "replaced": OLD, "small": b"old", "p/.git/index": OLD}
    put(a.dir, old)
    sync(a, b)
    put(b.dir, dict.fromkeys(["edited", "tmp", "small", "p/.git/index"], NEW))
    os.rename(b.path("tmp"), b.path("replaced"))
    sync(b, a)
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    assert "3 newer versions stay" in a.run("restore", "--unreadable", "docs")
    assert a.json("restore", "--unreadable", "docs")["restored"] == 0
    assert {name: read(a.path(name)) for name in old} == old
    b.start()
    eventually(a.connected, what="the session")
    same(a, b)
    assert list(map(read, glob.glob(b.path("*conflict*")))) == [NEW] * 3
    assert os.listdir(b.path("p/.git")) == ["index"]
    a.run("resolve", a.path("edited"), "--keep", "theirs")
    assert read(a.path("edited")) == NEW
