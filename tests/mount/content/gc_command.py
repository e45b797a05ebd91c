# SPDX-License-Identifier: MIT
"""peerfs gc frees what it says, and status and du explain the space in a store."""

import json
import os
import random
import subprocess

from devices import eventually, helper, pair, read, write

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
    for text in a.run("status", "docs"), a.run("du", a.dir):
        assert "MiB  history" in text and "cannot be evicted: too few keepers" in text, text
    assert a.run("du", "--local", a.dir) == f"2.0 MiB\t{a.dir}\n"
    assert "space" not in a.json("du", a.path("kept"))

    text = a.run("gc")
    assert "of history is too recent" in text and "peerfs gc docs --older-than 0" in text, text
    assert gc(a, "--older-than", "1h")["versions"] == 0
    dry = gc(a, "--older-than", "0", "--dry-run")
    assert (dry["dry_run"], dry["freed"] // MIB) == (True, 4), dry
    assert packs_bytes(a) // MIB == 6

    done = gc(a, "--older-than", "0")
    assert done["freed"] // MIB == 4 and mib(done["space"], "current", "history") == [2, 0], done
    assert packs_bytes(a) // MIB == 2 and read(a.path("kept")) == kept
    assert a.run("gc", a.dir).startswith("docs: nothing was freed\n")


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
    a.run("wait", a.dir)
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
        assert "peerfs retire beta docs" in text, text

    a.run("retire", "beta", "docs")
    assert gc(a)["retained"]["members"] == []
    assert packs_bytes(a) // MIB == 0


def waits_for_a_connected_member(make):
    a, _ = pair(make)
    save(a, "file", 4 * MIB)
    assert gc(a)["space"]["recent_writes"] // MIB == 0
    os.unlink(a.path("file"))
    assert gc(a, "--older-than", "0")["freed"] // MIB == 4
    assert packs_bytes(a) // MIB == 0
