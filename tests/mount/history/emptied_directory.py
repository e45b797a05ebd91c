# SPDX-License-Identifier: MIT
"""One device moves a directory while another deletes it with its files."""

import os
import random
import shutil

import pytest

from devices import helper, pair
from freedesktop import BIN, files, meet, put
from git_workload import apart

pytestmark = pytest.mark.devices
LARGE = random.Random(1).randbytes(50_000)


@helper
def conflicts(device):
    return [(c["path"], c["kind"]) for c in device.json("conflicts")["conflicts"]]


@helper
def move_and_delete(make):
    a, b = pair(make)
    put(a, "inbox/tax/one", "inbox/tax/deep/er/two", "inbox/other", data=LARGE)
    with apart(a, b):
        os.rename(b.path("inbox/tax"), b.path("tax"))
        shutil.rmtree(a.path("inbox"))
    assert conflicts(a) == conflicts(b) == [("/tax", "emptied")]
    return a, b, dict.fromkeys(["tax/one", "tax/deep/er/two"], LARGE)


@pytest.mark.parametrize("keep, refills", [
    ("base", True), ("theirs", True), ("beta --whole", True), ("mine", False), ("both", False)])
def resolve_brings_the_files_back_or_not(make, keep, refills):
    a, b, moved = move_and_delete(make)
    assert "moved by beta, emptied by alpha" in a.run("conflicts")
    a.run("resolve", a.path("tax"), "--keep", "nobody", code=None)
    assert "exactly one side" in a.error
    a.run("resolve", a.path("tax"), "--keep", *keep.split())
    meet(a, b)
    assert files(b) == (moved if refills else {})
    assert os.listdir(b.dir) == ["tax"] and not conflicts(a) and not conflicts(b)


@pytest.mark.parametrize("other", ["base", "both"])
def two_devices_resolve_at_once(make, other):
    a, b, moved = move_and_delete(make)
    with apart(a, b):
        a.run("resolve", a.path("tax"), "--keep", other)
        b.run("resolve", b.dir, "--all", "--keep", "mine")
    assert files(a) == moved and not conflicts(a)


@pytest.mark.parametrize("resolver", [0, 1])
def only_the_lost_files_come_back(make, resolver):
    a, b = devices = pair(make)
    put(a, "d/earlier", "d/unwanted", "d/taken", "d/reused", "d/sub/edited", "d/sub/lost")
    os.unlink(a.path("d/earlier"))
    with apart(a, b):
        os.rename(b.path("d"), b.path("e"))
        os.unlink(b.path("e/unwanted"))
        wanted = put(b, "e/sub/edited", data=b"edited")
        os.rename(a.path("d/taken"), a.path("taken"))
        shutil.rmtree(a.path("d"))
    wanted |= put(a, "e/reused", data=b"new")
    put(a, "e/later")
    os.unlink(a.path("e/later"))
    meet(a, b)
    device = devices[resolver]
    device.run("resolve", device.path("e"), "--keep", "beta")
    assert files(device) == wanted | {"taken": b"old", "e/sub/lost": b"old"}
    assert conflicts(device) == [("/e/sub/edited", "kept")]


@helper
def erase_history(device):
    """Return the bytes of history that stay for conflicts."""
    return device.json("gc", "docs", "--older-than", "0")["folders"][0]["retained"]["conflicts"]


@pytest.mark.slow(3)
def the_offered_files_do_not_expire(make):
    a, b, moved = move_and_delete(make)
    for device in a, b, a:
        erase_history(device)
    a.run("restore", a.path("inbox/other"), code=None)
    assert os.listdir(a.dir) == ["tax"]
    a.run("resolve", a.path("tax"), "--keep", "base")
    meet(a, b)
    assert files(b) == moved


@pytest.mark.slow(2)
def the_files_expire_once_the_conflict_has_ended(make):
    a, b, _ = move_and_delete(make)
    assert erase_history(a) >= len(LARGE)
    a.run("resolve", a.path("tax"), "--keep", "both")
    assert erase_history(a) == 0
    a.run("restore", a.path("tax/one"), code=None)
    assert os.listdir(a.path("tax")) == []


@pytest.mark.slow(3)
def the_conflict_stays_if_the_files_are_gone(make):
    a, _, _ = move_and_delete(make)
    for name in "one", "deep":
        a.run("purge", a.path("tax", name), "--yes")
    a.run("resolve", a.path("tax"), "--keep", "base", code=None)
    assert "history has no files" in a.error and conflicts(a) == [("/tax", "emptied")]


def the_deletion_may_go_through_the_trash(make):
    a, b = pair(make)
    put(a, "inbox/tax/file")
    with apart(a, b):
        os.rename(b.path("inbox/tax"), b.path("tax"))
        os.renames(a.path("inbox"), a.path(BIN, "inbox"))
        shutil.rmtree(a.path(BIN, "inbox"))
    assert conflicts(b) == [("/tax", "survivors")]
    b.run("resolve", b.path("tax"), "--keep", "base")
    assert files(b) == {"tax/file": b"old"} and not conflicts(b)


def a_move_to_the_trash_is_no_conflict(make):
    a, b = pair(make)
    put(a, "d/file")
    with apart(a, b):
        os.renames(b.path("d"), b.path(BIN, "d"))
        shutil.rmtree(a.path("d"))
    assert not conflicts(a)
