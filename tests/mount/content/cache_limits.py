# SPDX-License-Identifier: MIT
"""cache_size and keep_free are limits, and reads that do not fit are streamed."""

import os
import random

import pytest

import keeping
from devices import eventually, pair, read, write
from keeping import publish
from reports import is_ignored
from small_disks import fill, free_bytes, small_store

pytestmark = pytest.mark.devices
MIB = 1 << 20


def recent_files_replace_old_ones(make):
    a, b = pair(make, cache_size="4M")
    files = publish(a, b, {f"f{i:02}": MIB for i in range(24)})
    names = list(files)
    for name in names[::-1]:
        assert read(b.path(name)) == files[name]
        assert keeping.on_disk(b) <= 20 * MIB
    eventually(lambda: keeping.on_disk(b) <= 4 * MIB, what="the return to cache_size")
    assert keeping.local(b, names[-1]) == 0
    b.run("fetch", b.path(names[-1]), b.path(names[-2]))
    assert keeping.local(b, names[-1]) == MIB
    b.run("fetch", b.dir, code=6)
    assert keeping.on_disk(b) <= 20 * MIB


def tiny_and_rewritten_files_stay_within_the_size(make):
    a, b = pair(make, cache_size="512K")
    files = publish(a, b, {f"tiny/{i}": 3000 for i in range(300)})
    for name in random.sample(list(files), len(files)):
        assert read(b.path(name)) == files[name]
    eventually(lambda: keeping.on_disk(b) <= MIB // 2, what="the eviction of tiny files")
    for _ in range(8):
        data = random.randbytes(MIB // 8)
        write(a.path("rewritten"), data)
        eventually(lambda data=data: read(b.path("rewritten")) == data, what="the new version")
    eventually(lambda: keeping.on_disk(b) <= MIB // 2, what="the end of old versions")
    b.run("wait", "--copies", "1")
    b.run("evict", b.dir)
    assert keeping.on_disk(b) < MIB // 8


def a_large_file_is_streamed_past_the_cache(make):
    """Sequential reading of a file that cannot fit displaces nothing.  The file can be edited."""
    a, b = pair(make, cache_size="4M")
    files = publish(a, b, {"film": 24 * MIB, "note": MIB})
    assert read(b.path("note")) == files["note"]
    assert read(b.path("film")) == files["film"]
    assert b.status()["piece_bytes"] < 27 * MIB  # nothing came twice
    assert keeping.on_disk(b) <= 4 * MIB
    assert keeping.local(b, "note") == MIB
    with open(b.path("film"), "r+b") as f:
        f.seek(23 * MIB)
        f.write(b"edit")
    b.run("wait", "--copies", "1")
    expected = files["film"][23 * MIB - 4:23 * MIB] + b"edit"
    assert keeping.uncached(a.path("film"), 23 * MIB - 4, 8) == expected


def pins_exceed_the_cache_and_reads_are_streamed(make):
    a, b = pair(make, cache_size="1M")
    files = publish(a, b, {"pinned": 3 * MIB, "other": MIB // 2, ".peerfsignore": 0})
    b.run("pin", b.path("pinned"))
    b.run("wait", "--pulled")
    eventually(lambda: b.status()["streaming"] == "cache_size", what="the status")
    assert read(b.path("other")) == files["other"]
    assert keeping.local(b, "other") == 0 and keeping.local(b, "pinned") == 3 * MIB
    write(a.path(".peerfsignore"), b"#" + b"-" * 3000 + b"\n*.tmp\n")
    # The full cache soon evicts their blocks again, so the store keeps the text.
    kept = b.status()["store"] + "/rules"
    eventually(lambda: read(kept) == read(a.path(".peerfsignore")), what="the ignore rules")
    write(b.path("new.tmp"), b"")
    assert is_ignored(b, "new.tmp")


def a_full_disk_stops_pins_but_not_reads(make):
    a, b = make("alpha"), make("beta")
    with small_store(b, "32m") as disk:
        b.run("config", "set", "folder.docs.keep_free", "8M")
        a.create()
        b.join(a.invite())
        files = keeping.put(a, b, {"read": 12 * MIB, "pinned": 12 * MIB})
        filler = fill(disk, 0)
        assert read(b.path("read")) == files["read"]
        assert keeping.local(b) == 0 and b.connected() == 1
        os.unlink(filler)
        fill(disk, 12 * MIB)
        b.run("pin", b.path("pinned"))
        eventually(lambda: keeping.local(b) and b.status()["no_room"], what="the end of the space")
        assert free_bytes(disk) >= 7.5 * MIB and b.status()["streaming"] == "keep_free"
        os.unlink(filler)
        eventually(lambda: keeping.local(b, "pinned") == 12 * MIB,
                   what="the rest of the pinned file")


def a_helper_stops_at_keep_free(make):
    a, server = make("alpha"), make("server")
    server.run("config", "set", "folder.docs.keep_free", "1000T")
    a.create()
    server.run("join", a.invite("--role", "helper"))
    write(a.path("f"), random.randbytes(2 * MIB))
    a.run("wait", "--pushed")
    a.run("wait", "--helper", code=4)
    assert server.status()["streaming"] == "keep_free"
    assert keeping.on_disk(server) == 0
    server.run("config", "set", "folder.docs.keep_free", "1M")
    eventually(lambda: keeping.on_disk(server) > 2 * MIB, what="the download")


def a_write_evicts_the_cache(make):
    a, b = make("alpha"), make("beta")
    with small_store(b, "32m"):
        b.run("config", "set", "folder.docs.keep_free", "1M")
        a.create()
        b.join(a.invite())
        publish(a, b, {f"f{i}": 3 * MIB for i in range(7)})
        b.run("fetch", b.dir)
        data = random.randbytes(8 * MIB)
        write(b.path("new"), data)
        eventually(lambda: read(a.path("new")) == data, what="the new file")
