# SPDX-License-Identifier: MIT
"""Devices behind routers join a folder and reach each other, with no port forwarding."""

import concurrent.futures
import os
import shutil
import signal

import pytest
from devices import eventually, freeze, read, skip, write
from findings import await_problem
from network import Machine, RandomRouter, Router, put_at_home, switch
from terminal import Terminal

pytestmark = pytest.mark.devices
SERVER = "198.51.100.10"
TIMED_OUT, REFUSED = 7, 9


class Team:
    """An admin behind a router, and a helper with a public address."""

    def __init__(self, make, router=Router):
        if not shutil.which("nft"):
            skip("needs nft")
        self.make, self.router, self.internet, self.homes = make, router, switch(), 0
        self.admin, self.server = self.at_home("north"), make("server", Machine)
        self.server.plug(self.internet, SERVER)
        self.admin.create()

    def at_home(self, name, kind=Machine):
        self.homes += 1
        return put_at_home(self.make(name, kind), self.router, self.internet, self.homes)

    def add_helper(self):
        self.admin.run("peers", "add", SERVER)
        self.server.run("join", self.admin.invite("--role", "helper"))
        assert self.admin.error == 'peerfs: this invitation is for "docs", as a helper\n'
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
    south = team.add_member("south")
    await_route(team.admin, south, "direct")
    assert "connected by hole punching to 198.51.100.1:" in south.log_text()
    team.server.stop()
    share_file(team.admin, south, "direct")


def relay_carries_on_with_random_ports(make):
    team = Team(make, RandomRouter).add_helper()
    north, south = team.admin, team.add_member("south")
    await_route(north, south, "server")
    assert "connected through server" in north.run("peers")
    share_file(north, south, "there")
    share_file(south, north, "back")
    assert not any(" warn " in device.log_text() for device in (north, south, team.server))

    south.unplug()  # the circuit follows a change of address
    south.plug(south.router.lan, "192.168.2.3")
    south.ip("route add default via 192.168.2.1")
    eventually(lambda: south.log_text().count("connected through the relay") >= 3, 10, "a circuit")

    team.server.run("config", "set", "folder.docs.relay", "no")
    await_route(north, south, None)


@pytest.mark.slow(2)
@pytest.mark.parametrize("router, path", [(Router, "direct"), (RandomRouter, "server")])
def a_metered_connection_is_spared(make, router, path):
    team = Team(make, router).add_helper()
    north, south = team.admin, team.add_member("south")
    north.run("keep", north.dir, "all")
    await_route(north, south, path)
    south.await_keeper()
    south.run("config", "set", "device.metered", "yes")
    south.run("keep", south.dir, "all")
    write(north.path("film"), os.urandom(1 << 20) * 17)
    await_problem(south, "metered", "note")
    assert south.about("film")["local"] == 0
    south.run("wait", "--pulled")
    assert south.about("film")["local"] == 17 << 20


def revocation_ends_circuits(make):
    """One daemon is stopped, so only the relay can end its session with south."""
    team = Team(make, RandomRouter).add_helper()
    south, west = team.add_member("south"), team.add_member("west")
    await_route(south, west, "server")
    pid = west.pid()
    freeze(pid)
    try:
        team.admin.run("revoke", "south")
        eventually(lambda: not south.connected(), 10, "the end of all of south's sessions")
    finally:
        os.kill(pid, signal.SIGCONT)


def inviter_is_offline(make):
    team = Team(make).add_helper()
    north, south, west = team.admin, team.at_home("south"), team.at_home("west")
    invitation = north.invite()
    north.unmount()
    north.stop()
    south.run("join", invitation, south.dir, code=TIMED_OUT, timeout=15)
    assert f"relay at {SERVER}:27182 reports that it is offline" in south.error, south.error
    assert "--wait" in south.error and not south.json("status")["folders"]

    def calls():
        return team.server.log_text().count("connected from 198.51.100.2:")

    before = calls()
    with concurrent.futures.ThreadPoolExecutor() as pool:
        joining = pool.submit(south.run, "join", invitation, south.dir, "--wait")
        eventually(lambda: calls() > before, what="the joiner at the relay")
        north.start()
        joining.result()
    west.run("join", invitation, west.dir, "--wait", code=REFUSED)
    assert "has been used" in west.error


@pytest.mark.slow(20)
def commands_explain_a_missing_path(make):
    """The server's join waits on, and succeeds after its advice."""
    team = Team(make)
    north, south = team.admin, team.at_home("south")
    invitation = north.invite()
    assert "works only on the local network" in north.error
    joining = Terminal(team.server, "join", north.invite("--role", "helper"), "--wait")
    south.run("join", invitation, south.dir, code=TIMED_OUT)
    assert "needs a running helper with a public address" in south.error
    lines = [line.strip() for line in south.error.splitlines()]
    assert "Run on each computer: peerfs config set device.dht yes" in lines[:5]
    assert '"Away from home" at both ends' in lines[2] and max(map(len, lines[1:7])) <= 100
    joining.expect(f"Run there: peerfs peers add {SERVER}:27182")
    north.run("peers", "add", SERVER)
    joining.finish()


@pytest.mark.slow(8)
def an_offer_through_a_relay_works_after_its_advice(make):
    team = Team(make, RandomRouter).add_helper()
    north, south = team.admin, team.add_member("south")
    await_route(north, south, "server")
    north.run("create", "plans", north.dir + "-plans")
    write(north.dir + "-plans/f", b"text")

    def offer(device):
        north.run("invite", "plans", "--to", device.name)
        eventually(lambda: device.status()["offers"], what="the offer")

    def join(code):
        south.run("join", "--offer", "plans", south.dir + "-plans", code=code)
        return south.code == 0

    offer(south)
    join(TIMED_OUT)
    assert "peerfs invite FOLDER --to HELPER" in south.error
    offer(team.server)
    team.server.run("join", "--offer", "plans")
    eventually(lambda: join(None), what="the offer with the server's address")
    eventually(lambda: read(south.dir + "-plans/f") == b"text")


def public_writer_waits_to_be_dialled(make):
    """Its own dials fail at once, which does not mean that the inviter is offline."""
    team = Team(make)
    joining = Terminal(team.server, "join", team.admin.invite(), team.server.dir)
    joining.answer("").expect("Waiting for the inviting computer")
    team.admin.run("peers", "add", SERVER)
    joining.accept_defaults().finish()
