# SPDX-License-Identifier: MIT
"""An edit that arrives after its old contents were built is newer than the output."""

import os
import shutil
import subprocess
import time

import pytest

from adopting import put
from daemons import await_versions
from devices import eventually, pair, read, skip, write
from git_workload import apart
from projects import PROJECTS, shell


def in_place(path):
    write(path, b"new")


def by_rename(path):
    write(path + ".tmp", b"new")
    os.rename(path + ".tmp", path)


def with_backup(path):
    os.rename(path, path + "~")
    write(path, b"new")
    os.unlink(path + "~")


def as_git_does(path):
    os.unlink(path)
    write(path, b"new")


def with_its_time(path):
    write(path, b"new")
    os.utime(path)


SAVES = {save.__name__: save
         for save in (in_place, by_rename, with_backup, as_git_does, with_its_time)}


def mtime(device, name):
    return os.stat(device.path(name)).st_mtime_ns


def await_next_millisecond():
    begun = time.time()
    eventually(lambda: time.time() > begun + 0.005, what="a later time")


def build(device):
    subprocess.check_call(["make", "-sC", device.dir, *(f"{name}/out" for name in SAVES)])
    return {name: read(device.path(name, "out")) for name in SAVES}


@pytest.mark.slow(2)
def make_builds_a_late_edit_however_it_was_saved(make):
    desk, laptop = pair(make)
    write(desk.path("Makefile"), b"%/out: %/source\n\tcp $< $@\n")
    for name in SAVES:
        os.mkdir(desk.path(name))
        write(desk.path(name, "source"), b"old")
    with apart(desk, laptop):
        for name, save in SAVES.items():
            save(laptop.path(name, "source"))
        await_versions(laptop)
        await_next_millisecond()
        assert build(desk) == dict.fromkeys(SAVES, b"old")
    assert build(desk) == dict.fromkeys(SAVES, b"new")

    shown = mtime(desk, "in_place/source")
    desk.run("daemon", "restart")
    os.chmod(desk.path("in_place/source"), 0o600)
    assert mtime(desk, "in_place/source") == shown
    authors = mtime(laptop, "in_place/source")
    os.utime(desk.path("in_place/source"), ns=(authors, authors))
    assert mtime(desk, "in_place/source") == authors
    with open(desk.path("by_rename/source"), "ab", buffering=0) as file:
        file.write(b"er")
        assert mtime(desk, "by_rename/source") > mtime(desk, "by_rename/out")


class StaleResult(Exception):
    pass


def a_result_built_elsewhere_does_not_hide_an_own_edit(make):
    """The desk's later result takes the name, and is newer than the laptop's edit.

    A later date for that edit would make git's index outdated on one computer.  It would also
    have to spare object files, which would otherwise hide the desk's edits of their sources.
    """
    desk, laptop = pair(make)
    put(desk.dir, {"Makefile": b"out: a b\n\tcat a b >out\n", "a": b"a", "b": b"b"})
    subprocess.check_call(["make", "-sC", desk.dir])
    with apart(desk, laptop):
        for device, name in (laptop, "a"), (desk, "b"):
            await_next_millisecond()
            write(device.path(name), name.upper().encode())
            subprocess.check_call(["make", "-sC", device.dir])
            await_versions(device)
    assert read(laptop.path("a")) + read(laptop.path("b")) == b"AB"
    subprocess.check_call(["make", "-sC", laptop.dir])
    if read(laptop.path("out")) != b"AB":
        raise StaleResult(read(laptop.path("out")))


@pytest.mark.slow(3)
def cargo_builds_a_late_edit(make):
    def run():
        return shell(f"cargo run -q --offline --target-dir {desk.home}/target", desk.dir, desk.home)

    if not shutil.which("cargo"):
        skip("no cargo")
    desk, laptop = pair(make)
    put(desk.dir, {"src/main.rs": b'fn main() { print!("old") }',
                   "Cargo.toml": PROJECTS["cli"].files["Cargo.toml"].encode()})
    with apart(desk, laptop):
        write(laptop.path("src/main.rs"), b'fn main() { print!("new") }')
        await_versions(laptop)
        await_next_millisecond()
        assert run() == "old"
    assert run() == "new"


@pytest.mark.slow(2)
def all_other_edits_keep_their_authors_time(make):
    desk, laptop = pair(make)
    late = ["tree/src/late", "crate/src/late"]
    others = ["tree/unread", "tree/read before", "tree/.git/index", "letters/late"]
    for name in late + others:
        os.makedirs(os.path.dirname(desk.path(name)), exist_ok=True)
        write(desk.path(name), b"old")
    write(desk.path("crate/Cargo.toml"), b"")
    with apart(desk, laptop):
        read(desk.path("tree/read before"))
        await_next_millisecond()
        for name in late + others:
            write(laptop.path(name), b"new")
        await_versions(laptop)
        await_next_millisecond()
        for name in *late, "tree/.git/index", "letters/late":
            read(desk.path(name))
        backup = time.time_ns()
    assert [name for name in late + others if mtime(desk, name) != mtime(laptop, name)] == late
    for name in late:
        assert min(mtime(desk, name), os.stat(desk.path(name)).st_ctime_ns) > backup
