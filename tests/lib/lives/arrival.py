# SPDX-License-Identifier: MIT
"""The second outcome: every saved file arrives where it should, or status on the saving computer
says that it has not.

A personal file should reach its user's other computers and her paper, as a sealed copy.
"""

import os

from devices import eventually

from . import user
from .model import GUEST, GUEST_FOLDER, PLAN
from .probes import calls_safe, contents_of, personal_files, readers_of, unsealed


def is_due(world, save, computer):
    if save.is_secret or save.is_given_up or not save.is_sent or save.folder not in computer.places:
        return False
    return save.has_crossed or (computer.person == GUEST) == (save.author.person == GUEST)


def check_arrival(world):
    """Look only at sizes, so that no computer fetches a file because of the check."""
    def missing(computer):
        return [save for save in world.saves if is_due(world, save, computer) and not (
            os.path.exists(save.path_on(computer))
            and os.path.getsize(save.path_on(computer)) == len(save.contents))]

    for computer in world.users():
        if computer.is_online:
            eventually(lambda: missing(computer) == [], what=f"the notes on {computer}")


def check_plan(world):
    """Nobody edits the plan concurrently, so it has its newest contents, and no conflict copy."""
    def versions(computer):
        place = computer.places["docs"]
        return [contents_of(f"{place}/{name}") for name in os.listdir(place)
                if name.startswith(PLAN)]

    share = world.share
    for computer in world.online() + ([share.guest] if share and share.is_exchanging() else []):
        eventually(lambda: versions(computer) == [world.plan] * bool(world.plan),
                   what=f"the plan on {computer}")


def check_rename(world):
    """The directory that the guest has renamed has a .env that he never saw.  It must move too."""
    def has_moved(computer):
        place = computer.places["docs"]
        return not os.path.exists(f"{place}/site") and all(
            os.path.exists(f"{place}/website/{name}") for name in ("page", ".env"))

    if not world.share or not world.share.was_renamed or not world.share.is_exchanging():
        return
    for computer in world.online():
        eventually(lambda: has_moved(computer), what=f"the guest's rename on {computer}")


def says_unsent(status):
    return status["unsent"]["any"] and not calls_safe(status)


def says_not_crossing(status):
    return status["verdict"] == "offline" or any(
        problem["id"].startswith("guest") for problem in status["problems"])


def check_delays_are_told(world):
    for computer in world.users():
        if not computer.is_online and computer.can_write():
            eventually(lambda: all(says_unsent(computer.status(folder))
                                   for folder in folder_names(computer)),
                       what=f"the warning of {computer} about its unsent notes")
    share = world.share
    if not share or share.guest.removal or (share.inviter.is_online and share.is_open()):
        return
    for computer in world.users():
        if computer.is_online and computer.can_write():
            eventually(lambda: says_not_crossing(computer.status()),
                       what=f"the warning of {computer} that nothing crosses")


def folder_names(computer):
    return [GUEST_FOLDER] if computer.person == GUEST else list(computer.places)


def says_unsealed(status):
    """Return true if a status says that a computer or a paper cannot open the personal files."""
    return any("personal file" in problem["text"] for problem in status["problems"])


def may_doubt(one, other, folder):
    """Return true if two computers may ask for one more answer.  A pairing must be enough."""
    if one.restored_to is not None or other.restored_to is not None:
        return True
    if folder != "docs":  # Somebody else may have admitted both.
        return True
    return one.paired_by is not other and other.paired_by is not one


def check_sealed_copies(world, author, secret):
    def is_excused(heir):
        return may_doubt(author, heir, secret.folder) and any(
            says_unsealed(computer.status(secret.folder)) for computer in (author, heir))

    if author.memory.may_serve_several:  # It seals only for itself, and opens no others.
        return
    heirs = [c for c in world.confirmed(author) if c.can_write() and not c.memory.may_serve_several]
    if heirs:
        heir = heirs[world.round % len(heirs)]
        eventually(lambda: unsealed(heir, [secret]) or is_excused(heir), what=f"{secret} on {heir}")

    paper = world.papers.get(author.person)
    if not paper or paper.printer.restored_to is not None:
        return
    if paper.printer not in (author, *heirs):
        return
    eventually(lambda: secret.is_for_paper or paper.name in readers_of(world, secret)
               or says_unsealed(author.status(secret.folder)), what=f"the paper to open {secret}")


def check_papers(world):
    """Type each paper on a colleague's computer, because her own ones need none.

    That computer then keeps what the paper has opened, so this must follow the search for leaks."""
    for author in world.computers:
        lenders = [c for c in world.members()
                   if c.person != author.person and author not in c.memory.foreign]
        secrets = [s for s in personal_files(world, author) if s.is_for_paper][-1:]
        if lenders and secrets:
            eventually(lambda: unsealed(lenders[0], secrets, world.papers[author.person]),
                       what=f"the paper to open {secrets} on {lenders[0]}")


def check_next_folder(world):
    """A new private folder is offered to the creator's own computers, and to no others."""
    def is_offered(computer):
        folders = computer.folders()
        return "private" in folders or any(offer["folder"] == "private" for folder in
                                           folders.values() for offer in folder["offers"])

    inviter = world.share and world.share.inviter
    creator = inviter if inviter in world.online() else world.admins()[0]
    user.answer_all(user.start(creator, "create", "private", creator.mount_point("private")))
    for computer in world.confirmed(creator):
        eventually(lambda: is_offered(computer), what=f"the next folder on {computer}")
    for computer in world.computers:
        if computer.removal or computer.person != creator.person:
            assert not is_offered(computer), f"{creator} offers its next folder to {computer}"
