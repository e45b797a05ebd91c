# SPDX-License-Identifier: MIT
"""plain_files - large ignored files are stored as plain files, and behave like all others"""

import errno
import fcntl
import glob
import mmap
import os
import random
import shutil
import struct
import subprocess
import uuid

import pytest

import harness
from busy_programs import Work, needs_resending
from devices import FULL, eventually, helper, read, tree, write
from manager import Unit
from small_disks import is_refused, on_each_disk, small_disk
from sqlite_workload import sql
from syscalls import NO_LOG_FLUSH, SHUTDOWN, error_of

KIB, MIB = 1 << 10, 1 << 20
LARGEST_IN_BLOCKS = 256 * KIB


def private(device):
    return os.path.join(device.home, "data", "folders", "docs", "private")


def plain_files(device):
    return glob.glob(private(device) + "/plain/*-*-*")


def plain_contents(device):
    return sorted(map(read, plain_files(device)))


def expect_plain(device, *contents):
    """Wait until the store has exactly these plain files."""
    eventually(lambda: plain_contents(device) == sorted(contents), what="the plain files")


def uncached(fd):
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_DONTNEED)
    return os.pread(fd, os.fstat(fd).st_size + 1, 0)


def read_uncached(path):
    with open(path, "rb", buffering=0) as f:
        return uncached(f.fileno())


def create(device):
    device.create()
    write(device.path(".peerfsignore"), b"*.o\n")
    return device


def crash(device):
    device.kill()
    device.unmount()
    device.start()


@helper
def alone(make):
    return create(make("one"))


def the_form_follows_the_size(make):
    one = alone(make)
    data = random.randbytes(LARGEST_IN_BLOCKS + 1)
    write(one.path("shared"), data)
    with open(one.path("f.o"), "ab", buffering=0) as f:
        f.write(data[:-1])
        assert not plain_files(one)
        f.write(data[-1:])
        assert plain_contents(one) == [data]
    assert read_uncached(one.path("f.o")) == data
    assert os.listxattr(one.path("f.o")) == []
    assert error_of(os.removexattr, one.path("f.o"), "peerfs.plain") == errno.EOPNOTSUPP
    write(one.path("f.o"), b"small again")
    expect_plain(one)
    assert read_uncached(one.path("f.o")) == b"small again"


def space_is_counted_and_returned(make):
    one = alone(make)
    data = random.randbytes(8 * MIB)
    write(one.path("f.o"), data)
    assert 8 * MIB <= os.stat(one.path("f.o")).st_blocks * 512 < 9 * MIB
    assert 8 * MIB <= one.status()["ignored_bytes"] < 9 * MIB
    os.link(one.path("f.o"), one.path("link.o"))
    os.unlink(one.path("f.o"))
    write(one.path("replaced.o"), data[:MIB])
    write(one.path("new.o"), data[:2 * MIB])
    os.rename(one.path("new.o"), one.path("replaced.o"))
    expect_plain(one, data, data[:2 * MIB])
    with open(one.path("link.o"), "rb", buffering=0) as held:
        os.unlink(one.path("link.o"))
        os.unlink(one.path("replaced.o"))
        expect_plain(one, data)
        assert uncached(held.fileno()) == data
    expect_plain(one)
    eventually(lambda: one.status()["ignored_bytes"] < MIB, what="the space is returned")
    one.stop()
    assert not os.path.exists(private(one))


def change_both(rng, fds):
    """Apply one random change to two open files."""
    off, size = rng.randrange(MIB), rng.choice([1, 5000, 70_000, 400_000])
    data, kind = rng.randbytes(size), rng.randrange(9)
    for fd in fds:
        end = os.fstat(fd).st_size
        if kind == 0:
            os.ftruncate(fd, 0)
        elif kind == 1:
            os.ftruncate(fd, off)
        elif kind == 2:
            os.posix_fallocate(fd, off, size)
        elif kind == 3:
            subprocess.check_call(["fallocate", "-z" if off % 2 else "-p", "-o", str(off),
                                   "-l", str(size), f"/proc/{os.getpid()}/fd/{fd}"])
        elif kind == 4 and end > size:
            with mmap.mmap(fd, end) as pages:
                pages[off % (end - size):off % (end - size) + size] = data
                pages.flush()
        else:
            os.pwrite(fd, data, end if kind == 5 else off)


def like_any_file(make):
    """Random changes, across restarts and kills, give the same bytes as on another file system."""
    one, seed = alone(make), int(os.environ.get("SEED", random.getrandbits(32)))
    print("seed", seed)
    rng, paths = random.Random(seed), (one.path("f.o"), os.path.join(one.home, "model"))
    for _ in range(40 if FULL else 3):
        fds = [os.open(path, os.O_RDWR | os.O_CREAT) for path in paths]
        for step in range(80):
            change_both(rng, fds)
            if step == 40:
                one.run("daemon", "restart")
            assert uncached(fds[0]) == read(paths[1]), step
        before = os.fstat(fds[0])
        one.kill()
        for fd in fds:
            error_of(os.close, fd)
        one.unmount()
        one.start()
        after = os.stat(paths[0])
        assert (after.st_size, after.st_mtime_ns) == (before.st_size, before.st_mtime_ns)
        assert read(paths[0]) == read(paths[1])


def readers_during_changes_of_form(make):
    """A reader gets only bytes that were written, while a file is rewritten or replaced."""
    one = alone(make)
    data = random.randbytes(600 * KIB)
    write(one.path("replaced.o"), data)
    write(one.path("rewritten.o"), data)

    def rewrite(_):
        with open(one.path("rewritten.o"), "wb", buffering=0) as f:
            for off in range(0, len(data), 100 * KIB):
                f.write(data[off:off + 100 * KIB])

    def replace(_):
        write(one.path("new.o"), data)
        os.rename(one.path("new.o"), one.path("replaced.o"))

    def read_rewritten(_):
        fd = os.open(one.path("rewritten.o"), os.O_RDONLY | os.O_DIRECT)
        got = os.read(fd, 4 * KIB)
        os.close(fd)
        assert data.startswith(got)

    def read_replaced(_):
        assert read(one.path("replaced.o")) == data

    works = [Work(act) for act in (rewrite, replace, read_rewritten, read_replaced)]
    for rounds in range(100, 3001 if FULL else 101, 100):
        eventually(lambda: any(work.error for work in works)
                   or all(work.rounds > rounds for work in works), what=f"{rounds} rounds")
    for work in works:
        work.end()
    expect_plain(one, data, data)


def an_unlinked_file_survives_a_compaction(make):
    one = alone(make)
    data = random.randbytes(MIB)
    with open(one.path("f.o"), "w+b", buffering=0) as f:
        f.write(data)
        os.unlink(f.name)
        write(one.path("filler.o"), b"")

        def is_compacted():
            for _ in range(20):
                os.setxattr(one.path("filler.o"), "user.filler", random.randbytes(20000))
            return glob.glob(private(one) + "/segments/*")

        eventually(is_compacted, what="a compaction")
        shutil.rmtree(private(one) + "/index")
        one.run("daemon", "restart")
        assert uncached(f.fileno()) == data
    expect_plain(one)


def holes_and_reservations(make):
    one = alone(make)
    data = random.randbytes(MIB)
    with open(one.path("f.o"), "w+b", buffering=0) as f:
        f.write(b"start")
        os.pwrite(f.fileno(), data, 64 * MIB)
        f.truncate(128 * MIB)
        assert len(plain_files(one)) == 1
        assert MIB <= os.fstat(f.fileno()).st_blocks * 512 < 2 * MIB
        assert os.lseek(f.fileno(), MIB, os.SEEK_DATA) == 64 * MIB
        assert os.lseek(f.fileno(), 64 * MIB, os.SEEK_HOLE) == 65 * MIB
        assert error_of(os.lseek, f.fileno(), 65 * MIB, os.SEEK_DATA) == errno.ENXIO
        os.posix_fallocate(f.fileno(), 63 * MIB, 3 * MIB)
    one.run("daemon", "restart")
    assert 3 * MIB <= os.stat(one.path("f.o")).st_blocks * 512 < 4 * MIB


def copies_and_renames_carry_the_contents(make):
    one = alone(make)
    data = random.randbytes(2 * MIB)
    write(one.path("f.o"), data)
    crash(one)  # the file has no draft afterwards, so it could be copied by reference
    with open(one.path("f.o"), "rb") as source, open(one.path("copy.o"), "wb") as copy:
        while os.copy_file_range(source.fileno(), copy.fileno(), len(data)):
            pass
    assert read_uncached(one.path("copy.o")) == data
    os.rename(one.path("f.o"), one.path("shared"))
    expect_plain(one, data)
    os.rename(one.path("shared"), one.path("back.o"))
    expect_plain(one, data, data)
    assert read_uncached(one.path("back.o")) == data


def databases_stay_in_blocks(make):
    one = alone(make)
    os.mkdir(one.path("dir.o"))
    for mode in "wal", "delete":
        path = one.path("dir.o", mode)
        sql(path, f"pragma journal_mode = {mode}; pragma cache_size = 10; begin;"
                  "create table t(x); insert into t values (randomblob(1000000)); commit;"
                  "update t set x = randomblob(1000001);")
        assert sql(path, "select length(x) from t") == ["1000001"]
    assert not os.path.exists(private(one) + "/plain")


def leftovers_of_a_crash(make):
    """Orphans are removed, and bytes that were never acknowledged do not appear later."""
    one = alone(make)
    data = random.randbytes(MIB)
    write(one.path("f.o"), data)
    path, = plain_files(one)
    with open(one.path("unlinked.o"), "wb", buffering=0) as f:
        f.write(data[::-1])
        os.unlink(f.name)
        one.kill()
    one.unmount()
    shutil.copy(path, path[:-16] + "f" * 16)
    write(path, data + b"not acknowledged")
    shutil.rmtree(private(one) + "/index")
    one.start()
    assert read(one.path("f.o")) == data
    os.truncate(one.path("f.o"), MIB + 100)
    assert read_uncached(one.path("f.o")) == data + bytes(100)
    expect_plain(one, data + bytes(100))


@pytest.mark.parametrize("damage", ["removed", "shortened", "no directory"])
def lost_contents_are_an_error(make, damage):
    one = alone(make)
    data = random.randbytes(MIB)
    write(one.path("f.o"), data)
    one.stop()
    assert "no problems found" in one.run("fsck", private(one))
    one.run("export", private(one), one.home + "/out")
    assert read(one.home + "/out/f.o") == data
    path, = plain_files(one)
    if damage == "removed":
        os.unlink(path)
    elif damage == "shortened":
        os.truncate(path, MIB // 2)
    else:
        shutil.rmtree(os.path.dirname(path))
    one.run("fsck", private(one), code=None)
    assert one.code and "cannot read /f.o" in one.error
    one.start()
    assert os.path.getsize(one.path("f.o")) == MIB
    with open(one.path("f.o"), "r+b", buffering=0) as f:
        assert error_of(os.pread, f.fileno(), 1, MIB - 1) == errno.EIO
        assert error_of(os.pwrite, f.fileno(), b"x", MIB) == errno.EIO
    assert one.log_text().count("its contents are missing from the store") == 1
    write(one.path("f.o"), data)
    assert read_uncached(one.path("f.o")) == data


def stay_open(device, interrupt):
    """Check that open files with and without a name work after interrupt()."""
    data = random.randbytes(MIB)
    fds = [os.open(device.path(name), os.O_RDWR | os.O_CREAT) for name in ("named.o", "gone.o")]
    os.unlink(device.path("gone.o"))
    for count in range(1, 4):
        for fd in fds:
            os.write(fd, data)
        interrupt()
        assert [uncached(fd) for fd in fds] == [data * count] * 2
    for fd in fds:
        os.close(fd)
    return data * 3


def open_files_survive_a_restart(make):
    one = alone(make)
    expect_plain(one, stay_open(one, lambda: one.run("daemon", "restart")))


@needs_resending
def open_files_survive_a_crash(make):
    one = create(make("one", Unit))
    expect_plain(one, stay_open(one, one.crash))


@on_each_disk
def a_full_disk(make, kind):
    """A refused write loses nothing, and removing or truncating a file makes room."""
    one = make("one")
    with small_disk(one, kind) as disk:
        create(one)
        data = random.randbytes(8 * MIB)
        for name, size in ("small.o", 100 * KIB), ("removed.o", 8 * MIB), ("emptied.o", 8 * MIB):
            write(one.path(name), data[:size])
        disk.fill()
        for name in "small.o", "removed.o":
            with open(one.path(name), "ab", buffering=0) as f:
                assert is_refused(f.write, data)
        before = tree(one.dir)
        assert before["small.o"][1] == data[:100 * KIB] and before["removed.o"][1] == data
        crash(one)
        assert tree(one.dir) == before
        os.unlink(one.path("removed.o"))
        os.truncate(one.path("emptied.o"), 0)
        eventually(lambda: not is_refused(write, one.path("again.o"), data), what="the space")
        assert read_uncached(one.path("again.o")) == data


@pytest.mark.parametrize("trouble", ["greedy", "snapshot"])
def a_full_btrfs_mounts_after_a_crash(make, trouble):
    one = make("one")
    with small_disk(one, "btrfs") as disk:
        data = random.randbytes(2 * MIB)
        write(create(one).path("large.o"), data)
        one.kill()
        one.unmount()
        if trouble == "snapshot":
            subprocess.check_call(["btrfs", "-q", "subvolume", "snapshot", disk.dir,
                                   os.path.join(disk.dir, "snapshot")])
        disk.fill(greedy=trouble == "greedy")
        one.start()
        assert read(one.path("large.o")) == data


def a_passphrase_keeps_contents_encrypted(make):
    one = alone(make)
    data = random.randbytes(3 * MIB)
    with open(one.path("before.o"), "wb") as f:
        f.seek(MIB)
        f.write(data)
    mtime = os.stat(one.path("before.o")).st_mtime_ns
    assert plain_files(one)
    one.run("passphrase", typed="secret\nsecret\n", code=None)
    if "keyring" in one.error:
        pytest.skip("no kernel keyring")
    try:
        write(one.path("after.o"), data)
        assert data not in plain_contents(one)
        one.run("daemon", "restart")
        expect_plain(one)
        crash(one)
        assert read(one.path("before.o")) == bytes(MIB) + data
        assert read(one.path("after.o")) == data
        assert os.stat(one.path("before.o")).st_mtime_ns == mtime
    finally:
        one.unmount()
        one.run("lock", code=None)


class Machine:
    """Put the stores of a device on a disk that can lose power."""

    def __init__(self, device, kind):
        harness.Image.need(kind)
        self.device, self.stores = device, os.path.join(device.home, "data", "folders")
        self.disk = harness.Image(os.path.dirname(device.home), kind)
        self.boot_id = self.disk.dir + ".boot_id"
        os.makedirs(self.stores, exist_ok=True)
        self.boot()
        subprocess.check_call(["mount", "--bind", self.boot_id, "/proc/sys/kernel/random/boot_id"])

    def boot(self):
        write(self.boot_id, str(uuid.uuid4()).encode() + b"\n")
        subprocess.check_call(["mount", "--bind", self.disk.dir, self.stores])

    def lose_power(self):
        """Lose what was not flushed, but for the journal, which the kernel may write early."""
        pid = self.device.pid()
        self.device.kill(pid)
        with open(private(self.device) + "/journal", "rb") as journal:
            os.fdatasync(journal.fileno())
            fcntl.ioctl(journal, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        self.reboot()

    def reboot(self):
        self.device.unmount()
        eventually(lambda: subprocess.call(["umount", self.stores]) == 0, what="the unmount")
        self.disk.unmount()
        self.disk.mount()
        self.boot()
        self.device.start()

    def close(self):
        self.device.close()
        subprocess.call(["umount", "-l", "/proc/sys/kernel/random/boot_id", self.stores,
                         self.disk.dir])


@pytest.mark.parametrize("kind", ["ext4", pytest.param("xfs", marks=pytest.mark.full)])
def power_failures(make, kind):
    one = make("one")
    machine = Machine(one, kind)
    old, new, path = random.randbytes(MIB), random.randbytes(2 * MIB), one.path("f.o")

    def write_durably():
        with open(path, "wb", buffering=0) as f:
            f.write(new[:MIB])
            os.pwrite(f.fileno(), old, 0)  # the first write no longer matches its checksum
            os.fsync(f.fileno())

    try:
        create(one)
        write_durably()
        machine.lose_power()
        assert read(path) == old

        write(one.path("new.o"), new)
        os.rename(one.path("new.o"), path)
        machine.lose_power()
        assert read(path) in (old, new)

        for renames_first in False, True:  # a header is completed, as in a zip
            write_durably()
            with open(one.path("new.o"), "wb", buffering=0) as f:
                f.write(new)
                if renames_first:
                    os.rename(f.name, path)
                os.pwrite(f.fileno(), b"header", 0)
                if not renames_first:
                    os.rename(f.name, path)
            machine.lose_power()
            assert read(path) in (old, b"header" + new[6:], new if renames_first else old)

        write_durably()
        write(path, new)
        machine.lose_power()
        assert read(path) == old or new.startswith(read(path))

        write(path, new[::-1])  # a clean reboot after a kill loses nothing
        one.kill()
        machine.reboot()
        assert read(path) == new[::-1]

        with open(path, "wb", buffering=0) as f:  # nor after an overwrite of unsynced bytes
            f.write(new)
            os.pwrite(f.fileno(), old, 0)
        write(one.path("later.o"), b"later")
        one.kill()
        machine.reboot()
        assert read(path) == old + new[MIB:]
        assert read(one.path("later.o")) == b"later"
    finally:
        machine.close()
