# SPDX-License-Identifier: MIT
"""Damage costs only what was damaged: repairs, copies of running stores, and orphaned stores."""

import contextlib
import fcntl
import glob
import itertools
import os
import random
import shutil
import sqlite3
import subprocess
import sys

import pytest

from buckets import lone_keeper, start_server
from daemons import stop
from devices import FULL, eventually, helper, pair, read, same, tree, write
from disks import Disk
from stepped import Stepped
from storage import make_runs, store_of

SEED = int(os.environ.get("SEED", "1"))
FILES = ["journal", "segments/0*", "local.db", "index/data.mdb", "packs/0*", "data/0*", "cards",
         "rules", "seen", "private/journal", "private/local.db", "private/index/data.mdb",
         "private/packs/0*", "index/*.run"]
WAYS = ["flip", "zero", "truncate", "remove", "older", "unreadable"]
MATRIX = [case for case in itertools.product(FILES, WAYS, ["alone", "keeper"])
          if (case[0], case[2]) != ("seen", "alone")]
MATRIX += [("journal", "unwritten", company) for company in ("alone", "keeper")]
SAMPLE = [("segments/0*", "zero", "keeper"), ("journal", "truncate", "alone"),
          ("local.db", "flip", "alone"), ("private/journal", "flip", "alone"),
          ("packs/0*", "flip", "keeper"), ("packs/0*", "unreadable", "alone"),
          ("journal", "unreadable", "keeper"), ("journal", "unwritten", "alone"),
          ("index/*.run", "truncate", "alone")]
JOB = """
import sqlite3, sys
db = sqlite3.connect("results.db", isolation_level=None)
db.execute("pragma journal_mode=wal")
db.execute("create table results(n)")
for _ in sys.stdin:
    db.execute("insert into results values (1)")
    print(flush=True)
db.close()
"""


def save(device, directory, count=12):
    os.mkdir(device.path(directory))
    for n in range(count):
        write(device.path(directory, str(n)), os.urandom(900 if n % 2 else 3000))
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


def crash(device):
    device.kill()
    device.unmount()
    with open(store_of(device) + "/lock", "rb") as lock:
        fcntl.lockf(lock, fcntl.LOCK_SH)  # the daemon's last thread may still hold it


def restart(device):
    """A device without a connection publishes its records when it stops."""
    stop(device)
    device.start()


def damage(path, way, at=0.5):
    data = bytearray(read(path))
    offset = int(len(data) * at)
    if way == "flip" and data:
        data[offset] ^= 4
    elif way == "zero":
        page = slice(offset // 4096 * 4096, offset // 4096 * 4096 + 4096)
        data[page] = bytes(len(data[page]))
    write(path, data[:offset] if way == "truncate" else data)
    if way == "remove":
        os.unlink(path)


def segment(device):
    return max(glob.glob(store_of(device) + "/segments/0*"), key=os.path.getsize)


def damage_second_bundle(device):
    data = read(segment(device))
    start = data.index(b"PFSB", data.index(b"PFSB") + 1)
    damage(segment(device), "flip", (start + 1000) / len(data))


def readable(top):
    """Return the contents of the files that can be read."""
    found = {}
    for directory, _, names in os.walk(top):
        for path in (os.path.join(directory, name) for name in names):
            try:
                found[os.path.relpath(path, top)] = read(path)
            except OSError:
                pass
    return found


def await_repair(device):
    eventually(lambda: not device.status()["store_damaged"], what="the end of the repair")


@helper
def begin(make, company):
    if company == "alone":
        a = make("alpha")
        a.create()
        return a, None
    a, keeper = pair(make)
    keeper.run("keep", keeper.dir, "all")
    a.await_keeper()
    return a, keeper


@helper
def compacted(make):
    """Return a stopped device with three bundles in a segment, and its tree."""
    a, _ = begin(make, "alone")
    for name in "first", "second", "third":
        save(a, name, 30)
        restart(a)
    os.link(a.path("third/0"), a.path("link"))
    os.symlink("first", a.path("symlink"))
    os.setxattr(a.path("third/1"), "user.colour", b"red")
    a.run("pin", a.path("first"))
    a.run("gc")
    shown = tree(a.dir)
    stop(a)
    return a, shown


def write_to_a_failing_disk(device, disk, rng):
    """Fail a flush, restart as advised, and return the files whose writes were accepted."""
    files = {name: rng.randbytes(rng.randrange(1, 400_000))
             for name in ("new/unflushed", "ignored-new/unflushed")}
    fds = [os.open(device.path(name), os.O_WRONLY | os.O_CREAT) for name in files]
    disk.fail_writes()
    for fd, name in zip(fds, list(files)):
        try:
            files[name] = files[name][:os.write(fd, files[name])]
        except OSError:  # a background flush has failed already
            files[name] = b""
    for fd, call in itertools.product(fds, (os.fsync, os.close)):
        with contextlib.suppress(OSError):
            call(fd)
    assert disk.drive.failed_writes
    disk.accept_writes()
    device.run("daemon", "restart")
    return files


@pytest.mark.parametrize("pattern,way,company", MATRIX if FULL else SAMPLE)
def every_file_returns_or_is_named(make, pattern, way, company):
    a, keeper = begin(make, company)
    write(a.path(".peerfsignore"), b"/ignored*\n")
    for name in "old", "ignored-old":
        save(a, name)
    a.run("gc")
    stop(a)
    make_runs(a)
    shutil.copytree(store_of(a), a.home + "/older")
    disk = Disk(store_of(a)) if way in ("unreadable", "unwritten") else None
    rng = random.Random(f"{SEED} {pattern} {way} {company}")
    a.start()
    save(a, "middle", 40)
    a.run("gc")
    for name in "ignored-new", "new":
        save(a, name)
    write(a.path("ignored-new/large"), os.urandom(400_000))
    if keeper:
        a.run("wait", "docs", "--copies", "1")
    files = readable(a.dir)
    if way == "unwritten":
        files |= write_to_a_failing_disk(a, disk, rng)
    stop(a)
    path = max(glob.glob(f"{store_of(a)}/{pattern}"), key=os.path.getsize)
    older = path.replace(store_of(a), a.home + "/older")
    if disk:
        if way == "unreadable" and os.path.getsize(path):
            with open(path, "rb") as file:
                offset = file.seek(rng.randrange(os.path.getsize(path)), os.SEEK_DATA)
            disk.break_sector(path, offset)
        disk.remount()
    elif way != "older":
        damage(path, way, rng.random())
    elif os.path.exists(older):
        shutil.copy(older, path)
    else:
        os.unlink(path)

    a.run("export", "docs", a.home + "/out", code=None)
    exported = readable(a.home + "/out")
    assert exported.items() <= files.items()
    assert a.code == 12 or all(name in exported or name.startswith("ignored")
                               or (a.code and f"/{name}:" in a.error) for name in files), a.error
    said = a.run("fsck", "docs", "--repair", code=None) + a.error
    assert a.code in (0, 3), said
    may_lose = pattern == "private/packs/0*" or (pattern == "packs/0*" and not keeper)
    lost = {name for name in files if may_lose and f"/{name}:" in said}
    assert a.code == (3 if lost else 0), said
    a.start()
    await_repair(a)
    if keeper:
        eventually(a.connected, what="the keeper, which has the lost blocks")
    assert readable(a.dir) == {name: data for name, data in files.items() if name not in lost}, said
    assert a.status()["role"] == "admin"
    if keeper:
        write(a.path("later"), b"x")
        eventually(lambda: read(keeper.path("later")) == b"x", what="a later change")
        assert readable(keeper.dir) == exported | {"later": b"x"} | {
            name: data for name, data in files.items() if not name.startswith("ignored")}


def damage_is_shown_until_it_is_repaired(make):
    a, shown = compacted(make)
    damage_second_bundle(a)
    index = read(store_of(a) + "/index/data.mdb")
    a.run("fsck", "docs", "--rebuild", code=1)
    assert "--repair" in a.error and read(store_of(a) + "/index/data.mdb") == index
    a.start()
    local = read(store_of(a) + "/local.db")
    damage(store_of(a) + "/local.db", "flip")
    with subprocess.Popen([a.program, "events", "--json"], env=a.environ, stdout=subprocess.PIPE,
                          text=True) as events:
        events.stdout.readline()
        assert "the journal is damaged" in a.run("scrub", code=3)
        assert any("stored data is damaged" in line for line in events.stdout)
        events.terminate()
    restart(a)
    assert read(store_of(a) + "/local.db") == local
    assert "fsck docs --repair" in a.run("status", code=None)
    assert "fsck docs --repair" in a.run("doctor", code=None) and a.code
    assert 'peerfs_store_damaged{folder="docs"} 1' in a.run("metrics")
    stop(a)
    assert a.json("fsck", "docs", "--repair")["complete"]
    assert "no problems found" in a.run("fsck", "docs")
    a.start()
    assert tree(a.dir) == shown and not a.status()["store_damaged"] and a.status()["pins"] == 1
    assert os.stat(a.path("link")).st_nlink == 2
    assert os.getxattr(a.path("third/1"), "user.colour") == b"red"


def without_an_index_the_intact_bundles_count(make):
    a, shown = compacted(make)
    damage_second_bundle(a)
    shutil.rmtree(store_of(a) + "/index")
    rest = {path: entry for path, entry in shown.items() if not path.startswith("second")}
    a.run("export", "docs", a.home + "/out", code=3)
    assert tree(a.home + "/out") == rest
    a.run("fsck", "docs", "--repair", code=3)
    a.start()
    assert tree(a.dir) == rest and "--accept-loss" in a.run("status", code=None)
    a.run("gc", code=1)
    assert "until its store is repaired" in a.error
    os.unlink(a.path("third/2"))
    stop(a)
    a.run("fsck", "docs", "--accept-loss")
    a.start()
    before = a.status()["pack_bytes"]
    a.run("gc")
    assert a.status()["pack_bytes"] <= before - 12 * 3000
    assert not os.path.exists(a.path("third/2"))


def a_dropped_directory_returns_with_its_metadata(make):
    admin, b = pair(make)
    os.mkdir(b.path("directory"), 0o750)
    os.setxattr(b.path("directory"), "user.colour", b"red")
    write(b.path("directory/edited"), b"base")
    same(admin, b)
    admin.run("pause")
    eventually(lambda: not b.connected(), what="the disconnection")
    write(b.path("directory/edited"), b"kept")
    eventually(lambda: not b.status()["files_unsealed"], what="the version")
    stop(b)
    admin.run("retire", "beta", "--force")
    shutil.rmtree(admin.path("directory"))
    admin.run("gc")
    eventually(lambda: admin.status()["checkpoints"]["latest"], what="a checkpoint")
    journal = store_of(b) + "/journal"
    damage(journal, "truncate", read(journal).index(b"directory") / os.path.getsize(journal))
    b.run("fsck", "docs", "--repair")
    admin.run("resume")
    b.start()
    eventually(lambda: b.status()["retired"], what="the retirement")
    b.join(admin.invite())
    eventually(lambda: read(b.path("directory/edited")) == b"kept", what="the file")
    assert os.stat(b.path("directory")).st_mode & 0o777 == 0o750
    assert os.getxattr(b.path("directory"), "user.colour") == b"red"


def files_outlive_the_record_of_their_directory(make):
    a, _ = begin(make, "alone")
    os.mkdir(a.path("directory"))
    write(a.path("directory/kept"), b"kept")
    write(a.path("nameless"), b"contents")
    eventually(lambda: not a.status()["files_unsealed"], what="the versions")
    crash(a)
    journal = store_of(a) + "/journal"
    write(journal, read(journal).replace(b"directory", bytes(9)).replace(b"nameless", bytes(8)))
    shutil.rmtree(store_of(a) + "/index")
    a.run("fsck", "docs", "--repair", code=3)
    a.start()
    found = readable(a.dir)
    assert sorted(found.values()) == [b"contents", b"kept"]
    assert all(n.startswith("lost-") for n in found)


@pytest.mark.parametrize("company", ["alone", "keeper"])
@pytest.mark.parametrize("place", ["checkpoint", "journal"])
def unpublished_work_survives(make, place, company):
    """It is in a bundle, in records and in a draft, all after a checkpoint."""
    a, keeper = begin(make, company)
    save(a, "published", 40)
    a.run("gc", "docs", "--older-than", "0")
    assert a.status()["checkpoints"]["truncated"]
    if keeper:
        a.run("wait", "docs", "--copies", "1")
        stop(keeper)
    save(a, "bundled")
    restart(a)
    save(a, "recorded")
    write(a.path("published/0"), b"edited")
    os.write(os.open(a.path("draft"), os.O_WRONLY | os.O_CREAT), b"still open")
    shown = tree(a.dir)
    crash(a)
    if place == "checkpoint":
        damage(segment(a), "flip")
    else:
        damage(store_of(a) + "/journal", "flip", 0.1)
    a.run("fsck", "docs", "--repair")
    a.start()
    if keeper:
        keeper.start()
    await_repair(a)
    assert (same(a, keeper) if keeper else tree(a.dir)) == shown


@pytest.mark.parametrize("late", [
    late for n in range(1, 4)
    for late in itertools.combinations(["journal", "segments", "index", "packs"], n)
    if FULL or n == 1], ids="+".join)
@pytest.mark.parametrize("company", ["alone", pytest.param("keeper", marks=pytest.mark.full)])
def a_copy_of_a_running_store_opens(make, late, company):
    a, keeper = begin(make, company)
    if keeper:
        stop(keeper)
    save(a, "old", 20)
    a.run("gc")
    old, copy = readable(a.dir), a.home + "/copy"
    shutil.copytree(store_of(a), copy, ignore=lambda *_: late)
    save(a, "new", 20)
    a.run("gc")
    files = readable(a.dir)
    subprocess.check_call(["cp", "-a", *late, copy], cwd=store_of(a))
    stop(a)
    shutil.rmtree(store_of(a))
    os.rename(copy, store_of(a))
    a.start()
    assert old.items() <= readable(a.dir).items() <= files.items()
    if late == ("index",):
        assert a.status()["repair_incomplete"]
        assert keeper or "cannot restore /new/0" in a.log_text()
    if "packs" in late and {"segments", "index"} & set(late):
        if keeper:  # files that only the index describes wait for a member
            keeper.start()
        eventually(lambda: readable(a.dir) == files, what="the new files")


def start_job(device):
    return subprocess.Popen([sys.executable, "-c", JOB], cwd=device.path(), bufsize=0,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE)


def add_row(job):
    job.stdin.write(b"\n")
    assert job.stdout.readline()


def rows_on(device):
    with contextlib.closing(sqlite3.connect(device.path("results.db"))) as db:
        return db.execute("select count(*) from results").fetchone()[0]


def a_repair_shares_no_journal_of_a_database(make):
    """SQLite would apply the old journal to the finished database, on every computer."""
    a, keeper = begin(make, "keeper")
    job, copy, late = start_job(a), a.home + "/copy", ["data", "index", "packs"]
    add_row(job)
    a.run("wait", "--pushed")
    shutil.copytree(store_of(a), copy, ignore=lambda *_: late)
    add_row(job)
    a.run("gc")  # It writes the index.
    subprocess.check_call(["cp", "-a", *late, copy], cwd=store_of(a))
    add_row(job)
    job.communicate()
    a.run("wait", "--copies", "1")
    stop(a)
    shutil.rmtree(store_of(a))
    os.rename(copy, store_of(a))
    a.start()
    assert "Repairing it" in a.log_text()
    await_repair(a)
    a.run("wait", "--pushed")
    keeper.run("wait", "--pulled")
    assert not glob.glob(keeper.path("*-wal")), os.listdir(keeper.dir)
    assert rows_on(keeper) == 3


def unpublished_transactions_survive(make):
    a, keeper = begin(make, "keeper")
    save(a, "published", 40)
    a.run("gc", "docs", "--older-than", "0")
    stop(keeper)
    job = start_job(a)
    add_row(job)
    add_row(job)
    crash(a)
    job.kill()
    job.communicate()
    damage(segment(a), "flip")
    a.run("fsck", "docs", "--repair")
    a.start()
    keeper.start()
    await_repair(a)
    a.run("wait", "--pushed")
    keeper.run("wait", "--pulled")
    assert not glob.glob(keeper.path("*-wal")), os.listdir(keeper.dir)
    assert rows_on(keeper) == rows_on(a) == 2


@pytest.mark.parametrize("sign", ["repair.new/journal", "repair.done", *(
    pytest.param(sign, marks=pytest.mark.full)
    for sign in ["damaged/00000001/wanted", "journal.new", "damaged/00000001/salvaged/index"])])
def an_interrupted_repair_loses_nothing(make, sign):
    a, shown = compacted(make)
    damage_second_bundle(a)
    command = Stepped(a, "fsck", "docs", "--repair")
    while not os.path.exists(f"{store_of(a)}/{sign}"):
        assert not command.ended
        command.step()
    command.process.kill()
    command.process.wait()
    a.start()
    assert tree(a.dir) == shown


def a_full_disk_leaves_the_store_as_it_was(make):
    a, shown = compacted(make)
    damage_second_bundle(a)
    os.rename(store_of(a), a.home + "/before")
    os.mkdir(store_of(a))
    subprocess.check_call(["mount", "-t", "tmpfs", "tmpfs", store_of(a)])
    shutil.copytree(a.home + "/before", store_of(a), dirs_exist_ok=True)
    for size, code in (shutil.disk_usage(store_of(a)).used + 400_000, 11), (1 << 28, 0):
        assert readable(store_of(a)) == readable(a.home + "/before")
        subprocess.check_call(["mount", "-o", f"remount,size={size}", store_of(a)])
        a.run("fsck", "docs", "--repair", code=code)
    a.start()
    assert tree(a.dir) == shown


@pytest.mark.full
@pytest.mark.parametrize("role", ["helper", "reader"])
def a_device_that_cannot_write_is_repaired(make, role):
    a, b = begin(make, "alone")[0], make("beta")
    b.run("join", a.invite("--role", role), *([b.dir] if role == "reader" else []))
    save(a, "files", 40)
    a.run("wait", "--pushed")
    b.unmount()
    b.stop()
    damage(store_of(b) + "/journal", "zero")
    b.run("fsck", "docs", "--repair")
    b.run("daemon", "start")
    await_repair(b)
    assert (b.status()["role"], b.status()["bundles"]) == (role, a.status()["bundles"])


@pytest.mark.full
def a_keeper_with_a_bucket_is_repaired(make):
    a = lone_keeper(make, start_server(make))
    save(a, "files", 40)
    write(a.path("large"), os.urandom(3_000_000))
    shown = tree(a.dir)
    a.drop_cache()
    a.run("gc")
    stop(a)
    damage(segment(a), "truncate", 0.3)
    a.run("fsck", "docs", "--repair")
    a.start()
    a.drop_cache()
    assert tree(a.dir) == shown and not a.status()["store_damaged"]


@helper
def orphan(make):
    """Return an admin, the store of a lost keeper that has the only contents, and its files."""
    a, keeper = begin(make, "keeper")
    write(a.home + "/words", a.run("recovery", "--print", "docs").encode())
    eventually(lambda: "recovery key" in keeper.run("devices"), what="the recovery key")
    write(keeper.path(".peerfsignore"), b"*.o\n")
    write(keeper.path("large"), os.urandom(3_000_000))
    eventually(lambda: os.path.getsize(a.path("large")) == 3_000_000, what="the file's name")
    stop(a)
    save(keeper, "unpublished")
    files = readable(keeper.dir)
    write(keeper.path("ignored.o"), b"ignored")
    crash(keeper)
    return a, store_of(keeper), files


def a_new_device_inherits_a_store(make):
    a, disk, files = orphan(make)
    before, ignored = readable(disk), readable(disk + "/private")
    a.start()
    used = a.invite()
    make("other").join(used)
    new = make("new")
    new.run("config", "set", "folder.docs.store", disk)
    new.run("join", used, new.dir, code=9)
    assert readable(disk) == before
    new.stop()
    said = new.run("join", a.invite(), new.dir) + new.error
    assert "cannot open" not in said and "on demand" not in said, said
    assert disk + "/damaged/00000001/private" in said
    await_repair(new)
    assert readable(new.dir) == files and new.status()["keeps"]
    assert readable(disk + "/damaged/00000001/private") == ignored
    same(a, new)


@pytest.mark.parametrize("name", ["packs/00000001", "local.db", "journal",
                                  pytest.param("index/data.mdb", marks=pytest.mark.full)])
@pytest.mark.slow(3)
def a_bad_sector_ends_no_import_or_join(make, name):
    a, path, files = orphan(make)
    disk = Disk(path)
    is_pack = name.startswith("packs")
    disk.break_sector(f"{path}/{name}", 1_000_000 if is_pack else 0)
    disk.remount()
    assert a.json("fsck", "docs", "--import", path)["imported_bytes"] > 1_500_000
    a.start()
    new = make("new")
    new.run("config", "set", "folder.docs.store", path)
    new.join(a.invite())
    del files["large"]
    eventually(lambda: all(read(new.path(n)) == data for n, data in files.items()),
               what="the unpublished files")
    assert is_pack or len(read(new.path("large"))) == 3_000_000
    assert new.status()["keeps"]


@pytest.mark.parametrize("witness", ["index", "bundle", "records"])
@pytest.mark.slow(2)
def a_store_is_inherited_without_its_local_db(make, witness):
    """Only the witness tells which device made the unpublished changes."""
    a, lost = pair(make)
    write((lost if witness == "bundle" else a).path("removed"), b"published")
    for name in "edited", "renamed":
        write(a.path(name), b"old")
    same(a, lost)
    stop(a)
    write(lost.path("edited"), os.urandom(5000))
    os.rename(lost.path("renamed"), lost.path("new name"))
    save(lost, "unpublished")
    os.unlink(lost.path("removed"))
    files = readable(lost.dir)
    if witness == "index":
        crash_after_commit(lost)
    else:
        crash(lost)
        shutil.rmtree(store_of(lost) + "/index")
    damage(store_of(lost) + "/local.db", "flip")
    a.start()
    new = make("new")
    new.run("config", "set", "folder.docs.store", store_of(lost))
    new.join(a.invite())
    await_repair(new)
    assert readable(new.dir) == files
    same(a, new)


def members_and_the_recovery_key_read_an_orphaned_store(make):
    a, disk, files = orphan(make)
    a.run("export", disk, a.home + "/out")
    shutil.rmtree(disk + "/index")
    stranger = make("stranger")
    stranger.run("export", disk, a.home + "/out2", "--recovery-key", a.home + "/words")
    assert "/private were not exported" in stranger.error
    assert readable(a.home + "/out") == readable(a.home + "/out2") == files
    assert a.json("fsck", "docs", "--import", disk)["imported_bytes"] > 2_000_000
    assert a.json("fsck", "docs", "--import", disk)["imported_bytes"] == 0
    a.start()
    assert read(a.path("large")) == files["large"]


def change_at_random(top, rng, count):
    """Few names are used, so that they are often swapped and reused."""
    for _ in range(count):
        paths = sorted(glob.glob(top + "/**/[a-e]", recursive=True))
        old = rng.choice(paths or [top + "/a"])
        new = rng.choice([top, *filter(os.path.isdir, paths)]) + "/" + rng.choice("abcde")
        data = rng.randbytes(rng.choice([0, 10, 3000]))
        call, *args = rng.choice([
            (write, new, data), (write, new, data), (write, old, data), (os.mkdir, new),
            (os.mkdir, new), (os.rename, old, new), (os.rename, old, new), (os.link, old, new),
            (os.symlink, "no/where", new), (os.chmod, old, 0o700 | rng.randrange(64)),
            (os.setxattr, old, "user." + rng.choice("xy"), data[:9]),
            (os.removexattr, old, "user.x"),
            (shutil.rmtree if os.path.isdir(old) else os.unlink, old)])
        with contextlib.suppress(OSError):
            call(*args)


def full_tree(device):
    def details(path):
        keys = [] if os.path.islink(path) else os.listxattr(path)
        return os.lstat(path).st_nlink, {key: os.getxattr(path, key) for key in keys}
    return {name: (entry, details(device.path(name))) for name, entry in tree(device.dir).items()}


def shell(device, script):
    subprocess.check_call(["sh", "-ec", "git() { command git -c user.name=a -c user.email=a@b "
                           '"$@"; }; ' + script], cwd=device.dir)


def crash_after_commit(device):
    """Leave all changes in the index.  The first commit may have begun too early."""
    index = store_of(device) + "/index/data.mdb"
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")
    for _ in range(2):
        head = read(index)[:8192]
        os.utime(device.dir)
        eventually(lambda head=head: read(index)[:8192] != head, what="a commit")
    crash(device)


@helper
def go_offline(a, keeper):
    """Return the length of a journal that has only the changes so far."""
    if keeper:
        a.run("role", keeper.name, "admin")
        eventually(lambda: keeper.status()["role"] == "admin", what="the role")
        a.run("wait", "docs", "--copies", "1")
        same(a, keeper)
        stop(keeper)
    restart(a)
    return os.path.getsize(store_of(a) + "/journal")


@helper
def lose(make, a, keeper, loss, length):
    """Return the device that has repaired the store of a."""
    if loss == "key":
        keeper.start()
        disk, a = store_of(a), make("new")
        a.run("config", "set", "folder.docs.store", disk)
        a.join(keeper.invite())
    else:
        if loss == "end":
            os.truncate(store_of(a) + "/journal", length)
        else:
            os.unlink(store_of(a) + "/journal")
        a.start()
        if keeper:
            keeper.start()
    await_repair(a)
    return a


@pytest.mark.parametrize("seed", range(SEED, SEED + (5 if FULL else 1)))
@pytest.mark.parametrize("company,loss", [
    ("alone", "end"), ("keeper", "end"), ("keeper", "journal"), ("keeper", "key")])
def offline_changes_survive(make, company, loss, seed):
    rng = random.Random(f"{seed} {company} {loss}")
    a, keeper = begin(make, company)
    change_at_random(a.dir, rng, 80)
    shell(a, "echo 1 >f1; echo 2 >f2; echo 3 >f3; echo 4 >f4; mkdir s; echo s >s/s; "
             "git init -q --template= r; cd r; echo 1 >x; git add x; git commit -qm1")
    shell(a, "echo 1 >h1; ln h1 h2")
    length = go_offline(a, keeper)
    shell(a, "echo 2 >h1; rm h2")
    shell(a, "mv f1 f1.old; echo NEW >f1; mv f2 t; mv f3 f2; mv t f3; rm -r f4 s; mv r proj; "
             "mkdir r s r/n proj/n; echo r >r/x; echo t >s/s; "
             "cd proj; echo 2 >x; git commit -qam2")
    change_at_random(a.dir, rng, 80)
    if loss == "key":
        os.write(os.open(a.path("f2"), os.O_WRONLY | os.O_APPEND), b"still open")
    before = full_tree(a)
    {"key": crash, "journal": crash_after_commit, "end": stop}[loss](a)
    a = lose(make, a, keeper, loss, length)
    if keeper:
        same(a, keeper)
    after = full_tree(a)
    assert after == before, [(name, before.get(name), after.get(name)) for name in before | after
                             if before.get(name) != after.get(name)]
    assert not a.json("conflicts")["conflicts"]
    assert "Run: peerfs status" not in a.log_text()


def concurrent_changes_survive_a_repair(make):
    a, keeper = begin(make, "keeper")
    shell(a, "mkdir d; for f in both removed edited moved; do echo old >$f; done")
    length = go_offline(a, keeper)
    shell(a, "echo A >both; rm removed; echo A >edited; mv moved there; echo A >d/new")
    stop(a)
    keeper.start()
    shell(keeper, "echo B >both; echo B >removed; rm -r edited d; echo B >moved")
    stop(keeper)
    same(lose(make, a, keeper, "end", length), keeper)
    files = readable(a.dir)
    copy, = (name for name in files if name.startswith("both (conflict"))
    assert {files.pop(copy), files.pop("both")} == {b"A\n", b"B\n"}
    assert files == {"removed": b"B\n", "edited": b"A\n", "there": b"B\n", "d/new": b"A\n"}
    assert "both" in a.run("conflicts", code=None)


def a_file_stays_if_its_successor_is_lost(make):
    a, _ = begin(make, "alone")
    shell(a, "echo old >saved; echo old >packed")
    length = go_offline(a, None)
    shell(a, "seq 9999 >t; mv t saved; seq 8888 >archive; rm packed")
    stop(a)
    os.truncate(store_of(a) + "/journal", length)
    shutil.rmtree(store_of(a) + "/packs")
    a.run("fsck", "docs", "--repair", code=3)
    a.start()
    assert readable(a.dir) == {"saved": b"old\n", "packed": b"old\n"}


def work_during_a_repair_is_not_undone(make):
    a, keeper = begin(make, "keeper")
    shell(a, "echo old >f")
    go_offline(a, keeper)
    shell(a, "mv f f.old; for f in f edited removed; do echo new >$f; done")
    crash_after_commit(a)
    os.unlink(store_of(a) + "/journal")
    a.start()
    shell(a, "rm removed; echo later >edited")
    restart(a)
    keeper.start()
    await_repair(a)
    same(a, keeper)
    assert readable(a.dir) == {"f.old": b"old\n", "f": b"new\n", "edited": b"later\n"}


def lost_contents_and_unopened_folders_fail_a_scrub(make):
    a, _ = begin(make, "alone")
    a.run("keep", a.dir, "all")
    write(a.path("large"), os.urandom(100_000))
    stop(a)
    shutil.rmtree(store_of(a) + "/packs")
    a.start()
    assert "damaged: large" in a.run("scrub", code=3)
    said = a.run("status", code=None)
    assert "fetching" not in said and "peerfs scrub docs" in said
    stop(a)
    said = a.run("fsck", "docs", "--repair", code=3)
    assert "0 partly or only on other computers, 1 damaged" in said
    os.unlink(store_of(a) + "/local.db")
    a.run("daemon", "start")
    assert "fsck docs --repair" in a.error
    a.run("scrub", code=3)
    assert "fsck docs --repair" in a.error


def an_index_without_a_readable_row_is_rebuilt(make):
    a, _ = begin(make, "alone")
    write(a.path("file"), b"x")
    stop(a)
    path, zstd_magic = store_of(a) + "/index/data.mdb", bytes.fromhex("28b52ffd")
    write(path, read(path).replace(zstd_magic, bytes(4)))
    a.start()
    assert read(a.path("file")) == b"x"
    assert "checksum" in a.log_text() and "out of memory" not in a.log_text()
