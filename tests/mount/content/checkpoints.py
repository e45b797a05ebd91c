# SPDX-License-Identifier: MIT
"""A job replaces its checkpoint until the old versions fill a disk."""

import os

import pytest

from devices import eventually, helper, read, write
from findings import expect_problem
from small_disks import MIB, small_disk

CHECKPOINT = 2 * MIB


@helper
def save_checkpoint(device):
    write(device.path("last.tmp"), os.urandom(CHECKPOINT))
    os.rename(device.path("last.tmp"), device.path("last.pt"))


@helper
def await_copies(device):
    """Wait like "peerfs wait --copies", which fails while the keeper is full."""
    def has_copies():
        device.run("wait", "docs", "--copies", "1", "--timeout", "5", code=None)
        return device.code == 0

    eventually(has_copies, what="the copies", pause=0.2)


@helper
def join_as_keeper(device, inviter):
    device.run("join", inviter.run("invite", "docs", "--print").strip(), device.dir, "--keep")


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
