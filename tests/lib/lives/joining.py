# SPDX-License-Identifier: MIT
"""Every way into a folder, and a second folder."""

import os
import re

from devices import eventually, write
from setting_up import CODE
from terminal import QUESTION

from . import advice, user
from .changes import promote, removal
from .model import PEOPLE, SHARED_DIRECTORY
from .steps import step

STORAGE = ("keep", "on-demand")


def found(world):
    """Let ann create the folder, with a project that has a shared .env."""
    first = world.buy("ann")
    first.run("create", "docs", first.dir, "--keep")
    os.makedirs(first.path(SHARED_DIRECTORY, "site"))
    for name in "page", ".env":
        write(first.path(SHARED_DIRECTORY, "site", name), b"first")
    settle_in(world, first, first, "admin", "keep")


def take_offer(computer, folder):
    """Accept an offer, unless the computer has taken the folder by itself, and mount it."""
    def is_mounted():
        status = computer.folders().get(folder)
        if not status:
            computer.run("join", "--offer", folder, place, storage, code=None)
        elif not status.get("mount"):
            computer.run("mount", folder, place, code=None)
        else:
            computer.places[folder] = status["mount"]
        return folder in computer.places

    place, storage = computer.mount_point(folder), "--keep" if computer.keeps else "--on-demand"
    eventually(is_mounted, what=f"the folder {folder} on {computer}")


def settle_in(world, by, new, role, storage):
    """Record a new member of docs, and give it the team's other folder."""
    new.role, new.keeps = role, storage == "keep"
    new.places["docs"] = new.path(SHARED_DIRECTORY)
    eventually(lambda: os.path.isdir(new.places["docs"]), what="the list of files")
    for folder in world.folders[1:]:
        if folder not in new.folders():
            by.run("invite", folder, "--to", new.name, "--with-history")
        take_offer(new, folder)


def pair(by, new, storage):
    """Pair two computers with a code, on two terminals."""
    def is_asking(text):
        return len(QUESTION.findall(text)) > inviting.answered

    is_own = by.person == new.person
    inviting = user.start(by, "invite", "docs")
    while not CODE.search(inviting.text):
        inviting.expect(lambda text: CODE.search(text) or is_asking(text))
        if is_asking(inviting.text):
            user.answer_next(inviting, is_own)
    joining = user.start(new, "join", CODE.search(inviting.text)[0], new.dir, "--" + storage)
    while "Let it join" not in (question := user.answer_next(inviting, is_own)):
        assert question, inviting.text
    user.answer_all(joining, is_own)
    user.answer_all(inviting, is_own)
    if is_own:
        user.note_answer(new, by)
    user.note_answer(by, new)


def invitation_in(text):
    return re.findall(r"peerfs1:\S+", text)[-1]


def own_doors(world):
    return [(by, storage) for by in world.admins() for storage in STORAGE if world.has_room()]


@step(4, own_doors, is_door=True)
def pair_own(world, by, storage):
    new = world.buy(by.person)
    new.paired_by = by
    pair(by, new, storage)
    settle_in(world, by, new, "admin", storage)


@step(4, lambda world: [(by,) for by in world.admins() if world.has_room()], is_door=True)
def add_nas(world, by):
    """The manual's way for a server without a terminal for pairing.  The NAS is a writer."""
    new = world.buy(by.person)
    new.paired_by = by
    by.memory.may_serve_several |= by.keeps and by.paired_by is not None
    invitation = invitation_in(by.run("invite", "docs", "--own", "--print"))
    user.answer_all(user.start(new, "join", invitation, new.dir, "--keep"))
    user.note_answer(by, new)
    user.note_answer(new, by)
    settle_in(world, by, new, "writer", "keep")


@step(1, own_doors, is_door=True)
def add_by_script(world, by, storage):
    new = world.buy(by.person)
    new.run("join", by.invite(), new.dir, "--" + storage)
    user.introduce(world, new)
    settle_in(world, by, new, "writer", storage)


def colleagues(world):
    """Return the choices for a colleague's computer.  bob comes first, and may get a second one."""
    present = [c.person for c in world.members()]
    wanted = [person for person in PEOPLE if present.count(person) < 2]
    return [(by, person, storage) for by in world.admins() for person in wanted
            for storage in STORAGE
            if world.has_room() and person != by.person and (person != "cat" or "bob" in present)]


def welcome(world, by, new, role, storage):
    user.introduce(world, new)
    settle_in(world, by, new, role, storage)


@step(4, colleagues, is_door=True)
def invite_by_name(world, by, person, storage):
    new = world.buy(person)
    new.run("join", by.invite("--for", person, "--with-history"), new.dir, "--" + storage)
    welcome(world, by, new, "writer", storage)


@step(3, colleagues, is_door=True)
def invite_partner(world, by, person, storage):
    invite_by_name(world, by, person, storage)
    promote(world, by, world.computers[-1])


@step(1, colleagues, is_door=True)
def invite_on_terminal(world, by, person, storage):
    new = world.buy(person)
    said = user.answer_all(user.start(by, "invite", "docs", "--print"), is_own=False)
    user.note_answer(by, new)
    new.run("join", invitation_in(said), new.dir, "--" + storage)
    welcome(world, by, new, "writer", storage)


@step(1, colleagues, is_door=True)
def pair_colleague(world, by, person, storage):
    new = world.buy(person)
    pair(by, new, storage)
    welcome(world, by, new, "writer", storage)


@step(1, lambda world: [(by, person, role) for by, person, storage in colleagues(world)
                        if storage == "on-demand" for role in ("reader", "writer")],
      is_door=True)
def invite_with_role(world, by, person, role):
    """Nobody says whose the computer is."""
    new = world.buy(person)
    new.run("join", by.invite("--role", role), new.dir, "--on-demand")
    welcome(world, by, new, role, "on-demand")


def creators(world):
    if len(world.folders) > 1 or not world.has_colleagues() or not world.is_all_online():
        return []
    return [(by,) for by in world.online() if by.can_write()]


@step(2, creators)
def create_like(world, by):
    by.run("create", "art", by.mount_point("art"), "--like", "docs",
           "--keep" if by.keeps else "--on-demand")
    world.folders.append("art")
    for computer in world.members():
        take_offer(computer, "art")
        computer.backup = None  # It lacks this folder.
    eventually(lambda: by.status("art")["role"] == by.role, what="the hand-over")


def recoveries(world):
    paper = world.papers.get("ann")
    if not paper or not paper.owns_docs or len(world.folders) > 1 or not world.is_all_online():
        return []
    return [(lost, host) for lost in world.members() for host in world.members()
            if lost.person == "ann" and host is not lost and host.keeps]


@step(12, recoveries)
def recover(world, lost, host):
    """A computer of ann is stolen, and she types her paper on a new one."""
    with removal(world, lost, "revoked"):
        new = world.buy("ann")
        new.run("recovery", "--restore", new.dir, "--at", f"127.0.0.1:{host.port}", "--keep",
                "--file", world.papers["ann"].path, "--without", lost.name, "--paper")
        advice.heed_guest_warning(world, lost, new.error)
        lost.removal = "revoked"
        welcome(world, new, new, "admin", "keep")
        advice.follow_advice(world, only="revoked_elsewhere")
