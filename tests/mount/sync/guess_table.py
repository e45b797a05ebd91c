# SPDX-License-Identifier: MIT
"""A wrong guess about a local file costs neither a file nor a secret.  See lib/guesses.py.

The cells of one setting share their devices.  A cell that tests/exceptions lists runs alone.
Without PEERFS_FULL=1, each row of the others runs in one setting, which the commit chooses.
"""

import pathlib

import pytest

from devices import COMMIT_SEED, FULL, PATIENCE, SOURCE
from guesses import CELLS, HANDLINGS, SETTINGS, faults
from known_faults import read_entries

FAULTS = [entry for entry in read_entries(pathlib.Path(SOURCE, "tests/exceptions"))
          if entry.is_fault]
LISTED = [cell for cell in CELLS if any(
    entry.matches(f"tests/mount/sync/guess_table.py::a_listed_cell[{cell}]") for entry in FAULTS)]


class PropertyBroken(AssertionError):
    """The steps of the cells have worked, but their result is wrong."""


def check(make, cells):
    if found := faults(make, cells):
        raise PropertyBroken("\n".join(found))


def is_chosen(cell):
    turn = (HANDLINGS.index(cell.handling) + COMMIT_SEED) % len(SETTINGS)
    return FULL or cell.setting == SETTINGS[turn]


@pytest.mark.slow(25)
@pytest.mark.time_limit(12 * PATIENCE)
@pytest.mark.parametrize("setting", SETTINGS)
def all_other_cells(make, setting):
    check(make, [cell for cell in CELLS
                 if cell.setting == setting and cell not in LISTED and is_chosen(cell)])


@pytest.mark.parametrize("cell", LISTED, ids=str)
def a_listed_cell(make, cell):
    check(make, [cell])
