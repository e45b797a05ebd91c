# SPDX-License-Identifier: MIT
"""All devices warn about large changes, and keepers delay large purges."""

import os
import shutil

import pytest

from daemons import restart
from devices import eventually, read, write
from findings import examine
from freedesktop import empty, files, meet, put, trash
from mass_changes import names
from shifts import DAY, HOUR, advance, pair_with_clock

WARNING = "many files were deleted or overwritten"


def first_line(device):
    return device.run("status").splitlines()[0]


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
    assert alerts(a) == alerts(b) == [("large change", 24)]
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
def an_accident_is_prominent_for_three_days(make):
    """The days count from its arrival.  Its author is told too, and can undo it."""
    a, b, later = pair_with_clock(make)
    for device in a, b:
        device.run("keep", device.dir, "all")
    expected = put(a, *names("taxes", 30), *names("letters", 10))

    def severities():
        return [examine(device)["large_change"]["severity"] for device in (a, b)]

    later(2 * HOUR)
    a.run("pause")
    shutil.rmtree(a.path("taxes"))
    assert 'deleted 30 files in "taxes"' in a.run("status")
    for device in a, b:
        advance(device, 4 * DAY)
    a.run("resume")
    meet(a, b)
    assert WARNING not in first_line(a) and WARNING in first_line(b)
    later(3 * DAY - HOUR)
    assert severities() == ["note", "warning"]
    later(2 * HOUR)
    assert severities() == ["note", "note"]
    eventually(lambda: first_line(b) == "docs: up to date and safe", what="the usual verdict")
    follow(a, "large_change", "reject")
    later(2 * HOUR)
    assert files(b) == expected and not alerts(a) and not alerts(b)

    trash(a, "taxes")
    meet(a, b)
    for device in a, b:
        eventually(lambda: first_line(device) == "docs: up to date, but " + WARNING)
    assert severities() == ["note", "warning"]
    a.run("accept", "alpha")
    eventually(lambda: first_line(b) == "docs: up to date and safe", what="the decision")
    assert "large_change" not in examine(b)


@pytest.mark.slow(4)
def the_author_counts_as_the_others_do(make):
    a, b, later = pair_with_clock(make)
    put(a, *names("d", 2100), data=b"")
    later(2 * HOUR)
    trash(a, "d")
    meet(a, b)
    assert alerts(a) == alerts(b) == [("large change", 2100)]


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
    assert examine(b)["many_deleted"]["severity"] == "note" and WARNING in first_line(b)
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
    eventually(lambda: "which has a full copy and delays" in a.run("status"))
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
        eventually(lambda: "which has a full copy and delays" in a.run("status"))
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
