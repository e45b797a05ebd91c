# SPDX-License-Identifier: MIT
"""Files through "peerfs web": downloads, uploads, search and sorting, at the level of HTTP."""

import http.client
import os
import stat
import struct
import unicodedata
import urllib.parse

import pytest

from daemons import alone
from devices import eventually, helper, pair, read, same, write
from webpage import Server, connect, hexed

REPLACE = {"If-Match": "*"}
PERSIAN = "نامه\u200cها ۱۴۰۳"


def ranges(make):
    a, b = pair(make)
    data = os.urandom(3 << 20)
    size = len(data)
    for name, contents in (("empty", b""), ("away", os.urandom(3 << 20)), ("f", data)):
        write(a.path(name), contents)
    eventually(lambda: [os.path.getsize(b.path(name)) for name in ("empty", "away", "f")]
               == [0, size, size])
    with Server(b) as server:
        link = server.link("docs/f")
        for asked, first, last in [("2000000-2100000", 2000000, 2100000), ("0-0", 0, 0),
                                   ("-7", size - 7, size - 1), (f"{size - 1}-", size - 1, size - 1),
                                   ("5-" + "9" * 30, 5, size - 1), ("-99999999", 0, size - 1)]:
            status, headers, body = server.get(link, {"Range": f"bytes={asked}"})
            assert (status, headers["Content-Range"]) == (206, f"bytes {first}-{last}/{size}")
            assert body == data[first:last + 1], asked
        for asked in (f"{size}-", "-0"):
            status, refusal, _ = server.get(link, {"Range": f"bytes={asked}"})
            assert (status, refusal["Content-Range"]) == (416, f"bytes */{size}")
        for asked in ("", "-", "9-1", "0-1,5-6", "x"):
            assert server.get(link, {"Range": f"bytes={asked}"})[::2] == (200, data), asked
        assert server.request("HEAD", link)[1]["Content-Length"] == str(size)
        assert server.get(server.link("docs/empty"), {"Range": "bytes=0-"})[::2] == (200, b"")

        resume = {"Range": "bytes=1-2", "If-Range": headers["ETag"]}
        assert server.get(link, resume)[::2] == (206, data[1:3])
        with open(b.path("f"), "wb", buffering=0) as file:
            file.write(b"still open")
            assert server.get(link, resume)[::2] == (200, b"still open")
            for stale in ({"Range": "bytes=1-"}, {"If-Match": headers["ETag"]}):
                assert server.get(link, stale)[0] == 412
            early = server.link("docs/f")
        eventually(lambda: not b.status()["files_unsealed"])
        assert server.get(early, {"Range": "bytes=6-"})[::2] == (206, b"open")
        assert server.get(link, {"Range": "bytes=6-"})[0] == 412
        assert server.get(link)[2] == b"still open"
        a.stop()
        b.stop_awaiting()
        status, _, body = server.get(server.link("docs/away"), {"Range": "bytes=-1"})
        assert status == 503 and b"cannot read the contents" in body, (status, body)


def versions_and_conflict_sides(make):
    a, b = pair(make)
    write(a.path("f"), b"base")
    same(a, b)
    b.run("pause")
    write(a.path("f"), b"alpha")
    write(b.path("f"), b"beta")
    eventually(lambda: not any(device.status()["files_unsealed"] for device in (a, b)))
    b.run("resume")
    same(a, b)
    with Server(a) as server:
        conflict, = server.call("conflicts", folder="docs")["conflicts"]
        versions = server.call("versions", path_hex=hexed("docs/f"))["versions"]
        for sides in ([conflict, conflict["with"], conflict["base"]], versions):
            links = [server.link("docs/f", inode=s["inode"], version=s["version"]) for s in sides]
            assert sorted(server.get(link)[2] for link in links) == [b"alpha", b"base", b"beta"]
        for name in os.listdir(a.dir):
            assert server.get(server.link(f"docs/{name}"))[2] == read(a.path(name))


@pytest.mark.slow(6)
def stalled_downloads(make):
    """They are limited in number, survive a restart, keep their version, and never end short."""
    a = alone(make)
    data = os.urandom(1 << 20) * 24
    write(a.path("f"), data)
    eventually(lambda: not a.status()["files_unsealed"])
    with Server(a) as server:
        link, replies = server.link("docs/f"), []
        for connection in (connections := [connect(server.port) for _ in range(13)]):
            connection.request("GET", link)
            replies.append(connection.getresponse())
        assert [reply.status for reply in replies] == [200] * 12 + [503]
        write(a.path("f"), b"new")
        a.run("daemon", "restart")
        assert replies[0].read() == data
        a.stop()
        with pytest.raises((http.client.IncompleteRead, ConnectionResetError)):
            replies[1].read()
        for connection in connections:
            connection.close()


def files_stay_data(make):
    a = alone(make)
    hostile = os.fsdecode(b'a";\r\nSet-Cookie: x=%41\xff\xe2\x80\xae.html')
    with Server(a) as server:
        for name, kind, saved in [
                (hostile, "application/octet-stream", 'a";__Set-Cookie: x=%41__.html'),
                ("a.js", "application/octet-stream", None), ("é" * 127, None, None),
                (PERSIAN + ".SVG", "image/svg+xml", None)]:
            write(a.path(name), b"<script>alert(1)</script>")
            link = server.link(a.path(name))
            status, headers, _ = server.get(link)
            assert status == 200 and "Set-Cookie" not in headers
            assert headers["Content-Type"] == (kind or "application/octet-stream")
            assert headers["Content-Security-Policy"].startswith("sandbox allow-downloads;")
            assert headers["X-Content-Type-Options"] == "nosniff"
            assert headers["Content-Disposition"] == \
                "attachment; filename*=UTF-8''" + urllib.parse.quote(saved or name)
        assert server.token not in link
        assert server.get(link.lower())[0] == 200  # a proxy may encode the name differently
        for forged in (link.replace(hexed(name), hexed("a.js")), link + "/", link[:40], "/file/",
                       link.replace("/0.0/", "/1.1/"), link[:6] + "f" + link[7:]):
            assert server.request("GET", forged)[0] == 403, forged
        for site in ("cross-site", "same-site"):
            assert server.get(link, {"Sec-Fetch-Site": site})[0] == 403


def no_way_out_of_the_folder(make):
    a = alone(make)
    outside = os.path.join(a.home, "outside")
    os.mkdir(outside)
    write(f"{outside}/secret", b"secret")
    os.symlink(outside, a.path("dir-link"))
    os.symlink(f"{outside}/secret", a.path("link"))
    os.mkfifo(a.path("fifo"))
    os.mkdir(a.path("dir"))
    with Server(a) as server:
        for path in ("docs/link", "docs/dir-link/secret", "docs/dir-link/new", "docs/fifo", "docs",
                     "docs/dir", "docs/..", "docs/../alpha/outside/secret", f"{outside}/secret",
                     f"docs/{outside}/secret", "docs/" + "n" * 256, "docs/x\0y", "docs/", ""):
            assert "url" not in server.call("file", path_hex=hexed(path)), path
            assert server.put(path, b"", REPLACE) == 403, path
    assert os.listdir(outside) == ["secret"] and read(f"{outside}/secret") == b"secret"


@helper
def begin_upload(server, name, headers):
    """Wait until the upload is admitted, and send the first half."""
    connection = connect(server.port)
    connection.request("PUT", f"/api/upload/{hexed('docs/' + name)}", None,
                       {**server.authorization, **headers, "Content-Length": "200000",
                        "Expect": "100-continue"})
    assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
    connection.send(b"x" * 100000)
    return connection


@helper
def check_uploads(server, a):
    def wait_until_closed():
        eventually(lambda: not a.status()["files_unsealed"])

    data = os.urandom(1 << 20)
    assert server.put("docs/f", data) == 201 and read(a.path("f")) == data
    os.chmod(a.path("f"), 0o750)
    assert server.put("docs/f", b"") == 409
    wait_until_closed()
    for name in ("f", "new"):
        begin_upload(server, name, REPLACE).close()
        wait_until_closed()
        assert os.listdir(a.dir) == ["f"] and read(a.path("f")) == data
    assert server.put("docs/f", b"second", REPLACE) == 201
    assert (read(a.path("f")), stat.S_IMODE(os.stat(a.path("f")).st_mode)) == (b"second", 0o750)
    wait_until_closed()
    assert [v["size"] for v in a.json("versions", a.path("f"))["versions"]] == [6, len(data)]

    connection = begin_upload(server, "late", {})
    write(a.path("late"), b"came first")
    connection.send(b"x" * 100000)
    assert connection.getresponse().status == 409 and read(a.path("late")) == b"came first"
    connection.close()
    wait_until_closed()
    assert sorted(os.listdir(a.dir)) == ["f", "late"]
    assert [entry["state"] for entry in a.json("versions", a.dir)["ended"]] == ["replaced"]


def uploads(make):
    a, b = pair(make)
    with Server(a) as server:
        check_uploads(server, a)
        same(a, b)
        for device in (a, b):
            changes = [(os.path.basename(change["path"]), change["change"])
                       for change in device.json("changes", device.dir)["changes"]]
            assert changes == [("late", "created"), ("f", "modified"), ("f", "created")], changes
        assert server.put("docs/empty", b"") == 201 and read(a.path("empty")) == b""
        assert server.put("docs/huge", None, {"Content-Length": str(1 << 60)}) == 507
        assert server.put("docs/huge", None, {"Transfer-Encoding": "chunked"}) == 411
        assert server.put("docs/other", b"", {"Authorization": ""}) == 403
        a.run("umount", "docs")
        assert server.put("docs/other", b"") == 201 and not os.listdir(a.dir)


def an_upload_keeps_the_acl(make):
    a = make("alpha")
    a.run("config", "set", "folder.docs.owner", "preserve")
    a.create()
    write(a.path("f"), b"old")
    entries = [(1, 6, -1), (2, 6, os.getuid()), (4, 0, -1), (16, 6, -1), (32, 0, -1)]
    acl = struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *entry) for entry in entries)
    os.setxattr(a.path("f"), "system.posix_acl_access", acl)
    with Server(a) as server:
        assert server.put("docs/f", b"new", REPLACE) == 201
    assert os.getxattr(a.path("f"), "system.posix_acl_access") == acl


@helper
def search(server, words, after=""):
    answer = server.call("search", path_hex=hexed("docs"), words=words, after_hex=after)
    names = [entry["name"] for entry in answer["entries"]]
    return names + search(server, words, answer["after_hex"]) if answer["more"] else names


def searching(make):
    a = alone(make)
    decomposed = unicodedata.normalize("NFD", "Résumé 한글")
    family = "👨\u200d👩\u200d👧"
    flag = "🏴\U000e0067\U000e0062\U000e0065\U000e006e\U000e0067\U000e007f"
    os.makedirs(a.path("a", "b"))
    for name in ("a/b/Invoice 1.pdf", decomposed, "STRASSE", "ΟΔΟΣ", PERSIAN, family, flag,
                 "Łódź", "smørrebrød", "l’été – 2", "pay\u200dpal", os.fsdecode(b"\xffLatin")):
        write(a.path(name), b"")
    many = ["x"] + [f"x/x{k:02}{below}" for k in range(70) for below in ("", "/x", "/x/x")]
    for name in many:
        os.mkdir(a.path(name))
    with Server(a) as server:
        for words, found in [("invoice", "a/b/Invoice 1.pdf"), (" PDF  inv", "a/b/Invoice 1.pdf"),
                             ("RÉSUMÉ", decomposed), ("resume 한", decomposed),
                             ("lodz", "Łódź"), ("ŁÓD", "Łódź"), ("smorrebrod", "smørrebrød"),
                             ("straße", "STRASSE"), ("l'été -", "l’été – 2"),
                             ("οδος", "ΟΔΟΣ"), ("نامهها 1403", PERSIAN), ("👩", family), ("🏴", flag),
                             ("paypal", r"pay\u200dpal"), ("latin", r"\xffLatin")]:
            assert search(server, words) == [found], words
        assert search(server, "nothing") == [] and search(server, "X") == many
        assert search(server, "x", hexed("x/x68 gone/x")) == many[-3:]
        for position in ("/", "x//", "x/x00/", "n" * 4000):
            assert set(search(server, "x", hexed(position))) <= set(many)


def sorting_and_true_sizes(make):
    a = alone(make)
    files = ["apple.txt", "apple 2.txt", "Apple 03.txt", "apple 10.txt", "Éclair", "Zebra"]
    directories = [f"z{k}" for k in range(100)]
    for k, name in enumerate(files):
        write(a.path(name), b"x" * (10 - k))
        os.utime(a.path(name), (0, 1000 + (k + 1) % len(files)))
    for name in directories:
        os.mkdir(a.path(name))
    for k in range(120):
        write(a.path("z7", str(k)), b"xx")
    with Server(a) as server:
        def names(**order):
            pages = [server.call("list_sorted", path_hex=hexed("docs"), skip=skip, **order)
                     for skip in (0, 100)]
            assert [page["more"] for page in pages] == [True, False]
            return [entry["name"] for page in pages for entry in page["entries"]]

        assert names() == directories + files
        assert names(descending=True) == directories[::-1] + files[::-1]
        assert names(sort="size")[99:] == ["z7"] + files[::-1]
        assert names(sort="modified")[100:] == files[-1:] + files[:-1]
        assert server.call("list_sorted", path_hex=hexed("docs"), sort="colour")["exit"] == 2
        entry, = server.call("list_entry", path_hex=hexed("docs/z7"))["entries"]
        assert (entry["whole"], entry["files"], entry["size"]) == (True, 120, 240)
