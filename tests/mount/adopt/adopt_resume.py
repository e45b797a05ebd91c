# SPDX-License-Identifier: MIT
"""adopt_resume - an adoption continues wherever it was interrupted

SEED chooses the points of interruption, and PEERFS_FULL=1 tries more of them.
"""

import fcntl
import glob
import os
import random
import shutil
import signal
import struct
import subprocess

import pytest

from adopting import (HOLDING, aside, assert_tree, begin_adoption, describe, mounted, paths,
                      put, varied_tree)
from devices import FULL, eventually, mount_options, read, skip, write
from disks import Disk
from old_kernel import refuse_unnamed_files
from stepped import Stepped

BOOT_ID = "/proc/sys/kernel/random/boot_id"
SHUTDOWN, NO_FLUSH = 0x8004587D, struct.pack("I", 2)  # an ioctl of ext4
STEPS = 2500  # about as many as a whole adoption of varied_tree() takes


def change_boot_id(scratch):
    """Pretend that there was a reboot, in this mount namespace only."""
    if os.stat(BOOT_ID).st_dev == os.stat("/proc").st_dev:
        write(scratch + "/boot_id", b"")
        subprocess.check_call(["mount", "--bind", scratch + "/boot_id", BOOT_ID])
    write(BOOT_ID, b"%d\n" % random.getrandbits(64))


def interrupt(device, command, how):
    if how == "kill":
        command.kill()
    elif how == "ctrl-c":
        command.send(signal.SIGINT).finish(None)
    elif how == "reboot":
        command.kill()
        device.kill()
        device.unmount()
        change_boot_id(device.home)
    else:
        device.kill()
        command.finish(None)


@pytest.mark.slow(5)
def interrupted_at_random(make):
    """After any series of interruptions, the folder has the tree exactly."""
    for n in range(60 if FULL else 8):
        a = make(f"device{n}")
        varied_tree(a.dir)
        before = describe(a.dir)
        args = ["create", "docs", a.dir, "--adopt"] + ["--move"] * (n % 2)
        for _ in range(4):
            a.run("daemon", "start")
            command = Stepped(a, *args).step(random.randrange(STEPS * (1 + n % 2)))
            interrupt(a, command, random.choice(["kill", "kill", "ctrl-c", "reboot", "daemon"]))
        a.run(*args)
        assert_tree(a.dir, before)
        if n % 2:
            assert not os.path.exists(aside(a))
        else:
            assert_tree(aside(a), before)
        a.stop()


@pytest.mark.slow(2)
def at_each_step(make):
    """status shows an unfinished adoption at each step, and the command that it gives works."""
    steps = {
        "created": lambda a: a.json("status")["folders"],
        "renamed": lambda a: os.path.exists(aside(a)),
        "mounted": lambda a: os.path.exists(aside(a)) and a.status()["mount"],
        "held": lambda a: os.path.exists(f"{aside(a)}/{HOLDING}/file"),
    }
    for name, reached in steps.items():
        a = make(name)
        put(a.dir, {"file": b"data"})
        before = describe(a.dir)
        a.run("daemon", "start")
        command = Stepped(a, "create", "docs", a.dir, "--adopt", "--move")
        command.until(lambda: os.path.exists(a.home + "/data/adoptions/docs/1.json"))
        command.until(lambda: reached(a)).kill()
        fix = ["mount", "docs"] + [a.dir] * (name == "created") + ["--adopt"]
        assert "peerfs " + " ".join(fix) in a.run("status", code=None), name
        a.run(*fix)
        assert_tree(a.dir, before)
        assert not os.path.exists(aside(a)) and "adopt" not in a.run("status", code=None)


@pytest.mark.slow(2)
def users_changes_stay(make):
    """Files that the user has edited, renamed or deleted since are not copied again."""
    for how in "kill", "ctrl-c", "reboot", "daemon":
        a = make(how)
        put(a.dir, dict.fromkeys(["a/gone/file", "a/old/file", "b deleted", "c edited", "d saved",
                                  "e renamed", "f just now", "g later"], b"original"))
        os.link(a.path("c edited"), a.path("h link"))
        a.run("daemon", "start")
        command = Stepped(a, "create", "docs", a.dir, "--adopt")
        command.until(lambda: os.path.exists(aside(a) + "/h link") and mount_options(a.dir)
                      and a.status()["mount"])
        interrupt(a, command.until(lambda: "f just now" in os.listdir(a.dir)), how)
        a.run("daemon", "start")
        eventually(lambda: not a.status()["files_unsealed"], what="sealing")
        for name in "a/gone/file", "b deleted", "f just now":
            os.unlink(a.path(name))
        os.rmdir(a.path("a/gone"))
        os.rename(a.path("a/old"), a.path("a/new"))
        put(a.dir, {"c edited": b"edited", "new": b"saved"})
        os.rename(a.path("new"), a.path("d saved"))
        os.rename(a.path("e renamed"), a.path("e moved"))
        a.run("mount", "docs", "--adopt")
        assert sorted(describe(a.path("a"))) == [".", "new", "new/file"], how
        found = {name: read(a.path(name)) for name in os.listdir(a.dir) if name != "a"}
        assert found == {"c edited": b"edited", "d saved": b"saved", "e moved": b"original",
                         "g later": b"original", "h link": b"edited"}, (how, found)


@pytest.mark.parametrize("how", ["reboot", "same boot"])
def the_folder_lost_its_end(make, how):
    """Files that the log has and the folder has lost are copied again."""
    a = make("alpha")
    put(a.dir, {"dir/one": b"1", "dir/two": b"2", "last": b"3"})
    before = describe(a.dir)
    a.run("daemon", "start")
    command = Stepped(a, "create", "docs", a.dir, "--adopt")
    command.until(lambda: os.path.exists(aside(a)))
    store = a.status()["store"]
    subprocess.check_call(["cp", "-a", store, store + "-synced"])
    command.until(lambda: a.status()["mount"]).until(lambda: "last" in os.listdir(a.dir))
    command.kill()
    a.kill()
    a.unmount()
    if how == "reboot":
        change_boot_id(a.home)
    os.rename(store, a.home + "/lost")
    os.rename(store + "-synced", store)
    a.run("mount", "docs", "--adopt")
    assert_tree(a.dir, before)


@pytest.mark.slow(2)
@pytest.mark.data_loss
def a_restart_after_failed_writes(make):
    """The mount survives, and the kernel remembers the names that the folder has lost."""
    a = make("alpha")
    disk = Disk(a.home + "-disk", size=2 << 30, kind="xfs")
    a.run("config", "set", "folder.docs.store", disk.dir + "/store")
    put(a.dir, {"1": b"1"} | {f"sub/{number:02}": random.randbytes(900) for number in range(100)})
    before = describe(a.dir)
    command = begin_adoption(a)
    disk.fail_writes(larger_than=64 << 10)
    command.until(lambda: command.ended or os.path.exists(a.path("sub/99"))).kill()
    for path in paths(a.dir):
        os.stat(path)
    disk.drop_cache()
    disk.accept_writes()
    a.run("daemon", "restart", code=None)
    a.run("mount", "docs", "--adopt")
    assert_tree(a.dir, before)


@pytest.mark.slow(2)
@pytest.mark.data_loss
def an_unreadable_copy_is_made_again(make):
    """A sparse file goes through the data log, and is still open when it has got its name."""
    a = make("alpha")
    disk = Disk(a.home + "-disk")
    a.run("config", "set", "folder.docs.store", disk.dir + "/store")
    put(a.dir, {"image": random.randbytes(100_000)})
    os.truncate(a.path("image"), 1 << 20)
    before = describe(a.dir)
    command = begin_adoption(a).until(lambda: "image" in os.listdir(a.dir))
    (segment,) = glob.glob(disk.dir + "/store/data/0*")
    disk.break_sector(segment, 40_000)
    disk.drop_cache()
    command.kill()
    a.run("mount", "docs", "--adopt")
    assert_tree(a.dir, before)


@pytest.mark.slow(5)
def power_cuts(make):
    """The disk with the originals, the store and the log loses all that was not synced."""
    if not shutil.which("mkfs.ext4") or not os.path.exists("/dev/loop-control"):
        skip("no mkfs.ext4 or no loop devices")
    for n in range(30 if FULL else 3):
        a = make(f"device{n}")
        image, a.dir = a.home + ".img", a.home + "/docs"
        subprocess.check_call(["mkfs.ext4", "-q", "-d", a.home, image, "256M"],
                              stdout=subprocess.DEVNULL)
        args = ["create", "docs", a.dir, "--adopt", "--move"]
        with mounted(a.home, "-o", "loop", image):
            varied_tree(a.dir)
            before = describe(a.dir)
            subprocess.check_call(["sync", "-f", a.home])
            a.run("daemon", "start")
            pid = a.pid()
            command = Stepped(a, *args).step(random.randrange(STEPS, 2 * STEPS))
            with open(a.home + "/other program", "wb") as f:
                os.fsync(f.fileno())  # this makes the removals so far durable
                fcntl.ioctl(f, SHUTDOWN, NO_FLUSH)
            command.kill()
            os.kill(pid, signal.SIGKILL)
            eventually(lambda: a.ended(pid), what="the daemon's end")
        change_boot_id(os.path.dirname(a.home))
        shutil.copy(image, image + ".after")
        with mounted(a.home, "-o", "loop", image + ".after"):
            a.run(*args)
            assert_tree(a.dir, before)
            assert not os.path.exists(aside(a))
            a.stop()
        os.unlink(image + ".after")


def without_unnamed_files(make):
    """On an older kernel, a file that was left incomplete is copied again."""
    a = make("alpha")
    varied_tree(a.dir)
    before = describe(a.dir)
    a.run("daemon", "start")
    args = ["create", "docs", a.dir, "--adopt", "--move"]
    command = Stepped(a, *args, before_exec=refuse_unnamed_files)
    command.until(lambda: os.path.exists(aside(a))).until(lambda: a.status()["mount"])
    command.until(lambda: os.path.exists(a.path("a/large")) and os.stat(a.path("a/large")).st_size)
    command.kill()
    assert os.stat(a.path("a/large")).st_mode & 0o777 == 0
    Stepped(a, *args, before_exec=refuse_unnamed_files).finish()
    assert_tree(a.dir, before)


def join_again(make):
    """The same join continues although its invitation is used up, but not twice at once."""
    a, b = make("alpha"), make("beta")
    a.create()
    put(b.dir, {"one": b"1", "two": b"2"})
    b.run("daemon", "start")
    args = ["join", a.invite(), b.dir, "--adopt"]
    command = Stepped(b, *args).until(lambda: os.path.exists(aside(b)))
    command.until(lambda: b.status()["mount"]).until(lambda: os.listdir(b.dir))
    b.run(*args, code=1)
    assert "another command" in b.error
    assert "peerfs mount docs --adopt" in command.send(signal.SIGINT).finish(3)
    b.run(*args)
    eventually(lambda: sorted(os.listdir(a.dir)) == ["one", "two"], what="both files")


@pytest.mark.slow(10)
def disk_fills_up(make):
    """If another program fills the disk, the adoption stops and can be continued."""
    a = make("alpha")
    disk = a.home + "-disk"
    with mounted(disk, "-t", "tmpfs", "-o", "size=64m", "tmpfs"):
        a.run("config", "set", "folder.docs.store", disk + "/store")
        put(a.dir, {f"{n}": random.randbytes(1 << 20) for n in range(8)})
        before = describe(a.dir)
        a.run("daemon", "start")
        command = Stepped(a, "create", "docs", a.dir, "--adopt", "--move")
        command.until(lambda: os.path.exists(aside(a)))
        packs = disk + "/store/packs"
        command.until(lambda: sum(pack.stat().st_size for pack in os.scandir(packs)) > 2 << 20)
        free = os.statvfs(disk)
        write(disk + "/filler", bytes(free.f_bavail * free.f_frsize))
        assert "the disk is full" in command.finish(3)
        os.unlink(disk + "/filler")
        a.run("mount", "docs", "--adopt")
        assert_tree(a.dir, before)
        assert not os.path.exists(aside(a))


@pytest.mark.slow(4)
def a_later_run_names_the_file_that_does_not_fit(make):
    a = make("alpha")
    disk = a.home + "-disk"
    with mounted(disk, "-t", "tmpfs", "-o", "size=64m", "tmpfs"):
        a.run("config", "set", "folder.docs.store", disk + "/store")
        put(a.dir, {"small": b"small"})
        a.run("create", "docs", a.dir, "--adopt")
        write(aside(a) + "/film", random.randbytes(36 << 20))
        a.run("mount", "docs", "--adopt", code=3)
        assert "not enough free space for film (36" in a.error and "twice its size" in a.error
        assert f"The disk of {disk}/store has " in a.error
        os.truncate(aside(a) + "/film", 3 << 20)
        free = os.statvfs(disk)
        write(disk + "/filler", bytes(free.f_bavail * free.f_frsize - (8 << 20)))
        a.run("mount", "docs", "--adopt", code=3)
        assert "film (3.0 MiB) takes twice its size" in a.error and "must stay free" in a.error
        os.unlink(aside(a) + "/film")
        a.run(*a.error.split("run: peerfs ")[1].split())
