# SPDX-License-Identifier: MIT
"""peerfs events: every event once, across restarts, and at no cost to the daemon."""

import contextlib
import errno
import fcntl
import json
import os
import shutil
import signal
import struct
import subprocess
import sys
import termios

import pytest

from devices import PATIENCE, PEERFS, eventually, freeze, pair, read, same, write
from findings import reminder_files
from mass_changes import FILES, share
from notifications import script
from processes import falls_asleep
from syscalls import fails
from watching import HOSTILE, Follower, connect, diverge, make_conflicts, provoke_warning

pytestmark = pytest.mark.devices
WATCHERS_MAX, WARNINGS_KEPT = 16, 128


def conflicts_and_members(make):
    a, b = pair(make)
    make_conflicts(a, b, ["old"])
    with Follower(a, "events", "--json") as stream, Follower(a, "events", "docs") as text:
        assert stream.wait("watching")["unresolved"] == 1
        text.expect("1 conflict, alert or error is unresolved")
        make_conflicts(a, b, ["new\x1b[2J"])
        conflict = stream.wait("conflict")
        assert conflict["folder"] == "docs" and conflict["path"].startswith("new\x1b[2J")
        assert os.path.exists(a.path(conflict["path"]))
        assert "Run: peerfs conflicts" in text.expect("docs: new\\u001b[2J")
        a.run("resolve", a.path(conflict["path"]), "--keep", "mine")
        assert stream.wait("resolved")["path"] == conflict["path"]

        c = make("gamma")
        c.run("init", "--name", HOSTILE)
        with Follower(c, "events", "--json") as joiner:
            joiner.wait("disconnected")
            c.run("daemon", "start")
            joiner.wait("watching")
            c.join(a.invite("--role", "reader"))
            joined = stream.wait("joined")
            assert (joined["name"], joined["role"]) == (HOSTILE, "reader")
            joiner.wait("conflict")
            a.run("revoke", joined["device"][:16], "--yes")
            assert stream.wait("left")["name"] == HOSTILE
            assert joiner.wait("error")["condition"] == "removed"
            assert joiner.events("joined") == []
        assert [len(stream.events(kind)) for kind in ("conflict", "joined", "gap")] == [1, 1, 0]


def restart(make):
    """What happens before the command has reconnected is reported, and nothing is repeated."""
    a, b = pair(make)
    with Follower(a, "events", "--json") as stream:
        stream.wait("watching")
        make_conflicts(a, b, ["first"])
        stream.wait("conflict")
        diverge(a, b, ["second"])
        freeze(stream.process.pid)
        a.run("daemon", "restart")
        provoke_warning(a)
        a.run("resume")
        eventually(lambda: a.status()["conflicts"] == 2, what="the second conflict")
        stream.process.send_signal(signal.SIGCONT)
        stream.wait("watching", 2)
        a.kill()
        stream.wait("disconnected", 2)
        a.start()
        stream.wait("watching", 3)
        assert [e["path"].split()[0] for e in stream.events("conflict")] == ["first", "second"]
        assert sum("control socket" in e["text"] for e in stream.events("warning")) == 1
        assert stream.events("joined") == stream.events("resolved") == []


@pytest.mark.slow(2)
def mass_changes(make):
    """An alert is one event, although the daemon also logs it."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    c.run("config", "set", "folder.docs.brake", "yes")
    share(a, b, c)
    with contextlib.ExitStack() as stack:
        warned, author, holder = (stack.enter_context(Follower(d, "events", "--json"))
                                  for d in (a, b, c))
        for stream in warned, author, holder:
            stream.wait("watching")
        shutil.rmtree(b.path("d"))
        alert = warned.wait("alert")
        assert alert["name"] == "beta" and 1000 <= alert["files"] <= FILES + 1
        assert alert["commands"] == ["peerfs accept beta docs", "peerfs reject beta docs"]
        assert holder.wait("alert")["condition"] == "held"
        author.expect("gamma holds back changes of this computer")
        same(a, b)
        c.run("accept", "beta")
        assert holder.wait("alert_ended")["condition"] == "held"
        warned.wait("alert_ended")
        assert len(warned.events("alert")) == 1 and "mass change by beta" in a.log_text()
        assert warned.events("warning") == author.events("warning") == []
        assert holder.events("warning") == []


@contextlib.contextmanager
def small_disk(a):
    """Create the folder with its store on a disk of 24 MiB."""
    disk = os.path.join(a.home, "data")
    shutil.copytree(disk, a.home + "/copy")
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=24m,nr_inodes=200", "tmpfs", disk])
    shutil.copytree(a.home + "/copy", disk, dirs_exist_ok=True)
    a.create()
    yield disk
    a.stop()
    subprocess.check_call(["umount", "-l", disk])


def full_disk(make):
    a = make("alpha")
    with small_disk(a) as disk, Follower(a, "events", "--json") as stream:
        stream.wait("watching")
        fails(errno.ENOSPC, write, disk + "/filler", bytes(24 << 20))
        fails(errno.ENOSPC, write, a.path("f"), bytes(4 << 20))
        stream.expect("the store's disk is full")
        assert 'problem="disk_full",severity="error"} 1' in a.run("metrics")
        assert "disk full" in a.run("top", "--interval", "0.1s") and "mounted on" in a.run("log")
        os.unlink(disk + "/filler")
        assert stream.wait("recovered")["condition"] == "disk_full"


def full_disk_agrees_with_status(make):
    """Also if no write was refused, and on an idle folder."""
    a = make("alpha")
    with small_disk(a) as disk, Follower(a, "events", "--json") as stream:
        stream.wait("watching")
        fails(errno.ENOSPC, write, disk + "/filler", bytes(24 << 20))
        os.truncate(disk + "/filler", os.path.getsize(disk + "/filler") - (1 << 20))
        assert a.status()["disk_full"]
        assert "disk full" in a.run("top", "--interval", "0.1s")
        stream.expect("the store's disk is full")
        os.unlink(disk + "/filler")
        stream.wait("recovered")
        assert not a.status()["disk_full"]


def a_refused_write_agrees_with_status(make):
    """The disk has free bytes, but no inodes.  It is full until a write succeeds."""
    a = make("alpha")
    with small_disk(a) as disk, Follower(a, "events", "--json") as stream:
        stream.wait("watching")
        os.mkdir(disk + "/filler")
        for number in range(os.statvfs(disk).f_favail):
            write(f"{disk}/filler/{number}", b"")
        fails(errno.ENOSPC, write, a.path("f"), os.urandom(4 << 20))
        stream.expect("the store's disk is full")
        # The daemon looks for free bytes each second, and finds some during this sample.
        sample = a.run("top", "--interval", "2s")
        assert a.status()["disk_full"] and not stream.events("recovered") and "disk full" in sample
        shutil.rmtree(disk + "/filler")
        write(a.path("f"), b"text")
        stream.wait("recovered")


def a_departure_is_no_error(make):
    """Messages that follow the departure on the same connection are not malformed."""
    a, b = pair(make)
    c = make("gamma")
    with Follower(a, "events", "--json") as stream, Follower(b, "events", "--json") as other:
        stream.wait("watching")
        other.wait("watching")
        c.join(a.invite())
        eventually(lambda: c.status()["connected"] == 2, what="both sessions")
        stream.wait("joined")  # a very short membership is not reported
        other.wait("joined")
        c.run("leave", "docs", "--yes")
        for events in stream, other:
            assert events.wait("left")["name"] == "gamma"
        eventually(lambda: a.status()["connected"] == b.status()["connected"] == 1, what="the end")
        for device in a, b:
            assert "malformed" not in device.log_text(), device.log_text()
        for events in stream, other:
            assert events.events("warning") == events.events("error") == []


def unread(client):
    return struct.unpack("i", fcntl.ioctl(client, termios.FIONREAD, bytes(4)))[0]


def stopped_reader(make):
    """It delays neither other readers nor a restart, and learns of the gap."""
    a, b = pair(make)
    deep = "/".join(["d" * 250] * 14)
    os.makedirs(a.path(deep))
    same(a, b)
    names = [f"{deep}/{k}" for k in range(100)]  # more than a socket's buffer holds
    with Follower(a, "events", "--json") as stopped, Follower(a, "events", "--json") as running:
        stopped.wait("watching")
        running.wait("watching")
        freeze(stopped.process.pid)
        make_conflicts(a, b, names)
        running.wait("conflict", len(names))
        with contextlib.closing(connect(a)) as deaf:
            deaf.sendall(b'{"method": "events"}\0')
            eventually(lambda: unread(deaf) > 100_000, what="a full socket")
            for _ in range(3 * WARNINGS_KEPT):
                provoke_warning(a)
            stopped.process.send_signal(signal.SIGCONT)
            stopped.wait("conflict", len(names))
            eventually(lambda: len(stopped.events("warning")) + sum(
                gap["missed_warnings"] for gap in stopped.events("gap")) == 3 * WARNINGS_KEPT,
                what="every warning, or its count")
            assert stopped.events("gap") and len(stopped.events("conflict")) == len(names)
            a.run("daemon", "restart")
        running.wait("watching", 2)


def limits_and_errors(make):
    a = make("alpha")
    a.create()
    a.run("events", "nothing", code=10)
    with contextlib.ExitStack() as stack:
        for _ in range(WATCHERS_MAX):
            client = stack.enter_context(contextlib.closing(connect(a)))
            client.sendall(b'{"method": "events"}\0')
            assert client.recv(1)
        a.run("events", code=1)
        assert "16 commands are watching" in a.error and a.status()
    eventually(lambda: subprocess.run(f"'{PEERFS}' events | head -n 1", shell=True, env=a.environ,
                                      capture_output=True, check=True, timeout=PATIENCE).stdout,
               what="a free place, and the end of a command whose reader has gone")
    a.environ["PATH"] = a.home
    a.run("events", "--notify", code=1)
    assert "libnotify-bin" in a.error


def notifications(make):
    """A burst is one call of notify-send, in whose arguments names are only text."""
    a, b = pair(make)
    calls = os.path.join(a.home, "calls")
    write(a.home + "/notify-send", f"#!{sys.executable}\nimport json, sys\n"
          f"print(json.dumps(sys.argv[1:]), file=open({calls!r}, 'a'))\n".encode())
    os.chmod(a.home + "/notify-send", 0o755)
    names = [f"--icon={k} <i>&\\074\n$(id)" for k in range(9)]
    diverge(a, b, names)
    with Follower(a, "events", "--notify", "--json", environ={"PATH": a.home}) as stream:
        stream.wait("watching")
        freeze(stream.process.pid)  # a busy machine must not split the burst
        a.run("resume")
        eventually(lambda: a.status()["conflicts"] == len(names), what="the conflicts")
        stream.process.send_signal(signal.SIGCONT)
        eventually(lambda: read(calls).endswith(b"\n"), what="a notification")
    *options, summary, body = json.loads(read(calls))
    assert options == ["--app-name=peerfs folders", "--icon=peerfs", "--expire-time=0",
                       "--print-id", "--action=default=Open", "--"]
    assert summary == "peerfs: 9 conflicts"
    assert body.count("\n") == 4 and body.endswith("\nand 5 more")
    assert body.count(" &lt;i&gt;&amp;\\\\074\\\\u000a$(id)") == 4


def a_click_opens_the_page(make):
    """The notification is delivered long before the click, and the link is printed nowhere."""
    a, b = pair(make)
    os.mkfifo(a.home + "/click")
    script(a, "notify-send", f"#!/bin/sh\necho 7\nread -r action <'{a.home}/click'\n"
           'echo "$action"\n')
    browser = script(a, "browser", '#!/bin/sh\nprintf %s "$1" >"$0.target"\n')
    a.run("revoke", "beta", "--yes")
    b.environ.pop("INVOCATION_ID", None)
    with Follower(b, "events", "--notify", environ={"PATH": a.home, "BROWSER": browser}):
        eventually(lambda: any("notified_ms" in path.read_text() for path in reminder_files(b)),
                   what="the delivery")
        assert not os.path.exists(browser + ".target")
        write(a.home + "/click", b"default\n")
        eventually(lambda: read(browser + ".target"), what="the browser")
    assert "/web-" in read(browser + ".target").decode()


def an_old_notify_send_gets_no_action(make):
    a, b = pair(make)
    script(a, "notify-send", '#!/bin/sh\ncase "$*" in *--action*) exit 1 ;; esac\n'
           'echo "$2" >"$0.icon"\n')
    a.run("revoke", "beta", "--yes")
    with Follower(b, "events", "--notify", environ={"PATH": a.home}):
        eventually(lambda: read(a.home + "/notify-send.icon") == b"--icon=peerfs\n",
                   what="the notification")


@pytest.mark.full
@pytest.mark.slow(60)
def nothing_polls(make):
    """The daemon and the command sleep while nothing happens, also after top and metrics."""
    a = make("alpha")
    a.create()
    with Follower(a, "events", "--json") as stream, Follower(a, "log", "-f") as log:
        stream.wait("watching")
        write(a.path("f"), b"text")
        a.run("top")
        a.run("metrics")
        for pid in a.pid(), stream.process.pid, log.process.pid:
            falls_asleep(pid)
