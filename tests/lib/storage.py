# SPDX-License-Identifier: MIT
"""The location of a device's store, and other file systems to put it on."""

import contextlib
import os
import subprocess
from pathlib import Path

from devices import PEERFS, write

MERGE_INDEX = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "merge_index")


def store_of(device):
    return os.path.join(device.home, "data", "folders", "docs")


def runs_of(device):
    """Return the files of the index's sorted runs."""
    return sorted(Path(store_of(device), "index").glob("*.run"))


def make_runs(device):
    """Give the index of a stopped device the sorted runs that a large one has."""
    subprocess.check_call([MERGE_INDEX, store_of(device) + "/index"])
    assert runs_of(device)


def store_on_disk(a):
    """Put the store of "docs" on a disk, and stop.  Return a function that mounts the disk."""
    disk, at = a.home + "-disk", a.home + "-at"

    def plug_in():
        subprocess.check_call(["mount", "--bind", disk, at])

    os.makedirs(disk + "/docs")
    os.mkdir(at)
    plug_in()
    a.run("config", "set", "folder.docs.store", at + "/docs")
    a.create()
    write(a.path("f"), b"kept")
    a.run("create", "notes", a.dir + "-notes")
    a.run("daemon", "stop")
    subprocess.check_call(["umount", at])
    return at, plug_in


@contextlib.contextmanager
def mounted(kind, where, options="defaults"):
    subprocess.check_call(["mount", "-t", kind, "-o", options, kind, where])
    try:
        yield
    finally:
        subprocess.check_call(["umount", "-l", where])


def beside(device, name):
    """Make a directory that is outside the device's home."""
    path = os.path.join(os.path.dirname(device.home), name)
    os.makedirs(path)
    return path
