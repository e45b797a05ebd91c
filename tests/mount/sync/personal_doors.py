# SPDX-License-Identifier: MIT
"""However a user adds her own computer, it restores her personal files, or names the command."""

import os
import re
import shlex
import subprocess

import pytest

from devices import PATIENCE, PEERFS, eventually, read, write
from reports import is_ignored
from setting_up import CODE, start_pairing
from terminal import Terminal

KEY = b"KEY=sk_live_7c1e5a90"
OWN = re.compile(r"peerfs (own id/\w+ yes)")


def add_colleague(laptop, bob, folder="docs"):
    bob.run("join", laptop.run("invite", folder, "--print", "--for", "bob",
                               "--with-history").strip(), bob.dir)
    eventually(lambda: laptop.status()["has_colleagues"], what="the colleague")


def readers(device, directory=None):
    path = (directory or device.dir) + "/.env.any"
    return device.json("why", path)["personal"].get("readers", [])


def await_restore(device, directory=None):
    path = (directory or device.dir) + "/.env"

    def is_restored():
        device.run("restore", path, code=None)
        return not device.code
    eventually(is_restored, what="the sealed copy")
    assert read(path) == KEY


def advice_of_restore(device, other):
    """Wait until restore fails with a command about another computer, and return its words."""
    wanted = f"own id/{other.json('status')['device'][:16]} yes"

    def is_advised():
        device.run("restore", device.path(".env"), code=None)
        assert device.code
        return wanted in OWN.findall(device.error)
    eventually(is_advised, what="the advice of restore")
    return shlex.split(wanted)


def await_status_advice(device, words):
    eventually(lambda: " ".join(words) in OWN.findall(device.run("status", code=None)),
               what="the advice of status")


def assert_shut_out(bob):
    for options in [], ["--from", "laptop"]:
        bob.run("restore", bob.path(".env"), *options, code=None)
        assert bob.code and not OWN.search(bob.error) and not os.path.exists(bob.path(".env"))
    assert not OWN.search(bob.run("status", code=None))


@pytest.mark.slow(4)
def a_printed_invitation_and_an_offer_make_a_keeper_a_reader(make):
    laptop, desk, bob = make("laptop"), make("desk"), make("bob")
    laptop.create()
    invitation = laptop.home + "/invitation"
    laptop.run("invite", "--all", "--own", "--out", invitation)
    os.mkdir(desk.home + "/kept")
    desk.dir = desk.home + "/kept/docs"
    desk.run("join", "--file", invitation, desk.dir, "--keep")
    assert desk.run("config", "get", "device.keep_offers").strip()
    add_colleague(laptop, bob)
    write(laptop.path(".env"), KEY)
    eventually(lambda: readers(laptop) == ["desk"], what="the desktop's sealing key")
    command = advice_of_restore(desk, laptop)  # Anybody can print such an invitation.
    await_status_advice(desk, command)
    desk.run("restore", desk.dir, "--at", "now")
    assert OWN.findall(desk.error) == [" ".join(command)]
    desk.run(*command)
    await_restore(desk)
    assert not OWN.search(desk.run("status", code=None))
    desk.run("restore", desk.dir, "--at", "now")
    assert not OWN.search(desk.error)
    assert_shut_out(bob)

    shop = laptop.home + "/shop"
    laptop.run("create", shop)
    laptop.run("invite", "shop", "--print", "--for", "bob")
    write(shop + "/.env", KEY)
    laptop.run("invite", "shop", "--to", "desk")
    await_restore(desk, desk.home + "/kept/shop")

    write(laptop.path(".env"), b"new")
    plan = laptop.run("purge", laptop.path(".env"), "--dry-run")
    assert "Current personal files stay" in plan


@pytest.mark.slow(4)
def a_code_after_a_colleague_makes_a_reader(make):
    laptop, bob, desk, spare = make("laptop"), make("bob"), make("desk"), make("spare")
    laptop.create()
    add_colleague(laptop, bob)
    write(laptop.path(".env"), KEY)

    inviting = Terminal(laptop, "invite", "docs").expect(CODE.search)
    joining = subprocess.Popen(  # Without a terminal, it cannot ask.
        spare.command(PEERFS, "join", CODE.search(inviting.text)[0], spare.dir),
        env=spare.environ, stdin=subprocess.DEVNULL)
    assert "your own computer? [y/n] y" in inviting.answer("y", "y").finish()
    assert joining.wait(PATIENCE) == 0
    command = advice_of_restore(spare, laptop)
    await_status_advice(spare, command)
    await_status_advice(laptop, command)
    assert not readers(laptop)
    spare.run(*command)
    await_restore(spare)

    inviting, joining = start_pairing(laptop, desk, ["docs"], [desk.dir, "--keep"])
    assert "your own computer" in joining.accept_defaults().finish()
    inviting.finish()
    await_restore(desk)
    assert sorted(readers(laptop)) == ["desk", "spare"]
    assert_shut_out(bob)


@pytest.mark.slow(4)
def a_recovery_names_the_answers_that_are_missing(make):
    laptop, bob, new = make("laptop"), make("bob"), make("new")
    laptop.create()
    write(new.home + "/key", laptop.run("recovery", "--print", "docs").encode())
    add_colleague(laptop, bob)
    write(laptop.path(".env"), KEY)
    new.run("recovery", "--restore", new.dir, "--file", new.home + "/key",
            "--at", f"127.0.0.1:{laptop.port}")
    new.run(*advice_of_restore(new, laptop))
    command = advice_of_restore(new, new)
    assert 'on "laptop"' in new.error
    await_status_advice(laptop, command)
    laptop.run(*command)
    await_restore(new)
    assert_shut_out(bob)


@pytest.mark.slow(4)
@pytest.mark.parametrize("label, key", [("named", "--paper"), ("default", "--paper"),
                                        ("both named", "--paper"), ("both named", "docs")])
def a_recovery_does_not_ask_about_a_known_colleague(make, label, key):
    laptop, bob, new = make("laptop"), make("bob"), make("new")
    laptop.create()
    write(new.home + "/key", laptop.run("recovery", "--print", key).encode())
    if label == "default":
        bob.join(laptop.invite())
        laptop.run("own", "bob", "no")
    else:
        add_colleague(laptop, bob)
    if label == "both named":
        laptop.run("label", "laptop", "ann")
    eventually(lambda: any(p["name"] == "bob" and "person" in p
                           for p in laptop.json("devices")["peers"]), what="the label")
    recovery = Terminal(new, "recovery", "--restore", new.dir, "--file", new.home + "/key",
                        "--at", f"127.0.0.1:{laptop.port}")
    while recovery.question().startswith("Keep "):
        recovery.answer("y")
    said = recovery.accept_defaults().finish()
    assert re.findall(r'Is "(\w+)" your own computer\? \[y/n\]', said) == ["laptop"]
    write(new.path(".env"), KEY)
    assert is_ignored(new, ".env")
