# SPDX-License-Identifier: MIT
"""two-ignore - what the ignore rules match stays on its device, and is a file like any other there"""

import ctypes
import errno
import fcntl
import glob
import mmap
import os
import random
import shutil
import socket
import subprocess

import pytest

from busy_programs import Work
from devices import FULL, PATIENCE, eventually, pair, read, tree, write
from reports import is_ignored
from syscalls import error_of

MIB = 1 << 20
WAIT = ("--timeout", str(int(PATIENCE)))
RULES, LOCAL = ".peerfsignore", ".peerfsignore.local"
LIBC = ctypes.CDLL(None, use_errno=True)


def put(device, *names):
    for name in names:
        os.makedirs(os.path.dirname(device.path(name)), exist_ok=True)
        write(device.path(name), name.encode())


def arrive(a, b):
    """All that a has shared is at b; and the names that b shows then."""
    mark = f"mark{random.random()}"
    write(a.path(mark), b"")
    a.run("wait", "--pushed", *WAIT)
    eventually(lambda: os.path.exists(b.path(mark)), what="the mark")
    os.unlink(a.path(mark))
    eventually(lambda: not os.path.exists(b.path(mark)), what="the mark's end")
    return set(tree(b.dir)) - {RULES}


def alone(make, rules):
    one = make("one")
    one.create()
    write(one.path(RULES), rules)
    return one


def stays_here(make):
    """The rules travel, the local ones do not; nothing of what they match is in the shared store."""
    a, b = pair(make)
    put(a, "old.o")
    write(a.path(RULES), b"# objects\n*.o\n!kept.o\nbuild/\n")
    put(a, "src/x.c", "src/kept.o")
    arrive(a, b)
    journal = os.path.getsize(a.status()["store"] + "/journal")
    put(a, "src/x.o", "build/deep/er", LOCAL)
    assert os.path.getsize(a.status()["store"] + "/journal") < journal + 200, "ignored files were written down"
    write(b.path(LOCAL), b"notes\n!y.o\n")
    put(b, "src/z.o", "notes", "y.o")
    shared = {"old.o", "src", "src/x.c", "src/kept.o", "y.o", LOCAL}
    assert arrive(b, a) == shared | {"src/x.o", "build", "build/deep", "build/deep/er"}
    assert arrive(a, b) == shared | {"src/z.o", "notes"}
    assert read(a.path(LOCAL)) != read(b.path(LOCAL))

    assert "ignored by line 2 of .peerfsignore: *.o" in a.run("why", a.path("src/x.o"))
    assert "ignored by line 4 of .peerfsignore: build/" in a.run("why", a.path("build/deep/er"))
    assert "ignored by line 1 of .peerfsignore.local: notes" in b.run("why", b.path("notes"))
    assert "not ignored, because of line 3" in a.run("why", a.path("src/kept.o"))
    assert "shared despite line" in a.run("why", a.path("old.o"))
    assert "would be ignored" in a.run("why", a.path("new.o"))
    assert a.json("why", a.path("src/x.o"))["ignored"]["stays_here"]
    assert "Ignored  3 files" in a.run("status")
    a.run("evict", a.path("src/x.o"), code=4)

    write(a.path(RULES), b"")  # whoever may write the rules must not get at others' files by them
    assert arrive(a, b) == shared | {"src/z.o", "notes"} and "src/z.o" not in arrive(b, a)
    assert "no rule matches it now" in b.run("why", b.path("src/z.o"))
    subprocess.check_call("mv z.o t && mv t z.o", shell=True, cwd=b.path("src"))
    assert "src/z.o" in arrive(b, a)

    before, store = tree(b.dir), b.status()["store"]
    b.stop()
    b.run("fsck", store + "/private")
    b.run("export", store + "/private", b.home + "/out")
    assert set(tree(b.home + "/out")) == {LOCAL, "notes"}
    b.start()
    assert tree(b.dir) == before
    b.run("leave", "docs", code=None)
    assert b.code and "ignored files" in b.error and tree(b.dir) == before
    os.unlink(b.path("notes"))
    os.unlink(b.path(LOCAL))
    b.stop()
    assert not os.path.exists(store + "/private")


@pytest.mark.slow(2)
def as_git_has_it(make):
    """Random rules say of random paths what git check-ignore says."""
    one = alone(make, b"")
    repo = os.path.join(one.home, "repo")
    names = ["a", "b", "ab", "a.o", "#a", "!b", "a ", "*"]
    parts = ["a", "b", "*", "**", "a*", "*.o", "?", "[ab]", "[!a]*", "*b", r"\#a", r"\!b", r"a\ ", r"\*", "[[:alpha:]]b"]
    for k in range(400 if FULL else 40):
        lines = [random.choice(["", "", "", "!", "#"]) + random.choice(["", "", "/"])
                 + "/".join(random.choices(parts, k=random.choice([1, 1, 2, 3, 4])))
                 + random.choice(["", "", "/", "  ", "\r"]) for _ in range(random.randint(1, 6))]
        shutil.rmtree(repo, ignore_errors=True)
        subprocess.check_call(["git", "init", "-q", "--template=", repo])
        write(repo + "/.gitignore", "\n".join(lines).encode())
        write(one.path(RULES), "\n".join(lines).encode())
        for path in ["/".join(random.choices(names, k=random.randint(1, 4))) for _ in range(25)]:
            for top in repo, one.dir:
                error_of(os.makedirs, os.path.dirname(os.path.join(top, path)), 0o777, True)
                error_of(write, os.path.join(top, path), b"")
        paths = sorted(set(tree(one.dir)) - {RULES})
        out = subprocess.run(["git", "-C", repo, "-c", "core.excludesFile=", "check-ignore", "-z", "--stdin"],
                             input="\0".join(paths), stdout=subprocess.PIPE, text=True, check=False).stdout
        assert [p for p in paths if is_ignored(one, p)] == out.split("\0")[:-1], (k, lines)
        subprocess.check_call(["rm", "-rf", "--", *(set(os.listdir(one.dir)) - {RULES})], cwd=one.dir)


def saved_by_renaming(make):
    """A file crosses with all that it has, also while it is open; what cannot says EXDEV."""
    a, b = pair(make)
    write(a.path(RULES), b"*.tmp\n")
    data = random.randbytes(3 * MIB)
    for old, new, over in (("1.tmp", "1", False), ("2.tmp", "2", True), ("3", "3.tmp", False), ("4", "4.tmp", True)):
        if over:
            put(a, new)
        fd = os.open(a.path(old), os.O_RDWR | os.O_CREAT, 0o640)
        os.pwrite(fd, data, 8 * MIB)
        os.setxattr(fd, "user.x", b"y")
        os.utime(fd, ns=(5, 7))
        with mmap.mmap(fd, MIB) as pages:
            os.rename(a.path(old), a.path(new))
            os.setxattr(a.path(new), "user.later", b"")
            st = os.stat(a.path(new))
            assert (st.st_mode & 0o777, st.st_mtime_ns, st.st_nlink) == (0o640, 7, 1) and st.st_blocks < 8 * MIB / 512
            assert read(a.path(new)) == bytes(8 * MIB) + data and not os.path.exists(a.path(old))
            assert os.fstat(fd).st_ino == st.st_ino
            pages[:4] = b"page"
        os.rename(a.path(new), a.path(old))
        os.rename(a.path(old), a.path(new))
        assert os.path.getsize(a.path(new)) == 11 * MIB
        os.pwrite(fd, b"more", 11 * MIB)
        os.close(fd)
        assert read(a.path(new)) == b"page" + bytes(8 * MIB - 4) + data + b"more"
        assert sorted(os.listxattr(a.path(new))) == ["user.later", "user.x"]
        assert is_ignored(a, new) == new.endswith("tmp")
    os.symlink("target", a.path("5.tmp"))
    os.rename(a.path("5.tmp"), a.path("5"))
    fd = os.open(a.dir, os.O_TMPFILE | os.O_WRONLY)
    os.write(fd, b"un")
    assert LIBC.linkat(-100, b"/proc/self/fd/%d" % fd, -100, os.fsencode(a.path("6.tmp")), 0x400) == 0
    os.write(fd, b"named")
    os.close(fd)
    assert read(a.path("6.tmp")) == b"unnamed"
    assert arrive(a, b) == {"1", "2", "5"} and os.readlink(b.path("5")) == "target"
    eventually(lambda: read(b.path("1")) == read(b.path("2")) == read(a.path("1")), what="the contents")

    put(a, "d.tmp/f", "linked")
    write(a.path("d.tmp/large"), bytes(5 * MIB))
    os.link(a.path("linked"), a.path("too"))
    write(b.path("absent"), random.randbytes(2 * MIB))  # A smaller file would be fetched at once.
    b.run("wait", "--pushed", *WAIT)
    eventually(lambda: os.path.getsize(a.path("absent")) == 2 * MIB, what="the file")
    b.stop()
    before = sorted(os.listdir(a.dir))
    for act, old, new in ((os.rename, "linked", "l.tmp"), (os.link, "absent", "l.tmp"), (os.rename, "absent", "a.tmp")):
        assert error_of(act, a.path(old), a.path(new)) == errno.EXDEV, old
    assert sorted(os.listdir(a.dir)) == before
    os.rename(a.path("d.tmp"), a.path("d"))
    assert not is_ignored(a, "d/f")


def still_the_same_file(make):
    """Appends and locks go on over any number of crossings; and so does a directory."""
    one = alone(make, b"*.tmp\ntarget/\n*.o\n")
    names = [one.path("log"), one.path("log.tmp")]
    with open(names[0], "ab", buffering=0) as log, socket.socket(socket.AF_UNIX) as server:
        log.write(bytes(4 * MIB))
        fcntl.flock(log, fcntl.LOCK_EX)
        work = Work(lambda _: log.write(b"x"))
        for k in range(7):
            os.rename(names[k % 2], names[1 - k % 2])
        work.end()
        with open(names[1], "rb") as other:
            assert other.read() == bytes(4 * MIB) + b"x" * work.rounds
            assert error_of(fcntl.flock, other, fcntl.LOCK_EX | fcntl.LOCK_NB) == errno.EAGAIN
        server.bind(one.path("s.tmp"))
        server.listen()
        os.rename(one.path("s.tmp"), one.path("s"))  # a socket stays private under any name
        with socket.socket(socket.AF_UNIX) as client:
            assert client.connect_ex(one.path("s")) == 0
    os.unlink(names[1])
    eventually(lambda: one.status()["nodes"] <= 2, what="the end of its node")

    put(one, "made/tag", "made/sub/x.o", "made/sub/open")
    before = tree(one.path("made"))
    with open(one.path("made/sub/open"), "ab", buffering=0) as held:
        sub = os.open(one.path("made/sub"), os.O_RDONLY)
        for old, new in ("made", "target"), ("target", "back"):
            os.rename(one.path(old), one.path(new))
            assert tree(one.path(new)) == before and not os.path.exists(one.path(old))
            assert sorted(os.listdir(sub)) == ["open", "x.o"] and os.readlink(f"/proc/self/fd/{sub}") == one.path(new, "sub")
            assert [is_ignored(one, new + n) for n in ("", "/tag", "/sub/x.o")] == [new == "target"] * 2 + [True]
        os.close(sub)
        held.write(b"!")
    assert read(one.path("back/sub/open")) == b"made/sub/open!"


def all_or_nothing(make):
    """Who writes into an older version keeps its directory from crossing, and nothing is half done."""
    a, b = pair(make)
    write(a.path(RULES), b"build/\n/app/secret\n*.o\n")
    put(a, "d/a", "d/b.o", "d/c/c", "d/c/m", "app/secret", "app/x")
    arrive(a, b)
    with open(a.path("d/c/m"), "ab", buffering=0) as old, open(a.path("d/a"), "ab", buffering=0) as held:
        old.write(b"mine")
        write(b.path("d/c/m"), b"theirs")
        shutil.rmtree(b.path("app"))
        arrive(b, a)
        assert error_of(os.rename, a.path("d"), a.path("build")) == errno.EXDEV
        old.write(b"more")
        held.write(b"!")
    assert not os.path.exists(a.path("build")) and read(a.path("d/a")) == b"d/a!" and is_ignored(a, "d/b.o")
    eventually(lambda: {b"theirs", b"d/c/mminemore"} <= {what for _, what in tree(a.path("d")).values()}, what="both")
    os.rename(a.path("app"), a.path("app.old"))
    assert is_ignored(a, "app.old/secret")
    write(a.path("d/grown"), random.randbytes(MIB))
    eventually(lambda: not a.status()["files_unsealed"], what="the seal")
    with open(a.path("d/grown"), "ab", buffering=0) as grown:
        grown.write(bytes(MIB))
        assert a.about("d/grown")["local"] == 2 * MIB
        os.rename(a.path("d"), a.path("build"))


def saved_as_vim_does(make):
    """A file whose name is given up and made again stays in its tree, and a secret's backup with it."""
    a, b = pair(make)
    put(a, "old.cfg", "x.cfg")
    write(a.path(RULES), b".env\n*.cfg\n")
    put(a, ".env")
    for name in ".env", "old.cfg":
        os.rename(a.path(name), a.path(name + "~"))
        write(a.path(name), b"saved")
        assert is_ignored(a, name) == is_ignored(a, name + "~") == (name == ".env")
        os.unlink(a.path(name + "~"))
    os.rename(a.path("x.cfg"), a.path(LOCAL))
    assert arrive(a, b) == {"old.cfg"}


def adopted(make):
    """The rules of a directory that is adopted count for all of it."""
    a, b = make("alpha"), make("beta")
    a.create()
    put(b, "shared", *(f"{k}.key" for k in range(30)))
    write(b.path(RULES), b"*.key\n")
    b.run("join", a.invite(), b.dir, "--adopt")
    assert arrive(b, a) == {"shared"} and read(b.path("7.key")) == b"7.key"


def when_it_cannot(make):
    """Other rules stop an adoption; too long a list counts in part; a broken store is not passed over."""
    a, b = make("alpha"), make("beta")
    a.create()
    write(a.path(RULES), b"first\n" + b"#\n" * 32768 + b"last\n")
    put(a, "first", "last")
    assert is_ignored(a, "first") and not is_ignored(a, "last") and b"only the first 65536" in read(a.log)
    a.stop()  # which publishes all, so who joins has the rules
    a.start()
    put(b, "my.key")
    write(b.path(RULES), b"*.key\n")
    b.run("join", a.invite(), b.dir, "--adopt", code=None)
    assert b.code and "other ignore rules" in b.error and "my.key" not in arrive(b, a)
    local = a.status()["store"] + "/private/local.db"
    a.run("umount", a.dir)
    a.stop()
    sound = read(local)
    write(local, bytes(len(sound)))
    a.run("mount", "docs", code=None)
    assert a.code and b"cannot open the store of ignored files" in read(a.log)
    write(local, sound)
    a.start()
    assert read(a.path("first")) == b"first"


def others_go_on(make):
    """Whatever others do to a directory, what is ignored in it stays, and in sight."""
    a, b = pair(make)
    write(b.path(LOCAL), b"*.o\n")
    put(a, "moved/c", "gone/deep/c", "mine/sub/c", "emptied/c")
    arrive(a, b)
    put(b, "moved/x.o", "gone/deep/x.o", "mine/sub/x.o", "emptied/x.o", "both.o")
    os.unlink(b.path("emptied/x.o"))
    os.unlink(b.path("mine/sub/c"))
    assert error_of(os.rmdir, b.path("mine/sub")) == errno.ENOTEMPTY
    os.rename(b.path("mine"), b.path("ours"))
    os.rename(a.path("moved"), a.path("there"))
    shutil.rmtree(a.path("gone"))
    shutil.rmtree(a.path("emptied"))
    write(a.path("both.o"), b"theirs")
    assert arrive(a, b) == {LOCAL, "both.o", "there", "there/c", "there/x.o", "gone", "gone/deep",
                            "gone/deep/x.o", "ours", "ours/sub", "ours/sub/x.o"}
    assert read(b.path("both.o")) == b"both.o" and "hides" in b.run("why", b.path("both.o"))
    os.unlink(b.path("both.o"))
    write(b.path("both.o"), b"saved")
    assert is_ignored(b, "both.o")
    os.unlink(b.path("both.o"))
    eventually(lambda: "both.o" in os.listdir(b.dir) and read(b.path("both.o")) == b"theirs", what="theirs")
    subprocess.check_call("echo 1 > again && echo 2 > more && test -e x.o -a -e again", shell=True, cwd=b.path("gone/deep"))
    assert sorted(os.listdir(b.path("gone/deep"))) == ["again", "more", "x.o"]
    assert {"gone/deep/again", "gone/deep/more", "ours/sub"} <= arrive(b, a)
    assert not glob.glob(a.path("*/**/*.o"), recursive=True)


def rules_are_contents(make):
    """Long rules are fetched unasked; while the newest cannot be, the last that were read count."""
    a, b = pair(make)
    filler = b"".join(b"%d\n" % random.getrandbits(60) for _ in range(500))
    write(a.path(RULES), filler + b"first*\n")
    a.run("keep", a.dir, "all")
    eventually(lambda: read(b.status()["store"] + "/rules").endswith(b"first*\n"), what="the rules")
    b.run("umount", b.dir)
    b.stop()
    b.run("daemon", "start")  # it hears of changes, and nobody asks for contents
    assert not b.status()["mount"]
    write(a.path(RULES), b"second*\n" + filler[::-1])
    eventually(lambda: a.connected() == 1, what="the session")
    a.run("wait", "--pushed", *WAIT)
    a.stop()
    b.start()
    put(b, "first", "second")
    assert is_ignored(b, "first") and "for now" in b.run("why", b.path("second"))
    assert "newest version cannot be read" in b.status()["ignore_error"]
    assert b"newest version cannot be read" in read(b.log)
    a.start()
    eventually(lambda: b.json("why", b.path("second"))["ignored"]["matches"], what="the new rules")
    assert "ignore_error" not in b.status()


def entries_of(device, name):
    """List a directory, or return None if there is none."""
    try:
        return sorted(os.listdir(device.path(name)))
    except FileNotFoundError:
        return None


def paths_follow_local_changes(make):
    """A directory that was just used gets the rules and the ignored entries of its new path."""
    one = alone(make, b"*.o\n/new/sub/*.c\n")
    put(one, "old/sub/first.c")  # before there is an ignored tree
    put(one, "old/sub/x.o")
    os.rename(one.path("old"), one.path("new"))
    put(one, "new/sub/second.c", "old/sub/third.c")
    assert is_ignored(one, "new/sub/second.c") and not is_ignored(one, "old/sub/third.c")
    assert entries_of(one, "new/sub") == ["first.c", "second.c", "x.o"]
    assert entries_of(one, "old/sub") == ["third.c"]
    for name in "second.c", "x.o":  # the ignored directory goes with its last entry
        os.unlink(one.path("new/sub", name))
    put(one, "new/sub/y.o")
    assert entries_of(one, "new/sub") == ["first.c", "y.o"]


def paths_follow_remote_changes(make):
    """Ignored files follow when another device moves the directory away and back."""
    a, b = pair(make)
    write(a.path(RULES), b"*.o\n/new/sub/*.c\n")
    put(a, "old/sub/first.c")
    arrive(a, b)
    put(b, "old/sub/x.o")
    assert entries_of(b, "old/sub") == ["first.c", "x.o"]
    os.rename(a.path("old"), a.path("new"))
    eventually(lambda: entries_of(b, "new/sub") == ["first.c", "x.o"], what="the move")
    eventually(lambda: entries_of(b, "old") is None, what="the end of the old name")
    put(b, "new/sub/second.c")
    assert is_ignored(b, "new/sub/second.c")
    os.rename(a.path("new"), a.path("old"))
    eventually(lambda: entries_of(b, "old/sub") == ["first.c", "second.c", "x.o"], what="the move back")
    eventually(lambda: entries_of(b, "new") is None, what="the end of the new name")


def paths_follow_a_rebuild(make):
    """A revocation undoes a move without any record about the directory."""
    a, b = pair(make)
    stolen = make("stolen")
    stolen.join(a.invite())
    write(a.path(RULES), b"*.o\n/old/sub/*.c\n")
    put(a, "old/sub/first.h")
    arrive(a, b)
    arrive(a, stolen)
    put(b, "old/sub/x.o")
    eventually(lambda: b.connected() == 2, what="the sessions")
    a.run("pause")
    eventually(lambda: b.connected() == 1 and stolen.connected() == 1, what="the end of the sessions")
    os.rename(stolen.path("old"), stolen.path("new"))
    eventually(lambda: entries_of(b, "new/sub") == ["first.h", "x.o"], what="the move")
    a.run("revoke", "stolen")
    a.run("resume")
    eventually(lambda: entries_of(b, "new") is None, what="the revocation")
    assert "rebuilding the tree" in b.log_text()
    eventually(lambda: entries_of(b, "old/sub") == ["first.h", "x.o"], what="both files")
    put(b, "old/sub/second.c")
    assert is_ignored(b, "old/sub/second.c")


def new_rules_apply_to_used_directories(make):
    """A rule about a directory applies to the next name below it, and ends as soon."""
    a, b = pair(make)
    write(a.path(RULES), b"*.o\n")
    put(a, "top/sub/first")
    arrive(a, b)
    for k, (device, name) in enumerate(((b, RULES), (b, LOCAL), (a, RULES))):
        for rules, expected in (b"*.o\ntop/\n", True), (b"*.o\n", False):
            put(b, f"top/sub/before{k}{expected}")
            write(device.path(name), rules)
            eventually(lambda n=name, r=rules: read(b.path(n)) == r, what="the rules")
            put(b, f"top/sub/after{k}{expected}")
            assert is_ignored(b, f"top/sub/after{k}{expected}") == expected
        arrive(b, a)
    write(b.path(RULES), b"/top/su/\n/top/sub/dir/\n")
    put(b, "top/sub/last", "top/su/x", "top/sub/dir/x")
    assert [is_ignored(b, "top/" + name) for name in ("sub/last", "su/x", "sub/dir/x")] == [False, True, True]


def room_comes_back(make):
    """Ignored files have no history: what none of them has any more goes, and nothing else."""
    one = alone(make, b"*\n")
    in_blocks = b"SQLite format 3\0"  # other large files become plain files: plain_files.py
    data = {name: in_blocks + random.randbytes(4 * MIB) for name in ("stays", "open", "copied", "replaced", "removed")}
    for name, contents in data.items():
        write(one.path(name), contents)
    eventually(lambda: sum(map(os.path.getsize, glob.glob(one.status()["store"] + "/private/packs/*"))) > 20 * MIB,
               what="the seals")
    with open(one.path("open"), "rb") as held:
        shutil.copyfile(one.path("copied"), one.path("copy"))
        write(one.path("replaced"), b"short")
        for name in "open", "copied", "removed":
            os.unlink(one.path(name))
        packs = glob.glob(one.status()["store"] + "/private/packs/*")
        eventually(lambda: sum(os.stat(p).st_blocks for p in packs) * 512 < 13 * MIB, what="the room")
        os.posix_fadvise(held.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        assert held.read() == data["open"]
    write(one.path("again"), data["removed"])
    one.kill()
    one.unmount()
    one.start()
    assert [read(one.path(n)) for n in ("stays", "copy", "again")] == [data[n] for n in ("stays", "copied", "removed")]


@pytest.mark.slow(15)
def like_any_directory(make):
    """Random calls side by side, over upgrades, do what they do elsewhere, or nothing but say EXDEV."""
    one = make("one")
    one.run("config", "set", "device.confine", "no")  # a sanitizer reads its files anew at each upgrade
    one.create()
    write(one.path(RULES), b"i*\n/*/a/b\n")

    def append(path, _):
        with open(path, "ab") as f:
            f.write(b"x" * 700)

    acts = (lambda p, _: os.mkdir(p), lambda p, _: os.mkdir(p), lambda p, _: os.rmdir(p), lambda p, _: os.unlink(p),
            append, append, os.rename, os.rename, os.rename, os.link, lambda p, _: os.chmod(p, 0o750))

    def program(name):
        rng, tops = random.Random(random.random()), (one.path(name), os.path.join(one.home, name))
        for top in tops:
            os.mkdir(top)

        def call(k):
            act = rng.choice(acts)
            paths = ["/".join(rng.choices(("a", "b", "i", "i2"), k=rng.randint(1, 3))) for _ in range(2)]
            got = error_of(act, *(os.path.join(tops[0], p) for p in paths))
            if act is os.link and not got and len({is_ignored(one, f"{name}/{p}") for p in paths}) == 2:
                assert not os.path.lexists(os.path.join(tops[1], paths[1]))
                shutil.copy(*(os.path.join(tops[1], p) for p in paths))
            elif got != errno.EXDEV:
                assert got == error_of(act, *(os.path.join(tops[1], p) for p in paths)), (act, paths, got)
            assert k % 50 or tree(tops[0]) == tree(tops[1])
            for top in tops if k % 2000 == 1999 else ():  # renames make it ever deeper
                shutil.rmtree(top)
                os.mkdir(top)
        return Work(call)

    with open(one.path("i-held"), "wb", buffering=0) as held:
        works = [program(name) for name in "pqr"]
        for k in range(1, 40 if FULL else 4):
            eventually(lambda k=k: all(w.rounds > 1500 * k or w.error for w in works), what="the calls")
            one.run("daemon", "restart")
            held.write(b"%d" % (k % 10))
        for w in works:
            w.end()
    assert read(one.path("i-held")).startswith(b"123")
