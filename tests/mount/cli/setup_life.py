# SPDX-License-Identifier: MIT
"""Three computers, two folders, the recovery paper and a later folder, with few questions."""

import contextlib
import os

import pytest

from adopting import put
from devices import eventually, read
from setting_up import recovery_words, switch
from terminal import RECOVERY_OFFER
from web_layout import PHONE, look
from webpage import ENTER, Browser, Server


@pytest.mark.slow(25)
@pytest.mark.full
def in_the_browser(make):
    """The page needs no terminal, and shows no command.  household_life.py uses terminals."""
    def finish(browser, step):
        browser.wait_for("Done", "dialog")
        look(browser, step)
        assert "run:" not in (text := browser.texts("dialog[open]")[0]).lower(), text
        browser.activate("Done")

    def confirm(browser, title, step):
        browser.wait_for(title, ".plan")
        for size in (PHONE, 700), (1280, 800):
            browser.resize(*size)
            look(browser, step)
        browser.answer(title, title.split()[0])
        finish(browser, step + "-done")

    def create(place):
        put(f"{desktop.dir}/{place}", {"file": place.encode()})
        first.activate("Create a folder")
        first.until("document.activeElement.name === 'path'")  # The first field gets the focus.
        first.press(f"'~/{place}'" + ENTER)
        confirm(first, f'Create the folder "{place}"', "create")
        first.wait_for(place, "main a")  # "Add a computer" offers the folders of the overview.

    def pair():
        first.activate("Add a computer")
        first.until("$('[name=kind]')")
        first.run("document.querySelector('[name=kind][value=own]').click()")
        first.activate("Show a code")
        first.wait_for("-", ".words")
        second.activate("Join a folder")
        second.fill("[name=at]", "127.0.0.1")
        second.fill("[name=code]", first.texts(".words")[0] + ENTER)
        first.answer("as admin", "Yes")

    def say_whose_computer_it_is():
        second.wait_for("your own computer?", ".question")
        look(second, "whose")
        assert second.answer('Is "desktop" your own computer?', "Yes")[1] == ""  # no default

    desktop, laptop, nas = devices = [make(name) for name in ("desktop", "laptop", "nas")]
    for device in devices:
        os.mkdir(device.dir)
        device.environ["HOME"] = device.dir
        device.run("daemon", "start")
    with contextlib.ExitStack() as stack:
        pages = {device: stack.enter_context(Server(device)).url for device in devices}
        first, second = stack.enter_context(Browser()), stack.enter_context(Browser())
        first.open(pages[desktop])
        create("Documents")
        create("Pictures")
        second.open(pages[laptop])
        put(laptop.path("Documents"), {"letter": b"from the laptop"})
        pair()
        say_whose_computer_it_is()
        second.wait_for(f"Choose Join to share your files in {laptop.path('Documents')}", ".plan")
        second.press(ENTER)  # That alone shares nothing.
        assert second.texts(".plan [name=adopt]:checked") and not second.texts(".plan .primary")
        confirm(second, 'Join 2 folders from "desktop"', "join")
        first.answer(RECOVERY_OFFER)
        first.wait_for("Recovery paper", ".sheet")
        look(first, "recovery-page")
        first.fill("[name=words]", recovery_words(first.texts("dialog[open]")[0]) + ENTER)
        finish(first, "paired")
        second.open(pages[nas])
        pair()
        say_whose_computer_it_is()
        switch(second, "keep_new", True)
        confirm(second, 'Join 2 folders from "desktop"', "join")
        finish(first, "paired")
        create("Videos")
        second.open(pages[laptop])
        second.activate("Accept")
        confirm(second, 'Join the folder "Videos" from "desktop"', "offer")
        first.activate("Documents")
        first.activate("Settings")
        first.wait_for("You have a recovery paper: sheet-", ".settings")
    assert "desktop" in [one["name"] for one in laptop.json("own")["computers"]]
    eventually(lambda: read(desktop.path("Documents", "letter")) == b"from the laptop")
    assert all("owner_key" in desktop.status(name) for name in ("Documents", "Pictures"))
    for name in "Documents", "Pictures", "Videos":
        eventually(lambda name=name: desktop.status(name)["keepers"] == 2, what="the other keepers")
        desktop.run("wait", name, "--copies", "2")
        assert all(device.status(name)["keeps"] for device in devices)
    desktop.stop()
    for name in "Documents", "Pictures", "Videos":
        assert read(laptop.path(name, "file")) == name.encode()
