# SPDX-License-Identifier: MIT
"""A phone keeps its login when its browser clears the storage, and nobody else gets it."""

import http.server
import json
import ssl
import threading

import pytest

from devices import eventually, helper, write
from web_layout import PHONE, look
from webpage import ENTER, PASSWORD, Browser, Gateway, Server, certificate, request


@helper
def post(server, path, headers=None, source="127.0.0.1"):
    status, reply_headers, body = request(server.port, "POST", path, "{}", headers,
                                          tls=server.tls, source=source)
    return json.loads(body) if status == 200 else status, reply_headers["Set-Cookie"]


def a_cookie_only_renews_its_login(make):
    nas = make("nas")
    nas.create()
    write(nas.path("plans.txt"), b"text")
    gateway = Gateway(nas)
    phone = gateway.phone()
    secret = post(gateway, "/renew/secret")[0]["secret"]
    other = post(gateway, "/renew/secret", source="127.0.0.2")[0]["secret"]
    path, name = f"/renew/{secret}/login", f"__Secure-peerfs-{secret}"
    assert secret != other and post(gateway, path) == ({}, None)
    line = post(gateway, path, phone.authorization)[1]
    assert line.split("; ") == [f"{name}={phone.token}", "Max-Age=34560000", "Secure", "HttpOnly",
                                "SameSite=Strict"]
    cookie = {"Cookie": f"theme=dark; {name}={phone.token}"}
    gateway.stop()
    Gateway(nas, port=gateway.port)
    assert post(gateway, "/renew/secret")[0] == {"secret": secret}
    assert post(gateway, path, cookie) == ({"token": phone.token}, line)

    assert post(gateway, "/api/overview", cookie) == (403, None)
    assert post(gateway, f"/renew/{other}/login", cookie) == ({}, None)
    for origin in "https://127.0.0.1:1", "https://example.org", "null":
        assert post(gateway, path, {**cookie, "Origin": origin}) == (403, None)
    for wrong in phone.link("docs/plans.txt"), phone.token[:-1], phone.token[:16] + "0" * 64:
        assert post(gateway, path, {"Cookie": f"{name}={wrong}"}) == ({}, None)
    for wrong in "", secret, f"{secret}0/login", f"{secret[1:]}/login", f"{secret}/other":
        assert post(gateway, f"/renew/{wrong}", phone.authorization) == (404, None)
    nas.run("web", "login", "--revoke", phone.token[:8])
    assert post(gateway, path, cookie) == ({}, None)

    nas.run("web", "password", typed=PASSWORD)
    assert gateway.log_in(PASSWORD) == 200
    cookie = {"Cookie": post(gateway, path, gateway.authorization)[1].split(";")[0]}
    assert post(gateway, path, cookie)[0] == {"token": gateway.token}
    nas.run("web", "password", typed="another password")
    assert post(gateway, path, cookie) == ({}, None)
    with Server(nas) as page:
        assert post(page, path, page.authorization) == (404, None)


@helper
def start_neighbour(device):
    """Serve another site on another port of the host.  Return its port, and the cookies it gets."""
    cookies = []

    class Handler(http.server.BaseHTTPRequestHandler):
        def do_GET(self):
            cookies.append(self.headers["Cookie"])
            self.send_response(200)
            self.end_headers()
            self.wfile.write(b"neighbour")

    context = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
    context.load_cert_chain(*certificate(device)[1::2])
    server = http.server.ThreadingHTTPServer(("127.0.0.1", 0), Handler)
    server.socket = context.wrap_socket(server.socket, True, do_handshake_on_connect=False)
    threading.Thread(target=server.serve_forever, daemon=True).start()
    return server.server_port, cookies


@pytest.mark.slow(8)
def a_pasted_code_logs_in_until_the_logout(make):
    nas = make("nas")
    nas.create()
    write(nas.path("plans.txt"), b"text")
    gateway = Gateway(nas)
    url, (port, cookies) = f"https://127.0.0.1:{gateway.port}/", start_neighbour(nas)
    used = gateway.code_for()
    gateway.redeem(used)
    with Browser() as browser:
        def come_back_without_storage():
            browser.run("localStorage.clear()")
            browser.open("about:blank")
            browser.open(url)

        browser.resize(PHONE, 750)
        browser.open(url)
        for text, error in (used[:40], "no login code"), (used, "was used already"):
            browser.paste("[name=link]", text)
            browser.press(ENTER)
            browser.wait_for(error, ".failure")
        look(browser, "login")
        browser.paste("[name=link]", f"Your link: {url}#code={gateway.code_for()} ")
        browser.tap("Use the code")
        browser.wait_for("plans.txt")
        come_back_without_storage()
        browser.wait_for("plans.txt")
        look(browser, "renewed")

        guess = post(gateway, "/renew/secret", source="127.0.0.2")[0]["secret"]
        for path in "", "renew/secret", f"renew/{guess}/login":
            browser.open(f"https://127.0.0.1:{port}/{path}")
        assert len(cookies) >= 3 and not any(cookies)

        browser.open(url)
        browser.tap("Log out")
        browser.until("$('[name=link]')")
        eventually(lambda: not browser.devtools("Storage.getCookies")["cookies"])
