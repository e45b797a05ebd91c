# SPDX-License-Identifier: MIT
"""Devices behind routers join a folder and reach each other, with no port forwarding."""

import concurrent.futures
import os
import shutil
import signal

import pytest
from devices import eventually, read, skip, write
from network import Machine, RandomRouter, ReleasedMachine, Router, put_at_home, switch

SERVER = "198.51.100.10"
TIMED_OUT, REFUSED = 7, 9


class Team:
    """An admin behind a router, and a helper with a public address."""

    def __init__(self, make, router=Router, server=Machine):
        if not shutil.which("nft"):
            skip("needs nft")
        self.make, self.router, self.internet, self.homes = make, router, switch(), 0
        self.admin, self.server = self.at_home("ann"), make("server", server)
        self.server.plug(self.internet, SERVER)
        self.admin.create()

    def at_home(self, name, kind=Machine):
        self.homes += 1
        return put_at_home(self.make(name, kind), self.router, self.internet, self.homes)

    def add_helper(self):
        self.admin.run("peers", "add", SERVER)
        self.server.run("join", self.admin.invite("--role", "helper"))
        assert not self.admin.error
        return self

    def add_member(self, name):
        member = self.at_home(name)
        member.join(self.admin.invite())
        return member


def route(device, other):
    """Return "direct", the name of the relay, or None if the devices have no session."""
    peer = next((p for p in device.json("peers")["peers"] if p["name"] == other.name), None)
    return (peer["through"] or peer["route"]) if peer and peer["connected"] else None


def await_route(one, other, expected):
    eventually(lambda: route(one, other) == route(other, one) == expected, what=expected)


def share_file(source, reader, name):
    contents = os.urandom(1_000_000)
    write(source.path(name), contents)
    eventually(lambda: read(reader.path(name)) == contents, what=name)


def hole_punching_replaces_the_relay(make):
    team = Team(make).add_helper()
    bob = team.add_member("bob")
    await_route(team.admin, bob, "direct")
    assert "connected by hole punching to 198.51.100.1:" in bob.log_text()
    team.server.stop()
    share_file(team.admin, bob, "direct")


def relay_carries_on_with_random_ports(make):
    team = Team(make, RandomRouter).add_helper()
    ann, bob = team.admin, team.add_member("bob")
    await_route(ann, bob, "server")
    assert "connected through server" in ann.run("peers")
    share_file(ann, bob, "there")
    share_file(bob, ann, "back")
    assert not any(" warn " in device.log_text() for device in (ann, bob, team.server))

    bob.unplug()  # the circuit follows a change of address
    bob.plug(bob.router.lan, "192.168.2.3")
    bob.ip("route add default via 192.168.2.1")
    eventually(lambda: bob.log_text().count("connected through the relay") >= 3, 10, "a circuit")

    team.server.run("config", "set", "folder.docs.relay", "no")
    await_route(ann, bob, None)


def revocation_ends_circuits(make):
    """Carol's daemon is stopped, so only the relay can end her session with bob."""
    team = Team(make, RandomRouter).add_helper()
    bob, carol = team.add_member("bob"), team.add_member("carol")
    await_route(bob, carol, "server")
    pid = carol.pid()
    os.kill(pid, signal.SIGSTOP)
    try:
        team.admin.run("revoke", "bob")
        eventually(lambda: not bob.connected(), 10, "the end of all of bob's sessions")
    finally:
        os.kill(pid, signal.SIGCONT)


def inviter_is_offline(make):
    team = Team(make).add_helper()
    ann, bob, carol = team.admin, team.at_home("bob"), team.at_home("carol")
    invitation = ann.invite()
    ann.unmount()
    ann.stop()
    bob.run("join", invitation, bob.dir, code=TIMED_OUT, timeout=15)
    assert f"relay at {SERVER}:27182 reports that it is offline" in bob.error, bob.error
    assert "--wait" in bob.error and not bob.json("status")["folders"]

    def calls():
        return team.server.log_text().count("connected from 198.51.100.2:")

    before = calls()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        joining = pool.submit(bob.run, "join", invitation, bob.dir, "--wait")
        eventually(lambda: calls() > before, what="the joiner at the relay")
        ann.start()
        joining.result()
    carol.run("join", invitation, carol.dir, "--wait", code=REFUSED)
    assert "has been used" in carol.error


@pytest.mark.slow(20)
def commands_explain_a_missing_path(make):
    """The joins time out together.  The server's one waits on, and succeeds after its advice."""
    team = Team(make)
    ann, bob = team.admin, team.at_home("bob")
    invitation = ann.invite()
    assert "works only on the local network" in ann.error
    team.server.run("daemon", "start")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        joining = pool.submit(team.server.run, "join", ann.invite("--role", "helper"), "--wait")
        eventually(lambda: team.server.json("status")["folders"], what="the server's join")
        bob.run("join", invitation, bob.dir, code=TIMED_OUT)
        ann.run("peers", "add", SERVER)
        joining.result()
    assert "needs a running helper with a public address" in bob.error
    assert f"Run there: peerfs peers add {SERVER}:27182" in team.server.error


def first_release_joins_as_helper(make):
    team = Team(make, server=ReleasedMachine).add_helper()
    eventually(lambda: team.server.connected() == 1, what="the session")


def first_release_ignores_relays_in_an_invitation(make):
    team = Team(make).add_helper()
    old = make("old", ReleasedMachine)
    old.plug(team.admin.router.lan, "192.168.1.3")
    old.ip("route add default via 192.168.1.1")
    old.join(team.admin.invite())
    share_file(team.admin, old, "file")
    assert not any(peer["lies"] for peer in old.json("peers")["peers"])
