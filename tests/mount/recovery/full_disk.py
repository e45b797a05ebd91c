# SPDX-License-Identifier: MIT
"""full_disk - life on a full disk, on each file system

The whole home of one device is on the small disk: its store, configuration, log and socket.  The
usual check uses tmpfs.  PEERFS_FULL=1 adds ext4, XFS and btrfs, which need loop devices.
"""

import os
import random
import subprocess

import pytest

from devices import eventually, read, same, write
from shims import SHIM
from small_disks import FREE, is_refused, on_each_disk, small_disk

MIB = 1 << 20
EXIT_NO_SPACE = 11


def make_directories_until_refused(device):
    """Use up the space that the journal and the index still have for new names."""
    for count in range(100_000):
        if is_refused(os.mkdir, device.path(f"{count}-{random.randbytes(100).hex()}")):
            return count
    raise AssertionError("mkdir never failed")


def was_rebuilt(device):
    """Return true after any rebuild but that for a checkpoint, which "gc" asks for."""
    return "rebuilding" in device.log_text().replace("rebuilding the tree from a checkpoint", "")


def verdict(device):
    return device.status()["verdict"]


@on_each_disk
@pytest.mark.parametrize("greedy", [False, True], ids=["once", "greedy"])
def filled_by_another_program(make, kind, greedy):
    a, b = make("alpha"), make("beta")
    with small_disk(a, kind) as disk:
        a.create()
        b.join(a.invite())
        files = {name: random.randbytes(6 * MIB) for name in ("evicted", "removed")}
        files.update(small=b"small", cut=b"x" * 5000, gone=b"gone")
        for name, data in files.items():
            write(a.path(name), data)
            a.run("pin", a.path(name))  # or the daemon would evict it by itself
        b.run("keep", b.dir, "all")
        a.await_keeper()
        a.run("wait", a.dir, "--copies", "1")
        disk.fill(greedy)
        assert is_refused(write, a.path("large"), bytes(FREE))
        eventually(lambda: disk.used("data") < MIB, what="an empty data log")
        if not greedy:
            disk.fill()
        make_directories_until_refused(a)

        assert verdict(a) == "disk_full"
        assert "peerfs gc docs --older-than 0" in a.run("why", a.dir)
        assert "blocks changes" not in a.run("doctor", "--verbose", code=4)
        for name, data in files.items():
            assert read(a.path(name)) == data
        os.truncate(a.path("cut"), 0)
        os.unlink(a.path("gone"))
        eventually(lambda: not os.path.exists(b.path("gone")), what="the removal on the peer")

        assert disk.used("packs") > 12 * MIB
        a.run("unpin", a.path("evicted"))
        a.run("evict", a.path("evicted"), code=None)
        if a.code:  # btrfs needs a block to mark contents as freed, and the other program took it
            assert (a.code, kind, greedy) == (EXIT_NO_SPACE, "btrfs", True), a.error
        else:
            assert disk.used("packs") < 8 * MIB
        if not greedy:
            disk.fill()
        os.unlink(a.path("removed"))
        a.run("gc", "--older-than", "0", code=None)
        assert a.code == 0 or (a.code, greedy) == (EXIT_NO_SPACE, True), a.error
        assert disk.used("packs") < MIB or (kind, greedy) == ("btrfs", True)
        if not greedy:
            disk.fill()
        a.run("daemon", "restart")
        assert read(a.path("small")) == b"small"
        eventually(a.connected, what="the peer")
        assert read(a.path("evicted")) == files["evicted"]

        disk.make_room()
        eventually(lambda: not is_refused(write, a.path("new"), files["removed"]), what="a write")
        eventually(lambda: verdict(a) != "disk_full", what="the end of the problem")
        assert same(a, b)["new"][1] == files["removed"]
        assert not was_rebuilt(a) and "fsck" not in a.log_text()


def a_full_btrfs_with_its_index_elsewhere(make):
    a = make("alpha")
    with small_disk(a, "btrfs") as disk:
        a.create()
        os.mkdir(ssd := os.path.join(os.path.dirname(a.home), "ssd"))
        a.run("store", "move", "docs", ssd, "--index")
        write(a.path("kept"), b"kept")
        write(a.path("removed"), random.randbytes(6 * MIB))
        eventually(lambda: disk.used("packs") > 6 * MIB, what="the contents in a pack")
        a.kill()
        a.unmount()
        disk.fill()
        a.start()
        os.unlink(a.path("removed"))
        disk.fill()
        a.run("gc", "--older-than", "0")
        assert disk.used("packs") < MIB and read(a.path("kept")) == b"kept"


def the_rebuild_after_gc_names_the_checkpoint(make):
    def is_truncated():
        a.run("gc", "--older-than", "0")
        return a.status()["checkpoints"]["truncated"]

    a = make("alpha")
    a.create()
    os.mkdir(a.path("d"))
    eventually(is_truncated, what="a truncation")
    eventually(lambda: "from a checkpoint" in a.log_text(), what="the rebuild")
    assert not was_rebuilt(a)


@on_each_disk
def the_daemon_starts_and_stops(make, kind):
    a = make("alpha")
    with small_disk(a, kind) as disk:
        a.create()
        names = [f"f{k}" for k in range(4)]
        for name in names:
            write(a.path(name), name.encode())
        index = os.path.join(a.home, "data", "folders", "docs", "index", "data.mdb")
        inode = os.stat(index).st_ino
        for name, restart in zip(names, [
                lambda: a.run("daemon", "restart"),
                lambda: (a.run("umount", a.dir), a.run("daemon", "stop"), a.start()),
                lambda: (a.kill(), a.unmount(), a.start()),
                lambda: (a.run("pause"), a.run("resume"))]):
            disk.fill()
            restart()
            assert read(a.path(name)) == name.encode()
            os.unlink(a.path(name))
        assert os.stat(index).st_ino == inode and "rebuilding" not in a.log_text()


@on_each_disk
def changes_of_peers_wait(make, kind):
    """The connection stays, and the device catches up by itself."""
    a, b = make("alpha"), make("beta")
    with small_disk(a, kind) as disk:
        a.create()
        b.join(a.invite())
        disk.fill()
        for count in range(80):  # more than the journal has space for
            os.mkdir(b.path(str(count)))
            os.setxattr(b.path(str(count)), "user.large", random.randbytes(60_000))
        eventually(b.settled, what="the peer's changes")
        eventually(lambda: os.path.exists(a.path("0")), what="the first change")
        assert len(os.listdir(a.dir)) < 80
        os.rmdir(a.path("0"))
        eventually(lambda: not os.path.exists(b.path("0")), what="the removal on the peer")
        disk.make_room()
        assert len(same(a, b)) == 79
        assert " ended: " not in b.log_text().split("connected to")[-1]
        assert b.log_text().count("connected to") + b.log_text().count("connected from") <= 2


@on_each_disk
def filled_through_the_mount(make, kind):
    """Files that are written one after another can use nearly all of the disk."""
    a = make("alpha")
    with small_disk(a, kind) as disk:
        a.create()
        free = disk.free()
        count = 0
        while not is_refused(write, a.path(str(count)), random.randbytes(MIB)):
            count += 1
        assert count * MIB > free * (0.6 if kind == "btrfs" else 0.8)  # btrfs only estimates
        eventually(lambda: is_refused(write, a.path(str(random.random())), random.randbytes(MIB))
                   and verdict(a) == "disk_full", what="the report")
        for name in os.listdir(a.dir):
            os.unlink(a.path(name))
        a.run("gc", "--older-than", "0")
        assert disk.used("packs") + disk.used("data") < MIB
        write(a.path("again"), random.randbytes(8 * MIB))


@on_each_disk
def filled_while_a_file_is_written(make, kind):
    """The file can never be stored, but it can be read, and removing it frees its space."""
    a = make("alpha")
    with small_disk(a, kind) as disk:
        a.create()
        data = random.randbytes(12 * MIB)
        with open(a.path("f"), "wb", buffering=0) as f:
            f.write(data)
            disk.fill()
        assert read(a.path("f")) == data
        os.unlink(a.path("f"))
        a.run("gc", "--older-than", "0")
        assert disk.used("packs") + disk.used("data") < MIB
        write(a.path("again"), data[:4 * MIB])


def evict_that_frees_nothing_fails(make):
    a, b = make("alpha"), make("beta")
    a.create()
    b.join(a.invite())
    b.run("keep", b.dir, "all")
    a.await_keeper()
    data = random.randbytes(100_000)
    for name in "pinned", "copy":
        write(a.path(name), data)
        a.run("wait", a.dir, "--copies", "1")
    a.run("pin", a.path("pinned"))
    a.run("evict", a.path("copy"), code=None)
    assert a.code and "cannot free any space" in a.error


def a_write_is_refused_although_space_is_free(make):
    """The reserve does not help against every refusal.  The daemon answers, and goes on later."""
    a, b = make("alpha"), make("beta")
    full = os.path.join(a.home, "full")
    a.environ.update(SHIM_REFUSE_BUNDLE=full, LD_PRELOAD=SHIM,
                     ASAN_OPTIONS=a.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    a.create()
    b.join(a.invite())
    eventually(a.settled, what="rest")
    write(full, b"")
    os.mkdir(a.path("waited"))
    eventually(lambda: verdict(a) == "disk_full", what="the refusal")
    os.unlink(full)
    eventually(lambda: os.path.exists(b.path("waited")), what="the change on the peer")


@pytest.mark.full
def a_btrfs_snapshot_takes_the_margin(make):
    """After a snapshot, allocated blocks no longer guarantee a write.  The folder does not stop."""
    a = make("alpha")
    with small_disk(a, "btrfs") as disk:
        a.create()
        write(a.path("f"), b"kept")
        subprocess.check_call(["btrfs", "-q", "subvolume", "snapshot", disk.dir,
                               os.path.join(disk.dir, "snapshot")])
        disk.fill(greedy=True)
        times = iter(range(1, 1 << 20))
        eventually(lambda: is_refused(os.utime, a.path("f"), (0, next(times))), what="a refusal",
                   pause=0)
        assert read(a.path("f")) == b"kept" and verdict(a) == "disk_full"
        disk.make_room()
        eventually(lambda: not is_refused(write, a.path("g"), b"new"), what="a write")
        mtime = os.stat(a.path("f")).st_mtime
        a.kill()
        a.unmount()
        a.start()
        assert read(a.path("g")) == b"new" and os.stat(a.path("f")).st_mtime == mtime
        assert "rebuilding" not in a.log_text()
