# SPDX-License-Identifier: MIT
"""Fill the kernel's caches of a mount, and read the attributes that they hold."""

import os

from devices import read


def walk(top, stop):
    """Keep the kernel's caches hot."""
    while not stop.is_set():
        try:
            for folder, folders, files in os.walk(top):
                for n in folders + files:
                    os.lstat(os.path.join(folder, n))
                for n in "abcd":
                    os.path.exists(os.path.join(folder, n))
                for n in files[:2]:
                    read(os.path.join(folder, n))
        except OSError:
            pass


def attributes(top):
    shown = {}
    for folder, folders, files in os.walk(top):
        for n in folders + files:
            path = os.path.join(folder, n)
            st = os.lstat(path)
            shown[os.path.relpath(path, top)] = (st.st_ino, st.st_mode, st.st_size,
                                                 st.st_mtime_ns, st.st_nlink)
    return shown
