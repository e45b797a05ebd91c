# SPDX-License-Identifier: MIT
"""Refreshed indexes, reftables and stores of large files, with a current git."""

import glob
import os
import re
import subprocess
import time

import pytest

from devices import eventually, pair, read, same, skip, write
from git_workload import ENVIRONMENT, apart, git, tips, use_current_git
from reports import conflict_paths


def init(device, name, *options):
    git(device.dir, "init", "-q", "--template=", "-b", "main", *options, name)
    return commit(device.path(name), "base")


def commit(repo, name):
    write(os.path.join(repo, name), name.encode())
    git(repo, "add", ".")
    git(repo, "commit", "-qm", name)
    return git(repo, "rev-parse", "HEAD").strip()


def fsck(repo):
    return subprocess.run(["git", "-C", repo, "fsck"], env=ENVIRONMENT, text=True, check=False,
                          stdout=subprocess.PIPE, stderr=subprocess.STDOUT).stdout


def need_reftables():
    if not use_current_git():
        skip("needs git 2.45 or later; run scripts/fetch-garage in the build directory")


@pytest.mark.slow(3)
def refreshed_index_loses(make):
    """Other stat fields are no change, but staging before the refresh is one."""
    use_current_git()
    a, b = pair(make)
    names = {"small": "sha1", "large": "sha256", "staged": "sha1"}
    for name, algorithm in names.items():
        init(a, name, "--object-format=" + algorithm)
    for k in range(15):
        write(a.path("large", f"file{k}"), b"")
    git(a.path("large"), "update-index", "--index-version=4")
    commit(a.path("large"), "more")
    with apart(a, b):
        git(b.path("staged"), "update-index", "--chmod=+x", "base")
        for name in names:
            commit(a.path(name), "work")
            before = read(b.path(name, ".git/index"))
            for seconds in 1, 2:
                os.utime(b.path(name, "base"), (seconds, seconds))
                git(b.path(name), "-c", "core.untrackedCache=true", "status")
            assert read(b.path(name, ".git/index")) != before
    eventually(lambda: conflict_paths(a) == conflict_paths(b) == ["/staged/.git"])
    for name in "small", "large":
        assert git(a.path(name), "status", "--short") == ""


@pytest.mark.slow(2)
def the_untracked_cache_notices_remote_changes(make):
    """With core.untrackedCache, git reads a directory only if its times have changed.

    It compares whole seconds, and a work tree shows the authors' times.  So it misses a change that
    was made later in the second of the previous one, and arrives after the directory was read.
    The manual therefore advises against the setting.
    """
    a, b = pair(make)
    init(a, "r")
    os.makedirs(a.path("r/d/e"))
    commit(a.path("r"), "d/e/tracked")
    git(a.path("r"), "config", "core.untrackedCache", "true")
    same(a, b)

    def untracked():
        return git(b.path("r"), "status", "--short").replace("?? ", "").split()

    def directories_read():
        trace = os.path.join(b.home, "trace")
        write(trace, b"")
        subprocess.run(["git", "-C", b.path("r"), "status"], check=True, capture_output=True,
                       env=ENVIRONMENT | {"GIT_TRACE2_PERF": trace})
        return int(re.search(rb"opendir: ?(\d+)", read(trace))[1])

    def change(expected, act, *paths):
        eventually(lambda: directories_read() == 0, what="a cache that git trusts")
        act(*(a.path("r", path) for path in paths))
        same(a, b)
        eventually(lambda: untracked() == expected, what=f"the untracked files {expected}")

    change(["d/e/new"], os.mknod, "d/e/new")
    change(["d/e/renamed"], os.rename, "d/e/new", "d/e/renamed")
    change(["d/moved"], os.rename, "d/e/renamed", "d/moved")
    change([], os.unlink, "d/moved")

    # This file arrives late, with a time before the directory's last change.
    with apart(a, b):
        write(a.path("r/d/early"), b"")
        eventually(lambda: not a.status()["files_unsealed"])
        second = int(time.time())
        eventually(lambda: int(time.time()) > second)
        write(b.path("r/d/late"), b"")
        eventually(lambda: directories_read() == 0, what="a cache that git trusts")
        assert untracked() == ["d/late"]
    eventually(lambda: untracked() == ["d/early", "d/late"], what="the late arrival")


@pytest.mark.slow(4)
def reftables_keep_every_tip(make):
    """The repository works at once, and gc before resolve loses nothing."""
    need_reftables()
    a, b = pair(make)
    ra, rb = a.path("r"), b.path("r")
    init(a, "r", "--ref-format=reftable")
    for name in ["only-a"] + [f"b{k}" for k in range(12)]:
        git(ra, "branch", name)
    git(ra, "gc", "-q")
    with apart(a, b):
        of_a = commit(ra, "from-a")
        for name in "only-a", "new", "x/y":
            git(ra, "branch", "-f", name)
        for text in b"older", b"newer":
            write(a.path("r", "base"), text)
            git(ra, "stash", "-q")
        stashes = git(ra, "rev-list", "-g", "stash").split()
        git(ra, "pack-refs", "--all")
        of_b = commit(rb, "from-b")
        git(rb, "branch", "x")
        want = tips(rb)
    eventually(lambda: git(ra, "rev-parse", "b0", may_fail=True))
    assert tips(ra) == want
    git(ra, "gc", "-q", "--prune=now")
    eventually(lambda: git(ra, "rev-list", "--objects", of_a, may_fail=True))
    a.run("resolve", a.path("r/.git/reftable/tables.list"), "--keep", "both", code=8)
    write(a.path("hook"), b"#!/bin/sh\nexit 1\n")
    os.chmod(a.path("hook"), 0o755)
    os.renames(a.path("hook"), a.path("r/.git/hooks/reference-transaction"))
    git(ra, "config", "hook.a=b.event", "reference-transaction")
    git(ra, "config", "hook.a=b.command", "false")
    assert a.run("resolve", ra, "--keep", "both").startswith("resolved the git repository")
    same(a, b)
    aside = ".conflict-alpha-" + of_a[:8]
    assert tips(rb) == want | {"refs/heads/" + name: of_a
                               for name in ("only-a", "new", "main" + aside, "x" + aside)}
    assert want["refs/heads/main"] == of_b
    assert set(stashes) <= set(git(rb, "rev-list", "--all").split())
    assert fsck(rb) == "" and not conflict_paths(b)


def reftables_keep_one_side(make):
    need_reftables()
    a, b = pair(make)
    init(a, "r", "--ref-format=reftable", "--object-format=sha256")
    with apart(a, b):
        of_a, of_b = commit(a.path("r"), "from-a"), commit(b.path("r"), "from-b")
        git(b.path("r"), "checkout", "-qb", "topic")
    a.run("resolve", a.path("r"), "--keep", "mine")
    assert tips(a.path("r")) == {"refs/heads/main": of_a, "refs/heads/topic": of_b,
                                 "refs/heads/main.conflict-beta-" + of_b[:8]: of_b}
    assert git(a.path("r"), "status", "-sb") == "## main\n?? from-b\n"
    assert not conflict_paths(a)


def fsck_is_silent_and_resolve_truthful(make):
    """Split commit graphs merge, and a conflict copy of an object goes even if it was resolved."""
    use_current_git()
    a, b = pair(make)
    ra, rb = a.path("r"), b.path("r")
    base = init(a, "r")
    loose = a.path("r/.git/objects", base[:2], base[2:])
    write(loose + " (conflict beta 2026-01-01 120000)", read(loose))
    git(ra, "commit-graph", "write", "--reachable", "--split")
    with apart(a, b):
        for repo, split in (ra, "replace"), (rb, "no-merge"):
            commit(repo, split)
            git(repo, "commit-graph", "write", "--reachable", "--split=" + split)
    eventually(lambda: not glob.glob(loose + " *"))
    assert fsck(ra) == ""
    blob = git(ra, "rev-parse", "HEAD:base").strip()
    os.unlink(a.path("r/.git/objects", blob[:2], blob[2:]))
    assert "resolved" not in a.run("resolve", ra, "--keep", "both", code=8)
    assert "git cannot read" in a.error and blob in a.error


def large_files_are_fetched_one_by_one(make):
    a, b = pair(make)
    init(a, "r")
    paths = ["lfs/objects/11/read", "lfs/objects/11/other", "annex/objects/x/other", "objects/z/z"]
    for path in paths:
        os.makedirs(os.path.dirname(a.path("r/.git", path)), exist_ok=True)
        write(a.path("r/.git", path), os.urandom(200000))
    eventually(lambda: all(os.path.getsize(b.path("r/.git", path)) == 200000 for path in paths))

    def local():
        return [os.getxattr(b.path("r/.git", path), "user.peerfs.state") == b"local"
                for path in paths]

    git(b.path("r"), "rev-parse", "HEAD")
    read(b.path("r/.git", paths[0]))
    eventually(lambda: local()[-1])
    b.run("wait", "--pulled")
    assert local() == [True, False, False, True]
