# SPDX-License-Identifier: MIT
"""The WebDAV recipe in docs/gateways.md: an ordinary user's unit, under a real systemd."""

import base64
import contextlib
import http.client
import os
import re
import shutil
import ssl
import subprocess

import pytest

from devices import PATIENCE, SOURCE, eventually, helper, read, skip, write
from gateway import await_port
from logins import Login
from machine import BUILD, User, sh, tmpfs
from transcript import recipe

CONFIGURATION = SOURCE + "/data/dav/dav.conf"
UNIT, PORT = "peerfs-dav@team", 8443
URL = f"https://nas:{PORT}/"
in_machine = pytest.mark.machine(systemd=True)


def install():
    """Put the configuration and the unit where "make install" does."""
    for directory in "share/peerfs", "lib/systemd/user":
        os.makedirs("/usr/local/" + directory)
    for path in CONFIGURATION, SOURCE + "/data/dav/dav-check.sh":
        shutil.copy(path, "/usr/local/share/peerfs")
    text = re.sub(rb'"[^"]*/(dav.conf|dav-check.sh)"', rb'"/usr/local/share/peerfs/\1"',
                  read(BUILD + "/data/dav/peerfs-dav@.service"))
    output = b"StandardOutput=append:%h/.local/share/peerfs/daemon.log"  # a failed test shows it
    write("/usr/local/lib/systemd/user/peerfs-dav@.service",
          text.replace(b"[Service]", b"[Service]\n" + output))


@helper
def gateway(make, *programs):
    """Return a user who has followed the manual."""
    if missing := [p for p in ("apache2", "htpasswd", *programs) if not shutil.which(p)]:
        skip("needs " + " and ".join(missing))
    install()
    sh("mount", "--make-rshared", "/")  # as systemd does, except in a container
    os.makedirs("/run/systemd/unit-root", 0o700, exist_ok=True)  # as logind leaves it
    write("/etc/hosts", b"127.0.0.1 localhost nas\n")
    alice = make("alice", Login)
    alice.folder_name, alice.dir = "team", alice.home + "/team"
    alice.create()
    alice.shell(f"mkdir dav; echo PORT=127.0.0.1:{PORT} >dav/team.env")
    alice.shell("""htpasswd() { echo secret | command htpasswd -i "$@"; }\n""" + recipe("mkdir "))
    alice.dir = alice.home + "/served/team/files"
    await_port(PORT)
    return alice


def connect(user):
    context = ssl.create_default_context(cafile=user.home + "/dav/cert.pem")
    return contextlib.closing(
        http.client.HTTPSConnection("nas", PORT, context=context, timeout=PATIENCE))


def login(password="secret"):
    return {"Authorization": "Basic " + base64.b64encode(f"wendy:{password}".encode()).decode()}


def request(user, method, path, body=None, headers=None):
    with connect(user) as connection:
        connection.request(method, path, body, login() | (headers or {}))
        response = connection.getresponse()
        response.body = response.read()
        return response


def status(*args, **keywords):
    return request(*args, **keywords).status


def unit(user, key):
    return user.shell(f"systemctl --user show --value -p {key} {UNIT}")


def restart(user):
    user.shell(f"systemctl --user restart {UNIT}")
    await_port(PORT)


def check_login(alice):
    for header in login("wrong"), {"Authorization": ""}:
        assert status(alice, "PUT", "/f", b"text", header) == 401
        assert status(alice, "PROPFIND", "/", headers=header | {"Depth": "1"}) == 401
    with contextlib.closing(http.client.HTTPConnection("nas", PORT)) as plain:
        plain.request("PUT", "/f", b"text", login())
        assert plain.getresponse().status == 400
    assert alice.shell("ls -A team/phones") == ""


def check_broken_upload(alice):
    assert status(alice, "PUT", "/vault", iter([b"o", b"ne"])) == 201  # without a length
    with connect(alice) as connection:
        connection.request("PUT", "/vault", bytes(100000), login() | {"Content-Length": "200000"})
        eventually(lambda: alice.shell("find team/phones -size +10k"))
    eventually(lambda: alice.shell("ls -A team/phones") == "vault")
    assert alice.shell("cat team/phones/vault") == "one"


def check_stale_save(alice):
    def current_tag():
        # A tag is weak, and so matches nothing, until the file is a second old.
        eventually(lambda: request(alice, "HEAD", "/vault").headers["ETag"].startswith('"'))
        return {"If-Match": request(alice, "HEAD", "/vault").headers["ETag"]}

    stale = current_tag()
    alice.shell("printf two >team/phones/vault")
    current = current_tag()
    assert status(alice, "PUT", "/vault", b"stale", stale) == 412
    assert request(alice, "GET", "/vault").body == b"two"
    assert status(alice, "PUT", "/vault", b"three", current) == 204


def check_links(alice):
    """The targets are inside the sandbox, so only the configuration protects them."""
    alice.shell("cd team; mkdir private phones/d; echo PRIVATE >private/f; cd phones/d; "
                "ln -s /dav.conf key; ln -s ../../private dir")
    for path in "/d/key", "/d/dir/f":
        assert status(alice, "GET", path) == status(alice, "PUT", path, b"text") == 403
        assert status(alice, "COPY", path, headers={"Destination": URL + "copy"}) == 403
    assert status(alice, "COPY", "/vault", headers={"Destination": URL + "d/dir/new"}) == 403
    status(alice, "COPY", "/d/", headers={"Destination": URL + "copy/"})
    status(alice, "DELETE", "/d/")
    assert alice.shell("grep -rl PRIVATE team/; ls team/private") == "team/private/f\nf"
    # Apache copies a file's properties through a link, but its key has no path that a member knows.
    alice.shell("cd team/phones; mkdir .DAV")
    for key in "/dav/key.pem", alice.home + "/dav/key.pem", alice.data + "/device.key":
        for name in "vault", "vault.dir", "vault.pag":  # by the kind of database
            alice.shell(f"ln -fs {key} team/phones/.DAV/{name}")
        status(alice, "COPY", "/vault", headers={"Destination": URL + "stolen"})
        assert alice.shell("find team/phones/.DAV -type f") == ""
    alice.shell("cd team; rm -r phones/.DAV; mv phones away; ln -s private phones")
    assert status(alice, "GET", "/f") == 403
    alice.shell("cd team; rm phones; mv away phones")


def check_htaccess(alice):
    alice.shell("cd team/phones; mkdir site; echo welcome >site/index.html; "
                "echo 'ErrorDocument 404 /missing.html' >site/.htaccess")
    assert status(alice, "PROPFIND", "/site/", headers={"Depth": "1"}) == 207
    assert request(alice, "GET", "/site/index.html").body == b"welcome\n"


def check_ignore_rules(alice):
    alice.shell("cd team/phones; mkdir shop; echo '*.key' >shop/.peerfsignore")
    path = "/shop/.peerfsignore"
    assert status(alice, "PUT", path, b"") == status(alice, "DELETE", path) == 403
    assert status(alice, "COPY", "/vault", headers={"Destination": URL + path[1:]}) == 403
    assert request(alice, "GET", path).body == b"*.key\n"
    assert status(alice, "PROPFIND", "/shop/", headers={"Depth": "1"}) == 207
    assert status(alice, "DELETE", "/shop/") == 204


def check_remount(alice):
    pid = unit(alice, "MainPID")
    for stop in ["umount", "team"], ["daemon", "stop"]:
        alice.run(*stop)
        for method, path in ("GET", "/vault"), ("PROPFIND", "/"), ("MKCOL", "/"), ("PUT", "/f"):
            assert status(alice, method, path) == 503
        assert os.listdir(alice.dir) == []
        alice.start()
        assert request(alice, "GET", "/vault").body == b"three"
    alice.run("daemon", "restart")
    assert status(alice, "PUT", "/after", b"text") == 201 and unit(alice, "MainPID") == pid


def check_sandbox(alice):
    os.mkdir("/run/disk")
    sh("mount", "-t", "tmpfs", "-o", f"uid={alice.uid}", "disk", "/run/disk")
    alice.run("create", "other", alice.home + "/other", "--store", "/run/disk/store")
    pid = unit(alice, "MainPID")

    def inside(script):
        return alice.shell(f"nsenter -t {pid} -U -m -r -w --preserve-credentials sh -c '{script}'")

    assert alice.shell(f"ls {alice.data}/device.key {alice.data}/ctl.sock /run/disk/store/*")
    assert "vault" in inside("ls /served/files/phones")
    files = inside('find / -regextype egrep -regex "/(usr|bin|lib|lib64|served|tmp|dav-.*)" -prune '
                   "-o ! -type d -print 2>/dev/null; :").split()
    assert set(files) - {"/etc/localtime"} == {"/dav.conf", "/check.sh", "/dev/null",
                                               "/dev/urandom", "/dev/zero"}
    assert inside("for d in / /dav* /usr/bin; do [ ! -w $d ] || echo $d; done") == ""
    calls = unit(alice, "SystemCallFilter").split()
    assert "read" in calls and not {"keyctl", "request_key", "ptrace"} & set(calls)


def check_settings(alice):
    def restart_with(text, port=f"127.0.0.1:{PORT}"):
        write(alice.home + "/dav/team.env", f"{text}\nPORT={port}\n".encode())
        before = len(alice.log_text())
        alice.shell(f"systemctl --user reset-failed {UNIT}; systemctl --user restart {UNIT} || :")
        return alice.log_text()[before:]

    for text, message in [("\ufeffDIRECTORY=private", "line 1 of ~/dav/team.env"),
                          ("# apps\nexport DIRECTORY=private", "line 2 of ~/dav/team.env"),
                          ("directory=private", "line 1 of ~/dav/team.env"),
                          ("DIRECTORY=../..", 'DIRECTORY must not contain ".."')]:
        assert "cannot start: " + message in restart_with(text)
        assert unit(alice, "MainPID") == "0"
    assert "cannot start: PORT must be" in restart_with("", port="8444 # second")
    assert 'has no directory "private # apps"' in restart_with("DIRECTORY=private # apps")
    assert "has no directory" not in restart_with('\n; apps\r\n DIRECTORY = "private" \r')
    await_port(PORT)
    assert request(alice, "GET", "/f").body == b"PRIVATE\n"


@in_machine
@pytest.mark.slow(10)
def the_recipe(make):
    alice = gateway(make)
    check_login(alice)
    check_broken_upload(alice)
    check_stale_save(alice)
    check_links(alice)
    check_htaccess(alice)
    check_ignore_rules(alice)
    check_remount(alice)
    check_sandbox(alice)
    check_settings(alice)


@in_machine
@pytest.mark.full
def a_whole_folder_and_a_login_before_the_mount(make):
    alice = gateway(make)
    alice.shell("echo DIRECTORY= >>dav/team.env; printf text >team/f")
    alice.run("daemon", "stop")
    alice.log_out()
    alice.log_in()
    await_port(PORT)
    assert status(alice, "PROPFIND", "/", headers={"Depth": "1"}) == 503
    alice.start()
    assert request(alice, "GET", "/f").body == b"text"
    assert request(alice, "GET", "/f").headers["Content-Security-Policy"] == "sandbox"
    for path in "/.peerfs/at/now/f", "//.peerfs/at/now/f", "/%2epeerfsignore":
        assert status(alice, "GET", path) == 403
    assert status(alice, "COPY", "/f", headers={"Destination": URL + ".peerfsignore"}) == 403

    alice.shell("mkdir 'team/my [notes]'; echo 'DIRECTORY=my [notes]\r' >>dav/team.env")
    restart(alice)
    assert status(alice, "PUT", "/f", b"note") == 201
    assert alice.shell("cat 'team/my [notes]/f'") == "note"


@in_machine
@pytest.mark.full
def it_does_not_start_unconfined(make):
    alice = gateway(make)

    def check_refusal(setting=""):
        write("/usr/local/lib/systemd/user/peerfs-dav@.service.d/test.conf",
              f"[Service]\nRestart=no\n{setting}\n".encode())
        alice.shell(f"systemctl --user daemon-reload; systemctl --user restart {UNIT} || true")
        eventually(lambda: unit(alice, "ActiveState") == "failed")

    os.mkdir("/usr/local/lib/systemd/user/peerfs-dav@.service.d")
    check_refusal("PrivateUsers=no\nTemporaryFileSystem=\nBindPaths=\nCapabilityBoundingSet=~")
    alice.shell("cp -r .local/share/peerfs/folders/team served/team/store")
    check_refusal()
    assert "cannot start: ~/served/team/store/" in alice.log_text()
    alice.shell("rm -r served/team/store")
    restart(alice)

    # This user's service manager may not create namespaces.
    os.mkdir(f"/run/units/user@{alice.uid}.service.d")
    write(f"/run/units/user@{alice.uid}.service.d/test.conf",
          b"[Service]\nRestrictNamespaces=yes\n")
    sh("systemctl", "daemon-reload")
    alice.log_out()
    alice.log_in()
    check_refusal()


@in_machine
@pytest.mark.full
def litmus_and_real_clients(make):
    alice, bob = gateway(make, "litmus", "rclone", "cadaver"), make("bob", User)
    bob.join(alice.invite())
    certificate = alice.home + "/dav/cert.pem"
    tmpfs("/tmp", "1777")  # for litmus
    output = alice.shell(f"litmus {URL} wendy secret || true")
    print(output)
    summaries = re.findall(r"of (\d+) tests run: (\d+) passed", output)
    assert len(summaries) == 5 and all(run == passed for run, passed in summaries), summaries

    def arrives(name, text):
        eventually(lambda: bob.shell(f"cat 'docs/phones/{name}' || true") == text)

    rclone = (f"rclone --ca-cert {certificate} --webdav-url {URL} --webdav-user wendy "
              "--webdav-pass $(rclone obscure secret) ")
    alice.shell("mkdir -p up/d; printf one >'up/d/a: b?'; printf two >up/old")
    alice.shell(f"{rclone} sync up :webdav:r; {rclone} moveto :webdav:r/old :webdav:r/new")
    arrives("r/d/a: b?", "one")
    arrives("r/new", "two")
    bob.shell("printf ', edited' >>docs/phones/r/new")
    eventually(lambda: alice.shell(rclone + "cat :webdav:r/new") == "two, edited")

    alice.shell("echo machine nas login wendy password secret >.netrc")
    shutil.copy(certificate, "/etc/ssl/certs/ca-certificates.crt")
    subprocess.run(alice.command("cadaver", URL), env=alice.environ, cwd=alice.home, check=True,
                   input=b"mkcol c\nput up/old c/a\nlock c/a\nput up/old c/a\nunlock c/a\n"
                         b"move c/a c/b\nget r/new got\n", timeout=PATIENCE)
    arrives("c/b", "two")
    assert alice.shell("cat got") == "two, edited"
