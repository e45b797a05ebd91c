# SPDX-License-Identifier: MIT
"""power - what fsync(2) acknowledged survives a loss of power, on real file systems

The writer of crashes.py works in a mount whose store lies on an image of btrfs, XFS or ext4.  At a
random moment that is shut down without its log, so all that was not written out is gone.  The
folder must open again and be as it was at some moment since the last fsync.  CUTS sets their
number, and SEED repeats a run.
"""

import fcntl
import os
import struct
import subprocess
import uuid

import pytest

import crashes
import disks
import harness
from devices import FULL, PATIENCE
from syscalls import NO_LOG_FLUSH, SHUTDOWN

CUTS = int(os.environ.get("CUTS", 60 if FULL else 8))


class Machine(harness.Node):
    """A node with a disk of its own, and a number that tells one start of the machine from another."""

    def __init__(self, top, kind):
        super().__init__(top, kind)
        self.disk = harness.Image(self.top, kind)
        self.store = os.path.join(self.disk.dir, "store")
        self.boot_id = os.path.join(self.top, "boot_id")
        self.boot()
        subprocess.check_call(["mount", "--bind", self.boot_id, "/proc/sys/kernel/random/boot_id"])

    def boot(self):
        with open(self.boot_id, "w", encoding="ascii") as f:
            print(uuid.uuid4(), file=f)

    def lose_power(self):
        fd = os.open(self.disk.dir, os.O_RDONLY)
        fcntl.ioctl(fd, SHUTDOWN, struct.pack("I", NO_LOG_FLUSH))
        os.close(fd)
        self.kill()
        self.disk.unmount()
        self.disk.mount()
        self.boot()

    def close(self):
        super().close()
        subprocess.call(["umount", "-l", "/proc/sys/kernel/random/boot_id", self.disk.dir])


def since_last_sync(tree, text):
    """Yield each state of the tree since the last fsync that returned before the power cut.

    A real power failure also stops the programs, but the shutdown ioctl does not.  On ext4, an
    fdatasync(2) that overlaps the ioctl can return 0 although its data is lost, so an fsync that
    returns after the cut has begun counts as one that was still under way.
    """
    acknowledged = text.rfind("!", 0, text.index(crashes.ENDING))
    durable = text.rfind("? sync", 0, max(acknowledged, 0))
    tree, _ = crashes.follow(tree, text[:max(durable, 0)])
    yield tree
    pending = None
    for line in text[max(durable, 0):].splitlines():
        if line.startswith("? "):
            pending = line[2:]
            yield from crashes.half_done(tree, pending)
        elif line.startswith("!"):
            tree = crashes.model(tree, pending)


def only_fsync_before_the_cut_counts():
    append, sync, done = "? append f0 f0 1 100\n! \n", "? sync f0 f0 2 1\n", "! \n"
    written = {"f0": crashes.block(1, 100)}
    before = list(since_last_sync({}, append + sync + done + crashes.ENDING))
    assert before and all(state == written for state in before)
    during = list(since_last_sync({}, append + sync + crashes.ENDING + done))
    assert {} in during and written in during


@pytest.mark.time_limit(PATIENCE + 30 * CUTS)
@pytest.mark.parametrize("kind", disks.FILE_SYSTEMS)
def power_cuts(make, kind):
    harness.Image.need(kind)
    machine, seed = make(kind, Machine), crashes.SEED
    print("seed", seed)
    tree, step, losses = {}, 0, 0
    machine.start()
    for k in range(CUTS):
        text = crashes.work_until(machine, machine.lose_power, seed + k, step)
        step += text.count("?")
        machine.start()
        got, (last, pending) = crashes.observed(machine.dir), crashes.follow(tree, text)
        assert got in since_last_sync(tree, text), (seed + k, crashes.differences(last, got))
        losses += got not in (crashes.half_done(last, pending) if pending else [last])
        tree = got
    assert machine.stop() == 0
    print(f"ok: {CUTS} cuts, {step} operations; {losses} took what was not synced, none what was")
