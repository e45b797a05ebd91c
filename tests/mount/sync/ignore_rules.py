# SPDX-License-Identifier: MIT
"""Ignore rules with repositories, the trash and remote renames, and "peerfs ignore apply"."""

import errno
import os
import random
import shutil
import sqlite3
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import Device, eventually, freeze, pair, read, same, tree, write
from reports import is_ignored
from terminal import Terminal

MIB = 1 << 20


def rules(device, *lines):
    write(device.path(".peerfsignore"), "\n".join(lines).encode())


def put(device, *names):
    for name in names:
        os.makedirs(os.path.dirname(device.path(name)), exist_ok=True)
        write(device.path(name), os.fsencode(name))


def files(device, top=""):
    return {os.path.relpath(os.path.join(at, name), device.dir)
            for at, _, names in os.walk(device.path(top)) for name in names} - {".peerfsignore"}


def ignored(device):
    return {name for name in files(device)
            if not os.path.islink(device.path(name)) and is_ignored(device, name)}


def shows(device, *names):
    eventually(lambda: files(device) == set(names), what=f"{names} on {device.name}")


def move(device, old, new):
    os.rename(device.path(old), device.path(new))


def git(device, top, *args):
    return subprocess.check_output(["git", "-C", device.path(top), "-c", "user.name=u", "-c",
                                    "user.email=u@example.org",
                                    "-c", "init.defaultBranch=main", *args], text=True)


def commit(device, top):
    git(device, top, "commit", "-q", "--allow-empty", "-m", "text")


def plan(device, *path):
    return {e["path"]: e["action"]
            for e in device.json("ignore", "apply", "--dry-run", *path)["entries"]}


def apply(device, *path, code=0):
    return device.run("ignore", "apply", "--yes", *path, code=code)


def alone(one, *lines):
    one.create()
    rules(one, *lines)
    return one


def repositories_stay_whole(make):
    one = alone(make("one"), "*.idx", "logs", "tags", "build/", "*.d", ".env", "**/.git/hooks/",
                "*.tmp")
    git(one, "", "init", "-q", "--template=", "r")
    commit(one, "r")
    for args in ("tag", "v1"), ("branch", "build/ci"), ("repack", "-q"):
        git(one, "r", *args)
    for bare in "bare.git", "plain", "late.tmp":
        git(one, "", "init", "-q", "--bare", "--template=", bare)
        git(one, "r", "push", "-q", "--mirror", one.path(bare))
        git(one, bare, "repack", "-q")
        put(one, bare + "/logs/HEAD")
    move(one, "late.tmp", "late")
    local = {"r/a.idx", "r/.git/hooks/x", "r/.git/x.lock", "bare.git/work/.env", "r/.git/work/.env",
             "no.git/logs/x"}
    put(one, "h/.hg/store/a.d", "s/.svn/tags/x", "j/.jj/logs/x", "r/.git/work/.git", *local)
    assert ignored(one) == local and not plan(one)


def repositories_keep_their_side(make):
    one = alone(make("one"), "/mine/.git")
    for top in "mine", "ours":
        git(one, "", "init", "-q", "--template=", top)
    rules(one, "/ours/.git")
    for top in "mine", "ours":
        commit(one, top)
    assert ignored(one) == files(one, "mine") and "partly" not in one.run("status")
    assert plan(one) == {"mine/.git": "share", "ours/.git": "unshare"}
    apply(one)
    for top in "mine", "ours":
        commit(one, top)
        git(one, top, "fsck")
    assert ignored(one) == files(one, "ours") and not plan(one)


def apply_in_both_directions(make):
    a, b = pair(make)
    rules(a, "*.mp4", "old/", ".env")
    put(a, "\udcff.mp4", "old/sub/f", "old/.env", ".env", "lib/sub/f")
    move(a, ".env", ".env~")
    os.link(a.path("lib/sub/f"), a.path("lib/again"))
    os.symlink("sub/f", a.path("lib/link"))
    os.mkdir(a.path("lib/empty"), 0o710)
    os.setxattr(a.path("lib/sub"), "user.x", b"y")
    shows(b, *files(a, "lib"))
    write(b.path("lib/remote"), random.randbytes(MIB))
    eventually(lambda: os.path.getsize(a.path("lib/remote")) == MIB, what="the file")
    before = tree(b.path("lib"))
    rules(a, "lib/", ".env")
    assert "no rule ignores them: old, " in a.run("status")
    assert "a rule ignores it: lib" in a.run("status")
    a.run("ignore", "apply", code=2)
    assert len(plan(a)) == 3 and plan(a, a.path("lib")) == {"lib": "unshare"}
    b.stop()
    a.stop_awaiting()
    apply(a, a.path("lib"), code=6)
    assert not ignored(a) & files(a, "lib")
    b.start()
    eventually(lambda: a.connected() == 1, what="the session")
    with open(a.path("old/sub/f"), "ab", buffering=0) as held:
        assert "peerfs restore PATH && peerfs ignore apply PATH" in apply(a)
        held.write(b"!")
    shows(b, "\udcff.mp4", "old/sub/f")
    eventually(lambda: read(b.path("old/sub/f")) == b"old/sub/f!", what="the write")
    eventually(lambda: not os.path.exists(b.path("lib")), what="the end")
    assert tree(a.path("lib")) == before
    assert os.listxattr(a.path("lib/sub")) == ["user.x"] and not plan(a)
    b.run("restore", b.path("lib"))
    apply(b, b.path("lib"))
    assert tree(b.path("lib")) == before and is_ignored(b, "lib")
    put(b, "last")
    eventually(lambda: os.path.exists(a.path("last")) and not plan(a), what="the second removal")
    assert tree(a.path("lib")) == before


def apply_refuses(make):
    """It moves only what was confirmed, replaces nothing, and keeps a database with its journal."""
    a, b = pair(make)
    write(a.path(".peerfsignore.local"), b"both\ndir\n")
    put(a, "both", "dir/key", "dir/plain")
    write(b.path("both"), b"theirs")
    eventually(lambda: plan(a) == {"both": "unshare"}, what="the other file")
    apply(a, code=8)
    write(a.path(".peerfsignore.local"), b"")
    apply(a, a.path("both"), code=8)
    rules(a, "key")
    terminal = Terminal(a, "ignore", "apply", a.path("dir"))
    terminal.expect("[y/N]")
    rules(a, "other")
    terminal.type("y\n")
    terminal.finish(1)
    rules(a, "{key,other}")
    apply(a, a.path("dir"), code=1)
    assert is_ignored(a, "dir")
    assert (read(a.path("both")), read(b.path("both"))) == (b"both", b"theirs")
    database = sqlite3.connect(a.path("x.db"))
    database.executescript("pragma journal_mode=wal; create table t(x); insert into t values(7)")
    rules(a, "*.db")
    apply(a, a.path("x.db"), code=1)
    database.close()
    apply(a, a.path("x.db"))
    database = sqlite3.connect(a.path("x.db"))
    assert is_ignored(a, "x.db") and database.execute("select x from t").fetchall() == [(7,)]
    database.close()


def resolve_names_a_hidden_result(make):
    a, b = pair(make)
    put(a, "d/notes", "d/plain")
    same(a, b)
    a.run("pause")
    write(a.path(".peerfsignore.local"), b"notes\n")
    apply(a)
    os.unlink(a.path("d/plain"))
    for name in "d/notes", "d/plain":
        write(b.path(name), b"theirs")
    eventually(lambda: not b.status()["files_unsealed"], what="the versions")
    a.run("resume")
    eventually(lambda: a.status()["conflicts"] == 2, what="the conflicts")
    said = a.run("resolve", a.dir, "--all", "--keep", "theirs")
    assert f"{a.path('d/notes')}: an ignored copy" in said and "plain" not in said, said
    assert read(a.path("d/notes")) == b"d/notes"
    os.unlink(a.path("d/notes"))
    eventually(lambda: read(a.path("d/notes")) == b"theirs", what="the shared file")


def ignored_files_follow(make):
    """Swapped, reused and occupied names, while the folder is unmounted; not into the trash."""
    a, b = pair(make)
    rules(a, ".env", "/one/private/")
    names = ["one", "two", "top/sub", "reused", "gone", "from", "trashed"]
    put(a, *(name + "/c" for name in names))
    shows(b, *files(a))
    put(b, "one/private/key", *(name + "/.env" for name in names))
    b.run("umount", b.dir)
    b.stop()
    shutil.rmtree(a.path("gone"))
    os.makedirs(a.path(".Trash-0/files"))
    for step in ("one t", "two one", "t two", "top/sub sub", "top sub/top", "reused kept",
                 "from gone",
                 "trashed .Trash-0/files/t"):
        move(a, *step.split())
    put(a, "reused/new")
    b.run("daemon", "start")
    eventually(lambda: a.connected() == 1, what="the session")
    a.run("wait", "--pushed", "--timeout", "60")
    assert not b.status()["mount"]
    b.start()
    expected = {"two/.env": b"one/.env", "one/.env": b"two/.env", "sub/.env": b"top/sub/.env",
                "kept/.env": b"reused/.env", "gone/.env": b"gone/.env",
                "gone/.env.moved": b"from/.env",
                "trashed/.env": b"trashed/.env", "two/private/key": b"one/private/key"}
    eventually(lambda: {name.split("-")[0]: read(b.path(name)) for name in ignored(b)} == expected,
               what="the moves")
    assert set(os.listdir(b.dir)) - {"trashed"} <= set(os.listdir(a.dir))
    put(b, "two/private/new")
    assert is_ignored(b, "two/private/new")


def trash_changes_nothing(make):
    a, b = pair(make)
    for trash, rule in (".Trash-1000", ""), (".Trash-1001", ".Trash-*"), (".Trash/1000", ""):
        rules(a, "private/", "*.o", rule)
        put(a, "private/key", "private/linked", "album/photo", "album/x.o",
            trash + "/info/key.trashinfo")
        shows(b, "album/photo")
        os.mkdir(a.path(trash, "files"))
        os.link(a.path("private/linked"), a.path(trash, "files/linked"))
        for old, new in ("private/key", "key"), ("private", "private.2"), ("album", "album"):
            move(a, old, f"{trash}/files/{new}")
        photo = trash + "/files/album/photo"
        shows(b, photo)
        assert len(ignored(a)) == 5 and not plan(a)
        shutil.rmtree(a.path(trash, "files"))
        shows(b)
        a.run("restore", a.path(photo))
        move(a, photo, "photo")
        shows(b, "photo")
        os.unlink(a.path("photo"))
        shutil.rmtree(a.path(trash))


def links_copy(make):
    one = alone(make("one"), "tmp/")
    put(one, "tmp/mail")
    with open(one.path("tmp/mail"), "ab", buffering=0) as held:
        os.link(one.path("tmp/mail"), one.path("mail"))
        held.write(b" secret")
    os.link(one.path("mail"), one.path("tmp/back"))
    assert read(one.path("mail")) == read(one.path("tmp/back")) == b"tmp/mail"
    assert read(one.path("tmp/mail")) == b"tmp/mail secret"
    assert ignored(one) == {"tmp/mail", "tmp/back"}


def fill(device, top, count=600):
    put(device, *(f"{top}/{k % 3}/{k}" for k in range(count)))
    write(device.path(top, "2/large"), random.randbytes(5 * MIB))
    return tree(device.path(top))


@pytest.mark.slow(4)
def large_renames(make):
    """Open files go on.  A write during the copy is answered, fails the rename, and is kept."""
    one = alone(make("one"), "*.tmp", "*.o")
    put(one, "d.tmp/log", "d.tmp/x.o")
    before = fill(one, "d.tmp")
    with open(one.path("d.tmp/log"), "ab", buffering=0) as log, ThreadPoolExecutor() as pool:
        move(one, "d.tmp", "d")
        assert tree(one.path("d")) == before and ignored(one) == {"d/x.o"}
        move(one, "d", "e.tmp")
        assert tree(one.path("e.tmp")) == before
        assert ignored(one) == files(one) == files(one, "e.tmp")
        renaming, count = pool.submit(move, one, "e.tmp", "e"), 0
        while not renaming.done():
            count += log.write(b"x")
    assert renaming.exception().errno == errno.EXDEV and not os.path.exists(one.path("e"))
    assert read(one.path("e.tmp/log")) == b"d.tmp/log" + b"x" * count
    assert set(tree(one.path("e.tmp"))) == set(before)


@pytest.mark.slow(4)
def interrupted_apply(make):
    one = alone(make("one"), "d/")
    before = fill(one, "d")
    for rule in "", "d/":
        rules(one, rule)
        pid = one.pid()
        with ThreadPoolExecutor() as pool:
            pool.submit(apply, one, code=None)
            eventually(lambda r=rule: is_ignored(one, "d/0/0") == bool(r), what="the first file",
                       pause=0.001)
            freeze(pid)
            one.kill(pid)
        one.unmount()
        one.start()
        assert tree(one.path("d")) == before
        apply(one)
        assert tree(one.path("d")) == before
        assert ignored(one) == (files(one) if rule else set()) and not plan(one)


class OnSmallDisk(Device):
    def init(self, listen):
        os.makedirs(self.home, exist_ok=True)
        subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=256m,mode=700", "tmpfs",
                               self.home])
        super().init(listen)


def full_disk_loses_nothing(make):
    one = alone(make("one", OnSmallDisk), "*.tmp")
    put(one, "d.tmp/a", "d.tmp/z")
    write(one.path("d.tmp/large"), random.randbytes(16 * MIB))
    before = tree(one.path("d.tmp"))
    with open(one.home + "/filler", "wb") as filler:
        os.posix_fallocate(filler.fileno(), 0, shutil.disk_usage(one.home).free - 8 * MIB)
    with pytest.raises(OSError, match="No space"):
        move(one, "d.tmp", "d")
    assert tree(one.path("d.tmp")) == before
    write(one.path(".peerfsignore"), b"")
    apply(one, code=11)
    assert tree(one.path("d.tmp")) == before
    os.unlink(one.home + "/filler")
    apply(one)
    assert tree(one.path("d.tmp")) == before and not ignored(one)


def syncthing_syntax(make):
    one = alone(make("one"), "// {a,b}", "(?d)cache", "(?i)(?d)*.key", "(?i)!open.key",
                "!(?d)b.key", "(?d)x/y", "(?d)/top", "**/z")
    local = {"cache/f", "A.KEY", "deep/x/y", "top"}
    put(one, "Cache/f", "OPEN.key", "b.key", "deep/top", *local)
    assert ignored(one) == local and "ignore_error" not in one.status()
    for line in "#include more", "#escape=|", "*.{a,b}", "a**b", "(?di)x", "(?i)ä", "a/b", "!first":
        rules(one, "// from Syncthing", line, "last")
        assert ".peerfsignore: line 2 " in one.status()["ignore_error"], line


def syncthing_classes_match_characters(make):
    one = alone(make("one"), "(?d)[ぁ-ん].txt", "(?d)é?", "build/out")
    put(one, "の.txt", "ノ.txt", "éß", "ũß")
    assert ignored(one) == {"の.txt", "éß"} and "ignore_error" not in one.status()


def a_new_pnpm_store_stays_on_its_device(make):
    a, b = pair(make)
    for device in a, b:
        put(device, ".pnpm-store/v10/index", f".pnpm-store/v10/{device.name}")
    put(a, "site/.pnpm-store/f", ".pnpm-store2/f")
    shows(b, ".pnpm-store/v10/index", f".pnpm-store/v10/{b.name}", "site/.pnpm-store/f",
          ".pnpm-store2/f")
    assert ignored(a) == {".pnpm-store/v10/index", f".pnpm-store/v10/{a.name}"}
    assert "ignored by the built-in rule for pnpm's store" in a.run("why", a.path(".pnpm-store"))
    assert not a.json("ignore", "apply", "--dry-run")["entries"]
