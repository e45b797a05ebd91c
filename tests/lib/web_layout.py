# SPDX-License-Identifier: MIT
"""Check the web page in a Browser (webpage.py) at the widths of a desktop and a phone."""

import os

from devices import eventually, write
from webpage import ESCAPE

DESKTOP, PHONE = 1100, 390


def look(browser, step):
    """Nothing sticks out of the page or the dialog."""
    if directory := os.environ.get("PEERFS_SCREENSHOTS"):
        write(f"{directory}/{browser.run('return innerWidth')}-{step}.png", browser.screenshot())
    assert browser.run("return [...document.querySelectorAll('html, dialog')]"
                       ".every((one) => one.scrollWidth <= one.clientWidth)"), step


def close(browser):
    """Close the dialog, and the viewer below it."""
    for left in reversed(range(len(browser.texts("dialog[open]")))):
        browser.press(ESCAPE)
        browser.until(f"document.querySelectorAll('dialog[open]').length === {left}")
    browser.until("!$('#dialog *, .viewer *')")


def shows(browser, selector, texts):
    eventually(lambda: browser.texts(selector) == texts, what=f"{texts} in {selector}")
