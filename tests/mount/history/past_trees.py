# SPDX-License-Identifier: MIT
"""The read-only trees below .peerfs/at, and a user's own entry named .peerfs."""

import errno
import mmap
import os
import random
import shutil
import stat
import subprocess
import time

import pytest

from devices import (FULL, KERNEL, eventually, helper, pair, read, remount_directly, same, tree,
                     write)
from manager import Unit
from moments import mark, past
from syscalls import error_of

pytestmark = pytest.mark.devices
MIB = 1 << 20


def mtimes(top):
    return {name: os.lstat(os.path.join(top, name)).st_mtime_ns for name in tree(top)}


def drop_caches(device):
    """Make the kernel forget the unused inodes of this mount, and of no other."""
    remount_directly(device.dir, "nosuid,nodev")


@helper
def alone(make, kind=None):
    a = make("alpha", kind) if kind else make("alpha")
    a.create()
    return a


def fill(device):
    os.makedirs(device.path("project/src/deep"))
    os.mkdir(device.path("trash"), 0o750)
    write(device.path("project/src/deep/large"), os.urandom(3 * MIB))
    write(device.path("project/run"), b"#!/bin/sh\necho old\n")
    os.chmod(device.path("project/run"), 0o755)
    os.setxattr(device.path("project/run"), "user.note", b"kept")
    os.link(device.path("project/run"), device.path("link"))
    write(os.fsencode(device.path("trash")) + b"/\xff\n", b"odd")
    write(device.path("empty"), b"")
    os.symlink("project/run", device.path("symlink"))
    with open(device.path("sparse"), "wb") as f:
        f.seek(8 * MIB)
        f.write(b"end")


def ordinary_programs_read_the_past(make):
    a, b = pair(make)
    fill(a)
    when, copy = mark(a), os.path.join(a.home, "copy")
    shutil.copytree(a.dir, copy, symlinks=True)
    write(a.path("project/src/deep/large"), b"small now")
    write(a.path("project/run"), b"new")
    os.rename(a.path("project"), a.path("renamed"))
    shutil.rmtree(a.path("trash"))
    os.unlink(a.path("symlink"))
    write(a.path("symlink"), b"a file now")
    same(a, b)
    top = past(b, when)
    assert ".peerfs" not in os.listdir(b.dir) and os.listdir(b.path(".peerfs")) == ["at"]
    with open(past(b, when, "project/src/deep/large"), "rb") as f:
        with mmap.mmap(f.fileno(), 0, prot=mmap.PROT_READ) as mapped:
            assert mapped[:] == read(copy + "/project/src/deep/large")
    subprocess.check_call(["diff", "-r", "--no-dereference", copy, top])
    assert subprocess.check_output([past(b, when, "symlink")]) == b"old\n"
    commands = ['cp -a "$0/." "$1"', 'tar -C "$0" -cf - . --format=posix | tar -C "$1" -xpf -']
    if shutil.which("rsync"):
        # By default, rsync does not set a time that is already in the right second.
        commands.append('rsync -a --modify-window=-1 "$0/" "$1"')
    for number, command in enumerate(commands):
        out = os.path.join(b.home, f"out{number}")
        os.mkdir(out)
        subprocess.check_call(["sh", "-ec", command, top, out])
        assert tree(out) == tree(copy) and mtimes(out) == mtimes(top), command
    assert all(abs(ns - mtimes(copy)[name]) < 1e9 for name, ns in mtimes(top).items())
    assert os.getxattr(b.home + "/out0/project/run", "user.note") == b"kept"
    assert os.stat(b.home + "/out0/sparse").st_blocks * 512 < MIB
    subprocess.check_call(["cp", past(b, when, "project/run"), b.path("back")])
    assert read(b.path("back")) == read(copy + "/project/run")

    def inodes(path):
        return subprocess.check_output(["find", path, "-printf", "%i\\n"]).split()

    numbers = inodes(top)
    assert len(numbers) == len(tree(copy)) + 1
    everything = numbers + inodes(past(b, mark(a, b))) + list(set(inodes(b.dir)))
    assert len(set(everything)) == len(everything)
    assert all(e.inode() == e.stat(follow_symlinks=False).st_ino for e in os.scandir(top))
    b.stop()
    b.start()
    assert inodes(top) == numbers


def every_modification_is_refused(make):
    a = alone(make)
    os.mkdir(a.path("d"))
    write(a.path("f"), b"x")
    when = mark(a)
    f, d, new = (past(a, when, name) for name in ("f", "d", "new"))
    for call in [(os.open, f, os.O_WRONLY), (os.open, f, os.O_RDWR),
                 (os.open, f, os.O_RDONLY | os.O_TRUNC), (os.open, new, os.O_CREAT),
                 (os.open, d, os.O_TMPFILE | os.O_RDWR), (os.truncate, f, 0), (os.chmod, f, 0o600),
                 (os.chown, f, 0, 0), (os.utime, f), (os.setxattr, f, "user.a", b"b"),
                 (os.setxattr, f, "user.peerfs.pin", b"keep"), (os.removexattr, f, "user.a"),
                 (os.unlink, f), (os.rmdir, d), (os.mkdir, new), (os.mkfifo, new),
                 (os.symlink, "f", new), (os.link, f, a.path("g")), (os.link, a.path("f"), new),
                 (os.rename, f, a.path("g")), (os.rename, a.path("f"), new),
                 (os.rmdir, past(a, when)), (os.mkdir, past(a, "word")),
                 (os.rmdir, a.path(".peerfs/at")), (os.open, a.path(".peerfs/x"), os.O_CREAT),
                 (os.rmdir, a.path(".peerfs")), (os.rename, a.path(".peerfs"), a.path("g"))]:
        assert error_of(*call) == errno.EROFS, call
    assert tree(past(a, when)) == tree(a.dir) and sorted(os.listdir(a.dir)) == ["d", "f"]


def every_spelling_of_a_time(make):
    """Local times are in the zone of the daemon, which reads it from inside its sandbox."""
    a = make("alpha")
    a.environ["TZ"] = "Asia/Kolkata" if os.path.exists("/usr/share/zoneinfo/Asia") else "IST-5:30"
    a.create()
    write(a.path("f"), b"one")
    when = mark(a)
    write(a.path("f"), b"two")
    mark(a)
    seconds, ms = when[1:].split(".")
    utc, local = time.gmtime(int(seconds)), time.gmtime(int(seconds) + 19800)
    for name in (time.strftime(f"%Y-%m-%dT%H:%M:%S.{ms}Z", utc),
                 time.strftime(f"%Y-%m-%d %H:%M:%S.{ms}", local),
                 time.strftime(f"%H:%M:%S.{ms}", local),
                 time.strftime(f"%Y-%m-%d %H:%M:%S.{ms} +05:30", local)):
        assert read(past(a, name, "f")) == b"one", name
        assert os.getxattr(past(a, name), "user.peerfs.time").decode() == when
    for name in ("now", "today", "0s", "2100-01-01"):
        assert read(past(a, name, "f")) == b"two", name
    for name in ("2 hours ago", "1h30m", "2d"):
        assert os.listdir(past(a, name)) == [], name
    assert os.path.isdir(past(a, "yesterday 2pm"))
    assert error_of(os.stat, past(a, "some day")) == errno.ENOENT
    assert error_of(os.stat, past(a, "31 days ago")) == errno.ENODATA
    assert "some day: expected a time" in a.log_text() and "keep_versions" in a.log_text()


def a_relative_time_is_fresh_for_each_process_and_fixed_within_it(make):
    a = alone(make)
    write(a.path("f"), b"0")
    mark(a)
    held = os.open(past(a, "now"), os.O_RDONLY)
    for contents in (b"1", b"22"):
        write(a.path("f"), contents)
        mark(a)
        assert subprocess.check_output(["cat", past(a, "now", "f")]) == contents
        assert read(past(a, "now", "f")) == b"0" and os.stat("f", dir_fd=held).st_size == 1
    os.close(held)


def the_tree_of_now_has_the_change_before_its_lookup_and_not_the_one_after(make):
    """Many of the rounds take less than a millisecond.  Each future year is a new name for now."""
    a = alone(make)
    for year in range(2100, 2200):
        os.mkdir(a.path(f"before {year}"))
        top = os.open(past(a, f"{year}-01-01"), os.O_RDONLY)
        os.mkdir(a.path(f"after {year}"))
        names = os.listdir(top)
        os.close(top)
        assert [name for name in names if name.endswith(str(year))] == [f"before {year}"]


def erased_history_is_refused_and_open_files_go_on(make):
    a = alone(make)
    data = os.urandom(2 * MIB)
    write(a.path("f"), data)
    when = mark(a)
    os.unlink(a.path("f"))
    mark(a)
    top = os.open(past(a, when), os.O_RDONLY)
    with open(past(a, when, "f"), "rb") as f:
        a.run("gc", "docs", "--older-than", "0")
        write(a.path("other"), os.urandom(2 * MIB))
        assert f.read() == data
    assert error_of(os.listdir, top) == errno.ENODATA
    os.close(top)
    assert os.listdir(past(a, mark(a))) == ["other"]
    a.stop()
    a.start()
    assert error_of(os.stat, past(a, when)) == errno.ENODATA
    assert "may be missing" in a.run("changes") + a.error


def a_longer_retention_brings_nothing_back(make):
    a = make("alpha")
    a.run("config", "set", "folder.docs.keep_versions", "1d")
    a.create()
    eventually(lambda: error_of(os.stat, past(a, "2d")) == errno.ENODATA, what="the setting")
    a.stop()
    a.run("config", "set", "folder.docs.keep_versions", "30d")
    a.start()
    assert error_of(os.stat, past(a, "2d")) == errno.ENODATA
    assert os.listdir(past(a, "23h")) == []


def contents_are_fetched_on_demand(make):
    a, b = pair(make)
    data = os.urandom(MIB)
    write(a.path("f"), data)
    when = mark(a)
    write(a.path("f"), b"new")
    eventually(lambda: os.path.getsize(b.path("f")) == 3, what="the new version")
    a.stop()
    b.stop_awaiting()
    assert os.path.getsize(past(b, when, "f")) == MIB
    assert error_of(read, past(b, when, "f")) == errno.EHOSTUNREACH
    a.start()
    eventually(lambda: read(past(b, when, "f")) == data, what="the old contents")


def forgotten_inodes_are_freed(make):
    a = alone(make)
    for number in range(300):
        os.symlink("x", a.path(f"{number:0100}"))
    when = mark(a)
    assert os.listdir(past(a, when)) == os.listdir(a.dir)
    assert a.status()["nodes"] < 10  # a listing creates none
    tree(past(a, when))
    assert a.status()["nodes"] > 300
    drop_caches(a)
    eventually(lambda: a.status()["nodes"] < 10, what="the kernel's FORGET")


def check_replaced_daemon(a, replace):
    data = os.urandom(2 * MIB)
    os.mkdir(a.path("d"))
    write(a.path("d/f"), data)
    when = mark(a)
    os.unlink(a.path("d/f"))
    directory = os.open(past(a, when, "d"), os.O_RDONLY)
    file = os.open(past(a, when, "d/f"), os.O_RDONLY)
    replace()
    a.poke()
    write(a.path("live"), b"live")
    with open(a.path("live"), "rb"), open(past(a, when, "d/f"), "rb") as again:
        assert error_of(os.pread, file, 10, MIB) == errno.ESTALE
        assert error_of(os.listdir, directory) == errno.ESTALE
        os.close(file)
        os.close(directory)
        assert again.read() == data
    erased = a.json("gc", "docs", "--older-than", "0")["folders"][0]["erased"]
    assert erased >= 2 * MIB, "the version has stayed open"


def handles_are_stale_after_a_restart(make):
    a = alone(make)
    check_replaced_daemon(a, lambda: a.run("daemon", "restart"))


@pytest.mark.skipif(KERNEL < [6, 16], reason="needs Linux 6.16")
def handles_are_stale_after_a_crash(make):
    a = alone(make, Unit)
    check_replaced_daemon(a, a.crash)


def has_virtual_directory(device):
    return ".peerfs" not in os.listdir(device.dir) and os.path.isdir(past(device, "now"))


def wait_for_poke(device, other):
    """Wait until peerfs-poke has been idle, which is when it caches the name .peerfs."""
    device.poke()
    for change in (os.mkdir, os.rmdir) * 2:
        told = device.status()["inotify_told"]
        change(other.path("event"))
        eventually(lambda n=told: device.status()["inotify_told"] > n, what="an event")


@pytest.mark.skipif(KERNEL < [6, 2], reason="needs Linux 6.2")
def a_users_own_entry_wins(make):
    a, b = pair(make)
    for command in ("mkdir .peerfs", "mkdir -p .peerfs/x/y", "ln -s target .peerfs",
                    "echo text > f && mv f .peerfs", "mkdir -p d/at && mv d .peerfs",
                    "dd conv=excl status=none if=/dev/null of=.peerfs", None):
        if command:
            subprocess.check_call(["sh", "-c", command], cwd=a.dir)
        else:
            os.makedirs(a.path(".peerfs/x"))  # this one finds that .peerfs exists
        assert ".peerfs" in same(a, b), command
        assert not os.path.exists(past(a, "now")) and not os.path.exists(past(b, "now"))
        subprocess.check_call(["rm", "-r", b.path(".peerfs")])
        for device in (a, b):
            eventually(lambda d=device: has_virtual_directory(d), what="the past")
        wait_for_poke(a, b)


@pytest.mark.skipif(KERNEL < [6, 2], reason="needs Linux 6.2")
def the_name_is_cached_again_after_the_kernel_has_dropped_it(make):
    a, b = pair(make)
    drop_caches(a)
    wait_for_poke(a, b)
    os.mkdir(a.path(".peerfs"))
    assert os.listdir(a.path(".peerfs")) == []


def restore_agrees_after_paths_were_reused(make):
    a = alone(make)
    for name in ("current", "next"):
        os.mkdir(a.path(name))
        write(a.path(name, "f"), name.encode())
    write(a.path("back"), b"first")
    when = mark(a)
    os.rename(a.path("current"), a.path("previous"))
    os.rename(a.path("next"), a.path("current"))
    os.rename(a.path("back"), a.path("away"))
    write(a.path("back"), b"second")
    os.rename(a.path("away"), a.path("back"))
    mark(a)
    for name, contents in (("current/f", b"current"), ("back", b"first")):
        a.run("restore", a.path(name), "--at", when, "--to", a.home)
        assert read(os.path.join(a.home, os.path.basename(name))) == contents
        assert read(past(a, when, name)) == contents


def change_something(rng, top):
    entries = sorted(tree(top))
    directories = [""] + [e for e in entries if stat.S_ISDIR(os.lstat(f"{top}/{e}").st_mode)]
    old = os.path.join(top, rng.choice(entries or ["none"]))
    new = os.path.join(top, rng.choice(directories), rng.choice("abcde"))
    data = rng.randbytes(rng.choice([0, 10, 900, 5000]))

    def save():
        write(top + "/tmp", data)
        os.rename(top + "/tmp", new)

    def append():
        with open(old, "ab") as f:
            f.write(data)

    actions = [lambda: write(new, data), lambda: os.mkdir(new, rng.choice([0o700, 0o755])),
               lambda: os.rename(old, new)] * 2
    actions += [save, append, lambda: os.symlink("/none/" + data[:4].hex(), new),
                lambda: os.link(old, new, follow_symlinks=False), lambda: os.unlink(old),
                lambda: shutil.rmtree(old)]
    assert error_of(rng.choice(actions)) in (0, None, errno.ENOENT, errno.EEXIST, errno.EISDIR,
                                             errno.ENOTDIR, errno.ENOTEMPTY, errno.EINVAL,
                                             errno.EPERM)


def assert_equal(one, other, when):
    different = {name: (str(one.get(name))[:50], str(other.get(name))[:50])
                 for name in {*one, *other} if one.get(name) != other.get(name)}
    assert not different, (when, different)


def the_past_equals_snapshots_and_restores(make):
    """Two devices take turns at random changes.  SEED repeats a run."""
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print("SEED", seed)
    rng, devices, snapshots = random.Random(seed), pair(make), {}
    for _ in range(200 if FULL else 20):
        writer = rng.choice(devices)
        for _ in range(rng.randrange(1, 12)):
            change_something(rng, writer.dir)
        when = mark(*devices)
        snapshots[when] = tree(writer.dir)
    for when, snapshot in snapshots.items():
        for device in devices:
            assert_equal(tree(past(device, when)), snapshot, when)
    for when in rng.sample(sorted(snapshots), len(snapshots) // 2):
        device = rng.choice(devices)
        out = os.path.join(device.home, when)
        os.mkdir(out)
        device.run("restore", device.dir, "--at", when, "--to", out)
        out = os.path.join(out, os.path.basename(device.dir))
        assert_equal(tree(out), snapshots[when], when)
        assert_equal(mtimes(out), mtimes(past(device, when)), when)
