# SPDX-License-Identifier: MIT
"""A file that a program keeps locked cannot be changed on connected devices."""

import contextlib
import fcntl
import os
import shutil
import signal
import sqlite3
import subprocess

import pytest

from devices import eventually, freeze, pair, read, same, write
from freedesktop import files, put
from watching import Follower


def locked(device):
    return sorted(c["path"] for c in device.json("claims")["claims"]
                  if c["lock"] and "forced_by" not in c)


@contextlib.contextmanager
def locking(path, lock=fcntl.flock, mode="ab"):
    with open(path, mode) as file:
        lock(file, fcntl.LOCK_EX)
        yield file


def is_refused(path):
    try:
        os.close(os.open(path, os.O_WRONLY))
    except PermissionError:
        return True
    return False


@pytest.mark.slow(10)
def a_long_lock_protects_its_file(make):
    a, b = pair(make)
    for name in ("f", "g", "read", "unlocked"):
        write(a.path(name), b"1")
    db = sqlite3.connect(a.path("sqlite"), isolation_level=None)
    db.execute("CREATE TABLE t (n)")
    same(a, b)
    db.execute("BEGIN EXCLUSIVE")
    with Follower(b, "events", "--json") as events, open(a.path("unlocked"), "ab"), \
            locking(a.path("read"), mode="rb"), locking(a.path("f")) as f, \
            locking(a.path("g"), fcntl.lockf):
        events.expect("watching")
        eventually(lambda: locked(b) == ["f", "g"])
        assert not events.events("locked")
        assert is_refused(b.path("f")) and not is_refused(a.path("f"))
        for change in (os.unlink, lambda p: os.truncate(p, 0),
                       lambda p: os.rename(b.path("read"), p)):
            with pytest.raises(PermissionError):
                change(b.path("f"))
        assert os.stat(b.path("f")).st_mode == os.stat(a.path("f")).st_mode
        assert read(b.path("f")) == b"1"
        events.expect("f cannot be changed here until its program is closed on alpha")
        assert "locked by a program on alpha" in b.run("why", b.path("f"))
        b.run("release", "--force", b.path("g"))
        assert not is_refused(b.path("g"))
        a.run("daemon", "restart")
        os.rename(a.path("f"), a.path("moved"))
        eventually(lambda: locked(b) == ["moved"])
        fcntl.flock(f, fcntl.LOCK_UN)
        eventually(lambda: not is_refused(b.path("moved")))
    eventually(lambda: not a.json("claims")["claims"])
    db.close()


@pytest.mark.slow(5)
@pytest.mark.parametrize("options", [[], ["-n"]], ids=["directory", "file"])
def two_computers_read_one_lmdb_data_set(make, options):
    if not shutil.which("mdb_load"):
        pytest.skip("it needs lmdb-utils")
    a, b = pair(make)
    records = b"".join(b" key%04d\n %01000d\n" % (k, k) for k in range(500))
    if not options:
        os.mkdir(a.path("set"))
    subprocess.run(["mdb_load", *options, a.path("set")], check=True, input=b"VERSION=3\n"
                   b"format=print\nmapsize=9000000\nHEADER=END\n" + records + b"DATA=END\n")
    names = set(same(a, b))
    dump = ["mdb_dump", "-p", *options]
    with subprocess.Popen([*dump, a.path("set")], stdout=subprocess.PIPE) as first:
        eventually(lambda: locked(b))  # It waits for the full pipe.
        assert records in subprocess.check_output([*dump, b.path("set")])
        assert subprocess.run(["mdb_load", *options, "-T", b.path("set")], input=b"k\nv\n",
                              check=False).returncode
        assert records in first.stdout.read()
    assert set(same(a, b)) == names


@pytest.mark.slow(5)
def a_lock_ends_with_its_holder(make):
    a, b = pair(make)
    write(a.path("f"), b"")
    fd = os.open(a.path("f"), os.O_WRONLY)
    fcntl.flock(fd, fcntl.LOCK_SH)
    eventually(lambda: is_refused(b.path("f")))
    a.kill()
    eventually(lambda: not is_refused(b.path("f")))
    with contextlib.suppress(OSError):
        os.close(fd)
    a.unmount()
    a.start()
    eventually(lambda: b.connected() and not locked(a) and not is_refused(b.path("f")))


@pytest.mark.full
def a_closed_lid_locks_nobody_out(make):
    a, b = pair(make)
    with locking(a.path("f")):
        eventually(lambda: is_refused(b.path("f")))
        pid = a.pid()
        freeze(pid)
        try:
            eventually(lambda: not is_refused(b.path("f")))
        finally:
            os.kill(pid, signal.SIGCONT)
        eventually(lambda: is_refused(b.path("f")))


@pytest.mark.slow(5)
def the_setting_turns_the_protection_off(make):
    a, b = pair(make, protect_locked="no")
    with locking(b.path("off")):
        eventually(lambda: os.path.exists(a.path("off")))
        with locking(a.path("on")):
            eventually(lambda: locked(b) == ["on"])
            write(a.path("later"), b"")
            same(a, b)
            assert not is_refused(a.path("off"))


@pytest.mark.slow(5)
def a_forced_release_includes_the_log(make):
    a, b = pair(make)
    with locking(a.path("db")), locking(a.path("db.wal")), locking(a.path("db.other")):
        eventually(lambda: len(locked(b)) == 3)
        b.run("release", "--force", b.path("db"))
        assert locked(b) == ["db.other"] and not is_refused(b.path("db.wal"))


@pytest.mark.slow(5)
def the_lock_of_a_leveldb_protects_its_directory(make):
    a, b = pair(make)
    put(a, "db/CURRENT", "db/000005.ldb", "job/output")
    same(a, b)
    write(a.path("db/CURRENT"), b"newer")
    with locking(a.path("db/LOCK")), locking(a.path("job/LOCK")):
        eventually(lambda: len(locked(b)) == 2)
        for name in "db", "job":
            shutil.rmtree(b.path(name), ignore_errors=True)
        assert sorted(files(b)) == ["db/000005.ldb", "db/CURRENT", "db/LOCK", "job/LOCK"]
        assert is_refused(b.path("db/000005.ldb"))
        b.run("restore", b.path("db/CURRENT"), code=9)
        assert read(b.path("db/CURRENT")) == b"newer"
        os.unlink(a.path("db/000005.ldb"))
        a.run("pause")
        eventually(lambda: not is_refused(b.path("db/LOCK")))
        os.unlink(b.path("db/CURRENT"))
