# SPDX-License-Identifier: MIT
"""A keeper's copy of a running database is no worse than a power failure."""

import contextlib
import glob
import os
import random
import shutil
import subprocess
import sys

import pytest

from devices import FULL, PATIENCE, PEERFS, eventually, pair, read, skip, tree, write

MOMENTS = int(os.environ.get("CUTS", 50 if FULL else 12))


def program(name):
    """Find a program in the PATH, next to Garage, or where Debian has PostgreSQL's."""
    fetched = os.path.dirname(os.environ.get("PEERFS_GARAGE", PEERFS))
    places = [os.environ["PATH"], fetched, *glob.glob("/usr/lib/postgresql/*/bin")]
    return shutil.which(name, path=os.pathsep.join(places)) or skip(f"needs {name}")


def output(command, text=""):
    done = subprocess.run(command, input=text, text=True, capture_output=True, timeout=PATIENCE,
                          check=False)
    assert done.returncode == 0, done.stderr
    return done.stdout


@contextlib.contextmanager
def running(command):
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True,
                          bufsize=1) as process:
        try:
            yield process
        finally:
            process.terminate()


class LevelDB:
    """writer() answers each request() with one line.  commits() checks a copy and counts them."""

    module = "plyvel"
    script = """db = plyvel.DB(sys.argv[1], create_if_missing=True, write_buffer_size=1 << 16)
for key in sys.stdin.buffer:
    db.put(key, os.urandom(8000), sync=True)
    print()"""

    def __init__(self):
        self.library = pytest.importorskip(self.module)

    def writer(self, path):
        script = f"import os, sys, {self.module}\n{self.script}"
        return running([sys.executable, "-uc", script, path])

    def request(self, n, dice):
        return f"{n}\n"

    def keys(self, path):
        with contextlib.closing(self.library.DB(path, paranoid_checks=True)) as db:
            return [key for key, _ in db]

    def commits(self, path):
        keys = sorted(map(int, self.keys(path)))
        assert keys == list(range(1, len(keys) + 1))
        return len(keys)


class LMDB(LevelDB):
    """It removes nothing, so a closed file makes it publish without a wait for the timers."""

    module = "lmdb"
    script = """db = lmdb.open(sys.argv[1], map_size=1 << 28)
for key in sys.stdin.buffer:
    with db.begin(write=True) as txn:
        txn.put(key, os.urandom(2000))
    if int(key) % 7 == 0:
        with open(sys.argv[1] + "/progress", "wb") as f:
            f.write(key)
    print()"""

    def keys(self, path):
        with self.library.open(path) as db, db.begin() as txn:
            return [key for key, _ in txn.cursor()]


class DuckDB:
    query = ("SELECT '#' || count(*) || '#' || max(n) || '#' || (SELECT sum(n) FROM total) || '#' "
             "FROM saves;\n")

    def command(self, path):
        return [program("duckdb"), "-bail", "-list", "-noheader", path + "/data"]

    def writer(self, path):
        os.mkdir(path)
        return running(self.command(path))

    def request(self, n, dice):
        tables = "CREATE TABLE saves (n int, t text); CREATE TABLE total AS SELECT 0 AS n;"
        return (f"{tables if n == 1 else ''} BEGIN; UPDATE total SET n = n + 1; "
                f"INSERT INTO saves VALUES ({n}, '{dice.randbytes(500).hex()}'); COMMIT; "
                f"{'CHECKPOINT;' if dice.random() < 0.1 else ''} SELECT 1;\n")

    def commits(self, path):
        count, last, total = output(self.command(path), self.query).split("#")[-4:-1]
        assert count == last == total
        return int(count)


class PostgreSQL(DuckDB):
    unprivileged = ["unshare", "--map-user=1", "--map-group=1"]  # it refuses to run as root

    def server(self, *options):
        return [*self.unprivileged, program("postgres"), *options]

    def command(self, path):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(path + "/postmaster.pid")  # that process is still running
        return self.server("--single", "-F", "-D", path, "template1")

    @contextlib.contextmanager
    def writer(self, path):
        empty = os.path.dirname(path) + "-cluster"
        output([*self.unprivileged, program("initdb"), "-kN", "--wal-segsize=1", "-Uuser", empty])
        for unused in set(os.listdir(empty + "/base")) - {"1"}:
            shutil.rmtree(f"{empty}/base/{unused}")
        write(empty + "/postgresql.conf", b"shared_buffers = 1MB\nautovacuum = off\n"
              b"log_checkpoints = off\nunix_socket_directories = ''\n"
              b"listen_addresses = '127.0.0.1'\n")
        shutil.copytree(empty, path)
        with running(self.server("-D", path)):
            eventually(lambda: b"ready" in read(path + "/postmaster.pid"), what="the server")
            with running([program("psql"), "-qAt", "-h127.0.0.1", "-Uuser", "template1"]) as client:
                yield client


def restore_as_advised(device, to):
    advice = device.json("why", device.path("db"))["older_version_command"].split()
    assert advice[:4] == ["peerfs", "restore", device.path("db"), "--at"] and advice[5] == "--to"
    os.mkdir(to)
    device.run(*advice[1:6], to)


def copy_out(keeper, to):
    """Copy the database to TO/db.  Return true if that needed the command that "why" prints."""
    shutil.rmtree(to, ignore_errors=True)
    about = keeper.about("db")
    if about["local"] < about["size"]:
        restore_as_advised(keeper, to)
    else:
        shutil.copytree(keeper.path("db"), to + "/db")
    return about["local"] < about["size"]


@pytest.mark.slow(10)
@pytest.mark.parametrize("kind", [LevelDB, *(pytest.param(kind, marks=pytest.mark.full)
                                             for kind in (LMDB, DuckDB, PostgreSQL))])
def the_keeper_is_cut_off(make, kind):
    database, dice = kind(), random.Random(os.environ.get("SEED", "1"))
    a, keeper = pair(make)
    keeper.run("keep", keeper.dir, "all")
    a.await_keeper()
    copy, sent, found, restores = keeper.home + "-copy", 1, [1], 0
    with database.writer(a.path("db")) as writer:
        writer.stdin.write(database.request(1, dice))
        assert writer.stdout.readline()
        a.run("wait", a.dir, "--copies", "1")
        for _ in range(MOMENTS):
            before, after = dice.randint(1, 20), dice.randint(0, 10)
            for sent in range(sent + 1, sent + before + after + 1):
                writer.stdin.write(database.request(sent, dice))
            assert all(writer.stdout.readline() for _ in range(before))
            keeper.run("pause")
            eventually(lambda: not keeper.connected())
            assert all(writer.stdout.readline() for _ in range(after))
            restores += copy_out(keeper, copy)
            found.append(database.commits(copy + "/db"))
            assert found[-2] <= found[-1] <= sent, found
            keeper.run("resume")
            eventually(keeper.connected)
        a.run("wait", a.dir, "--copies", "1")
        traffic = int(read("/proc/net/dev").split(b"lo:")[1].split()[0])
        assert not copy_out(keeper, copy) and database.commits(copy + "/db") == sent
    print(f"{kind.__name__}: {sent} commits, {len(set(found))} states, {restores} of {MOMENTS} "
          f"copies restored, {traffic / 2**20:.1f} MiB on loopback")


def why_names_the_newest_complete_state(make):
    a, b = pair(make, working_set="0")
    os.mkdir(a.path("db"))
    with open(a.path("db/unwritten"), "wb") as late:
        for name in ("data", "log", "data"):
            write(a.path("db", name), os.urandom(300000))
            eventually(lambda name=name: read(b.path("db", name)) == read(a.path("db", name)))
        complete = tree(a.path("db"))
        late.write(os.urandom(300000))
    write(a.path("db/data"), os.urandom(300000))
    os.unlink(a.path("db/log"))
    eventually(lambda: not os.path.exists(b.path("db/log")))
    assert "older_version_command" not in b.json("why", b.path("db"))
    a.stop()
    eventually(lambda: not b.connected())
    assert "an older complete state is on this computer" in b.run("why", b.path("db"))
    restore_as_advised(b, b.home + "-copy")
    assert tree(b.home + "-copy/db") == complete


def the_complete_state_has_the_work_of_other_devices(make):
    a, b = pair(make, working_set="0")
    os.mkdir(a.path("db"))
    write(a.path("db/data"), b"old")
    eventually(lambda: read(b.path("db/data")) == b"old")
    write(b.path("db/data"), b"weeks of work")
    eventually(lambda: read(a.path("db/data")) == b"weeks of work")
    a.run("wait", "--pulled")
    write(a.path("db/data"), os.urandom(300000))
    eventually(lambda: os.path.getsize(b.path("db/data")) == 300000)
    a.stop()
    eventually(lambda: not b.connected())
    restore_as_advised(b, b.home + "-copy")
    assert read(b.home + "-copy/db/data") == b"weeks of work"


def another_program_does_not_publish_an_open_image(make):
    a, b = pair(make)
    write(a.path("image"), b"")
    os.truncate(a.path("image"), 16 << 20)
    eventually(lambda: os.path.getsize(b.path("image")))
    with open(a.path("image"), "r+b", buffering=0) as image:
        for offset in range(15, -1, -1):
            os.pwrite(image.fileno(), b"x", offset << 16)
        os.fsync(image.fileno())
        output(["sh", "-c", 'echo >"$0.new" && mv "$0.new" "$0"', a.path("letter")])
        eventually(lambda: read(b.path("letter")))
        assert output(["head", "-c1", b.path("image")]) == "\0", "another program has published it"
    eventually(lambda: output(["head", "-c1", b.path("image")]) == "x")
