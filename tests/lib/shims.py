# SPDX-License-Identifier: MIT
"""Imitate other kernels and file systems with tests/mount/shim.c."""

import contextlib
import os

from devices import PEERFS, eventually, read, write

SHIM = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "shim.so")
NFS, SMB2, FAT, EXFAT = "6969", "fe534d42", "4d44", "2011bab0"


def preload(device, library):
    """Add a library to those that the device's next daemon loads first."""
    assert os.path.exists(library), f"{library} is not built"
    others = [path for path in device.environ.get("LD_PRELOAD", "").split() if path != library]
    sanitizer = device.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    device.environ.update(LD_PRELOAD=" ".join([*others, library]), ASAN_OPTIONS=sanitizer)
    return device


def imitate(device, **switches):
    """Preload the shim into the device's next daemon."""
    device.environ.update({"SHIM_" + name.upper(): value for name, value in switches.items()})
    return preload(device, SHIM)


@contextlib.contextmanager
def slow_save(device, name):
    """Save a file whose ingestion lasts until the end of the block.  Yields its contents.

    The daemon must have been started with hold_read.
    """
    flag = device.environ["SHIM_HOLD_READ"]
    contents = os.urandom(50000) + flag.encode() + os.urandom(50000)
    write(flag, b"")
    try:
        write(device.path(name), contents)
        eventually(lambda: b"shim: holding a read" in read(device.log), what="the ingestion")
        yield contents
    finally:
        os.unlink(flag)
