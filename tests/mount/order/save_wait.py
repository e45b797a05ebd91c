# SPDX-License-Identifier: MIT
"""The wait for earlier saves: what it covers, how it ends, and what happens if a save is stuck."""

import errno
import os
import re
import signal
import subprocess
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import eventually, helper, read, thread_names, write
from shims import imitate, slow_save
from terminal import Terminal

pytestmark = pytest.mark.devices


@helper
def device(make):
    a = make("alpha")
    imitate(a, hold_read=a.home + "/data/hold").create()
    return a


def sizes(a, name):
    return [version["size"] for version in a.json("versions", a.path(name))["versions"]]


def other_saves_delay_nothing(make):
    a = device(make)
    for name in "notes", "log":
        write(a.path(name), b"one")
    write(a.path("notes"), b"second")
    with open(a.path("log"), "ab", buffering=0) as log:
        log.write(b"more")
        assert a.json("changes", a.dir)["changes"]
        with slow_save(a, "video"):
            write(a.path("video"), b"queued")
            a.run("status")
            a.run("why", a.path("video"))
            assert sizes(a, "notes") == [6, 3]
            assert read(a.path(".peerfs/at/now/notes")) == b"second"
            os.unlink(a.path("video"))
            a.run("restore", a.path("notes"))
    assert read(a.path("notes")) == b"one"


@pytest.mark.parametrize("command", ["versions", "restore"])
def a_terminal_shows_the_wait_and_can_end_it(make, command):
    a = device(make)
    pid = a.pid()
    write(a.path("a\033b"), b"old")
    with slow_save(a, "a\033b") as video:
        terminal = Terminal(a, command, a.path("a\033b"))
        terminal.expect(lambda text: re.search(r"Storing a\\\w+b \(9[\d.]+ KiB\) first", text))
        terminal.type("\003")
        terminal.finish(-signal.SIGINT)
        eventually(lambda: "control" not in thread_names(pid), what="the end of the request")
    assert sizes(a, "a\033b") == [len(video), 3]


def a_long_wait_ends_with_the_answer(make):
    a = device(make)
    write(a.path("video"), b"old")
    with slow_save(a, "video"):
        terminal = Terminal(a, "restore", a.path("video")).expect("Storing video")
    assert "restored" in terminal.finish() and read(a.path("video")) == b"old"


def now_includes_a_save_that_queued_behind_another(make):
    a = device(make)
    with ThreadPoolExecutor(1) as pool:
        with slow_save(a, "f"):
            write(a.path("f"), b"last")
            os.stat(a.path(".peerfs/at/now"))
            reading = pool.submit(read, a.path(".peerfs/at/now/f"))
            terminal = Terminal(a, "restore", a.path("f"), "--at", "now", "--to", a.home)
            terminal.expect("Storing f")
        terminal.finish()
        assert reading.result() == read(a.home + "/f") == b"last"


@pytest.mark.parametrize("stays_open", [False, True])
def purge_erases_a_version_that_is_still_being_stored(make, stays_open):
    a = device(make)
    with open(a.path("dump"), "wb", buffering=0) as file:
        if not stays_open:
            file.close()
        flag = a.environ["SHIM_HOLD_READ"]
        write(flag, b"")
        write(a.path("dump"), flag.encode() + os.urandom(50000))
        eventually(lambda: "shim: holding a read" in a.log_text(), what="the ingestion")
        write(a.path("dump"), b"clean")
        terminal = Terminal(a, "purge", a.path("dump"), "--yes").expect("Storing dump")
        os.unlink(flag)
        eventually(lambda: a.run("versions", a.path("dump"), code=None) and not a.code,
                   what="the first version")
        eventually(lambda: sizes(a, "dump")[0] == 5)
    terminal.finish()
    assert sizes(a, "dump") == [5]


def purge_names_a_pending_save_that_has_left_the_directory(make):
    a = device(make)
    os.mkdir(a.path("d"))
    write(a.path("d/dump"), b"old")
    with slow_save(a, "d/dump"):
        os.rename(a.path("d/dump"), a.path("moved"))
        a.run("purge", a.path("d"), "--yes", code=None)
        assert a.code and "the last save of moved is still being stored" in a.error


@pytest.mark.slow(2)
def a_full_disk_is_named_at_once(make):
    a = make("alpha")
    store = a.home + "/disk"
    os.mkdir(store)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=128m", "none", store])
    a.run("config", "set", "folder.docs.store", store + "/store")
    a.create()
    write(a.path("dump"), b"old")
    assert sizes(a, "dump") == [3]
    with open(a.path("dump"), "wb", buffering=0) as file:
        file.write(os.urandom(8 << 20))
        subprocess.call(["cp", "/dev/zero", store + "/filler"], stderr=subprocess.DEVNULL)
    reason = "the last save of dump cannot be stored, because the disk is full"
    assert sizes(a, "dump") == [3] and reason in a.error
    for words in ["purge", "--yes"], ["restore"], ["restore", "--at", "now", "--to", a.home]:
        a.run(*words, a.path("dump"), code=None)
        assert a.code and reason in a.error, words
    out = a.home + "/out"
    os.mkdir(out)
    a.run("restore", a.dir, "--at", "now", "--to", out, code=None)
    assert a.code and reason in a.error
    assert os.listdir(os.path.join(out, os.path.basename(a.dir))) == []
    with pytest.raises(OSError) as refusal:
        read(a.path(".peerfs/at/now/dump"))
    assert refusal.value.errno == errno.ENOSPC
    os.unlink(store + "/filler")
    eventually(lambda: sizes(a, "dump") == [8 << 20, 3])


def a_stopped_store_ends_the_wait(make):
    a = make("alpha")
    imitate(a, hold_read=a.home + "/data/hold", bad_file=a.home + "/bad").create()
    with slow_save(a, "video"):
        terminal = Terminal(a, "purge", a.path("video"), "--yes").expect("Storing video")
        os.symlink(a.status()["store"] + "/journal", a.home + "/bad")
        with pytest.raises(OSError):
            os.mkdir(a.path("directory"))
        assert "has stopped" in terminal.finish(1)


def leave_works_before_the_daemon_hears_of_an_unmount(make):
    a = make("alpha")
    a.create()
    with subprocess.Popen(["unshare", "-m", "sh", "-c", "echo; read line"], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as sandboxed:
        sandboxed.stdout.readline()
        subprocess.check_call(["umount", a.dir])
        assert a.status()["mount"]
        a.run("leave", "docs", "--force", "--yes")
    assert a.json("status")["folders"] == []


def each_thread_has_a_name(make):
    a = make("alpha")
    a.create()
    write(a.path("f"), os.urandom(50000))
    pid = a.pid()
    sanitizer_threads = b"libtsan" in read(f"/proc/{pid}/maps")
    eventually(lambda: thread_names(pid).count("peerfsd") == 1 + sanitizer_threads)
    assert read(f"/proc/{pid}/comm") == b"peerfsd\n"
    assert {"fuse", "ingest", "index", "control-accept"} <= set(thread_names(pid))
