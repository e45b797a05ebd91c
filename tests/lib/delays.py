# SPDX-License-Identifier: MIT
"""Make a daemon's disk, network and threads slow, with tests/mount/delay.c.

PEERFS_DELAYS=SEED chooses a tenth of the cases that check for lost data, and gives their devices
the delays of that seed.  PEERFS_DELAYS_SHARE=1 chooses all of those cases.
"""

import os
import random

import barrier
from devices import PEERFS, Device
from shims import preload

LIBRARY = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "delay.so")
SEED = int(os.environ.get("PEERFS_DELAYS", "0"))
SHARE = float(os.environ.get("PEERFS_DELAYS_SHARE", "0.1"))


def slow_down(device, **settings):
    """Delay the device's next daemon.  The settings are those of delay.c, in lower case."""
    device.environ.update({"DELAY_" + name.upper(): str(value) for name, value in settings.items()})
    return preload(device, LIBRARY)


def is_chosen(case):
    """Return true if a case is to run with delays."""
    if not SEED or not case.get_closest_marker("data_loss"):
        return False
    return random.Random(f"{SEED} {case.nodeid}").random() < SHARE


def add_to_case(device):
    """Give a device the delays of the seed, unless it runs an old release or as another user.

    A case that replaces LD_PRELOAD, as one with a shifted clock does, removes them again.
    """
    if not isinstance(device, Device) or device.program != PEERFS:
        return
    if type(device).command is not Device.command:
        return
    dice = random.Random(f"{SEED} {device.name}")
    slow_down(device, seed=SEED, flush_ms=dice.choice([0, 2, 20]), close_ms=dice.choice([0, 1, 5]),
              network_ms=dice.choice([2, 10, 40]))
    barrier.sees_pauses = True
