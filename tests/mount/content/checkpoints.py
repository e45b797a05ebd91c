# SPDX-License-Identifier: MIT
"""A job replaces its checkpoint until the old versions fill a disk."""

import json
import os

import pytest

from devices import eventually, helper, read, write
from findings import expect_problem, problems_in
from freedesktop import meet
from small_disks import MIB, small_disk

CHECKPOINT = 2 * MIB


@helper
def save_checkpoint(device, size=CHECKPOINT):
    contents = os.urandom(size)
    write(device.path("last.tmp"), contents)
    os.rename(device.path("last.tmp"), device.path("last.pt"))
    return contents


@helper
def await_copies(device):
    device.run("wait", "docs", "--copies", "1")


@helper
def join_as_keeper(device, inviter):
    device.run("join", inviter.run("invite", "docs", "--print").strip(), device.dir, "--keep")


@helper
def start_lab(make):
    nas, node, laptop = make("nas"), make("node"), make("laptop")
    nas.run("create", "docs", nas.dir, "--keep")
    for device in node, laptop:
        device.run("join", nas.run("invite", "docs", "--print").strip(), device.dir, "--on-demand")
        device.await_keeper()
    return nas, node, laptop


@helper
def fill_keeper(nas, node):
    """Save until the keeper is full and lacks the last checkpoint.  Return the one before it."""
    for _ in range(4):
        delivered = save_checkpoint(node, 100_000)
        await_copies(node)
    nas.run("config", "set", "folder.docs.keep_free", "1000T")
    eventually(lambda: nas.status()["no_room"], what="the lack of space")
    save_checkpoint(node, 100_000)
    meet(node, nas)
    return delivered


@helper
def advised_commands(device):
    return [fix["command"] for problem in device.status()["problems"] for fix in problem["fixes"]]


@pytest.mark.slow(3)
@pytest.mark.data_loss
def a_full_keeper_restores_the_last_checkpoint_of_a_lost_node(make):
    nas, node, _ = start_lab(make)
    delivered = fill_keeper(nas, node)
    nas.run("restore", "--unreadable", "docs", code=11)  # The node could still deliver.
    node.go_offline()
    eventually(lambda: nas.connected() == 1, what="the disconnection")
    nas.run("retire", "node", "--force")
    eventually(lambda: nas.status()["space"]["retained"]["held_recent"], what="the hold")
    assert not [command for command in advised_commands(nas) if "--force" in command]
    nas.run("restore", "--unreadable", "docs")
    assert read(nas.path("last.pt")) == delivered


@pytest.mark.slow(3)
def gc_is_advised_only_when_the_absent_laptop_has_returned(make):
    nas, node, laptop = start_lab(make)
    laptop.stop()
    fill_keeper(nas, node)
    node.run("wait", "docs", "--copies", "1", "--timeout", "1", code=4)
    assert "nas is full" in node.error
    eventually(lambda: "because of laptop" in nas.run("status", code=None) and
               not any(" gc " in command for command in advised_commands(nas)), what="the cause")
    assert "until laptop" in problems_in(nas.json("status"))["not_copying"]["detail"]
    laptop.start()
    eventually(lambda: "peerfs gc docs --older-than 0" in advised_commands(nas), what="the advice")
    result = json.loads(nas.run("gc", "docs", "--older-than", "0", "--json", code=3))
    assert result["folders"][0]["erased"] >= 300_000


@pytest.mark.slow(6)
@pytest.mark.data_loss
def a_full_keeper_thins_early_while_a_laptop_travels(make):
    node, nas, laptop = make("node"), make("nas"), make("laptop")
    node.run("create", "docs", node.dir, "--keep")
    with small_disk(nas, "tmpfs"):
        join_as_keeper(nas, node)
        laptop.join(node.run("invite", "docs", "--print").strip())
        eventually(lambda: nas.status("docs")["connected"] == 2, what="the laptop at the NAS")
        laptop.stop()
        for _ in range(22):
            save_checkpoint(node)
            await_copies(node)
        assert "old versions of last.pt" in expect_problem(nas, "thinned_early", False)["text"]
        [lost] = nas.json("du", "docs")["space"]["thinned_early"]["files"]
        listed = len(nas.json("versions", nas.path("last.pt"))["versions"])
        assert 11 <= listed <= 22 - lost["versions"]
        laptop.start()
        last = read(node.path("last.pt"))
        eventually(lambda: not laptop.status("docs")["late_changes"] and
                   os.path.exists(laptop.path("last.pt")) and read(laptop.path("last.pt")) == last,
                   what="the last checkpoint on the laptop")
        node.stop()
        laptop.stop_awaiting()
        eventually(laptop.connected, what="the NAS")
        kept = {v["inode"] for v in nas.json("versions", nas.path("last.pt"))["versions"]}
        thinned = next(v for v in laptop.json("versions", laptop.path("last.pt"))["versions"]
                       if v["inode"] not in kept)
        laptop.run("restore", laptop.path("last.pt"), "--id",
                   f"{thinned['inode']}:{thinned['version']}", code=None)
        assert laptop.code and "may have thinned" in laptop.error


@pytest.mark.slow(4)
@pytest.mark.data_loss
def a_workstations_own_history_gives_way_to_its_saves(make):
    nas, workstation = make("nas"), make("workstation")
    nas.run("create", "docs", nas.dir, "--keep")
    with small_disk(workstation, "tmpfs"):
        join_as_keeper(workstation, nas)
        workstation.await_keeper()
        write(workstation.path("notes"), os.urandom(MIB))
        await_copies(workstation)
        os.unlink(workstation.path("notes"))
        for _ in range(30):
            save_checkpoint(workstation)
            await_copies(workstation)
        space = nas.json("du", "docs")["space"]
        assert [(f["path"], f["bytes"] // MIB, f["deleted"]) for f in space["costliest"]] == [
            ("last.pt", 29 * CHECKPOINT // MIB, False), ("notes", 1, True)]
        text = nas.run("du", "docs")
        assert "MiB for last.pt\n" in text and "MiB for notes (deleted)\n" in text
