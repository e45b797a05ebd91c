# SPDX-License-Identifier: MIT
"""two-keep - what is fetched, pinned, kept, evicted and healed, with real daemons and mounts"""

import errno
import os
import random
import time

from devices import PATIENCE, eventually, pair, read, write
from keeping import attr, local, on_disk, packs, put, uncached

MIB = 1 << 20
WAIT = ("--timeout", str(int(PATIENCE)))


def fetch_and_pin(make):
    """A pinned directory pins what arrives in it, also after a restart."""
    a, b = pair(make)
    files = put(a, b, {"once/big": 40 * MIB, "once/sub/small": 5000, "pinned/x": MIB, "other/y": MIB})
    assert local(b) == 0 and attr(b, "once/big", "state") == "remote"
    b.run("fetch", b.path("once"))
    assert local(b) == 40 * MIB + 5000 and attr(b, "once/big", "progress") == f"{40 * MIB}/{40 * MIB}"
    b.run("pin", b.path("pinned"))
    b.run("wait", "--pulled", *WAIT)
    assert local(b, "pinned") == MIB and local(b, "other") == 0
    b.stop()
    b.start()
    files |= put(a, b, {"pinned/new/z": MIB})
    eventually(lambda: local(b, "pinned") == 2 * MIB, what="what arrives")
    os.rename(a.path("other"), a.path("pinned/other"))
    eventually(lambda: local(b, "pinned") == 3 * MIB, what="what is moved in")
    assert [attr(b, n, "pin") for n in ("pinned", "pinned/x", "once")] == ["keep", "inherited", "auto"]
    assert attr(b, "pinned/x", "author") == "alpha"
    assert not [n for n in os.listxattr(b.path("pinned/x")) if "peerfs" in n]
    b.run("unpin", b.path("pinned/x"), code=4)
    os.setxattr(b.path("pinned"), "user.peerfs.pin", b"auto")
    put(a, b, {"pinned/late": MIB})
    a.stop()
    assert local(b, "pinned") == 3 * MIB
    for name in "once/big", "once/sub/small", "pinned/new/z":
        assert read(b.path(name)) == files[name]
    b.run("fetch", b.path("pinned"), code=6)
    assert "no computer that is known to have it" in b.run("why", b.path("pinned/late"))


def the_last_copy_stays(make):
    """Only what a keeper has promised is evicted, and the disk has its room back."""
    a, b = pair(make)
    files = put(a, b, {"one": 8 * MIB, "two": 8 * MIB})
    assert "not safe" in a.run("status") and "2 files (16.0 MiB)" in a.run("status")
    a.run("evict", a.dir, code=13)
    a.run("wait", "--copies", "1", code=4)
    b.run("fetch", b.dir)  # a cache counts for nothing
    a.run("evict", a.dir, code=13)
    b.run("keep", b.dir, "all")
    eventually(lambda: a.status()["safety"]["keepers"] == 1, what="the news")
    a.run("wait", "--copies", "1", *WAIT)
    assert "and safe" in a.run("status") and "Copies   beta\n" in a.run("status")
    assert attr(a, "one", "holders") == "beta" and "beta: full copy" in a.run("holders", a.path("one"))
    b.stop()
    write(a.path("three"), random.randbytes(MIB))
    a.run("wait", "--copies", "1", "--timeout", "0", code=7)
    eventually(a.settled, what="sealing")
    a.run("pin", a.path("two"))
    out = a.run("evict", a.dir, code=13)
    assert "1 file (1.0 MiB) is not evicted" in out and "1 file (8.0 MiB) is pinned" in out, out
    assert local(a) == 17 * MIB  # the keeper is away
    a.run("evict", a.dir, "--force", code=13)
    assert local(a) == 9 * MIB and on_disk(a) < 10 * MIB
    a.stop()
    a.run("fsck", "docs", "--rebuild")
    a.start()
    assert local(a) == 9 * MIB and attr(a, "two", "pin") == "keep"
    b.start()
    eventually(lambda: a.connected() == 1, what="a connection")
    assert uncached(a.path("one")) == files["one"]
    b.run("evict", b.dir, code=13)
    b.run("leave", "docs", code=13)
    assert "keeps a full copy" in b.error


def a_keeper_hands_over(make):
    """It goes on serving until another has it all; and an admin can ask for more copies."""
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    files = put(a, b, {"f": 4 * MIB})
    eventually(lambda: a.status()["safety"]["copies"] == 1, what="a promise")
    b.run("copies", b.dir, "2", code=9)
    a.run("copies", a.dir, "2")
    a.run("evict", a.dir, code=13)
    a.run("copies", a.dir, "1")
    a.run("evict", a.dir)
    assert "not evicted until" in b.run("keep", b.dir, "none")
    b.run("evict", b.dir, code=13)
    a.run("keep", a.dir, "all")
    eventually(lambda: b.status()["safety"]["copies"] == 1, what="the other's promise")
    b.run("evict", b.dir)
    assert local(b) == 0 and uncached(b.path("f")) == files["f"]


def a_cache_has_a_size(make):
    """What was used longest ago goes first."""
    a, b = pair(make)
    a.run("keep", a.dir, "all")
    files = put(a, b, {name: 4 * MIB for name in "abcd"})
    eventually(lambda: b.status()["safety"]["copies"] == 1, what="a promise")
    for name in "cadba":
        last = time.time_ns() // 1000000
        eventually(lambda: time.time_ns() // 1000000 > last + 5)  # it is told in milliseconds
        assert read(b.path(name)) == files[name]
    b.run("config", "set", "folder.docs.cache_size", "10M")
    eventually(lambda: on_disk(b) < 10 * MIB, what="eviction")
    assert [name for name in "abcd" if local(b, name)] == ["a", "b"]


def spoil(device):
    with open(packs(device)[0], "r+b") as f:
        f.seek(MIB)
        byte = f.read(1)
        f.seek(MIB)
        f.write(bytes([byte[0] ^ 1]))


def written_again(make):
    """What was evicted and is written again is here, and needs no keeper: as from a backup."""
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    data = put(a, b, {"f": 4 * MIB})["f"]
    a.run("wait", "--copies", "1", *WAIT)
    a.run("evict", a.path("f"))
    b.stop()
    write(a.path("again"), data)
    eventually(lambda: not a.status()["files_unsealed"], what="the seal")
    assert uncached(a.path("again")) == data


def scrub_and_heal(make):
    """Without a peer only those bytes fail; with one all is as it was, and no edit is made of it."""
    a, b = pair(make)
    files = put(a, b, {"d/f": 4 * MIB})
    files |= put(a, b, {"g": MIB})
    b.run("fetch", b.dir)
    version = attr(a, "d/f", "version")
    assert a.json("scrub")["folders"][0]["found"] == 0
    b.stop()
    a.stop_awaiting()
    spoil(a)
    out = a.run("scrub", code=3)
    assert "1 damaged block" in out and "damaged: d/f" in out, out
    assert attr(a, "d/f", "state") == "damaged"
    try:
        uncached(a.path("d/f"), MIB - 300000, 600000)
        uncached(a.path("d/f"))
        raise AssertionError("it could be read")
    except OSError as e:
        assert e.errno == errno.EIO, e
    assert uncached(a.path("d/f"), 3 * MIB) == files["d/f"][3 * MIB:]
    b.start()
    eventually(lambda: a.status()["pieces_damaged"] == 0, what="healing")
    eventually(lambda: uncached(a.path("d/f")) == files["d/f"], what="its bytes")
    spoil(b)  # and a read finds out by itself
    assert {name: uncached(b.path(name)) for name in files} == files
    assert attr(b, "d/f", "version") == version
    for d in a, b:
        assert d.json("scrub")["folders"][0]["found"] == 0
        d.stop()
        d.run("fsck", "docs")


def no_promise_of_what_is_lost(make):
    """Not after a restart; and a scrub ends although the peer has nothing to heal with."""
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    put(a, b, {"f": 4 * MIB})
    eventually(lambda: a.status()["safety"]["copies"] == 1, what="a promise")
    a.run("evict", a.dir)
    a.stop()
    eventually(lambda: b.connected() == 0, what="the end of the session")
    spoil(b)
    b.run("scrub", code=3)
    b.stop()
    b.start()
    a.start()
    eventually(lambda: a.status()["safety"]["copies"] == 0, what="the withdrawal")
    b.run("scrub", code=3)


def names_are_work_too(make):
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    eventually(lambda: a.status()["safety"]["copies"] == 1, what="a promise")
    b.stop()
    os.symlink("x", a.path("link"))
    a.run("wait", "--copies", "1", "--timeout", "0", code=7)
    assert "not safe" in a.run("status")
    b.start()
    a.run("wait", "--copies", "1", *WAIT)
    assert "not confirmed" not in a.run("why", a.path("link"))


def limits_and_pause(make):
    """All of it while the daemon runs.  A limit is shown by what cannot have come yet."""
    a, b = pair(make)
    hour = time.localtime().tm_hour
    for k, (device, option) in enumerate(((a, "--lan-up"), (b, "--lan-down"))):
        put(a, b, {f"slow{k}": 3 * MIB, f"fast{k}": 32 * MIB})
        device.run("limit", option, "1K", code=2)
        assert "2M" in device.run("limit", option, "2M")
        began = time.monotonic()
        b.run("fetch", b.path(f"slow{k}"))
        assert time.monotonic() - began > 1
        device.run("limit", option, "64K", "--hours", f"{(hour + 3) % 24}-{(hour + 5) % 24}")
        b.run("fetch", b.path(f"fast{k}"))  # else in eight minutes
    b.run("pause")
    eventually(lambda: a.connected() == 0, what="the end of the session")
    b.stop()
    b.start()
    write(b.path("meanwhile"), b"x")
    b.run("wait", code=4)
    assert "paused" in b.run("status") and not os.path.exists(a.path("meanwhile"))
    b.run("resume")
    b.run("wait", b.path("meanwhile"), *WAIT)
    eventually(lambda: read(a.path("meanwhile")) == b"x", what="the file")


def lost_file(make):
    """A keeper confirms other files while one is lost, and that one when its author returns."""
    a, keeper = pair(make)
    author, other = make("gamma"), make("delta")
    for device in author, other:
        device.join(a.invite())
    keeper.run("keep", keeper.dir, "all")
    keeper.run("pause")
    files = put(author, other, {"lost": MIB})
    author.run("pause")
    keeper.run("resume")
    put(a, keeper, {"new": MIB})
    a.run("wait", a.path("new"), "--copies", "1", *WAIT)
    for device, who in (a, "beta"), (keeper, "this computer"):
        for command in ("status",), ("why", device.path("lost")), ("why", device.dir):
            eventually(lambda d=device, c=command, w=who: f"{w} cannot fetch lost:" in d.run(*c, code=None),
                       what="the name of the file")
    assert a.json("why", a.path("lost"))["unavailable_files"] == [{"device": "beta", "self": False, "path": "lost"}]
    assert not a.json("why", a.path("new"))["unavailable_files"]
    assert [d.json("du", d.path("lost"))["copies"] for d in (a, other)] == [0, 0]
    assert other.connected() == 2
    author.run("resume")
    for device in a, other:
        device.run("wait", device.path("lost"), "--copies", "1", *WAIT)
    assert not a.status()["unavailable_files"]
    author.stop()
    assert read(keeper.path("lost")) == files["lost"]


def helper_collects(make):
    """A helper frees a deleted file by itself, and a new helper does not download it."""
    a, b, first, second = (make(name) for name in ("alpha", "beta", "first", "second"))
    for device in a, b:
        device.run("config", "set", "folder.docs.keep_versions", "0")
    a.create()
    b.join(a.invite())
    first.run("join", a.invite("--role", "helper"))
    files = put(a, b, {"stays": 3 * MIB, "goes": 20 * MIB})
    eventually(lambda: on_disk(first) > 23 * MIB, what="the upload")
    os.unlink(a.path("goes"))
    eventually(lambda: not os.path.exists(b.path("goes")), what="the removal")
    for device in first, b, a:  # each acknowledges the removal at once when it starts
        device.run("daemon", "restart")
    eventually(lambda: on_disk(first) < 5 * MIB, what="the collection")
    second.run("join", a.invite("--role", "helper"))
    eventually(lambda: on_disk(second) > 3 * MIB, what="the second upload")
    assert on_disk(second) < 5 * MIB
    a.stop()
    second.stop()
    assert read(b.path("stays")) == files["stays"]
    assert "alpha" in first.run("gc", code=None) + first.error, "the member whose list is missing"
