# SPDX-License-Identifier: MIT
"""Adoption keeps repositories and databases whole, and ignored files ignored."""

import contextlib
import glob
import os
import re
import shutil
import sqlite3
import subprocess

import pytest

from adopting import aside, assert_tree, describe, put
from devices import eventually, mounted, read, write
from harness import in_child
from reports import is_ignored
from stepped import Stepped
from terminal import Terminal


def git(top, *args):
    done = subprocess.run(["git", "-C", top, "-c", "user.name=u", "-c", "user.email=u@example.org",
                           *args], capture_output=True, text=True)
    assert not done.returncode and not done.stderr, done
    return done.stdout.split()


def commit(top, subject):
    if not os.path.exists(top + "/.git"):
        git("/", "init", "-q", "--template=", "-b", "main", top)
    git(top, "commit", "-q", "--allow-empty", "-m", subject)


def commits(top):
    git(top, "fsck")
    return set(git(top, "log", "--all", "--format=%s"))


def share(first):
    first.run("create", "docs", first.dir, "--adopt")
    eventually(lambda: not first.status()["files_unsealed"], what="the versions")
    return first.invite()


@pytest.mark.slow(3)
@pytest.mark.parametrize("options", [[], ["--move"]], ids=["copy", "move"])
def repositories_that_differ_arrive_whole(make, options):
    a, b = make("alpha"), make("beta")
    for name in "ahead", "head", "packed":
        commit(a.path(name), "first")
    git(a.dir, "clone", "-q", "--bare", "--no-hardlinks", "--template=", "ahead", "bare.git")
    put(a.dir, {".peerfsignore": b"/ahead/*.key\n!/ahead/public.key\n**/ahead/secret*\n"})
    shutil.copytree(a.dir, b.dir)
    commit(b.path("ahead"), "second")
    git(b.path("ahead"), "push", "-q", "../bare.git", "main")
    git(b.path("head"), "checkout", "-q", "--detach")
    commit(b.path("packed"), "undone")
    git(b.path("packed"), "reset", "-q", "HEAD~")
    git(b.path("packed"), "pack-refs", "--all")
    local = ["a.key", "secret [1]\n\udcff ", "secrets/file", ".env"]
    put(b.path("ahead"), dict.fromkeys([*local, "public.key"], b"text"))
    put(b.dir, {".peerfsignore.local": "ahead/.env".encode("utf-16")})
    b.run("join", share(a), b.dir, "--adopt", *options)
    one, two = {"first"}, {"first", "second"}
    assert {name: commits(b.path(name)) for name in os.listdir(b.dir) if name[0] != "."} == {
        "ahead": one, "ahead (from beta)": two, "bare.git": one, "bare (from beta).git": two,
        "head": one, "head (from beta)": one, "packed": one}
    git(b.path("packed"), "gc", "-q")
    write(b.path("ahead (from beta)/later.key"), b"text")
    assert all(is_ignored(b, "ahead (from beta)/" + name) for name in [*local, "later.key"])
    assert not is_ignored(b, "ahead (from beta)/public.key")
    assert not {"ignore_mismatches", "ignore_error"} & set(b.status())


def an_interrupted_repository_is_continued(make):
    a, b = make("alpha"), make("beta")
    for device in a, b:
        commit(device.path("p"), device.name)
    command = Stepped(b, "join", share(a), b.dir, "--adopt", "--move")
    command.until(lambda: b"your files are in" in os.pread(command.output.fileno(), 4096, 0))
    command.until(lambda: os.path.exists(b.path("p (from beta)/.git/HEAD")))
    command.kill()
    b.run("mount", "docs", "--adopt")
    assert {name: commits(b.path(name)) for name in os.listdir(b.dir)} == {
        "p": {"alpha"}, "p (from beta)": {"beta"}}


def another_repository_at_the_root_is_refused(make):
    a, b = make("alpha"), make("beta")
    for device in a, b:
        commit(device.dir, device.name)
    before = describe(b.dir)
    b.run("join", share(a), b.dir, "--adopt", "--move", code=8)
    assert "peerfs mount docs DIR" in b.error
    b.stop()
    b.run("daemon", "start")
    assert not mounted(b.dir) and not os.path.exists(aside(b))
    assert_tree(b.dir, before)
    b.dir += "-elsewhere"
    b.run("mount", "docs", b.dir)
    assert commits(b.dir) == {"alpha"}


def insert(path, row, leaves_journal=False):
    def run():
        database = sqlite3.connect(path)
        database.executescript("pragma journal_mode=wal; create table if not exists t(x);"
                               f"insert into t values('{row}')")
        if leaves_journal:
            os._exit(0)
        database.close()

    os.makedirs(os.path.dirname(path), exist_ok=True)
    in_child(run)


def rows(path):
    with contextlib.closing(sqlite3.connect(path)) as database:
        return [row for row, in database.execute("select x from t")]


@pytest.mark.parametrize("options", [[], ["--move"]], ids=["copy", "move"])
def databases_keep_their_journals(make, options):
    a, b = make("alpha"), make("beta")
    names = "both.db", "History", "orphan.db"
    for name in *names, "same.db":
        insert(a.path(name), "old")
    shutil.copytree(a.dir, b.dir)
    insert(a.path("both.db"), "alpha")
    for name in names:
        insert(b.path(name), "beta", leaves_journal=True)
    os.unlink(b.path("orphan.db"))
    b.run("join", share(a), b.dir, "--adopt", *options)
    assert {name: rows(b.path(name)) for name in os.listdir(b.dir) if "-" not in name} == {
        "both.db": ["old", "alpha"], "both (from beta).db": ["old", "beta"], "History": ["old"],
        "History (from beta)": ["old", "beta"], "orphan.db": ["old"], "same.db": ["old"]}


def later_work_among_the_originals(make):
    a = make("alpha")
    commit(a.path("p"), "first")
    insert(a.path("n.db"), "old")
    put(a.dir, {".peerfsignore": b".env\n", ".env": b"old"})
    share(a)
    insert(a.path("n.db"), "folder")
    insert(aside(a) + "/n.db", "original", leaves_journal=True)
    commit(aside(a) + "/p", "second")
    write(aside(a) + "/.env", b"secret")
    for _ in range(2):
        a.run("mount", "docs", "--adopt")
        assert sorted(map(rows, glob.glob(a.path("*.db")))) == [["old", "folder"],
                                                                ["old", "original"]]
    assert commits(a.path("p")) == {"first", "second"}
    assert is_ignored(a, ".env (from alpha)")


@pytest.mark.parametrize("encoding, line_end", [("utf-8", "\n"), ("utf-16", "\r\n")])
def the_rules_of_syncthing_are_offered(make, encoding, line_end):
    a = make("alpha")
    rules = "// comment", "!keep.log", " *.log ", "", "x/y", "/top", "#recycle", "(?d)(?i)thumbs.db"
    local = {"a.log", "deep/x/y", "top", "#recycle/f", "Thumbs.db", ".stversions/f"}
    names = {*local, "keep.log", "deep/top"}
    put(a.dir, dict.fromkeys(names, b"text") | {".stignore": line_end.join(rules).encode(encoding)})
    terminal = Terminal(a, "create", "docs", a.dir, "--adopt", "--keep")
    terminal.expect("has .stignore from Syncthing").expect("the files that .stignore lists")
    assert not os.path.exists(aside(a))
    terminal.accept_defaults().finish()
    assert {name for name in names if is_ignored(a, name)} == local


@pytest.mark.parametrize("line, cause", [
    (b"#include more", "#include"), (b"{secret,key}", "{a,b}"),
    ("(?i)\xfcbung*".encode(), "only for ASCII"), (b"a**b", "** inside a name")])
def rules_that_cannot_be_translated_change_nothing(make, line, cause):
    a = make("alpha")
    put(a.dir, {".stignore": b"// first\n\n!a\n" + line, "more": b"secret\n", "secret": b"text"})
    creating = Terminal(a, "create", "docs", a.dir, "--adopt", "--keep")
    said = " ".join(creating.expect("[Y/n]").type("\n").finish(1).split())
    assert cause in said.split("because line 4 of")[1]
    assert sorted(os.listdir(a.dir)) == [".stignore", "more", "secret"]
    assert not os.path.ismount(a.dir) and not os.path.exists(aside(a))
    write(a.path(".stignore"), b"secret\n")
    Terminal(a, "create", "docs", a.dir, "--adopt", "--keep").accept_defaults().finish()
    assert is_ignored(a, "secret")


def a_marker_is_named_without_a_terminal(make):
    a = make("alpha")
    put(a.dir, {".sync_0123.db": b"state", ".stignore": b"file", "file": b"text"})
    a.run("create", "docs", a.dir, "--adopt")
    assert ".sync_0123.db from Nextcloud" in a.error and ".stignore" in a.error
    assert "Dropbox" not in a.error
    assert read(a.path("file")) == b"text" and not is_ignored(a, "file")


@pytest.mark.parametrize("rules, shared, local", [
    ("*.tmp !/keep (?i)!/a/B/ !top *", "keep/f keep/d/f a/b/f top/f", "keep/x.tmp a/f other/f"),
    ("!/a/b/c /a", "a/b/c/f f", "a/f a/b/f a/d/f"),
    ("/p/**.raw /q**/key", "f.raw p/f key", "p/f.raw p/d/f.raw q/key qq/d/key"),
    ("[^a].x t?st [!a]z \xe9t *.sw? !last", "b.x toast az et \xe8t f.swift",
     "a.x ^.x test t\xe9st te\u0301st t\u4e2dst \xe9z \xe9t/f e\u0301t/f f.swp"),
    ("!/d/**/x /d", "d/e/x d/e/f/x", "d/x d/y d/e/y"),
    ("!/p/**.jpg *", "p/top.jpg", "p/top.raw p/d/deep.jpg"),
    ("!/p/** *", "p/top.jpg p/d/deep.jpg", "other"),
], ids=["only", "inside", "stars", "characters", "depth", "suffix", "below"])
def the_rules_of_syncthing_keep_their_meaning(make, rules, shared, local):
    a = make("alpha")
    names = shared.split() + local.split()
    put(a.dir, dict.fromkeys(names, b"text") | {".stignore": rules.replace(" ", "\n").encode()})
    text = Terminal(a, "create", "docs", a.dir, "--adopt", "--keep").accept_defaults().finish()
    assert [name for name in names if is_ignored(a, name)] == local.split()
    inexact = [str(number) for number, rule in enumerate(rules.split(), 1)
               if rule in ("!top", "!last", "!/d/**/x", "!/p/**.jpg")]
    assert re.findall(r"unlike in Syncthing, .*? line\s+(\d+)", text) == inexact


def a_journal_does_not_follow_a_database_that_has_changed(make):
    a = make("alpha")
    insert(a.path("n.db"), "old")
    insert(a.path("n.db"), "journal", leaves_journal=True)
    journal = read(a.path("n.db-wal"))
    command = Stepped(a, "create", "docs", a.dir, "--adopt", "--move")
    command.until(lambda: os.path.exists(aside(a)) and not any(
        "n.db" in names for _, _, names in os.walk(aside(a))))
    command.kill()
    insert(a.path("n.db"), "later")
    a.run("mount", "docs", "--adopt")
    assert rows(a.path("n.db")) == ["old", "later"]
    assert read(a.path("n (from alpha).db-wal")) == journal
