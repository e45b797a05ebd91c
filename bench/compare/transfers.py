# SPDX-License-Identifier: MIT
"""Get a large file that only another device has.

In every turn the connection is open, the source has the file in memory and in its final form, and
the receiver has none of it.  peerfs and sshfs read the file through their mounts.  Syncthing and
rsync are done when their copy exists.
"""

import contextlib
import os
import shutil
from collections.abc import Iterator
from functools import partial
from pathlib import Path
from typing import Any, Protocol

import beside
import openssh
from filesystems import MIB, Peerfs, Sshfs, load_into_memory, read_file, run
from large_files import random_blocks, read_exactly, run_alone, write_file
from meter import Cost, Daemons, Turn, rotated, wait_until
from results import Results

NAME = "large"


class Transfer(Protocol):
    def measure(self, number: int) -> dict[str, Cost]:
        """Transfer the file to a new receiver, and remove the copy."""


def size_in_mib(path: Path) -> int:
    return path.stat().st_size // MIB


class PeerfsTransfer:
    def __init__(self, build: Path, home: Path, original: Path) -> None:
        self.build, self.home, self.mib = build, home, size_in_mib(original)
        self.source = Peerfs(build, home / "source")
        shutil.copyfile(original, self.source.mount / NAME)
        self.source.flush(self.source.mount / NAME)

    def measure(self, number: int) -> dict[str, Cost]:
        reader = Peerfs(self.build, self.home / f"reader{number}", self.source)
        path = reader.mount / NAME
        wait_until("the file's name", lambda: path.exists() and size_in_mib(path) == self.mib)
        load_into_memory(self.source.storage)
        reader.daemons.include(self.source.daemons)
        job = partial(read_exactly, path, self.mib)
        costs = run_alone(Turn("peerfs", job, reader.daemons), self.mib)
        reader.stop()
        shutil.rmtree(reader.home)
        return costs


class SshfsTransfer:
    def __init__(self, build: Path, home: Path, original: Path) -> None:
        self.sshfs, self.mib = Sshfs(build, home), size_in_mib(original)
        os.link(original, self.sshfs.storage / NAME)

    def measure(self, number: int) -> dict[str, Cost]:
        self.sshfs.make_cold()
        job = partial(read_exactly, self.sshfs.mount / NAME, self.mib)
        return run_alone(Turn("sshfs", job, self.sshfs.daemons), self.mib)


class RsyncTransfer:
    """rsync uses an ssh connection that is already open, so that the login does not count."""

    def __init__(self, home: Path, original: Path) -> None:
        self.original, self.copy, self.daemons = original, home / NAME, Daemons()
        home.mkdir()
        with self.daemons.starting():
            self.server = openssh.Server(home)
            self.ssh = ["ssh", "-F", str(self.server.client_config), "-S", str(home / "socket")]
            run(*self.ssh, "-MNf", self.server.host)

    def measure(self, number: int) -> dict[str, Cost]:
        read_file(self.original)
        job = partial(run, "rsync", "-e", " ".join(self.ssh),
                      f"{self.server.host}:{self.original}", self.copy)
        costs = run_alone(Turn("rsync", job, self.daemons), size_in_mib(self.original))
        self.copy.unlink()
        return costs


class SyncthingTransfer:
    """The receiver ignores the file until its turn, so that scanning and hashing do not count."""

    def __init__(self, home: Path, original: Path, stack: contextlib.ExitStack) -> None:
        self.home, self.original, self.daemons = home, original, Daemons()
        home.mkdir()
        with self.daemons.starting():
            self.source, self.receiver = stack.enter_context(beside.syncthings(home))

    @contextlib.contextmanager
    def folder(self, name: str) -> Iterator[Any]:
        folder: Any = beside.Shared(  # type: ignore[no-untyped-call]
            (self.source, self.receiver), self.home, name, case_sensitive=True, watched=False)
        yield folder
        for device, path in (self.receiver, folder.there), (self.source, folder.here):
            device.ask("DELETE", f"config/folders/{name}")
            shutil.rmtree(path)

    def measure(self, number: int) -> dict[str, Cost]:
        query = f"?folder=round{number}"

        def announced() -> bool:
            return bool(self.source.connected(self.receiver)
                        and self.receiver.ask("GET", f"db/status{query}")["globalFiles"])

        def pull() -> None:
            self.receiver.ask("POST", f"db/ignores{query}", {"ignore": []})
            wait_until("Syncthing's copy", (folder.there / NAME).exists, pause=0.005)

        with self.folder(f"round{number}") as folder:
            self.receiver.ask("POST", f"db/ignores{query}", {"ignore": ["*"]})
            folder.rest()
            os.link(self.original, folder.here / NAME)
            self.source.ask("POST", f"db/scan{query}")
            wait_until("Syncthing's index", announced, pause=0.1)
            folder.rest()
            read_file(self.original)
            return run_alone(Turn("syncthing", pull, self.daemons), size_in_mib(self.original))


def remote_read(build: Path, home: Path, mib: int, rounds: int, results: Results) -> None:
    original = home / NAME
    write_file(original, random_blocks(mib))
    with contextlib.ExitStack() as stack:
        ours = PeerfsTransfer(build, home / "peerfs", original)
        stack.callback(ours.source.stop)
        transfers: list[Transfer] = [
            ours, SshfsTransfer(build, home / "sshfs", original),
            SyncthingTransfer(home / "syncthing", original, stack),
            RsyncTransfer(home / "rsync", original)]
        for number in range(rounds):
            for transfer in rotated(transfers, number):
                results.add("remote-read", transfer.measure(number), mib, "MiB")
