# SPDX-License-Identifier: MIT
"""The order of steps, work and checks, for a seed or for a written story.

A written story has the name and the arguments of each step, as in "pair_own ann1 keep", and
semicolons between the steps.  A random story is printed in that form, so that it can be shortened.
"""

import random

from . import advice, changes, checks, guests, joining, work  # noqa: F401  guests adds steps
from .model import World
from .steps import STEPS

OPENING = 2  # steps that only add computers
LENGTH = 8
DOORS = [step for step in STEPS.values() if step.run.__module__ == joining.__name__]


def text_of(step, arguments):
    return " ".join(map(str, (step.name, *arguments)))


def random_steps(world, seed):
    """Yield the steps of a seed.  Each seed favours some kinds of step, and omits others, which
    reaches rare combinations sooner than equal chances would."""
    rng = random.Random(seed)
    weights = {name: STEPS[name].weight * rng.choice((0.05, 1, 3)) for name in sorted(STEPS)}
    for number in range(LENGTH):
        names = sorted(step.name for step in (DOORS if number < OPENING else STEPS.values())
                       if step.choices(world))
        step = STEPS[rng.choices(names, [weights[name] for name in names])[0]]
        yield step, rng.choice(step.choices(world))


def written_steps(world, text):
    for line in text.split(";"):
        step = STEPS[line.split()[0]]
        choices = {text_of(step, arguments): arguments for arguments in step.choices(world)}
        assert line.strip() in choices, f"this step is not possible now, unlike {list(choices)}"
        yield step, choices[line.strip()]


def work_and_check(world):
    work.spread_news(world)
    work.save_all(world)
    checks.check_round(world)
    world.round += 1


def conclude(world):
    for computer in world.users():
        if not computer.is_online:
            changes.come_back(world, computer)
            work_and_check(world)
    advice.follow_advice(world)
    checks.check_no_leak(world)
    checks.check_no_hidden_leak(world)
    checks.check_next_folder(world)
    checks.check_any_loss(world)


def live(world, steps, title):
    told = []
    try:
        joining.found(world)
        for step, arguments in steps:
            told.append(text_of(step, arguments))
            print(told[-1])
            step.run(world, *arguments)
            work_and_check(world)
        print("the end")
        conclude(world)
    except BaseException:
        print(f"{title} has failed.  To repeat it, set STORY='{'; '.join(told)}'")
        raise


def live_seed(make, seed):
    world = World(make)
    live(world, random_steps(world, seed), f"Seed {seed}")


def live_text(make, text, shown_fault=None):
    world = World(make, shown_fault)
    live(world, written_steps(world, text), "The story")
