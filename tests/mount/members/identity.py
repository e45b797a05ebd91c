# SPDX-License-Identifier: MIT
"""Renaming a device, and what a device learns about itself and its members.

With PEERFS_FULL=1 the test also waits for the duplicate-key warning to end.
"""

import os
import shutil
import time

import pytest

from daemons import halt
from devices import FULL, eventually, helper, pair, read, same, write

pytestmark = pytest.mark.devices


def members(device):
    """Map the name under which each member joined to its entry."""
    return {p["joined_as"]: p for p in device.json("peers")["peers"]}


def sees(device, joined_as, name):
    eventually(lambda: members(device)[joined_as]["name"] == name, what=f"the name {name}")


@helper
def trio(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: all(d.connected() == 2 for d in (a, b, c)), what="connections")
    return a, b, c


def renamed(make):
    """The command, a changed setting and a restart all announce the name, also through a relay."""
    a, b, c = trio(make)
    halt(c)
    assert b.json("rename", "laptop")["announced"]
    assert b.json("status")["name"] == "laptop"
    sees(a, "beta", "laptop")
    b.run("config", "set", "device.name", "work laptop")
    sees(a, "beta", "work laptop")
    b.run("rename", "a/b", code=2)
    halt(b)
    c.start()
    sees(c, "beta", "work laptop")
    assert not b.json("rename", "offline")["announced"]
    b.start()
    sees(c, "beta", "offline")
    a.run("role", "offline", "reader")
    assert members(a)["beta"]["role"] == "reader"


def renamed_too_often(make):
    """A name that cannot be announced is not accepted in silence."""
    a = make("alpha")
    a.create()
    for count in range(100):
        a.run("rename", f"name-{count}")
    a.run("rename", "last", code=1)
    a.run("config", "set", "device.name", "very last")
    assert "renamed too often" in a.error and "peerfs rename name-99" in a.error, a.error


def equal_host_names(make):
    """Renaming this device frees the name for the other one."""
    a, b = make("alpha"), make("beta")
    b.run("init", "--name", "alpha")
    a.create()
    b.join(a.invite())
    a.run("role", "alpha", "reader", code=2)
    a.run("rename", "desktop")
    a.run("role", "alpha", "reader")
    assert a.status()["role"] == "admin"


def taken_name(make):
    """A name or ID that another member has taken is refused, and the offered ID works."""
    a, b, c = trio(make)
    ids = {name: p["device"] for name, p in members(a).items()}
    b.run("rename", "second")
    b.run("rename", "third")
    for name in ("beta", "second", "third", ids["beta"][:8], ids["beta"]):
        c.run("rename", name)
        sees(a, "gamma", name)
        sees(a, "beta", "third")
        a.run("revoke", name, code=2)
        assert all("id/" + ids[d][:16] in a.error for d in ("beta", "gamma")), a.error
        assert a.error.count(", connected)") + a.error.count(", last seen about ") == 2, a.error
    assert {p["role"] for p in members(a).values()} == {"admin", "writer"}
    a.run("revoke", "id/" + ids["beta"][:16])
    assert [members(a)[d]["role"] for d in ("beta", "gamma")] == ["none", "writer"]


def rejoined(make):
    """A conflict copy keeps its name in the mount, the export and fsck after its author rejoins."""
    a, b = pair(make)
    write(a.path("f"), b"base")
    same(a, b)
    b.run("pause")
    for device in (b, a):
        write(device.path("f"), device.name.encode())
        eventually(lambda d=device: not d.status()["files_unsealed"], what="the version")
    b.run("resume")
    eventually(lambda: len(os.listdir(a.dir)) == 2, what="the conflict copy")
    names = sorted(same(a, b))
    assert names[1].startswith("f (conflict beta "), names
    b.run("leave", "docs", "--force")
    assert not os.path.exists(os.path.join(b.home, "data", "folders", "docs"))
    b.run("rename", "renamed")
    b.join(a.invite())
    assert sorted(same(a, b)) == names
    halt(a)
    a.run("fsck", "docs")
    a.run("export", "docs", a.home + "/out")
    assert sorted(os.listdir(a.home + "/out")) == names


def removed(make):
    """Devices learn of their removal, connected or not, remember it, and learn nothing else."""
    a, b, c = trio(make)
    assert not b.status()["revoked"] and not b.status()["retired"]
    b.run("pause")
    write(b.path("offline"), b"only here")
    a.run("rename", "secret")
    a.run("revoke", "beta")
    write(a.path("later"), b"secret")
    a.run("retire", "gamma")
    eventually(lambda: c.status()["retired"], what="the retirement")
    b.run("resume")
    eventually(lambda: b.status()["revoked"], what="the revocation")
    for device in (a, b, c):
        halt(device)
    b.start()
    c.start()
    assert (b.status()["revoked"], b.status()["retired"]) == (True, False)
    assert (c.status()["revoked"], c.status()["retired"]) == (False, True)
    assert os.listdir(b.dir) == ["offline"] and read(b.path("offline")) == b"only here"
    assert members(b)["alpha"]["name"] == "alpha" and members(b)["gamma"]["role"] == "writer"
    assert read(b.log).count(b"this computer was revoked") == 1


def cloned(make):
    """Restarts and reconnections raise no alarm.  A clone does, on all three machines.  Leaving on
    one of the two machines does not retire the other."""
    a, b = pair(make)
    for command in (("daemon", "restart"), ("pause",), ("resume",), ("daemon", "restart")):
        b.run(*command)
        want = int(command != ("pause",))
        eventually(lambda n=want: a.connected() == b.connected() == n, what="the connection")
    halt(b)
    assert not a.status()["duplicate_keys"] and b"two machines" not in read(a.log)
    c = make("gamma")
    shutil.rmtree(c.home)
    shutil.copytree(b.home, c.home, symlinks=True)
    c.run("config", "set", "device.listen", f"127.0.0.1:{c.port}")
    b.start()
    c.run("mount", "docs", c.dir)
    eventually(lambda: all(d.status()["duplicate_keys"] for d in (a, b, c)), what="the warnings")
    for device in (a, b, c):
        [key] = device.status()["duplicate_keys"]
        assert (key["name"], key["self"], len(key["addresses"])) == ("beta", device is not a, 2)
        assert key["device"] == members(a)["beta"]["device"]
        assert read(device.log).count(b"runs on two machines") == 1
    halt(c)
    if FULL:
        eventually(lambda: not any(d.status()["duplicate_keys"] for d in (a, b)), pause=0.5,
                   what="the end of the warnings")
    write(b.path("last"), b"from the old machine")
    b.run("leave", "docs", code=9)
    assert "peerfs wait docs --pushed && peerfs leave docs --force" in b.error
    b.run("wait", "docs", "--pushed")
    assert "is still a member" in b.run("leave", "docs", "--force")
    assert members(a)["beta"]["role"] == "writer" and read(a.path("last"))
    c.start()
    write(c.path("later"), b"from the new machine")
    eventually(lambda: os.path.exists(a.path("later")), what="the other machine's file")


def last_seen(make):
    """The time at which a member disconnected survives a crash.  A member never met has none."""
    a, b = pair(make)
    write(b.path("f"), b"")
    same(a, b)
    before = int(time.time() * 1000)
    halt(b)
    eventually(lambda: not a.connected(), what="the disconnection")
    seen = members(a)["beta"]["last_seen_ms"]
    assert before - 2 <= seen <= time.time() * 1000
    a.kill()
    a.unmount()
    a.start()
    assert members(a)["beta"]["last_seen_ms"] == seen
    c = make("gamma")
    c.join(a.invite())
    assert members(c)["beta"]["last_seen_ms"] == 0
    assert members(c)["alpha"]["last_seen_ms"] >= seen
