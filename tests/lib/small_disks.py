# SPDX-License-Identifier: MIT
"""Small file systems for a device's home or stores, and other programs that fill them."""

import contextlib
import errno
import os
import shutil
import subprocess
import sys

import pytest

from devices import write
from harness import Image

MIB = 1 << 20
FREE = 40 * MIB  # on each disk, at first
IMAGE_SIZES = {"ext4": 64 * MIB, "xfs": 300 * MIB, "btrfs": 160 * MIB}  # mkfs has minimums
on_each_disk = pytest.mark.parametrize(
    "kind", ["tmpfs", *(pytest.param(kind, marks=pytest.mark.full) for kind in IMAGE_SIZES)])
# Append to a file until the disk is full, and say so.  With a second argument, never stop.
FILLER = """
import os, select, sys
fd = os.open(sys.argv[1], os.O_WRONLY | os.O_CREAT | os.O_APPEND)
def fill():
    for size in 1 << 20, 4096:
        try:
            while True:
                os.write(fd, bytes(size))
        except OSError:
            pass
for _ in range(3):
    fill()
    os.system("sync -f " + sys.argv[1])
print(flush=True)
while sys.argv[2:] and not select.select([0], [], [], 0.005)[0]:
    fill()
"""


class SmallDisk:
    """A small file system that holds the home of a device."""

    def __init__(self, device, kind):
        self.device, self.dir, self.filler = device, device.home, None
        top = os.path.dirname(self.dir)
        small = os.path.join(top, kind)
        if kind == "tmpfs":
            os.mkdir(small)
            subprocess.check_call(["mount", "-t", "tmpfs", "-o", f"size={FREE}", "tmpfs", small])
        else:
            Image.need(kind)
            Image(top, kind, IMAGE_SIZES[kind])
        shutil.copytree(self.dir, small, dirs_exist_ok=True)
        subprocess.check_call(["mount", "--bind", small, self.dir])
        subprocess.check_call(["umount", small])
        with open(os.path.join(self.dir, "padding"), "wb") as padding:
            if self.free() > FREE:
                os.posix_fallocate(padding.fileno(), 0, self.free() - FREE)

    def free(self):
        disk = os.statvfs(self.dir)
        return disk.f_bavail * disk.f_frsize

    def used(self, part):
        """Return the bytes that a directory of the store takes."""
        top = os.path.join(self.dir, "data", "folders", "docs", part)
        return sum(entry.stat().st_blocks * 512 for entry in os.scandir(top))

    def fill(self, greedy=False):
        """Let another program fill the disk.  A greedy one also takes all that is freed later."""
        self.stop_filling()
        self.filler = subprocess.Popen(
            [sys.executable, "-c", FILLER, os.path.join(self.dir, "filler"), *["greedy"] * greedy],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        assert self.filler.stdout.readline()

    def stop_filling(self):
        if self.filler:
            self.filler.communicate()
            self.filler = None

    def give_back(self, size):
        filler = os.path.join(self.dir, "filler")
        os.truncate(filler, os.path.getsize(filler) - size)
        subprocess.check_call(["sync", "-f", filler])

    def make_room(self):
        self.stop_filling()
        os.unlink(os.path.join(self.dir, "filler"))


@contextlib.contextmanager
def small_disk(device, kind):
    disk = SmallDisk(device, kind)
    try:
        yield disk
    finally:
        disk.stop_filling()
        device.close()
        if device.log_text():
            print(device.log_text())
        assert not device.crash_report()
        subprocess.call(["umount", "-l", disk.dir])


def btrfs(*words):
    return subprocess.check_output(["btrfs", *words], text=True)


@contextlib.contextmanager
def home_with_quota(device, is_hidden=False):
    """Put the device's home on btrfs.  Yield a function that sets its quota: by default, to the
    bytes in use.  A hidden quota is that of a parent qgroup, which peerfs cannot read."""
    Image.need("btrfs")
    image = Image(os.path.dirname(device.home), "btrfs")
    home = image.dir + "/home"
    btrfs("quota", "enable", image.dir)
    btrfs("qgroup", "create", "1/0", image.dir)
    btrfs("subvolume", "create", "-i", "1/0", home)
    shutil.copytree(device.home, home, dirs_exist_ok=True)
    subprocess.check_call(["mount", "--bind", home, device.home])

    def limit(size=None):
        row = btrfs("qgroup", "show", "--sync", "--raw", "-f", home).splitlines()[-1]
        btrfs("qgroup", "limit", size or row.split()[1], *["1/0"] * is_hidden, home)

    try:
        yield limit
    finally:
        device.close()
        print(device.log_text())  # the usual report comes too late for it
        subprocess.call(["umount", "-l", device.home, image.dir])


def is_refused(action, *args):
    try:
        action(*args)
    except OSError as error:
        assert error.errno == errno.ENOSPC, error
        return True
    return False


@contextlib.contextmanager
def small_store(device, size):
    """Put the device's stores on a tmpfs, and yield its path."""
    stores = os.path.join(device.home, "data", "folders")
    os.makedirs(stores, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", f"size={size},mode=700", "tmpfs", stores])
    try:
        yield stores
    finally:
        device.unmount()
        device.stop()
        subprocess.call(["umount", "-l", stores])


def free_bytes(path):
    space = os.statvfs(path)
    return space.f_bavail * space.f_frsize


def fill(path, leave):
    """Take the free space of a disk as another program would, and return the file."""
    filler = os.path.join(path, "filler")
    write(filler, bytes(free_bytes(path) - leave))
    return filler
