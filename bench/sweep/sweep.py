#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
"""Time every command, route of the page and kind of file operation, at two sizes.

The second size is ten times the first.  The CPU time is that of the operation and of all daemons,
until they are idle.  It prints lines "name value unit" for bench/report.py, and then a summary.
The rows are in scenes.py.  It needs root, /dev/fuse, loop devices, openssl and zip.
"""

import argparse
import os
import re
import shutil
import statistics
import sys
import tempfile
from collections import defaultdict
from functools import partial
from pathlib import Path

TOP = Path(__file__).resolve().parents[2]
sys.path += [str(TOP / path) for path in ("bench/compare", "bench/lib", "tests/lib")]

import sandbox  # noqa: E402
from computers import start_loopback  # noqa: E402
from meter import Cost, Daemons, Turn, rotated, run_round, settle  # noqa: E402
from pair import show  # noqa: E402
from timed_rows import Row  # noqa: E402
from scenes import SCENES, Scene  # noqa: E402
from world import Failure, Work, World  # noqa: E402

REFERENCE = "reference"
Key = tuple[str, int]  # a contender and a size
Samples = dict[Key, list[Cost]]


class Trial:
    """One row.  A contender that fails drops out, because an old build may lack an operation."""

    def __init__(self, title: str, row: Row, worlds: dict[Key, World]) -> None:
        self.title, self.row, self.worlds = title, row, worlds
        self.failed: set[Key] = set()

    def attempt(self, key: Key, world: World, work: Work) -> None:
        try:
            if key not in self.failed:
                world.do(work)
        except Failure as failure:
            print(f"sweep: {self.title}: {failure}", file=sys.stderr)
            self.failed.add(key)

    def measure_round(self, number: int) -> dict[Key, Cost]:
        """Give one turn to each build at each size, and to the reference."""
        turns = {}
        for key, world in self.worlds.items():
            world.empty_out()
            self.attempt(key, world, self.row.before)
            turns[key] = Turn(str(key), partial(self.attempt, key, world, self.row.work),
                              world.daemons)
            if key[0] == "peerfs" and self.row.reference:
                key = REFERENCE, key[1]
                turns[key] = Turn(str(key), partial(self.attempt, key, world, self.row.reference),
                                  Daemons())
        if self.row.is_job:
            settle([world.daemons for world in self.worlds.values()])
        costs = run_round(rotated([*turns.values()], number), is_deferred=self.row.is_job)
        return {key: costs[turn.name] for key, turn in turns.items() if key not in self.failed}

    def measure(self, rounds: int) -> Samples:
        samples = defaultdict(list)
        for number in range(1 if self.row.is_job else rounds):
            for (name, count), cost in self.measure_round(number).items():
                samples[name, count].append(cost)
                line = re.sub(r"\W+", "-", f"{name} {self.title} {count}")
                show(f"{line}-cpu", cost.processor * 1000, "ms")
                show(f"{line}-daemons", cost.daemons * 1000, "ms")
                show(f"{line}-elapsed", cost.elapsed * 1000, "ms")
        for world in self.worlds.values():
            world.do(self.row.after)
        return samples


def measure_scene(scene: Scene, rows: list[Row], options: argparse.Namespace,
                  home: Path) -> dict[str, Samples]:
    """Return the samples by title.  A row that has failed is missing."""
    builds = {"peerfs": options.build} | ({"old": options.against} if options.against else {})
    worlds = {(name, count): World(build, home / f"{scene.name}-{name}-{count}", count)
              for count in (options.count, 10 * options.count) for name, build in builds.items()}
    for world in worlds.values():
        world.do(scene.fill)
    settle([world.daemons for world in worlds.values()])
    samples = {}
    for row in rows:
        trial = Trial(scene.title(row), row, worlds)
        found = trial.measure(options.rounds)
        if all(name == "old" for name, _ in trial.failed):
            samples[trial.title] = found
    for world in worlds.values():
        world.close()
    return samples


def summarize(title: str, row: Row, samples: Samples, count: int) -> None:
    cpu = {key: statistics.median(cost.processor for cost in costs)
           for key, costs in samples.items()}
    small, large = cpu["peerfs", count], cpu["peerfs", 10 * count]
    elapsed = statistics.median(cost.elapsed for cost in samples["peerfs", 10 * count])
    ratios = [f"{large / cpu[name, 10 * count]:7.2f}" if (name, 10 * count) in cpu else f"{'-':>7}"
              for name in (REFERENCE, "old")]
    print("#", *(f"{seconds * 1000:9.1f}" for seconds in (small, large, elapsed)),
          f"{large / small:9.2f}", *ratios, f" {title}" + (row.aim and f" (aim: {row.aim})"))


def measure(options: argparse.Namespace, chosen: dict[str, list[Row]], scratch: str) -> int:
    start_loopback(None)
    samples: dict[str, Samples] = {}
    for scene in SCENES:
        if chosen[scene.name]:
            samples |= measure_scene(scene, chosen[scene.name], options, Path(scratch))
    print("# CPU time at both sizes and elapsed time at the large one, in ms.  Then the large CPU")
    print("# time divided by the small one, by that of the reference, and by the old build's.")
    print("#     small     large   elapsed    growth    ref.     old")
    rows = {scene.title(row): row for scene in SCENES for row in chosen[scene.name]}
    for title, row in rows.items():
        if title in samples:
            summarize(title, row, samples[title], options.count)
        else:
            print(f"# {'failed':>55}  {title}")
    return 0 if len(samples) == len(rows) else 1


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__,
                                     formatter_class=argparse.RawDescriptionHelpFormatter)
    parser.add_argument("build", type=Path, help="the directory in which peerfs was built")
    parser.add_argument("--against", type=Path, metavar="OLD", help="a build that takes turns")
    parser.add_argument("--rows", default="", metavar="REGEX",
                        help="only the rows whose titles match")
    parser.add_argument("--aims", action="store_true", help="only the rows that have an aim")
    parser.add_argument("--list", action="store_true", help="print the titles, and measure nothing")
    parser.add_argument("--count", type=int, default=3000,
                        help="the files of the smaller tree, at least 100 (default: %(default)s)")
    parser.add_argument("--rounds", type=int, default=3,
                        help="of the rows that can be repeated (default: %(default)s)")
    parser.add_argument("--dir", help="where the disk images go (default: $TMPDIR)")
    options = parser.parse_args()
    try:
        pattern = re.compile(options.rows)
    except re.error as error:
        parser.error(f"invalid --rows: {error}")
    chosen = {scene.name: [row for row in scene.rows if pattern.search(scene.title(row))
                           and (row.aim or not options.aims)] for scene in SCENES}
    if not any(chosen.values()):
        parser.error("no row matches. Use --list to see their titles")
    if options.count < 100 or options.rounds < 1:
        parser.error("--count must be at least 100, and --rounds at least 1")
    if options.list:
        print(*(scene.title(row) for scene in SCENES for row in chosen[scene.name]), sep="\n")
        return
    for build in options.build, options.against:
        if build and not (build / "peerfs").exists():
            sys.exit(f"sweep: {build} has no peerfs. Run make there.")
    if os.geteuid() != 0 or not all(map(shutil.which, ("openssl", "zip"))):
        sys.exit("sweep: this benchmark needs root, openssl and zip")
    tempfile.tempdir = options.dir and os.path.abspath(options.dir)
    sandbox.enter(partial(measure, options, chosen), "sweep.")  # type: ignore[no-untyped-call]


if __name__ == "__main__":
    main()
