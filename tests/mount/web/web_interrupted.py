# SPDX-License-Identifier: MIT
"""Uploads that resume, and what the page shows when something fails or changes meanwhile."""

import contextlib
import hashlib
import os
import time
import zipfile

import pytest

from devices import eventually, helper, pair, read, same, write
from web_layout import PHONE, look, shows
from webpage import ENTER, PASSWORD, Browser, Listener, Server, connect, hexed

MIB, HOUR = 1 << 20, 3600
DATA = os.urandom(2 * MIB + 5)

# Break each upload after a part of it, and note the offsets at which the page continues.
BREAK_UPLOADS = """
    const { send, setRequestHeader } = XMLHttpRequest.prototype, [limit] = arguments;
    window.offsets = [];
    XMLHttpRequest.prototype.setRequestHeader = function (name, value) {
        if (name === "Peerfs-Offset") window.offsets.push(value);
        setRequestHeader.call(this, name, value);
    };
    XMLHttpRequest.prototype.send = function (body) {
        this.upload.addEventListener("progress", ({ loaded, total }) => {
            if (loaded > limit && loaded < total) this.abort();
        });
        send.call(this, body);
    };"""
# The server carries out the next deletion, but the page sees a broken connection.
LOSE_A_REPLY = """
    const { fetch } = window;
    window.fetch = async (path, options) => {
        const response = await fetch(path, options);
        if (path !== "api/delete") return response;
        window.fetch = fetch;
        throw new TypeError("lost");
    };"""


@helper
def checksum_of(data):
    checksum = "0" * 64
    for at in range(0, len(data), MIB):
        both = checksum + hashlib.sha256(data[at:at + MIB]).hexdigest()
        checksum = hashlib.sha256(both.encode()).hexdigest()
    return checksum


@helper
def check(server, data=DATA):
    return server.call("upload_check", path_hex=hexed("docs/video"), size=len(data),
                       checksum=checksum_of(data))


@helper
def headers(offset):
    return {"Peerfs-Checksum": checksum_of(DATA), "Peerfs-Offset": str(offset)}


@helper
def begin(server, path, length, more):
    connection = connect(server.port)
    connection.request("PUT", f"/api/upload/{hexed(f'docs/{path}')}", None, {
        **server.authorization, **more, "Content-Length": str(length), "Expect": "100-continue"})
    assert connection.sock.recv(100).startswith(b"HTTP/1.1 100")
    return contextlib.closing(connection)


@helper
def partials(device):
    top = os.path.join(device.status()["store"], "uploads")
    return [os.path.join(top, name) for name in os.listdir(top)]


@helper
def interrupt(server, device, start, end):
    with begin(server, "video", len(DATA) - start, headers(start)) as upload:
        upload.send(DATA[start:end])
        eventually(lambda: [os.path.getsize(path) for path in partials(device)] == [end])
        assert check(server)["exit"] == 7, "two requests must not write at once"
    eventually(lambda: check(server).get("offset") == end)


def an_upload_resumes_after_a_restart(make):
    a, b = pair(make)
    with Server(a) as server:
        interrupt(server, a, 0, 1000)
        a.run("daemon", "restart")
        interrupt(server, a, 1000, MIB + 7)
        write(a.path("marker"), b"")
        same(a, b)
        assert os.listdir(a.dir) == os.listdir(b.dir) == ["marker"]
        assert check(server, DATA[:-1] + bytes([DATA[-1] ^ 1])) == {"exists": False}
        assert server.put("docs/video", None,
                          {**headers(5), "Content-Length": str(len(DATA) - 5)}) == 503
        assert server.put("docs/video", b"", {"Peerfs-Checksum": "../journal"}) == 403
        assert server.put("docs/video", DATA[MIB + 7:], headers(MIB + 7)) == 201
    assert not partials(a)
    eventually(lambda: read(b.path("video")) == DATA)


def other_bytes_do_not_complete_an_upload(make):
    a = make("alpha")
    a.create()
    with Server(a) as server:
        interrupt(server, a, 0, 1000)
        assert server.put("docs/video", bytes(len(DATA) - 1000), headers(1000)) == 409
        assert not os.listdir(a.dir) and not partials(a)
        assert server.put("docs/video", DATA, headers(0)) == 201
    assert read(a.path("video")) == DATA


def an_unfinished_upload_is_dropped_after_a_day(make):
    a = make("alpha")
    a.create()
    with Server(a) as server:
        interrupt(server, a, 0, 1000)
    old, = partials(a)
    write(young := f"{old}-young", b"x")
    for path, hours in ((old, 24), (young, 23)):
        os.utime(path, (time.time() - hours * HOUR,) * 2)
    a.run("daemon", "restart")
    eventually(lambda: partials(a) == [young])


def an_upload_does_not_recreate_a_renamed_directory(make):
    a = make("alpha")
    a.create()
    with Server(a) as server:
        more = {"Peerfs-Keep-Both": "yes", "Peerfs-Parents": "yes"}
        with begin(server, "d/f", 1, more) as upload:
            eventually(lambda: os.path.isdir(a.path("d")))
            os.rename(a.path("d"), a.path("e"))
            upload.send(b"x")
            assert upload.getresponse().status == 409
    assert os.listdir(a.dir) == ["e"]


@helper
def a_poor_connection(browser, a):
    data = os.urandom(2 * MIB)
    write(f"{browser.home}/long.mp4", data)
    browser.network(upload_rate=MIB)
    browser.run(BREAK_UPLOADS, MIB)
    browser.fill("main [type=file]", f"{browser.home}/long.mp4")
    browser.wait_for("1 uploaded", "#uploads")
    assert browser.run("return window.offsets") and read(a.path("Trip/long.mp4")) == data
    browser.tap("Done")


@helper
def a_directory_is_renamed(browser, a):
    write(f"{browser.home}/late", b"late")
    browser.network(offline=True)
    browser.fill("main [type=file]", f"{browser.home}/late")
    browser.wait_for("Waiting to continue", "#uploads")
    os.rename(a.path("Trip"), a.path("Italy"))
    browser.network()
    browser.wait_for("late: there is no such directory", "#uploads")
    look(browser, "upload-failed")
    assert not os.path.exists(a.path("Trip"))
    browser.tap("Done")


@helper
def in_the_viewer(browser, a):
    browser.tap("b.txt")
    shows(browser, ".viewer h2", ["b.txt"])
    browser.tap("Details")
    browser.tap("Rename")
    browser.fill("[name=entry]", "z.txt" + ENTER)
    shows(browser, ".viewer h2", ["z.txt"])
    browser.run(LOSE_A_REPLY)
    browser.tap("Delete")
    browser.tap("Delete")
    browser.wait_for("no answer", "#notice .warning")
    look(browser, "no-answer")
    eventually(lambda: not os.path.exists(a.path("Italy/z.txt")))
    browser.tap("Close")


@pytest.mark.slow(15)
@pytest.mark.time_limit(900)
def a_phone_with_a_poor_connection(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("Trip"))
    for name in ("a.txt", "b.txt", "c.txt"):
        write(a.path("Trip", name), b"text")
    with Listener(a, "--edit") as server, Browser() as browser:
        browser.resize(PHONE, 700)
        browser.open(server.url)
        browser.fill("[type=password]", PASSWORD + ENTER)
        browser.tap("Trip")
        browser.wait_for("a.txt", ".files")
        a_poor_connection(browser, a)
        a_directory_is_renamed(browser, a)
        browser.tap("docs")
        browser.tap("Italy")
        in_the_viewer(browser, a)


@pytest.mark.slow(15)
@pytest.mark.time_limit(900)
def search_results_and_incomplete_zips(make):
    a, b = pair(make)
    for name in ("near", "far"):
        os.mkdir(a.path(name))
        write(a.path(name, f"{name}.bin"), os.urandom(3 * MIB))
    os.symlink("near.bin", a.path("near/link"))
    eventually(lambda: os.path.islink(b.path("near/link")) and
               os.path.getsize(b.path("far/far.bin")) == 3 * MIB)
    with Server(b) as server, Browser() as browser:
        browser.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=browser.home)
        browser.resize(PHONE, 700)
        browser.open(server.url)
        browser.tap("Files")
        browser.fill("[type=search]", "near.bin")
        browser.until("$('.files .parent') && $('.files .state.elsewhere')")
        b.run("pin", b.path("near"))
        browser.until("$('.files .state.here')")
        browser.tap("Browse")
        browser.tap("Details of near")
        browser.tap("Download as zip")
        browser.wait_for("It leaves out 1 symbolic link", "#notice")
        look(browser, "zip-link")
        eventually(lambda: zipfile.is_zipfile(f"{browser.home}/near.zip"), what="the zip")
        a.stop()
        eventually(lambda: not b.connected())
        browser.tap("Details of far")
        browser.tap("Download as zip")
        browser.wait_for("far.bin", "#notice .error")
        look(browser, "zip-failed")
