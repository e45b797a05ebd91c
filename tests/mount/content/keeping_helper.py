# SPDX-License-Identifier: MIT
"""A helper that is a keeper: "peerfs keep PATH all --helper DEVICE"."""

import glob
import os
import subprocess

from devices import eventually, helper, read
from keeping import enlist, local
from saving import put

MIB = 1 << 20


@helper
def team(make):
    laptop, server = make("laptop"), make("server")
    enlist(laptop, server)
    return laptop, server


def a_small_laptop_relies_on_the_server(make):
    laptop, server = team(make)
    laptop.run("config", "set", "folder.docs.cache_size", "8M")
    files = {f"film{k}": put(laptop, f"film{k}", 6 * MIB) for k in range(4)}
    laptop.run("wait", "docs", "--copies", "1")
    eventually(lambda: local(laptop, "") < 12 * MIB, what="the eviction")
    assert "server: full copy" in laptop.run("why", laptop.path("film0"))
    assert ", helper, full copy, " in laptop.run("peers")
    assert laptop.status()["safety"]["copies"] == 1
    assert "all are here" in server.run("status", "--verbose", "docs", code=None)
    laptop.run("evict", "docs")
    assert local(laptop, "") == 0

    server.run("leave", "docs", code=13)
    assert "this helper keeps a full copy" in server.error
    server.run("config", "set", "folder.docs.cache_size", "4M")
    server.kill()
    laptop.stop()
    server.run("daemon", "start")
    laptop.start()
    eventually(lambda: laptop.connected() == 1, what="the session")
    put(laptop, "more", 2 * MIB)
    laptop.run("wait", "docs", "--copies", "1", code=4)
    assert "server is full" in laptop.error
    assert "server cannot store more" in laptop.run("status", code=None)
    laptop.run("evict", laptop.path("more"), code=None)
    assert local(laptop, "more") == 2 * MIB
    server.run("config", "set", "folder.docs.cache_size", "1G")
    eventually(lambda: laptop.status()["safety"]["copies"] == 1, what="the promise")

    laptop.run("keep", "docs", "none", "--helper", "server")
    laptop.run("evict", "docs", code=13)
    eventually(lambda: not server.status()["keeps"], what="the withdrawal")
    server.run("leave", "docs", code=13)
    assert "no connected computer has" in server.error
    assert all(read(laptop.path(name)) == contents for name, contents in files.items())


def removing_the_server_needs_another_copy(make):
    laptop, server = team(make)
    contents = put(laptop, "evicted", MIB)
    put(laptop, "here", MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", laptop.path("evicted"))
    server.stop()
    eventually(lambda: not laptop.connected(), what="the disconnection")
    for command in ("retire", "revoke"):
        laptop.run(command, "server", code=13)
        assert "the only copy of 1 file." in laptop.error
    laptop.run("keep", "docs", "none", "--helper", "server")
    laptop.run("retire", "server", code=13)
    assert "peerfs keep docs all && peerfs wait docs --pulled" in laptop.error
    server.run("daemon", "start")
    eventually(laptop.connected, what="the connection")
    said = laptop.run("retire", "server")
    assert "only encrypted data" in said and "secrets" not in said and "only copy" not in said
    assert read(laptop.path("evicted")) == contents


def a_forced_removal_counts_the_files(make):
    laptop, server = team(make)
    put(laptop, "evicted", MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    assert "may have the only copy of 1 file " in laptop.run("retire", "server", "--force")
    eventually(lambda: "It kept a full copy" in server.run("status", code=None), what="the notice")


def a_reset_server_is_filled_again(make):
    laptop, server = team(make)
    put(laptop, "kept", MIB)
    put(laptop, "evicted", MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", laptop.path("evicted"))
    invitation = laptop.invite("--role", "helper")
    laptop.run("pause")
    server.run("leave", "docs", "--force")
    laptop.run("resume")
    server.run("join", invitation)
    eventually(lambda: [f["path"] for f in laptop.status()["unavailable_files"]] == ["evicted"],
               what="the new promise")
    assert laptop.json("du", laptop.path("kept"))["copies"] == 1
    assert server.status()["pack_bytes"] >= MIB


def lost_packs_end_the_promise(make):
    laptop, server = team(make)
    put(laptop, "evicted", MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    store = server.status()["store"]
    server.stop()
    packs = glob.glob(os.path.join(store, "packs", "*"))
    assert packs
    for pack in packs:
        os.unlink(pack)
    server.run("daemon", "start")
    eventually(lambda: laptop.json("du", laptop.path("evicted"))["copies"] == 0,
               what="the withdrawal")


def a_full_disk_excludes_files(make):
    laptop, server = make("laptop"), make("server")
    stores = os.path.join(server.home, "data", "folders")
    os.makedirs(stores, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=48M,mode=700", "tmpfs", stores])
    try:
        server.run("config", "set", "folder.docs.keep_free", "20M")
        enlist(laptop, server)
        contents = put(laptop, "report", 2 * MIB)
        laptop.run("wait", "docs", "--copies", "1")
        laptop.run("evict", "docs")
        put(laptop, "film", 30 * MIB)
        laptop.run("wait", "docs", "--copies", "1", code=4)
        laptop.run("evict", "docs", code=None)
        assert local(laptop, "film") == 30 * MIB and local(laptop, "report") == 0
        assert read(laptop.path("report")) == contents
    finally:
        server.stop()
        subprocess.call(["umount", "-l", stores])


def bad_requests_are_explained(make):
    laptop, server = team(make)
    os.mkdir(laptop.path("dir"))
    laptop.run("keep", laptop.path("dir"), "all", "--helper", "server", code=2)
    assert "whole folder" in laptop.error
    laptop.run("keep", "docs", "all", "--helper", "laptop", code=10)
    assert "not a helper" in laptop.error
