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

    def _read(self, deadline):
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
            assert self._read(deadline), f"{wanted!r} is missing in {self.text!r}"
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

    def accept_defaults(self, autostart="n"):
        """Press Enter at every question, except the one that would change the user's systemd."""
        deadline = time.monotonic() + PATIENCE
        while True:
            if len(QUESTION.findall(self.text)) > self.answered:
                self.answer(autostart if "autostart" in self.text.split("\n")[-1] else "")
            if not self._read(deadline):
                return self

    def finish(self, code=0):
        """Wait for the command to end with this exit code (None: any), and return its output."""
        deadline = time.monotonic() + PATIENCE
        while self._read(deadline):
            pass
        os.close(self.master)
        status = self.process.wait(PATIENCE)
        assert code is None or status == code, f"exit {status}, not {code}: {self.text!r}"
        return self.text
