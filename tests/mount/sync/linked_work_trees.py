# SPDX-License-Identifier: MIT
"""git on one computer leaves the linked work trees of another alone."""

import os
import shutil

import pytest

from devices import eventually, helper, pair, read, write
from git_workload import git

ENTRY = "app/.git/worktrees/fix"


@helper
def repository(make):
    a, b = pair(make)
    write(a.path(".peerfsignore"), b"scratch/\n")
    os.mkdir(a.path("app"))
    write(a.path("app/file"), b"one")
    for command in ["init", "-q"], ["add", "."], ["commit", "-qm", "first"]:
        git(a.path("app"), *command)
    return a, b


def await_entry(writer, reader):
    writer.run("wait", "--pushed")
    eventually(lambda: os.path.exists(reader.path(ENTRY, "index")), what="the entry")


@pytest.mark.slow(2)
@pytest.mark.parametrize("place", ["outside", "relative", "ignored"])
def pruning_spares_a_work_tree_that_is_not_shared(make, place):
    a, b = repository(make)
    tree = a.path("scratch/fix") if place == "ignored" else os.path.join(a.home, "fix")
    git(a.path("app"), "worktree", "add", "-q", tree)
    write(os.path.join(tree, "file"), b"two")
    git(tree, "add", ".")
    if place != "outside":  # as git 2.48 writes it with worktree.useRelativePaths
        write(a.path(ENTRY, "gitdir"), os.path.relpath(tree + "/.git", a.path(ENTRY)).encode())
    await_entry(a, b)
    path = read(b.path(ENTRY, "gitdir"))
    if place != "ignored":
        os.rename(tree, tree + ".hidden")  # the other computer has no such directory
    git(b.path("app"), "worktree", "prune")
    git(b.path("app"), "-c", "gc.worktreePruneExpire=now", "gc", "-q")
    assert "locked" in git(b.path("app"), "worktree", "list")
    with pytest.raises(OSError):
        write(b.path(ENTRY, "locked"), b"a reason")
    assert read(b.path(ENTRY, "gitdir")) == path and "locked" not in os.listdir(b.path(ENTRY))
    if place != "ignored":
        os.rename(tree + ".hidden", tree)
    b.run("wait", "--pushed")
    assert git(tree, "status", "-s").strip() == "M  file"

    shutil.rmtree(tree)
    git(a.path("app"), "worktree", "prune")
    eventually(lambda: not os.path.exists(b.path(ENTRY)), what="the removal of the entry")


def the_other_computer_can_remove_it_by_force(make):
    a, b = repository(make)
    tree = os.path.join(a.home, "fix")
    git(a.path("app"), "worktree", "add", "-q", tree)
    await_entry(a, b)
    shutil.rmtree(tree)
    git(b.path("app"), "worktree", "remove", "-f", "-f", tree)
    assert not os.path.exists(b.path(ENTRY))


def the_lock_follows_the_path(make):
    a, b = repository(make)
    git(a.path("app"), "worktree", "add", "-q", a.path("fix"))
    for path, is_locked in (b"../../../../fix/.git", False), (b"/elsewhere/.git", True):
        write(a.path(ENTRY, "gitdir"), path)
        await_entry(a, b)
        eventually(lambda path=path: read(b.path(ENTRY, "gitdir")) == path, what="the path")
        assert os.path.exists(b.path(ENTRY, "locked")) == is_locked
        assert not os.path.exists(a.path(ENTRY, "locked"))
    write(b.path(ENTRY, "gitdir"), b"/moved/.git")  # as "git worktree repair" does
    eventually(lambda: os.path.exists(a.path(ENTRY, "locked")), what="the lock")
    assert not os.path.exists(b.path(ENTRY, "locked"))
