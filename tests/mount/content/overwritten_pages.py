# SPDX-License-Identifier: MIT
"""Overwritten pages get small chunks, and unchanged bytes are still recognized."""

import contextlib
import glob
import os
import random
import re
import sqlite3

import pytest

from devices import Device, eventually, helper, pair, read, same, write
from released import Released

PAGE, MIB = 4096, 1 << 20
SIZE = 3 * MIB
HOT = range(5 * PAGE, SIZE, 61 * PAGE)


def stored(device):
    return sum(map(os.path.getsize, glob.glob(device.home + "/data/folders/docs/packs/*")))


def overwrite(path, pages):
    with open(path, "r+b", buffering=0) as file:
        for at, page in pages.items():
            os.pwrite(file.fileno(), page, at)


def random_pages(offsets):
    return {at: os.urandom(PAGE) for at in offsets}


def await_ingestion(device):
    eventually(lambda: not device.status()["files_unsealed"], what="the ingestion")


def cost(device, change, *arguments):
    """Make a change, and return the bytes that it adds to the device's packs."""
    before = stored(device)
    change(*arguments)
    await_ingestion(device)
    return stored(device) - before


@helper
def fragmented(make):
    """Return a laptop with a file that has small chunks, and small holes."""
    laptop = make("laptop")
    laptop.create()
    cost(laptop, write, laptop.path("image"), os.urandom(SIZE))
    zeros = dict.fromkeys(HOT[::4], bytes(PAGE))
    cost(laptop, overwrite, laptop.path("image"), random_pages(HOT) | zeros)
    return laptop


@helper
def add_keeper(make, laptop, kind=Device):
    nas = make("nas", kind)
    nas.join(laptop.invite())
    nas.run("keep", nas.dir, "all")
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    return nas


def count_blocks(make, laptop, name):
    """Return the number of blocks that a new device fetches for the file."""
    reader = make(name)
    reader.join(laptop.invite())
    same(laptop, reader)
    return reader.status()["pieces"]


@pytest.mark.parametrize("kind", [Device, Released])
def hot_pages_cost_about_their_size(make, kind):
    laptop = fragmented(make)
    nas = add_keeper(make, laptop, kind)
    expected = bytearray(read(laptop.path("image")))

    def edit(device):
        pages = random_pages(HOT)
        for at, page in pages.items():
            expected[at:at + PAGE] = page
        return cost(device, overwrite, device.path("image"), pages)

    edit(laptop)  # It fills the holes, which may give large chunks again.
    edit(laptop)
    laptop.run("wait", "docs", "--copies", "1")
    kept = stored(nas)
    assert edit(laptop) + edit(laptop) < 2 * 2 * len(HOT) * PAGE
    laptop.run("wait", "docs", "--copies", "1")
    assert stored(nas) - kept < 2 * 2 * len(HOT) * PAGE
    for writer in nas, laptop:
        same(laptop, nas)
        assert read(nas.path("image")) == expected
        edit(writer)
    same(laptop, nas)
    assert os.listdir(nas.dir) == ["image"] and read(nas.path("image")) == expected


def write_some_pages(path, contents):
    overwrite(path, {at: contents[at:at + PAGE] for at in range(0, SIZE, 7 * PAGE)})


def write_in_place(path, contents):
    overwrite(path, {0: contents})


def write_and_rename(path, contents):
    write(path + ".new", contents)
    os.rename(path + ".new", path)


@pytest.mark.parametrize("save", [write_some_pages, write_in_place, write, write_and_rename])
def unchanged_bytes_make_no_conflict(make, save):
    laptop = fragmented(make)
    nas = add_keeper(make, laptop)
    contents = read(laptop.path("image"))
    nas.run("pause")
    eventually(lambda: not laptop.connected(), what="the disconnection")
    cost(nas, overwrite, nas.path("image"), {77: b"edit"})
    assert cost(laptop, save, laptop.path("image"), contents) == 0
    nas.run("resume")
    eventually(lambda: os.listdir(laptop.dir) == ["image"] and
               read(laptop.path("image")) == contents[:77] + b"edit" + contents[81:],
               what="the edit, without a conflict copy")


def a_save_over_equal_contents_makes_no_copy(make):
    """This program reads the file, misses an edit, and then saves the same edit as a whole."""
    laptop = fragmented(make)
    nas = add_keeper(make, laptop)
    contents, page = read(nas.path("image")), os.urandom(PAGE)
    overwrite(laptop.path("image"), {100 * PAGE: page})
    laptop.run("wait", "docs", "--copies", "1")
    assert cost(nas, write, nas.path("image"),
                contents[:100 * PAGE] + page + contents[101 * PAGE:]) < 10 * PAGE
    eventually(lambda: os.listdir(nas.dir) == ["image"], what="no conflict copy")


@pytest.mark.full
def another_device_reuses_the_fragments_of_a_large_file(make):
    laptop, size = make("laptop"), 24 * MIB
    laptop.create()
    cost(laptop, write, laptop.path("image"), os.urandom(size))
    cost(laptop, overwrite, laptop.path("image"), random_pages(range(0, size, 6 * PAGE)))
    other = make("other")
    other.join(laptop.invite())
    same(laptop, other)
    assert cost(other, write, other.path("image"), read(other.path("image"))) < size / 50


def an_identical_copy_is_adopted_without_a_download(make):
    laptop, desktop = fragmented(make), make("desktop")
    os.makedirs(desktop.dir, exist_ok=True)
    write(desktop.path("image"), read(laptop.path("image")))
    desktop.run("join", laptop.invite(), desktop.dir, "--adopt")
    assert int(re.search(rb"lo: *(\d+)", read("/proc/net/dev"))[1]) < SIZE / 20
    laptop.stop()
    assert os.listdir(desktop.dir) == ["image"] and len(read(desktop.path("image"))) == SIZE


def fragments_are_bounded_and_join_again(make):
    laptop, generator = fragmented(make), random.Random(1)
    offsets = generator.sample(range(0, SIZE, PAGE), SIZE // PAGE)
    for version in range(8):
        cost(laptop, overwrite, laptop.path("image"), random_pages(offsets[version::8]))
    assert 40 * 3 < count_blocks(make, laptop, "first") < 80 * 3
    cost(laptop, overwrite, laptop.path("image"), {0: os.urandom(SIZE)})
    assert count_blocks(make, laptop, "second") < 20 * 3


def a_long_write_leaves_the_later_fragments(make):
    """Many small writes have removed the boundaries at which cutting by contents would stop."""
    laptop = make("laptop")
    laptop.create()
    cost(laptop, write, laptop.path("image"), os.urandom(SIZE))
    for first in range(8):
        cost(laptop, overwrite, laptop.path("image"),
             random_pages(range(first * PAGE, SIZE, 8 * PAGE)))
    assert cost(laptop, overwrite, laptop.path("image"), {0: os.urandom(MIB // 4)}) < MIB


def append(path, line):
    with open(path, "ab") as file:
        file.write(line)


def short_appends_cost_about_their_size_and_join_again(make):
    laptop, contents = make("laptop"), os.urandom(MIB)
    laptop.create()
    cost(laptop, write, laptop.path("log"), contents)
    nas = add_keeper(make, laptop, Released)

    def add_line(length):
        nonlocal contents
        line = os.urandom(length)
        contents += line
        append(laptop.path("log"), line)
        laptop.run("wait", "docs", "--pushed")

    add_line(15000)
    add_line(15000)
    # Each stores the line, and at most the manifest nodes of 70 chunks.
    assert max(cost(laptop, add_line, 50) for _ in range(3)) < 2 * PAGE
    for _ in range(40):
        add_line(50)
    assert read(nas.path("log")) == contents
    assert count_blocks(make, laptop, "reader") < 40


@helper
def with_database(make):
    """Return a device with a peer, and the path of its database of 3 MB."""
    laptop, _ = pair(make)
    with contextlib.closing(sqlite3.connect(laptop.path("db"))) as database:
        database.execute("create table t (n, bytes)")
        database.executemany("insert into t values (2, ?)",
                             [(os.urandom(950),) for _ in range(3000)])
        database.commit()
    laptop.run("wait", "docs", "--pushed")
    return laptop, laptop.path("db")


def count_versions(device, path):
    return len(device.json("versions", path)["versions"])


def an_open_transaction_makes_no_version(make):
    """SQLite has written some of its pages, but the image and the rollback undo them."""
    laptop, path = with_database(make)
    count = count_versions(laptop, path)
    with contextlib.closing(sqlite3.connect(path)) as database:
        database.execute("pragma cache_size = 2")
        database.execute("update t set n = 3 where rowid % 50 = 0")
        assert cost(laptop, laptop.run, "wait", "docs", "--pushed") > 10 * PAGE
        database.rollback()
    laptop.run("wait", "docs", "--pushed")
    assert count_versions(laptop, path) == count


def a_write_ahead_log_is_stored_once(make):
    """Each image has all the log's pages.  The checkpoint at the end changes nothing."""
    laptop, path = with_database(make)

    def update(rows):
        database.executemany("update t set n = n + 1 where rowid = ?", [(row,) for row in rows])
        database.commit()
        laptop.run("wait", "docs", "--pushed")

    with contextlib.closing(sqlite3.connect(path)) as database:
        database.execute("pragma journal_mode = wal")
        cost(laptop, update, range(50, 3000, 200))
        cost(laptop, update, range(75, 3000, 200))
        database.execute("pragma wal_checkpoint")
        cost(laptop, update, range(60, 3000, 200))
        assert cost(laptop, update, [50]) < 12 * PAGE
        before, count = stored(laptop), count_versions(laptop, path)
    await_ingestion(laptop)
    assert (stored(laptop), count_versions(laptop, path)) == (before, count)
