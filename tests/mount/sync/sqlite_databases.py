# SPDX-License-Identifier: MIT
"""SQLite databases in a shared folder, with the real library."""

import contextlib
import itertools
import json
import os
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import tempfile

import pytest

from devices import FULL, eventually, helper, pair, read, write
from manager import Unit

pytestmark = pytest.mark.devices

# One connection.  It is opened at once, and each line of input is a statement.
PROGRAM = """
import json, sqlite3, sys
db = sqlite3.connect(sys.argv[1], isolation_level=None, timeout=0)
print(flush=True)
for line in sys.stdin:
    try:
        print(json.dumps(db.execute(line).fetchall()), flush=True)
    except sqlite3.Error as e:
        print(json.dumps(str(e)), flush=True)
db.close()
"""
INSERT = ("with recursive k(i) as (select 1 union all select i + 1 from k where i < %d) "
          "insert into t select randomblob(300) from k")
markers = itertools.count()
needs_resend = pytest.mark.skipif(
    [int(n) for n in re.findall(r"\d+", os.uname().release)[:2]] < [6, 16],
    reason="needs Linux 6.16")


class Program:
    """Another process with a connection to a database."""

    def __init__(self, path, *statements):
        self.process = subprocess.Popen([sys.executable, "-IS", "-c", PROGRAM, path], text=True,
                                        stdin=subprocess.PIPE, stdout=subprocess.PIPE)
        self.process.stdout.readline()
        self.run(*statements)

    def attempt(self, statement):
        """Return the rows, or the text of the error."""
        print(statement, file=self.process.stdin, flush=True)
        return json.loads(self.process.stdout.readline())

    def run(self, *statements):
        for statement in statements:
            result = self.attempt(statement)
            assert isinstance(result, list), f"{statement}: {result}"

    def is_refused(self, statement):
        return isinstance(self.attempt(statement), str)

    def count(self):
        return self.attempt("select count(*) from t")[0][0]

    def spill(self):
        """Start a transaction that is too large for the cache, so that it reaches the files."""
        self.run("pragma cache_size = 1", "begin",
                 "update t set v = zeroblob(300) where rowid <= 5", INSERT % 50)

    def close(self):
        self.process.communicate()

    def kill(self):
        self.process.send_signal(signal.SIGKILL)
        self.process.communicate()


@helper
def execute(path, *statements):
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as db:
        return [db.execute(statement).fetchall() for statement in statements]


@helper
def create(path, mode, count=100):
    execute(path, f"pragma journal_mode = {mode}", "create table t(v)", "create index i on t(v)",
            INSERT % count)


@helper
def rows(path):
    """Count the rows of a database, which must be intact."""
    assert os.path.exists(path)
    check, count = execute(path, "pragma integrity_check", "select count(*) from t")
    assert check == [("ok",)], check
    return count[0][0]


@helper
def send(source, *others):
    """Wait until the others show all that source has published or can publish."""
    source.run("wait", "--pushed", "--timeout", "60")
    marker = f".marker{next(markers)}"
    os.mkdir(source.path(marker))
    for other in others:
        eventually(lambda: marker in os.listdir(other.dir), what="the marker")


@helper
def names(device, *directory):
    return sorted(name for name in os.listdir(device.path(*directory)) if name[0] != ".")


@helper
def all_rows(device):
    return sorted(rows(device.path(name)) for name in names(device) if name.endswith(".db"))


@helper
def states(device):
    return {entry["path"]: entry["state"] for entry in device.status()["databases"]}


@helper
def version(device, name):
    return device.json("why", device.path(name))["version"]


@helper
def started(make, mode):
    a, b = pair(make)
    create(a.path("app.db"), mode)
    send(a, b)
    assert rows(b.path("app.db")) == 100
    return a, b


def only_whole_databases_are_published(make):
    """In every journal mode, during a transaction and after its program was killed."""
    a, b = pair(make)
    setups = {"delete": (), "truncate": (), "persist": (), "wal": ("pragma mmap_size = 1000000",),
              "persist;": ("pragma locking_mode = exclusive", "pragma synchronous = off"),
              "wal;": ("pragma locking_mode = exclusive",)}
    programs = {}
    for number, (mode, pragmas) in enumerate(setups.items()):
        programs[f"{number}.db"] = Program(
            a.path(f"{number}.db"), *pragmas, "pragma journal_mode = " + mode, "create table t(v)",
            "create index i on t(v)", INSERT % 120, "delete from t where rowid > 100", "vacuum")
    for program in programs.values():
        program.spill()
    send(a, b)
    assert names(b) == list(programs) and all_rows(b) == [100] * len(programs)
    for program in programs.values():
        program.run("commit")
    send(a, b)
    assert all_rows(b) == [150] * len(programs)
    for program in programs.values():
        program.spill()
        program.kill()
    send(a, b)
    assert all_rows(b) == all_rows(a) == [150] * len(programs)
    send(b, a)
    assert names(b) == list(programs) and not a.json("conflicts")["conflicts"]


def an_open_database_is_published_by_itself(make):
    a, b = started(make, "wal")
    program = Program(a.path("app.db"), INSERT % 50)
    local = read(a.path("app.db")), read(a.path("app.db-wal"))
    assert names(a) == ["app.db", "app.db-shm", "app.db-wal"]
    eventually(lambda: rows(b.path("app.db")) == 150, what="an image")
    assert (read(a.path("app.db")), read(a.path("app.db-wal"))) == local
    for step, checkpoint in enumerate(["passive", "restart", "truncate"], start=1):
        program.run(f"pragma wal_checkpoint({checkpoint})", INSERT % 50)
        send(a, b)
        assert rows(b.path("app.db")) == 150 + 50 * step
    assert states(a) == {"app.db": "published"}

    # The closing checkpoint repeats the image, so it does not conflict with a change to that.
    execute(b.path("app.db"), INSERT % 1)
    send(b, a)
    assert rows(a.path("app.db")) == program.count() == 300
    program.close()
    eventually(lambda: rows(a.path("app.db")) == 301, what="the other device's version")
    send(a, b)
    assert names(a) == names(b) == ["app.db"]


def reading_changes_nothing(make):
    a, b = started(make, "wal")
    reader = make("gamma")
    reader.join(a.invite("--role", "reader"))
    eventually(lambda: rows(reader.path("app.db")) == 100, what="the reader's copy")
    b.run("pause")
    before = version(b, "app.db")
    with contextlib.closing(sqlite3.connect(f"file:{b.path('app.db')}?mode=ro", uri=True)) as db:
        assert db.execute("select count(*) from t").fetchall() == [(100,)]
    assert names(b) == ["app.db", "app.db-shm", "app.db-wal"]
    assert b.settled() and version(b, "app.db") == before
    execute(a.path("app.db"), INSERT % 50)
    b.run("resume")
    send(a, b, reader)
    eventually(lambda: rows(b.path("app.db")) == rows(reader.path("app.db")) == 150, what="rows")
    send(b, a)
    assert names(a) == names(b) == ["app.db"] and version(a, "app.db") == version(b, "app.db")


def writes_on_two_devices(make):
    """The name may go to the other side's version while the journal is still here."""
    a, b = started(make, "wal")
    b.run("pause")
    program = Program(a.path("app.db"), INSERT % 10)
    a.run("wait", "--pushed", "--timeout", "0", code=None)
    eventually(lambda: states(a) == {"app.db": "published"}, what="an image")
    execute(b.path("app.db"), INSERT % 20)
    b.run("resume")
    send(b, a)
    assert rows(a.path("app.db")) == program.count() == 110
    copy, = (name for name in names(a) if "conflict" in name)
    with pytest.raises(OSError, match="busy"):  # it only seems to be a duplicate
        os.unlink(a.path(copy))
    program.kill()
    eventually(lambda: not states(a), what="the journal to be retired")
    send(a, b)
    assert all_rows(a) == all_rows(b) == [110, 120] and rows(a.path("app.db")) == 120


def a_version_arrives_before_the_journal(make):
    a, b = pair(make)
    for mode in "delete", "wal":
        name = mode + ".db"
        create(a.path(name), mode)
        old = Program(a.path(name))
        send(a, b)
        execute(b.path(name), INSERT % 20)
        send(b, a)
        eventually(lambda: rows(a.path(name)) == 120, what="the new version")
        new = Program(a.path(name))

        # The old version takes the name back, with its locks.  The new one is kept out.
        old.run("begin immediate", INSERT % 1)
        assert new.is_refused(INSERT % 5)
        third = Program(a.path(name))
        assert third.count() == 100 and third.attempt(INSERT % 5) == "database is locked"
        old.run("commit")
        assert third.count() == 101
        for program in new, third, old:
            program.close()
    send(a, b)
    assert all_rows(a) == all_rows(b) == [101, 101, 120, 120]


def a_journal_meets_only_its_own_version(make):
    """A killed program's journal outlasts a crash, a lost index and changes on another device."""
    a, b = pair(make)
    cases = [f"{change}-{mode}" for change in ("edit", "rename", "move", "remove", "replace")
             for mode in ("delete", "wal")]
    for case in cases:
        os.mkdir(a.path(case))
        create(a.path(case, "app.db"), case.split("-")[1])
    send(a, b)
    b.run("fetch", b.dir)
    b.run("pause")
    programs = [Program(a.path(case, "app.db"), INSERT % 10) for case in cases]
    for program in programs:
        program.spill()
    a.kill()
    for program in programs:
        program.kill()
    a.unmount()
    for mode in "delete", "wal":
        execute(b.path(f"edit-{mode}", "app.db"), INSERT % 20)
        os.rename(b.path(f"rename-{mode}", "app.db"), b.path(f"rename-{mode}", "new.db"))
        os.rename(b.path(f"move-{mode}"), b.path(f"moved-{mode}"))
        shutil.rmtree(b.path(f"remove-{mode}"))
        create(b.path(f"replace-{mode}", "new"), mode, 7)
        os.rename(b.path(f"replace-{mode}", "new"), b.path(f"replace-{mode}", "app.db"))
    a.start()
    a.stop()
    for top, directories, _ in os.walk(a.home):
        if "index" in directories:
            shutil.rmtree(os.path.join(top, "index"))
    a.start()
    b.run("resume")
    send(b, a)
    send(a, b)
    expected = {"edit": [110, 120], "rename": [110], "moved": [110], "remove": [110],
                "replace": [7, 110]}
    assert "new.db-wal" in names(a, "rename-wal")
    for device, (change, counts), mode in itertools.product((b, a), expected.items(),
                                                            ("delete", "wal")):
        found = [name for name in names(device, f"{change}-{mode}") if name.endswith(".db")]
        assert sorted(rows(device.path(f"{change}-{mode}", n)) for n in found) == counts, change


def nobody_removes_what_it_has_not_seen(make):
    a, b = pair(make)
    empty = Program(a.path("app.db"))
    send(a, b)
    create(b.path("app.db"), "wal")
    send(b, a)
    writer = Program(a.path("app.db"), INSERT % 10)
    empty.attempt("select * from sqlite_master")  # it would delete a WAL next to no pages
    assert "app.db-wal" in names(a)
    empty.close()
    send(a, b)
    execute(b.path("app.db"), INSERT % 20)
    send(b, a)
    eventually(lambda: [block["what"] for block in a.json("why", a.path("app.db"))["blocks"]] == [
        "database in use"], what="the news of who has the new version")
    with pytest.raises(OSError, match="busy"):
        os.unlink(a.path("app.db"))
    writer.close()
    eventually(lambda: rows(a.path("app.db")) == 130, what="the other device's version")

    # This program deletes its journal by name when it ends.  By then, that is another one's name.
    create(a.path("log.db"), "delete")
    rotated = Program(a.path("log.db"), "pragma locking_mode = exclusive", INSERT % 1)
    send(a, b)
    os.rename(b.path("log.db"), b.path("old.db"))
    create(b.path("log.db"), "delete")
    send(b, a)
    writer = Program(a.path("log.db"))
    writer.spill()
    rotated.close()
    writer.kill()
    send(a, b)
    assert all_rows(b) == all_rows(a) == [100, 101, 130]


def commits_after_a_removal_bring_the_database_back(make):
    a, b = started(make, "wal")
    program = Program(a.path("app.db"), "select * from sqlite_master")
    late = Program(a.path("app.db"))
    os.unlink(b.path("app.db"))
    send(b, a)
    assert not names(a)
    assert late.is_refused(INSERT % 1)
    late.close()
    program.run(INSERT % 10)
    program.kill()
    send(a, b)
    assert names(b) == ["app.db"] and rows(b.path("app.db")) == rows(a.path("app.db")) == 110


def journals_follow_local_changes(make):
    a, b = started(make, "wal")
    program = Program(a.path("app.db"), INSERT % 10)
    program.kill()
    os.mkdir(a.path("d"))
    os.rename(a.path("app.db"), a.path("d", "new.db"))
    eventually(lambda: not os.path.exists(a.path("app.db-wal")), what="the old name to go")
    assert names(a) == ["d"] and names(a, "d") == ["new.db", "new.db-shm", "new.db-wal"]

    # mv copies and removes one file after the other.
    with tempfile.TemporaryDirectory() as outside:
        subprocess.check_call(["mv", *(a.path("d", name) for name in names(a, "d")), outside])
        assert rows(os.path.join(outside, "new.db")) == 110
    os.rmdir(a.path("d"))
    send(a, b)
    assert not names(b) and not a.status()["bytes_unsealed"]


def a_hot_database_is_copied_in(make):
    a, b = pair(make)
    with tempfile.TemporaryDirectory() as outside:
        source = os.path.join(outside, "app.db")
        create(source, "wal")
        Program(source, INSERT % 10).kill()
        for name, order in ("first", ("", "-wal", "-shm")), ("last", ("-shm", "-wal", "")):
            for suffix in order:
                subprocess.check_call(["cp", "-a", source + suffix, a.path(f"{name}.db{suffix}")])
            for suffix in order:  # as rsync does
                shutil.copy(source + suffix, a.path(".temporary"))
                os.rename(a.path(".temporary"), a.path(f"{name}-renamed.db{suffix}"))
        eventually(lambda: len(states(a)) == 4, what="the journals to be recognised")
        for name in states(a):
            assert read(a.path(name + "-wal")) == read(source + "-wal")
    send(a, b)
    assert all_rows(b) == all_rows(a) == [110] * 4
    eventually(lambda: names(b) == names(a) and len(names(a)) == 4, what="only the databases")


def a_directory_is_adopted_and_exported_with_its_journal(make):
    a, b = make("alpha"), make("beta")
    os.mkdir(a.dir)
    create(a.path("app.db"), "wal")
    Program(a.path("app.db"), INSERT % 10).kill()
    a.run("create", "docs", a.dir, "--adopt")
    b.join(a.invite())
    eventually(lambda: states(a), what="the journal to be recognised")
    send(a, b)
    assert rows(b.path("app.db")) == 110
    program = Program(a.path("app.db"), INSERT % 10)
    a.kill()
    program.kill()
    a.unmount()
    a.run("fsck", "docs")
    with tempfile.TemporaryDirectory() as outside:
        a.run("export", "docs", outside)
        assert rows(os.path.join(outside, "app.db")) == 120


def other_files_with_such_names_are_shared(make):
    a, b = pair(make)
    write(a.path("travel"), b"x" * 1024)
    with open(a.path("travel"), "r+b"), open(a.path("empty"), "wb"):
        for name in "travel-journal", "x-wal", "empty-wal", "travel-shm":
            with open(os.open(a.path(name), os.O_RDWR | os.O_CREAT), "wb") as file:
                file.write(name.encode())
    send(a, b)
    for name in "travel-journal", "x-wal", "empty-wal", "travel-shm":
        assert read(b.path(name)) == name.encode()


def ignore_rules_do_not_separate_them(make):
    a, b = pair(make)
    write(a.path(".peerfsignore"), b"*-wal\n*-shm\nprivate.db\n")
    create(a.path("app.db"), "wal")
    create(a.path("private.db"), "persist")
    write(a.path("copied"), read(a.path("private.db-journal")))
    os.unlink(a.path("private.db-journal"))
    os.rename(a.path("copied"), a.path("private.db-journal"))
    Program(a.path("app.db"), INSERT % 10).kill()
    send(a, b)
    assert "private.db-journal" in names(a)
    assert names(b) == ["app.db"] and rows(b.path("app.db")) == 110

    # A journal that arrives before its database is ignored at first.
    os.mkdir(a.path("first"))
    for suffix in "-wal", "":
        shutil.copy(a.path("app.db" + suffix), a.path("first", "app.db" + suffix))
    eventually(lambda: "first/app.db" in states(a), what="the journal to be recognised")
    send(a, b)
    assert rows(b.path("first", "app.db")) == rows(a.path("first", "app.db")) == 110

    write(a.path(".peerfsignore"), b"tmp\n")
    os.mkdir(a.path("tmp"))
    create(a.path("tmp", "app.db"), "wal")
    Program(a.path("tmp", "app.db"), INSERT % 10).kill()
    subprocess.check_call(["mv", a.path("tmp"), a.path("live")])
    eventually(lambda: "live/app.db" in states(a), what="the journal to be recognised")
    send(a, b)
    assert "app.db-wal" not in names(b, "live") and rows(b.path("live", "app.db")) == 110


def unusual_local_use(make):
    """A child writes through an inherited connection, and a database has a journal's name."""
    a = make("alpha")
    a.create()
    create(a.path("app.db"), "delete")
    with contextlib.closing(sqlite3.connect(a.path("app.db"), isolation_level=None)) as db:
        child = os.fork()
        if not child:
            try:
                db.execute(INSERT % 10)
            finally:
                os._exit(0)
        os.waitpid(child, 0)
        create(a.path("work-journal"), "wal")
    assert rows(a.path("app.db")) == 110 and rows(a.path("work-journal")) == 100


def one_transaction_in_two_databases(make):
    a, b = started(make, "delete")
    create(a.path("other.db"), "delete")
    execute(a.path("app.db"), f"attach '{a.path('other.db')}' as other", "begin", INSERT % 10,
            "insert into other.t select * from main.t", "commit")
    send(a, b)
    assert names(b) == ["app.db", "other.db"] and all_rows(b) == [110, 210]


def unpublished_commits_are_reported(make):
    """A journal in an unknown format gives no image.  It holds up nothing else."""
    a, b = started(make, "wal")
    write(a.path("app.db-wal"), os.urandom(5000))
    eventually(lambda: states(a) == {"app.db": "stuck"}, what="the attempt at an image")
    assert "the latest SQLite commits in app.db are only on this computer" in a.run(
        "status", "docs", code=None)
    why = a.json("why", a.path("app.db"))
    assert not why["pushed"] and why["only_here"]["files"] == 1
    assert [block["what"] for block in why["blocks"]] == ["database stuck"]
    for command in ("wait", "--pushed"), ("wait", a.path("app.db"), "--pushed"), ("leave", "docs"):
        a.run(*command, code=None, typed="docs\n")
        assert a.code and "app.db may have commits that are only on this computer" in a.error, \
            a.error
    a.run("why", a.path("app.db-wal"), code=4)
    assert "is a SQLite journal file" in a.error
    os.rename(a.path("app.db"), a.path("new.db"))
    eventually(lambda: names(b) == ["new.db"], what="the rename")
    assert rows(a.path("new.db")) == 100
    send(a, b)
    assert not states(a)


@needs_resend
def connections_outlast_the_daemon(make):
    a, b = make("alpha", Unit), make("beta")
    a.create()
    b.join(a.invite())
    for name in "busy.db", "idle.db":
        create(a.path(name), "wal")
    busy = Program(a.path("busy.db"), INSERT % 10)
    idle = Program(a.path("idle.db"), "select * from t limit 0")
    send(a, b)
    for name in "busy.db", "idle.db":
        execute(b.path(name), INSERT % 20)
    send(b, a)
    a.run("daemon", "restart")
    assert rows(a.path("idle.db")) == idle.count() == 100
    busy.run(INSERT % 1)
    a.crash()
    busy.run(INSERT % 1)
    assert rows(a.path("busy.db")) == 112

    # Nothing recorded the idle connection's old version.  It must not write into the new one.
    assert idle.is_refused(INSERT % 1)
    for program in busy, idle:
        program.close()
    send(a, b)
    assert all_rows(a) == all_rows(b) == [112, 120, 130]


def images_during_checkpoints(make):
    """Every published version is intact and has whole transactions, however the writes fall."""
    a, b = started(make, "wal")
    program = Program(a.path("app.db"), "pragma wal_autocheckpoint = 20",
                      "pragma synchronous = off")
    seen = 100
    for _ in range(100 if FULL else 5):
        for _ in range(20):
            print(INSERT % 10, file=program.process.stdin, flush=True)
        a.run("wait", "--pushed", "--timeout", "0", code=None)
        for _ in range(20):
            assert program.process.stdout.readline() == "[]\n"
        count = rows(b.path("app.db"))
        assert count >= seen and count % 10 == 0
        seen = count
    total = program.count()
    program.close()
    send(a, b)
    # A reader may not remove its empty WAL if a version arrives as it closes.  The next one does.
    assert [name for name in names(b) if os.path.getsize(b.path(name))] == ["app.db"]
    assert rows(b.path("app.db")) == total and names(b) == ["app.db"]


# Short connections.  Each prints its key once that is committed.
WORKER = """
import sqlite3, sys
for number in range(int(sys.argv[3])):
    db = sqlite3.connect(f"file:{sys.argv[1]}?mode=rw", uri=True, isolation_level=None)
    try:
        db.execute("pragma synchronous = off")
        db.execute("insert into t values(?)", (f"{sys.argv[2]}-{number}",))
        print(f"{sys.argv[2]}-{number}")
    except sqlite3.OperationalError:
        pass  # another version is in use
    db.close()
"""


def many_programs_on_two_devices(make):
    """Versions arrive at any moment of a connection.  Every commit is in some intact database."""
    a, b = pair(make)
    for mode in "delete", "wal":
        create(a.path(mode + ".db"), mode)
    send(a, b)
    workers = [subprocess.Popen([sys.executable, "-IS", "-c", WORKER, device.path(mode + ".db"),
                                 f"{mode}{number}", "150" if FULL else "20"],
                                stdout=subprocess.PIPE, text=True)
               for mode in ("delete", "wal") for number, device in enumerate((a, a, b))]
    committed = {key for worker in workers for key in worker.communicate()[0].split()}
    assert committed and not any(worker.returncode for worker in workers)
    send(a, b)
    send(b, a)
    for device in a, b:
        found = set()
        for name in names(device):
            if name.endswith(".db") and rows(device.path(name)):
                found.update(key for key, in execute(device.path(name), "select v from t")[0])
        assert committed <= found
