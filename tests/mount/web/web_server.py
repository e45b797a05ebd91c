# SPDX-License-Identifier: MIT
"""The server of "peerfs web": who may use it, what it exposes, and names that are not text."""

import json
import os
import re
import shutil
import socket
import stat
import subprocess

import pytest

from devices import PATIENCE, SOURCE, eventually, free_port, helper, pair, read, same, write
from machine import User
from saving import append
from small_disks import small_disk
from watching import ask_daemon
from webpage import Server, hexed, request

NOT_UTF8 = os.fsdecode(b"caf\xe9 \xff\xe2\x80\xae\n")
NOT_UTF8_SHOWN = r"caf\xe9 \xff\u202e\u000a"


@helper
def status_of(server, path="/api/overview", method="POST", body="{}", **headers):
    return request(server.port, method, path, body, {**server.authorization, **headers})[0]


@helper
def name_of(entry):
    return os.fsdecode(bytes.fromhex(entry["name_hex"])) if "name_hex" in entry else entry["name"]


@helper
def entries(device, path, **parameters):
    """Return all entries of a directory by their names, and the number of pages."""
    found, pages, after = [], 0, ""
    while True:
        page = ask_daemon(device, "list", path_hex=hexed(path), after_hex=after, **parameters)
        found += page["entries"]
        pages += 1
        if not page["more"]:
            assert len(set(map(name_of, found))) == len(found)
            return {name_of(entry): entry for entry in found}, pages
        assert 0 < len(page["entries"]) <= 100
        after = hexed(name_of(found[-1]))


def token_host_and_origin(make):
    a = make("alpha")
    a.create()
    with Server(a) as server, Server(a) as other:
        own = f"127.0.0.1:{server.port}"
        assert len(server.token) == 64 and server.token != other.token
        assert status_of(server) == 200
        assert status_of(server, Origin=f"http://{own}") == 200
        assert status_of(server, Host=f"localhost:{server.port}") == 200
        for token in ("", server.token[:-1], server.token + "0", other.token):
            assert status_of(server, Authorization=f"Bearer {token}") == 403, token
        assert request(server.port, "POST", f"/api/overview?token={server.token}", "{}",
                       {"Cookie": f"token={server.token}"})[0] == 403
        for host in ("", "127.0.0.1", f"127.0.0.1:{other.port}", f"{own}.example.org",
                     f"example.org:{server.port}"):
            assert status_of(server, Host=host) == 403, host
            assert status_of(server, "/", "GET", None, Host=host) == 403, host
        for origin in ("null", "", f"https://{own}", f"http://{own}0", "http://example.org",
                       f"http://127.0.0.1:{other.port}"):
            assert status_of(server, Origin=origin) == 403, origin
        with pytest.raises(ConnectionRefusedError):
            socket.create_connection(("127.0.0.2", server.port))


def only_the_page_and_its_operations(make):
    a = make("alpha")
    a.create()
    write(a.path("page.html"), b"<script></script>")
    directory = os.path.join(SOURCE, "data", "web")
    with Server(a) as server:
        for name in set(os.listdir(directory)) - {"README.md", "Makefile.inc"}:
            status, _, body = request(server.port, "GET", f"/{name}")
            assert (status, body) == (200, read(os.path.join(directory, name))), name
        for method, path, expected in [("GET", "/", 200), ("GET", "/README.md", 404),
                                       ("GET", "/../index.html", 404), ("POST", "/", 405),
                                       ("GET", a.path("page.html"), 404), ("POST", "/api/x", 403)]:
            status, headers, _ = request(server.port, method, path)
            policy = headers["Content-Security-Policy"]
            assert status == expected, path
            assert "default-src 'none'" in policy and "frame-ancestors 'none'" in policy
            assert "unsafe" not in policy and "*" not in policy
            assert headers["X-Content-Type-Options"] == "nosniff" and "Set-Cookie" not in headers
        assert status_of(server, method="GET", body=None) == 404
        for operation in ("stop", "restart", "purge", "status", "past_read", ""):
            assert status_of(server, f"/api/{operation}") == 404, operation
        for body in ("", "[]", "{", "[" * 100000):
            assert status_of(server, body=body) == 400
        for path in (None, 7, "", "2f0", "zz", "2f00", hexed("--help"), "2f" * 5000):
            assert server.call("pin", path=path)["exit"] == 2, path
        assert server.act("until", device="--help", date="never", folder="docs")["exit"] == 10
        assert server.act("invite", role="admin", folder="docs")["exit"] == 2
        assert server.act("pin", path=a.home)["exit"] == 10
        assert server.call("list_sorted", path_hex=hexed(a.home))["exit"] == 10


def only_a_new_device_starts_the_daemon(make):
    a = make("alpha")
    shutil.rmtree(os.path.join(a.home, "data"))  # the key; the loopback configuration stays
    with Server(a):
        assert a.json("status")["folders"] == []
    a.create()
    a.stop()
    a.run("web", code=5)


def token_stays_out_of_arguments_and_logs(make):
    a = make("alpha")
    a.create()
    a.run("web", "--port", "65536", code=2)
    browser, port = os.path.join(a.home, "browser"), free_port()
    write(browser, b'#!/bin/sh\necho "$@" >"$0.tmp" && mv "$0.tmp" "$0.arguments"\n')
    os.chmod(browser, 0o700)
    with subprocess.Popen([a.program, "web", "--port", str(port)], stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT, env=dict(a.environ, BROWSER=browser)) as web:
        try:
            eventually(lambda: read(browser + ".arguments"), what="the browser")
            redirect = read(browser + ".arguments").strip()
            assert stat.S_IMODE(os.stat(redirect).st_mode) == 0o600
            token = re.search(rb"url=http://127.0.0.1:%d/#token=(\w+)" % port, read(redirect))[1]
            assert request(port, "POST", "/api/overview", "{}",
                           {"Authorization": b"Bearer " + token})[0] == 200
            answer = json.loads(a.run("web", "--port", str(port), "--json", code=1))
            assert "Choose another port" in answer["error"]
        finally:
            web.terminate()
        output = web.communicate(timeout=PATIENCE)[0]
    assert web.returncode == 0 and not os.path.exists(redirect)
    assert redirect in output and token not in output + redirect + read(a.log)


def overview_agrees_with_status(make):
    """It has the problems of the command, and recovers when the daemon comes back."""
    a = make("alpha")
    a.create()
    write(a.path("file"), bytes(range(256)) * 100)
    eventually(lambda: not a.status()["files_unsealed"])
    with Server(a) as server:
        first, = server.call("overview", first_paint=True)["folders"]
        assert first["checking"] and "safe" not in first["verdict_text"]
        folder, = server.call("overview")["folders"]
        assert folder["problems"] == a.status()["problems"] and folder["problems"]
        assert folder["verdict_text"] == "not shared yet, and not safe"
        a.stop()
        eventually(lambda: server.call("overview").get("exit") == 5)
        assert "peerfs daemon start" in server.act("pin", path=a.dir)["errors"][0]
        a.start()
        assert server.call("overview")["pid"] == a.pid()


def listing_is_paged(make):
    a = make("alpha")
    a.create()
    names = sorted([f"f{k}" for k in range(230)] + ["f", "g", NOT_UTF8], key=os.fsencode)
    for name in names:
        write(a.path(name), b"x")
    with Server(a) as server:
        listed, pages = entries(a, a.dir)
        assert list(listed) == names
        assert pages >= 3 and listed[NOT_UTF8]["size"] == 1
        for prefix in ("f", "f1", "f229", "e", "h"):
            assert list(entries(a, a.dir, prefix_hex=hexed(prefix))[0]) == \
                [name for name in names if name.startswith(prefix)], prefix
        assert server.call("list_sorted", path_hex=hexed(a.path("f")))["exit"] == 10
        assert ask_daemon(a, "list", path_hex=hexed(a.dir), prefix_hex="61" * 256)["exit"] == 2
        # One hundred directories have a share of one hundred files each.
        for k in range(100):
            os.makedirs(a.path("dirs", str(k)))
        for name in names[:100]:
            os.rename(a.path(name), a.path("dirs", "0", name))
        for name in names[100:]:
            os.rename(a.path(name), a.path("dirs", "1", name))

        def sums():  # they also have a time limit, which a busy machine can reach
            listed = entries(a, a.path("dirs"))[0]
            return [(listed[k]["whole"], listed[k]["files"]) for k in "01"]

        eventually(lambda: sums() == [(True, 100), (False, 101)], what="the sums")


def names_that_are_not_text(make):
    """Such a file, in such a directory, can be pinned, evicted, compared and restored."""
    a, b = pair(make)
    directory, path = b.path(NOT_UTF8), b.path(NOT_UTF8, NOT_UTF8)
    os.mkdir(a.path(NOT_UTF8))
    a.run("keep", "docs", "all")
    text = b"\t<b>\xff\xe2\x80\xae\x1b\r\n"
    for contents in (text, b"\0", b"x" * (1 << 20) + b"x", os.urandom(50000)):
        write(a.path(NOT_UTF8, NOT_UTF8), contents)
        a.run("wait", "--pushed")
    with Server(b) as server:
        def state():
            entry, = server.call("list_sorted", path_hex=hexed(directory))["entries"]
            assert (entry["name"], entry["name_hex"]) == (NOT_UTF8_SHOWN, hexed(NOT_UTF8))
            return entry["local"], entry["copies"], entry["pin"]

        eventually(lambda: os.path.getsize(path) == 50000 and state() == (0, 1, "auto"))
        assert server.act("pin", path=path)["exit"] == 0
        eventually(lambda: state() == (50000, 1, "keep"))
        assert "1 file is pinned" in server.act("evict", path=path)["errors"][0]
        assert server.act("unpin", path=path)["exit"] == 0
        assert server.act("evict", path=path)["exit"] == 0 and state() == (0, 1, "auto")

        versions = server.call("versions", path_hex=hexed(path))["versions"]
        large, binary, first = (
            server.call("contents", path_hex=hexed(b.dir), inode=v["inode"], version=v["version"])
            for v in versions[1:])
        assert "too large" in large["error"] and "not text" in binary["error"]
        assert first == {"lines": "\t<b>\\xff\\u202e\\u001b\r\n"}
        os.unlink(path)
        assert "error" not in server.call("put_back", path_hex=hexed(path))
        assert read(path) == contents
        same(a, b)


@helper
def conflicts_of(server):
    return server.call("conflicts", folder="docs")["conflicts"]


@helper
def resolve(server, device, conflict, keep):
    return server.call("resolve", path=hexed(device.dir) + conflict["path_hex"], keep=hexed(keep),
                       fingerprint=conflict["fingerprint"])


@helper
def assert_outdated(answer):
    assert answer["exit"] == 8 and "since the page showed" in answer["error"], answer


def resolving_needs_the_versions_shown(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    write(a.path(NOT_UTF8), b"base\n")
    same(a, b, c)
    for device in (b, c):
        device.run("pause")
    for device, text in ((a, b"a\n"), (b, b"b\n"), (c, b"c\n")):
        append(device.path(NOT_UTF8), text)
    b.run("resume")
    same(a, b)
    with Server(a) as server:
        for name in os.listdir(b.dir):  # each side in turn
            shown, = conflicts_of(server)
            append(b.path(name), b"FRESH\n")
            same(a, b)
            assert_outdated(resolve(server, a, shown, "base"))
            assert read(a.path(name)).endswith(b"FRESH\n")

        shown, = conflicts_of(server)
        with open(a.path(NOT_UTF8), "ab", buffering=0) as file:
            file.write(b"not a version yet\n")
            assert "is being written" in resolve(server, a, shown, "base")["error"]
        same(a, b)

        shown, = conflicts_of(server)
        c.run("resume")  # a third side
        same(a, b, c)
        assert_outdated(resolve(server, a, shown, "base"))

        shown, _ = conflicts_of(server)
        assert resolve(server, a, {**shown, "fingerprint": None}, "base")["exit"] == 2
        write(b.path("unrelated"), b"")
        same(a, b, c)
        assert resolve(server, a, shown, "both")["exit"] == 0
        assert not conflicts_of(server)
        assert_outdated(resolve(server, a, shown, "base"))


@helper
def fill(owner, other, *directories):
    """Create directories whose removal by the other device is a mass change."""
    for directory in directories:
        os.mkdir(owner.path(directory))
        for k in range(1050):
            write(owner.path(directory, str(k)), b"x")
    eventually(lambda: other.status()["files"] == 1050 * len(directories))


@helper
def present_decision(server, device):
    eventually(lambda: device.status()["alerts"] or device.status()["set_aside"])
    server.act("unpin", path=device.dir)  # after an action, the overview is a new one
    return server.call("overview")["folders"][0]["decisions"][0]


@helper
def decide(server, verb, decision):
    return server.call(verb, device=hexed(decision["device"]), folder=hexed("docs"),
                       fingerprint=decision["fingerprints"][verb])


@pytest.mark.slow(10)
def deciding_needs_the_alert_shown(make):
    a, b = pair(make, brake="warn")
    fill(b, a, "first", "second")
    with Server(b) as server:
        def alert_after_removing(directory):
            shutil.rmtree(a.path(directory))
            eventually(lambda: not os.path.exists(b.path(directory)))
            return present_decision(server, b)

        first = alert_after_removing("first")
        assert decide(server, "accept", first)["exit"] == 0
        eventually(lambda: not a.status()["alerts"])
        second = alert_after_removing("second")
        for verb in ("accept", "reject"):
            assert_outdated(decide(server, verb, first))
        assert decide(server, "reject", second)["exit"] == 0
        eventually(lambda: len(os.listdir(b.path("second"))) == 1050)


@pytest.mark.slow(10)
def restoring_everything_ends_the_alert(make):
    a, b = pair(make, brake="warn")
    write(b.path("notes"), b"notes")
    count = 1050
    os.mkdir(b.path("photos"))
    for k in range(count):
        write(b.path("photos", str(k)), b"x")
    eventually(lambda: a.status()["files"] == count + 1)
    os.unlink(a.path("notes"))
    shutil.rmtree(a.path("photos"))
    eventually(lambda: not os.listdir(b.dir) and b.status()["alerts"])
    with Server(b) as server:
        assert "error" not in server.call("put_back", path_hex=hexed("docs/notes"))
        assert b.status()["alerts"] and os.listdir(b.dir) == ["notes"]
        assert "error" not in server.call("put_back", path_hex=hexed("docs/photos"))
    eventually(lambda: not b.status()["alerts"] and not a.status()["alerts"])
    eventually(lambda: len(os.listdir(a.path("photos"))) == count)


@pytest.mark.full
def accepting_does_not_undo_a_rejection(make):
    a, b = pair(make, brake="yes")
    fill(b, a, "many")
    shutil.rmtree(a.path("many"))
    with Server(b) as server:
        held = present_decision(server, b)
        assert decide(server, "reject", held)["exit"] == 0
        assert_outdated(decide(server, "accept", held))


def undelete_leaves_a_new_file_alone(make):
    a = make("alpha")
    a.create()
    for contents in (b"old", b"new"):
        write(a.path("f"), contents)
        eventually(lambda: not a.status()["files_unsealed"])
    with Server(a) as server:
        assert server.call("put_back", path_hex=hexed(a.path("f")))["exit"] == 8
    assert read(a.path("f")) == b"new"


def pin_says_why_nothing_is_fetched(make):
    a, b = pair(make)
    os.mkdir(a.path("dir"))
    write(a.path("dir", "f"), os.urandom(300000))
    eventually(lambda: os.path.getsize(b.path("dir", "f")) == 300000)
    a.stop()
    eventually(lambda: not b.connected())
    with Server(b) as server:
        for path in (b.path("dir", "f"), b.path("dir")):
            line = server.act("pin", path=path)["output"][-1]
            assert "cannot be fetched yet: no other computer is connected" in line, line
        b.run("pause")
        assert "the folder is paused" in server.act("pin", path=path)["output"][-1]


@pytest.mark.machine
def as_an_ordinary_user(make):
    user = make("user", User)
    user.create()
    user.shell("echo text >docs/f")
    eventually(lambda: not user.status()["files_unsealed"])
    user.shell("rm docs/f")
    with Server(user) as server:
        assert "error" not in server.call("put_back", path_hex=hexed(user.path("f")))
        assert [entry["name"] for entry in
                server.call("list_sorted", path_hex=hexed(user.dir))["entries"]] == ["f"]
    assert user.shell("cat docs/f") == "text"


def on_a_full_disk(make):
    """The page needs no disk space.  Only the file that leads a browser to it does."""
    a = make("alpha")
    with small_disk(a, "tmpfs") as disk:
        a.create()
        disk.fill(greedy=True)
        with Server(a) as server:
            assert server.call("overview")["folders"][0]["store_free"] < 1 << 20
            assert server.act("until", device="nobody", date="never", folder="docs")["errors"]
        with subprocess.Popen([a.program, "web"], env=a.environ, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT, text=True) as web:
            lines = web.stdout.readline() + web.stdout.readline()
            web.terminate()
        assert "No space left" in lines and "peerfs web --print" in lines, lines
