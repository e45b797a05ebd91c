# SPDX-License-Identifier: MIT
"""Measure a job together with the work that its daemons do afterwards.

A round gives each contender one turn, and ends when all their daemons are idle.  It yields:

  elapsed     the wall-clock time of the job
  deferred    the CPU time that the daemons used in the round, outside their own turn
  processor   the CPU time of the job and the daemons in the whole round
  daemons     the daemons' part of that
  receiver    the CPU time of a connected device in the whole round

The benchmark has its own PID namespace, so every new process is one that it has started.
"""

import contextlib
import os
import resource
import sys
import time
from collections.abc import Callable, Iterator, Sequence
from dataclasses import dataclass, field
from pathlib import Path
from typing import TypeVar

T = TypeVar("T")

POLL_SECONDS = 0.02
IDLE_POLLS = 5  # in a row
IDLE_SHARE = 0.02  # of one CPU
TIMEOUT_SECONDS = 600
CPUCLOCK_SCHED = 2


def wait_until(what: str, condition: Callable[[], object], pause: float = POLL_SECONDS) -> None:
    deadline = time.monotonic() + TIMEOUT_SECONDS
    while not condition():
        if time.monotonic() > deadline:
            sys.exit(f"timed out while waiting for {what}")
        time.sleep(pause)


def all_pids() -> set[int]:
    return {int(name) for name in os.listdir("/proc") if name.isdigit()}


def stat_fields(path: Path) -> list[str]:
    """Return the fields of a stat file in /proc, starting with the state."""
    return path.read_text(encoding="utf-8").rpartition(")")[2].split()


class Daemons:
    """The background processes of one contender.

    delay is the time for which they may postpone work, during which they only seem idle.
    """

    def __init__(self, delay: float = 0) -> None:
        self.delay = delay
        self.seconds: dict[int, float] = {}  # the last reading of each process

    @contextlib.contextmanager
    def starting(self) -> Iterator[None]:
        """Add the processes that start in this block and still run at its end."""
        before = all_pids()
        yield
        self.seconds.update(dict.fromkeys(all_pids() - before, 0.0))

    def include(self, other: "Daemons") -> None:
        self.seconds.update(other.seconds)

    def cpu(self) -> float:
        """Return the CPU time of all threads, and of the children that have ended."""
        for pid in self.seconds:
            with contextlib.suppress(OSError):
                children = sum(map(int, stat_fields(Path(f"/proc/{pid}/stat"))[13:15]))
                own = time.clock_gettime(~pid << 3 | CPUCLOCK_SCHED)
                self.seconds[pid] = own + children / os.sysconf("SC_CLK_TCK")
        return sum(self.seconds.values())

    def thread_cpu(self, name: str) -> dict[Path, float]:
        """Return the CPU time of each running thread with that name."""
        seconds = {}
        for pid in self.seconds:
            for thread in Path(f"/proc/{pid}/task").glob("*"):
                with contextlib.suppress(OSError):  # it has ended
                    if (thread / "comm").read_text("utf-8") == f"{name}\n":
                        nanoseconds = (thread / "schedstat").read_text("ascii").split()[0]
                        seconds[thread] = int(nanoseconds) / 1e9
        return seconds

    def active(self) -> bool:
        """Return whether a thread runs, or waits for a CPU or the disk."""
        for pid in self.seconds:
            with contextlib.suppress(OSError):
                threads = Path(f"/proc/{pid}/task").iterdir()
                if any(stat_fields(thread / "stat")[0] in "RD" for thread in threads):
                    return True
        return False


def wait_until_idle(groups: Sequence[Daemons]) -> None:
    last, idle_polls = sum(group.cpu() for group in groups), 0

    def idle() -> bool:
        nonlocal last, idle_polls
        before, last = last, sum(group.cpu() for group in groups)
        busy = last - before > IDLE_SHARE * POLL_SECONDS or any(group.active() for group in groups)
        idle_polls = 0 if busy else idle_polls + 1
        return idle_polls > IDLE_POLLS

    wait_until("the daemons to become idle", idle)


def settle(groups: Sequence[Daemons], due: float | None = None) -> None:
    """Wait until the daemons have finished the work that a set-up has caused.

    due is the monotonic time by which they start any postponed work, if that is known.
    """
    wait_until_idle(groups)
    time.sleep(max(0, due - time.monotonic()) if due else max(group.delay for group in groups))
    wait_until_idle(groups)


@dataclass
class Turn:
    name: str
    job: Callable[[], object]
    daemons: Daemons
    receiver: Daemons = field(default_factory=Daemons)
    # This runs right before the job, and is not counted.
    prepare: Callable[[], object] = field(default=lambda: None, kw_only=True)


@dataclass
class Cost:
    """The result of a turn, in seconds."""

    elapsed: float
    deferred: float
    processor: float
    daemons: float
    receiver: float


def own_cpu() -> float:
    children = resource.getrusage(resource.RUSAGE_CHILDREN)
    return time.process_time() + children.ru_utime + children.ru_stime


def run_round(turns: Sequence[Turn], is_deferred: bool = True) -> dict[str, Cost]:
    """Run the turns in order, and return their costs by name.

    Clear is_deferred for jobs that leave the daemons nothing to write or to postpone.
    """
    groups = [group for turn in turns for group in (turn.daemons, turn.receiver)]
    if is_deferred:
        os.sync()
    wait_until_idle(groups)
    at_start = {group: group.cpu() for group in groups}
    timings, end = [], 0.0
    for turn in turns:
        turn.prepare()
        daemons, program, started = turn.daemons.cpu(), own_cpu(), time.monotonic()
        turn.job()
        timings.append((time.monotonic() - started, own_cpu() - program,
                        turn.daemons.cpu() - daemons))
        wait_until_idle([turn.daemons, turn.receiver])
        end = max(end, time.monotonic() + turn.daemons.delay)
    if is_deferred:
        time.sleep(max(0, end - time.monotonic()))
        wait_until_idle(groups)
    used = {group: group.cpu() - at_start[group] for group in groups}
    return {turn.name: Cost(elapsed, used[turn.daemons] - in_turn, program + used[turn.daemons],
                            used[turn.daemons], used[turn.receiver])
            for turn, (elapsed, program, in_turn) in zip(turns, timings)}


def rotated(contenders: Sequence[T], round_number: int) -> list[T]:
    """Return the order for a round.  Each round starts with another contender."""
    first = round_number % len(contenders)
    return [*contenders[first:], *contenders[:first]]
