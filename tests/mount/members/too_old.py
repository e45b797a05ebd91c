# SPDX-License-Identifier: MIT
"""Devices before 0.8.0 are refused, and named.  The shim makes this build announce their bits."""

import os
import re
import subprocess

import pytest

from devices import PATIENCE, eventually, pair, read, same, write
from findings import expect_problem
from reports import problems
from shims import imitate

pytestmark = pytest.mark.devices
FEATURES = {"0.1.0": "0", "0.7.0": "3fffffffff", "0.8.0": "7fffffffff"}
RELEASES = pytest.mark.parametrize("release", ["0.1.0", "0.7.0"])
TOO_OLD = "runs a peerfs older than 0.8.0"


def pose_as(device, release):
    """Make the device's next daemon announce the features of a release."""
    device.stop()
    return imitate(device, features=FEATURES[release])


def upgrade(device):
    device.stop()
    del device.environ["SHIM_FEATURES"]


def seen(device, name):
    return next(peer for peer in device.json("peers")["peers"] if peer["name"] == name)


@pytest.mark.data_loss
@RELEASES
def a_member_is_named_and_both_sides_keep_their_edits(make, release):
    new, old = pair(make)
    write(new.path("both"), b"base")
    same(new, old)
    pose_as(old, release).start()
    eventually(lambda: seen(new, "beta")["too_old"], what="the refusal")
    for device in (new, old):
        write(device.path(device.name), device.name.encode())
        write(device.path("both"), device.name.encode())

    said = new.run("status")
    assert f"beta {TOO_OLD}" in said and "peerfs daemon restart" in said, said
    assert "peers add" not in said and TOO_OLD in new.run("peers")
    assert not os.path.exists(new.path("beta")) and not os.path.exists(old.path("alpha"))

    upgrade(old)
    old.start()
    names = same(new, old)
    assert read(new.path("beta")) == b"beta" and read(old.path("alpha")) == b"alpha"
    versions = {read(new.path(name)) for name in names if name.startswith("both")}
    assert versions == {b"alpha", b"beta"}
    assert not seen(new, "beta")["too_old"] and "other_protocol" not in problems(new)


def a_refused_keeper_has_no_contact(make):
    """Each redial would otherwise renew its promise.  The log names it only once."""
    new, old = pair(make)
    old.run("keep", "docs", "all")
    new.await_keeper()
    pose_as(old, "0.7.0").start()
    expect_problem(new, "other_protocol", notifications=False)
    before = seen(new, "beta")
    refusals = old.log_text().count(" ended: ")
    old.run("daemon", "restart")
    eventually(lambda: old.log_text().count(" ended: ") >= refusals + 2, what="more refusals")
    after = seen(new, "beta")
    assert after["contact_ms"] == before["contact_ms"] and not after["connected"]
    assert after["last_seen_ms"] == before["last_seen_ms"]
    assert new.log_text().count(TOO_OLD) == 1


def members_tell_their_release(make):
    """0.8.0 and 0.9.0 are members, but send none."""
    a, b = pair(make)
    assert seen(a, "beta")["release"] == b.json("status")["version"]
    pose_as(b, "0.8.0").start()
    write(b.path("f"), b"from 0.8.0")
    assert "f" in same(a, b)
    assert seen(a, "beta")["connected"] and "release" not in seen(a, "beta")


@RELEASES
def join_names_an_old_inviter(make, release):
    old, new = pose_as(make("old"), release), make("new")
    old.create()
    invitation = old.invite()
    new.run("join", invitation, new.dir, code=12)
    assert f"the inviting computer {TOO_OLD}. Upgrade peerfs on that computer" in new.error
    assert not new.json("status")["folders"] and old.status()["members"] == 1
    upgrade(old)
    old.start()
    new.join(invitation)


@RELEASES
def an_old_joiner_keeps_its_invitation(make, release):
    new, old = make("new"), pose_as(make("old"), release)
    new.create()
    invitation = new.invite()
    old.run("join", invitation, old.dir, code=12)
    assert "Upgrade peerfs on this computer" in old.error
    assert new.status()["members"] == 1 and "old could not join" in new.run("status")
    upgrade(old)
    old.join(invitation)
    assert "join_refused" not in problems(new)


@pytest.mark.parametrize("folders", [["docs"], ["docs", "more"]], ids=["one", "list"])
def invite_names_an_old_joiner(make, folders):
    new, old = make("new"), pose_as(make("old"), "0.7.0")
    for name in folders:
        new.run("create", name, f"{new.dir}-{name}")
    old.run("daemon", "start")
    with subprocess.Popen([new.program, "invite", *folders], env=new.environ, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as inviter:
        code = next(m[1] for line in inviter.stdout if (m := re.search(r"join (\S+)", line)))
        inviter.stdin.write("y\n")
        inviter.stdin.flush()
        old.run("join", code, old.dir, "--at", "127.0.0.1", code=None)
        status, said = inviter.wait(PATIENCE), inviter.stdout.read()
    assert status == 12 and f'"old" cannot join: it {TOO_OLD}' in said, said
    assert old.code and "Upgrade peerfs on this computer" in old.error


@RELEASES
def a_recovery_names_the_survivor(make, release):
    old, new = pose_as(make("old"), release), make("new")
    old.create()
    write(old.path("f"), b"kept")
    words = old.run("recovery", "--print", "docs")
    restore = ("recovery", "--restore", new.dir, "--at", f"127.0.0.1:{old.port}")
    new.run(*restore, typed=words, code=12)
    assert new.error.count(f"127.0.0.1:{old.port}: it {TOO_OLD}") == 1, new.error
    assert "words" not in new.error
    upgrade(old)
    old.start()
    new.run(*restore, typed=words)
    same(old, new)
    assert read(new.path("f")) == b"kept"
