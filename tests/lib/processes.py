# SPDX-License-Identifier: MIT
"""Observe a process: its output, its counters in /proc, and whether it is idle."""

import glob
import os
import re
import select
import time

from devices import PATIENCE, eventually, read

STILL = 12  # seconds: more than twice the time between two rounds of chores


def expect(stream, pattern):
    """Read until it has said that; the first group, or all."""
    fd, text = stream if isinstance(stream, int) else stream.fileno(), ""
    while not (found := re.search(pattern, text)):
        more = os.read(fd, 1) if select.select([fd], [], [], PATIENCE)[0] else b""
        assert more, f"not {pattern}, but: {text}"
        text += more.decode()
    return found.group(found.lastindex or 0)


def told(pid, file, field):
    return int(read(f"/proc/{pid}/{file}").split(field.encode() + b":")[1].split()[0])


def grows(pid, field, job):
    """Return how much job() raises a daemon's counter: syscr for requests, wchar for bytes."""
    before = told(pid, "io", field)
    job()
    return told(pid, "io", field) - before


def switches(pid):
    """How often its threads have been put on a processor."""
    return sum(int(line.split()[1]) for path in glob.glob(f"/proc/{pid}/task/*/status")
               for line in read(path).splitlines() if b"ctxt_switches" in line)


def falls_asleep(pid):
    last, since = None, 0

    def still():
        nonlocal last, since
        if switches(pid) != last:
            last, since = switches(pid), time.monotonic()
        return time.monotonic() - since > STILL

    eventually(still, what="a daemon that does not wake up", pause=0.5)
