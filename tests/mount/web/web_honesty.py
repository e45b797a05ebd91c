# SPDX-License-Identifier: MIT
"""The page's questions name what they do, and its messages say what has happened."""

import base64
import os
import subprocess

import pytest

from daemons import sync
from devices import eventually, helper, mounted, pair, read, write
from papers import create, name_of, owners
from setting_up import recovery_words
from stepped import Stepped
from web_layout import PHONE, close, look, shows
from webpage import ENTER, Browser, Server, hexed

PIXEL = base64.b64decode("iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mP8z8BQDwAE"
                         "hQGAhKmMIQAAAABJRU5ErkJggg==")


@helper
def visit(browser, server, *labels):
    browser.resize(PHONE, 800)
    browser.open(server.url)
    for label in labels:
        browser.activate(label)


@helper
def edit_apart(devices, contents):
    """Each device writes its own version of each file.  contents maps names to those versions."""
    for name in contents:
        write(devices[0].path(name), b"base\n")
    for device in devices[1:]:
        sync(devices[0], device)
        device.run("pause")
    for name, versions in contents.items():
        for device, data in zip(devices, versions):
            write(device.path(name), data)
    for device in devices:
        eventually(lambda d=device: not d.status()["files_unsealed"], what="sealing")
    for device in devices:
        device.run("resume")


@pytest.mark.slow(6)
def three_versions_are_one_choice(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    edit_apart([a, b, c], {"notes": [b"from alpha\n", b"from beta\n", b"from gamma\n"]})
    eventually(lambda: len(os.listdir(a.dir)) == 3, what="three versions")
    with Server(a) as server, Browser() as browser:
        visit(browser, server, "Conflicts")
        eventually(lambda: sorted(browser.texts(".side strong")) == [
            "Earlier version", "alpha", "beta", "gamma"], what="one card with all sides")
        assert len(browser.texts(".conflict")) == 1
        shows(browser, "header .badge", ["1"])
        look(browser, "three-versions")
        browser.activate("Keep this version from beta")
        browser.wait_for("and drops the versions from", "dialog")
        dropped = browser.texts("dialog")[0].partition("drops")[2]
        assert "alpha" in dropped and "gamma" in dropped and "beta" not in dropped
        look(browser, "three-versions-question")
        browser.activate("Resolve")
        browser.wait_for(": done", "#notice")
    assert os.listdir(a.dir) == ["notes"] and read(a.path("notes")) == b"from beta\n"


@pytest.mark.slow(10)
def a_conflict_says_why_it_shows_nothing(make):
    b, a = pair(make, working_set="0", read_timeout="1s")
    edit_apart([a, b], {"photo.png": [PIXEL + os.urandom(5000) for _ in "ab"],
                        "long.txt": [os.urandom(2000).hex().encode() for _ in "ab"],
                        "wide.txt": [text.encode("utf-16") for text in ("één", "twee")],
                        "overlap.txt": [b"one\n", b"two\n"]})
    eventually(lambda: a.status()["conflicts"] == 4, what="the conflicts")
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")

    def show(name):
        browser.until(f"[...document.querySelectorAll('.conflict h2 button')].some((one) => "
                      f"one.innerText.startsWith('{name}') && "
                      "(one.ariaExpanded === 'true' || one.click()))")

    with Server(a) as server, Browser() as browser:
        visit(browser, server, "Conflicts")
        show("wide.txt")
        browser.wait_for("Cannot compare: the file is not text in UTF-8", ".conflict")
        show("overlap.txt")
        browser.activate("Merge…")
        browser.wait_for("adjacent lines. Keep one of the versions, or keep both.", "dialog")
        close(browser)
        show("long.txt")
        browser.wait_for("/long", ".conflict .failure")
        show("photo.png")
        browser.wait_for("photo", ".side .failure")
        look(browser, "picture-away")
        b.start()
        browser.until("[...document.querySelectorAll('.side img')]"
                      ".filter((one) => one.naturalWidth).length === 2")


@pytest.mark.slow(6)
def a_folder_gets_its_own_owner_key(make):
    desk = make("desk")
    create(desk, "docs")
    paper = desk.run("recovery", "--print", "--paper")
    assert owners(desk) == {"docs": name_of(paper)}
    with Server(desk) as server, Browser() as browser:
        visit(browser, server, "Files", "Settings", "Print an owner key")
        browser.paste("[name=code]", paper)
        look(browser, "owner-key")
        browser.activate("Continue")
        browser.wait_for("sheet-", ".sheet")
        key = name_of(browser.texts(".sheet")[0])
        browser.fill("[name=words]", recovery_words(browser.texts("dialog[open]")[0]) + ENTER)
        browser.activate("Done")
    assert owners(desk) == {"docs": key} and key != name_of(paper)


@pytest.mark.slow(8)
def a_failed_leave_keeps_the_mount_and_a_lost_mount_has_a_button(make):
    a = make("alpha")
    a.create()
    create(a, "other")
    command = ["unshare", "-m", "--propagation", "private", "sh", "-c", "echo up; exec cat"]
    with Server(a) as server, Browser() as browser:
        with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE) as container:
            assert container.stdout.readline() == b"up\n"
            visit(browser, server, "docs", "Settings", "Leave the folder", "Leave")
            browser.wait_for("in use in the container", "dialog")
            assert mounted(a.dir)
            close(browser)
            a.run("umount", "docs", "--lazy")
            browser.activate("Overview")
            browser.wait_for("not mounted", ".folders")
            browser.activate("docs")
            browser.wait_for("not mounted", ".unmounted")
            look(browser, "unmounted")
            browser.activate("Mount the folder")
            browser.activate("Done")
            assert mounted(a.dir)
        for label in "Settings", "Leave the folder", "Leave", "Done":
            browser.activate(label)
        shows(browser, ".folders .title", ["other"])
        assert "Leave the folder" not in browser.texts("main")[0]


def a_leave_that_fails_after_the_unmount_mounts_again(make):
    """The only other member stops between the daemon's two checks."""
    a, b = pair(make)
    write(b.path("file"), b"text")
    sync(a, b)
    leaving = Stepped(b, "leave", "docs", "--yes").until(lambda: not mounted(b.dir))
    a.stop()
    eventually(lambda: not b.connected())
    assert "no connected computer" in leaving.finish(13)
    assert mounted(b.dir) and read(b.path("file")) == b"text"


@pytest.mark.slow(8)
def messages_use_the_words_of_the_page(make):
    a, _ = pair(make)
    write(a.path("latin.txt"), "café au lait".encode("latin-1"))
    for name in "secret", "gone":
        write(a.path(name), os.urandom(5000))
    os.unlink(a.path("gone"))
    write(a.path(".peerfsignore"), b"secret\n")
    a.run("ignore", "apply", a.dir, "--yes")
    with Server(a) as server, Browser() as browser:
        visit(browser, server, "Files", "latin.txt")
        browser.wait_for("This text is not UTF-8", ".viewer")
        close(browser)
        browser.activate("Removed")
        shows(browser, ".removed td.title", ["gone"])

        for label in "Settings", "Rate limits":
            browser.activate(label)
        browser.fill("[name=lan_down]", "fast" + ENTER)
        browser.wait_for('Cannot set the rate to "fast"', "dialog .failure")
        close(browser)
        browser.activate("Cache size")
        browser.fill("[name=size]", "huge" + ENTER)
        browser.wait_for("Cannot set the cache size to", "dialog .failure")
        close(browser)
        browser.activate("Length of the history")
        browser.fill("[name=days]", "7" + ENTER)
        browser.wait_for("Today, that frees no space.", "dialog")
        close(browser)
        browser.activate("Keep a full copy")
        browser.wait_for("Done", "dialog")
        look(browser, "kept")
        assert a.dir not in browser.texts("dialog[open]")[0]


SHOW_JOB = """return import("/questions.js").then(({ openJob }) =>
    openJob("Recover a folder", { job: 1, result: arguments[0] }))"""
ADVICE = "nas has not received the list of members. If it is on, run this command again."


@pytest.mark.slow(6)
def dialogs_keep_their_advice_focus_and_invitation(make):
    a = make("alpha")
    a.create()
    with Server(a) as server, Browser() as browser:
        server.call("invite", questions=True, title="Add a computer", folder=[hexed("docs")],
                    role=hexed("reader"))
        visit(browser, server, "Continue")  # as after a reload
        browser.answer("Show the recovery paper now?", "No")
        browser.until("$('dialog svg.qr') || $('dialog .question .primary')?.click()")
        browser.wait_for("within 24 hours", "dialog")
        assert browser.texts("dialog svg.qr")
        look(browser, "invitation-after-reload")
        close(browser)

        browser.run(SHOW_JOB, {"question": {"number": 1, "text": "Keep nas?"}})
        browser.until("document.activeElement.matches('dialog .question .summary')")
        browser.run(SHOW_JOB, {"exit": 0, "earlier": [{"text": ADVICE, "warning": True},
                                                      {"text": "revoked lap"}]})
        browser.wait_for("has not received the list", "dialog .earlier")
        assert "revoked" not in browser.texts("dialog[open]")[0]


@pytest.mark.slow(4)
def search_results_are_sorted_across_pages(make):
    a = make("alpha")
    a.create()
    for number in range(120):
        write(a.path(f"match {number}"), b"")
    with Server(a) as server, Browser() as browser:
        visit(browser, server, "Files")
        browser.fill("[type=search]", "match")
        browser.until("location.hash.endsWith('search=match') && !$('main .loading')")
        browser.activate("Next")
        shows(browser, ".files .opener", [f"match {number}" for number in range(100, 120)])


def a_finished_job_has_the_output_from_before_its_questions(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"secret\n")
    write(a.path("secret"), b"text")
    write(a.path(".peerfsignore"), b"")
    with Server(a) as server:
        job = server.call("share_local", questions=True, title="Share", path=hexed(a.dir))["job"]
        state = {}

        def poll(key, **request):
            state.update(server.call("job", job=job, **request))
            return key in state

        eventually(lambda: poll("question"))
        asked = state["output"]
        eventually(lambda: poll("exit", question=state["question"]["number"], answer=True))
    assert "secret" in str(asked) and state["earlier"] == asked
