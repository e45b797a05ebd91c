# SPDX-License-Identifier: MIT
"""A conflict in the ignore rules shares nothing that either side ignores, and unshares nothing."""

import glob
import os

import pytest

from adopting import put
from daemons import await_versions, restart, sync
from devices import eventually, helper, pair, read, write
from reports import is_ignored

pytestmark = pytest.mark.devices
RULES = ".peerfsignore"
LONG = b"".join(b"# %d\n" % k for k in range(600))  # too long to travel with its record


@helper
def copies_of(device, name):
    return glob.glob(device.path(name) + " (conflict *")


@helper
def edit_apart(ann, bob, name, losing, winning):
    """Let both write a file while they are apart.  Return the name of Ann's conflict copy."""
    sync(ann, bob)
    bob.go_offline()
    sides = [(ann, losing), (bob, winning)]
    if not os.path.exists(ann.path(name)):  # Of two new files, the older one gets the name.
        sides.reverse()
    for device, text in sides:
        write(device.path(name), text)
        await_versions(device)
    bob.run("resume")
    eventually(lambda: copies_of(ann, name) and copies_of(bob, name), what="the conflict")
    assert " (conflict alpha " in copies_of(bob, name)[0]
    return os.path.relpath(copies_of(bob, name)[0], bob.dir)


@helper
def stays_here(device, name):
    put(device.dir, {name: b"text"})
    return is_ignored(device, name)


@helper
def planned(device):
    return device.run("ignore", "apply", device.dir, "--dry-run") + device.error


@pytest.mark.parametrize("top, has_base", [("", True), ("shop/", True), ("shop/", False)])
def either_side_ignores(make, top, has_base):
    ann, bob = pair(make)
    put(ann.dir, {top + "sales.csv": b"1", **({top + RULES: b"*.o\n"} if has_base else {})})
    assert not stays_here(bob, "looked")
    copy = edit_apart(ann, bob, top + RULES, b"*.o\n*.env\n*.csv\n!keep.log\n",
                      b"*.o\n!prod.env\n*.log\n.*\n")
    expected = {"prod.env": True, "keep.log": True, "a.o": True, "notes": False}
    assert {name: stays_here(bob, top + name) for name in expected} == expected
    assert stays_here(bob, top + "sub/deep.env")
    assert stays_here(bob, "outside.env") == (not top)
    assert f"line 2 of {copy}: *.env" in bob.run("why", bob.path(top + "prod.env"))

    write(bob.path(top + "next"), b"2")
    os.rename(bob.path(top + "next"), bob.path(top + "sales.csv"))
    eventually(lambda: read(ann.path(top + "sales.csv")) == b"2", what="the shared file")
    assert not os.path.exists(ann.path(top + "prod.env"))
    for device in ann, bob:
        assert not [word for word in (".env", "sales", RULES) if word in planned(device)]
        assert not device.json("why", device.path(top + "sales.csv"))["ignored"]["matches"]

    write(bob.path(RULES + ".local"), b"!mine.env\n")
    assert not stays_here(bob, top + "mine.env")


def a_copy_applies_whatever_happens_to_its_file(make):
    ann, bob = pair(make)
    put(ann.dir, {"shop/" + RULES: b"*.o\n"})
    copy = edit_apart(ann, bob, "shop/" + RULES, b"*.env\n", b"*.o\nbuild\n")
    write(bob.path("shop/new"), b"build\n")
    os.rename(bob.path("shop/new"), bob.path("shop", RULES))
    assert stays_here(bob, "shop/1.env")
    write(bob.path(copy), b"*.env\n*.key\n")
    assert stays_here(bob, "shop/2.key")
    os.rename(bob.path("shop"), bob.path("store"))
    write(bob.path("store", RULES), b"")
    os.remove(bob.path("store", RULES))
    assert stays_here(bob, "store/3.env") and not stays_here(bob, "store/build")
    os.remove(copies_of(bob, "store/" + RULES)[0])
    assert not stays_here(bob, "store/4.env") and "3.env" in planned(bob)


def a_copy_removes_no_file_that_an_ignored_one_hides(make):
    ann, bob = pair(make)
    put(ann.dir, {RULES: b"*.o\n"})
    sync(ann, bob)
    bob.go_offline()
    put(ann.dir, {RULES: b"*.env\n"})
    assert stays_here(ann, "prod.env")
    await_versions(ann)
    put(bob.dir, {RULES: b"build\n", "prod.env": b"shared"})
    bob.run("resume")
    eventually(lambda: ann.json("why", ann.path("prod.env"))["ignored"]["hides"], what="his file")
    eventually(lambda: read(ann.path(RULES)) == b"build\n", what="his rules")
    assert "prod.env" not in planned(ann)


def a_copy_may_lack_an_exception(make):
    ann, bob = pair(make)
    put(ann.dir, {RULES: b"*.env\n", "shop/" + RULES: b"*.o\n"})
    copy = edit_apart(ann, bob, "shop/" + RULES, b"build\n", b"!*.env\n")
    assert stays_here(bob, "shop/a.env")
    said = bob.run("why", bob.path("shop/a.env"))
    assert f"line 1 of {RULES}: *.env" in said and f"until the conflict of {copy}" in said


@pytest.mark.slow(2)
@pytest.mark.parametrize("top", ["", "shop/"])
def a_copy_is_fetched_at_once_and_outlasts_its_eviction(make, top):
    ann, bob = pair(make, working_set="0")
    ann.run("keep", "docs", "all")
    put(ann.dir, {top + RULES: b"*.o\n"})
    copy = edit_apart(ann, bob, top + RULES, LONG + b"*.env\n", b"build\n")
    saved = bob.status()["store"] + "/nested-rules"
    eventually(lambda: b"*.env" in read(saved), what="the download, which nobody has asked for")
    bob.run("wait", "--copies", "1")
    bob.run("evict", bob.path(top + RULES))
    assert bob.json("status", bob.path(copy))["local"] == 0
    ann.stop()
    restart(bob)
    assert stays_here(bob, top + "prod.env")


@pytest.mark.parametrize("keep, ended", [("mine", ["*.env"]), ("theirs", ["build"]),
                                         ("both", ["*.env"]), ("base", ["*.env", "build"])])
def resolve_names_the_lines_that_end(make, keep, ended):
    ann, bob = pair(make)
    put(ann.dir, {"shop/" + RULES: b"*.o\n", RULES: b""})
    edit_apart(ann, bob, RULES, b"unrelated\n", b"other\n")
    edit_apart(ann, bob, "shop/" + RULES, b"*.o\n# secrets\n*.env\n", b"*.o\nbuild\n")
    assert stays_here(bob, "shop/old.env")
    path = bob.path("shop", RULES)
    said = bob.run("resolve", path, "--keep", keep).splitlines()
    assert said[1].startswith(f"{path}: these ignore rules no longer apply")
    assert said[2:] == ["  " + line for line in ended]
    assert stays_here(bob, "shop/new.env") == ("*.env" not in ended)
    assert ("old.env" in planned(bob)) == ("*.env" in ended)


def resolve_says_if_it_cannot_read_a_side(make):
    ann, bob = pair(make, working_set="0")
    put(ann.dir, {RULES: b"*.o\n"})
    sync(ann, bob)
    bob.go_offline()
    for device, text in (ann, LONG + b"*.env\n"), (bob, b"build\n"):
        write(device.path(RULES), text)
        await_versions(device)
    bob.run_umount()
    bob.run("resume")
    eventually(lambda: bob.status()["conflicts"], what="the conflict")
    ann.stop()
    bob.start()
    eventually(lambda: any("(conflict alpha" in problem["text"] + problem.get("detail", "")
                           for problem in bob.status()["problems"]), what="the warning")
    assert bob.json("resolve", bob.path(RULES), "--keep", "mine")["ended_rules"] == [
        {"path": bob.path(RULES), "lines": [], "complete": False}]
