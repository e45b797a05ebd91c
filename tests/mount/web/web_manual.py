# SPDX-License-Identifier: MIT
"""The page teaches what the manual teaches: the recovery paper, a rented server, plain advice."""

import os
import re
import shlex

import pytest

import messages
from devices import eventually, free_port, helper, write
from papers import create, owners
from setting_up import recovery_words
from web_layout import DESKTOP, PHONE, close, look, shows
from webpage import ENTER, Browser, Server

# Advice that has no fixed form, and advice that has one.
UNCHANGED = ["If it is gone for good, run this on an admin and try again: peerfs retire a docs",
             "An admin can extend it: peerfs until DEVICE DATE",
             "For more time, ask an admin to run: peerfs until a 2w",
             "To decide, run: peerfs accept DEVICE, or peerfs reject DEVICE",
             "To get one, invite it with a code: peerfs invite docs",
             "a is in no conflict: peerfs conflicts lists those there are"]
REWRITTEN = {"Raise folder.a.cache_size, or run: peerfs pin a":
             "Raise folder.a.cache_size, or choose “Always Keep Here” in its details.",
             "  To undo it: peerfs reject a": "  To undo it, see the overview."}
IN_PAGE_WORDS = {
    "record whose computer it is: peerfs label DEVICE PERSON":
    "record whose computer it is: choose “Name its person” under “Computers”.",
    "  1 file is being fetched. Run: peerfs wait /a --pulled":
    "  1 file is being fetched in the background",
    "it has ignored files. Adding --force deletes them.":
    "it has ignored files. Going on anyway deletes them.",
    "cache_size.txt exceeds cache_size (1 GiB)": "cache_size.txt exceeds the cache size (1 GiB)",
    "too few have it. Try again after: peerfs wait 'a b' --copies 2":
    "too few have it. Try again when they have fetched the files.",
    'Copy out the files with "peerfs export" first, then run: peerfs leave a --force':
    "To save the files, start again and choose “Keep the files”."}
CONTROL = (r"(?:choose|open|see|use) "
           r"(?:“|the overview|the details|the switch|the folder's “|that \w+ under)")


@helper
def see(browser, step):
    for width in PHONE, DESKTOP:
        browser.resize(width, 800)
        look(browser, step)


@helper
def copy_the_paper(browser, step):
    """Confirm the words that the page shows, and return them with the paper's name."""
    browser.wait_for("Recovery paper", ".sheet")
    see(browser, step)
    page, = browser.texts(".sheet")
    browser.fill("[name=words]", recovery_words(browser.texts("dialog[open]")[0]) + ENTER)
    browser.wait_for("Done", "dialog")
    see(browser, step + "-done")
    browser.activate("Done")
    return re.search(r"sheet-\w+", page)[0], re.findall("[a-z]+", re.sub("#.*", "", page))


@pytest.mark.slow(12)
def the_paper_has_a_standing_button(make):
    def assert_owns(name):
        shows(browser, ".group .settings strong", [f"You have a recovery paper: {name}"])
        assert set(owners(desk).values()) == {name}

    desk = make("desk")
    desk.create()
    create(desk, "pics")
    with Server(desk) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Computers and the recovery paper")
        browser.activate("Print my recovery paper")
        first, words = copy_the_paper(browser, "first-paper")
        assert len(words) == 24
        assert_owns(first)
        assert f"{first} (your recovery paper)" in desk.run("devices")
        see(browser, "computers-with-a-paper")

        job = server.call("paper", questions=True)  # An outdated tab still offers the first one.
        eventually(lambda: server.call("job", **job).get("exit"), what="the refusal")
        browser.activate("Replace my recovery paper")
        browser.until("document.activeElement.textContent === 'Keep my paper'")
        see(browser, "replace-paper")
        browser.press(ENTER)
        browser.until("!$('dialog[open]')")
        for label in "Replace my recovery paper", "The words are lost", "Make no paper":
            browser.activate(label)
        browser.wait_for("nothing was changed", "dialog")
        close(browser)
        assert_owns(first)

        for label in "Replace my recovery paper", "I have the words":
            browser.activate(label)
        browser.paste("[name=code]", " ".join(reversed(words)))
        browser.activate("Print a new paper")
        browser.wait_for("recovery paper", "dialog .failure")
        see(browser, "wrong-words")
        browser.paste("[name=code]", " ".join(words))
        browser.activate("Print a new paper")
        second, _ = copy_the_paper(browser, "second-paper")
        assert_owns(second)

        for label in "Overview", "docs", "Settings":
            browser.activate(label)
        browser.wait_for(second, ".settings")
        see(browser, "settings-with-a-paper")
        for label in "Replace my recovery paper", "The words are lost":
            browser.activate(label)
        third, _ = copy_the_paper(browser, "third-paper")
        assert set(owners(desk).values()) == {third} and len({first, second, third}) == 3
        assert not (complaints := browser.complaints()), complaints


@pytest.mark.slow(8)
def a_server_is_added_by_its_address(make):
    """The server cannot dial the desktop, as if that were behind a router."""
    desk, vps, port = make("desk"), make("vps"), free_port()
    desk.run("config", "set", "device.announce", f"127.0.0.1:{free_port()}")
    for device in desk, vps:
        device.run("config", "set", "device.beacons", "no")
    vps.run("config", "set", "device.listen", f"127.0.0.1:{port}")
    desk.create()
    create(desk, "pics")
    write(desk.path("letter"), os.urandom(100_000))
    with Server(desk) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Add a computer")
        browser.until("$('[name=kind][value=helper]')?.click() ?? $('[name=address]')")
        browser.fill("[name=address]", "no such; host" + ENTER)
        browser.until("$('dialog .failure')")
        see(browser, "server-wrong-address")
        assert not desk.json("invite", "docs", "--list")["folders"][0]["invitations"]
        browser.fill("[name=address]", f"127.0.0.1:{port}" + ENTER)
        browser.wait_for("On the server", "dialog")
        see(browser, "server-invitation")
        command, = browser.texts("dialog code")
        vps.run(*shlex.split(command)[1:])
        assert [(one["name"], one["role"]) for one in vps.json("status")["folders"]] == [
            ("docs", "helper"), ("pics", "helper")]

        close(browser)
        browser.activate("vps")
        browser.wait_for("It is invited to store your new folders")
        see(browser, "server")
        browser.activate("Keep a full copy of docs on vps")
        browser.wait_for(": done", "#notice")
        see(browser, "server-keeps")
        desk.run("wait", "docs", "--copies", "1")
        assert not (complaints := browser.complaints()), complaints


def assert_is_intact(original, shown):
    """Only "run" and a command may go, and a control may follow only where a clause starts."""
    kept = re.sub(r"(?i)\brun(?: here)?(?: there| on [^,:]+)?:|: (?=peerfs)", "\0", original)
    for part in re.split(r"\0 ?peerfs .*?(?:\.(?= |$)|$)", kept):
        assert "\0" in part or part.strip() in shown, (original, shown)
    for before, control in re.findall(rf"(?i)([^.]*?)\b({CONTROL})", shown):
        starts_clause = re.search(r"(?i)(^\s*|, |\b(can|then|or|and|first) )$", before)
        assert starts_clause or before + control in original, (original, shown)
        if before.endswith(", ") and before not in original and "“" not in before:
            assert re.fullmatch(r"\s*To [^,]*, ", before), (original, shown)


@pytest.mark.slow(4)
def every_message_stays_a_sentence(make):
    desk = make("desk")
    desk.run("daemon", "start")
    texts = messages.sentences() + [f"{label}: {command}" for label, command in messages.fixes()]
    with Server(desk) as server, Browser() as browser:
        def rewritten(originals, function="withControls"):
            return browser.run("""return import("/advice.js").then((advice) =>
                arguments[0].map((text) => advice[arguments[1]](text)))""", originals, function)

        browser.open(server.url)
        assert rewritten(UNCHANGED) == UNCHANGED
        assert rewritten(list(REWRITTEN)) == list(REWRITTEN.values())
        changed = [pair for pair in zip(texts, rewritten(texts)) if pair[0] != pair[1]]
        assert rewritten(list(IN_PAGE_WORDS), "withoutCommands") == list(IN_PAGE_WORDS.values())
        assert not re.search(r"Adding --force|\. Run: peerfs wait [^&]*$",
                             "\n".join(rewritten(texts, "withoutCommands")), re.MULTILINE)
        assert browser.run("""return import("/advice.js").then((advice) => {
            advice.adviseFor({ files_only: true, folders: [] });
            return advice.withoutCommands("it is full. To see why, run: peerfs status");
        })""") == "it is full. Ask the person who runs this server."
    assert len(texts) > 800 and len(changed) > 200
    for original, shown in changed:
        assert_is_intact(original, shown)
