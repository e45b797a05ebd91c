# SPDX-License-Identifier: MIT
"""offline - a store without its daemon: verified, made anew, and written out as plain files"""

import errno
import glob
import os
import shutil
import signal
import stat

import pytest

from daemons import alone, await_versions, stop
from devices import eventually, pair, read, same, tree, write
from storage import store_of


def fill(top):
    """One of everything that a mount keeps, its contents of all sizes."""
    os.mkdir(os.path.join(top, "d"))
    os.mkdir(os.path.join(top, "d", "below"))
    for size in (0, 1, 1024, 1025, 300_000, 3_000_000):
        write(os.path.join(top, "d", str(size)), os.urandom(size))
    write(os.path.join(top, "no\xff\ntext".encode("latin-1").decode("utf-8", "surrogateescape")),
          b"odd name")
    os.link(os.path.join(top, "d", "1025"), os.path.join(top, "second"))
    os.symlink("d/1", os.path.join(top, "link"))
    os.mkfifo(os.path.join(top, "fifo"))
    with open(os.path.join(top, "sparse"), "wb") as f:
        f.truncate(50_000_000)
        f.seek(20_000_000)
        f.write(b"middle")
    os.setxattr(os.path.join(top, "d", "1"), "user.colour", b"red")
    os.setxattr(os.path.join(top, "d"), "user.colour", b"blue")
    os.chmod(os.path.join(top, "d", "300000"), 0o750)
    for name in ("d/below", "d/1024", "link"):
        os.utime(os.path.join(top, name), ns=(1, 1_234_567_890_123_456_789),
                 follow_symlinks=False)


def state(folder):
    """All bytes below a folder, and when they were last written."""
    kept = {}
    for path in glob.glob(folder + "/**", recursive=True):
        st = os.stat(path)
        kept[path] = (st.st_mtime_ns, st.st_size, read(path) if os.path.isfile(path) else None)
    return kept


def plain_files(make):
    """After a crash, too, all that was written comes out, and nothing in the store has changed."""
    a = alone(make)
    fill(a.dir)
    await_versions(a)
    with open(a.path("late"), "wb", buffering=0) as f, \
            open(a.path("d", "300000"), "r+b", buffering=0) as g:
        f.write(b"never closed")
        g.write(b"over a version")
        shown = tree(a.dir)
        written = os.stat(a.path("d", "300000")).st_mtime_ns
        a.kill()
    a.unmount()
    out = os.path.join(a.home, "out")
    before = state(store_of(a))
    assert f"exported {len(shown)} entries" in a.run("export", "docs", out)
    a.run("fsck", "docs")
    assert state(store_of(a)) == before
    assert tree(out) == shown
    assert os.stat(out + "/second").st_ino == os.stat(out + "/d/1025").st_ino
    assert os.getxattr(out + "/d/1", "user.colour") == b"red"
    assert os.getxattr(out + "/d", "user.colour") == b"blue"
    assert os.stat(out + "/sparse").st_blocks < 1000
    assert os.stat(out + "/d/300000").st_mtime_ns == written
    for name in ("d/below", "d/1024", "link"):
        assert os.lstat(os.path.join(out, name)).st_mtime_ns == 1_234_567_890_123_456_789
    a.run("export", "docs", out, code=1)
    assert "not empty" in a.error
    shutil.copytree(store_of(a), a.home + "/copy")
    a.run("export", a.home + "/copy", a.home + "/out2")  # a store by its path: a backup, say
    assert tree(a.home + "/out2") == shown


def no_powers(make):
    """Nothing that is written out acts for root, whoever put it into the folder."""
    a = alone(make)
    write(a.path("f"), b"#!/bin/sh\n")
    os.chmod(a.path("f"), 0o6755)
    os.setxattr(a.path("f"), "trusted.power", b"1")
    os.mknod(a.path("null"), 0o666 | stat.S_IFCHR, os.makedev(1, 3))
    stop(a)
    out = a.home + "/out"
    a.run("export", "docs", out, code=3)
    assert "skipped /null: " in a.error and os.listdir(out) == ["f"]
    assert stat.S_IMODE(os.stat(out + "/f").st_mode) == 0o755 and not os.listxattr(out + "/f")


def beyond_all_paths(make):
    """What is left out for the length of its path is not passed off as done."""
    a = alone(make)
    os.chdir(a.dir)
    for _ in range(20):
        os.mkdir("d" * 250)
        os.chdir("d" * 250)
    os.chdir("/")
    stop(a)
    assert "no problems found" not in a.run("fsck", "docs", code=3)
    a.run("export", "docs", a.home + "/out", code=3)
    assert "incomplete: 1 entry was skipped" in a.error


def holes_take_no_time(make):
    """However long they are."""
    a = alone(make)
    with open(a.path("f"), "wb") as f:
        f.truncate(1 << 62)
        os.pwrite(f.fileno(), b"middle", 1 << 61)
    stop(a)
    assert "files: 1 complete" in a.run("fsck", "docs")


def damage_is_named(make):
    """A bit that flipped in a pack: fsck says which file, and export leaves only that out."""
    a = alone(make)
    write(a.path("whole"), os.urandom(200_000))
    await_versions(a)
    packs = store_of(a) + "/packs/*"
    size = os.path.getsize(glob.glob(packs)[0])
    write(a.path("broken"), os.urandom(200_000))
    await_versions(a)
    stop(a)
    assert "no problems found" in a.run("fsck", "docs")
    sound = read(glob.glob(packs)[0])
    for at in len(sound) - 1, size + 20_000:  # in the last piece it is no torn tail
        write(glob.glob(packs)[0], sound[:at] + bytes([sound[at] ^ 1]) + sound[at + 1:])
        out = a.run("fsck", "docs", code=1)
        assert "intact; damaged: " in out and "/broken" in a.error, out + a.error
        assert "/whole" not in a.error, a.error
    a.run("export", "docs", a.home + "/out", code=3)
    assert os.listdir(a.home + "/out") == ["whole"] and "skipped /broken: " in a.error


def rot_before_the_seal(make):
    """A bit that flips in the data log is read by nobody, here or elsewhere, and holds nothing up."""
    a, b = pair(make)
    names = ("rewritten", "removed", "sound")
    for name in names:
        write(a.path(name), b"old")
    same(a, b)
    first, parts = os.urandom(200_000), {name: os.urandom(50_000) for name in names}
    pid = a.pid()
    held = {name: os.open(a.path(name), os.O_WRONLY) for name in names}
    for name, fd in held.items():
        os.write(fd, first)
        os.write(fd, parts[name])
    os.kill(pid, signal.SIGKILL)
    eventually(lambda: a.ended(pid), what="the daemon's end")
    a.unmount()
    log = max(glob.glob(store_of(a) + "/data/*"))
    data = bytearray(read(log))
    for name in names[:2]:
        data[data.index(parts[name]) + 30_000] ^= 1
    write(log, data)
    a.run("fsck", "docs", code=1)
    assert "/rewritten" in a.error and "/removed" in a.error and "/sound" not in a.error, a.error
    for _ in range(2):  # by the journal, then by the index
        a.start()
        eventually(lambda: read(b.path("sound")) == first + parts["sound"], what="the sound file")
        eventually(lambda: b"/rewritten: a version could not be" in read(a.log), what="a word of it")
        with open(a.path("rewritten"), "rb", buffering=0) as f:
            assert f.read(100_000) == first[:100_000]
            try:
                os.pread(f.fileno(), 1, 230_000)
                raise AssertionError("rot was read")
            except OSError as e:
                assert e.errno == errno.EIO, e
        assert read(b.path("rewritten")) == read(b.path("removed")) == b"old"
        a.run("umount", a.dir)
        a.run("daemon", "restart")
    a.start()
    with open(a.path("rewritten"), "r+b", buffering=0) as f:
        os.pwrite(f.fileno(), parts["rewritten"], len(first))
    os.unlink(a.path("removed"))
    assert sorted(same(a, b)) == ["rewritten", "sound"]
    assert read(b.path("rewritten")) == first + parts["rewritten"]
    stop(a)
    assert "no problems found" in a.run("fsck", "docs")


def a_lost_segment(make):
    """What is written after a part of the data log was lost does not take its addresses."""
    a = alone(make)
    pid = a.pid()
    os.write(os.open(a.path("lost"), os.O_WRONLY | os.O_CREAT), os.urandom(200_000))
    os.kill(pid, signal.SIGKILL)
    eventually(lambda: a.ended(pid), what="the daemon's end")
    a.unmount()
    for segment in glob.glob(store_of(a) + "/data/*"):
        os.unlink(segment)
    a.start()
    write(a.path("lost"), os.urandom(100_000))
    await_versions(a)


def frame_lengths(device):
    """Return the lengths of the frames that no compaction has removed yet, except snapshots."""
    lengths, snapshot = [], 50
    with open(store_of(device) + "/journal", "rb") as journal:
        header = journal.read(20)
        journal.seek(int.from_bytes(header[12:], "little") if header[:4] == b"PFSJ" else 0)
        while head := journal.read(12):
            payload = journal.read(int.from_bytes(head[:4], "little"))
            if payload and payload[0] != snapshot:
                lengths.append(len(payload))
    return lengths


@pytest.mark.slow(16)
def sealed_in_parts(make):
    """No frame of the journal grows with a file, and a crash in its sealing costs a part at most."""
    a = alone(make)
    pid, size = a.pid(), 300 << 20
    data = os.urandom(size // 2) + bytes(5 << 20) + os.urandom(size // 2)

    def packed():
        return sum(map(os.path.getsize, glob.glob(store_of(a) + "/packs/*")))

    write(a.path("large"), data)
    eventually(lambda: packed() > size * 2 // 3, what="most of it to be sealed")
    os.kill(pid, signal.SIGKILL)
    eventually(lambda: a.ended(pid), what="the daemon's end")
    lengths = frame_lengths(a)
    a.unmount()
    a.start()
    await_versions(a)
    lengths += frame_lengths(a)
    assert read(a.path("large")) == data and packed() < size * 4 // 3
    stop(a)
    assert "no problems found" in a.run("fsck", "docs")
    assert max(lengths + frame_lengths(a)) < 200_000


def of_a_newer_version(make):
    """Such a store is refused by all, with an exit code of its own, and stays as it is."""
    a = alone(make)
    write(a.path("f"), b"x")
    stop(a)
    with open(store_of(a) + "/local.db", "r+b") as f:
        os.pwrite(f.fileno(), b"\x63", 4)
    before = state(store_of(a))
    for words in ["fsck"], ["fsck", "--rebuild"], ["export", a.home + "/out"], ["mount"]:
        a.run(words[0], "docs", *words[1:], code=12)
        assert "newer" in a.error and state(store_of(a)) == before, (words, a.error)


def journal_and_index(make):
    """Damage in the journal is found; an index that is lost is made anew from the truth."""
    a = alone(make)
    fill(a.dir)
    await_versions(a)
    shown = tree(a.dir)
    stop(a)
    a.start()
    os.unlink(a.path("link"))
    stop(a)
    assert "index: matches the journal" in a.run("fsck", "docs")
    index = store_of(a) + "/index"
    shutil.rmtree(index)
    a.run("fsck", "docs")  # there is none: the next start makes it
    assert "index: rebuilt" in a.run("fsck", "docs", "--rebuild")
    assert "index: matches the journal" in a.run("fsck", "docs") and os.path.exists(index + "/data.mdb")
    a.start()
    del shown["link"]
    assert tree(a.dir) == shown
    stop(a)
    with open(store_of(a) + "/journal", "r+b") as f:
        f.seek(2000)
        f.write(b"XXXX")
    a.run("fsck", "docs", code=1)
    assert "damaged" in a.error


def an_index_that_lies(make):
    """That of another course of things, with a journal as long, is found out by its digest."""
    a = alone(make)
    stop(a)
    shutil.copytree(store_of(a), a.home + "/before")
    for name in "abcdefghijklmnopqrstuvwxyz":  # bundles are compressed: their lengths vary
        shutil.copytree(a.home + "/before", store_of(a), dirs_exist_ok=True)
        a.start()
        os.mkdir(a.path(name))
        stop(a)
        other = f"{a.home}/index-{os.path.getsize(store_of(a) + '/journal')}"
        if os.path.exists(other):
            break
        shutil.copytree(store_of(a) + "/index", other)
    shutil.copytree(other, store_of(a) + "/index", dirs_exist_ok=True)
    a.run("fsck", "docs", code=1)
    assert "does not match the journal" in a.error
    assert "index: matches the journal" in a.run("fsck", "docs", "--rebuild")
    a.start()
    assert os.listdir(a.dir) == [name]


def rotten_pages(make):
    """An index that leads LMDB out of its file is named by fsck, and ends one daemon at most."""
    a = alone(make)
    fill(a.dir)
    shown = tree(a.dir)
    stop(a)
    index = store_of(a) + "/index/data.mdb"
    data, page = bytearray(read(index)), os.sysconf("SC_PAGE_SIZE")
    for at in range(2 * page, len(data), page):
        data[at + 16:at + 20] = b"\xf0\xff" * 2  # where in the page its first two rows stand
    write(index, data)
    said = a.run("fsck", "docs", code=None)
    assert "fsck --rebuild" in a.error or "missing or unusable" in said, (a.code, a.error)
    assert "journal: intact" in said and read(index) == data
    a.environ["ASAN_OPTIONS"] = a.environ.get("ASAN_OPTIONS", "") + ":handle_sigbus=0"
    # After a fault, LMDB cannot be closed.  The daemon can read no rules outside its directories.
    write(a.home + "/data/leaks", b"leak:liblmdb\nleak:fuse_session_mount\n")
    a.environ["LSAN_OPTIONS"] += f":suppressions={a.home}/data/leaks"
    a.run("daemon", "start", code=None)
    a.start()
    assert tree(a.dir) == shown


def refused(make):
    """What cannot be done says why, and what to do."""
    a = alone(make)
    a.run("fsck", "docs", code=1)
    assert "peerfs daemon stop" in a.error
    a.run("export", "docs", a.home + "/out", code=1)
    stop(a)
    a.run("fsck", "nothing", code=10)
    a.run("export", "/nowhere/at/all", a.home + "/out", code=10)
    os.rename(a.home + "/data/device.key", a.home + "/key")
    a.run("fsck", "docs", code=1)
    assert "device.key" in a.error and not os.path.exists(a.home + "/data/device.key")
    b = make("beta")
    b.run("export", store_of(a), b.home + "/out", code=9)
    assert "another computer" in b.error


def elsewhere(make):
    """Contents that only others have are named and left out."""
    a, b = pair(make)
    write(a.path("here"), b"small")
    write(a.path("there"), os.urandom(400_000))
    same_names = lambda: sorted(os.listdir(b.dir)) == ["here", "there"]  # noqa: E731
    eventually(lambda: same_names() and b.settled() and a.settled(), what="the names")
    stop(b)
    out = b.run("fsck", "docs")
    assert ", 1 partly or only on other computers" in out, out
    b.run("export", "docs", b.home + "/out", code=3)
    assert os.listdir(b.home + "/out") == ["here"] and "not on this computer" in b.error
    b.start()
    same(a, b)
