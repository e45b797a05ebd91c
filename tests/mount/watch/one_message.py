# SPDX-License-Identifier: MIT
"""One cause gives one message in every output, and unknown is not called lost."""

import os
import re
import shutil
import signal
import tempfile

import pytest

import notifications
import shifts
from devices import PATIENCE, eventually, freeze, helper, pair, write
from terminal import Terminal
from webpage import Browser, Server

pytestmark = pytest.mark.devices
DAY = 24 * shifts.HOUR
FOLDERS = ["docs", "pics", "code", "notes", "music"]
ALL = ", ".join(sorted(FOLDERS))
TIME = r"(today|yesterday|on \d{4}-\d\d-\d\d) at \d\d:\d\d"
CONFIRMED = rf"last confirmed by desk( {TIME})? and nas {TIME}"
ALARMING = ("no full copy has|no other full copy|only on this|not safe|peerfs retire|revoke|"
            "--unreadable")
DOCTOR = ("doctor", "--timeout", str(PATIENCE))


@pytest.fixture(autouse=True)
def on_a_disk():
    """Use a real disk, because a store in memory is a warning of doctor."""
    disk = tempfile.tempdir = tempfile.mkdtemp(dir="/var/tmp")
    yield
    shutil.rmtree(disk, ignore_errors=True)


@helper
def household(make, folders):
    """Return a laptop and two keepers.  Each folder has a photo from the laptop."""
    laptop, desk, nas = make("laptop"), make("desk"), make("nas")
    os.mkdir(laptop.dir)
    for name in folders:
        laptop.run("create", name, laptop.path(name))
        write(laptop.path(name + "/photo"), os.urandom(100_000))
    for keeper in nas, desk:
        for name in folders:
            keeper.run("join", laptop.run("invite", name, "--print").strip(), "--keep",
                       "--no-mount")
    eventually(lambda: all(f["safety"]["copies"] == 2 for f in laptop.json("status")["folders"]),
               what="two copies", pause=0.2)
    return laptop, desk, nas


@helper
def leave_home(laptop, *keepers):
    for keeper in keepers:
        keeper.stop()
    shifts.boot(laptop, 8 * DAY)
    laptop.environ["SHIM_CLOCK_COMMAND"] = "1"
    eventually(lambda: all(f["verdict_text"] == "offline, and not confirmed lately"
                           for f in laptop.json("status")["folders"]), what="the silence")


def screen(device, *words, code=0):
    """Return the words that a command prints, which must fit on 24 lines of 80 columns."""
    text = Terminal(device, *words, columns=80, environ={"NO_COLOR": "1"}).finish(code=code)
    print(text)
    text = text.replace(device.dir, "/home/alice")
    assert sum(max(1, -(-len(line) // 80)) for line in text.splitlines()) <= 24
    return " ".join(text.split())


@pytest.mark.slow(5)
def five_folders_at_home_and_away(make):
    laptop, desk, nas = household(make, FOLDERS)
    laptop.run("evict", laptop.path("pics/photo"))
    for text in screen(laptop, "status"), screen(laptop, *DOCTOR):
        assert text.count("only admin") == 1 and "peerfs recovery --print FOLDER" in text
    rows = " ".join(laptop.run("status").split())
    assert f"docs: up to date and safe all 97.6 KiB here {laptop.path('docs')} " in rows
    assert "pics: up to date and safe 0 of 97.6 KiB here" in rows and "unsent" not in rows
    assert re.findall(r"Folder (\w+)", laptop.run(*DOCTOR, "--verbose")) == sorted(FOLDERS)
    assert re.findall(r"Folder (\w+)", laptop.run(*DOCTOR, "pics")) == ["pics"]
    laptop.run(*DOCTOR, "films", code=10)

    leave_home(laptop, desk, nas)
    status, doctor = screen(laptop, "status"), screen(laptop, *DOCTOR, code=4)
    assert re.findall(r"(\w+): offline", status) == sorted(FOLDERS)
    assert re.search(f"last contact {TIME} The full copies had every file", status)
    assert status.count("warning:") == doctor.count("warning:") == 1
    assert "is not connected" not in doctor and "peerfs help retire" in status
    desktop = notifications.Desktop(laptop)
    with desktop.login():
        notification = desktop.wait(1)
    assert notification.startswith(ALL + ": the full copies on") and "\n" not in notification
    assert set(desktop.records()) == {name + "/silent_keeper" for name in FOLDERS}
    for text in status, doctor, notification:
        assert re.search(CONFIRMED, text) and not re.search(ALARMING, text), text
    verbose = laptop.run("status", "--verbose")
    assert verbose.count("has not been reachable") == 10
    why = laptop.run("why", laptop.path("docs/photo"), laptop.path("pics/photo"))
    assert not re.search(ALARMING, verbose + why), verbose + why
    assert laptop.run("metrics").count('problem="silent_keeper",severity="warning"} 2') == 5

    for name in FOLDERS[:2]:
        write(laptop.path(name + "/unsent"), os.urandom(100 << 10))
    os.unlink(laptop.path("code/photo"))
    status = screen(laptop, "status")
    assert "docs, pics: 2 files (200 KiB) are only on this computer" in status
    for row in ("empty, changes unsent docs:", "all 197 KiB here, 1 file unsent music:",
                "all 97.6 KiB here notes:", "100 of 197 KiB here, 1 file unsent"):
        assert row in status
    assert "peerfs keep" not in status
    farewell = laptop.run("daemon", "stop") + laptop.error
    assert "unsent" in farewell and "photo" not in farewell, farewell


@pytest.mark.slow(8)
def the_page_on_a_trip(make):
    laptop, *keepers = household(make, FOLDERS[:2])
    leave_home(laptop, *keepers)
    with Server(laptop) as server, Browser() as browser:
        browser.open(server.url)
        eventually(lambda: "".join(browser.texts(".safety")).count("Not confirmed lately") == 2,
                   what="both folders", pause=0.2)
        warning, = browser.texts(".problem.warning")
        assert re.search(CONFIRMED, warning) and "Folders: docs, pics" in warning, warning


@pytest.mark.slow(2)
def a_keeper_that_the_others_can_spare_is_a_note(make):
    laptop, desk, nas = household(make, ["docs"])
    desk.stop()
    nas.run("mount", "docs", nas.dir)
    for device in nas, laptop:
        shifts.boot(device, 8 * DAY)
    eventually(lambda: [p["id"] for p in laptop.status()["problems"]]
               == ["absent_keeper", "single_admin"], what="two notes", pause=0.2)
    text = laptop.run("status")
    assert "up to date and safe" in text and "desk has been away for a week" in text
    assert "retire" not in text + laptop.run(*DOCTOR)


@pytest.mark.slow(2)
def retiring_a_keeper_leaves_the_copy_of_another(make):
    laptop, desk, nas = household(make, ["docs"])
    nas.stop()
    desk.stop()
    laptop.run("retire", "desk", "--force")
    text = laptop.run("status")
    assert "has yet to confirm it again" in text and "only on this" not in text, text


def a_deferred_eviction_is_named(make):
    laptop, nas = pair(make)
    nas.run("keep", "docs", "all")
    photo, waits = laptop.path("photo"), "waiting to be evicted until another computer has verified"
    write(photo, os.urandom(100_000))
    laptop.await_keeper()
    laptop.run("wait", "--copies", "1")
    nas.stop()
    eventually(lambda: not laptop.connected(), what="the disconnection")
    assert waits not in laptop.run("status")
    laptop.run("evict", photo, code=3)
    for words in ["status"], ["status", photo], ["why", photo]:
        assert waits in laptop.run(*words), words
    nas.start()
    eventually(lambda: waits not in laptop.run("status"), what="the eviction", pause=0.1)
    assert laptop.about("photo")["state"] == "remote"


def an_eviction_that_waits_for_a_receipt_is_named(make):
    laptop, nas = pair(make)
    nas.run("keep", "docs", "all")
    photo, waits = laptop.path("photo"), "waiting for another computer to verify its full copy"
    write(photo, os.urandom(2 << 20))
    laptop.await_keeper()
    laptop.run("wait", "--copies", "1")
    pid = nas.pid()
    freeze(pid)
    try:
        laptop.run("config", "set", "folder.docs.cache_size", "1M")
        eventually(lambda: waits in laptop.run("status"), what="the note", pause=0.1)
        assert waits in laptop.run("why", photo)
    finally:
        os.kill(pid, signal.SIGCONT)
    eventually(lambda: waits not in laptop.run("status"), what="the receipt", pause=0.1)
