# SPDX-License-Identifier: MIT
"""The time of all computers.  It jumps only while they are idle, so load causes no timeouts."""

import contextlib
import os
import struct
import time

from devices import eventually, write

MINUTE, DAY = 60, 86400
STEP = 8  # seconds; too short to end a connection
WAKE_TIME = 0.012  # timeshift.so needs this long to notice a jump


def is_busy(pid):
    """Return true if a process is running, or is a daemon that waits for its disk."""
    with contextlib.suppress(OSError):
        threads = os.listdir(f"/proc/{pid}/task")
        for thread in threads:
            fd = os.open(f"/proc/{pid}/task/{thread}/stat", os.O_RDONLY)
            try:
                state = os.read(fd, 64).rpartition(b") ")[2][:1]
            finally:
                os.close(fd)
            if state == b"R" or (state == b"D" and len(threads) > 1):
                return True
    return False


def await_idle():
    """Wait until no other process of the sandbox has work to do."""
    def is_idle():
        others = set(filter(str.isdigit, os.listdir("/proc"))) - {str(os.getpid())}
        return not any(map(is_busy, others))

    eventually(is_idle, what="idle daemons")


class Clock:
    def __init__(self, path):
        self.path, self.now = path, 0
        write(path, bytes(8))

    def jump(self, seconds):
        await_idle()
        self.jump_while_busy(seconds)

    def jump_while_busy(self, seconds):
        self.now += seconds
        with open(self.path, "r+b", buffering=0) as file:
            file.write(struct.pack("q", self.now))
        time.sleep(WAKE_TIME)

    def run(self, seconds):
        """Let a short time pass in steps, so that one timer can start the next."""
        for _ in range(0, seconds, STEP):
            self.jump(STEP)
        await_idle()

    def date(self):
        return time.strftime("%F %T", time.gmtime(time.time() + self.now))
