# SPDX-License-Identifier: MIT
"""What people do with their files in the page, in Chromium, at the widths of a desktop and a phone.

If PEERFS_SCREENSHOTS names a directory, each step leaves a picture there.
"""

import os
import subprocess
import wave

import pytest

from devices import eventually, helper, pair, read, same, write
from setting_up import switch
from web_layout import DESKTOP, PHONE, close, look, shows
from webpage import ENTER, PASSWORD, Browser, Listener, Server

SCRIPT = "<script>localStorage.ran = 1</script>"
PERSIAN = "نامه\u200cها 👨\u200d👩\u200d👧.txt"
PDF = (b"%PDF-1.1\n1 0 obj<</Type/Catalog/Pages 2 0 R>>endobj\n"
       b"2 0 obj<</Type/Pages/Kids[3 0 R]/Count 1>>endobj\n"
       b"3 0 obj<</Type/Page/Parent 2 0 R/MediaBox[0 0 200 100]>>endobj\ntrailer<</Root 1 0 R>>")
RECORD_VIDEO = """
    const canvas = document.createElement("canvas"), parts = [];
    const painting = setInterval(() => canvas.getContext("2d").fillRect(0, 0, 99, 99), 50);
    const recorder = new MediaRecorder(canvas.captureStream(), { mimeType: "video/webm" });
    recorder.ondataavailable = ({ data }) => data.size && parts.push(data) === 3 && recorder.stop();
    await new Promise((resolve) => { recorder.onstop = resolve; recorder.start(100); });
    clearInterval(painting);
    return [...new Uint8Array(await new Blob(parts).arrayBuffer())];"""


@helper
def drawing(width, colour="teal"):
    return (f'<svg xmlns="http://www.w3.org/2000/svg" width="{width}" height="120">{SCRIPT}'
            f'<circle cx="60" cy="60" r="50" fill="{colour}"/></svg>').encode()


@helper
def populate(a):
    os.mkdir(a.path("Taxes"))
    for name, data in [("logo.svg", drawing(130)), ("Taxes/draft.txt", b"a draft")]:
        write(a.path(name), data)
    eventually(lambda: not a.status()["files_unsealed"])
    for name, data in [("logo.svg", drawing(140)), ("page.html", SCRIPT.encode()),
                       ("Taxes/Invoice 10.pdf", PDF), ("Taxes/Invoice 2.pdf", PDF),
                       (PERSIAN, "سلام".encode("utf-16"))]:
        write(a.path(name), data)
    os.unlink(a.path("Taxes", "draft.txt"))
    eventually(lambda: not a.status()["files_unsealed"])


@helper
def log_in(browser, server):
    browser.open(server.url)
    browser.fill("[type=password]", "wrong" + ENTER)
    browser.wait_for("Wrong password")
    look(browser, "login")
    browser.fill("[type=password]", PASSWORD + ENTER)
    browser.wait_for("Taxes")
    assert all("403" in complaint for complaint in browser.complaints())


@helper
def find_and_open(browser):
    shows(browser, ".entry", ["Taxes", "logo.svg", "page.html", PERSIAN])
    look(browser, "files")
    browser.activate("logo.svg")
    browser.until("$('dialog img')?.naturalWidth === 140")
    browser.activate("Details")
    browser.until("$('.versions tr:nth-child(2) .link')")
    look(browser, "versions")
    browser.run("document.querySelector('.versions tr:nth-child(2) .link').click()")
    browser.until("$('dialog img')?.naturalWidth === 130")
    look(browser, "picture")
    browser.devtools("Browser.setDownloadBehavior", behavior="allow", downloadPath=browser.home)
    browser.activate("Download")
    eventually(lambda: read(f"{browser.home}/logo.svg") == drawing(130), what="the download")
    close(browser)
    browser.activate("page.html")
    shows(browser, "dialog pre", [SCRIPT])
    browser.run("location = document.querySelector('a[download]').href")
    eventually(lambda: read(f"{browser.home}/page.html") == SCRIPT.encode(), what="the download")
    assert not browser.run("return localStorage.ran")
    close(browser)
    browser.fill("[type=search]", "invoice")
    shows(browser, ".entry .link", ["Invoice 2.pdf", "Invoice 10.pdf"])
    look(browser, "search")
    browser.activate("Browse")


@helper
def replace_a_file(browser, a):
    write(f"{browser.home}/page.html", b"replaced")
    browser.fill("[type=file]", f"{browser.home}/page.html")
    browser.wait_for("1 name is already in use", "#uploads")
    look(browser, "replace")
    assert read(a.path("page.html")) == SCRIPT.encode()
    write(a.path("page.html"), b"unseen")
    browser.activate("Replace")
    browser.wait_for("it has changed", "#uploads")
    assert read(a.path("page.html")) == b"unseen"
    browser.activate("Retry all")
    browser.activate("Replace")
    browser.wait_for("1 uploaded", "#uploads")
    browser.activate("Done")
    assert read(a.path("page.html")) == b"replaced"


@helper
def cancel_an_upload(browser, a):
    before = os.listdir(a.dir)
    write(f"{browser.home}/large", bytes(20 << 20))
    browser.network(upload_rate=200000)
    browser.fill("[type=file]", f"{browser.home}/large")
    browser.until("$('progress')?.value > 0")
    look(browser, "upload")
    browser.activate("Cancel")
    browser.network()
    shows(browser, "#uploads .summary", ["1 cancelled"])
    browser.activate("Done")
    shows(browser, "#uploads *", [])
    assert os.listdir(a.dir) == before


@helper
def lists(browser):
    browser.activate("Sort by size")
    shows(browser, ".entry", ["Taxes", "logo.svg", PERSIAN, "page.html"])
    browser.activate("Recent changes")
    browser.wait_for("page.html", ".changes tbody tr:first-child")
    look(browser, "changes")
    browser.activate("Removed files")
    shows(browser, ".removed .link", ["Taxes/draft.txt"])
    look(browser, "removed")
    browser.activate("Taxes/draft.txt")
    browser.activate("Open the version")
    shows(browser, "dialog pre", ["a draft"])
    close(browser)


@helper
def media_and_sums(browser, a):
    write(a.path("film.webm"), bytes(browser.run(RECORD_VIDEO)))
    write(a.path("letter.pdf"), PDF)
    with wave.open(a.path("sound.wav"), "wb") as sound:
        sound.setparams((1, 1, 8000, 0, "NONE", ""))
        sound.writeframes(bytes(16000))
    for k in range(50):  # each has a share of 200 files in a listing
        os.mkdir(a.path("Taxes", str(k)))
    for k in range(300):
        write(a.path("Taxes", "0", str(k)), b"x")
    browser.activate("Browse")
    for name, condition in [("film.webm", "$('video')?.videoWidth === 300"),
                            ("sound.wav", "$('audio')?.duration === 2"),
                            (PERSIAN, "$('pre')?.textContent === 'سلام'")]:
        browser.activate(name)
        browser.until(condition)
        look(browser, name.split(".")[1])
        close(browser)
    browser.activate("letter.pdf")
    eventually(lambda: any(target["type"] == "iframe" and "letter.pdf" in target["url"]
                           for target in browser.devtools("Target.getTargets")["targetInfos"]),
               what="the PDF viewer")
    look(browser, "pdf")
    browser.activate("Close")
    browser.activate("Taxes")
    browser.wait_for("300 bytes", ".files")


@pytest.mark.slow(10)
@pytest.mark.full
def from_a_phone(make):
    a = make("alpha")
    a.create()
    populate(a)
    with Listener(a, "--uploads") as server, Browser() as browser:
        browser.resize(PHONE, 700)
        log_in(browser, server)
        find_and_open(browser)
        replace_a_file(browser, a)
        browser.activate("Details of Taxes")
        shows(browser, "#dialog .buttons button", ["Download as zip"])
        assert not (complaints := browser.complaints()), complaints


@helper
def file_tasks(browser, a):
    find_and_open(browser)
    replace_a_file(browser, a)
    cancel_an_upload(browser, a)
    lists(browser)
    media_and_sums(browser, a)
    assert not (complaints := browser.complaints()), complaints


@pytest.mark.full
def all_file_tasks_from_a_phone(make):
    a = make("alpha")
    a.create()
    populate(a)
    with Listener(a, "--uploads") as server, Browser(is_complete=True) as browser:
        browser.resize(PHONE, 700)
        log_in(browser, server)
        file_tasks(browser, a)
        bookmark = browser.run("return location.href")
        browser.send("/window", handle=browser.send("/window/new", type="tab")["handle"])
        browser.open(bookmark)
        browser.wait_for("Invoice 2.pdf")
        a.run("web", "password", typed="another password")
        browser.fill("[type=password]", "another password" + ENTER)
        browser.activate("Log out")
        browser.wait_for("Password")


@pytest.mark.full
def all_file_tasks_on_the_desktop(make):
    a = make("alpha")
    a.create()
    populate(a)
    with Server(a) as server, Browser(is_complete=True) as browser:
        browser.resize(DESKTOP, 700)
        browser.open(server.url)
        browser.activate("Files")
        file_tasks(browser, a)


@pytest.mark.full
def opened_with_a_code(make):
    a = make(".hidden")
    a.create()
    write(opener := f"{a.home}/browser", b'#!/bin/sh\necho "$1" >"$0.link"\n')
    os.chmod(opener, 0o700)
    with Browser() as browser, subprocess.Popen(
            [a.program, "web"], env=dict(a.environ, BROWSER=opener)) as web:
        try:
            eventually(lambda: b"/#code=" in read(f"{opener}.link"))
            browser.open(read(f"{opener}.link").decode().strip())
            browser.wait_for("docs", ".folders .title")
        finally:
            web.terminate()


@helper
def set_up(first, second, a, b):
    os.mkdir(a.dir)
    write(a.path("mine"), b"adopted")
    first.activate("Create a folder")
    first.fill("[name=folder]", "docs")
    first.fill("[name=path]", a.dir + ENTER)
    first.wait_for("Put them into the folder", ".question")
    look(first, "create")
    first.answer("Create the folder")
    first.wait_for("Done", "dialog")
    ready, backups = first.texts("dialog > .transcript > p")
    assert ready == "The folder is ready." and backups.startswith("Backups may skip")
    look(first, "created")
    first.run("document.querySelector('dialog summary').click()")
    first.wait_for("keeps a full copy", "dialog")
    for label in ("Done", "Computers and the recovery paper"):
        first.activate(label)
    assert a.status()["keeps"]

    os.mkdir(b.dir)
    write(b.path("theirs"), b"shared by choice")
    second.activate("Join a folder")
    second.fill("[name=at]", "127.0.0.1")
    second.fill("[name=path]", b.dir)
    for answer, result in (("No", "declined"), ("Yes", "Join the folder")):
        first.activate("Add a computer")
        first.until("$('[name=kind][value=writer]')?.click() ?? $('[name=folder]:checked')")
        first.activate("Show a code")
        first.wait_for("-", ".words")
        second.fill("[name=code]", first.texts(".words")[0] + ENTER)
        first.wait_for("has entered the code", "dialog")
        shows(second, ".words", first.texts(".words"))
        look(first, "pairing")
        first.answer("as writer", answer)
        second.wait_for(result, "dialog")
        close(first)
    second.wait_for("They stay on this computer", ".plan")  # It is another person's folder.
    look(second, "foreign-plan")
    switch(second, "adopt", True)
    switch(second, "keep", False)
    second.answer("Join the folder", "Join")
    second.activate("Done")
    eventually(lambda: read(b.path("mine")) == b"adopted")
    eventually(lambda: read(a.path("theirs")) == b"shared by choice")
    assert not b.status()["keeps"]
    for labels, key, value in [(["docs", "Settings", "Keep a full", "Done"], "keeps", True),
                               (["Store on demand", "Stop keeping", "Not now"], "keeps", False),
                               (["Pause"], "paused", True), (["Resume"], "paused", False)]:
        for label in labels:
            second.activate(label)
        eventually(lambda: b.status()[key] == value, what=labels[0])
    look(second, "settings")


@pytest.mark.full
def setting_up_two_devices(make):
    with Browser() as first, Browser() as second:
        for width in (DESKTOP, PHONE):
            a, b = make(f"alpha{width}"), make(f"beta{width}")
            for device in (a, b):
                device.run("daemon", "start")
            with Server(a) as inviter, Server(b) as joiner:
                for browser, server in ((first, inviter), (second, joiner)):
                    browser.resize(width, 700)
                    browser.open(server.url)
                set_up(first, second, a, b)


@helper
def conflict(a, b, name, base, ours, theirs):
    write(a.path(name), base)
    same(a, b)
    b.run("pause")
    write(a.path(name), ours)
    write(b.path(name), theirs)
    eventually(lambda: not any(device.status()["files_unsealed"] for device in (a, b)))
    b.run("resume")
    same(a, b)


@pytest.mark.full
def conflicts_and_claims(make):
    a, b = pair(make)
    with Server(a) as server, Browser() as browser:
        browser.open(server.url)
        for width in (DESKTOP, PHONE):
            browser.resize(width, 700)
            conflict(a, b, "logo.svg", drawing(130), drawing(140, "red"), drawing(150, "blue"))
            browser.activate("Conflicts")
            browser.until("[...document.images].map((i) => i.naturalWidth).sort() == '130,140,150'")
            look(browser, "conflict")
            browser.activate("Open beta")
            browser.until("$('dialog img')?.naturalWidth === 150")
            close(browser)
            browser.activate("Merge…")
            browser.until("$('dialog .failure')")
            close(browser)
            a.run("resolve", a.path("logo.svg"), "--keep", "mine")
            conflict(a, b, "notes", b"a\nb\nc\n", b"A\nb\nc\n", b"a\nb\nC\n")
            shows(browser, ".conflict h2 strong", ["notes"])
            browser.activate("Merge…")
            shows(browser, "dialog pre", ["A\nb\nC\n"])
            look(browser, "merge")
            assert a.status()["conflicts"] == 1
            browser.activate("Merge")
            browser.wait_for(": done", "#notice")
            assert read(a.path("notes")) == b"A\nb\nC\n" and not a.status()["conflicts"]
            same(a, b)

            b.run("claim", b.path("notes"))
            browser.activate("Files")
            browser.wait_for("claimed by beta, just now", ".files")
            look(browser, "claim")
            assert server.put("docs/notes", b"", {"If-Match": "*"}) == 403
            b.run("release", b.path("notes"))
            eventually(lambda: not a.json("claims")["claims"])
