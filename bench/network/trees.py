#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Run real programs on absent trees over a slow link, beside rsync, Syncthing and sshfs.

Each peerfs turn uses a new device, and each sshfs turn a new mount.  rsync and Syncthing only copy
the tree, over a connection that is already open.  The output has lines "name value unit" with the
time, the bytes received, and the peak memory of the reading daemon.  It needs root and /dev/fuse.
Everything runs in private namespaces, and is removed at the end.
"""

import argparse
import contextlib
import os
import shutil
import subprocess
import sys
import time
from collections.abc import Iterator
from pathlib import Path
from typing import Any

BENCH = Path(__file__).resolve().parents[1]
sys.path += [str(path) for path in (BENCH, BENCH / "lib", BENCH / "sync")]

import hosts as untyped_hosts  # noqa: E402
from tree_jobs import JOBS, MIB, SEEK_MIB, make_copies  # noqa: E402

hosts: Any = untyped_hosts
TOOLS = ["peerfs", "rsync", "syncthing", "sshfs"]
COPIED_TREES = ("npm", "repo", "python")
PROGRAMS = {"rsync": "rsync sshd", "syncthing": "syncthing", "sshfs": "sshfs sshd", "npm": "npm",
            "repo": "git", "photos": "exiftool", "scans": "gio"}


class Link:
    """A server with the trees, a client, and the tools between them."""

    def __init__(self, lab: Any, delay: int, options: argparse.Namespace) -> None:
        self.lab, self.delay, self.mbit = lab, delay, options.mbit
        self.top = lab.top / f"link{delay}"
        self.top.mkdir()
        self.server, self.client = lab.host(), lab.host(delay)
        self.server.limit(options.mbit)
        self.client.limit(options.mbit)
        ends = self.top, lab.plain, self.server, self.client
        if {"rsync", "sshfs"} & set(options.tools):
            self.sshd = hosts.Sshfs(*ends)
            self.ssh = (f"ssh -F /dev/null -i {self.sshd.key} -S {self.top}/socket -oBatchMode=yes "
                        "-oStrictHostKeyChecking=no -oUserKnownHostsFile=/dev/null "
                        "-oLogLevel=ERROR")
            self.client.run(*self.ssh.split(), "-MNf", f"root@{self.server.address}")
        if "syncthing" in options.tools:
            self.syncthings = hosts.Syncthing(*ends)

    def show(self, name: str, value: float, unit: str) -> None:
        print(f"{name}-{self.delay}ms {value:.4g} {unit}", flush=True)

    def output(self) -> str:
        return f"{self.top}/out{next(hosts.SERIAL)}"

    @contextlib.contextmanager
    def measured(self, name: str) -> Iterator[None]:
        before, started = self.client.traffic()[1], time.monotonic()
        yield
        self.show(name, time.monotonic() - started, "s")
        self.show(f"{name}-bytes", (self.client.traffic()[1] - before) / 1e6, "MB")

    def run(self, name: str, job: str, directory: Path) -> None:
        if job == "seek":
            self.seek(name, directory / "0/film")
            return
        with self.measured(name):
            subprocess.run(JOBS[job].command, shell=True, cwd=directory, check=True,
                           env=os.environ | {"OUT": self.output()}, stdout=subprocess.DEVNULL)

    def seek(self, name: str, path: Path) -> None:
        def play(start: int) -> None:
            for offset in range(start, start + SEEK_MIB * MIB, 32768):
                os.pread(film.fileno(), 32768, offset)

        with open(path, "rb") as film:
            play(0)
            with self.measured(name):
                play(6 * SEEK_MIB * MIB)
        self.show("link-seek", SEEK_MIB * MIB / (self.mbit * 125_000 * hosts.PAYLOAD), "s")

    def peerfs(self, folder: Any, job: str) -> None:
        with folder.readers(self.client) as (reader,):
            if job == "offline":
                folder.only([reader])
                hosts.wait_for("the outage", lambda: not reader.folder()["connected"], pause=0.1)
            self.run(f"peerfs-{job}", job, reader.mount / JOBS[job].tree)
            words = Path(f"/proc/{reader.pid()}/status").read_text("ascii").split()
            self.show(f"peerfs-{job}-memory", int(words[words.index("VmHWM:") + 1]) / 1024, "MiB")

    def sshfs(self, job: str) -> None:
        tree, _, part = JOBS[job]
        with self.sshd.mounted() as mount:
            self.run(f"sshfs-{job}{'-part' if part else ''}", job, mount / tree / part)

    def rsync(self, job: str) -> None:
        with self.measured(f"rsync-{job}"):
            self.client.run("rsync", "-a", "-e", self.ssh, f"{self.sshd.remote}/{JOBS[job].tree}",
                            self.output())

    def syncthing(self, job: str) -> None:
        """The receiver ignores the tree until its turn, so that scanning does not count."""
        source, receiver = pair = self.syncthings.a, self.syncthings.b
        folder = hosts.beside.Shared(pair, self.top, f"s{next(hosts.SERIAL)}", True, watched=False)
        query = f"?folder={folder.name}"

        def wait_for_all(key: str) -> None:
            hosts.wait_for("Syncthing", lambda: source.connected(receiver) and
                           receiver.ask("GET", f"db/status{query}")[key] == files, 600, 0.05)

        receiver.ask("POST", f"db/ignores{query}", {"ignore": ["*"]})
        folder.rest()
        self.server.run("cp", "-al", self.lab.plain / JOBS[job].tree, folder.here)
        self.syncthings.scan(folder)
        files = source.ask("GET", f"db/status{query}")["localFiles"]
        wait_for_all("globalFiles")
        folder.rest()
        with self.measured(f"syncthing-{job}"):
            receiver.ask("POST", f"db/ignores{query}", {"ignore": []})
            wait_for_all("localFiles")


def measure_job(link: Link, job: str, options: argparse.Namespace) -> None:
    tree = JOBS[job].tree
    folder = hosts.Folder(link.lab.build, link.top, link.server)
    link.server.run("cp", "-a", link.lab.plain / tree, folder.source.mount)
    for _ in range(options.rounds):
        print(f"# {job} at a load of {os.getloadavg()[0]:.1f}", flush=True)
        if "peerfs" in options.tools:
            link.peerfs(folder, job)
        if "rsync" in options.tools and tree in COPIED_TREES:
            link.rsync(job)
        if "syncthing" in options.tools and tree in COPIED_TREES:
            link.syncthing(job)
        if "sshfs" in options.tools and job != "offline":
            link.sshfs(job)
    folder.only([])
    shutil.rmtree(folder.source.home)


def positive(text: str) -> int:
    if int(text) < 1:
        raise ValueError(text)
    return int(text)


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--jobs", nargs="+", choices=list(JOBS), default=list(JOBS))
    parser.add_argument("--tools", nargs="+", choices=TOOLS, default=TOOLS)
    parser.add_argument("--delays", nargs="+", type=positive, default=[40, 2], metavar="MS",
                        help="round-trip times (default: 40 2)")
    parser.add_argument("--mbit", type=positive, default=100, help="(default: 100)")
    parser.add_argument("--rounds", type=positive, default=3, help="(default: 3)")
    parser.add_argument("--photos", type=positive, default=300, help="(default: 300)")
    parser.add_argument("--tenfold", action="store_true",
                        help="use ten different copies of npm and of the repository")
    parser.add_argument("--dir", help="where all files are stored (default: $TMPDIR)")
    options = parser.parse_args()
    trees = sorted({JOBS[job].tree for job in options.jobs})
    if missing := {program for name in trees + options.tools
                   for program in PROGRAMS.get(name, "").split() if not shutil.which(program)}:
        sys.exit(f"trees: these programs are not installed: {' '.join(sorted(missing))}")

    def measure(top: Path) -> None:
        lab = hosts.Lab(options.build.resolve(), top, ())
        for tree in trees:
            make_copies(tree, lab.plain / tree, 10 if options.tenfold else 1, options.photos)
        for delay in dict.fromkeys(options.delays):
            link = Link(lab, delay, options)
            for job in options.jobs:
                measure_job(link, job, options)

    hosts.enter(measure, options.dir)


if __name__ == "__main__":
    main()
