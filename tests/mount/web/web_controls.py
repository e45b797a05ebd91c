# SPDX-License-Identifier: MIT
"""The page offers no control that cannot work, and a double tap acts once."""

import os

import pytest

from daemons import sync
from devices import eventually, helper, pair, write
from web_layout import PHONE, close, look, shows
from webpage import Browser, Listener, Server, hexed


@helper
def conflict(a, b, name, base, mine, theirs):
    write(a.path(name), base)
    sync(a, b)
    b.run("fetch", b.path(name))
    b.run("pause")
    write(a.path(name), mine)
    write(b.path(name), theirs)
    eventually(lambda: not a.status()["files_unsealed"] + b.status()["files_unsealed"])
    b.run("resume")
    eventually(lambda: a.status()["conflicts"], what="the conflict")


@pytest.mark.slow(4)
def only_text_is_merged(make):
    a, b = pair(make)
    conflict(a, b, "photo.png", b"\x89PNG\0base", b"\x89PNG\0mine", b"\x89PNG\0theirs")
    with Server(a) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.activate("Conflicts")
        browser.wait_for("Keep both", ".conflict")
        browser.until("!/Merge|Compare|compare/.test($('.conflict').innerText)")
        look(browser, "picture-conflict")
        a.run("resolve", a.path("photo.png"), "--keep", "mine")
        conflict(a, b, "notes", b"a\n\xe9\nc\n", b"A\n\xe9\nc\n", b"a\n\xe9\nC\n")
        shows(browser, ".conflict h2 strong", ["notes"])
        browser.activate("Merge…")
        shows(browser, "dialog pre", ["A\n\\xe9\nC\n"])


@helper
def double_tap(browser, selector):
    """Both taps get their time here, so that a slow machine does not separate them."""
    box = browser.run("return document.querySelector(arguments[0]).getBoundingClientRect()",
                      selector)
    now = browser.run("return Date.now() / 1000")
    for count in 1, 2:
        for kind in "mousePressed", "mouseReleased":
            browser.devtools("Input.dispatchMouseEvent", type=kind, button="left", clickCount=count,
                             x=box["x"] + box["width"] / 2, y=box["y"] + box["height"] / 2,
                             timestamp=now + count / 10)


@pytest.mark.slow(4)
def a_double_tap_on_delete_opens_nothing(make):
    a = make("alpha")
    a.create()
    for number in range(20):
        write(a.path(f"{number:02}.txt"), b"text")
    with Server(a) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        for label in "Files", "Details of 00.txt", "Delete":
            browser.activate(label)
        browser.until("$('dialog .primary.danger')")
        browser.run("document.querySelector('main').addEventListener('click',"
                    " () => { window.wasHit = true; }, { capture: true })")
        double_tap(browser, "dialog .primary.danger")
        browser.wait_for(": done", "#notice")
        assert not browser.run("return window.wasHit") and not browser.texts("dialog[open]")
    assert len(os.listdir(a.dir)) == 19


@pytest.mark.slow(4)
def files_that_are_elsewhere_cannot_be_kept_offline(make):
    a, b = pair(make, working_set="0")
    write(a.path("video"), os.urandom(1 << 20))
    sync(a, b)
    a.stop()
    eventually(lambda: not b.connected(), what="the disconnection")
    write(b.path("unsent"), b"text")
    with Server(b) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        for label in "Files", "Settings", "Leave the folder", "Leave":
            browser.activate(label)
        browser.wait_for("Connect a computer that has them", "dialog")
        browser.until("$('dialog .failure')")
        look(browser, "leave-offline")
        assert "Leave anyway" not in browser.texts("dialog[open]")[0]
        close(browser)
    assert b.status()["mount"]


@pytest.mark.slow(3)
def a_suspended_link_is_readable_on_a_phone(make):
    a = make("alpha")
    a.create()
    write(a.path("f"), b"text")
    with Listener(a, "--links") as server, Browser() as browser:
        link = server.call("link_create", path_hex=hexed("docs/f"), seconds=600)
        os.unlink(a.path("f"))
        browser.devtools("Emulation.setDeviceMetricsOverride", width=PHONE, height=800,
                         deviceScaleFactor=1, mobile=True)
        browser.open(server.url + link["url"].removeprefix("./"))
        browser.wait_for("is suspended", "p")
        assert browser.run("return innerWidth") == PHONE
        look(browser, "suspended-link")
