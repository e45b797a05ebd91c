# SPDX-License-Identifier: MIT
"""The page is green only on a fresh answer."""

import os
import signal

import pytest

from devices import eventually, freeze, helper, pair, write
from web_layout import PHONE, look, shows
from webpage import Browser, Server

UNKNOWN = "The state of your folders is unknown."
COUNT_GREEN = """
    const isGreen = (style) => `${style.color} ${style.backgroundColor} ${style.borderColor}`
        .includes("rgb(20, 115, 63)");
    return [...document.querySelectorAll("main *")].filter((one) =>
        isGreen(getComputedStyle(one)) || isGreen(getComputedStyle(one, "::before"))).length"""
# The first drawing after the event must not wait for the server.
HIDE = """
    Object.defineProperty(document, "hidden", { value: arguments[0], configurable: true });
    document.dispatchEvent(new Event("visibilitychange"));
    return [document.querySelector(".headline").innerText,
        document.querySelector("link[rel=icon]").href.endsWith("peerfs-ready.svg")];"""


@helper
def safe_pair(make):
    a, b = pair(make)
    for device in a, b:
        device.run("keep", "docs", "all")
    write(a.path("file"), b"text")
    a.run("recovery", "--print", "--owner", "docs")
    return a, b


@helper
def await_green(browser):
    browser.until("$('.headline.good') && $('.safety.good') && $('.computers .state.here')")
    eventually(lambda: browser.run(COUNT_GREEN), what="green marks")


@pytest.mark.slow(20)
def every_green_mark_expires(make):
    a, _ = safe_pair(make)
    with Server(a) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        await_green(browser)
        assert browser.run(HIDE, True) == browser.run(HIDE, False) == [UNKNOWN, False]
        for pid in server.process.pid, a.pid():
            await_green(browser)
            freeze(pid)
            try:
                shows(browser, ".headline", [UNKNOWN])
                eventually(lambda: not browser.run(COUNT_GREEN), what="the end of all green")
                shows(browser, ".safety", ["Unknown"])
                browser.until("!/connected|up to date/.test($('main').innerText)")
                look(browser, "no-answer")
            finally:
                os.kill(pid, signal.SIGCONT)
        await_green(browser)


# Each quick answer seems to take 5 seconds, and the first one asks for a survey.
SLOW_ANSWERS = """
    const send = window.fetch, now = performance.now.bind(performance), wait = window.setTimeout;
    let lead = 0;
    window.pauses = [];
    performance.now = () => now() + lead;
    window.setTimeout = (run, ms) => { window.pauses.push(ms ?? 0); return wait(run, ms); };
    window.fetch = async (path, options) => {
        const reply = await send(path, options);
        if (options?.body?.includes("first_paint")) lead += 5000;
        return reply;
    };"""


@pytest.mark.slow(3)
def a_slow_answer_does_not_delay_the_next_request(make):
    a = make("alpha")
    a.create()
    with Server(a) as server, Browser() as browser:
        browser.devtools("Page.addScriptToEvaluateOnNewDocument", source=SLOW_ANSWERS)
        browser.open(server.url)
        browser.until("window.pauses.filter((ms) => ms === 700).length >= 4")
        assert max(browser.run("return window.pauses")) == 700


@pytest.mark.racing
def the_next_answer_after_a_save_is_not_green(make):
    a, b = safe_pair(make)
    with Server(a) as server:
        eventually(lambda: server.call("overview")["headline"]["tone"] == "good")
        for _ in range(300):  # This uses up the budget, if a status takes 4 ms.
            server.call("overview", first_paint=True)
        pid = b.pid()
        freeze(pid)
        try:
            write(a.path("unsent"), os.urandom(1 << 20))
            answer = server.call("overview", first_paint=True)
        finally:
            os.kill(pid, signal.SIGCONT)
    folder, = answer["folders"]
    assert "good" not in (answer["headline"]["tone"], folder["safety_label"]["tone"])
    assert answer["ready"]["state"] != "ready" and folder["state_label"]["text"] != "up to date"
