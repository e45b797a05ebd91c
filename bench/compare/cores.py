# SPDX-License-Identifier: MIT
"""Time large files on one computer without a peer, and count the cores that work meanwhile.

Each contender has its own ext4 on a loop device, and each round has new, empty file systems.
"""

import os
import random
import subprocess
from collections.abc import Callable
from concurrent.futures import ThreadPoolExecutor
from functools import partial
from pathlib import Path

from filesystems import Disk, FileSystem, Peerfs, read_file, run
from large_files import random_blocks, read_exactly, touch_memory, write_file
from meter import Cost, Turn, rotated, run_round, settle
from workstation import REFERENCES, Contenders

PHOTO_MIB = 4
PROGRAMS = 4  # that copy or read at once
RANDOM_READS = 2000
RANDOM_BYTES = 64 << 10
COLD = ("read", "four-readers", "random")
Job = Callable[[Path], object]


def make_inputs(home: Path, mib: int) -> None:
    """Write three sets of files with the same total size and different contents."""
    write_file(home / "large", random_blocks(mib))
    for name, count in ("photos", max(1, mib // PHOTO_MIB)), ("parts", PROGRAMS):
        (home / name).mkdir()
        for number in range(count):
            write_file(home / name / str(number), random_blocks(max(1, mib // count)))


def copy(sources: list[Path], target: Path) -> None:
    target.mkdir(exist_ok=True)
    subprocess.run(["cp", *sources, target], check=True)
    subprocess.run(["sync", *(target / source.name for source in sources)], check=True)


def in_parallel(function: Callable[[Path], object], files: list[Path]) -> None:
    with ThreadPoolExecutor(PROGRAMS) as threads:
        list(threads.map(function, files))


def read_at_random(mount: Path) -> None:
    generator = random.Random(0)
    with open(mount / "large", "rb", buffering=0) as file:
        places = os.fstat(file.fileno()).st_size // RANDOM_BYTES
        for _ in range(RANDOM_READS):
            os.pread(file.fileno(), RANDOM_BYTES, generator.randrange(places) * RANDOM_BYTES)


def make_jobs(home: Path, mib: int) -> dict[str, Job]:
    photos, parts = sorted((home / "photos").iterdir()), sorted((home / "parts").iterdir())
    return {
        "write": partial(copy, [home / "large"]),
        "photos": lambda mount: copy(photos, mount / "photos"),
        "four-writers": lambda mount: in_parallel(lambda part: copy([part], mount / "parts"),
                                                  parts),
        "read": lambda mount: read_exactly(mount / "large", mib),
        "four-readers": lambda mount: in_parallel(read_file, sorted((mount / "photos").iterdir())),
        "random": read_at_random}


def show(work: str, costs: dict[str, Cost]) -> None:
    for name, cost in costs.items():
        print(f"{name}-cores-{work}-elapsed {cost.elapsed:.6g} s")
        print(f"{name}-cores-{work}-cpu {cost.processor:.6g} s")
        print(f"{name}-cores-{work}-busy {(cost.processor - cost.deferred) / cost.elapsed:.3g} "
              "cores", flush=True)


def write_and_show_thread(job: Job, name: str, system: FileSystem) -> None:
    """Run the copy, and print the CPU time of the daemon's threads for which cp waits."""
    before = system.daemons.thread_cpu("fuse")
    job(system.mount)
    after = system.daemons.thread_cpu("fuse")  # Spare threads end after two idle seconds.
    seconds = sum(used - before.get(thread, 0) for thread, used in after.items())
    print(f"{name}-cores-write-thread {seconds:.6g} s")


def make_work(work: str, job: Job, name: str, system: FileSystem) -> Callable[[], object]:
    if work == "write" and isinstance(system, Peerfs):
        return partial(write_and_show_thread, job, name, system)
    return partial(job, system.mount)


def measure_job(work: str, job: Job, systems: dict[str, FileSystem], mib: int) -> None:
    if work in COLD:
        for system in systems.values():
            system.make_cold()
    turns = [Turn(name, make_work(work, job, name, system), system.daemons,
                  prepare=partial(touch_memory, 4 * mib)) for name, system in systems.items()]
    show(work, run_round(turns, is_deferred=work not in COLD))


def adopt(system: FileSystem) -> None:
    """Turn a directory into a new folder.  A reference only copies it, and does not verify it."""
    if isinstance(system, Peerfs):
        system.peerfs("create", "adopted", system.home / "adopted", "--adopt")
    else:
        copy(sorted((system.home / "adopted").iterdir()), system.mount / "adopted")


def measure_adoption(original: Path, systems: dict[str, FileSystem], mib: int) -> None:
    for system in systems.values():
        run("cp", "-r", original, system.home / "adopted")
    show("adopt", run_round([Turn(name, partial(adopt, system), system.daemons,
                                  prepare=partial(touch_memory, 4 * mib))
                             for name, system in systems.items()]))
    for system in systems.values():
        run("diff", "-r", original,
            (system.home if isinstance(system, Peerfs) else system.mount) / "adopted")


def measure(contenders: Contenders, home: Path, mib: int, rounds: int) -> None:
    make_inputs(home, mib)
    jobs = make_jobs(home, mib)
    for number in range(rounds):
        names = rotated([*contenders.builds, *contenders.references], number)
        disks = {name: Disk(home / f"{name}{number}") for name in names}
        systems = {name: Peerfs(contenders.builds[name], disk.path) if name in contenders.builds
                   else REFERENCES[name](contenders.builds["peerfs"], disk.path)
                   for name, disk in disks.items()}
        settle([system.daemons for system in systems.values()])
        for work, job in jobs.items():
            measure_job(work, job, systems, mib)
        measure_adoption(home / "parts", systems, mib)
        for name, system in systems.items():
            run("cmp", home / "large", system.mount / "large")
            for directory in "photos", "parts":
                run("diff", "-r", home / directory, system.mount / directory)
            system.stop()
            run("umount", "--lazy", disks[name].path)
