# SPDX-License-Identifier: MIT
"""rogue.c from Python: a member of a device's folder, or strangers who know its id."""

import contextlib
import os
import subprocess

from devices import PATIENCE, PEERFS, read

ROGUE = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "rogue")


class Rogue:
    def __init__(self, make, victim, role="writer"):
        """role None: it is no member."""
        device = make(f"rogue-{role}")
        if role:
            device.join(victim.invite("--role", role))
            device.unmount()
            device.stop()
        self.name, self.port = device.name, victim.port
        self.known = [victim.status()["id"], os.path.join(device.home, "data", "device.key")]

    def words(self, *what):
        return [ROGUE, str(self.port), *self.known, *map(str, what)]

    def does(self, *what, given=b"", seconds=PATIENCE):
        """Whether it was let."""
        return subprocess.run(self.words(*what), input=given, timeout=seconds, check=False).returncode == 0

    @contextlib.contextmanager
    def meanwhile(self, *what):
        """For those that say a word when they have begun."""
        with subprocess.Popen(self.words(*what), stdout=subprocess.PIPE) as p:
            try:
                assert p.stdout.readline()
                yield p
            finally:
                p.kill()


def mebibytes(pid, which="RssAnon"):
    return int(read(f"/proc/{pid}/status").split(which.encode() + b":")[1].split()[0]) / 1024
