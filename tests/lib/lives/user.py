# SPDX-License-Identifier: MIT
"""How a person types a command, and answers its questions truthfully."""

import contextlib
import re
import threading

import barrier
from devices import eventually, write
from papers import name_of
from terminal import RECOVERY_OFFER, Terminal
from watching import ask_daemon

from . import errors
from .model import Paper

WHOSE = re.compile(r"own computer|same person|yours")


def start(computer, *words):
    """Start a command on a terminal."""
    barrier.turn_to(computer)
    return Terminal(computer, *words)


def answer_next(terminal, is_own):
    """Say whose the other computer is, or agree.  Returns the question, or "" if the command ends.

    The user prints no paper unasked, and leaves systemd alone."""
    question = terminal.question()
    if not question:
        return ""
    if "Go ahead" in question and "starts automatically" in terminal.plan():
        terminal.change("peerfs starts")
    elif WHOSE.search(question):
        terminal.answer("y" if is_own else "n")
    elif RECOVERY_OFFER in question or "autostart" in question:
        terminal.answer("n")
    else:
        terminal.answer("y")
    return question


def answer_all(terminal, is_own=True):
    """Answer every question.  Returns the output of the command, which must succeed."""
    while answer_next(terminal, is_own):
        pass
    errors.check_none(terminal.finish())
    return terminal.text


def note_answer(computer, other):
    """Record that the user has said on a computer whose the other one is."""
    if computer.person == other.person:
        computer.memory.own |= {other}
    else:
        computer.memory.foreign |= {other}


def call_own(computer, other):
    eventually(lambda: other.name in computer.run("devices"), what="the new member")
    answer_all(start(computer, "own", other.name, "yes"))
    note_answer(computer, other)


def introduce(world, new):
    """Run "peerfs own" on a new computer and on each other online one of its user."""
    for other in world.online():
        if other is not new and other.person == new.person:
            call_own(new, other)
            call_own(other, new)


def keep_paper(world, printer, text):
    path = printer.mount_point(f"paper-{world.round}")
    write(path, text.encode())
    world.papers[printer.person] = Paper(path, name_of(text), printer)


@contextlib.contextmanager
def watched(computer):
    """Ask for the status all the time, as a tray does.  The daemon decides and stores at each
    call, so a command must not pass through a state that means something else."""
    def poll():
        while not is_done.wait(0.02):
            ask_daemon(computer, "status")

    is_done, thread = threading.Event(), threading.Thread(target=poll)
    thread.start()
    try:
        yield
    finally:
        is_done.set()
        thread.join()
