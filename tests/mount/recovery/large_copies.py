# SPDX-License-Identifier: MIT
"""A large file is ingested while it grows, so the disk gets it once.  That must lose nothing."""

import concurrent.futures
import contextlib
import errno
import fcntl
import glob
import os
import random
import shutil
import struct
import subprocess
import time
import uuid

import pytest

import disks
import keeping
from buckets import Keeper, start_server
from daemons import await_versions, restart, sync
from devices import FULL, PATIENCE, eventually, helper, pair, read, thread_names, tree, write
from harness import Image
from shims import imitate
from storage import store_of
from syscalls import NO_LOG_FLUSH, SHUTDOWN

pytestmark = pytest.mark.data_loss
MIB = 1 << 20
WINDOW = 16 * MIB
CUTS = int(os.environ.get("CUTS", 30 if FULL else 4))
USUAL_PROBLEMS = {"single_admin", "this_device_only"}  # of two devices without a keeper
BOOT_ID = "/proc/sys/kernel/random/boot_id"


class Copy:
    """An open file that gets random bytes, as from cp(1)."""

    def __init__(self, path, size):
        self.data = os.urandom(size)
        self.fd = os.open(path, os.O_WRONLY | os.O_CREAT | os.O_TRUNC)
        self.accepted = self.flushed = 0

    def write(self, end=None, step=MIB):
        end = min(end or len(self.data), len(self.data))
        while self.accepted < end:
            self.accepted += os.write(self.fd, self.data[self.accepted:self.accepted + step])
        return self

    def flush(self):
        os.fsync(self.fd)
        self.flushed = self.accepted

    def close(self):
        with contextlib.suppress(OSError):
            os.close(self.fd)

    def check(self, path, least):
        has = read(path) if os.path.exists(path) else b""
        assert len(has) >= least
        assert self.data.startswith(has), "the file has other bytes"


def bytes_in_packs(server):
    objects = b"".join(map(server.get, server.list("docs/packs/")))
    return len(objects) - objects.count(0)


def stored(store, part):
    total = 0
    for path in glob.glob(f"{store}/{part}/*"):
        with contextlib.suppress(FileNotFoundError):
            total += os.path.getsize(path)
    return total


@helper
def on_an_image(make, kind, size=2 << 30):
    Image.need(kind)
    a = make("alpha")
    image = Image(os.path.dirname(a.home), kind, size)
    a.run("config", "set", "folder.docs.store", image.dir + "/store")
    a.create()
    return a, image


@helper
def with_held_clock(make, *kind):
    """Return a new folder's device, for without_pauses()."""
    device = make("alpha", *kind)
    imitate(device, hold_clock=device.home + "/data/clock").create()
    return device


@contextlib.contextmanager
def without_pauses(device):
    """Yield a function to call after each write.  An open file gets a version after two idle
    seconds, or 30 busy ones.  If the machine stalls, the daemon's clock is held before that."""
    link, second = device.environ["SHIM_HOLD_CLOCK"], 10**9
    before_write = time.monotonic_ns()
    limit, end = before_write + second, before_write + 25 * second

    def step():
        nonlocal before_write, limit
        now = min(time.monotonic_ns(), limit)  # The daemon's clock is at least here.
        limit, before_write = min(before_write + second, end), now
        os.symlink(str(limit), link + ".new")
        os.rename(link + ".new", link)

    step()
    try:
        yield step
    finally:
        os.unlink(link)


@helper
def begin_copy(device, store, size, name="film"):
    """Return a copy whose start is in the packs, and no longer in the data log."""
    copy = Copy(device.path(name), size).write(WINDOW)
    eventually(lambda: stored(store, "packs") >= WINDOW, what="the ingestion")
    return copy


def the_log_stays_short(make):
    a = with_held_clock(make)
    copy, longest = Copy(a.path("film"), 3 * WINDOW), 0
    with without_pauses(a) as step:
        while copy.accepted < len(copy.data):
            copy.write(copy.accepted + MIB, step=128 << 10)
            longest = max(longest, stored(store_of(a), "data"))
            step()
    assert longest < WINDOW
    assert ("early" in thread_names(a.pid())) == (len(os.sched_getaffinity(0)) > 1)
    copy.close()
    await_versions(a)
    assert stored(store_of(a), "packs") < 1.05 * len(copy.data)
    restart(a)
    assert read(a.path("film")) == copy.data


def a_stall_of_the_machine_commits_nothing(make):
    """The other cases rely on this."""
    a = with_held_clock(make)
    copy = Copy(a.path("film"), MIB)
    with without_pauses(a):
        copy.write()
        end = time.monotonic() + 3
        eventually(lambda: stored(store_of(a), "packs") >= MIB or time.monotonic() > end)
        assert stored(store_of(a), "packs") < MIB
    eventually(lambda: stored(store_of(a), "packs") >= MIB, what="the version")
    copy.close()


@pytest.mark.slow(10)
@pytest.mark.time_limit(8 * PATIENCE + 30 * CUTS)
@pytest.mark.parametrize("kind", disks.FILE_SYSTEMS)
def power_cuts(make, kind):
    """Each third accident is only a crash.  In some, the journal is ahead, or the index is lost."""
    a, image = on_an_image(make, kind)
    store, boot_id = image.dir + "/store", a.home + "/boot_id"
    seed = int(os.environ.get("SEED", random.randrange(1 << 30)))
    print("seed", seed)
    write(boot_id, f"{uuid.uuid4()}\n".encode())
    subprocess.check_call(["mount", "--bind", boot_id, BOOT_ID])
    restart(a)
    for k in range(CUTS):
        dice, name, pid = random.Random(seed + k), f"film{k}", a.pid()
        copy, is_cut = Copy(a.path(name), 3 * WINDOW + MIB), k % 3 != 2
        step, before = dice.choice([100_000, 128 << 10, MIB]), stored(store, "packs")
        copy.write(dice.randrange(1, WINDOW * 3 // 2), step).flush()
        copy.write(dice.randrange(WINDOW, 2 * WINDOW - MIB), step)
        if dice.random() < .5:
            with open(a.path(f"letter{k}"), "wb", buffering=0) as letter:
                letter.write(b"Dear" * 1000)
                os.fsync(letter.fileno())
        letters = {path: read(path) for path in glob.glob(a.path("letter*"))}
        with concurrent.futures.ThreadPoolExecutor() as pool:
            goal, writer = dice.uniform(1, 2.5) * WINDOW, pool.submit(copy.write, None, step)
            eventually(lambda: stored(store, "packs") - before >= goal or writer.done(), pause=.001)
            if is_cut:
                with open(store + "/journal", "rb") as journal:
                    if dice.random() < .5:
                        os.fdatasync(journal.fileno())
                    fcntl.ioctl(journal, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
            a.kill(pid)
        copy.close()
        a.unmount()
        if is_cut:
            eventually(lambda: not subprocess.call(["umount", image.dir]), what="the unmount")
            image.mount()
            write(boot_id, f"{uuid.uuid4()}\n".encode())
        if k % 4 == 3:
            shutil.rmtree(store + "/index")
        a.run("fsck", "docs")
        a.run("export", "docs", a.home + "/out")
        a.start()
        copy.check(a.path(name), copy.flushed if is_cut else copy.accepted)
        assert {path: read(path) for path in letters} == letters
        is_same = tree(a.home + "/out") == tree(a.dir)
        assert is_same, "the export differs from the mount"
        shutil.rmtree(a.home + "/out")
        os.unlink(a.path(name))
        await_versions(a)


@pytest.mark.slow(5)
@pytest.mark.parametrize("kind", disks.FILE_SYSTEMS)
def a_small_disk_takes_most_of_its_size(make, kind):
    a, image = on_an_image(make, kind, {"ext4": 100, "btrfs": 160, "xfs": 300}[kind] * MIB)
    space = os.statvfs(image.dir)
    free = space.f_bavail * space.f_frsize
    copy = Copy(a.path("film"), free + MIB)
    with pytest.raises(OSError) as caught:
        copy.write()
    assert caught.value.errno == errno.ENOSPC
    print(f"{copy.accepted >> 20} of {free >> 20} MiB")
    assert copy.accepted > .6 * free
    copy.close()
    restart(a)
    copy.check(a.path("film"), copy.accepted)
    os.unlink(a.path("film"))


def a_copy_that_does_not_fit_leaves_space_for_other_work(make):
    """The fragment stays in the history, because the absent member may have edited it."""
    a, _ = on_an_image(make, "ext4", 300 * MIB)
    b = make("beta")
    b.join(a.invite())
    b.stop()
    copy, letter = Copy(a.path("film"), 300 * MIB), os.urandom(MIB)
    with pytest.raises(OSError, match="No space"):
        copy.write()
    copy.close()
    os.unlink(a.path("film"))

    def save():
        with contextlib.suppress(OSError):
            write(a.path("letter"), letter)
            return True

    eventually(save, what="space for the letter")
    await_versions(a)
    assert read(a.path("letter")) == letter


@pytest.mark.parametrize("is_killed", [False, True])
def the_end_of_a_copy_that_does_not_fit_is_stored(make, is_killed):
    """The store has grown, so it wants a larger reserve while the file is still open.
    On ext4, the blocks that are set aside for root would hide the fault."""
    a = make("alpha")
    disk = a.home + "-disk"
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=144m", "tmpfs", disk])
    a.run("config", "set", "folder.docs.store", disk + "/store")
    a.create()
    copy = Copy(a.path("film"), 144 * MIB)
    with pytest.raises(OSError, match="No space"):
        copy.write()
    a.status()  # This resizes the reserve.
    if is_killed:
        a.kill()
        copy.close()
        a.unmount()
        a.start()
    else:
        copy.close()
    await_versions(a)
    copy.check(a.path("film"), copy.accepted)
    eventually(lambda: not a.status()["disk_full"], what="the removal of the data log")
    write(a.path("letter"), b"text")
    eventually(lambda: os.path.getsize(disk + "/store/reserve") > 3 * MIB, what="a larger reserve")


def a_failed_flush_keeps_the_data_log(make):
    a = make("alpha")
    disk = disks.Disk(a.home + "-disk")
    a.run("config", "set", "folder.docs.store", disk.dir + "/store")
    a.create()
    copy, pid = begin_copy(a, disk.dir + "/store", 3 * WINDOW), a.pid()
    copy.write(WINDOW + MIB).flush()
    disk.fail_writes(larger_than=64 << 10)
    with pytest.raises(OSError) as caught:
        copy.write().flush()
    assert caught.value.errno == errno.EIO
    a.kill(pid)
    copy.close()
    a.unmount()
    disk.accept_writes()
    a.start()
    copy.check(a.path("film"), copy.accepted)
    await_versions(a)
    a.unmount()
    a.stop()
    disk.remount()
    a.run("fsck", "docs")
    a.start()
    copy.check(a.path("film"), copy.accepted)


@pytest.mark.slow(4)
def a_copy_outlasts_commands(make):
    a, b = pair(make)
    b.run("keep", "docs", "all")
    a.await_keeper()
    copy = begin_copy(a, store_of(a), 5 * WINDOW)
    with concurrent.futures.ThreadPoolExecutor() as pool:
        for words in (("gc", "docs", "--older-than", "0"), ("daemon", "restart"),
                      ("wait", "--pushed"), ("evict", a.path("film"))):
            writer = pool.submit(copy.write, copy.accepted + WINDOW)
            a.run(*words, code=None)
            assert a.code == 0 or words[0] in ("gc", "evict")  # These may have to leave something.
            writer.result()
    pid = a.pid()
    a.kill(pid)
    copy.close()
    a.unmount()
    shutil.rmtree(store_of(a) + "/index")
    a.start()
    await_versions(a)
    sync(a, b)
    a.run("gc", "docs", "--older-than", "0", code=None)
    assert a.code in (0, 3)
    for device in a, b:
        copy.check(device.path("film"), len(copy.data))


@pytest.mark.parametrize("accident", ["restart", "crash"])
@pytest.mark.parametrize("old_size", [None, 500, 2 * MIB])
def an_accident_makes_no_conflict_and_no_finished_fragment(make, old_size, accident):
    """The old contents are another device's.  A large file gets a version during the copy."""
    a, b = pair(make)
    finished = [old_size] if old_size else []
    if old_size:
        write(b.path("film"), os.urandom(old_size))
        sync(b, a)
        eventually(lambda: len(read(a.path("film"))) == old_size, what="the old contents")
    copy = Copy(a.path("film"), 3 * WINDOW)
    if old_size == 2 * MIB:
        copy.write(MIB)
        await_versions(a)
    copy.write(WINDOW + 2 * MIB)
    eventually(lambda: stored(store_of(a), "packs") > WINDOW, what="the ingestion")
    pid = a.pid()
    copy.write(copy.accepted + MIB)
    if accident == "restart":
        a.run("daemon", "restart")
        copy.write().close()
        finished.append(len(copy.data))
    else:
        a.kill(pid)
        copy.close()
        a.unmount()
        a.start()
    sync(a, b)
    for device in a, b:
        assert os.listdir(device.dir) == ["film"]
        copy.check(device.path("film"), copy.accepted)
        versions = device.json("versions", device.path("film"))["versions"]
        assert sorted(v["size"] for v in versions if not v.get("unfinished")) == finished
        assert not device.status()["conflicts"]
    assert not {problem["id"] for problem in a.status()["problems"]} - USUAL_PROBLEMS


def a_full_disk_keeps_the_overwritten_version(make):
    a, _ = on_an_image(make, "ext4", 100 * MIB)
    old = os.urandom(2 * MIB)
    write(a.path("film"), old)
    await_versions(a)
    copy = Copy(a.path("film"), 100 * MIB).write(MIB)
    await_versions(a)
    with pytest.raises(OSError, match="No space"):
        copy.write()
    copy.close()
    await_versions(a)
    copy.check(a.path("film"), copy.accepted)
    versions = a.json("versions", a.path("film"))["versions"]
    finished = sorted(v["size"] for v in versions if not v.get("unfinished"))
    assert finished == [len(old), copy.accepted]


@pytest.mark.parametrize("when", ["before", "after"])
@pytest.mark.parametrize("other", ["writer", "helper", "bucket"])
def an_open_file_that_becomes_ignored_stays_here(make, other, when):
    """A helper or a bucket gets whatever the store has, also if it is added later.
    A keeper is offered a growing file, unless that looks temporary."""
    name = "film.tmp" if (other, when) == ("writer", "before") else "film"
    a = with_held_clock(make, Keeper)
    b = start_server(make) if other == "bucket" else make("beta")
    write(a.path(".peerfsignore"), b"*.secret\n")
    invitation = other != "bucket" and a.invite("--role", other)

    def connect():
        if other == "bucket":
            a.run("keep", "docs", "all")
            a.use(b)
        elif other == "helper":
            b.run("join", invitation)
        else:
            b.join(invitation)
            b.run("keep", "docs", "all")

    if when == "before":
        connect()
    a.run("wait", "--pushed", code=None if other == "bucket" or when == "after" else 0)
    copy = Copy(a.path(name), 50 * MIB)
    with without_pauses(a) as step:
        while copy.accepted < len(copy.data):
            copy.write(copy.accepted + MIB)
            step()
        packed = stored(store_of(a), "packs")
        os.rename(a.path(name), a.path("film.secret"))
    assert (packed > 40 * MIB) == (other == "writer" or when == "after")
    if when == "after":
        connect()
    copy.close()
    write(a.path("letter"), os.urandom(100_000))
    if other == "bucket":
        a.upload()
        received = bytes_in_packs(b)
    else:
        eventually(lambda: keeping.on_disk(b) >= 100_000, what="the letter")
        a.run("wait", "--helper" if other == "helper" else "--pushed")
        received = keeping.on_disk(b)
    assert 90_000 < received < 150_000
    copy.check(a.path("film.secret"), len(copy.data))


def a_helper_that_joins_during_a_copy_gets_no_draft(make):
    a, b = with_held_clock(make), make("beta")
    write(a.path(".peerfsignore"), b"*.secret\n")
    invitation = a.invite("--role", "helper")
    a.run("gc", "docs")  # Otherwise the helper would wait for the first collection anyway.
    copy = Copy(a.path("film"), 2 * WINDOW)

    def join():
        b.run("join", invitation)
        eventually(a.connected, what="a connection")
        b.status()

    with without_pauses(a) as step, concurrent.futures.ThreadPoolExecutor() as pool:
        copy.write(WINDOW)
        step()
        joining = pool.submit(join)
        while not concurrent.futures.wait([joining], timeout=.1).done:
            copy.write(copy.accepted + 1, step=1)
            step()
        os.rename(a.path("film"), a.path("film.secret"))
    joining.result()
    assert keeping.on_disk(b) == 0
    copy.close()
    write(a.path("letter"), os.urandom(100_000))
    eventually(lambda: keeping.on_disk(b) >= 100_000, what="the letter")
    a.run("wait", "--helper")
    assert keeping.on_disk(b) < 150_000


def a_bucket_that_is_set_during_a_copy_gets_no_draft(make):
    a, server = with_held_clock(make, Keeper), start_server(make)
    a.run("keep", "docs", "all")
    write(a.path(".peerfsignore"), b"*.secret\n")
    await_versions(a)
    copy = Copy(a.path("film"), 8 * WINDOW)
    # The command waits for a collection, so the clock must run again before the pool ends.
    with concurrent.futures.ThreadPoolExecutor() as pool, without_pauses(a) as step:
        copy.write(WINDOW)
        packed = stored(store_of(a), "packs")
        setting = pool.submit(a.use, server)
        # The data log outgrows a window only after the command has ended early ingestion.
        while stored(store_of(a), "data") <= WINDOW and copy.accepted < len(copy.data):
            copy.write(copy.accepted + MIB)
            concurrent.futures.wait([setting], timeout=.1)
            step()
        os.rename(a.path("film"), a.path("film.secret"))
    assert packed >= WINDOW
    setting.result()
    copy.close()
    write(a.path("letter"), os.urandom(100_000))
    a.upload()
    assert 90_000 < bytes_in_packs(server) < 150_000
    copy.check(a.path("film.secret"), copy.accepted)


@helper
def with_keeper(make, *kind):
    """Return a device for without_pauses(), and a keeper that it knows of."""
    a, b = with_held_clock(make), make("beta", *kind)
    write(a.path(".peerfsignore"), b"*.secret\n")
    b.join(a.invite())
    b.run("keep", "docs", "all")
    a.await_keeper()
    sync(a, b)
    return a, b


def write_window(copy, step):
    for _ in range(WINDOW // MIB):
        copy.write(copy.accepted + MIB)
        step()


@pytest.mark.racing
@pytest.mark.parametrize("end", ["closed", "ignored"])
def a_keeper_gets_a_file_before_its_version(make, end):
    a, b = with_keeper(make)
    copy = Copy(a.path("film"), WINDOW + MIB)
    with without_pauses(a) as step:
        write_window(copy, step)
        eventually(lambda: keeping.on_disk(b) > WINDOW - MIB, what="the chunks")
        assert not os.path.exists(b.path("film")) or os.path.getsize(b.path("film")) == 0
        if end == "ignored":
            os.rename(a.path("film"), a.path("film.secret"))
    copy.write().close()
    if end == "ignored":
        eventually(lambda: keeping.on_disk(b) < MIB, what="the collection")
        copy.check(a.path("film.secret"), len(copy.data))
        return
    a.run("wait", a.path("film"), "--copies", "1")
    a.stop()
    copy.check(b.path("film"), len(copy.data))
    assert keeping.on_disk(b) < len(copy.data) + MIB


@pytest.mark.racing
def a_keeper_with_a_bucket_takes_no_draft(make):
    (a, b), server = with_keeper(make, Keeper), start_server(make)
    b.use(server)
    copy = Copy(a.path("film"), WINDOW)
    with without_pauses(a) as step:
        write_window(copy, step)
        assert stored(store_of(a), "packs") >= WINDOW
        os.rename(a.path("film"), a.path("film.secret"))
    copy.close()
    write(a.path("letter"), os.urandom(100_000))
    a.run("wait", a.path("letter"), "--copies", "1")
    assert b.status()["fetched_bytes"] < 150_000
    b.upload()
    assert 90_000 < bytes_in_packs(server) < 150_000
