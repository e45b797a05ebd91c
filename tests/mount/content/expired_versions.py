# SPDX-License-Identifier: MIT
"""The contents of expired versions leave the disk by themselves, and nothing else does."""

import os

import pytest

from devices import eventually, read, write

pytestmark = pytest.mark.devices
MIB = 1 << 20


def packs_mib(device):
    packs = os.path.join(device.home, "data", "folders", "docs", "packs")
    try:
        return sum(entry.stat().st_blocks for entry in os.scandir(packs)) * 512 / MIB
    except FileNotFoundError:  # a pack was deleted meanwhile
        return packs_mib(device)


def without_history(device):
    device.run("config", "set", "folder.docs.keep_versions", "0")
    return device


def stored(device, name, data):
    write(device.path(name), data)
    eventually(lambda: not device.status()["files_unsealed"], what=name + " to be stored")
    return data


def removed_and_replaced_contents_are_freed(make):
    a = without_history(make("alpha"))
    a.create()
    shared = stored(a, "shared", os.urandom(4 * MIB))
    stored(a, "removed", shared + os.urandom(4 * MIB))
    stored(a, "replaced", os.urandom(4 * MIB))
    opened = stored(a, "open", os.urandom(4 * MIB))
    with open(a.path("open"), "rb", buffering=0) as reader:
        stored(a, "replaced", b"short")
        os.unlink(a.path("removed"))
        os.unlink(a.path("open"))
        eventually(lambda: packs_mib(a) < 9, what="the old contents to go")
        os.posix_fadvise(reader.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        assert reader.read() == opened
    eventually(lambda: packs_mib(a) < 5, what="the closed file to go")
    a.stop()
    a.run("fsck", "docs")
    a.start()
    assert read(a.path("shared")) == shared


@pytest.mark.slow(20)
def an_offline_edit_finds_its_base(make):
    """Beta has only the start of the file, and the versions that it needs expire at once."""
    a, b = without_history(make("alpha")), make("beta")
    a.create()
    b.join(a.invite())
    base = stored(a, "edited", os.urandom(32 * MIB))
    stored(a, "other", os.urandom(8 * MIB))
    eventually(lambda: os.path.exists(b.path("other")))
    with open(b.path("edited"), "rb", buffering=0) as file:
        assert file.read(4096) == base[:4096]
    b.run("pause")
    os.unlink(a.path("edited"))
    os.unlink(a.path("other"))
    with open(b.path("edited"), "r+b", buffering=0) as file:
        file.write(b"edit")
    assert packs_mib(b) < 16
    b.run("resume")
    eventually(lambda: packs_mib(a) < 36, what="the other file to go")
    assert read(b.path("edited")) == b"edit" + base[4:]
