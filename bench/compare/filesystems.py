# SPDX-License-Identifier: MIT
"""The FUSE file systems that are compared.  Each lives in a directory of its own."""

import os
import subprocess
import sys
from pathlib import Path

import devices
import openssh
from meter import Daemons, wait_until

MIB = 1 << 20
FOLDER = "bench"
IGNORED = "target"
INODES = 50_000
LOOPBACK = "127.0.0.1"


def run(*words: str | Path) -> None:
    subprocess.run(words, check=True, stdout=subprocess.DEVNULL)


class Disk:
    """An ext4 on a loop device of its own, whose requests the kernel counts."""

    def __init__(self, path: Path, inodes: int = INODES) -> None:
        self.path, image = path, path.with_suffix(".img")
        path.mkdir()
        run("truncate", "-s", "20G", image)
        run("mkfs.ext4", "-q", "-N", str(inodes), "-E", "lazy_journal_init=1", image)
        run("mount", "-o", "loop,noinit_itable", image, path)
        image.unlink()

    def counter(self, field: int) -> int:
        """Write everything back, and return a field of the device's statistics."""
        run("sync", "--file-system", self.path)
        device = self.path.stat().st_dev
        counters = Path(f"/sys/dev/block/{os.major(device)}:{os.minor(device)}/stat")
        return int(counters.read_text("ascii").split()[field])

    def flushes(self) -> int:
        return self.counter(15)

    def written(self) -> float:
        """Return the MiB that were written so far."""
        return self.counter(6) * 512 / MIB


class FileSystem:
    """A mount point, the directory that stores its files, and its daemons."""

    delay = 0.0  # see Daemons

    def __init__(self, build: Path, home: Path) -> None:
        self.build, self.home = build, home
        self.mount, self.storage = home / "mount", home / "storage"
        self.mount.mkdir(parents=True)
        self.storage.mkdir()
        self.daemons = Daemons(self.delay)
        with self.daemons.starting():
            self.create()
        self.start()

    def create(self) -> None:
        """Do what is needed before the first mount."""

    def launch(self) -> None:
        """Start the daemon that mounts the file system."""
        raise NotImplementedError

    def start(self) -> None:
        with self.daemons.starting():
            self.launch()
            wait_until(f"a mount on {self.mount}", self.mount.is_mount)

    def stop(self) -> None:
        run("umount", self.mount)

    def flush(self, path: Path) -> None:
        """Bring a file that was just written into its final stored form."""

    def make_cold(self) -> None:
        """Empty the caches of the mount and its daemon, and load the storage into memory."""
        self.stop()
        self.start()
        load_into_memory(self.storage)


def load_into_memory(directory: Path) -> None:
    for path in directory.rglob("*"):
        try:
            if path.is_file():
                read_file(path)
        except FileNotFoundError:
            continue  # the daemon has removed it


def read_file(path: Path) -> int:
    """Read a file from start to end, and return its size."""
    block = bytearray(MIB)
    with open(path, "rb", buffering=0) as file:
        return sum(iter(lambda: file.readinto(block) or 0, 0))


class Passthrough(FileSystem):
    """It has one thread, which is faster than several for a single program."""

    def launch(self) -> None:
        subprocess.Popen([self.build / "bench/local/passthrough", self.storage, self.mount],
                         stdout=subprocess.DEVNULL)


class Gocryptfs(FileSystem):
    def gocryptfs(self, *words: str | Path) -> None:
        run("gocryptfs", "-q", "-nosyslog", "-passfile", self.home / "password", *words)

    def create(self) -> None:
        (self.home / "password").write_text("benchmark\n")
        self.gocryptfs("-init", "-scryptn", "10", self.storage)

    def launch(self) -> None:
        self.gocryptfs(self.storage, self.mount)


class Rclone(FileSystem):
    """Its remote is a local directory.  It uploads after 1 s instead of 5, to shorten the run."""

    delay = 1.5

    def launch(self) -> None:
        subprocess.Popen(["rclone", "mount", self.storage, self.mount, "--config", "/dev/null",
                          "--cache-dir", self.home / "cache", "--vfs-cache-mode", "full",
                          "--vfs-write-back", "1s", "--quiet"])


class Sshfs(FileSystem):
    def create(self) -> None:
        self.server = openssh.Server(self.home)

    def launch(self) -> None:
        run("sshfs", "-F", self.server.client_config, f"{self.server.host}:{self.storage}",
            self.mount)


class Peerfs(FileSystem):
    """A device with default settings.  It creates a folder, or joins that of the inviter."""

    delay = 2.5  # the index is written 2 s after a change

    def __init__(self, build: Path, home: Path, inviter: "Peerfs | None" = None,
                 address: str = LOOPBACK) -> None:
        self.inviter, self.address = inviter, address
        super().__init__(build, home)

    def peerfs(self, *words: str | Path) -> str:
        done = subprocess.run([self.build / "peerfs", *words], capture_output=True, text=True,
                              env=os.environ | {"PEERFS_HOME": str(self.storage)}, check=False)
        if done.returncode:
            sys.exit(f"peerfs {words[0]} failed in {self.home}: {done.stderr}")
        return done.stdout

    def create(self) -> None:
        self.peerfs("init", "--name", self.home.name, "--listen",
                    f"{self.address}:{next(devices.ports)}")
        if self.inviter:
            self.peerfs("join", self.inviter.peerfs("invite", FOLDER, "--print").strip(),
                        self.mount)
        else:
            self.peerfs("create", FOLDER, self.mount)

    def launch(self) -> None:
        if not self.mount.is_mount():
            self.peerfs("mount", FOLDER)

    def stop(self) -> None:
        self.peerfs("daemon", "stop")

    def flush(self, path: Path) -> None:
        """Wait for the ingest, and free the data log, which would otherwise happen in a turn."""
        wait_until(f"the ingest of {path}", lambda: state(path) in ("local", "ignored"))
        self.peerfs("gc", FOLDER)

    def make_ignored_directory(self) -> Path:
        (self.mount / ".peerfsignore").write_text(f"{IGNORED}\n")
        wait_until("the ignore rules", lambda: state(self.mount / ".peerfsignore") == "local")
        directory = self.mount / IGNORED
        directory.mkdir()
        (directory / "file").write_text("ignored\n")
        if state(directory / "file") != "ignored":
            sys.exit(f"{directory} is not ignored")
        return directory


def state(path: Path) -> str:
    return os.getxattr(path, "user.peerfs.state").decode()
