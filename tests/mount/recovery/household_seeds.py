# SPDX-License-Identifier: MIT
"""A desktop, a laptop and a NAS live through accidents.  See tests/lib/household.

HOUSEHOLDS selects the seeds, such as 7 or 1-100 or 3,20-25.  Add -s to watch the story.
"""

import os

import pytest

from household import accidents, situations, story

RANGES = [part.split("-") for part in os.environ.get("HOUSEHOLDS", "1-40").split(",")]
SEEDS = [seed for ends in RANGES for seed in range(int(ends[0]), int(ends[-1]) + 1)]


@pytest.mark.slow(10)
def a_day_with_the_trash(make):
    """Release 0.3.0 breaks rule 2."""
    house = story.Household(make, 1)
    next(house.days([]))
    for seat in house.seats(also_away=True) * 2:
        house.gather()
        situations.trash_and_put_back(house, seat)
        situations.trash_what_another_edits(house, seat)
    house.gather()
    for seat in house.seats():
        situations.empty_the_trash(house, seat)
    house.sleep(1)
    house.judge.check_files(set())


@pytest.mark.full
@pytest.mark.slow(20)
@pytest.mark.parametrize("seed", SEEDS)
def any_accidents(make, seed):
    story.live(make, seed)


@pytest.mark.slow(20)
@pytest.mark.parametrize("accident, seed", [(accidents.disk_dies, 7), (accidents.flush_fails, 3),
                                            (accidents.disk_fills, 1)])
def an_accident_on_the_nas(make, accident, seed):
    """The first two accidents test rule 1, and the third tests rule 3."""
    story.live(make, seed, [(accident, "nas")])


@pytest.mark.slow(20)
@pytest.mark.parametrize("accident, kind", [
    (accidents.backup_is_restored, "laptop"),
    pytest.param(accidents.backup_is_restored, "nas", marks=pytest.mark.full),
    pytest.param(accidents.store_is_moved, "desktop", marks=pytest.mark.full)])
def a_store_is_displaced(make, accident, kind):
    story.live(make, 1, [(accident, kind)])
