# SPDX-License-Identifier: MIT
"""Devices that come back after a retirement or from a backup, and the history of a new member."""

import concurrent.futures
import errno
import json
import os
import random
import shutil
import subprocess
import threading
import time

import pytest

from daemons import await_versions
from devices import eventually, free_port, helper, pair, read, same, tree, write
from terminal import Terminal
from traces import store_of

LARGE = random.Random(1).randbytes(700_000)


@helper
def halt(device):
    """Stop a daemon, and wait until its store is no longer in use."""
    pid = device.pid()
    device.run("umount", device.dir)
    device.stop()
    eventually(lambda: device.ended(pid), what="the daemon's end")


@helper
def come_back(admin, device, *options):
    device.run("resume")
    eventually(lambda: device.status()["retired"] or device.status()["revoked"], what="the news")
    device.join(admin.invite(*options))


def joins_again(make):
    """A retired device joins with its store and its mount.  A refusal changes nothing."""
    a, b = pair(make)
    write(b.path("old"), b"old")
    same(a, b)
    b.run("join", a.invite(), b.dir + "2", code=1)
    assert "already a member" in b.error
    b.run("pause")
    write(b.path("offline"), b"only here")
    await_versions(b)
    a.run("retire", "beta", "--force")
    write(a.path("later"), b"later")
    b.run("resume")
    eventually(lambda: b.status()["retired"], what="the retirement")
    text = b.run("status", code=None)
    assert "peerfs join" in text and "this computer, no longer a member" in text, text
    assert "not truncated" not in text, text
    used = a.invite()
    make("gamma").join(used)
    b.run("join", used, b.dir, code=9)
    assert b.status()["retired"] and read(b.path("offline")) == b"only here"
    answer = b.json("join", a.invite(), b.dir)
    assert answer["returned"] and answer["mount"] == b.dir, answer
    assert not b.status()["retired"]
    eventually(lambda: read(b.path("later")) == b"later", what="the later change")
    eventually(lambda: write(b.path("back"), b"back") is None, what="write access")
    eventually(lambda: a.status()["set_aside"], what="the quarantined edit")
    a.run("accept", "beta")
    eventually(lambda: os.path.exists(a.path("offline")), what="the accepted edit")
    assert sorted(same(a, b)) == ["back", "later", "offline", "old"]


@pytest.mark.parametrize("command", ["retire", "revoke"])
def first_changes_are_quarantined(make, command):
    """It makes no difference that the device had never sent a change before its removal."""
    a, b = pair(make)
    write(a.path("old"), b"old")
    same(a, b)
    b.run("pause")
    write(b.path("offline"), b"only here")
    os.unlink(b.path("old"))
    a.run(command, "beta", "--force")
    come_back(a, b)
    eventually(lambda: a.status()["set_aside"] or os.listdir(a.dir) != ["old"], what="the changes")
    assert os.listdir(a.dir) == ["old"]
    a.run("accept", "beta")
    eventually(lambda: os.listdir(a.dir) == ["offline"], what="the accepted changes")


@helper
def checkpoint(admin, *others):
    """Make two checkpoints, and wait until all members have adopted them."""
    for _ in range(2):
        write(admin.path("tick"), os.urandom(8))
        await_versions(admin)
        if others:
            same(admin, *others)
        before = admin.status()["checkpoints"]["latest"]
        admin.run("gc")
        eventually(lambda n=before: all(d.status()["checkpoints"]["latest"] > n
                                        for d in (admin, *others)), what="a checkpoint")


@helper
def populate(device):
    for name in ("gone/deep", "moved", "stays"):
        os.makedirs(device.path(name))
    for name in ("both", "deleted", "edited", "untouched", "saved", "gone/deep/f", "gone/other",
                 "moved/f"):
        write(device.path(name), b"base of " + name.encode())
    write(device.path("large"), LARGE)


@helper
def edit_offline(device):
    for name in ("both", "deleted", "edited", "gone/deep/f", "moved/f", "gone/new", "stays/new",
                 "scratch", "saved.tmp"):
        write(device.path(name), b"offline " + name.encode())
    os.rename(device.path("saved.tmp"), device.path("saved"))
    os.unlink(device.path("scratch"))
    os.chmod(device.path("gone/new"), 0o600)
    os.utime(device.path("gone/new"), (1_600_000_000, 1_600_000_000))
    os.symlink("new", device.path("gone/link"))
    os.mkdir(device.path("gone/empty"), 0o700)
    with open(device.path("large"), "r+b") as f:
        f.write(b"offline")
    await_versions(device)


@helper
def change_meanwhile(device):
    write(device.path("both"), b"online")
    for name in ("deleted", "untouched", "saved", "large"):
        os.unlink(device.path(name))
    shutil.rmtree(device.path("gone"))
    os.rename(device.path("moved"), device.path("renamed"))


def contents(device, prefix):
    """Return the contents of the files whose paths begin with a prefix."""
    return sorted(data for path, (_, data) in tree(device.dir).items() if path.startswith(prefix))


@helper
def check_rescue(a, b):
    """All offline edits are on both devices, once, and nothing else has come back."""
    wanted = {"both": [b"offline both", b"online"], "deleted": [b"offline deleted"],
              "saved": [b"offline saved.tmp"], "gone/deep/f": [b"offline gone/deep/f"],
              "renamed/f": [b"offline moved/f"], "gone/new": [b"offline gone/new"],
              "stays/new": [b"offline stays/new"], "gone/link": ["new"], "gone/empty": [None],
              "large": [b"offline" + LARGE[7:]], "untouched": [], "gone/other": [], "scratch": [],
              "moved": []}
    eventually(lambda: all(contents(a, name) for name in wanted if wanted[name])
               and b"offline both" in contents(a, "both")
               and b"offline edited" in contents(a, "edited")
               and b"offline moved/f" in contents(a, "renamed/f"), what="the offline edits")
    shown = same(a, b)
    for name, data in wanted.items():
        found = [d for d in contents(a, name) if d != b"base of moved/f"]
        assert found == data, (name, list(shown))
    assert not {"deleted", "large", "gone/deep/f"} & set(shown), list(shown)
    new = os.stat(a.path("gone/new"))
    assert (new.st_mode & 0o777, new.st_mtime) == (0o600, 1_600_000_000)
    assert shown["gone/empty"][0] & 0o777 == 0o700
    listed = a.run("conflicts", code=None)
    assert "deleted (conflict beta " in listed and "large (conflict beta " in listed, listed
    return shown


@helper
def check_stays_resolved(a, b):
    """Copies that the user has deleted do not return with a restart or a new index."""
    for name in os.listdir(b.dir):
        if name.startswith(("deleted", "large")):
            os.unlink(b.path(name))
    shown = same(a, b)
    store = b.status()["store"]
    halt(b)
    shutil.rmtree(os.path.join(store, "index"))
    b.start()
    write(b.path("tick"), b"after the restart")
    assert set(same(a, b)) == set(shown)


def retired(make):
    """The edits of a retired device arrive across several checkpoints, and only once."""
    a, b = pair(make)
    populate(b)
    checkpoint(a, b)
    b.run("pause")
    edit_offline(b)
    a.run("retire", "beta", "--force")
    change_meanwhile(a)
    checkpoint(a)
    come_back(a, b)
    check_rescue(a, b)
    check_stays_resolved(a, b)
    shown = set(tree(a.dir))
    b.run("pause")
    a.run("retire", "beta", "--force")
    checkpoint(a)
    come_back(a, b)
    eventually(lambda: read(b.path("tick")) == read(a.path("tick")), what="the checkpoint")
    eventually(lambda: write(b.path("tick"), b"back again") is None, what="write access")
    changed = set(same(a, b)) ^ shown
    assert not changed, changed


def a_chosen_copy_of_a_deleted_file_gets_its_name_back(make):
    a, b = pair(make)
    names = ["mine", "theirs", "named.txt", "both", "directory"]
    for name in names:
        write(b.path(name), b"base")
    checkpoint(a, b)
    b.run("pause")
    for name in names:
        write(b.path(name), b"offline " + name.encode())
    await_versions(b)
    a.run("retire", "beta", "--force")
    for name in names:
        os.unlink(a.path(name))
    checkpoint(a)
    come_back(a, b)
    eventually(lambda: a.status()["conflicts"] == len(names), what="the copies")
    os.mkdir(a.path("directory"))
    before = same(a, b)
    copies = {name.split()[0]: name for name in before if "(conflict beta " in name}

    def resolve(device, name, keep, code=0):
        return device.run("resolve", device.path(copies[name]), "--keep", keep, code=code)

    for device, keep in (a, "mine"), (b, "theirs"), (b, "base"):
        resolve(device, "mine", keep, code=8)
    assert same(a, b) == before
    assert resolve(b, "mine", "mine") == "resolved mine\n"
    assert read(b.path("mine")) == b"offline mine"
    resolve(a, "theirs", "theirs")
    resolve(a, "named", copies["named"])
    resolve(b, "both", "both")
    resolve(b, "directory", copies["directory"])
    for name in names[:3]:
        before[name] = before.pop(copies[name.split(".")[0]])
    assert same(a, b) == before
    eventually(lambda: not a.status()["conflicts"] and not b.status()["conflicts"],
               what="the end of the conflicts")


def revoked(make):
    """What a revoked device wrote stays quarantined, also when it loads a checkpoint."""
    a, b = pair(make)
    write(b.path("f"), b"base")
    same(a, b)
    b.run("pause")
    write(b.path("f"), b"offline")
    write(b.path("new"), b"offline")
    await_versions(b)
    a.run("revoke", "beta")
    checkpoint(a)
    come_back(a, b)
    eventually(lambda: os.path.exists(b.path("tick")), what="the checkpoint")
    eventually(lambda: write(b.path("tick"), b"back") is None, what="write access")
    assert sorted(same(a, b)) == ["f", "tick"] and read(a.path("f")) == b"base"


@helper
def removed_while_writing(make, command, *options):
    a, b = pair(make)
    write(b.path("old"), b"base,")
    same(a, b)
    with open(b.path("old"), "ab", buffering=0) as old, \
            open(b.path("new"), "ab", buffering=0) as new:
        for f in (old, new):
            f.write(b"unsent")
            os.fsync(f.fileno())
        a.run(command, "beta", *options)
        eventually(lambda: b.status()["role"] == "none", what="the removal")
    await_versions(b)
    wanted = {"old": b"base,unsent", "new": b"unsent"}

    def files(top):
        return {name: data for name, (_, data) in tree(top).items()}

    assert files(b.dir) == wanted
    b.run("leave", "docs", code=13)
    assert f"was {command}d" in b.error and "Copy out" in b.error, b.error
    b.run("gc")
    store = b.status()["store"]
    halt(b)
    b.run("export", "docs", b.home + "/out")
    assert files(b.home + "/out") == wanted
    shutil.rmtree(os.path.join(store, "index"))
    b.start()
    eventually(lambda: files(b.dir) == wanted, what="the files after a restart")
    b.join(a.invite())
    eventually(lambda: a.status()["set_aside"], what="the quarantine")
    eventually(lambda: files(b.dir) == {"old": b"base,"}, what="the members' tree")
    assert files(a.dir) == {"old": b"base,"}
    a.run("accept", "beta")
    eventually(lambda: files(a.dir) == files(b.dir) == wanted, what="the accepted edits")


def revoked_while_writing(make):
    """A connected device keeps showing its unsent work.  Members see it only if they accept it."""
    removed_while_writing(make, "revoke")


def retired_while_writing(make):
    """A retirement that does not wait for the writes has the same effect."""
    removed_while_writing(make, "retire", "--force")


@helper
def return_with_file(a, b, command, name):
    """Remove a device that has an unsent file, and let it join again."""
    count = len(a.status()["set_aside"])
    b.run("pause")
    eventually(lambda: write(b.path(name), b"unsent") is None, what="write access")
    await_versions(b)
    halt(b)  # the file is in a bundle now
    b.start()
    a.run(command, "beta", "--force")
    come_back(a, b)
    eventually(lambda: len(a.status()["set_aside"]) > count, what="the quarantine")
    eventually(lambda: write(b.path("tick"), name.encode()) is None, what="write access")
    same(a, b)


def quarantine_advice(make):
    """status warns once about a device, and mentions conflict copies only if they can exist."""
    a, b = pair(make)
    return_with_file(a, b, "revoke", "first")
    text = a.run("status", code=None)
    assert "only version" in text and "peerfs conflicts" not in text, text
    a.run("role", "beta", "admin")
    eventually(lambda: b.status()["role"] == "admin", what="the role")
    own, = [p for p in b.status()["problems"] if p["id"] == "quarantine"]
    assert [(fix["text"], "action" in fix) for fix in own["fixes"]] == [
        (f"To {verb} them, run on another admin", False) for verb in ("apply", "discard")]
    a.run("role", "beta", "writer")
    return_with_file(a, b, "retire", "second")
    text = a.run("status", code=None)
    assert text.count("are quarantined") == 1 and "only version" in text, text
    text = a.run("reject", "beta", "--yes")
    assert 'rejected the changes from beta in "docs"' in text and "are not undone" in text, text
    eventually(lambda: write(b.path("tick"), b"later") is None, what="write access")
    same(a, b)
    return_with_file(a, b, "retire", "third")
    text = a.run("status", code=None)
    assert "was retired before the admin" in text and "peerfs conflicts" in text, text
    text = " ".join(a.run("conflicts").split())
    assert "may have no copy" in text and "peerfs conflicts" not in text, text


def open_files_of_a_revoked_device(make):
    """Writes to files that a revocation took away become copies, which are listed as conflicts."""
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    same(a, b, c)
    eventually(lambda: b.connected() == 2, what="the connections")
    a.run("pause")
    os.mkdir(c.path("d"))
    for name in ("log", "d/log"):
        write(c.path(name), b"base,")
    os.setxattr(c.path("log"), "user.large", bytes(9000))
    eventually(lambda: "user.large" in os.listxattr(b.path("log")), what="the attribute")
    same(b, c)
    halt(c)
    a.run("revoke", "gamma", "--force")
    with open(b.path("log"), "ab", buffering=0) as top, \
            open(b.path("d/log"), "ab", buffering=0) as below:
        a.run("resume")
        eventually(lambda: not os.listdir(b.dir), what="the rebuild")
        top.write(b"top")
        below.write(b"below")
    eventually(lambda: len(os.listdir(a.dir)) == 2, what="the copies")
    copies = sorted(same(a, b))
    eventually(lambda: 'copy of "log" cannot keep all extended' in b.log_text(), what="the warning")
    assert b.log_text().count("cannot keep all extended") == 1
    assert contents(a, "log (conflict beta ") == [b"base,top"]
    assert contents(a, "removed directory - log (conflict beta ") == [b"base,below"]
    for device in (a, b):
        text = " ".join(device.run("conflicts").split())
        assert all(name in text for name in copies) and device.status()["conflicts"] == 2, text
    eventually(lambda: "lost write access before" in " ".join(b.run("conflicts").split()),
               what="the quarantine")
    eventually(lambda: a.status()["set_aside"], what="the quarantine on the admin")
    a.run("accept", "gamma")
    eventually(lambda: os.path.exists(b.path("log")), what="the accepted files")
    assert b.status()["conflicts"] == 2
    b.run("resolve", b.path("log"), "--keep", "mine")
    assert read(b.path("log")) == b"base,top"
    b.run("resolve", b.path(copies[1]), "--keep", "both")
    assert b.run("conflicts") == "no conflicts\n" and read(b.path(copies[1])) == b"base,below"


def rejection_explains_a_lost_path(make):
    a, b = pair(make)
    write(b.path("deleted"), b"base")
    checkpoint(a, b)
    b.run("pause")
    write(b.path("deleted"), b"offline")
    await_versions(b)
    a.run("retire", "beta", "--force")
    os.unlink(a.path("deleted"))
    come_back(a, b)
    eventually(lambda: "peerfs reject beta" in a.run("status", code=None), what="the quarantine")
    text = a.run("reject", "beta", "--yes")
    assert '  ...\n"..." stands for a file or directory that was deleted' in text, text


def rejection_says_what_stays(make):
    a, b = pair(make)
    checkpoint(a, b)
    b.run("pause")
    write(b.path("new"), os.urandom(100000))
    await_versions(b)
    a.run("retire", "beta", "--force")
    write(a.path("other"), b"other")
    checkpoint(a)
    come_back(a, b)
    eventually(lambda: "peerfs reject beta" in a.run("status", code=None), what="the quarantine")
    eventually(lambda: os.path.exists(a.path("new")), what="the saved file")
    eventually(lambda: "keep the files as they are: peerfs reject" in a.run("status", code=None),
               what="the advice")
    assert "peerfs accept" not in a.run("status", code=None)
    for command in "accept", "reject":
        terminal = Terminal(a, command, "beta")
        terminal.expect("already saved its edits")
        terminal.expect("[y/N]")
        terminal.type("n\n")
        terminal.finish(1)
    text = a.run("reject", "beta", "--yes")
    assert "  new\n" in text and "the copies stay" in text, text
    assert "peerfs accept" not in text + a.run("status", code=None)
    assert read(a.path("new")) == read(b.path("new"))
    os.unlink(a.path("new"))
    same(a, b)
    text = b.run("gc", "docs", "--older-than", "0")
    assert "rejected changes are accepted" in text and "To decide" not in text, text
    a.run("accept", "beta")
    assert "a second time" in a.error, a.error


def rejection_lasts(make):
    """Rejected changes stay rejected after another retirement, and after a later acceptance."""
    a, b = pair(make)
    return_with_file(a, b, "retire", "rejected")
    a.run("reject", "beta", "--yes")
    a.run("retire", "beta", "--force")
    come_back(a, b)
    assert "are quarantined" not in a.run("status", code=None)
    a.run("reject", "beta", "--yes", code=4)
    eventually(lambda: write(b.path("tick"), b"back") is None, what="write access")
    same(a, b)
    return_with_file(a, b, "retire", "wanted")
    text = a.run("accept", "beta")
    assert "a second time" not in a.error, a.error
    assert "rejected earlier" in text and "run: peerfs accept beta docs" in text, text
    eventually(lambda: os.path.exists(a.path("wanted")), what="the accepted file")
    assert "rejected" not in same(a, b)
    assert "rejected earlier" not in a.run("accept", "beta")
    eventually(lambda: os.path.exists(a.path("rejected")), what="the rejected file")


def joins_before_the_news(make):
    """A device that has not heard of its retirement can join again."""
    a, b = pair(make)
    b.run("pause")
    a.run("retire", "beta", "--force")
    a.run("config", "set", "device.listen", f"127.0.0.1:{free_port()}")  # beta cannot find it
    halt(a)
    a.start()
    invitation = a.invite()
    b.run("resume")
    assert not b.status()["retired"]
    assert b.json("join", invitation)["returned"]
    write(a.path("later"), b"later")
    assert "later" in same(a, b)
    b.run("join", invitation, b.dir, code=1)
    assert "already a member" in b.error


def member_joins_again(make):
    """A member stays connected with the others if it tries to join, even if the inviter is down."""
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: b.connected() == 2, what="the connections")
    invitation = a.invite()
    b.run("join", invitation, b.dir, code=1)
    assert "already a member" in b.error
    eventually(lambda: b.connected() == 2, what="the connections")
    halt(a)
    b.run("join", invitation, b.dir, code=1)
    assert "already a member" in b.error and "did not answer" in b.error, b.error
    write(b.path("later"), b"later")
    assert "later" in same(b, c)


def member_joins_with_an_unknown_invitation(make):
    """A member's join exits with 1 if the inviter refuses it too, and gives the reason."""
    a, b = pair(make)
    store = store_of(a)
    halt(a)
    shutil.copytree(store, f"{a.dir}.backup")
    a.start()
    invitation = a.invite()
    halt(a)
    shutil.rmtree(store)
    shutil.copytree(f"{a.dir}.backup", store)
    a.start()
    b.run("join", invitation, b.dir, code=1)
    assert "already a member" in b.error and "was refused" in b.error, b.error
    write(b.path("later"), b"later")
    assert "later" in same(a, b)


def as_reader(make):
    """A reader keeps its saved edits, through gc and a restart, until it may write."""
    a, b = pair(make, keep_versions="0")
    write(b.path("f"), b"base")
    same(a, b)
    b.run("pause")
    write(b.path("f"), LARGE)
    await_versions(b)
    a.run("retire", "beta", "--force")
    os.unlink(a.path("f"))
    checkpoint(a)
    come_back(a, b, "--role", "reader")
    eventually(lambda: os.listdir(b.dir) == ["tick"], what="the checkpoint")
    b.run("gc")
    halt(b)
    b.start()
    a.run("role", "beta", "writer")
    eventually(lambda: contents(a, "f (conflict beta ") == [LARGE], what="the conflict copy")


@helper
def back_up(device):
    """Copy a device's home.  The copy is paused, so that it starts offline."""
    device.run("pause")
    halt(device)
    shutil.copytree(device.home, device.home + ".backup", symlinks=True,
                    ignore=shutil.ignore_patterns("*.sock"))
    device.start()
    device.run("resume")


@helper
def restore(device, in_place):
    """Put the copy back.  In place, the daemon cannot tell that its store is an old one."""
    backup = device.home + ".backup"
    halt(device)
    if not in_place:
        os.rename(device.home, device.home + ".broken")
    for folder, _, files in os.walk(device.home):
        for path in (os.path.join(folder, name) for name in files):
            if not os.path.exists(backup + path[len(device.home):]):
                os.unlink(path)
    shutil.copytree(backup, device.home, dirs_exist_ok=True)
    device.start()


def ended_logs(make):
    """Files from logs that have left the vectors are replaced without a conflict."""
    a, b = pair(make)
    populate(b)
    same(a, b)
    back_up(b)
    restore(b, in_place=False)  # its first log ends
    b.run("resume")
    for _ in range(3):
        write(b.path("tock"), os.urandom(8))
        checkpoint(a, b)
        for device in (a, b):
            device.run("gc", "--older-than", "0")
    c = make("gamma")
    c.join(a.invite())
    names = set(same(a, b, c))
    c.run("pause")
    for device, name in (a, "both"), (b, "edited"), (c, "saved"):
        write(device.path(name), b"new")
    halt(c)
    shutil.rmtree(os.path.join(store_of(c), "index"))
    c.start()
    c.run("resume")
    eventually(lambda: read(a.path("saved")) == b"new", what="the new member's edit")
    assert set(same(a, b, c)) == names
    assert [read(c.path(name)) for name in ("both", "edited")] == [b"new", b"new"]


@helper
def restored(make, in_place):
    a, b = pair(make)
    populate(b)
    same(a, b)
    back_up(b)
    change_meanwhile(b)
    checkpoint(a, b)
    restore(b, in_place)
    edit_offline(b)
    halt(b)  # the edits are in bundles now
    b.start()
    b.run("resume")
    check_rescue(a, b)
    check_stays_resolved(a, b)


def restored_copy(make):
    """The edits on a store that was restored from a backup arrive across several checkpoints."""
    restored(make, in_place=False)


def restored_in_place(make):
    """So do edits whose bundles have numbers that the checkpoint has for others."""
    restored(make, in_place=True)


def open_file_survives_a_load_and_a_restart(make):
    """A write to an open file that a checkpoint lacks is saved, also by the next daemon."""
    a, b = pair(make)
    os.mkdir(b.path("dir"))
    write(b.path("dir/log"), b"base,")
    same(a, b)
    back_up(b)
    os.unlink(a.path("dir/log"))
    checkpoint(a, b)
    restore(b, in_place=False)
    with open(b.path("dir/log"), "ab", buffering=0) as log:
        b.run("resume")
        eventually(lambda: os.path.exists(b.path("tick")) and not os.listdir(b.path("dir")),
                   what="the checkpoint")
        b.run("daemon", "restart")
        log.write(b"late")
    eventually(lambda: contents(a, "dir/log (conflict beta ") == [b"base,late"], what="the copy")
    assert len(os.listdir(a.path("dir"))) == 1
    same(a, b)


def conflict_with_itself(make):
    """A conflict between a device's edits before and after a restore blames no other device."""
    a, b = pair(make)
    write(b.path("f"), b"base")
    same(a, b)
    back_up(b)
    write(b.path("f"), b"before")
    same(a, b)
    restore(b, in_place=False)
    write(b.path("f"), b"after")
    await_versions(b)
    b.run("resume")
    eventually(lambda: b.status()["conflicts"], what="the conflict")
    text = b.run("conflicts")
    assert "restore from a backup" in text and "different computers" not in text, text


def open_file(make):
    """Writes to a file that stays open while the checkpoint drops it are not lost."""
    a, b = pair(make)
    write(b.path("f"), b"base,")
    os.chmod(b.path("f"), 0o600)
    same(a, b)
    back_up(b)
    os.unlink(a.path("f"))
    checkpoint(a, b)
    restore(b, in_place=False)
    with open(b.path("f"), "ab", buffering=0) as f:
        f.write(b"before,")
        b.run("resume")
        eventually(lambda: contents(a, "f") == [b"base,before,"], what="the first copy")
        f.write(b"after")
    eventually(lambda: contents(a, "f") == [b"base,before,", b"base,before,after"],
               what="the second copy")
    assert {mode & 0o777 for name, (mode, _) in same(a, b).items() if name != "tick"} == {0o600}


@helper
def write_until(done, device):
    """Create, write and rename files without a pause.  Any error ends the test."""
    count = 0
    while not done.is_set():
        count += 1
        write(device.path("busy.tmp"), b"%d" % count)
        os.rename(device.path("busy.tmp"), device.path("busy"))
    return count


def writes_wait_for_a_load(make):
    """A program that writes all the time gets no error while its device loads a checkpoint."""
    a, b = pair(make)
    write(b.path("gone"), b"gone")
    same(a, b)
    back_up(b)
    os.unlink(a.path("gone"))
    checkpoint(a, b)
    restore(b, in_place=False)
    done = threading.Event()
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        writer = pool.submit(write_until, done, b)
        try:
            eventually(lambda: os.path.exists(b.path("busy")), what="the first write")
            b.run("resume")
            eventually(lambda: not os.path.exists(b.path("gone")), what="the load")
            eventually(lambda: os.path.exists(a.path("busy")), what="a write after the load")
        finally:
            done.set()
        last = b"%d" % writer.result()
    eventually(lambda: read(a.path("busy")) == last, what="the last write")


def open_while_retired(make):
    """Nor are writes to a file that was created after the retirement, and is still open."""
    a, b = pair(make)
    write(b.path("old"), b"old")
    same(a, b)
    b.run("pause")
    a.run("retire", "beta", "--force")
    checkpoint(a)
    with open(b.path("log"), "ab", buffering=0) as f:
        f.write(b"before,")
        come_back(a, b)
        eventually(lambda: read(a.path("log")) == b"before,", what="the file")
        f.write(b"after")
    eventually(lambda: contents(a, "log") == [b"before,", b"before,after"], what="the copy")


def git(device, *args):
    return subprocess.check_output(
        ["git", "-C", device.path("repo"), "-c", "user.name=n", "-c", "user.email=n@example.org",
         *args], text=True, stderr=subprocess.STDOUT)


def repository(make):
    """A commit of a retired device arrives as a branch, in a repository that git finds intact."""
    a, b = pair(make)
    os.mkdir(b.path("repo"))
    git(b, "init", "-b", "main")
    git(b, "commit", "--allow-empty", "-m", "first")
    same(a, b)
    b.run("pause")
    git(b, "commit", "--allow-empty", "-m", "offline")
    await_versions(b)
    a.run("retire", "beta", "--force")
    git(a, "commit", "--allow-empty", "-m", "online")
    checkpoint(a)
    come_back(a, b)
    eventually(lambda: len(os.listdir(a.path("repo/.git/refs/heads"))) == 2, what="the branch")
    same(a, b)
    subjects = git(a, "log", "--branches", "--format=%s").split()
    assert sorted(subjects) == ["first", "offline", "online"]
    git(a, "fsck", "--strict")


@helper
def edit_without_base(make, cached):
    """Edit a large file of which few bytes are cached, and come back when the others are gone."""
    a, b = pair(make, working_set="0")
    write(a.path("large"), random.Random(2).randbytes(32 << 20))
    eventually(lambda: os.path.getsize(b.path("large")) == 32 << 20, what="the file")
    write(b.path("mine"), b"")
    with open(b.path("large"), "rb", buffering=0) as f:
        f.read(cached)
        for mib in range(32, 0, -1) if cached else ():  # this brings all manifest nodes
            os.pread(f.fileno(), 1, (mib << 20) - 1)
    eventually(lambda: os.path.exists(a.path("mine")), what="the first bundle")
    b.run("pause")
    write(b.path("new"), b"offline")
    with open(b.path("large"), "r+b", buffering=0) as f:
        f.write(b"offline")
    eventually(lambda: b.status()["files_unsealed"] == int(not cached), what="the versions")
    a.run("retire", "beta", "--force")
    os.unlink(a.path("large"))
    checkpoint(a)
    a.run("gc", "--older-than", "0")
    come_back(a, b)
    eventually(lambda: read(a.path("new")) == b"offline", what="the other edit")
    return a, b


def lost_base(make):
    """The log names an edited file whose unchanged parts no device has any more."""
    _, b = edit_without_base(make, cached=1 << 20)
    eventually(lambda: "large: this computer's version is incomplete" in b.log_text())
    [name] = [name for name in os.listdir(b.dir) if name.startswith("large (conflict beta ")]
    with open(b.path(name), "rb", buffering=0) as f:
        assert f.read(7) == b"offline"


def stuck_draft(make):
    """An edit that can never become a version is named too, and holds up nothing else."""
    a, b = edit_without_base(make, cached=0)
    eventually(lambda: "large: this computer's edit cannot be saved" in b.log_text())
    write(b.path("later"), b"later")
    eventually(lambda: read(a.path("later")) == b"later", what="a later change")


def version_count(device, name):
    output = device.run("versions", device.path(name), "--json", code=None)
    return len(json.loads(output)["versions"]) if device.code == 0 else 0


def history(make):
    """A new member gets the history, and still has it after a restart and with a new index."""
    a, b = make("alpha"), make("beta")
    a.create()
    for data in (b"one", b"two", b"three"):
        write(a.path("f"), data)
        await_versions(a)
    write(a.path("removed"), LARGE)
    await_versions(a)
    os.unlink(a.path("removed"))
    checkpoint(a)
    b.join(a.invite())
    eventually(lambda: version_count(b, "f") == 3, what="the history")
    assert b.status()["checkpoints"]["truncated"]
    b.run("restore", b.path("removed"))
    assert same(a, b)["removed"][1] == LARGE
    halt(a)
    store = b.status()["store"]
    for loses_index in (False, True):
        b.run("gc")
        halt(b)
        if loses_index:
            shutil.rmtree(os.path.join(store, "index"))
        b.start()
        assert version_count(b, "f") == 3


def erased_history(make):
    """A new member shows a past instant only if the member that sent its history could."""
    a = make("alpha")
    a.create()
    write(a.path("f"), b"first")
    await_versions(a)
    instant = int(time.time()) + 1
    eventually(lambda: time.time() > instant + 0.1, what="the next second")
    past = time.strftime(".peerfs/at/%Y-%m-%dT%H:%M:%S.000Z/f", time.gmtime(instant))
    write(a.path("f"), b"second")
    checkpoint(a)
    b, c = make("beta"), make("gamma")
    b.join(a.invite())
    eventually(lambda: read(b.path(past)) == b"first", what="the history")
    b.run("leave", "docs", "--force")
    a.run("gc", "--older-than", "0")
    c.join(a.invite())
    eventually(lambda: read(c.path("f")) == b"second", what="the tree")
    eventually(lambda: c.status()["checkpoints"]["history"] == "partial", what="the history")
    with pytest.raises(OSError) as refusal:
        read(c.path(past))
    assert refusal.value.errno == errno.ENODATA


def history_comes_from_the_member_that_has_most(make):
    a, b = pair(make)
    for contents in b"1", b"2", b"3":
        write(a.path("f"), contents)
        await_versions(a)
        same(a, b)
    checkpoint(a, b)
    a.run("gc", "--older-than", "0")
    assert (version_count(a, "f"), version_count(b, "f")) == (1, 3)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: read(c.path("f")) == b"3", what="the tree")
    eventually(lambda: c.status()["checkpoints"]["history"] == "complete", what="the history")
    assert version_count(c, "f") == 3
