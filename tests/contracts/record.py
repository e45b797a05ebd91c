#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""Record the answers of a release for tests/mount/cli/contracts.py.

    PEERFS=build/released-0.11.0/peerfs tests/contracts/record.py [RUNS]

This writes VERSION.txt beside this file, and needs root.  It runs the scenario five times by
default.  A fact that only some runs show is printed and left out.  Make the scenario wait for it.
"""

import functools
import os
import pickle
import sys
import tempfile

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import sandbox  # noqa: E402
from contract import RECORDINGS, format_facts  # noqa: E402
from contract_scenario import Scenario  # noqa: E402
from devices import PATIENCE, Device, loopback_up  # noqa: E402

REMOVED_KEYS = {"shares_invitations"}  # This version has removed them on purpose.  NEWS names each.


def play():
    """Run the scenario in a sandbox.  Return the version, and the facts of each step."""
    def inside(scratch):
        loopback_up()
        scenario = Scenario(functools.partial(Device, scratch), recorded={})
        scenario.play()
        pickle.dump((scenario.version, scenario.seen), file)
        file.flush()

    with tempfile.TemporaryFile() as file:
        if sandbox.call(inside, "peerfs-", 5 * PATIENCE):
            sys.exit("the scenario failed")
        file.seek(0)
        return pickle.load(file)


def without_removed_keys(facts):
    return {(place, item) for place, item in facts if item.partition(":")[0] not in REMOVED_KEYS}


def main(count=5):
    versions, runs = zip(*(play() for _ in range(count)))
    with open(f"{RECORDINGS}/{versions[0]}.txt", "w", encoding="utf-8") as file:
        file.write("# SPDX-License-Identifier: MIT\n"
                   f"# The answers of release {versions[0]}, written by record.py.  Do not edit.\n")
        for step in runs[0]:
            facts = [without_removed_keys(run[step]) for run in runs]
            stable = set.intersection(*facts)
            file.write(f"{step}\n{format_facts(stable)}")
            if unstable := set.union(*facts) - stable:
                print(f"only in some runs: {step}\n{format_facts(unstable)}", end="")


if __name__ == "__main__":
    main(*map(int, sys.argv[1:]))
