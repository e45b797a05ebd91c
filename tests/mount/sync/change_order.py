# SPDX-License-Identifier: MIT
"""Changes reach another device in the order in which they were made."""

import concurrent.futures
import os

import pytest

from devices import FULL, eventually, helper, pair, read, write

pytestmark = pytest.mark.devices
LARGE = (64 if FULL else 6) << 20


@helper
def await_name(path, present=True):
    """Poll often, to look at the rest of the tree as early as possible."""
    eventually(lambda: os.path.lexists(path) == present, what=path, pause=0.0005)


def data_comes_first(make):
    """A marker, a rename of the directory and a removal wait for the file closed before them."""
    a, b = pair(make)
    write(a.path("old"), b"old")
    await_name(b.path("old"))

    write(a.path("data"), os.urandom(LARGE))
    write(a.path("marker"), b"done")
    await_name(b.path("marker"))
    assert os.stat(b.path("data")).st_size == LARGE

    os.mkdir(a.path("stage"))
    write(a.path("stage", "data"), os.urandom(LARGE))
    os.rename(a.path("stage"), a.path("release"))
    await_name(b.path("release"))
    assert os.stat(b.path("release", "data")).st_size == LARGE

    write(a.path("new"), os.urandom(LARGE))
    os.unlink(a.path("old"))
    await_name(b.path("old"), present=False)
    assert os.stat(b.path("new")).st_size == LARGE


def an_open_file_holds_nothing_up(make):
    a, b = pair(make)
    with open(a.path("open"), "wb", buffering=0) as file:
        marker = 0
        while not os.path.exists(b.path("0")):  # the writes keep the file from being committed
            file.write(b"x")
            os.mkdir(a.path(str(marker)))
            marker += 1
        assert not os.path.exists(b.path("open"))


def order_survives_a_kill(make):
    """The second close comes while the first version is being ingested."""
    a, b = pair(make)
    b.stop()
    write(a.path("data"), os.urandom(LARGE))
    with open(a.path("data"), "ab") as file:
        file.write(b"end")
    os.mkdir(a.path("marker"))
    a.kill()
    b.start()
    a.start()
    await_name(b.path("marker"))
    assert os.stat(b.path("data")).st_size == LARGE + 3


def busy_programs_keep_their_order(make):
    """With several programs at work, another thread can get the request that follows a close."""
    a, b = pair(make)
    rounds = 1000 if FULL else 60

    def produce(program):
        for k in range(rounds):
            write(a.path(f"data {program} {k}"), b"x" * (1 + k % 2 * 2000))
            os.mkdir(a.path(f"marker {program} {k}"))

    def consume():
        for k in range(rounds):
            await_name(b.path(f"marker 0 {k}"))
            assert os.stat(b.path(f"data 0 {k}")).st_size == 1 + k % 2 * 2000

    with concurrent.futures.ThreadPoolExecutor(5) as pool:
        for job in [pool.submit(consume)] + [pool.submit(produce, k) for k in range(4)]:
            job.result()
    eventually(lambda: read(b.path(f"data 3 {rounds - 1}")), what="the last file")


def a_log_costs_little_and_precedes_later_changes(make):
    """Two logs are appended to in turn, with one open and close for each line."""
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    lines = 3000 if FULL else 400
    for name in ("one", "two"):
        write(a.path(name), os.urandom(20000))
    for _ in range(lines):
        for name in ("one", "two"):
            with open(a.path(name), "ab") as file:
                file.write(os.urandom(50))
    os.mkdir(a.path("marker"))
    await_name(b.path("marker"))
    size = 20000 + 50 * lines
    assert [os.stat(b.path(name)).st_size for name in ("one", "two")] == [size, size]
    a.run("wait", "--copies", "1")
    assert read(b.path("one")) == read(a.path("one"))
    for device in (a, b):
        packs = os.path.join(device.home, "data", "folders", "docs", "packs")
        stored = sum(entry.stat().st_size for entry in os.scandir(packs))
        assert stored < 10 * 2 * size + (1 << 20)
