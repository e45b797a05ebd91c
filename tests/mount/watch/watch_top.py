# SPDX-License-Identifier: MIT
"""peerfs top: transfers, rates and waiting reads, and the terminal afterwards."""

import fcntl
import os
import re
import signal
import struct
import subprocess
import termios

import pytest

from devices import eventually, freeze, pair, read, write
from terminal import Terminal

pytestmark = pytest.mark.devices
ENTER, LEAVE = "\x1b[?1049h", "\x1b[?7h\x1b[?25h\x1b[?1049l"
SIZE = 8 << 20


def sample(device):
    return device.json("top", "--interval", "0.3s")["folders"][0]


def transfers(make):
    a, b = pair(make)
    a.run("limit", "--lan-up", "512K")
    for name in "pinned", "read\x1b[2J":
        write(a.path(name), os.urandom(SIZE))
    a.run("wait", "--pushed")
    eventually(lambda: os.path.getsize(b.path("read\x1b[2J")) == SIZE, what="the files")
    assert sample(b)["downloads"] == sample(b)["reads"] == []
    seen = {}

    def shows(test):
        seen.update(sample(b))
        return test()

    with subprocess.Popen(b.command(b.program, "pin", b.path("pinned")), env=b.environ):
        eventually(lambda: shows(lambda: seen["receive_rate"] > 100_000 and any(
            0 < d["local"] < SIZE for d in seen["downloads"])), what="a download in progress")
        assert [(d["path"], d["reason"], d["size"]) for d in seen["downloads"]] == [
            ("pinned", "pin", SIZE)]
        assert seen["connected"][0]["name"] == "alpha" and seen["connected"][0]["receive_rate"]
        with subprocess.Popen(["cat", b.path("read\x1b[2J")], stdout=subprocess.DEVNULL) as cat:
            eventually(lambda: shows(lambda: seen["reads"]), what="a waiting read")
            assert [(r["path"], r["program"], r["pid"]) for r in seen["reads"]] == [
                ("read\x1b[2J", "cat", cat.pid)]
            eventually(lambda: re.search(r"^cat .* docs/read\\u001b\[2J$",
                                         b.run("top", "--interval", "0.1s"), re.M), what="its row")
            a.run("limit", "--lan-up", "any")
    eventually(lambda: shows(lambda: not seen["downloads"] and not seen["reads"]), what="the end")
    a.stop()
    eventually(lambda: shows(lambda: not seen["connected"]), what="the end of the session")
    assert 2 * SIZE < seen["received_bytes"] < 3 * SIZE


def last_frame(text):
    """Return the rows of the last complete frame, without colours."""
    frames = re.sub(r"\x1b\[[0-9]*m|\x1b\[K", "", text).split("\x1b[1H")
    return re.split(r"\x1b\[\d+H(?:\x1b\[J)?", frames[-2]) if len(frames) > 2 else []


def is_cooked(top):
    return termios.tcgetattr(top.master)[3] & termios.ICANON


def terminal_is_restored(make):
    a = make("alpha")
    a.run("top", code=5)
    a.create()
    a.run("top", "nothing", code=10)
    a.run("top", "--interval", "0", code=2)
    assert ENTER not in Terminal(a, "top", "--once", "--interval", "0.1s").finish()
    for end in "q", "\x03", signal.SIGTERM:
        top = Terminal(a, "top").expect("DOWNLOADS")
        assert not is_cooked(top)
        if isinstance(end, str):
            top.type(end)
        else:
            top.process.send_signal(end)
        top.expect(LEAVE).process.wait()
        assert is_cooked(top) and top.finish().endswith(LEAVE)


def resize_suspend_and_restart(make):
    a = make("alpha")
    a.create()
    top = Terminal(a, "top", "--interval", "0.1s").expect("RECEIVED")
    fcntl.ioctl(top.master, termios.TIOCSWINSZ, struct.pack("4H", 3, 20, 0, 0))
    top.expect(lambda text: len(last_frame(text)) == 3)
    assert max(map(len, last_frame(top.text))) == 20
    fcntl.ioctl(top.master, termios.TIOCSWINSZ, struct.pack("4H", 24, 80, 0, 0))
    top.type("\x1a").expect(LEAVE)
    eventually(lambda: b") T " in read(f"/proc/{top.process.pid}/stat"), what="the suspension")
    assert is_cooked(top)
    a.stop()
    top.process.send_signal(signal.SIGCONT)
    top.expect("the daemon is not running")
    a.start()
    top.expect(lambda text: any(row.startswith("docs ") for row in last_frame(text)))
    assert top.type("q").finish().count(ENTER) == 2


def frozen_daemon(make):
    """The command says why it waits, and prints the sample if the daemon continues."""
    a = make("alpha")
    a.create()
    pid = a.pid()
    freeze(pid)
    try:
        top = Terminal(a, "top", "--once", "--interval", "0.1s")
        top.expect("the daemon is not answering")
    finally:
        os.kill(pid, signal.SIGCONT)
    assert "RECEIVED" in top.finish()
