# SPDX-License-Identifier: MIT
"""peerfs store move: the folder is whole afterwards, however the move ends."""

import contextlib
import os
import random
import signal
import subprocess

import pytest

from devices import PEERFS, eventually, pair, read, same, tree, write
from harness import Image
from stepped import Stepped
from terminal import Terminal


@pytest.fixture(autouse=True)
def images():
    Image.need("ext4")


@contextlib.contextmanager
def disk(device, megabytes, at=None):
    """Mount a file system of its own, and return its directory."""
    at = at or device.home + "-disk"
    os.makedirs(at, exist_ok=True)
    image = at + ".image"
    with open(image, "wb") as f:
        f.truncate(megabytes << 20)
    subprocess.check_call(["mkfs.ext4", "-q", "-m0", "-b4096", image])
    subprocess.check_call(["mount", "-o", "loop", image, at])
    try:
        yield at
    finally:
        device.stop()
        subprocess.check_call(["umount", "-l", at])


def fill(device, megabytes=3):
    os.mkdir(device.path("dir"))
    write(device.path(".peerfsignore"), b"*.o\n")
    write(device.path("dir", "ignored.o"), b"only here")
    write(device.path("large"), random.randbytes(megabytes << 20))
    return tree(device.dir)


def disk_usage(top):
    return sum(os.lstat(os.path.join(parent, name)).st_blocks * 512
               for parent, _, names in os.walk(top) for name in names)


def to_another_disk_and_back(make):
    """Contents, ignored files, versions and the membership all survive."""
    a, b = pair(make)
    write(a.path("note"), b"first")
    a.run("wait", a.path("note"))
    write(a.path("note"), b"second")
    before, old = fill(a), a.status()["store"]
    with disk(a, 256) as other:
        new = os.path.join(other, "docs # store")
        text = Terminal(a, "store", "move", a.path("dir"), new).finish()
        assert "Moving [" in text and "moved the store" in text, text
        assert a.status()["store"] == new and not os.path.exists(old)
        assert tree(a.dir) == before
        a.run("restore", a.path("note"))
        eventually(lambda: read(b.path("note")) == b"first", what="the restored version")
        assert "already in" in a.run("store", "move", "docs", new)
        a.stop()
        a.run("store", "move", "docs", old)
        a.run("status", code=5)
        assert os.listdir(other) == ["lost+found"]
    a.run("fsck", "docs")
    a.run("daemon", "start")
    assert tree(a.dir) == {**before, "note": (before["note"][0], b"first")}


@pytest.mark.slow(2)
def holes_stay_holes(make):
    """An evicted file takes no space on the new disk either."""
    a, b = pair(make)
    write(a.path("large"), random.randbytes(40 << 20))
    write(a.path("small"), random.randbytes(1 << 20))
    b.run("keep", "docs", "all")
    a.await_keeper()
    a.run("wait", "docs", "--copies", "1")
    a.run("evict", a.path("large"))
    with disk(a, 256) as other:
        moved = a.json("store", "move", "docs", other)
        assert moved["store"] == other and disk_usage(other + "/packs") < 20 << 20
        same(a, b)


def refusals_change_nothing(make):
    a = make("alpha")
    a.create()
    before, old, pid = fill(a), a.status()["store"], a.pid()
    for target, code, message in [(a.home, 1, "not an empty directory"),
                                  (a.path("store"), 2, 'inside the folder "docs"'),
                                  (old + "/packs/x", 2, "into itself"),
                                  (a.home + "/missing/x", 10, "No such file"),
                                  (a.home + "/" + "x" * 2000, 2, "too long")]:
        a.run("store", "move", "docs", target, code=code)
        assert message in a.error, a.error
    a.run("store", "move", "docs", "/dev/shm/peerfs-store", code=1)
    assert "erased when the machine restarts" in a.error
    a.run("store", "move", "nothing", a.home + "/new", code=10)
    with open(a.path("large"), "rb"):
        a.run("store", "move", "docs", a.home + "/new", code=1)
        assert a.dir in a.error
    with disk(a, 16) as small:
        a.run("store", "move", "docs", small, code=11)
        assert "it needs" in a.error and os.listdir(small) == ["lost+found"]
        assert (a.pid(), a.status()["store"], tree(a.dir)) == (pid, old, before)
    assert not os.path.exists(a.home + "/new")


@pytest.mark.slow(2)
def killed_while_copying(make):
    """The old store stays in use, and the same command starts again."""
    a = make("alpha")
    a.create()
    before, old = fill(a, megabytes=64), a.status()["store"]
    a.stop()
    with disk(a, 512) as other:
        for _ in range(20):  # until the kill comes before the end
            move = subprocess.Popen([PEERFS, "store", "move", "docs", other], env=a.environ)
            eventually(lambda: len(os.listdir(other)) > 3, what="the copy", pause=0.0005)
            move.send_signal(signal.SIGKILL)
            move.wait()
            if "moving" in os.listdir(other):
                break
            a.run("store", "move", "docs", old)
        a.run("daemon", "start")
        assert a.status()["store"] == old and tree(a.dir) == before
        write(a.path("later"), b"after the first attempt")
        before = tree(a.dir)
        a.run("store", "move", "docs", other)
        assert a.status()["store"] == other and tree(a.dir) == before


def new_disk_is_late(make):
    """The folder is reported as waiting even if no daemon has seen the store in its new place."""
    a = make("alpha")
    a.create()
    a.stop()
    with disk(a, 64) as other:
        a.run("store", "move", "docs", other + "/docs")
    a.run("daemon", "start")
    assert [f["why"] for f in a.json("status")["unopened"]] == ["store_missing"]


def away_from_a_full_disk(make):
    """The configuration is on the full disk too, and can still be switched."""
    a = make("alpha")
    target = a.home + "-store"
    with disk(a, 48, at=a.home):
        a.run("init", "--name", "alpha", "--listen", f"127.0.0.1:{a.port}")
        a.create()
        before = fill(a)
        a.stop()
        with open(a.home + "/filler", "wb") as f, contextlib.suppress(OSError):
            for offset in range(0, 48 << 20, 4096):
                os.posix_fallocate(f.fileno(), offset, 4096)
        assert os.statvfs(a.home).f_bavail == 0
        a.run("store", "move", "docs", target)
        a.run("daemon", "start")
        assert a.status()["store"] == target and tree(a.dir) == before


@pytest.mark.slow(2)
@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGTERM], ids=["ctrl-c", "cancel"])
def an_interrupted_move_mounts_the_folder_again(make, number):
    a = make("alpha")
    a.create()
    write(a.path("file"), b"contents")
    old, other = a.status()["store"], a.home + "-other"
    move = Stepped(a, "store", "move", "docs", other,
                   before_exec=lambda: signal.signal(number, signal.SIG_DFL))
    move.until(lambda: os.path.exists(f"{other}/moving")).send(number)
    assert "the store was not moved" in move.finish(1)
    assert a.status()["store"] == old and read(a.path("file")) == b"contents"
    assert not os.listdir(other)
