# SPDX-License-Identifier: MIT
"""Notice that one of our programs has crashed during a case.

A crash shows in the program's exit status and in its log.  Both are checked, because some logs go
to a pipe or a full disk, and some statuses go to systemd or to another of our programs.

  process                               who notices
  a child of the case                   watch_children()
  an orphan, such as a daemon           process 1 of the sandbox, with note_end()
  any, if it logs to a device's files   the fixture make, with search_logs()
  any, in a test machine                machine.booted(), with search_logs()
  any, if it logs to a watched file     isolation.py, with check_watched_logs()
  any, with the case's standard error   isolation.py

A case that crashes a program on purpose has the marker "crashes".
"""

import contextlib
import os
import re
import signal
import subprocess

FAULTS = {signal.SIGSEGV, signal.SIGBUS, signal.SIGFPE, signal.SIGILL, signal.SIGABRT,
          signal.SIGTRAP, signal.SIGSYS}
PROGRAMS = re.compile(r"peerfs(d|-\w+)?|onenode")
BUG_REPORT = re.compile("Assertion|Sanitizer|runtime error:")
SIGNAL_REPORT = re.compile(": fatal signal SIG")

are_expected = False
watched_logs = []  # a case adds the logs of programs that belong to no device
notes_fd = 2  # isolation.py replaces it by a file that all processes of a case share


def note(text):
    os.write(notes_fd, text.encode() + b"\n")


def note_end(program, code):
    """Note a crash, if that is what the exit code means.  A negative code is a signal."""
    if -code in FAULTS and PROGRAMS.fullmatch(program) and not are_expected:
        note(f"{program} was killed by {signal.Signals(-code).name}")


class WatchedPopen(subprocess.Popen):
    """A Popen that notes a crash, also if its user ignores the exit code."""

    @property
    def returncode(self):
        return self.code

    @returncode.setter
    def returncode(self, code):
        self.code = code
        if code is None or code >= 0:
            return
        words = self.args if isinstance(self.args, (list, tuple)) else [self.args]
        # The program may follow a prefix such as setpriv.
        for name in {os.path.basename(os.fsdecode(word)) for word in words}:
            note_end(name, code)


def watch_children():
    subprocess.Popen = WatchedPopen


def search_text(text):
    """Return the part of a log with a crash, a failed assertion or a sanitizer's report."""
    found = BUG_REPORT.search(text) or (not are_expected and SIGNAL_REPORT.search(text))
    return text[max(0, found.start() - 500):][:6000] if found else None


def search_logs(paths):
    """Return the first result of search_text() for these files, or None."""
    for path in paths:
        with contextlib.suppress(OSError), open(path, encoding="utf-8", errors="replace") as log:
            if report := search_text(log.read()):
                return f"{path}:\n{report}"
    return None


def check_watched_logs():
    if report := search_logs(watched_logs):
        note(report)
