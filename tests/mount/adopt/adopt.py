# SPDX-License-Identifier: MIT
"""adopt - "create --adopt", "join --adopt", "--move" and stray files"""

import json
import mmap
import os
import random
import socket
import struct
import subprocess
import threading

from adopting import (HOLDING, Ordinary, aside, assert_tree, can_be_ordinary,
                      describe, mounted, put, varied_tree)
from devices import FULL, PATIENCE, PEERFS, eventually, read, skip, write
from stepped import Stepped
from terminal import Terminal

MIB = 1 << 20


def adopt(device, *options, code=0):
    """Run "create --adopt", and return its result and the kind of each problem by path."""
    answer = json.loads(device.run("create", "docs", device.dir, "--adopt", "--json", *options,
                                   code=code))
    result = answer["adopted"][0]
    return result, {problem["path"]: problem["kind"] for problem in result["problems"]}


def everything_is_kept(make):
    """The folder has the tree exactly, the originals are untouched, and ignored files stay here."""
    a, b = make("alpha"), make("beta")
    varied_tree(a.dir)
    before = describe(a.dir)
    os.utime(a.path("a/large"), ns=(123, before["a/large"][1]))
    result, problems = adopt(a)
    assert (result["copied"], result["finished"], problems) == (18, True, {}), result
    assert os.stat(a.path("a/large")).st_atime_ns == 123
    assert os.stat(a.path("sparse")).st_blocks * 512 < MIB
    assert_tree(a.dir, before)
    assert_tree(aside(a), before)
    assert "adopt" not in a.run("status")
    b.join(a.invite())
    eventually(lambda: read(b.path("z/last")) == b"last", what="the last file")
    assert not os.path.exists(b.path("secret.key")) and not os.path.exists(b.path("z/secret.key"))
    assert "peerfs mount docs --remove-originals" in a.run("mount", "docs", "--adopt")
    result, _ = adopt(a, "--move")  # the originals can be removed later
    assert (result["copied"], result["removed"]) == (0, 18) and not os.path.exists(aside(a))
    assert "adopted already" in a.run("create", "docs", a.dir, "--adopt", "--move")
    a.kill()
    a.start()
    assert_tree(a.dir, before)


def join_and_move(make):
    """Equal files are merged and others renamed; the root of the folder keeps its mode."""
    a, b = make("alpha"), make("beta")
    a.create()
    data = random.randbytes(100_000)
    put(a.dir, {"equal": data, "notes.txt": b"alpha"})
    put(b.dir, {"equal": data, "notes.txt": b"beta", "notes (from beta).txt": b"older"})
    os.chmod(b.dir, 0o700)
    eventually(lambda: not a.status()["files_unsealed"], what="sealing")
    invitation = a.invite()
    b.run("join", invitation, b.dir, "--move", code=2)
    result = b.json("join", invitation, b.dir, "--adopt", "--move")["adopted"][0]
    assert [result[key] for key in ("copied", "already_present", "renamed", "removed")] == [
        2, 1, 1, 3], result
    assert {name: read(b.path(name)) for name in os.listdir(b.dir)} == {
        "equal": data, "notes.txt": b"alpha", "notes (from beta).txt": b"older",
        "notes (from beta 2).txt": b"beta"}
    assert os.stat(b.dir).st_mode == os.stat(a.dir).st_mode and not os.path.exists(aside(b))


def on_a_terminal(make):
    """create offers to adopt, and both commands show their progress.  A pipe gets neither."""
    a, b = make("alpha"), make("beta")
    put(a.dir, {"one": b"1", "two": b"22"})
    a.run("create", "docs", a.dir, code=1, typed="y\n")
    assert "--adopt" in a.error and "Go ahead" not in a.error
    Terminal(a, "create", "docs", a.dir).answer("n").finish(1)
    assert not os.path.exists(aside(a)) and not os.path.ismount(a.dir)
    text = Terminal(a, "create", "docs", ".", cwd=a.dir).expect(
        "2 files, 3 bytes").accept_defaults().finish()
    assert "Adopting [" in text and "2/2 files" in text and f"cd {a.dir}\n" in text, text
    assert os.path.ismount(a.dir) and read(a.path("two")) == b"22"
    assert "Catching up" in Terminal(b, "join", a.invite(), b.dir).accept_defaults().finish()


def refusals(make):
    """What cannot work is refused before the folder exists or a file has moved."""
    a = make("alpha")
    put(a.dir, {"file": b"x"})
    a.run("config", "set", "folder.docs.store", a.path("not yet"))
    a.run("create", "docs", a.dir, "--adopt", code=2)
    assert "of peerfs itself" in a.error
    a.run("config", "set", "folder.docs.store", a.home + "/store")
    os.mkdir(aside(a))
    a.run("create", "docs", a.dir, "--adopt", code=1)
    assert "which exists" in a.error
    os.rmdir(aside(a))
    with mounted(a.dir, "--bind", a.dir):
        a.run("create", "docs", a.dir, "--adopt", code=1)
        assert "is a mount point" in a.error
    a.run("create", "docs", a.dir + "-other")
    a.run("create", "docs", a.dir, "--adopt", code=None)
    assert a.code and "adopt" not in a.run("status")
    assert os.listdir(a.dir) == ["file"] and not os.path.exists(aside(a))


def mount_points(make):
    """Nothing is copied or removed beyond a mount point, even of the same file system."""
    a = make("alpha")
    outside = a.home + "-outside"
    put(outside, {"precious": b"outside"})
    put(a.dir, {"file": b"x", "bound file": b""})
    subprocess.check_call(["mount", "--bind", outside + "/precious", a.path("bound file")])
    with mounted(a.path("sub/disk"), "-t", "tmpfs", "tmpfs"), \
            mounted(a.path("bound"), "--bind", outside):
        write(a.path("sub/disk/inner"), b"inner")
        _, problems = adopt(a, "--move", code=3)
        assert problems == dict.fromkeys(["sub/disk", "bound", "bound file"], "mount_point")
        assert sorted(describe(a.dir)) == [".", "file", "sub"]
        assert read(aside(a) + "/sub/disk/inner") == b"inner"
        assert read(outside + "/precious") == b"outside"
    subprocess.check_call(["umount", aside(a) + "/bound file"])


def deep_trees(make):
    """Paths may be longer than PATH_MAX."""
    def descend(top, create):
        fd = os.open(top, os.O_RDONLY)
        for _ in range(60):
            if create:
                os.mkdir("d" * 200, dir_fd=fd)
            fd, parent = os.open("d" * 200, os.O_RDONLY, dir_fd=fd), fd
            os.close(parent)
        return f"/proc/self/fd/{fd}", fd

    a = make("alpha")
    os.mkdir(a.dir)
    bottom, fd = descend(a.dir, True)
    write(bottom + "/file", b"bottom")
    os.link(bottom + "/file", a.path("link"))
    os.close(fd)
    adopt(a, "--move")
    bottom, fd = descend(a.dir, False)
    assert read(bottom + "/file") == b"bottom"
    assert os.path.samefile(bottom + "/file", a.path("link")) and not os.path.exists(aside(a))
    os.close(fd)


def originals_that_stay(make):
    """An original stays if the folder cannot have its owner, ACL, xattrs or type."""
    a = make("alpha")
    put(a.dir, dict.fromkeys(["plain", "owner", "group", "acl", "xattr", "theirs/mine"], b"data"))
    os.chown(a.path("owner"), 1234, -1)
    os.chown(a.path("theirs"), 1234, -1)
    os.chown(a.path("group"), -1, 1234)
    entries = [(1, 6, -1), (2, 4, 1234), (4, 4, -1), (16, 4, -1), (32, 0, -1)]
    os.setxattr(a.path("acl"), "system.posix_acl_access",
                struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries))
    os.setxattr(a.path("xattr"), "user.peerfs.reserved", b"1")
    with socket.socket(socket.AF_UNIX) as s:
        s.bind(a.path("socket"))
    stay = ["acl", "group", "owner", "socket", "theirs", "xattr"]
    result, problems = adopt(a, "--move", code=3)
    assert problems == dict.fromkeys(stay, "kept") and result["finished"], result
    assert sorted(describe(aside(a))) == ["."] + stay and f"{aside(a)}/acl stays" in a.error
    assert read(a.path("owner")) == read(a.path("theirs/mine")) == b"data"
    assert adopt(a, "--move", code=3)[1] == problems

    b = make("beta")  # root can keep owners and ACLs
    b.run("config", "set", "folder.docs.owner", "preserve")
    os.rename(aside(a), b.dir)
    assert sorted(adopt(b, "--move", code=3)[1]) == ["socket", "xattr"]
    assert os.stat(b.path("owner")).st_uid == 1234
    assert "system.posix_acl_access" in os.listxattr(b.path("acl"))


def open_for_writing(make):
    """A file that is open or mapped for writing stays, and what is written later is adopted."""
    a = make("alpha")
    put(a.dir, dict.fromkeys(["open", "mapped", "read"], b"before"))
    with open(a.path("mapped"), "r+b") as f:
        mapping = mmap.mmap(f.fileno(), 0)
    with mapping, open(a.path("open"), "ab") as writer, open(a.path("read"), "rb"):
        _, problems = adopt(a, "--move", code=3)
        assert problems == dict.fromkeys(["open", "mapped"], "kept_for_now")
        writer.write(b", after")
    assert "peerfs mount docs --adopt" in a.run("status", code=None)
    a.run("mount", "docs", "--adopt")
    assert {name: read(a.path(name)) for name in os.listdir(a.dir)} == {
        "open": b"before", "open (from alpha)": b"before, after", "mapped": b"before",
        "read": b"before"}
    assert not os.path.exists(aside(a))


def changes_during_a_move(make):
    """Whatever happens to an original after it was copied, no version of it is lost."""
    a = make("alpha")
    put(a.dir, dict.fromkeys(["1 writer", "2 replaced", "3 same time", "4 copy edited"], b"old"))
    command = Stepped(a, "create", "docs", a.dir, "--adopt", "--move")
    command.until(lambda: os.path.exists(f"{aside(a)}/{HOLDING}"))

    def append():
        with open(aside(a) + "/1 writer", "ab") as f:
            f.write(b" and new")

    writer = threading.Thread(target=append)  # the lease blocks it
    writer.start()
    eventually(lambda: b"BREAKING" in read("/proc/locks"), what="the writer")
    st = os.stat(aside(a) + "/3 same time")
    write(aside(a) + "/3 same time", b"new")
    os.utime(aside(a) + "/3 same time", ns=(st.st_atime_ns, st.st_mtime_ns))
    write(a.path("4 copy edited"), b"new")
    command.until(lambda: os.path.exists(f"{aside(a)}/{HOLDING}/2 replaced"))
    put(aside(a), {"2 replaced": b"new", "5 created": b"new"})
    command.finish(3)
    writer.join(PATIENCE)
    assert {name: read(f"{aside(a)}/{name}") for name in os.listdir(aside(a))} == {
        "1 writer": b"old and new", "2 replaced": b"new", "3 same time": b"new",
        "4 copy edited": b"old", "5 created": b"new"}
    assert adopt(a, "--move", code=3)[1] == {"4 copy edited": "kept"}
    assert read(a.path("3 same time (from alpha)")) == b"new"


def nearly_full_disk(make):
    """A disk that is 70 % full can be adopted with --move, and only with that."""
    a = make("alpha")
    disk = a.home + "-disk"
    with mounted(disk, "-t", "tmpfs", "-o", "size=100m", "tmpfs"):
        a.dir = disk + "/docs"
        a.run("config", "set", "folder.docs.store", disk + "/store")
        put(a.dir, {"huge": random.randbytes(70 * MIB)})
        a.run("create", "docs", a.dir, "--adopt", "--move", code=11)
        assert "huge (70.0 MiB)" in a.error, a.error
        os.unlink(a.path("huge"))
        # Without compression, it has to wait three times for the data log to be freed.
        put(a.dir, {f"{n}": random.randbytes(MIB // (1 if FULL else 16)).ljust(MIB, b"x")
                    for n in range(70)})
        before = describe(a.dir)
        a.run("create", "docs", a.dir, "--adopt", code=11)
        assert "Add --move" in a.error and not os.path.exists(aside(a))
        a.run("create", "docs", a.dir, "--adopt", "--move", timeout=3 * PATIENCE)
        assert_tree(a.dir, before)
        assert not os.path.exists(aside(a))


def ordinary_user(make):
    """Read-only directories can be moved, and an unreadable file can be adopted later."""
    if not can_be_ordinary():
        skip("the user nobody cannot run the programs")
    a = make("alpha", Ordinary)
    varied_tree(a.dir)
    a.own(a.dir)
    before = describe(a.dir)
    os.chmod(a.path("locked/inner/file"), 0)
    os.chmod(a.path("z"), 0)
    _, problems = adopt(a, "--move", code=3)
    assert problems == dict.fromkeys(["locked/inner/file", "z"], "left_out"), problems
    assert oct(os.stat(aside(a) + "/locked/inner").st_mode) == before["locked/inner"][0]
    os.chmod(aside(a) + "/locked/inner/file", 0o444)
    os.chmod(aside(a) + "/z", 0o755)
    a.run("mount", "docs", "--adopt")
    a.check(lambda: assert_tree(a.dir, before))
    assert not os.path.exists(aside(a))


def stray_files(make):
    """Stray files are moved aside and reported until "mount --adopt" merges them."""
    a = make("alpha")
    a.create()
    put(a.dir, {"notes.txt": b"shared", "sub/old": b"old"})
    for files in {"notes.txt": b"stray", "sub/new": b"new"}, {"second": b"2"}:
        a.run("umount", a.dir)
        put(a.dir, files)
        a.run("mount", "docs")
    first, second = a.dir + ".unmounted-files", a.dir + ".unmounted-files-2"
    assert second in a.error and "peerfs mount docs --adopt" in a.error
    status = a.run("status", code=None)
    assert first in status and second in status and read(first + "/notes.txt") == b"stray"
    assert len(a.json("mount", "docs", "--adopt")["adopted"]) == 2
    assert sorted(describe(a.dir)) == [".", "notes (from alpha).txt", "notes.txt", "second", "sub",
                                       "sub/new", "sub/old"]
    assert not os.path.exists(first) and "unmounted-files" not in a.run("status", code=None)

    a.run("umount", a.dir)
    write(a.path("third"), b"3")
    p = subprocess.run([PEERFS, "mount", "docs", "--adopt"], env=a.environ, cwd=a.dir, check=True,
                       capture_output=True, text=True, timeout=PATIENCE)
    assert f"cd {a.dir}\n" in p.stderr and read(a.path("third")) == b"3"
    assert "--adopt" not in p.stderr, p.stderr


def stray_files_without_a_sibling(make):
    """If the parent is not writable, they go to the data directory, also on another disk."""
    if not can_be_ordinary():
        skip("the user nobody cannot run the programs")
    a = make("alpha", Ordinary)
    parent = os.path.dirname(a.dir)
    os.chown(parent, 0, 0)
    a.create()

    def round_trip(name):
        a.run("umount", a.dir)
        put(a.dir, {f"{name}/file": b"stray"})
        a.own(a.dir)
        a.run("mount", "docs")
        assert read(f"{a.home}/data/docs.unmounted-files/{name}/file") == b"stray"
        a.run("mount", "docs", "--adopt")
        a.check(lambda: os.stat(a.path(name, "file")))

    round_trip("same disk")
    a.run("umount", a.dir)
    with mounted(parent, "-t", "tmpfs", "-o", "mode=755", "tmpfs"):
        os.mkdir(a.dir)
        a.own(a.dir)
        a.start()
        round_trip("other disk")


def unusable_ignore_file(make):
    """Nothing that the rules may name is shared until they work."""
    a = make("alpha")
    os.makedirs(a.path("keys"))
    write(a.path(".gitignore"), b"*.key\n")
    write(a.path("secret.key"), b"secret")
    os.symlink(".gitignore", a.path(".peerfsignore"))
    a.run("create", "docs", a.dir, "--adopt", code=3)
    assert os.listdir(a.dir) == [".peerfsignore"] and "would be shared" in a.error, a.error
    a.run("mount", "docs", "--adopt", code=3)
    assert os.listdir(a.dir) == [".peerfsignore"]
    os.unlink(a.path(".peerfsignore"))
    write(a.path(".peerfsignore"), b"*.key\n")
    a.run("mount", "docs", "--adopt")
    assert os.getxattr(a.path("secret.key"), "user.peerfs.state") == b"ignored"


def undone_and_repeated(make):
    """Without --move the originals stay, and the history shows no removals."""
    a = make("alpha")
    os.mkdir(a.dir)
    write(a.path("f"), b"text")
    adopt(a)
    assert a.json("versions", a.dir)["ended"] == []
    write(a.dir + ".before-peerfs/late", b"saved from an old working directory")
    a.run("mount", "docs", "--adopt")
    assert sorted(os.listdir(a.dir)) == ["f", "late"]
    a.run("umount", "docs")
    os.rename(a.dir + ".before-peerfs", a.dir)
    adopt(a)
    assert read(a.dir + ".before-peerfs/f") == read(a.path("f")) == b"text"


def a_reader_cannot_adopt(make):
    a, b = make("alpha"), make("beta")
    a.create()
    b.join(a.invite("--role", "reader"))
    b.run("umount", "docs")
    write(b.path("mine"), b"text")
    b.run("mount", "docs", "--adopt", code=9)
    assert read(b.path("mine")) == b"text"
