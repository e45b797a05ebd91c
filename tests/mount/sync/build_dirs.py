# SPDX-License-Identifier: MIT
"""Build output in a git work tree stays on its device, and everything else is shared."""

import os
import shutil
import subprocess

import pytest

from adopting import put
from daemons import sync
from devices import eventually, helper, pair, read, write
from findings import apply_fix
from git_workload import git
from reports import is_ignored

TAG = b"Signature: 8a477f597d28d172789f06886806bc55\n"
PROJECT = {".gitignore": b"dist/\n/target\nbuild\n.gradle\ndata/\nout/\n", "package.json": b"{}",
           "build.gradle": b"", "Cargo.toml": b""}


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
                  "app/java/build.gradle": b"", "app/.git/info/exclude": b"builddir\n.next\n"})
    expected = {
        "app/node_modules/m/f": True, "app/a/b/__pycache__/f": True, "app/dist/f": True,
        "app/.gradle/f": True, "app/.next/f": True, "app/java/build/f": True, "app/target/f": True,
        "app/builddir/f": False, "app/sub/build/f": False, "app/java/dist/f": False,
        "app/data/f": False, "app/out/f": False, "app/venv/f": False, "app/sub/target/f": False,
        "app/sub/dist/f": False, "app/docs/build/f": False, "app/build": False,
        "app/.git/refs/heads/node_modules/f": False, "plain/node_modules/f": False,
    }
    assert {name: stays_here(one, name) for name in expected} == expected
    assert "built-in rule for build directories" in one.run("why", one.path("app/dist/f"))
    assert "app/dist" in one.run("ls", "--ignored", one.dir)
    assert not mismatches(one)


def a_file_that_git_stages_through_a_filter_is_shared(make):
    one = alone(make)
    put(one.path("app"), {".gitattributes": b"* text\n", "dist/app.js": b"1\r\n",
                          "dist/.env": b"A=1\r\n"})
    git(one.path("app"), "add", "-f", "dist")
    assert git(one.path("app"), "cat-file", "-s", ":dist/app.js").strip() == "2"
    assert not is_ignored(one, "app/dist/app.js") and is_ignored(one, "app/dist/.env")


def a_tracked_file_that_a_copy_brings_after_its_index_is_shared(make, tmp_path):
    one = make("one")
    one.create()
    start_project(str(tmp_path / "app"), {"node_modules/patched/f": b"text"})
    put(str(tmp_path / "app"), {"node_modules/patched/other": b"text"})
    subprocess.check_call(["rsync", "-a", tmp_path / "app", one.dir])
    assert not is_ignored(one, "app/node_modules/patched/f")
    assert is_ignored(one, "app/node_modules/patched/other")


def results_in_a_directory_that_people_name_are_shared(make):
    one = make("one")
    one.create()
    start_project(one.path("study"), {".gitignore": b"build\ndist\ntarget\n", "run.csv": b"",
                                      "pyproject.toml": b"", "CMakeLists.txt": b""})
    assert not [name for name in ("build", "dist", "target") if stays_here(one, f"study/{name}/f")]
    os.rename(one.path("study/run.csv"), one.path("study/build/run.csv"))
    assert not is_ignored(one, "study/build/run.csv")


def a_shared_directory_arrives_whole(make):
    one = alone(make)
    put(one.dir, {"app/.git/info/exclude": b"env/\nCMakeFiles\n"})
    names = ["env/lib/site-packages/f", "env/lib/six.egg-info/f", "out/.next/f", "rel/CMakeFiles/f"]
    assert not [name for name in names if stays_here(one, "app/" + name)]


def a_project_can_be_renamed_or_lose_its_repository(make):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/f": b"built"})
    shows(b, "app/package.json", b"{}")
    os.rename(b.path("app"), b.path("shop"))
    shows(a, "shop/dist/f", b"built")
    assert not mismatches(a)
    shutil.rmtree(a.path("shop/.git"))
    os.unlink(a.path("shop/package.json"))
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


@pytest.mark.parametrize("how", ["index 2", "index 4", "split index", "worktree"])
def a_file_follows_once_git_tracks_it(make, how):
    a, b = pair(make)
    start_project(a.path("app"))
    top = "linked" if how == "worktree" else "app"
    if how == "worktree":
        git(a.path("app"), "worktree", "add", "-q", a.path(top))
    elif how == "split index":
        git(a.path(top), "config", "core.splitIndex", "true")
    else:
        git(a.path(top), "update-index", "--index-version", how[-1])
    write(a.path(".peerfsignore"), b"*.key\n")
    names = [f"{k}.js" for k in range(70)]
    put(a.path(top, "dist/lib"), {name: b"one" for name in names + ["0.js.map", "a.key"]})
    git(a.path(top), "add", "-f", "dist/lib/*.js", "dist/lib/a.key")
    assert not is_ignored(a, f"{top}/dist/lib/9.js")
    sync(a, b)
    assert sorted(os.listdir(b.path(top, "dist/lib"))) == sorted(names) and not mismatches(a)
    write(a.path(top, "dist/lib/0.js"), b"two")
    shows(b, f"{top}/dist/lib/0.js", b"two")
    assert stays_here(a, f"{top}/dist/lib/b.js")


def a_directory_stays_local_without_its_last_local_file(make):
    one = alone(make)
    put(one.dir, {"app/dist/index.html": b"", "app/dist/old.js": b""})
    git(one.path("app"), "add", "-f", "dist/index.html")
    os.unlink(one.path("app/dist/old.js"))
    one.run("daemon", "restart")
    assert stays_here(one, "app/dist/new.js") and not mismatches(one)
    shutil.rmtree(one.path("app/dist"))
    assert not os.path.exists(one.path("app/dist"))


def a_checkout_replaces_the_last_local_file_with_a_shared_one(make):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/index.html": b"", "app/dist/f": b"tracked"})
    git(a.path("app"), "add", "-f", "dist/index.html")
    git(a.path("app"), "commit", "-qm", "Page")
    git(a.path("app"), "switch", "-qc", "other")
    git(a.path("app"), "add", "-f", "dist/f")
    git(a.path("app"), "commit", "-qm", "Script")
    git(a.path("app"), "switch", "-q", "main")
    assert stays_here(a, "app/dist/f")
    git(a.path("app"), "merge", "-q", "--no-ff", "--no-edit", "other")
    shows(b, "app/dist/f", b"tracked")
    assert not mismatches(a)


def status_names_a_file_that_another_device_has_begun_to_track(make):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/lib/a.js": b"a", "app/dist/lib/a.js.map": b"", "app/dist/lib/a": b""})
    sync(a, b)
    blob = git(b.path("app"), "hash-object", ".gitignore").strip()
    git(b.path("app"), "update-index", "--add", "--cacheinfo", f"100644,{blob},dist/lib/a.js")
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


@pytest.mark.parametrize("command", [("status",), ("add", "package.json"), ("reset", "-q")])
def a_local_file_is_shared_only_with_the_contents_that_git_has(make, command):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/same": b"{}", "app/dist/other": b"[]"})
    os.symlink("{}", a.path("app/dist/link"))
    sync(a, b)
    blob = git(b.path("app"), "hash-object", "package.json").strip()
    for mode, name in ("100644", "same"), ("100644", "other"), ("120000", "link"):
        git(b.path("app"), "update-index", "--add", "--cacheinfo", f"{mode},{blob},dist/{name}")
    git(b.path("app"), "commit", "-qm", "Build")
    sync(b, a)
    os.utime(a.path("app/package.json"), (1, 1))
    git(a.path("app"), *command)
    sync(a, b)
    assert sorted(os.listdir(b.path("app/dist"))) == ["link", "same"]
    git(a.path("app"), "add", "-u")
    shows(b, "app/dist/other", b"[]")


def a_repository_with_sha256_shares_its_staged_files(make):
    one = make("one")
    one.create()
    put(one.path("app"), PROJECT)
    git(one.path("app"), "init", "-q", "--object-format=sha256")
    put(one.dir, {"app/dist/f": os.urandom(300_000)})
    assert is_ignored(one, "app/dist/f")
    git(one.path("app"), "add", "-f", "dist/f")
    assert not is_ignored(one, "app/dist/f")


def contents_of(device, name):
    return sorted(read(entry.path) for entry in os.scandir(device.path(name)) if entry.is_file())


@pytest.mark.parametrize("when", ["mounted", "unmounted", "in a later directory"])
def a_local_build_steps_aside_for_a_tracked_file(make, when):
    a, b = pair(make)
    start_project(a.path("app"))
    sync(a, b)
    put(b.dir, {"app/dist/own": b""})
    put(a.dir, {"app/dist/lib/f": b"release", "app/dist/lib/first": b""})
    if when == "in a later directory":  # The local "lib" comes after the shared one.
        git(a.path("app"), "add", "-f", "dist/lib/first")
        shows(b, "app/dist/lib/first", b"")
    assert stays_here(b, "app/dist/lib/f") and read(b.path("app/dist/lib/f")) == b"text"
    if when == "unmounted":
        b.run("umount", b.dir)
    git(a.path("app"), "add", "-f", "dist")
    if when == "unmounted":
        a.run("wait", "--pushed")
        b.run("mount", "docs")
    shows(b, "app/dist/lib/f", b"release")
    assert contents_of(b, "app/dist/lib") == [b"", b"release", b"text"]
    assert git(b.path("app"), "status", "-s") == git(a.path("app"), "status", "-s")
    assert not mismatches(b)


@pytest.mark.parametrize("name", ["a.key", ".env"])
def a_secret_in_a_build_directory_does_not_step_aside(make, name):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {".peerfsignore.local": b"*.key\n", f"app/dist/{name}": b"own"})
    sync(a, b)
    put(b.dir, {".peerfsignore.local": b"!dist/\n", f"app/dist/{name}": b"shared"})
    put(b.dir, {"app/dist/last": b""})
    shows(a, "app/dist/last", b"")
    assert read(a.path("app/dist", name)) == b"own"
    git(a.path("app"), "add", "-f", f"dist/{name}")
    os.unlink(a.path("app/dist", name))
    sync(a, b)
    assert read(b.path("app/dist", name)) == b"shared"


@pytest.mark.parametrize("how", ["remove", "trash", "unmounted"])
def caches_alone_do_not_keep_a_removed_directory(make, how):
    a, b = pair(make)
    packages = ["caches", "notes", "clone", "output"]
    start_project(a.path("app"), PROJECT | {f"{name}/sub/package.json": b"" for name in packages})
    sync(a, b)
    put(b.dir, {".peerfsignore.local": b"*.txt\n"})
    local = {f"{name}/{cache}": b"" for name in packages
             for cache in ("__pycache__/a.pyc", "sub/.mypy_cache/m/lib/f")}
    work = {"notes/sub/a.txt": b"", "clone/.ruff_cache/x/.git/HEAD": b"", "output/sub/dist/f": b""}
    put(b.path("app"), local | work)
    if how == "unmounted":
        b.run("umount", b.dir)
    os.makedirs(a.path(f".Trash-{os.getuid()}/files"))
    for name in reversed(packages):
        if how == "trash":
            os.rename(a.path("app", name), a.path(f".Trash-{os.getuid()}/files", name))
        else:
            shutil.rmtree(a.path("app", name))
    if how == "unmounted":
        a.run("wait", "--pushed")
        b.run("mount", "docs")
    eventually(lambda: not os.path.exists(b.path("app/caches")))
    assert not [name for name in work if not os.path.exists(b.path("app", name))]


def a_removal_elsewhere_leaves_what_people_edit(make):
    a, b = pair(make)
    web = "app/it's the web"
    start_project(a.path("app"), PROJECT | {"it's the web/package.json": b"{}"})
    sync(a, b)
    edits = {"node_modules/m/index.js": b"patch", ".venv/bin/activate": b"key"}
    put(b.path(web), edits)
    put(b.dir, {"app/node_modules/f": b"in use"})
    assert not mismatches(b)
    shutil.rmtree(a.path(web))
    eventually(lambda: not os.path.exists(b.path(web, "package.json")))
    (note,) = mismatches(b)
    assert {name: read(b.path(web, name)) for name in edits} == edits
    assert note["severity"] == "note" and note["text"].startswith("2 build directories are left")

    put(a.path(web), {"package.json": b"{}"})
    shows(b, f"{web}/package.json", b"{}")
    assert not mismatches(b)
    shutil.rmtree(a.path(web))
    eventually(lambda: not os.path.exists(b.path(web, "package.json")))
    put(b.dir, {".peerfsignore.local": b"*.txt\n", f"{web}/notes.txt": b"mine"})
    (note,) = mismatches(b)
    apply_fix(b, note["fixes"][0])
    assert os.listdir(b.path(web)) == ["notes.txt"]
    assert read(b.path("app/node_modules/f")) == b"in use"
    assert not mismatches(b)


def a_shared_build_behind_a_local_one_is_a_note(make):
    a, b = pair(make)
    start_project(a.path("app"))
    put(a.dir, {"app/dist/f": b"alpha"})
    shows(b, "app/package.json", b"{}")
    write(b.path(".peerfsignore.local"), b"!dist/\n")
    put(b.dir, {"app/dist/f": b"beta", "app/dist/g": b"beta"})
    shows(a, "app/dist/g", b"beta")
    shows(a, "app/dist/f", b"beta")
    assert stays_here(a, "app/dist/h")
    (note,) = mismatches(a)
    assert note["severity"] == "note" and note["text"].endswith(": app/dist")
    a.run("ignore", "apply", a.dir, "--yes")
    eventually(lambda: not os.path.exists(b.path("app/dist")))
    assert contents_of(a, "app/dist") == [b"alpha", b"beta", b"beta", b"text"]
    assert not mismatches(a)


def status_names_a_leftover_that_hides_a_shared_file(make):
    a, b = pair(make)
    start_project(a.path("app"), {"tool/main.py": b"package", ".peerfsignore": b"*.log\n"})
    shows(b, "app/tool/main.py", b"package")
    assert stays_here(b, "app/tool/main.log")
    shutil.rmtree(a.path("app/tool"))
    write(a.path("app/tool"), b"script")
    eventually(lambda: mismatches(b))
    (problem,) = mismatches(b)
    assert problem["text"] == "1 ignored entry hides a shared one: app/tool"
    assert problem["severity"] == "warning"
    shutil.rmtree(b.path("app/tool"))
    shows(b, "app/tool", b"script")
    assert not mismatches(b)


def a_staged_file_stays_here_if_the_repository_does(make):
    one = make("one")
    one.create()
    write(one.path(".peerfsignore"), b".git/\n")
    start_project(one.path("app"))
    assert stays_here(one, "app/dist/f")
    git(one.path("app"), "add", "-f", "dist/f")
    assert is_ignored(one, "app/dist/f")
