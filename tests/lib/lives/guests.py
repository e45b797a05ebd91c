# SPDX-License-Identifier: MIT
"""A guest's share, and what may remain of it."""

import contextlib
import glob
import os
import signal

import exchanges
from devices import eventually, freeze, write
from stepped import Stepped

from . import changes, probes, user, work
from .model import GUEST, GUEST_FOLDER, NOTICE, Share
from .steps import step

LAST_COPY = 13


@step(8, lambda world: [(by,) for by in world.admins()
                        if not world.share and world.is_all_online()])
def invite_guest(world, by):
    guest = world.buy(GUEST)
    said = by.run("invite", by.places["docs"], "--guest", "--print", "--for", GUEST)
    guest.run("join", said.split()[-1], guest.dir, "--keep")
    guest.role, guest.keeps, guest.folder_name = "writer", True, GUEST_FOLDER
    guest.places["docs"] = guest.dir
    world.share = Share(guest, by)
    for computer in world.members():
        computer.backup = None  # It lacks the guest's folder.
    for keeper in world.confirmed(by):
        if keeper.keeps:
            eventually(lambda: GUEST_FOLDER in keeper.folders(), what="the guest's folder")


def is_quiet(world):
    """Return true if a guest works, and all computers are online."""
    return world.share and world.share.is_open() and world.is_all_online()


def may_rename(world):
    return world.share and world.share.is_open() and not world.share.was_renamed


@step(2, lambda world: [()] if may_rename(world) else [])
def guest_renames(world):
    """He or the inviter may be offline, so arrival.check_rename() looks at the result."""
    guest = world.share.guest
    eventually(lambda: os.path.exists(guest.path("site", "page")))
    os.rename(guest.path("site"), guest.path("website"))
    world.share.was_renamed = True


@step(1, lambda world: [()] if is_quiet(world) else [])
def guest_saves_ignored(world):
    """The members' rules ignore his result, so it never crosses."""
    guest, name = world.share.guest, f"result-{world.round}"
    work.add_rule(world, world.share.inviter, name)
    write(guest.path(name), b"result")
    eventually(lambda: name in guest.run("status"), what=f"the guest's note about {name}")


def holders(world):
    """Return the admins, and the computers with the guest's folder that they may revoke."""
    if not world.share or not world.share.is_open():
        return []
    inviter = world.share.inviter
    return [(by, whom) for by, whom in changes.victims(world)
            if whom is inviter or (whom.keeps and whom in inviter.memory.own)]


@step(10, holders)
def revoke_holder(world, by, whom):
    changes.revoke(world, by, whom, "everywhere")


def enders(world):
    return [(by,) for by in world.admins() if is_quiet(world)]


@step(1, enders)
def revoke_guest(world, by):
    guest = world.share.guest
    by.run("revoke", GUEST, "--yes")
    eventually(lambda: guest.status()["revoked"], what="the end of the share")
    guest.removal = "revoked"


def has_held_files(inviter):
    """Return true if a retirement waits until somebody has seen the guest's held-back files."""
    return "that never crossed" in " ".join(inviter.run("status", code=None).split())


def retire_on_terminal(world, by):
    said = user.answer_all(user.start(by, "retire", GUEST))
    if "anyway?" in said or "without that work?" in said:  # A computer was too slow to answer.
        world.share.is_drained = False


def retire_after_keepers(world):
    """Let the keepers hear of the end and leave, between the inviter's list of members and their
    retirement.  Returns false if the command refuses, because a computer was too slow to answer."""
    inviter = world.share.inviter
    keepers = probes.keepers_of_share(world, but=inviter)
    pids = [keeper.pid() for keeper in keepers]
    command = Stepped(inviter, "retire", GUEST, "--json")
    command.until(lambda: command.ended or b'"remove":true' in command.request())
    if command.ended:
        command.finish(LAST_COPY)
        return False
    with contextlib.ExitStack() as frozen:
        for pid in pids:
            frozen.callback(os.kill, pid, signal.SIGCONT)
            freeze(pid)
        command.until(lambda: b'"uninvite"' in command.request())
    for keeper in keepers:
        eventually(lambda: GUEST_FOLDER not in keeper.folders(), what=f"{keeper} to leave")
    said = command.finish()
    assert '"errors"' not in said, f"the retirement has succeeded, but printed an error: {said}"
    return True


def retirements(world):
    return [(by, way) for by, in enders(world)
            for way in ("plainly", "keepers-first", "keepers-leave")
            if way != "keepers-leave" or by is world.share.inviter]


@step(lambda world: 50 if any(c.backup for c in world.members()) else 2, retirements)
def retire_guest(world, by, way):
    share = world.share
    guest, inviter = share.guest, share.inviter
    share.is_drained = True
    if way == "keepers-first":
        for keeper in probes.keepers_of_share(world, but=inviter):
            inviter.run("retire", keeper.name, GUEST_FOLDER, "--force")
    with user.watched(inviter):
        if way != "keepers-leave" or not retire_after_keepers(world):
            retire_on_terminal(world, by)
        eventually(lambda: guest.status()["retired"], what="the end of the guest's access")
        eventually(lambda: GUEST_FOLDER not in inviter.folders() or has_held_files(inviter),
                   what="the end of the share")
        if GUEST_FOLDER in inviter.folders():
            retire_on_terminal(world, inviter)
        assert GUEST_FOLDER not in inviter.folders()
    guest.removal, share.is_removed = "retired", True


def judge_remains(world, computer):
    """Return what is wrong with the remains of a removed share on a computer, or None."""
    share, folder = world.share, computer.folders().get(GUEST_FOLDER)
    if os.path.exists(os.path.join(computer.places["docs"], NOTICE)):
        return "the notice about the guest remains"
    if not folder:
        if exchanges.pid_on(computer) or glob.glob(f"{computer.home}/data/exchanges/*"):
            return "its exchange remains"
        return None
    if computer is not share.inviter:  # R31
        return "a keeper still has the folder" if share.is_drained else None
    # A backup has brought it back.
    problems = folder["problems"]
    if not any(fix["command"].startswith("peerfs leave") for p in problems for fix in p["fixes"]):
        return f"nothing says how to remove the folder: {problems}"
    if share.is_drained and any(problem["severity"] != "note" for problem in problems):
        return f"the folder raises an alarm: {problems}"
    return None


def check_remains(world):
    """A removed share leaves nothing, or one folder without an alarm that says how to delete it."""
    if not world.share or not world.share.is_removed:
        return
    for computer in world.online():
        eventually(lambda: judge_remains(world, computer) is None,
                   what=f"the end of the share on {computer}")
