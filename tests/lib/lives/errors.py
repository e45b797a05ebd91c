# SPDX-License-Identifier: MIT
"""The fifth outcome: a command that succeeds prints no error.

Errors and warnings differ only in their colour, so standard error must be a terminal.
"""

import concurrent.futures
import contextlib
import os
import re
import subprocess
import tty

from devices import PATIENCE

ERROR = re.compile(r"\033\[31mpeerfs:\033\[0m (.*)")


def check_none(text):
    """Check what a successful command has printed on a terminal."""
    assert not ERROR.findall(text), f"a command has succeeded, but printed an error: {text}"


def read_all(master):
    text = b""
    with contextlib.suppress(OSError):  # The last process has closed the terminal.
        while data := os.read(master, 65536):
            text += data
    os.close(master)
    return text.decode(errors="replace")


def run_coloured(words, environ, typed):
    """Do what subprocess.run() does, with a terminal as standard error.  Nothing is asked."""
    master, slave = os.openpty()
    tty.setraw(slave)
    with concurrent.futures.ThreadPoolExecutor(1) as pool:
        shown = pool.submit(read_all, master)
        try:
            done = subprocess.run(words, env={**environ, "TERM": "xterm", "NO_COLOR": ""},
                                  input=typed, stdout=subprocess.PIPE, stderr=slave, text=True,
                                  timeout=4 * PATIENCE, check=False)
        finally:
            os.close(slave)
    done.stderr = shown.result()
    return done
