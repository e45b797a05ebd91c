#!/usr/bin/env python3
# SPDX-License-Identifier: MIT
# mypy: allow-untyped-calls
"""Measure how soon the page of "peerfs web" appears, and what it costs a daemon.

It needs root, chromium and chromedriver.  Each stat() names a new missing file, so that the kernel
must ask the daemon.
"""

import argparse
import os
import sys
import time
from pathlib import Path

sys.path.append(str(Path(__file__).resolve().parents[1] / "lib"))
from pair import Device, show, wait_for  # noqa: E402
import devices  # noqa: E402
import sandbox  # noqa: E402
from webpage import Browser, Server, hexed  # noqa: E402

PER_DIRECTORY = 1000
STAT_PAUSE = 0.02
QUIET_SECONDS = 5
ROUNDS = 5

# Note the time of the first frame that has each of these elements.
WATCH = """
    window.drawn = {};
    new MutationObserver(() => {
        for (const selector of [".verdict", ".safety.warning", ".files tbody tr", "pre"]) {
            if (!document.querySelector(selector)) continue;
            requestAnimationFrame(() => setTimeout(() => drawn[selector] ??= performance.now()));
        }
    }).observe(document, { childList: true, subtree: true });"""
FIRST_ANSWER = "return performance.getEntriesByName(`${origin}/api/overview`)[0].duration"


def cpu_seconds(pid: int) -> float:
    return time.clock_gettime(~pid << 3 | 2)  # the clock that clock_getcpuclockid(3) returns


def sleeps(pid: int) -> int:
    return sum(int(status.read_text().split("\nvoluntary_ctxt_switches:")[1].split()[0])
               for status in Path(f"/proc/{pid}/task").glob("*/status"))


def fill(device: Device, count: int) -> None:
    large = count // 10
    for k in range(count):
        directory = device.path("large" if k < large else f"d{k // PER_DIRECTORY:04}")
        if k % PER_DIRECTORY == 0 or k == large:
            os.makedirs(directory, exist_ok=True)
        os.mknod(f"{directory}/{k:07}", 0o644)


def wait_until_quiet(pid: int) -> None:
    def is_quiet() -> bool:
        before = cpu_seconds(pid)
        time.sleep(QUIET_SECONDS)
        return cpu_seconds(pid) - before < QUIET_SECONDS / 200

    wait_for("an idle daemon", is_quiet, 600)


def drawn_after(browser: Browser, selector: str) -> float:
    """Return the seconds from the start of the navigation until an element was drawn."""
    script = "return drawn[arguments[0]]"
    wait_for(selector, lambda: browser.run(script, selector), pause=0.5)
    return float(browser.run(script, selector)) / 1000


def opening(device: Device, browser: Browser) -> None:
    browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=WATCH)
    for _ in range(ROUNDS):
        with Server(device) as server:
            browser.open(server.url)
            show("overview", drawn_after(browser, ".verdict"), "s")
            show("overview-answer", browser.run(FIRST_ANSWER) / 1000, "s")
            show("safety", drawn_after(browser, ".safety.warning"), "s")
            browser.open("about:blank")
            browser.open(f"http://127.0.0.1:{server.port}/#files?dir={hexed('/large')}")
            show("directory", drawn_after(browser, ".files tbody tr"), "s")
            browser.open("about:blank")
            browser.open(f"http://127.0.0.1:{server.port}/missing")
            show("plain-text", drawn_after(browser, "pre"), "s")
            browser.open("about:blank")


def cpu_share(name: str, pid: int, seconds: int) -> None:
    before = cpu_seconds(pid)
    time.sleep(seconds)
    show(name, (cpu_seconds(pid) - before) / seconds * 100, "%")


def under_changes(device: Device, pid: int, seconds: int, cpu_name: str, stat_name: str) -> None:
    before, began, delays = cpu_seconds(pid), time.monotonic(), list[float]()
    for second in range(seconds):
        (device.mount / "changing").write_text(f"{stat_name} {second}")
        while time.monotonic() < began + second + 1:
            asked = time.perf_counter()
            os.path.exists(device.mount / f"{stat_name}-{len(delays)}")
            delays.append(time.perf_counter() - asked)
            time.sleep(STAT_PAUSE)
    show(cpu_name, (cpu_seconds(pid) - before) / seconds * 100, "%")
    show(stat_name, sorted(delays)[len(delays) * 99 // 100] * 1000, "ms")


def wake_ups(name: str, pid: int, seconds: int) -> None:
    wait_until_quiet(pid)
    before = sleeps(pid)
    time.sleep(seconds)
    show(name, (sleeps(pid) - before) / seconds * 60, "/min")


def costs(device: Device, browser: Browser, seconds: int) -> None:
    pid = device.pid()
    wake_ups("wake-ups-alone", pid, seconds)
    with Server(device) as server:
        browser.open(server.url)
        cpu_share("cpu-overview", pid, seconds)
        browser.activate("Files")
        cpu_share("cpu-files", pid, seconds)
        browser.open("about:blank")
        wake_ups("wake-ups-server", pid, seconds)
        browser.open(server.url)
        under_changes(device, pid, seconds, "cpu-changing", "stat-p99-changing")
        browser.open("about:blank")
    under_changes(device, pid, seconds, "cpu-changing-unwatched", "stat-p99-unwatched")


def measure(arguments: argparse.Namespace, top: str) -> None:
    devices.loopback_up()
    device = Device(arguments.build.resolve(), top, "a")
    device.create()
    fill(device, arguments.files)
    device.stop()
    device.start()
    wait_until_quiet(device.pid())
    with Browser(is_complete=True) as browser:
        opening(device, browser)
        costs(device, browser, arguments.seconds)
    device.stop()


def main() -> None:
    parser = argparse.ArgumentParser(description=__doc__)
    parser.add_argument("build", type=Path)
    parser.add_argument("--files", type=int, default=1_000_000)
    parser.add_argument("--seconds", type=int, default=60, help="of each measurement of a cost")
    arguments = parser.parse_args()
    sandbox.enter(lambda top: measure(arguments, top), "web-")


if __name__ == "__main__":
    main()
