# SPDX-License-Identifier: MIT
"""The commands that peerfs proposes destroy no other work, or say that they do."""

import glob
import os
import random
import shlex

import pytest

from adopting import put
from devices import eventually, helper, pair, read, write
from stepped import Stepped
from terminal import Terminal
from webpage import Browser, Server

pytestmark = pytest.mark.devices
OLD, NEW = random.randbytes(100_000), random.randbytes(100_000)


@helper
def laptop_and(make, *names):
    """Return a device that fetches nothing by itself, and further members."""
    laptop, *others = map(make, ["laptop", *names])
    laptop.run("config", "set", "folder.docs.working_set", "0")
    laptop.create()
    for device in others:
        device.join(laptop.invite())
    return laptop, *others


def send(writer, reader, files):
    put(writer.dir, files)
    writer.run("wait", "--pushed")
    reader.run("wait", "--pulled")


def keep(laptop, *keepers):
    for keeper in keepers:
        keeper.run("keep", "docs", "all")
    eventually(lambda: laptop.status()["safety"]["keepers"] == len(keepers), what="the keepers")
    laptop.run("wait", "docs", "--copies", str(len(keepers)))


def removing_a_keeper_does_not_condemn_the_files_of_another(make):
    laptop, desk, nas = laptop_and(make, "desk", "nas")
    send(laptop, desk, {"book": OLD})
    send(desk, laptop, {"book": NEW})
    keep(laptop, desk, nas)
    nas.stop()
    send(desk, laptop, {"lost": random.randbytes(100_000)})
    desk.stop()
    eventually(lambda: not laptop.connected(), what="the disconnection")
    assert laptop.json("retire", "desk")["folders"][0]["stranded_paths"] == [{"path": "lost"}]
    os.unlink(laptop.path("lost"))
    text = laptop.run("status") + laptop.run("why", laptop.path("book"), code=None)
    alarms = ("has left", "no full copy has it", "no full copy has confirmed it", "--unreadable")
    assert not any(s in text for s in alarms), text
    assert not laptop.status()["safety"]["safe"]
    assert "returned 0 files" in laptop.run("restore", "--unreadable", "docs", code=3)
    assert "the full copy on nas" in laptop.error


def history_only_on(keeper, laptop, deleted):
    send(keeper, laptop, {"edited": OLD, "deleted": deleted})
    os.unlink(keeper.path("deleted"))
    send(keeper, laptop, {"edited": NEW})


def retire_saves_the_history(make):
    """A keeper that came later has only the current files."""
    laptop, nas = laptop_and(make, "nas")
    large = random.randbytes(12 << 20)
    history_only_on(nas, laptop, large)
    successor = make("successor")
    successor.join(laptop.invite())
    keep(laptop, nas, successor)
    send(successor, laptop, {"on both": random.randbytes(4 << 20)})
    keep(laptop, nas, successor)
    os.unlink(laptop.path("on both"))
    laptop.run("retire", "nas")
    nas.stop()
    assert laptop.status()["piece_bytes"] < 14 << 20
    laptop.run("gc", "docs")
    for name, contents in ("edited", OLD), ("deleted", large):
        laptop.run("restore", laptop.path(name))
        assert read(laptop.path(name)) == contents


def history_that_does_not_fit_needs_force(make):
    laptop, nas = laptop_and(make, "nas")
    history_only_on(nas, laptop, random.randbytes(4 << 20))
    keep(laptop, nas)
    laptop.run("pin", laptop.path("edited"))  # Otherwise the current file may be the obstacle.
    laptop.run("wait", "--pulled")
    laptop.run("config", "set", "folder.docs.cache_size", "1M")
    laptop.run("retire", "nas", code=13)
    assert "earlier version" in laptop.error and "--force" in laptop.error
    laptop.run("retire", "nas", "--force")


def history_that_nobody_has_needs_no_force(make):
    laptop, desk = laptop_and(make, "desk")
    history_only_on(desk, laptop, random.randbytes(100_000))
    nas = make("nas")
    nas.join(laptop.invite())
    keep(laptop, nas)
    desk.stop()
    laptop.run("retire", "nas")


def fixes(device):
    return [fix for problem in device.status()["problems"] for fix in problem["fixes"]]


def a_local_rule_deletes_nothing_elsewhere(make):
    a, b = pair(make)
    put(a.dir, {".peerfsignore.local": b"note\n", "note": b"1", "videos/film": b"2", "x.o": b"3"})
    put(a.dir, {".peerfsignore.local": b"videos/\n", ".peerfsignore": b"*.o\n"})
    advice = {fix["text"]: shlex.split(fix["command"])[3] for fix in fixes(a)
              if "ignore apply" in fix["command"]}
    assert advice == {"Change the rules, or share with all members": a.path("note"),
                      "Change the rules, or delete from all other computers": a.path("x.o")}
    assert f"ignore apply {a.path('note')}" in a.run("why", a.path("note"))
    terminal = Terminal(a, "ignore", "apply", a.dir).expect("Share 1 entry").type("y\n")
    terminal.expect("Delete 2 entries from all other computers").type("n\n").finish()
    a.run("ignore", "apply", "--yes", a.path("x.o"))
    eventually(lambda: set(os.listdir(b.dir)) == {".peerfsignore", "note", "videos"})
    assert "ignore apply" not in a.run("status")


def a_removed_device_exports_first(make):
    a, b = pair(make)
    a.run("revoke", "beta")
    eventually(lambda: b.status()["revoked"], what="the news")
    export, leave = fixes(b)[:2]
    assert "peerfs export docs" in export["command"]
    assert "peerfs leave" in leave["command"] and "history" in leave["text"]


def leaving_while_a_colleague_works(make):
    """A rename takes files to a place that the copy has passed.  Ignored ones have no other copy,
    so they stop the command."""
    a, b = pair(make)
    a.run("keep", "docs", "all")
    send(a, b, {".peerfsignore": b"*.key\n", "log": b"old", "m/f": b"m", "x": b"x", "y/f": b"y",
                "z/f": OLD})
    write(b.path("y/my.key"), b"key")

    def leave_and_rename(old, new):
        command = Stepped(b, "leave", "docs", "--keep-files")
        command.until(lambda: glob.glob(f"{b.dir}.incomplete-*/m"))
        os.rename(a.path(old), a.path(new))
        eventually(lambda: os.path.exists(b.path(new)), what="the rename")
        return command

    leave_and_rename("y", "b").finish(13)
    command = leave_and_rename("z", "a")
    os.unlink(a.path("x"))
    send(a, b, {"log": b"newer", "new": NEW})
    assert "KiB of free space" in command.finish(0)
    assert set(os.listdir(b.dir)) == {".peerfsignore", "a", "b", "log", "m", "new"}
    assert [read(b.path(name)) for name in ("b/my.key", "a/f", "log")] == [b"key", OLD, b"old"]


@pytest.mark.slow(5)
def the_page_asks_before_it_accepts_a_retired_device(make):
    a, b = pair(make)
    b.run("pause")
    write(b.path("offline"), b"text")
    eventually(lambda: not b.status()["files_unsealed"], what="the version")
    a.run("retire", "beta", "--force")
    b.run("resume")
    eventually(lambda: b.status()["retired"], what="the news")
    b.join(a.invite())
    with Server(a) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Activity")
        browser.wait_for("Undo", ".decision")
        browser.activate("Accept the changes")
        browser.wait_for("applies them twice", "dialog")
        assert not os.path.exists(a.path("offline"))
        browser.activate("Accept")
        eventually(lambda: os.path.exists(a.path("offline")), what="the accepted file")


def export_names_the_ignored_files(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"secret\n")
    write(a.path("secret"), b"only here")
    a.stop()
    a.run("export", "docs", a.home + "/shared")
    a.run(*a.error.split("Run: peerfs ")[1].replace("DIR", a.home + "/ignored").split())
    assert read(a.home + "/ignored/secret") == b"only here" and not a.error


def an_unknown_folder_is_named(make):
    a = make("alpha")
    a.create()
    for command in "reject", "accept", "retire":
        a.run(command, "alpha", "typo", code=10)
        assert 'there is no folder "typo"' in a.error
