# SPDX-License-Identifier: MIT
"""The page of "peerfs web" in Chromium, operated by keyboard, with hostile names from a peer.

Starting the browser is expensive, so one case goes through all views.
"""

import os
import shutil

import pytest

from devices import eventually, helper, pair, read, write
from network import Machine, ip, switch
from webpage import ENTER, ESCAPE, TAB, Browser, Server

MARKUP = "<img src=x onerror=alert(1)>"
DEVICE = "<i>\"x\" &amp;"
FILE = os.fsdecode(b"<b>\xff\xe2\x80\xaetxt.exe")
FILE_SHOWN = r"<b>\xff\u202etxt.exe"
BASE = b"one\n<script>alert(1)</script>\nthree\n"

CHECK_DIFF = """
    const { diffRows } = await import("/diff.js");
    const texts = [[]];
    for (const text of texts) {
        if (text.length < 4) texts.push(...[..."abc"].map((line) => [...text, line]));
    }
    const longest = ([x, ...a], [y, ...b]) => !x || !y ? 0 : x === y ? 1 + longest(a, b)
        : Math.max(longest([x, ...a], b), longest(a, [y, ...b]));
    const isComplete = (a, b, rows) => [[a, "left"], [b, "right"]].every(([lines, side]) =>
        String(rows.flatMap((row) => row[side] ?? [])) === String([...lines.keys()]));
    const many = (tag) => Array.from({ length: 3000 }, (_, i) => tag + i);
    return isComplete(many("a"), many("b"), diffRows(many("a"), many("b"))) &&
        texts.every((a) => texts.every((b) => {
            const rows = diffRows(a, b), same = rows.filter((row) => !row.changed);
            return isComplete(a, b, rows) && same.length === longest(a, b) &&
                same.every((row) => a[row.left] === b[row.right]);
        }));"""


@helper
def check_layout(browser):
    """No name has become an element, and nothing sticks out at the width of a phone."""
    assert not browser.texts("main :is(img, b, i, script), dialog :is(img, b, i, script)")
    assert "\u202e" not in browser.texts("body")[0]
    browser.resize(360, 700)
    assert browser.run("const page = document.documentElement;"
                       "return page.scrollWidth <= page.clientWidth")
    browser.resize(1200, 800)


@helper
def finish(browser, *labels, confirm=None):
    """Activate controls in turn, and wait for the success of the action that they start."""
    for label in labels:
        browser.activate(label)
    if confirm:
        browser.wait_for(confirm, "dialog[open] .primary")
        browser.activate(confirm)
    browser.wait_for(": done", "#notice")
    browser.press(ESCAPE)
    assert browser.texts("#notice") == [""]


@helper
def overview(browser, server):
    browser.open(f"http://127.0.0.1:{server.port}/")
    browser.wait_for("Wrong or missing token")
    assert all("403" in complaint for complaint in browser.complaints())
    browser.open("about:blank")
    browser.open(server.url)
    browser.wait_for("One full copy", ".safety")
    browser.wait_for(f"{DEVICE}\nconnected\nkeeps a full copy", ".computers .line")
    browser.run("document.querySelector('.notes button').click()")
    browser.wait_for(f"only on {DEVICE}", ".problem")
    check_layout(browser)
    assert server.token not in browser.run("return location.href + document.cookie")
    browser.activate("Space and transfers")
    browser.wait_for("Index and log", ".legend")
    check_layout(browser)
    colours = set()
    for scheme in ("dark", "light"):
        browser.prefer(scheme)
        colours.add(browser.run("return getComputedStyle(document.body).backgroundColor"))
    assert len(colours) == 2


@helper
def files(browser, a, b):
    browser.run("document.querySelector('header a').focus()")
    browser.press(TAB + ENTER)
    browser.activate(MARKUP)
    browser.wait_for(FILE_SHOWN, ".files")
    assert browser.texts(".crumbs a") == ["docs", MARKUP]
    eventually(lambda: browser.texts(".state") == ["Elsewhere"], what="the residency")
    finish(browser, "Details", f"Always Keep Here: {FILE_SHOWN}")
    browser.wait_for("pinned", ".files")
    eventually(lambda: a.about(os.path.join(MARKUP, FILE))["state"] == "local")
    finish(browser, "Details", "Stop Keeping Here")
    browser.wait_for("2 copies", ".files")
    finish(browser, "Details", "Free Space")
    browser.wait_for("Elsewhere", ".files")
    browser.activate("Details")
    browser.wait_for(DEVICE, ".versions")
    check_layout(browser)
    finish(browser, "Restore the version", confirm="Restore")
    eventually(lambda: read(b.path(MARKUP, FILE)) == b"first")
    os.unlink(a.path(MARKUP, FILE))
    finish(browser, "Removed files", f"Restore {MARKUP}/{FILE_SHOWN}", confirm="Restore")
    assert read(a.path(MARKUP, FILE)) == b"first"

    browser.activate("docs")
    browser.activate("many")
    browser.activate("Next")
    eventually(lambda: browser.texts(".entry") == [f"{k:04}" for k in range(100, 200)],
               what="the second page")
    browser.run("document.querySelector('[type=search]').focus()")
    browser.press("104")
    eventually(lambda: browser.texts(".entry .link") == ["0104", *(f"104{k}" for k in range(10))],
               what="a search")
    check_layout(browser)


@helper
def conflicts(browser, a, b):
    browser.activate("Conflicts")
    browser.wait_for("No conflicts")
    b.run("pause")
    write(b.path(FILE), BASE.replace(b"one", b"<i>1</i>"))
    write(a.path(FILE), BASE + b"four\n")
    shutil.rmtree(b.path("many"))
    eventually(lambda: not any(device.status()["files_unsealed"] for device in (a, b)))
    b.run("resume")
    eventually(lambda: not os.path.exists(a.path("many")), what="the whole removal")
    browser.wait_for("<script>alert(1)</script>", ".diff")
    assert sorted(browser.texts(".side strong")) == sorted(["alpha", DEVICE, "Earlier version"])
    eventually(lambda: sorted(browser.texts(".diff mark")) == ["<i>1</i>", "four", "one"])
    browser.activate("Earlier version and alpha")
    eventually(lambda: browser.texts(".diff mark") == ["four"], what="the diff with the base")
    check_layout(browser)

    # The sides change while the question is open, and both are then from one device.
    browser.activate("Keep the earlier version")
    eventually(lambda: b.status()["conflicts"], what="the conflict on the other device")
    for name in set(os.listdir(b.dir)) - {MARKUP}:
        write(b.path(name), read(b.path(name)) + b"FRESH\n")
    eventually(lambda: [DEVICE in title for title in browser.texts(".side strong")] ==
               [True, True, False], what="the new sides")
    eventually(lambda: "".join(browser.texts(".side")).count(f"{len(BASE) + 11} bytes") == 2,
               what="the new versions of both sides")
    browser.wait_for("FRESH", ".diff")
    browser.activate("Resolve")
    browser.wait_for("has changed since the page showed it", "#notice")
    browser.press(ESCAPE)
    assert len(set(browser.texts(".side strong"))) == 3
    assert len(set(browser.texts("[aria-pressed]"))) == 3
    check_layout(browser)
    kept = read(a.path(FILE))
    finish(browser, f"Keep this version from {DEVICE} ({FILE_SHOWN})", confirm="Resolve")
    assert read(a.path(FILE)) == kept and not a.status()["conflicts"]

    browser.activate("Activity")
    browser.wait_for(f"mass change: {DEVICE} removed", ".decision")
    finish(browser, "Undo", confirm="Undo")
    assert len(os.listdir(a.path("many"))) == 1100
    assert browser.run(CHECK_DIFF)


@helper
def devices(browser, a, c):
    browser.activate("Computers and the recovery paper")
    browser.wait_for(DEVICE, ".map .direct")
    browser.wait_for("keeps a full copy", ".computer")
    browser.activate("Add a computer")
    browser.until("$('[name=kind][value=writer]')?.click() ?? $('[name=folder]:checked')")
    browser.activate("Create")
    browser.answer("Share these too?", "Yes")
    browser.answer("Show the recovery paper now?", "No")
    browser.wait_for("peerfs1:", "dialog code")
    assert len(browser.texts(".qr")) == 1
    check_layout(browser)
    c.join(browser.texts("dialog code")[0])
    browser.press(ESCAPE)
    finish(browser, "gamma", "Change role of gamma", "Reader")
    eventually(lambda: c.status()["role"] == "reader")
    browser.activate("Computers and the recovery paper")
    browser.activate(f"Revoke {DEVICE}")
    browser.answer(f'Revoke "{DEVICE}" in', "Yes")
    browser.activate("Done")
    browser.wait_for(f"{DEVICE} is a former member", ".former")
    assert {p["name"]: p["role"] for p in a.json("peers")["peers"]}[DEVICE] == "none"


@pytest.mark.slow(20)
def every_view(make):
    a, b = pair(make)
    b.run("rename", DEVICE)
    b.run("keep", "docs", "all")
    os.mkdir(b.path(MARKUP))
    for contents in (b"first", os.urandom(300000)):
        write(b.path(MARKUP, FILE), contents)
        b.run("wait", "--pushed")
    write(a.path(FILE), BASE)
    os.mkdir(a.path("many"))
    for k in range(1100):  # removing them is a mass change
        write(a.path("many", f"{k:04}"), b"x")
    a.run("wait", "docs", "--copies", "1")
    eventually(lambda: os.path.getsize(a.path(MARKUP, FILE)) == 300000)
    with Server(a) as server, Browser() as browser:
        overview(browser, server)
        files(browser, a, b)
        conflicts(browser, a, b)
        devices(browser, a, make("gamma"))
        assert not (complaints := browser.complaints()), complaints
        a.stop()
        browser.wait_for("The daemon is not running")


@pytest.mark.full
def relayed_member_and_rates(make):
    lan = switch()
    ip(f"addr add 10.0.0.1/24 dev {lan}")
    ip("route add blackhole 10.0.0.3")
    a = make("alpha", listen="10.0.0.1:27182")
    middle, far = make("middle", Machine), make("far", Machine)
    middle.plug(lan, "10.0.0.2")
    far.plug(lan, "10.0.0.3")
    far.ip("route add blackhole 10.0.0.1")
    middle.create()
    for device in (a, far):
        device.join(middle.invite())
    write(middle.path("large"), os.urandom(20 << 20))
    a.run("config", "set", "folder.docs.lan_down", "100K")
    with Server(a) as server, Browser() as browser:
        browser.open(server.url)
        eventually(lambda: os.path.exists(a.path("large")))
        a.run("pin", a.path("large"))
        browser.activate("Space and transfers")
        browser.wait_for("KiB/s in", ".rates .now")
        browser.activate("Computers and the recovery paper")
        browser.wait_for("through middle", ".map .direct .relayed")
        browser.wait_for("Only an admin can add")
