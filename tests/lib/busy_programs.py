# SPDX-License-Identifier: MIT
"""Programs that must keep working in a mount while its daemon restarts or crashes."""

import mmap
import os
import shutil
import subprocess
import threading

import pytest

from devices import KERNEL, PATIENCE, eventually, read, write

needs_resending = pytest.mark.skipif(KERNEL < [6, 16], reason="needs Linux 6.16")


class Work(threading.Thread):
    """A program that does one thing again and again; an error of it fails the test."""

    def __init__(self, act):
        super().__init__(daemon=True)
        self.act, self.rounds, self.over, self.error = act, 0, False, None
        self.start()

    def run(self):
        try:
            while not self.over:
                self.act(self.rounds)
                self.rounds += 1
        except Exception as e:  # told by end()
            self.error = e

    def end(self):
        self.over = True
        self.join(PATIENCE)
        assert not self.is_alive(), f"{self.act.__name__} hangs"
        if self.error:
            raise AssertionError(f"{self.act.__name__}, round {self.rounds}") from self.error


def output(*command, **options):
    p = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.PIPE, check=False,
                       timeout=PATIENCE, **options)
    assert p.returncode == 0 and not p.stderr, (command, p.returncode, p.stderr)
    return p.stdout


def works(one, apart=False):
    """Programs of all kinds; each checks what it did.  apart: nobody walks through the directory
    in which git asks where it stands (peerfsd(8), Crash)."""
    tree = one.path("tree")
    os.makedirs(tree + "/a/b/c")
    for k in range(300):
        write(f"{tree}/a/{k}", b"%d" % k)
    repo = shutil.copytree(tree, one.path("repo")) if apart else tree
    output("git", "init", "-q", repo)
    output("git", "-C", repo, "add", ".")
    listed = output("ls", "-lR", tree + "/a")
    state = output("git", "-C", repo, "status", "--porcelain")
    log = os.open(one.path("log"), os.O_CREAT | os.O_WRONLY | os.O_APPEND)
    held = open(tree + "/a/7", "rb", buffering=0)
    gone = open(one.path("gone"), "w+b", buffering=0)
    os.unlink(one.path("gone"))
    unnamed = os.open(one.dir, os.O_TMPFILE | os.O_RDWR)
    mapped = open(one.path("mapped"), "w+b")
    mapped.truncate(1 << 16)
    view = mmap.mmap(mapped.fileno(), 1 << 16)

    def append(k):
        assert os.write(log, b"%07d\n" % k) == 8

    def reread(_):
        held.seek(0)
        assert held.read() == b"7"

    def without_a_name(k):
        at = k % 1000 * 9
        assert os.pwrite(gone.fileno(), b"%09d" % k, at) == 9
        assert os.pread(gone.fileno(), 9, at) == b"%09d" % k
        assert os.pwrite(unnamed, b"%09d" % k, at) == 9
        assert os.pread(unnamed, 9, at) == b"%09d" % k
        assert os.fstat(gone.fileno()).st_nlink == 0

    def walk(_):
        assert output("ls", "-lR", tree + "/a") == listed

    def status(_):
        assert output("git", "-C", repo, "status", "--porcelain") == state

    def come_and_go(k):
        top = one.path(f"new{k}")
        os.mkdir(top)
        write(top + "/f", b"%d" % k)
        os.rename(top + "/f", top + "/g")
        assert read(top + "/g") == b"%d" % k and os.listdir(top) == ["g"]
        shutil.rmtree(top)

    def through_memory(k):
        view[k % (1 << 16)] = k % 251
        view.flush()
        assert os.pread(mapped.fileno(), 1, k % (1 << 16)) == bytes([k % 251])

    acts = [append, reread, without_a_name, walk, status, come_and_go, through_memory]
    return [Work(act) for act in acts]


def inside(top):
    """A shell that stands in a directory of the mount; asked by a line, it says where."""
    return subprocess.Popen(
        ["sh", "-c", "while read line; do /bin/pwd && ls >/dev/null || exit 1; done"],
        cwd=top, stdin=subprocess.PIPE, stdout=subprocess.PIPE, bufsize=0)


def go_on_over(one, at_work, trouble, times):
    """What works() has begun, and a shell, go on after each trouble; all they wrote is there."""
    shell = inside(one.path("tree/a/b"))
    for _ in range(times):
        trouble()
        before = [w.rounds for w in at_work]
        eventually(lambda: all(w.rounds > b or w.error for w, b in zip(at_work, before)),
                   what="all to go on")
        shell.stdin.write(b"\n")
        assert shell.stdout.readline().decode().strip() == one.path("tree/a/b")
    for w in at_work:
        w.end()
    shell.stdin.close()
    assert shell.wait(PATIENCE) == 0
    rounds = at_work[0].rounds
    assert read(one.path("log")) == b"".join(b"%07d\n" % k for k in range(rounds))
    print(f"{times} times;", ", ".join(f"{w.act.__name__} {w.rounds}" for w in at_work))
