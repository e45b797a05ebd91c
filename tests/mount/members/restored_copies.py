# SPDX-License-Identifier: MIT
"""Leaving on a computer never retires the copy that was restored from its backup."""

import os
import shutil
import subprocess

import pytest

from adopting import aside, contents, put
from daemons import sync
from devices import eventually, helper, pair, read, write

pytestmark = pytest.mark.devices
REFUSED = 9


@helper
def backed_up(make):
    """Return a keeper, a stopped laptop that has written a file, and the path of its backup."""
    desk, laptop = pair(make)
    desk.run("keep", "docs", "all")
    write(laptop.path("letter"), b"text")
    sync(laptop, desk)
    laptop.stop()
    shutil.copytree(laptop.home, laptop.home + "-backup", symlinks=True,
                    ignore=shutil.ignore_patterns("*.sock", "control"))
    return desk, laptop, laptop.home + "-backup"


@helper
def swap(laptop, other):
    """Let the laptop be the other machine from now on.  The two never run at the same time."""
    os.rename(laptop.home, other + "-next")
    os.rename(other, laptop.home)
    os.rename(other + "-next", other)


@helper
def shares(source, target, name):
    write(source.path(name), b"text")
    eventually(lambda: read(target.path(name)) == b"text", what=name)


@helper
def is_member(desk):
    return any(p["name"] == "beta" and p["role"] == "writer" for p in desk.json("peers")["peers"])


@pytest.mark.slow(2)
def the_original_leaves_only_by_force_and_alone(make):
    desk, laptop, other = backed_up(make)
    swap(laptop, other)
    laptop.start()
    shares(laptop, desk, "by the copy")
    laptop.stop()
    swap(laptop, other)
    laptop.start()
    sync(desk, laptop)
    laptop.run("leave", "docs", code=REFUSED)
    assert "another machine uses this computer's key" in laptop.error
    laptop.run("leave", "docs", "--force")
    laptop.stop()
    swap(laptop, other)
    laptop.start()
    shares(laptop, desk, "later")
    assert is_member(desk)


@pytest.mark.slow(2)
def a_restored_computer_can_leave(make):
    """Its key has changes that this store has not written."""
    desk, laptop, backup = backed_up(make)
    laptop.start()
    shares(laptop, desk, "after the backup")
    laptop.stop()
    swap(laptop, backup)
    laptop.start()
    sync(desk, laptop)
    shares(laptop, desk, "after the restore")
    laptop.run("leave", "docs")
    eventually(lambda: not is_member(desk), what="the departure")


@pytest.mark.data_loss
def originals_from_tar_are_not_adopted_again(make):
    """The usual format of tar has whole seconds."""
    laptop = make("laptop")
    put(laptop.dir, {"edited": b"first", "removed": b"old", "late": b"first"})
    laptop.run("create", "docs", laptop.dir, "--adopt", "--keep")
    write(laptop.path("edited"), b"second")
    os.unlink(laptop.path("removed"))
    late = aside(laptop) + "/late"
    before = os.stat(late)
    write(late, b"later")  # Only its contents tell.
    os.utime(late, ns=(before.st_atime_ns, before.st_mtime_ns))
    archive = subprocess.check_output(["tar", "--format=gnu", "-cC", aside(laptop), "."])
    subprocess.run(["tar", "-xC", aside(laptop)], input=archive, check=True)
    laptop.run("mount", "docs", "--adopt")
    found = contents(laptop.dir)
    assert found.pop("edited") == b"second"
    assert b"later" in found.values() and all(name.startswith("late") for name in found)
