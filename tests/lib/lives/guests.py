# SPDX-License-Identifier: MIT
"""A guest's share."""

import os

from devices import eventually, write

from . import changes, probes, user, work
from .model import GUEST, GUEST_FOLDER, Share
from .steps import step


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


@step(2, lambda world: [(by, way) for by, in enders(world) for way in ("plainly", "keepers-first")])
def retire_guest(world, by, way):
    guest, inviter = world.share.guest, world.share.inviter
    if way == "keepers-first":
        for keeper in probes.keepers_of_share(world, but=inviter):
            inviter.run("retire", keeper.name, GUEST_FOLDER, "--force")
    with user.watched(inviter):
        user.answer_all(user.start(by, "retire", GUEST))
        eventually(lambda: guest.status()["retired"], what="the end of the guest's access")
        eventually(lambda: GUEST_FOLDER not in inviter.folders() or has_held_files(inviter),
                   what="the end of the share")
        if GUEST_FOLDER in inviter.folders():
            user.answer_all(user.start(inviter, "retire", GUEST))
        assert GUEST_FOLDER not in inviter.folders()
    guest.removal = "retired"
    for computer in world.members():
        computer.backup = None  # It has the guest's folder.
