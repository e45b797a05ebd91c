# SPDX-License-Identifier: MIT
"""The order of steps, work and checks, for a seed or for a written story.

A written story has the name and the arguments of each step, as in "pair_own ann1 keep", and
semicolons between the steps.  A random story is printed in that form, so that it can be shortened.
"""

import random

from . import advice, arrival, changes, gateway, guests, joining, leaks, probes, safety, work
from . import purges  # noqa: F401  It only adds a step.
from .model import World
from .steps import STEPS

OPENING = 3  # steps that only add computers
LENGTH = 9
LATE_DOOR = 0.15  # After the opening, the weight of such a step shrinks by this factor.
PROMINENCE = 4  # how much more often a step chooses a computer that has a duty


def text_of(step, arguments):
    return " ".join(map(str, (step.name, *arguments)))


def weight_of(world, step, number):
    weight = step.weight(world)
    if number < OPENING:
        return weight if step.is_door else 0
    return weight * LATE_DOOR if step.is_door else weight


def random_steps(world, seed):
    """Yield the steps of a seed.  Each seed favours some kinds of step, and neglects others, which
    reaches rare combinations sooner than equal chances would."""
    rng = random.Random(seed)
    taste = {name: rng.choice((0.1, 1, 3)) for name in sorted(STEPS)}
    step = None
    for number in range(LENGTH):
        steps = [other for _, other in sorted(STEPS.items())
                 if other.choices(world) and (other.is_door or other is not step)]
        step, = rng.choices(steps, [weight_of(world, step, number) * taste[step.name]
                                    for step in steps])
        choices, duties = step.choices(world), world.with_duties()
        yield step, rng.choices(choices, [PROMINENCE ** any(c in duties for c in choice[-2:])
                                          for choice in choices])[0]


def written_steps(world, text):
    for line in text.split(";"):
        step = STEPS[line.split()[0]]
        choices = {text_of(step, arguments): arguments for arguments in step.choices(world)}
        assert line.strip() in choices, f"this step is not possible now, unlike {list(choices)}"
        yield step, choices[line.strip()]


def check_round(world):
    arrival.check_arrival(world)
    arrival.check_plan(world)
    arrival.check_rename(world)
    leaks.check_no_leak(world)
    arrival.check_delays_are_told(world)
    safety.check_survivors(world)
    for author in world.online():
        for secret in probes.personal_files(world, author)[-1:]:
            if secret.round == world.round:
                leaks.check_readers(world, secret)
                arrival.check_sealed_copies(world, author, secret)
                safety.check_newest_secret(world, author, secret)
    gateway.check(world)
    changes.check_restores_are_told(world)
    guests.check_remains(world)


def work_and_check(world):
    work.spread_news(world)
    work.save_all(world)
    check_round(world)
    world.round += 1


def conclude(world):
    for computer in world.users():
        if not computer.is_online:
            changes.come_back(world, computer)
            work_and_check(world)
    advice.follow_advice(world)
    guests.check_remains(world)
    leaks.check_no_leak(world)
    leaks.check_no_hidden_leak(world)
    arrival.check_papers(world)
    arrival.check_next_folder(world)
    safety.check_any_loss(world)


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
