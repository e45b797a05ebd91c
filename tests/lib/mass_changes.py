# SPDX-License-Identifier: MIT
"""Directories with enough files for a change of all of them to raise an alert."""

import os

from devices import eventually, write

FILES = 1100  # a mass change has more than 1,000


def share(first, *others):
    first.create()
    for device in others:
        device.join(first.invite())
    everyone = (first, *others)
    eventually(lambda: all(d.connected() == len(others) for d in everyone), what="connections")
    os.mkdir(first.path("d"))
    for k in range(FILES):
        write(first.path("d", f"f{k}"), b"%d\n" % k)
    eventually(lambda: all(count(d) == FILES for d in everyone), what="the files everywhere")


def count(device):
    return len(os.listdir(device.path("d"))) if os.path.isdir(device.path("d")) else 0


def names(directory, count):
    return [f"{directory}/{k}" for k in range(count)]
