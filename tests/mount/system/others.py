# SPDX-License-Identifier: MIT
"""Other accounts in a folder with others = yes, and containers that have it as a volume."""

import contextlib
import os
import pathlib
import subprocess

import pytest

from devices import eventually, mounted, pair, read, write

DATABASE = """import sqlite3
for mode in "wal", "persist":
    one, two = (sqlite3.connect(mode + ".db", isolation_level=None) for _ in range(2))
    one.executescript(f"pragma journal_mode={mode}; create table if not exists t(x)")
    two.execute("insert into t values (1)")
"""


def run_as(uid, where, *command):
    return subprocess.call(command, cwd=where, user=uid, group=uid, extra_groups=[], umask=0o022)


def an_account_owns_what_it_creates(make):
    a, b = pair(make, others="yes")
    a.run("config", "set", "folder.docs.others", "yes")
    a.run("umount", "docs")
    a.start()
    for above in pathlib.Path(a.dir).parents[:2]:
        above.chmod(above.stat().st_mode | 0o111)
    write(a.path(".peerfsignore"), b"*.tmp\n")
    os.chmod(a.dir, 0o777)
    work = """set -e; mkdir -p album; echo x >>album/photo; echo y >>album/photo
              chmod 600 album/photo
              echo x >new.tmp; echo y >>new.tmp; mv new.tmp saved; touch -d yesterday saved"""
    for _ in range(2):
        assert run_as(1001, a.dir, "sh", "-c", work) == 0
        assert run_as(1001, a.dir, "/usr/bin/python3", "-c", DATABASE) == 0
        assert run_as(1002, a.dir, "cat", "album/photo") == 1
        a.stop()
        a.start()
    assert os.stat(a.path("album/photo")).st_uid == 1001
    eventually(lambda: read(b.path("album/photo")) == b"x\ny\n" * 2)
    assert os.stat(b.path("album/photo")).st_uid == os.geteuid()
    assert run_as(0, b.dir, "chown", "1002", "album/photo") == 1
    os.chown(a.path("album/photo"), 1002, 1002)
    a.run("daemon", "restart")
    assert run_as(1002, a.dir, "sh", "-c", "echo z >>album/photo; chmod 640 album/photo") == 0

    a.run("config", "set", "folder.docs.others", "no")
    a.run("umount", "docs")
    a.start()
    assert os.stat(a.path("album/photo")).st_uid == os.geteuid()


@contextlib.contextmanager
def container(propagation, script):
    command = ["unshare", "-m", "--propagation", propagation,
               "sh", "-ec", script + "; echo up; exec cat"]
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as process:
        assert process.stdout.readline() == b"up\n"
        yield process.pid


@pytest.mark.slow(7)
def a_volume_does_not_block_the_next_mount(make):
    a = make("alpha")
    a.create()
    volume = a.dir + "-volume"
    os.mkdir(volume)
    os.mkdir(a.path("media"))
    with container("private", f"mount --bind {a.dir}/media {volume}; umount {a.dir}") as pid:
        a.run("umount", "docs", code=1)
        assert f"container of process {pid}." in a.error and mounted(a.dir)
        a.run("umount", "docs", "--lazy")
        with open(f"/proc/{pid}/root{volume}/f", "wb") as file:
            a.run("mount", "docs", code=1)
            file.write(b"late")
        a.run("mount", "docs")
        assert "Restart it" in a.error and read(a.path("media/f")) == b"late"


def a_sandbox_neither_holds_nor_takes_the_mount(make):
    a = make("alpha")
    subprocess.check_call(["mount", "--make-rshared", "/"])
    a.create()
    with container("private", f"umount {a.dir}; ! PEERFS_HOME={a.home} {a.program} mount docs"):
        write(a.path("f"), b"still served")
    with container("slave", "true"):
        a.run("umount", "docs")
        a.start()
        assert not a.error
