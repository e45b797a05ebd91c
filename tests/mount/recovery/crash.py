# SPDX-License-Identifier: MIT
"""crash - whatever write(2), rename(2) and the others acknowledged survives kill -9 of the daemon

A writer works in the mount and notes each acknowledged operation in a pipe; at a random moment the
daemon is killed; it starts again on the same store and everything noted must be there.  The one
operation that was under way may have happened or not.  KILLS sets the number of kills, and
SEED repeats a run.
"""

import os

import pytest

import harness
from crashes import SEED, differences, follow, half_done, observed, work_until
from devices import PATIENCE

KILLS = int(os.environ.get("KILLS", "12"))


@pytest.mark.time_limit(PATIENCE + 30 * KILLS)
@pytest.mark.slow(11)
def killed_while_writing(make):
    node, kills, seed = make("node", harness.Node), KILLS, SEED
    print("seed", seed)
    tree, step = {}, 0
    for k in range(kills):
        node.start()
        text = work_until(node, node.kill, seed + k, step)
        tree, pending = follow(tree, text)
        step += text.count("?")
        node.start()
        got = observed(node.dir)
        states = half_done(tree, pending) if pending else [tree]
        assert got in states, \
            f"seed {seed + k}: under way: {pending}; {differences(states[-1], got)}"
        tree = got
        if k % 3 == 0:
            assert node.stop() == 0
        else:
            node.kill()
    print(f"ok: {kills} kills, {step} operations, nothing lost")
