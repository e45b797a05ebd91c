# SPDX-License-Identifier: MIT
"""leave --keep-files"""

import glob
import os
import random
import signal

from adopting import Ordinary, assert_tree, can_be_ordinary, describe, put, varied_tree
from devices import eventually, mounted, pair, read, skip, write
from stepped import Stepped

LEAVE = ("leave", "docs", "--keep-files")


def copies(device, name=""):
    return glob.glob(f"{device.dir}.incomplete-*/{name}")


def assert_has_left(device, tree):
    assert not mounted(device.dir) and not copies(device)
    assert not device.json("status")["folders"]
    assert_tree(device.dir, tree)


def one_after_the_other(make):
    """Both get an exact copy, with absent and ignored files.  The admin must be the last."""
    a, b = pair(make)
    varied_tree(a.dir)
    a.run("wait", "--pushed")
    b.run("wait", "--pulled")
    write(b.path("z/own.key"), b"ignored")
    a.run(*LEAVE, code=9)
    assert "without an admin" in a.error and mounted(a.dir) and not copies(a)
    assert os.getxattr(b.path("a/large"), "user.peerfs.state") == b"remote"
    assert b.json(*LEAVE)["heard"]
    assert not mounted(b.dir) and read(b.path("z/own.key")) == b"ignored"
    assert read(b.path("a/large")) == read(a.path("a/large"))
    tree = describe(a.dir)
    a.run("keep", "docs", "all")
    a.run("recovery", "--print", "docs")  # a recovery key is not another member
    a.run_umount()
    a.run(*LEAVE)
    assert_has_left(a, tree)
    assert os.stat(a.path("sparse")).st_blocks * 512 < 1 << 20


def ordinary_user(make):
    if not can_be_ordinary():
        skip("the user nobody cannot run the programs")
    a = make("alpha", Ordinary)
    varied_tree(a.dir)
    a.own(a.dir)
    tree = describe(a.dir)
    a.run("create", "docs", a.dir, "--adopt", "--move")
    a.run(*LEAVE)
    assert_has_left(a, tree)


def refusals(make):
    """Not even --force leaves with a busy mount or an unreadable file."""
    a, b = pair(make, read_timeout="1s")
    write(a.path("absent"), random.randbytes(100_000))
    a.run("wait", "--pushed")
    a.stop()
    with open(b.path("open"), "wb"):
        b.run(*LEAVE, "--force", code=1)
    b.run(*LEAVE, "--force", code=6)
    assert "absent is left out" in b.error
    assert mounted(b.dir) and sorted(os.listdir(b.dir)) == ["absent", "open"] and not copies(b)


def late_writes(make):
    """A shared or ignored file that is saved between the copy and the unmount is not lost."""
    a = make("alpha")
    a.create()
    put(a.dir, {".peerfsignore": b"*.key\n", "shared": b"old", "large.key": bytes(2 << 20)})
    for name in "shared", "large.key":
        command = Stepped(a, *LEAVE).until(lambda: copies(a, "shared"))
        command.until(lambda: a.dir not in map(
            os.readlink, glob.glob(f"/proc/{command.process.pid}/fd/*")))
        with open(a.path(name), "r+b") as f:
            f.write(b"new")
        assert "were changed while" in command.finish(None) and command.process.returncode
        assert mounted(a.dir) and read(a.path(name))[:3] == b"new" and not copies(a)


def a_late_refusal_restores_the_mount(make):
    """Without --keep-files too: the other member goes away between the two checks."""
    a, b = pair(make)
    write(b.path("note"), b"text")
    b.run("wait")
    command = Stepped(b, "leave", "docs").until(lambda: not mounted(b.dir))
    a.stop()
    command.finish(13)
    assert mounted(b.dir) and read(b.path("note")) == b"text"


def interruptions(make):
    """After an interruption at any stage, the same command completes the work."""
    a = make("alpha")
    a.create()
    put(a.dir, {".peerfsignore": b"*.key\n", "dir/file": random.randbytes(5000), "a.key": b"key"})
    tree = describe(a.dir)
    Stepped(a, *LEAVE).until(lambda: copies(a, "dir")).send(signal.SIGINT).finish(1)
    assert mounted(a.dir) and not copies(a)
    command = Stepped(a, *LEAVE).until(lambda: copies(a, "dir"))
    a.kill()
    command.finish(None)
    assert command.process.returncode
    a.start()
    Stepped(a, *LEAVE).until(lambda: copies(a, "dir/file") and not mounted(a.dir)).kill()
    eventually(lambda: not a.status()["mount"])
    Stepped(a, *LEAVE).until(lambda: not mounted(a.dir) and os.listdir(a.dir)).kill()
    assert_tree(a.dir, tree)
    a.run(*LEAVE)
    assert_has_left(a, tree)
