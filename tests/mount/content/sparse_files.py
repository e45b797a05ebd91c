# SPDX-License-Identifier: MIT
"""The holes of a sparse file show on every device, although its chunks contain some of them."""

import ctypes
import errno
import os
import random

import pytest

import keeping
from devices import eventually, helper, pair

KIB = 1 << 10
ISLAND, COUNT = 16 * KIB, 40
PUNCH_HOLE = 3  # with FALLOC_FL_KEEP_SIZE


def write_image(path, distance):
    """Write a file with islands of data, half of them compressible.  Return them by offset."""
    islands = {(k + 1) * distance: random.Random(k).randbytes(ISLAND) if k % 2 else b"x" * ISLAND
               for k in range(COUNT)}
    with open(path, "wb", buffering=0) as f:
        f.truncate((COUNT + 1) * distance)
        for offset, data in islands.items():
            os.pwrite(f.fileno(), data, offset)
    return islands


def data_ranges(path):
    ranges, end = [], 0
    # An open for reading would fail while nobody can supply the contents.
    with open(os.open(path, os.O_WRONLY), "wb", buffering=0) as f:
        try:
            while True:
                start = f.seek(end, os.SEEK_DATA)
                end = f.seek(start, os.SEEK_HOLE)
                ranges.append(range(start, end))
        except OSError as e:
            assert e.errno == errno.ENXIO
    return ranges


def check_ranges(path, islands):
    """Check that no data is called a hole, and return the bytes that are called data."""
    ranges = data_ranges(path)
    for offset, data in islands.items():
        assert any(offset in r and offset + len(data) - 1 in r for r in ranges), offset
    return sum(map(len, ranges))


def check_blocks(path, islands):
    data = sum(map(len, islands.values()))
    eventually(lambda: os.stat(path).st_blocks * 512 == data, what="the blocks")


@helper
def deliver(writer, other, name):
    """Wait until both devices have the writer's version of a file."""
    writer.run("wait", "--pushed", *keeping.WAIT)
    eventually(lambda: (keeping.attr(other, name, "version") ==
                        keeping.attr(writer, name, "version")), what="the version")


@pytest.mark.parametrize("distance", [256 * KIB, 1540 * KIB], ids=["near", "far"])
def holes_show_on_every_device(make, distance):
    a, b = pair(make)
    islands = write_image(a.path("image"), distance)
    deliver(a, b, "image")
    check_blocks(a.path("image"), islands)
    assert check_ranges(a.path("image"), islands) == COUNT * ISLAND
    a.stop()
    check_blocks(b.path("image"), islands)
    check_ranges(b.path("image"), islands)  # without the contents, and without a peer
    a.start()
    b.run("fetch", b.path("image"))
    assert data_ranges(b.path("image")) == data_ranges(a.path("image"))


def edits_keep_the_count(make):
    a, b = pair(make)
    islands = write_image(a.path("image"), 1540 * KIB)
    offsets = sorted(islands)
    deliver(a, b, "image")
    with open(a.path("image"), "r+b", buffering=0) as f:
        for offset in offsets[3], offsets[3] + 100 * KIB, offsets[9] - 300 * KIB:
            islands[offset] = os.urandom(ISLAND)
            os.pwrite(f.fileno(), islands[offset], offset)
        assert not ctypes.CDLL(None).fallocate64(f.fileno(), PUNCH_HOLE, ctypes.c_int64(offsets[5]),
                                                 ctypes.c_int64(offsets[8] - offsets[5]))
        f.truncate(offsets[30])
        islands = {offset: data for offset, data in islands.items()
                   if offset < offsets[30] and offset not in offsets[5:8]}
        check_ranges(a.path("image"), islands)  # of a draft, whose writes lie over the holes
    deliver(a, b, "image")
    for device in a, b:
        check_blocks(device.path("image"), islands)
    assert check_ranges(a.path("image"), islands) == len(islands) * ISLAND
    # B removes chunks that it has never had, so it cannot count their holes.
    os.truncate(b.path("image"), offsets[20] + 700 * KIB)
    deliver(b, a, "image")
    left = {offset: data for offset, data in islands.items() if offset <= offsets[20]}
    assert os.stat(a.path("image")).st_blocks * 512 >= len(left) * ISLAND
    check_ranges(a.path("image"), left)


def a_few_zeros_make_no_file_sparse(make):
    """cp would copy it range by range, instead of sharing its chunks."""
    a = make("alpha")
    a.create()
    with open(a.path("file"), "wb") as f:
        f.write(os.urandom(2048 * KIB) + bytes(128 * KIB) + os.urandom(2048 * KIB))
    eventually(lambda: not a.status()["files_unsealed"], what="the ingestion")
    a.stop()  # The kernel has cached the attributes of the draft.
    a.start()
    st = os.stat(a.path("file"))
    assert st.st_blocks * 512 == st.st_size and data_ranges(a.path("file")) == [range(st.st_size)]
