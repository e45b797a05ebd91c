# SPDX-License-Identifier: MIT
"""Who gets into "peerfs web": the password of --listen, and the code for a confined browser."""

import ctypes
import errno
import json
import os
import re
import shutil
import signal
import ssl
import stat
import subprocess

import pytest

from devices import PATIENCE, eventually, free_port, helper, pair, read, skip, write
from machine import BUILD, INSTALLED, UNITS, User, sh
from routers import TOOLS
from webpage import PASSWORD, Listener, certificate, connect, hexed, request

PROXY = ["--proxy", "https://Files.example.org:443/peerfs/"]
BY_PATH = ["list_sorted", "list_entry", "search", "versions", "changes", "file", "upload_check",
           "zip", "mkdir", "rename", "delete", "put_back", "link_create"]


@helper
def with_file(make):
    a = make("alpha")
    a.create()
    write(a.path("f"), b"text")
    return a


@helper
def status_of(server, operation="overview", **headers):
    return server.request("POST", f"/api/{operation}", "{}", headers)[0]


def refuses_to_start_unprotected(make):
    a = with_file(make)
    tls, listen = certificate(a), ["--listen", "127.0.0.1:0"]
    a.run("web", *listen, *tls, "docs", code=9)
    assert "peerfs web password" in a.error
    for password in ("", "sevenéé", "two long\nlines"):
        a.run("web", "password", typed=password, code=2)
    a.run("web", "password", typed=PASSWORD)
    for words, code in [([*listen, "docs"], 2), ([*listen, *tls], 2), (["docs"], 2), (tls, 2),
                        (["--listen", "0.0.0.0:0", *PROXY, "docs"], 2),
                        ([*listen, "--proxy", "http://nas", "docs"], 2),
                        ([*listen, *tls, "--print", "docs"], 2),
                        ([*listen, *tls, "--expires", "0", "docs"], 2),
                        ([*listen, *tls, a.dir], 10), ([*listen, *tls[:2], "docs"], 1),
                        ([*listen, "--cert", "/dev/null", "docs"], 1),
                        ([*listen, *tls[:2], *certificate(make("other"))[2:], "docs"], 1)]:
        a.run("web", *words, code=code)
    file = os.path.join(a.home, "data", "web-password")
    assert read(file).startswith(b"$argon2id$") and stat.S_IMODE(os.stat(file).st_mode) == 0o600
    for size in (35, 0):
        os.truncate(file, size)
        a.run("web", *listen, *tls, "docs", code=9)


def logins_last_and_end(make):
    a = with_file(make)
    with Listener(a) as first:
        link = first.link("docs/f")
    with Listener(a, "--expires", "1s") as brief:
        eventually(lambda: status_of(brief) == 403, what="the end of the login")
        assert brief.get(link)[0] == 403
    with Listener(a) as server:
        assert status_of(server, **first.authorization) == 200
        assert server.get(link)[::2] == (200, b"text")
        for token in ("", first.token[:-1], first.token + "0", link.split("/")[2],
                      server.token[:16] + first.token[16:]):
            assert status_of(server, Authorization=f"Bearer {token}") == 403, token
        write(file := os.path.join(a.home, "password"), "from Nötepad \r\n".encode("utf-16"))
        a.run("web", "password", "--file", file)
        assert status_of(server) == server.get(link)[0] == server.log_in(PASSWORD) == 403
        assert server.log_in("from Nötepad") == status_of(server) == 200
        os.unlink(os.path.join(a.home, "data", "web-password"))
        assert status_of(server) == server.log_in("") == 403


@pytest.mark.slow(3)
def guesses_are_limited(make):
    a = with_file(make)
    with Listener(a, *PROXY) as server:
        assert [server.log_in("guess", forwarded=f"192.0.2.{k}, 2001:db8::{k}")
                for k in range(6)] == [403] * 5 + [429]
        assert server.log_in(PASSWORD, forwarded="192.0.2.1") == 200
    with Listener(a) as server:
        assert [server.log_in("guess", forwarded=str(k)) for k in range(6)] == [403] * 5 + [429]
        assert server.log_in(PASSWORD) == 429 and status_of(server) == 200
        assert server.log_in(PASSWORD, "127.0.0.2") == 200
        assert any(server.log_in("guess", f"127.0.0.{k}") == 429 for k in range(3, 30))
        assert server.log_in(PASSWORD, "127.0.0.2") == 200


def logout_and_separate_passwords(make):
    a = with_file(make)
    log, own = (os.path.join(a.home, name) for name in ("log", "own"))
    with open(log, "w") as errors, Listener(a, stderr=errors) as first, Listener(a) as second:
        link, other_link = first.link("docs/f"), second.link("docs/f")
        assert status_of(first, Authorization=f"Bearer {link}") == 403
        assert first.call("logout") == {}
        assert status_of(first) == first.get(link)[0] == 403
        assert status_of(second) == first.get(other_link)[0] == 200
        assert first.log_in("guess", "127.0.0.2") == 403
    assert re.findall("login from .*", read(log).decode()) == [
        "login from 127.0.0.1 succeeded", "login from 127.0.0.2 failed: wrong password"]
    a.run("web", "password", "--password-file", log, typed=PASSWORD, code=9)
    a.run("web", "password", "--password-file", own, typed=PASSWORD)
    with Listener(a) as again, Listener(a, "--password-file", own) as separate:
        assert status_of(again, **first.authorization) == again.get(link)[0] == 403
        assert status_of(separate, **again.authorization) == separate.get(other_link)[0] == 403


def a_renewed_certificate(make):
    a = with_file(make)
    old, new, log = certificate(a), certificate(make("other")), os.path.join(a.home, "log")
    with open(log, "w") as errors, Listener(a, stderr=errors) as server:
        connection = connect(server.port, server.tls)
        connection.connect()
        for k, message in ((1, b"keeping the previous"), (3, b"using the renewed")):
            assert status_of(server) == 200
            os.rename(new[k], old[k])
            server.process.send_signal(signal.SIGHUP)
            eventually(lambda: message in read(log))
        server.tls = ssl.create_default_context(cafile=old[1])
        eventually(lambda: status_of(server) == 200)
        connection.request("GET", server.link("docs/f"))
        assert connection.getresponse().read() == b"text"
        connection.close()


def the_listener_is_a_confined_child(make):
    def filters(pid):
        return int(re.search(rb"Seccomp_filters:\s(\d+)", read(f"/proc/{pid}/status"))[1])

    server = Listener(with_file(make))
    with server.process as parent:
        child = int(subprocess.check_output(["pgrep", "-P", str(parent.pid)]))
        counts = {filters(thread) for thread in (child, min(
            int(name) for name in os.listdir(f"/proc/{child}/task") if int(name) != child))}
        expected = filters(parent.pid) + 2
        os.kill(child, signal.SIGKILL)
        assert parent.wait(PATIENCE) == 1 and counts == {expected}


def without_landlock_it_warns(make):
    def refuse_landlock():
        seccomp = ctypes.CDLL("libseccomp.so.2")
        seccomp.seccomp_init.restype = ctypes.c_void_p
        rules = ctypes.c_void_p(seccomp.seccomp_init(0x7FFF0000))  # SCMP_ACT_ALLOW
        call = seccomp.seccomp_syscall_resolve_name(b"landlock_create_ruleset")
        assert seccomp.seccomp_rule_add(rules, 0x50000 | errno.ENOSYS, call, 0) == 0
        assert seccomp.seccomp_load(rules) == 0

    a, port = with_file(make), free_port()
    a.run("web", "password", typed=PASSWORD)
    with subprocess.Popen([a.program, "web", "--listen", str(port), *PROXY, "docs"], env=a.environ,
                          stderr=subprocess.PIPE, preexec_fn=refuse_landlock) as web:
        try:
            eventually(lambda: request(port, "GET", "/")[0] == 200)
        finally:
            web.terminate()
        assert b"Landlock is not available" in web.stderr.read()


@pytest.mark.slow(2)
def the_nginx_recipe(make):
    program = shutil.which(TOOLS / "usr/sbin/nginx") or shutil.which("nginx")
    if not program:
        skip("no nginx: run scripts/fetch-nettools")
    a, port = with_file(make), free_port()
    tls, log = certificate(a), os.path.join(a.home, "log")
    guide = read(os.path.join(os.path.dirname(__file__), "../../../docs/gateways.md")).decode()
    recipe = re.search(r"location /.*?}", guide, re.S)[0]
    with open(log, "w") as errors, Listener(a, *PROXY, "--uploads", "--trust", "127.0.0.0/31",
                                            stderr=errors) as server:
        assert request(server.port, "GET", "/", source="127.0.0.2")[0] == 403
        temporary = "".join(f"{kind}_temp_path {kind};" for kind in (
            "client_body", "proxy", "fastcgi", "uwsgi", "scgi"))
        write(f"{a.home}/nginx.conf", f"""
            daemon off; master_process off; user root; pid pid; events {{}}
            http {{ access_log off; {temporary} server {{ listen 127.0.0.1:{port} ssl;
                ssl_certificate {tls[1]}; ssl_certificate_key {tls[3]};
                {recipe.replace("27184", str(server.port))} }} }}""".encode())
        assert server.get(server.link("docs/f"))[1]["X-Accel-Buffering"] == "no"
        server.port, server.tls = port, ssl.create_default_context(cafile=tls[1])
        with subprocess.Popen([program, "-p", a.home, "-e", "stderr", "-c", "nginx.conf"]) as nginx:
            try:
                eventually(lambda: server.get("/")[0] == 200)
                assert server.log_in(PASSWORD, "127.0.0.9", forwarded="192.0.2.1") == 200
                assert b"from 127.0.0.9 succeeded" in read(log)
                assert server.put("docs/photo", data := os.urandom(2 << 20)) == 201
                assert server.get(server.link("docs/photo"))[2] == data
            finally:
                nginx.terminate()


def other_sites_and_large_requests(make):
    a = with_file(make)
    with Listener(a) as server, Listener(a, *PROXY) as proxied:
        for one, own in ((server, server.url[:-1]), (proxied, "https://files.example.org")):
            assert status_of(one, Origin=own) == 200
            for origin in ("null", "", own + ".example.com", own.replace("https", "http")):
                assert status_of(one, Origin=origin) == 403, origin
                assert b"other sites" in one.request("POST", "/login", "", {"Origin": origin})[2]
            assert status_of(one, **{"Sec-Fetch-Site": "cross-site"}) == 403
            assert one.request("POST", "/login", None, {"Content-Length": "262145"})[0] == 413
        assert server.request("POST", "/login", None, {"Transfer-Encoding": "chunked"})[0] == 411


def only_shared_files_of_the_named_folders(make):
    a = with_file(make)
    a.run("create", "docs2", other := a.dir + "2")
    write(f"{other}/f", b"other")
    write(a.path(".peerfsignore"), b"*.key\nprivate/\n")
    eventually(lambda: a.json("why", a.path("id.key"))["ignored"]["matches"])
    os.mkdir(a.path("private"))
    for name in ("id.key", "private/f"):
        write(a.path(name), b"secret")
    with Listener(a) as server, Listener(a, "--uploads", "docs2") as writable:
        def ask(operation, path):
            return server.call(operation, path_hex=path and hexed(path), words="", since_ms=0,
                               below=True, path=other)

        assert server.call("overview") == {"files_only": True, "uploads": False, "folders": [
            {"name": "docs", "name_hex": hexed("docs")}]}
        for operation in ("why list contents conflicts job invite pair create join role revoke pin "
                          "restore resolve merge pause keep autostart purge status peers").split():
            assert status_of(writable, operation) == 404, operation
        for operation in BY_PATH:
            for path in (None, "", "docs2", "docs2/f", "docs/../docs2", other, a.dir, "docs/id.key",
                         "docs/private", "docs/private/f", "docs\0"):
                assert "error" in ask(operation, path), (operation, path)
            answer = json.dumps(ask(operation, "docs"))
            assert not re.search(f"id.key|private|copies|{a.dir}", answer), answer
        assert server.get(writable.link("docs2/f"))[0] == 404
        assert server.put("docs/new", b"") == 403 and writable.put("docs/new", b"x") == 201
        for name in ("id.key", "new.key", "private/f", "private/new", ".peerfsignore",
                     ".peerfsignore.local"):
            assert writable.put(f"docs/{name}", b"", {"If-Match": "*"}) == 403, name
        assert read(a.path("id.key")) == b"secret"


def without_a_mount(make):
    a, b = pair(make)
    b.run("umount", "docs")
    old, new = os.urandom(200000), os.urandom(300000)
    with Listener(b) as server:
        for data in (old, new):
            write(a.path("f"), data)
            eventually(lambda: server.call("file", path_hex=hexed("docs/f")).get("size")
                       == len(data))
        assert server.get(server.link("docs/f"))[2] == new
        first = server.call("versions", path_hex=hexed("docs/f"))["versions"][-1]
        assert server.get(server.link("docs/f", **first))[2] == old
        assert server.call("search", path_hex=hexed("docs"), words="F")["entries"][0]["name"] == "f"
        assert server.call("changes", path_hex=hexed("docs"), since_ms=0)["changes"]


@pytest.mark.slow(5)
@pytest.mark.machine(systemd=True)
def the_unit(make):
    user, port = make("user", User), free_port()
    user.create()
    user.run("web", "password", typed=PASSWORD)
    write(f"{UNITS}/peerfs-web@.service",
          re.sub(rb'"[^"]*/peerfs"', INSTALLED.encode(), read(f"{BUILD}/data/peerfs-web@.service"))
          .replace(b"[Service]", b"[Service]\nEnvironment=ASAN_OPTIONS=detect_leaks=0"))
    os.makedirs("/etc/peerfs", exist_ok=True)
    write(f"/etc/peerfs/web-{user.name}.env",
          f"OPTIONS=--listen {port} {' '.join(PROXY)} --expires 1d --uploads docs\n".encode())
    sh("systemctl", "daemon-reload")
    sh("systemctl", "start", f"peerfs-web@{user.name}")
    eventually(lambda: request(port, "GET", "/")[0] == 200)
    login = json.loads(request(port, "POST", "/login", json.dumps({"password": PASSWORD}))[2])
    assert request(port, "PUT", f"/api/upload/{hexed('docs/f')}", b"text",
                   {"Authorization": f"Bearer {login['token']}"})[0] == 201
    assert user.shell("cat docs/f") == "text"
    sh("systemctl", "reload", f"peerfs-web@{user.name}")
    assert request(port, "GET", "/")[0] == 200
    counts = [int(re.search(rb"Seccomp_filters:\s(\d+)", read(f"/proc/{int(pid)}/status"))[1])
              for pid in subprocess.check_output(["pgrep", "-f", f"listen {port}"]).split()]
    assert max(counts) == min(counts) + 2
    sh("systemctl", "stop", f"peerfs-web@{user.name}")


@pytest.mark.machine
def a_browser_that_cannot_read_hidden_directories(make):
    """It gets a code, which works once, and only for the same user."""
    user = make("user", User)
    user.create()
    user.shell("""printf '#!/bin/sh\\necho "$1" >~/link\\n' >browser; chmod +x browser""")

    def log_in(uid, code):
        os.seteuid(uid)
        try:
            return request(int(port), "POST", "/login", json.dumps({"code": code}))
        finally:
            os.seteuid(0)

    with subprocess.Popen(user.command(user.program, "web"), stdout=subprocess.DEVNULL,
                          env=dict(user.environ, BROWSER=f"{user.home}/browser")) as web:
        try:
            eventually(lambda: read(f"{user.home}/link"))
            port, code = re.fullmatch(r"http://127.0.0.1:(\d+)/#code=(\w+)\n",
                                      read(f"{user.home}/link").decode()).groups()
            assert log_in(0, code)[0] == log_in(user.uid, "0" * 64)[0] == 403
            token = json.loads(log_in(user.uid, code)[2])["token"]
            assert log_in(user.uid, code)[0] == 403
            for secret, status in ((token, 200), (code, 403)):
                assert request(int(port), "POST", "/api/overview", "{}",
                               {"Authorization": f"Bearer {secret}"})[0] == status
        finally:
            web.terminate()
        assert web.wait(PATIENCE) == 0
    user.run("web", "--print", "--idle", "1s")
