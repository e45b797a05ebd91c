# SPDX-License-Identifier: MIT
"""The answer "not my computer" stays in the folder when the computer that had it is gone."""

import pytest

from adopting import put
from callers import INVITATION
from daemons import halt
from devices import eventually, helper, read, write
from papers import restoring, share
from released import Released
from reports import is_ignored
from terminal import Terminal


@helper
def entry(device, name, folder="docs"):
    [found] = (one for one in device.json("devices", folder)["peers"] if one["name"] == name)
    return found


@helper
def await_label(device, name):
    eventually(lambda: entry(device, name).get("person") == name, what=f"the label of {name}")
    assert entry(device, name)["person_unknown"]


@helper
def two_admins(make):
    lap, desk = make("lap"), make("desk")
    lap.create()
    desk.join(lap.invite())
    lap.run("role", "desk", "admin")
    eventually(lambda: desk.status()["role"] == "admin", what="the new role")
    return lap, desk


@helper
def check_env_files_stay(*devices):
    for device in devices:
        eventually(lambda d=device: d.status()["has_colleagues"], what="the colleague")
        put(device.dir, {f"{device.name}/.env": b"KEY=private"})
        assert is_ignored(device, f"{device.name}/.env")


def a_no_outlasts_a_revocation(make):
    (lap, desk), bob = two_admins(make), make("bob")
    bob.join(lap.invite())
    lap.run("own", "bob", "no")
    await_label(desk, "bob")
    halt(lap)
    desk.run("revoke", "lap", "--yes")
    eventually(lambda: entry(bob, "lap")["role"] == "none", what="the revocation")
    check_env_files_stay(desk, bob)


@pytest.mark.slow(2)
def a_no_outlasts_a_recovery(make):
    lap, bob, spare = make("lap"), make("bob"), make("spare")
    lap.create()
    paper = lap.run("recovery", "--print", "--paper")
    bob.join(lap.invite())
    lap.run("own", "bob", "no")
    await_label(bob, "bob")
    halt(lap)
    spare.run(*restoring(spare, bob, paper), "--without", "lap")
    eventually(lambda: entry(bob, "lap")["role"] == "none", what="the recovery")
    check_env_files_stay(spare, bob)


def a_no_counts_if_another_admin_admits_the_device(make):
    (lap, desk), bob = two_admins(make), make("bob")
    write(desk.path("address"), b"known")
    eventually(lambda: read(lap.path("address")) == b"known")
    said = Terminal(lap, "invite", "docs", "--print", "--with-history").answer("n").finish()
    eventually(lambda: desk.json("invite", "docs", "--list")["folders"][0]["invitations"])
    write(lap.path("after"), b"invited")
    eventually(lambda: read(desk.path("after")) == b"invited")
    halt(lap)
    bob.run("join", INVITATION.search(said)[0], bob.dir, "--wait")
    await_label(desk, "bob")
    check_env_files_stay(desk, bob)


@pytest.mark.slow(2)
def a_stored_no_is_recorded_once_its_computer_is_an_admin(make):
    old, lap, bob = make("old", Released), make("lap"), make("bob")
    old.create()
    for device in lap, bob:
        device.join(old.invite())
    eventually(lambda: len(lap.json("devices")["peers"]) == 3, what="the members")
    lap.run("own", "bob", "no")
    assert "person" not in entry(lap, "bob")
    old.run("role", "lap", "admin")
    for device in bob, old:
        await_label(device, "bob")


@pytest.mark.slow(2)
def a_default_label_replaces_none_and_names_no_person(make):
    (lap, desk), pc, cat = two_admins(make), make("pc"), make("cat")
    pc.join(lap.invite())
    cat.join(lap.invite("--for", "cat"))
    lap.run("own", "cat", "no")
    eventually(lambda: len(desk.json("devices")["peers"]) == 4)
    desk.run("pause", "docs")
    desk.run("label", "pc", "tim")
    for _ in range(3):  # The default label then comes later in the roster's order.
        lap.invite()
    lap.run("own", "pc", "no")
    await_label(lap, "pc")
    assert "person_unknown" not in entry(lap, "cat") and "belongs to pc" not in lap.run("devices")
    assert "pc" in [one["name"] for one in lap.json("revoke", "--person", "cat")["unlabelled"]]
    desk.run("resume", "docs")
    for device in lap, desk:
        eventually(lambda d=device: entry(d, "pc")["person"] == "tim", what="the typed label")
        eventually(lambda d=device: entry(d, "cat")["role"] == "none", what="the revocation")
        assert entry(device, "pc")["person"] == "tim"


def a_leaver_is_revoked_where_she_has_a_default_label(make):
    ann, pc = make("ann"), make("pc")
    ann.create()
    pc.join(ann.invite("--for", "cat"))
    ann.run("own", "pc", "no")
    ann.run("create", "hr", ann.dir + "-hr")
    share(ann, pc, "hr")
    eventually(lambda: entry(ann, "pc", "hr").get("person_unknown"), what="the label")
    revoked = ann.json("revoke", "--person", "cat")["devices"]
    assert len(revoked) == 2 and entry(ann, "pc", "hr")["role"] == "none"
