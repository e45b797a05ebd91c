# SPDX-License-Identifier: MIT
"""The logins of single phones, and how removals from a folder end them and the shared password."""

import concurrent.futures
import json
import os
import pathlib

import pytest

from devices import eventually, helper, read, write
from findings import expect_problem, problems_in
from released import Released
from terminal import Terminal
from webpage import PASSWORD, Gateway, Listener, hexed

USAGE, REFUSED, NO_SUCH = 2, 9, 10
READS, WRITES = {"docs": False}, {"docs": True}


@helper
def join(make, admin, name, *options):
    device = make(name)
    device.join(admin.invite(*options))
    return device


@helper
def end_access(admin, name):
    """Set the nearest date that a slow machine can still record, and wait for it."""
    def is_set():
        admin.run("until", name, "1s", "docs", code=None)
        return admin.code == 0

    eventually(is_set, what="the date")
    eventually(lambda: any(one["name"] == name and one.get("access") == "ended"
                           for one in admin.json("devices")["peers"]), what="the last day")


@helper
def change_record(device, code, **values):
    path, = pathlib.Path(device.home).glob(f"data/web/*/logins/{code[:16]}")
    write(path, json.dumps(json.loads(read(path)) | values).encode())


@helper
def problems(device):
    return problems_in(device.json("status"))


@helper
def renew_password(gateway):
    gateway.device.run("web", "password", typed=PASSWORD)
    assert gateway.log_in(PASSWORD) == 200 and gateway.folders()


def a_code_works_once_for_ten_minutes(make):
    nas = make("nas")
    nas.create()
    nas.run("web", "login", code=REFUSED)
    assert "peerfs web on" in nas.error
    gateway = Gateway(nas)
    text = Terminal(nas, "web", "login").finish()
    assert "█" in text and f"{gateway.url}#code=" in text and "{" not in text
    code = text.split("#code=")[1].split()[0]
    for wrong in ("", code[:-1], code + "0", code[:16] + "0" * 32, "../" * 16):
        assert not gateway.redeem(wrong), wrong
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        first, = filter(None, pool.map(gateway.redeem, [code] * 8))
    assert first.folders() == READS and not gateway.redeem(first.token)

    repeated = gateway.code_for()
    second = gateway.redeem(repeated, browser="mine")
    assert gateway.redeem(repeated, browser="mine").token == second.token
    assert not gateway.redeem(repeated, browser="other") and not gateway.redeem(repeated)
    late = gateway.code_for()
    logins = nas.json("web", "login", "--list")["logins"]
    assert [(one["id"], one["used"]) for one in logins] == [
        (code[:16], True), (repeated[:16], True), (late[:16], False)]
    for aged in (repeated, late):
        change_record(nas, aged, created_ms=logins[0]["created_ms"] - 600_000)
        assert not gateway.redeem(aged, browser="mine")
    assert second.folders() == READS
    stored = b"".join(read(path) for path in pathlib.Path(nas.home).glob("data/web/*/*/*"))
    assert not any(secret[16:].encode() in stored + read(nas.log) for secret in (code, first.token))

    nas.run("web", "login", "--revoke", code[:8])
    assert first.folders() is None and second.folders() == READS
    nas.run("web", "login", "--revoke", code[:8], code=NO_SUCH)
    nas.run("web", "password", typed=PASSWORD)
    nas.stop()
    assert nas.run("web", "login", "--list").startswith(repeated[:8])
    nas.start()
    assert second.call("logout") == {} and second.folders() is None
    assert nas.json("web", "login", "--list")["logins"] == []


@pytest.mark.slow(3)
def a_login_follows_its_person(make):
    nas = make("nas")
    nas.create()
    nas.run("create", "books", nas.dir + "-books")
    old = join(make, nas, "old", "--for", "eve", "--role", "reader")
    gateway = Gateway(nas, "books", "--uploads")
    eve, by_device, own = gateway.phone("Eve"), gateway.phone("old"), gateway.phone()
    assert eve.folders() == by_device.folders() == READS
    assert own.folders() == {"books": True, "docs": True}
    nas.run("web", "login", "eve", "books", code=REFUSED)
    nas.run("role", "old", "writer")
    assert eve.folders() == WRITES and gateway.phone("eve", "--role", "reader").folders() == READS
    limited = gateway.phone("eve", "docs")
    old.run("join", nas.run("invite", "books", "--print", "--for", "eve").strip(), old.dir + "-b")
    assert eve.folders() == {"books": True, "docs": True} and limited.folders() == WRITES

    new = join(make, nas, "new", "--for", "eve")
    assert "gateway" not in nas.run("retire", "old", "--force")
    assert eve.folders() == WRITES
    end_access(nas, "new")
    assert eve.folders() is None
    nas.run("web", "login", "eve", code=REFUSED)
    nas.run("until", "new", "never")
    assert eve.folders() == WRITES
    eventually(lambda: nas.connected() == 1 and new.connected() == 1)
    new.run("leave", "docs", "--force")
    eventually(lambda: eve.folders() is None)
    join(make, nas, "namesake", "--for", "eve")
    assert eve.folders() is None and gateway.phone("eve").folders() == WRITES and own.folders()


def somebody_who_is_no_member(make):
    nas = make("nas")
    nas.create()
    nas.run("create", "books", nas.dir + "-books")
    os.mkdir(nas.path("sub"))
    gateway = Gateway(nas, "books", "--uploads")
    for words in ([], ["docs"], ["--until", "2w"], ["docs", "--until", "never"],
                  [nas.path("sub"), "--until", "2w"], ["docs", "--until", "2w", "--role", "admin"]):
        nas.run("web", "login", "client", *words, code=USAGE)
    reader = gateway.phone("client", "docs", "--until", "2w")
    writer = gateway.phone("client", "books", "--until", "2w", "--role", "writer")
    assert (reader.folders(), writer.folders()) == (READS, {"books": True})
    change_record(nas, reader.token, until_ms=1)
    assert reader.folders() is None
    nas.run("leave", "books", "--force")
    nas.run("create", "books", nas.dir + "-other-books")
    assert "error" in writer.call("list_sorted", path_hex=hexed("books"))
    nas.run("web", "login", "--revoke", "client")
    assert writer.folders() is None


@pytest.mark.slow(4)
def a_guest_has_no_login_to_the_original(make):
    def guests():
        return [share["guest"] for share in nas.status()["guests"]]

    ann = make("ann")
    ann.run("create", "docs", ann.dir, "--keep")
    os.mkdir(ann.path("clients"))
    nas = join(make, ann, "nas")
    nas.run("create", "books", nas.dir + "-books")
    gateway = Gateway(nas, "books")
    earlier, client = (gateway.phone(name, "docs", "--until", "2w") for name in ("Eve", "client"))
    invitation = ann.run("invite", ann.path("clients"), "--guest", "--for", "eve", "--print")
    make("laptop").join(invitation.strip())
    eventually(lambda: guests() == ["eve"])
    nas.run("web", "login", "eve", "docs", "--until", "2w", code=REFUSED)
    assert "eve is a guest" in nas.error
    elsewhere = gateway.phone("eve", "books", "--until", "2w")
    ann.run("revoke", "eve")
    assert earlier.folders() is None
    ann.run("retire", "eve", "--force")
    eventually(lambda: not guests())
    assert earlier.folders() is None
    assert (client.folders(), elsewhere.folders()) == (READS, {"books": False})
    logins = nas.json("web", "login", "--list")["logins"]
    assert [one["id"] for one in logins] == [client.token[:16], elsewhere.token[:16]]


@pytest.mark.slow(4)
def another_admin_revokes_while_the_gateway_is_off(make):
    ann = make("ann")
    ann.create()
    nas = join(make, ann, "nas")
    for name, person in ("laptop", "eve"), ("desktop", "eve"), ("pc", "bob"):
        join(make, ann, name, "--for", person).stop()
    eventually(lambda: len(nas.json("devices")["peers"]) == 5)
    gateway = Gateway(nas)
    renew_password(gateway)
    eve, bob, unused = gateway.phone("eve"), gateway.phone("bob"), gateway.code_for("eve")
    nas.stop()
    assert "there: peerfs web password" in ann.run("revoke", "laptop")
    nas.start()
    eventually(lambda: eve.folders() is None)
    assert gateway.folders() is None and gateway.log_in(PASSWORD) == 403
    assert b"failed: the password has ended" in read(nas.log)
    assert not gateway.redeem(unused) and bob.folders() == READS
    ended = expect_problem(nas, "password_ended", notifications=False)
    assert "laptop was revoked" in ended["text"]
    assert [one["person"] for one in nas.json("web", "login", "--list")["logins"]] == ["bob"]
    renew_password(gateway)
    assert "password_ended" not in problems(nas)
    assert eve.folders() is None and gateway.phone("eve").folders() == READS


@pytest.mark.slow(4)
def what_ends_the_password(make):
    nas = make("nas")
    nas.create()
    nas.run("create", "books", nas.dir + "-books")
    gateway = Gateway(nas)
    renew_password(gateway)
    other = make("other")
    other.run("join", nas.run("invite", "books", "--print").strip(), other.dir)
    assert "gateway" not in nas.run("revoke", "other")
    other.stop()
    join(make, nas, "own").stop()
    assert "gateway" not in nas.run("retire", "own", "--force")
    join(make, nas, "leaver", "--for", "bob").run("leave", "docs", "--force")
    assert gateway.folders() and "password_ended" not in problems(nas)

    join(make, nas, "temp", "--until", "8d").stop()
    assert "password_ending" not in problems(nas)
    nas.run("until", "temp", "6d")
    assert "the access of temp" in problems(nas)["password_ending"]["text"] and gateway.folders()
    end_access(nas, "temp")
    assert gateway.folders() is None
    nas.run("until", "temp", "2w")
    assert gateway.log_in(PASSWORD) == 403 and "password_ended" in problems(nas)
    renew_password(gateway)

    join(make, nas, "unwatched").stop()
    end_access(nas, "unwatched")  # Nothing looks at the password before the retirement.
    assert "the access of unwatched" in nas.run("retire", "unwatched", "--force")
    renew_password(gateway)

    join(make, nas, "pc", "--for", "cat").stop()
    assert "cat was removed" in nas.run("retire", "pc", "--force") and gateway.folders() is None
    renew_password(gateway)
    phone = gateway.phone("temp")
    text = nas.run("revoke", "temp")
    assert text.count("peerfs web password") == 1 and f"login {phone.token[:8]} of temp" in text
    assert gateway.folders() is None and phone.folders() is None

    join(make, nas, "nameless").stop()
    phone = gateway.phone()
    assert "To log in again, run: peerfs web login nas" in nas.run("revoke", "nameless")
    assert phone.folders() is None and "login_ended" not in problems(nas)


@pytest.mark.slow(3)
def a_recovery_counts_as_a_revocation(make):
    stolen, spare = make("stolen"), make("spare")
    stolen.create()
    nas = join(make, stolen, "nas")
    paper = stolen.run("recovery", "--print", "--owner", "docs")
    eventually(lambda: "owner_key" in nas.status())
    stolen.stop()
    gateway = Gateway(nas)
    renew_password(gateway)
    phone = gateway.phone()
    spare.run("recovery", "--restore", "--at", f"127.0.0.1:{nas.port}", spare.dir, "--without",
              "stolen", typed=paper)
    eventually(lambda: gateway.folders() is None)
    assert phone.folders() is None
    ended = expect_problem(nas, "login_ended", notifications=False)
    assert ended["text"] == "the phone login of nas has ended, because stolen was revoked"
    assert ended["fixes"][0]["command"] == "peerfs web login nas"
    phone = gateway.phone("nas")
    assert phone.folders() and "login_ended" not in problems(nas)


@pytest.mark.slow(3)
@pytest.mark.parametrize("has_baseline", [True, False])  # Releases before 0.11.0 stored none.
def a_password_of_an_earlier_release(make, has_baseline):
    def baselines():
        return list(pathlib.Path(nas.home).glob("data/web/**/password/baseline"))

    nas = make("nas", Released)
    nas.create()
    for name in ("before", "after"):
        join(make, nas, name).stop()
    nas.run("revoke", "before")
    with Listener(nas) as old:
        assert baselines()
    if not has_baseline:
        for path in baselines():
            path.unlink()
    nas.upgrade()
    assert baselines()
    with Listener(nas) as server:
        def status():
            return server.request("POST", "/api/overview", "{}", old.authorization)[0]

        assert status() == 200
        nas.run("revoke", "after")
        assert status() == server.log_in(PASSWORD) == 403
