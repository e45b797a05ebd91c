# SPDX-License-Identifier: MIT
"""leave and retire rely only on copies that were read, and pass the history on."""

import glob
import os
import random
import signal

import pytest

from devices import eventually, freeze, helper, read, write
from terminal import Terminal

pytestmark = pytest.mark.devices
THESIS = random.randbytes(3 << 20)


@helper
def folder_of(make, *names):
    """Return members that fetch nothing by themselves.  The first is the admin."""
    devices = [make(name) for name in names]
    for device in devices:
        device.run("config", "set", "folder.docs.working_set", "0")
    devices[0].create()
    for device in devices[1:]:
        device.join(devices[0].invite())
    eventually(lambda: all(d.connected() == len(names) - 1 for d in devices), what="the sessions")
    return devices


def share(writer, *keepers):
    write(writer.path("thesis"), THESIS)
    writer.run("wait", "--pushed")
    for keeper in keepers:
        keeper.run("keep", "docs", "all")
    if keepers:
        eventually(lambda: writer.json("why", writer.path("thesis"))["copies"] == len(keepers),
                   what="the promises")


def zero_a_sector(device):
    pack = max(glob.glob(device.status()["store"] + "/packs/*"), key=os.path.getsize)
    with open(pack, "r+b", buffering=0) as file:
        file.seek(1 << 20)
        file.write(bytes(4096))
        os.fsync(file.fileno())


def leave_has_the_other_copy_read(make):
    nas, laptop = folder_of(make, "nas", "laptop")
    share(laptop, nas)
    zero_a_sector(nas)
    eventually(lambda: laptop.run("leave", "docs", code=None) and not laptop.code,
               what="the repair")
    assert read(nas.path("thesis")) == THESIS


@pytest.mark.parametrize("damaged", ["admin", "keeper"])
def retire_has_the_other_copy_read(make, damaged):
    admin, nas, laptop = folder_of(make, "admin", "nas", "laptop")
    holder = admin if damaged == "admin" else nas
    share(laptop, holder)
    zero_a_sector(holder)
    assert "ignored files" in admin.run("retire", "laptop")
    laptop.stop()
    assert read(admin.path("thesis")) == THESIS


def retire_waits_for_an_open_file(make):
    admin, laptop = folder_of(make, "admin", "laptop")
    with open(laptop.path("thesis"), "wb", buffering=0) as file:
        file.write(THESIS)
        admin.run("retire", "laptop")
    laptop.stop()
    assert read(admin.path("thesis")) == THESIS


def leave_warns_about_history_that_no_keeper_takes(make):
    _, laptop = folder_of(make, "desk", "laptop")
    share(laptop)
    os.unlink(laptop.path("thesis"))
    laptop.run("leave", "docs")
    assert "1 earlier version " in laptop.error


@pytest.mark.slow(3)
def leave_waits_while_a_keeper_fetches_history(make):
    nas, laptop = folder_of(make, "nas", "laptop")
    share(laptop)
    os.unlink(laptop.path("thesis"))
    laptop.run("wait", "--pushed")
    nas.run("config", "set", "folder.docs.lan_down", "64K")
    nas.run("keep", "docs", "all")
    laptop.await_keeper()
    command = Terminal(laptop, "leave", "docs").expect("Sending history")
    laptop.run("create", "other", laptop.dir + "-other")  # the daemon is not blocked
    nas.run("config", "unset", "folder.docs.lan_down")
    command.finish()
    nas.run("restore", nas.path("thesis"))
    assert read(nas.path("thesis")) == THESIS


@pytest.mark.slow(3)
def two_admins_retire_the_two_keepers(make):
    first, second, nas, desk = folder_of(make, "first", "second", "nas", "desk")
    first.run("role", "second", "admin")
    share(first, nas, desk)
    first.run("evict", "docs")
    pids = [nas.pid(), desk.pid()]
    for pid in pids:
        freeze(pid)
    try:
        commands = [Terminal(first, "retire", "nas"), Terminal(second, "retire", "desk")]
        for command in commands:
            command.expect("Verifying copies")
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
    for command in commands:
        command.finish(code=None)
    assert read(first.path("thesis")) == THESIS


def role_warns_about_the_only_keeper(make):
    laptop, nas = folder_of(make, "laptop", "nas")
    share(laptop, nas)
    laptop.run("evict", "docs")
    assert "only copy" not in laptop.run("role", "nas", "admin")
    assert "may have the only copy of 1 file." in laptop.run("role", "nas", "reader")


def role_says_how_to_get_a_full_copy_back(make):
    laptop, nas = folder_of(make, "laptop", "nas")
    share(laptop, nas)
    assert "full copy" not in laptop.run("role", "nas", "writer")
    said = laptop.run("role", "nas", "reader")
    assert "no longer keeps a full copy" in said and "only copy" not in said
    assert "full copy" not in laptop.run("role", "nas", "reader")
    laptop.run("role", "nas", "writer")
    nas.run(*said.split("run on it: peerfs ")[1].split())
    laptop.run("wait", "docs", "--copies", "1")
