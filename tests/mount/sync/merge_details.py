# SPDX-License-Identifier: MIT
"""Removals on both devices, attributes of conflict copies, and link counts."""

import contextlib
import os

import pytest

from daemons import await_versions
from devices import eventually, helper, pair, read, write
from freedesktop import meet

pytestmark = pytest.mark.devices


@helper
@contextlib.contextmanager
def apart(a, b):
    meet(a, b)
    b.run("pause")
    yield
    await_versions(a)
    await_versions(b)
    b.run("resume")
    meet(a, b)


@helper
def remove_on_both(a, b):
    write(a.path("f"), b"one")
    await_versions(a)
    with apart(a, b):
        write(a.path("f"), b"two")
        await_versions(a)
        os.unlink(a.path("f"))
        os.unlink(b.path("f"))


def a_file_removed_on_both_stays_removed(make):
    a, b = pair(make)
    remove_on_both(a, b)
    assert os.listdir(a.dir) == os.listdir(b.dir) == []
    assert a.json("conflicts")["conflicts"] == []


def attributes_of_a_file_leave_its_copy_alone(make):
    """Each kind of attribute, and the pair remains a conflict that can be resolved."""
    changes = {"mode": lambda path: os.chmod(path, 0o644),
               "owner": lambda path: os.chown(path, 11, 12),
               "times": lambda path: os.utime(path, (1000, 1000)),
               "xattr": lambda path: os.setxattr(path, "user.k", b"v")}

    def attributes(path):
        s = os.stat(path)
        return s.st_mode, s.st_uid, s.st_gid, s.st_mtime_ns, os.listxattr(path), s.st_ino

    a, b = pair(make, owner="preserve")
    for name in changes:
        write(a.path(name), b"base")
        os.chmod(a.path(name), 0o600)
    await_versions(a)
    with apart(a, b):
        for device in (a, b):
            for name in changes:
                write(device.path(name), device.name.encode())
    copies = [name for name in os.listdir(a.dir) if "(conflict" in name]
    assert len(copies) == len(changes)
    before = [attributes(d.path(name)) for d in (a, b) for name in copies]
    for name, change in changes.items():
        change(b.path(name))
    meet(a, b)
    assert [attributes(d.path(name)) for d in (a, b) for name in copies] == before
    conflicts = b.json("conflicts")["conflicts"]
    assert sorted(c["with"]["path"] for c in conflicts) == sorted("/" + name for name in changes)
    assert all(c["base"]["size"] == len(b"base") for c in conflicts)
    for name, keep in zip(changes, ("mine", "theirs", "base", "mine")):
        b.run("resolve", b.path(name), "--keep", keep)
    meet(a, b)
    assert [read(a.path(name)) for name in changes] == [b"beta", b"alpha", b"base", b"beta"]
    assert sorted(os.listdir(a.dir)) == sorted(changes)


def the_link_count_follows_the_visible_names(make):
    """Also when a name is hidden by a change to another inode, while the count is cached."""
    a, b = pair(make)
    for name in ("d", "e"):
        os.mkdir(a.path(name))
    for name in ("x", "d/f"):
        write(a.path(name), name.encode())
    os.link(a.path("d/f"), a.path("e/f"))
    await_versions(a)
    with open(a.path("d/f"), "rb") as held:
        with apart(a, b):
            for device, directory in ((a, "d"), (b, "e")):
                os.link(device.path("x"), device.path("z"))
                os.unlink(device.path("x"))
                os.rename(device.path(directory), device.path("merged"))
            assert os.fstat(held.fileno()).st_nlink == 2
        eventually(lambda: os.fstat(held.fileno()).st_nlink == 1, what="the new link count")
    for device in (a, b):
        assert os.stat(device.path("z")).st_nlink == os.stat(device.path("merged/f")).st_nlink == 1
