# SPDX-License-Identifier: MIT
"""Exact system calls, including some that Python lacks, and checks of their errors."""

import ctypes
import errno
import os
import stat

SHUTDOWN, NO_LOG_FLUSH = 0x8004587D, 2  # ioctl_xfs_goingdown(2); ext4 has the same
libc = ctypes.CDLL(None, use_errno=True)


def fails(number, function, *args, **kwargs):
    """The call fails with exactly that errno."""
    try:
        got = function(*args, **kwargs)
    except OSError as e:
        assert e.errno == number, \
            f"{errno.errorcode.get(e.errno)} instead of {errno.errorcode[number]}"
        return
    raise AssertionError(f"{errno.errorcode[number]} was expected, got {got!r}")


def write(path, data, flags=os.O_WRONLY | os.O_CREAT | os.O_TRUNC):
    fd = os.open(path, flags, 0o644)
    try:
        assert os.write(fd, data) == len(data)
    finally:
        os.close(fd)


def read(path):
    with open(path, "rb") as f:
        return f.read()


def rename2(old, new, flags):
    if libc.renameat2(-100, old.encode(), -100, new.encode(), flags) != 0:
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))


def link_open(fd, new):
    path = f"/proc/self/fd/{fd}".encode()
    if libc.linkat(-100, path, -100, new.encode(), 0x400) != 0:  # AT_SYMLINK_FOLLOW
        number = ctypes.get_errno()
        raise OSError(number, os.strerror(number))


def error_of(action, *args):
    try:
        action(*args)
    except OSError as error:
        return error.errno
    return 0


def mode(path):
    return stat.S_IMODE(os.stat(path).st_mode)


def exchange(a, b):
    if libc.renameat2(-100, os.fsencode(a), -100, os.fsencode(b), 2) != 0:
        raise OSError(ctypes.get_errno(), "cannot exchange")


def allocate(fd, mode, at, length):
    if libc.fallocate(fd, mode, ctypes.c_long(at), ctypes.c_long(length)):
        raise OSError(ctypes.get_errno(), "fallocate")
