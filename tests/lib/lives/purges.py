# SPDX-License-Identifier: MIT
"""A purge of a file that the guest has got."""

import glob
import json
import os
import re
import shlex

from devices import eventually, read

from .model import GUEST_FOLDER
from .steps import step

PARTLY, TIMED_OUT = 3, 7


def crossed_notes(world):
    return [s for s in world.saves if s.folder == "docs" and s.has_crossed and not s.is_secret
            and s.author is not world.share.guest]


def purgers(world):
    if not world.share or world.share.guest.removal or not world.is_all_online():
        return []
    return [(by,) for by in world.admins() if crossed_notes(world)]


def purge(world, computer, path):
    """Return the result of a purge.  It may be incomplete, but must not advise a lost computer."""
    result = json.loads(computer.run("purge", path, "--yes", "--timeout", "60", "--json",
                                     code=None))
    assert computer.code in ((0,) if result.get("done") else (PARTLY, TIMED_OUT)), result
    for fix in fixes_in(result):
        named = re.search(r"[Rr]un on (\w+\d)", fix["text"])
        assert not named or not world.named(named[1]).removal, f"nobody can follow {fix}"
    print(f"    {computer}: the purge is {'complete' if result['done'] else 'incomplete'}")
    return result


def fixes_in(result):
    return [fix for problem in result["problems"] for fix in problem["fixes"]]


def check_erased(world, note):
    guest, inviter = world.share.guest, world.share.inviter
    guest.run("restore", note.path_on(guest), code=None)
    assert not os.path.exists(note.path_on(guest)), f"the guest has restored {note}"
    base, = glob.glob(f"{inviter.home}/data/exchanges/*/base")
    assert note.name.encode() not in read(base), f"the exchange still has the name of {note}"


@step(2, purgers)
def purge_shared_note(world, by):
    """An admin erases a note, and repeats that on the inviting computer if the command says so."""
    share, note = world.share, crossed_notes(world)[-1]
    world.saves.remove(note)
    for computer in world.members():
        computer.backup = None  # It has the note.
    os.unlink(note.path_on(by))
    result = purge(world, by, note.path_on(by))
    if by is not share.inviter:
        command, = [words for fix in fixes_in(result)
                    if (words := shlex.split(fix["command"]))[-1] == f"{GUEST_FOLDER}/{note.name}"]
        if not share.is_open():
            return
        eventually(lambda: not os.path.exists(note.path_on(share.guest)), what="the deletion")
        result = purge(world, share.inviter, command[-1])
    if result["done"]:
        check_erased(world, note)
