# SPDX-License-Identifier: MIT
"""Roles, labels, papers, going offline, backups, and every way out of a folder."""

import contextlib
import dataclasses
import os
import shutil
import subprocess

import barrier
from devices import eventually
from stepped import Stepped

from . import advice, gateway, leaks, probes, safety, user
from .model import GUEST, GUEST_FOLDER, NOTICE
from .steps import step

REFUSED = 9
LAST_RUN = "data/last-run"


def promotions(world):
    return [(by, whom) for by in world.admins() for whom in world.online() if whom.role != "admin"]


@step(3, promotions)
def promote(world, by, whom):
    for folder in world.folders:
        by.run("role", whom.name, "admin", folder)
        eventually(lambda: whom.status(folder)["role"] == "admin", what="the new role")
    whom.role = "admin"


def labels(world):
    return [(by, whom, text) for by in world.admins() for whom in world.members()
            for text in ("nothing", whom.person, "nick")]


@step(1, labels)
def label(world, by, whom, text):
    by.run("label", whom.name, {"nothing": "", "nick": f"{whom}-nick"}.get(text, text), "docs")


def own_labels(world):
    return [(by, whom, text) for by, whom in promotions(world) if by.person != whom.person
            for text in ("nothing", "nothing", "nick")]


@step(3, own_labels)
def promote_and_relabel(world, by, whom, text):
    """A colleague becomes an admin, and changes his own label."""
    promote(world, by, whom)
    label(world, whom, whom, text)


@step(4, lambda world: [(by,) for by in world.online() if by.person not in world.papers])
def print_paper(world, by):
    """The founder also makes her paper the owner key of docs."""
    text = by.run("recovery", "--print", "--paper", code=None)
    newest = [s for s in probes.personal_files(world, by) if s.round == world.round - 1]
    if by.code == REFUSED and not newest:
        return  # The paper would own no folder, and open no new file.
    assert by.code == 0, by.error
    user.keep_paper(world, by, text)
    if by is world.computers[0] and world.is_all_online():
        by.run("recovery", "--paper", "docs")
        world.papers[by.person].owns_docs = True


def travellers(world):
    return [(c,) for c in world.users() if world.is_all_online() and world.can_spare(c)]


@step(2, travellers)
def go_offline(world, computer):
    computer.run("pause")
    eventually(lambda: not any(f["connected"] for f in computer.folders().values()))
    computer.is_online = False


def hear_of_removed_share(inviter):
    """Let the news arrive while the inviter's hook acts on the record from its backup."""
    hook = Stepped(inviter, "daemon", "hook", "guests")
    hook.until(lambda: hook.ended or NOTICE.encode() in hook.request())
    inviter.run("resume", "docs")
    eventually(lambda: not inviter.status("docs")["guests"], what="the end of the share")
    barrier.await_quiet()
    hook.finish(None)


@step(8, lambda world: [(c,) for c in world.users() if not c.is_online])
def come_back(world, computer):
    if world.share and computer is world.share.inviter:  # The guest's folder may connect later.
        if world.share.is_removed:
            hear_of_removed_share(computer)
        computer.run("resume", "docs")
        probes.await_verdict(computer)
    computer.run("resume")
    computer.is_online = True


def copy_tree(source, target):
    shutil.rmtree(target, ignore_errors=True)
    subprocess.check_call(["cp", "-a", source, target])


def backups(world):
    return [(c, release) for c, in travellers(world) if c.person != GUEST and not c.backup
            for release in ("current", "0.11")]


def backup_weight(world):
    """Favour a backup while there is some access that it could bring back."""
    has_guest = world.share and world.share.is_open()
    return 10 if has_guest or any(one.state == "open" for one in world.passes) else 2


@step(backup_weight, backups)
def back_up(world, computer, release):
    """The backup is paused, so that a restored computer starts offline."""
    computer.run("pause")
    computer.stop()
    copy_tree(computer.home, computer.home + "-backup")
    if release == "0.11":  # It lacks the file that shows a restore.
        os.unlink(f"{computer.home}-backup/{LAST_RUN}")
    computer.run("daemon", "start")
    computer.run("resume")
    computer.backup = (world.round, dataclasses.replace(computer.memory), computer.role)


def restorable(world):
    return [(c,) for c, in travellers(world) if c.backup and c.backup[2] == c.role]


@step(15, restorable)
def restore_backup(world, computer):
    """The disk dies.  The user puts the backup on a new one, and works offline at first."""
    claimed = safety.before_loss(world, computer)
    computer.stop()
    copy_tree(computer.home + "-backup", computer.home)
    # Without that file, it takes a later change, which each writer has sent after its backup.
    computer.must_notice_restore = (os.path.exists(f"{computer.home}/{LAST_RUN}")
                                    or computer.can_write())
    computer.run("daemon", "start")
    computer.restored_to, computer.memory, _ = computer.backup
    computer.is_online, computer.backup = False, None
    gateway.note_restore(world, computer)
    safety.after_loss(world, computer, claimed)


def check_restores_are_told(world):
    """A restore ends logins and links, so status must mention it."""
    def notes(computer):
        return [note["id"] for note in computer.json("status")["device_problems"]]

    for computer in world.online():
        if computer.must_notice_restore:
            eventually(lambda: "restored" in notes(computer), what=f"the note of {computer}")
            computer.must_notice_restore = False


@contextlib.contextmanager
def removal(world, computer, kind):
    """Record that the block removes a computer.  A revoked one is away meanwhile, and its thief
    then connects it."""
    claimed = safety.before_loss(world, computer)
    if kind == "revoked":
        computer.run("pause")
    if world.share and world.share.inviter.removal:
        computer.was_last_keeper = probes.keepers_of_share(world) == [computer]
    yield
    computer.removal = kind
    if kind == "revoked":
        leaks.await_removals(world)
        computer.run("resume")
        computer.is_online = True
    else:  # It leaves its answers to its user's other computers (R7).
        for heir in world.members():
            if heir in computer.memory.own or computer in heir.memory.own:
                heir.memory.foreign |= computer.memory.foreign
    gateway.note_removal(world, computer)
    safety.after_loss(world, computer, claimed)


def victims(world):
    """Return the admins and the computers that they may remove.  A story has two removals."""
    return [(by, whom) for by in world.admins() for whom in world.members()
            if whom is not by and world.can_spare(whom) and len(world.out()) < 2]


@step(5, lambda world: [(*pair, where) for pair in victims(world)
                        for where in ("everywhere", "docs")[:len(world.folders)]])
def revoke(world, by, whom, where):
    with removal(world, whom, "revoked"):
        with user.watched(by):
            by.run("revoke", whom.name, *["docs"] * (where == "docs"), "--yes")
        advice.heed_guest_warning(world, whom, by.error)


def handovers(world):
    return [(by, whom) for by, whom in victims(world) if world.is_all_online()]


@step(1, handovers)
def retire(world, by, whom):
    with removal(world, whom, "retired"), user.watched(by):
        user.answer_all(user.start(by, "retire", whom.name))


def leavers(world):
    inviter = world.share and world.share.inviter
    return sorted({(whom,) for _, whom in handovers(world) if whom is not inviter}, key=repr)


@step(1, leavers)
def leave(world, computer):
    with removal(world, computer, "left"):
        # A computer that still keeps the guest's folder would remain its user's own (R4).
        kept = [GUEST_FOLDER] if computer in probes.keepers_of_share(world) else []
        for folder in reversed(world.folders + kept):
            user.answer_all(user.start(computer, "leave", folder))
        computer.places = {}
