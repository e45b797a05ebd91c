# SPDX-License-Identifier: MIT
"""Uploads that resume, and what the page shows when something fails or changes meanwhile."""

import os
import time
import zipfile

import pytest

from devices import eventually, helper, pair, read, same, write
from photos import paint
from uploads import PoorLine, begin_put, checksum_of, partials
from web_layout import PHONE, look, shows
from webpage import ENTER, PASSWORD, Browser, Listener, Server, hexed

MIB, HOUR = 1 << 20, 3600
DATA = os.urandom(2 * MIB + 5)

LINES_OF_SORT_WORDS = """
    return [...document.querySelectorAll(".arrange a")].map((link) => {
        const range = new Range();
        range.selectNodeContents(link);
        return new Set([...range.getClientRects()].map(({ y }) => y)).size;
    });"""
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
def check(server, data=DATA):
    return server.call("upload_check", path_hex=hexed("docs/video"), size=len(data),
                       checksum=checksum_of(data))


@helper
def headers(offset):
    return {"Peerfs-Checksum": checksum_of(DATA), "Peerfs-Offset": str(offset)}


@helper
def begin(server, path, length, more):
    return begin_put(server, f"/api/upload/{hexed(f'docs/{path}')}", length,
                     server.authorization | more)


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


def a_restart_closes_the_connection(make):
    """Otherwise a browser would send the rest of the file for nothing."""
    a = make("alpha")
    a.create()
    with Server(a) as server, begin(server, "video", 48 * MIB, headers(0)) as upload:
        a.run("daemon", "restart")
        with pytest.raises(ConnectionError):
            for _ in range(47):
                upload.send(bytes(MIB))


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
def large_text(browser):
    browser.run("document.documentElement.style.fontSize = '200%'")
    assert browser.run(LINES_OF_SORT_WORDS) == [1, 1, 1]
    look(browser, "large-text")
    browser.run("document.documentElement.style.fontSize = ''")


@helper
def choose(browser, files):
    for name, data in files.items():
        write(f"{browser.home}/{name}", data)
    browser.fill("main [type=file]", "\n".join(f"{browser.home}/{name}" for name in files))


@helper
def a_poor_connection(browser, line, a):
    line.up = 3 * MIB // 2
    choose(browser, {"long.mp4": DATA})
    browser.wait_for("1 uploaded", "#uploads")
    assert line.cuts and read(a.path("Trip/long.mp4")) == DATA
    line.mend()
    browser.tap("Done")
    choose(browser, {"a.txt": b"from a second phone"})
    browser.tap("Keep both")
    browser.wait_for("a.txt is now a (2).txt", "#uploads")
    look(browser, "numbered")
    browser.tap("Done")


@helper
def a_photo_is_cut(browser, line, a):
    picture = paint(browser, 400, 300)
    write(a.path("Trip/photo.jpg"), picture[:2] + (b"\xff\xfe\xff\xff" + bytes(65533)) * 32 +
          picture[2:])  # It starts with 2 MiB of comments.
    browser.tap("docs")
    browser.tap("Trip")
    line.down = MIB
    browser.tap("photo.jpg")
    browser.wait_for("The download was interrupted", ".viewer")
    look(browser, "photo-cut")
    line.mend()
    browser.tap("Try again")
    browser.until("$('.current img')?.naturalWidth === 400")
    browser.tap("Close")


@helper
def a_batch_is_cancelled(browser, a):
    browser.network(upload_rate=10000)
    choose(browser, {"first": b"1", "slow": bytes(8 * MIB), "last": b"3"})
    browser.wait_for("Uploading 2 of 3", "#uploads")
    browser.tap("Cancel")
    browser.network()
    shows(browser, "#uploads :is(.summary, li)", ["1 uploaded, 2 cancelled", "first"])
    look(browser, "cancelled")
    browser.tap("Done")


@helper
def a_batch_follows_its_directory(browser, a):
    browser.network(upload_rate=10000)
    choose(browser, {"one": b"1", "two": DATA, "three": b"3"})
    browser.until("$('progress')?.value > 1")
    # The request that finds the directory again is lost once too.
    browser.run("""
        const original = fetch;
        window.fetch = (url, options) => {
            if (!url.endsWith("upload_directory")) return original(url, options);
            window.fetch = original;
            return Promise.reject(new TypeError("cut"));
        };""")
    os.rename(a.path("Trip"), a.path("Tour"))
    browser.network(offline=True)
    browser.network()
    browser.wait_for("3 uploaded", "#uploads")
    assert [read(a.path("Tour", name)) for name in ("one", "two", "three")] == [b"1", DATA, b"3"]
    browser.tap("Done")
    os.rename(a.path("Tour"), a.path("Trip"))
    browser.wait_for("three", ".files")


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
    with Listener(a, "--edit") as server, PoorLine(server) as line, Browser() as browser:
        browser.resize(PHONE, 700)
        browser.open(line.url)
        browser.fill("[type=password]", PASSWORD + ENTER)
        browser.tap("Trip")
        browser.wait_for("a.txt", ".files")
        large_text(browser)
        a_poor_connection(browser, line, a)
        a_photo_is_cut(browser, line, a)
        a_batch_is_cancelled(browser, a)
        a_batch_follows_its_directory(browser, a)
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
    for name in ("a\\b", "a\u200eb"):
        write(a.path("near", name), b"")
    os.symlink("near.bin", a.path("near/link"))
    eventually(lambda: os.path.islink(b.path("near/link")) and
               os.path.getsize(b.path("far/far.bin")) == 3 * MIB)
    with Server(b) as server, Listener(b) as gateway, Browser() as browser:
        browser.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=browser.home)
        browser.resize(PHONE, 700)
        browser.open(server.url)
        browser.tap("Files")
        browser.fill("[type=search]", "near.bin")
        browser.until("$('.files .parent') && $('.files .state.elsewhere')")
        b.run("pin", b.path("near"))
        browser.until("$('.files .state.here')")
        browser.open(gateway.url)
        browser.fill("[type=password]", PASSWORD + ENTER)
        browser.tap("Details of near")
        browser.tap("Download as zip")
        browser.wait_for("It leaves out 1 symbolic link or special file: link.", "#notice")
        browser.wait_for("invisible character in 2 names, such as a", "#notice")
        look(browser, "zip-link")
        eventually(lambda: zipfile.is_zipfile(f"{browser.home}/near.zip"), what="the zip")
        a.stop()
        eventually(lambda: not b.connected())
        browser.tap("Details of far")
        browser.tap("Download as zip")
        browser.wait_for("far.bin", "#notice .error")
        look(browser, "zip-failed")
