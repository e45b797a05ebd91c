# SPDX-License-Identifier: MIT
"""The cache of a device with default settings: what it keeps, and the space that it reports."""

import os

import pytest

import keeping
from devices import Device, eventually, helper, read, write
from findings import expect_problem
from released import Released
from reports import problems
from small_disks import MIB, fill, free_bytes, home_with_quota, is_refused, small_store


@helper
def connect(nas, laptop, sizes):
    nas.create()
    laptop.join(nas.invite())
    return keeping.publish(nas, laptop, sizes)


@helper
def sizes_in(directory, count):
    return {f"{directory}/{k}": MIB for k in range(count)}


@helper
def press(nas, laptop, disk, name):
    """Read a directory of 12 MiB, and wait until the limit has evicted its first file."""
    for k in range(12):
        read(laptop.path(f"{name}/{k}"))
    keeping.publish(nas, laptop, {"unread": MIB})  # so that the folder is not safe
    filler = fill(disk, 6 * MIB)
    laptop.run("config", "set", "folder.docs.scrub", "0")  # any setting has the disk measured
    laptop.run("config", "unset", "folder.docs.scrub")
    eventually(lambda: not keeping.local(laptop, f"{name}/0"), what="the eviction of read files")
    os.unlink(filler)


@pytest.mark.parametrize("kind", [Device, pytest.param(Released, marks=pytest.mark.slow(3))])
def fetched_and_own_files_stay(make, kind):
    """They outlast further fetches, and a restart or an upgrade."""
    nas, laptop = make("nas"), make("laptop", kind)
    with small_store(laptop, "64m") as disk:
        connect(nas, laptop, {**sizes_in("work", 4), **sizes_in("films", 4), "ticket": MIB,
                              **sizes_in("music", 12)})
        write(laptop.path("thesis"), os.urandom(4 * MIB))
        laptop.run("wait", "--copies", "1")
        laptop.run("fetch", laptop.path("work"))
        laptop.run("fetch", laptop.path("films"), laptop.path("ticket"))
        if kind is Device:
            laptop.stop()
            laptop.start()
        else:
            laptop.upgrade()
        eventually(laptop.connected, what="the session")
        press(nas, laptop, disk, "music")
        for name, size in ("work", 4), ("films", 4), ("ticket", 1), ("thesis", 4):
            assert keeping.local(laptop, name) == size * MIB, name
        assert not problems(laptop) & {"evicted_second_copy", "evicted_fetched"}


@pytest.mark.slow(3)
def a_full_disk_says_what_it_takes(make):
    nas, laptop = make("nas"), make("laptop")
    with small_store(laptop, "64m") as disk:
        connect(nas, laptop, {"ticket": MIB, "unread": MIB})
        write(laptop.path("thesis"), os.urandom(MIB))
        laptop.run("wait", "--copies", "1")
        laptop.run("fetch", laptop.path("ticket"))
        laptop.run("config", "set", "folder.docs.keep_free", str(free_bytes(disk) + 8 * MIB))
        eventually(lambda: not keeping.local(laptop), what="the eviction")
        assert "evicted_second_copy" in problems(laptop)
        expect_problem(laptop, "evicted_fetched")


@pytest.mark.slow(3)
def the_cache_counts_as_available(make):
    """That holds while its keeper is there, and not for pinned files."""
    nas, laptop = make("nas"), make("laptop")
    with small_store(laptop, "64m") as disk:
        connect(nas, laptop, {**sizes_in("films", 12), **sizes_in("pinned", 12)})

        def expect_extra(size):
            eventually(lambda: abs(free_bytes(laptop.dir) - free_bytes(disk) - size) < 2 * MIB,
                       what=f"{size} bytes more than the disk has free")

        expect_extra(0)
        laptop.run("fetch", laptop.path("films"))
        expect_extra(12 * MIB)
        laptop.run("pin", laptop.path("pinned"))
        laptop.run("wait", "--pulled")
        expect_extra(12 * MIB)
        nas.stop()
        eventually(lambda: free_bytes(laptop.dir) <= free_bytes(disk), what="the end of the credit")


def success_of_evict_means_free_space(make):
    nas, laptop = make("nas"), make("laptop")
    with small_store(laptop, "64m") as disk:
        connect(nas, laptop, {"first": 4 * MIB, "second": 4 * MIB})
        laptop.run("fetch", "docs")

        def is_freed(*words, code):
            before = free_bytes(disk)
            laptop.run("evict", *words, code=code)
            return free_bytes(disk) - before > 3 * MIB

        assert is_freed(laptop.path("first"), code=0)
        nas.stop()
        eventually(lambda: not laptop.connected(), what="the disconnection")
        assert not is_freed("docs", code=3) and "evict --force" in laptop.error
        assert is_freed("docs", "--force", code=0)
        laptop.run("evict", "docs")


@helper
def expect_save(laptop, nas, size):
    report = os.urandom(size)
    eventually(lambda: not is_refused(write, laptop.path("report"), report), what="the save",
               pause=0.5)
    eventually(lambda: read(nas.path("report")) == report, what="its upload")


@pytest.mark.slow(8)
@pytest.mark.parametrize("cause, is_hidden", [
    ("reading", False), ("other files", True),
    pytest.param("reading", True, marks=pytest.mark.full),
    pytest.param("other files", False, marks=pytest.mark.full)])
def the_cache_yields_to_a_quota(make, cause, is_hidden):
    nas, laptop = make("nas"), make("laptop")
    with home_with_quota(laptop, is_hidden) as limit:
        films = connect(nas, laptop, {f"film{k}": 4 * MIB for k in range(14)})
        if cause == "reading":
            limit("48M")
        for name, data in films.items():
            assert read(laptop.path(name)) == data
        if cause == "reading":
            eventually(lambda: keeping.on_disk(laptop) < 32 * MIB, what="the eviction")
        else:
            limit()
        expect_save(laptop, nas, 4 * MIB)


@pytest.mark.slow(4)
def a_futile_rewrite_leaves_room_to_free_space(make):
    """btrfs frees only whole extents, and each of these has more live bytes than the reserve."""
    nas, laptop = make("nas"), make("laptop")
    with home_with_quota(laptop) as limit:
        names = connect(nas, laptop, {f"photo{k:02}": MIB // 2 for k in range(16)})
        for name in names:
            read(laptop.path(name))
        eventually(lambda: keeping.local(laptop) == 8 * MIB, what="the cached photos")
        limit()
        laptop.run("evict", *map(laptop.path, ["photo01", *list(names)[::2]]), code=None)
        laptop.run("gc", "docs", code=None)
        eventually(lambda: os.path.getsize(laptop.home + "/data/folders/docs/reserve") > 0,
                   what="the rest of the reserve")
        laptop.run("evict", "docs", code=None)
        expect_save(laptop, nas, MIB)
