# SPDX-License-Identifier: MIT
"""Advice that names a button works: the button runs the command that a terminal would show."""

import os
import re
import shlex

import pytest

import messages
from devices import SOURCE, eventually, helper, read, write
from papers import create
from web_layout import PHONE, close, look
from webpage import ENTER, Browser, Server

RECORD = """
    const send = window.fetch;
    window.commands = [];
    window.fetch = async (...request) => {
        const reply = await send(...request);
        const answer = await reply.clone().json().catch(() => ({}));
        if (answer.arguments) window.commands.push(answer.arguments);
        return reply;
    };"""
SETTINGS, FILES, COMPUTERS = "settings?folder=docs", "files?folder=docs", "devices"
LAP, VPS = "devices?device={lap}", "devices?device={vps}"

# Each row has the advised command, where its button is, and the steps.  A step is the name of a
# control, a selector to click, or a selector and the text to type.
BUTTONS = [
    ("pause docs", SETTINGS, ["Pause"]),
    ("resume docs", SETTINGS, ["Resume"]),
    ("limit docs --up=1M --down=any --lan-up=any --lan-down=any", SETTINGS,
     ["Rate limits", ("[name=up]", "1M")]),
    ("config set folder.docs.cache_size 1G", SETTINGS, ["Cache size", ("[name=size]", "1G")]),
    ("config set device.dht yes", COMPUTERS, ["Sync away from home", "Turn it on"]),
    ("pin {dir}/file", FILES, ["Details of file", "Always Keep Here"]),
    ("unpin {dir}/file", FILES, ["Details of file", "Stop Keeping Here"]),
    ("evict {dir}/file", FILES, ["Details of file", "Free Space"]),
    ("ignore apply {dir}/a.log", FILES, ["Details of a.log", "Share it"]),
    ("keep {dir} all", SETTINGS, ["Keep a full copy"]),
    ("keep {dir} none", SETTINGS, ["Store on demand", "Stop keeping"]),
    ("keep docs all --helper vps", VPS, ["Keep a full copy"]),
    ("role {lap} reader docs", LAP, ["Change role", "Reader"]),
    ("until {lap} 2w docs", LAP, ["End date", ("[name=date]", "2w")]),
    ("label {lap} Bob", LAP, ["Name its person", ("[name=person]", "Bob")]),
    ("own id/{lap} yes", LAP, ["It is mine", "Yes, it is mine"]),
    ("invite docs pics --own", COMPUTERS, ["Add a computer", "[value=own]", "Show a code"]),
    ("invite docs --role=writer --for=Cat", COMPUTERS,
     ["Add a computer", "[value=writer]", "[value=docs]", ("[name=person]", "Cat"), "Show a code"]),
    ("invite pics --to={lap}", LAP, ["Share a folder", "[value=pics]", "Send the invitation"]),
    ("recovery --print docs", SETTINGS, ["Print a recovery key", "Create a key"]),
    ("recovery --print --owner docs", SETTINGS, ["Print an owner key", ("[name=code]", "words\t")]),
    ("recovery --print --paper --replace", COMPUTERS,
     ["Replace my recovery paper", "The words are lost"]),
    ("recovery --restore --at 127.0.0.1:1", "overview",
     ["Join a folder", "Use a recovery paper instead", ("[name=code]", "words\t127.0.0.1:1")]),
    ("create new {home}/new", "overview", ["Create a folder", ("[name=path]", "{home}/new")]),
    ("join --file=-", "overview", ["Join a folder", ("[name=code]", "no code")]),
    ("revoke {lap} docs", LAP, ["Stop sharing"]),
    ("revoke {lap}", LAP, ["Revoke lap: lost or stolen"]),
    ("retire {vps}", VPS, ["Retire vps: no longer used", "Remove it"]),
    ("leave docs --keep-files", SETTINGS, ["Leave the folder", "Leave"]),
    ("leave docs", SETTINGS, ["Leave the folder", "[value=delete]", "Leave"]),
]
# These buttons belong to problems.  They run the row of fixes.def from which the advice is made.
FIXES = {"recovery --print --owner --replace docs": "REPLACE_OWNER_KEY",
         "recovery --trust=KEY docs": "TRUST_OWNER_KEY", "join --offer=docs": "ACCEPT_OFFER",
         "store move docs DIR": "MOVE_STORE", "ignore apply DIR": "APPLY_RULES"}
PLACES = {"Computers", "Conflicts", "Activity", "Recovery", "Space", "Guests"}
PROMOTION = "Make a member"  # members/guests.py presses it.
# Draw every view for an overview, with each folder in both states of each switch.  Return the names
# of the controls, the headings above them, and what the page makes of messages and fixes.
SURVEY = """
    const [overview, texts, fixes] = arguments;
    return Promise.all(["advice", "dom", "overview", "devices", "settings"]
        .map((file) => import(`/${file}.js`))).then((modules) => {
        const page = Object.assign({}, ...modules);
        const states = overview.folders.flatMap((folder) =>
            [true, false].map((isOn) => ({ ...folder, keeps: isOn, paused: isOn })));
        const all = page.el("div", {}, !overview.files_only && [
            page.overviewView({ overview }),
            [{}, ...overview.peers].map((route) => page.devicesView({ overview, route })),
            states.map((folder) => page.settingsView({ overview, folder, route: {} }))]);
        page.adviseFor(overview);
        return [
            [...all.querySelectorAll("button, a, section:has(button) h2")]
                .map((one) => one.textContent),
            [...texts.map((text) => page.withoutCommands(text)),
             ...overview.files_only ? [] : fixes.map((fix) => page.instruction(...fix) || "")]];
    });"""
GUEST = {"folder": "docs", "guest": "fred", "shared_as": "acme-shared", "place": "/docs/acme",
         "text": "shared", "state": "active", "mine": True, "named": True}
FOR_SOMEBODY_ELSE = r"\bthere\b|\bon (an?|another|that|each|every|one|the|docs)\b"


def normalized(words):
    """Return the options, and the other words in their order."""
    words = shlex.split(re.sub(r"(--at|--helper) ", r"\1=", shlex.join(words)))
    return ({word.replace("=id/", "=") for word in words if word.startswith("--")} - {"--"},
            [word.removeprefix("id/") for word in words if not word.startswith("--")])


def advice_for(browser, command):
    """Shorten the options that only carry the values of a form."""
    command = re.sub(r" --(up|down|lan-up|lan-down|own|file|role|for)\b\S*", "", command)
    command = command.replace("127.0.0.1:1", "HOST").replace("--to=", "--to ")
    return browser.run("""return import("/advice.js").then(({ withControls }) =>
        withControls(`Run: peerfs ${arguments[0]}`))""", command)


def labels_in(text):
    return set(re.findall("“(.*?)”", text))


@helper
def press(browser, server, place, steps, command):
    """Return the arguments with which the steps have run the command, and the text on the way."""
    browser.run("window.commands = []; location.hash = arguments[0]", place)
    seen = ""
    for step in steps:
        if isinstance(step, tuple):
            browser.fill(step[0], step[1] + ENTER)
        elif step.startswith("["):
            browser.until(f"$('{step}')?.click() ?? $('{step}:checked')")
        else:
            seen += f"{step} {browser.texts('body')[0]}"
            browser.activate(step)
    verb = normalized(command)[1][:2 if command[0] == "config" else 1]

    def find():
        return [words for words in browser.run("return window.commands")
                if "--json" not in words and words[:len(verb)] == verb]

    eventually(find, what=f"the command {command}")
    browser.until("!$('#notice .note') && !$('dialog .loading')")
    eventually(lambda: all(job["state"] != "running" or command[0] == "invite"
                           for job in server.call("overview", first_paint=True)["jobs"]))
    close(browser)
    for job in server.call("overview", first_paint=True)["jobs"]:
        server.call("job", job=job["job"], cancel=True)
    return find()[-1], seen


@helper
def overview_of(user, overview):
    """Turn an admin's overview into that of another kind of user."""
    role = {"guest": "writer", "gateway": "writer"}.get(user, user)
    folders = [{**folder, "role": role, "has_colleagues": True,
                "allowed": dict.fromkeys(folder["allowed"], role != "reader"),
                "guests": [GUEST] if user != "guest" and folder["name"] == "docs" else []}
               for folder in overview["folders"]]
    peers = [peer for peer in overview["peers"] if user != "guest" or not peer.get("sheet")]
    return {**overview, "folders": folders, "peers": peers, "files_only": user == "gateway"}


@helper
def advice_names_only_what_the_user_has(browser, overview):
    """This covers every message and fix in the sources.  The views say who has which part."""
    rows = re.findall(r'FIX\((\w+), "(.*?)", "(.*?)",\s+.button = "(.*?)"((?:.|\n )*)',
                      read(f"{SOURCE}/src/cli/status/fixes.def").decode())
    commands = [f"{first} {rest}".replace("$", "docs").strip() for _, first, rest, *_ in rows]
    commands += [re.sub(r"\{\w+\}", "docs", row[0]) for row in BUTTONS]
    for_guests = [f"Run: peerfs {verb} acme-shared"
                  for verb in ("retire fred", "revoke fred", "until fred DATE")]
    fixes = messages.fixes() + [("Run", f"peerfs {command}") for command in commands]
    texts = for_guests + messages.sentences() + [f"{label}: {command}" for label, command in fixes]

    def survey(user):
        parts, advice = browser.run(SURVEY, overview_of(user, overview), texts, fixes)
        lacks = {"admin": "$^", "reader": "needs_(admin|writer)"}.get(user, "needs_admin")
        parts += [label for *_, label, fields in rows if not re.search(lacks, fields)]
        return set(parts), advice

    everything, advice = survey("admin")
    assert [labels_in(text) - PLACES for text in advice[:3]] == [
        {"End the work"}, {"Revoke"}, {"Last day"}]
    assert labels_in("".join(advice[:3])) | {"Recovery", PROMOTION} <= everything
    for user in "writer", "reader", "guest":
        parts, advice = survey(user)
        missing = everything - parts - {"Computers"}  # Everybody has that tab.
        assert "Change role" in missing
        assert [sentence for text in advice for sentence in text.split(". ")
                if labels_in(sentence) & missing
                and not re.search(FOR_SOMEBODY_ELSE, sentence, re.IGNORECASE)] == [], user
    details = read(f"{SOURCE}/data/web/details.js").decode()
    assert [text for text in survey("gateway")[1]
            if re.search("the overview|folder's settings", text)
            or any(f'"{label}"' not in details for label in labels_in(text))] == []


@pytest.mark.slow(15)
def every_advised_button_runs_the_advised_command(make):
    desk, lap, vps = make("desk"), make("lap"), make("vps")
    create(desk, "docs")
    desk.run("recovery", "--print", "--paper")
    top = desk.status()["mount"]
    write(f"{top}/.peerfsignore", b"*.log\n")
    for name in "file", "a.log":
        write(f"{top}/{name}", os.urandom(100_000))
    write(f"{top}/tiny", b"text")
    write(f"{top}/.peerfsignore", b"")  # The command shares only what no rule ignores.
    lap.run("join", desk.invite(), lap.dir, "--keep")
    vps.run("join", desk.invite("--role", "helper"), "--no-mount")
    desk.run("keep", "docs", "none")
    desk.run("wait", "docs", "--copies", "1")
    create(desk, "pics")
    values = {"dir": top, "home": desk.home,
              **{one.name: one.json("status")["device"] for one in (lap, vps)}}
    tested = {PROMOTION}
    with Server(desk) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=RECORD)
        browser.open(server.url)
        advice_names_only_what_the_user_has(browser, server.call("overview", first_paint=True))
        browser.run("location.hash = arguments[0]", FILES)
        browser.activate("Details of tiny")
        browser.activate("Free Space")
        browser.wait_for("tiny: nothing was freed", "#notice")
        look(browser, "nothing-freed")
        for command, place, steps in BUTTONS:
            command = command.format(**values)
            steps = [(step[0], step[1].format(**values)) if isinstance(step, tuple) else step
                     for step in steps]
            words, seen = press(browser, server, place.format(**values), steps, command.split())
            assert normalized(words) == normalized(command.split())
            labels = labels_in(advice_for(browser, command)) - PLACES
            assert any(label in seen for label in labels), (command, labels)
            tested |= labels
        rows = read(f"{SOURCE}/src/cli/status/fixes.def").decode()
        for command, name in FIXES.items():
            first, rest, label = re.search(
                rf'FIX\({name}, "(.*?)", "(.*?)", .button = "(.*?)"', rows).groups()
            assert re.fullmatch(f"{first} {rest}".replace("$", r"\S+"), command)
            assert label in labels_in(advice_for(browser, command))
            tested.add(label)
    table = read(f"{SOURCE}/data/web/advice.js").decode().partition("const CONTROLS")[2]
    assert labels_in(table.partition("\n];")[0]) - PLACES == tested
