#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure the first screen of a grid of photos in "peerfs web --listen".

It needs root, chromium and chromedriver.  Each photo has 3 MiB, most of it a hole.
"""

import argparse
import os
import sys
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, show, wait_for  # noqa: E402
import devices  # noqa: E402
import sandbox  # noqa: E402
from photos import paint, photo  # noqa: E402
from webpage import Browser, Listener  # noqa: E402

SCREENS = {"phone": (390, 844), "desktop": (1920, 1080)}
IS_FILLED = """return document.querySelector(".thumbnail") &&
    [...document.querySelectorAll(".thumbnail:empty")]
        .every((one) => one.getBoundingClientRect().top >= innerHeight + 150)"""
TRANSFERRED = "return performance.getEntries().reduce((n, one) => n + (one.transferSize ?? 0), 0)"


def measure(arguments: argparse.Namespace, top: str) -> None:
    devices.loopback_up()
    device = Device(arguments.build.resolve(), top, "a")
    device.folder_name = "docs"
    device.create()
    with Listener(device) as server, Browser(is_complete=True) as browser:
        # The Exif segment has nearly the largest size that the format allows.
        data = photo(paint(browser, 800, 600), paint(browser, 160, 120), padding=os.urandom(62000))
        for k in range(arguments.photos):
            with open(device.path(f"IMG_{k}.jpg"), "wb") as file:
                file.write(data)
                file.truncate(3 << 20)
        wait_for("the photos", lambda: not device.status()["files_unsealed"], 600, pause=1)
        browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=(
            f"performance.setResourceTimingBufferSize(1e5); localStorage.token = '{server.token}'"))
        for name, size in SCREENS.items():
            browser.resize(*size)
            browser.open(server.url)
            wait_for("the thumbnails", lambda: browser.run(IS_FILLED), pause=0.2)
            show(f"{name}-time", browser.run("return performance.now()") / 1000, "s")
            show(f"{name}-transferred", browser.run(TRANSFERRED) / 1e6, "MB")
            show(f"{name}-thumbnails", len(browser.texts(".thumbnail canvas")), "photos")
    device.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--photos", type=int, default=5000)
    arguments = parser.parse_args()
    sandbox.enter(lambda top: measure(arguments, top), "web-photos-")


if __name__ == "__main__":
    main()
