# SPDX-License-Identifier: MIT
"""Each command, right after each kind of save, on a slow disk and with slow threads.

No cell has an expected value.  The oracle is the same cell with a wait between save and command, so
a new command or kind of save is one entry.  Without PEERFS_FULL, each command meets a third of the
kinds.  ORDER_SEEDS=1-20 repeats the table with those seeds of tests/mount/delay.c.
"""

import contextlib
import itertools
import os
import shutil
import signal
import sqlite3
import subprocess
import time

import pytest

from delays import slow_down
from devices import FULL, eventually, freeze, helper, read, write
from git_workload import git

FIRST, _, LAST = os.environ.get("ORDER_SEEDS", "1").partition("-")
SEEDS = range(int(FIRST), int(LAST or FIRST) + 1)

pytestmark = [pytest.mark.slow(8), pytest.mark.devices, pytest.mark.time_limit(600 * len(SEEDS))]


# ---- kinds of save: each prepares a directory, yields, saves, and yields the file's name ----

def put(path, label, size=50000, mode="wb"):
    with open(path, mode) as file:
        file.write(label.encode() + b"\n" + os.urandom(size))


def sql(path, *statements):
    with contextlib.closing(sqlite3.connect(path, isolation_level=None)) as db:
        return [db.execute(statement).fetchall() for statement in statements][-1]


def of_file(*steps, name="f"):
    """Return a kind of save that starts from one file, and calls each step with the directory."""
    def kind(top):
        os.mkdir(top + "/sub")
        put(top + "/f", "first")
        yield
        for step in steps:
            step(top)
        yield name
    return kind


def saving(name, label, size=60000, mode="wb"):
    return lambda top: put(f"{top}/{name}", label, size, mode)


def renaming(old, new):
    return lambda top: os.rename(f"{top}/{old}", f"{top}/{new}")


def of_database(mode):
    def kind(top):
        sql(top + "/f", f"pragma journal_mode={mode}", "create table t(x)")
        yield
        sql(top + "/f", "insert into t values(1)")
        yield "f"
    return kind


def of_repository(top):
    put(top + "/f", "first")
    git(top, "init", "-q", "--template=")
    git(top, "add", "f")
    git(top, "commit", "-qm", "first")
    yield
    put(top + "/f", "second")
    git(top, "commit", "-qam", "second")
    yield "f"


SAVES = {
    "overwrite": of_file(saving("f", "second")),
    "twice": of_file(saving("f", "second"), saving("f", "third", 70000)),
    "new": of_file(saving("g", "new"), name="g"),
    "large": of_file(saving("f", "large", 3 << 20)),
    "rename_over": of_file(saving("f.tmp", "second"), renaming("f.tmp", "f")),
    "appends": of_file(*[saving("f", "line", 10, "ab")] * 9),
    "backup": of_file(saving("f", "second"), renaming("f", "f.old"), saving("f", "third", 70000)),
    "remove": of_file(saving("f", "second"), lambda top: os.unlink(top + "/f")),
    "move_directory": of_file(saving("sub/g", "new"), renaming("sub", "moved"), name="moved/g"),
    "commit": of_repository,
    "sqlite": of_database("delete"),
    "sqlite_wal": of_database("wal"),
}


# ---- one cell ----

class Cell:
    """A laptop and its keeper, a directory, and a save that has just returned."""

    numbers = itertools.count()

    def __init__(self, laptop, keeper, kind, is_idle):
        self.laptop, self.keeper = laptop, keeper
        self.name = f"cell{next(self.numbers)}"
        self.top, self.out = laptop.path(self.name), f"{keeper.home}-{self.name}"
        os.mkdir(self.top)
        os.mkdir(self.out)
        steps = kind(self.top)
        next(steps)
        self.settle()
        before_ms = int(time.time() * 1000) + 1
        eventually(lambda: time.time() * 1000 > before_ms + 1, pause=0.001)
        self.before = f"@{before_ms // 1000}.{before_ms % 1000:03}"
        write(laptop.environ["DELAY_WHILE"], b"")
        self.file = f"{self.top}/{next(steps)}"
        if is_idle:
            self.settle()

    def speed_up(self):
        with contextlib.suppress(FileNotFoundError):
            os.unlink(self.laptop.environ["DELAY_WHILE"])

    def settle(self):
        self.speed_up()
        os.statvfs(self.laptop.dir)  # The daemon answers this after the last close.
        self.laptop.run("wait", "docs", "--copies", "1")

    def run(self, *words):
        self.laptop.run(*words, code=None)
        return self.laptop.code

    def ask(self, *words):
        """Return a command's JSON, or its exit code if it fails."""
        try:
            return self.laptop.json(*words)
        except AssertionError:
            return {"exit": self.laptop.code}

    def contents(self, top=None):
        """Describe a directory by what is equal in all runs."""
        top, found = top or self.top, {}
        for directory, directories, names in os.walk(top):
            if ".git" in directories:
                directories.remove(".git")
                found[".git"] = git(directory, "log", "--format=%s")
            for path in (f"{directory}/{name}" for name in names):
                data = read(path)
                if data.startswith(b"SQLite"):
                    write(self.out + ".db", data)
                    summary = sql(self.out + ".db", "select count(*) from t")
                else:
                    summary = data.partition(b"\n")[0][:20], len(data)
                found[os.path.relpath(path, top)] = summary
        return found

    def keeper_has_all(self):
        """Return true if the keeper shows the files while the laptop supplies nothing."""
        expected, pid = self.contents(), self.laptop.pid()
        freeze(pid)
        try:
            eventually(lambda: self.contents(self.keeper.path(self.name)) == expected, seconds=20)
        finally:
            os.kill(pid, signal.SIGCONT)
        return True

    def effect(self, *words):
        code = self.run(*words)
        self.settle()
        return code, self.contents()


# ---- commands: each returns what the user gets ----

def versions(cell):
    """How many versions quick saves leave depends on the timing, so only the last is compared."""
    answer = cell.ask("versions", cell.file)
    listed = [(version["state"], version["size"]) for version in answer.get("versions", [])]
    return answer.get("exit"), listed[:1], len(listed) > 1


def changes(cell):
    listed = cell.ask("changes", cell.top, "--since", cell.before)["changes"]
    return {(change["change"], os.path.relpath(change["path"], cell.top))
            for change in listed if "/objects/" not in change["path"]}


def copy_of_now(cell):
    source = cell.laptop.path(".peerfs/at/now", cell.name)
    return subprocess.call(["cp", "-r", source + "/.", cell.out]), cell.contents(cell.out)


def restore_elsewhere(cell):
    code = cell.run("restore", cell.top, "--at", "now", "--to", cell.out)
    return code, cell.contents(f"{cell.out}/{cell.name}")


def undo(cell):
    code, found = cell.effect("restore", cell.file)
    return code, {name: summary[0] for name, summary in found.items()}


def erasing(*words):
    def command(cell):
        return cell.effect(*(word.format(top=cell.top) for word in words)), versions(cell)
    return command


def evict(cell):
    """It may answer that the keeper has no copy yet."""
    if cell.run("evict", cell.top):
        cell.settle()
        cell.laptop.run("evict", cell.top)
    return cell.keeper_has_all()


def status(cell):
    """It may report pending work, but "safe" must be true."""
    return cell.laptop.status()["verdict_text"] != "up to date and safe" or cell.keeper_has_all()


def claim(cell):
    codes = cell.run("claim", cell.file), cell.run("release", cell.file)
    return codes, any(codes) or cell.keeper_has_all()


def ignore(cell):
    write(cell.top + "/.peerfsignore", b"f\ng\n")
    return cell.effect("ignore", "apply", cell.top, "--yes")


def remount(cell):
    return cell.run("umount", "docs"), cell.effect("mount", "docs", cell.laptop.dir)


def export(cell):
    codes = cell.run("daemon", "stop"), cell.run("export", "docs", cell.out + "/all")
    cell.speed_up()
    cell.laptop.start()
    return codes, cell.contents(f"{cell.out}/all/{cell.name}")


COMMANDS = {
    "versions": versions,
    "changes": changes,
    "copy_of_now": copy_of_now,
    "restore_elsewhere": restore_elsewhere,
    "undo": undo,
    "restore_earlier": lambda cell: cell.effect("restore", cell.top, "--at", cell.before),
    "purge": erasing("purge", "{top}", "--yes"),
    "gc": erasing("gc", "docs", "--older-than", "0"),
    "du": lambda cell: cell.ask("du", cell.file).get("size"),
    "evict": evict,
    "wait": lambda cell: (cell.run("wait", cell.top, "--copies", "1"), cell.keeper_has_all()),
    "status": status,
    "claim": claim,
    "ignore": ignore,
    "remount": remount,
    "restart": lambda cell: cell.effect("daemon", "restart"),
    "export": export,
}


@helper
@contextlib.contextmanager
def new_folder(make, seed):
    """Yield a slow laptop and its keeper.  An old keeper would object to so many purges."""
    number = next(Cell.numbers)
    laptop, keeper = make(f"laptop{number}"), make(f"keeper{number}")
    keeper.create()
    keeper.run("keep", "docs", "all")
    slow_down(laptop, flush_ms=25, write_mbs=10, close_ms=10, seed=seed,
              **{"while": laptop.home + "/slow"})
    laptop.join(keeper.invite())
    keeper.run("role", laptop.name, "admin")
    eventually(lambda: laptop.status()["role"] == "admin")
    laptop.run("keep", "docs", "none")
    laptop.await_keeper()
    yield laptop, keeper
    laptop.stop()
    keeper.stop()


def kinds_for(row):
    return list(SAVES) if FULL else list(SAVES)[row % 3::3]


@helper
def run_row(make, name, seed, is_idle):
    results = {}
    with new_folder(make, seed) as (laptop, keeper):
        for kind in kinds_for(list(COMMANDS).index(name)):
            cell = Cell(laptop, keeper, SAVES[kind], is_idle)
            results[kind] = COMMANDS[name](cell)
            cell.speed_up()
            shutil.rmtree(cell.top)
    return results


@pytest.mark.parametrize("name", COMMANDS)
def a_command_sees_the_save_before_it(make, name):
    idle = run_row(make, name, 0, is_idle=True)
    for seed in SEEDS:
        print(f"ORDER_SEEDS={seed}")
        for kind, result in run_row(make, name, seed, is_idle=False).items():
            assert result == idle[kind], f"after the save {kind}, with ORDER_SEEDS={seed}"


@pytest.mark.parametrize("unmounts", [False, True])
def leaving_loses_no_save(make, unmounts):
    """It may answer that the keeper has no copy yet.  Each seed meets another kind of save."""
    kinds = kinds_for(unmounts)
    for k in range(max(len(SEEDS), len(kinds))):
        seed, kind = SEEDS[k % len(SEEDS)], kinds[k % len(kinds)]
        print(f"ORDER_SEEDS={seed}, {kind}")
        with new_folder(make, seed) as (laptop, keeper):
            cell = Cell(laptop, keeper, SAVES[kind], is_idle=False)
            expected = cell.contents()
            if unmounts:
                laptop.run("umount", "docs")
            if cell.run("leave", "docs"):
                assert "mounted" not in laptop.error
                cell.speed_up()
                laptop.run("wait", "docs", "--copies", "1")
                laptop.run("leave", "docs")
            eventually(lambda: cell.contents(keeper.path(cell.name)) == expected)
