# SPDX-License-Identifier: MIT
"""Other devices warn about large changes, and keepers delay large purges."""

import os
import shutil

import pytest

from daemons import restart
from devices import eventually, read, write
from freedesktop import empty, files, meet, put, trash
from mass_changes import names
from shifts import DAY, HOUR, pair_with_clock


def problem(device, kind):
    return next((p for p in device.status()["problems"] if p["id"] == kind), None)


def alerts(device):
    return [(alert["why"], alert["files"]) for alert in device.status()["alerts"]]


def follow(device, kind, word):
    [command] = [f["command"] for f in problem(device, kind)["fixes"] if word in f["command"]]
    os.chdir(device.dir)
    device.run(*command.split()[1:])
    os.chdir("/")


def save_by_rename(device, name, data):
    write(device.path(name + ".new"), data)
    os.rename(device.path(name + ".new"), device.path(name))


@pytest.mark.slow(3)
@pytest.mark.parametrize("how", ["remove", "rewrite", "replace", "trash", "trash files", "empty"])
def a_large_change_is_undone_after_a_checkpoint(make, how):
    a, b, later = pair_with_clock(make)
    victims = names("d", 12) + names("d/sub", 12)
    expected = put(a, *victims, *names("rest", 40), *names(".git/objects", 40))
    later(2 * HOUR)
    if how == "remove":
        shutil.rmtree(a.path("d"))
    elif how == "rewrite":
        put(a, *victims, data=b"ransom")
    elif how == "replace":
        for name in victims:
            save_by_rename(a, name, b"ransom")
    else:
        trash(a, *(victims if how == "trash files" else ["d"]))
    later(60)
    assert alerts(b) == [("large change", 24)] and not alerts(a)
    expected |= put(a, "rest/0", data=b"later")
    if how in ("remove", "rewrite", "replace"):
        expected |= put(b, "d/0", data=b"later")
    later(HOUR)
    if how == "empty":
        empty(a)
    put(a, "other/f")
    purge(a, "other", 0)
    assert b.status()["checkpoints"]["truncated"]
    restart(b)
    meet(a, b)
    follow(b, "large_change", "reject")
    meet(a, b)
    assert files(a) == expected and not alerts(a) and not alerts(b)


@pytest.mark.slow(3)
def what_counts_and_how_a_warning_ends(make):
    a, b, later = pair_with_clock(make)
    put(a, *names("one", 19), *names("two", 20), *names("three", 20), *names(".git/refs", 30), "f")
    later(2 * HOUR)
    put(a, *names("young", 30))
    later(HOUR // 2)
    for directory in "young", ".git", "one":
        shutil.rmtree(a.path(directory))
    meet(a, b)
    assert not alerts(b)
    os.unlink(a.path("f"))
    eventually(lambda: alerts(b) == [("large change", 20)])
    a.run("accept", "alpha")
    eventually(lambda: not alerts(b))
    trash(a, "two")
    later(29 * DAY)
    assert alerts(b) == [("large change", 20)]
    later(2 * DAY)
    assert not alerts(b)
    b.run("config", "set", "folder.docs.brake", "no")
    restart(b)
    trash(a, "three")
    meet(a, b)
    assert not alerts(b)


@pytest.mark.slow(3)
def many_deletions_are_a_note(make):
    a, b, later = pair_with_clock(make)
    put(a, *names("d", 999), *names("rest", 2400), data=b"")
    later(2 * HOUR)
    save_by_rename(a, "rest/0", b"no deletion")
    trash(a, "d")
    later(60)
    assert not alerts(b)
    os.unlink(a.path("rest/1"))
    eventually(lambda: problem(b, "many_deleted"))
    assert problem(b, "many_deleted")["severity"] == "note"
    follow(b, "many_deleted", "reject")
    assert len(os.listdir(b.path("d"))) == 999 and read(b.path("rest/0")) == b"no deletion"


def purge(device, directory, code):
    shutil.rmtree(device.path(directory))
    device.run("purge", device.path(directory), "--yes", *["--timeout", "0"] * (code is None),
               code=code)
    assert device.code in (0, 3, 7), device.error


@pytest.mark.slow(3)
@pytest.mark.parametrize("end", ["time", "command", "setting", "revocation", "removal"])
def a_large_purge_waits_on_a_keeper(make, end):
    a, b, later = pair_with_clock(make)
    a.run("role", "beta", "admin")
    b.run("keep", b.dir, "all")
    put(a, *names("small", 10), "third/f")
    expected = put(a, *names("d", 10))
    for k in range(20):
        save_by_rename(a, "small/0", b"%d" % k)
    purge(a, "small", 0)
    later(3 * DAY)
    purge(a, "d", None)
    eventually(lambda: "a keeper that delays" in a.run("status"))
    delayed = b.status()["checkpoints"]["delayed_purge"]
    if end == "revocation":
        b.run("revoke", "alpha", "--yes")
        assert not problem(b, "purge_delayed")
        b.run("restore", b.path("d"))
        assert expected.items() <= files(b).items()
        return
    if end == "removal":
        a.run("revoke", "beta", "--yes")
        eventually(lambda: a.status()["purge"]["erased"] and problem(b, "revoked"))
        restart(b)
        assert b.status()["checkpoints"]["delayed_purge"] == delayed
        b.run("restore", b.path("d"), "--to", b.home)
        assert [read(f"{b.home}/{name}") for name in expected] == [b"old"] * 10
        return
    if end == "time":
        later(6 * DAY)
        purge(a, "third", None)
        b.run("keep", b.dir, "none", code=None)
        restart(a)
        restart(b)
        eventually(lambda: "a keeper that delays" in a.run("status"))
        assert b.status()["checkpoints"]["delayed_purge"] == delayed
        later(DAY + HOUR)
        eventually(lambda: a.status()["checkpoints"]["truncated"] > 1)
        later(60)  # the admin rests before the checkpoint for the third purge
    elif end == "command":
        follow(b, "purge_delayed", "--allow")
    else:
        b.run("config", "set", "folder.docs.purge_wait", "no")
    eventually(lambda: a.status()["purge"]["erased"])
    assert not problem(b, "purge_delayed")
    b.run("purge", "docs", "--allow", code=4)
