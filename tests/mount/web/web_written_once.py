# SPDX-License-Identifier: MIT
"""An upload of a large file bypasses the data log and the partial upload, unless it has to wait."""

import os
import time
import urllib.parse

import pytest

from devices import eventually, helper, pair, read, same, write
from processes import grows
from uploads import MIB, begin_put, checksum_of, partial_sizes
from webpage import Gateway, Server, hexed

PAUSE_SECONDS = 5  # after which the daemon stops importing


@helper
def pack_bytes(device):
    packs = os.path.join(device.status("docs")["store"], "packs")
    return sum(len(read(entry.path).rstrip(b"\0")) for entry in os.scandir(packs))


@helper
def copies_written(device, prepare, send):
    """Return how often the daemon writes the bytes of prepare() in an upload without a pause."""
    def was_quick():
        data, began = prepare(), time.monotonic()
        results.append(grows(device.pid(), "wchar", lambda: upload(data)) / len(data))
        return time.monotonic() - began < PAUSE_SECONDS

    def upload(data):
        path = send(data, {"Peerfs-Checksum": checksum_of(data)})
        eventually(lambda: os.getxattr(path, "user.peerfs.state") == b"local")
        sent.append((path, data))

    results, sent = [], []
    eventually(was_quick)
    assert read(sent[-1][0]) == sent[-1][1]
    return results[-1]


@helper
def new_bytes():
    return os.urandom(4 * MIB + 5)


@pytest.mark.slow(2)
def the_store_writes_it_once(make):
    a = make("alpha")
    a.create()
    with Gateway(a, "--uploads") as gateway:
        phone, link = gateway.phone(), a.json("link", a.dir, "--receive")
        route = urllib.parse.urlsplit(link["url"]).path

        def put(name, data, headers):
            assert phone.put(f"docs/{name}", data, headers) == 201
            return a.path(name)

        def from_outsider(data, headers):
            name = data[:8].hex()
            assert gateway.request("PUT", f"{route}/{hexed(name)}", data, headers)[0] == 201
            return a.path(link["path"].removeprefix("docs/"), name)

        for send in (lambda data, _: put(data[:8].hex(), data, {}),
                     lambda data, headers: put(data[:8].hex(), data, headers), from_outsider):
            assert 1 <= copies_written(a, new_bytes, send) <= 1.1


@pytest.mark.slow(2)
def a_replacement_reuses_the_chunks_of_another_device(make):
    a, b = pair(make)
    a.run("keep", "docs", "all")

    def edited():
        write(b.path("video"), old := new_bytes() + new_bytes())
        b.run("wait", b.path("video"), "--copies", "1")
        return b"a new title" + old

    with Server(a) as server:
        def replace(data, headers):
            assert server.put("docs/video", data, headers | {"If-Match": "*"}) == 201
            return a.path("video")

        write(a.path("video"), b"old")
        assert 1 <= copies_written(a, new_bytes, replace) <= 1.1
        same(a, b)
        assert copies_written(a, edited, replace) < 0.5
    eventually(lambda: read(b.path("video")).startswith(b"a new title"))
    assert read(b.path("video")) == read(a.path("video"))


def a_sender_may_pause(make):
    a, b = pair(make)
    data, pause_at = os.urandom(3 * MIB), 2 * MIB + 7
    with Server(a) as server:
        def begin(name, headers):
            return begin_put(server, f"/api/upload/{hexed(f'docs/{name}')}", len(data),
                             server.authorization | headers)

        other = os.urandom(len(data))
        with begin("video", {}) as upload:
            upload.send(data[:pause_at])
            eventually(lambda: pack_bytes(a) >= MIB, what="the end of the import")
            assert os.listdir(a.dir) == []
            upload.send(data[pause_at:])
            assert upload.getresponse().status == 201
        with begin("resumable", {"Peerfs-Checksum": checksum_of(other)}) as upload:
            upload.send(other[:pause_at])
            eventually(lambda: partial_sizes(a) == [pause_at])
            upload.send(other[pause_at:])
            assert upload.getresponse().status == 201
    same(a, b)
    assert read(b.path("video")) == data and read(b.path("resumable")) == other


@pytest.mark.slow(2)
def bytes_that_were_imported_can_be_resumed(make):
    a = make("alpha")
    a.create()
    size, cut_at = 6 * MIB, 5 * MIB + 7
    with Server(a) as server:
        def begin(name, data):
            return begin_put(server, f"/api/upload/{hexed(f'docs/{name}')}", size,
                             server.authorization | {"Peerfs-Checksum": checksum_of(data)})

        def resume(name, data, least):
            def has_ended():
                found.update(server.call("upload_check", path_hex=hexed(f"docs/{name}"),
                                         size=size, checksum=checksum_of(data)))
                return "offset" in found

            found = {}
            eventually(has_ended)
            offset = found["offset"]
            assert offset >= least
            headers = {"Peerfs-Checksum": checksum_of(data), "Peerfs-Offset": str(offset)}
            assert server.put(f"docs/{name}", data[offset:], headers) == 201
            assert read(a.path(name)) == data

        for name in "cut", "restarted":
            before = pack_bytes(a)
            with begin(name, data := os.urandom(size)) as upload:
                upload.send(data[:cut_at])
                eventually(lambda: pack_bytes(a) >= before + MIB or partial_sizes(a) == [cut_at])
                if name == "restarted":
                    a.run("daemon", "restart")
            resume(name, data, MIB)
        with begin("taken", data) as upload:
            write(a.path("taken"), b"first")
            upload.send(data)
            assert upload.getresponse().status == 409
        resume("elsewhere", data, size)
        with begin("damaged", data) as upload:
            upload.send(data[:-1] + bytes([data[-1] ^ 1]))
            assert upload.getresponse().status == 409
    assert not os.path.exists(a.path("damaged")) and partial_sizes(a) == []


def a_helper_gets_no_blocks_of_an_outsiders_unfinished_file(make):
    a, data, cut_at = make("alpha"), os.urandom(6 * MIB), 5 * MIB
    a.create()
    make("server").run("join", a.invite("--role", "helper"))
    eventually(lambda: a.connected() == 1)
    with Gateway(a, "--uploads") as gateway:
        route = urllib.parse.urlsplit(a.json("link", a.dir, "--receive")["url"]).path
        with begin_put(gateway, f"{route}/{hexed('video')}", len(data),
                       {"Peerfs-Checksum": checksum_of(data)}) as upload:
            upload.send(data[:cut_at])
            eventually(lambda: partial_sizes(a) == [cut_at])
    assert pack_bytes(a) < MIB


def the_blocks_of_a_cut_upload_are_soon_freed(make):
    a = make("alpha")
    a.create()
    with Server(a) as server:
        for _ in range(2):  # The collection that follows a start can explain only one round.
            with begin_put(server, f"/api/upload/{hexed('docs/video')}", 8 * MIB,
                           server.authorization) as upload:
                upload.send(os.urandom(7 * MIB))
                eventually(lambda: a.status()["pack_bytes"] >= MIB)
            eventually(lambda: a.status()["pack_bytes"] < MIB)
