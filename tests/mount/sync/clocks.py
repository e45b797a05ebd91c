# SPDX-License-Identifier: MIT
"""Daemons whose wall clocks are wrong.  shim.c shifts the clock of one device."""

import os
import shutil
import time

from devices import eventually, helper, pair, read, same, write
from moments import past
from shifts import HOUR, boot, set_clock

YEAR = 365 * 24 * HOUR


def clocks(device):
    return {c["name"]: round(c["offset_ms"] / 1000 / HOUR) * HOUR
            for c in device.status()["clocks"]}


def versions(device, name):
    return device.json("versions", device.path(name))["versions"]


def save(device, name, data):
    """Write a version, and return a time for --at that is after it and before the next."""
    write(device.path(name), data)
    device.run("wait", "--pushed", "--timeout", "0", code=None)
    second = int(time.time()) + 1
    eventually(lambda: time.time() > second + 1, what="the next second")
    return time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(second))


def is_now(seconds):
    return abs(seconds - time.time()) < 100


@helper
def check_recovery(a, others):
    """The folder has a directory d that was last changed a year from now."""
    when = save(a, "doc", b"good")
    write(a.path("doc"), b"spoilt")
    a.run("restore", a.path("doc"), "--at", when)
    assert read(a.path("doc")) == b"good"
    assert all(is_now(v["time_ms"] / 1000) for v in versions(a, "doc"))
    for name in ("y", "z"):
        before = os.stat(a.path("d")).st_mtime_ns
        write(a.path("d", name), b"y")
        after = os.stat(a.path("d"))
        assert after.st_mtime_ns != before and is_now(after.st_mtime) and is_now(after.st_ctime)
    for other in others:
        eventually(lambda o=other: os.stat(o.path("d")).st_mtime_ns == after.st_mtime_ns,
                   what="equal mtimes")
    shutil.rmtree(a.path("d"))
    a.run("restore", a.path("d"))
    assert sorted(os.listdir(a.path("d"))) == ["x", "y", "z"]


def a_jump_that_a_peer_contradicts(make):
    """The device is named, its changes get the right time, and the notice ends."""
    a, b = pair(make)
    boot(b, 2 * HOUR)
    for shift, text in ((2 * HOUR, "2 hours ahead"), (-25 * YEAR, "behind")):
        set_clock(b, shift)
        for device in (b, a):
            eventually(lambda d=device, s=shift: clocks(d) == {"beta": s}, what="the notice")
        assert "the clock of beta is" in a.run("status", code=None)
        told = b.run("status", code=None)
        assert "the clock of this computer is" in told and text in told, told
        write(b.path("f"), text.encode())
        os.utime(b.path("f"))
        same(a, b)
        assert is_now(os.stat(a.path("f")).st_mtime) and is_now(os.stat(a.dir).st_mtime)
        assert is_now(versions(a, "f")[0]["time_ms"] / 1000)
    set_clock(b, 0)
    eventually(lambda: not clocks(a) and not clocks(b), what="the end of the notice")


def a_write_from_the_future(make):
    """Nobody can contradict a device that is alone."""
    a = make("alpha")
    a.create()
    boot(a, YEAR)
    os.mkdir(a.path("d"))
    write(a.path("d", "x"), b"x")
    set_clock(a, 0)
    b = make("beta")
    b.join(a.invite())
    same(a, b)
    check_recovery(a, [b])


def a_jump_that_comes_back(make):
    """The history survives, also when the index is rebuilt during the jump."""
    a = make("alpha")
    a.create()
    write(a.path("f"), b"0")
    for count, shift in enumerate((YEAR, 0, -50 * YEAR, 0), 2):
        a.stop()
        if shift == YEAR:
            a.run("fsck", a.folder_name, "--rebuild")
        boot(a, shift)
        write(a.path("f"), str(count).encode())
        eventually(lambda n=count: len(versions(a, "f")) == n, what="all versions")
        assert ("is not set" in a.run("status", code=None)) == (shift < 0)


def a_thinned_history_restores_to_a_full_hour(make):
    a = make("alpha")
    a.create()
    boot(a, 0)
    day = (int(time.time()) // (24 * HOUR) + 1) * 24 * HOUR

    def at(minutes):
        return time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(day + 60 * minutes))

    def state(*path):
        return {name: read(os.path.join(*path, name)) for name in ("edited", "renamed", "rare")}

    def saved(edited, renamed, rare):
        return {"edited": b"e" + contents[edited], "renamed": b"n" + contents[renamed],
                "rare": b"r" + contents[rare]}

    contents = {minutes: os.urandom(5000) for minutes in (50, 70, 80, *range(90, 101))}
    os.mkdir(a.path("d"))
    for minutes, data in contents.items():
        set_clock(a, int(day + 60 * minutes - time.time()))
        a.status()
        write(a.path("d", "edited"), b"e" + data)
        write(a.path("d", "tmp"), b"n" + data)
        os.rename(a.path("d", "tmp"), a.path("d", "renamed"))
        if minutes in (50, 70):
            write(a.path("d", "rare"), b"r" + data)
        eventually(lambda: not a.status()["files_unsealed"], what="the versions")
    set_clock(a, int(day + 72 * HOUR - time.time()))
    assert a.json("gc", "docs")["folders"][0]["space"]["history"] // 5000 == 23
    a.stop()
    shutil.rmtree(os.path.join(a.home, "data", "folders", "docs", "index"))
    a.start()
    assert [len(versions(a, "d/" + name)) for name in ("edited", "renamed", "rare")] == [12, 12, 2]

    outside = os.path.join(a.home, "outside")
    os.mkdir(outside)
    answer = a.json("restore", a.path("d", "rare"), "--at", at(85), "--to", outside)
    assert not answer["thinned"] and answer["at_ms"] // 1000 == day + 85 * 60
    assert read(os.path.join(outside, "rare")) == b"r" + contents[70]
    answer = a.json("restore", a.path("d"), "--at", at(85), "--to", outside)
    assert answer["thinned"] and answer["at_ms"] == (day + HOUR) * 1000
    assert state(outside, "d") == saved(50, 50, 50)
    assert state(past(a, at(85), "d")) == saved(50, 50, 50)
    assert os.getxattr(past(a, at(85)), "user.peerfs.time") == b"@%d.000" % (day + HOUR)
    assert state(past(a, at(105), "d")) == saved(100, 100, 70)
    answer = a.json("restore", a.path("d", "renamed"), "--at", at(85))
    assert answer["thinned"] and answer["at_ms"] == (day + HOUR) * 1000
    assert state(a.path("d")) == saved(100, 50, 70)
    hour = time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(day + HOUR))
    assert f"used the state at {hour}" in a.run("restore", a.path("d"), "--at", at(85))
    assert state(a.path("d")) == saved(50, 50, 50)
    assert not a.json("restore", a.path("d"), "--at", at(105))["thinned"]
    assert state(a.path("d")) == saved(100, 100, 70)

    # A file whose version has expired is reported, and is not emptied.
    a.run("gc", "docs", "--older-than", "0s")
    a.run("restore", a.path("d"), "--at", at(60), code=None)
    assert a.code and "no version from that time" in a.error
    assert state(a.path("d")) == saved(100, 100, 70)
