# SPDX-License-Identifier: MIT
"""What a lost admin does, against when each member hears of its revocation (lib/lost_admin.py).

PEERFS_FULL=1 runs all cells.  Select some with -k, as in -k "admits-nas_late".
"""

import itertools

import pytest

from devices import eventually, read
from findings import expect_problem
from lost_admin import DEEDS, HOMES, TIMINGS, Home, await_role, roles, run_cell, shares

NO_SUCH = 10

# The cells that run without PEERFS_FULL.
USUAL_CELLS = """
    edits-nas_early-plain admits-nas_late-second_admin promotes-desk_last-plain
    prints_key-nas_late-plain removes_key-before-plain removes_member-nas_late-plain
    removes_desk-nas_late-plain admits-desk_last-owner removes_desk-desk_last-owner
""".split()


def cells():
    for names in itertools.product(DEEDS, TIMINGS, HOMES):
        deed, timing, kind = DEEDS[names[0]], TIMINGS[names[1]], HOMES[names[2]]
        name = "-".join(names)
        if deed.applies(timing, kind):
            yield pytest.param(deed, timing, kind, id=name,
                               marks=() if name in USUAL_CELLS else pytest.mark.full)


CELLS = list(cells())


@pytest.mark.slow(3)
@pytest.mark.parametrize("deed, timing, kind", CELLS)
def the_laptop_gains_nothing(make, deed, timing, kind):
    run_cell(make, deed, timing, kind)


@pytest.mark.no_mount
def the_usual_cells_cover_each_row_and_column():
    assert set(USUAL_CELLS) <= {cell.id for cell in CELLS}
    used = [set(names) for names in zip(*(name.split("-") for name in USUAL_CELLS))]
    assert used == [set(DEEDS), set(TIMINGS), set(HOMES)]


@pytest.mark.slow(3)
def an_invitation_gives_no_more_than_its_role(make):
    home = Home(make)
    home.lap.run("pause")
    home.revoke()
    line = home.desk.invite()
    await_role(home.nas, "lap", "none")
    home.nas.run("pause")
    home.desk.run("pause")
    home.lap.run("resume")
    guest = home.admit(home.lap, "guest")
    home.lap.run("role", "guest", "admin")
    await_role(guest, "guest", "admin")
    home.lap.run("pause")
    home.desk.run("resume")
    guest.run("join", line, code=None)
    assert "guest an admin" in expect_problem(home.desk, "void_grant", False)["text"]
    assert roles(home.desk)["guest"] == "writer"


@pytest.mark.slow(2)
def a_retired_device_can_be_revoked(make):
    home = Home(make)
    home.lap.run("pause")
    home.desk.run("retire", "lap", "--force")
    await_role(home.nas, "lap", "none")
    assert "lap" in home.desk.run("revoke", "lap", "--yes")
    home.desk.run("revoke", "lap", "--yes", code=NO_SUCH)
    shares(home.desk, home.nas, "after")
    assert roles(home.nas) == roles(home.desk)
    home.desk.run("pause")
    home.lap.run("resume")
    eventually(lambda: home.lap.status()["revoked"], what="the revocation")
    assert read(home.lap.path("invoice")) == b"invoice"
