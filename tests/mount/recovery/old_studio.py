# SPDX-License-Identifier: MIT
"""The guest, sealed copies, team folder, logins and links that 0.11.0 stored go on working.

The recipe "studio" in tests/stores/make_states.py shows how the state came about.
"""

import json
import os
import ssl
import urllib.parse

import pytest

from devices import eventually, read, write
from exchanges import files_in
from papers import name_of, owners, restoring
from stored_states import KIB, State, keep_in_place, lines
from teams import await_offer, column, folder_of
from webpage import PASSWORD, hexed, request

pytestmark = pytest.mark.slow(3)
STATE = "studio-0.11.0"


class Phone:
    """A client of the stored gateway.  It has accepted that certificate, whatever its dates are."""

    def __init__(self, state):
        self.port, ann = state.facts["gateway"], state.devices[0]
        self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
        self.tls.check_hostname, self.tls.verify_mode = False, ssl.CERT_NONE
        stored = read(ann.home + "/data/web/on/certificate.pem").decode()
        ann.start()
        eventually(lambda: ssl.get_server_certificate(("127.0.0.1", self.port)), what="the gateway")
        served = ssl.get_server_certificate(("127.0.0.1", self.port))
        assert "".join(served.split()) in "".join(stored.split())

    def ask(self, method, path, body=None, token=None):
        headers = {"Authorization": f"Bearer {token}"} if token else {}
        return request(self.port, method, path, body, headers, tls=self.tls)[::2]

    def folders(self, token):
        status, body = self.ask("POST", "/api/overview", "{}", token)
        return None if status == 403 else [one["name"] for one in json.loads(body)["folders"]]


def the_exchange_goes_on_from_its_base(make):
    """Without the base, the removed file would return, and the edit would be a clash."""
    ann, desk, _, dan = State(make, STATE).devices
    keep_in_place(ann)
    for device in ann, desk:
        device.start()
    dan.run("mount", "--all")
    share, = ann.status()["guests"]
    assert (share["guest"], share["state"], share["path"]) == ("dan", "active", "logo")
    write(ann.path("logo/notes"), b"later")
    both = {"brief": b"edited", "notes": b"later"}
    eventually(lambda: files_in(dan.dir) == both, what="her change")
    eventually(lambda: files_in(ann.path("logo")) == both | {".env": b"KEY=2"}, what="his changes")
    assert dan.json("status")["folders"][0]["until_ms"] == share["until_ms"]
    eventually(lambda: desk.status(share["guest_folder"])["files"] == 2, what="the full copy")
    ann.run("revoke", "dan")
    eventually(lambda: dan.json("status")["folders"][0]["revoked"], what="the revocation")


def the_sealed_copies_open_for_her_desktop_and_paper(make):
    state = State(make, STATE)
    (_, desk, bob, _), new = state.devices, state.new("new")
    desk.start()
    assert len(desk.json("versions", desk.path("logo/.env"))["personal_versions"]) == 2
    desk.run("restore", desk.path("logo/.env"))
    assert read(desk.path("logo/.env")) == b"KEY=2"
    desk.stop()
    bob.start()
    bob.run("restore", bob.path("logo/.env"), "--from", "ann", code=None)
    assert bob.code and not os.path.exists(bob.path("logo/.env"))
    new.run(*restoring(new, bob, state.facts["paper"]))
    new.run("restore", new.path("logo/.env"), "--from", "ann")
    assert read(new.path("logo/.env")) == b"KEY=2"


def the_teams_folder_follows_its_model(make):
    state = State(make, STATE)
    ann, desk, bob, _ = state.devices
    for device in ann, desk, bob:
        device.start()
    team = folder_of(ann, "film")["team"]
    assert (team["like"], team["step"]) == ("docs", "none")
    assert owners(ann)["film"] == name_of(state.facts["paper"])
    await_offer(desk, "film", ann)
    desk.run("join", "--offer", "film", desk.dir + "-film")
    assert read(desk.dir + "-film/cut") == lines("cut", 100 * KIB)
    assert column(ann, "role", "film") == {"ann": "admin", "desk": "admin", "bob": "writer"}
    ann.run("revoke", "bob", "docs")
    eventually(lambda: folder_of(bob, "film")["revoked"], what="the repeated revocation")


def the_logins_work_until_a_revocation(make):
    state = State(make, STATE)
    phone, tokens = Phone(state), state.facts["tokens"]
    assert {name: phone.folders(token) for name, token in tokens.items()} == {
        "bob": ["docs"], "password": ["docs"], "ended": None}
    assert phone.ask("POST", "/login", json.dumps({"password": PASSWORD}))[0] == 200
    state.devices[0].run("revoke", "bob")
    assert not any(map(phone.folders, tokens.values()))


def the_links_give_and_receive_files(make):
    state = State(make, STATE)
    phone, ann, links = Phone(state), state.devices[0], state.facts["links"]
    route = {name: urllib.parse.urlsplit(link["url"]).path for name, link in links.items()}
    assert {link["id"] for link in ann.json("links")["links"]} == {
        links[name]["id"] for name in ("file", "receive")}
    assert phone.ask("GET", route["file"]) == (200, b"old")
    assert phone.ask("GET", route["ended"])[0] == 404
    assert phone.ask("PUT", f"{route['receive']}/{hexed('scan')}", b"scan")[0] == 201
    assert read(ann.path(links["receive"]["path"].removeprefix("docs/"), "scan")) == b"scan"
