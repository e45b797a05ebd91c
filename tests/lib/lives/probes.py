# SPDX-License-Identifier: MIT
"""What the checks see on a computer."""

import tempfile

from devices import eventually, read

from . import faults
from .model import GUEST_FOLDER


def contents_of(path):
    try:
        return read(path)
    except OSError:
        return None


def unsealed(computer, secrets, paper=None):
    """Return those secrets of one author that a computer can restore.  This changes no folder."""
    secrets = [s for s in secrets if s.folder in computer.places]
    if not secrets:
        return []
    with tempfile.TemporaryDirectory() as target:
        computer.run("restore", *(s.path_on(computer) for s in secrets), "--at", "now", "--to",
                     target, "--from", secrets[0].author.name,
                     *(["--paper", paper.path] if paper else []), code=None)
        return [s for s in secrets if contents_of(f"{target}/{s.name}") == s.contents]


def readers_of(world, secret):
    """Return the names of the computers and papers for which a new secret is sealed."""
    why = secret.author.json("why", secret.path_on(secret.author))
    readers = set(why["personal"].get("readers", []))
    paper = world.papers.get(secret.author.person)
    secret.is_for_paper = bool(paper) and paper.name in readers
    return readers


def personal_files(world, author):
    return [s for s in world.saves if s.author is author and s.is_personal and not s.is_given_up
            and not faults.is_listed(s.fault)]


def keepers_of_share(world, but=None):
    """Return the members that have the guest's folder."""
    if not world.share or world.share.guest.removal:
        return []
    inviter = world.share.inviter
    return [c for c in world.members() if c is not but and c.person == inviter.person
            and (c is inviter or GUEST_FOLDER in c.folders())]


def reaches_guest(world):
    """Return true if the guest can hear of a removal now."""
    return any(c.is_online for c in keepers_of_share(world)) and world.share.guest.is_online


def calls_safe(status):
    return status["copies_verdict"] == "safe" or status["safety"]["safe"]


def await_verdict(computer):
    """Wait until the keepers have answered.  Before that, status calls nothing safe."""
    eventually(lambda: all(status["ready"]["state"] != "syncing"
                           for status in computer.folders().values()), what="the verdict")
