# SPDX-License-Identifier: MIT
"""peerfs log: the log file, its rotation, and the journal of each kind of unit."""

import json
import os
import subprocess

import pytest

import machine
from devices import eventually, helper, pair, read, skip, write
from logins import Login
from machine import User, sh
from watching import Follower, provoke_warning

JOURNALD = "/lib/systemd/systemd-journald"


def file_names_devices(make):
    a, b = pair(make)
    b.stop()
    eventually(lambda: "(beta) ended" in a.run("log"), what="the end of the session")
    b.start()
    eventually(lambda: "(beta)\n" in a.run("log"), what="a session with a name")
    a.stop()
    assert a.run("log", "--lines", "all") == a.log_text()
    assert "docs: beta has joined" in a.log_text()
    assert f"the computer at 127.0.0.1:{a.port} is alpha" in b.run("log")
    assert a.run("log", "-n", "2").splitlines() == a.log_text().splitlines()[-2:]
    assert a.run("log", "-n0") == ""
    with open(a.log, "ab") as log:
        log.write(b"\x1b[2J\xff\nunfinished")
    stopped, foreign = map(json.loads, a.run("log", "-n", "2", "--json").splitlines())
    assert (stopped["level"], stopped["text"]) == ("info", "stopped")
    assert foreign == {"time_ms": stopped["time_ms"], "level": "", "text": "\\u001b[2J\\xff"}
    for words in ["-n"], ["-n", "x"], ["-x"]:
        a.run("log", *words, code=2)


def started_from_a_desktop(make):
    """A terminal inherits JOURNAL_STREAM from its session, but the daemon logs to its file."""
    a = make("alpha")
    a.environ["JOURNAL_STREAM"] = "8:12345"
    a.create()
    assert json.loads(a.run("log", "-n", "1", "--json"))["level"] == "info"
    assert not a.status()["logs_to_journal"]


def follows_rotation(make):
    a = make("alpha")
    with Follower(a, "log", "-f") as log:  # there is no file yet
        log.expect("the log is empty")
        a.run("daemon", "start")
        log.expect("serves")
        a.stop()
        with open(a.log, "ab") as file:
            file.write((b"x" * 4095 + b"\n") * 1024 + b"before the rotation\n")
        a.run("daemon", "start")
        provoke_warning(a)
        log.expect("control socket")
        both = (read(a.log + ".old") + read(a.log)).decode().splitlines()
        assert log.lines()[1:] == both
        count = len(a.log_text().splitlines()) + 1
        assert a.run("log", "-n", str(count)).splitlines() == both[-count:]
        write(a.log, b"truncated\n")
        log.expect("truncated")


@helper
def start_journal():
    """Run a persistent journal, which has a file for each user."""
    if not os.path.exists(JOURNALD):
        skip("no " + JOURNALD)
    for path in machine.LOG_DROP_INS:
        os.unlink(path)
    machine.tmpfs("/var/log")
    os.mkdir("/var/log/journal")
    write("/etc/machine-id", os.urandom(16).hex().encode() + b"\n")
    write("/etc/systemd/journald.conf", b"[Journal]\nStorage=persistent\nReadKMsg=no\nAudit=\n")
    write(machine.UNITS + "/systemd-journald.socket",
          b"[Unit]\nDefaultDependencies=no\n[Socket]\nListenStream=/run/systemd/journal/stdout\n"
          b"ListenDatagram=/run/systemd/journal/socket\nPassCredentials=yes\n")
    write(machine.UNITS + "/systemd-journald.service",
          b"[Unit]\nDefaultDependencies=no\nRequires=systemd-journald.socket\n"
          b"[Service]\nType=notify\nStandardOutput=null\nExecStart=" + JOURNALD.encode() + b"\n")
    sh("systemctl", "daemon-reload")
    sh("systemctl", "start", "systemd-journald.socket", "systemd-journald.service")
    sh("journalctl", "--flush")


@pytest.mark.machine(systemd=True)
def journal(make):
    start_journal()
    user = make("user", Login)
    user.create()
    with Follower(user, "log", "-f") as log:
        log.expect("mounted on")
        user.run("autostart", "on")  # from the file to the journal
        log.expect("still mounted")
        user.run("autostart", "off")  # and back
        user.run("daemon", "stop")
        eventually(lambda: sum(" serves " in line for line in log.lines()) == 3, what="3 starts")
    assert user.log_text().count(" serves ") == 2
    lines = [line for line in user.run("log").splitlines() if line[:2] == "20"]
    assert sum(" serves " in line for line in lines) == 3 and lines == sorted(
        lines, key=lambda line: line[:23])

    other = make("other", User)
    other.run("init")
    unit = f"peerfs@{other.name}.service"
    sh("systemctl", "start", unit)
    eventually(lambda: " serves " + other.data in other.run("log", code=None), what="its entries")
    assert user.name not in other.run("log")
    assert " serves " + other.data in sh(machine.INSTALLED, "log", "--unit", unit)
    user.run("log", "--unit", unit, code=10)
    subprocess.check_call(["chmod", "0", "/var/log/journal"])
    other.run("log", code=9)
    assert "peerfs log --unit " + unit in other.error
