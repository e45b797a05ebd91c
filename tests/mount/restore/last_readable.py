# SPDX-License-Identifier: MIT
"""Silent keepers, and the last readable versions of files."""

import os
import random
import time

import pytest

from buckets import MIB, check_files, lone_keeper, put, start_server
from daemons import sync
from devices import eventually, pair, read, write
from freedesktop import meet
from shims import imitate
from terminal import Terminal

pytestmark = pytest.mark.devices
SIZE = 100_000


@pytest.mark.parametrize("keep_versions", ["30d", "0"])
def one_command_restores_all_unreadable_files(make, keep_versions):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    a.run("config", "set", "folder.docs.keep_versions", keep_versions)
    os.mkdir(a.path("dir"))
    old = put(a, edited=SIZE, small=10, replaced=SIZE, moved=SIZE, fetched=SIZE)
    sync(a, b)
    new = put(b, edited=SIZE, small=SIZE, fetched=SIZE, created=SIZE)
    for name in "replaced", "moved":
        write(b.path("tmp"), random.randbytes(SIZE))
        os.rename(b.path("tmp"), b.path(name))
    os.rename(b.path("moved"), b.path("dir/moved"))
    old["dir/moved"] = old.pop("moved")
    sync(b, a)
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
    sync(b, a)
    old = put(a, report=SIZE)
    sync(a, b)
    os.rename(b.path("draft"), b.path("report"))
    sync(b, a)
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
    sync(a, b)
    put(b, secret=SIZE, other=SIZE)
    sync(b, a)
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
    sync(b, a)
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
    imitate(a, clock=shift).start()
    a.run("evict", a.path("photo"), code=13)
    assert "unreachable for seven days" in a.error and "--force" not in a.error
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


def lose_the_third_version(make, by_rename=False, role="writer", rejoins=False):
    """The desk has a file's first version, the keeper its second, and a lost laptop its third."""
    desk, nas, laptop = map(make, ("desk", "nas", "lost"))
    desk.create()
    desk.run("config", "set", "folder.docs.working_set", "0")
    laptop.join(desk.invite())
    if role == "helper":
        nas.run("join", desk.invite("--role", role))
        desk.run("keep", "docs", "all", "--helper", "nas")
    else:
        nas.join(desk.invite())
        nas.run("keep", "docs", "all")
    saved = []
    for writer in desk, laptop, laptop:
        saved.append(random.randbytes(SIZE))
        write(writer.path("tmp" if by_rename else "book"), saved[-1])
        if by_rename:
            os.rename(writer.path("tmp"), writer.path("book"))
        if rejoins:  # a connected author has an hour to deliver
            os.utime(writer.path("book"), (time.time() - 7200,) * 2)
        meet(desk, laptop)
        if len(saved) < 3:
            writer.await_keeper()
            writer.run("wait", "docs", "--copies", "1")
        if len(saved) == 2:
            nas.stop()
    if rejoins:
        laptop.run("leave", "docs", "--force", "--yes")
        laptop.join(desk.invite())
    else:
        laptop.stop()
        eventually(lambda: not desk.connected(), what="the disconnection")
        desk.run("retire", "lost")
    return desk, nas, saved[1]


@pytest.mark.slow(4)
@pytest.mark.parametrize("by_rename", [False, True])
def a_restore_skips_no_version_of_an_absent_keeper(make, by_rename):
    desk, nas, second = lose_the_third_version(make, by_rename)
    assert "returned 0 files" in desk.run("restore", "--unreadable", "docs", code=3)
    assert "the full copy on nas" in desk.error
    nas.start()
    meet(desk, nas)
    desk.run("restore", "--unreadable", "docs")
    assert read(desk.path("book")) == second


@pytest.mark.slow(4)
@pytest.mark.parametrize("by_rename, rejoins", [(False, False), (True, False), (False, True)])
@pytest.mark.parametrize("role", ["writer", "helper"])
def a_version_that_only_a_keeper_has_does_not_expire(make, by_rename, role, rejoins):
    desk, nas, second = lose_the_third_version(make, by_rename, role, rejoins)
    nas.run("daemon", "start")
    eventually(lambda: desk.connected() == 1 + rejoins, what="the session")
    os.rename(desk.path("book"), desk.path("final"))
    for device in desk, nas, desk:
        device.run("config", "set", "folder.docs.keep_versions", "0")
        device.run("gc", "docs")
    desk.run("restore", "--unreadable", "docs")
    assert read(desk.path("final")) == second


@pytest.mark.slow(4)
def leave_does_not_rely_on_a_lost_keeper(make):
    a, b = pair(make, working_set="0")
    lost = make("lost")
    lost.join(a.invite())
    a.run("config", "set", "folder.docs.working_set", "0")
    lost.run("keep", "docs", "all")
    for writer in b, lost:
        put(writer, book=SIZE)
        meet(a, b, lost)
    b.run("wait", "docs", "--copies", "1")
    lost.stop()
    eventually(lambda: b.connected() == 1, what="the disconnection")
    b.run("leave", "docs", code=13)
    assert "last readable version of book" in b.error
    lost.start()
    eventually(lambda: b.connected() == 2, what="the session")
    b.run("leave", "docs")


@pytest.mark.slow(4)
@pytest.mark.parametrize("by_rename", [False, True])
def the_only_last_readable_version_does_not_leave(make, by_rename):
    desk, nas, second = lose_the_third_version(make, by_rename)
    nas.start()
    nas.run("keep", "docs", "none")
    meet(desk, nas)
    nas.run("leave", "docs", code=13)
    assert "version of book" in nas.error and "peerfs restore --unreadable FOLDER" in nas.error
    desk.run("restore", "--unreadable", "docs")
    nas.run("leave", "docs")
    assert read(desk.path("book")) == second


@pytest.mark.slow(4)
@pytest.mark.parametrize("answer", ["", "y", None, "--force"])
def gc_asks_before_it_erases_a_last_readable_version(make, answer):
    desk, nas, second = lose_the_third_version(make)
    command = "gc", "docs", "--older-than", "0"
    nas.start()
    meet(desk, nas)
    assert nas.json(*command, "--dry-run")["folders"][0]["last_readable"] == 1
    if answer is None:
        text = nas.run(*command, code=3) + nas.error
    elif answer == "--force":
        text = nas.run(*command, answer) + nas.error
    else:
        text = Terminal(nas, *command).answer(answer).finish(0 if answer else 13)
    assert "the last readable version of 1 file" in text
    desk.stop()
    nas.run("restore", "--unreadable", "docs", code=3 if answer else 0)
    assert answer or read(nas.path("book")) == second


@pytest.mark.slow(4)
def gc_erases_no_folder_before_its_last_question(make):
    desk, nas, _ = lose_the_third_version(make)
    nas.start()
    meet(desk, nas)
    nas.run("create", "a-first", nas.dir + "-first")
    for text in b"old", b"new":
        write(nas.dir + "-first/note", text)
        eventually(lambda: not nas.status("a-first")["files_unsealed"], what="the version")
    versions = nas.run("versions", nas.dir + "-first/note")
    collecting = Terminal(nas, "gc", "--older-than", "0")
    assert "Erase anyway?" in collecting.question() and "a-first" not in collecting.text
    assert "a-first" not in collecting.type("\x04").finish(13)
    assert nas.run("versions", nas.dir + "-first/note") == versions
