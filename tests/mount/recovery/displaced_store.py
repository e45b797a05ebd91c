# SPDX-License-Identifier: MIT
"""A store that is replaced, moved or deleted under its daemon stops at once."""

import datetime
import errno
import os
import re
import shutil
import subprocess

import pytest

from devices import eventually, helper, pair, read, skip, write
from findings import await_problem
from terminal import Terminal

pytestmark = pytest.mark.devices
RESTORES = {
    "rsync": 'rsync -a "$2/" "$1/"',  # renames new files over the open ones
    "tar": 'tar -C "$2" -c . | tar -C "$1" -x',  # deletes them first
    "cp": 'cp -a "$2/journal" "$1/"',  # overwrites the open file
    "swap": 'mv "$1" "$1.old" && cp -a "$2" "$1"',
    "ignored": 'cp -a "$2/private/journal" "$1/j" && mv "$1/j" "$1/private/journal"',
}
REMOVALS = {"mv": 'mv "$1" "$1.old"', "rm": 'rm -r "$1"'}


def save(path, data):
    with open(path, "wb", buffering=0) as file:
        file.write(data)
        os.fsync(file.fileno())


@helper
def displaced(make, script):
    """Return two keepers and the second one's store, after a script has run on that store.

    Files of both trees are open with unflushed writes meanwhile.  Neither can be flushed.
    """
    a, b = pair(make)
    for device in a, b:
        device.run("keep", "docs", "all")
    write(b.path(".peerfsignore"), b"*.o\n")
    save(b.path("old.o"), b"ignored")
    store, backup = b.status()["store"], b.home + "-backup"
    b.await_keeper()
    b.run("wait", "docs", "--copies", "1")
    shutil.copytree(store, backup, symlinks=True)
    save(b.path("later"), b"after the backup")
    b.run("wait", "docs", "--copies", "1")
    with open(b.path("open.o"), "wb", buffering=0) as ignored, \
            open(b.path("open"), "wb", buffering=0) as shared:
        ignored.write(b"unflushed and ignored")  # With equal bytes, the other would be its copy.
        shared.write(b"unflushed")
        subprocess.run(["sh", "-c", script, "sh", store, backup], check=True)
        for file in ignored, shared:
            with pytest.raises(OSError) as caught:
                os.fsync(file.fileno())
            assert caught.value.errno == errno.EIO
    return a, b, store


def check_advice(a, b, cause, remedy):
    [problem] = [p for p in b.status()["problems"] if p["severity"] == "error"]
    assert problem["id"] == "stopped" and cause in problem["text"]
    assert remedy in problem["fixes"][-1]["text"]
    assert problem["fixes"][-1]["command"] == "peerfs daemon restart"
    await_problem(a, "keeper_stopped", "error")
    assert "retire" not in a.run("status")


def check_recovery(a, b, dropped=()):
    b.run("daemon", "restart", code=3 if dropped else 0)
    assert re.findall("not saved in .*: (.*)", b.error) == list(dropped)
    eventually(lambda: read(b.path("later")) == b"after the backup", what="the recovery")
    save(b.path("new"), b"after the restart")
    assert read(b.path("old.o")) == b"ignored"
    eventually(lambda: read(a.path("new")) == b"after the restart", what="the new file")


@pytest.mark.parametrize("tool", RESTORES)
def a_restore_stops_the_folder(make, tool):
    if tool == "rsync" and not shutil.which("rsync"):
        skip("no rsync")
    a, b, _ = displaced(make, RESTORES[tool])
    if tool != "tar":  # The daemon may have noticed while the journal was missing.
        check_advice(a, b, "files were replaced", "When all files have been restored")
    if tool == "swap":  # A restart keeps the sandbox, unless it is typed on a terminal.
        Terminal(b, "daemon", "restart").finish()
    check_recovery(a, b, dropped=["open"] if tool == "cp" else [])  # It stops without a drain.


@pytest.mark.parametrize("command, connects", [("stop", False), ("restart", True)])
@pytest.mark.data_loss
def changes_that_cannot_be_sent_are_named(make, command, connects):
    a, b = pair(make)
    a.run("keep", "docs", "all")
    b.await_keeper()
    b.go_offline()
    save(b.path("in the backup"), os.urandom(5000))
    b.run("daemon", "stop")  # Files that merely wait are no failure.
    b.start()
    store, backup = b.status()["store"], b.home + "-backup"
    shutil.copytree(store, backup, symlinks=True)
    if connects:
        b.run("resume")
        save(b.path("sent"), os.urandom(5000))
        b.run("wait", "docs", "--copies", "1")
    b.go_offline()
    lost = {"large": os.urandom(5000), "small\nfile": b"text"}
    for name, data in lost.items():
        save(b.path(name), data)
    subprocess.run(["sh", "-c", RESTORES["tar"], "sh", store, backup], check=True)
    b.run("daemon", command, code=3)
    assert re.findall("not saved in .*: (.*)", b.error) == ["large", "small?file"]
    b.run("daemon", "start")
    b.run("daemon", "restart")
    [problem] = [p for p in b.status()["problems"] if p["id"] == "saved_edits"]
    assert "2 files" in problem["text"] and "large, 'small?file'." in problem["detail"]
    subprocess.run(problem["fixes"][-1]["command"], shell=True, check=True)
    assert "dropped" not in b.status()


@pytest.mark.slow(2)
def a_restore_that_is_cut_off_in_the_mount_can_be_undone(make):
    """tar has deleted a file, and replaces the store before the file's successor is sent."""
    a, b = pair(make)
    a.run("keep", "docs", "all")
    data = os.urandom(5000)
    save(b.path("pack"), data)
    b.await_keeper()
    b.run("wait", "docs", "--copies", "1")
    store, backup = b.status()["store"], b.home + "-backup"
    shutil.copytree(store, backup, symlinks=True)
    before = datetime.datetime.now().isoformat(" ", "milliseconds")
    b.run("wait", "docs", "--pushed")
    os.unlink(b.path("pack"))
    eventually(lambda: not os.listdir(a.dir), what="the removal")
    subprocess.run(["sh", "-c", RESTORES["tar"], "sh", store, backup], check=True)
    with pytest.raises(OSError):
        save(b.path("pack"), data)
    [detail] = [p["detail"] for p in b.status()["problems"] if p["id"] == "stopped"]
    assert "may be missing" in detail and "peerfs restore DIR --at TIME" in detail
    b.run("daemon", "restart")
    eventually(lambda: re.search("removed .*/pack", b.run("changes", "docs")), what="the change")
    b.run("restore", b.dir, "--at", before)
    eventually(lambda: read(a.path("pack")) == data, what="the file")


@pytest.mark.parametrize("tool", REMOVALS)
def a_removal_stops_the_folder(make, tool):
    a, b, store = displaced(make, REMOVALS[tool])
    check_advice(a, b, "was moved or deleted", "Put the store back")
    if tool == "mv":
        os.rename(store + ".old", store)
        check_recovery(a, b)


@pytest.mark.parametrize("script", ['cp "$1" "$1.new" && mv "$1.new" "$1"', 'truncate -s -1 "$1"',
                                    'echo >>"$1"'], ids=["replaced", "shorter", "longer"])
def the_first_unflushed_change_is_refused(make, script):
    a = make("alpha")
    a.create()
    write(a.path("first"), b"1")
    journal = a.status()["store"] + "/journal"
    subprocess.run(["sh", "-c", script, "sh", journal], check=True)
    with pytest.raises(OSError):
        os.mkdir(a.path("directory"))
    assert a.status()["stopped"]["store"] == "replaced"


def the_ignored_files_stop_with_the_folder(make):
    """A restore has replaced the folder's journal, and has not reached theirs yet."""
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"*.o\n")
    store = a.status()["store"]
    with open(a.path("open.o"), "wb", buffering=0) as file:
        os.rename(shutil.copy(store + "/journal", store + "/new"), store + "/journal")
        with pytest.raises(OSError):
            os.fsync(file.fileno())


def no_flush_succeeds_in_a_moved_store(make):
    """The open journal is unchanged, so only its path shows the move."""
    a = make("alpha")
    a.create()
    store = a.status()["store"]
    with open(a.path("open"), "wb", buffering=0) as file:
        os.rename(store, store + ".old")
        with pytest.raises(OSError):
            file.write(b"text")
            os.fsync(file.fileno())
