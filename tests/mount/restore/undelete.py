# SPDX-License-Identifier: MIT
"""A removed file comes back without a download, and a restore that stops can be finished."""

import os
import shutil

import pytest

from adopting import put
from daemons import sync
from devices import eventually, helper, pair, read, write
from freedesktop import meet
from small_disks import small_store
from web_layout import DESKTOP, PHONE, look
from webpage import Browser, Server

PHOTOS = {name: os.urandom(300_000) for name in ("trip/1.jpg", "trip/2.jpg", "trip/raw/3.jpg")}


@helper
def remove_on_keeper(keeper, laptop, files):
    keeper.run("keep", keeper.dir, "all")
    put(keeper.dir, files)
    sync(keeper, laptop)
    shutil.rmtree(keeper.path("trip"))
    sync(keeper, laptop)


@helper
def switch_off(keeper, laptop):
    keeper.stop()
    eventually(lambda: not laptop.connected(), what="the disconnection")


@helper
def removed(device):
    answer = device.json("versions", device.dir)
    return sorted(entry["name"] for entry in answer["ended"] + answer["removed_below"]
                  if entry["state"] == "removed")


def a_keeper_confirms_the_contents(make):
    a, b = pair(make, working_set="0")
    video = os.urandom(24 << 20)
    remove_on_keeper(a, b, {"trip/video": video, **PHOTOS})
    assert b.json("restore", b.path("trip/video"))["elsewhere"] == len(video)
    assert b.json("restore", b.path("trip"))["restored"] == 4
    assert removed(b) == []
    sync(b, a)
    assert read(a.path("trip/video")) == video
    b.run("restore", b.path("trip"), code=2)


@pytest.mark.racing
def a_restore_ends_only_after_the_promise(make):
    """The keeper's receipts do not stop its collector, so they are not enough."""
    a, b = pair(make, working_set="0")
    remove_on_keeper(a, b, PHOTOS)
    for name in PHOTOS:
        b.run("restore", b.path(name))
        assert os.getxattr(b.path(name), "user.peerfs.holders") == b"alpha"


def contents_are_unconfirmed_while_the_keeper_is_off(make):
    """Another member takes the changes, which is not enough."""
    a, b = pair(make, working_set="0")
    c = make("gamma")
    c.join(a.invite())
    remove_on_keeper(a, b, PHOTOS)
    meet(b, c)
    a.stop()
    eventually(lambda: b.status()["connected"] == 1, what="the disconnection")
    b.run("restore", b.path("trip"), code=3)
    assert "3 restored files are not confirmed" in b.error and "connect alpha" in b.error
    assert "not on this computer, and no full copy has confirmed them" in b.run("status", code=None)
    b.run("wait", "--pushed")
    b.run("wait", "--ready", "--timeout", "1s", code=7)
    eventually(lambda: b.status()["ready"]["text"].startswith("3 files not confirmed"))
    a.start()
    b.run("wait", "--ready", b.path("trip"))
    assert "no full copy" not in b.run("status")
    assert {name: read(b.path(name)) for name in PHOTOS} == PHOTOS


@helper
def erase_history(keeper):
    def is_erased():
        keeper.run("gc", "docs", "--older-than", "0")
        packs = os.scandir(os.path.join(keeper.status()["store"], "packs"))
        return sum(pack.stat().st_blocks for pack in packs) * 512 < 200_000

    eventually(is_erased, what="the collection")


def a_file_that_the_keeper_has_erased_stays_removed(make):
    a, b = pair(make, working_set="0")
    remove_on_keeper(a, b, PHOTOS)
    sync(b, a)
    erase_history(a)
    b.run("restore", b.path("trip/1.jpg"), code=3)
    assert "no full copy has them" in b.error and not os.path.exists(b.path("trip/1.jpg"))


def the_keeper_erases_the_contents_before_it_hears_of_the_restore(make):
    a, b = pair(make, working_set="0")
    remove_on_keeper(a, b, PHOTOS)
    sync(b, a)
    erase_history(a)
    b.run("pause")
    eventually(lambda: not a.connected(), what="the disconnection")
    b.run("restore", b.path("trip"), code=3)
    b.run("resume")
    b.run("wait", "--ready", code=4)
    assert "3 files not confirmed: no full copy has the contents" in b.error
    assert "trip/" in b.run("status", code=None)
    b.run("restore", b.path("trip"), "--at", "now", code=3)
    assert "not confirmed, because alpha no longer has them" in b.error
    shutil.rmtree(b.path("trip"))
    b.run("wait", "--ready")


def a_second_restore_adds_only_what_is_missing(make):
    """Without a keeper, the files must be downloaded, so the first restore leaves them out."""
    a, b = pair(make, working_set="0")
    put(a.dir, {"trip/notes": b"old", **PHOTOS})
    sync(a, b)
    shutil.rmtree(a.path("trip"))
    sync(a, b)
    switch_off(a, b)
    b.run("restore", b.path("trip"), code=3)
    assert "To finish, restore it again" in b.error and removed(b) == sorted(PHOTOS)
    write(b.path("trip/notes"), b"edited")
    a.start()
    eventually(b.connected, what="the session")
    assert b.json("restore", b.path("trip"))["restored"] == 3
    assert {name: read(b.path(name)) for name in PHOTOS} == PHOTOS
    assert read(b.path("trip/notes")) == b"edited" and removed(b) == []


@pytest.mark.slow(4)
def the_page_finishes_a_restore(make):
    a, b = pair(make, working_set="0")
    remove_on_keeper(a, b, PHOTOS)
    switch_off(a, b)
    with Server(b) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.wait_for("docs")
        browser.run("location.hash = '#files?folder=docs&list=removed'")
        browser.tap("Restore trip")
        browser.tap("Restore")
        browser.wait_for("To finish, connect alpha", "#notice .warning")
        browser.wait_for("No removed files")
        look(browser, "unconfirmed")
        for name in "trip/1.jpg", "trip/raw/3.jpg":
            os.unlink(b.path(name))
        a.start()
        eventually(b.connected, what="the session")
        browser.run("location.hash = '#files?folder=docs'")
        browser.activate("Details of trip")
        browser.wait_for("Restore all removed files", "dialog")
        look(browser, "details")
        browser.tap("Restore all removed files")
        browser.wait_for("1.jpg\nraw/3.jpg", "dialog pre")
        for width in PHONE, DESKTOP:
            browser.resize(width, 800)
            look(browser, "restore-all")
        browser.tap("Restore")
        browser.wait_for(": done", "#notice .good")
    assert {name: read(b.path(name)) for name in PHOTOS} == PHOTOS


@pytest.mark.slow(5)
def finishing_a_restore_brings_back_nothing_else(make):
    """One file is deleted on purpose before the directory, and one after the first restore."""
    a, b = pair(make, working_set="0")
    put(a.dir, {"trip/before": b"unwanted", "trip/after": b"unwanted", **PHOTOS})
    os.unlink(a.path("trip/before"))
    put(a.dir, {"trip/notes": b"later work"})
    sync(a, b)
    shutil.rmtree(a.path("trip"))
    sync(a, b)
    switch_off(a, b)
    b.run("restore", b.path("trip"), code=3)
    os.unlink(b.path("trip/after"))
    a.start()
    eventually(b.connected, what="the session")
    with Server(b) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        for label in "Files", "Details of trip", "Finish the restore":
            browser.activate(label)
        browser.wait_for("3 removed items", "dialog")
        assert sorted(browser.texts("dialog pre")[0].split()) == [
            name.removeprefix("trip/") for name in sorted(PHOTOS)]
        look(browser, "finish-restore")
        browser.activate("Restore")
        browser.wait_for(": done", "#notice .good")
    assert {name: read(b.path(name)) for name in PHOTOS} == PHOTOS
    assert not os.path.exists(b.path("trip/before")) and not os.path.exists(b.path("trip/after"))


def a_replacement_that_cannot_fit_is_not_downloaded(make):
    a, b = make("alpha"), make("beta")
    a.create()
    a.run("keep", a.dir, "all")
    for data in os.urandom(72 << 20), b"new":
        write(a.path("video"), data)
        eventually(lambda: not a.status()["files_unsealed"], what="the version")
    with small_store(b, "64M") as store:
        b.join(a.invite())
        sync(a, b)
        before = shutil.disk_usage(store).used
        b.run("restore", b.path("video"), code=None)
        assert b.code and "full copy, such as alpha" in b.error
        assert read(b.path("video")) == b"new"
        assert shutil.disk_usage(store).used - before < 8 << 20


def removals_are_found_in_directories_that_two_devices_made(make):
    a, b = pair(make)
    b.run("pause")
    eventually(lambda: not a.connected(), what="the disconnection")
    put(a.dir, {"trip/1/a": b"a", "trip/3/c": b"c", "trip/3.jpg": b"x", "trip/both/d": b"d"})
    put(b.dir, {"trip/2/b": b"b", "trip/3": b"a file", "trip/both/deep/e": b"e"})
    b.run("resume")
    sync(a, b)
    sync(b, a)
    names = ["trip/1/a", "trip/2/b", "trip/3/c", "trip/both/d", "trip/both/deep/e"]
    for name in names:
        os.unlink(a.path(name))
    assert removed(a) == names
