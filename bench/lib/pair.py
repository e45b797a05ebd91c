# SPDX-License-Identifier: MIT
"""What benchmarks of two daemons share: devices on loopback, waiting, and how a figure is told."""

import contextlib
import os
import pathlib
import shutil
import signal
import sys
import tempfile

sys.path.append(str(pathlib.Path(__file__).resolve().parents[2] / "tests/lib"))
import devices  # noqa: E402


class Device(devices.Device):
    """A device that runs the programs of a build directory.  A failed command ends the benchmark."""

    folder_name = "bench"
    failure = SystemExit

    def __init__(self, build, scratch, name, listen="127.0.0.1:0"):
        self.build, self.program = build, build / "peerfs"
        super().__init__(scratch, name, listen)
        self.home, self.mount, self.env = pathlib.Path(self.home), pathlib.Path(self.dir), self.environ

    def cli(self, *words: object) -> str:
        """Run a command without a time limit."""
        return self.run(*words, timeout=None)

    def daemon_pid(self) -> int:
        return self.pid()

    def stop(self):
        self.run("umount", self.dir, "--lazy", code=None)
        super().stop()


def show(name: str, value: float, unit: str) -> None:
    print(f"{name} {value:.6g} {unit}", flush=True)


def wait_for(what, condition, seconds=120, pause=0.002):
    """Looks again and again; what is measured by it is late by one pause at most."""
    try:
        devices.eventually(condition, seconds, what, pause)
    except AssertionError as e:
        sys.exit(str(e))


def count(path):
    try:
        return len(os.listdir(path))
    except FileNotFoundError:
        return 0


@contextlib.contextmanager
def scratch(prefix, where=None):
    """A directory that is gone afterwards, whatever happens; so SIGTERM ends a run in good order."""
    signal.signal(signal.SIGTERM, lambda *_: sys.exit("ended by a signal"))
    top = pathlib.Path(tempfile.mkdtemp(prefix=prefix, dir=where))
    try:
        yield top
    finally:
        shutil.rmtree(top, ignore_errors=True)


@contextlib.contextmanager
def two(build, top):
    """Two devices that share one mounted folder, stopped afterwards."""
    made = []
    try:
        for name in "a", "b":
            made.append(Device(build, top, name))
        made[0].create()
        made[1].join(made[0].invite())
        yield made
    finally:
        for device in made:
            device.stop()
