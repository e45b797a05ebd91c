# SPDX-License-Identifier: MIT
"""Print the costs as lines "name value unit" for bench/figures.py, and summarize them."""

import statistics
from collections import defaultdict

from meter import Cost

# The contenders that are compared with another one than peerfs, by CPU time.
BASELINES = {"connected": "peerfs", "listed": "peerfs", "ignoring": "deep"}


class Results:
    def __init__(self) -> None:
        self.costs: dict[str, dict[str, list[Cost]]] = defaultdict(lambda: defaultdict(list))

    def add(self, work: str, costs: dict[str, Cost], amount: int, unit: str = "") -> None:
        """Report a round in which each contender handled an amount of files, or of the unit."""
        for name, total in costs.items():
            cost = Cost(*(seconds / amount for seconds in vars(total).values()))
            self.costs[work][name].append(cost)
            print(f"{name}-{work} {1 / (cost.elapsed + cost.deferred):.6g} {unit}/s")
            for kind, seconds in vars(cost).items():
                if seconds or kind != "receiver":
                    print(f"{name}-{work}-{kind} {seconds * 1e6:.6g} us", flush=True)

    def summarize(self) -> None:
        print("# Medians in microseconds for each file or MiB.  The ratios compare elapsed plus")
        print("# deferred time, and in parentheses CPU time.")
        print(f"# {'':28}  elapsed deferred      CPU")
        for work, by_name in self.costs.items():
            medians = {name: median_cost(costs) for name, costs in by_name.items()}
            for name, cost in medians.items():
                times = (cost.elapsed, cost.deferred, cost.processor)
                print(f"# {work:16}{name:12}", *(f"{seconds * 1e6:8.1f}" for seconds in times),
                      "", "; ".join(comparisons(name, medians)))


def median_cost(costs: list[Cost]) -> Cost:
    return Cost(**{kind: statistics.median(vars(cost)[kind] for cost in costs)
                   for kind in vars(costs[0])})


def comparisons(name: str, medians: dict[str, Cost]) -> list[str]:
    cost, texts = medians[name], []
    if name in BASELINES:
        baseline = BASELINES[name]
        texts.append(f"({cost.processor / medians[baseline].processor:.2f}) of {baseline}")
    if cost.receiver:
        texts.append(f"the receiver uses ({cost.receiver / cost.processor:.2f}) of this")
    if not texts and name not in BASELINES.values():
        ours = medians["peerfs"]
        speed = (cost.elapsed + cost.deferred) / (ours.elapsed + ours.deferred)
        texts.append(f"peerfs is {speed:.2f} ({cost.processor / ours.processor:.2f}) times as fast")
    return texts
