# SPDX-License-Identifier: MIT
"""One row for each kind of file operation.  Most repeat it count times."""

import fcntl
import mmap
import os
from collections.abc import Callable
from pathlib import Path

from filesystems import MIB, read_file, run
from timed_rows import Row, call

PAGE = 4096
FILES = "seq 0 $N | xargs touch"
LARGE = "head -c $((N * 16))K /dev/urandom >large"


def each(name: str, work: Callable[[Path], object], before: str = FILES) -> Row:
    """Apply work to the files 0, 1, 2 and so on."""
    return call(name, lambda top, count: [work(top / str(n)) for n in range(count)], before)


def save(path: Path) -> None:
    with open(path.with_name("new"), "wb", buffering=0) as file:
        file.write(os.urandom(2000))
        os.fsync(file)
    path.with_name("new").rename(path.with_name("letter"))


def append(path: Path) -> None:
    with open(path, "ab") as file:
        file.write(os.urandom(100))


def use_attribute(path: Path) -> None:
    os.setxattr(path, "user.tag", b"red")
    os.listxattr(path)
    os.getxattr(path, "user.tag")
    os.removexattr(path, "user.tag")


def lock(path: Path) -> None:
    with open(path, "r+b") as file:
        fcntl.flock(file, fcntl.LOCK_EX)
        fcntl.lockf(file, fcntl.LOCK_EX)


def write_sparse(top: Path, count: int) -> None:
    with open(top / "sparse", "wb", buffering=0) as file:
        for number in range(count // 10):
            os.pwrite(file.fileno(), os.urandom(PAGE), number * 10 * MIB)


def write_mapped(top: Path, _: int) -> None:
    with open(top / "large", "r+b") as file, mmap.mmap(file.fileno(), 0) as pages:
        for offset in range(0, len(pages), PAGE):
            pages[offset] ^= 1
        pages.flush()


ROWS = [
    each("create", lambda path: path.write_bytes(os.urandom(2000)), ""),
    each("save with fsync and rename", save, ""),
    each("open and read", read_file, "for n in $(seq 0 $N); do seq $n 4000 >$n; done"),
    each("append to one log", lambda path: append(path.with_name("log")), ""),
    each("stat", os.stat),
    each("look up a missing name", os.path.exists, ""),
    each("chmod", lambda path: path.chmod(0o600)),
    each("chown", lambda path: os.chown(path, 0, 0)),
    each("utime", lambda path: os.utime(path, (9, 9))),
    each("truncate", lambda path: os.truncate(path, MIB)),
    each("rename", lambda path: path.rename(f"{path}.new")),
    each("unlink", os.unlink),
    each("mkdir", os.mkdir, ""),
    each("rmdir", os.rmdir, "seq 0 $N | xargs mkdir"),
    each("link to one file", lambda path: os.link(path.with_name("one"), path), "touch one"),
    each("symlink", lambda path: path.symlink_to("one"), ""),
    each("readlink", os.readlink, "seq 0 $N | xargs ln -s -t . --"),
    each("mkfifo", os.mkfifo, ""),
    each("extended attributes", use_attribute),
    each("flock and POSIX lock", lock),
    each("statfs", os.statvfs),
    call("mkdir -p", lambda top, count: os.makedirs(top / ("d/" * min(count // 30 + 1, 500)))),
    call("write a large file", lambda top, count: (top / "large").write_bytes(
        os.urandom(count << 14))),
    call("read a large file", lambda top, _: read_file(top / "large"), LARGE),
    call("copy_file_range", lambda top, _: run("cp", top / "large", top / "copy"), LARGE),
    call("append to a large file", lambda top, _: append(top / "large"), LARGE),
    call("mmap and write every page", write_mapped, LARGE),
    call("punch a hole", lambda top, _: run("fallocate", "-p", "-l", "64K", top / "large"), LARGE),
    call("fallocate", lambda top, count: run("fallocate", "-l", f"{count * 16}K", top / "space")),
    call("write a sparse file", write_sparse),
    call("copy a sparse file", lambda top, _: run("cp", top / "sparse", top / "copy"),
         "echo end | dd of=sparse bs=1M seek=$N"),
]
