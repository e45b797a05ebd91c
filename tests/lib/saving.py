# SPDX-License-Identifier: MIT
"""The ways in which programs save a file."""

import os

from devices import write


def append(path, data):
    with open(path, "ab") as file:
        file.write(data)


def save_by_rename(path, data):
    write(path + ".new", data)
    os.rename(path + ".new", path)


def save_with_backup(path, data):
    os.rename(path, path + "~")
    write(path, data)
    os.unlink(path + "~")


def put(device, name, size):
    contents = os.urandom(size)
    write(device.path(name), contents)
    return contents
