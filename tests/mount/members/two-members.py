# SPDX-License-Identifier: MIT
"""two-members - the table of peerfs-merge(7) about members that come and go, on real mounts

Rows that commands can express today: what is held, accepted, rejected, and a daemon that is killed.
What is done in each stands in tests/model/members.py, which plays all rows on whole nodes.  A is
beta, B, who founded the folder, alpha, and C gamma, who may write as well.

With PEERFS_FULL=1 all of them; else one that is accepted and one that is rejected.
"""

import os
import shutil

import pytest

import members
import rows
from devices import eventually, read, write

OPS = {"brake", "write", "create", "rmrf", "all", "accept", "reject", "kill"}
FILES = 1100  # of which more than 1,000 may not go at once
WHY = {members.HELD: "mass change", members.QUARANTINED: "not accepted"}


def expressible(row):
    """Whether commands can do it, one after the other: all devices are connected all the time, and only what
    is held can be rejected."""
    words = [s.split() for s in members.PLAYS[row.a, row.b].split("; ")]
    ops = {w[-1] if len(w) == 1 else w[1] for w in words}
    return ops <= OPS and ("brake" in ops or not ops & {"accept", "reject"}) and not {"accept", "reject"} <= ops


def holds(devices, clause):
    """Whether a clause of an outcome is true on those devices."""
    if clause in WHY:
        return all(WHY[clause] in [x["why"] for x in d.status()["set_aside"]] for d in devices)
    name, what = clause.split(" ", 1)
    paths = [d.path(name) for d in devices]
    if what == "is gone":
        return not any(os.path.lexists(p) for p in paths)
    if what == "remains":
        return all(os.path.exists(p) for p in paths)
    if what in ("is the new file", "remains, with the edit"):
        return all(os.path.exists(p) and read(p) == b"from A" for p in paths)
    raise rows.Unclear("no test on mounts understands " + clause)


def shown(devices, outcome, what):
    """Until all that the page says is so, on all of them at once."""
    eventually(lambda: all([holds(devices, c) for c in outcome.split("; ")]), what=what + outcome)


def chosen_rows():
    """Return a parameter for each row.  Only two of them run without PEERFS_FULL=1."""
    found = [r for r in rows.page_rows(section=members.SECTION) if expressible(r)]
    assert len(found) >= 5, found
    always = [next(r for r in found if r.b.endswith(word)) for word in ("accepts it", "rejects it")]
    return [pytest.param(r, id="%s | %s" % r[:2], marks=() if r in always else pytest.mark.full)
            for r in found]


@pytest.mark.parametrize("row", chosen_rows())
def play(make, row):
    b, a, c = make("alpha"), make("beta"), make("gamma")
    who = {"A": a, "B": b, "C": c}
    for d in who.values():
        d.run("config", "set", "folder.docs.brake", "yes")
    b.create()
    for d in (a, c):
        d.join(b.invite())
    eventually(lambda: all(d.connected() == 2 for d in who.values()), what="connections")
    write(b.path("f"), b"old")
    os.mkdir(b.path("d"))
    for k in ["g", *range(FILES)]:
        write(b.path("d", str(k)), b"old")
    eventually(lambda: all(len(os.listdir(d.path("d"))) == FILES + 1 and d.settled() for d in who.values()),
               what="all files everywhere")
    held = False
    for step in members.PLAYS[row.a, row.b].split("; "):
        device, op, *args = step.split() if step != "all" else ("B", "all")
        if op in ("write", "create"):
            write(who[device].path(args[0][1:]), b"from A")
        elif op == "rmrf":
            shutil.rmtree(who[device].path(args[0][1:]))
            held = True
        elif op == "kill":
            who[device].kill()
            who[device].unmount()
            who[device].start()
        elif op == "all" and held:
            shown([b, c], "d remains; " + members.HELD, "before anybody decides: ")
        elif op in ("accept", "reject"):
            who[device].run(op, "beta")
    shown([b, c] if members.HELD in row.outcome else [a, b, c], row.outcome, "")
