# SPDX-License-Identifier: MIT
"""The exchange keeps a guest's folder equal to a directory.  tests/unit/cli/test_exchange.c has the
table of its decisions; these cases cover the daemon's methods, the pauses and the accidents."""

import contextlib
import glob
import os
import random
import re
import shutil
import signal
import sqlite3
import subprocess
import sys
import time

import pytest

from devices import eventually, freeze, helper, read, skip, write
from exchanges import Share, files_in, git, put
from git_workload import use_current_git
from small_disks import MIB, SmallDisk
from terminal import Terminal
from watching import ask_daemon

EDITOR = """
import os, pathlib
texts = {name: pathlib.Path(name).read_bytes() for name in ("in place", "renamed", "formatted")}
print(flush=True)
input()
for name, text in texts.items():
    pathlib.Path("saving" if name == "renamed" else name).write_bytes(text + b" hers")
os.rename("saving", "renamed")
"""


@helper
def share_files(make, files, prepare=None):
    ann, fred = make("ann"), make("fred")
    ann.create()
    put(ann.path("work/shop"), files)
    if prepare:
        prepare(ann.path("work/shop"))
    return Share(ann, fred, "work/shop")


def append(path, data):
    with open(path, "ab", buffering=0) as f:
        f.write(data)


def commit_all(top):
    git(top, "init", "-q", "-b", "main")
    git(top, "add", "-A")
    git(top, "commit", "-qm", "first")


def conflicts(device):
    listed = device.json("conflicts", device.folder_name)["conflicts"]
    return sorted(os.path.basename(c["path"]) for c in listed)


@pytest.mark.slow(15)
def changes_cross_both_ways(make):
    odd = os.fsdecode(b"caf\xe9")
    s = share_files(make, {"a": b"a", "gone": b"g", "empty": b"", "d/b": b"b", "tool": b"t",
                           odd: b"o", "both": b"0", "large": os.urandom(3 * MIB)})
    s.await_equal()
    assert os.stat(s.theirs("a")).st_mtime_ns == os.stat(s.ours("a")).st_mtime_ns
    inodes = [os.stat(s.ours(name)).st_ino for name in ("a", "d/b")]

    os.rename(s.theirs("a"), s.theirs("renamed"))
    os.rename(s.theirs("d"), s.theirs("e"))
    os.unlink(s.theirs("gone"))
    os.chmod(s.theirs("tool"), 0o555)
    os.utime(s.theirs("empty"), ns=(0, 10**18 + 1))
    os.symlink("../tool", s.theirs("e/link"))
    append(s.theirs(odd), b"!")
    os.utime(s.theirs(odd), ns=(0, 10**18 + 2))
    put(s.ours(), {"new/deep/c": b"c"})
    append(s.ours("large"), b"more")
    s.await_equal()
    assert sorted(files_in(s.ours())) == sorted(
        ["renamed", "empty", "e/b", "tool", odd, "both", "large", "new/deep/c"])
    assert [os.stat(s.ours(name)).st_ino for name in ("renamed", "e/b")] == inodes
    assert os.stat(s.ours("tool")).st_mode & 0o777 == 0o555 and read(s.ours(odd)) == b"o!"
    eventually(lambda: os.stat(s.ours("empty")).st_mtime_ns == 10**18 + 1)
    eventually(lambda: os.stat(s.ours(odd)).st_mtime_ns == 10**18 + 2)

    # His edit waits for her open file, and then clashes with her write.
    with open(s.ours("both"), "ab", buffering=0) as held:
        append(s.theirs("both"), b" his")
        eventually(lambda: s.state()["stuck"] == [
            {"path": "both", "text": "a program has the file open for writing", "inward": True}])
        assert s.state()["waiting_since_ms"]
        said = " ".join(s.owner.run("status", code=None).split())
        assert "cannot cross to or from the guest fred: both (a program has the file open" in said
        held.write(b" hers")
    eventually(lambda: len(conflicts(s.owner)) == 1 and conflicts(s.guest) == conflicts(s.owner))
    s.await_equal()
    copy, = conflicts(s.owner)
    assert copy.startswith("both (conflict fred ")
    assert (read(s.ours("both")), read(s.ours(copy))) == (b"0 hers", b"0 his")

    # An offline edit clashes in his own folder.  That also makes one copy.
    os.unlink(s.ours(copy))
    s.await_equal()
    s.guest.go_offline()
    append(s.theirs("e/b"), b" his")
    put(s.ours(), {"e/b": b"hers", "e/z": b"z"})
    eventually(lambda: s.state()["files"] == 9 and not s.state()["waiting"])
    s.guest.run("resume")
    eventually(lambda: len(conflicts(s.owner)) == 1)
    s.await_equal()
    assert sorted(files_in(s.ours("e")).values()) == [b"b his", b"hers", b"z"]


@pytest.mark.slow(12)
def private_things_stay(make):
    def prepare(top):
        put(top, {"kept.log": b"tracked"})
        commit_all(top)
        put(top, {".gitignore": b"*.key\n*.log\n", ".git/info/exclude": b"mine\n"})
        secrets = ["a.key", "mine", "conf/.env", "lib/x.key", "cache/local"]
        put(top, dict.fromkeys(secrets, b"SECRET"))
        git(top, "init", "-q", "--bare", "--template=", "backup")
        os.symlink("../../outside", os.path.join(top, "out"))
        os.symlink("mine", os.path.join(top, "alias"))

    ann, fred = make("ann"), make("fred")
    ann.create()
    put(ann.dir, {".peerfsignore": b"local\n", "outside": b"SECRET"})
    put(ann.path("work/shop"), {"conf/a": b"a", "lib/b": b"b", "cache/c": b"c", "main.c": b"old"})
    prepare(ann.path("work/shop"))
    s = Share(ann, fred, "work/shop")
    assert sorted(files_in(s.theirs())) == [
        ".gitignore", "cache/c", "conf/a", "kept.log", "lib/b", "main.c"]
    assert not os.path.lexists(s.theirs("out")) and not os.path.exists(s.theirs("backup"))

    built = time.time_ns()
    shutil.rmtree(s.theirs("conf"))
    os.rename(s.theirs("lib"), s.theirs("src"))
    os.rename(s.theirs("cache"), s.theirs("store"))
    for name, target in ("etc", "/etc"), ("hop", "./out"), ("log", "mine"), ("chain", "alias"):
        os.symlink(target, s.theirs(name))
    put(s.theirs(), {".gitignore": b"", "src/.gitignore": b"!*\n", ".env": b"HIS", "a.key": b"HIS",
                     ".peerfsignore": b"HIS", "local": b"HIS", "main.c": b"late"})
    os.utime(s.theirs("main.c"), (1, 1))
    eventually(lambda: read(s.ours("src/.gitignore")) and not read(s.ours(".gitignore")))
    eventually(lambda: read(s.ours("main.c")) == b"late" and read(s.ours("store/c")))
    assert os.stat(s.ours("main.c")).st_mtime_ns > built, "make would skip his edit"

    # A kill during a removal may bring that entry back.
    eventually(lambda: not any(os.path.exists(s.ours(p)) for p in ("conf/a", "lib/b", "cache/c")))
    s.kill()  # The next process has only the file.
    os.rename(s.ours("mine"), s.ours("plain"))
    put(s.ours(), {"new.key": b"SECRET", "src/new.key": b"SECRET", "z": b"last"})
    eventually(lambda: read(s.theirs("z")) and not s.state()["waiting"])
    eventually(lambda: re.findall(rb"(?m)^(\S+): ", read(s.theirs("HELD-BACK.txt")))
               == b".env* .peerfsignore a.key chain etc hop local log".split())
    assert b"SECRET" not in files_in(s.theirs()).values() and not os.path.exists(s.theirs("conf"))
    ours = {path: what for path, what in files_in(s.ours()).items()
            if not path.startswith((".git/", "backup/"))}
    assert sorted(path for path in ours if ours[path] == b"SECRET") == [
        "a.key", "conf/.env", "new.key", "plain", "src/new.key", "src/x.key", "store/local"]
    assert b"HIS" not in ours.values()
    assert not {"chain", "etc", "hop", "log"} & set(os.listdir(s.ours()))
    assert not {"conf/a", "lib/b", "cache/c"} & set(ours)


@pytest.mark.slow(6)
def one_guest_unprotects_nothing_for_another(make):
    ann, fred, gina = make("ann"), make("fred"), make("gina")
    ann.create()
    put(ann.path("shop"), {".gitignore": b"*.key\n", "conf/a": b"a"})
    git(ann.path("shop"), "init", "-q", "--template=")
    first, second = Share(ann, fred, "shop"), Share(ann, gina, "shop/conf")
    put(first.theirs(), {".gitignore": b"", "conf/.gitignore": b"!*\n"})
    eventually(lambda: read(second.theirs(".gitignore")) and not read(first.ours(".gitignore")))
    put(second.ours(), {"new.key": b"SECRET", "z": b"last"})
    eventually(lambda: read(second.theirs("z")) and not second.state()["waiting"])
    assert [held["path"] for held in second.state()["held"]] == ["new.key"]


@pytest.mark.slow(4)
def one_guest_unprotects_nothing_on_another_computer(make):
    first = share_files(make, {".gitignore": b"*.key\n", "a.key": b"SECRET", "a": b"a"})
    ann, bob = first.owner, make("bob")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    ann.run("role", "bob", "admin")
    os.unlink(first.theirs(".gitignore"))
    eventually(lambda: bob.status()["role"] == "admin" and not os.path.exists(
        first.ours(".gitignore")) and sorted(files_in(bob.path("work/shop"))) == ["a", "a.key"])
    second = Share(bob, make("gina"), "work/shop")
    assert files_in(second.theirs()) == {"a": b"a"}
    assert ask_daemon(ann, "guest_rules", name=ann.folder_name)["directory"]
    ann.run("retire", "fred")
    assert "next" not in ask_daemon(ann, "guest_rules", name=ann.folder_name)


@pytest.mark.slow(2)
def he_is_told_that_his_env_file_stays(make):
    s = share_files(make, {"a": b"a"})
    write(s.theirs(".env"), b"HIS")
    eventually(lambda: b"\n.env*: " in read(s.theirs("HELD-BACK.txt")))
    assert files_in(s.ours()) == {"a": b"a"}


@pytest.mark.slow(2)
def a_split_index_says_what_is_tracked(make):
    def prepare(top):
        commit_all(top)
        write(f"{top}/.git/info/exclude", b"*.log\n")
        git(top, "update-index", "--split-index")
        git(top, "rm", "-q", "--cached", "0.log")

    files = {f"{number}.log": b"log" for number in range(20)}
    s = share_files(make, files, prepare)
    assert files_in(s.theirs()).keys() == files.keys() - {"0.log"}


@pytest.mark.slow(3)
def a_repository_has_its_own_excludes_file(make):
    ann = make("ann")
    ann.create()
    outside = os.path.join(os.path.dirname(ann.home), "rules")
    for name, excludes in ("absolute", outside), ("relative", "./rules"):
        top = ann.path("shop", name)
        put(top, {"notes": b"SECRET", "a": b"a", excludes: b"notes\n"})
        git(top, "init", "-q", "--template=")
        git(top, "config", "core.excludesFile", excludes)
    s = Share(ann, make("fred"), "shop")
    assert files_in(s.theirs()) == {"absolute/a": b"a", "relative/a": b"a"}


@pytest.mark.slow(5)
def retire_brings_in_what_a_reader_wrote_earlier(make):
    s = share_files(make, {"a": b"a"})
    os.chmod(s.ours(), 0)
    s.await_pause("unreadable")
    write(s.theirs("a"), b"his")
    s.guest.run("wait", "--pushed")
    s.owner.run("role", "fred", "reader")
    os.chmod(s.ours(), 0o755)
    s.owner.run("retire", "fred")
    assert read(s.ours("a")) == b"his"


@pytest.mark.slow(20)
def it_pauses_and_deletes_nothing(make):
    files = {f"many/{k}": b"%d" % k for k in range(30)} | {"a": b"a"}
    s = share_files(make, files, commit_all)

    @contextlib.contextmanager
    def paused(reason):
        """His edit must wait, and cross afterwards."""
        s.await_pause(reason)
        assert files_in(s.theirs()).items() <= files.items()
        write(s.theirs(reason), b"his")
        files[reason] = b"his"
        s.guest.run("wait", "--pushed")
        yield
        s.await_pause(None)
        eventually(lambda: read(s.ours(reason)))
        s.await_equal([".git"])
        assert files_in(s.theirs()) == files

    git(s.ours(), "checkout", "-qb", "other")
    git(s.ours(), "rm", "-q", "a")
    git(s.ours(), "commit", "-qm", "second")
    with paused("branch"):
        eventually(lambda: s.state()["waiting"] >= 2)
        assert s.state()["branch"] == "main" and os.path.exists(s.theirs("a"))
        git(s.ours(), "checkout", "-q", "main")

    trashed = s.owner.path(".Trash-1000/files/shop")
    os.makedirs(os.path.dirname(trashed))
    os.rename(s.ours(), trashed)
    with paused("missing"):
        s.directory = "elsewhere"
        os.rename(trashed, s.ours())

    os.chmod(s.ours(), 0)
    with paused("unreadable"):
        os.chmod(s.ours(), 0o755)

    freeze(s.pid())  # On a slow machine, the deletion could take longer than the exchange waits.
    shutil.rmtree(s.theirs("many"))
    eventually(lambda: s.owner.status(s.folder)["alerts"])
    os.kill(s.pid(), signal.SIGCONT)
    with paused("mass_change"):
        assert s.state()["author"] == "fred" and len(os.listdir(s.ours("many"))) == 30
        s.owner.run("reject", "fred", "--yes")


@pytest.mark.slow(6)
def a_linked_work_tree_with_reftables_pauses_too(make):
    if not use_current_git():
        skip("needs git 2.45 or later; run scripts/fetch-garage in the build directory")
    ann, fred = make("ann"), make("fred")
    ann.create()
    git(ann.dir, "init", "-q", "--template=", "--ref-format=reftable", "repo")
    git(ann.path("repo"), "commit", "-qm", "first", "--allow-empty")
    git(ann.path("repo"), "worktree", "add", "-qb", "job", "../shop")
    put(ann.dir, {"repo/.git/info/exclude": b"mine\n", "shop/mine": b"SECRET", "shop/a": b"a"})
    s = Share(ann, fred, "shop")
    assert files_in(s.theirs()) == {"a": b"a"}
    for other in "-bother", "--detach":
        git(s.ours(), "checkout", "-q", other)
        s.await_pause("branch")
        assert s.state()["branch"] == "job"
        git(s.ours(), "checkout", "-q", "job")
        s.await_pause(None)


@pytest.mark.slow(3)
@pytest.mark.parametrize("is_relative", [False, True])
def a_work_tree_whose_repository_is_outside_pauses(make, is_relative):
    ann = make("ann")
    ann.create()
    repo = os.path.join(os.path.dirname(ann.dir), "repo")
    put(repo, {"a": b"a"})
    commit_all(repo)
    git(repo, "worktree", "add", "-qb", "job", ann.path("shop"))
    if is_relative:
        write(ann.path("shop/.git"), b"gitdir: ../../repo/.git/worktrees/shop\n")
    put(repo, {".git/info/exclude": b"mine\n"})
    put(ann.path("shop"), {"mine": b"SECRET"})
    s = Share(ann, make("fred"), "shop")
    git(s.ours(), "checkout", "-qb", "other")
    git(s.ours(), "rm", "-q", "a")
    write(s.theirs("his"), b"his")
    s.await_pause("branch")
    assert s.state()["branch"] == "job" and files_in(s.theirs()) == {"a": b"a", "his": b"his"}
    git(s.ours(), "checkout", "-q", "job", "a")
    assert s.catch_up()["pause"] == "branch"
    git(repo, "--git-dir=.git/worktrees/shop", "symbolic-ref", "HEAD", "refs/heads/job")
    eventually(lambda: read(s.ours("his")))


@pytest.mark.slow(3)
def a_mass_rewrite_crosses(make):
    names = [f"{k}" for k in range(30)]
    s = share_files(make, dict.fromkeys(names, b"old"))
    freeze(s.pid())
    for name in names[:25]:  # as git does it
        os.unlink(s.theirs(name))
        write(s.theirs(name), b"new")
    put(s.theirs(), dict.fromkeys(names[25:], b"new"))
    os.unlink(s.theirs(names.pop()))
    s.guest.run("wait", "--pushed")
    eventually(lambda: s.owner.status(s.folder)["alerts"])
    os.kill(s.pid(), signal.SIGCONT)
    eventually(lambda: files_in(s.ours()) == dict.fromkeys(names, b"new"))


@pytest.mark.slow(10)
def his_last_day_stops_it(make):
    s = share_files(make, {"a": b"a"})

    def has_set_date():  # On a slow machine, it can pass before the daemon has it.
        s.owner.run("until", "fred", "5s", code=None)
        assert not s.owner.code or "it has passed" in s.owner.error, s.owner.error
        return not s.owner.code

    eventually(has_set_date)
    s.await_pause("stopped")
    put(s.ours(), {"later": b"hers"})
    assert s.catch_up()["pause"] == "stopped"
    listed = ask_daemon(s.owner, "list", path=s.folder)["entries"]
    assert [entry["name"] for entry in listed] == ["a"]
    s.owner.run("until", "fred", "2w")
    eventually(lambda: read(s.theirs("later")))
    write(s.theirs("a"), b"his")
    eventually(lambda: read(s.ours("a")) == b"his")


@pytest.mark.slow(8)
def a_full_disk_loses_nothing(make):
    ann, fred = make("ann"), make("fred")
    disk = SmallDisk(ann, "tmpfs")
    ann.create()
    put(ann.path("shop"), {"a": b"a"})
    s = Share(ann, fred, "shop")
    large = os.urandom(2 * MIB)
    with open(s.ours("a"), "ab"):  # His edit is here, but has not crossed, when the disk fills.
        write(s.theirs("a"), large)
        eventually(lambda: s.state()["stuck"])
        disk.fill()
    eventually(lambda: s.state().get("pause") or "open for" not in s.state()["stuck"][0]["text"])
    assert read(s.ours("a")) == b"a"
    s.kill()
    disk.make_room()
    eventually(lambda: files_in(s.ours()) == {"a": large} == files_in(s.theirs()))


@pytest.mark.slow(3)
def a_full_disk_ends_the_first_fill(make):
    ann = make("ann")
    disk = SmallDisk(ann, "tmpfs")
    ann.create()
    files = {"large": os.urandom(2 * MIB), "small": b"small"}
    put(ann.path("shop"), files)
    put(ann.path("other"), {"a": b"a"})
    ann.run("gc", ann.folder_name)
    eventually(lambda: disk.used("data") < MIB)  # Otherwise the store could free that later.
    other = Share(ann, make("gina"), "other")
    freeze(other.pid())  # The disk fills after the command has checked its free space.
    inviting = Terminal(ann, "invite", ann.path("shop"), "--guest", "--print", "--for", "fred")
    eventually(lambda: len(glob.glob(f"{ann.home}/data/exchanges/*/share.json")) == 2)
    disk.fill(greedy=True)
    os.kill(other.pid(), signal.SIGCONT)
    said = inviting.finish(None)
    assert inviting.process.returncode and "nobody was invited" in said and "peerfs1:" not in said
    disk.make_room()
    eventually(lambda: [share["guest"] for share in ann.status()["guests"]] == ["gina"])
    s = Share(ann, make("fred"), "shop")
    assert files_in(s.theirs()) == files_in(s.ours()) == files


@pytest.mark.slow(20)
def three_writers_lose_no_edit(make):
    """Each edit appends a line, which must be in a file or in a conflict copy at the end."""
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print("SEED", seed)
    rng = random.Random(seed)
    names = [f"f{k}" for k in range(4)]
    s = share_files(make, dict.fromkeys(names, b""), commit_all)
    ann, cat = s.owner, make("cat")
    cat.join(ann.invite("--for", "cat", "--with-history"))
    cat.run("wait", "--pulled")
    lines = set()

    def rename_parent():
        parent = f"work{len(lines)}"
        os.rename(os.path.dirname(s.ours()), ann.path(parent))
        s.directory = parent + "/shop"
        eventually(lambda: os.path.isdir(cat.path(s.directory)))

    def crash():
        ann.kill()
        ann.unmount()
        ann.start()

    def edit(path):
        line = b"%d\n" % len(lines)
        append(path, line)
        lines.add(line)

    accidents = [s.kill, rename_parent, lambda: ann.run("daemon", "restart"), s.kill, crash,
                 lambda: git(s.ours(), "commit", "-qm", "more", "--allow-empty")]
    for number, accident in enumerate(accidents * (10 if os.environ.get("PEERFS_FULL") else 1)):
        write(s.theirs(f"m{number}"), b"")
        tops = [s.ours(), cat.path(s.directory), s.theirs()]

        def has_crossed():  # The writers go on while the exchange works.
            edit(os.path.join(rng.choice(tops), rng.choice(names)))
            return os.path.exists(os.path.join(tops[0], f"m{number}"))

        eventually(lambda: has_crossed() or s.state() is None, what=f"round {number}", pause=0.05)
        accident()

    def all_agree():
        sides = [{path: what for path, what in files_in(top).items() if path[0] != "."}
                 for top in (s.ours(), cat.path(s.directory), s.theirs())]
        found = {line for what in sides[0].values() for line in what.splitlines(keepends=True)}
        return sides[0] == sides[1] == sides[2] and not lines - found

    eventually(all_agree)
    git(s.ours(), "fsck", "--strict")


@pytest.mark.slow(6)
def her_editor_keeps_his_edit(make):
    """On the inviting computer, his edit is a local change, which her save could replace."""
    s = share_files(make, dict.fromkeys(["in place", "renamed", "formatted"], b"old"))
    editor = subprocess.Popen([sys.executable, "-c", EDITOR], cwd=s.ours(), stdin=subprocess.PIPE,
                              stdout=subprocess.PIPE)
    assert editor.stdout.readline()
    put(s.theirs(), {"in place": b"his", "renamed": b"his"})
    put(s.ours(), {"formatted": b"OLD"})
    s.await_equal()
    editor.communicate(b"\n")
    eventually(lambda: len(conflicts(s.owner)) == 2)
    s.await_equal()
    assert sorted(files_in(s.theirs()).values()) == [b"his"] * 2 + [b"old hers"] * 3


@pytest.mark.slow(8)
def an_unreadable_file_is_not_removed(make):
    s = share_files(make, {"a": b"old", "b": b"old"})
    ann, cat = s.owner, make("cat")
    cat.join(ann.invite("--for", "cat", "--with-history"))
    cat.run("wait", "--pulled")
    new = os.urandom(100_000)
    freeze(s.pid())
    put(cat.path(s.directory), {"a": new, "b": b"new"})
    eventually(lambda: os.path.getsize(s.ours("a")) == len(new) and read(s.ours("b")) == b"new")
    cat.run("keep", "docs", "all")
    ann.await_keeper()
    ann.run("wait", "docs", "--copies", "1")
    ann.run("keep", "docs", "none")
    ann.run("evict", s.ours("a"))
    cat.go_offline()
    ann.stop_awaiting()
    s.kill()
    eventually(lambda: [p["text"] for p in s.state()["stuck"]]
               == ["its contents are not available on this computer"])
    eventually(lambda: files_in(s.theirs()) == {"a": b"old", "b": b"new"})
    cat.run("resume")
    eventually(lambda: read(s.theirs("a")) == new)


@pytest.mark.slow(6)
def a_restored_directory_is_shared_again(make):
    s = share_files(make, {".gitignore": b"*.key", "a.key": b"SECRET", "d/a": b"a"})
    os.rename(s.ours("a.key"), s.ours("d/plain"))
    eventually(lambda: [p["path"] for p in s.state()["held"]] == ["d/plain"])
    before = f"@{time.time():.3f}"
    freeze(s.pid())
    shutil.rmtree(s.ours())
    os.kill(s.pid(), signal.SIGCONT)
    s.await_pause("missing")
    write(s.theirs("his"), b"his")
    put(s.ours(), {"next client": b"SECRET"})
    assert s.catch_up()["pause"] == "missing"
    os.rename(s.ours(), s.owner.path("other"))
    s.owner.run("restore", s.ours(), "--at", before)
    assert "pause" not in s.catch_up()
    eventually(lambda: read(s.ours("his")))
    s.await_equal(["d/plain"])
    assert sorted(files_in(s.theirs())) == [".gitignore", "d/a", "his"] and read(s.ours("d/plain"))


@pytest.mark.slow(6)
def a_database_crosses_whole(make):
    s = share_files(make, {"a": b"a"})

    def count_rows():
        with contextlib.closing(sqlite3.connect(":memory:")) as copy:
            image = bytearray(read(s.theirs("db")))
            image[18:20] = b"\1\1"  # A database in memory has no write-ahead log.
            copy.deserialize(bytes(image))
            assert copy.execute("pragma integrity_check").fetchall() == [("ok",)]
            tables = copy.execute("select name from sqlite_master").fetchall()
            return copy.execute("select count(*) from t").fetchone()[0] if tables else 0

    with contextlib.closing(sqlite3.connect(s.ours("db"))) as db:
        db.execute("pragma journal_mode=wal")
        db.execute("create table t(x)")
        db.executemany("insert into t values(?)", [(os.urandom(500),) for _ in range(200)])
        db.commit()
        eventually(lambda: os.path.getsize(s.theirs("db")) and count_rows() == 200)
    assert sorted(files_in(s.theirs())) == ["a", "db"]


@pytest.mark.full
def libreoffice_saves_on_both_sides(make):
    if not shutil.which("soffice"):
        skip("LibreOffice is not installed")
    s = share_files(make, {"a": b"a"})
    scratch = os.path.dirname(s.owner.home)

    def convert(source, kind, directory):
        subprocess.check_call(["soffice", f"-env:UserInstallation=file://{scratch}/office",
                               "--headless", "--convert-to", kind, "--outdir", directory, source])

    for text, writer, reader in (b"hers", s.ours, s.theirs), (b"his", s.theirs, s.ours):
        write(f"{scratch}/letter.txt", text)
        convert(f"{scratch}/letter.txt", "odt", writer())
        s.await_equal()
        convert(reader("letter.odt"), "txt", f"{scratch}/out")
        assert text in read(f"{scratch}/out/letter.txt")
    eventually(lambda: sorted(files_in(s.theirs())) == ["a", "letter.odt"])
