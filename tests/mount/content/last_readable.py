# SPDX-License-Identifier: MIT
"""Silent keepers, and the last readable versions of files."""

import os
import random

import pytest

from buckets import MIB, check_files, lone_keeper, put, start_server
from devices import PEERFS, eventually, helper, pair, read, write

pytestmark = pytest.mark.devices
SIZE = 100_000


@helper
def publish(writer, reader):
    writer.run("wait", "--pushed")
    reader.run("wait", "--pulled")


@pytest.mark.parametrize("keep_versions", ["30d", "0"])
def one_command_restores_all_unreadable_files(make, keep_versions):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    a.run("config", "set", "folder.docs.keep_versions", keep_versions)
    os.mkdir(a.path("dir"))
    old = put(a, edited=SIZE, small=10, replaced=SIZE, moved=SIZE, fetched=SIZE)
    publish(a, b)
    new = put(b, edited=SIZE, small=SIZE, fetched=SIZE, created=SIZE)
    for name in "replaced", "moved":
        write(b.path("tmp"), random.randbytes(SIZE))
        os.rename(b.path("tmp"), b.path(name))
    os.rename(b.path("moved"), b.path("dir/moved"))
    old["dir/moved"] = old.pop("moved")
    publish(b, a)
    assert a.json("restore", "--unreadable", a.path("fetched"))["restored"] == 0
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    a.run("retire", "beta")
    a.run("gc", "docs")
    why = a.run("why", a.path("dir"))
    assert "peerfs restore --unreadable docs" in why and "damaged" not in why
    os.chdir(a.path("dir"))
    text = a.run("restore", "--unreadable", "docs", code=3) + a.error
    os.chdir("/")
    assert "returned 4 files" in text and "1 unreadable file, such as created" in text, text
    check_files(a, old | {"fetched": new["fetched"]})
    assert set(os.listdir(a.path())) == {"dir", "replaced", *new}
    a.run("restore", "--unreadable", "--at", "1h", a.path(), code=2)


def an_older_draft_replaces_the_last_readable_version(make):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    a.run("config", "set", "folder.docs.keep_versions", "0")
    put(b, draft=SIZE)
    publish(b, a)
    old = put(a, report=SIZE)
    publish(a, b)
    os.rename(b.path("draft"), b.path("report"))
    publish(b, a)
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    a.run("retire", "beta")
    a.run("gc", "docs")
    a.run("restore", "--unreadable", "docs")
    check_files(a, old)


def a_purge_erases_the_last_readable_version(make):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    old = put(a, secret=SIZE, other=SIZE)
    publish(a, b)
    put(b, secret=SIZE, other=SIZE)
    publish(b, a)
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    a.run("retire", "beta")
    a.run("purge", a.path("secret"), "--yes")
    assert "returned 1 file " in a.run("restore", "--unreadable", "docs", code=3)
    assert "such as secret" in a.error
    check_files(a, {"other": old["other"]})


def a_restore_names_the_absent_keeper(make):
    a, b = pair(make)
    a.run("config", "set", "folder.docs.working_set", "0")
    b.run("keep", "docs", "all")
    a.await_keeper()
    old = put(a, edited=SIZE)
    put(a, evicted=SIZE)
    a.run("wait", "docs", "--copies", "1")
    a.run("evict", a.path("evicted"))
    put(b, edited=SIZE)
    publish(b, a)
    a.run("wait", "docs", "--copies", "1")
    a.run("restore", "--unreadable", "docs")
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    assert "returned 0 files" in a.run("restore", "--unreadable", "docs", code=3)
    assert "2 unreadable files" in a.error and "peerfs retire beta docs" in a.error
    a.run("retire", "beta", "docs")
    assert "returned 1 file " in a.run("restore", "--unreadable", "docs", code=3)
    assert "such as evicted" in a.error
    check_files(a, old)


def a_silent_keeper_needs_force(make):
    a, b = pair(make)
    b.run("keep", "docs", "all")
    a.await_keeper()
    files = put(a, photo=SIZE)
    a.run("wait", "docs", "--copies", "1")
    b.stop()
    a.stop()
    shift = os.path.join(a.home, "data", "shift")
    os.symlink(str(8 * 86400), shift)
    a.environ.update(
        LD_PRELOAD=os.path.join(os.path.dirname(PEERFS), "tests", "mount", "shim.so"),
        SHIM_CLOCK=shift,
        ASAN_OPTIONS=a.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    a.start()
    a.run("evict", a.path("photo"), code=13)
    assert "silent for seven days" in a.error and "--force" not in a.error
    assert read(a.path("photo")) == files["photo"]
    assert a.json("du", a.path("photo"))["copies"] == 0
    assert a.json("evict", "--force", a.path("photo"))["local"] == 0


@pytest.mark.slow(10)
def the_cache_of_a_dead_bucket_stays(make):
    server = start_server(make)
    keeper = lone_keeper(make, server, read_timeout="1s")
    files = put(keeper, photo=4 * MIB)
    keeper.upload()
    keeper.stop()
    server.process.kill()
    keeper.configure(cache_size="1M")
    keeper.start()
    eventually(lambda: "bucket_unreachable" in keeper.problems(), what="the diagnosis")
    check_files(keeper, files)
    server.restart()
    eventually(lambda: keeper.json("du", keeper.path())["local"] <= MIB, what="the eviction")
