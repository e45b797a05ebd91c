# SPDX-License-Identifier: MIT
"""The table of steps."""

from collections.abc import Callable
from typing import NamedTuple


class Step(NamedTuple):
    name: str
    weight: Callable  # returns its weight in a world
    choices: Callable  # returns the tuples of arguments that are possible in a world
    run: Callable
    is_door: bool  # It only adds a computer.


STEPS = {}


def step(weight, choices, is_door=False):
    """Add a function to the table.  It takes the world, and one of the choices.

    A step that needs rare earlier ones has a high weight, so that it follows them.  The weight
    is a number, or a function of the model."""
    def add(function):
        weigh = weight if callable(weight) else lambda world: weight
        STEPS[function.__name__] = Step(function.__name__, weigh, choices, function, is_door)
        return function
    return add
