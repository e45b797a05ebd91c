# SPDX-License-Identifier: MIT
"""peerfs gc --discard-edit gives up an edit that cannot be stored."""

import os
import random

import pytest

from devices import eventually, pair, read, same, write

pytestmark = pytest.mark.devices


def a_path_outside_the_folder_is_named(make):
    a, _ = pair(make)
    for path in ("../outside", "..", "./..", "sub//../../outside"):
        a.run("gc", "docs", "--discard-edit", path, code=2)
        assert "leads outside the folder" in a.error
    a.run("gc", "docs", "--discard-edit", a.path("file"), code=2)
    assert "is absolute" in a.error
    for path in ("..file", "sub/../file"):
        a.run("gc", "docs", "--discard-edit", path, code=10)
        assert "no such edit" in a.error


def works_after_another_device_removed_the_file(make):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    c = make("gamma")
    c.join(a.invite())
    c.run("config", "set", "folder.docs.working_set", "0")
    write(b.path("file"), random.randbytes(12 << 20))
    eventually(b.settled, what="the version")
    for device in (a, c):
        eventually(lambda d=device: os.path.exists(d.path("file")) and
                   os.path.getsize(d.path("file")) == 12 << 20, what="the file")
    b.stop()
    a.run("retire", "beta", "docs")
    with open(a.path("file"), "r+b", buffering=0) as file:
        file.seek(1 << 20)
        file.write(b"edit")
    eventually(lambda: "--discard-edit file" in a.run("status", code=None), what="the advice")
    assert '"storing"' in a.run("why", "--json", a.path("file"), code=None)
    assert "its last change is still being stored" in a.run("why", a.path("file"), code=None)
    os.unlink(c.path("file"))
    eventually(lambda: not os.listdir(a.dir), what="the removal")
    assert a.status()["files_unsealed"]

    a.run("gc", "docs", "--discard-edit", "file")
    assert not a.status()["files_unsealed"]
    a.kill()
    a.start()
    write(a.path("later"), b"later")
    same(a, c)
    assert not a.status()["files_unsealed"]
    assert os.listdir(c.dir) == ["later"] and read(c.path("later")) == b"later"
