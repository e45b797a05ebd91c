# SPDX-License-Identifier: MIT
"""Only the changed bytes of a file cross a slow line.  A rate limit makes loopback count as one."""

import glob
import os
import re

import pytest

from devices import Device, eventually, helper, read, write
from released import Released
from shims import imitate

PAGE, MIB = 4096, 1 << 20
SIZE = 4 * MIB
PAGES = 20  # Their chunks have more than 1 MiB.
CHEAP = 4 * PAGES * PAGE


def traffic():
    return int(re.search(rb"lo: *(\d+)", read("/proc/net/dev"))[1])


def overwrite(device, first=3):
    with open(device.path("image"), "r+b", buffering=0) as file:
        for at in range(first * PAGE, SIZE, SIZE // PAGES // PAGE * PAGE)[:PAGES]:
            os.pwrite(file.fileno(), os.urandom(PAGE), at)


def await_copy(laptop):
    laptop.run("wait", "docs", "--pushed")
    laptop.run("wait", "docs", "--copies", "1")


def assert_has_copy(nas, laptop):
    """The NAS must read the bytes from its own disk."""
    expected = read(laptop.path("image"))
    laptop.stop()
    assert read(nas.path("image")) == expected


@helper
def with_keeper(make, contents, laptop_kind=Device):
    laptop, nas = make("laptop", laptop_kind), make("nas")
    nas.run("config", "set", "folder.docs.lan_down", "100M")
    laptop.create()
    write(laptop.path("image"), contents)
    nas.join(laptop.invite())
    nas.run("keep", nas.dir, "all")
    laptop.await_keeper()
    await_copy(laptop)
    return laptop, nas


def compressible():
    return os.urandom(SIZE).translate(bytes(range(64)) * 4)


@pytest.mark.parametrize("is_compressed", [False, True])
def first_overwrites_cost_about_their_size(make, is_compressed):
    laptop, nas = with_keeper(make, compressible() if is_compressed else os.urandom(SIZE))
    before = traffic()
    overwrite(laptop)
    await_copy(laptop)
    assert traffic() - before < CHEAP
    assert_has_copy(nas, laptop)


def versions_that_were_made_offline_cost_about_their_changes(make):
    laptop, nas = with_keeper(make, os.urandom(SIZE))
    nas.stop()
    for first in 3, 20:
        overwrite(laptop, first)
        eventually(lambda: not laptop.status()["files_unsealed"], what="the new version")
    laptop.stop()
    laptop.start()
    before = traffic()
    nas.start()
    eventually(laptop.connected, what="the connection")
    await_copy(laptop)
    assert traffic() - before < 3 * CHEAP
    assert_has_copy(nas, laptop)


def a_damaged_base_costs_only_the_whole_block(make):
    laptop, nas = with_keeper(make, os.urandom(SIZE))
    nas.stop()
    for pack in glob.glob(nas.home + "/data/folders/docs/packs/*"):
        with open(pack, "r+b") as file:
            for at in range(MIB // 2, min(SIZE - MIB // 2, os.path.getsize(pack)), MIB // 4):
                file.seek(at)
                file.write(b"damage")
    nas.start()
    eventually(laptop.connected, what="the connection")
    contents = bytearray(read(laptop.path("image")))
    with open(laptop.path("image"), "r+b", buffering=0) as file:
        for at in [*range(0, SIZE, 3 * PAGE), SIZE - 1]:  # Every chunk is replaced.
            contents[at] ^= 1
            os.pwrite(file.fileno(), contents[at:at + 1], at)
    await_copy(laptop)
    assert_has_copy(nas, laptop)


def another_version_of_zstd_costs_only_the_whole_blocks(make):
    laptop, nas = with_keeper(make, compressible())
    nas.stop()
    imitate(nas, other_zstd="1").start()
    eventually(laptop.connected, what="the connection")
    before = traffic()
    overwrite(laptop)
    await_copy(laptop)
    assert traffic() - before > CHEAP
    assert_has_copy(nas, laptop)
    nas.run("scrub", "docs")


def the_previous_release_sends_patches(make):
    laptop, nas = with_keeper(make, os.urandom(SIZE), Released)
    before = traffic()
    overwrite(laptop)
    await_copy(laptop)
    assert traffic() - before < CHEAP
    assert_has_copy(nas, laptop)


def a_cached_copy_is_updated_by_patches(make):
    laptop, desktop = make("laptop"), make("desktop")
    desktop.run("config", "set", "folder.docs.lan_down", "100M")
    laptop.create()
    write(laptop.path("image"), os.urandom(SIZE))
    desktop.join(laptop.invite())
    eventually(lambda: os.path.exists(desktop.path("image")) and
               len(read(desktop.path("image"))) == SIZE, what="the file")
    before, fetched = traffic(), desktop.status()["pieces"]
    overwrite(laptop)
    laptop.run("wait", "docs", "--pushed")
    eventually(lambda: desktop.status()["pieces"] > fetched + PAGES and
               desktop.about("image")["local"] == SIZE, what="the download")
    assert traffic() - before < CHEAP
    assert_has_copy(desktop, laptop)
