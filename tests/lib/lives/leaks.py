# SPDX-License-Identifier: MIT
"""The first outcome: no person gets another's .env, and nobody who is out gets anything new."""

import contextlib
import os

import barrier
from devices import eventually

from . import faults
from .model import GUEST, GUEST_FOLDER
from .probes import personal_files, reaches_guest, readers_of, unsealed


def await_removals(world):
    """Wait until each online computer has shut the revoked ones out of all its folders."""
    def leftovers(computer):
        return [(name, member["name"]) for name, folder in computer.folders().items()
                if name != GUEST_FOLDER or not world.share.guest.removal
                for member in folder["other_members"]
                if member["name"] in revoked and member["role"] != "none"]

    revoked = {c.name for c in world.out() if c.removal == "revoked" and c.person != GUEST}
    guests = [world.share.guest] if revoked and reaches_guest(world) else []
    for computer in world.online() + guests:
        if revoked - computer.has_shut_out:
            eventually(lambda: leftovers(computer) == [], what=f"the revocation on {computer}")
            computer.has_shut_out = revoked


def may_have(computer, save):
    if computer in save.barred:
        return False
    if save.is_secret and computer.person == GUEST:
        return False
    return not save.is_personal or computer.person == save.author.person


def check_no_leak(world):
    barrier.await_quiet()
    for computer in world.computers:
        for folder, place in computer.places.items():
            names = set(os.listdir(place))
            for save in world.saves:
                if save.folder == folder and not may_have(computer, save):
                    faults.forbid(world, save.name in names, f"{computer} has {save}", save.fault)


def check_readers(world, secret):
    """A modified program would ignore the rules of "restore", so the keys must be right too."""
    author = secret.author
    allowed = {c.name for c in world.computers if c.person != GUEST and may_have(c, secret)}
    if paper := world.papers.get(author.person):
        allowed.add(paper.name)
    strangers = readers_of(world, secret) - allowed
    assert not strangers, f"{strangers} can open {secret}"


def check_guest_folder(world, stolen):
    def leaked():
        names = stolen.run("ls", GUEST_FOLDER + "/", code=None).split()
        return [s for s in world.saves if s.name in names and stolen in s.barred]

    fault = faults.LastKeeperStaysWithGuest if stolen.was_last_keeper else None
    if fault and fault is world.shown_fault:  # The thief may not have connected yet.
        with contextlib.suppress(AssertionError):
            eventually(leaked)
    faults.forbid(world, leaked(), f"{stolen} still gets the guest's folder", fault)


def check_no_hidden_leak(world):
    """Let everybody try the sealed copies, also with a paper, and let thieves look into the
    guest's folder."""
    for computer in world.computers:
        if computer.person == GUEST:
            continue
        paper = None if computer.removal else world.papers.get(computer.person)
        for author in world.computers:
            secrets = [s for s in personal_files(world, author) if not may_have(computer, s)]
            opened = unsealed(computer, secrets, paper)
            assert not opened, f"{computer} opens {opened}"
        if computer.removal == "revoked" and world.share:
            check_guest_folder(world, computer)
