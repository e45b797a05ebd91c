# SPDX-License-Identifier: MIT
"""Every output shows the same problems, and people are told about them without asking."""

import http.server
import os
import re
import shutil
import threading

import pytest

import shifts
from devices import SOURCE, eventually, helper, pair, read, skip, write
from findings import ROWS, expect_problem
from notifications import Desktop, script
from watching import HOSTILE, Follower, make_conflicts

pytestmark = pytest.mark.devices
DAY = 24 * shifts.HOUR
ALONE, SILENT = "docs/this_device_only", "docs/silent_keeper"


@helper
def with_silent_keeper(make):
    a, b = pair(make)
    b.run("rename", HOSTILE)
    b.run("keep", "docs", "all")
    write(a.path("f"), os.urandom(100_000))
    eventually(lambda: a.status()["safety"]["keepers"], what="the keeper")
    a.run("wait", "--copies", "1")
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    shifts.boot(a, 8 * DAY)
    return a


def lost_files_are_in_every_output(make):
    """Metrics and a running watcher find them although nobody has run status."""
    a, b = pair(make)
    write(b.path("report"), os.urandom(100_000))
    eventually(lambda: os.path.getsize(a.path("report")), what="the file")
    b.stop()
    with Follower(a, "events", "--json") as stream:
        stream.wait("watching")
        assert "no_holder" not in a.run("metrics")
        a.run("retire", "beta", "--force")
        event = stream.wait("problem")
    assert (event["id"], event["severity"], event["folder"]) == ("no_holder", "error", "docs")
    assert 'problem="no_holder",severity="error"} 1' in a.run("metrics")
    assert expect_problem(a, "no_holder")["text"] == event["text"]
    os.unlink(a.path("report"))
    eventually(lambda: "no_holder" not in a.run("metrics"), what="the end of the error")


@pytest.mark.slow(2)
def rows_select_outputs(make):
    assert all(row.notify == "NOW" for row in ROWS.values()
               if row.severity == "ERROR" and row.doctor != "NONE")
    a, b = pair(make)
    make_conflicts(a, b, ["f"])
    expect_problem(a, "conflicts")
    write(a.path(".peerfsignore"), b"f\n")
    expect_problem(a, "ignore_mismatch")
    expect_problem(a, "no_keeper")
    a.run("revoke", "beta", "--yes")
    expect_problem(b, "revoked")


def once_and_again_weekly(make):
    """A silent keeper is due at once, files without a copy after a day, and offline never."""
    a = with_silent_keeper(make)
    write(a.path("unsent"), os.urandom(100_000))
    desktop = Desktop(a)
    with desktop.login():
        desktop.await_record(SILENT)
    assert "has not been reachable" in desktop.wait(1) and "\n" not in desktop.wait(1)
    assert set(desktop.records()) == {SILENT, ALONE}
    expect_problem(a, "offline")
    desktop.pass_days(1.1)
    with desktop.login():
        desktop.await_record(ALONE)
    assert "1 file" in desktop.wait(2) and "\n" not in desktop.wait(2)
    desktop.pass_days(6)
    with desktop.login():
        eventually(lambda: len({r["notified_ms"] for r in desktop.records().values()}) == 1,
                   what="one time for both reminders")
    assert len(desktop.shown()) == 2
    desktop.pass_days(1.1)
    with desktop.login():
        assert desktop.wait(3).split("\n") == desktop.shown()[:2]


def old_problem_and_late_desktop(make):
    """The problem began before the first watcher, whose first notification reaches nobody."""
    a = make("alpha")
    a.create()
    write(a.path("f"), b"text")
    shifts.boot(a, 2 * DAY)
    a.environ["SHIM_CLOCK_COMMAND"] = "1"
    desktop = Desktop(a)
    desktop.absent.touch()
    with desktop.login() as stream:
        stream.expect("notify-send has failed")
        assert "notified_ms" not in desktop.records()[ALONE]
        desktop.absent.unlink()
        desktop.await_record(ALONE)
    assert desktop.shown() == [
        "docs: 1 file (4 bytes) is only on this computer. Run: peerfs status"]


def muted_kinds(make):
    """The setting applies at once.  A revocation is a condition too, but gives one line."""
    a, b = pair(make)
    b.run("config", "set", "device.mute", "conflicts,no_keper", code=2)
    assert "expected IDs of problems" in b.error
    desktop = Desktop(b)
    with desktop.login() as stream:
        stream.expect("watching")
        b.run("config", "set", "device.mute", "Conflicts, revoked")
        make_conflicts(a, b, ["f"])
        stream.expect("peerfs conflicts")
        eventually(desktop.records, what="a problem about copies")
        a.run("revoke", "beta", "--yes")
        eventually(lambda: not desktop.records(), what="an assessment after the revocation")
        b.run("config", "set", "device.mute", "conflicts")
        assert desktop.wait(1) == "docs: alpha has revoked this computer. Run: peerfs status"


def mail_and_push(make):
    """The scripts of docs/teams.md, with a stand-in for mail(1) and a service on loopback."""
    if not shutil.which("curl"):
        skip("no curl")
    posts = []

    class Service(http.server.BaseHTTPRequestHandler):
        def do_POST(self):
            body = self.rfile.read(int(self.headers["Content-Length"])).decode()
            posts.append((self.headers["Title"], body))
            self.send_response(200)
            self.end_headers()

    a = with_silent_keeper(make)
    a.run("events", "--notify-with", "mail -s", code=2)
    guide = read(SOURCE + "/docs/teams.md").decode().split("### Mail and push")[1]
    mail, push = re.findall(r"```sh\n(.*?)```", guide, re.S)[:2]
    words = re.search(r"^ExecStart=peerfs (.*) \S+$", guide, re.M)[1].split()
    script(a, "mail", '#!/bin/sh\n{ echo "$2"; cat; } >"$0.new" && mv "$0.new" "$0.sent"\n')
    a.environ.update(PATH=a.home + ":" + a.environ["PATH"], no_proxy="*")
    with http.server.HTTPServer(("127.0.0.1", 0), Service) as service:
        threading.Thread(target=service.handle_request, daemon=True).start()
        push, count = re.subn(r"https://\S+", f"http://127.0.0.1:{service.server_port}/", push)
        assert count == 1
        with Follower(a, *words, script(a, "by-mail", mail)), \
                Follower(a, *words, script(a, "by-push", push)):
            eventually(lambda: posts and read(a.home + "/mail.sent"), what="both messages")
    (title, body), = posts
    assert title == "peerfs: 1 problem"
    assert body.startswith(f"docs: the full copy on {HOSTILE} has not")
    assert read(a.home + "/mail.sent").decode() == f"{title}\n{body}\n"
