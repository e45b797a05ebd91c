# SPDX-License-Identifier: MIT
"""A purge erases the remains of deleted ignored files, and keeps the ignored files that exist."""

import concurrent.futures
import contextlib
import os
import random
import shutil
import subprocess
import threading

import pytest

from devices import eventually, helper, pair, read, same, write
from traces import Search, files_of

pytestmark = pytest.mark.devices
NAME = "hush-91d3a7c4e0"
MARK = NAME.encode()


def marked(size):
    return b"".join(MARK + random.randbytes(2000) for _ in range(size // 2000))


@helper
def start(make):
    """Return two devices with ignored files, and those files."""
    a, b = pair(make)
    write(a.path(".peerfsignore"), b"*.swp\n")
    same(a, b)
    kept = {f"kept-{size}.swp": random.randbytes(size) for size in (10, 100_000, 1 << 20)}
    for device in (a, b):
        eventually(lambda d=device: "ignored" in d.run("why", d.path("x.swp"), code=None) + d.error,
                   what="the rule")
        for name, contents in kept.items():
            write(device.path(name), contents)
    return a, b, kept


@helper
def leave_swap_files(device, directory):
    for size in 2000, 100_000, 1 << 20:
        path = device.path(directory, f"{NAME}-{size}.swp")
        with open(path, "wb") as file:
            file.write(marked(size))
            os.fsync(file.fileno())
    device.run("daemon", "restart")
    for name in os.listdir(device.path(directory)):
        if name.startswith(NAME + "-"):
            os.unlink(device.path(directory, name))


@helper
def check(device, search, kept):
    assert not search.find(files_of(device)), search.find(files_of(device))
    for _ in range(2):
        assert {name: read(device.path(name)) for name in kept} == kept
        device.kill()
        device.start()


@pytest.mark.slow(15)
def erases_lock_files_and_swap_files(make):
    a, b, kept = start(make)
    searches = {device: Search(device, MARK, "private") for device in (a, b)}
    top = NAME + ".d"
    os.mkdir(a.path(top))
    write(a.path(top, NAME), MARK)
    for command in ["init", "-q"], ["add", "."], ["config", "remote.origin.url", NAME]:
        subprocess.check_call(["git", "-C", a.path(top), *command])
    eventually(lambda: os.path.exists(b.path(top, NAME)), what="the directory")
    for device in (a, b):
        leave_swap_files(device, top)
        assert any("/private/" in path for path, _ in searches[device].find(files_of(device)))
    shutil.rmtree(a.path(top))
    eventually(lambda: not os.path.exists(b.path(top)), what="the removal")

    with open(a.path("open.swp"), "w+b", buffering=0) as file:
        file.write(b"before,")
        assert a.json("purge", a.path(top), "--yes")["done"]
        file.write(b"after")
        os.fsync(file.fileno())
    check(a, searches[a], {**kept, "open.swp": b"before,after"})
    check(b, searches[b], kept)


@pytest.mark.slow(15)
def waits_until_the_folder_is_mounted(make):
    a, b, kept = start(make)
    search = Search(b, MARK, "private")
    write(a.path("secret"), MARK)
    leave_swap_files(b, ".")
    os.unlink(a.path("secret"))
    b.run("umount", b.dir)
    a.run("purge", a.path("secret"), "--yes", "--timeout", "1s", code=7)
    eventually(lambda: "the folder is not mounted" in b.run("status", code=None), what="the reason")
    assert "peerfs mount docs" in b.run("status", code=None)
    assert not a.status()["purge"]["done"]
    b.run("mount", "docs", b.dir)
    eventually(lambda: a.status()["purge"]["done"], what="the purge")
    check(b, search, kept)


@pytest.mark.slow(15)
def names_the_deleted_ignored_files_that_it_waits_for(make):
    a, _, _ = start(make)
    write(a.path("secret"), MARK)
    a.run("wait")
    os.unlink(a.path("secret"))
    os.makedirs(a.path("d", "gone.swp"))
    names = ["d/gone.swp/log", "d/open.swp", "top.swp"]

    def named():
        return sorted(file["path"] for file in a.status().get("open_files", {}).get("files", []))

    with contextlib.ExitStack() as stack:
        stack.enter_context(open(a.path("harmless.swp"), "wb"))
        for name in names:
            file = stack.enter_context(open(a.path(name), "wb", buffering=0))
            os.unlink(a.path(name))
            file.write(marked(100_000))
            os.fsync(file.fileno())
        os.rmdir(a.path("d", "gone.swp"))
        a.run("purge", a.path("secret"), "--yes", "--timeout", "0", code=None)
        eventually(lambda: named() == names, what="the report")
        assert a.status()["purge"]["step"] == "ignored"
        for command in "status", "doctor":
            text = " ".join(a.run(command, code=None).split())
            assert all(f"a program on this computer closes {name}" in text for name in names), text
    eventually(lambda: a.status()["purge"]["done"], what="the purge")
    assert not named()


@pytest.mark.slow(20)
def completes_while_ignored_files_change_and_the_daemon_restarts(make):
    a, _, kept = start(make)
    search = Search(a, MARK, "private")
    os.makedirs(a.path(NAME + ".swp", *"abcdef"))
    leave_swap_files(a, os.path.join(NAME + ".swp", *"abcdef"))
    shutil.rmtree(a.path(NAME + ".swp"))
    write(a.path("secret"), MARK)
    a.run("wait")
    os.unlink(a.path("secret"))
    stop = threading.Event()

    def build():
        while not stop.is_set():
            contents = random.randbytes(random.choice((10, 50_000, 400_000)))
            write(a.path("new.swp"), contents)
            os.rename(a.path("new.swp"), a.path("built.swp"))
            assert read(a.path("built.swp")) == contents

    with concurrent.futures.ThreadPoolExecutor() as pool:
        builder = pool.submit(build)
        try:
            a.run("purge", a.path("secret"), "--yes", "--timeout", "1s", code=None)
            a.run("daemon", "restart")
            eventually(lambda: a.status()["purge"]["done"], what="the purge")
        finally:
            stop.set()
        builder.result()
    check(a, search, kept)
