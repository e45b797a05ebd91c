# SPDX-License-Identifier: MIT
"""Every action that can give up data, against every state and kind of keeper (lib/copies).

PEERFS_FULL=1 runs all cells.  Select some with -k, as in -k "leave-corrupt-helper".
"""

import itertools
import pathlib
import re

import pytest

from copies.actions import ACTIONS
from copies.cell import run_cell
from copies.keepers import KEEPERS
from copies.states import STATES
from devices import SOURCE

# The cells that run without PEERFS_FULL.
USUAL_CELLS = """
    nothing-healthy-member nothing-full-helper
    evict-healthy-member evict-corrupt-member evict-booted_without_disk-member
    evict_checked-history_erased-member evict_forced-healthy-bucket
    evict_by_attribute-destroyed-helper
    shrink_cache-healthy-helper shrink_cache-restored-member shrink_cache-packs_lost-bucket
    gc-switched_off-member gc_all-healthy-member gc_all-store_lost-bucket gc_forced-healthy-member
    end_retention-healthy-helper purge-healthy-member restore_unreadable-healthy-member
    discard_edit-healthy-member reject-healthy-member unshare-healthy-member
    leave-healthy-member leave-corrupt-helper leave-history_erased-member
    retire-healthy-member
    leave_forced-healthy-member leave_with_files-store_lost-member
    retire-corrupt-member revoke-healthy-member retire_keeper-healthy-member
    revoke_keeper-healthy-helper demote_keeper-healthy-member stop_keeping-healthy-helper
    replace_keeper-healthy-member scrub-corrupt-member repair-healthy-member
    move_store-healthy-member set_bucket-healthy-member unset_bucket-healthy-bucket
    take_over_bucket-healthy-bucket
""".split()
USUAL_PAIRS = """
    retire+retire_keeper-healthy-member leave+replace_keeper-healthy-member
    evict+stop_keeping-healthy-member
""".split()
# The actions that rely on another device's copy, or take one away.
SIMULTANEOUS = ("evict", "shrink_cache", "gc_all", "restore_unreadable", "leave", "retire",
                "revoke", "retire_keeper", "demote_keeper", "stop_keeping", "replace_keeper")


def cells(rows, states, usual):
    for actions, state, (kind, keeper) in itertools.product(rows, states, KEEPERS.items()):
        if all(keeper in ACTIONS[name].keepers for name in actions):
            name = f"{'+'.join(actions)}-{state}-{kind}"
            yield pytest.param(list(actions), state, keeper, id=name,
                               marks=() if name in usual else pytest.mark.full)


CELLS = list(cells(itertools.combinations(ACTIONS, 1), STATES, USUAL_CELLS))
PAIRS = list(cells(itertools.combinations(SIMULTANEOUS, 2), ["healthy"], USUAL_PAIRS))


@pytest.mark.parametrize("actions, state, keeper", CELLS + PAIRS)
def nothing_is_lost(make, actions, state, keeper):
    run_cell(make, actions, state, keeper)


@pytest.mark.no_mount
def the_usual_cells_cover_each_row_column_and_keeper():
    assert {*USUAL_CELLS, *USUAL_PAIRS} <= {cell.id for cell in CELLS + PAIRS}
    used = [set(names) for names in zip(*(name.split("-") for name in USUAL_CELLS))]
    assert used == [set(ACTIONS), set(STATES), set(KEEPERS)]


@pytest.mark.no_mount
def each_destructive_method_has_a_row():
    declared = {}
    for path in pathlib.Path(SOURCE, "src/daemon").rglob("*.c"):
        for table in re.findall(r"(?s)struct method \w+\[\] = \{(.*?)\};", path.read_text()):
            rows = re.findall(r'\{"(\w+)",[^{}]*\b(KEEPS_DATA|MAY_DESTROY)\}', table)
            assert len(rows) == table.count("{") - 1, f"a method in {path} declares no effect"
            declared.update(rows)
    destructive = {name for name, effect in declared.items() if effect == "MAY_DESTROY"}
    assert destructive == {method for action in ACTIONS.values() for method in action.methods}
