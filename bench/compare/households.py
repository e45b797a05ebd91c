# SPDX-License-Identifier: MIT
"""A laptop, a NAS and a third computer that share a folder, for each product that is compared.

No product pays for the way in which the benchmark learns that it has finished.  peerfs is asked
by a command whose own CPU time does not count, and sshfs has finished when the program returns.
The files of Syncthing and rclone are compared, and their change times say when they arrived.
"""

import contextlib
import filecmp
import itertools
import os
import subprocess
import time
from pathlib import Path
from typing import Any

import beside
import devices
import openssh
from computers import Computer, Delay, Network, RoutedNetwork
from filesystems import FOLDER, Peerfs
from meter import TIMEOUT_SECONDS, wait_until

COMPARE_PAUSE, MOUNT_PAUSE = 0.2, 0.002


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


def is_same_entry(copy: Path, original: Path) -> bool:
    """Return whether two paths are equal files, equal directories, or both absent."""
    if not copy.exists() or not original.exists():
        return copy.exists() == original.exists()
    if original.is_dir():
        return is_copy(copy, original)
    filecmp.clear_cache()
    try:
        return filecmp.cmp(copy, original, shallow=False)
    except FileNotFoundError:  # Syncthing removes the old file before it renames the new one.
        return False


def last_change(top: Path) -> float:
    """Return the latest change time of a directory and of everything below it."""
    latest = top.stat().st_ctime
    for directory, directories, files in os.walk(top):
        for name in directories + files:
            with contextlib.suppress(FileNotFoundError):  # a temporary file
                latest = max(latest, os.lstat(os.path.join(directory, name)).st_ctime)
    return latest


class Household:
    """The laptop and the NAS are connected at first.  The third computer joins later."""

    name = ""
    delay = 1.5  # see Daemons

    def __init__(self, build: Path, home: Path, mbit: int | None,
                 line_delay: Delay | None = None) -> None:
        home.mkdir()
        self.build, self.home = build, home
        self.network = RoutedNetwork(mbit, line_delay) if line_delay else Network(mbit)
        self.checking_seconds = 0.0  # spent on noticing files that had already arrived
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
        self.wait_for_copy(self.nas, expected, changed)

    def wait_for_copy(self, computer: Computer, expected: Path, entry: str = "") -> None:
        """Wait until a computer has an entry of the expected folder, or all of it."""
        folder, started = self.folder(computer), time.time()
        wait_until(f"{folder / entry} of {self.name}",
                   lambda: is_same_entry(folder / entry, expected / entry), COMPARE_PAUSE)
        arrived = max(started, last_change(folder))
        self.checking_seconds += time.time() - arrived

    def switch_off(self) -> None:
        for computer in self.computers.values():
            computer.switch_off()
        self.network.close()


class PeerfsHousehold(Household):
    name, delay = "peerfs", Peerfs.delay

    def connect(self) -> None:
        with self.laptop.running():
            self.first = Peerfs(self.build, self.laptop.path, None, self.laptop.address)
        with self.nas.running():
            self.keeper = Peerfs(self.build, self.nas.path, self.first, self.nas.address)
            self.keeper.peerfs("keep", FOLDER, "all")

    def join(self, expected: Path) -> None:
        with self.third.running():
            third = Peerfs(self.build, self.third.path, self.first, self.third.address)
        with self.third.network.entered():
            third.peerfs("wait", FOLDER, "--pulled")

    def wait_for_nas(self, expected: Path, changed: str) -> None:
        """Ask for the keeper's confirmation.  Reading its mount would add to its costs."""
        timeout = "--timeout", str(TIMEOUT_SECONDS)
        with self.laptop.network.entered():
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
                computer.path, computer.path.name, (next(devices.ports), next(devices.ports)),
                computer.address)
            device.start()
            self.devices[computer] = device
            self.folder(computer).mkdir()

    def share(self) -> None:
        """Share the folder among the devices that run.

        Only the newer device of a pair dials.  If both dial at once over a line with a delay, they
        get one TCP connection with two TLS clients, and try again later.
        """
        for older, newer in itertools.combinations(self.devices, 2):
            listener, dialer = self.devices[older], self.devices[newer]
            with older.network.entered():
                listener.ask("POST", "config/devices", {"deviceID": dialer.id})
            with newer.network.entered():
                dialer.ask("POST", "config/devices", {
                    "deviceID": listener.id,
                    "addresses": [f"tcp://{older.address}:{listener.port}"]})
        for computer, device in self.devices.items():
            with computer.network.entered():
                device.ask("POST", "config/folders", {
                    "id": FOLDER, "path": str(self.folder(computer)), "fsWatcherDelayS": 1,
                    "caseSensitiveFS": True,
                    "devices": [{"deviceID": other.id} for other in self.devices.values()]})

    def connect(self) -> None:
        self.devices: dict[Computer, Any] = {}
        self.start(self.laptop)
        self.start(self.nas)
        self.share()
        with self.laptop.network.entered():
            wait_until("Syncthing's connection",
                       lambda: self.devices[self.laptop].connected(self.devices[self.nas]), 0.1)

    def join(self, expected: Path) -> None:
        """A file can be opened only after its download, so wait for all of them."""
        self.start(self.third)
        self.share()
        self.wait_for_copy(self.third, expected)


class SftpHousehold(Household):
    """The NAS runs OpenSSH, and the other computers mount its directory."""

    def mount_command(self, computer: Computer) -> list[str | Path]:
        raise NotImplementedError

    def mount(self, computer: Computer) -> None:
        self.folder(computer).mkdir()
        with computer.running():
            subprocess.Popen(self.mount_command(computer), stderr=subprocess.DEVNULL)
        wait_until(f"the mount of {self.name}", self.folder(computer).is_mount, MOUNT_PAUSE)

    def connect(self) -> None:
        self.folder(self.nas).mkdir()
        with self.nas.running():
            self.server = openssh.Server(self.home, self.nas.address)
        self.mount(self.laptop)

    def join(self, expected: Path) -> None:
        self.mount(self.third)


class SshfsHousehold(SftpHousehold):
    name, delay = "sshfs", 0

    def mount_command(self, computer: Computer) -> list[str | Path]:
        return ["sshfs", "-f", "-F", self.server.client_config,
                f"{self.server.host}:{self.folder(self.nas)}", self.folder(computer)]

    def wait_for_nas(self, expected: Path, changed: str) -> None:
        """Closing a file has already waited for the NAS."""


class RcloneHousehold(SftpHousehold):
    name = "rclone"

    def mount_command(self, computer: Computer) -> list[str | Path]:
        config = computer.path / "rclone.conf"
        config.write_text(f"[nas]\ntype = sftp\nhost = {self.server.address}\n"
                          f"port = {self.server.port}\nuser = root\nkey_file = {self.server.key}\n")
        return ["rclone", "mount", f"nas:{self.folder(self.nas)}", self.folder(computer),
                "--config", config, "--cache-dir", computer.path / "cache",
                "--vfs-cache-mode", "full", "--vfs-write-back", "1s"]


REFERENCES = {kind.name: kind for kind in (SyncthingHousehold, RcloneHousehold, SshfsHousehold)}
