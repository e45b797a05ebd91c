# SPDX-License-Identifier: MIT
"""restore prefers a finished version to a fragment.  test_fragments.c has all kinds of writers."""


import os
import random
import shlex

import pytest

from daemons import sync
from devices import eventually, helper, pair, read, write

pytestmark = pytest.mark.devices
OLD, NEW = random.randbytes(100_000), random.randbytes(300_000)
START = NEW[:20480]
NAME = "the dump.sql"


@helper
def share_old_version(a, b):
    """Return the path on a, which fetches only the contents that it reads."""
    a.run("config", "set", "folder.docs.working_set", "0")
    write(b.path(NAME), OLD)
    eventually(lambda: read(a.path(NAME)) == OLD, what="the old version")
    return a.path(NAME)


@helper
def write_slowly(a, b, name=NAME, mode="wb", meanwhile=None):
    with open(b.path(name), mode, buffering=0) as file:
        file.write(START)
        eventually(lambda: read(a.path(name)) == START, what="the fragment")
        if meanwhile:
            meanwhile()
        file.write(NEW[len(START):])
    if name != NAME:
        os.rename(b.path(name), b.path(NAME))
    eventually(lambda: os.path.getsize(a.path(NAME)) == len(NEW), what="the new version")
    sync(b, a)


@helper
def lose(a, b):
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    a.run("retire", b.name)


@helper
def follow_advice(device, text):
    device.run(*shlex.split(text.split("instead, run: peerfs ")[1].splitlines()[0]))


@pytest.mark.parametrize("name", [NAME, "temporary"])
def a_lost_upload_returns_to_the_finished_version(make, name):
    a, b = pair(make)
    path = share_old_version(a, b)
    write_slowly(a, b, name)
    lose(a, b)
    text = a.run("restore", "--unreadable", "docs")
    assert read(path) == OLD and "unfinished (20" in text and a.error == ""
    follow_advice(a, text)
    assert read(path) == START


def restore_names_the_fragment_after_a_live_restart(make):
    a, b = pair(make)
    path = share_old_version(a, b)
    write_slowly(a, b, meanwhile=lambda: b.run("daemon", "restart"))
    fragment, = (v for v in a.json("versions", path)["versions"] if v.get("unfinished"))
    expected = [{"path": path, "size": len(START), "time_ms": fragment["written_ms"],
                 "inode": fragment["inode"], "version": fragment["version"]}]
    assert a.json("restore", path, "--to", a.home)["passed_over"] == expected
    assert read(f"{a.home}/{NAME}") == OLD
    text = a.run("restore", path)
    assert read(path) == OLD
    follow_advice(a, text)
    assert read(path) == START


def a_log_returns_to_its_newest_state(make):
    a, b = pair(make)
    path = share_old_version(a, b)
    os.unlink(b.path(NAME))
    write_slowly(a, b, mode="ab")
    lose(a, b)
    answer = a.json("restore", "--unreadable", "docs")
    assert read(path) == START and not {"passed_over", "unfinished"} & set(answer)


def a_new_file_has_only_its_fragment(make):
    a, b = pair(make)
    a.run("config", "set", "folder.docs.working_set", "0")
    write_slowly(a, b)
    lose(a, b)
    a.run("restore", "--unreadable", "docs")
    assert read(a.path(NAME)) == START and "may be incomplete" in a.error
