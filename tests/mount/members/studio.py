# SPDX-License-Identifier: MIT
"""A month in a studio of four people and a NAS, typed at terminals as its people would."""

import os
import re

import pytest

from devices import eventually, read, write
from findings import problems_in
from papers import name_of, owners
from teams import await_offer, await_step, column, folder_of, senders
from terminal import RECOVERY_OFFER, Terminal

USAGE = 2
INVITATIONS = re.compile(r"(?m)^peerfs1:\S+(?: peerfs1:\S+)*")
FOLDERS = "team", "film"
# The commands and the questions that each task takes, on all computers together.
EFFORT = {
    "set up": (12, 7),
    "a guest": (2, 2),
    "a colleague's folder": (5, 5),
    "the guest's end": (1, 0),
    "a leaver": (2, 0),
    "a new hire": (2, 1),
}


class Studio:
    """Runs commands on terminals, and counts them and their questions for the current task."""

    def __init__(self):
        self.effort = {}
        self.task = None

    def count(self, questions):
        commands, before = self.effort.get(self.task, (0, 0))
        self.effort[self.task] = commands + 1, before + questions

    def type(self, device, *words, is_own=False):
        """Answer as a user who accepts each proposal.  Return the output."""
        terminal, questions = Terminal(device, *words), 0
        while question := terminal.question():
            if "Go ahead" in question and "starts automatically" in terminal.plan():
                terminal.change("peerfs starts")  # The test has no systemd, so this is not counted.
                continue
            questions += 1
            if "own computer?" in question:
                terminal.answer("y" if is_own else "n")
            elif RECOVERY_OFFER in question:
                terminal.answer("n")
            else:
                terminal.answer("y")
        self.count(questions)
        return terminal.finish()

    def invite(self, admin, *words, **answers):
        return INVITATIONS.search(self.type(admin, "invite", *words, "--print", **answers))[0]


def place(device, folder, *names):
    return os.path.join(device.dir, folder, *names)


def await_file(device, folder, name, contents):
    eventually(lambda: read(place(device, folder, name)) == contents,
               what=f"{name} on {device.name}")


def set_up(studio, ann, nas, people):
    studio.task = "set up"
    studio.type(ann, "create", place(ann, "team"))
    paper = ann.run("recovery", "--print", "--owner", "team")  # into a pipe, for the printer
    studio.count(0)
    studio.type(nas, "join", studio.invite(ann, "team", "--own"), place(nas, "team"), "--keep",
                is_own=True)
    studio.type(ann, "role", "nas", "admin")
    for person, computers in people.items():
        invitation = studio.invite(ann, "team", "--for", person, "--uses", str(len(computers)))
        for computer in computers:
            studio.type(computer, "join", invitation, place(computer, "team"))
    return paper


def invite_guest(studio, ann, colleague, guest):
    studio.task = "a guest"
    os.mkdir(place(ann, "team", "logo"))
    write(place(ann, "team", "logo", "brief"), b"brief")
    invitation = studio.invite(ann, place(ann, "team", "logo"), "--for", "fred", "--until", "2w")
    studio.type(guest, "join", invitation, place(guest, "logo"))
    await_file(guest, "logo", "brief", b"brief")
    write(place(guest, "logo", "draft"), b"draft" * 5000)
    await_file(colleague, "team", "logo/draft", b"draft" * 5000)


def add_folder(studio, creator, nas, others):
    studio.task = "a colleague's folder"
    eventually(lambda: column(creator, "role", "team") == column(nas, "role", "team")
               and column(creator, "role", "team")["nas"] == "admin"
               and len(column(creator, "role", "team")) == len(others) + 2, what="the members")
    os.mkdir(place(creator, "film"))
    write(place(creator, "film", "cut"), b"cut" * 5000)
    studio.type(creator, "create", place(creator, "film"), "--like", "team")
    await_offer(others[0], "film", nas)
    for device in others:  # The first is the admin, with whom the hand-over ends.
        eventually(lambda: senders(device, "film"), what="the offer")
        studio.type(device, "join", "--offer", "film", place(device, "film"))
        await_file(device, "film", "cut", b"cut" * 5000)
        await_step(device, "film", "none")


def let_go(studio, ann, person, computers):
    studio.task = "a leaver"
    last_work = os.urandom(50_000)
    write(place(computers[0], "film", "last"), last_work)
    eventually(lambda: all(ann.status(name)["connected"] + 1 == ann.status(name)["members"]
                           for name in FOLDERS), what="all computers")
    studio.type(ann, "until", person, "2w")
    for name in FOLDERS:
        assert column(ann, "until_ms", name).keys() == {device.name for device in computers}
    computers[0].run("wait", "film", "--pushed")
    studio.type(ann, "retire", person)
    await_file(ann, "film", "last", last_work)


@pytest.mark.slow(15)
def a_studio_lives_through_a_month(make):
    studio = Studio()
    ann, nas, bob, lap, desk, dan, eve, fred = computers = [make(name) for name in (
        "ann-pc", "nas", "bob-pc", "cat-laptop", "cat-desktop", "dan-pc", "eve-pc", "fred-pc")]
    for device in computers:
        os.makedirs(device.dir, exist_ok=True)
    paper = set_up(studio, ann, nas, {"bob": [bob], "cat": [lap, desk], "dan": [dan]})
    invite_guest(studio, ann, dan, fred)
    add_folder(studio, bob, nas, [ann, lap, desk, dan])
    assert not senders(fred, "film")
    ann.run("create", "other", place(ann, "other"), "--like", "logo-shared", code=USAGE)
    studio.task = "the guest's end"
    studio.type(ann, "retire", "fred")
    let_go(studio, ann, "cat", [lap, desk])

    studio.task = "a new hire"
    studio.type(eve, "join", *studio.invite(ann, *FOLDERS, "--for", "eve").split(), eve.dir)

    # The leaver reads nothing new, and everybody else does.
    stayers = ann, nas, bob, dan, eve
    for name in FOLDERS:
        for device in stayers:
            eventually(lambda: column(device, "role", name).keys() == {d.name for d in stayers},
                       what=f"the members on {device.name}")
        write(place(bob, name, "news"), b"news" * 5000)
        for device in stayers:
            await_file(device, name, "news", b"news" * 5000)
        for device in lap, desk:
            eventually(lambda: folder_of(device, name)["retired"], what="her notice")
            assert not os.path.exists(place(device, name, "news"))

    # The admin can manage every folder, and the team's paper owns them.
    assert owners(ann) == dict.fromkeys(FOLDERS, name_of(paper))
    for name in FOLDERS:
        assert nas.status(name)["keeps"]
        assert column(ann, "person", name) == {"bob-pc": "bob", "dan-pc": "dan", "eve-pc": "eve"}
        assert {n for n, role in column(ann, "role", name).items() if role == "admin"} == {
            "ann-pc", "nas"}
        ann.run("role", "bob", "reader", name)
    assert "team_handover" not in problems_in(ann.json("status"))
    ann.run("revoke", "bob")
    assert not any("bob-pc" in column(ann, "role", name) for name in FOLDERS)
    assert studio.effort == EFFORT
