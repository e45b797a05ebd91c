# SPDX-License-Identifier: MIT
"""Concurrent changes in a folder whose devices run different releases."""

import os

from devices import eventually, same, write
from freedesktop import meet


def exchange(*devices):
    """Wait until each device has all changes of the others.  Return their common tree."""
    meet(*devices)
    return same(*devices)


def remove_on_both(editor, other, name):
    """One device edits and removes a file while the other removes it.  Return true if it stays
    removed."""
    write(editor.path(name), b"one")
    exchange(editor, other)
    other.run("pause")
    write(editor.path(name), b"two")
    eventually(lambda: not editor.status()["files_unsealed"], what="the new version")
    os.unlink(editor.path(name))
    os.unlink(other.path(name))
    other.run("resume")
    return name not in exchange(editor, other)


def make_conflicts(new, old):
    for name in ("edited", "removed", "renamed"):
        write(new.path(name), b"base")
    exchange(new, old)
    old.run("pause")
    for device in (new, old):
        write(device.path("edited"), device.name.encode())
        write(device.path("created"), device.name.encode())
        os.rename(device.path("renamed"), device.path("renamed by " + device.name))
    write(old.path("removed"), b"edit")
    os.unlink(new.path("removed"))
    old.run("resume")
    shown = exchange(new, old)
    assert len(shown) == 6 and shown["removed"][1] == b"edit", shown
