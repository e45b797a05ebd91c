# SPDX-License-Identifier: MIT
"""Wait for quiet whenever a case turns to another device.

A command returns when its own device is done, and the other devices hear of it a moment later.  So
Device.run() and Device.path() call turn_to(), which waits until no daemon has anything left to do.
The kernel delivers a packet on a local link before send() returns, so a message under way shows as
a runnable thread of its receiver.

The barrier cannot see work that waits for a timer, a slow link, a browser or systemd.  A case still
needs eventually() for those.  A case that tests a race turns it off, with the marker "racing" or
with off().
"""

import contextlib
import os
import threading
import time

LIMIT = 3  # seconds; a daemon that is busy for longer has more to do than to pass on news
DAEMONS = (b"peerfsd\n", b"peerfs-poke\n")
CPUCLOCK_SCHED = 2

is_on = False
sees_pauses = False  # whether a thread that delay.c has paused counts as busy
current = None  # the device that the case has used last
is_due = False  # a turn has been made while the barrier was off


def read_small(path):
    fd = os.open(path, os.O_RDONLY)
    try:
        return os.read(fd, 128)
    finally:
        os.close(fd)


def find_daemons():
    return [pid for pid in os.listdir("/proc")
            if pid.isdigit() and read_small(f"/proc/{pid}/comm") in DAEMONS]


def cpu_times(pids):
    """Return the nanoseconds that each process has run.  See clock_getcpuclockid(3)."""
    return [time.clock_gettime_ns(~int(pid) << 3 | CPUCLOCK_SCHED) for pid in pids]


def is_busy(thread):
    if read_small(thread + "/stat").rpartition(b") ")[2][:1] in b"RD":
        return True
    return sees_pauses and b"nanosleep" in read_small(thread + "/wchan")


def find_busy_thread(pids):
    threads = (f"/proc/{pid}/task/{tid}" for pid in pids for tid in os.listdir(f"/proc/{pid}/task"))
    return next(filter(is_busy, threads), None)


def await_quiet():
    """Wait until all daemons sleep at the same time, or until LIMIT."""
    started, busy = time.monotonic(), None
    while (waited := time.monotonic() - started) < LIMIT:
        try:
            if not (busy and is_busy(busy)):  # one thread is much cheaper to look at than all
                pids = find_daemons()
                before = cpu_times(pids)
                busy = find_busy_thread(pids)
                # A thread that ran during the search may have woken one that it had passed.
                if not busy and cpu_times(pids) == before:
                    return
        except OSError:  # a thread has ended
            busy = None
        time.sleep(min(0.002 + waited / 4, 0.05))  # between two looks
    print(f"the daemons were not quiet after {LIMIT} s")


def turn_to(device):
    """Wait for quiet if the case has used another device last.  Other threads never wait."""
    global current, is_due
    if threading.current_thread() is not threading.main_thread():
        return
    if current not in (None, device):
        is_due = True
    current = device
    if is_on and is_due:
        is_due = False
        await_quiet()


@contextlib.contextmanager
def off():
    """Let the devices race within a block.  The first use of a device after it waits for quiet."""
    global is_on
    if threading.current_thread() is not threading.main_thread():
        yield
        return
    was_on, is_on = is_on, False
    try:
        yield
    finally:
        is_on = was_on
