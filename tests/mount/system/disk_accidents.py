# SPDX-License-Identifier: MIT
"""The accidents of tests/lib/disks.py have the effects that other tests rely on."""

import os
import tempfile

import pytest

from devices import read, write
from disks import SECTOR, Disk

DATA = b"x" * 64 * SECTOR


def disk_with_file():
    top = tempfile.mkdtemp()
    write(top + "/file", DATA)
    return Disk(top), top + "/file"


def a_failed_flush_leaves_data_only_in_the_cache():
    disk, path = disk_with_file()
    disk.fail_writes()
    with open(path, "ab", buffering=0) as file:
        file.write(DATA)
        pytest.raises(OSError, os.fsync, file)
        disk.accept_writes()
        os.fsync(file)
    assert read(path) == 2 * DATA
    disk.remount()
    assert read(path).rstrip(b"\0") == DATA


def a_bad_sector_is_unreadable_until_it_is_written():
    disk, path = disk_with_file()
    disk.break_sector(path, 9 * SECTOR)
    assert read(path) == DATA
    disk.drop_cache()
    pytest.raises(OSError, read, path)
    with open(path, "r+b") as file:
        file.write(DATA)
    disk.drop_cache()
    assert read(path) == DATA


def a_dead_disk_loses_unflushed_data():
    disk, path = disk_with_file()
    disk.die()
    write(path + "2", DATA)
    with open(path, "rb", buffering=0) as file:
        assert file.read(1) == b"x"
        disk.shut_down()
        disk.replug()
        pytest.raises(OSError, file.read, 1)
    assert read(path) == DATA and not os.path.exists(path + "2")


def a_full_disk_refuses_writes():
    disk, path = disk_with_file()
    disk.fill()
    pytest.raises(OSError, write, path + "2", DATA)
    disk.make_room()
    write(path + "2", DATA)
