# SPDX-License-Identifier: MIT
"""Leaving names the ignored files that it deletes, and "ls --ignored" lists them."""

import json
import os

import pytest

from adopting import put
from devices import eventually, helper, mounted, pair, read, same, write
from terminal import Terminal
from watching import connect
from web_layout import look
from webpage import Browser, Server

NO_SUCH, LAST_COPY = 10, 13
RULES = ".peerfsignore.local"
TOPMOST = [RULES, "build/", "old.wallet", "src/main.o"]


@helper
def with_ignored_files(make):
    desk, lap = pair(make)
    desk.run("keep", "docs", "all")
    put(desk.dir, {"src/main.c": b"code"})
    same(desk, lap)
    write(lap.path(RULES), b"*.o\n*.wallet\nbuild/\n")
    put(lap.dir, {"build/deep/a": b"a", "build/b": b"b", "old.wallet": b"key", "src/main.o": b"o"})
    return desk, lap


def named_in(text):
    rows = [line.split(None, 1) for line in text.splitlines() if line.startswith("  ")]
    return [path + "/" * (kind == "directory") for kind, path in rows]


def assert_has_stayed(device):
    assert mounted(device.dir) and read(device.path("old.wallet")) == b"key"
    assert "ignored by" in device.run("why", device.path("old.wallet"))


def ls_lists_the_topmost_paths(make):
    desk, lap = with_ignored_files(make)
    assert desk.run("ls", "--ignored", "docs") == ""
    lap.run("ls", "--ignored", "docs/mistyped", code=NO_SUCH)
    for _ in "mounted", "unmounted":
        assert lap.run("ls", "--ignored", "docs").split() == TOPMOST
        assert lap.run("ls", "--ignored", "docs/src").split() == ["src/main.o"]
        listed = lap.json("ls", "--ignored", "docs/build")
        assert (listed["count"], listed["ignored"]) == (1, [{"path": "build", "directory": True}])
        if mounted(lap.dir):
            lap.run_umount()
    lap.start()
    assert_has_stayed(lap)


@pytest.mark.parametrize("is_mounted", [True, False], ids=["mounted", "unmounted"])
def only_a_yes_deletes_them(make, is_mounted):
    _, lap = with_ignored_files(make)
    if not is_mounted:
        lap.run_umount()
    lap.run("leave", "docs", code=LAST_COPY)
    assert named_in(lap.error) == TOPMOST and "move" not in lap.error
    assert named_in(Terminal(lap, "leave", "docs", "--force").answer("n").finish(1)) == TOPMOST

    leaving = Terminal(lap, "leave", "docs")
    assert leaving.question() == "Delete 4 ignored paths for good, and leave? [y/N] "
    assert named_in(leaving.text) == TOPMOST
    assert "--keep-files" in leaving.answer("").finish(1)
    assert lap.run("ls", "--ignored", "docs").split() == TOPMOST

    Terminal(lap, "leave", "docs").answer("y").finish()
    assert not lap.json("status")["folders"] and not mounted(lap.dir)


def a_long_list_is_cut_off_and_names_stay_text(make):
    _, lap = with_ignored_files(make)
    put(lap.dir, {f"src/{number:02}.o": b"" for number in range(30)})
    write(os.fsencode(lap.dir) + b"/\x1b[2J\n\xff.o", b"")
    lap.run("leave", "docs", code=LAST_COPY)
    assert len(named_in(lap.error)) == 20 and "\x1b" not in lap.error
    assert "15 more paths are not shown. To list all, run: peerfs ls --ignored docs" in lap.error
    assert len(lap.run("ls", "--ignored", "docs").splitlines()) == 35


@pytest.mark.data_loss
@pytest.mark.parametrize("name", ["new.wallet", "build/deep/a"])
def an_edit_cancels_the_answer(make, name):
    _, lap = with_ignored_files(make)
    lap.run("keep", "docs", "all")
    lap.await_keeper()
    leaving = Terminal(lap, "leave", "docs").answer("y")
    assert "Give up this full copy" in leaving.question()
    write(lap.path(name), b"unseen")
    assert "changed after the ignored ones were listed" in leaving.answer("y").finish(LAST_COPY)
    assert read(lap.path(name)) == b"unseen" and lap.status()["keeps"]


@pytest.mark.data_loss
def the_answer_waives_no_other_check(make):
    desk, lap = with_ignored_files(make)
    write(lap.path("letter"), os.urandom(100_000))
    lap.run("wait", "docs", "--copies", "1")
    leaving = Terminal(lap, "leave", "docs")
    assert "Delete" in leaving.question()
    desk.stop()
    eventually(lambda: not lap.connected())
    assert "no connected computer" in leaving.answer("y").finish(LAST_COPY)
    assert_has_stayed(lap)
    assert Terminal(lap, "leave", "docs").question() is None  # It does not ask in vain.


@pytest.mark.data_loss
def the_last_member_keeps_a_hidden_file_too(make):
    desk, lap = pair(make)
    desk.run("keep", "docs", "all")
    write(desk.path(RULES), b"/private\n")
    put(desk.dir, {"private/diary": b"mine", "private/other": b"hides nothing"})
    put(lap.dir, {"private/diary": b"theirs"})
    lap.run("wait", "--copies", "1")
    lap.run("leave", "docs")
    desk.run("keep", "docs", "none")
    desk.run("leave", "docs", "--keep-files", code=LAST_COPY)
    assert named_in(desk.error) == ["private/diary"]
    os.rename(desk.path("private/diary"), desk.path("private/mine"))
    desk.run("leave", "docs", "--keep-files")
    assert not mounted(desk.dir)
    assert [read(desk.path("private", name)) for name in ("mine", "diary")] == [b"mine", b"theirs"]


@pytest.mark.data_loss
def the_daemon_takes_no_answer_without_a_mark(make):
    _, lap = with_ignored_files(make)
    request = {"method": "leave",
               "parameters": {"name": "docs", "check": True, "deletes_ignored": True}}
    with connect(lap) as client:
        client.sendall(json.dumps(request).encode() + b"\0")
        assert b"it has ignored files" in client.recv(1 << 16)


@pytest.mark.slow(6)
def the_page_names_them_and_asks(make):
    _, lap = with_ignored_files(make)
    write(lap.path("<b> Run: peerfs status.o"), b"")
    with Server(lap) as server, Browser() as browser:
        browser.open(server.url)
        for answer in "No", "Yes":
            for label in "docs", "Settings", "Leave the folder":
                browser.activate(label)
            browser.until("$('[name=files][value=delete]')?.click() ?? $('[value=delete]:checked')")
            browser.activate("Leave")
            browser.wait_for("Delete 5 ignored paths", ".question")
            listed, = browser.texts("dialog pre")
            assert named_in(listed) == [RULES, "<b> Run: peerfs status.o", *TOPMOST[1:]]
            look(browser, "leave-ignored")
            assert browser.answer("Delete", answer)[1] == "No"
            if answer == "No":
                browser.wait_for("nothing was changed", "dialog")
                look(browser, "leave-cancelled")
                assert_has_stayed(lap)
                browser.activate("Close")
                browser.activate("Overview")
        browser.activate("Done")
    assert not lap.json("status")["folders"]
