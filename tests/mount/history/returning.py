# SPDX-License-Identifier: MIT
"""Devices that come back after a retirement or from a backup, and the history of a new member."""

import os

from devices import eventually, helper, pair, read, same, write


@helper
def halt(device):
    """Stop a daemon, and wait until its store is no longer in use."""
    pid = device.pid()
    device.run("umount", device.dir)
    device.stop()
    eventually(lambda: device.ended(pid), what="the daemon's end")


@helper
def stored(device):
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


@helper
def come_back(admin, device, *options):
    device.run("resume")
    eventually(lambda: device.status()["retired"] or device.status()["revoked"], what="the news")
    device.join(admin.invite(*options))


def joins_again(make):
    """A retired device joins with its store and its mount.  A refusal changes nothing."""
    a, b = pair(make)
    write(b.path("old"), b"old")
    same(a, b)
    b.run("join", a.invite(), b.dir + "2", code=1)
    assert "already a member" in b.error
    b.run("pause")
    write(b.path("offline"), b"only here")
    stored(b)
    a.run("retire", "beta", "--force")
    write(a.path("later"), b"later")
    b.run("resume")
    eventually(lambda: b.status()["retired"], what="the retirement")
    assert "peerfs join" in b.run("status", code=None)
    used = a.invite()
    make("gamma").join(used)
    b.run("join", used, b.dir, code=9)
    assert b.status()["retired"] and read(b.path("offline")) == b"only here"
    answer = b.json("join", a.invite(), b.dir)
    assert answer["returned"] and answer["mount"] == b.dir, answer
    assert not b.status()["retired"]
    eventually(lambda: read(b.path("later")) == b"later", what="the later change")
    eventually(lambda: write(b.path("back"), b"back") is None, what="write access")
    eventually(lambda: a.status()["set_aside"], what="the quarantined edit")
    a.run("accept", "beta")
    eventually(lambda: os.path.exists(a.path("offline")), what="the accepted edit")
    assert sorted(same(a, b)) == ["back", "later", "offline", "old"]
