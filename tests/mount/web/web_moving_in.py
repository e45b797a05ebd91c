# SPDX-License-Identifier: MIT
"""The page merges a computer's own copy into a folder, and shows the files that differ."""

import os

import pytest

from adopting import contents, put, seal
from devices import eventually, helper, read
from web_layout import look
from webpage import ENTER, Browser, Server

MARKUP = "<b>list: peerfs conflicts"


@helper
def join_on_page(browser, invitation, place):
    browser.activate("Join a folder")
    browser.fill("[name=path]", place)
    browser.paste("[name=code]", invitation)
    browser.press(ENTER)


@pytest.mark.slow(8)
def two_folders_become_one_and_the_newer_thesis_is_found(make):
    desk, lap = make("desk"), make("lap")
    for device, thesis in (desk, b"chapter 1\n"), (lap, b"chapter 1\nchapter 2\n"):
        put(device.dir, {"thesis.tex": thesis, MARKUP: device.name.encode()})
        device.run("create", "docs", device.dir, "--adopt", "--keep")
    os.utime(desk.path("thesis.tex"), (0, 1_600_000_000))
    seal(desk)
    with Server(lap) as server, Browser() as browser:
        browser.open(server.url)
        join_on_page(browser, desk.invite(), lap.dir)
        browser.wait_for("removed files is deleted", "dialog")
        look(browser, "merge-question")
        assert browser.answer(f"Merge {lap.dir}", "Yes")[1] == ""  # There is no default.
        browser.wait_for(".before-peerfs-2", ".plan")
        look(browser, "merge-plan")
        browser.answer("Join the folder", "Join")
        browser.wait_for("Done", "dialog")
        look(browser, "merge-result")
        listed, = browser.texts("dialog > .transcript > pre")
        assert "thesis.tex and thesis (from lap).tex [newer]" in listed and MARKUP in listed
        assert "open “Conflicts”" in browser.texts("dialog")[0]
        browser.activate("Done")
        browser.wait_for("2 conflicts")
        look(browser, "merge-overview")
        browser.activate("Conflicts")
        browser.activate("thesis.tex")
        browser.wait_for("chapter 2", ".conflict")
        look(browser, "merge-conflict")
        card, = (text for text in browser.texts(".conflict") if "chapter 2" in text)
        assert "2020" in card and "Keep both" in card and "Merge" not in card
        browser.activate("Keep this version from lap")
        browser.activate("Resolve")
        eventually(lambda: read(desk.path("thesis.tex")) == b"chapter 1\nchapter 2\n")
        assert len(contents(desk.dir)) == 3 and not browser.complaints()


@pytest.mark.slow(8)
def a_nas_merges_its_own_files_with_a_button(make):
    desk, nas = make("desk"), make("nas")
    desk.create()
    nas.join(desk.invite())
    desk.run("role", "nas", "admin")
    eventually(lambda: nas.status()["role"] == "admin")
    for device, other in (desk, nas), (nas, desk):
        device.run("own", other.name, "yes")
    shares = nas.dir + "-shares"
    put(shares, {"pics/wedding": b"only here"})
    nas.run("config", "set", "device.keep_offers", shares)
    desk.run("create", "pics", desk.dir + "-pics", "--keep", "--to", "nas")
    with Server(nas) as server, Browser() as browser:
        browser.open(server.url)
        browser.wait_for(f"{shares}/pics had files of its own")
        look(browser, "nas-warning")
        browser.activate("Add the files to the folder")
        browser.wait_for("Done", "dialog")
        look(browser, "nas-result")
        eventually(lambda: read(desk.dir + "-pics/wedding") == b"only here")
