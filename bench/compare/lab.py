# SPDX-License-Identifier: MIT
"""Train on two nodes: three epochs over a data set of small files, with a checkpoint after each.

The NAS has the data set, and the nodes have none of it at first.  Their disks hold it, but their
memory does not, so each epoch begins without its pages.  An epoch ends when the NAS has both
checkpoints.  The jobs compute nothing, so the figures are those of the file system alone.
"""

import contextlib
import multiprocessing
import os
import random
import sys
import time
from pathlib import Path

from computers import Computer
from filesystems import FOLDER, Peerfs, read_file, run, state
from households import Household, SshfsHousehold, is_copy
from large_files import random_blocks, touch_memory, write_file
from meter import TIMEOUT_SECONDS, rotated, settle, wait_until_idle
from whole_job import show

EPOCHS, CLASSES = 3, 20
SAMPLE_BYTES = 20_000, 200_000  # as photos for training
MEMORY_MIB = 1024  # that an epoch may put into the page cache


def make_data_set(top: Path, files: int) -> None:
    generator = random.Random(1)
    for number in range(files):
        path = top / f"class{number % CLASSES}" / f"{number}.jpg"
        path.parent.mkdir(parents=True, exist_ok=True)
        path.write_bytes(generator.randbytes(generator.randint(*SAMPLE_BYTES)))


def read_epoch(folder: Path, seed: str) -> None:
    """Read each sample once, in a random order, as a data loader does."""
    samples = sorted((folder / "data").glob("*/*"))
    random.Random(seed).shuffle(samples)
    for path in samples:
        read_file(path)


def save_checkpoint(path: Path, blocks: list[bytes]) -> None:
    write_file(path.with_suffix(".tmp"), blocks)
    path.with_suffix(".tmp").rename(path)


def train(folder: Path, name: str, epoch: int, blocks: list[bytes]) -> None:
    read_epoch(folder, f"{name} {epoch}")
    save_checkpoint(folder / f"{name}.pt", blocks)


def forget_pages(top: Path) -> None:
    for directory, _, names in os.walk(top):
        for path in (Path(directory, name) for name in names):
            with contextlib.suppress(FileNotFoundError):  # The daemon has removed it.
                if path.is_file():
                    with open(path, "rb") as file:
                        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


class Lab(Household):
    """The laptop and the third computer of a household serve as the nodes."""

    def nodes(self) -> list[Computer]:
        return [self.laptop, self.third]

    def wait_for_checkpoint(self, node: Computer) -> None:
        """By default, closing the file has already waited for the NAS."""

    def empty_memory(self, node: Computer) -> None:
        forget_pages(self.folder(node) / "data")


class SshfsLab(Lab, SshfsHousehold):
    pass


class PeerfsLab(Lab):
    name, delay = "peerfs", Peerfs.delay

    def connect(self) -> None:
        with self.nas.running():
            self.keeper = Peerfs(self.build, self.nas.path)
            self.keeper.peerfs("keep", FOLDER, "all")
        self.devices: dict[Computer, Peerfs] = {}

    def join(self, expected: Path) -> None:
        for node in self.nodes():
            with node.running():
                self.devices[node] = Peerfs(self.build, node.path, self.keeper)
                self.devices[node].peerfs("wait", FOLDER, "--pulled")
            if any(state(path) != "remote" for path in self.folder(node).glob("data/*/*")):
                sys.exit("a node has downloaded samples before the first epoch")

    def wait_for_checkpoint(self, node: Computer) -> None:
        self.devices[node].peerfs("wait", self.folder(node) / f"{node.path.name}.pt",
                                  "--copies", "1", "--timeout", str(TIMEOUT_SECONDS))

    def empty_memory(self, node: Computer) -> None:
        super().empty_memory(node)
        run("sync", "--file-system", node.path)
        forget_pages(self.devices[node].storage)


def run_epoch(lab: Lab, epoch: int, checkpoints: list[list[bytes]]) -> float:
    """Run a job on each node at the same time, and return the elapsed time."""
    started, jobs = time.monotonic(), []
    for node, blocks in zip(lab.nodes(), checkpoints):
        jobs.append(multiprocessing.get_context("fork").Process(
            target=train, args=(lab.folder(node), node.path.name, epoch, blocks)))
        with node.running():
            jobs[-1].start()
    for node, job in zip(lab.nodes(), jobs):
        job.join()
        if job.exitcode:
            sys.exit(f"a job has failed on {lab.name}")
        lab.wait_for_checkpoint(node)
    return time.monotonic() - started


def verify(lab: Lab, data: Path, checkpoints: list[list[bytes]]) -> None:
    for node, blocks in zip(lab.nodes(), checkpoints):
        if not is_copy(lab.folder(node) / "data", data):
            sys.exit(f"a node of {lab.name} has wrong samples")
        if (lab.folder(lab.nas) / f"{node.path.name}.pt").read_bytes() != b"".join(blocks):
            sys.exit(f"the NAS of {lab.name} has a wrong checkpoint")


def measure_round(labs: list[Lab], data: Path, mib: int) -> None:
    computers = [computer for lab in labs for computer in lab.computers.values()]
    totals = {lab: {"elapsed": 0.0, "traffic": 0.0} for lab in labs}
    for lab in labs:
        run("cp", "-r", data, lab.folder(lab.nas))
        settle(computers)
        lab.join(data)
    settle(computers)
    for epoch in range(1, EPOCHS + 1):
        checkpoints = [random_blocks(mib), random_blocks(mib)]
        for lab in labs:
            touch_memory(MEMORY_MIB)
            before = lab.network.traffic()
            elapsed = run_epoch(lab, epoch, checkpoints)
            wait_until_idle(computers)
            costs = {"elapsed": elapsed, "traffic": lab.network.traffic() - before}
            show(lab, f"epoch{epoch}", costs)
            totals[lab] = {key: totals[lab][key] + value for key, value in costs.items()}
            for node in lab.nodes():
                lab.empty_memory(node)
    for lab in labs:
        verify(lab, data, checkpoints)
        show(lab, "lab", totals[lab])
        lab.switch_off()


def measure(build: Path, home: Path, files: int, mib: int, rounds: int, mbit: int | None) -> None:
    make_data_set(home / "data", files)
    kinds: list[type[Lab]] = [PeerfsLab, SshfsLab]
    for number in range(rounds):
        top = home / f"round{number}"
        top.mkdir()
        labs = [kind(build, top / kind.name, mbit) for kind in rotated(kinds, number)]
        measure_round(labs, home / "data", mib)
