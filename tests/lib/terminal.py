# SPDX-License-Identifier: MIT
"""Run a peerfs command on a pseudo-terminal, as a person would."""

import fcntl
import os
import re
import select
import struct
import subprocess
import termios
import time

from devices import PATIENCE, PEERFS

QUESTION = re.compile(r"\[[yY]/[nN]\] ")
PLAN_LINE = re.compile(r"(?m)^ +(\d+) (.*)")
RECOVERY_OFFER = "Show the recovery paper now?"


class Terminal:
    """A running command whose standard input, output and error are one terminal."""

    def __init__(self, device, *args, columns=100, environ=None, cwd=None, program=PEERFS):
        self.master, slave = os.openpty()
        fcntl.ioctl(slave, termios.TIOCSWINSZ, struct.pack("4H", 24, columns, 0, 0))
        env = {k: v for k, v in device.environ.items() if k != "NO_COLOR"}
        env.update({"TERM": "xterm", **(environ or {})})
        self.process = subprocess.Popen(
            device.command(program, *args), stdin=slave, stdout=slave, stderr=slave, env=env,
            cwd=cwd, start_new_session=True,
            preexec_fn=lambda: fcntl.ioctl(0, termios.TIOCSCTTY, 0))
        os.close(slave)
        self.received = b""
        self.answered = 0

    @property
    def text(self):
        """Everything that the command has printed so far, with escape sequences."""
        return self.received.decode(errors="replace").replace("\r\n", "\n")

    def read(self, deadline):
        """Wait for more output.  Returns False once the command has closed the terminal."""
        if not select.select([self.master], [], [], max(0, deadline - time.monotonic()))[0]:
            self.process.kill()
            raise AssertionError(f"the command hangs after printing: {self.text!r}")
        try:
            data = os.read(self.master, 65536)
        except OSError:
            data = b""
        self.received += data
        return bool(data)

    def expect(self, wanted):
        """Wait until the output contains a string, or until a function of it returns true."""
        deadline = time.monotonic() + PATIENCE
        while not (wanted(self.text) if callable(wanted) else wanted in self.text):
            assert self.read(deadline), f"{wanted!r} is missing in {self.text!r}"
        return self

    def type(self, keys):
        os.write(self.master, keys.encode())
        return self

    def answer(self, *answers):
        """Answer the command's next yes-or-no questions, each when it has been asked."""
        for answer in answers:
            self.expect(lambda text: len(QUESTION.findall(text)) > self.answered)
            self.type(answer + "\n")
            self.answered += 1
        return self

    def question(self):
        """Wait for the next question, and return its line.  Returns None if the command ends."""
        deadline = time.monotonic() + PATIENCE
        while len(found := list(QUESTION.finditer(self.text))) <= self.answered:
            if not self.read(deadline):
                return None
        return self.text[:found[self.answered].end()].split("\n")[-1]

    def plan(self):
        """Wait for a plan of create or join, and return its text with single spaces."""
        assert "Go ahead" in (self.question() or ""), self.text
        start = [*re.finditer(r"(?m)(Create|Join) (the folder|\d+ folders).*:$", self.text)][-1]
        return re.sub(r"(?<=\S)  +(?=\S)", " ", self.text[start.start():])

    def change(self, line, value=None, nth=0):
        """Switch the line of a plan that has this text, or type a new value for it."""
        numbers = [number for number, text in PLAN_LINE.findall(self.plan()) if line in text]
        assert numbers, f"{line!r} cannot be changed in {self.plan()}"
        self.answer(numbers[nth])
        return self if value is None else self.type(value + "\n")

    def accept_defaults(self, autostart="n", same_person="y"):
        """Press Enter at every question, but leave the user's systemd alone unless autostart is "".
        Where Enter does not count, confirm one's own computer and share no existing files."""
        while question := self.question():
            if "Go ahead" in question and autostart and "starts automatically" in self.plan():
                self.change("peerfs starts")
            elif "Go ahead, and" in question:
                self.answer("n" if "share your files" in question else "y")
            elif "your own computer?" in question:
                self.answer("y")
            elif "the same person" in question:
                self.answer(same_person)
            elif RECOVERY_OFFER in question:
                self.answer("n")
            else:
                self.answer(autostart if "autostart" in question else "")
        return self

    def finish(self, code=0):
        """Wait for the command to end with this exit code (None: any), and return its output.
        The recovery paper that ends a first pairing is declined."""
        deadline = time.monotonic() + PATIENCE
        while True:
            if self.text.endswith(RECOVERY_OFFER + " [Y/n] ") and (
                    len(QUESTION.findall(self.text)) > self.answered):
                self.answer("n")
            if not self.read(deadline):
                break
        os.close(self.master)
        status = self.process.wait(PATIENCE)
        assert code is None or status == code, f"exit {status}, not {code}: {self.text!r}"
        return self.text
