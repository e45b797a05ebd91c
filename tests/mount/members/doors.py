# SPDX-License-Identifier: MIT
"""Every way into a folder gives the same household.

The laptop has "docs" on ~/Documents, and "Music".  The desktop has both directories, empty.
"""

import contextlib
import os
import re
import shlex
import tempfile

import pytest

from computers import Computer
from devices import eventually, helper, mounted, read, write
import machine
from callers import (INVITATION, Job, Script, Typed, await_code, close_at_next_output, finish,
                     give_home, papers_offered)
from terminal import RECOVERY_OFFER, Terminal
from webpage import Server, hexed

EXPECTED = {
    "places": ["Documents", "Music"],
    "own on the laptop": True,
    "own on the desktop": True,
    "offered by the laptop": True,
    "offered by the desktop": True,
    "papers at once": 1,
    "papers in the end": 1,
    "unnamed after leave": [],
}
# Doors, callers, what is observed there instead, and the reason.  A row that is not needed fails.
ALL = "code printed file offer kept recovery"
DIFFERENCES = [
    ("recovery", "typed page script", {"places": ["Music", "docs"]},
     "A recovery does not know the old directory."),
    ("recovery", "typed page script", {"own on the laptop": False, "offered by the laptop": False},
     "The survivor must give its own yes."),
    (ALL, "script", {"offered by the laptop": False, "offered by the desktop": False},
     "A script offers a folder only with --to."),
    ("code printed file offer kept", "script", {"papers at once": 0, "papers in the end": 0},
     "A script is asked nothing new."),
    ("printed offer kept", "page", {"papers at once": 0},
     "These buttons open no dialog, so the overview shows the note about the paper."),
    ("code printed file recovery", "script", {"own on the desktop": False},
     "Only a person can confirm the other computer's word."),
    ("printed file offer", "script", {"places": ["Music", "docs"]},
     "A script knows only the names of the folders."),
]
PARAMETERS = [(door, caller) for door in [*ALL.split(), "interrupted"]
              for caller in ("typed", "page", "script")
              if (door, caller) not in [("file", "page"), ("interrupted", "page"),
                                        ("interrupted", "script")]]
QUICK = [("code", "page"), ("printed", "script")]  # besides the typed ones


class Household:
    def __init__(self, make, caller, stack):
        self.caller, self.commands, self.papers = caller, [], 0
        self.laptop = give_home(make("laptop"))
        self.desktop = give_home(make("desktop"), "Documents", "Music")
        self.pages = {}
        for device in self.laptop, self.desktop:
            device.run("daemon", "start")
            if caller == "page":
                self.pages[device] = stack.enter_context(Server(device))
        for name, place in ("docs", "Documents"), ("Music", "Music"):
            self.laptop.run("create", name, self.laptop.path(place), "--keep")
        write(self.laptop.path("Documents", "letter"), b"letter")

    def start(self, device, words, operation=None, **parameters):
        """Start a command, or the page's operation that does the same."""
        if self.caller == "page":
            self.commands.append(Job(self.pages[device], operation, **parameters))
        else:
            self.commands.append((Typed if self.caller == "typed" else Script)(device, *words))
        return self.commands[-1]

    def invite(self, *options):
        says_own = ["--all", "--own"] if self.caller == "script" else []
        return self.start(self.laptop, ["invite", *says_own, *options], "pair", own=True,
                          folder=[hexed("docs"), hexed("Music")])

    def join(self, key, *options):
        return self.start(self.desktop, ["join", *key.split(), *options], "join", code=key,
                          **{"at": hexed(options[1])} if options else {})

    def code(self):
        inviting = self.invite()
        finish(inviting, self.join(await_code(inviting), "--at", "127.0.0.1"))

    def printed(self):
        if self.caller == "page":
            text = self.pages[self.laptop].call(
                "invite", own=True, folder=[hexed("docs"), hexed("Music")])["output"][0]
        else:
            text = finish(self.invite("--print")).text
        finish(self.join(INVITATION.search(text)[0]))

    def file(self):
        finish(self.invite("--out", path := self.laptop.home + "/invitation"))
        finish(self.start(self.desktop, ["join", "--file", path]))

    def send_offers(self, keeps):
        laptop, desktop = self.laptop, self.desktop
        laptop.run("create", "first", laptop.path("first"))
        desktop.run("join", laptop.run("invite", "first", "--print").strip(), "--no-mount")
        laptop.run("role", "desktop", "admin", "first")
        laptop.run("own", "desktop", "yes")
        desktop.run("own", "laptop", "yes")
        if keeps:
            desktop.run("config", "set", "device.keep_offers", desktop.dir)
        if self.caller == "page":
            self.pages[laptop].call("offer", device=hexed(desktop.json("status")["device"]),
                                    folder=[hexed("docs"), hexed("Music")])
        else:
            finish(self.start(laptop, ["invite", "docs", "Music", "--to", "desktop"]))

    def offer(self):
        self.send_offers(keeps=False)
        eventually(lambda: len(self.desktop.status("first")["offers"]) == 2)
        for offer in self.desktop.status("first")["offers"]:
            if self.caller == "page":
                self.accept_on_page(offer)
            else:
                finish(self.start(self.desktop, ["join", "--offer", offer["folder"]]))

    def accept_on_page(self, offer):
        page = self.pages[self.desktop]
        buttons, action = [], {"kind": "ACCEPT_OFFER", "operands": [offer["id"]]}

        def shows_button():
            buttons[:] = [button["id"] for button in page.call("overview")["buttons"]
                          if button["action"] == action]
            return buttons

        eventually(shows_button)
        finish(self.start(self.desktop, [], "fix", id=buttons[0]))

    def kept(self):
        self.send_offers(keeps=True)
        eventually(lambda: len(self.places()) == 2)

    def recovery(self):
        paper = self.laptop.run("recovery", "--print", "--paper")
        self.papers += 1
        write(path := self.desktop.home + "/paper", paper.encode())
        at = f"127.0.0.1:{self.laptop.port}"
        finish(self.start(self.desktop, ["recovery", "--restore", "--at", at, "--file", path],
                          "recover", code=paper, at=hexed(at)))

    def interrupted(self):
        """The terminal is closed when the first folder has been mounted."""
        write(self.desktop.path("Documents", "old"), b"old")
        inviting = self.invite()
        joining = Terminal(self.desktop, "join", await_code(inviting), "--at", "127.0.0.1",
                           environ={"TERM": "dumb"})
        eventually(lambda: inviting.step() and len(inviting.questions) == 2)
        close_at_next_output(joining, self.places)
        finish(inviting)
        advice = re.findall(r"To finish it: peerfs (.*)", self.desktop.run("status"))
        assert len(advice) == 2
        for command in advice:
            finish(self.start(self.desktop, shlex.split(command)))
        assert all(self.desktop.status(name)["keeps"] for name in ("docs", "Music"))
        eventually(lambda: read(self.laptop.path("Documents", "old")) == b"old")
        assert "interrupted" not in self.desktop.run("status")

    def places(self):
        return sorted(name for name in os.listdir(self.desktop.dir)
                      if mounted(self.desktop.path(name)))

    def offers_later_folder(self, device):
        name = "from-" + device.name
        if "owner_key" in self.laptop.status():
            eventually(lambda: "owner_key" in device.status())
        finish(self.start(device, ["create", name, device.path(name)], "create",
                          folder=hexed(name), path=hexed(device.path(name))))
        # One status can count the members before a join, and list the offers after it.
        return bool(device.status(name)["offers_sent"]) or device.status(name)["members"] == 2

    def unnamed_after_leave(self):
        said = ""
        for name in "docs", "Music":
            said += self.desktop.run("leave", name, "--force", "--yes") + self.desktop.error
        return [name for name in os.listdir(self.desktop.dir)
                if re.match("Documents|Music|docs", name) and os.listdir(self.desktop.path(name))
                and self.desktop.path(name) not in said]

    def count_papers(self):
        return self.papers + papers_offered(self.commands)

    def observe(self):
        seen = {"places": self.places(), "papers at once": self.count_papers()}
        for device in self.laptop, self.desktop:
            seen[f"own on the {device.name}"] = bool(device.json("own")["computers"])
        for device in self.laptop, self.desktop:
            seen[f"offered by the {device.name}"] = self.offers_later_folder(device)
        seen["papers in the end"] = self.count_papers()
        seen["unnamed after leave"] = self.unnamed_after_leave()
        return seen


@helper
def parameter(door, caller):
    is_quick = caller == "typed" or (door, caller) in QUICK
    return pytest.param(door, caller, marks=[] if is_quick else [pytest.mark.full])


@pytest.mark.slow(3)
@pytest.mark.parametrize("door, caller", [parameter(*pair) for pair in PARAMETERS])
def every_door_gives_the_same_household(make, door, caller):
    expected = dict(EXPECTED)
    for doors, callers, instead, _ in DIFFERENCES:
        if door in doors.split() and caller in callers.split():
            expected.update(instead)
    with contextlib.ExitStack() as stack:
        household = Household(make, caller, stack)
        getattr(household, door)()
        assert household.observe() == expected


@pytest.mark.slow(5)
def the_manuals_order_takes_8_commands_and_10_questions(make):
    laptop = give_home(make("laptop"), "Documents", "Music")
    others = [give_home(make("desktop"), "Documents", "Music"), give_home(make("nas"))]
    for place in "Documents", "Music":
        write(laptop.path(place, "file"), place.encode())
    commands = [finish(Typed(laptop, "create", laptop.path("Documents")))]
    for other in others:
        inviting = Typed(laptop, "invite")
        commands += [inviting, Typed(other, "join", await_code(inviting))]
        finish(*commands[-2:])
    commands.append(finish(Typed(laptop, "create", laptop.path("Music"))))
    for other in others:
        eventually(lambda other=other: other.status("Documents")["offers"])
        commands.append(finish(Typed(other, "join")))
    questions = [question for command in commands for question in command.questions]
    assert len(commands) <= 8 and len(questions) <= 10, questions
    for other in others:
        for place in "Documents", "Music":
            assert read(other.path(place, "file")) == place.encode()
            assert other.status(place)["keeps"] and "owner_key" in other.status(place)


@pytest.mark.slow(3)
def a_team_member_is_offered_the_paper_once(make):
    """His only other computer is a NAS, which a printed invitation has added."""
    ann, bob, nas, desk = make("ann"), give_home(make("bob")), make("nas"), make("desk")
    ann.run("create", "team", ann.dir)
    bob.run("join", ann.run("invite", "team", "--print").strip(), "--no-mount")
    ann.run("recovery", "--print", "--owner", "team")
    eventually(lambda: "owner_key" in bob.status("team"))
    for name in "docs", "pics":
        bob.run("create", name, bob.path(name))
    text = Terminal(bob, "invite", "docs", "--print").answer("y", "n").finish()
    assert RECOVERY_OFFER in text and "recovery --print docs" not in text
    nas.join(INVITATION.search(text)[0])
    text = Terminal(bob, "invite", "docs", "--print").answer("y", "").finish()
    assert RECOVERY_OFFER not in text
    desk.join(INVITATION.search(text)[0])
    eventually(lambda: [offer["folder"] for offer in desk.status()["offers"]] == ["pics"])
    assert not nas.status()["offers"]
    bob.run("role", "desk", "admin", "docs")  # The two folders now have different problems.
    assert [line.split(": ")[-1] for line in bob.run("status").splitlines()
            if "peerfs recovery" in line] == ["peerfs recovery --print --paper"]
    assert bob.run("status").count("not covered by a recovery paper") == 1
    bob.run("recovery", "--print", "--paper")
    assert "peerfs recovery" not in bob.run("status")


@pytest.mark.slow(3)
def a_later_folder_is_offered_to_her_server(make):
    desk, vps, work, relay = give_home(make("desk")), make("vps"), make("work"), make("relay")
    for name in "docs", "team":
        desk.run("create", name, desk.path(name))
    make("colleague").run("join", desk.run("invite", "team", "--print").strip(), "--no-mount")
    for server, name in (vps, "docs"), (work, "team"), (relay, "docs"):
        server.run("join", desk.run("invite", name, "--print", "--role", "helper").strip())
        if server is not relay:
            desk.run("keep", name, "all", "--helper", server.name)
    desk.run("create", "script", desk.path("script"))
    creating = Terminal(desk, "create", "pics", desk.path("pics"))
    assert sorted(re.findall("Invited +(.*)", creating.plan())) == [
        "relay, as helper", "vps, as helper"]
    text = creating.accept_defaults().finish()
    eventually(lambda: [offer["folder"] for offer in vps.status()["offers"]] == ["pics"])
    advice = "on vps, run there: peerfs (.*)\n.*run here: peerfs (.*)"
    there, here = re.search(advice, text).groups()
    vps.run(*there.split())
    desk.run(*here.split())
    eventually(lambda: vps.status("pics")["keeps"])
    assert vps.status("pics")["role"] == "helper" and not desk.json("own")["computers"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("finishes_with", ["advice", "the same command"])
def an_interrupted_create_still_makes_its_offers(make, finishes_with):
    laptop, nas = give_home(make("laptop"), "Pictures"), make("nas")
    laptop.run("create", "docs", laptop.path("docs"))
    nas.join(laptop.invite("--own"))
    write(laptop.path("Pictures", "photo"), b"x" * 5000)
    words = "create", "pics", laptop.path("Pictures")
    close_at_next_output(Terminal(laptop, *words, environ={"TERM": "dumb"}),
                         lambda: mounted(laptop.path("Pictures")))
    laptop.stop()
    laptop.run("daemon", "start")
    assert not laptop.status("pics")["offers_sent"]  # The offer would have the wrong size.
    if finishes_with == "advice":
        laptop.run(*re.search("To finish it: peerfs (.*)", laptop.run("status"))[1].split())
    else:
        Terminal(laptop, *words).finish()
    eventually(lambda: [offer.get("size") for offer in nas.status()["offers"]] == [5000])
    assert laptop.status("pics")["keeps"] and "unfinished_setup" not in laptop.status("pics")


@pytest.mark.slow(4)
def autostart_is_on_before_the_adoption():
    machine.sh(*"ip link add lan up type bridge".split())
    with tempfile.TemporaryDirectory(dir="/var/tmp") as disk, machine.booted(systemd=True) as init:
        laptop = Computer("laptop", init, disk)
        laptop.start("mkdir Pictures; echo photo >Pictures/photo").finish()
        creating = laptop.start("peerfs create ~/Pictures")
        assert "starts automatically" in creating.plan()
        creating.type("\x13y\n")  # After Ctrl-S, it blocks before it adopts the first file.
        eventually(lambda: "enabled" in laptop.start(
            "systemctl --user is-enabled peerfs").finish(None).split())
        assert "adopted 1 file" in creating.type("\x11").finish()


@pytest.mark.slow(2)
def a_directory_with_a_folders_place_means_that_folder(make):
    laptop, desktop, nas = (give_home(make(name)) for name in ("laptop", "desktop", "nas"))
    for name, place in ("Music", "Music"), ("docs", "Documents"):
        laptop.run("create", name, laptop.path(place))
    os.mkdir(desktop.path("data"))
    os.symlink("data", desktop.path("Documents"))
    finish(Typed(desktop, "join", laptop.run("invite", "--all", "--own", "--print").strip(),
                 desktop.path("Documents")))
    assert desktop.status()["mount"] == desktop.path("data") and mounted(desktop.path("Music"))
    nas.run("join", laptop.run("invite", "--all", "--print").strip(), nas.path("Music"))
    assert sorted(os.listdir(nas.path("Music"))) == ["Music", "docs"]  # A script's DIR is a parent.
