# SPDX-License-Identifier: MIT
"""After a power cut, a start, fsck, a repair, a rebuild and an export all show the same files.

Just before the cut, the journal reaches the disk without the bytes that it describes, as the
kernel may arrange at any time.  CUTS sets the number of random cuts, and SEED repeats a run.
"""

import contextlib
import fcntl
import glob
import os
import shutil
import struct
import subprocess
import tempfile

import pytest

import crashes
import disks
import sandbox
from devices import FULL, PATIENCE, Device, eventually, freeze, read, skip, write
from harness import Image
from shims import imitate, slow_save
from syscalls import NO_LOG_FLUSH, SHUTDOWN

CUTS = int(os.environ.get("CUTS", 10 if FULL else 1))
OLD, PAGE = os.urandom(400_000), os.urandom(8192)  # an ignored file of this size is a plain file
SEGMENT_BYTES = 64 << 20  # of the data log
pytestmark = pytest.mark.slow(3)


class Computer(Device):
    """A device with a folder, whose home is on a disk of its own."""

    def __init__(self, top, name, file_system="btrfs"):
        if sandbox.in_user_namespace():
            skip("needs root to mount an image")
        Image.need(file_system)
        self.top, self.disk = top, Image(top, file_system)
        super().__init__(self.disk.dir, name)
        self.dir = os.path.join(top, "mnt-" + name)
        self.create()
        self.store, self.daemon = self.status()["store"], self.pid()

    def start(self):
        super().start()
        self.daemon = self.pid()

    def lose_power(self):
        freeze(self.daemon)
        for journal in glob.glob(self.store + "/**/journal", recursive=True):
            with open(journal, "rb") as file:
                os.fdatasync(file.fileno())
        root = os.open(self.disk.dir, os.O_RDONLY)
        fcntl.ioctl(root, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        os.close(root)
        self.kill(self.daemon)

    def boot(self):
        self.unmount()
        disks.unmount(self.disk.dir)
        self.disk.mount()
        disks.reboot()

    def cut_during(self, *writes):
        """Cut the power after writes to flushed files, which are still open."""
        with contextlib.suppress(OSError), contextlib.ExitStack() as files:
            for name, offset in writes:
                file = files.enter_context(open(self.path(name), "r+b", buffering=0))
                os.pwrite(file.fileno(), PAGE, offset)
            self.lose_power()
        self.boot()

    def lose_index(self):
        for index in glob.glob(self.store + "/**/index", recursive=True):
            shutil.rmtree(index)

    def exported(self, by=None):
        files = {}
        for store in filter(os.path.exists, [self.store, self.store + "/private"]):
            target = tempfile.mkdtemp(dir=self.top)
            (by or self).run("export", store, target)
            files.update(crashes.observed(target))
        return files

    def started(self):
        self.start()
        files = crashes.observed(self.dir)
        self.stop()
        return files

    def opened_in_every_way(self):
        """Return the files, which must be the same whichever command opens the store first."""
        copy = tempfile.mkdtemp(dir=self.top)
        subprocess.check_call(["cp", "-a", self.store + "/.", copy])
        self.run("fsck", "docs")
        exported = self.exported()
        for option in "--repair", "--rebuild", None:
            if option:
                self.run("fsck", "docs", option)
            started = self.started()
            assert started == exported, (option, crashes.differences(exported, started))
            if option:  # The directory stays, or the store would count as a copy.
                subprocess.check_call(["find", self.store, "-mindepth", "1", "-delete"])
                subprocess.check_call(["cp", "-a", copy + "/.", self.store])
        return exported


def save(path, data):
    with open(path, "wb", buffering=0) as file:
        file.write(data)
        os.fsync(file.fileno())


def with_flushed_files(c, *names):
    """Save files, and restart the daemon, so that the index knows them."""
    write(c.path(".peerfsignore"), b"*.o\n")
    for name in names:
        save(c.path(name), OLD)
    c.stop()
    c.start()


def overwritten(offset):
    return OLD[:offset] + PAGE + OLD[offset + len(PAGE):]


@pytest.mark.parametrize("index", ["kept", "lost"])
def flushed_files_stay_readable(make, index):
    c = make("laptop", Computer)
    with_flushed_files(c, "accounts", "large.o")
    assert glob.glob(c.store + "/private/plain/*-*")
    c.cut_during(("accounts", 8192), ("large.o", len(OLD)))
    if index == "lost":
        c.lose_index()
    files = c.opened_in_every_way()
    assert files["accounts"] in (OLD, overwritten(8192))
    assert files["large.o"] in (OLD, OLD + PAGE)


def a_hole_in_the_tail_is_no_damage(make):
    """The disk has kept later frames, but not the first one after the last flush."""
    c = make("laptop", Computer)
    with_flushed_files(c, "accounts")
    c.stop()
    durable = os.path.getsize(c.store + "/journal")
    index = shutil.copytree(c.store + "/index", c.top + "/index")
    c.start()
    for k in range(5):
        write(c.path(f"later{k}"), b"not flushed")
    c.lose_power()
    c.boot()
    c.lose_index()  # A slow machine may have committed it again.
    shutil.copytree(index, c.store + "/index")
    with open(c.store + "/journal", "r+b") as journal:
        os.pwrite(journal.fileno(), bytes(20), durable)
    assert c.opened_in_every_way() == {".peerfsignore": b"*.o\n", "accounts": OLD}


@pytest.mark.parametrize("index", ["kept", "lost"])
def a_member_exports_the_same_files(make, index):
    c, other = make("laptop", Computer), make("desktop")
    other.join(c.invite())
    other.stop()
    with_flushed_files(c, "accounts")
    c.cut_during(("accounts", 8192))
    if index == "lost":
        c.lose_index()
    assert c.exported(by=other) == c.started()


def with_flushed_draft(c):
    """Cut the power after a draft has been flushed, and a file has been saved after it."""
    with_flushed_files(c, "accounts")
    with contextlib.suppress(OSError), open(c.path("accounts"), "r+b", buffering=0) as draft:
        draft.write(PAGE)
        save(c.path("later"), b"flushed")
        os.mkdir(c.path("directory"))
        os.fsync(draft.fileno())
        c.lose_power()
    c.boot()
    c.lose_index()


def an_old_loss_is_damage_even_without_an_index(make):
    """The draft has lost its bytes long before the journal's last change, so nothing is cut."""
    c = make("laptop", Computer)
    with_flushed_draft(c)
    for segment in glob.glob(c.store + "/data/*"):
        write(segment, read(segment).replace(PAGE, bytes(len(PAGE))))
    changed = os.stat(c.store + "/journal").st_mtime + 3600
    os.utime(c.store + "/journal", (changed, changed))
    c.start()
    assert read(c.path("later")) == b"flushed"


@pytest.mark.slow(35)
def a_lost_data_log_is_damage_even_without_an_index(make):
    c = make("laptop", Computer)
    with_flushed_draft(c)
    shutil.rmtree(c.store + "/data")
    c.run("export", c.store, c.top + "/exported", code=3)
    assert os.path.isdir(c.top + "/exported/directory")
    c.run("fsck", "docs", "--repair", code=None)
    assert "cut off" not in c.error
    c.start()
    assert os.path.isdir(c.path("directory"))


def a_trimmed_write_is_no_loss_without_an_index(make):
    """An old draft keeps the first segment of the data log, and the second one is emptied."""
    c = make("laptop", Computer)
    imitate(c, hold_read=c.top + "/hold").stop()
    c.start()
    with slow_save(c, "slow") as contents:
        with open(c.path("sealed"), "wb", buffering=0) as file:
            for _ in range(SEGMENT_BYTES // len(OLD) + 1):
                os.pwrite(file.fileno(), OLD, 0)
        eventually(lambda: c.status()["files_unsealed"] == 1, what="the version")
        save(c.path("empty"), b"")
        c.kill()
    c.lose_index()
    _, second = sorted(filter(os.path.getsize, glob.glob(c.store + "/data/*")))
    os.truncate(second, 0)
    assert c.started() == {"slow": contents, "sealed": OLD, "empty": b""}


@pytest.mark.time_limit(PATIENCE + 60 * CUTS)
@pytest.mark.parametrize("file_system", disks.FILE_SYSTEMS)
def random_cuts(make, file_system):
    c, step = make("laptop", Computer, file_system=file_system), 0
    print("seed", crashes.SEED)
    write(c.path(".peerfsignore"), b"f[4-7]\ntemporary\n" if crashes.SEED % 2 else b"")
    for k in range(CUTS):
        step += crashes.work_until(c, c.lose_power, crashes.SEED + k, step).count("?")
        c.boot()
        c.opened_in_every_way()
        c.start()
