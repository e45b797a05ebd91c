# SPDX-License-Identifier: MIT
"""The guide's recipe for a phone, in Chromium at a phone's size, over a connection that is cut."""

import re

import pytest

from devices import eventually, helper, write
from terminal import Terminal
from transcript import read_page
from uploads import PoorLine
from web_layout import PHONE, look
from webpage import ENTER, PASSWORD, Browser, Gateway

GATEWAY_PORT = 27184


@helper
def scan(browser, url):
    """Open a link as a camera does: in a new page."""
    browser.open("about:blank")
    browser.open(url)


@helper
def follow_the_guide(nas):
    """Return the link in the QR code.  The case has a network namespace of its own."""
    section = read_page("docs/gateways.md").split("## Files on a phone")[1]
    on, login = (line.replace("Documents", "docs").split()
                 for line in re.findall(r"(?m)^    peerfs (.*)", section)[:2])
    Terminal(nas, *on, "--listen", str(GATEWAY_PORT)).answer("", "").finish()
    return re.search(r"https://\S+#code=\w+", Terminal(nas, *login).finish())[0]


@pytest.mark.slow(8)
def a_phone_gets_in_and_out(make):
    nas, laptop = make("nas"), make("laptop")
    nas.create()
    write(nas.path("plans.txt"), b"text")
    link = follow_the_guide(nas)
    with Browser() as browser:
        browser.resize(PHONE, 760)
        browser.open(f"http://127.0.0.1:{GATEWAY_PORT}/")
        browser.wait_for("peerfs web login")
        look(browser, "no-login")
        scan(browser, link.replace("https:", "http:"))
        browser.wait_for("plans.txt")
        assert "code" not in browser.run("return location.href")
        look(browser, "logged-in")
        scan(browser, link)  # The history has it.
        browser.wait_for("plans.txt")
        browser.tap("Log out")
        browser.wait_for("peerfs web login")
        scan(browser, link)
        browser.wait_for("used already")
        look(browser, "used-code")

        nas.run("create", "books", nas.dir + "-books")
        laptop.join(nas.invite("--for", "eve", "--role", "reader"))
        laptop.run("join", nas.run("invite", "books", "--print", "--for", "eve").strip(),
                   laptop.dir + "-books")
        nas.run("web", "password", typed=PASSWORD)
        gateway = Gateway(nas, "books", "--edit")
        with PoorLine(gateway) as line:
            browser.open(line.url)
            browser.wait_for("peerfs web login")
            log_in_and_lose_the_answer(browser, line, gateway)
            browser.wait_for("plans.txt")
            assert "Upload" not in browser.texts("main")[0]
            look(browser, "as-reader")
            browser.tap("books")
            browser.wait_for("Upload")
            look(browser, "as-writer")

            nas.run("revoke", "laptop")
            scan(browser, line.url)
            browser.wait_for("peerfs web login")
            browser.fill("[type=password]", PASSWORD + ENTER)
            browser.wait_for("no longer works")
            look(browser, "revoked")


@helper
def log_in_and_lose_the_answer(browser, line, gateway):
    """The page fails to get the first answer, although the gateway has given it."""
    browser.run("""
        const real = window.fetch;
        window.fetch = async (path, options) => {
            const response = await real(path, options);
            if (path !== "login") return response;
            window.fetch = real;
            throw new TypeError("the connection was cut");
        };""")
    line.up = 1
    browser.run("location.hash = arguments[0]", f"#code={gateway.code_for('eve')}")
    eventually(lambda: line.cuts > 1, what="two cuts")
    line.mend()
