# SPDX-License-Identifier: MIT
"""Adoption ignores the directories that tools have made, and shares those that may be work."""

import os
import subprocess

import pytest

from adopting import put
from devices import eventually, read
from reports import is_ignored
from terminal import Terminal

TAG = b"Signature: 8a477f597d28d172789f06886806bc55\n"
GITIGNORE = b"node_modules/\r\ntarget\nout/\nraw*\nbuild\n.gradle\n*.egg-info\nvenv\n*.log\n"
TRACKED = ["p/vendored/node_modules/f", "p/build/tracked"]
IGNORED = {
    "p/node_modules/m/f": b"",
    "p/#1.egg-info/f": b"",
    "p/.gradle/f": b"",
    "p/.venv/.gitignore": b"# Written by the tool\n*\n",
    "p/.mypy_cache/.gitignore": b"*",
    "p/env [1]/.gitignore": b"*\r\n", "p/env [1]/pyvenv.cfg": b"", "p/env [1]/lib/f": b"",
    "p/conda/.gitignore": b"*\n", "p/conda/conda-meta/history": b"", "p/conda/ssl/f": b"",
    "p/target/CACHEDIR.TAG": TAG,
    "no git/node_modules/f": b"",
    "no git/.tox/.gitignore": b"*\n",
}
LISTED = {
    "p/out/results": b"",
    "p/b/.gitignore": b"*\n", "p/b/meson-private/f": b"",
    "p/raw [1]/CACHEDIR.TAG": b"another text",
    "p/src/target/f": b"",
    "p/venv/notes": b"",
    "p/runs/.gitignore": b"*\n",
    "study/.gitignore": b"*\n", "study/conda-meta/history": b"", "study/main.py": b"",
    "thesis/.gitignore": b"*\n", "thesis/pyvenv.cfg": b"", "thesis/main.py": b"",
}
SHARED = {
    **dict.fromkeys(TRACKED, b""),
    "p/.gitignore": GITIGNORE,
    "p/logs/a.log": b"",
    "p/kept/.gitignore": b"*\n!.gitignore\n", "p/kept/CACHEDIR.TAG": TAG,
    "no git/target/f": b"",
    "no git/.gradle/gradle.properties": b"",
    "clones/node_modules/.git/HEAD": b"",
}


def fill(device):
    put(device.dir, IGNORED | LISTED | SHARED)
    os.mkfifo(device.path("no git/.gitignore"))
    for words in ["init", "-qb", "main"], ["add", "-f", *(name[2:] for name in TRACKED)]:
        subprocess.run(["git", "-C", device.path("p"), *words], check=True)


def ignored(device):
    return {name for name in IGNORED | LISTED | SHARED if is_ignored(device, name)}


def only_what_a_tool_made_is_ignored(make):
    a = make("alpha")
    fill(a)
    text = Terminal(a, "create", "docs", a.dir, "--adopt", "--keep").accept_defaults().finish()
    assert ignored(a) == set(IGNORED)
    assert "/p/out" in text and "/p/logs" not in text

    os.rename(a.path("no git/node_modules"), a.path("p/src/node_modules"))
    put(a.dir, {"second/node_modules/f": b"", "second/target/f": b""})
    assert is_ignored(a, "second/node_modules/f") and not is_ignored(a, "second/target/f")
    assert not a.json("ignore", "apply", "--dry-run")["entries"]


def a_project_needs_no_rules_and_keeps_its_results(make):
    a = make("alpha")
    local = {"p/node_modules/f": b"", "p/.gradle/f": b"", "p/target/CACHEDIR.TAG": TAG}
    shared = {"p/.gitignore": GITIGNORE, "p/Cargo.toml": b"", "p/build.gradle": b"",
              "p/c/CMakeLists.txt": b"", "p/c/build/CMakeCache.txt": b"",
              "p/build/results": b"", "p/venv/notes": b"", "p/.a/__pycache__/tracked": b""}
    put(a.dir, local | shared)
    for words in ["init", "-qb", "main"], ["add", "-f", ".a"]:
        subprocess.run(["git", "-C", a.path("p"), *words], check=True)
    Terminal(a, "create", "docs", a.dir, "--adopt", "--keep").accept_defaults().finish()
    assert {name for name in local | shared if is_ignored(a, name)} == set(local)
    assert os.listdir(a.dir) == ["p"] and read(a.path("p/build/results")) == b""
    assert not a.json("ignore", "apply", "--dry-run")["entries"]


def an_adopted_build_directory_has_no_earlier_name(make):
    a = make("alpha")
    put(a.dir, {"p/.gitignore": b"build/\n", "p/build/results": b"1"})
    subprocess.run(["git", "-C", a.path("p"), "init", "-qb", "main"], check=True)
    Terminal(a, "create", "docs", a.dir, "--adopt").accept_defaults().finish()
    changes = a.run("changes")
    assert "peerfs-adopt" not in changes
    assert [line.split()[3] for line in changes.splitlines() if line.endswith("/build/")] == [
        "created"]
    a.run("invite", "docs", "--print", "--for", "bob", code=None)
    assert "p/build/results" in a.error and "earlier name" not in a.error


@pytest.mark.parametrize("how", ["create", "create with an exception", "join"])
def only_a_new_folder_gets_shared_rules(make, how):
    a, b = make("alpha"), make("beta")
    put(a.dir, {"p/node_modules/f": b"text"})
    if "exception" in how:
        put(a.dir, {".peerfsignore.local": b"!/p/**\n"})
    if how == "join":
        b.create()
    start = ("join", b.invite()) if how == "join" else ("create", "docs")
    Terminal(a, *start, a.dir, "--adopt", "--keep").accept_defaults().finish()
    assert is_ignored(a, "p/node_modules/f")
    if how != "join":
        b.join(a.invite())
    a.run("wait", "--pushed")
    b.run("wait", "--pulled")
    put(b.dir, {"q/node_modules/built": b"text"})
    assert is_ignored(b, "q/node_modules/built") == (how != "join")


@pytest.mark.parametrize("answers, expected", [("yy", IGNORED | LISTED), ("n", {})],
                         ids=["all", "none"])
def the_user_can_choose_otherwise(make, answers, expected):
    a = make("alpha")
    a.create()
    a.run("umount", "docs")
    a.dir += "2"
    fill(a)
    Terminal(a, "mount", "docs", a.dir, "--adopt").answer(*answers).accept_defaults().finish()
    assert ignored(a) == set(expected)


def the_build_output_of_an_old_copy_follows_its_project(make):
    a, b = make("alpha"), make("beta")
    put(b.dir, {"p/main.js": b"code"})
    subprocess.run(["git", "init", "-q", "--template=", b.path("p")], check=True)
    a.create()
    subprocess.run(["cp", "-a", b.path("p"), a.dir], check=True)
    eventually(lambda: not a.status()["files_unsealed"])
    put(b.dir, {"p/node_modules/f": b"package"})
    os.rename(a.path("p"), a.path("q"))
    Terminal(b, "join", a.invite(), b.dir, "--adopt", "--keep").accept_defaults().finish()
    assert is_ignored(b, "q/node_modules/f") and not os.path.exists(b.path("p"))
