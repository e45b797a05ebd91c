# SPDX-License-Identifier: MIT
"""First hints, and the lists of files, conflicts, removals and days."""

import datetime
import os
import random

import pytest

import shifts
from devices import eventually, helper, pair, read, same, write

pytestmark = pytest.mark.devices


@helper
def commit(device):
    device.run("wait", "--pushed", "--timeout", "0", code=None)
    eventually(device.settled, what="the versions")


def a_new_installation_says_how_to_begin(make):
    a = make("alpha")
    a.run("status", code=5)
    assert "peerfs create" in a.error and "peerfs join" in a.error, a.error
    for word, command in ("share", "create"), ("folders", "status"):
        a.run(word, code=2)
        assert f'"peerfs {command}"' in a.error, a.error
    a.create()
    a.stop()
    a.run("status", code=5)
    assert "Run: peerfs daemon start" in a.error, a.error


def ls_shows_what_is_here(make):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    for number in range(120):  # two pages, of names that are not UTF-8
        write(a.path("d", f"\udcff{number}"), b"x")
    for name in "d/large", "here", "there\033":
        write(a.path(name), random.randbytes(1 << 20))
    a.run("wait", "--pushed")
    b.run("wait", "--pulled")
    b.run("pin", b.path("here"))
    b.run("wait", "--pulled")
    # On a busy machine, the size of a directory can be incomplete, which "+" marks.
    eventually(lambda: [" ".join(line.split()) for line in b.run("ls", "docs").splitlines()] == [
        "partial 1.0 MiB d/", "local pinned 1.0 MiB here", "remote 1.0 MiB there\\u001b"])
    states = [entry["state"] for entry in b.json("ls", b.path("d"))["entries"]]
    assert states == ["remote"] + ["local"] * 120
    b.run("ls", b.path("nothing"), code=10)


def conflicts_use_the_words_of_resolve(make):
    a, b = pair(make)
    for name in "one", "two", "gone":
        write(a.path(name), b"base")
    same(a, b)
    b.run("pause", "docs")
    for device in a, b:
        for name in "one", "two":
            write(device.path(name), device.name.encode())
    write(a.path("gone"), b"edited")
    os.unlink(b.path("gone"))
    commit(a)
    commit(b)
    b.run("resume", "docs")
    same(a, b)
    lines = [line.split() for line in a.run("conflicts").splitlines() if line.startswith(" ")]
    assert {(words[0], words[3]) for words in lines} == {
        ("mine", "alpha,"), ("theirs", "beta,"), ("base", "alpha,")}, lines
    for name, device in ("one", "alpha"), ("two", "beta"), ("gone", "beta"):
        a.run("resolve", a.path(name), "--keep", device)
    assert {name: contents for name, (_, contents) in same(a, b).items()} == {
        "one": b"alpha", "two": b"beta"}
    ended = a.json("versions", a.dir)["ended"]
    removed = {entry["name"] for entry in ended if entry["state"] == "removed"}
    assert removed & {"one", "two", "gone"} == {"gone"}, ended


def versions_lists_removals_in_subdirectories(make):
    a = make("alpha")
    a.create()
    os.makedirs(a.path("d/e"))
    for name in "d/e/lost", "d/saved", "d/new":
        write(a.path(name), name.encode())
    commit(a)
    os.unlink(a.path("d/e/lost"))
    os.rename(a.path("d/new"), a.path("d/renamed"))
    os.unlink(a.path("d/saved"))
    write(a.path("d/saved"), b"again")
    commit(a)
    assert [x["name"] for x in a.json("versions", a.dir)["removed_below"]] == ["d/e/lost"]
    assert "removed by alpha, file: e/lost\n" in a.run("versions", a.path("d"))


def the_past_lists_its_days(make):
    a = make("alpha")
    first = str(datetime.date.today())
    a.create()
    write(a.path("f"), b"x")
    commit(a)
    shifts.boot(a, 3 * 24 * shifts.HOUR)
    write(a.path("f"), b"y")
    commit(a)
    days = sorted(os.listdir(a.path(".peerfs/at")))
    assert days[0] >= first and len(days) >= 3, days
    assert [day[len(first):] for day in days] == [" 23:59"] * (len(days) - 1) + [""]
    assert read(a.path(".peerfs/at", days[-1], "f")) == b"y"
    assert read(a.path(".peerfs/at", days[1], "f")) == b"x"
