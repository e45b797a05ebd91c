# SPDX-License-Identifier: MIT
"""remount - what programs remember of a file is good after the folder was mounted anew

Inode numbers, and the file handles of name_to_handle_at(2) that backup programs and NFS servers keep.
"""

import ctypes
import errno
import os
import struct

from devices import eventually

libc = ctypes.CDLL(None, use_errno=True)
HANDLE_BYTES = 128
NODE_OPTIONS = ["allow_other", "privileged"]


def failed():
    number = ctypes.get_errno()
    return OSError(number, os.strerror(number))


def handle_of(path):
    buffer = ctypes.create_string_buffer(struct.pack("Ii", HANDLE_BYTES, 0), HANDLE_BYTES + 8)
    mount = ctypes.c_int()
    if libc.name_to_handle_at(-100, os.fsencode(path), buffer, ctypes.byref(mount), 0) != 0:
        raise failed()
    assert struct.unpack_from("16xI", buffer) == (0,), "the generation"
    return buffer


def open_handle(top, handle, flags=os.O_RDONLY):
    fd = libc.open_by_handle_at(top, handle, flags)
    if fd < 0:
        raise failed()
    return fd


def is_stale(top, handle):
    try:
        os.close(open_handle(top, handle))
    except OSError as e:
        assert e.errno == errno.ESTALE
        return True
    return False


def check_handles(node, names, handles):
    """Each handle opens its file; that of a removed one none."""
    top = os.open(node.dir, os.O_RDONLY | os.O_DIRECTORY)
    for name, ino in names.items():
        fd = open_handle(top, handles[name])
        assert os.fstat(fd).st_ino == ino == os.stat(os.path.join(node.dir, name)).st_ino
        if name.endswith("/f"):
            assert os.read(fd, 99) == b"text"
        os.close(fd)
    for name in ("d/e-gone", "later-gone"):
        os.unlink(os.path.join(node.dir, name))
        # close(2) does not wait for the daemon: until that has heard of it, the file is open.
        eventually(lambda h=handles[name]: is_stale(top, h), what="the end of " + name)
    os.close(top)


def numbers_and_handles_last(node):
    names, handles = {}, {}
    for folder in ("d/e", "later"):  # the second is made by another life of the device
        os.makedirs(os.path.join(node.dir, folder))
        for name in (folder + "/f", folder + "-gone"):
            with open(os.path.join(node.dir, name), "w", encoding="ascii") as f:
                f.write("text")
        for name in (folder, folder + "/f", folder + "-gone"):
            names[name] = os.stat(os.path.join(node.dir, name)).st_ino
            handles[name] = handle_of(os.path.join(node.dir, name))
        assert node.stop() == 0
        node.start()
    check_handles(node, names, handles)
