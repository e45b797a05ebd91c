# SPDX-License-Identifier: MIT
"""A person's name in place of a device, and what an offer passes on."""

import os

import pytest

from devices import eventually, helper, json_objects, read, same, write
from papers import create, members, restoring

USAGE, FALSE, REFUSED, NO_SUCH = 2, 4, 9, 10


def column(device, key, folder="docs"):
    """Return one key of each present member that has it."""
    return {p["name"]: p[key] for p in device.json("devices", folder)["peers"]
            if p["role"] != "none" and key in p}


def accept(device, folder):
    eventually(lambda: folder in [o["folder"] for o in device.status()["offers"] if o["connected"]],
               what="the offer")
    device.run("join", "--offer", folder, "--no-mount")


@helper
def office(make, *names, options=()):
    """Return ann, and cat's computers."""
    ann, *hers = [make(name) for name in ("ann", *names)]
    ann.create()
    for device in hers:
        device.join(ann.invite("--for", "cat", *options))
    return ann, *hers


@pytest.mark.slow(2)
def an_offer_passes_on_the_person_and_the_last_day(make):
    ann, lap = office(make, "lap", options=("--until", "2w"))
    last_day = column(ann, "until_ms")
    for folder in "logo", "pay", "board":
        create(ann, folder)
    assert "its access will end on" in ann.run("invite", "logo", "--to", "lap")
    accept(lap, "logo")
    assert column(ann, "until_ms", "logo") == last_day
    assert column(ann, "person", "logo") == {"lap": "cat"}

    ann.run("invite", "board", "--to", "lap", "--role", "admin", code=REFUSED)
    assert "--until never" in ann.error
    assert "will end" not in ann.run("invite", "pay", "--to", "lap", "--until", "never")
    accept(lap, "pay")
    assert column(ann, "until_ms", "pay") == {}


@pytest.mark.slow(4)
def a_name_means_all_her_computers(make):
    ann, lap, desk = office(make, "lap", "desk")
    both = {"lap", "desk"}
    for device in ann, lap, desk:
        write(device.path(device.name), os.urandom(5000))
    eventually(lambda: {"ann", *both} <= set(os.listdir(ann.dir)), what="the files")
    changes = ann.json("changes", "--device", "Cat")["changes"]
    assert {change["device"] for change in changes} == both
    ann.run("claim", ann.path("ann"), "--via", "cat", "--", "true")
    desk.go_offline()
    ann.run("claim", ann.path("ann"), "--via", "cat", "--timeout", "0", "--", "true", code=None)
    assert ann.code and "desk" in ann.error
    desk.run("resume")

    ann.run("role", "cat", "reader")
    assert column(ann, "role") == {"ann": "admin", "lap": "reader", "desk": "reader"}
    ann.run("role", "cat", "writer")
    for command in "accept", "reject", "approve":
        ann.run(command, "cat", code=FALSE)
    ann.run("own", "cat", "yes", code=NO_SUCH)

    create(ann, "logo")
    assert {o["name"] for o in ann.json("invite", "logo", "--to", "cat")["offered"]} == both
    accept(lap, "logo")
    ann.run("role", "cat", "reader", code=USAGE)
    assert "reader" not in column(ann, "role").values()
    assert {o["name"] for o in json_objects(ann.run("until", "cat", "2w", "--json"))} == both
    assert (column(ann, "until_ms").keys(), column(ann, "until_ms", "logo").keys()) == (
        both, {"lap"})
    ann.run("label", "cat", "kit")
    assert column(ann, "person") == {"lap": "kit", "desk": "kit"}

    ann.run("revoke", "kit", "logo")
    assert (members(ann, "logo"), members(ann, "docs")) == ({"ann"}, {"ann", *both})
    ann.run("approve", "kit")  # Her laptop is revoked in another folder.
    eventually(lambda: ann.connected() == 2, what="her computers")
    ann.run("retire", "kit")
    assert members(ann, "docs") == {"ann"}
    lap.stop()
    desk.stop()
    assert [len(read(ann.path(name))) for name in both] == [5000, 5000]


@pytest.mark.slow(2)
def a_device_of_that_name_comes_first(make):
    ann, _, _ = office(make, "cat", "desk")
    ann.run("until", "cat", "2w")
    assert ann.error.count("is unchanged") == 1 and '"desk"' in ann.error
    assert column(ann, "until_ms").keys() == {"cat"}
    ann.run("revoke", "cat")
    advice = ann.error.rpartition("run: peerfs ")[2].split()
    for command in "revoke", "retire":  # Repeating a removal removes no more.
        ann.run(command, "cat", code=NO_SUCH)
        assert '"desk"' in ann.error
    assert members(ann, "docs") == {"ann", "desk"}
    ann.run(*advice)
    assert members(ann, "docs") == {"ann"}


@pytest.mark.slow(3)
def a_name_chooses_a_side_a_helper_and_whom_a_recovery_omits(make):
    ann, lap = office(make, "lap")
    write(ann.path("plan"), b"first")
    same(ann, lap)
    lap.go_offline()
    write(lap.path("plan"), b"hers")
    write(ann.path("plan"), b"mine")
    lap.run("resume")
    eventually(lambda: len(os.listdir(ann.dir)) == 2, what="the conflict")
    ann.run("resolve", ann.path("plan"), "--keep", "cat")
    assert read(ann.path("plan")) == b"hers"

    make("vps").run("join", ann.invite("--role", "helper", "--for", "cat"))
    ann.run("keep", "docs", "all", "--helper", "cat")
    assert column(ann, "keeper")["vps"]

    paper = ann.run("recovery", "--print", "--owner", "docs")
    new = make("new")
    new.run(*restoring(new, ann, paper), "--without", "cat")
    eventually(lambda: not members(ann, "docs") & {"lap", "vps"}, what="the list")
    assert {"ann", "new"} <= members(ann, "docs")
