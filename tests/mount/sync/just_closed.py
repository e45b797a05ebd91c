# SPDX-License-Identifier: MIT
"""A command that follows a save at once takes that save into account.

close() returns before the daemon learns of it, and the version is stored later still.
"""

import os
import subprocess
import time

import pytest

from delays import slow_down
from devices import PATIENCE, eventually, helper, read, same, write
from git_workload import apart, git
from shims import imitate, slow_save

BASE = b"".join(b"%d\n" % k for k in range(20))
FIRST, SECOND = BASE.replace(b"\n3\n", b"\nfirst\n"), BASE.replace(b"\n9\n", b"\nsecond\n")

pytestmark = pytest.mark.slow(3)


@helper
def late_pair(make):
    """Return two devices.  The first learns late of closes."""
    a, b = make("alpha"), make("beta")
    slow_down(imitate(a, hold_read=a.home + "/data/hold"), close_ms=300)
    a.create()
    b.join(a.invite())
    return a, b


@helper
def conflict(make):
    """Return the first device of late_pair(), and the path of its conflict copy of d/f."""
    a, b = late_pair(make)
    os.mkdir(a.path("d"))
    write(a.path("d/f"), BASE)
    with apart(a, b):
        write(a.path("d/f"), FIRST)
        write(b.path("d/f"), SECOND)
    same(a, b)
    copy, = (name for name in os.listdir(a.path("d")) if name != "f")
    return a, a.path("d", copy)


def append(path):
    with open(path, "ab") as file:
        file.write(b"end\n")


def start_waiting(device, seconds, *args):
    """Start a command, and check that it does not end for so long."""
    process = subprocess.Popen(device.command(device.program, *args), env=device.environ,
                               stderr=subprocess.PIPE, text=True)
    with pytest.raises(subprocess.TimeoutExpired):
        process.wait(seconds)
    return process


def a_side_is_kept(make):
    a, _ = conflict(make)
    write(a.path("d/new"), b"new")
    a.run("resolve", a.path("d"), "--whole", "--keep", "mine")
    assert {name: read(a.path("d", name)) for name in os.listdir(a.path("d"))} == {
        "f": FIRST, "new": b"new"}


def a_slow_save_is_awaited(make):
    a, _ = conflict(make)
    with slow_save(a, "d/video") as video:
        resolve = start_waiting(a, 4, "resolve", a.path("d"), "--whole", "--keep", "mine")
    assert resolve.communicate(timeout=PATIENCE)[1] == "" and resolve.returncode == 0
    assert sorted(os.listdir(a.path("d"))) == ["f", "video"] and read(a.path("d/video")) == video


def a_text_is_merged(make):
    a, _ = conflict(make)
    append(a.path("d/f"))
    a.run("resolve", a.path("d/f"), "--merge")
    assert read(a.path("d/f")) == FIRST.replace(b"\n9\n", b"\nsecond\n") + b"end\n"


def a_side_that_was_open_is_dropped(make):
    a, copy = conflict(make)
    wanted = read(a.path("d/f"))
    open(copy, "ab").close()
    a.run("resolve", a.path("d/f"), "--keep", a.path("d/f"))
    assert os.listdir(a.path("d")) == ["f"] and read(a.path("d/f")) == wanted


def a_copy_replaces_a_file_with_two_names(make):
    a, copy = conflict(make)
    os.link(a.path("d/f"), a.path("link"))
    wanted = read(copy) + b"end\n"
    append(copy)
    a.run("resolve", a.path("d/f"), "--keep", copy)
    assert read(a.path("link")) == read(a.path("d/f")) == wanted


@pytest.mark.parametrize("path", ["d", "d/f"])
def a_restore_undoes_the_save(make, path):
    a, b = late_pair(make)
    os.mkdir(a.path("d"))
    write(a.path("d/f"), BASE)
    same(a, b)
    second = int(time.time()) + 1
    eventually(lambda: time.time() > second + 1, what="the next second")
    write(a.path("d/f"), FIRST)
    a.run("restore", a.path(path), "--at", time.strftime("%FT%T", time.localtime(second)))
    assert read(a.path("d/f")) == BASE
    same(a, b)
    assert os.listdir(b.path("d")) == ["f"] and read(b.path("d/f")) == BASE


def the_branch_that_was_just_checked_out_stays(make):
    a, b = late_pair(make)
    repo, flag = a.path("r"), a.environ["SHIM_HOLD_READ"]
    main = flag.lstrip("/")  # HEAD then contains the path that delays its ingestion
    git(a.dir, "init", "-q", "--template=", "-b", main, "r")
    git(repo, "commit", "-q", "--allow-empty", "-m", "base")
    with apart(a, b):
        for device in a, b:
            git(device.path("r"), "commit", "-q", "--allow-empty", "-m", device.name)
    eventually(lambda: git(repo, "branch", "--list", "*.conflict-*"), what="the branch")
    branch = git(repo, "branch", "--list", "*.conflict-*").strip()
    write(flag, b"")
    try:
        git(repo, "checkout", "-qf", branch)
        resolve = start_waiting(a, 1, "resolve", repo, "--keep", "mine")
    finally:
        os.unlink(flag)
    assert branch + " is checked out" in resolve.communicate(timeout=PATIENCE)[1]
    assert resolve.returncode == 8
