#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls, allow-subclassing-any
"""Measure a keeper with a bucket beside rclone, on one Garage server on loopback.

  transfer  upload 2 GiB through a cache of 200 MiB, read it cold, and read one byte of cold files
  small     count the requests for uploading 100,000 files of 4 KiB
  scale     measure the local disk and memory with 100,000 and 1,000,000 blocks in the bucket

peerfs and rclone take turns in each round.  rclone runs with its default settings.
"""

import argparse
import contextlib
import os
import random
import shutil
import subprocess
import sys
import time
from collections.abc import Callable, Iterator
from dataclasses import dataclass
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, scratch, show, wait_for  # noqa: E402

import buckets  # noqa: E402
import s3  # noqa: E402

MIB = 1 << 20
FILES = 8
CACHE_SIZE = "200M"
SMALL_FILES, SMALL_BYTES = 100_000, 4096
RCLONE_SMALL_FILES = 1000  # its count of requests is extrapolated from these
BLOCKS = {"few": 100_000, "many": 1_000_000}
BLOCK_BYTES = 96 << 10  # CUT_AVERAGE: the contents that one block of bench/space/fill stands for
TERABYTE = 10**12


class Keeper(buckets.WithBucket, Device):
    def requests(self) -> int:
        return int(self.bucket()["requests"])

    def upload(self) -> None:
        self.cli("bucket", "wait")

    def make_cold(self) -> None:
        self.drop_cache()
        self.configure(cache_size=CACHE_SIZE)


@dataclass
class Bench:
    build: Path
    top: Path
    server: s3.Garage
    size: int  # of the transfer, in bytes

    @contextlib.contextmanager
    def keeper(self, blocks: int = 0) -> Iterator[Keeper]:
        """Yield the keeper of a new folder.  Afterwards, delete it and empty the bucket."""
        keeper = Keeper(self.build, self.top, "keeper")
        try:
            keeper.configure(cache_size=CACHE_SIZE, brake="no")
            keeper.create()
            keeper.cli("keep", keeper.folder_name, "all")
            if blocks:
                store = keeper.store()
                keeper.stop()
                subprocess.run([self.build / "bench/space/fill", store, str(blocks)],
                               env=keeper.env, check=True)
                keeper.start()
            keeper.use(self.server)
            yield keeper
        finally:
            keeper.stop()
            shutil.rmtree(keeper.home)
        self.empty_bucket()

    def empty_bucket(self) -> None:
        for key in self.server.list():
            self.server.delete(key)

    def rclone(self, *words: str | Path) -> "subprocess.Popen[str]":
        options = {"TYPE": "s3", "PROVIDER": "Other", "ENV_AUTH": "true", "NO_CHECK_BUCKET": "true",
                   "ENDPOINT": self.server.endpoint, "REGION": self.server.region}
        environment = {f"RCLONE_CONFIG_BENCH_{name}": value for name, value in options.items()}
        environment |= self.server.env | {"PATH": os.environ["PATH"], "HOME": str(self.top)}
        return subprocess.Popen(["rclone", "--config", "/dev/null", *words], env=environment,
                                stderr=subprocess.PIPE, text=True)

    @property
    def remote(self) -> str:
        return f"bench:{self.server.bucket}/rclone"

    def rclone_copy(self, source: Path, *options: str) -> str:
        """Upload a directory, and return rclone's log."""
        process = self.rclone("copy", source, self.remote, *options)
        log = process.communicate()[1]
        if process.returncode:
            sys.exit(f"rclone copy failed: {log[-2000:]}")
        return log

    @contextlib.contextmanager
    def rclone_mount(self) -> Iterator[Path]:
        directory = self.top / "mnt-rclone"
        directory.mkdir(exist_ok=True)
        with self.rclone("mount", self.remote, directory) as process:
            try:
                wait_for("rclone mount", directory.is_mount)
                os.listdir(directory)
                yield directory
            finally:
                process.terminate()


def seconds(work: Callable[..., object], *args: object) -> float:
    began = time.perf_counter()
    work(*args)
    return time.perf_counter() - began


def make_files(directory: Path, count: int, size: int) -> None:
    for k in range(count):
        path = directory / (str(k) if count <= 1000 else f"{k // 1000}/{k}")
        if k % 1000 == 0:
            path.parent.mkdir(exist_ok=True)
        with open(path, "wb", buffering=0) as file:
            for start in range(0, size, MIB):
                file.write(random.randbytes(min(MIB, size - start)))


def read_all(directory: Path, size: int) -> None:
    total, buffer = 0, bytearray(MIB)
    for k in range(FILES):
        with open(directory / str(k), "rb", buffering=0) as file:
            while count := file.readinto(buffer):
                total += count
    if total != size:
        sys.exit(f"read {total} bytes from {directory}, not {size}")


def read_first_byte(path: Path) -> None:
    with open(path, "rb", buffering=0) as file:
        file.read(1)


def transfer_with_peerfs(bench: Bench, source: Path) -> None:
    def upload() -> None:
        subprocess.run(["cp", "-r", f"{source}/.", keeper.mount], check=True)
        keeper.upload()

    with bench.keeper() as keeper:
        before = keeper.requests()
        show("upload-peerfs", bench.size / MIB / seconds(upload), "MiB/s")
        show("upload-requests", (keeper.requests() - before) / bench.size * TERABYTE, "requests")
        keeper.make_cold()
        before = keeper.requests()
        show("read-peerfs", bench.size / MIB / seconds(read_all, keeper.mount, bench.size), "MiB/s")
        show("read-requests", (keeper.requests() - before) / bench.size * TERABYTE, "requests")
        keeper.make_cold()
        for k in range(FILES):
            before = keeper.requests()
            show("first-byte-peerfs", seconds(read_first_byte, keeper.mount / str(k)) * 1000, "ms")
            show("first-byte-requests", keeper.requests() - before, "requests")


def transfer_with_rclone(bench: Bench, source: Path) -> None:
    show("upload-rclone", bench.size / MIB / seconds(bench.rclone_copy, source), "MiB/s")
    with bench.rclone_mount() as directory:
        show("read-rclone", bench.size / MIB / seconds(read_all, directory, bench.size), "MiB/s")
    with bench.rclone_mount() as directory:
        for k in range(FILES):
            show("first-byte-rclone", seconds(read_first_byte, directory / str(k)) * 1000, "ms")
    bench.empty_bucket()


def transfer(bench: Bench, number: int) -> None:
    source = bench.top / "source"
    if not source.exists():
        make_files(source, FILES, bench.size // FILES)
    for candidate in (transfer_with_peerfs, transfer_with_rclone)[::-1 if number % 2 else 1]:
        os.sync()
        candidate(bench, source)


def small(bench: Bench, _: int) -> None:
    with bench.keeper() as keeper:
        before = keeper.requests()
        make_files(keeper.mount, SMALL_FILES, SMALL_BYTES)
        keeper.upload()
        show("small-peerfs", keeper.requests() - before, "requests")
    make_files(bench.top / "small", RCLONE_SMALL_FILES, SMALL_BYTES)
    requests = bench.rclone_copy(bench.top / "small", "--dump", "headers").count("HTTP REQUEST")
    show("small-rclone", requests * SMALL_FILES / RCLONE_SMALL_FILES, "requests")
    bench.empty_bucket()


def anonymous_mib(pid: int) -> float:
    return int(Path(f"/proc/{pid}/status").read_text().split("RssAnon:")[1].split()[0]) / 1024


def scale(bench: Bench, _: int) -> None:
    """The reserve for a full disk is left out, because its size is bounded."""
    for label, blocks in BLOCKS.items():
        with bench.keeper(blocks) as keeper:
            keeper.make_cold()
            processes = [keeper.pid(), *keeper.programs_and_workers()]
            show(f"memory-{label}", sum(map(anonymous_mib, processes)), "MiB")
            used = buckets.disk_usage(keeper.store()) - keeper.status()["space"]["reserve"]
            show(f"disk-{label}", used / (1 << 30) * TERABYTE / (blocks * BLOCK_BYTES), "GiB")


def main() -> None:
    parts = {part.__name__: part for part in (transfer, small, scale)}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("part", choices=parts)
    parser.add_argument("build", type=Path)
    parser.add_argument("--dir", help="where to put the store, the server's data and the files")
    parser.add_argument("--rounds", type=int, default=3)
    parser.add_argument("--mib", type=int, default=2048, help="the size of the transfer")
    arguments = parser.parse_args()
    build = arguments.build.resolve()
    os.environ["PATH"] += os.pathsep + str(build)  # scripts/fetch-garage puts Garage there
    for program in ("garage", "rclone"):
        if not shutil.which(os.environ.get("PEERFS_" + program.upper(), program)):
            sys.exit(f"{program} is missing. Install rclone, and run scripts/fetch-garage.")
    with scratch("bucket-", arguments.dir) as top, s3.Garage(top / "garage") as server:
        for number in range(arguments.rounds):
            parts[arguments.part](Bench(build, top, server, arguments.mib * MIB), number)


if __name__ == "__main__":
    main()
