# SPDX-License-Identifier: MIT
"""two-conflicts - conflicts are listed with both sides and their base, and ended for everyone"""

import errno
import os
import subprocess
import threading
import time

import pytest

from daemons import halt
from devices import PEERFS, eventually, pair, read, same, write
from reports import conflicts


def sealed(device):
    """All that was written is versions; they may wait for somebody to send them to."""
    return not device.status()["files_unsealed"]


def apart(a, b, on_a, on_b):
    """Each does its part while the other is away, b the later; then they meet."""
    halt(b)
    on_a()
    eventually(lambda: sealed(a), what="the versions of " + a.name)
    halt(a)
    b.start()
    on_b()
    eventually(lambda: sealed(b), what="the versions of " + b.name)
    a.start()
    eventually(lambda: a.connected() and b.connected(), what="a session")
    same(a, b)


def agree(a, b):
    """The list, which is the same on both, whoever looks."""
    same(a, b)
    # The trees are equal before a change that loses, such as a removal, has arrived.
    eventually(lambda: conflicts(a) == conflicts(b), what="equal lists of conflicts")
    return conflicts(a)


def ended(a, b):
    """Once is enough: nobody lists it any more."""
    eventually(lambda: not conflicts(a) and not conflicts(b), what="the end of it")
    same(a, b)
    assert sorted(os.listdir(a.dir)) == sorted(os.listdir(b.dir))


def edited_twice(make, base=b"base"):
    a, b = pair(make)
    write(a.path("f.txt"), base)
    same(a, b)
    eventually(lambda: sealed(a), what="a version")
    apart(a, b, lambda: write(a.path("f.txt"), b"of a"), lambda: write(b.path("f.txt"), b"b's own"))
    return a, b


def equal_contents_saved_after_the_other_file_arrived(make):
    """The versions are not concurrent, so both stay.  The list must not claim that they differ."""
    a, b = pair(make)
    b.run("pause")
    eventually(lambda: not a.connected(), what="the disconnection")
    write(a.path("n"), b"same")
    eventually(lambda: sealed(a), what="a version")
    with open(b.path("n"), "wb", buffering=0) as file:
        b.run("resume")
        eventually(lambda: read(b.path("n")) == b"same", what="the other file")
        file.write(b"same")
    eventually(lambda: [read(a.path(name)) for name in os.listdir(a.dir)] == [b"same"] * 2,
               what="both files")
    assert "two computers each put a file under the same name" in a.run("conflicts")


def copies(device):
    return [n for n in os.listdir(device.dir) if "(conflict" in n]


def listing(make):
    """Who, when, the other side and the base, each conflict once."""
    a, b = edited_twice(make)
    c, = agree(a, b)
    copy, = copies(a)
    assert c["path"] == "/" + copy and c["kind"] == "content", c
    assert (c["device"], c["size"]) == ("alpha", 4), c
    with_b = c["with"]
    assert (with_b["path"], with_b["device"], with_b["size"]) == ("/f.txt", "beta", 7), c
    assert (c["base"]["device"], c["base"]["size"]) == ("alpha", 4), c
    assert c["base"]["time_ms"] < c["time_ms"] < with_b["time_ms"] <= time.time() * 1000
    text = b.run("conflicts")
    assert "base" in text and "beta" in text and "edited twice" in text
    a.run("resolve", a.path("f.txt"), code=2)
    a.run("resolve", a.path("none"), "--keep", "mine", code=10)
    a.run("resolve", a.path("f.txt"), "--keep", "other", code=8)
    assert copy in a.error


def resolved(make, who, keep, want):
    """One command on one device; what is left is the same on both."""
    a, b = edited_twice(make)
    agree(a, b)
    d = a if who == "a" else b
    d.run("resolve", d.path("f.txt"), "--keep", keep)
    ended(a, b)
    assert os.listdir(a.dir) == ["f.txt"]
    assert read(a.path("f.txt")) == read(b.path("f.txt")) == want
    d.run("resolve", d.path("f.txt"), "--keep", keep, code=10)
    assert "it has no conflict" in d.error


def keep_mine(make):
    """The device's own version stays: here the one that had lost the name."""
    resolved(make, "a", "mine", b"of a")


def keep_theirs(make):
    """The other device's version stays."""
    resolved(make, "a", "theirs", b"b's own")


def keep_theirs_there(make):
    """The same on the other device, whose name it is."""
    resolved(make, "b", "theirs", b"of a")


def keep_base(make):
    """Neither: what both had before."""
    resolved(make, "b", "base", b"base")


@pytest.mark.slow(15)
def keep_base_while_written(make):
    """A file that a program writes to all the time cannot go back, and is named: not the copy beside it."""
    a, b = edited_twice(make)
    agree(a, b)
    done = threading.Event()

    def writes():
        with open(a.path("f.txt"), "r+b", buffering=0) as f:
            while not done.wait(0.01):
                f.write(b"and on")

    writer = threading.Thread(target=writes)
    writer.start()
    try:
        eventually(lambda: not sealed(a), what="the first write")
        a.run("resolve", a.path("f.txt"), "--keep", "base", code=None)
        assert a.code and a.path("f.txt") + ": it is being written" in a.error, a.error
    finally:
        done.set()
        writer.join()
    a.run("resolve", a.path("f.txt"), "--keep", "base")
    ended(a, b)
    assert read(b.path("f.txt")) == b"base"


def keep_both(make):
    """Both stay as they are shown, as files of their own."""
    a, b = edited_twice(make)
    copy, = copies(a)
    b.run("resolve", b.path(copy), "--keep", "both")
    ended(a, b)
    assert read(b.path(copy)) == read(a.path(copy)) == b"of a"
    assert read(b.path("f.txt")) == read(a.path("f.txt")) == b"b's own"
    write(b.path(copy), b"still a file")
    same(a, b)
    assert not conflicts(b)


def keep_named(make):
    """The one to stay is named, and takes the name."""
    a, b = edited_twice(make)
    copy, = copies(a)
    a.run("resolve", a.path(copy), "--keep", a.path(copy))
    ended(a, b)
    assert os.listdir(b.dir) == ["f.txt"] and read(b.path("f.txt")) == b"of a"
    # What was not kept is history.
    b.run("restore", b.path("f.txt"))
    eventually(lambda: read(a.path("f.txt")) == b"b's own", what="the other one")


def deleted(make):
    """Simply removing the copy ends it; so does removing the file that has the name."""
    a, b = edited_twice(make)
    copy, = copies(a)
    os.unlink(b.path(copy))
    ended(a, b)
    assert os.listdir(a.dir) == ["f.txt"] and read(a.path("f.txt")) == b"b's own"


def renamed(make):
    """Simply renaming the copy ends it, over the file or elsewhere."""
    a, b = edited_twice(make)
    copy, = copies(a)
    os.rename(a.path(copy), a.path("f.txt"))
    ended(a, b)
    assert os.listdir(b.dir) == ["f.txt"] and read(b.path("f.txt")) == b"of a"
    apart(a, b, lambda: write(a.path("f.txt"), b"again"), lambda: write(b.path("f.txt"), b"and b"))
    copy, = copies(b)
    os.rename(b.path(copy), b.path("aside.txt"))
    ended(a, b)
    assert read(a.path("aside.txt")) == b"again" and read(a.path("f.txt")) == b"and b"


def chosen_while_written(make):
    """One device renames the copy over the file while the other writes to the copy: that is one file."""
    a, b = edited_twice(make)
    copy, = copies(a)
    apart(a, b, lambda: os.rename(a.path(copy), a.path("f.txt")), lambda: write(b.path(copy), b"written on"))
    assert not agree(a, b) and os.listdir(a.dir) == ["f.txt"], os.listdir(a.dir)
    assert read(a.path("f.txt")) == b"written on" and os.stat(b.path("f.txt")).st_nlink == 1
    a.run("restore", a.path("f.txt"))  # what was chosen is a version of it
    assert read(a.path("f.txt")) == b"of a"


def touched_while_removed(make):
    """A new mode or time of a copy does not bring it back."""
    a, b = edited_twice(make)
    copy, = copies(a)
    apart(a, b, lambda: os.unlink(a.path(copy)), lambda: (os.chmod(b.path(copy), 0o600), os.utime(b.path(copy))))
    assert not agree(a, b) and os.listdir(a.dir) == ["f.txt"], os.listdir(a.dir)


def replace(device, name, data):
    write(device.path(name + "~"), data)
    eventually(lambda: sealed(device), what="a version")
    os.rename(device.path(name + "~"), device.path(name))


def touched_and_both_removed(make):
    """A copy that was touched is a file like any other: it can go with its neighbour, and come back."""
    a, b = edited_twice(make)
    copy, = copies(a)
    os.chmod(a.path(copy), 0o600)
    before = same(a, b)
    apart(a, b, lambda: os.unlink(a.path("f.txt")), lambda: os.unlink(b.path(copy)))
    assert not os.listdir(a.dir)
    for name in "f.txt", copy:
        a.run("restore", a.path(name))
    assert same(a, b) == before


def saved_by_rename(make):
    """Two editors that save by rename: the base is the file that both replaced."""
    a, b = pair(make)
    write(a.path("f"), b"the base")
    same(a, b)
    eventually(lambda: sealed(a), what="a version")
    apart(a, b, lambda: replace(a, "f", b"a's"), lambda: replace(b, "f", b"that of b"))
    c, = agree(a, b)
    assert c["kind"] == "name" and c["base"]["size"] == 8, c
    b.run("resolve", b.path("f"), "--keep", "base")
    ended(a, b)
    assert os.listdir(a.dir) == ["f"] and read(a.path("f")) == b"the base"


def saved_and_edited(make):
    """A save by rename against an edit is one conflict, whoever was later, and ends with its copy."""
    a, b = pair(make)
    for name in ("early", "late"):
        write(a.path(name), b"base")
    same(a, b)
    eventually(lambda: sealed(a), what="versions")
    apart(a, b, lambda: (replace(a, "early", b"saved"), write(a.path("late"), b"edit")),
          lambda: (write(b.path("early"), b"edited"), replace(b, "late", b"saved by b")))
    c = agree(a, b)
    assert [(x["kind"], x["with"]["path"], x["base"]["size"]) for x in c] == \
        [("name", "/early", 4), ("name", "/late", 4)], c
    for name in copies(a):
        os.unlink(a.path(name))
    ended(a, b)
    assert read(b.path("early")) == b"edited" and read(b.path("late")) == b"saved by b"


def saving_goes_on(make):
    """Who goes on writing keeps the conflicts as they are: what contends with what, and the base."""
    a, b = pair(make)
    for name in "fgh":
        write(a.path(name), b"base")
    os.symlink("base", a.path("link"))
    same(a, b)
    eventually(lambda: sealed(a), what="versions")

    def links(device):
        os.symlink(device.name, device.path("new"))
        os.rename(device.path("new"), device.path("link"))

    apart(a, b, lambda: (replace(a, "f", b"1"), replace(a, "f", b"22"), replace(a, "h", b"1"),
                         write(a.path("g"), b"1"), eventually(lambda: sealed(a), what="versions"),
                         write(a.path("g"), b"22"), links(a)),
          lambda: (replace(b, "f", b"55555"), write(b.path("g"), b"55555"),
                   write(b.path("h"), b"55555"), links(b)))
    for again in (None, lambda: [replace(a, n, b"by rename") for n in "fgh"],
                  lambda: [write(b.path(n), b"in place") for n in "fgh"]):
        if again:
            again()
        got = {c["with"]["path"]: c.get("base", {}).get("size") for c in agree(a, b)}
        assert got == {"/f": 4, "/g": 4, "/h": 4, "/link": None}, got
    assert "symlink, " + a.path("link") in a.run("conflicts")


def pasted(make):
    """What is listed can be given to resolve as it stands, in any directory."""
    for side in ("header", "other"):
        a, b = pair(lambda n, side=side: make(n + side))
        write(a.path("it's f"), b"base")
        same(a, b)
        eventually(lambda a=a: sealed(a), what="a version")
        apart(a, b, lambda: write(a.path("it's f"), b"1"), lambda: write(b.path("it's f"), b"22"))
        lines = a.run("conflicts").splitlines()
        path = lines[0].rsplit(": ", 1)[0] if side == "header" else \
            [x for x in lines if x.lstrip().startswith(("mine", "theirs"))][1].split(", ", 2)[2]
        subprocess.run(f'cd / && "$PEERFS" resolve {path} --keep mine', shell=True, check=True,
                       env=dict(a.environ, PEERFS=PEERFS))
        ended(a, b)


def many_at_once(make):
    """Several paths, or all below a directory, end with one command, which tells what did not."""
    a, b = pair(make)
    os.makedirs(a.path("d", "e"))
    os.mkdir(a.path("d", "gone"))
    names = ["f", "g", "h", "d/i", "d/j", "d/e/k"]
    for name in names:
        write(a.path(name), b"base")
    same(a, b)
    eventually(lambda: sealed(a), what="versions")
    apart(a, b, lambda: ([write(a.path(n), b"of a") for n in names],
                         write(a.path("d", "gone", "new"), b"filled")),
          lambda: ([write(b.path(n), b"b's own") for n in names], os.rmdir(b.path("d", "gone"))))
    assert len(agree(a, b)) == len(names) + 1
    copy = next(c for c in copies(a) if c.startswith("f"))
    # A file and its copy are one conflict; what is not there does not keep the others.
    assert "2 conflicts" in a.run("resolve", a.path("f"), a.path(copy), a.path("g"), a.path("none"),
                                  "--keep", "mine", code=3)
    assert read(a.path("f")) == read(a.path("g")) == b"of a" and len(agree(a, b)) == 5
    out = a.run("resolve", a.path("d"), "--all", "--keep", "theirs", code=3)
    assert "3 conflicts" in out and "not resolved: " + a.path("d/gone") in out, out
    assert read(a.path("d/e/k")) == read(a.path("d/i")) == b"b's own"
    a.run("resolve", a.path("d"), "--all", "--keep", "both")
    assert [c["with"]["path"] for c in agree(a, b)] == ["/h"]
    a.run("resolve", a.path("d"), "--all", "--keep", "both", code=10)
    a.run("resolve", a.dir, "--all", "--keep", "base")
    ended(a, b)
    assert read(b.path("h")) == b"base"


@pytest.mark.slow(2)
def edited_while_removed(make):
    """A file that was removed there and edited here stays, is listed, and is kept or not."""
    for keep in ("both", "base", "mine", "theirs", None):
        a, b = pair(lambda n, keep=keep: make(n + (keep or "")))
        write(a.path("f"), b"base")
        same(a, b)
        eventually(lambda: sealed(a), what="a version")
        apart(a, b, lambda: (write(a.path("f"), b"edited"), eventually(lambda: sealed(a)),
                             write(a.path("f"), b"edited again")), lambda: os.unlink(b.path("f")))
        c, = agree(a, b)
        assert c["kind"] == "kept" and c["base"]["size"] == 4, c
        assert (c["device"][:5], c["with"]["device"][:4], c["with"]["state"]) == \
            ("alpha", "beta", "removed"), c
        if keep:
            b.run("resolve", b.path("f"), "--keep", keep)
        else:
            os.unlink(b.path("f"))
        ended(a, b)
        stays = {"both": b"edited again", "base": b"base", "theirs": b"edited again"}.get(keep)
        assert os.listdir(a.dir) == (["f"] if stays else [])
        eventually(lambda: os.path.lexists(b.path("f")) == bool(stays), what="what the kernel has")
        assert not stays or read(b.path("f")) == stays


def written_after_it_was_replaced(make):
    """What is written and synced through a handle stays, though another device saved over the file or removed it."""
    a, b = pair(make)
    names = ("saved", "removed", "closed", "mine", "read")
    for name in names:
        write(a.path(name), b"base")
    same(a, b)
    eventually(lambda: sealed(a), what="versions")
    held = {name: os.open(a.path(name), os.O_RDWR) for name in names[:-1]}
    only_read = os.open(a.path("read"), os.O_RDONLY)
    replace(b, "saved", b"saved by b")
    os.unlink(b.path("removed"))
    os.unlink(b.path("closed"))
    os.unlink(b.path("read"))
    os.unlink(a.path("mine"))
    eventually(lambda: os.listdir(a.dir) == ["saved"] and read(a.path("saved")) == b"saved by b",
               what="what b did")
    os.close(held.pop("closed"))
    try:
        os.open("/proc/self/fd/%d" % only_read, os.O_RDWR)
        assert False, "what is written to it would be lost"
    except OSError as e:
        assert e.errno == errno.ESTALE, e
    assert os.pread(only_read, 100, 0) == b"base"
    os.close(only_read)
    for name, fd in held.items():
        os.write(fd, b"written to " + name.encode())
        os.fsync(fd)
        os.close(fd)
    eventually(lambda: sealed(a), what="versions")
    c = agree(a, b)
    assert sorted(x["kind"] for x in c) == ["kept", "name"], c
    assert sorted(read(b.path(n)) for n in os.listdir(b.dir)) == \
        [b"saved by b", b"written to removed", b"written to saved"], os.listdir(b.dir)


def only_looked_at(make):
    """Who opens a copy for writing and writes nothing has not edited it: others end the conflict."""
    def look(d, name):
        os.close(os.open(d.path(name), os.O_RDWR))

    a, b = edited_twice(make)
    copy, = copies(a)
    apart(a, b, lambda: look(a, copy), lambda: os.unlink(b.path(copy)))
    assert os.listdir(a.dir) == ["f.txt"] and not agree(a, b), os.listdir(a.dir)
    apart(a, b, lambda: write(a.path("f.txt"), b"of a"), lambda: write(b.path("f.txt"), b"b again"))
    copy, = copies(a)
    apart(a, b, lambda: look(a, copy), lambda: b.run("resolve", b.path("f.txt"), "--keep", "mine"))
    assert os.listdir(a.dir) == ["f.txt"] and not agree(a, b), os.listdir(a.dir)


def read_to_its_end(make):
    """A copy that is open is read to its end after it was removed, here or there, as any file is."""
    a, b = edited_twice(make)
    copy, = copies(a)
    fds = [os.open(d.path(copy), os.O_RDONLY) for d in (a, b)]
    os.unlink(b.path(copy))
    for fd in fds:
        eventually(lambda fd=fd: os.fstat(fd).st_nlink == 0, what="the end of the copy")
        assert os.fstat(fd).st_size == 4
        assert os.pread(fd, 100, 0) == b"of a"
        os.close(fd)


def ended_before_an_upgrade(make):
    """A copy that ends while it is open can be written to, also under the next daemon."""
    a, b = pair(make)
    write(a.path("f"), b"base")
    same(a, b)
    with open(a.path("f"), "r+b", buffering=0) as first:
        with open(b.path("f"), "r+b", buffering=0) as second:
            first.write(b"of a")
            eventually(lambda: read(b.path("f")) == b"of a", what="the first version")
            second.write(b"of b")
        eventually(lambda: copies(b), what="its copy")
        copy, = copies(b)
        fd = os.open(b.path(copy), os.O_RDWR)
        was = os.fstat(fd)
        first.write(b", and more")
    eventually(lambda: copy not in copies(b), what="the end of the copy")
    b.run("daemon", "restart")
    assert (os.fstat(fd).st_mode, os.fstat(fd).st_mtime_ns) == (was.st_mode, was.st_mtime_ns)
    os.write(fd, b"work")
    os.close(fd)
    assert same(a, b)[copy][1] == b"work"


def file_renamed_away(make):
    """The copy of a file that was renamed stays, and is ended by itself."""
    a, b = edited_twice(make)
    copy, = copies(a)
    os.rename(b.path("f.txt"), b.path("g.txt"))
    same(a, b)
    c, = agree(a, b)
    assert c["kind"] == "copy" and c["path"] == "/" + copy, c
    assert c["with"]["path"] == "/g.txt" and c["base"]["size"] == 4, c
    a.run("resolve", a.path(copy), "--keep", "both")
    ended(a, b)
    assert sorted(os.listdir(b.dir)) == [copy, "g.txt"]


def kept_as_backup(make):
    """An editor renamed the old file and wrote a new one: the edit that went with the old one is told."""
    a, b = pair(make)
    write(a.path("f"), b"base")
    same(a, b)
    eventually(lambda: sealed(a), what="a version")
    apart(a, b, lambda: (os.rename(a.path("f"), a.path("f~")), write(a.path("f"), b"saved")),
          lambda: write(b.path("f"), b"edited"))
    c, = agree(a, b)
    assert (c["kind"], c["path"], c["device"]) == ("renamed", "/f~", "beta"), c
    assert (c["with"]["path"], c["with"]["device"], c["base"]["size"]) == ("/f", "alpha", 4), c
    b.run("resolve", b.path("f~"), "--keep", "base")
    ended(a, b)
    assert read(a.path("f")) == b"saved" and read(a.path("f~")) == b"base"


def renamed_twice(make):
    """A file that both renamed has one name; which can be said once and for all."""
    a, b = pair(make)
    write(a.path("f"), b"base")
    os.makedirs(a.path("d", "x"))
    same(a, b)
    eventually(lambda: sealed(a), what="a version")
    apart(a, b, lambda: os.rename(a.path("f"), a.path("f-a")),
          lambda: os.rename(b.path("f"), b.path("f-b")))
    c, = agree(a, b)
    assert c["kind"] == "renamed-twice" and c["path"] == "/f-b", c
    assert c["with"] == {"path": "/f-a", "type": "file"} and "base" not in c, c
    for d in (a, b):  # there is one file, and nobody's place is kept by asking for "mine"
        d.run("resolve", d.path("f-b"), "--keep", "mine", code=8)
        assert "--keep both" in d.error, d.error
    assert agree(a, b) == [c]
    a.run("resolve", a.path("f-b"), "--keep", "both")
    ended(a, b)
    # A directory that was removed while it was filled.
    apart(a, b, lambda: write(a.path("d", "x", "new"), b"new"),
          lambda: (os.rmdir(b.path("d", "x")), os.rmdir(b.path("d"))))
    kinds = {c["path"]: c["kind"] for c in agree(a, b)}
    assert kinds == {"/d": "survivors", "/d/x": "survivors"}, kinds
    b.run("resolve", b.path("d"), "--keep", "mine", code=8)
    b.run("resolve", b.path("d"), "--keep", "both")  # and what is in it with it
    ended(a, b)
    assert read(b.path("d", "x", "new")) == b"new"
    # A file beside a directory of its name.
    apart(a, b, lambda: os.mkdir(a.path("n")), lambda: write(b.path("n"), b"n"))
    c, = agree(a, b)
    a.run("resolve", a.path(c["path"][1:]), "--keep", "theirs", code=8)
    assert "a directory of the same name" in a.error, a.error
    os.unlink(a.path(c["path"][1:]))
    ended(a, b)
    # Moves that would make a loop.
    apart(a, b, lambda: (os.mkdir(a.path("e")), os.mkdir(a.path("g"))), lambda: None)
    apart(a, b, lambda: os.rename(a.path("e"), a.path("g", "e")),
          lambda: os.rename(b.path("g"), b.path("e", "g")))
    c, = agree(a, b)
    assert c["kind"] == "move-skipped" and c["with"]["path"].endswith(c["path"]), c
    a.run("resolve", a.path(c["path"][1:]), "--keep", "both")
    ended(a, b)


def two_directories_get_one_name(make):
    """They are listed until resolved, and each can be restored with only its own files."""
    def files(path):
        return {os.path.relpath(f"{top}/{name}", path): read(f"{top}/{name}")
                for top, _, names in os.walk(path) for name in names}

    def rename(device, case):
        os.rename(device.path(case), device.path("Miller"))
        os.mkdir(device.path("New Folder"))
        os.rename(device.path("New Folder"), device.path("Photos"))
        write(device.path("Photos", case), b"photo")

    a, b = pair(make)
    cases = {case: {case + ".txt": b"own", "notes": case.encode(), "mail/" + case: b"mail"}
             for case in ("case-17", "case-42")}
    for case, contents in cases.items():
        os.makedirs(a.path(case, "mail"))
        for name, data in contents.items():
            write(a.path(case, name), data)
    same(a, b)
    apart(a, b, lambda: rename(a, "case-17"), lambda: rename(b, "case-42"))
    joined, clash = sorted(agree(a, b), key=lambda c: c["kind"])
    assert (clash["kind"], clash["with"]["path"]) == ("name", "/Miller/notes")
    assert (joined["kind"], joined["path"]) == ("joined", "/Miller")
    assert joined["renamed_from"] == [{"path": "/case-17", "device": "alpha"}, {"path": "/case-42", "device": "beta"}]
    assert f"peerfs restore {a.path('case-42')}\n" in a.run("conflicts")
    merged = files(a.path("Miller"))
    for case, contents in cases.items():
        a.run("restore", a.path(case))
        assert files(a.path(case)) == contents
    a.run("resolve", a.path("Miller"), "--keep", "mine", code=8)
    b.run("resolve", b.path("Miller"), "--all", "--keep", "both")
    ended(a, b)
    assert files(a.path("Miller")) == merged
    # From now on it is one directory, which moves and comes back as a whole.
    os.rename(a.path("Miller"), a.path("Archive"))
    ended(a, b)
    a.run("restore", a.path("Miller/mail"))
    assert sorted(os.listdir(a.path("Miller/mail"))) == sorted(cases)


@pytest.mark.slow(18)
def more_than_an_answer_holds(make):
    """What does not fit into the list is counted, and can be resolved."""
    a, b = pair(make)
    deep = "/".join(c * 240 for c in "abcdefghijklm")
    os.makedirs(a.path(deep))
    same(a, b)

    def fill(d, data):
        for i in range(1300):
            write(d.path(deep, "n%04d" % i + "-" * 150), data)

    apart(a, b, lambda: fill(a, b"of a"), lambda: fill(b, b"b's own"))
    answer = a.json("conflicts")
    told = {c["path"] for c in answer["conflicts"]}
    assert answer["left_out"] > 0 and len(told) + answer["left_out"] == 1300, len(told)
    assert f"{answer['left_out']:,} more" in a.run("conflicts")
    rest_of = [n for n in os.listdir(a.path(deep))
               if "(conflict" in n and "/%s/%s" % (deep, n) not in told]
    a.run("resolve", a.path(deep, rest_of[0]), "--keep", "both")


def a_reader(make):
    """A reader lists what there is and may not end it."""
    a, b = edited_twice(make)
    third = make("gamma")
    third.join(a.invite("--role", "reader"))
    same(a, b, third)
    assert conflicts(third) == conflicts(a)
    third.run("resolve", third.path("f.txt"), "--keep", "both", code=9)
    third.run("resolve", third.path("f.txt"), "--keep", "mine", code=8)
    assert "no version is from this computer" in third.error
    a.run("resolve", a.path("f.txt"), "--keep", "mine")
    eventually(lambda: not conflicts(third), what="the end of it")
    same(a, b, third)


def removed_loser_comes_back(make):
    """A conflict copy that was removed comes back by its own name, also one of two files made under one name."""
    a, b = pair(make)
    apart(a, b, lambda: write(a.path("n"), b"of a"), lambda: write(b.path("n"), b"b's own"))
    copy, = copies(a)
    had = read(a.path(copy))
    os.unlink(a.path(copy))
    same(a, b)
    a.run("restore", a.path(copy))
    assert read(a.path(copy)) == had


def one_history_everywhere(make):
    """What is remembered of a path, and the base of a conflict, are the same on every member."""
    a, b, c = all_of = make("alpha"), make("beta"), make("gamma")
    a.create()
    for d in (b, c):
        d.join(a.invite())
    eventually(lambda: all(d.connected() == 2 for d in all_of), what="connections")
    for d in all_of:
        halt(d)
    for d in (b, c):  # one name, made twice
        d.start()
        write(d.path("n"), b"made by " + d.name.encode())
        eventually(lambda d=d: sealed(d), what="a version")
        halt(d)
    for d in all_of:
        d.start()
    eventually(lambda: all(d.connected() == 2 for d in all_of), what="connections")
    same(*all_of)
    copy, = copies(a)
    for d in all_of:
        halt(d)
    for d in (b, c):
        d.start()
        if d is b:
            os.rename(b.path("n"), b.path("m"))
            write(b.path(copy), b"edited")
            eventually(lambda: sealed(b), what="a version")
        write(d.path("new"), b"saved by " + d.name.encode())
        eventually(lambda d=d: sealed(d), what="a version")
        os.rename(d.path("new"), d.path(copy))
        halt(d)
    for d in all_of:
        d.start()
    eventually(lambda: all(d.connected() == 2 for d in all_of), what="connections")
    same(*all_of)

    def told(d):
        return d.run("versions", d.path(copy)), d.json("conflicts")["conflicts"]

    eventually(lambda: told(a) == told(b) == told(c), what="one history")


def keeping_a_copy_keeps_hard_links(make):
    """All names of the file get the version that stays."""
    a, b = pair(make)
    write(a.path("f"), b"base")
    os.link(a.path("f"), a.path("g"))
    same(a, b)
    apart(a, b, lambda: write(a.path("f"), b"of a"), lambda: write(b.path("f"), b"b's own"))
    copy, = copies(a)
    a.run("resolve", a.path("f"), "--keep", copy)
    ended(a, b)
    assert sorted(os.listdir(b.dir)) == ["f", "g"]
    assert read(b.path("g")) == b"of a" and os.path.samefile(b.path("f"), b.path("g"))
