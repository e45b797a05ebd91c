# SPDX-License-Identifier: MIT
"""A write that was lost is never followed by one that succeeds, and no start hides a loss."""

import contextlib
import errno
import glob
import os
import shutil

import pytest

from busy_programs import needs_resending
from daemons import stop
from devices import Device, eventually, helper, read, write
from disks import Disk
from manager import Unit
from storage import store_of

pytestmark = pytest.mark.data_loss
PART = 300_000


@helper
def writing(make, name, kind=Device):
    """Return a device, and a descriptor through which one part has been written and flushed."""
    a = make("alpha", kind)
    a.create()
    write(a.path(".peerfsignore"), b"*.o\n")
    fd = os.open(a.path(name), os.O_RDWR | os.O_CREAT)
    os.write(fd, b"1" * PART)
    os.fsync(fd)
    return a, fd


def tear_journal(device, name):
    """Leave the start of a frame in the journal, as a lost write does.  The daemon must be down."""
    store = store_of(device) + ("/private" if name.endswith(".o") else "")
    with open(store + "/journal", "ab") as journal:
        journal.write(b"\xff\x01\0\0 and no more")


def check_changes_fail(device, fd):
    with open(device.path(".peerfsignore"), "rb") as source:
        for change in (lambda: os.write(fd, b"3"), lambda: os.fsync(fd),
                       lambda: os.ftruncate(fd, 9 * PART),
                       lambda: os.posix_fallocate(fd, 0, 9 * PART),
                       lambda: os.copy_file_range(source.fileno(), fd, 1)):
            with pytest.raises(OSError) as caught:
                change()
            assert caught.value.errno == errno.EIO


def crash(device, meanwhile=lambda: None):
    device.order("kill")
    meanwhile()
    device.order("launch")


@needs_resending
@pytest.mark.parametrize("name", ["film", "film.o"])
def open_writers_fail_after_a_cut(make, name):
    a, fd = writing(make, name, Unit)
    crash(a)
    a.run("daemon", "restart")
    os.write(fd, b"2")
    os.fsync(fd)
    crash(a, lambda: tear_journal(a, name))
    check_changes_fail(a, fd)
    a.run("daemon", "restart")
    check_changes_fail(a, fd)
    crash(a)
    check_changes_fail(a, fd)
    with open(a.path(name), "ab", buffering=0) as again:
        again.write(b"4")
        os.fsync(again.fileno())
    assert read(a.path(name)) == b"1" * PART + b"24"


@pytest.mark.parametrize("name", ["film", "film.o"])
@pytest.mark.slow(2)
def a_restart_after_a_failed_flush_leaves_no_gap(make, name):
    a, fd = writing(make, name)
    os.close(fd)
    stop(a)
    disk = Disk(store_of(a))
    a.start()
    fd = os.open(a.path(name), os.O_WRONLY | os.O_TRUNC)
    os.write(fd, b"1" * 8 * PART)
    os.fsync(fd)
    disk.fail_writes(larger_than=32 << 10)
    os.write(fd, b"2" * PART)
    eventually(lambda: disk.flush() or disk.drive.failed_writes, what="the failure")
    disk.accept_writes()
    disk.drop_cache()
    a.run("daemon", "restart")
    check_changes_fail(a, fd)
    assert b"\0" not in read(a.path(name))


@helper
def on_a_disk(make, name, kind="xfs"):
    """Return a device, its disk, and a descriptor of a new file.

    XFS returns zeros in place of a lost write, and ext4 may return an error.
    """
    a, fd = writing(make, "earlier.o")
    os.close(fd)
    stop(a)
    disk = Disk(store_of(a), size=2 << 30 if kind == "xfs" else 128 << 20, kind=kind)
    a.start()
    return a, disk, os.open(a.path(name), os.O_WRONLY | os.O_CREAT)


def lose_write(disk, fd, size=PART):
    """Write bytes whose write-back fails, and whose pages then leave the cache."""
    disk.fail_writes(larger_than=64 << 10)
    os.write(fd, os.urandom(size))
    eventually(lambda: disk.flush() or disk.drive.failed_writes, what="the failure")
    disk.accept_writes()
    disk.drop_cache()


@pytest.mark.slow(2)
def a_large_copy_reports_a_failed_write_back(make):
    """The lost bytes are in a segment that would be ingested, and removed without a flush."""
    rest = os.urandom(17 << 20)
    a, disk, fd = on_a_disk(make, "film")
    os.write(fd, os.urandom(16 << 20))  # This removes the older segments.
    lose_write(disk, fd)
    with pytest.raises(OSError) as caught:
        while rest:
            rest = rest[os.write(fd, rest):]
        os.fsync(fd)
    assert caught.value.errno == errno.EIO
    a.run("daemon", "restart")
    check_changes_fail(a, fd)
    assert bytes(512) not in read(a.path("film"))


@pytest.mark.slow(2)
def an_unreadable_lost_write_fails_the_writers_once(make):
    a, disk, fd = on_a_disk(make, "film", "ext4")
    lose_write(disk, fd)
    a.run("daemon", "restart")
    check_changes_fail(a, fd)
    with open(a.path("letter"), "wb", buffering=0) as letter:
        letter.write(b"1")
        a.run("daemon", "restart")
        letter.write(b"2")
        os.fsync(letter.fileno())
    assert read(a.path("letter")) == b"12"


@pytest.mark.slow(2)
def a_failed_copy_that_was_closed_can_be_removed(make):
    """The close comes while the store takes no more steps.  The restart must not keep it open."""
    a, disk, fd = on_a_disk(make, "film", "ext4")
    os.write(fd, b"1" * PART)
    os.fsync(fd)
    disk.fail_writes(larger_than=64 << 10)
    os.write(fd, b"2" * PART)
    with pytest.raises(OSError):
        os.fsync(fd)
    disk.accept_writes()
    with contextlib.suppress(OSError):
        os.close(fd)
    a.run("daemon", "restart")
    os.unlink(a.path("film"))
    eventually(lambda: not a.status()["files_unsealed"], what="the end of the draft")
    a.run("restore", a.path("film"))
    assert read(a.path("film")).startswith(b"1" * PART)


@pytest.mark.parametrize("size", [40_000, 8 * PART], ids=["in the log", "plain"])
@pytest.mark.slow(2)
def a_lost_write_is_not_copied_to_the_shared_tree(make, size):
    a, disk, fd = on_a_disk(make, "film.o")
    os.write(fd, b"1" * size)
    os.fsync(fd)
    lose_write(disk, fd, 150_000)
    with pytest.raises(OSError) as caught:
        os.rename(a.path("film.o"), a.path("film"))
    assert caught.value.errno == errno.EIO
    assert not os.path.exists(a.path("film"))


def a_writer_fails_after_its_store_was_replaced(make):
    """The drain can store the open file in its open pack, so the mount usually survives."""
    a, fd = writing(make, "film")
    write(a.path("other"), os.urandom(PART))
    eventually(lambda: glob.glob(store_of(a) + "/packs/0*"), what="a pack")
    shutil.copy(store_of(a) + "/journal", a.home + "/journal")
    os.write(fd, b"2" * PART)
    os.rename(a.home + "/journal", store_of(a) + "/journal")
    shutil.rmtree(store_of(a) + "/index")
    a.run("daemon", "restart", code=3)
    assert "film" in a.error
    with pytest.raises(OSError):  # ENOTCONN if the mount was lost
        os.write(fd, b"3")


def zeros_in_a_journal_without_an_index_are_damage(make):
    a = make("alpha")
    a.create()
    for n in range(60):
        write(a.path(str(n)), os.urandom(900))
    stop(a)
    assert not glob.glob(store_of(a) + "/segments/0*")
    with open(store_of(a) + "/journal", "r+b") as journal:
        os.pwrite(journal.fileno(), bytes(4096), 4 * 4096)
    shutil.rmtree(store_of(a) + "/index")
    damaged = read(store_of(a) + "/journal")
    assert "damaged" in a.run("fsck", "docs", code=None) + a.error and a.code
    a.run("mount", "docs", code=1)
    assert "--repair" in a.error
    assert read(store_of(a) + "/journal") == damaged
