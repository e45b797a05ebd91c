# SPDX-License-Identifier: MIT
"""A copy to or from a guest reads only the chunks that differ from the version that crossed last.

SEED repeats the random case.
"""

import hashlib
import json
import os
import random
import socket

import pytest

import control
from devices import FULL, eventually, helper, read, write
from exchanges import Share, put

MIB = 1 << 20


@helper
def share_files(make, files):
    ann = make("ann")
    ann.create()
    put(ann.path("job"), files)
    s = Share(ann, make("dan"), "job")
    await_same(s, files)
    return s


@helper
def await_same(share, files):
    def digests(side):
        return [hashlib.md5(read(side(name))).hexdigest() for name in files]

    wanted = [hashlib.md5(contents).hexdigest() for contents in files.values()]
    for side in share.ours, share.theirs:
        eventually(lambda: digests(side) == wanted, pause=0.5)


@helper
def overwrite(path, contents, offset, data):
    """Write to a file and to its expected contents."""
    contents.extend(bytes(max(offset - len(contents), 0)))
    contents[offset:offset + len(data)] = data
    with open(path, "r+b") as f:
        f.seek(offset)
        f.write(data)


@helper
def change(rng, path, contents):
    kind, offset = rng.randrange(7), rng.randrange(len(contents))
    data = rng.randbytes(rng.choice((1, 4096, 100_000, 700_000)))
    if kind < 3:
        overwrite(path, contents, offset, data)
    elif kind == 3:  # an append, perhaps after a hole
        overwrite(path, contents, len(contents) + rng.choice((0, 0, MIB)), data)
    elif kind == 4:
        del contents[max(offset, MIB):]
        os.truncate(path, len(contents))
    elif kind == 5:  # Equal chunks at other offsets are a difference.
        overwrite(path, contents, 0, contents[MIB // 2:MIB] + contents[:MIB // 2])
    else:
        contents[offset:offset + rng.choice((0, len(data)))] = data
        write(path + ".new", contents)
        os.rename(path + ".new", path)


@pytest.mark.slow(5)
def random_changes_give_the_source(make):
    seed = int(os.environ.get("SEED", os.environ.get("PEERFS_COMMIT_SEED", "0")))
    rng = random.Random(seed)
    files = {name: bytearray(rng.randbytes(size))
             for name, size in (("a", MIB), ("b", 2 * MIB), ("c", 5 * MIB))}
    s = share_files(make, files)
    for _ in range(40 if FULL else 5):
        for name, contents in files.items():
            path = rng.choice((s.ours, s.theirs))(name)
            for _ in range(rng.randrange(1, 4)):
                change(rng, path, contents)
        await_same(s, files)


@helper
def bytes_written(device):
    """Count what the daemon has written to files, and to the exchange."""
    return int(read(f"/proc/{device.pid()}/io").split()[3])


@pytest.mark.slow(3)
def a_small_change_costs_little(make):
    files = {"f": bytearray(os.urandom(16 * MIB))}
    s = share_files(make, files)
    for side, mebibytes in (s.ours, 5), (s.ours, 7), (s.theirs, 9), (s.theirs, 16):
        offset = mebibytes * MIB
        before, other = bytes_written(s.owner), s.theirs if side == s.ours else s.ours
        overwrite(side("f"), files["f"], offset, os.urandom(4096))
        eventually(lambda: page_at(other("f"), offset) == files["f"][offset:offset + 4096])
        assert bytes_written(s.owner) - before < 4 * MIB
    await_same(s, files)

    def edited():
        request = {"name": s.folder, "directory": root, "path": ""}
        entry, = control.call(s.owner.home, "tree_list", request)["parameters"]["entries"]
        return entry.get("edited", False)

    root = control.call(s.owner.home, "file_info", {"path": s.folder})["parameters"]["id"]
    assert edited()
    overwrite(s.ours("f"), files["f"], 0, b"x")
    await_same(s, files)
    assert not edited()


@helper
def page_at(path, offset):
    with open(path, "rb") as f:
        return os.pread(f.fileno(), 4096, offset)


def invalid_ranges_change_nothing(make):
    ann = make("ann")
    ann.create()
    os.mkdir(ann.path("d"))
    write(ann.path("d/f"), b"0123456789")
    path = f"{ann.folder_name}/d/f"
    version = control.call(ann.home, "file_info", {"path": path})["parameters"]["version"]
    within = control.call(ann.home, "file_info", {"path": path[:-2]})["parameters"]["id"]

    def upload(ranges, size=10, **more):
        parameters = {"path": path, "size": size, "replace": True, "ranges": ranges,
                      "within": within, "version": version, **more}
        ours, theirs = socket.socketpair()
        with control.connect(ann.home) as client, ours, theirs:
            ours.sendall(b"abc")
            request = json.dumps({"method": "upload", "parameters": parameters}).encode()
            socket.send_fds(client, [request + b"\0"], [theirs.fileno()])
            return json.loads(client.recv(1 << 16)[:-1])["parameters"].get("text", "")

    for ranges in [[9, 2]], [[-1, 1]], [[0, 0]], [[2, 1], [1, 1]], [[2**63 - 1] * 2], [7], "all":
        assert "ranges are invalid" in upload(ranges)
    assert "ranges are invalid" in upload([[11, 1]], size=12)
    assert "ranges are invalid" in upload([], size=12)
    assert "has changed" in upload([[0, 1]], version="1.1")
    assert read(ann.path("d/f")) == b"0123456789"
    assert upload([[1, 1], [9, 2]], size=11) == ""
    eventually(lambda: read(ann.path("d/f")) == b"0a2345678bc")
