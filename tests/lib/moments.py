# SPDX-License-Identifier: MIT
"""Points in a folder's history, for the tests of .peerfs/at and "peerfs changes"."""

import time

from devices import eventually, same


def mark(*devices):
    """Return a TIME that is after all changes so far, and before any later one."""
    if len(devices) > 1:
        same(*devices)
    else:
        eventually(lambda: not devices[0].status()["files_unsealed"], what="the last version")
    ms = time.time_ns() // 1_000_000 + 1
    eventually(lambda: time.time_ns() // 1_000_000 > ms, what="the next millisecond")
    return f"@{ms // 1000}.{ms % 1000:03}"


def past(device, when, *names):
    """Return a path in the tree of a TIME."""
    return device.path(".peerfs", "at", when, *names)
