# SPDX-License-Identifier: MIT
"""Freed blocks leave the disk, also small ones and without hole punching."""

import concurrent.futures
import contextlib
import glob
import os
import random
import subprocess

import pytest

from devices import PATIENCE, eventually, helper, pair, read, write
from shims import SHIM

pytestmark = pytest.mark.devices
KIB = 1 << 10
WAIT = ("--timeout", str(int(PATIENCE)))


def refuse_holes(device):
    """Preload the shim into the device's next daemon."""
    sanitizer = device.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    device.environ.update(SHIM_NO_FALLOCATE="1", LD_PRELOAD=SHIM, ASAN_OPTIONS=sanitizer)


@helper
def pair_without_holes(make):
    def make_device(name):
        device = make(name)
        if name == "alpha":
            refuse_holes(device)
        return device

    return pair(make_device)


def disk_bytes(directory):
    """Return the space that the packs take. A pack may be removed while they are counted."""
    total = 0
    for path in glob.glob(directory + "/packs/*"):
        with contextlib.suppress(FileNotFoundError):
            total += os.stat(path).st_blocks * 512
    return total


def read_uncached(path):
    with open(path, "rb", buffering=0) as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        return f.read()


def write_mixed(device, groups, count, size):
    """Write count files into each of several directories, so that their blocks alternate."""
    files = {f"{group}/{k}": random.randbytes(size) for k in range(count) for group in groups}
    for group in groups:
        os.mkdir(device.path(group))
    for name, data in files.items():
        write(device.path(name), data)
    return files


def assert_sound(device):
    device.stop()
    assert "damaged" not in device.log_text()
    assert "no problems found" in device.run("fsck", "docs")


def evicted_files_leave_without_holes(make):
    """The rest stays readable, also with a new index, and status tells the true size."""
    a, b = pair_without_holes(make)
    b.run("keep", b.dir, "all")
    a.await_keeper()
    files = write_mixed(a, ["goes", "stays"], 10, 100 * KIB)
    a.run("wait", "--copies", "1", *WAIT)
    store = a.status()["store"]
    a.run("evict", a.path("goes"))
    b.stop()
    assert 1000 * KIB < disk_bytes(store) < 1100 * KIB
    assert abs(a.status()["pack_bytes"] - disk_bytes(store)) < 16 * KIB
    assert_sound(a)
    a.run("fsck", "docs", "--rebuild")
    a.start()
    assert a.json("du", a.path("goes"))["local"] == 0
    assert all(read(a.path(name)) == data for name, data in files.items() if "stays" in name)


def rewrite_on_a_full_disk(make):
    """The live half of a pack is larger than the reserve, and there are no holes to help."""
    a, b = make("alpha"), make("beta")
    disk = os.path.join(a.home, "data")
    os.makedirs(disk, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=32m,mode=700", "tmpfs", disk])
    refuse_holes(a)
    a.create()
    b.join(a.invite())
    b.run("keep", b.dir, "all")
    files = write_mixed(a, ["goes", "stays"], 30, 100 * KIB)
    a.run("pin", a.path("stays"))
    eventually(lambda: a.status()["safety"]["keepers"] == 1, what="the keeper")
    a.run("wait", "--copies", "1", *WAIT)
    store = a.status()["store"]
    with contextlib.suppress(OSError), open(disk + "/filler", "wb", buffering=0) as filler:
        while True:
            filler.write(bytes(64 * KIB))
    a.run("evict", a.path("goes"))
    b.stop()
    eventually(lambda: disk_bytes(store) < 3300 * KIB, what="the space")
    assert all(read_uncached(a.path(name)) == files[name] for name in files if "stays" in name)
    assert_sound(a)


def small_ignored_files_leave(make):
    """A file of 3 KB has no disk block of its own, so no hole can return its space."""
    one = make("one")
    one.create()
    write(one.path(".peerfsignore"), b"*\n")
    files = write_mixed(one, ["goes", "stays"], 100, 3000)
    store = one.status()["store"] + "/private"
    eventually(lambda: disk_bytes(store) > 600_000, what="the blocks")
    for name in glob.glob(one.path("goes/*")):
        os.unlink(name)
    eventually(lambda: disk_bytes(store) < 390_000, what="the space")
    assert all(read_uncached(one.path(name)) == files[name] for name in files if "stays" in name)


@pytest.mark.slow(8)
def moving_blocks_stay_usable(make):
    """A program and a peer read blocks while one rewrite after another moves them."""
    a, keeper = pair_without_holes(make)
    keeper.run("keep", keeper.dir, "all")
    groups = [f"goes{k}" for k in range(24 if os.environ.get("PEERFS_FULL") else 5)]
    files = write_mixed(a, [*groups, "stays"], 12, 40 * KIB)
    staying = {name: data for name, data in files.items() if "stays" in name}
    peer = make("gamma")
    peer.run("config", "set", "folder.docs.cache_size", "1B")
    peer.join(a.invite())
    a.run("wait", "--copies", "1", *WAIT)
    eventually(lambda: all(os.path.getsize(peer.path(name)) for name in staying), what="the files")
    keeper.stop()
    done = False

    def keep_reading(device):
        while not done:
            assert all(read_uncached(device.path(name)) == data for name, data in staying.items())

    with concurrent.futures.ThreadPoolExecutor() as pool:
        readers = [pool.submit(keep_reading, device) for device in (a, peer)]
        try:
            for group in groups:
                a.run("evict", "--force", a.path(group))
        finally:
            done = True
        for reader in readers:
            reader.result()
    assert disk_bytes(a.status()["store"]) < 640 * KIB
    assert "reconnecting" not in a.log_text() and "damaged" not in peer.log_text()
    assert_sound(a)
