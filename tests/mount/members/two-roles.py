# SPDX-License-Identifier: MIT
"""two-roles - devices, role, revoke and retire, as their users meet them"""

import errno
import os
import struct

from devices import eventually, pair, read, same, write


def roles(device, folder="docs"):
    return {p["name"]: p["role"] for p in device.json("devices")["peers"] if p["folder"] == folder}


def may_write(device):
    try:
        write(device.path("by " + device.name), b"")
    except OSError as e:
        assert e.errno == errno.EROFS, e
        return False
    return True


def epochs(device):
    """Of the pieces in its packs: peerfs-store(5)."""
    found = set()
    for folder, _, files in os.walk(os.path.join(device.status()["store"], "packs")):
        for name in files:
            for piece in read(os.path.join(folder, name)).split(b"PFSC\x01\x01")[1:]:
                found.add(struct.unpack_from("<I", piece, 2)[0])
    return found


def roles_change(make):
    """Only an admin changes them, they hold on the device itself, and one admin always stays."""
    a, b = pair(make)
    b.run("role", "beta", "admin", code=9)
    a.run("role", "alpha", "writer", code=9)
    assert "without an admin" in a.error
    a.run("revoke", "alpha", code=9)
    a.run("role", "nobody", "reader", code=10)
    a.run("role", "beta", "king", code=2)
    assert "now a reader" in a.run("role", "beta", "reader")
    eventually(lambda: roles(b)["beta"] == "reader", what="the new role")
    assert not may_write(b)
    a.run("role", "beta", "admin", "docs")
    old, late = a.invite(), make("late")
    a.run("role", "alpha", "reader")
    late.run("join", old, late.dir, code=9)
    assert "no longer an admin" in late.error
    eventually(lambda: may_write(b), what="the right to write")
    assert roles(b) == {"alpha": "reader", "beta": "admin"} and not may_write(a)
    assert "admin   beta (this computer)" in b.run("devices")
    same(a, b)


def threat_07_a_stolen_laptop(make):
    """Revoked while away: it gets nothing more and changes nothing; the others go on under a new key,
    also one that was away as well, and one that joins later reads what is under both."""
    a, b = pair(make)
    stolen, late = make("stolen"), make("late")
    stolen.join(a.invite())
    old, new = os.urandom(5000), os.urandom(5000)
    write(a.path("old"), old)
    same(a, b, stolen)
    for d in b, stolen:
        d.unmount()
        d.stop()
    eventually(lambda: a.connected() == 0, what="solitude")
    said = a.run("revoke", "stolen")
    assert all(words in said for words in ("1 file,", "a new key", "beta is not connected")), said
    b.start()
    eventually(lambda: roles(b)["stolen"] == "none", what="the news")
    stolen.start()
    write(stolen.path("old"), b"defaced")
    write(b.path("new"), new)
    late.join(a.invite())
    assert {name: what for name, (_, what) in same(a, b, late).items()} == {"old": old, "new": new}
    assert len(epochs(b)) == 2 and epochs(stolen) == {1}, (epochs(b), epochs(stolen))
    assert os.listdir(stolen.dir) == ["old"] and stolen.connected() == 0
    a.run("revoke", "stolen", code=10)
    b.unmount()
    b.stop()
    b.run("fsck", "docs", "--rebuild")
    b.start()
    assert read(b.path("new")) == new


def in_several_folders(make):
    """A device goes from all of them, as far as this one may; a name that two have does nothing."""
    a, b = pair(make)
    twin = make("twin")
    twin.run("init", "--name", "beta")
    b.run("create", "his", b.dir + "2")
    a.run("join", b.run("invite", "his", "--print").strip(), a.dir + "2")
    a.run("role", "beta", "reader", code=2)
    twin.join(a.invite())
    a.run("retire", "beta", code=2)
    assert "several computers" in a.error
    said = a.run("retire", b.json("status")["device"][:8], code=3)
    assert "no longer a member of docs" in said and 'only an admin of "his"' in said, said
    eventually(lambda: b.status()["role"] == "none", what="the news")
    assert not may_write(b) and roles(b, "his") == {"alpha": "writer", "beta": "admin"}
    for d in a, b:
        d.run("umount", d.dir + "2")
