# SPDX-License-Identifier: MIT
"""The files that everybody saves after each step, and the steps that handle a secret."""

import os
import shutil

from devices import eventually, read, write

from . import arrival, faults, leaks, probes
from .model import GUEST, PLAN, Save
from .steps import step

NOTE_BYTES = 3000  # Smaller contents travel with the list of files, and so reach every member.


def spread_news(world):
    """Let the online computers learn who is in the folder now."""
    leaks.await_removals(world)
    for computer in world.online():
        if world.has_colleagues() and not computer.memory.has_colleagues:
            eventually(lambda: all(map(computer.knows_of, world.members())), what="the news")
        computer.memory.out = frozenset(world.out())
        computer.memory.has_colleagues = world.has_colleagues()
    # If nobody is left who could tell the guest, the user must have been advised to do so.
    if world.share and (probes.reaches_guest(world) or not probes.keepers_of_share(world)):
        world.share.guest.memory.out = frozenset(world.out())


def save(world, author, folder, name, contents, **kind):
    new = Save(author, folder, name, contents, author.memory.out, round=world.round, **kind)
    write(new.path_on(author), contents)
    world.saves.append(new)
    return new


def save_secret(world, author, folder, name):
    secret = save(world, author, folder, name, f"KEY={os.urandom(8).hex()}".encode(),
                  is_secret=True, is_personal=world.has_colleagues())
    if secret.is_personal and not author.memory.has_colleagues:
        secret.fault = faults.SecretSavedWhileApart
    return secret


def edit_plan(world):
    """Let the online members take turns to edit one file, which the guest gets too."""
    writers = [c for c in world.online() if c.can_write()]
    arrival.check_plan(world)
    world.plan = b"round %d" % world.round
    write(os.path.join(writers[world.round % len(writers)].places["docs"], PLAN), world.plan)


def save_all(world):
    """Save a secret and notes on each computer.  The folders take turns to get the secret."""
    edit_plan(world)
    for author in filter(lambda c: c.can_write(), world.users()):
        stem = f"{author}-{world.round}"
        if author.person != GUEST:
            save_secret(world, author, world.folders[world.round % len(world.folders)],
                        f".env.{stem}")
        for folder in author.places:
            save(world, author, folder, f"{folder}-{stem}", os.urandom(NOTE_BYTES))
    for one in world.saves:
        one.is_sent |= one.author.is_online and not one.is_given_up
        one.has_crossed |= one.is_sent and bool(world.share) and world.share.is_exchanging()


def add_rule(world, by, rule):
    with open(by.path(".peerfsignore"), "a", encoding="ascii") as rules:
        rules.write(rule + "\n")
    for member in world.online():
        eventually(lambda: rule.encode() in read(member.path(".peerfsignore")), what="the rule")


def secret_keepers(world):
    return [(c,) for c in world.online() if c.can_write() and world.has_colleagues()]


@step(0.5, secret_keepers)
def copy_secret(world, author):
    """The user starts a template from her .env."""
    original = save_secret(world, author, "docs", f".env.{author}-copied{world.round}")
    copy = Save(author, "docs", original.name + ".example", original.contents, author.memory.out,
                round=world.round, is_secret=True, is_personal=True, is_given_up=True)
    shutil.copy(original.path_on(author), copy.path_on(author))
    world.saves.append(copy)


@step(0.5, lambda world: [(by, author) for by, in secret_keepers(world)
                          for author, in secret_keepers(world) if by.person != author.person])
def add_exception(world, by, author):
    """A colleague's shared rule names the next secret of another person."""
    name = f".env.{author}-named{world.round}"
    add_rule(world, by, "!" + name)
    save_secret(world, author, "docs", name)
