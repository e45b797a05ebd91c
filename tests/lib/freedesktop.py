# SPDX-License-Identifier: MIT
"""Use the trash of a folder as a file manager does."""

import contextlib
import itertools
import os
import subprocess

from devices import eventually, read, write

TRASH = ".Trash-1000"
BIN = TRASH + "/files"


def put(device, *names, data=b"old"):
    for name in names:
        os.makedirs(os.path.dirname(device.path(name)), exist_ok=True)
        write(device.path(name), data)
    return dict.fromkeys(names, data)


def files(device, top=""):
    """Return the contents of the files below top by path, without those in a trash there."""
    found = {}
    for at, dirs, names in os.walk(device.path(top)):
        dirs[:] = set(dirs) - {TRASH}
        for name in names:
            with contextlib.suppress(FileNotFoundError):
                found[os.path.relpath(f"{at}/{name}", device.path(top))] = read(f"{at}/{name}")
    return found


def meet(*devices):
    """Wait until each device has the earlier changes of the others, and their repairs."""
    for device in devices * 2:
        mark = os.urandom(8)
        eventually(device.settled)
        os.setxattr(device.dir, "user.mark", mark)
        for other in devices:
            eventually(lambda: os.listxattr(other.dir).count("user.mark")
                       and os.getxattr(other.dir, "user.mark") == mark)


def trash(device, *paths):
    for directory in "files", "info", "expunged":
        os.makedirs(device.path(TRASH, directory), exist_ok=True)
    for path in paths:
        for number in itertools.count(1):
            name = os.path.basename(path) + (f".{number}" if number > 1 else "")
            with contextlib.suppress(FileExistsError):
                with open(device.path(TRASH, "info", name + ".trashinfo"), "x") as info:
                    info.write(f"[Trash Info]\nPath={path}\n")
                break
        os.rename(device.path(path), device.path(BIN, name))


def empty(device):
    """Like gvfs, move each entry aside before removing it."""
    for number, name in enumerate(os.listdir(device.path(BIN))):
        os.rename(device.path(BIN, name), device.path(TRASH, "expunged", str(number)))
    subprocess.run("rm -rf expunged/* info/*", shell=True, cwd=device.path(TRASH), check=True)
