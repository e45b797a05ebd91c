# SPDX-License-Identifier: MIT
"""join, mount and resume return with the other devices' changes, or say that those are missing."""

import contextlib
import os
import subprocess

import pytest

from delays import slow_down
from devices import helper, pair, read, write

pytestmark = pytest.mark.devices
WARNING = 'the latest changes to "docs" have not arrived yet'
LATENCY_MS = 30


@helper
def distant(make):
    return lambda name: slow_down(make(name), network_ms=LATENCY_MS)


@contextlib.contextmanager
def slow_line(rate):
    """Limit the loopback device of the case's own network namespace."""
    subprocess.check_call(["ip", "link", "set", "lo", "mtu", "1500"])
    subprocess.check_call(["tc", "qdisc", "add", "dev", "lo", "root", "tbf", "rate", rate,
                           "burst", "8k", "limit", "1m"])
    yield
    subprocess.check_call(["tc", "qdisc", "del", "dev", "lo", "root"])


def await_save(device, name):
    """Wait until a closed file has a version.  The kernel reports the close only later."""
    device.run("versions", device.path(name))


def join_returns_with_the_tree(make):
    """The line takes two seconds for the names."""
    a, b = make("alpha"), make("beta")
    a.create()
    for k in range(100):
        write(a.path(f"note{k}"), os.urandom(1000))
    invitation = a.invite()
    with slow_line("400kbit"):
        b.join(invitation)
        assert len(os.listdir(b.dir)) == 100
    assert WARNING not in b.error


@pytest.mark.parametrize("away, back", [("pause", "resume"), ("pause docs", "resume docs"),
                                        ("daemon stop", "mount docs"),
                                        ("daemon stop", "mount --all")])
def a_returning_device_has_the_changes(make, away, back):
    a, b = pair(distant(make))
    b.run(*away.split())
    write(a.path("note"), b"text")
    await_save(a, "note")
    b.run(*back.split())
    assert WARNING not in b.error
    assert read(b.path("note")) == b"text"


@pytest.mark.slow(4)
def changes_that_take_long_are_announced(make):
    """The line takes ten seconds for the names, and they are in no bundle before the session."""
    a, b = pair(make)
    b.run("pause")
    for k in range(100):
        write(a.path(f"note{k}"), os.urandom(1000))
    await_save(a, "note99")
    with slow_line("80kbit"):
        b.run("resume")
        assert WARNING in b.error and "peerfs wait --pulled docs" in b.error
    b.run("wait", "--pulled", "docs")
    assert len(os.listdir(b.dir)) == 100


def an_absent_member_raises_no_warning(make):
    a, b = pair(make)
    a.stop()
    b.stop()
    b.start()
    assert not b.error
