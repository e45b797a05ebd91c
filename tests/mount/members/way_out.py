# SPDX-License-Identifier: MIT
"""A keeper leaves or frees space with one command, and "leave" names what stays behind."""

import os

import pytest

from adopting import aside, put
from devices import eventually, helper, mounted, read, write
from terminal import Terminal
from web_layout import look
from webpage import Browser, Server

LETTER = os.urandom(300000)


@helper
def keepers(make, *names):
    """Return devices that all keep a folder with one file.  The first is its only admin."""
    first, *others = devices = [make(name) for name in names]
    first.create()
    first.run("keep", "docs", "all")
    for device in others:
        device.run("join", first.invite(), device.dir, "--keep")
    write(first.path("letter"), LETTER)
    for device in devices:
        eventually(lambda d=device: d.status()["keepers"] == len(others) and d.status()["files"])
        device.run("wait", "docs", "--copies", str(len(others)))
    return devices


def is_here(device):
    return os.getxattr(device.path("letter"), "user.peerfs.state") == b"local"


def a_keeper_leaves_after_one_question(make):
    desk, lap = keepers(make, "desk", "lap")
    lap.run("leave", "docs", code=13)  # A script gets the steps, as before.
    assert "peerfs keep docs none" in lap.error
    refusal = Terminal(desk, "leave", "docs").finish(9)
    assert "without an admin computer" in refusal and desk.status()["keeps"]

    leaving = Terminal(lap, "leave", "docs")
    assert leaving.question().endswith("[y/N] ") and "lost if that computer fails" in leaving.text
    leaving.answer("").finish(1)
    assert lap.status()["keeps"] and mounted(lap.dir)

    write(lap.path("last"), LETTER[::-1])
    text = Terminal(lap, "leave", "docs", "--keep-files").answer("y").finish()
    assert "plain directory with 2 files" in text and not lap.json("status")["folders"]
    assert read(lap.path("last")) == read(desk.path("last")) == LETTER[::-1]


def a_keeper_that_cannot_leave_stays_one(make):
    desk, lap = keepers(make, "desk", "lap")
    with open(lap.path("letter"), "rb"):
        Terminal(lap, "leave", "docs").answer("y").finish(1)
    assert lap.status()["keeps"] and mounted(lap.dir)

    desk.run("keep", "docs", "none")
    eventually(lambda: not lap.status()["keepers"])
    assert "peerfs keep docs all" in Terminal(lap, "leave", "docs").finish(13)
    desk.run("keep", "docs", "all")
    eventually(lambda: lap.status()["keepers"])
    desk.stop()
    eventually(lambda: not lap.connected())
    assert "Switch one on" in Terminal(lap, "leave", "docs").finish(13)
    assert lap.status()["keeps"] and is_here(lap)


@pytest.mark.slow(2)
def a_keeper_frees_space_after_one_question(make):
    desk, _, lap = keepers(make, "desk", "nas", "lap")
    lap.run("evict", "docs", code=3)
    Terminal(lap, "evict", "docs").answer("n").finish(1)
    assert lap.status()["keeps"] and is_here(lap)
    Terminal(lap, "evict", "docs").answer("").finish()
    assert not lap.status()["keeps"] and not is_here(lap)
    assert ": local (" in Terminal(lap, "pin", lap.path("letter")).finish()

    eventually(lambda: desk.status()["keepers"] == 1)
    Terminal(desk, "evict", "docs").answer("").finish(1)  # Enter leaves the second copy.
    assert desk.status()["keeps"] and is_here(desk)


def giving_up_the_last_full_copy_asks(make):
    desk, lap = keepers(make, "desk", "lap")
    assert "[y/N]" not in Terminal(lap, "keep", "docs", "none").finish()
    eventually(lambda: not desk.status()["keepers"])
    stopping = Terminal(desk, "keep", "docs", "none")
    assert stopping.question().endswith("last full copy? [y/N] ")
    stopping.answer("").finish(1)
    assert desk.status()["keeps"]
    Terminal(desk, "keep", "docs", "none").answer("y").finish()
    assert not desk.status()["keeps"] and is_here(desk) and is_here(lap)


@pytest.mark.parametrize("options", [(), ("--keep-files",)], ids=["delete", "keep"])
def every_directory_that_stays_is_named(make, options):
    desk, lap = make("desk"), make("lap")
    desk.create()
    desk.run("keep", "docs", "all")
    put(lap.dir, {"diary": b"my diary"})
    lap.run("join", desk.invite(), lap.dir, "--adopt")
    moved = lap.dir + "-moved"
    lap.run("umount", "docs")
    lap.run("mount", "docs", moved)
    unrecorded = [moved + ".unmounted-files-2", moved + ".incomplete-0123abcd"]
    for path in *unrecorded, moved + ".mine":
        put(path, {"note": b"a note"})
    lap.run("wait", "docs", "--copies", "1")

    result = lap.json("leave", "docs", *options)
    assert sorted(result["left_behind"]) == sorted([aside(lap), *unrecorded])
    assert all(path in lap.error for path in result["left_behind"])
    assert "gone" not in " ".join(result["messages"])
    assert read(aside(lap) + "/diary") == b"my diary"


@pytest.mark.slow(6)
def the_page_frees_space_and_leaves(make):
    desk, lap = make("desk"), make("lap")
    desk.create()
    desk.run("keep", "docs", "all")
    put(lap.dir, {"letter": LETTER})
    lap.run("join", desk.invite(), lap.dir, "--adopt", "--keep")
    with Server(lap) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Help")
        browser.wait_for("hand down or sell")
        look(browser, "help")
        browser.activate("Space")
        browser.wait_for(f"They are in {aside(lap)}.")
        browser.wait_for("Remove the originals")
        look(browser, "space")
        lap.run("wait", "docs", "--copies", "1")
        browser.activate("Store on demand")
        browser.activate("Stop keeping")
        browser.wait_for("No space has been freed yet", "dialog")
        assert "on this computer" not in browser.texts("dialog[open]")[0]
        browser.activate("Not now")
        browser.wait_for("Choose files")
        look(browser, "on-demand")

        lap.run("keep", "docs", "all")
        for label in "Help", "Settings", "Leave the folder", "Leave":
            browser.activate(label)
        browser.wait_for("Give up this full copy", ".question")
        look(browser, "leaving")
        browser.answer("Give up this full copy", "Yes")
        browser.wait_for(f"{aside(lap)} is still on this computer", "dialog .problem")
        look(browser, "left")
    assert not mounted(lap.dir) and read(lap.path("letter")) == read(desk.path("letter")) == LETTER
