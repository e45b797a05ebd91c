# SPDX-License-Identifier: MIT
"""Every entry has a creation time, which is the same on all devices."""

import os
import subprocess
import time

import pytest

from adopting import aside, put
from devices import KERNEL, eventually, pair, same, write

pytestmark = pytest.mark.skipif(KERNEL < [6, 6], reason="FUSE has no STATX before Linux 6.6")


def stat(path, fields):
    return subprocess.run(["stat", "-c", fields, path], capture_output=True, text=True,
                          check=True).stdout.strip()


def born(path):
    return float(stat(path, "%.9W"))


def an_edit_leaves_it(make):
    a, b = pair(make)
    before = time.time()
    put(a.dir, {"dir/note": b"idea"})
    first = {name: born(a.path(name)) for name in ("dir", "dir/note")}
    assert all(before - 1 < when < time.time() + 1 for when in first.values())
    write(a.path("dir/note"), b"a better idea")
    os.utime(a.path("dir/note"), ns=(1, 2_000_000_003))
    same(a, b)
    b.run("daemon", "restart")
    for device in a, b:
        assert {name: born(device.path(name)) for name in first} == first
    assert stat(b.path("dir/note"), "%s %.9Y %h %F %W").startswith("13 2.000000003 1 regular file")


def every_kind_of_entry_has_one(make):
    a = make("alpha")
    a.create()
    put(a.dir, {".peerfsignore": b"*.o\n", "a.o": b""})
    os.symlink("a.o", a.path("link"))
    for name in "", "a.o", "link":
        assert time.time() - 3600 < born(a.path(name)) < time.time() + 1, name
    assert stat(a.path(".peerfs/at"), "%F %W") == stat(a.path(".peerfs/at"), "directory %Y")


def an_adopted_file_keeps_its_own(make):
    a, b = make("alpha"), make("beta")
    put(a.dir, {"dir/note": b"idea", "read-only": b"text"})
    os.chmod(a.path("read-only"), 0o400)
    if not born(a.path("dir")):
        pytest.skip("this file system has no creation times")
    a.run("create", "docs", a.dir, "--adopt")
    b.join(a.invite())
    eventually(lambda: os.path.exists(b.path("read-only")))
    same(a, b)
    for name in "dir", "dir/note", "read-only":
        own = stat(f"{aside(a)}/{name}", "%.9W")
        assert stat(a.path(name), "%.9W") == stat(b.path(name), "%.9W") == own
        assert not os.listxattr(b.path(name))
    with pytest.raises(OSError, match="Invalid argument"):
        os.setxattr(a.path("dir"), "user.peerfs.created", b"now")
