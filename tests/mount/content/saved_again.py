# SPDX-License-Identifier: MIT
"""A file that another device saves again costs only its changed chunks."""

import glob
import os

import pytest

from devices import Device, eventually, helper, read, same, write
from released import Released

PHOTO = os.urandom(3 << 20)
TAGGED = b"holiday" + PHOTO


def stored(device):
    return sum(os.stat(path).st_blocks * 512
               for path in glob.glob(device.status()["store"] + "/packs/*"))


@helper
def household(make, kind=Device):
    nas, laptop = make("nas", kind), make("laptop")
    nas.run("create", "docs", nas.dir, "--keep")
    laptop.join(nas.invite())
    write(nas.path("photo"), PHOTO)
    same(nas, laptop)
    laptop.await_keeper()
    return nas, laptop


def save(laptop, name):
    """Return the share of the photo that was stored again."""
    before = stored(laptop)
    write(laptop.path(name), TAGGED)
    eventually(lambda: not laptop.status()["files_unsealed"], what="the ingestion")
    return (stored(laptop) - before) / len(PHOTO)


@pytest.mark.parametrize("name, kind", [("photo", Device), ("new", Released)])
def only_changed_chunks_are_stored(make, name, kind):
    nas, laptop = household(make, kind)
    assert save(laptop, name) < 0.3
    os.rename(laptop.path(name), laptop.path("photo"))
    laptop.run("wait", "docs", "--copies", "1")
    same(nas, laptop)
    assert stored(nas) < 1.4 * len(PHOTO) and read(nas.path("photo")) == TAGGED


def a_keeper_gets_back_what_it_has_collected(make):
    nas, laptop = household(make)
    os.unlink(nas.path("photo"))
    same(nas, laptop)

    def is_collected():
        nas.run("gc", "docs", "--older-than", "0", code=None)
        return stored(nas) < len(PHOTO) / 10

    eventually(is_collected, what="the collection", pause=0.5)
    nas.stop()
    assert save(laptop, "new") < 0.3
    laptop.run("evict", laptop.dir, code=None)
    laptop.run("gc", "docs", "--older-than", "0", code=None)
    assert laptop.code in (0, 3), laptop.error
    nas.start()
    laptop.run("wait", "docs", "--copies", "1")
    laptop.stop()
    assert read(nas.path("new")) == TAGGED


def saving_fetches_nothing(make):
    nas, laptop = household(make)
    eventually(lambda: laptop.run("evict", laptop.dir, code=None) and
               stored(laptop) < len(PHOTO) / 10, what="the eviction")
    nas.stop()
    assert save(laptop, "photo") > 0.9


def a_damaged_chunk_is_not_reused(make):
    nas, laptop = household(make)
    nas.stop()
    with open(max(glob.glob(laptop.status()["store"] + "/packs/*")), "r+b") as pack:
        os.pwrite(pack.fileno(), bytes(200), len(PHOTO) // 2)
    assert save(laptop, "new") < 0.5
    laptop.stop()
    laptop.start()
    assert read(laptop.path("new")) == TAGGED


def a_damaged_manifest_node_is_not_reused(make):
    nas, laptop = household(make)
    nas.stop()
    save(laptop, "first")
    laptop.stop()
    with open(max(glob.glob(laptop.home + "/data/folders/docs/packs/*")), "r+b") as pack:
        os.pwrite(pack.fileno(), bytes(50), pack.seek(0, os.SEEK_END) - 100)  # nodes come last
    laptop.start()
    save(laptop, "second")
    nas.start()
    eventually(lambda: os.path.exists(nas.path("second")) and read(nas.path("second")) == TAGGED)


def a_revoked_key_is_not_used_again(make):
    nas, laptop = household(make)
    make("stolen").join(nas.invite())
    nas.run("revoke", "stolen", "--yes")
    write(nas.path("later"), b"under the new key")
    same(nas, laptop)
    assert save(laptop, "photo") > 0.9
