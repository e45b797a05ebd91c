# SPDX-License-Identifier: MIT
"""peerfs gc frees what it says, and status and du explain the space in a store."""

import json
import os
import random
import signal
import socket
import subprocess

import keeping
from devices import eventually, freeze, helper, pair, read, write
from small_disks import fill, small_store

MIB = 1 << 20
PARTS = ("current", "history", "cache", "garbage", "metadata", "recent_writes", "ignored",
         "reserve", "unclassified")


def packs_bytes(device):
    packs = os.path.join(device.home, "data", "folders", "docs", "packs")
    return int(subprocess.check_output(["du", "-sB1", packs]).split()[0])


def mib(space, *keys):
    """Sizes in whole MiB.  Padding adds a few per cent to each."""
    return [space[key] // MIB for key in keys]


def gc(device, *options, code=0):
    return json.loads(device.run("gc", "docs", *options, "--json", code=code))["folders"][0]


@helper
def save(device, name, size):
    data = random.randbytes(size)
    write(device.path(name), data)
    eventually(lambda: not device.status()["files_unsealed"], what="the file to be stored")
    return data


def frees_history_when_asked(make):
    a = make("alpha")
    a.create()
    kept = save(a, "kept", 2 * MIB)
    save(a, "removed", 4 * MIB)
    os.unlink(a.path("removed"))

    eventually(lambda: mib(a.status()["space"], "current", "only_copy", "history", "cache",
                           "unclassified") == [2, 2, 4, 0, 0], what="the breakdown")
    space = a.json("du", a.dir)["space"]
    assert sum(space[key] for key in PARTS) == space["total"], space
    for text in a.run("status", "docs", "--verbose"), a.run("du", a.dir):
        assert "MiB  history" in text and "cannot be evicted: too few full copies" in text, text
    assert a.run("du", "--local", a.dir) == f"2.0 MiB\t{a.dir}\n"
    assert "space" not in a.json("du", a.path("kept"))

    text = a.run("gc")
    assert "of history is too recent" in text and "peerfs gc docs --older-than 0" in text, text
    assert gc(a, "--older-than", "1h")["versions"] == 0
    dry = gc(a, "--older-than", "0", "--dry-run")
    assert dry["erased"] // MIB == 4, dry
    text = a.run("gc", "--older-than", "0", "--dry-run")
    assert "MiB of removed files and old versions could then no longer be restored" in text, text
    assert (dry["dry_run"], dry["freed"] // MIB) == (True, 4), dry
    assert packs_bytes(a) // MIB == 6

    done = gc(a, "--older-than", "0")
    assert done["freed"] // MIB == 4 and mib(done["space"], "current", "history") == [2, 0], done
    assert packs_bytes(a) // MIB == 2
    for _ in range(8):  # only some runs write to the journal, which they then compact
        text = a.run("gc", a.dir)
        assert text.startswith("docs: nothing was freed\n"), text
    assert read(a.path("kept")) == kept  # The journal notes an open, so the folder is not idle.


def a_dry_run_warns_about_tiny_files(make):
    a = make("alpha")
    a.create()
    save(a, "tiny", 4)
    os.unlink(a.path("tiny"))
    assert "no longer be restored" in a.run("gc", "--older-than", "0", "--dry-run")
    assert "no longer be restored" not in a.run("gc", "--dry-run")
    a.run("restore", a.path("tiny"))


def refuses_bad_arguments(make):
    a = make("alpha")
    a.create()
    for age in "7", "-1d", "soon", "":
        a.run("gc", "docs", "--older-than", age, code=2)
        assert "invalid --older-than" in a.error, a.error
    a.run("gc", "other", code=10)


def names_an_absent_member(make):
    a, b = pair(make)
    save(a, "file", 4 * MIB)
    a.run("wait", a.dir, "--pushed")
    b.stop()
    eventually(lambda: not a.connected(), what="the end of the connection")
    os.unlink(a.path("file"))
    a.run("config", "set", "folder.docs.keep_versions", "0")

    blocked = gc(a, code=3)["retained"]
    assert blocked["unacknowledged"] // MIB == 4, blocked
    assert [(m["name"], m["why"]) for m in blocked["members"]] == [("beta", "absent")]
    assert packs_bytes(a) // MIB == 4
    for text in a.run("gc", code=3), a.run("status", "docs"), a.run("du", a.dir):
        text = " ".join(text.split())
        assert "MiB of old versions cannot be freed because of beta" in text, text
        is_status = text.startswith("docs: offline")  # it does not know who is away
        assert ("for good, run: peerfs retire beta docs" in text) != is_status, text
    assert a.run("gc", code=3).count(" MiB ") == 1

    a.run("retire", "beta", "docs")
    assert gc(a)["retained"]["members"] == []
    assert packs_bytes(a) // MIB == 0


def names_a_file_that_only_a_retired_member_can_describe(make):
    def has_size(device, name):
        return os.path.exists(device.path(name)) and os.path.getsize(device.path(name)) == len(data)

    a, b = pair(make)
    data = save(a, "original", 12 * MIB)
    eventually(lambda: has_size(b, "original"), what="the file on beta")
    save(b, "copy", len(data))
    eventually(lambda: has_size(a, "copy"), what="the copy on alpha")
    b.stop()
    a.run("retire", "beta", "docs")
    os.unlink(a.path("original"))

    kept = gc(a, "--older-than", "0", code=3)["retained"]
    assert kept["unreadable"] >= len(data) and kept["unreadable_file"] == "copy", kept
    text = a.run("gc", "--older-than", "0", code=3)
    assert "may be part of copy, which no computer can read" in text, text
    assert "remove or replace the file" in text, text

    os.unlink(a.path("copy"))
    assert gc(a, "--older-than", "0")["retained"]["unreadable"] == 0
    assert packs_bytes(a) // MIB == 0


def waits_for_a_connected_member(make):
    a, _ = pair(make)
    save(a, "file", 4 * MIB)
    assert gc(a)["space"]["recent_writes"] // MIB == 0
    os.unlink(a.path("file"))
    done = gc(a, "--older-than", "0")
    assert mib(done, "freed", "erased") == [4, 4], done
    assert packs_bytes(a) // MIB == 0


def a_dry_run_says_if_its_count_may_be_too_low(make):
    a, b = pair(make)
    save(a, "file", MIB)
    save(a, "file", MIB)
    gc(a)
    assert "\n  1 old version would be" in a.run("gc", "--older-than", "0", "--dry-run")
    pid = b.pid()
    freeze(pid)
    try:
        save(a, "file", MIB)
        text = a.run("gc", "--older-than", "0", "--dry-run")
        assert "\n  at least 1 old version would be" in text, text
    finally:
        os.kill(pid, signal.SIGCONT)


def only_a_real_run_waits_and_says_so(make):
    a, b = pair(make)
    save(a, "file", 4 * MIB)
    gc(a)
    pid = b.pid()
    freeze(pid)  # it stays connected, and confirms nothing
    try:
        os.unlink(a.path("file"))
        dry = gc(a, "--older-than", "0", "--dry-run")
        assert "waiting" not in a.error, a.error
        assert mib(dry, "freed", "erased", "awaited") == [4, 4, 4], dry
        text = a.run("gc", "--older-than", "0", "--dry-run")
        assert "a real run first waits for beta" in text and text.count(" MiB") == 3, text
        with subprocess.Popen(a.command(a.program, "gc", "--older-than", "0"), env=a.environ,
                              stderr=subprocess.PIPE, text=True) as real:
            line = real.stderr.readline()
            real.kill()
        assert line == "waiting up to 30 seconds for beta to confirm the latest changes\n", line
    finally:
        os.kill(pid, signal.SIGCONT)


@helper
def gc_call(device, position):
    """Make one of the calls of "peerfs gc --older-than 0"."""
    parameters = {"name": "docs", "older_than_ms": 0, "dry_run": False}
    if position:
        parameters["next"] = position
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(os.path.join(device.home, "run", "ctl.sock"))
        control.sendall(json.dumps({"method": "gc", "parameters": parameters}).encode() + b"\0")
        reply = b""
        while not reply.endswith(b"\0"):
            reply += control.recv(1 << 16)
    return json.loads(reply[:-1])["parameters"]


def a_confirmation_during_the_round_counts(make):
    a, b = pair(make)
    save(a, "file", 4 * MIB)
    gc(a)
    pid = b.pid()
    freeze(pid)
    try:
        os.unlink(a.path("file"))
        collecting = gc_call(a, None)["next"]
        eventually(lambda: "retained" in gc_call(a, collecting), what="the round")
        assert mib(gc_call(a, collecting)["retained"], "unacknowledged") == [4]
    finally:
        os.kill(pid, signal.SIGCONT)
    result = {}

    def is_confirmed():
        result.update(gc_call(a, collecting))
        return not result["retained"]["members"]

    eventually(is_confirmed, what="beta's confirmation")
    while "next" in result:
        result.update(gc_call(a, result.pop("next")))
    assert result["retained"]["unacknowledged"] == 0, result
    assert packs_bytes(a) // MIB == 0


def a_dry_run_counts_recent_writes(make):
    a = make("alpha")
    a.create()
    save(a, "kept", 6 * MIB)
    save(a, "removed", 8 * MIB)
    assert gc(a, "--dry-run")["freed"] // MIB == 14
    os.unlink(a.path("removed"))
    dry, done = gc(a, "--older-than", "0", "--dry-run"), gc(a, "--older-than", "0")
    assert abs(dry["freed"] - done["freed"]) < MIB // 2, (dry, done)


def the_final_size_is_that_on_disk(make):
    """The reserve shrinks with the store."""
    a = make("alpha")
    a.create()
    save(a, "removed", 24 * MIB)
    gc(a)
    os.unlink(a.path("removed"))
    done = gc(a, "--older-than", "0")
    store = os.path.join(a.home, "data", "folders", "docs")
    on_disk = int(subprocess.check_output(["du", "-sB1", store]).split()[0])
    assert abs(done["space"]["total"] - on_disk) < MIB // 4, (done, on_disk)


def retire_is_advised_only_where_it_works(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: "gamma" in b.run("devices"), what="the third member")
    save(b, "file", 4 * MIB)
    a.stop()
    c.stop()
    eventually(lambda: not b.connected(), what="the end of the connections")
    os.unlink(b.path("file"))
    text = b.run("gc", "--older-than", "0", code=3)
    assert "because of alpha" in text and "retire alpha" not in text, text
    assert "No other computer is an admin" in text, text
    assert "run on alpha: peerfs retire gamma docs" in text and text.count(" MiB ") == 1, text


def a_full_disk_names_the_absent_member(make):
    a, b = make("alpha"), make("beta")
    with small_store(b, "32m") as disk:
        a.create()
        b.join(a.invite())
        save(b, "file", 4 * MIB)
        gc(b)
        a.stop()
        eventually(lambda: not b.connected(), what="the end of the connection")
        os.unlink(b.path("file"))
        fill(disk, 0)
        eventually(lambda: "connect alpha first, then run: peerfs gc" in b.run("status", "docs"),
                   what="the advice")
        text = b.run("status", "docs")
        assert "MiB of old versions cannot be freed because of alpha" in text, text
        assert "peerfs retire" not in text, text


def history_that_fills_the_cache_is_named(make):
    a, b = pair(make, cache_size="4M")
    save(a, "other", 2 * MIB)
    save(b, "mine", 6 * MIB)  # there is no keeper, so this version must stay
    os.unlink(b.path("mine"))
    eventually(lambda: os.path.exists(b.path("other")), what="the other file")
    eventually(lambda: mib(b.status()["space"], "history") == [6], what="the history")
    size = f"{b.status()['space']['history'] * 10 // MIB / 10} MiB"
    b.run("fetch", b.path("other"), code=6)
    assert f"{size} of history leaves too little free space in cache_size (4.0 MiB)" in b.error, \
        b.error
    for text in b.run("status", "docs"), b.run("why", b.path("other")):
        assert f"History (removed files and old versions) takes {size}" in text, text
        assert "peerfs gc docs --older-than 0" in text, text
    gc(b, "--older-than", "0")
    b.run("fetch", b.path("other"))


def a_failed_fetch_names_one_cause(make):
    a, b = pair(make, cache_size="2M")
    keeping.publish(a, b, {"large": 6 * MIB, "small": MIB})
    b.run("fetch", b.path("large"), code=6)
    assert "Its size (6.0 MiB) exceeds cache_size (2.0 MiB)" in b.error, b.error
    assert f"peerfs pin {b.path('large')}" in b.error and "connected" not in b.error, b.error
    text = b.run("why", b.path("large"))
    assert "it is larger than cache_size (2.0 MiB)" in text and "peerfs pin" in text, text
    b.run("pin", b.path("large"))
    b.run("fetch", b.path("large"))
    b.run("fetch", b.path("small"), code=6)
    assert "Files that cannot be evicted leave too little free space" in b.error, b.error
    a.stop()
    eventually(lambda: not b.connected(), what="the end of the connection")
    b.run("fetch", b.path("small"), code=6)
    assert "No computer that is known to have the contents is connected" in b.error, b.error


def the_store_of_a_git_lock_is_not_called_ignored_files(make):
    a = make("alpha")
    a.create()
    subprocess.run(["git", "init", "-q", a.path("repo")], check=True)
    write(a.path("repo", ".git", "index.lock"), b"")
    os.unlink(a.path("repo", ".git", "index.lock"))
    eventually(lambda: a.status()["space"]["ignored"], what="the separate store")
    text = a.run("status", "docs", "--verbose", code=None)
    assert "  ignored files" not in text and "git's lock files" in text, text
