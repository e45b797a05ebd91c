# SPDX-License-Identifier: MIT
"""The server of "peerfs web", and headless Chromium driven through chromedriver.

Both listen on loopback, so callers provide a network namespace.  This module does not need pytest.
"""

import base64
import copy
import http.client
import json
import os
import re
import shutil
import socket
import ssl
import subprocess
import tempfile
import urllib.parse

from devices import PATIENCE, eventually, free_port, skip

TAB, ENTER, ESCAPE, LEFT, RIGHT = "\ue004", "\ue007", "\ue00c", "\ue012", "\ue014"
PASSWORD = "correct hörse"
CHROMIUM_FLAGS = ["--headless", "--disable-gpu", "--disable-quic", "--no-first-run",
                  "--disable-background-networking", "--disable-component-update", "--disable-sync",
                  "--force-prefers-reduced-motion", "--disable-software-rasterizer",
                  "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup"]  # they cost CPU


def hexed(name):
    return os.fsencode(name).hex()


def connect(port, tls=None, source="127.0.0.1"):
    options = {"timeout": PATIENCE, "source_address": (source, 0)}
    if tls:
        return http.client.HTTPSConnection("127.0.0.1", port, context=tls, **options)
    return http.client.HTTPConnection("127.0.0.1", port, **options)


def request(port, method, path, body=None, headers=None, **options):
    """Return the status, the headers and the body of a reply."""
    connection = connect(port, **options)
    try:
        connection.request(method, path, body, headers or {})
        reply = connection.getresponse()
        return reply.status, reply.headers, reply.read()
    finally:
        connection.close()


class Server:
    """A running "peerfs web".  At the end of a "with" block it must stop cleanly."""

    tls = None

    def __init__(self, device, **options):
        self.process = subprocess.Popen(device.command(device.program, "web", "--print"),
                                        env=device.environ, stdout=subprocess.PIPE, text=True,
                                        **options)
        self.url = self.process.stdout.readline().strip()
        assert self.url, "peerfs web printed no link"
        link = urllib.parse.urlsplit(self.url)
        self.port, self.token = link.port, link.fragment.removeprefix("token=")
        self.authorization = {"Authorization": f"Bearer {self.token}"}

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.stop()

    def stop(self):
        self.process.terminate()
        self.process.stdout.close()
        assert self.process.wait(PATIENCE) == 0

    def request(self, method, path, body=None, headers=None):
        return request(self.port, method, path, body, {**self.authorization, **(headers or {})},
                       tls=self.tls)

    def link(self, path, **version):
        answer = self.call("file", **{**version, "path_hex": hexed(path)})
        assert "url" in answer, answer
        return answer["url"].removeprefix(".")

    def get(self, link, headers=None):
        """Request a link as a browser does: without the token."""
        return request(self.port, "GET", link, None, headers, tls=self.tls)

    def put(self, path, body, headers=None):
        return self.request("PUT", f"/api/upload/{hexed(path)}", body, headers)[0]

    def call(self, operation, **parameters):
        status, _, body = self.request("POST", f"/api/{operation}", json.dumps(parameters))
        assert status == 200, (status, body)
        return json.loads(body)

    def act(self, action, **parameters):
        """Run an action, whose parameters are sent in hexadecimal."""
        return self.call(action, **{key: hexed(value) for key, value in parameters.items()})


def certificate(device, days=30):
    """Return the options for a self-signed certificate, which is created once."""
    public, private = (os.path.join(device.home, name) for name in ("cert.pem", "key.pem"))
    if not shutil.which("openssl"):
        skip("no openssl")
    if not os.path.exists(public):
        subprocess.run(["openssl", "req", "-x509", "-newkey", "ec", "-pkeyopt",
                        "ec_paramgen_curve:P-256", "-nodes", "-subj", "/CN=test", "-addext",
                        "subjectAltName=IP:127.0.0.1", "-days", str(days), "-out", public,
                        "-keyout", private], check=True, capture_output=True)
    return ["--cert", public, "--key", private]


class Listener(Server):
    """A running "peerfs web --listen" for the folder docs, with a login."""

    def __init__(self, device, *options, stderr=None):
        if not os.path.exists(os.path.join(device.home, "data", "web-password")):
            device.run("web", "password", typed=PASSWORD)
        if "--proxy" not in options:
            options = [*certificate(device), *options]
            self.tls = ssl.create_default_context(cafile=options[1])
        self.process = subprocess.Popen(
            [device.program, "web", "--listen", "127.0.0.1:0", *options, "docs"],
            env=device.environ, stdout=subprocess.PIPE, stderr=stderr, text=True)
        self.port = int(re.search(r"port (\d+)", self.process.stdout.readline())[1])
        self.url = f"https://127.0.0.1:{self.port}/"
        assert self.log_in(PASSWORD) == 200

    def log_in(self, password, source="127.0.0.1", forwarded=""):
        status, _, body = request(self.port, "POST", "/login", json.dumps({"password": password}),
                                  {"X-Forwarded-For": forwarded}, tls=self.tls, source=source)
        if status == 200:
            self.token = json.loads(body)["token"]
            self.authorization = {"Authorization": f"Bearer {self.token}"}
        return status


class Gateway(Listener):
    """The gateway of "peerfs web on" for the folder docs, without a login."""

    def __init__(self, device, *options, port=None):
        self.device, self.port, self.authorization = device, port or free_port(), {}
        self.printed = device.json("web", "on", "docs", "--listen", str(self.port), *options)
        self.url = self.printed["url"]
        self.tls = ssl.create_default_context(cafile=f"{device.home}/data/web/on/certificate.pem")

    def stop(self):
        self.device.run("web", "off")

    def code_for(self, *words):
        """Run "peerfs web login", and return the code in its link."""
        return self.device.json("web", "login", *words)["url"].split("#code=")[1]

    def redeem(self, code, **more):
        """Return a copy of this object that has the login of a code, or None."""
        status, _, body = self.request("POST", "/login", json.dumps({"code": code, **more}))
        if status != 200:
            return None
        phone = copy.copy(self)
        phone.token = json.loads(body)["token"]
        phone.authorization = {"Authorization": f"Bearer {phone.token}"}
        return phone

    def phone(self, *words):
        return self.redeem(self.code_for(*words))

    def folders(self):
        """Return whether the login may write, for each of its folders; or None if it has ended."""
        status, _, body = self.request("POST", "/api/overview", "{}")
        if status == 403:
            return None
        answer = json.loads(body)
        return {one["name"]: one.get("allowed", answer)["uploads"] for one in answer["folders"]}


class Browser:
    """One tab, with the few WebDriver commands that the tests need.

    Chromium's headless shell has the same engine, and needs much less CPU time.  Only the complete
    browser has a PDF viewer.
    """

    def __init__(self, is_complete=False):
        shell = not is_complete and shutil.which("chromium-headless-shell")
        chromium, driver = shell or shutil.which("chromium"), shutil.which("chromedriver")
        if not chromium or not driver:
            skip("no chromium or chromedriver")
        self.port, self.prefix = free_port(), ""
        self.home = tempfile.mkdtemp()
        self.driver = subprocess.Popen(
            [driver, f"--port={self.port}"], stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL,
            env=dict(os.environ, HOME=self.home, TMPDIR=self.home))
        eventually(lambda: not socket.create_connection(("127.0.0.1", self.port)).close(),
                   what="chromedriver")
        flags = [*CHROMIUM_FLAGS, f"--user-data-dir={self.home}/profile"]
        if os.geteuid() == 0:
            flags.append("--no-sandbox")
        session = self.send("/session", capabilities={"alwaysMatch": {
            "browserName": "chrome-headless-shell" if shell else "chrome",
            "acceptInsecureCerts": True,
            "goog:chromeOptions": {"binary": chromium, "args": flags},
            "goog:loggingPrefs": {"browser": "WARNING"}}})
        self.prefix = f"/session/{session['sessionId']}"
        self.resize(1200, 800)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        try:
            request(self.port, "DELETE", self.prefix)
        finally:
            self.driver.terminate()
            self.driver.wait()
            shutil.rmtree(self.home, ignore_errors=True)

    def send(self, path, **parameters):
        status, _, body = request(self.port, "POST", self.prefix + path, json.dumps(parameters))
        value = json.loads(body)["value"]
        assert status == 200, value["message"]
        return value

    def devtools(self, command, **parameters):
        return self.send("/goog/cdp/execute", cmd=command, params=parameters)

    def open(self, url):
        self.send("/url", url=url)

    def run(self, script, *arguments):
        """Run the body of a JavaScript function, and return its result."""
        return self.send("/execute/sync", script=script, args=arguments)

    def resize(self, width, height):
        self.devtools("Emulation.setDeviceMetricsOverride", width=width, height=height,
                      deviceScaleFactor=1, mobile=False)

    def prefer(self, scheme):
        self.devtools("Emulation.setEmulatedMedia",
                      features=[{"name": "prefers-color-scheme", "value": scheme}])

    def press(self, keys):
        strokes = [{"type": kind, "value": key} for key in keys for kind in ("keyDown", "keyUp")]
        self.send("/actions", actions=[{"type": "key", "id": "keyboard", "actions": strokes}])

    def texts(self, selector):
        return self.run("return [...document.querySelectorAll(arguments[0])]"
                        ".map((element) => element.innerText ?? element.textContent)", selector)

    def wait_for(self, text, selector="main"):
        """Wait until an element that matches the selector shows the text."""
        try:
            eventually(lambda: any(text in shown for shown in self.texts(selector)))
        except AssertionError:
            raise AssertionError(f"no {text!r} in {selector}: {self.texts('body')}, "
                                 f"{self.complaints()}") from None

    def activate(self, label):
        """Give the focus to the link or button whose name starts with label, and press Enter.

        The page may replace the control in between.  The key is then dropped, and sent again.
        """
        script = """
            const scope = document.querySelector("dialog[open]") ?? document;
            const fits = (one) => (one.ariaLabel ?? one.textContent).startsWith(arguments[0]);
            const control = [...scope.querySelectorAll("a[href], button:enabled")].find(fits);
            control?.focus();
            if (control !== document.activeElement) return false;
            addEventListener("keydown", (event) => {
                window.missedKey = event.target !== control || !fits(control);
                if (window.missedKey) event.preventDefault();
            }, { once: true, capture: true });
            return true;"""

        def attempt():
            if not self.run(script, label):
                return False
            self.press(ENTER)
            return not self.run("return window.missedKey")

        eventually(attempt, what=f"the control {label!r}")

    def tap(self, label):
        """Click the link or button of exactly this name, once nothing covers it."""
        script = """
            const scope = document.querySelector("dialog[open]") ?? document;
            const control = [...scope.querySelectorAll("a[href], button:enabled")]
                .find((one) => (one.ariaLabel ?? one.textContent) === arguments[0]);
            if (!control) return false;
            control.scrollIntoView({ block: "center" });
            const { x, y, width, height } = control.getBoundingClientRect();
            const hit = document.elementFromPoint(x + width / 2, y + height / 2);
            return control.contains(hit) && !control.click();"""
        eventually(lambda: self.run(script, label), what=f"the control {label!r}")

    def answer(self, question, label=None):
        """Answer a command's question, by default as it proposes.  Return its text and default."""
        self.wait_for(question, ".question .summary")
        text, = self.texts(".question .summary")
        default = "".join(self.texts(".question .primary"))
        self.activate(label or default)
        eventually(lambda: text not in self.texts(".question .summary"), what="the next step")
        return text, default

    def swipe(self, distance):
        for kind, points in [("Start", [0]), ("Move", [distance]), ("End", [])]:
            self.devtools("Input.dispatchTouchEvent", type=f"touch{kind}",
                          touchPoints=[{"x": 200 + x, "y": 300} for x in points])

    def drop(self, selector, *paths):
        box = self.run("return document.querySelector(arguments[0]).getBoundingClientRect()",
                       selector)
        for kind in ("dragEnter", "dragOver", "drop"):
            self.devtools("Input.dispatchDragEvent", type=kind, x=box["x"] + 5, y=box["y"] + 5,
                          data={"items": [], "files": paths, "dragOperationsMask": 1})

    def network(self, offline=False, upload_rate=-1):
        self.devtools("Network.enable")
        self.devtools("Network.emulateNetworkConditions", offline=offline, latency=0,
                      downloadThroughput=-1, uploadThroughput=upload_rate)

    def until(self, condition):
        """Wait until a JavaScript expression is true.  $ finds an element."""
        script = f"const $ = (s) => document.querySelector(s); return Boolean({condition})"
        eventually(lambda: self.run(script), what=condition)

    def fill(self, selector, text):
        """Replace the text of a field, or choose a file."""
        self.until(f"$({json.dumps(selector)})")
        # The page may fill a field again unless it has the focus.
        self.run("const field = document.querySelector(arguments[0]); "
                 "field.focus(); field.value = ''", selector)
        element, = self.send("/element", using="css selector", value=selector).values()
        self.send(f"/element/{element}/value", text=text)

    def paste(self, selector, text):
        """Replace the text of a field in one step.  Typing a whole paper can take minutes."""
        self.until(f"$({json.dumps(selector)})")
        self.run("const field = document.querySelector(arguments[0]); "
                 "field.focus(); field.select()", selector)
        self.devtools("Input.insertText", text=text)

    def complaints(self):
        """Return the new errors and warnings in the console, such as violations of the policy."""
        return [entry["message"] for entry in self.send("/se/log", type="browser")]

    def screenshot(self):
        return base64.b64decode(self.devtools("Page.captureScreenshot")["data"])
