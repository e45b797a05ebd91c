# SPDX-License-Identifier: MIT
"""differ - one random trace of system calls, on ext4 and on the mount: nothing tells them apart

Each call must give the same answer or the same errno, and leave the same attributes; after each trace
all is compared, contents too, and once more after a new mount.  Root and two users take turns.  Not
compared are numbers of inodes and blocks, sizes of directories, and what time it was: only whether a
time that was set still stands.  TRACES sets the number of traces, SEED the seed of the first.
"""

import errno
import mmap
import os
import random
import stat
import zlib

import pytest

import harness
import syscalls
from devices import FULL, PATIENCE
from syscalls import allocate

TRACES = int(os.environ.get("TRACES", 200 if FULL else 12))
CALLS = 1000  # of a trace
SLOTS = 4  # open files
USERS = (0, 0, 0, 61001, 61002)
MODES = (0o777, 0o777, 0o755, 0o666, 0o644, 0o600, 0o1777, 0o2777, 0o4777, 0o6775, 0o2666)
FLAGS = (os.O_CREAT, os.O_CREAT, os.O_CREAT | os.O_EXCL, os.O_CREAT | os.O_TRUNC, os.O_TRUNC, 0,
         os.O_CREAT | os.O_APPEND, os.O_NOFOLLOW, os.O_TMPFILE)
ALLOCATIONS = (0, 0x01, 0x03, 0x10, 0x11)  # reserve, keeping the size; punch; zero, keeping the size
LONG_AGO = 10**18  # ns: times that are set lie before


def attributes(st):
    return (oct(st.st_mode), st.st_nlink, st.st_uid, st.st_gid,
            None if stat.S_ISDIR(st.st_mode) else st.st_size, min(st.st_mtime_ns, LONG_AGO))


def store(fd, at, data):
    """Through a shared mapping, as far as the file reaches."""
    size = os.fstat(fd).st_size
    if at < size:
        with mmap.mmap(fd, size) as m:
            m[at:at + len(data)] = data[:size - at]
            m.flush()


class Side:
    """A directory, and the files that are open in it."""

    def __init__(self, top):
        self.top, self.fds = top, [-1] * SLOTS
        os.mkdir(top)
        os.chmod(top, 0o777)

    def close(self, slot):
        fd, self.fds[slot] = self.fds[slot], -1
        if fd >= 0:
            os.close(fd)

    def open(self, slot, path, flags, mode):
        fd = os.open(path, flags, mode)
        self.close(slot)
        self.fds[slot] = fd

    def is_open(self, file):
        ino = as_user(0, lambda: os.stat(file).st_ino)
        return any(fd >= 0 and os.fstat(fd).st_ino == ino for fd in self.fds)

    def play(self, seed):
        """One call, which the seed chooses: what it was, and all that came of it."""
        rng = random.Random(seed)
        path, other = ("/".join(rng.choices("abcd", k=rng.choice((1, 1, 1, 2, 2, 3)))) for _ in "12")
        at, length = (rng.randrange(rng.choice((2, 2000, 10_000, 300_000))) for _ in "12")
        slot, mode, key = rng.randrange(SLOTS), rng.choice(MODES), "user." + rng.choice("kl")
        fd, user, some = self.fds[slot], rng.choice(USERS), rng.randrange(3)
        either, owners = rng.choice((path, fd)), rng.choices((-1,) + USERS, k=2)
        flags = rng.choice((os.O_RDWR, os.O_RDWR, os.O_WRONLY)) | rng.choice(FLAGS)
        allocation = rng.choice(ALLOCATIONS)
        calls = {
            "open": lambda: self.open(slot, path, flags, mode),
            "create": lambda: self.open(slot, path, os.O_RDWR | os.O_CREAT, mode),
            "close": lambda: self.close(slot),
            "write": lambda: os.write(fd, rng.randbytes(length)),
            "pwrite": lambda: os.pwrite(fd, rng.randbytes(length), at),
            "pread": lambda: zlib.crc32(os.pread(fd, length, at)),
            "lseek": lambda: os.lseek(fd, at, some),
            "mmap": lambda: store(fd, at, rng.randbytes(length + 1)),
            "copy": lambda: os.copy_file_range(self.fds[slot - 1], fd, length, at * (some & 1), at * (some >> 1)),
            "truncate": lambda: os.truncate(either, at),
            "truncate to its size": lambda: os.truncate(either, os.stat(either).st_size),
            "fallocate": lambda: allocate(fd, allocation, at, length),
            "mkdir": lambda: os.mkdir(path, mode),
            "rmdir": lambda: os.rmdir(path),
            "unlink": lambda: os.unlink(path),
            "rename": lambda: syscalls.rename2(path, other, some),
            "link": lambda: os.link(path, other, follow_symlinks=False),
            "linkat": lambda: syscalls.link_open(fd, path),
            "symlink": lambda: os.symlink(other, path),
            "readlink": lambda: os.readlink(path),
            "listdir": lambda: sorted(os.listdir(path)),
            "chmod": lambda: os.chmod(either, mode),
            "chown": lambda: os.chown(either, *owners),
            "utime": lambda: os.utime(either, ns=(at, rng.randrange(LONG_AGO))),
            "setxattr": lambda: os.setxattr(either, key, rng.randbytes(at % 100), some),
            "getxattr": lambda: os.getxattr(either, key),
            "removexattr": lambda: os.removexattr(either, key),
        }
        name = rng.choice(list(calls))
        os.chdir(self.top)
        if name == "chown" and owners == [-1, -1] and self.is_open(either):
            user = 0  # another's is not refused then, but does nothing: peerfs-semantics(7)
        answer = as_user(user, calls[name])
        after = [as_user(0, lambda p=p: attributes(os.lstat(p)))
                 for p in (path, other, os.path.dirname(path), os.path.dirname(other))]
        after += [attributes(os.fstat(f)) if f >= 0 else None for f in self.fds]
        os.chdir("/")
        return (f"{name} by {user}: {path} {other} {slot=} by_path={either == path} {at=} {length=} {mode=:o} "
                f"{flags=:o} {allocation=:x} {owners=} {some=}"), [answer] + after

    def everything(self):
        shown = {}
        for folder, folders, files in os.walk(self.top):
            for path in (os.path.join(folder, name) for name in folders + files):
                st = os.lstat(path)
                keys = sorted(os.listxattr(path, follow_symlinks=False))
                shown[path[len(self.top):]] = (
                    attributes(st), [(key, os.getxattr(path, key)) for key in keys],
                    stat.S_ISREG(st.st_mode) and zlib.crc32(syscalls.read(path)))
        return shown


def as_user(user, call):
    os.setegid(user)
    os.seteuid(user)
    try:
        return call()
    except OSError as e:
        return errno.errorcode[e.errno]
    finally:
        os.seteuid(0)
        os.setegid(0)


def alike(sides, when):
    want, got = (side.everything() for side in sides)
    wrong = {p: (want.get(p), got.get(p)) for p in {*want, *got} if want.get(p) != got.get(p)}
    if wrong:
        print(f"FAIL: {sides[0].top}, {when}: ext4 and the mount have {wrong}")
    return not wrong


def trace(sides, seed):
    try:
        for k in range(CALLS):
            (call, want), (_, got) = (side.play(seed * CALLS + k) for side in sides)
            if want != got:
                print(f"FAIL: seed {seed}, call {k}: {call}\n    ext4 and the mount:",
                      [pair for pair in zip(want, got) if pair[0] != pair[1]])
                return False
    finally:
        for side in sides:
            for slot in range(SLOTS):
                side.close(slot)
    return alike(sides, "at its end")


@pytest.mark.time_limit(PATIENCE + 20 * TRACES)
@pytest.mark.slow(10)
def random_traces(make):
    harness.Image.need("ext4")
    node = make("node", harness.Node, options=["allow_other", "preserve", "privileged"])
    disk = harness.Image(node.top, "ext4")
    first = int(os.environ.get("SEED", "1"))
    seeds = range(first, first + TRACES)
    os.setgroups([])
    os.umask(0o002)
    node.start()
    pairs = {seed: [Side(os.path.join(top, str(seed))) for top in (disk.dir, node.dir)] for seed in seeds}
    good = [seed for seed in seeds if trace(pairs[seed], seed)]
    assert node.stop() == 0
    node.start()
    good = [seed for seed in good if alike(pairs[seed], "after a new mount")]
    assert good == list(seeds), f"{len(good)} of {len(seeds)} traces of {CALLS} calls are alike"
