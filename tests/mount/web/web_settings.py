# SPDX-License-Identifier: MIT
"""A folder's settings on the page: history, rate limits, copies, pins and owner keys."""

import os

import pytest

from devices import eventually, helper, read, write
from papers import create, make_own, name_of, owners, share
from terminal import Terminal
from web_layout import PHONE, look
from webpage import ENTER, Browser, Server

SIZE = 300000
USAGE = 2


def is_here(device, name):
    return os.getxattr(device.path(name), "user.peerfs.state") == b"local"


def setting(device, key):
    return device.json("config", "get", f"folder.docs.{key}")["value"]


def open_settings(browser, server):
    browser.resize(PHONE, 800)
    browser.open(server.url)
    browser.activate("docs")
    browser.activate("Settings")


@helper
def two_keepers(make):
    """The laptop has read "used" and pinned "pinned".  "twin" has the contents of "used"."""
    nas, lap = make("nas"), make("lap")
    nas.create()
    nas.run("keep", "docs", "all")
    for name in "used", "pinned", "idle":
        write(nas.path(name), os.urandom(SIZE))
    # Files that are stored at the same time share no chunks.
    eventually(lambda: not nas.status()["files_unsealed"])
    write(nas.path("twin"), read(nas.path("used")))
    lap.run("join", nas.invite(), lap.dir, "--keep")
    eventually(lambda: all(is_here(lap, name) for name in ("used", "pinned", "idle", "twin")))
    lap.run("wait", "docs", "--copies", "1")
    read(lap.path("used"))
    lap.run("pin", lap.path("pinned"))
    return nas, lap


def evicting_unused_files_leaves_the_others(make):
    _, lap = two_keepers(make)
    lap.run("evict", "docs", "--unused", code=3)
    lap.run("evict", "docs", "--unused", "--force", code=USAGE)
    lap.run("keep", "docs", "none")
    lap.run("wait", "docs", "--copies", "1")
    assert is_here(lap, "idle")
    for path in lap.path("twin"), "docs", "docs":
        lap.run("evict", path, "--unused")
        assert is_here(lap, "used") and is_here(lap, "pinned")
    assert not is_here(lap, "idle")
    assert "opened recently take 585 KiB. To free them too, run" in lap.run(
        "evict", "docs", "--unused")
    assert "1 file (292 KiB) is pinned" in lap.run("evict", "docs")
    assert not is_here(lap, "used") and is_here(lap, "pinned")
    lap.run("evict", lap.path("pinned"), code=3)


@pytest.mark.slow(3)
def adopting_or_copying_a_file_does_not_open_it(make):
    lap, nas = make("lap"), make("nas")
    names = "adopted", "viewed", "edited", ".git/objects/pack", "copied"
    os.makedirs(lap.dir, exist_ok=True)
    for name in names[:3]:
        write(lap.path(name), os.urandom(SIZE))
    lap.run("create", "docs", lap.dir, "--adopt", "--move")
    os.makedirs(lap.path(".git/objects"))
    for name in names[3:]:
        write(lap.path(name), os.urandom(SIZE))
    nas.run("join", lap.invite(), nas.dir, "--keep")
    lap.run("keep", "docs", "none")
    lap.run("wait", "docs", "--copies", "1")
    read(lap.path("viewed"))
    write(lap.path("edited.new"), read(lap.path("edited"))[::-1])
    os.rename(lap.path("edited.new"), lap.path("edited"))
    lap.run("wait", "docs", "--copies", "1")
    lap.run("evict", "docs", "--unused")
    assert [name for name in names if is_here(lap, name)] == ["viewed", "edited"]


@pytest.mark.slow(5)
def storing_on_demand_offers_to_free_the_space(make):
    nas, lap = two_keepers(make)
    with Server(lap) as server, Server(nas) as last, Browser() as browser:
        open_settings(browser, server)
        browser.activate("Store on demand")
        browser.activate("Stop keeping")
        browser.wait_for("Free the space now?", "dialog")
        look(browser, "offer-to-free")
        assert not lap.status()["keeps"] and is_here(lap, "idle")
        browser.activate("Free the space")
        browser.wait_for("Freed 292 KiB", "dialog")
        look(browser, "freed")
        assert [is_here(lap, name) for name in ("idle", "used", "pinned")] == [False, True, True]
        assert browser.answer("opened recently take 585 KiB", "Yes")[1] == "No"
        browser.activate("Done")
        assert [is_here(lap, name) for name in ("used", "pinned")] == [False, True]

        eventually(lambda: not nas.status()["keepers"])
        open_settings(browser, last)
        browser.activate("Store on demand")
        browser.activate("Stop keeping")
        browser.wait_for("last full copy", ".question")
        look(browser, "last-copy")
        assert browser.answer("last full copy")[1] == "No"
        browser.wait_for("nothing was changed", "dialog")
        assert nas.status()["keeps"]


@pytest.mark.slow(5)
def a_selection_is_pinned_on_a_full_copy_and_freed_later(make):
    nas, lap = two_keepers(make)

    def select(browser, *labels):
        for label in "Select", *labels:
            browser.activate(label)

    with Server(lap) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.activate("Files")
        select(browser, "twin", "used")
        look(browser, "selection-to-pin")
        browser.activate("Always Keep Here")
        browser.wait_for("2 items: done", "#notice")
        lap.run("keep", "docs", "none")
        lap.run("wait", "docs", "--copies", "1")
        lap.run("evict", "docs", "--unused")
        assert [is_here(lap, name) for name in ("idle", "twin", "used")] == [False, True, True]
        lap.run("fetch", lap.path("idle"))
        nas.stop()
        eventually(lambda: not lap.connected(), what="the disconnection")
        browser.send("/refresh")
        select(browser, "idle", "Free Space")
        browser.wait_for("idle: not finished", "#notice .warning")
        look(browser, "freed-later")
        nas.start()
        eventually(lambda: not is_here(lap, "idle"))
        lap.run("fetch", lap.path("idle"))
        browser.send("/refresh")
        for label in "More actions", "Free Space":
            browser.activate(label)
        browser.wait_for(": done", "#notice .good")
        assert [is_here(lap, name) for name in ("idle", "pinned")] == [False, True]


@pytest.mark.slow(4)
def the_history_and_the_rates_can_be_set(make):
    a = make("alpha")
    a.create()
    a.run("limit", "docs", "--down", "2MB/s")
    with Server(a) as server, Browser() as browser:
        open_settings(browser, server)
        look(browser, "settings")
        browser.activate("Length of the history")
        browser.wait_for("this computer only", "dialog")
        browser.until("$('[name=days]').value === '30'")
        browser.fill("[name=days]", "90" + ENTER)
        browser.wait_for("saved", "#notice")
        longer = setting(a, "keep_versions")
        browser.activate("Length of the history")
        browser.until("$('[name=days]')?.value === '90'")
        browser.fill("[name=days]", "7" + ENTER)
        browser.wait_for("more than 7 days ago, for good", "dialog")
        browser.until("!$('dialog .loading') && !$('dialog .failure')")
        look(browser, "shorter-history")
        assert setting(a, "keep_versions") == longer
        browser.activate("Shorten the history")
        eventually(lambda: setting(a, "keep_versions").rstrip("d") == "7")
        browser.until("!$('dialog[open]')")

        browser.activate("Rate limits")
        browser.until("$('[name=down]')?.value === '2 MB/s'")
        browser.fill("[name=up]", "fast" + ENTER)
        browser.wait_for("fast", "dialog .failure")
        look(browser, "limits")
        browser.fill("[name=down]", "")
        browser.fill("[name=up]", "8 Mbit/s" + ENTER)
        browser.until("!$('dialog[open]')")
        assert [setting(a, key) for key in ("up", "down")] == ["1000000", "0"]


@pytest.mark.slow(4)
def a_directory_is_pinned_from_its_menu_and_named_by_its_files(make):
    a = make("alpha")
    a.create()
    os.makedirs(a.path("trip/day"))
    write(a.path("trip/day/photo"), os.urandom(SIZE))
    with Server(a) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        for label in "docs", "trip":
            browser.activate(label)
        browser.wait_for("trip", ".crumbs")
        browser.activate("More actions")
        browser.wait_for("Always Keep Here", "dialog")
        look(browser, "directory-menu")
        browser.activate("Always Keep Here")
        browser.wait_for("done", "#notice")
        assert os.getxattr(a.path("trip"), "user.peerfs.pin") == b"keep"
        browser.wait_for("pinned", "table")
        browser.activate("day")
        browser.activate("Details of photo")
        browser.wait_for("because the directory trip is", "dialog")
        look(browser, "inherited-pin")
        browser.activate("Stop keeping trip here")
        eventually(lambda: os.getxattr(a.path("trip/day/photo"), "user.peerfs.pin") == b"auto")


@pytest.mark.slow(4)
def one_button_trusts_a_new_paper_in_all_folders(make):
    desk, nas = make("desk"), make("nas")
    folders = "docs", "pics"
    create(desk, "docs")
    old = name_of(desk.run("recovery", "--print", "--paper"))
    create(desk, "pics", "--paper")
    for folder in folders:
        share(desk, nas, folder)
    make_own(desk, nas)
    eventually(lambda: set(owners(nas).values()) == {old})
    new = name_of(desk.run("recovery", "--print", "--paper", "--replace"))
    eventually(lambda: all(nas.status(folder)["other_owner_keys"] for folder in folders))
    with Server(nas) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.wait_for("Trust that recovery paper")
        look(browser, "new-paper")
        assert [text for text in browser.texts("button") if "Trust" in text] == [
            "Trust that recovery paper"]
        browser.activate("Trust that recovery paper")
        browser.answer("Any holder of that paper", "Yes")
        browser.activate("Done")
    assert owners(nas) == dict.fromkeys(folders, new)


def a_reader_is_not_promised_a_full_copy(make):
    a, b = make("alpha"), make("beta")
    a.create()
    text = Terminal(b, "join", a.invite("--role", "reader"), b.dir).accept_defaults().finish()
    assert "downloads every file" in text and "keeps a full copy" not in text
