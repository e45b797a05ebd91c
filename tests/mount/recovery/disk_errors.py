# SPDX-License-Identifier: MIT
"""Failed flushes, bad sectors and unplugged disks under a running daemon."""

import contextlib
import glob
import os
import subprocess
import zlib

import pytest

from daemons import stop
from devices import eventually, helper, pair, read, write
from disks import SECTOR, Disk, drop_pages
from shims import SHIM
from storage import store_of


def move_to_disk(device):
    stop(device)
    disk = Disk(store_of(device))
    device.start()
    return disk


def remount(device, disk):
    stop(device)
    disk.remount()
    device.start()


def save(device, name, size=300_000):
    data = os.urandom(size)
    write(device.path(name), data)
    eventually(lambda: not device.status()["files_unsealed"], what="the version")
    return data


@helper
def alone(make):
    a = make("alpha")
    a.create()
    return a, move_to_disk(a)


@helper
def with_keeper(make):
    a, keeper = pair(make)
    keeper.run("keep", keeper.dir, "all")
    disk = move_to_disk(keeper)
    a.await_keeper()
    return a, keeper, disk


@pytest.mark.parametrize("cache", ["kept", "dropped"])
@pytest.mark.slow(3)
def a_keeper_confirms_only_what_its_disk_has(make, cache):
    a, keeper, disk = with_keeper(make)
    disk.fail_writes()
    data = save(a, "file", 3_000_000)
    eventually(lambda: "cannot flush" in keeper.log_text(), what="the failure")
    if cache == "dropped":
        # There is none if the journal's flush failed before the first block arrived.
        for pack in glob.glob(store_of(keeper) + "/packs/0*"):
            drop_pages(pack)
    disk.accept_writes()
    keeper.run("daemon", "restart")
    a.run("wait", "docs", "--copies", "1")
    stop(a)
    remount(keeper, disk)
    assert read(keeper.path("file")) == data


def accepted_writes_survive_a_restart_that_comes_too_early(make):
    a, disk = alone(make)
    data = os.urandom(100_000)
    fd = os.open(a.path("file"), os.O_WRONLY | os.O_CREAT)
    a.run("daemon", "restart")  # so that no flush is due
    disk.fail_writes()
    os.write(fd, data)
    with pytest.raises(OSError):
        os.fsync(fd)
    a.kill()
    a.unmount()
    a.run("daemon", "start", code=None)
    a.stop()
    disk.accept_writes()
    a.start()
    remount(a, disk)
    assert read(a.path("file")) == data


@pytest.mark.parametrize("wanted", [True, False], ids=["mounted", "unmounted"])
def a_restart_mounts_the_folder_that_opens_again(make, wanted):
    a, disk = alone(make)
    data = save(a, "file")
    if not wanted:
        a.run("umount", "docs")
    a.run("daemon", "stop")
    eventually(lambda: not subprocess.call(["mount", "-o", "remount,ro", disk.dir]))
    a.run("daemon", "start")
    assert "peerfs daemon restart" in a.error
    subprocess.check_call(["mount", "-o", "remount,rw", disk.dir])
    a.run("daemon", "restart")
    assert a.status()["mount"] == (a.dir if wanted else "")
    assert not wanted or read(a.path("file")) == data


def a_restart_replaces_the_mount_that_an_earlier_one_lost(make):
    a, disk = alone(make)
    data = save(a, "file")
    disk.fail_writes()
    with pytest.raises(OSError), open(a.path("new"), "wb", buffering=0) as file:
        file.write(b"work")
        os.fsync(file.fileno())
    a.run("daemon", "restart", code=3)
    assert "cannot open" in a.error and "lost the mount" in a.error
    disk.accept_writes()
    a.run("daemon", "restart")
    assert read(a.path("file")) == data


def a_read_only_disk_is_named(make):
    a, disk = alone(make)
    stop(a)
    eventually(lambda: not subprocess.call(["mount", "-o", "remount,ro", disk.dir]))
    a.run("mount", "docs", code=1)
    assert "is read-only" in a.error and "mount it again" in a.error


def an_unplugged_disk_leaves_the_old_file_or_the_new(make):
    a, disk = alone(make)
    old, new = save(a, "file"), os.urandom(100_000)
    subprocess.check_call(["sync", a.path("file")])
    os.write(os.open(a.path("new"), os.O_WRONLY | os.O_CREAT), new)
    os.rename(a.path("new"), a.path("file"))
    a.kill()
    a.unmount()
    subprocess.check_call(["sync", store_of(a) + "/journal"])  # and not the data log
    disk.replug()
    a.start()
    assert read(a.path("file")) in (old, new)


@pytest.mark.slow(3)
def a_bad_sector_is_healed_when_a_member_asks_for_it(make):
    a, keeper, disk = with_keeper(make)
    files = {name: save(a, name) for name in "abc"}
    a.run("wait", "docs", "--copies", "1")
    a.run("role", keeper.name, "admin")
    eventually(lambda: keeper.status()["role"] == "admin", what="the role")
    stop(a)
    disk.break_sector(store_of(keeper) + "/packs/00000001", 450_000)
    disk.drop_cache()
    third = make("gamma")
    third.join(keeper.invite())
    third.run("keep", third.dir, "all")
    eventually(lambda: keeper.status()["pieces_damaged"] in (1, 2), what="the damage")
    a.start()
    eventually(lambda: not keeper.status()["pieces_damaged"], what="the repair")
    assert {name: read(third.path(name)) for name in files} == files
    assert "reconnecting" not in keeper.log_text()


def scrub_reads_the_disk(make):
    a, disk = alone(make)
    data = save(a, "file")
    a.run("gc")
    disk.break_sector(store_of(a) + "/packs/00000001", 100_000)
    a.run("scrub", code=None)
    remount(a, disk)
    assert read(a.path("file")) == data  # it was saved from the page cache
    segment = max(glob.glob(store_of(a) + "/segments/0*"))
    read(segment)
    disk.break_sector(segment, 0)
    assert "the journal is damaged" in a.run("scrub", code=3)


def a_pack_that_ends_in_a_bad_sector_is_left_alone(make):
    a, disk = alone(make)
    old, pack = save(a, "old", 5000), store_of(a) + "/packs/00000001"
    stop(a)
    disk.break_sector(pack, os.path.getsize(pack) - 1)
    disk.remount()
    a.start()
    new = save(a, "new")
    assert "damaged: old" in a.run("scrub", code=3)
    disk.drive.bad_sectors[0] = 0  # the error was temporary
    a.run("scrub")
    remount(a, disk)
    assert (read(a.path("old")), read(a.path("new"))) == (old, new)


@pytest.mark.slow(3)
def an_unreadable_bundle_ends_no_connection(make):
    a, b = pair(make)
    disk = move_to_disk(a)
    stop(b)
    for n in range(40):
        write(a.path(str(n)), os.urandom(900))
    remount(a, disk)
    a.run("gc")
    segment = max(glob.glob(store_of(a) + "/segments/0*"), key=os.path.getsize)
    disk.break_sector(segment, 4 * SECTOR)
    disk.drop_cache()
    b.start()
    eventually(lambda: a.status()["store_damaged"], what="the damage")
    write(b.path("other"), b"x")
    eventually(lambda: read(a.path("other")) == b"x", what="the other direction")
    assert "reconnecting" not in a.log_text()
    stop(a)
    a.run("fsck", "docs", "--repair")
    a.start()
    eventually(lambda: all(len(read(b.path(str(n)))) == 900 for n in range(40)), what="the files")


def the_reserve_holds_space_on_zfs(make):
    a = make("alpha")
    a.environ |= {"LD_PRELOAD": SHIM, "SHIM_ZFS": "1", "ASAN_OPTIONS": "verify_asan_link_order=0"}
    os.makedirs(store_of(a))
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=40m", "tmpfs", store_of(a)])
    a.create()
    reserve = read(store_of(a) + "/reserve")
    assert len(zlib.compress(reserve)) >= 1 << 20
    save(a, "file")
    assert read(store_of(a) + "/reserve") == reserve
    with contextlib.suppress(OSError):
        write(store_of(a) + "/filler", bytes(40 << 20))
    with pytest.raises(OSError):
        for n in range(100_000):
            os.mkdir(a.path(str(n)))
    os.unlink(a.path("file"))
