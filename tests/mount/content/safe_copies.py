# SPDX-License-Identifier: MIT
"""A safe folder has two copies, and wait, daemon stop and retire protect the only one."""

import os
import random
import shlex

import pytest

import shifts
from devices import eventually, helper, pair, read, write
from findings import apply_fix, cure, examine, failures

pytestmark = pytest.mark.devices
MIB = 1 << 20


def put(device, name, size=MIB):
    contents = random.randbytes(size)
    write(device.path(name), contents)
    return contents


def await_verdict(device, text):
    eventually(lambda: device.status()["verdict_text"] == text, what=text)


def is_local(device, name):
    return device.about(name)["state"] == "local"


@helper
def with_receiver(make, role):
    """Return a laptop, and a helper or a writer that is a keeper."""
    a, b = make("alpha"), make("beta")
    a.create()
    if role == "helper":
        b.run("join", a.invite("--role", "helper"))
    else:
        b.join(a.invite())
        b.run("keep", "docs", "all")
        eventually(lambda: a.status()["safety"]["keepers"], what="the keeper")
    eventually(a.connected, what="the connection")
    return a, b


def safe_means_two_places(make):
    a, b = with_receiver(make, "keeper")
    put(a, "video")
    await_verdict(a, "up to date and safe")
    assert "Members  1 of 1 other computer connected" in a.run("status")
    assert not b.status()["safety"]["safe"], "another device's cache does not count"
    assert "beta, full copy\n" in a.run("devices") and "(this computer)\n" in a.run("devices")
    assert "garbage" not in a.run("status") and "garbage" in a.run("status", "--verbose")
    a.run("evict", a.path("video"))
    await_verdict(a, "up to date, but 1.0 MiB are only on beta")
    text = a.run("status")
    assert "Copies   beta\n" in text and len(text.splitlines()) <= 8, text
    assert a.status()["safety"]["only_on"] == [
        {"name": "beta", "device": b.json("status")["device"], "files": 1, "bytes": MIB}]
    assert "1 file (1.0 MiB) is only in one full copy" in a.run("du", a.dir)
    assert not failures(a)
    cure(a, "single_copy", "note")
    for device in a, b:
        await_verdict(device, "up to date and safe")


def two_other_keepers_are_safe(make):
    a, _ = with_receiver(make, "keeper")
    c = make("gamma")
    c.join(a.invite())
    c.run("keep", "docs", "all")
    put(a, "video")
    eventually(lambda: a.status()["safety"]["copies"] == 2, what="two copies")
    a.run("evict", a.path("video"))
    await_verdict(a, "up to date and safe")


def a_keeper_of_a_part_is_no_second_place_for_the_rest(make):
    a, b = with_receiver(make, "keeper")
    os.mkdir(a.path("videos"))
    a.run("keep", "docs", "all")
    a.run("keep", a.path("videos"), "none")
    eventually(lambda: put(b, "videos/one"), what="the directory")
    await_verdict(a, "up to date, but 1.0 MiB are only on beta")


def a_silent_keeper_is_no_place(make):
    a, b = with_receiver(make, "keeper")
    put(a, "video")
    a.run("wait", "--copies", "1")
    a.run("evict", a.path("video"))
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    assert not failures(a)
    shifts.boot(a, 8 * 24 * shifts.HOUR)
    await_verdict(a, "offline, and not confirmed lately")
    assert not a.status()["safety"]["safe"]
    assert failures(a) == {"silent_keeper", "no_keeper"}
    assert "beta, full copy (unreachable)" in a.run("devices")
    why = a.run("why", a.path("video"))
    assert "does not count" in why, why
    assert "--unreadable" not in why + a.run("status", "--verbose")


def a_full_cache_names_the_absent_keeper(make):
    a, b = with_receiver(make, "keeper")
    put(a, "video", 6 * MIB)
    a.run("wait")
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    a.run("config", "set", "folder.docs.cache_size", "4M")
    eventually(lambda: "the full copy on beta are not evicted" in a.run("status"), what="the cause")


def a_single_admin_is_a_note(make):
    a, b = pair(make)
    assert "alpha is the only admin" in b.run("status") and not failures(a)
    a.run("role", "beta", "admin")
    assert "single_admin" not in examine(a)
    a.run("role", "beta", "writer")
    cure(a, "single_admin", "note")
    eventually(lambda: "only admin" not in b.run("status"), what="the recovery key")


def promises_on_their_way_are_no_missing_copies(make):
    a, b = with_receiver(make, "keeper")
    a.run("keep", "docs", "all")
    put(a, "photo")
    a.run("wait", "--copies", "1")
    assert "enough full copies" not in a.run("keep", "docs", "none")
    put(a, "letter")
    a.run("evict", a.path("letter"))
    assert a.json("du", a.path("letter"))["local"] == 0
    a.run("keep", "docs", "all")
    a.run("wait", "--pulled")
    a.run("wait", "--copies", "1")
    b.stop()
    assert "enough full copies" not in a.run("keep", "docs", "none")
    a.run("evict", "docs", code=13)
    assert "must confirm its full copy again" in a.error


def a_full_keeper_says_how_to_go_on_demand(make):
    a, b = with_receiver(make, "keeper")
    a.run("keep", "docs", "all")
    b.run("config", "set", "folder.docs.keep_free", "1000T")
    eventually(lambda: "on demand here: peerfs keep docs none" in b.run("status"), what="advice")
    put(a, "video")
    eventually(lambda: b.status()["safety"]["only_on"], what="the file")
    assert not b.status()["safety"]["safe"]
    apply_fix(b, examine(b)["low_space"]["fixes"][-1])
    assert not b.status()["keeps"]


@pytest.mark.parametrize("role", ["keeper", "helper"])
@pytest.mark.parametrize("command", ["wait", "daemon stop"])
def uploads_finish(make, role, command):
    a, b = with_receiver(make, role)
    a.run("config", "set", "folder.docs.lan_up", "1M")
    put(a, "talk", 3 * MIB)
    a.run(*command.split())
    assert a.error == "", a.error
    assert b.status()["piece_bytes"] >= 3 * MIB


@pytest.mark.slow(12)
@pytest.mark.parametrize("role, options", [("helper", ("--timeout", "2")), ("keeper", ())])
def wait_names_what_is_left_after_a_timeout_or_stall(make, role, options):
    a, b = with_receiver(make, role)
    put(a, "sent")
    a.run("wait")
    if options:
        a.run("config", "set", "folder.docs.lan_up", "64K")
    else:
        b.run("config", "set", "folder.docs.keep_free", "1000T")
    put(a, "my talk", 4 * MIB)
    a.run("wait", "--pushed")
    assert a.error == "", a.error
    a.run("wait", *options, code=7)
    assert "1 file (4.0 MiB)" in a.error and ": 'my talk'\n" in a.error, a.error
    a.run("wait", a.path("sent"))
    assert a.error == "", a.error
    a.run("pause", "docs")


def stop_names_what_is_left(make):
    a, b = with_receiver(make, "keeper")
    put(a, "sent")
    a.run("wait")
    b.stop()
    put(a, "large")
    put(a, "small", 10)
    a.run("daemon", "stop")
    assert set(shlex.split(a.error.rpartition(":")[2].replace(",", ""))) == {"large", "small"}


def retire_fetches_only_the_last_copies(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    os.mkdir(c.path("kept"))
    c.run("keep", c.path("kept"), "all")
    put(c, "kept/video")
    report = put(b, "report")
    eventually(lambda: os.path.getsize(a.path("report")) == MIB
               and os.path.getsize(a.path("kept/video")) == MIB
               and a.json("why", a.path("kept/video"))["copies"], what="the files")
    assert "only copy" not in a.run("retire", "beta")
    assert is_local(a, "report") and not is_local(a, "kept/video")
    assert read(a.path("report")) == report


def retire_refuses_if_it_cannot_fetch(make):
    a, b = pair(make)
    a.run("config", "set", "folder.docs.keep_free", "1000T")
    put(b, "report")
    eventually(lambda: os.path.getsize(a.path("report")) == MIB, what="the file")
    a.run("retire", "beta", code=13)
    assert "1 file" in a.error and "--force" in a.error and a.status()["members"] == 2
    b.stop()
    eventually(lambda: not a.connected(), what="the disconnection")
    assert "may have the only copy of 1 file" in a.run("retire", "beta")
