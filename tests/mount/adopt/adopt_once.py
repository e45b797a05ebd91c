# SPDX-License-Identifier: MIT
"""An adoption stores chunks without the data log, whatever happens during such an import."""

import errno
import fcntl
import glob
import os
import struct

import pytest

from adopting import put
from devices import eventually, helper, read, write
from disks import Disk
from stepped import Stepped

MIB = 1 << 20
DATA = os.urandom(6 * MIB)
REQUEST = struct.Struct("Q4096s")
IMPORT_IOCTL = 1 << 30 | REQUEST.size << 16 | 0xbf01


def stored(device, part="packs"):
    return sum(map(os.path.getsize, glob.glob(f"{device.home}/data/*/*/{part}/*")))


def request(fd, size, path=b"file"):
    fcntl.ioctl(fd, IMPORT_IOCTL, bytearray(REQUEST.pack(size, path)))


def begin(device, size=len(DATA), path=b"file"):
    fd = os.open(device.dir, os.O_TMPFILE | os.O_RDWR | os.O_DIRECT)
    request(fd, size, path)
    return fd


def publish(fd, path):
    os.link(f"/proc/self/fd/{fd}", path, src_dir_fd=fd)
    os.close(fd)


def check_a_new_copy(device, data):
    write(device.path("copy"), data)
    eventually(lambda: not device.status()["files_unsealed"], what="the ingestion")
    device.stop()
    device.start()
    assert read(device.path("copy")) == data


def only_shared_files_become_chunks(make):
    a = make("alpha")
    files = {"photo": DATA, "same": DATA, "note": os.urandom(5000), "zeros": bytes(MIB),
             "repeats": b"ab" * (9 * MIB + 1), "dir/secret": os.urandom(MIB),
             ".peerfsignore": b"secret\n"}
    put(a.dir, files)
    a.run("create", "docs", a.dir, "--adopt")
    assert stored(a, "data") < 2 * MIB and 6 * MIB < stored(a) < 7 * MIB
    a.stop()
    a.start()
    assert {name: read(a.path(name)) for name in files} == files


def a_restart_in_the_middle_of_a_file(make):
    a = make("alpha")
    put(a.dir, {"photo": DATA})
    a.run("daemon", "start")
    command = Stepped(a, "create", "docs", a.dir, "--adopt").until(lambda: stored(a) > MIB)
    assert not os.listdir(a.dir)
    a.run("daemon", "restart")
    command.finish()
    assert read(a.path("photo")) == DATA


def concurrent_and_abandoned_imports(make):
    a = make("alpha")
    a.create()
    contents = [DATA, DATA[::-1], os.urandom(len(DATA))]
    fds = [begin(a) for _ in contents]
    for fd, data in zip(fds, contents):
        os.write(fd, data[:-1])
    os.close(fds.pop())
    for fd, data in zip(fds, contents):
        os.write(fd, data[-1:])
    a.run("gc", "docs")
    for fd, data in zip(fds, contents):
        publish(fd, a.path(str(fd)))
        assert read(a.path(str(fd))) == data
    assert stored(a, "data") == 0


def wrong_requests_are_refused(make):
    a = make("alpha")
    a.create()
    with open(a.path("named"), "wb") as named:
        for attempt in (lambda: request(named, MIB), lambda: request(begin(a), MIB),
                        lambda: request(os.open(a.dir, os.O_RDONLY), MIB), lambda: begin(a, 0),
                        lambda: begin(a, MIB, b"x" * 4096), lambda: begin(a, MIB, b"db-wal"),
                        lambda: os.pwrite(begin(a), b"x", 1),
                        lambda: os.write(begin(a, 2000), bytes(2001))):
            with pytest.raises(OSError) as failure:
                attempt()
            assert failure.value.errno in (errno.ENOTTY, errno.ENOSYS, errno.EINVAL)


@helper
def on_a_disk(make):
    a = make("alpha")
    disk = Disk(a.home + "-disk")
    a.run("config", "set", "folder.docs.store", disk.dir + "/store")
    a.create()
    return a, disk


@pytest.mark.parametrize("how", ["link", "duplicate"])
def a_power_cut_spares_what_has_a_name(make, how):
    a, disk = on_a_disk(make)
    data, pid = DATA[:200_000], a.pid()
    fd = begin(a, len(data))
    os.write(fd, data)
    if how == "link":
        publish(fd, a.path("file"))
    else:
        write(a.path("file"), data)
        os.close(fd)
    eventually(lambda: not a.status()["files_unsealed"], what="the ingestion")
    os.fsync(os.open(a.dir, os.O_RDONLY))
    disk.die()
    a.kill(pid)
    a.unmount()
    disk.replug()
    a.start()
    assert read(a.path("file")) == data


@pytest.mark.parametrize("flush_fails", [False, True])
def a_power_cut_leaves_no_false_duplicates(make, flush_fails):
    """The journal lists the blocks of an import, but their bytes never reach the disk."""
    a, disk = on_a_disk(make)
    data, pid = DATA[:2 * MIB], a.pid()
    if flush_fails:
        disk.fail_writes(larger_than=64 << 10)
    fd = begin(a, len(data))
    os.write(fd, data)
    with open(disk.dir + "/store/journal", "rb") as journal:
        os.fsync(journal)
    if flush_fails:
        with pytest.raises(OSError):
            publish(fd, a.path("file"))
    disk.die()
    a.kill(pid)
    a.unmount()
    disk.accept_writes()
    disk.replug()
    a.start()
    assert not os.listdir(a.dir)
    check_a_new_copy(a, data)


def a_damaged_duplicate_is_stored_again(make):
    a = make("alpha")
    put(a.dir, {"photo": DATA})
    a.run("create", "docs", a.dir, "--adopt")
    with open(max(glob.glob(a.status()["store"] + "/packs/*")), "r+b") as pack:
        for offset in MIB, 3 * MIB:
            os.pwrite(pack.fileno(), bytes(200), offset)
    check_a_new_copy(a, DATA)
    assert stored(a) < 9 * MIB


def a_full_disk_fails_only_the_import(make):
    a, disk = on_a_disk(make)
    fd = begin(a)
    os.write(fd, DATA[:-1])
    disk.fill()
    with pytest.raises(OSError, match="No space"):
        os.write(fd, DATA[-1:])
    os.close(fd)
    disk.make_room()
    eventually(lambda: os.close(begin(a)) is None, what="space")
    fd = begin(a)
    os.write(fd, DATA)
    publish(fd, a.path("file"))
    assert read(a.path("file")) == DATA
