# SPDX-License-Identifier: MIT
"""A laptop, a NAS and a third computer that share a folder, for each product that is compared."""

import filecmp
import itertools
import os
import subprocess
from pathlib import Path
from typing import Any

import beside
import devices
import openssh
from computers import Computer, Network
from filesystems import FOLDER, Peerfs
from meter import TIMEOUT_SECONDS, wait_until

COMPARE_PAUSE = 0.2


def file_sizes(top: Path) -> dict[Path, int]:
    return {path.relative_to(top): path.stat().st_size
            for directory, _, names in os.walk(top) if ".stfolder" not in directory
            for path in (Path(directory, name) for name in names)}


def is_copy(copy: Path, original: Path) -> bool:
    """Return whether two directories have the same files, with the same contents."""
    filecmp.clear_cache()
    try:
        sizes = file_sizes(original)
        return file_sizes(copy) == sizes and all(
            filecmp.cmp(copy / name, original / name, shallow=False) for name in sizes)
    except FileNotFoundError:  # a temporary file has just been renamed
        return False


class Household:
    """The laptop and the NAS are connected at first.  The third computer joins later."""

    name = ""
    delay = 1.5  # see Daemons

    def __init__(self, build: Path, home: Path, mbit: int | None) -> None:
        home.mkdir()
        self.build, self.home, self.network = build, home, Network(mbit)
        self.computers = {name: Computer(home / name, self.network, self.delay)
                          for name in ("laptop", "nas", "third")}
        self.laptop, self.nas, self.third = self.computers.values()
        self.connect()

    @staticmethod
    def folder(computer: Computer) -> Path:
        return computer.path / "mount"

    def connect(self) -> None:
        """Set up the laptop and the NAS."""
        raise NotImplementedError

    def join(self, expected: Path) -> None:
        """Set up the third computer, and wait until a program there can open any file."""
        raise NotImplementedError

    def wait_for_nas(self, expected: Path, changed: str) -> None:
        """Wait until the NAS has the expected folder, in which one entry has changed."""
        wait_until(f"{changed} on the NAS of {self.name}",
                   lambda: is_copy(self.folder(self.nas), expected), COMPARE_PAUSE)


class PeerfsHousehold(Household):
    name, delay = "peerfs", Peerfs.delay

    def connect(self) -> None:
        with self.laptop.running():
            self.first = Peerfs(self.build, self.laptop.path)
        with self.nas.running():
            self.keeper = Peerfs(self.build, self.nas.path, self.first)
            self.keeper.peerfs("keep", FOLDER, "all")

    def join(self, expected: Path) -> None:
        with self.third.running():
            Peerfs(self.build, self.third.path, self.first).peerfs("wait", FOLDER, "--pulled")

    def wait_for_nas(self, expected: Path, changed: str) -> None:
        """Ask for the keeper's confirmation.  Reading its mount would add to its costs."""
        timeout = "--timeout", str(TIMEOUT_SECONDS)
        with self.laptop.running():
            self.first.peerfs("wait", FOLDER, "--pushed", *timeout)
            if (expected / changed).exists():
                self.first.peerfs("wait", self.first.mount / changed, "--copies", "1", *timeout)


class OldHousehold(PeerfsHousehold):
    """Another build of peerfs."""

    name = "old"


class SyncthingHousehold(Household):
    name = "syncthing"

    def start(self, computer: Computer) -> None:
        with computer.running():
            device: Any = beside.Syncthing(  # type: ignore[no-untyped-call]
                computer.path, computer.path.name, (next(devices.ports), next(devices.ports)))
            device.start()
            self.devices[computer] = device
            self.folder(computer).mkdir()

    def share(self) -> None:
        """Share the folder among the devices that run."""
        with self.network.entered():
            for one, other in itertools.permutations(self.devices.values(), 2):
                one.ask("POST", "config/devices",
                        {"deviceID": other.id, "addresses": [f"tcp://127.0.0.1:{other.port}"]})
            for computer, device in self.devices.items():
                device.ask("POST", "config/folders", {
                    "id": FOLDER, "path": str(self.folder(computer)), "fsWatcherDelayS": 1,
                    "caseSensitiveFS": True,
                    "devices": [{"deviceID": other.id} for other in self.devices.values()]})

    def connect(self) -> None:
        self.devices: dict[Computer, Any] = {}
        self.start(self.laptop)
        self.start(self.nas)
        self.share()
        with self.network.entered():
            wait_until("Syncthing's connection",
                       lambda: self.devices[self.laptop].connected(self.devices[self.nas]), 0.1)

    def join(self, expected: Path) -> None:
        """A file can be opened only after its download, so wait for all of them."""
        self.start(self.third)
        self.share()
        wait_until("Syncthing's third copy",
                   lambda: is_copy(self.folder(self.third), expected), COMPARE_PAUSE)


class SftpHousehold(Household):
    """The NAS runs OpenSSH, and the other computers mount its directory."""

    def mount_command(self, computer: Computer) -> list[str | Path]:
        raise NotImplementedError

    def mount(self, computer: Computer) -> None:
        self.folder(computer).mkdir()
        with computer.running():
            subprocess.Popen(self.mount_command(computer), stderr=subprocess.DEVNULL)
        wait_until(f"the mount of {self.name}", self.folder(computer).is_mount)

    def connect(self) -> None:
        self.folder(self.nas).mkdir()
        with self.nas.running():
            self.server = openssh.Server(self.home)
        self.mount(self.laptop)

    def join(self, expected: Path) -> None:
        self.mount(self.third)


class SshfsHousehold(SftpHousehold):
    name = "sshfs"

    def mount_command(self, computer: Computer) -> list[str | Path]:
        return ["sshfs", "-f", "-F", self.server.client_config,
                f"{self.server.host}:{self.folder(self.nas)}", self.folder(computer)]


class RcloneHousehold(SftpHousehold):
    name = "rclone"

    def mount_command(self, computer: Computer) -> list[str | Path]:
        config = computer.path / "rclone.conf"
        config.write_text(f"[nas]\ntype = sftp\nhost = 127.0.0.1\nport = {self.server.port}\n"
                          f"user = root\nkey_file = {self.server.key}\n")
        return ["rclone", "mount", f"nas:{self.folder(self.nas)}", self.folder(computer),
                "--config", config, "--cache-dir", computer.path / "cache",
                "--vfs-cache-mode", "full", "--vfs-write-back", "1s"]


REFERENCES = SyncthingHousehold, RcloneHousehold, SshfsHousehold
