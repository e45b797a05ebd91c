# SPDX-License-Identifier: MIT
"""The first release as a peer: mixed folders, upgrades, refusals and compatible folders."""

import os
import re
import shutil
import subprocess

import pytest

from devices import PATIENCE, eventually, pair, tree, write
from mixed import exchange, make_conflicts, remove_on_both
from released import RELEASED, Released
from reports import problems
from rogues import Rogue

pytestmark = pytest.mark.devices
RULE = ["seen_removal"]


def outdated(device):
    return [member["name"] for member in device.status()["needs_upgrade"]]


def work_together_then_upgrade(new, old):
    eventually(lambda: outdated(new) == ["old"], what="the old device in status")
    assert "old runs an older version of peerfs and needs an upgrade" in new.run("status")
    assert new.status()["rules"] == [] and "needs_upgrade" in problems(new)
    make_conflicts(new, old)
    assert not remove_on_both(new, old, "by new") and not remove_on_both(old, new, "by old")
    assert not any(peer["lies"] for d in (new, old) for peer in d.json("peers")["peers"])

    before = tree(old.dir)
    old.upgrade()
    assert tree(old.dir) == before
    eventually(lambda: new.status()["rules"] == old.status()["rules"] == RULE, what="the rule")
    assert exchange(new, old) == before
    assert not outdated(new) and "needs_upgrade" not in problems(new)
    assert remove_on_both(old, new, "after the upgrade")


def an_old_device_creates_and_a_new_one_joins(make):
    old, new = make("old", Released), make("new")
    old.create()
    new.join(old.invite())
    work_together_then_upgrade(new, old)


def a_new_device_creates_and_an_old_one_joins(make):
    """Removals under the rule do not keep it out, as long as the rule has decided nothing."""
    old, new = make("old", Released), make("new")
    new.create()
    eventually(lambda: new.status()["rules"] == RULE, what="the rule")
    write(new.path("gone"), b"one")
    os.unlink(new.path("gone"))
    old.join(new.invite())
    work_together_then_upgrade(new, old)


def an_old_helper_and_a_recovery_key_do_not_count(make):
    helper = make("helper", Released)
    a, b = pair(make)
    assert not outdated(a) and not outdated(b)
    a.run("recovery", "--print", "docs")
    assert remove_on_both(a, b, "f")
    helper.run("join", a.invite("--role", "helper"))
    eventually(lambda: b.connected() == 2, what="the helper")
    assert a.status()["rules"] == b.status()["rules"] == RULE and not outdated(a)
    assert remove_on_both(a, b, "g")


def an_old_helper_relays_records_that_it_cannot_read(make):
    helper = make("helper", Released)
    a, b = pair(make)
    helper.run("join", a.invite("--role", "helper"))
    eventually(lambda: b.connected() == 2, what="the helper")
    b.run("pause")
    a.run("compatible", "docs", "yes")
    os.mkdir(a.path("relayed"))
    eventually(lambda: helper.status()["bundles"], what="the change on the helper")
    a.stop()
    b.run("resume")
    eventually(lambda: b.status()["compatible"] and os.path.isdir(b.path("relayed")),
               what="the relayed records")


def an_old_device_is_refused_once_the_history_needs_the_rule(make):
    old = make("old", Released)
    a, b = pair(make)
    assert remove_on_both(a, b, "f") and a.status()["rules_needed"] == RULE
    invitation = a.invite()
    old.run("join", invitation, old.dir, code=9)
    assert "Upgrade peerfs on this device" in old.error
    assert a.status()["members"] == 2 and a.status()["refused_device"] == "old"
    assert "old could not join" in a.run("status") and "refused old" in a.log_text()
    a.run("compatible", "docs", "yes", code=12)

    old.upgrade()
    old.join(invitation)
    assert "f" not in exchange(a, b, old) and "join_refused" not in problems(a)


def a_short_code_names_the_upgrade_on_both_sides(make):
    old = make("old", Released)
    a, b = pair(make)
    assert remove_on_both(a, b, "f")

    def invite(code):
        with subprocess.Popen([a.program, "invite", "docs"], env=a.environ, text=True,
                              stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                              stderr=subprocess.STDOUT) as inviter:
            words = next(m[1] for line in inviter.stdout if (m := re.search(r"join (\S+)", line)))
            inviter.stdin.write("y\n")  # only a terminal discards an early answer
            inviter.stdin.flush()
            old.run("join", words, old.dir, "--at", "127.0.0.1", code=code)
            return inviter.wait(PATIENCE), inviter.stdout.read()

    status, said = invite(9)
    assert status == 12 and "Upgrade peerfs on that device" in said, said
    assert "Upgrade peerfs on this device" in old.error
    old.upgrade()
    status, said = invite(0)
    assert status == 0 and '"old" is joining' in said, said


def an_old_version_cannot_use_a_recovery_key(make):
    """It would admit itself.  The command keeps trying for a while, so it is interrupted."""
    old = make("old", Released)
    a, b = pair(make)
    key = a.run("recovery", "--print", "docs")
    assert remove_on_both(a, b, "f")
    a.stop()
    restore = ("recovery", "--restore", old.dir, "--at", f"127.0.0.1:{b.port}")
    with subprocess.Popen([old.program, *restore], env=old.environ, text=True,
                          stdin=subprocess.PIPE, stderr=subprocess.PIPE) as restoring:
        restoring.stdin.write(key)
        restoring.stdin.close()
        assert any("version not supported" in line for line in restoring.stderr)
        restoring.terminate()
        assert restoring.wait(PATIENCE) != 0
    assert "join_refused" in problems(b) and b.status()["members"] == 2
    old.upgrade()
    old.run(*restore, typed=key)
    exchange(b, old)
    assert old.status()["rules"] == RULE and not outdated(b)


def a_compatible_folder_stays_open_to_old_devices(make):
    old, a, b = make("old", Released), make("alpha"), make("beta")
    a.run("create", "docs", a.dir, "--compatible")
    b.join(a.invite())
    a.run("daemon", "restart")
    for device in (a, b):
        assert device.status()["compatible"] and device.status()["rules"] == []
        assert "peerfs compatible docs no" in device.run("status")
    assert not remove_on_both(a, b, "f")
    old.join(a.invite())
    before = exchange(a, b, old)

    b.run("compatible", "docs", "no", code=9)
    a.run("compatible", "docs", "perhaps", code=2)
    a.run("compatible", "docs", "no")
    assert not a.status()["compatible"] and a.status()["rules"] == [] and outdated(a) == ["old"]
    a.run("retire", "old")
    eventually(lambda: b.status()["rules"] == RULE, what="the rule")
    assert exchange(a, b) == before and remove_on_both(a, b, "g")


def a_device_that_returns_to_the_old_version_is_noticed(make):
    """Its store is restored from a backup that was made before the upgrade."""
    old, new = make("old", Released), make("new")
    new.create()
    old.join(new.invite())
    exchange(new, old)
    old.stop()
    shutil.copytree(old.home, old.home + ".backup", ignore=shutil.ignore_patterns("*.sock"))
    old.start()
    old.upgrade()
    eventually(lambda: new.status()["rules"] == RULE, what="the rule")
    old.stop()
    shutil.rmtree(old.home)
    os.rename(old.home + ".backup", old.home)
    old.install(RELEASED)
    old.start()
    eventually(lambda: outdated(new) == ["old"], what="the downgrade in status")
    assert not remove_on_both(new, old, "f")


@pytest.mark.full
def a_long_roster_cuts_off_the_first_release(make):
    """status names the device, although it is only a helper."""
    new, old = make("new"), make("old", Released)
    new.create()
    old.run("join", new.invite("--role", "helper"))
    old.stop()
    assert "cut_off" not in problems(new)
    rogue = Rogue(make, new)
    assert rogue.does("roster", 12288, seconds=5 * PATIENCE)
    new.run("revoke", rogue.name)
    found = next(p for p in new.status()["problems"] if p["id"] == "cut_off")
    assert found["text"] == "old runs an older version of peerfs and needs an upgrade"
    assert "too long" in found["detail"] and "Upgrade peerfs" in found["fixes"][0]["text"]
    assert "too long" in new.run("doctor", code=4)
    new.run(*found["fixes"][1]["command"].split()[1:])
    assert "cut_off" not in problems(new)
