# SPDX-License-Identifier: MIT
"""The table of steps."""

from collections.abc import Callable
from typing import NamedTuple


class Step(NamedTuple):
    name: str
    weight: float
    choices: Callable  # returns the tuples of arguments that are possible in a world
    run: Callable


STEPS = {}


def step(weight, choices):
    """Add a function to the table.  It takes the world, and one of the choices."""
    def add(function):
        STEPS[function.__name__] = Step(function.__name__, weight, choices, function)
        return function
    return add
