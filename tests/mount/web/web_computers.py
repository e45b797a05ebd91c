# SPDX-License-Identifier: MIT
"""The local page of a household: its first screen, and what it does across folders.

If PEERFS_SCREENSHOTS names a directory, each screen leaves a picture there.  1280-laptop.png is
the one in the manual.
"""

import json
import os
import re
import shutil

import pytest

from devices import SOURCE, eventually, helper, read, write
from setting_up import recovery_words, switch
from terminal import Terminal
from web_layout import PHONE, close, look, shows
from webpage import ENTER, Browser, Listener, Server, hexed

SCREEN = 1280, 800
USAGE = 2
MEBIBYTES = {"Documents": 3, "Music": 5, "Pictures": 8, "Projects": 2, "Taxes": 1}
# A message for a terminal, and what the page makes of it.
ADVICE = [
    ("too few copies. Run: peerfs status 'a. b'", "too few copies. See the overview."),
    ('"b" is joining. To see the members, run: peerfs devices',
     '"b" is joining. To see the members, open “Computers”.'),
    ("it is a keeper. Run: peerfs keep /a.b none. Then wait.",
     "it is a keeper. Choose “Store on demand” in the folder's settings. Then wait."),
    ("On each computer that has it, run: peerfs status",
     "On each computer that has it, see the overview, or run: peerfs status"),
    *((text, text) for text in ["To free it now, run: peerfs evict --force a",
                                "On an admin, run: peerfs fsck docs",
                                "Run: peerfs daemon start && peerfs fsck docs",
                                "Run: peerfs peers add HOST", "Run: peerfs doctor"])]
# A fix that has no button here, and the words that replace its command.
FIXES = [
    ("The invitation waits for nas. To accept it, run there", "peerfs join --offer Music",
     "The invitation waits for nas. To accept it, choose “Accept” in the overview there."),
    ("To use a larger disk, run there", "peerfs store move FOLDER DIR",
     "To use a larger disk, choose “Move to a larger disk” in the overview there."),
    ("To see its limits, run on laptop", "peerfs status",
     "To see its limits, see the overview on laptop."),
    ("Free other space on the disk shown by", "df -h /data/folders/FOLDER",
     "Free other space on the disk that holds /data/folders/."),
    ("Free some space on the disk shown by", "df -h '/a b/docs'",
     "Free some space on the disk that holds '/a b/docs'."),
]
# The arguments of the commands whose buttons cover only one form.
FORMS = {"keep": "docs all", "recovery": "--print docs", "autostart": "on", "daemon": "start",
         "config": "set folder.docs.cache_size 1G", "ignore": "apply docs"}


@helper
def see(browser, screen):
    for size in (PHONE, 800), SCREEN:
        browser.resize(*size)
        look(browser, screen)
    assert not re.search(r"(?i)run: peerfs", browser.texts("body")[0])


@helper
def go(browser, *labels):
    for label in labels:
        browser.activate(label)


@helper
def share(make, folders, *others):
    """Return a desktop with the folders, and other computers that keep them all."""
    desktop = make("desktop")
    os.mkdir(desktop.dir)
    for name in folders:
        desktop.run("create", name, desktop.path(name), "--keep")
        os.mkdir(desktop.path(name, "2026"))
        write(desktop.path(name, "2026", "large.zip"), os.urandom(MEBIBYTES[name] << 20))
        write(desktop.path(name, "notes.txt"), b"first\n")
    devices = [make(name) for name in others]
    for device in devices:
        device.run("join", "--file", "-", device.dir, "--keep",
                   typed=desktop.run("invite", "--all", "--print"))
    for folder in desktop.json("status")["folders"]:
        desktop.await_keeper(len(devices), folder["name"])
    desktop.run("wait", "--copies", str(len(devices)))
    return desktop, *devices


@helper
def roles_of(admin, name):
    return {peer["folder"]: peer["role"] for peer in admin.json("peers")["peers"]
            if peer["name"] == name}


@helper
def fits_on_the_screen(browser):
    return browser.run("return document.documentElement.scrollHeight <= innerHeight")


@helper
def first_screen(browser, others):
    shows(browser, ".folders .line .title", list(MEBIBYTES))
    shows(browser, ".folders .safety.good", ["Safe"] * 5)
    shows(browser, ".computers .line .title", ["desktop", "laptop", "nas", "studio"])
    others[-1].stop()
    browser.wait_for("offline, seen", ".computers")
    shows(browser, ".headline", ["Up to date. Everything is safe."])
    browser.until("$('link[rel=icon]').href.endsWith('/peerfs-ready.svg')")
    see(browser, "overview")
    assert fits_on_the_screen(browser)
    browser.prefer("dark")
    look(browser, "overview-dark")
    browser.prefer("light")

    for device in others[:-1]:
        device.stop()
    shows(browser, ".folders .verdict", ["no other computer connected"] * 5)
    assert not browser.texts(":is(main, header) :is(.warning, .error)")
    see(browser, "overview-others-off")
    assert fits_on_the_screen(browser)


@helper
def one_click_away(browser):
    browser.activate("all 8.0 MiB here")
    browser.wait_for("Current files", ".legend")
    assert browser.texts(".folder-head h2") == ["Pictures"] and len(browser.texts(".graph")) == 1
    browser.wait_for("when the disk is full", ".space")
    see(browser, "folder-space")
    browser.activate("Settings")
    browser.wait_for("keeps a full copy", ".settings")
    browser.wait_for("has no recovery key", ".settings")
    see(browser, "folder-settings")
    go(browser, "Overview", "Space and transfers")
    shows(browser, ".folder-head h2", list(MEBIBYTES))
    see(browser, "space-and-transfers")
    go(browser, "Overview", "Pictures")
    shows(browser, ".entry", ["2026", "notes.txt"])
    see(browser, "folder-files")
    browser.activate("Details of 2026")
    browser.wait_for("keeps a full copy", "dialog")
    assert {"Free Space", "Always Keep Here"} & set(browser.texts("dialog button")) == {
        "Always Keep Here"}  # A pin outlasts the full copy.
    see(browser, "details-of-a-kept-directory")
    close(browser)
    go(browser, "Overview", "nas")
    shows(browser, ".computer h2", ["nas"])
    see(browser, "one-computer")


@helper
def say_whose_it_is(browser, desktop):
    def own_computers():
        return [one["name"] for one in desktop.json("own")["computers"]]

    shows(browser, ".settings strong", ["Not one of your own computers", "Its person has no name"])
    go(browser, "It is mine", "Yes, it is mine")
    shows(browser, ".settings strong", ["One of your own computers", "Its person has no name"])
    assert own_computers() == ["nas"]
    shows(browser, "#notice .line",
          ["nas is your own computer. It is invited to new folders as a writer."])
    see(browser, "own-computer")
    browser.activate("It is not mine")
    shows(browser, ".settings strong", ["Not one of your own computers", "Its person has no name"])
    assert own_computers() == []


@helper
def name_a_person(browser, desktop):
    def persons():
        return {peer.get("person") for peer in desktop.json("peers")["peers"]
                if peer["name"] == "guest"}

    assert persons() == {"Gus"}
    browser.activate("guest")
    for typed, shown in ("", "Its person has no name"), ("Gil", "It belongs to Gil"):
        browser.activate("Name its person")
        browser.fill("[name=person]", typed + ENTER)
        browser.wait_for(shown, ".settings")
        assert persons() == {typed or None}
    see(browser, "person")
    browser.activate("Overview")


@helper
def choose_folders(browser):
    def chosen_for(kind):
        browser.run(f"document.querySelector('[name=kind][value={kind}]').click()")
        return browser.run("return [...document.querySelectorAll('[name=folder]:checked')]"
                           ".map((box) => box.value)")

    go(browser, "Overview", "Add a computer")
    browser.wait_for("Whose computer", "dialog")
    assert browser.texts("dialog .buttons :enabled") == []
    assert chosen_for("own") == []  # The other computers are not known as the user's own.
    assert browser.texts("dialog fieldset")[1].count("has other people") == len(MEBIBYTES)
    see(browser, "add-own-computer")
    assert [chosen_for(kind) for kind in ("helper", "reader", "writer")] == [[]] * 3
    assert browser.texts("dialog .buttons :enabled") == []
    for name in "Music", "Taxes":
        browser.run(f"document.querySelector('[name=folder][value={name}]').click()")
    browser.fill("[name=person]", "a/b")
    browser.activate("Create invitation")
    browser.wait_for("Invalid name of a person", "dialog")
    browser.until("$('[name=person]').value === 'a/b' && $('[value=Taxes]').checked")
    browser.fill("[name=person]", "Gus")
    see(browser, "add-other-computer")
    browser.activate("Create invitation")
    browser.wait_for("paste this", "dialog")
    see(browser, "invitation")
    invitation, = browser.texts("dialog code")
    close(browser)
    return invitation


@pytest.mark.slow(5)
def a_laptop_with_folders_on_demand(make):
    """The folders are safe without the laptop.  They are large only for the manual's picture."""
    desktop, _ = share(make, MEBIBYTES, "nas")
    on_demand = "Music", "Pictures"
    size = 64 << 20 if os.environ.get("PEERFS_SCREENSHOTS") else 1 << 20
    for name in on_demand:
        for number in range(MEBIBYTES[name]):
            write(desktop.path(name, f"{number}.zip"), os.urandom(size))
    desktop.run("wait", "--copies", "1")
    laptop = make("laptop")
    laptop.run("join", "--file", "-", laptop.dir, "--on-demand",
               typed=desktop.run("invite", "--all", "--print"))
    for name in MEBIBYTES:
        desktop.run("role", "laptop", "admin", name)
        if name not in on_demand:
            laptop.run("keep", name, "all")
    laptop.run("wait", "--pulled")
    laptop.run("fetch", laptop.path("Pictures", "2026"))
    with Server(laptop) as server, Browser() as browser:
        browser.resize(SCREEN[0], 620)
        browser.open(server.url)
        shows(browser, ".folders .safety.good", ["Safe"] * 5)
        eventually(lambda: [bool(re.search(r"all \S+ MiB here", line))
                            for line in browser.texts(".folders .line")]
                   == [name not in on_demand for name in MEBIBYTES])
        look(browser, "laptop")


@pytest.mark.slow(20)
@pytest.mark.full
def five_folders_and_four_computers(make):
    desktop, *others = share(make, MEBIBYTES, "nas", "studio", "laptop")
    for name in MEBIBYTES:
        desktop.run("role", "laptop", "admin", name)
    with Server(desktop) as server, Browser() as browser:
        browser.resize(*SCREEN)
        browser.open(server.url)
        first_screen(browser, others)
        one_click_away(browser)
        say_whose_it_is(browser, desktop)
        guest = make("guest")
        guest.run("join", "--file", "-", guest.dir, typed=choose_folders(browser))
        assert roles_of(desktop, "guest") == {"Music": "writer", "Taxes": "writer"}

        name_a_person(browser, desktop)
        go(browser, "studio", "Stop sharing Taxes")
        browser.answer('Revoke "studio"', "Yes")
        browser.activate("Done")
        assert [name for name, role in roles_of(desktop, "studio").items()
                if role == "none"] == ["Taxes"]
        go(browser, "Computers and the recovery paper", "Revoke laptop")
        browser.wait_for("Revoke", ".question")
        see(browser, "lost-or-stolen")
        question, _ = browser.answer('Revoke "laptop"', "Yes")
        assert all(name in question for name in MEBIBYTES)
        browser.wait_for("no longer a member of " + ", ".join(MEBIBYTES), "dialog")
        assert browser.texts("dialog")[0].count("change any secrets") == 1
        see(browser, "revoked")
        go(browser, "Done", "Retire guest")
        see(browser, "no-longer-used")
        go(browser, "Remove it", "Done")
        assert roles_of(desktop, "laptop") == dict.fromkeys(MEBIBYTES, "none")
        assert roles_of(desktop, "guest") == {"Music": "none", "Taxes": "none"}
        shows(browser, ".computer h2", ["desktop", "nas", "studio"])
        assert sorted(browser.texts(".former strong")) == ["guest", "laptop"]
        assert "no longer in Taxes" in browser.texts(".computer")[2]
        assert "Share a folder" not in browser.texts("main button")  # studio would be refused.
        browser.run("scrollTo(0, 0)")
        see(browser, "computers")
        assert not (complaints := browser.complaints()), complaints


@helper
def actions():
    """Return the name of each action of the page, with its command."""
    table = read(f"{SOURCE}/src/cli/web/web_action.c").decode()
    return re.findall(r'\{"(\w+)",\s+\{"(\w+)"', table)


@helper
def commands_become_buttons(browser):
    """Every command that the page runs has words, and every view of a fix exists."""
    def rewritten(texts):
        return browser.run("""return import("/advice.js").then(({ withoutCommands }) =>
            arguments[0].map((text) => withoutCommands(text)))""", texts)

    assert rewritten([text for text, _ in ADVICE]) == [text for _, text in ADVICE]
    assert browser.run("""return import("/advice.js").then(({ instruction }) =>
        arguments[0].map((fix) => instruction(...fix)))""", FIXES) == [fix[2] for fix in FIXES]
    assert browser.run("""return import("/format.js").then(({ sentence }) =>
        ["done", "cannot open a", "plan.txt is open", "lap-2 has left"].map(sentence))""") == [
        "Done", "Cannot open a", "plan.txt is open", "lap-2 has left"]
    commands = {command for name, command in actions() if name != "history_preview"}  # a dry run
    assert {"revoke", "retire", "evict"} <= commands
    advice = [f"Run: peerfs {command} {FORMS.get(command, 'docs')}" for command in commands]
    assert [text for text in rewritten(advice) if "peerfs" in text] == []
    views = re.findall(r'\.view = "(\w+)"', read(f"{SOURCE}/src/cli/status/fixes.def").decode())
    assert set(views) == set(browser.run(
        'return import("/problems.js").then(({ FIX_VIEWS }) => Object.keys(FIX_VIEWS))'))


@pytest.mark.slow(12)
def conflicts_and_activity_cover_all_folders(make):
    folders = ["Documents", "Projects", "Taxes"]
    desktop, nas = share(make, folders, "nas")
    os.mkdir(desktop.path("Taxes", "Receipts"))
    for k in range(1100):  # Removing them is a mass change.
        write(desktop.path("Taxes", "Receipts", f"{k}.txt"), b"paid")
    desktop.run("wait", "--copies", "1")
    nas.run("pause")
    for name in folders[1:]:
        write(nas.path(name, "notes.txt"), b"from the nas\n")
        write(desktop.path(name, "notes.txt"), b"from the desktop\n")
    shutil.rmtree(nas.path("Taxes", "Receipts"))
    eventually(lambda: not any(device.status(name)["files_unsealed"]
                               for device in (desktop, nas) for name in folders))
    nas.run("resume")
    eventually(lambda: not os.path.exists(desktop.path("Taxes", "Receipts")), what="the removal")
    with Server(desktop) as server, Browser() as browser:
        browser.open(server.url)
        browser.wait_for("1,101 files", ".problem")
        shows(browser, "header .badge", ["1", "2"])
        shows(browser, ".problem a", ["Show the conflicts"])
        assert {"Accept the changes", "Undo"} <= set(browser.texts(".problem button"))
        see(browser, "overview-with-problems")
        go(browser, "Documents", "Conflicts")  # That folder has none.
        shows(browser, ".conflict .scope", ["Folder: Projects", "Folder: Taxes"])
        browser.wait_for("from the nas", ".diff")
        see(browser, "conflicts")
        browser.activate("Activity")
        browser.wait_for("1,101 files", ".decision")
        eventually(lambda: set(browser.texts(".changes td:nth-child(2)")) == set(folders),
                   what="the changes of each folder")
        see(browser, "activity")
        browser.activate("Overview")
        browser.wait_for("Taxes", ".folders")  # The previous page has a button "Undo" too.
        browser.activate("Undo")
        browser.wait_for("Undo the changes of nas in Taxes", "dialog")
        assert "1,101 files" in browser.texts("dialog[open]")[0]
        see(browser, "undo")
        browser.activate("Undo")
        browser.wait_for(": done", "#notice")
        assert "reject" not in browser.texts("body")[0].lower()
        assert len(os.listdir(desktop.path("Taxes", "Receipts"))) == 1100
        commands_become_buttons(browser)
        assert not (complaints := browser.complaints()), complaints


@pytest.mark.slow(8)
def a_new_user_and_a_reader(make):
    a, b = make("desktop"), make("laptop")
    a.run("daemon", "start")
    with Browser() as browser:
        with Server(a) as server:
            browser.open(server.url)
            shows(browser, ".welcome button", ["Create a folder", "Join a folder"])
            see(browser, "welcome")
            a.create()
            write(a.path("letter.odt"), os.urandom(1 << 20))
            shows(browser, ".folders .safety", ["Not safe"])
            see(browser, "overview-one-computer")
            assert not browser.texts("main code")
            go(browser, "docs", "Details of letter.odt")
            browser.wait_for("Always Keep Here", "dialog")
            assert "Free Space" not in browser.texts("dialog button")  # It is the only copy.
        b.join(a.invite("--role", "reader"))
        with Server(b) as server:
            browser.open(server.url)
            go(browser, "docs", "Settings")
            shows(browser, ".settings button",
                  ["Pause", "Cache size", "Length of the history", "Rate limits",
                   "Rules for this computer", "Leave the folder"])
            browser.activate("Computers and the recovery paper")
            shows(browser, ".computer h2", ["laptop", "desktop"])
            assert not browser.texts("main button:not([role=switch])")  # that is this computer's
            see(browser, "computers-as-a-reader")


@helper
def confirm_the_recovery_page(browser):
    """Return its words as a person would type them: without the comments and the numbers."""
    browser.answer("Show the recovery paper")
    browser.wait_for("Recovery paper", ".sheet")
    page, = browser.texts(".sheet")
    browser.fill("[name=words]", "apple apple apple" + ENTER)
    browser.wait_for("not the words", ".question")
    browser.until("document.activeElement.name === 'words'")
    browser.fill("[name=words]", recovery_words(browser.texts("dialog[open]")[0]) + ENTER)
    browser.activate("Done")
    return " ".join(re.findall("[a-z]+", re.sub("#.*", "", page)))


@helper
def confirm_a_later_key(browser, folder):
    go(browser, folder, "Settings", "Print a recovery key", "Create a key")
    browser.wait_for("Recovery key", ".sheet")
    rows = [row.split() for row in re.findall(r"(?m)^ ?\d+ .*", browser.texts(".sheet")[0])]
    places = re.findall(r"Line (\d+), word (\d+)", browser.texts("dialog form")[0])
    assert len(places) == 3
    for line, _ in places:
        browser.fill(f"[name=line{line}]", "wrong")
    browser.activate("Make it the owner key")
    browser.wait_for("not the words", "dialog")
    for line, word in places:
        browser.fill(f"[name=line{line}]", rows[int(line) - 1][int(word)])
    browser.activate("Make it the owner key")
    browser.wait_for("is now the owner key", "dialog")


@helper
def recover_without_the_desktop(browser, words, survivor):
    go(browser, "Join a folder", "Use a recovery paper")
    browser.paste("[name=code]", words)
    browser.fill("[name=at]", f"127.0.0.1:{survivor.port}" + ENTER)
    browser.answer("Keep desktop", "No")
    browser.answer("your own recovery paper", "Yes")
    browser.wait_for("Join 2 folders", ".plan")
    if browser.texts(".plan [name=autostart]:checked"):
        switch(browser, "autostart", False)
    browser.activate("Join")
    browser.answer("your own computer", "Yes")
    browser.wait_for("Done", "dialog")
    assert '"peerfs' not in browser.texts("dialog[open]")[0]
    browser.wait_for("there, or run: peerfs own id/", "dialog")
    browser.activate("Done")


@pytest.mark.slow(20)
def my_own_computer_gets_all_folders_with_one_code(make):
    """The recovery page that follows the pairing gets them back."""
    desktop, laptop = make("desktop"), make("laptop")
    for name in "Documents", "Music":
        desktop.run("create", name, f"{desktop.dir}-{name}")
    with Server(desktop) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Add a computer")
        browser.until("$('[name=kind][value=own]')?.click() ?? $('[name=folder]:checked')")
        browser.activate("Show a code")
        browser.wait_for("-", ".words")
        see(browser, "pairing-code")
        joining = Terminal(laptop, "join", browser.texts(".words")[0], laptop.dir)
        browser.wait_for("as admin", ".question")
        see(browser, "pairing-question")
        assert browser.answer("as admin", "Yes")[1] == ""  # Enter alone makes no admin.
        joining.accept_defaults().finish()
        browser.wait_for("recovery", ".question")
        see(browser, "pairing-done")
        close(browser)
        shows(browser, ".headline", ["A question is waiting for your answer."])
        assert roles_of(desktop, "laptop") == {"Documents": "admin", "Music": "admin"}
        browser.activate("Continue")
        words = confirm_the_recovery_page(browser)
        assert len(words.split()) == 24
        for name in "Documents", "Music":
            eventually(lambda name=name: "owner_key" in laptop.status(name), what="the owner key")
        desktop.run("create", "Taxes", f"{desktop.dir}-Taxes")
        confirm_a_later_key(browser, "Taxes")
        assert "owner_key" in desktop.status("Taxes")

        desktop.stop()
        spare = make("spare")
        os.mkdir(spare.dir)
        spare.environ["HOME"] = spare.dir
        spare.run("daemon", "start")
        with Server(spare) as replacement:
            browser.open(replacement.url)
            recover_without_the_desktop(browser, words, laptop)
    assert sorted(folder["mount"] for folder in spare.json("status")["folders"]) == [
        spare.path("Documents"), spare.path("Music")]
    assert roles_of(laptop, "desktop") == {"Documents": "none", "Music": "none"}


@helper
def revoke_with_a_pending_offer(browser, nas):
    """The warning about the folder that was only offered comes before the other remarks."""
    nas.run("create", "Notes", f"{nas.dir}-Notes")
    nas.run("invite", "Notes", "--to", "desktop")
    browser.wait_for('invites you to the folder "Notes"')
    go(browser, "nas", "Revoke nas")
    browser.answer('Revoke "nas"', "Yes")
    browser.wait_for("no longer a member of Documents, ", "dialog")
    warning, = browser.texts("dialog .transcript:has(+ .remarks) .problem")
    assert 'still an admin of "Notes"' in warning and "see the overview" in warning
    look(browser, "revoked-with-an-offer")


@pytest.mark.slow(12)
@pytest.mark.full
def an_offer_is_sent_declined_and_accepted(make):
    desktop, nas = share(make, ["Documents"], "nas")
    for name in "Music", "Taxes":
        desktop.run("create", name, desktop.path(name))
    os.mkdir(home := f"{nas.home}-user")
    nas.environ["HOME"] = home
    with Server(desktop) as sender, Server(nas) as receiver, Browser() as browser:
        browser.open(sender.url)
        go(browser, "nas", "Share a folder with nas")
        shows(browser, "dialog .choice", ["Music", "Taxes"])
        assert browser.texts("dialog .buttons :enabled") == []
        browser.run("document.querySelectorAll('[name=folder]').forEach((box) => box.click())")
        see(browser, "share-folders")
        browser.activate("Send the invitation")
        browser.answer("recovery paper", "No")
        browser.activate("Done")
        eventually(lambda: browser.texts(".devices")[0].count("Invited") == 2, what="both offers")
        browser.open(receiver.url)
        for name in "Music", "Taxes":
            browser.wait_for(f'desktop invites you to the folder "{name}"', ".problem")
        shows(browser, ".problem button", ["Accept", "Decline"] * 2)
        assert not browser.texts(".problem .scope")
        see(browser, "overview-with-offers")
        go(browser, "Decline", "Done")
        shows(browser, ".problem button", ["Accept", "Decline"])
        wanted = re.search(r'"(\w+)"', browser.texts(".problem .summary")[0])[1]
        browser.activate("Accept")
        browser.until("$('dialog .primary')")
        see(browser, "accept-an-offer")
        eventually(lambda: browser.run("document.querySelector('.question .primary')?.click();"
                                       "return document.querySelector('[data-key=done]') !== null"),
                   what="the join", pause=0.3)
        browser.activate("Done")
        shows(browser, ".folders .line .title", ["Documents", wanted])
        browser.open(sender.url)
        revoke_with_a_pending_offer(browser, nas)


@pytest.mark.slow(3)
def only_the_local_page_acts_on_computers(make):
    desktop, _ = share(make, ["Documents"], "nas")
    desktop.run("create", "docs", desktop.path("docs"))
    names = {name for name, _ in actions()}
    assert {"retire", "revoke", "offer", "pair", "own_get", "own_set"} <= names
    target = {"device": hexed("nas"), "folder": [hexed("docs")], "own": True}
    with Listener(desktop, "--edit", "--links") as listener:
        for name in sorted(names):
            for body in target, {**target, "questions": True}:
                assert listener.request("POST", f"/api/{name}", json.dumps(body))[0] == 404, name
        assert listener.call("overview") == {"files_only": True, "uploads": True, "edits": True,
                                             "links": True,
                                             "folders": [{"name": "docs", "name_hex": "646f6373"}]}
    with Server(desktop) as local:
        for folders in [], [""], ["zz"], [hexed("docs"), 1], None:
            assert local.call("invite", role=hexed("writer"), folder=folders)["exit"] == USAGE
        for name in "revoke", "retire":  # Without a question, nothing acts on all folders.
            assert local.act(name, device="nas")["exit"] == USAGE
    assert roles_of(desktop, "nas") == {"Documents": "writer"}
    assert not desktop.json("invite", "docs", "--list")["folders"][0]["invitations"]
