# SPDX-License-Identifier: MIT
"""An index on another disk is used only if it matches its store, and the store never needs it."""

import os
import random
import shutil
import subprocess
from pathlib import Path

import pytest

from devices import eventually, read, tree, write
from disks import Disk
from findings import await_problem, cure, examine
from storage import make_runs, runs_of

MISMATCH = "does not match its store"


class Split:
    """A running device with two files, and its index and sorted runs on a disk of its own."""

    def __init__(self, device):
        self.device = device
        device.create()
        write(device.path("photo"), random.randbytes(200_000))
        write(device.path("kept"), random.randbytes(20_000))  # "gc" removes a run without live rows
        self.store = Path(device.status()["store"])
        self.local = self.store / "index/data.mdb"
        device.stop()
        make_runs(device)
        device.start()
        self.ssd = Disk(device.home + "-ssd")
        self.file = Path(device.json("store", "move", "docs", self.ssd.dir, "--index")["index"])
        assert list(self.file.parent.glob("*.run")) and not runs_of(device)

    def is_external(self):
        return self.local.stat().st_size < 4096 < self.file.stat().st_size

    def change(self):
        """Replace one file and free its old blocks.  Return the tree."""
        write(self.device.path("photo"), random.randbytes(200_000))
        self.device.run("gc", "docs", "--older-than", "0")
        return tree(self.device.dir)

    def expect(self, files, external=True):
        self.device.start()
        assert tree(self.device.dir) == files
        assert self.is_external() == external


@pytest.mark.slow(2)
def commands_cover_it(make):
    a = make("alpha")
    s = Split(a)
    files = s.change()
    a.kill()
    s.ssd.replug()
    s.expect(files)
    for unfit in a.dir, s.file.parent, s.store / "packs", s.ssd.dir + "/absent":
        a.run("store", "move", "docs", unfit, "--index", code=1)
    a.stop()
    assert a.json("fsck", "docs")["index"] == "ok"
    a.run("store", "move", "docs", s.store, "--index")
    assert runs_of(a) and a.json("fsck", "docs")["index"] == "ok"
    s.file = Path(a.json("store", "move", "docs", s.ssd.dir, "--index")["index"])
    a.run("fsck", "docs", "--rebuild")
    moved = Disk(a.home + "-data").dir + "/store"
    a.run("store", "move", "docs", moved)
    s.local = Path(moved, "index/data.mdb")
    s.expect(files)
    a.run("store", "move", "docs", moved, "--index")
    s.expect(files, external=False)
    assert "rebuilding it" not in a.log_text() and os.listdir(s.ssd.dir) == ["lost+found"]
    a.run("store", "move", "docs", s.ssd.dir, "--index")
    a.run("leave", "docs", "--force")
    assert not list(Path(s.ssd.dir).glob("*/*"))


@pytest.mark.slow(2)
def a_purge_reaches_it(make):
    a, secret = make("alpha"), random.randbytes(12).hex()
    s = Split(a)
    write(a.path(secret), b"x")
    eventually(lambda: secret.encode() in read(s.file))
    os.unlink(a.path(secret))
    a.run("purge", a.path(secret), "--yes")
    eventually(lambda: secret.encode() not in read(s.file))
    a.run("daemon", "restart")
    assert s.is_external() and MISMATCH not in a.log_text()


@pytest.mark.parametrize("kind", ["stale", "foreign", "restored store"])
@pytest.mark.slow(2)
def a_mismatch_is_rebuilt(make, kind):
    a = make("alpha")
    s = Split(a)
    old_files = tree(a.dir)
    a.stop()
    backup = shutil.copytree(s.store, a.home + "-backup")
    index = read(Split(make("other")).file if kind == "foreign" else s.file)
    a.start()
    files = s.change()
    a.stop()
    if kind == "restored store":
        subprocess.check_call(["find", s.store, "-mindepth", "1", "-delete"])
        shutil.copytree(backup, s.store, dirs_exist_ok=True)
        files = old_files
    else:
        write(s.file, index)
    s.expect(files)
    a.run("daemon", "restart")
    assert a.log_text().count(MISMATCH) == 1


@pytest.mark.parametrize("fault", ["unplug", "die", "fill"])
@pytest.mark.slow(2)
def the_store_takes_over(make, fault):
    a = make("alpha")
    s = Split(a)
    getattr(s.ssd, fault)()
    write(a.path("later"), b"written after the fault")
    files = tree(a.dir)
    a.stop()
    s.expect(files, external=False)
    files = s.change()
    {"unplug": s.ssd.plug, "die": s.ssd.replug, "fill": s.ssd.make_room}[fault]()
    cure(a, "index_place", "warning")
    s.expect(files)


def status_names_the_full_disk(make):
    a = make("alpha")
    s = Split(a)
    s.ssd.fill()
    with pytest.raises(OSError, match="No space"):
        for k in range(20_000):
            write(a.path(f"small-{k}"), random.randbytes(3000))
    problem = await_problem(a, "disk_full", "error")
    assert s.ssd.dir in problem["text"] and "peerfs gc" not in str(problem)
    cure(a, "disk_full", "error")
    write(a.path("later"), b"there is space again")


def a_failed_commit_needs_no_rebuild(make):
    """The store has accepted the next stamp, but the power fails before the index has it."""
    a = make("alpha")
    s = Split(a)
    s.ssd.fail_writes()
    write(a.path("later"), b"only in the journal")
    files = tree(a.dir)
    eventually(lambda: s.ssd.drive.failed_writes)
    a.kill()
    assert read(s.local)[:8] != read(s.local)[8:]
    s.ssd.unplug()
    s.ssd.accept_writes()
    s.ssd.plug()
    s.expect(files)
    assert "rebuilding it" not in a.log_text()


def a_repair_uses_it(make):
    a = make("alpha")
    s = Split(a)
    files = tree(a.dir)
    a.stop()
    os.truncate(s.store / "journal", 0)
    a.run("fsck", "docs", "--repair")
    s.expect(files)


def doctor_proposes_it(make):
    a = make("alpha")
    Disk(a.home)
    a.create()
    index = Path(a.status()["store"], "index/data.mdb")
    number = index.stat().st_dev
    flag = Path(a.home + "-rotational")
    flag.write_text("1\n")
    queue = f"/sys/dev/block/{os.major(number)}:{os.minor(number)}/queue"
    subprocess.check_call(["mount", "--bind", flag, queue + "/rotational"])
    assert "slow_index" not in examine(a)
    os.truncate(index, 256 << 20)
    assert "plain text" in str(examine(a)["slow_index"])
    flag.write_text("0\n")
    assert "slow_index" not in examine(a)


def a_purge_names_a_missing_disk(make):
    a, secret = make("alpha"), random.randbytes(12).hex()
    s = Split(a)
    write(a.path(secret), b"x")
    a.stop()
    assert secret.encode() in read(s.file)
    s.ssd.unplug()
    a.start()
    os.unlink(a.path(secret))
    assert "not purged everywhere" in a.run("purge", a.path(secret), "--yes", code=3)
    assert str(s.file.parent) in a.error
    a.stop()
    s.ssd.plug()
    a.start()
    a.run("purge", a.path(secret), "--yes")
    assert secret.encode() not in read(s.file)


@pytest.mark.parametrize("lost", ["store", "ssd"])
def leaving_deletes_or_names_it(make, lost):
    a = make("alpha")
    s = Split(a)
    a.stop()
    if lost == "store":
        shutil.rmtree(s.store)
    else:
        s.ssd.unplug()
    a.run("daemon", "start", code=None)
    a.run("leave", "docs", "--force")
    assert not s.file.parent.exists()
    assert (f"cannot delete {s.file.parent}" in a.error) == (lost == "ssd")
