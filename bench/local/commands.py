#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure commands at two sizes, of which the second is ten times the first.

Prints lines "name value unit".  The CPU time is that of the command and of the daemon together.
Needs /dev/fuse and zip.
"""

import argparse
import contextlib
import os
import resource
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, wait_for  # noqa: E402
from watch import cpu_seconds  # noqa: E402
from webpage import Server, hexed  # noqa: E402

FILE_BYTES, PER_DIRECTORY = 2000, 100
IDLE_SECONDS = 0.5


class Trial:
    """One build at one size."""

    def __init__(self, device: Device, top: Path, label: str, count: int) -> None:
        self.device, self.top, self.label, self.count = device, top, label, count

    @contextlib.contextmanager
    def timed(self, name: str, *other_pids: int) -> Iterator[None]:
        pids = (self.device.pid(), *other_pids)

        def cpu() -> float:
            children = resource.getrusage(resource.RUSAGE_CHILDREN)
            return children.ru_utime + children.ru_stime + sum(map(cpu_seconds, pids))

        began, before = time.monotonic(), cpu()
        yield
        show(f"{self.label}-{name}-{self.count}-cpu", (cpu() - before) * 1000, "ms")
        show(f"{self.label}-{name}-{self.count}-elapsed", (time.monotonic() - began) * 1000, "ms")

    def command(self, name: str, *words: object) -> None:
        with self.timed(name):
            self.device.cli(*words)

    def program(self, name: str, *words: str | Path) -> None:
        with self.timed(name):
            subprocess.run(words, stdout=subprocess.DEVNULL, check=True)

    def fill(self, top: Path) -> Path:
        for number in range(self.count):
            directory = top / str(number // PER_DIRECTORY)
            directory.mkdir(parents=True, exist_ok=True)
            (directory / str(number)).write_bytes(os.urandom(FILE_BYTES))
        return top

    def settle(self) -> None:
        """Restart the daemon, so that no deferred work counts for the next command."""
        self.device.stop()
        self.device.start()
        pid = self.device.pid()

        def is_idle() -> bool:
            before = cpu_seconds(pid)
            time.sleep(IDLE_SECONDS)
            return cpu_seconds(pid) - before < IDLE_SECONDS / 200

        wait_for("an idle daemon", is_idle, 600)


def history(trial: Trial) -> None:
    mount = trial.device.mount
    for _ in range(trial.count):
        (mount / "letter.tmp").write_bytes(os.urandom(FILE_BYTES))
        (mount / "letter.tmp").rename(mount / "letter")
    trial.settle()
    for _ in range(3):
        trial.command("status", "status")


def tree(trial: Trial) -> None:
    top, plain = trial.fill(trial.device.mount / "tree"), trial.fill(trial.top / "plain")
    trial.settle()
    trial.device.cli("status")
    (top / "new").write_bytes(bytes(FILE_BYTES))
    with trial.timed("ready"):
        trial.device.run("wait", "--ready", code=None, timeout=None)  # fails: there is no keeper
    trial.command("versions", "versions", top)
    with Server(trial.device) as server, trial.timed("zip", server.process.pid):
        assert server.get(server.call("zip", path_hex=hexed("bench/tree"))["url"][1:])[0] == 200
    trial.program("plain-zip", "zip", "-0r", trial.top / "plain.zip", plain)
    (trial.top / "restored").mkdir()
    trial.command("restore", "restore", top, "--at", "now", "--to", trial.top / "restored")
    trial.program("plain-copy", "cp", "-a", plain, trial.top / "copy")


def adoption(trial: Trial) -> None:
    plain = trial.fill(trial.top / "plain")
    trial.program("plain-copy", "cp", "-a", plain, trial.top / "copy")
    trial.command("adopt", "create", "adopted", plain, "--adopt")
    trial.device.cli("umount", plain)


def directory(trial: Trial) -> None:
    top = trial.device.mount / "wide"
    top.mkdir()
    for number in range(trial.count):
        os.mknod(top / str(number))
    trial.settle()
    trial.command("ls", "ls", top)
    trial.program("mount-ls", "ls", "-l", top)
    trial.settle()
    trial.program("du", "du", "-s", top)
    trial.program("rm", "rm", "-r", top)


PARTS: dict[str, Callable[[Trial], None]] = {
    part.__name__: part for part in (history, tree, adoption, directory)}


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--against", type=Path, help="another build, which takes turns with it")
    parser.add_argument("--count", type=int, default=3000, help="the smaller size")
    parser.add_argument("--parts", nargs="+", choices=PARTS, default=list(PARTS))
    parser.add_argument("--dir", help="where the stores go (default: $TMPDIR)")
    options = parser.parse_args()
    if "tree" in options.parts and not shutil.which("zip"):
        sys.exit("zip is not installed")
    builds = {"peerfs": options.build} | ({"old": options.against} if options.against else {})
    for part in options.parts:
        for count in options.count, 10 * options.count:
            for label, build in builds.items():
                with scratch("peerfs-commands-", options.dir) as top:
                    device = Device(build.resolve(), top, "a")
                    try:
                        device.create()
                        PARTS[part](Trial(device, top, label, count))
                    finally:
                        device.stop()


if __name__ == "__main__":
    main()
