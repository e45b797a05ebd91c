# SPDX-License-Identifier: MIT
"""A file that a program keeps open is completed, so that it opens offline.  A glance is not."""

import contextlib
import os

import pytest

from devices import eventually, helper, read, write
from readiness import WAIT_READY, laptop_and_nas

pytestmark = pytest.mark.devices
MIB = 1 << 20
DATA = os.urandom(8 * MIB)


@helper
def local(device, name):
    return device.json("du", device.path(name))["local"]


@helper
def share(laptop, nas, **files):
    """Give each file its own directory, so that no neighbour is prefetched."""
    for name, data in files.items():
        os.mkdir(nas.path(name))
        write(nas.path(name, "file"), data)
    nas.run("wait", "--pushed")
    laptop.run("wait", "--pulled")


@helper
def opened(stack, device, name, mode="rb"):
    return stack.enter_context(open(device.path(name, "file"), mode, buffering=0))


@pytest.mark.slow(8)
def only_a_file_that_stays_open_is_completed(make):
    """The project is opened last, so its download shows that the others had their time."""
    laptop, nas = laptop_and_nas(make)
    others = {name: os.urandom(8 * MIB) for name in ("glance", "retag", "append")}
    share(laptop, nas, project=DATA, **others)
    with contextlib.ExitStack() as stack:
        assert opened(stack, laptop, "glance").read(10) == others["glance"][:10]
        opened(stack, laptop, "retag", "r+b").write(b"TAG")
    with contextlib.ExitStack() as stack:
        opened(stack, laptop, "append", "ab").write(b"line")
        project = opened(stack, laptop, "project", "r+b")
        assert project.read(10) == DATA[:10]
        project.write(b"edit")
        eventually(lambda: local(laptop, "project") == len(DATA), what="the download")
    laptop.run(*WAIT_READY)
    assert all(local(laptop, name) < 5 * MIB for name in others)
    nas.stop()
    assert read(laptop.path("project/file")) == DATA[:10] + b"edit" + DATA[14:]


@pytest.mark.slow(8)
def a_file_is_completed_after_an_earlier_open_and_save(make):
    laptop, nas = laptop_and_nas(make)
    share(laptop, nas, project=DATA)
    with contextlib.ExitStack() as stack:
        opened(stack, laptop, "project", "r+b").write(b"edit")
    laptop.run(*WAIT_READY)
    with contextlib.ExitStack() as stack:
        assert opened(stack, laptop, "project").read(10) == b"edit" + DATA[4:10]
        eventually(lambda: local(laptop, "project") == len(DATA), what="the download")


@pytest.mark.slow(8)
def a_file_is_completed_although_the_kernel_serves_its_reads(make):
    laptop, nas = laptop_and_nas(make)
    share(laptop, nas, project=DATA)
    with contextlib.ExitStack() as stack:
        assert opened(stack, laptop, "project").read(10) == DATA[:10]
    with contextlib.ExitStack() as stack:
        project = opened(stack, laptop, "project", "r+b")
        assert project.read(10) == DATA[:10]
        project.write(b"edit")
        eventually(lambda: local(laptop, "project") == len(DATA), what="the download")


@pytest.mark.slow(10)
def ready_waits_for_the_rest(make):
    laptop, nas = laptop_and_nas(make)
    share(laptop, nas, project=DATA)
    with contextlib.ExitStack() as stack:
        assert opened(stack, laptop, "project").read(10) == DATA[:10]
        laptop.run("limit", "docs", "--lan-down", "100K")
        eventually(lambda: laptop.status()["ready"]["text"] == "Fetching 1 file")
    laptop.run("wait", "--ready", "--timeout", "1", code=7)
    laptop.run("limit", "docs", "--lan-down", "any")
    laptop.run(*WAIT_READY)
    assert local(laptop, "project") == len(DATA)


@pytest.mark.slow(8)
def completing_evicts_nothing(make):
    laptop, nas = laptop_and_nas(make)
    share(laptop, nas, cached=os.urandom(14 * MIB), large=os.urandom(9 * MIB), small=DATA[:2 * MIB])
    laptop.run("config", "set", "folder.docs.cache_size", "20M")
    laptop.run("fetch", laptop.path("cached"))
    with contextlib.ExitStack() as stack:
        for name in "large", "small":
            opened(stack, laptop, name).read(10)
        eventually(lambda: local(laptop, "small") == 2 * MIB, what="the download")
    laptop.run(*WAIT_READY)
    assert local(laptop, "cached") == 14 * MIB and local(laptop, "large") < 5 * MIB
