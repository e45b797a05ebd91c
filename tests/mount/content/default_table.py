# SPDX-License-Identifier: MIT
"""A user who accepts every default survives the loss of either computer (lib/defaults).

A cell is named after the desktop's disk, the laptop's disk and the life.  PEERFS_FULL=1 runs all.
"""

import itertools

import pytest

from defaults.cell import run_cell
from defaults.home import DISKS
from defaults.lives import LIVES

# The cells that run without PEERFS_FULL.
USUAL_CELLS = """
    enough-roomy-quiet roomy-small-reading small-roomy-download roomy-roomy-laptop_off
    small-small-desktop_off roomy-enough-laptop_full small-enough-upgrade
    enough-small-quiet small-roomy-reading
    enough-enough-films_at_once roomy-enough-films_slowly
    tight-enough-grown_offer roomy-roomy-deleted_at_once enough-roomy-upgrade
""".split()


def cells():
    for desktop, laptop, life in itertools.product([*DISKS, "tight"], DISKS, LIVES):
        name = f"{desktop}-{laptop}-{life}"
        marks = [pytest.mark.slow(6), *(() if name in USUAL_CELLS else [pytest.mark.full])]
        yield pytest.param((desktop, laptop), life, id=name, marks=marks)


@pytest.mark.parametrize("disks, life", cells())
def nothing_safe_is_lost(make, disks, life):
    run_cell(make, disks, life)


@pytest.mark.no_mount
def the_usual_cells_cover_each_row_and_column():
    cells = [name.split("-") for name in USUAL_CELLS]
    assert {tuple(cell[:2]) for cell in cells} == {*itertools.product(DISKS, DISKS),
                                                   ("tight", "enough")}
    assert {cell[2] for cell in cells} == set(LIVES)
