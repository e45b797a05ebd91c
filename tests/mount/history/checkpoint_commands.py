# SPDX-License-Identifier: MIT
"""What gc, status, metrics and join say and do about checkpoints."""

import os
import subprocess

import pytest

from devices import eventually, helper, pair, same, tree, write
from terminal import Terminal
from traces import store_of

pytestmark = pytest.mark.devices


def gc(device, *options):
    return device.json("gc", "docs", *options)["folders"][0]["checkpoints"]


@helper
def change(device, count=3):
    for number in range(count):
        write(device.path(f"file-{number}"), os.urandom(100))
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


def gc_makes_a_checkpoint_and_truncates_by_its_retention(make):
    a, b = pair(make)
    change(a)
    same(a, b)
    assert not gc(a, "--dry-run")["latest"]
    assert "only an admin makes the checkpoints" in b.run("gc", "docs")

    first = gc(a)
    assert (first["made"], first["log_truncated"], first["log_bytes"]) == (True, False, 0), first
    assert "of changes since the last checkpoint" in a.run("status", "--verbose", "docs")
    assert 'peerfs_checkpoint_log_bytes{folder="docs"} 0\n' in a.run("metrics")
    assert not gc(a)["made"]
    assert "waiting for the computers" not in a.error, a.error  # gc announces a stalled wait

    change(a)
    text = a.run("gc", "docs", "--older-than", "0")
    assert "a checkpoint was made" in text and "log of changes was truncated" in text, text
    latest = a.status()["checkpoints"]["latest"]
    assert latest > first["latest"] and gc(b, "--older-than", "0")["truncated"] == latest
    same(a, b)


def gc_waits_for_the_first_truncation(make):
    """That truncation changes the roster, so it can follow a member's acknowledgement."""
    a, b = pair(make)
    change(a)
    change(a)
    same(a, b)
    assert gc(a, "--older-than", "0")["log_truncated"]
    assert len(a.json("versions", a.path("file-0"))["versions"]) == 1


def versions_does_not_deny_a_removal_that_gc_has_dropped(make):
    a = make("alpha")
    a.create()
    change(a)
    os.unlink(a.path("file-0"))
    gc(a, "--older-than", "0")
    assert a.run("versions", a.dir).startswith("the history has nothing that was removed")


def a_truncation_does_not_bring_back_what_gc_has_deleted(make):
    a, b = pair(make)
    change(a)
    assert gc(a)["made"]
    change(a)
    same(a, b)
    assert len(b.json("versions", b.path("file-0"))["versions"]) == 2
    assert gc(b, "--older-than", "0")["log_truncated"]
    assert len(b.json("versions", b.path("file-0"))["versions"]) == 1


@pytest.mark.slow(15)
def gc_returns_the_space_of_the_index(make):
    a = make("alpha")
    a.create()
    index = os.path.join(store_of(a), "index", "data.mdb")
    for _ in range(10):
        for number in range(500):
            write(a.path(f"file-{number}"), os.urandom(1000))
    eventually(lambda: os.path.getsize(index) > 5 << 20, what="a large index")
    assert gc(a, "--older-than", "0")["log_truncated"]
    assert os.path.getsize(index) < 3 << 20


def gc_does_not_wait_for_an_absent_member(make):
    a, b = pair(make)
    b.stop()
    eventually(lambda: not a.connected(), what="the end of the connection")
    change(a)
    text = a.run("gc", "docs")
    assert "not truncated: beta is not connected" in text and "next connects" in text, text
    assert "waiting for the computers" not in a.error, a.error  # gc announces a stalled wait
    assert "not truncated, because beta is not connected" in a.run("status", "--verbose", "docs")
    b.start()
    eventually(lambda: a.status()["checkpoints"]["latest"], what="the checkpoint")


def gc_does_not_wait_for_a_keeper_whose_folder_has_stopped(make):
    a, b = pair(make)
    b.run("keep", "docs", "all")
    change(a)
    same(a, b)
    a.run("wait", "docs", "--pushed")
    os.rename(store_of(b), store_of(b) + "-lost")
    b.run("gc", "docs", code=None)  # makes it look for its store
    eventually(lambda: "keeper_stopped" in [problem["id"] for problem in a.status()["problems"]],
               what="the keeper's report")
    text = a.run("gc", "docs", "--older-than", "0")
    assert "not truncated: beta has not" in text, text
    assert "waiting for the computers" not in a.error, a.error
    os.rename(store_of(b) + "-lost", store_of(b))
    b.run("daemon", "restart")
    eventually(lambda: a.status()["checkpoints"]["latest"], what="the checkpoint")


def gc_does_not_wait_if_no_member_has_connected_since_the_start(make):
    a, b = pair(make)
    pid = a.pid()
    b.stop()
    a.run("umount", a.dir)
    a.stop()
    eventually(lambda: a.ended(pid), what="the daemon's end")
    a.start()
    change(a)
    text = a.run("gc", "docs")
    assert "not truncated: beta is not connected" in text, text
    assert "waiting for the computers" not in a.error, a.error
    b.start()
    eventually(lambda: a.status()["checkpoints"]["latest"], what="the checkpoint")


@pytest.mark.parametrize("command, state", [("revoke", "revoked"), ("retire", "retired")])
def gc_on_a_removed_device_blames_no_member(make, command, state):
    a, b = pair(make)
    change(a)
    assert gc(a)["made"]
    b.run("pause")
    write(b.path("large"), os.urandom(1 << 20))
    change(b)
    os.unlink(b.path("large"))
    a.run(command, "beta")
    b.run("resume")
    eventually(lambda: b.status()[state], what="the notice")
    text = b.run("gc", "docs", "--older-than", "0", code=3)
    assert "this computer is no longer a member" in text and "not freed" in text, text
    assert "alpha" not in text and "admin" not in text, text
    assert "not truncated" not in b.run("status", "--verbose")


@pytest.mark.slow(2)
def join_returns_when_the_checkpoint_is_loaded(make):
    a, b, c = make("alpha"), make("beta"), make("gamma")
    a.create()
    change(a, 2000)
    assert gc(a)["made"]
    b.run("join", a.invite(), b.dir, "--on-demand")
    assert len(os.listdir(b.dir)) == 2000 and not b.error
    Terminal(c, "join", a.invite(), c.dir, "--on-demand").accept_defaults().finish()
    assert tree(c.dir) == tree(a.dir)


def versions_warns_until_the_history_has_arrived(make):
    """Only beta has the history.  A device that joins again waits for it without a time limit."""
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    change(a, 1)
    same(a, b, c)
    a.run("retire", "gamma")
    eventually(lambda: c.status()["retired"], what="the notice")
    change(a, 2)
    same(a, b)
    os.unlink(a.path("file-1"))
    same(a, b)
    gc(a)  # beta confirms sooner for a checkpoint than for a collection
    eventually(lambda: gc(a, "--older-than", "0")["truncated"], what="the truncation")
    b.stop()
    eventually(lambda: not a.connected(), what="the end of the connection")
    c.join(a.invite())
    eventually(lambda: c.status()["checkpoints"]["history"] == "waiting", what="the load")
    for name, code in ("file-0", 0), ("file-1", 10):
        c.run("versions", c.path(name), code=code)
        assert "has not fetched all of the history yet" in c.error, c.error
    b.start()
    eventually(lambda: c.status()["checkpoints"]["history"] == "complete", what="the history")
    for name in "file-0", "file-1":
        c.run("versions", c.path(name))
        assert not c.error, c.error


@pytest.mark.slow(10)
def join_fails_if_the_disk_has_no_room_for_any_change(make):
    a = make("alpha")
    a.create()
    write(a.path("file"), b"text")
    gc(a, "--older-than", "0")
    b = make("beta")
    stores = os.path.dirname(store_of(b))
    os.makedirs(stores, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=64m,mode=700", "small", stores])
    try:
        write(stores + "/filler", bytes((64 << 20) - (300 << 10)))
        b.run("join", a.invite(), b.dir, code=11)
        assert "cannot load the files" in b.error, b.error
        os.truncate(stores + "/filler", 0)
        eventually(lambda: os.listdir(b.dir) == ["file"], what="the files")
    finally:
        b.close()
        subprocess.call(["umount", "-l", stores])


@pytest.mark.full
@pytest.mark.slow(20)
def join_fails_if_the_checkpoint_does_not_fit(make):
    a = make("alpha")
    a.create()
    for number in range(6000):
        write(a.path(f"file-{number}"), os.urandom(1000))
    assert gc(a, "--older-than", "0")["log_truncated"]
    b = make("beta")
    stores = os.path.dirname(store_of(b))
    os.makedirs(stores, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=7m,mode=700", "small", stores])
    try:
        b.run("join", a.invite(), b.dir, code=11)
        assert "cannot load the files" in b.error, b.error
        b.run("wait", "--pulled", "--timeout", "1s", code=7)
        assert "loading" in [problem["id"] for problem in b.status()["problems"]]
    finally:
        b.close()
        subprocess.call(["umount", "-l", stores])
