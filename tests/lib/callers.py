# SPDX-License-Identifier: MIT
"""A user who takes every default and calls every computer her own: on a terminal, on the page, or
as a script.  tests/mount/members/doors.py lets her through each way into a folder."""

import os
import re
import select
import signal
import subprocess
import time

from devices import PATIENCE, eventually
from setting_up import ASKS_FOR_WORDS, CODE, recovery_words
from terminal import QUESTION, RECOVERY_OFFER, Terminal
from webpage import hexed

INVITATION = re.compile(r"peerfs1:.*")


def give_home(device, *directories):
    """Give a device a home directory of its own, and return the device."""
    device.environ["HOME"] = device.dir
    for name in "", *directories:
        os.mkdir(device.path(name))
    return device


class Typed:
    """A command on a terminal.  Like the next two, it has text, questions, and step()."""

    def __init__(self, device, *words, **options):
        self.terminal = Terminal(device, *words, cwd=device.dir, **options)
        self.questions = []

    @property
    def text(self):
        return self.terminal.text

    def step(self):
        """Read the output, and answer a question.  Returns False when the command has ended."""
        terminal = self.terminal
        if not select.select([terminal.master], [], [], 0)[0]:
            return True
        if not terminal.read(time.monotonic()):
            terminal.finish()
            return False
        line = self.text.rpartition("\n")[2]
        if line.endswith(ASKS_FOR_WORDS):
            self.questions.append(line)
            terminal.type(recovery_words(self.text) + "\n")
        elif QUESTION.search(line[-6:]):
            self.questions.append(line)
            self.reply(line)
        return True

    def reply(self, line):
        stops_autostart = "Go ahead" in line and "starts automatically" in self.terminal.plan()
        if stops_autostart:  # The user's systemd is left alone.
            self.questions.pop()
            self.terminal.change("peerfs starts")
        else:
            self.terminal.answer("y" if "[y/n]" in line else "")


class Job:
    """A command that the page has started."""

    def __init__(self, server, operation, **parameters):
        self.server, self.text, self.questions, self.answered = server, "", [], None
        self.job = server.call(operation, questions=True, **parameters)

    def step(self):
        state = self.server.call("job", **self.job)
        self.text = state.get("code", {}).get("words", "") + "\n" + "\n".join(
            line["text"] for line in state.get("output", []))
        if "exit" in state:
            assert state["exit"] == 0, state
            return False
        question = state.get("question")
        if question and question["number"] != self.answered:
            self.answered = question["number"]
            self.questions.append(question["text"])
            self.server.call("job", **self.job, question=self.answered, answer=self.reply(question))
        return True

    @staticmethod
    def reply(question):
        if "sheet" in question:
            return hexed(recovery_words("\n".join([*question["sheet"], question["text"]])))
        if "lines" not in question:
            return question.get("default", True)
        for line in question["lines"]:
            if line["name"] == "autostart" and line["on"]:
                return hexed(str(line["number"]))
        return hexed("yes")


class Script:
    """A command without a terminal, whose input says yes."""

    def __init__(self, device, *words):
        self.process = subprocess.Popen(
            device.command(device.program, *words), env=device.environ, cwd=device.dir,
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
        self.text, self.questions = "", []

    def step(self):
        if not select.select([self.process.stdout], [], [], 0)[0]:
            return True
        data = os.read(self.process.stdout.fileno(), 65536).decode()
        self.text += data
        if QUESTION.search(data[-6:]):
            os.write(self.process.stdin.fileno(), b"y\n")
        if data:
            return True
        self.process.communicate(timeout=PATIENCE)
        assert self.process.returncode == 0, self.text
        return False


def finish(*commands):
    """Run commands to their end, side by side.  Returns the first one."""
    running = list(commands)

    def have_ended():
        running[:] = [command for command in running if command.step()]
        return not running

    try:
        eventually(have_ended, pause=0.02)
    except AssertionError as error:
        raise AssertionError([command.text for command in running]) from error
    return commands[0]


def await_code(inviting):
    eventually(lambda: inviting.step() and CODE.search(inviting.text), pause=0.02)
    return CODE.search(inviting.text)[0]


def close_at_next_output(terminal, has_come_far_enough):
    """Confirm a plan, and kill the command before it has printed anything more."""
    if "starts automatically" in terminal.plan():
        terminal.change("peerfs starts").plan()
    terminal.type("\x13y\n")  # After Ctrl-S, it blocks at its next line.
    eventually(has_come_far_enough)
    terminal.process.kill()
    terminal.finish(-signal.SIGKILL)


def papers_offered(commands):
    return sum(RECOVERY_OFFER in text for command in commands for text in command.questions)
