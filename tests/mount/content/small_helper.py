# SPDX-License-Identifier: MIT
"""A helper with little space, and "peerfs wait --helper"."""

import os
import subprocess

from devices import eventually, helper, pair, read
from saving import put

MIB = 1 << 20


@helper
def enlist(admin, server):
    server.run("join", admin.invite("--role", "helper"))
    eventually(lambda: server.connected() >= 1, what="the session")


def the_laptop_can_be_closed(make):
    laptop, desktop = pair(make)
    laptop.run("wait", "docs", "--helper", code=4)
    assert "--role helper" in laptop.error
    server = make("server")
    server.run("config", "set", "folder.docs.cache_size", "6M")
    enlist(laptop, server)
    eventually(lambda: desktop.connected() == 2, what="all sessions")
    desktop.stop()
    contents = put(laptop, "report", 2 * MIB)
    laptop.run("wait", "docs", "--helper")

    server.kill()
    server.run("daemon", "start")
    put(laptop, "film", 12 * MIB)
    laptop.run("wait", "docs", "--helper", code=4)
    assert "server: that helper is full" in laptop.error
    assert "this helper is full" in server.run("status", code=None)
    assert server.status()["pack_bytes"] <= 7 * MIB
    laptop.run("wait", laptop.path("report"), "--helper")
    laptop.stop()
    desktop.start()
    eventually(lambda: read(desktop.path("report")) == contents, what="the contents")


def a_restart_holds_only_what_was_acknowledged(make):
    laptop, server = make("laptop"), make("server")
    server.run("config", "set", "folder.docs.cache_size", "8M")
    laptop.create()
    enlist(laptop, server)
    put(laptop, "draft", 4 * MIB)
    eventually(lambda: server.status()["pack_bytes"] >= 4 * MIB, what="the draft")
    contents = put(laptop, "report", 2 * MIB)
    laptop.run("wait", laptop.path("report"), "--helper")
    server.kill()
    server.run("daemon", "start")
    put(laptop, "film", 4 * MIB)
    laptop.run("wait", laptop.path("film"), "--helper")
    put(laptop, "more", 4 * MIB)
    laptop.run("wait", laptop.path("more"), "--helper", code=4)

    desktop = make("desktop")
    desktop.join(laptop.invite())
    eventually(lambda: desktop.connected() == 2 and os.path.exists(desktop.path("report")),
               what="the desktop")
    laptop.stop()
    assert read(desktop.path("report")) == contents


def a_full_disk_keeps_its_members(make):
    laptop, server = make("laptop"), make("server")
    stores = os.path.join(server.home, "data", "folders")
    os.makedirs(stores, exist_ok=True)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=64M,mode=700", "tmpfs", stores])
    try:
        server.run("config", "set", "folder.docs.keep_free", "30M")
        laptop.create()
        enlist(laptop, server)
        put(laptop, "film", 40 * MIB)
        laptop.run("wait", "docs", "--helper", code=4)
        space = os.statvfs(stores)
        assert space.f_bavail * space.f_frsize >= 28 * MIB
        put(laptop, "note", 10)
        laptop.run("wait", "docs", "--pushed")
        assert "dropped" not in server.log_text()
    finally:
        server.stop()
        subprocess.call(["umount", "-l", stores])


def folders_share_the_total(make):
    laptop, server = make("laptop"), make("server")
    server.run("config", "set", "device.total_cache_size", "8M")
    laptop.create()
    enlist(laptop, server)
    assert server.status()["cache_size"] == 8 * MIB
    other = make("other")
    other.folder_name = "team"
    other.create()
    server.run("join", other.invite("--role", "helper"))
    assert [server.status(name)["cache_size"] for name in ("docs", "team")] == [4 * MIB] * 2
    put(laptop, "film", 10 * MIB)
    laptop.run("wait", "docs", "--helper", code=4)
    put(other, "report", 2 * MIB)
    other.run("wait", "team", "--helper")
    server.run("config", "set", "folder.team.cache_size", "3M")
    assert server.status("team")["cache_size"] == 3 * MIB


def a_helper_does_not_call_a_single_copy_safe(make):
    laptop, server = make("laptop"), make("server")
    server.run("config", "set", "folder.docs.cache_size", "1M")
    laptop.create()
    put(laptop, "film", 4 * MIB)
    laptop.run("keep", "docs", "all")
    enlist(laptop, server)
    eventually(lambda: server.status()["safety"]["copies"] == 1, what="the keeper's promise")
    assert not server.status()["safety"]["safe"]
    assert "and safe" not in server.run("status")
