# SPDX-License-Identifier: MIT
"""A recovery asks about the personal files of a lost computer, until the user has answered."""

import os
import shlex

import pytest

import papers
from adopting import put
from devices import eventually, helper, read, write
from findings import expect_problem, problems_in
from local_files import SECRET, arrives, colleagues, lose_computer
from reports import is_ignored
from terminal import Terminal

PROBLEM = "personal_unrestored"
QUESTION = 'If "ann" was your computer, restore these files? [y/n] '


@helper
def prepare_recovery(make, files):
    """Return a new computer, Bob's, and the arguments of the recovery."""
    bob, paper = lose_computer(make, files)
    new = make("new")
    return new, bob, (*papers.restoring(new, bob, paper), "--without", "ann")


def await_question(terminal):
    while (question := terminal.question()) != QUESTION:
        assert question, terminal.text
        terminal.answer("y" if "Keep " in question or "Go ahead" in question else "n")
    return terminal


def problems(device):
    return problems_in(device.json("status"))


@pytest.mark.slow(3)
def a_yes_restores_the_files(make):
    new, _, recovery = prepare_recovery(
        make, [(".env", b"old"), (".env", SECRET), ("app/.env", b"app")])
    terminal = await_question(Terminal(new, *recovery))
    assert "  app/.env\n" in terminal.text and not os.path.exists(new.path(".env"))
    terminal.answer("y").accept_defaults().finish()
    assert (read(new.path(".env")), read(new.path("app/.env"))) == (SECRET, b"app")
    os.unlink(new.path("app/.env"))
    assert PROBLEM not in problems(new)
    write(new.path(".env"), b"newer")
    versions = new.json("versions", new.path(".env"))["personal_versions"]
    assert [(one["device"], one["former"]) for one in versions] == [
        ("new", False), ("ann", False), ("ann", False)]


@pytest.mark.slow(4)
def the_problem_stays_until_the_answer(make):
    new, bob, recovery = prepare_recovery(
        make, [(name, SECRET) for name in (".env", ".env.test", "app/.env", "web/.env")])
    new.run(*recovery)
    write(bob.path("web/.env"), b"the team's")
    bob.run("ignore", "apply", "--yes", bob.path("web/.env"))
    arrives(new, "web/.env", b"the team's")
    new.run("restore", new.path("app"), "--from", "ann")
    new.run("daemon", "restart")
    problem = expect_problem(new, PROBLEM, notifications=False)
    assert problem["text"] == '2 personal files of "ann" have not been restored: .env, ...'
    command = shlex.split(problem["fixes"][0]["command"])[1:]

    await_question(Terminal(new, *command)).type("\x04").finish(1)
    assert PROBLEM in problems(new)
    await_question(Terminal(new, *command)).answer("n").finish()
    assert PROBLEM not in problems(new) and not os.path.exists(new.path(".env"))
    assert f"kept {new.path('web/.env')}" in Terminal(new, *command).finish()
    assert read(new.path(".env")) == SECRET and read(new.path("web/.env")) == b"the team's"


@pytest.mark.slow(3)
def a_sealed_copy_keeps_its_name_personal_after_the_last_colleague(make):
    ann, _ = colleagues(make)
    put(ann.dir, {"app/.env": SECRET, ".env.shared": b"for all"})
    ann.run("ignore", "apply", "--yes", ann.path(".env.shared"))
    for name in "app/.env", ".env.shared":
        os.unlink(ann.path(name))
    os.rename(ann.path("app"), ann.path("shop"))
    ann.run("revoke", "bob")
    eventually(lambda: not ann.status()["keeps_env_personal"], what="the end of the team")
    ann.run("daemon", "restart")
    ann.run("restore", ann.path("shop/.env"))
    assert read(ann.path("shop/.env")) == SECRET and is_ignored(ann, "shop/.env")
    for name in ".env.shared", ".env":
        write(ann.path(name), b"new")
        assert not is_ignored(ann, name)
