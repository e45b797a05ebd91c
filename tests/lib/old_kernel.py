# SPDX-License-Identifier: MIT
"""Make a process see what an older kernel would do."""

import ctypes
import errno
import os
import struct


def refuse_unnamed_files():
    """Make O_TMPFILE fail in this process, as it does on FUSE before Linux 6.1."""
    allow, fail, masked_equal = 0x7FFF0000, 0x50000 | errno.EOPNOTSUPP, 7
    seccomp = ctypes.CDLL("libseccomp.so.2")
    seccomp.seccomp_init.restype = ctypes.c_void_p
    rules = ctypes.c_void_p(seccomp.seccomp_init(allow))
    assert seccomp.seccomp_rule_add_array(
        rules, fail, seccomp.seccomp_syscall_resolve_name(b"openat"), 1,
        struct.pack("IIQQ", 2, masked_equal, os.O_TMPFILE, os.O_TMPFILE)) == 0
    assert seccomp.seccomp_load(rules) == 0
