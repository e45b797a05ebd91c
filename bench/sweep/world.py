# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Two devices of one build on an ext4 of their own, and the shell in which the rows run.

In that shell, "a" and "b" run peerfs on these devices, and "c" on a new one.  $A and $B are their
mounts of the folder docs.  $PLAIN is a directory on the plain disk, and $OUT is one that is empty
before each row.  "pushed" waits until each device has the other's changes.
"""

import contextlib
import os
import shutil
import signal
import subprocess
from collections.abc import Callable
from pathlib import Path
from typing import Any

from filesystems import Disk, Peerfs, run
from meter import Daemons
from pair import Device
from webpage import Gateway, Listener, Server

Work = str | Callable[["World"], object]  # a string is a shell command

FUNCTIONS = """
a() { PEERFS_HOME=$HOME/a "$PEERFS" "$@"; }
b() { PEERFS_HOME=$HOME/b "$PEERFS" "$@"; }
c() { PEERFS_HOME=$HOME/c "$PEERFS" "$@"; }
pushed() { a wait --pushed; b wait --pulled; b wait --pushed; a wait --pulled; }
finding() { "$@" || [ $? = 4 ]; } # status 4 answers a question with no
"""
INODES_PER_FILE = 12
SERVERS: dict[str, Callable[[Device], Any]] = {
    "page": Server, "phone": lambda device: Listener(device, "--edit", "--links"),
    "gateway": Gateway}


class Failure(Exception):
    """An operation has failed."""


class World:
    def __init__(self, build: Path, top: Path, count: int) -> None:
        Disk(top, 10_000 + INODES_PER_FILE * count)
        self.top, self.count, self.daemons = top, count, Daemons(Peerfs.delay)
        self.plain, self.out = top / "plain", top / "out"
        self.plain.mkdir()
        self.out.mkdir()
        self.a, self.b = (Device(build.resolve(), top, name, None) for name in "ab")
        for device in self.a, self.b:
            device.environ["HOME"] = str(top)
        self.environment = {"PATH": os.environ["PATH"], "HOME": str(top), "LC_ALL": "C.UTF-8",
                            "PEERFS": str(self.a.program), "A": self.a.dir, "B": self.b.dir,
                            "PLAIN": str(self.plain), "OUT": str(self.out)}
        self.servers: dict[str, Any] = {}

    def do(self, work: Work) -> None:
        """Do some work.  Processes that outlast it count as daemons."""
        with self.daemons.starting():
            if callable(work):
                work(self)
            elif work:
                self.shell(work)

    def shell(self, command: str) -> None:
        done = subprocess.run(["sh", "-ec", FUNCTIONS + command], env=self.environment,
                              stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                              stderr=subprocess.PIPE, text=True, cwd=self.top, check=False)
        if done.returncode:
            raise Failure(f"{self.top.name}: exit {done.returncode}: {done.stderr.strip()}")

    def empty_out(self) -> None:
        shutil.rmtree(self.out)
        self.out.mkdir()

    def server(self, kind: str) -> Any:
        """Return the server of the page, the phone or the gateway.  The first call starts it."""
        if kind not in self.servers:
            self.servers[kind] = SERVERS[kind](self.a)
        return self.servers[kind]

    def close(self) -> None:
        for pid in self.daemons.seconds:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, signal.SIGKILL)
        run("umount", "--lazy", self.top)
