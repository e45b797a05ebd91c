# SPDX-License-Identifier: MIT
"""programs - what people run works on the mount as on the machine's own file system

Where a program's result can be compared, it does the same in a folder outside the mount, and both
must come out alike.  Databases work while the daemon is killed under them: every transaction that
was acknowledged is there afterwards.  A case whose program is not installed is skipped.
With PEERFS_FULL=1 more kills, and the cases that take minutes.
"""

import hashlib
import os
import random
import shutil
import signal
import sqlite3
import subprocess

import pytest

from devices import FULL, PATIENCE, SOURCE, eventually, skip

NODE_OPTIONS = ["preserve", "privileged", "allow_other"]
NOBODY = 65534
PLAIN = {"LC_ALL": "C.UTF-8", "TZ": "UTC", "HOME": "/nonexistent", "GIT_CONFIG_NOSYSTEM": "1",
         "GIT_CONFIG_GLOBAL": "/dev/null", "PATH": os.environ["PATH"]}


def program(name, *places):
    found = shutil.which(name, path=os.pathsep.join([os.environ["PATH"], *places]))
    if not found:
        skip("no " + name)
    return found


def run(*words, cwd=None, env=PLAIN, user=None, code=0):
    """Run a program to its end; what it said."""
    p = subprocess.run(words, cwd=cwd, env=env, user=user, group=user, text=True, check=False,
                       extra_groups=[] if user else None, stdin=subprocess.DEVNULL,
                       stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
    if p.returncode != code:
        raise AssertionError(f"{' '.join(words)}: exit {p.returncode}\n"
                             f"{p.stdout[:1500]}\n...\n{p.stdout[-1500:]}")
    return p.stdout


def outside(node, name):
    """A new folder on the machine's own file system."""
    path = os.path.join(node.top, name)
    os.mkdir(path)
    return path


def same(name, a, b):
    """Two observations are equal; where not, the places at which they differ."""
    if a == b:
        return
    if isinstance(a, dict) and isinstance(b, dict):
        for key in sorted(set(a) | set(b)):
            if a.get(key) != b.get(key):
                print(f"{name}: {key}: {a.get(key)} outside, {b.get(key)} on the mount")
    else:
        print(f"{name}: {a!r} outside, {b!r} on the mount")
    raise AssertionError(name + " differs")


def tree(top):
    """All that a copy must keep: path -> type and mode, owner, links, time, size, xattrs, bytes."""
    shown, linked = {}, {}
    for folder, folders, files in os.walk(top):
        folders.sort()
        for name in folders + sorted(files):
            path = os.path.join(folder, name)
            st = os.lstat(path)
            at = os.path.relpath(path, top)
            what = (oct(st.st_mode), st.st_uid, st.st_gid, st.st_mtime_ns,
                    {x: os.getxattr(path, x, follow_symlinks=False)
                     for x in sorted(os.listxattr(path, follow_symlinks=False))})
            if os.path.islink(path):
                what += (os.readlink(path),)
            elif os.path.isfile(path):
                first = linked.setdefault(st.st_ino, at)
                with open(path, "rb") as f:
                    what += (st.st_nlink, first, st.st_size, hashlib.sha256(f.read()).hexdigest())
            shown[at] = what
    return shown


def plant(top, seed, files):
    """A tree with a bit of everything."""
    rng = random.Random(seed)
    folders = [top]
    for k in range(files // 10):
        folders.append(os.path.join(rng.choice(folders), f"folder {k}"))
        os.mkdir(folders[-1], rng.choice([0o755, 0o700, 0o2775]))
    made = []
    for k in range(files):
        path = os.path.join(rng.choice(folders), f"file-{k}" + rng.choice(["", ".txt", " ü €"]))
        with open(path, "wb") as f:
            f.write(rng.randbytes(rng.choice([0, 1, 1024, 1025, 5000, 70_000])))
        os.chmod(path, rng.choice([0o644, 0o600, 0o755, 0o4755, 0o400]))
        if k % 7 == 0:
            os.setxattr(path, "user.note", rng.randbytes(rng.choice([0, 30, 3000])))
        made.append(path)
    for k in range(files // 10):
        os.link(rng.choice(made), os.path.join(rng.choice(folders), f"link-{k}"))
        os.symlink(rng.choice(["nowhere", "../x" * 30, made[k]]),
                   os.path.join(rng.choice(folders), f"symlink-{k}"))
    os.mkfifo(os.path.join(top, "fifo"))
    with open(os.path.join(top, "sparse"), "wb") as f:
        for at in (1 << 20, 5 << 20, 20 << 20):
            f.seek(at)
            f.write(rng.randbytes(10_000))
        f.truncate(30 << 20)
    for folder, inner, names in os.walk(top, topdown=False):
        for name in inner + names:
            when = rng.randrange(10**18, 17 * 10**17)
            os.utime(os.path.join(folder, name), ns=(when, when), follow_symlinks=False)


# ---- copies ----


def tar(node):
    """Into the mount and out again: hard links, holes, attributes and times are what they were"""
    program("tar")
    first, back = outside(node, "first"), outside(node, "back")
    there = os.path.join(node.dir, "there")
    os.mkdir(there)
    plant(first, 1, 1000 if FULL else 100)
    options = ["--sparse", "--xattrs", "--xattrs-include=*", "--format=posix", "-f"]
    for source, target in ((first, there), (there, back)):
        archive = os.path.join(node.top, "archive")
        run("tar", "-C", source, *options, archive, "-c", ".")
        run("tar", "-C", target, *options, archive, "-xp")
        same("tar", tree(first), tree(target))
        used = os.stat(os.path.join(target, "sparse")).st_blocks * 512
        assert used < 5 << 20, f"the sparse file takes {used} bytes"
    assert node.stop() == 0
    node.start()
    same("tar, after a restart", tree(first), tree(there))


def rsync(node):
    """A second rsync -aHAX --checksum finds nothing to do"""
    program("rsync")
    first = outside(node, "first")
    there = os.path.join(node.dir, "there")
    plant(first, 2, 1000 if FULL else 100)
    if shutil.which("setfacl"):
        run("setfacl", "-m", "u:1234:rw", os.path.join(first, "sparse"))
    words = ["rsync", "-aHAX", "--checksum", "--sparse", "--itemize-changes"]
    run(*words, first + "/", there)
    same("rsync", tree(first), tree(there))
    again = run(*words, "--delete", first + "/", there)
    assert again == "", "done once more: " + again
    with open(os.path.join(there, "sparse"), "r+b") as f:
        f.seek(5 << 20)
        f.write(b"!")
    again = run(*words, first + "/", there)
    assert again.split()[1:] == ["sparse"], again
    same("rsync, repaired", tree(first), tree(there))


def small(node):
    """100,000 small files: made, listed, found again after a restart, removed"""
    count = 100_000 if FULL else 1_000
    there = os.path.join(node.dir, "there")
    for k in range(count):
        if k % 1000 == 0:
            os.makedirs(f"{there}/{k // 1000}")
        with open(f"{there}/{k // 1000}/{k}", "w", encoding="ascii") as f:
            f.write(str(k))
    for turn in range(2):
        seen = 0
        for folder, _, names in os.walk(there):
            seen += len(names)
            for name in names[::1 if turn else 17]:
                with open(os.path.join(folder, name), encoding="ascii") as f:
                    assert f.read() == name, (folder, name)
        assert seen == count, seen
        if turn == 0:
            node.kill()
            node.start()
    run("rm", "-r", there)
    assert os.listdir(node.dir) == []


@pytest.mark.slow(2)
def wide(node):
    """a directory of 1,000,000 entries: listed after a crash, and emptied while it is read"""
    count = 1_000_000 if FULL else 5_000
    there = os.path.join(node.dir, "there")
    os.mkdir(there)
    for k in range(count):
        os.mknod(f"{there}/{k}")
    node.kill()
    node.start()
    assert sorted(map(int, os.listdir(there))) == list(range(count))
    with os.scandir(there) as entries:
        for entry in entries:
            os.unlink(entry)
    os.rmdir(there)


# ---- what people work with ----


def git_work(top):
    """The life of a repository; ids of commits are hashes of all that was ever in them."""
    first, clone = os.path.join(top, "first"), os.path.join(top, "clone")
    when = [1_700_000_000]

    def git(where, *words):
        when[0] += 1
        who = {f"GIT_{r}_{w}": v for r in ("AUTHOR", "COMMITTER")
               for w, v in (("NAME", "a"), ("EMAIL", "a@b"), ("DATE", f"{when[0]} +0000"))}
        return run("git", "-c", "init.defaultBranch=main", *words, cwd=where, env=dict(PLAIN, **who))

    def change(where, seed, name):
        rng = random.Random(seed)
        for k in range(500 if FULL else 30):
            path = os.path.join(where, name, str(k % 11), f"{k}.c")
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="ascii") as f:
                f.write("\n".join(str(rng.random()) for _ in range(rng.randrange(100))))
        git(where, "add", "-A")
        git(where, "commit", "-q", "-m", f"{name} {seed}")

    os.mkdir(first)
    git(first, "init", "-q")
    for seed in range(4):
        change(first, seed, "src")
    git(top, "clone", "-q", "file://" + first, clone)
    change(first, 10, "docs")
    git(clone, "checkout", "-q", "-b", "topic")
    for seed in range(20, 23):
        change(clone, seed, "tests")
    git(clone, "fetch", "-q")
    git(clone, "rebase", "-q", "origin/main")
    git(clone, "mv", "src", "source")
    git(clone, "commit", "-q", "-m", "moved")
    git(clone, "stash", "list")
    git(clone, "gc", "-q", "--aggressive", "--prune=now")
    said = [git(clone, "fsck", "--full", "--strict"), git(clone, "status", "--porcelain"),
            git(clone, "for-each-ref", "--format=%(objectname) %(refname)")]
    git(first, "pull", "-q", "--ff-only", clone, "topic")
    return said + [git(first, "fsck", "--full"), git(first, "rev-parse", "HEAD")]


def git(node):
    """git: clone, commit, rebase, gc and fsck come to the same commits"""
    program("git")
    same("git", git_work(outside(node, "outside")), git_work(node.dir))


def save_vim(path, data):
    """Rename the old one away, write anew, drop the backup."""
    st = os.stat(path)
    os.rename(path, path + "~")
    with open(path, "xb") as f:
        f.write(data)
        f.flush()
        os.fsync(f.fileno())
    os.chmod(path, st.st_mode & 0o7777)
    os.unlink(path + "~")


def save_gnome(path, data):
    """A file beside it, synced, and renamed over it."""
    temp = os.path.join(os.path.dirname(path), ".goutputstream-X")
    fd = os.open(temp, os.O_CREAT | os.O_EXCL | os.O_RDWR, 0o600)
    os.write(fd, data)
    os.fchmod(fd, os.stat(path).st_mode & 0o7777)
    os.fsync(fd)
    os.close(fd)
    os.rename(temp, path)


def save_emacs(path, data):
    """The old one becomes the backup and stays; a link marks the lock."""
    lock = os.path.join(os.path.dirname(path), ".#lock")
    os.symlink("me@here.1:2", lock)
    os.rename(path, path + "~")
    with open(path, "wb") as f:
        f.write(data)
    os.unlink(lock)


def save_office(path, data):
    """Copied to a backup, then written in place."""
    shutil.copy2(path, path + ".bak")
    with open(path, "r+b") as f:
        f.write(data)
        f.truncate()
    os.unlink(path + ".bak")


def save_nano(path, data):
    """Truncated and written."""
    with open(path, "wb") as f:
        f.write(data)


def save_link(path, data):
    """An unnamed file that gets a name, which then takes the old one's place."""
    folder = os.path.dirname(path)
    fd = os.open(folder, os.O_TMPFILE | os.O_RDWR, 0o644)
    os.write(fd, data)
    at = os.open(folder, os.O_PATH)  # with it the link is followed
    os.link(f"/proc/self/fd/{fd}", "text.new", src_dir_fd=at, dst_dir_fd=at)
    os.close(fd)
    os.close(at)
    os.rename(path + ".new", path)


def save_work(top):
    """What each way to save leaves, also to a second name and to who had the file open."""
    seen = {}
    ways = (save_vim, save_gnome, save_emacs, save_office, save_nano, save_link)
    for way in ways:
        for size in (0, 10, 5000, 300_000):
            where = os.path.join(top, f"{way.__name__}-{size}")
            os.mkdir(where)
            path = os.path.join(where, "text")
            with open(path, "wb") as f:
                f.write(b"old" * 1000)
            os.chmod(path, 0o640)
            os.link(path, path + "-second")
            before = os.stat(path).st_ino
            with open(path, "rb") as reader:
                way(path, b"new" * size)
                seen[way.__name__, size] = (
                    reader.read(), os.stat(path).st_ino == before, os.stat(path).st_mode,
                    {n: open(os.path.join(where, n), "rb").read()  # noqa: SIM115
                     for n in sorted(os.listdir(where))})
    return seen


def saves(node):
    """Editors' ways to save leave what they leave elsewhere, and a kill does not change it"""
    same("saves", save_work(outside(node, "outside")), save_work(node.dir))
    before = tree(node.dir)
    node.kill()
    node.start()
    same("saves, after a kill", before, tree(node.dir))


@pytest.mark.full
def build(node):
    """This program is configured and made on the mount, and a test of it passes"""
    if not os.path.exists(os.path.join(SOURCE, "configure")):
        skip("no configure")
    there = os.path.join(node.dir, "there")
    shutil.copytree(SOURCE, there, symlinks=True,
                    ignore=shutil.ignore_patterns("build", ".git", "*.o", "*.a", "Makefile",
                                                  "config.status", "autom4te.cache"))
    run("./configure", "-q", cwd=there)
    run("make", "-s", "-j2", cwd=there)
    run("make", "-s", "-j2", "check",
        "TESTS=tests/unit/base/test_map tests/unit/codec/test_record",
        cwd=there)
    assert "peerfs" in run("./peerfs", "--version", cwd=there)
    assert "Nothing to be done" in run("make", "-j2", "all-am", cwd=there)


# ---- databases ----


def sqlite_writer(path, mode, number, out):
    """Insert for ever; tell of each row that was committed."""
    db = sqlite3.connect(path, timeout=60, isolation_level=None)
    db.execute("PRAGMA journal_mode = " + mode)
    db.execute("PRAGMA synchronous = NORMAL")
    row = db.execute("SELECT coalesce(max(row), 0) FROM t WHERE who = ?", (number,)).fetchone()[0]
    while True:
        row += 1
        db.execute("BEGIN IMMEDIATE")
        db.execute("INSERT INTO t VALUES (?, ?, ?)", (number, row, f"{row}" * (row % 400)))
        db.execute("UPDATE sums SET rows = rows + 1")
        db.execute("COMMIT")
        os.write(out, f"{number} {row}\n".encode())


def sqlite_round(node, path, mode, rng):
    """Some processes write until the daemon is killed; the last row that each committed."""
    back, out = os.pipe()
    pids = []
    for number in range(3):
        pids.append(os.fork())
        if pids[-1] == 0:
            try:
                sqlite_writer(path, mode, number, out)
            except (sqlite3.Error, OSError):
                pass  # its file system went away
            os._exit(0)
    os.close(out)
    text = b""
    limit = rng.randrange(5, 150)
    while text.count(b"\n") < limit:
        more = os.read(back, 65536)
        assert more, "all writers ended by themselves"
        text += more
    node.kill()
    while more := os.read(back, 65536):
        text += more
    os.close(back)
    for pid in pids:
        os.waitpid(pid, 0)
    return {int(a): int(b) for a, b in (line.split() for line in text.decode().splitlines())}


def sqlite_case(node, mode):
    rng = random.Random(mode)
    path = os.path.join(node.dir, "db")
    told = {}
    db = sqlite3.connect(path)
    db.executescript("CREATE TABLE t (who, row, text, PRIMARY KEY (who, row));"
                     "CREATE TABLE sums (rows); INSERT INTO sums VALUES (0);")
    db.close()
    for _ in range(40 if FULL else 4):
        told.update(sqlite_round(node, path, mode, rng))
        node.start()
        db = sqlite3.connect(path, timeout=60)
        assert db.execute("PRAGMA integrity_check").fetchall() == [("ok",)]
        assert db.execute("SELECT rows FROM sums").fetchone() == \
            db.execute("SELECT count(*) FROM t").fetchone()
        for number, row in told.items():
            have = db.execute("SELECT count(*), max(row) FROM t WHERE who = ?",
                              (number,)).fetchone()
            assert have[0] == have[1] and have[1] in (row, row + 1), \
                f"writer {number} committed {row} rows; there are {have}"
        db.close()


def sqlite_rollback(node):
    """SQLite with a rollback journal: no committed row is lost, whenever the daemon is killed"""
    sqlite_case(node, "DELETE")


def sqlite_wal(node):
    """SQLite with a write-ahead log: no committed row is lost, whenever the daemon is killed"""
    sqlite_case(node, "WAL")


class Postgres:
    """A server whose data are on the mount, its socket outside."""

    def __init__(self, node):
        self.bin = os.path.dirname(os.path.realpath(program("initdb", *sorted(
            os.path.join("/usr/lib/postgresql", v, "bin")
            for v in (os.listdir("/usr/lib/postgresql")
                      if os.path.isdir("/usr/lib/postgresql") else [])))))
        self.data = os.path.join(node.dir, "pg")
        self.run = outside(node, "run")
        self.server = None
        os.chmod(node.top, 0o755)
        os.mkdir(self.data, 0o700)
        for path in (self.data, self.run):
            os.chown(path, NOBODY, NOBODY)

    def call(self, name, *words, code=0):
        return run(os.path.join(self.bin, name), *words, user=NOBODY, cwd="/", code=code,
                   env=dict(PLAIN, PGHOST=self.run, PGUSER="nobody", PGDATABASE="postgres"))

    def start(self):
        with open(os.path.join(self.run, "log"), "a", encoding="utf-8") as log:
            self.server = subprocess.Popen(
                [os.path.join(self.bin, "postgres"), "-D", self.data, "-k", self.run, "-h", ""],
                user=NOBODY, group=NOBODY, extra_groups=[], env=PLAIN, cwd="/",
                stdin=subprocess.DEVNULL, stdout=log, stderr=log)
        eventually(self.ready, what="the server")

    def ready(self):
        assert self.server.poll() is None, open(os.path.join(self.run, "log"),  # noqa: SIM115
                                                encoding="utf-8").read()[-3000:]
        return subprocess.call([os.path.join(self.bin, "pg_isready"), "-q", "-h", self.run]) == 0

    def ask(self, text):
        return self.call("psql", "-qAtc", text).strip()


@pytest.mark.full
def postgres(node):
    """PostgreSQL: initdb and pgbench; after a kill of the daemon the books are balanced"""
    pg = Postgres(node)
    pg.call("initdb", "-D", pg.data, "-A", "trust", "--data-checksums")
    pg.start()
    pg.call("pgbench", "-i", "-q", "-s", "2")
    for _ in range(5):
        pg.call("pgbench", "-n", "-c", "4", "-j", "2", "-t", "200")
        before = int(pg.ask("SELECT count(*) FROM pgbench_history"))
        bench = subprocess.Popen([os.path.join(pg.bin, "pgbench"), "-n", "-c", "4", "-T", "600",
                                  "-h", pg.run, "-U", "nobody", "postgres"],
                                 stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)
        eventually(lambda before=before: int(
            pg.ask("SELECT count(*) FROM pgbench_history")) > before + 50, what="transactions")
        sure = int(pg.ask("SELECT count(*) FROM pgbench_history"))
        node.kill()
        pg.server.send_signal(signal.SIGQUIT)  # killed, it would leave processes behind
        pg.server.wait()
        bench.wait()
        node.start()
        pg.start()
        have = int(pg.ask("SELECT count(*) FROM pgbench_history"))
        assert have >= sure, f"{sure} transactions were seen, {have} are there"
        sums = pg.ask("SELECT (SELECT sum(abalance) FROM pgbench_accounts), (SELECT sum(tbalance) "
                      "FROM pgbench_tellers), (SELECT sum(bbalance) FROM pgbench_branches), "
                      "(SELECT sum(delta) FROM pgbench_history)").split("|")
        assert len(set(sums)) == 1, sums
    pg.server.terminate()
    assert pg.server.wait(PATIENCE) == 0
    assert "Bad checksums:  0" in pg.call("pg_checksums", "-c", "-D", pg.data)
