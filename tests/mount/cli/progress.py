# SPDX-License-Identifier: MIT
"""Long commands show a progress bar with true figures on a terminal, and none on a pipe."""

import collections
import os
import random
import re
import shutil

from devices import eventually, helper, pair, tree, write
from terminal import Terminal

KIB, MIB = 1 << 10, 1 << 20
FILES, FILE_BYTES = 12, 512 * KIB
TOTAL = FILES * FILE_BYTES
RATE = 2 * MIB
UNITS = {"byte": 1, "bytes": 1, "KiB": KIB, "MiB": MIB, "GiB": 1 << 30}
SIZE = r"[\d.,]+ (?:bytes?|[KMG]iB)"
FRAME = re.compile(
    rf"\r([A-Za-z ]+) (?:\[[#-]+\] )?({SIZE})(?:/({SIZE}))?(?:, ([\d,]+)(?:/([\d,]+))? files?)?"
    rf"(?:, ({SIZE})/s)?(?:, (\d+:\d\d) left)?\x1b\[K")

Frame = collections.namedtuple("Frame", "label bytes total_bytes files total_files rate left")


def figure(text):
    """Return a size in bytes, a time in seconds or a count, or None if it is not shown."""
    if not text:
        return None
    if ":" in text:
        return int(text.split(":")[0]) * 60 + int(text.split(":")[1])
    number, _, unit = text.replace(",", "").partition(" ")
    return int(float(number) * UNITS.get(unit, 1))


def frames(text, label):
    """Return every state of the bar with this label that a terminal was sent."""
    return [Frame(name, *map(figure, rest)) for name, *rest in FRAME.findall(text) if name == label]


def screen(text):
    """Return the lines that remain visible."""
    return [line.rpartition("\r")[2].replace("\x1b[K", "") for line in text.split("\n")]


def fill(device):
    os.makedirs(device.path("dir", "sub"))
    for i in range(FILES):
        write(device.path("dir", "sub" * (i % 2), str(i)), random.randbytes(FILE_BYTES))
    os.symlink("0", device.path("dir", "link"))
    eventually(lambda: not device.status()["files_unsealed"], what="the files to be stored")


@helper
def alone(make):
    a = make("alpha")
    a.create()
    fill(a)
    return a


@helper
def slow_pair(make):
    """Return two devices.  The second knows the files, and downloads at RATE."""
    a, b = pair(make)
    b.run("limit", "--lan-down", str(RATE))
    fill(a)
    write(a.path("other"), random.randbytes(64 * KIB))
    a.run("wait", "--pushed")
    eventually(lambda: b.json("du", b.dir)["size"] == TOTAL + 64 * KIB, what="the names")
    return a, b


def check_transfer(text, label, total=TOTAL, files=FILES):
    """The totals are exact, the bar advances, and its rate is near the limit."""
    shown = frames(text, label)
    assert len(shown) >= 2 and screen(text)[-1] == "", text
    for frame in shown:
        assert total - MIB // 10 < frame.total_bytes <= total, shown
        assert frame.total_files == files, shown
        assert (frame.files - 1) * FILE_BYTES <= frame.bytes <= frame.total_bytes, shown
    assert [f.bytes for f in shown] == sorted(f.bytes for f in shown), shown
    last = shown[-1]
    assert shown[0].bytes < last.bytes and 0 < last.rate < 3 * RATE, shown
    for frame in (f for f in shown if f.rate):
        # Sizes are rounded down by up to 0.1 MiB, rates by up to a tenth, and times to seconds.
        longest = (total - frame.bytes) / frame.rate
        shortest = (total - frame.bytes - MIB / 10) / (frame.rate * 1.1)
        assert shortest - 1 <= frame.left <= longest, shown


def check_pass(text, label):
    """The bar runs from nothing to all files, and is erased."""
    shown = frames(text, label)
    assert shown and shown[0][1:] == (0, TOTAL, 0, FILES, None, None), text
    assert shown[-1][1:5] == (TOTAL, TOTAL, FILES, FILES), shown
    assert shown[-1].rate > 0 and shown[-1].left == 0, shown
    assert not [line for line in screen(text) if label in line], text


def check_blocks(text, label):
    """The bar covers the stored contents, which are a little larger than the files."""
    last = frames(text, label)[-1]
    assert TOTAL <= last.bytes == last.total_bytes < TOTAL + MIB // 4, text
    assert last.rate > 0 and last.left == 0, text
    assert not [line for line in screen(text) if label in line], text


def piped(device, *args, code=0):
    text = device.run(*args, code=code) + device.error
    assert "\x1b" not in text and " left" not in text and "[#" not in text, text


def fetch(make):
    """fetch counts the files below its path only."""
    _, b = slow_pair(make)
    check_transfer(Terminal(b, "fetch", b.path("dir")).finish(), "Fetching")
    assert b.json("du", b.dir)["local"] == TOTAL


def wait_pulled(make):
    """wait --pulled counts the pinned files."""
    _, b = slow_pair(make)
    b.run("pin", b.path("dir"))
    check_transfer(Terminal(b, "wait", "--pulled").finish(), "Receiving")


def wait_copies(make):
    """wait --copies advances while the keeper downloads, before it has confirmed anything."""
    a, b = slow_pair(make)
    b.run("keep", b.dir, "all")
    eventually(lambda: a.status()["safety"]["keepers"] == 1, what="the keeper")
    text = Terminal(a, "wait", a.dir, "--copies", "1", "--timeout", "1h30m").finish()
    check_transfer(text, "Copying", TOTAL + 64 * KIB, FILES + 1)


def wait_pushed(make):
    """wait says when nobody is connected, and erases the bar before its error."""
    a, b = pair(make)
    b.stop()
    fill(a)
    text = Terminal(a, "wait", "--timeout", "0.7s").finish(7)
    assert frames(text, "No peer connected")[-1][1:5] == (0, TOTAL, 0, FILES), text
    assert "timed out" in screen(text)[0] and screen(text)[1:] == [""], text
    piped(a, "wait", "--timeout", "0.7s", code=7)
    waiting = Terminal(a, "wait", "--pushed").expect("No peer connected")
    b.start()
    assert screen(waiting.finish()) == [""]


def restore(make):
    """restore counts the files of the earlier tree, inside the folder and outside it."""
    a = alone(make)
    before = tree(a.path("dir"))
    shutil.rmtree(a.path("dir"))
    check_pass(Terminal(a, "restore", a.path("dir"), "--to", a.home).finish(), "Restoring")
    assert tree(a.home + "/dir") == before
    shutil.rmtree(a.home + "/dir")
    piped(a, "restore", a.path("dir"), "--to", a.home)
    check_pass(Terminal(a, "restore", a.path("dir")).finish(), "Restoring")
    assert tree(a.path("dir")) == before
    os.unlink(a.path("dir", "0"))
    piped(a, "restore", a.path("dir", "0"))


def scrub(make):
    """scrub counts the stored bytes."""
    a = alone(make)
    check_blocks(Terminal(a, "scrub").finish(), "Verifying")
    piped(a, "scrub")


def fsck_and_export(make):
    """Each step that reads the store has a bar."""
    a = alone(make)
    a.stop()
    text = Terminal(a, "fsck", "docs", "--rebuild").finish()
    for label in "Rebuilding", "Opening", "Checking blocks":
        check_blocks(text, label)
    check_pass(text, "Checking files")
    assert screen(text) == a.run("fsck", "docs", "--rebuild").split("\n"), text
    text = Terminal(a, "export", "docs", a.home + "/out").finish()
    check_blocks(text, "Opening")
    check_pass(text, "Exporting")
    piped(a, "fsck", "docs")
    piped(a, "export", "docs", a.home + "/out2")
    assert "\x1b" not in Terminal(a, "fsck", "docs", environ={"TERM": "dumb"}).finish()


def fetch_into_pipe(make):
    """A fetch that lasts long enough for a bar prints none into a pipe."""
    _, b = slow_pair(make)
    piped(b, "fetch", b.path("dir", "sub"))
