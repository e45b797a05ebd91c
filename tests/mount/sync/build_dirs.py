# SPDX-License-Identifier: MIT
"""Build output in a git work tree stays on its device, and everything else is shared."""

import os
import shutil

import pytest

from adopting import put
from devices import eventually, helper, pair, read, write
from git_workload import git
from reports import is_ignored

TAG = b"Signature: 8a477f597d28d172789f06886806bc55\n"
PROJECT = {".gitignore": b"dist/\n/target\nbuild\n.gradle\ndata/\nout/\n", "package.json": b"{}"}


def start_project(top, files=PROJECT):
    put(top, files)
    git(top, "init", "-qb", "main")
    git(top, "add", "-f", ".")
    git(top, "commit", "-qm", "Start")


@helper
def alone(make):
    one = make("one")
    one.create()
    start_project(one.path("app"))
    return one


def stays_here(device, name):
    put(device.dir, {name: b"text"})
    return is_ignored(device, name)


def mismatches(device):
    return [p for p in device.status()["problems"] if p["id"].startswith("ignore")]


def shows(device, name, text):
    eventually(lambda: os.path.isfile(device.path(name)) and read(device.path(name)) == text,
               what=f"{name} on {device.name}")


def only_build_output_is_local(make):
    one = alone(make)
    put(one.dir, {"app/sub/.gitignore": b"!dist/\n", "app/sub/package.json": b"",
                  "app/.git/info/exclude": b"builddir\n"})
    expected = {
        "app/node_modules/m/f": True, "app/a/b/__pycache__/f": True, "app/dist/f": True,
        "app/.gradle/f": True, "app/builddir/f": True, "app/sub/build/f": True,
        "app/data/f": False, "app/out/f": False, "app/venv/f": False, "app/sub/target/f": False,
        "app/sub/dist/f": False, "app/docs/build/f": False, "app/build": False,
        "app/.git/refs/heads/node_modules/f": False, "plain/node_modules/f": False,
    }
    assert {name: stays_here(one, name) for name in expected} == expected
    assert "built-in rule for build directories" in one.run("why", one.path("app/dist/f"))
    assert "app/dist" in one.run("ls", "--ignored", one.dir)
    assert not mismatches(one)


def a_project_can_be_renamed_or_lose_its_repository(make):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/f": b"built"})
    shows(b, "app/package.json", b"{}")
    os.rename(b.path("app"), b.path("shop"))
    shows(a, "shop/dist/f", b"built")
    assert not mismatches(a)
    shutil.rmtree(a.path("shop/.git"))
    a.run("daemon", "restart")
    assert stays_here(a, "shop/dist/g") and not mismatches(a)


def a_shared_directory_stays_shared_until_it_is_made_anew(make):
    one = alone(make)
    put(one.dir, {"app/results/f": b"work", ".peerfsignore": b"*.o\n"})
    os.rename(one.path("app/results"), one.path("app/build"))
    assert stays_here(one, "app/build/a.o") and not stays_here(one, "app/build/g")
    assert not is_ignored(one, "app/build/f") and not mismatches(one)
    shutil.rmtree(one.path("app/build"))
    assert stays_here(one, "app/build/g")


def a_tool_can_rename_its_directory_into_place(make):
    one = alone(make)
    put(one.dir, {"app/targetAb12Cd/CACHEDIR.TAG": TAG})
    os.rename(one.path("app/targetAb12Cd"), one.path("app/target"))
    assert is_ignored(one, "app/target/CACHEDIR.TAG") and stays_here(one, "app/target/f")


def an_exception_shares_the_directory(make):
    one = alone(make)
    put(one.dir, {"app/dist/old": b"", ".peerfsignore": b"!dist/\n!build/\n"})
    assert not stays_here(one, "app/build/f") and stays_here(one, "app/build/node_modules/f")
    one.run("ignore", "apply", "--yes")
    assert not is_ignored(one, "app/dist/old") and not stays_here(one, "app/dist/new")
    assert not mismatches(one)


@pytest.mark.parametrize("how", ["clone", "worktree", "outer worktree", "submodule", "switch"])
def what_git_checks_out_is_shared(make, how, tmp_path):
    one = alone(make)
    tracked = {"dist/lib/f": b"", "test/node_modules/f": b""}
    app, copy, upstream = one.path("app"), one.path("app/copy"), str(tmp_path)
    start_project(upstream, PROJECT | tracked)
    git(app, "fetch", "-q", upstream, "main:other")
    if how == "clone":
        git(app, "clone", "-q", upstream, copy)
    elif how == "submodule":
        git(app, "-c", "protocol.file.allow=always", "submodule", "-q", "add", upstream, "copy")
    elif how == "switch":
        put(app, {"dist/lib/built": b""})
        git(app, "switch", "-q", "other")
        copy = app
    else:
        git(app if how == "worktree" else upstream, "worktree", "add", "-q", "--detach", copy,
            "other" if how == "worktree" else "main")
    assert not [name for name in tracked if is_ignored(one, f"{copy}/{name}")]
    assert stays_here(one, f"{copy}/build/f") == (how != "outer worktree")
    assert stays_here(one, f"{copy}/dist/lib/new") == (how == "switch")
    assert not mismatches(one)


def a_clone_in_a_build_directory_is_local(make):
    one = alone(make)
    git(one.dir, "clone", "-q", "app", "app/build/deps/app")
    assert is_ignored(one, "app/build/deps/app/package.json") and not mismatches(one)


@pytest.mark.parametrize("version", ["2", "4"])
def status_names_a_file_that_git_has_begun_to_track(make, version):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/lib/a.js": b"a", "app/dist/lib/a.js.map": b"", "app/dist/lib/a": b""})
    git(a.path("app"), "add", "-f", ".gitignore", "dist/lib/a.js")
    git(a.path("app"), "update-index", "--index-version", version)
    eventually(lambda: mismatches(a))
    (problem,) = mismatches(a)
    assert problem["text"].endswith("although git tracks it: app/dist/lib/a.js")
    assert f"peerfs ignore apply {a.dir}" in a.run("status", code=None)
    a.run("ignore", "apply", a.dir, "--yes")
    shows(b, "app/dist/lib/a.js", b"a")
    assert os.listdir(b.path("app/dist/lib")) == ["a.js"] and not mismatches(a)
    assert stays_here(a, "app/dist/lib/b.js")

    shutil.rmtree(a.path("app/dist"))
    assert not stays_here(a, "app/dist/lib/a.js")


def a_shared_build_behind_a_local_one_is_a_note(make):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/f": b"alpha"})
    shows(b, "app/package.json", b"{}")
    write(b.path(".peerfsignore.local"), b"!dist/\n")
    put(b.dir, {"app/dist/f": b"beta", "app/dist/g": b"beta"})
    shows(a, "app/dist/g", b"beta")
    assert read(a.path("app/dist/f")) == b"alpha" and stays_here(a, "app/dist/h")
    (note,) = mismatches(a)
    assert note["severity"] == "note" and note["text"].endswith(": app/dist")
    a.run("ignore", "apply", a.dir, "--yes")
    eventually(lambda: not os.path.exists(b.path("app/dist")))
    assert read(a.path("app/dist/f")) == b"alpha" and not mismatches(a)


def status_names_a_leftover_that_hides_a_shared_file(make):
    a, b = pair(make)
    start_project(a.path("app"), {"tool/main.py": b"package"})
    shows(b, "app/tool/main.py", b"package")
    assert stays_here(b, "app/tool/__pycache__/main.pyc")
    shutil.rmtree(a.path("app/tool"))
    write(a.path("app/tool"), b"script")
    eventually(lambda: mismatches(b))
    (problem,) = mismatches(b)
    assert problem["text"] == "1 ignored entry hides a shared one: app/tool"
    assert problem["severity"] == "warning"
    shutil.rmtree(b.path("app/tool"))
    shows(b, "app/tool", b"script")
    assert not mismatches(b)
