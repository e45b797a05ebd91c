# SPDX-License-Identifier: MIT
"""A purge names the other paths of a renamed file, where an editor's versions stay."""

import json
import os
import shlex

import pytest

from devices import eventually, helper, pair, same, write

pytestmark = pytest.mark.devices


@helper
def save(device, name, contents):
    write(device.path(name), contents)
    eventually(lambda: not device.status()["files_unsealed"], what="a version")


@helper
def save_by_rename(device, name, contents):
    save(device, ".new", contents)
    os.rename(device.path(".new"), device.path(name))


def plan_of(device, name):
    return json.loads(device.run("purge", device.path(name), "--json", "--dry-run"))


def other_paths(device, name):
    return [entry["path"] for entry in plan_of(device, name)["other_paths"]]


def names_the_old_path_and_its_command_erases_the_rest(make):
    a, b = pair(make)
    save(a, "my keys", b"first secret")
    save_by_rename(a, "my keys", b"second")
    os.rename(a.path("my keys"), a.path("old"))
    os.unlink(a.path("old"))
    same(a, b)
    assert other_paths(a, "old") == ["my keys"]
    text = a.run("purge", a.path("old"), "--yes")
    commands = [shlex.split(line) for line in text.splitlines() if line.startswith("  peerfs ")]
    assert commands == [["peerfs", "purge", a.path("my keys")]], text
    assert [v["size"] for v in b.json("versions", b.path("my keys"))["versions"]] == [12]
    assert "other paths" not in a.run(*commands[0][1:], "--yes")
    b.run("restore", b.path("my keys"), code=10)


def names_other_paths_in_both_directions(make):
    """The file exists, its old directory is deleted, and it had a path before that."""
    a = make("alpha")
    a.create()
    os.mkdir(a.path("dir"))
    save(a, "dir/first", b"1")
    os.rename(a.path("dir/first"), a.path("dir/second"))
    save_by_rename(a, "dir/second", b"22")
    save_by_rename(a, "dir/second", b"333")
    os.rename(a.path("dir/second"), a.path("third"))
    os.rmdir(a.path("dir"))
    assert "dir/second" in other_paths(a, "third")
    assert other_paths(a, "dir/first") == ["dir/second"]
    assert other_paths(a, "dir") == []


def names_no_path_without_other_history(make):
    a = make("alpha")
    a.create()
    save_by_rename(a, "bystander", b"stays")
    save_by_rename(a, "keys", b"first")
    save(a, "keys", b"second")
    os.rename(a.path("keys"), a.path("old"))
    os.unlink(a.path("old"))
    save(a, "keys", b"a new file")
    plan = plan_of(a, "old")
    assert (plan["versions"], plan["other_paths"], plan["other_paths_more"]) == (2, [], False)


def limits_the_list(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("dir"))
    for name in map(str, range(31)):
        write(a.path(name), b"first")
        os.unlink(a.path(name))
        write(a.path(name), b"second")
        os.rename(a.path(name), a.path("dir", name))
    plan = plan_of(a, "dir")
    assert len(plan["other_paths"]) == 30 and plan["other_paths_more"], plan
