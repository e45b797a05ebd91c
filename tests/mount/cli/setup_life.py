# SPDX-License-Identifier: MIT
# Not in the default check: it boots three computers, or starts Chromium.
"""Three computers, two folders, the recovery page and a later folder, with few questions."""

import contextlib
import os
import tempfile

import pytest

import machine
from adopting import put
from computers import Computer
from devices import eventually, read
from setting_up import CODE, recovery_words, switch
from terminal import RECOVERY_OFFER
from web_layout import PHONE, look
from webpage import ENTER, Browser, Server


@pytest.mark.slow(10)
def on_terminals():
    """The set-up takes at most 8 commands and 10 questions."""
    terminals = []

    def start(computer, line):
        terminals.append(computer.start(line))
        return terminals[-1]

    def pair(joiner, options):
        inviting = start(desktop, "peerfs invite --all").expect(CODE.search)
        joining = start(joiner, f"peerfs join {CODE.search(inviting.text)[0]} {options}")
        inviting.answer("y", "y")
        print(joining.accept_defaults(autostart="").finish())
        return inviting

    def output_of(computer, line):
        return computer.start(line).finish(None)

    machine.sh(*"ip link add lan up type bridge".split())
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, contextlib.ExitStack() as stack:
        desktop, laptop, nas = (
            Computer(name, stack.enter_context(machine.booted(systemd=True)), disk)
            for name in ("desktop", "laptop", "nas"))
        desktop.start("for p in Documents Pictures; do mkdir $p; echo $p >$p/file; done").finish()
        laptop.start("mkdir Music; echo Music >Music/file").finish()
        for words in "docs Documents", "pics Pictures":
            start(desktop, f"peerfs create {words}").accept_defaults(autostart="").finish()
        inviting = pair(laptop, "")
        assert RECOVERY_OFFER in inviting.question()
        inviting.answer("").expect("to cancel: ")
        assert inviting.type(recovery_words(inviting.text) + "\n").finish().count("owner key") == 2
        assert RECOVERY_OFFER not in pair(nas, "--keep").finish()
        questions = sum(terminal.answered for terminal in terminals) + 1  # and the words
        assert len(terminals) <= 8 and questions <= 10, (len(terminals), questions)
        for computer in desktop, nas:
            assert "no" in output_of(computer, "peerfs config get device.port_mapping").split()

        desktop.start("mkdir Videos; echo Videos >Videos/file").finish()
        text = desktop.start("peerfs create videos Videos").answer("").finish()
        assert text.count("[Y/n]") == 1 and 'the owner key of "videos"' in text
        eventually(lambda: "is safe" in output_of(
            desktop, "peerfs wait videos --copies 1 --timeout 2s && echo is safe"))
        creating = laptop.start("peerfs create music Music")
        assert "Offered to desktop, as admin" in creating.plan() and "router" not in creating.text
        creating.answer("n").finish(1)
        laptop.start("peerfs config unset device.port_mapping").finish()
        laptop.start("peerfs config set device.dht_nodes 127.0.0.1:1").finish()
        laptop.start("peerfs create music Music").change("Away from home").answer("").finish()
        assert "yes" in output_of(laptop, "peerfs config get device.port_mapping").split()
        machine.sh("ip", "link", "delete", "desktop")
        assert output_of(laptop, "cat Documents/file Pictures/file") == "Documents\nPictures\n"
        assert "Videos\n" in output_of(nas, "cat [Vv]ideos/file")


@pytest.mark.slow(25)
@pytest.mark.full
def in_the_browser(make):
    """The same life needs no terminal, and shows no command."""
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
        first.wait_for("has 1 recovery key: sheet-", ".settings")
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
