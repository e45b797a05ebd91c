# SPDX-License-Identifier: MIT
"""The fourth outcome: a command that status prints succeeds, and ends its problem.

The user takes a problem's first command whose condition is true.  She knows whose each computer
is, and which were stolen.  She leaves alone the advice that would change roles or full copies.
"""

import re
import shlex
from typing import NamedTuple

from devices import eventually, read

from . import probes, user
from .model import GUEST, GUEST_FOLDER, Computer
from .steps import step


class Advice(NamedTuple):
    folder: str
    problem: str
    place: Computer  # where to run the command, or None if that is not possible
    command: str


def place_of(world, computer, text, label):
    """Return the computer on which a command is to be run, or None if that is not possible."""
    paper = world.papers.get(computer.person)
    if (key := re.search(r"sheet-\w+", label)) and not (paper and paper.name == key[0]):
        return None  # She does not have that paper.
    if named := re.search(r'[Rr]un on "?(\w+\d)', label):
        computer = world.named(named[1])
    elif named := re.search(r'"(\w+\d)".* serves several people', label):
        computer = world.named(named[1])
        if computer.json("own")["shared"] == label.startswith("Unless"):
            return None
    elif "there" in label and (named := re.search(r'"(\w+\d)"', text)):
        computer = world.named(named[1])
    elif "admin" in label and computer.role != "admin":
        computer = world.admins()[0] if world.admins() else None
    return computer if computer in world.online() else None


def applies(world, place, words):
    paper = world.papers.get(place.person)
    subject = world.named(words[1]) if len(words) > 1 else None
    match words:
        case ["own", "--shared", answer]:
            return answer == "no"  # No computer in a story serves several people.
        case ["own", _, "yes"]:
            return subject in world.members() and subject.person == place.person
        case ["own", _, "no"]:
            return subject and subject.person != place.person
        case ["recovery", "--print", "--paper"]:
            return not paper
        case ["recovery", "--paper"]:
            return paper
        case ["revoke", *_]:
            return subject and subject.removal == "revoked"
        case ["approve", name, *_] if not subject:  # It names a recovery key.
            return paper and (name.startswith("id/") or name == paper.name)
        case ["approve", *_]:
            return not subject.removal
        case ["retire", name, *_] if name == GUEST:
            return world.share.inviter.removal and world.share.guest.is_online
        case ["leave", name, "--force"] if name == GUEST_FOLDER:
            return world.share.is_removed and place is world.share.inviter
    return False


def run(world, place, words):
    paper = world.papers.get(place.person)
    if words[:2] == ["own", "--shared"]:
        place.run(*words)
        place.memory.may_serve_several = False
    elif words[0] == "own":
        user.answer_all(user.start(place, *words), is_own=words[2] == "yes")
        user.note_answer(place, world.named(words[1]))
    elif words[:2] == ["recovery", "--print"]:
        user.keep_paper(world, place, place.run(*words))
    elif words[0] == "recovery":
        place.run(*words, typed=read(paper.path).decode())
    else:
        user.answer_all(user.start(place, *words))
    if words[:2] == ["retire", GUEST]:
        world.share.guest.removal = "retired"


def advised(world, computer):
    return [Advice(name, problem["id"], place_of(world, computer, problem["text"], fix["text"]),
                   fix["command"])
            for name, folder in computer.folders().items()
            for problem in folder["problems"] for fix in problem["fixes"]]


def check_referral(world, computer, fix):
    """A problem that refers to another computer's status must have a remedy there."""
    def has_remedy():
        return any((other.folder, other.problem) == (fix.folder, fix.problem)
                   for other in advised(world, fix.place))

    eventually(lambda: has_remedy() or fix not in advised(world, computer), what="the remedy")


def follow_one(world, computer, only):
    """Run the first command that applies.  Returns false if there is none."""
    for fix in advised(world, computer):
        if only not in (None, fix.problem) or not fix.command.startswith("peerfs "):
            continue
        words, place = shlex.split(fix.command)[1:], fix.place
        if words == ["status"] and place not in (None, computer):
            check_referral(world, computer, fix)
        if not place or not applies(world, place, words):
            continue
        print(f"    {computer}, {fix.problem} in {fix.folder}: {place}$ {fix.command}")
        run(world, place, words)
        eventually(lambda: fix not in advised(world, computer), what="the end of the problem")
        return True
    return False


@step(2, lambda world: [()] if world.has_colleagues() or world.out() else [])
def follow_advice(world, only=None):
    """Follow the advice for all problems, or only for those with one id."""
    for computer in world.online():
        for _ in range(10):
            if not follow_one(world, computer, only):
                break
        else:
            raise AssertionError(f"the advice of {computer} does not end")


def heed_guest_warning(world, stolen, text):
    """Let the guest leave, if a command advises that and no other computer has his folder."""
    advised = re.search(r"(?s)latest\s+work,.*?peerfs (leave.*)", text)
    if not advised or probes.keepers_of_share(world, but=stolen):
        return
    guest = world.share.guest
    if not guest.is_online:
        guest.run("resume")
    guest.run(*advised[1].split()[:4])
    assert GUEST_FOLDER not in guest.folders()
    guest.removal, guest.is_online, guest.places = "left", True, {}
