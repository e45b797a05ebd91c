#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure what a long history and a large tree cost a new member, and what history costs the disk.

"history" makes operations on a tree of 100 files of 3,000 bytes: saves, renames, removals and
creations in equal parts.  Once the daemon has made its last checkpoint by itself, a device joins.
The link is slowed down, so that the bytes can be counted up to the moment when it lists the tree.
The history then expires by "peerfs gc --older-than 0", and the stores are measured.

"tree" lets a device join a folder of many empty files that has a checkpoint.  The time runs from
the start of "peerfs join", with no daemon running, to the end of "ls -R".  Memory is the peak
resident size of the joiner's daemon, which includes the mapped pages of its index.  It and the
anonymous size are read three seconds after the listing.

Both need root.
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

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
import pair  # noqa: E402

FILES = 100
FILE_BYTES = 3000
FILES_PER_DIRECTORY = 1000
JOINS = 3
REST_SECONDS = 3  # the index is written 2 s after a change
IDLE_CPU_SHARE = 0.02
PATIENCE_SECONDS = 900
QUIET_SECONDS = 70  # in which an idle daemon makes the checkpoint that is due
LOG_FILES = ["journal*", "segments/*", "index/*"]
SLOW_LINK = ["root", "tbf", "rate", "1mbit", "burst", "3000", "limit", "4000000"]


@contextlib.contextmanager
def device(build: Path, top: Path, name: str) -> Iterator[Any]:
    made = pair.Device(build, top, name)
    try:
        yield made
    finally:
        made.stop()


@contextlib.contextmanager
def slow_link() -> Iterator[None]:
    subprocess.run(["ip", "link", "set", "lo", "mtu", "1500"], check=True)
    subprocess.run(["tc", "qdisc", "add", "dev", "lo", *SLOW_LINK], check=True)
    try:
        yield
    finally:
        subprocess.run(["tc", "qdisc", "del", "dev", "lo", "root"], check=True)
        subprocess.run(["ip", "link", "set", "lo", "mtu", "65536"], check=True)


def link_bytes() -> int:
    line = next(line for line in Path("/proc/net/dev").read_text().splitlines() if "lo:" in line)
    return int(line.split(":")[1].split()[0])


def disk_bytes(paths: Iterator[Path]) -> int:
    return sum(path.stat().st_blocks * 512 for path in paths if path.is_file())


def operate(mount: Path, operations: int) -> None:
    for number in range(FILES):
        (mount / str(number)).write_bytes(os.urandom(FILE_BYTES))
    for number in range(operations // 4):
        file, moved = mount / str(number % FILES), mount / "moved"
        file.write_bytes(os.urandom(FILE_BYTES))
        file.rename(moved)
        moved.unlink()
        file.write_bytes(os.urandom(FILE_BYTES))


def measure_history(build: Path, operations: int) -> None:
    with pair.scratch("peerfs-bench-") as top, device(build, top, "a") as author:
        author.create()
        operate(author.mount, operations)
        time.sleep(QUIET_SECONDS if operations else 0)
        with device(build, top, "b") as joiner:
            invitation = author.invite()
            with slow_link():
                before = link_bytes()
                joiner.join(invitation)
                pair.wait_for("the tree", lambda: pair.count(joiner.mount) == FILES,
                              PATIENCE_SECONDS)
                pair.show(f"join-{operations}", (link_bytes() - before) / 1024, "KiB")
            for member in (author, joiner, author):
                member.cli("gc", "--older-than", "0")
            time.sleep(QUIET_SECONDS / 2 if operations else 0)
            store = Path(author.status()["store"])
            size = sum(disk_bytes(store.glob(pattern)) for pattern in LOG_FILES)
            pair.show(f"store-{operations}", size / 2**20, "MiB")


def memory_mib(pid: int, field: str) -> float:
    lines = (line.split() for line in Path(f"/proc/{pid}/status").read_text().splitlines())
    return next(int(words[1]) / 1024 for words in lines if words[0] == f"{field}:")


def cpu_seconds(pid: int) -> float:
    fields = Path(f"/proc/{pid}/stat").read_text().rsplit(")", 1)[1].split()
    return (int(fields[11]) + int(fields[12])) / os.sysconf("SC_CLK_TCK")


def wait_until_idle(member: Any) -> None:
    """Wait until a daemon has put its whole log into a checkpoint, and has finished its chores."""
    pid = member.pid()

    def is_idle() -> bool:
        before = cpu_seconds(pid)
        time.sleep(1)
        if cpu_seconds(pid) - before > IDLE_CPU_SHARE:
            return False
        checkpoints = member.status()["checkpoints"]
        return bool(checkpoints["latest"]) and not checkpoints["log_bytes"]

    pair.wait_for("an idle author", is_idle, PATIENCE_SECONDS)


def make_author(build: Path, files: int, home: Path) -> None:
    """Leave in home a stopped device whose folder has that many files, and a checkpoint."""
    with pair.scratch("peerfs-bench-") as top:
        with device(build, top, "a") as author:
            author.create()
            for number in range(files):
                directory = author.mount / str(number // FILES_PER_DIRECTORY)
                if number % FILES_PER_DIRECTORY == 0:
                    directory.mkdir()
                os.close(os.open(directory / f"file-{number}", os.O_CREAT | os.O_WRONLY, 0o644))
            author.cli("gc")
            wait_until_idle(author)
        shutil.move(author.home, home)


def measure_join(build: Path, files: int, home: Path) -> None:
    with (pair.scratch("peerfs-bench-") as top, device(build, top, "a") as author,
          device(build, top, "b") as joiner):
        shutil.rmtree(author.home)
        shutil.copytree(home, author.home)
        os.sync()
        author.cli("mount", author.folder_name, author.dir)
        wait_until_idle(author)
        directories, invitation = pair.count(author.mount), author.invite()
        start = time.monotonic()
        joiner.join(invitation)
        pair.wait_for("the tree", lambda: pair.count(joiner.mount) == directories,
                      PATIENCE_SECONDS, 0.05)
        joined = time.monotonic()
        listing = subprocess.check_output(["ls", "-R", joiner.mount])
        listed = time.monotonic()
        if listing.count(b"\nfile-") != files:
            sys.exit("the listing is incomplete")
        pair.show(f"joined-{files}", joined - start, "s")
        pair.show(f"listed-{files}", listed - start, "s")
        pair.show(f"cpu-{files}", cpu_seconds(joiner.pid()), "s")
        time.sleep(REST_SECONDS)
        pair.show(f"memory-{files}", memory_mib(joiner.pid(), "VmHWM"), "MiB")
        pair.show(f"anonymous-{files}", memory_mib(joiner.pid(), "RssAnon"), "MiB")


def measure_trees(build: Path, counts: list[int], keep: Path | None) -> None:
    with pair.scratch("peerfs-bench-") as top:
        homes = {files: (keep or top) / f"author-{files}" for files in counts}
        for files, home in homes.items():
            if not home.exists():
                home.parent.mkdir(exist_ok=True)
                make_author(build, files, home)
        for files in counts * JOINS:
            measure_join(build, files, homes[files])


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawTextHelpFormatter)
    parser.add_argument("what", choices=["history", "tree"])
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--counts", type=int, nargs="+", default=[100_000, 1_000_000],
                        help="of operations or of files")
    parser.add_argument("--keep", type=Path, metavar="DIR",
                        help="for tree: keep the author's stores there, and reuse them")
    options = parser.parse_args()
    if not os.environ.get("PEERFS_BENCH_NS"):  # no mount or beacon leaves these namespaces
        os.environ["PEERFS_BENCH_NS"] = "1"
        os.execvp("unshare", ["unshare", "-mn", sys.executable, *sys.argv])
    subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
    build = options.build.resolve()
    if options.what == "tree":
        measure_trees(build, options.counts, options.keep)
        return
    for operations in [0, *options.counts]:
        measure_history(build, operations)


if __name__ == "__main__":
    main()
