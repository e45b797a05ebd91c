# SPDX-License-Identifier: MIT
"""The first three outcomes.

1. No person gets another's .env, and nobody who is out gets anything new.
2. Every saved file arrives where it should, or status on the saving computer says that it has not.
   A personal file should reach its user's other computers and her paper, as a sealed copy.
3. Whatever status calls safe survives the loss of any one computer.
"""

import os
import tempfile

import barrier
from devices import eventually, read

from . import faults, gateway, user
from .model import GUEST, GUEST_FOLDER, PLAN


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
    if paper:
        computer.typed_papers.add(paper.printer.person)
    with tempfile.TemporaryDirectory() as target:
        computer.run("restore", *(s.path_on(computer) for s in secrets), "--at", "now", "--to",
                     target, "--from", secrets[0].author.name,
                     *(["--paper", paper.path] if paper else []), code=None)
        return [s for s in secrets if contents_of(f"{target}/{s.name}") == s.contents]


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


# ---- 1. Nothing leaks ----

def reaches_guest(world):
    """Return true if the guest can hear of a removal now."""
    return any(c.is_online for c in keepers_of_share(world)) and world.share.guest.is_online


def await_removals(world):
    """Wait until each online computer has shut the revoked ones out of all its folders."""
    def leftovers(computer):
        return [(name, member["name"]) for name, folder in computer.folders().items()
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
    def strangers():
        why = author.json("why", secret.path_on(author))
        return set(why["personal"].get("readers", [])) - allowed

    author = secret.author
    allowed = {c.name for c in world.computers if c.person != GUEST and may_have(c, secret)}
    if paper := world.papers.get(author.person):
        allowed.add(paper.name)
    assert not strangers(), f"{strangers()} can open {secret}"


def check_no_hidden_leak(world):
    """Let everybody try the sealed copies, also with a paper, and let thieves look into the
    guest's folder."""
    for computer in world.computers:
        if computer.person == GUEST:
            continue
        paper = None if computer.removal else world.papers.get(computer.person)
        for author in world.computers:
            if author.person != computer.person and author.person in computer.typed_papers:
                continue  # The daemon remembers the copies that a paper has opened.
            secrets = [s for s in personal_files(world, author) if not may_have(computer, s)]
            assert not unsealed(computer, secrets, paper), f"{computer} opens files of {author}"
        if computer.removal == "revoked" and world.share:
            names = computer.run("ls", GUEST_FOLDER + "/", code=None).split()
            leaked = [s for s in world.saves if s.name in names and computer in s.barred]
            assert not leaked, f"{computer} still gets the guest's folder"


# ---- 2. Everything arrives ----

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
    is_restored = share and share.inviter.restored_to is not None
    for computer in world.online() + ([share.guest] if share and share.is_exchanging() else []):
        faults.expect(world, lambda: versions(computer) == [world.plan] * bool(world.plan),
                      f"the plan on {computer}", faults.OldVersionComesBack if is_restored else None)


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
            # The members do hear that the inviting computer was removed.
            is_silent = computer is share.guest or not share.inviter.removal
            faults.expect(world, lambda: says_not_crossing(computer.status()),
                          f"the warning of {computer} that nothing crosses",
                          faults.ExchangeStopsInSilence if is_silent else None)


def folder_names(computer):
    return [GUEST_FOLDER] if computer.person == GUEST else list(computer.places)


def has_paired_a_third(world, computer):
    """Return true if a computer that keeps offers has two computers of its own."""
    return any(c.keeps and c.paired_by and len(c.memory.own) > 1
               for c in world.computers if c.person == computer.person)


def says_unsealed(status):
    """Return true if a status says that a computer or a paper cannot open the personal files."""
    return any("personal file" in problem["text"] for problem in status["problems"])


def may_doubt(one, other):
    """Return true if two computers may ask for one more answer.  A pairing must be enough."""
    if one.restored_to is not None or other.restored_to is not None:
        return True
    return one.paired_by is not other and other.paired_by is not one


def check_sealed_copies(world, author, secret):
    heirs = [c for c in world.confirmed(author) if c.can_write()]
    fault = faults.ThirdComputerEndsCopies if has_paired_a_third(world, author) else None
    if heirs:
        heir = heirs[world.round % len(heirs)]
        faults.expect(world, lambda: unsealed(heir, [secret]) or (
            may_doubt(author, heir) and any(says_unsealed(c.status(secret.folder))
                                            for c in (author, heir))),
                      f"{secret} on {heir}", fault)

    paper = world.papers.get(author.person)
    if not paper or paper.printer.restored_to is not None:
        return
    if paper.printer not in (author, *heirs):
        return
    # Her own computers need no paper, and one that has said no about the author refuses it.
    lenders = [c for c in world.online()
               if c.person != author.person and author not in c.memory.foreign]
    if lenders:
        faults.expect(world, lambda: unsealed(lenders[0], [secret], paper)
                      or says_unsealed(author.status(secret.folder)),
                      f"the paper to open {secret}", fault)


def check_next_folder(world):
    """A new private folder is offered to the creator's own computers, and to no others."""
    def is_offered(computer):
        folders = computer.folders()
        return "private" in folders or any(offer["folder"] == "private" for folder in
                                           folders.values() for offer in folder["offers"])

    inviter = world.share and world.share.inviter
    creator = inviter if inviter in world.online() else world.admins()[0]
    user.answer_all(user.start(creator, "create", "private", creator.mount_point("private")))
    has_ended = creator is inviter and world.share.guest.removal == "retired"
    for computer in world.confirmed(creator):
        faults.expect(world, lambda: is_offered(computer), f"the next folder on {computer}",
                      faults.ShareEndsOwnership if has_ended and computer.keeps else None)
    for computer in world.computers:
        if computer.removal or computer.person != creator.person:
            assert not is_offered(computer), f"{creator} offers its next folder to {computer}"


# ---- 3. Safe is true ----

def calls_safe(status):
    return status["copies_verdict"] == "safe"


def await_verdict(computer):
    """Wait until the keepers have answered.  Before that, status calls nothing safe."""
    eventually(lambda: all(status["ready"]["state"] != "syncing"
                           for status in computer.folders().values()), what="the verdict")


def heirs_of(world, secret, candidates):
    """Yield the computers on which the user can restore a secret."""
    paper = world.papers.get(secret.author.person)
    for computer in sorted(candidates, key=lambda c: c.person != secret.author.person):
        if computer is secret.author:
            continue
        if computer.person == secret.author.person and unsealed(computer, [secret]):
            yield computer
        elif paper and unsealed(computer, [secret], paper):
            yield computer


def can_restore(world, secret):
    if any(heirs_of(world, secret, world.members())):
        return True
    others = [c for c in world.members() if c is not secret.author]
    if any(c.person == secret.author.person and not c.is_online for c in others):
        return True  # That computer cannot be asked before it has come back.
    # A new computer with the paper would do, but every present one refuses these copies.
    return secret.author.person in world.papers and all(
        secret.author in c.memory.foreign for c in others if c.is_online)


def check_newest_secret(world, author, secret):
    def is_true(claim):
        return not claim(author.status(secret.folder)) or can_restore(world, secret)

    await_verdict(author)
    eventually(lambda: is_true(calls_safe), what=f"a second copy of {secret}, which is called safe")
    eventually(lambda: is_true(lambda status: status["safety"]["safe"]),
               what=f"a second copy of {secret}, for safety.safe")


def claimed_safe(world, computer):
    """Return the saves that a computer's status calls safe: its personal files, and all notes."""
    await_verdict(computer)
    safe = [name for name, status in computer.folders().items() if calls_safe(status)]
    notes = [s for s in world.saves if not s.is_secret and not s.is_given_up
             and (s.author is computer or is_due(world, s, computer) and computer.is_online)]
    return [s for s in notes + personal_files(world, computer) if s.folder in safe]


def before_loss(world, computer):
    """Return the saves that must survive the loss of this computer.  Give up its others."""
    claimed = claimed_safe(world, computer)
    for save in world.saves:
        if save.author is computer and save not in claimed:
            save.is_given_up |= save.is_personal or not save.is_sent
    return claimed


def after_loss(world, computer, claimed):
    if computer.removal:
        gateway.note_removal(world, computer)
    else:
        gateway.note_restore(world, computer)
    keeper = next(c for c in world.online() if c.keeps and c.places)
    for save in claimed:
        if not save.is_secret:
            eventually(lambda: contents_of(save.path_on(keeper)) == save.contents,
                       what=f"{save} on {keeper}")
    secrets = [save for save in claimed if save.is_secret]
    for secret in secrets[-1:]:
        eventually(lambda: can_restore(world, secret), what=f"{secret}, which was called safe")
    if not computer.removal:
        computer.survivors = [s for s in secrets if s.round >= computer.restored_to]


def check_survivors(world):
    """A restored computer that has caught up must not have erased the later sealed copies."""
    for computer in world.online():
        for secret in computer.survivors:
            eventually(lambda: unsealed(computer, [secret]) or can_restore(world, secret),
                       what=f"{secret}, which was called safe")
        computer.survivors = []


def check_any_loss(world):
    """Disconnect all members, and count those that can read each note that is called safe."""
    claimed = {s for c in world.members() for s in claimed_safe(world, c) if not s.is_secret}
    for computer in world.users():
        computer.run("pause")
    for computer in world.members():
        eventually(lambda: not any(f["connected"] for f in computer.folders().values()))
    for save in claimed:
        holders = [c for c in world.members() if contents_of(save.path_on(c)) == save.contents]
        assert len(holders) > 1, f"{save} is called safe, but only {holders} can read it"
    print(f"{len(claimed)} notes were called safe")


def check_round(world):
    check_arrival(world)
    check_plan(world)
    check_no_leak(world)
    check_delays_are_told(world)
    check_survivors(world)
    for author in world.online():
        for secret in personal_files(world, author)[-1:]:
            if secret.round == world.round:
                check_readers(world, secret)
                check_sealed_copies(world, author, secret)
                check_newest_secret(world, author, secret)
    gateway.check(world)
