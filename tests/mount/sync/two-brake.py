# SPDX-License-Identifier: MIT
"""two-brake - a device that removes or rewrites much at once is held until a member decides"""

import os
import shutil
import time

import pytest

from devices import eventually, helper, read, same, tree, write

FILES = 1600  # of which more than 1,000 may not go at once


def fill(device, below="d"):
    os.mkdir(device.path(below))
    for k in range(FILES):
        write(device.path(below, f"f{k}"), b"%d\n" % k)


def count(device, below="d"):
    return len(os.listdir(device.path(below))) if os.path.isdir(device.path(below)) else 0


def held(device):
    return [x for x in device.status()["set_aside"] if x["why"] == "mass change"]


@helper
def shared(make):
    a, b = make("alpha"), make("beta")
    for d in (a, b):
        d.run("config", "set", "folder.docs.brake", "yes")
    a.create()
    b.join(a.invite())
    eventually(lambda: a.connected() == 1 and b.connected() == 1, what="a connection")
    assert a.run("accept", "beta", code=4) == "" and "nothing of" in a.error, a.error
    assert a.run("accept", "gamma", code=10) == "" and "gamma" in a.error, a.error
    fill(a)
    eventually(lambda: count(b) == FILES and b.settled(), what="all files on beta")
    return a, b


@pytest.mark.slow(30)
def accepted(make):
    """rm -r of a whole tree is held; the old tree is served meanwhile; accepted, it goes on."""
    a, b = shared(make)
    shutil.rmtree(b.path("d"))
    eventually(lambda: held(a), what="beta's change to be held")
    assert held(a)[0]["name"] == "beta" and held(a)[0]["since_ms"] > 0
    assert "peerfs accept beta" in a.run("status")
    left = count(a)
    assert FILES - 1000 <= left < FILES, left
    name = sorted(os.listdir(a.path("d")))[0]
    assert read(a.path("d", name)) == b"%s\n" % name[1:].encode()
    write(a.path("elsewhere"), b"goes on")
    eventually(lambda: read(b.path("elsewhere")) == b"goes on", what="alpha's own change on beta")
    assert b.run("accept", "beta", code=4) == ""  # nothing is held there
    eventually(lambda: b.status()["set_aside_by"], what="beta to hear that its change is held")
    by, = b.status()["set_aside_by"]
    assert (by["name"], by["author"]) == ("alpha", "beta") and by["bundles"] > 0, by
    assert "alpha has quarantined" in b.run("status") and "peerfs accept beta" in b.run("status")
    assert "quarantined" in b.run("peers") and not a.status()["set_aside_by"]
    assert 'accepted the changes from beta in "docs"' in a.run("accept", "beta")
    eventually(lambda: count(a) == 0, what="the change to go on")
    same(a, b)
    eventually(lambda: not b.status()["set_aside_by"], what="beta to hear that it is done")
    assert not a.status()["set_aside"]
    assert a.status()["files"] == b.status()["files"] == 1  # what is gone does not count


@pytest.mark.slow(40)
def rejected(make):
    """Rejected, it is undone on the device that made it, too, which then goes on as ever."""
    a, b = shared(make)
    write(a.path("edited"), b"8")
    same(a, b)
    before = time.time()
    eventually(lambda: time.time() > before + 0.01, what="time to pass")
    for k in range(FILES):  # as one that encrypts everything for a ransom
        write(b.path("d", f"f{k}"), b"pay %d" % k)
    write(b.path("honest"), b"work")
    eventually(lambda: held(a), what="beta's change to be held")
    with open(b.path("edited"), "r+b") as file:  # in place: the kernel has these bytes
        file.write(b"X")
    eventually(lambda: not b.status()["files_unsealed"], what="a version of it")
    a.stop()  # a held change stays so
    a.unmount()
    a.start()
    eventually(lambda: a.connected() == 1 and held(a), what="alpha to be back")
    a.run("reject", "beta", "docs")
    eventually(lambda: read(b.path("d", f"f{FILES - 1}")) == b"%d\n" % (FILES - 1),
               what="the old contents on beta")
    now = same(a, b)
    assert sum(1 for _, what in now.values() if what and what.startswith(b"pay")) <= 1100
    assert "honest" not in now  # it had seen the mass change
    assert now["edited"][1] == b"8"
    assert [x["why"] for x in a.status()["set_aside"]] == ["not accepted"]
    write(b.path("after"), b"from beta")
    eventually(lambda: read(a.path("after")) == b"from beta", what="beta's next change on alpha")
    shown = same(a, b)
    # On a slow machine the files get ten minutes old, and then restoring them is a mass change.
    b.run("config", "set", "folder.docs.brake", "no")
    for d in (a, b):  # without a daemon the store says the same: the rejected is not in the tree
        d.run("umount", d.dir)
        d.stop()
        assert "no problems found" in d.run("fsck", "docs")
        d.run("export", "docs", d.home + "/out", code=None)
        out = tree(d.home + "/out")
        assert {p: w for p, w in shown.items() if p in out} == out and len(out) > FILES
        d.start()
    assert "peerfs accept beta" in a.run("status")
    a.run("accept", "beta")  # somebody thinks again
    eventually(lambda: not a.status()["set_aside"], what="what was set aside to be taken in")
    now = same(a, b)
    assert sum(1 for _, what in now.values() if what and what.startswith(b"pay")) == FILES
    # The work that came later stays, the mass change need not.
    a.run("restore", a.path("d"), "--at", time.strftime("%FT%T", time.localtime(before))
          + f".{int(before * 1000) % 1000:03}")
    now = same(a, b)
    assert not [p for p, (_, what) in now.items() if what and what.startswith(b"pay")]
    assert now["honest"][1] == b"work"


@pytest.mark.slow(2)
def without(make):
    """brake = no: nothing is held."""
    a, b = make("alpha"), make("beta")
    for d in (a, b):
        d.run("config", "set", "folder.docs.brake", "no")
    a.create()
    b.join(a.invite())
    eventually(lambda: a.connected() == 1, what="a connection")
    fill(a)
    eventually(lambda: count(b) == FILES and b.settled(), what="all files on beta")
    shutil.rmtree(b.path("d"))
    eventually(lambda: count(a) == 0, what="the removal on alpha")
    assert not a.status()["set_aside"]
