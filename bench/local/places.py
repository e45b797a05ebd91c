# SPDX-License-Identifier: MIT
"""The ways to reach a disk that bench/local/local.py compares, each mounted and unmounted alike"""

import contextlib
import os
import resource
import signal
import subprocess
import sys
import time

from pair import scratch, show, wait_for

NAMES = ("native", "passthrough", "peerfs")


class Place:
    """A directory to work in, and the daemon that serves it, if there is one."""

    def __init__(self, name, top, command):
        self.name, self.command = name, command
        self.dir = top / name
        self.process = None
        self.dir.mkdir()

    def start(self):
        if not self.command:
            return
        self.process = subprocess.Popen([str(word) for word in self.command],
                                        stdout=subprocess.PIPE, text=True)
        if self.process.stdout.readline() != "ready\n":
            sys.exit(f"{self.name} does not begin")

    def stop(self, how=signal.SIGTERM):
        if not self.process:
            return
        self.process.send_signal(how)
        self.process.wait()
        self.process.stdout.close()
        self.process = None
        subprocess.run(["umount", "-l", self.dir], stderr=subprocess.DEVNULL, check=False)

    def again(self):
        """Mounted anew: what the kernel knew of it is gone."""
        self.stop()
        self.start()

    def word(self):
        """How bench/local/fileops is told of it."""
        return f"{self.name}={self.dir}/dir" + (f"={self.process.pid}" if self.process else "")

    def cpu(self):
        """Processor time of its daemon, in seconds."""
        return time.clock_gettime((~self.process.pid << 3) | 2) if self.process else 0.0

    def rest(self):
        """Until its daemon has nothing to do any more, two rounds of its chores included."""
        last, since = self.cpu(), time.monotonic()

        def idle():
            nonlocal last, since
            if self.cpu() - last > 0.002:
                last, since = self.cpu(), time.monotonic()
            return time.monotonic() - since > 11

        wait_for(f"{self.name} at rest", idle, 600, 0.05)

    def measure(self, what, job):
        """Time and processor time of job(), a function that runs programs or works itself."""
        def used():
            both = (resource.getrusage(who)
                    for who in (resource.RUSAGE_SELF, resource.RUSAGE_CHILDREN))
            return self.cpu() + sum(u.ru_utime + u.ru_stime for u in both)

        cpu, begun = used(), time.monotonic()
        job()
        show(f"{self.name}-{what}", time.monotonic() - begun, "s")
        show(f"{self.name}-{what}-cpu", used() - cpu, "s")


@contextlib.contextmanager
def places(options, names=NAMES):
    """The places of these names, each with an empty directory "dir"; ended afterwards."""
    build, threads = options.build, ["threads"] if options.threads else []
    with scratch("local.", options.dir) as top:
        commands = {"native": None,
                    "peerfs": [build / "tests/mount/onenode", top / "store", top / "peerfs"]}
        for name, words in ("passthrough", threads), ("splicing", [*threads, "splice"]):
            commands[name] = [build / "bench/local/passthrough", top / f"{name}.source", top / name,
                              *words]
            (top / f"{name}.source").mkdir()
        made = [Place(name, top, commands[name]) for name in names]
        try:
            for place in made:
                place.start()
                (place.dir / "dir").mkdir()
            yield made
        finally:
            for place in made:
                place.stop()


def work(options, made, what, count, name=None):
    """One kind of work of bench/local/fileops in all places in turn; its lines, under another name."""
    done = subprocess.run([options.build / "bench/local/fileops", what, str(count),
                           *(place.word() for place in made)], check=True,
                          stdout=subprocess.PIPE, text=True)
    for line in done.stdout.splitlines():
        print(line.replace(f"-{what}", f"-{name or what}", 1), flush=True)
