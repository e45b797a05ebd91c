# SPDX-License-Identifier: MIT
"""The known faults, and how a story tolerates or shows one.

A check names the fault that can make it fail, and only in the circumstances that cause the fault.
While tests/exceptions lists that fault, its own story must raise it, and all other stories omit the
check in those circumstances.  So a random story neither fails for a known fault, nor needs one.
When a fault is cured, remove its entry there, its class here, and the lines that name the class.
Keep its story.
"""

import pathlib

import known_faults
from devices import eventually

WRITTEN_STORY = "tests/mount/members/people_seeds.py::a_written_story"
ENTRIES = [entry for entry in
           known_faults.read_entries(pathlib.Path(__file__).parents[2] / "exceptions")
           if entry.name.startswith(WRITTEN_STORY)]
SECONDS_TO_SHOW = 5  # A listed fault is permanent, so a longer wait would only cost time.


class SecretSavedWhileApart(Exception):
    pass


class LastKeeperStaysWithGuest(Exception):
    pass


def is_listed(fault):
    return fault is not None and any(entry.exception == fault.__name__ for entry in ENTRIES)


def shown_by(story):
    """Return the fault for which a written story is listed, or None."""
    return next((globals()[entry.exception] for entry in ENTRIES
                 if entry.matches(f"{WRITTEN_STORY}[{story}]")), None)


def is_tolerated(world, fault):
    return is_listed(fault) and fault is not world.shown_fault


def expect(world, check, what, fault=None):
    """Wait until check() is true."""
    if not is_listed(fault):
        eventually(check, what=what)
    elif fault is world.shown_fault:
        try:
            eventually(check, SECONDS_TO_SHOW, what)
        except AssertionError as error:
            raise fault(what) from error


def forbid(world, has_happened, what, fault=None):
    if has_happened and not is_tolerated(world, fault):
        raise (fault if is_listed(fault) else AssertionError)(what)
