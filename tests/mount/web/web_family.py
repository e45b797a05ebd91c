# SPDX-License-Identifier: MIT
"""Photos, batches of uploads, tidying up and links, in Chromium, on a desktop and a phone.

Starting the browser is expensive, so each case does many tasks.  PEERFS_SCREENSHOTS works as in
web_tasks.py.  Its web-files.png is the picture in the manual.
"""

import base64
import json
import os
import random
import urllib.parse
import zipfile

import pytest

from devices import eventually, helper, read, write
from photos import exif, paint, photo, segment
from web_layout import DESKTOP, PHONE, close, look, shows
from webpage import ENTER, LEFT, PASSWORD, RIGHT, Browser, Listener, Server

MARKUP = "<b>é &amp;"
JULY = 1719835200

# Read each file in the steps that the parser requests, then cut it and damage it.
PARSE = """
    const { findThumbnail } = await import("./exif.js");
    const plain = (found) => (found.jpeg ? { ...found, jpeg: [...found.jpeg] } : found);
    function parse(file) {
        const found = findThumbnail(file), { needs, jpeg, orientation, aspect } = found;
        if (needs <= file.length || (jpeg && !(jpeg[1] === 0xd8 && orientation >= 1 &&
                orientation <= 8 && aspect >= 1))) throw new Error(`wrong result for ${file}`);
        return found;
    }
    return JSON.parse(arguments[0]).map(([bytes, damages]) => {
        const file = Uint8Array.from(bytes);
        let found = { needs: 0 };
        while (found.needs <= file.length) found = parse(file.slice(0, found.needs));
        for (let n = 0; n <= file.length; n++) {
            const part = parse(file.slice(0, n));
            if (!part.needs && part.jpeg?.length !== found.jpeg?.length) return `cut at ${n}`;
        }
        for (const [at, value] of damages) parse(file.with(at, value));
        return plain(found);
    });"""
# The colours in the corners of each tile, and of each whole photo as the browser turns it.
CORNERS = """
    function corners(image) {
        const pen = new OffscreenCanvas(20, 20).getContext("2d", { willReadFrequently: true });
        pen.drawImage(image, 0, 0, 20, 20);
        return [[1, 1], [18, 1], [1, 18], [18, 18]].map((at) =>
            pen.getImageData(...at, 1, 1).data.map((value) => value >> 7).join("")).join();
    }
    const whole = async (url) => corners(await createImageBitmap(await (await fetch(url)).blob()));
    return [[...document.querySelectorAll(".tiles canvas")].map(corners),
            await Promise.all(arguments[0].map(whole))];"""
# The server stores the next upload, but the page sees a broken connection.
LOSE_A_REPLY = """
    const { send } = XMLHttpRequest.prototype;
    XMLHttpRequest.prototype.send = function (body) {
        XMLHttpRequest.prototype.send = send;
        send.call(Object.defineProperty(this, "status", { value: 0 }), body);
    };"""

# A landscape that differs with the number k.
LANDSCAPE = """
    const [top, horizon, ...hills] = [
        ["#48d", "#cef", "#7b7", "#494", "#253"], ["#e76", "#fda", "#b87", "#864", "#432"],
        ["#2ab", "#dec", "#7ab", "#479", "#235"], ["#548", "#e96", "#a7b", "#749", "#325"]][k % 4];
    const sky = pen.fillStyle = pen.createLinearGradient(0, 0, 0, 0.5);
    sky.addColorStop(0, top);
    sky.addColorStop(1, horizon);
    pen.fillRect(0, 0, 1, 1);
    pen.fillStyle = "#fff4d8";
    pen.ellipse(0.3 + k * 0.17 % 0.4, 0.22, 0.06, 0.08, 0, 0, 7);
    pen.fill();
    hills.forEach((colour, i) => {
        pen.fillStyle = colour;
        pen.beginPath();
        pen.moveTo(0, 1);
        for (let x = 0; x < 1.01; x += 0.01)
            pen.lineTo(x, 0.5 + i / 6 + Math.sin(x * (8 + i) + k * (i + 2)) / 18);
        pen.lineTo(1, 1);
        pen.fill();
    });"""
# Join screenshots into one picture.  All are PNG files in base64.
SIDE_BY_SIDE = """
    const GAP = 20, parts = await Promise.all(arguments[0].map((text) =>
        createImageBitmap(new Blob([Uint8Array.from(atob(text), (c) => c.charCodeAt(0))]))));
    const [{ width, height }] = parts;
    const size = { width: parts.length * (width + GAP) - GAP, height };
    const pen = Object.assign(document.createElement("canvas"), size).getContext("2d");
    parts.forEach((part, i) => pen.drawImage(part, i * (width + GAP), 0));
    return pen.canvas.toDataURL().split(",")[1];"""


@helper
def tap(browser, *labels):
    for label in labels:
        browser.tap(label)


@helper
def poll_now(browser):
    """On a loaded machine, the page would pause for up to a minute."""
    browser.run("document.dispatchEvent(new Event('visibilitychange'))")


@helper
def thumbnail_parser(browser):
    seed = int(os.environ.get("SEED", 1))
    rng, files, expected = random.Random(seed), [], []
    for _ in range(200):
        jpeg = b"\xff\xd8" + rng.randbytes(rng.randrange(40)) if rng.random() < 0.8 else b""
        turn, size = rng.randrange(10), (rng.randrange(1, 9000), rng.randrange(1, 9000))
        ours = exif(jpeg, turn, rng.choice("<>"), rng.randbytes(rng.randrange(40)), size)
        decoy = exif(b"\xff\xd8decoy")
        others = [b"\xff", segment(0xe0, b"JFIF\0"), segment(0xe1, b"XMP"), segment(0xfe, decoy)]
        has_exif = rng.random() < 0.9
        data = b"".join([b"\xff\xd8", *rng.choices(others, k=rng.randrange(4)), ours * has_exif,
                         segment(0xda, b""), decoy])
        files.append([list(data), [(rng.randrange(len(data)), rng.choice([0, 1, 9, 128, 255]))
                                   for _ in range(50)]])
        expected.append({"jpeg": list(jpeg), "orientation": turn if 1 <= turn <= 8 else 1,
                         "aspect": pytest.approx(max(size) / min(size))}
                        if jpeg and has_exif else {})
    assert browser.run(PARSE, json.dumps(files)) == expected, f"SEED={seed}"


@helper
def odd_photos(browser, server, a, picture, small):
    """Tiles are upright.  On this computer, a large photo without a thumbnail is read whole."""
    files = [photo(picture, small, orientation=k, order="<>"[k % 2], padding=bytes(7000 * k))
             for k in range(1, 9)]
    files += [photo(picture, b"", orientation=6), photo(picture, b"\xff\xd8broken"),
              picture + bytes(3 << 20)]
    os.mkdir(a.path("Odd"))
    for k, data in enumerate([*files, b"", b"not a picture"]):
        write(a.path("Odd", f"{k}.jpg"), data)
    eventually(lambda: not a.status()["files_unsealed"])
    poll_now(browser)
    browser.tap("Odd")
    shows(browser, ".tiles canvas", [""] * 11)
    tiles, wholes = browser.run(CORNERS, [server.link(f"docs/Odd/{k}.jpg") for k in range(11)])
    assert tiles == wholes and len(set(tiles)) == 8


@helper
def albums_over_the_network(browser, a, picture):
    """Each album has its own allowance, and none of it goes to formats that the browser lacks."""
    drawing = b'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 4 3"><circle r="3"/></svg>'
    for title in "First", "Second":
        os.mkdir(a.path(title))
        for name, data in [("a.heic", bytes(1 << 20)), ("b.jpg", picture + bytes(3 << 19)),
                           ("c.jpg", picture + bytes(3 << 19)), ("d.svg", drawing)]:
            write(a.path(title, name), data)
    eventually(lambda: not a.status()["files_unsealed"])
    with Listener(a) as server:
        browser.open(server.url)
        browser.fill("[type=password]", PASSWORD + ENTER)
        for title in "First", "Second":
            tap(browser, "docs", title)
            browser.wait_for("Some pictures have no thumbnail")
            shows(browser, ".tiles canvas", [""] * 2)
            look(browser, "odd")
            browser.tap("Load them whole")
            shows(browser, ".tiles canvas", [""] * 3)
        browser.until("$('[title=\"d.svg\"] canvas').getContext('2d')"
                      ".getImageData(120, 120, 1, 1).data[3] === 255")
        browser.tap("a.heic")
        browser.wait_for("cannot show the file", ".viewer")
        fetched = browser.run("return performance.getEntriesByType('resource').map((r) => r.name)")
        assert {url[-4:] for url in fetched if "/file/" in url} == {".jpg", ".svg"}


@helper
def album(browser):
    def viewing(k):
        browser.until(f"$('.current img[alt=\"{k}.jpg\"]')?.naturalWidth === 400")

    browser.tap("Album")
    browser.until("$('.tiles canvas')")
    look(browser, "grid")
    shows(browser, ".pager :checked", ["1–100 of 103"])
    assert not browser.texts(".tiles li:nth-child(70) canvas")
    place = browser.run("scrollTo(0, 1e5); return scrollY")
    assert place > 1000
    browser.tap("100.jpg")
    viewing(100)
    look(browser, "viewer")
    browser.press(RIGHT)  # to the next page, past a file that is not a photo
    viewing(101)
    browser.swipe(-120)
    viewing(102)
    browser.press(RIGHT + LEFT)
    viewing(101)
    browser.swipe(120)
    viewing(100)
    browser.tap("Next")
    viewing(101)
    browser.send("/back")
    browser.until(f"!$('dialog[open]') && scrollY === {place} && $('[title=\"100.jpg\"] canvas')")
    tap(browser, "Next", "Show as rows")
    shows(browser, ".entry", ["100.xmp", "101.jpg", "102.jpg"])
    browser.send("/back")
    browser.until(f"scrollY === {place}")
    browser.tap("docs")


@pytest.mark.slow(20)
@pytest.mark.time_limit(900)
def looking_at_photos(make):
    a = make("alpha")
    a.create()
    with Server(a) as server, Browser() as browser:
        picture, small = paint(browser, 400, 300), paint(browser, 160, 120)
        os.mkdir(a.path("Album"))
        write(a.path("Album", "100.xmp"), b"notes")
        for k in range(1, 103):
            write(a.path("Album", f"{k}.jpg"), photo(picture, small))
        eventually(lambda: not a.status()["files_unsealed"])
        browser.open(server.url)
        thumbnail_parser(browser)
        browser.tap("Files")
        for width in (DESKTOP, PHONE):
            browser.resize(width, 700)
            album(browser)
        odd_photos(browser, server, a, picture, small)
        tap(browser, "1.jpg", "Delete", "Delete")
        shows(browser, ".viewer h2", ["2.jpg"])
        assert not os.path.exists(a.path("Odd", "1.jpg"))
        browser.tap("Undo")
        eventually(lambda: os.path.exists(a.path("Odd", "1.jpg")))
        assert not (complaints := browser.complaints()), complaints
        albums_over_the_network(browser, a, picture)


@helper
def finished(browser, summary):
    browser.wait_for(summary, "#uploads")
    assert browser.texts("#uploads .summary") == [summary]
    browser.tap("Done")


@helper
def batches(browser, top):
    def choose(text, *names):
        for name in names:
            write(f"{browser.home}/{name}", text)
            os.utime(f"{browser.home}/{name}", (JULY, JULY))
        browser.fill("main [type=file]", "\n".join(f"{browser.home}/{name}" for name in names))

    browser.run(LOSE_A_REPLY)
    browser.network(offline=True)
    choose(b"first", "a.txt", "b.txt", ".dot")
    browser.wait_for("Waiting to continue", "#uploads")
    poll_now(browser)
    browser.wait_for("out of date", "#outage")
    browser.wait_for("This directory is empty")
    look(browser, "outage")
    browser.network()
    finished(browser, "2 uploaded, 1 already here")
    assert os.path.getmtime(f"{top}/a.txt") == JULY
    for answer, summary in [("Skip", "2 skipped"), ("Keep both", "2 uploaded")]:
        choose(b"second", "a.txt", "b.txt")
        browser.wait_for("2 names are already in use", "#uploads")
        look(browser, "question")
        browser.tap(answer)
        finished(browser, summary)
    choose(b"other", "b.txt")  # with the size and the date of the first
    finished(browser, "1 uploaded")
    assert {name: read(f"{top}/{name}") for name in os.listdir(top)} == {
        ".dot": b"first", "a.txt": b"first", "b.txt": b"first", "a (2).txt": b"second",
        "b (2).txt": b"second", "b (3).txt": b"other"}

    trip = f"{browser.home}/Trip"
    os.makedirs(f"{trip}/Day/empty", exist_ok=True)
    write(f"{trip}/Day/c.txt", b"deep")
    browser.tap("More actions")
    look(browser, "menu")
    browser.fill("[webkitdirectory]", trip)
    finished(browser, "1 uploaded")
    browser.drop(".tabs", trip)
    finished(browser, "1 uploaded, 1 already here")
    assert read(f"{top}/Trip/Day/c.txt") == b"deep" and os.path.isdir(f"{top}/Trip/Day/empty")


@helper
def tidying(browser, a, top):
    browser.wait_for("Trip", ".files")
    assert ".dot" not in browser.texts(".entry")
    tap(browser, "More actions", "Show hidden files")
    browser.wait_for(".dot", ".files")
    tap(browser, "More actions", "Show hidden files", "Details of a.txt")
    look(browser, "details")
    browser.tap("Rename")
    browser.press("b" + ENTER)
    browser.until("$('dialog .failure')")
    look(browser, "rename")
    browser.fill("[name=entry]", MARKUP + ENTER)
    browser.wait_for(MARKUP, ".files")
    assert read(f"{top}/{MARKUP}") == read(f"{top}/b.txt") == b"first"
    look(browser, "rows")

    tap(browser, "Details of b.txt", "Delete")
    write(f"{top}/b.txt", b"changed meanwhile")
    poll_now(browser)
    browser.wait_for("17 bytes", ".files")
    browser.tap("Delete")
    browser.wait_for("changed", "#notice .error")
    tap(browser, "Dismiss", "Details of Trip", "Delete")
    browser.wait_for("It holds 1 file (4 bytes)", "dialog")
    browser.tap("Delete")
    browser.wait_for("Undo", "#notice")
    look(browser, "deleted")
    eventually(lambda: not os.path.exists(f"{top}/Trip"))
    os.renames(f"{top}/b.txt", a.path(".Trash-1000", "files", f"b.{os.path.basename(top)}.txt"))
    browser.tap("Removed files")
    for name in ("Trip", "b.txt"):
        tap(browser, f"Restore {os.path.basename(top)}/{name}", "Restore")
        browser.wait_for(f"{name}: done", "#notice")
    eventually(lambda: read(f"{top}/b.txt") == b"changed meanwhile")
    eventually(lambda: read(f"{top}/Trip/Day/c.txt") == b"deep")
    browser.tap("Browse")


@helper
def sharing(browser, server):
    tap(browser, "Details of Trip", "Download as zip")
    eventually(lambda: zipfile.is_zipfile(f"{browser.home}/Trip.zip"), what="the zip")
    with zipfile.ZipFile(f"{browser.home}/Trip.zip") as archive:
        assert [archive.read(n) for n in archive.namelist() if n.endswith("c.txt")] == [b"deep"]
    os.unlink(f"{browser.home}/Trip.zip")
    tap(browser, "Details of Trip", "Share")
    browser.wait_for("added later are shared too", "dialog")
    tap(browser, "Close", MARKUP, "Share", "Create link")
    browser.wait_for(server.url, "dialog code")
    look(browser, "link")
    link = urllib.parse.urlsplit(browser.texts("dialog code")[0]).path
    assert server.get(link)[2] == b"first"
    close(browser)
    browser.tap("Links")
    browser.wait_for(MARKUP, ".links")
    look(browser, "links")
    browser.activate("Revoke")
    browser.tap("Revoke")
    browser.wait_for("No links")
    assert server.get(link)[0] in (403, 404, 410)


@pytest.mark.slow(30)
@pytest.mark.time_limit(900)
def uploading_tidying_and_sharing(make):
    a = make("alpha")
    a.create()
    with Listener(a, "--edit", "--links") as server, Browser() as browser:
        browser.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=browser.home)
        browser.open(server.url)
        for width in (DESKTOP, PHONE):
            browser.resize(width, 700)
            browser.fill("[type=password]", PASSWORD + ENTER)
            tap(browser, "More actions", "New directory")
            browser.press(f"{width}{ENTER}")
            browser.tap(str(width))
            browser.wait_for("This directory is empty")
            batches(browser, a.path(str(width)))
            tidying(browser, a, a.path(str(width)))
            sharing(browser, server)
            login = {"Authorization": "Bearer " + browser.run("return localStorage.token")}
            assert server.request("POST", "/api/overview", "{}", login)[0] == 200
            browser.run("window.isOld = true")
            tap(browser, "docs", "Log out")
            browser.until("!window.isOld && $('[type=password]')")
            assert server.request("POST", "/api/overview", "{}", login)[0] == 403
        assert not [line for line in browser.complaints() if "Failed to load" not in line]


@pytest.mark.full
@pytest.mark.slow(10)
def the_three_screens_of_the_manual(make):
    a, screens = make("nas"), []
    a.create()

    def take(step):
        browser.run("scrollTo(0, 0); document.activeElement.blur()")
        look(browser, step)
        screens.append(base64.b64encode(browser.screenshot()).decode())

    for name, kib in [("Taxes/2026.pdf", 930), ("Birthday.mp4", 4300), ("Budget.ods", 30),
                      ("Insurance.pdf", 215), ("Letter to school.odt", 17), ("Piano.mp3", 2700)]:
        os.makedirs(os.path.dirname(a.path(name)), exist_ok=True)
        write(a.path(name), bytes(kib << 10))
    os.mkdir(a.path("Italy"))
    with Listener(a, "--edit", "--links") as server, Browser() as browser:
        for k in range(12):
            write(a.path("Italy", f"IMG_{1340 + k}.jpg"),
                  paint(browser, 800, 600, f"const k = {k}; {LANDSCAPE}"))
        eventually(lambda: not a.status()["files_unsealed"])
        browser.devtools("Emulation.setScrollbarsHidden", hidden=True)
        browser.resize(PHONE, 700)
        browser.open(server.url)
        browser.fill("[type=password]", PASSWORD + ENTER)
        browser.tap("Select")
        browser.until("$('.opener[aria-pressed]')")
        tap(browser, "Budget.ods", "Insurance.pdf")
        browser.wait_for("2 selected")
        take("selection")
        browser.open(server.url)
        browser.tap("Italy")
        shows(browser, ".tiles canvas", [""] * 12)
        take("photos")
        browser.tap("IMG_1340.jpg")
        browser.until("$('.current img')?.naturalWidth === 800")
        take("photo")
        if directory := os.environ.get("PEERFS_SCREENSHOTS"):
            picture = browser.run(SIDE_BY_SIDE, screens)
            write(f"{directory}/web-files.png", base64.b64decode(picture))
