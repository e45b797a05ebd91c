# SPDX-License-Identifier: MIT
"""Back up a computer's settings and stores, and put them back in the usual ways."""

import os
import shutil


def back_up(device):
    """Copy the home of a stopped daemon, and return the copy's path."""
    return shutil.copytree(device.home, device.home + ".backup", symlinks=True,
                           ignore=shutil.ignore_patterns("*.sock"))


def _paths_in(top):
    return {os.path.relpath(os.path.join(parent, name), top)
            for parent, dirs, files in os.walk(top) for name in dirs + files}


def restore_files(device, backup):
    """Restore onto a new disk: every file and directory has another inode."""
    os.rename(device.home, device.home + ".dead")
    shutil.copytree(backup, device.home, symlinks=True)


def restore_in_place(device, backup, spared=()):
    """Overwrite the files, and remove the newer ones, as rsync --inplace --delete does."""
    for path in sorted(_paths_in(device.home) - _paths_in(backup) - set(spared), reverse=True):
        path = os.path.join(device.home, path)
        (os.rmdir if os.path.isdir(path) and not os.path.islink(path) else os.unlink)(path)
    shutil.copytree(backup, device.home, dirs_exist_ok=True,
                    ignore=lambda parent, names: [
                        name for name in names
                        if os.path.relpath(os.path.join(parent, name), backup) in spared])


def restore_image(device, backup):
    """Imitate the rollback of a snapshot, which leaves no trace on the disk."""
    restore_in_place(device, backup, spared=["data/last-run"])
