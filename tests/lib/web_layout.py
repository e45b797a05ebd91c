# SPDX-License-Identifier: MIT
"""Check the web page in a Browser (webpage.py) at the widths of a desktop and a phone."""

import os

from devices import eventually, write
from webpage import ESCAPE

DESKTOP, PHONE = 1100, 390
# Return the controls that are too small for a finger.  A link in a sentence cannot be larger, and
# one that covers its row is as large as that.
SMALL_TARGETS = """
    const covers = (one) => getComputedStyle(one, "::after").position === "absolute";
    const controls = [...document.querySelectorAll("button, a[href], input, select, summary")]
        .filter((one) => one.checkVisibility() && !one.matches("p:not(.fix) > a"))
        .map((one) => one.closest(covers(one) ? "tr, li" : "label.choice") ?? one);
    return controls.map((one) => [one.outerHTML.slice(0, 150), one.offsetWidth, one.offsetHeight])
        .filter(([, width, height]) => Math.min(width, height) < 44);"""


def look(browser, step):
    """Nothing sticks out of the page or the dialog, and on a phone a finger hits each control."""
    if directory := os.environ.get("PEERFS_SCREENSHOTS"):
        write(f"{directory}/{browser.run('return innerWidth')}-{step}.png", browser.screenshot())
    assert browser.run("return [...document.querySelectorAll('html, dialog')]"
                       ".every((one) => one.scrollWidth <= one.clientWidth)"), step
    small = browser.run(f"if (innerWidth > {PHONE}) return []; {SMALL_TARGETS}")
    assert not small, (step, small)


def close(browser):
    """Close the dialog, and the viewer below it."""
    for left in reversed(range(len(browser.texts("dialog[open]")))):
        browser.press(ESCAPE)
        browser.until(f"document.querySelectorAll('dialog[open]').length === {left}")
    browser.until("!$('#dialog *, .viewer *')")


def shows(browser, selector, texts):
    eventually(lambda: browser.texts(selector) == texts, what=f"{texts} in {selector}")
