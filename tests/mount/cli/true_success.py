# SPDX-License-Identifier: MIT
"""A command that succeeds has done all its work durably, or says what it has left undone."""

import json
import os
import subprocess
from pathlib import Path

import pytest

from devices import PEERFS, eventually, pair, read, write
from disks import Disk

PHOTO = os.urandom(100_000)


@pytest.mark.parametrize("command", ["export", "restore"])
def a_copy_is_on_its_disk(make, command):
    a = make("alpha")
    a.create()
    usb = Disk(a.home + "-usb")
    write(a.path("photo"), PHOTO)
    a.stop()
    words = ["export", "docs"]
    if command == "restore":
        a.start()
        os.unlink(a.path("photo"))
        words = ["restore", a.path("photo"), "--to"]
    for name in "/good", "/bad":
        os.mkdir(usb.dir + name)
    a.run(*words, usb.dir + "/good")
    usb.replug()
    assert read(usb.dir + "/good/photo") == PHOTO
    usb.fail_writes()
    assert not a.run(*words, usb.dir + "/bad", code=1) and "cannot flush" in a.error


def a_recovery_key_is_on_its_disk(make):
    a = make("alpha")
    a.create()
    usb = Disk(a.home + "-usb")
    with open(usb.dir + "/key", "wb") as key:
        subprocess.check_call([PEERFS, "recovery", "docs", "--print"], env=a.environ, stdout=key)
    printed = read(key.name)
    usb.replug()
    assert read(key.name) == printed and b"Recovery key" in printed


def an_unprinted_recovery_key_is_revoked(make):
    a = make("alpha")
    a.create()
    with open("/dev/full", "wb") as full:
        assert subprocess.call([PEERFS, "recovery", "docs", "--print"], env=a.environ, stdout=full)
    assert a.run("devices").count("admin") == 1


def all_folders_includes_a_missing_one(make):
    a = make("alpha")
    disk = Disk(a.home + "-disk")
    a.run("create", "photos", a.dir + "-photos", "--store", disk.dir + "/store")
    a.create()
    a.stop()
    disk.unplug()
    a.run("daemon", "start")
    assert '"docs"' in a.run("recovery", "--print", "--all", code=3) and '"photos"' in a.error
    for action in "--print", "--revoke":
        assert a.run("invite", "--all", action, code=3) and '"photos"' in a.error


def leaving_names_the_cancelled_purge(make):
    a, b = pair(make)
    a.run("role", b.name, "admin")
    away = make("away")
    away.join(a.invite())
    write(a.path("secret"), b"x")
    eventually(lambda: read(away.path("secret")) == b"x")
    away.stop()
    os.unlink(a.path("secret"))
    a.run("purge", a.path("secret"), "--yes", "--timeout", "1", code=None)
    a.run("leave", "docs")
    assert "purge is cancelled" in a.error


def fsck_reads_the_ignored_files(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"photo\n")
    eventually(lambda: a.json("why", a.path("photo"))["ignored"]["matches"])
    write(a.path("photo"), PHOTO[:20_000])
    store = Path(a.status()["store"])
    a.stop()
    assert "no problems found" in a.run("fsck", "docs")
    assert a.run("fsck", "docs", "--rebuild").count("index: rebuilt") == 2
    pack = max(store.glob("private/packs/*"), key=os.path.getsize)
    write(pack, read(pack)[:9000] + bytes(100) + read(pack)[9100:])
    assert "no problems found" not in a.run("fsck", "docs", code=3) and "/photo" in a.error
    assert json.loads(a.run("fsck", "docs", "--json", code=3))["ignored"]["files_damaged"] == 1
