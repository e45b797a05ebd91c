# SPDX-License-Identifier: MIT
"""A member that is removed or leaves may have the last copy of a file's contents."""

import os
import random

import pytest

from devices import eventually, pair, read, same, write

pytestmark = pytest.mark.devices
MIB = 1 << 20


@pytest.mark.parametrize("command", ["revoke", "retire"])
def a_removal_warns_about_a_device_that_is_no_keeper(make, command):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    write(b.path("fetched"), random.randbytes(MIB))
    write(b.path("absent"), random.randbytes(MIB))
    eventually(b.settled, what="the versions")
    eventually(lambda: os.path.exists(a.path("absent")), what="the files")
    read(a.path("fetched"))
    assert not b.status()["keeps"]
    assert "may have the only copy of 1 file " in a.run(command, "beta")


def a_removal_is_silent_if_everything_is_here(make):
    a, b = pair(make)
    write(b.path("file"), random.randbytes(MIB))
    same(a, b)
    assert "only copy" not in a.run("revoke", "beta")
