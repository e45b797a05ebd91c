# SPDX-License-Identifier: MIT
"""The gateway of "peerfs web on": its life beside the daemon, its certificate and its address."""

import fcntl
import hashlib
import os
import signal
import socket
import ssl
import stat
import struct
import time

from devices import eventually, free_port, helper, read, write
from network import Machine, switch
from terminal import Terminal
from webpage import PASSWORD, Gateway, Listener, certificate, request


@helper
def is_listening(port):
    with socket.socket() as probe:
        return probe.connect_ex(("127.0.0.1", port)) == 0


@helper
def fingerprint_at(port):
    served = ssl.PEM_cert_to_DER_cert(ssl.get_server_certificate(("127.0.0.1", port)))
    return hashlib.sha256(served).digest().hex(":").upper()


@helper
def problems(device):
    return {problem["id"] for problem in device.status()["problems"]}


@helper
def gateway_process(device):
    """Return the process that holds the gateway's lock."""
    layout = struct.Struct("hhqqi4x")
    with open(f"{device.home}/data/web/on/lock", "rb") as lock:
        holder = fcntl.fcntl(lock, fcntl.F_GETLK, layout.pack(fcntl.F_WRLCK, 0, 0, 1, 0))
    process = layout.unpack(holder)[-1]
    assert process > 0
    return process


def it_lives_with_the_daemon_until_it_is_turned_off(make):
    a = make("alpha")
    a.create()
    assert a.json("status")["gateways"] == [] and not os.path.exists(f"{a.home}/data/web")
    gateway = Gateway(a)
    port, fingerprint = gateway.port, gateway.printed["fingerprint"]
    assert fingerprint_at(port) == fingerprint and gateway.get("/")[0] == 200
    assert stat.S_IMODE(os.stat(f"{a.home}/data/web/on/certificate.pem").st_mode) == 0o600
    assert f"{gateway.url}; phones can read \"docs\"\n" in a.run("status")
    assert gateway.log_in("") == gateway.log_in(PASSWORD) == 403

    os.kill(gateway_process(a), signal.SIGKILL)
    a.run("daemon", "restart")
    eventually(lambda: fingerprint_at(port) == fingerprint)
    first = gateway_process(a)
    os.kill(first, signal.SIGKILL)
    eventually(lambda: a.ended(first) and a.json("status")["gateways"])
    a.stop()
    eventually(lambda: not is_listening(port))
    with socket.create_server(("127.0.0.1", port)):
        a.start()
        assert "gateway_stopped" in problems(a) and "Address already in use" in a.log_text()
    a.run("daemon", "start")
    assert fingerprint_at(port) == fingerprint and "gateway_stopped" not in problems(a)

    a.run("web", "off")
    assert not is_listening(port)
    a.run("daemon", "restart")
    assert not is_listening(port) and a.json("status")["gateways"] == []
    with Listener(a) as other:
        assert [one["url"] for one in a.json("status")["gateways"]] == [other.url]
        a.run("web", "off", code=3)


def its_certificate_is_replaced_before_it_expires(make):
    a = make("alpha")
    a.create()
    gateway = Gateway(a)
    file = f"{a.home}/data/web/on/certificate.pem"
    for days, stays in (70, True), (50, False), (None, False):
        a.run("web", "off")
        previous = b"damaged"
        if days:
            previous = b"".join(map(read, certificate(a, days)[1::2]))
            os.unlink(f"{a.home}/cert.pem")
        write(file, previous)
        gateway = Gateway(a)
        assert gateway.get("/")[0] == 200 and (read(file) == previous) == stays
        assert fingerprint_at(gateway.port) == gateway.printed["fingerprint"]
        expiry = ssl.cert_time_to_seconds(ssl._ssl._test_decode_cert(file)["notAfter"])
        assert stays or expiry > time.time() + 800 * 86400


def a_refused_change_keeps_the_gateway(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("sub"))
    gateway, tls, taken = Gateway(a), certificate(a), free_port()
    listen = ["--listen", str(gateway.port), "--edit"]
    with socket.create_server(("127.0.0.1", taken)):
        for words, code in [([a.path("sub"), *listen], 2), (["nothing", *listen], 10),
                            (["docs", "--listen", str(taken)], 1), (["docs", *listen, *tls[:2]], 1),
                            (["docs", *listen, *tls[2:]], 2),
                            (["docs", *listen, "--proxy", "http://nas"], 2)]:
            a.run("web", "on", *words, code=code)
            assert a.json("status")["gateways"][0]["edits"] is False, words
    assert gateway.get("/")[0] == 200
    os.chdir(a.home)
    a.run("web", "on", a.dir, *listen, "--cert", "cert.pem", "--key", "key.pem")
    gateway.tls = ssl.create_default_context(cafile=tls[1])
    assert gateway.get("/")[0] == 200


def it_asks_what_phones_may_do(make):
    a = make("alpha")
    a.create()
    words = ["web", "on", "docs", "--listen", str(free_port())]
    for answers, rights in [(("", ""), []), (("y", "", "y"), ["uploads", "links"]),
                            (("y", "y", ""), ["uploads", "edits"])]:
        text = Terminal(a, *words).answer(*answers).finish()
        gateway, = a.json("status")["gateways"]
        assert [key for key in ("uploads", "edits", "links") if gateway[key]] == rights
        assert gateway["url"] in text and gateway["fingerprint"] in text and "{" not in text
    a.run("web", "password", typed=PASSWORD)
    phone = Gateway(a, "--uploads")
    assert "shared password" in a.error and phone.log_in(PASSWORD) == 200
    assert phone.put("docs/photo", b"data") == 201
    write(a.path("typed"), b"")
    assert os.stat(a.path("photo")).st_mode == os.stat(a.path("typed")).st_mode


def another_machine_finds_it_by_default(make):
    nas = make("nas", Machine)
    nas.plug(switch(), "10.0.0.2")
    nas.create()
    printed = nas.json("web", "on", "docs")
    assert printed["reach"] == "home"
    assert printed["url"] in ("https://10.0.0.2:27184/",
                              f"https://{socket.gethostname().split('.')[0]}.local:27184/")
    decoded = ssl._ssl._test_decode_cert(f"{nas.home}/data/web/on/certificate.pem")
    assert {socket.gethostname(), "10.0.0.2"} <= {name for _, name in decoded["subjectAltName"]}


def an_address_without_https_leads_to_the_page(make):
    a = make("alpha")
    a.create()
    write(a.path("f"), b"private")
    with Listener(a) as server:
        for path, target in [("/", "/"), (server.link("docs/f"),) * 2, ("/<b>", "/")]:
            status, headers, body = request(server.port, "GET", path, headers={"Host": "nas:1"})
            assert (status, headers["Location"]) == (302, f"https://nas:1{target}")
            assert b"private" not in body
        assert request(server.port, "GET", "/", headers={"Host": "nas/@x"})[0] == 400
        assert request(server.port, "POST", "/api/overview", "{}", server.authorization)[0] == 405
        with socket.create_connection(("127.0.0.1", server.port)):  # It never sends anything.
            for _ in range(140):  # more than the limit on connections
                assert server.get("/icon.svg")[0] == 200
