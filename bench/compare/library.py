#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Measure what a library costs when it is adopted, retagged and viewed.

  photos    adoption: CPU against gocryptfs, bytes written and peak space against the size
  traffic   photos that another device views and retags, against their size
  write     a large write: CPU against gocryptfs
  small     adoption of small files on a modelled hard disk, idle and under load, against cp -a
  sources   adoption of npm's own tree: CPU against cp -a

It prints lines "name value unit" for bench/figures.py, and then the ratios.  It needs root,
/dev/fuse, loop devices, gocryptfs and npm, and runs in private namespaces.
"""

import argparse
import os
import random
import shutil
import statistics
import subprocess
import sys
import time
from collections import defaultdict
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor, wait
from contextlib import ExitStack, closing
from pathlib import Path

BENCH = Path(__file__).resolve().parents[1]
sys.path += [str(BENCH / "lib"), str(BENCH.parent / "tests/lib")]

import devices  # noqa: E402
import sandbox  # noqa: E402
from filesystems import FOLDER, MIB, Disk, Gocryptfs, Peerfs, read_file, run  # noqa: E402
from harddisk import HardDisk  # noqa: E402
from meter import Daemons, Turn, run_round, wait_until_idle  # noqa: E402
from workstation import make_inputs  # noqa: E402

PHOTO_MIB = 4
ratios: dict[str, list[float]] = defaultdict(list)


def show(work: str, ours: float, reference: str, theirs: float, unit: str) -> None:
    print(f"peerfs-{work} {ours:.5g} {unit}\n{reference}-{work} {theirs:.5g} {unit}", flush=True)
    ratios[f"{work} / {reference}"].append(ours / theirs)


class Adopter(Peerfs):
    """A device that has no folder until it adopts its mount point."""

    def create(self) -> None:
        self.peerfs("init", "--name", "nas", "--listen", f"127.0.0.1:{next(devices.ports)}")

    def start(self) -> None:
        with self.daemons.starting():
            self.peerfs("daemon", "start")

    def adopt(self) -> None:
        self.peerfs("create", FOLDER, self.mount, "--adopt", "--keep")


def make_photos(directory: Path, count: int) -> None:
    for number in range(count):
        (directory / f"{number:04}.jpg").write_bytes(os.urandom(PHOTO_MIB * MIB))


def cpu(system: Peerfs | Gocryptfs, job: Callable[[], object]) -> float:
    return run_round([Turn("", job, system.daemons)])[""].processor


def photos(options: argparse.Namespace, home: Path) -> None:
    count = options.mib // PHOTO_MIB
    with closing(HardDisk(options.build, home / "disk")) as disk, ThreadPoolExecutor() as pool:
        disk.remount(modelled=False)
        nas = Adopter(options.build, disk.dir / "nas")
        crypt = Gocryptfs(options.build, disk.dir / "crypt")
        make_photos(nas.mount, count)
        theirs = cpu(crypt, lambda: run("cp", "-a", nas.mount, crypt.mount))
        crypt.stop()
        disk.sync()
        before, used = disk.counts().written_bytes, [shutil.disk_usage(disk.dir).used]
        ours = pool.submit(cpu, nas, nas.adopt)
        while not wait([ours], 0.2).done:
            used.append(shutil.disk_usage(disk.dir).used)
        nas.stop()
        disk.sync()
        written = disk.counts().written_bytes - before
    show("adopt-cpu", ours.result(), "gocryptfs", theirs, "s")
    show("adopt-written", written / MIB, "size", count * PHOTO_MIB, "MiB")
    show("adopt-space", (max(used) - used[0]) / MIB, "size", count * PHOTO_MIB, "MiB")


def traffic(options: argparse.Namespace, home: Path) -> None:
    def transferred() -> float:
        wait_until_idle([nas.daemons, laptop.daemons])
        return int(Path("/proc/net/dev").read_bytes().partition(b"lo:")[2].split()[0]) / MIB

    nas = Adopter(options.build, home / "nas")
    make_photos(nas.mount, 16)
    nas.adopt()
    laptop = Peerfs(options.build, home / "laptop", nas)
    laptop.peerfs("wait", FOLDER, "--pulled")
    viewed = [laptop.mount / f"{number:04}.jpg" for number in (13, 2, 9, 5, 6)]
    before = transferred()
    for path in viewed:
        read_file(path)
        time.sleep(0.7)
    show("view", transferred() - before, "size", len(viewed) * PHOTO_MIB, "MiB")
    before = transferred()
    for path in viewed:
        path.with_suffix(".new").write_bytes(os.urandom(300) + path.read_bytes())
        path.with_suffix(".new").replace(path)
    laptop.peerfs("wait", FOLDER, "--copies", "1")
    show("retag", transferred() - before, "size", len(viewed) * PHOTO_MIB, "MiB")
    laptop.stop()
    nas.stop()


def write(options: argparse.Namespace, home: Path) -> None:
    def turn(system: Peerfs | Gocryptfs) -> float:
        seconds = cpu(system, lambda: run("dd", f"if={home}/file", f"of={system.mount}/file",
                                          "bs=1M", "conv=fsync", "status=none"))
        system.stop()
        return seconds

    (home / "file").write_bytes(os.urandom(options.mib * MIB))
    show("write-cpu", turn(Peerfs(options.build, home / "nas")),
         "gocryptfs", turn(Gocryptfs(options.build, home / "crypt")), "s")


def make_small_files(top: Path, count: int) -> None:
    """Their sizes are log-normal with a median of 3 kB.  Half of them can be compressed."""
    dice = random.Random(1)
    for number in range(count):
        data = dice.randbytes(min(int(dice.lognormvariate(8, 1.7)), MIB))
        path = top / f"{number // 20:04}/{number:06}"
        path.parent.mkdir(exist_ok=True)
        path.write_bytes(data.hex()[:len(data)].encode() if number % 2 else data)


def small(options: argparse.Namespace, home: Path) -> None:
    def disk_time(nas: Adopter, job: Callable[[Adopter], None], hogs: int = 0) -> float:
        disk.remount()
        nas.start()
        disk.set_sleeping(True)
        before = disk.counts().seconds
        with ExitStack() as stack:
            for _ in range(hogs):
                hog = stack.enter_context(subprocess.Popen(["sh", "-c", "while :; do :; done"]))
                stack.callback(hog.kill)
            job(nas)
        disk.set_sleeping(False)
        nas.stop()
        disk.sync()
        return disk.counts().seconds - before

    with closing(HardDisk(options.build, home / "disk")) as disk:
        idle, busy = (Adopter(options.build, disk.dir / name) for name in ("idle", "busy"))
        for device in idle, busy:
            device.stop()
            make_small_files(device.mount, options.files)
        theirs = disk_time(idle, lambda nas: run("cp", "-a", nas.mount, nas.home / "copy"))
        show("small-disk", disk_time(idle, Adopter.adopt), "cp", theirs, "s")
        show("small-disk-loaded", disk_time(busy, Adopter.adopt, options.hogs), "cp", theirs, "s")


def sources(options: argparse.Namespace, home: Path) -> None:
    """A real tree has few files in each directory, and a directory costs more than a file."""
    make_inputs(home, options.files)
    disk = Disk(home / "disk")
    nas = Adopter(options.build, disk.path / "nas")
    run("tar", "--no-same-owner", "-xf", home / "tree.tar", "-C", nas.mount)
    costs = run_round([Turn("cp", lambda: run("cp", "-a", nas.mount, nas.home / "copy"), Daemons()),
                       Turn("peerfs", nas.adopt, nas.daemons)])
    nas.stop()
    run("umount", "--lazy", disk.path)
    show("sources-cpu", costs["peerfs"].processor, "cp", costs["cp"].processor, "s")


def main() -> None:
    parts = {part.__name__: part for part in (photos, traffic, write, small, sources)}
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=lambda text: Path(text).resolve())
    parser.add_argument("--parts", nargs="+", choices=parts, default=parts)
    parser.add_argument("--mib", type=int, default=128, help="of photos, and of the large file")
    parser.add_argument("--files", type=int, default=1200, help="the number of small files")
    parser.add_argument("--hogs", type=int, default=os.cpu_count(), help="processes for the load")
    parser.add_argument("--rounds", type=int, default=3)
    options = parser.parse_args()
    if os.geteuid() != 0 or not all(map(shutil.which, ("gocryptfs", "npm"))):
        sys.exit("library: this benchmark needs root, gocryptfs and npm")

    def measure(scratch: str) -> int:
        run("ip", "link", "set", "lo", "up")
        home = Path(scratch, "part")
        for name in list(options.parts) * options.rounds:
            home.mkdir()
            parts[name](options, home)
            shutil.rmtree(home)
        for name, values in ratios.items():
            print(f"# {name}: {statistics.median(values):.2f}", flush=True)
        return 0

    sandbox.enter(measure, "library.")  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
