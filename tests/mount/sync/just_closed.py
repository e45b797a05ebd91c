# SPDX-License-Identifier: MIT
"""A command that follows a save at once does not call the file open.

close() returns before the daemon learns of it, and the version is stored later still.
"""

import os
import subprocess

import pytest

from devices import PATIENCE, helper, read, same, write
from git_workload import apart
from shims import imitate, slow_save

BASE = b"".join(b"%d\n" % k for k in range(20))
FIRST, SECOND = BASE.replace(b"\n3\n", b"\nfirst\n"), BASE.replace(b"\n9\n", b"\nsecond\n")

pytestmark = pytest.mark.slow(3)


@helper
def conflict(make):
    """Return a device that learns late of closes, and the path of its conflict copy of d/f."""
    a, b = make("alpha"), make("beta")
    imitate(a, late_close="300", hold_read=a.home + "/data/hold")
    a.create()
    b.join(a.invite())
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


def a_side_is_kept(make):
    a, _ = conflict(make)
    write(a.path("d/new"), b"new")
    a.run("resolve", a.path("d"), "--whole", "--keep", "mine")
    assert {name: read(a.path("d", name)) for name in os.listdir(a.path("d"))} == {
        "f": FIRST, "new": b"new"}


def a_slow_save_is_awaited(make):
    """It lasts longer than the two seconds after which an open file is refused."""
    a, _ = conflict(make)
    command = a.command(a.program, "resolve", a.path("d"), "--whole", "--keep", "mine")
    with slow_save(a, "d/video") as video:
        resolve = subprocess.Popen(command, env=a.environ)
        with pytest.raises(subprocess.TimeoutExpired):
            resolve.wait(4)
    assert resolve.wait(PATIENCE) == 0
    assert sorted(os.listdir(a.path("d"))) == ["f", "video"] and read(a.path("d/video")) == video


def a_text_is_merged(make):
    a, _ = conflict(make)
    append(a.path("d/f"))
    a.run("resolve", a.path("d/f"), "--merge")
    assert read(a.path("d/f")) == FIRST.replace(b"\n9\n", b"\nsecond\n") + b"end\n"


def a_copy_replaces_a_file_with_two_names(make):
    a, copy = conflict(make)
    os.link(a.path("d/f"), a.path("link"))
    wanted = read(copy) + b"end\n"
    append(copy)
    a.run("resolve", a.path("d/f"), "--keep", copy)
    assert read(a.path("link")) == read(a.path("d/f")) == wanted
