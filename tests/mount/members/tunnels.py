# SPDX-License-Identifier: MIT
"""Whom a daemon searches for in the DHT, how it uses a tunnel, and what it says about that.

peerfs-reach is a scripted fake, except in the case about its process.
"""

import concurrent.futures
import errno
import json
import os
import re

import pytest

import fake_reach
from devices import PEERFS, eventually, helper, read, skip, write
from fake_reach import BareMachine, FakeReach
from findings import examine
from network import Machine, switch
from routers import Gateway
from shifts import DAY, boot
from terminal import Terminal
from watching import connect


@helper
def homes(make, *names):
    """Return two networks that cannot reach each other, and computers in the first."""
    internet = switch()
    home, cafe = Gateway(internet, 1), Gateway(internet, 2)
    machines = [home.admit(make(name, BareMachine), 10 + k) for k, name in enumerate(names)]
    return home, cafe, FakeReach(*machines), *machines


def turn(value, *devices):
    for device in devices:
        device.run("config", "set", "device.dht", value)


def share(nas, *laptops):
    nas.run("create", "docs", nas.dir, "--keep")
    for laptop in laptops:
        laptop.run("config", "set", "folder.docs.read_timeout", "120s")
        laptop.join(nas.invite())
        laptop.await_keeper()


def member(device, other):
    return next(p for p in device.json("peers")["peers"] if p["name"] == other.name)


def await_member(device, other, **keys):
    eventually(lambda: {key: member(device, other)[key] for key in keys} == keys)


def notes(device):
    """Return the texts of the problems that concern reaching other devices."""
    return [p["text"] for p in device.status()["problems"]
            if p["id"] in ("out_of_reach", "dht_program", "dht_blocked")]


def absent_file(nas, laptop, name):
    contents = os.urandom(200000)
    write(nas.path(name), contents)
    eventually(lambda: os.stat(laptop.path(name)).st_size == len(contents))
    return contents


@pytest.mark.slow(1)
def leave_and_return(make):
    home, cafe, reach, nas, laptop = homes(make, "nas", "laptop")
    share(nas, laptop)
    assert not reach[nas].kinds and not reach[laptop].kinds
    turn("yes", laptop)
    eventually(lambda: "The DHT is on here, but not on nas." in laptop.run("status", "--verbose"))
    assert "Turn on device.dht on nas too" in laptop.run("status")
    turn("yes", nas)
    await_member(laptop, nas, dht="yes", route="direct")
    assert "Away from home, computers are found through the BitTorrent DHT" in laptop.run("status")
    assert not reach[nas].secrets and not reach[laptop].secrets
    first, second = (absent_file(nas, laptop, name) for name in ("first", "second"))

    reach.script(fake_reach.SEARCHING)
    cafe.admit(laptop, 20)
    write(nas.path("news"), b"so that the NAS notices at once")
    eventually(lambda: reach[nas].targets and reach[laptop].targets)
    assert fake_reach.MOVED in reach[laptop].kinds
    reach.script(fake_reach.NO_PATH)
    eventually(lambda: notes(laptop))
    assert member(laptop, nas)["connected"], "the note has waited for the end of the old session"
    assert "connected at" not in laptop.run("peers")
    reach.script(fake_reach.SEARCHING)
    laptop.run("daemon", "restart")
    await_member(laptop, nas, dht="yes", search="searching")
    with concurrent.futures.ThreadPoolExecutor() as pool:
        reading = pool.submit(read, laptop.path("first"))
        eventually(lambda: fake_reach.HURRY in reach[laptop].kinds)
        assert not concurrent.futures.wait([reading], timeout=1.5).done
        reach.script(fake_reach.CONNECTED)
        assert reading.result() == first
    await_member(laptop, nas, route="tunnel", lan=False, address="")
    assert "connected through a tunnel" in laptop.run("peers")

    reach.script(fake_reach.NO_DHT, dht=fake_reach.NO_NETWORK)
    laptop.run("config", "unset", "folder.docs.read_timeout")  # A longer one is always waited for.
    laptop.run("daemon", "restart")
    with pytest.raises(OSError) as failure:
        read(laptop.path("second"))
    assert failure.value.errno == errno.EHOSTUNREACH
    reach.script(fake_reach.CONNECTED)
    await_member(laptop, nas, route="tunnel")
    home.admit(laptop, 11)
    await_member(laptop, nas, route="direct", lan=True)
    assert read(laptop.path("second")) == second
    eventually(lambda: not reach[nas].targets and not reach[laptop].targets)


@pytest.mark.slow(1)
def causes(make):
    """The laptop turns the DHT on only after leaving.  Each cause gives one message."""
    _, cafe, reach, nas, laptop = homes(make, "nas", "laptop")
    share(nas, laptop)
    laptop.stop()
    cafe.admit(laptop, 20)
    turn("yes", laptop)
    laptop.start()
    eventually(lambda: notes(laptop)
               == ["cannot reach nas: the DHT is not known to be turned on there"])
    turn("yes", nas)
    await_member(laptop, nas, route="tunnel", dht="yes")
    for state, text, is_alarm in (
            (fake_reach.NO_RECORD, "no answer in the DHT", False),
            (fake_reach.BOTH_SYMMETRIC, "both networks have a symmetric NAT", True),
            (fake_reach.WRONG_CLOCK, "the clock of one of the two computers is wrong", True)):
        reach.script(state)
        eventually(lambda: notes(laptop) == [f"cannot reach nas: {text}"])
        eventually(lambda: text in nas.run("peers"))
        assert notes(nas) == [f"cannot reach laptop: {text}"] * is_alarm
    reach.script(fake_reach.NO_DHT, dht=fake_reach.UDP_BLOCKED, step=fake_reach.CONTACT)
    eventually(lambda: notes(laptop) == ["cannot find computers away from home: no DHT node "
                                         "answers, so this network probably blocks UDP or has a "
                                         "login page"])
    assert examine(laptop)["dht_blocked"]["severity"] == "warning"
    reach.script(fake_reach.NO_RECORD, step=fake_reach.WRITE)
    assert "none stores a record" in examine(laptop)["dht_blocked"]["text"]
    reach.script(fake_reach.NO_RECORD)
    assert "see this computer at 11.0.0.1" in laptop.run("doctor", code=None)
    turn("no", laptop)
    eventually(lambda: not reach[laptop].connection)
    assert "DHT nodes" not in laptop.run("doctor", code=None)


@pytest.mark.slow(1)
def polling_is_rare_if_metered_or_long_absent(make):
    _, _, reach, nas, laptop = homes(make, "nas", "laptop")
    share(nas, laptop)
    turn("yes", nas, laptop)
    await_member(nas, laptop, dht="yes")
    laptop.stop()

    def await_polling(expected):
        eventually(lambda: reach[nas].polling == expected)

    await_polling(fake_reach.OFTEN)
    nas.run("config", "set", "device.metered", "yes")
    await_polling(fake_reach.RARELY)
    nas.run("config", "set", "device.metered", "no")
    boot(nas, 20 * DAY)
    await_polling(fake_reach.OFTEN)
    boot(nas, 22 * DAY)
    await_polling(fake_reach.RARELY)


@pytest.mark.slow(1)
def declined_and_revoked(make):
    _, _, reach, nas, laptop, desktop = homes(make, "nas", "laptop", "desktop")
    turn("no", desktop)
    turn("yes", laptop)
    share(nas, laptop, desktop)
    nas.run("create", "more", nas.dir + "2")
    laptop.run("join", nas.run("invite", "more", "--print").strip(), laptop.dir + "2")
    desktop.stop()
    laptop.stop()
    nas.run("invite", "more", "--to", "desktop")  # Nobody looks for an offer in the DHT.
    nas.run("daemon", "restart")
    turn("yes", nas)
    await_member(nas, laptop, search="no_answer")
    await_member(nas, desktop, dht="no", search="declined")
    assert len(reach[nas].secrets) == 1
    nas.run("revoke", "--yes", "laptop")
    eventually(lambda: not reach[nas].targets)


@pytest.mark.slow(1)
def relay_serves_only_its_folder(make):
    internet = switch()
    home, cafe = Gateway(internet, 1), Gateway(internet, 2)
    server, nas, laptop = (make(name, BareMachine) for name in ("server", "nas", "laptop"))
    server.plug(internet, "11.0.0.100")
    reach = FakeReach(home.admit(nas, 10), home.admit(laptop, 11))
    share(server, nas, laptop)
    nas.run("create", "private", nas.dir + "2", "--keep")
    laptop.run("join", nas.run("invite", "private", "--print").strip(), laptop.dir + "2")
    laptop.stop()
    cafe.admit(laptop, 20)
    laptop.start()

    def nas_in(folder):
        return next(p for p in laptop.json("peers", folder)["peers"] if p["name"] == "nas")

    eventually(lambda: nas_in("docs")["connected"])
    reach.script(fake_reach.NO_PATH)
    turn("yes", nas, laptop)
    eventually(lambda: nas_in("private")["search"] == "no_path")
    assert nas_in("docs")["search"] == "none"
    reach.script(fake_reach.CONNECTED)
    write(nas.dir + "2/file", b"text")
    eventually(lambda: read(laptop.dir + "2/file") == b"text")


@pytest.mark.slow(1)
def keeper_without_the_dht(make):
    """The desktop passes the changes on, although it is no keeper itself."""
    _, cafe, _, nas, desktop, laptop = homes(make, "nas", "desktop", "laptop")
    share(nas, desktop, laptop)
    turn("yes", desktop, laptop)
    laptop.stop()
    cafe.admit(laptop, 20)
    laptop.start()
    write(laptop.path("news"), b"text")
    eventually(lambda: read(nas.path("news")) == b"text")


def invite_as_for_a_code(device):
    with connect(device) as client:
        terms = {"name": "docs", "role": "writer", "seconds": 600, "local": True}
        client.sendall(json.dumps({"method": "invite", "parameters": terms}).encode() + b"\0")
        return json.loads(client.recv(4096).rstrip(b"\0"))["parameters"]["invitation"]


@pytest.mark.slow(1)
def pairing_stays_local(make):
    """Neither side searches with the invitation of a code, even after a restart."""
    _, cafe, reach, ann, bob = homes(make, "ann", "bob")
    cafe.admit(bob, 20)
    turn("yes", ann, bob)
    ann.run("create", "docs", ann.dir, "--keep")
    abandoned = invite_as_for_a_code(ann)
    ann.run("daemon", "restart")
    ann.invite()
    eventually(lambda: reach[ann].targets)
    bob.run("join", abandoned, bob.dir, code=7)
    assert "with a printed invitation" in bob.error
    assert len(set(reach[ann].secrets)) == 1 and not reach[bob].secrets


@pytest.mark.slow(1)
def code_is_not_published(make):
    """Its invitation is open while the guest reads the plan."""
    _, _, reach, ann, bob = homes(make, "ann", "bob")
    turn("yes", ann)
    ann.run("create", "docs", ann.dir, "--keep")
    command = re.compile(r"join (\d+-\S+)\s")
    inviting = Terminal(ann, "invite", "docs", "--role", "writer").expect(command.search)
    joining = Terminal(bob, "join", command.search(inviting.text)[1], bob.dir)
    inviting.answer("n", "y").finish()
    joining.plan()
    ann.invite()
    eventually(lambda: reach[ann].secrets)
    assert len(set(reach[ann].secrets)) == 1
    joining.accept_defaults().finish()


@pytest.mark.slow(1)
def invitation_between_homes(make):
    _, cafe, reach, ann, bob = homes(make, "ann", "bob")
    cafe.admit(bob, 20)
    turn("yes", ann, bob)
    ann.run("create", "docs", ann.dir, "--keep")
    eventually(lambda: ann.json("status")["dht"]["state"] == "online")
    ann.invite()
    assert "device.dht yes" in ann.error and "only on the local network" not in ann.error
    eventually(lambda: reach[ann].targets)
    ann.run("invite", "docs", "--revoke")
    eventually(lambda: not reach[ann].targets)

    invite_as_for_a_code(ann)
    invitation = ann.invite()
    reach.script(fake_reach.BOTH_SYMMETRIC)
    bob.run("join", invitation, bob.dir, code=None)
    assert bob.code and "symmetric NAT" in bob.error
    reach.script(fake_reach.CONNECTED, fake_reach.NO_RECORD)
    bob.join(invitation)
    eventually(lambda: len(set(reach[ann].secrets)) == 3 and len(reach[ann].targets) == 1)
    assert set(reach[ann].targets.values()) != {reach[bob].secrets[0]}
    eventually(lambda: bob.log_text().count(": connected through a tunnel") == 2)  # the pair's
    assert "connection through a tunnel (ann) ended" in bob.log_text()
    await_member(bob, ann, route="tunnel")
    contents = absent_file(ann, bob, "file")
    assert read(bob.path("file")) == contents


def not_installed(make):
    device = make("alpha", BareMachine)
    device.create()
    turn("yes", device)
    assert "Install the package peerfs-reach" in device.error
    assert notes(device) == ["cannot find computers away from home: peerfs-reach is not installed"]
    assert examine(device)["dht_program"]["severity"] == "warning"


def companions(device):
    directory = os.fsencode(os.path.join(device.home, "data", "reach"))
    found = set()
    for pid in filter(str.isdigit, os.listdir("/proc")):
        try:
            if directory in read(f"/proc/{pid}/cmdline").split(b"\0"):
                found.add(int(pid))
        except OSError:
            continue
    return found


@pytest.mark.slow(1)
def process_follows_daemon(make):
    if not os.path.exists(os.path.join(os.path.dirname(PEERFS), "peerfs-reach")):
        skip("needs peerfs-reach")
    device = make("alpha", Machine)

    def await_new(old=frozenset()):
        eventually(lambda: companions(device) and not companions(device) & old)
        eventually(lambda: device.json("status")["dht"]["state"] == "idle")
        return companions(device)

    device.create()
    assert not companions(device)
    device.run("config", "set", "device.dht_nodes", "127.0.0.1:9")
    turn("yes", device)
    first = await_new()
    device.run("daemon", "restart")
    assert not notes(device)
    second = await_new(first)
    device.kill(min(second))
    await_new(second)
    turn("no", device)
    eventually(lambda: not companions(device))
    turn("yes", device)
    await_new()
    device.kill()
    eventually(lambda: not companions(device))
