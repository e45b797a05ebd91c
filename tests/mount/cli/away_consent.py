# SPDX-License-Identifier: MIT
"""The DHT is offered in the plan, in a note and on the page, and only the user turns it on.

Each case has a network without a way out, and names a DHT node on loopback that does not exist.
"""

import os

import pytest

from devices import PEERFS, eventually, helper, read, skip
from findings import apply_fix
from network import Machine, switch
from routers import Gateway
from terminal import Terminal
from webpage import Browser, Server


@helper
def computer(make, *arguments):
    if not os.path.exists(os.path.dirname(PEERFS) + "/peerfs-reach"):
        skip("needs peerfs-reach")
    device = make(*arguments)
    device.run("config", "set", "device.dht_nodes", "127.0.0.1:1")
    return device


def choice(device):
    return device.json("status")["dht_choice"]


def notes(device):
    return device.json("status")["device_problems"]


@helper
def create(device, name):
    return Terminal(device, "create", name, f"{device.dir}-{name}")


def only_its_line_turns_it_on(make):
    a = computer(make, "alpha")
    creating = create(a, "entered")
    plan = creating.plan()
    assert "Away from home is off" in plan and "router" not in plan
    assert all(words in plan for words in ("other networks", "BitTorrent", "workplaces forbid"))
    creating.answer("n").finish(1)
    create(a, "cancelled").change("Away from home").answer("n").finish(1)
    assert "BitTorrent" not in a.run("create", "piped", a.dir + "-piped") + a.error
    assert "BitTorrent" not in Terminal(a, "create", "json", a.dir + "-json", "--json").finish()
    assert choice(a) == "undecided" and b"dht =" not in read(a.home + "/peerfs.conf")

    create(a, "declined").accept_defaults().finish()
    assert choice(a) == "no"
    later = create(a, "later").accept_defaults().finish()
    assert "Away from home" not in later and "backups" not in later
    a.run("config", "unset", "device.dht")
    creating = create(a, "accepted").change("Away from home")
    assert "Away from home is on" in creating.plan()
    creating.answer("").finish()
    assert choice(a) == "yes" and a.run("config", "get", "device.port_mapping").strip() == "no"


def it_is_on_before_a_join_needs_it(make):
    a, b = make("alpha"), computer(make, "beta")
    a.create()
    invitation = a.invite()
    a.stop()
    joining = Terminal(b, "join", invitation, b.dir, "--wait").change("Away from home").answer("")
    eventually(lambda: choice(b) == "yes")
    a.start()
    joining.finish()


def the_same_line_opens_the_router(make):
    home = Gateway(switch(), 1)
    nas, laptop = (home.admit(computer(make, name, Machine), number)
                   for name, number in (("nas", 10), ("laptop", 20)))
    create(laptop, "own").answer("").finish()
    creating = Terminal(nas, "create", "docs", nas.dir, "--keep")
    assert creating.plan().count("router") == 1 and "exposes" in creating.plan()
    creating.change("Away from home").answer("").finish()
    for device, value in (nas, "yes"), (laptop, "no"):
        for key in "device.dht", "device.port_mapping":
            assert device.run("config", "get", key).strip() == value
    laptop.join(nas.invite())
    eventually(lambda: "home network only" in laptop.run("status"))
    status = laptop.run("status")
    assert status.count("home network") == 1 and "from home" not in status


def a_note_offers_it_until_the_user_chooses(make):
    a, b = computer(make, "alpha"), computer(make, "beta")
    a.create()
    assert not notes(a)
    b.join(a.invite())
    for device, fix, value in (a, 0, "yes"), (b, 1, "no"):
        eventually(lambda: notes(device))
        note, = notes(device)
        assert (note["id"], note["severity"]) == ("dht_offer", "note")
        assert "workplaces forbid" in device.run("status", "--verbose")
        assert "BitTorrent" not in device.run("status")
        apply_fix(device, note["fixes"][fix])
        assert choice(device) == value and not notes(device)


@pytest.mark.slow(5)
def the_page_has_a_switch(make):
    a, b = computer(make, "alpha"), make("beta")
    a.create()
    b.join(a.invite())
    with Server(a) as server, Browser() as browser:
        def is_switch(state):
            browser.until(f"$('.settings [role=switch]')?.ariaChecked === '{state}'")

        browser.open(server.url)
        browser.until("$('.notes button')?.click() ?? $('.notes .problems')")
        assert "BitTorrent" not in browser.texts("main")[0]
        browser.activate("Computers and the recovery paper")
        browser.activate("Sync away from home")
        browser.wait_for("BitTorrent", "dialog")
        browser.activate("Cancel")
        is_switch("false")
        assert choice(a) == "undecided"
        browser.activate("Sync away from home")
        browser.activate("Turn it on")
        is_switch("true")
        assert choice(a) == "yes"
        browser.activate("Sync away from home")
        is_switch("false")
        assert choice(a) == "no"
