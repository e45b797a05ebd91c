# SPDX-License-Identifier: MIT
"""two-rogue - real daemons among peers that attack: the honest ones go on, and are told who it was"""

import os
import resource
import subprocess

import pytest

from devices import eventually, pair, read, same, write
from rogues import Rogue, mebibytes


def seen(device, rogue):
    return next(p for p in device.json("peers")["peers"] if p["name"] == rogue.name)


def goes_on(a, b):
    name = os.urandom(4).hex()
    write(a.path(name), os.urandom(300_000))
    eventually(lambda: read(b.path(name)) == read(a.path(name)), what="an honest file")


def is_plain(device):
    """A sanitizer keeps what is freed."""
    return b"san.so" not in read(f"/proc/{device.pid()}/maps")


def threat_14_a_liar_is_kept_out(make):
    """It is dropped, counted and shown, and waits longer each time."""
    a, b = pair(make)
    rogue = Rogue(make, a)
    for lies in range(1, 4):
        eventually(lambda: rogue.does("lie"), what="the end of the bar", pause=0.2)
        eventually(lambda n=lies: seen(a, rogue)["lies"] == n, what="the count")
    let_in = rogue.does("unreadable")
    assert not let_in or not seen(a, rogue)["barred_ms"]
    assert "disconnected 3 times" in a.run("peers")
    goes_on(a, b)


def other_version_is_named(make):
    """The log names the member once, and peers shows it until it connects again."""
    a = make("alpha")
    a.create()
    rogue = Rogue(make, a)
    assert rogue.does("version", 3) and rogue.does("version", 3)
    assert seen(a, rogue)["other_wire_version"] == 3
    assert "protocol version 3, and this computer uses version 2" in a.run("peers")
    assert a.log_text().count(f'cannot connect with "{rogue.name}"') == 1
    assert rogue.does("unknown", 1, 1)
    assert seen(a, rogue)["other_wire_version"] == 0


def join_names_another_version(make):
    """The version may be that of the inviter, or of a relay in front of it."""
    a, b = make("alpha"), make("beta")
    a.create()
    invitation, rogue = a.invite(), Rogue(make, a, None)
    a.stop()
    with rogue.meanwhile("answer", 1):
        b.run("join", invitation, b.dir, code=12)
    assert "the relay uses protocol version 1" in b.error and "on that computer" in b.error
    rogue.known[1] = os.path.join(a.home, "data", "device.key")
    with rogue.meanwhile("answer", 3):
        b.run("join", invitation, b.dir, "--wait", code=12)
    assert ("the inviting computer uses protocol version 3, and this computer uses version 2. Upgrade "
            "peerfs on this computer.") in b.error, b.error
    assert not b.json("status")["folders"]


def unknown_messages_are_skipped(make):
    """A later version may send them.  The session goes on, and nobody is banned."""
    a = make("alpha")
    a.create()
    rogue = Rogue(make, a)
    assert rogue.does("unknown", 100, 1) and rogue.does("unknown", 2, 100_000)
    assert (seen(a, rogue)["lies"], seen(a, rogue)["slowed_ms"]) == (0, 0)


def one_bad_bundle(make):
    """Its author's log ends there, and nobody else's."""
    a, b = pair(make)
    rogue = Rogue(make, a)
    assert rogue.does("unreadable")
    eventually(lambda: seen(a, rogue)["unreadable"], what="the note")
    assert "cannot be read" in a.run("peers") and not seen(a, rogue)["lies"]
    goes_on(a, b)
    goes_on(b, a)


def threat_13_slow_and_greedy(make):
    """A thousand that dribble keep nobody out; one that asks and does not read is dropped."""
    resource.setrlimit(resource.RLIMIT_NOFILE, (resource.getrlimit(resource.RLIMIT_NOFILE)[1],) * 2)
    a, b = pair(make)
    greedy = Rogue(make, a, "reader")
    with Rogue(make, a, None).meanwhile("slow", 1000):
        b.run("daemon", "restart")
        goes_on(a, b)
        assert not is_plain(a) or mebibytes(a.pid()) < 64
    packs = os.path.join(a.status()["store"], "packs")
    name = read(os.path.join(packs, min(os.listdir(packs))))[8:40]  # peerfs-store(5)
    assert greedy.does("greedy", given=name)
    assert not is_plain(a) or mebibytes(a.pid(), "VmHWM") < 128
    goes_on(a, b)


@pytest.mark.slow(5)
def threat_21_a_flood_of_names(make):
    """In bundles as large as are taken unasked: all are there, on each member, and the folder goes on."""
    a, b = pair(make)
    rogue = Rogue(make, a)
    assert rogue.does("log", 140_000, 2048)
    eventually(lambda: b.status()["files"] == a.status()["files"] == 69_930, what="the names")
    goes_on(b, a)


@pytest.mark.slow(15)
@pytest.mark.parametrize("does, said", [(("log", 70_000, 65_536), "in one piece"),
                                        (("deep", 20_000, 2000), "too deeply")],
                         ids=["large", "deep"])
def threat_21_too_large_or_too_deep(make, does, said):
    """It is held on each member, and named; the folder goes on, and a member's word takes it in."""
    a, b = pair(make)
    rogue = Rogue(make, a)
    # The rogue answers no pings, so a slow daemon ends its session.
    assert rogue.does(*does) or "did not answer in time" in a.log_text()
    eventually(lambda: said in a.run("status") and said in b.run("status"), what="the note")
    goes_on(b, a)
    if does[0] == "log":
        b.run("accept", rogue.name)
        eventually(lambda: a.status()["files"] > 34_000, what="the names")


@pytest.mark.slow(5)
def threat_12_the_log_stays_small(make):
    """Who knows the folder's id can come again and again; not each time is worth a line."""
    a = make("alpha")
    a.create()
    assert Rogue(make, a, None).does("shake", 3000)
    eventually(lambda: b"similar lines are omitted" in read(a.log), what="the note")
    assert read(a.log).count(b"connected from") <= 1010


def threat_22_a_member_fills_the_disk(make):
    """What does not fit is not taken; nothing is damaged, and with room it all goes on."""
    a, b = make("alpha"), make("beta")
    small = a.home + "-small"
    os.mkdir(small)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=8m", "tmpfs", small])
    try:
        a.run("config", "set", "folder.docs.store", small + "/store")
        a.create()
        b.join(a.invite())
        write(a.path("mine"), b"x" * 5000)
        same(a, b)
        assert not Rogue(make, a).does("log", 10_000_000, 3000)
        assert read(a.path("mine")) == b"x" * 5000
        subprocess.check_call(["mount", "-o", "remount,size=1g", small])
        goes_on(b, a)
        a.unmount()
        a.stop()
        a.run("fsck", "docs")
    finally:
        subprocess.call(["umount", "-l", small])
