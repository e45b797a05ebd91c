# SPDX-License-Identifier: MIT
"""A version that a restore has replaced unread comes back with the device that has it."""

import json
import os
import random
import re
import shutil
import subprocess

import pytest

from devices import eventually, helper, read, write
from freedesktop import files, meet, put, trash
from git_workload import git, tips
from hangs import stopped
from shims import imitate

pytestmark = pytest.mark.devices
OLD, NEW, LATER = (random.Random(seed).randbytes(100_000) for seed in range(3))
BOTH = [("dir/book", OLD), ("dir/book (lap)", NEW)]


@helper
def household(make, *others):
    """Make devices that fetch only what they read.  All of them have dir/book."""
    devices = [make(name) for name in ("desk", "lap", *others)]
    for device in devices:
        device.run("config", "set", "folder.docs.working_set", "0")
    devices[0].create()
    for device in devices[1:]:
        device.join(devices[0].invite())
    put(devices[0], "dir/book", data=OLD)
    meet(*devices)
    assert all(read(device.path("dir/book")) == OLD for device in devices)
    return devices


@helper
def switch_off(desk, lap, *others):
    meet(lap, desk, *others)
    lap.run("pause")
    eventually(lambda: desk.connected() <= len(others), what="the disconnection")


@helper
def lose_an_edit(desk, lap, *others):
    write(lap.path("dir/book"), NEW)
    switch_off(desk, lap, *others)
    desk.run("retire", "lap")


@helper
def await_failed_download(desk):
    eventually(lambda: any("this computer" in p["text"] and "cannot fetch" in p["text"]
                           for p in desk.status()["problems"]), what="the failed download")


@helper
def fail_to_download(desk, nas, *how):
    """Let desk want all files, and ask a keeper that lacks the last changes too."""
    nas.run("keep", "docs", "all", code=None)
    desk.await_keeper()
    desk.run(*how, code=None)
    await_failed_download(desk)


@helper
def come_back(desk, lap, *options):
    lap.run("resume")
    eventually(lambda: lap.status()["retired"], what="the news")
    lap.join(desk.invite(*options))


@helper
def expect(wanted, *devices):
    def listing(device):
        return sorted((re.sub(r"\(conflict (\w+) .*\)", r"(\1)", path), data)
                      for path, data in files(device).items())

    for device in devices:
        eventually(lambda: listing(device) == wanted, what=f"the files of {device.name}")


@helper
def make_checkpoints(desk):
    for number in range(2):
        os.setxattr(desk.dir, "user.round", bytes([number]))
        before = desk.status()["checkpoints"]["latest"]
        desk.run("gc", "docs", "--older-than", "0", code=None)
        eventually(lambda: desk.status()["checkpoints"]["latest"] > before, what="a checkpoint")


@helper
def skip_days(days, *devices):
    for device in devices:
        device.stop()
        shift = os.path.join(device.home, "data", "shift")
        os.symlink(str(days * 86400), shift)
        imitate(device, clock=shift).start()


def it_comes_back_once(make):
    desk, lap = household(make)
    os.chmod(lap.path("dir/book"), 0o640)
    lose_an_edit(desk, lap)
    assert "1 newer version will come back" in desk.run("restore", "--unreadable", "docs")
    come_back(desk, lap)
    expect(BOTH, lap, desk)
    [conflict] = desk.json("conflicts")["conflicts"]
    assert os.stat(desk.dir + conflict["path"]).st_mode & 0o777 == 0o640
    desk.run("resolve", desk.path("dir/book"), "--keep", "desk")
    meet(desk, lap)
    lap.stop()
    lap.start()
    meet(desk, lap)
    expect(BOTH[:1], lap, desk)


@pytest.mark.slow(3)
@pytest.mark.parametrize("restores_first", [False, True])
def it_blocks_nothing_meanwhile(make, restores_first):
    desk, lap, nas, away = household(make, "nas", "away")
    away.stop()
    write(lap.path("dir/book"), NEW)
    switch_off(desk, lap, nas)
    if restores_first:
        assert desk.json("restore", "--unreadable", "docs")["conflicts"] == 1
    desk.run("retire", "lap")
    for device in desk, nas:
        device.run("keep", "docs", "all")
    answer = desk.json("restore", "--unreadable", "docs")
    assert (answer["awaited"], answer["conflicts"]) == (1, 0)
    assert answer["removed_copies"] == int(restores_first)
    meet(desk, nas)
    for device in desk, nas:
        device.run("wait", "docs", "--copies", "1")
        device.run("wait", "docs", "--pulled")
        eventually(lambda: device.status()["safety"]["safe"], what="safety")
        names = subprocess.check_output(["tar", "cvf", device.home + "/tar", "dir"], cwd=device.dir)
        assert names.split() == [b"dir/", b"dir/book"]
    pid = nas.pid()
    nas.stop()
    eventually(lambda: nas.ended(pid), what="the daemon's end")
    nas.run("export", "docs", nas.home + "/export")
    assert os.listdir(nas.home + "/export/dir") == ["book"]
    nas.start()
    come_back(desk, lap)
    expect(BOTH, lap, desk, nas)


@pytest.mark.slow(2)
@pytest.mark.parametrize("checkpoint", [False, True])
def it_comes_back_after_months_of_other_work(make, checkpoint):
    desk, lap = household(make)
    names = "moved", "saved", "trashed", "gone/file"
    put(desk, *names, data=OLD)
    meet(desk, lap)
    put(lap, *names, data=NEW)
    lose_an_edit(desk, lap)
    desk.run("restore", "--unreadable", "docs")
    os.rename(desk.path("moved"), desk.path("dir/moved"))
    write(desk.path("tmp"), LATER)
    os.rename(desk.path("tmp"), desk.path("saved"))
    trash(desk, "trashed")
    shutil.rmtree(desk.path("gone"))
    skip_days(90, desk, lap)
    if checkpoint:
        make_checkpoints(desk)
    come_back(desk, lap)
    expect(BOTH + [("dir/moved", OLD), ("dir/moved (lap)", NEW), ("gone/file (lap)", NEW),
                   ("saved", LATER), ("saved (lap)", NEW), ("trashed (lap)", NEW)], lap, desk)
    assert bool(lap.status()["checkpoints"]["latest"]) == checkpoint


@pytest.mark.slow(2)
def two_devices_restore_at_once(make):
    desk, lap, nas = household(make, "nas")
    lose_an_edit(desk, lap, nas)
    switch_off(desk, nas)
    for device in desk, nas:
        assert device.json("restore", "--unreadable", "docs")["awaited"] == 1
    nas.run("resume")
    meet(desk, nas)
    expect(BOTH[:1], desk, nas)
    come_back(desk, lap)
    expect(BOTH, lap, desk, nas)


@pytest.mark.slow(2)
@pytest.mark.parametrize("checkpoint", [False, True])
def the_author_fetches_the_part_that_it_never_had(make, checkpoint):
    desk, lap = household(make)
    start = random.Random(4).randbytes(3 << 20)
    write(desk.path("log"), start)
    meet(desk, lap)
    with open(lap.path("log"), "ab") as log:
        log.write(NEW)
    switch_off(desk, lap)
    assert lap.json("du", lap.path("log"))["local"] < len(start)
    desk.run("retire", "lap")
    desk.run("restore", desk.path("log"))
    if checkpoint:
        make_checkpoints(desk)
    come_back(desk, lap)
    expect(BOTH[:1] + [("log", start), ("log (lap)", start + NEW)], desk)


def an_ordinary_restore_awaits_it_too(make):
    desk, lap = household(make)
    lose_an_edit(desk, lap)
    desk.run("restore", desk.path("dir/book"))
    come_back(desk, lap)
    expect(BOTH, lap, desk)


def the_restoring_device_acts_for_the_author(make):
    desk, lap = household(make)
    lose_an_edit(desk, lap)
    desk.run("restore", "--unreadable", "docs")
    come_back(desk, lap, "--role", "reader")
    expect(BOTH, lap, desk)


def a_reader_keeps_it_until_it_may_write(make):
    desk, lap = household(make)
    lose_an_edit(desk, lap)
    desk.run("restore", desk.path("dir/book"))  # after this form, the desk does not fetch it
    come_back(desk, lap, "--role", "reader")
    expect(BOTH[:1], lap)
    lap.run("gc", "docs", "--older-than", "0", "--force", code=None)
    desk.run("role", "lap", "writer")
    expect(BOTH, lap, desk)


def an_author_without_its_store_adds_no_unreadable_file(make):
    desk, lap = household(make)
    lose_an_edit(desk, lap)
    desk.run("restore", "--unreadable", "docs")
    lap.run("leave", "docs", "--force", "--yes")
    lap.join(desk.invite())
    lap.run("resume")
    meet(desk, lap)
    assert os.listdir(desk.path("dir")) == ["book"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("meanwhile", ["nothing", "commit", "pack"])
def a_repository_gets_its_branches_back(make, meanwhile):
    desk, lap = household(make)
    here, there = desk.path("dir"), lap.path("dir")
    put(desk, *(f"dir/{number}" for number in range(20)))
    git(here, "init", "-b", "main")
    git(here, "add", ".")
    git(here, "commit", "-m", "long reflog " * 100)
    for number in range(5):
        git(here, "branch", str(number) * 200)
    git(here, "pack-refs", "--all")
    meet(desk, lap)
    put(lap, "dir/new")
    git(there, "add", "new")
    git(there, "commit", "-m", "newer")
    git(there, "pack-refs", "--all")
    wanted = set(tips(there).values())
    switch_off(desk, lap)
    desk.run("retire", "lap")
    assert desk.json("restore", "--unreadable", "docs")["awaited"] == 4
    git(here, "fsck")
    assert set(tips(here).values()) != wanted
    if meanwhile != "nothing":
        git(here, "commit", "--allow-empty", "-m", "meanwhile")
    if meanwhile == "pack":
        git(here, "pack-refs", "--all")
    wanted |= set(tips(here).values())
    come_back(desk, lap)
    eventually(lambda: set(tips(here).values()) == wanted, what="the branches")
    meet(desk, lap)
    git(here, "fsck")
    assert [c["kind"] for c in desk.json("conflicts")["conflicts"]] == ["git"]
    assert meanwhile != "nothing" or git(here, "ls-files", "new") == "new\n"


@pytest.mark.slow(2)
def a_half_written_git_object_is_not_restored(make):
    desk, lap = household(make)
    digest = "0123abcd" * 8
    objects = [f"dir/.git/objects/pack/pack-{digest}.pack", f"dir/.git/objects/01/{digest[2:40]}",
               f"bare/lfs/objects/01/23/{digest}"]
    others = [f"dir/{digest}", f"dir/.git/logs/refs/heads/{digest}", "dir/.git/objects/info/packs"]
    git(lap.path("dir"), "init", "--template=")
    git(lap.dir, "init", "--template=", "--bare", "bare")
    put(lap, *objects, *others, data=NEW[:500])
    meet(lap, desk)
    put(lap, *objects, *others, "new", data=NEW)
    switch_off(desk, lap)
    desk.run("retire", "lap")
    assert "returned 3 files" in desk.run("restore", "--unreadable", "docs", code=3)
    assert "1 unreadable file, such as new:" in desk.error
    assert "3 git objects" in desk.error
    assert [os.path.getsize(desk.path(path)) for path in objects] == [len(NEW)] * 3
    assert [read(desk.path(path)) for path in others] == [NEW[:500]] * 3
    answer = json.loads(desk.run("restore", "--unreadable", "--json", desk.path("bare"), code=3))
    assert answer["failed"] == answer["git_objects"] == 1
    assert answer["first_failed"] == answer["first_git_object"] == objects[2]
    come_back(desk, lap)
    eventually(lambda: all(read(desk.path(path)) == NEW for path in objects), what="the objects")


@helper
def save_unread(device):
    write(device.path("dir/saved"), LATER)
    subprocess.run(["mv", "saved", "book"], cwd=device.path("dir"), check=True)  # It reads nothing.


@pytest.mark.data_loss
@pytest.mark.slow(2)
@pytest.mark.parametrize("how", [("keep", "docs", "all"), ("pin", "docs")], ids=["keep", "pin"])
def a_save_keeps_an_edit_that_the_connected_keeper_lacks(make, how):
    desk, lap, nas = household(make, "nas")
    write(lap.path("dir/book"), NEW)
    switch_off(desk, lap, nas)
    fail_to_download(desk, nas, *how)
    save_unread(desk)
    lap.run("resume")
    expect([("dir/book", LATER), ("dir/book (lap)", NEW)], desk, lap)


@pytest.mark.data_loss
@pytest.mark.slow(2)
def a_save_keeps_an_edit_before_the_keeper_has_said_that_it_lacks_it(make):
    desk, lap, nas = household(make, "nas")
    write(lap.path("dir/book"), NEW)
    switch_off(desk, lap, nas)
    nas.run("keep", "docs", "all", code=None)
    desk.await_keeper()
    save_unread(desk)
    lap.run("resume")
    expect([("dir/book", LATER), ("dir/book (lap)", NEW)], desk, lap)


@pytest.mark.data_loss
@pytest.mark.slow(12)
def a_save_keeps_the_edit_of_a_lost_device_that_seems_connected(make):
    desk, lap = household(make)
    write(lap.path("dir/book"), NEW)
    meet(lap, desk)
    with stopped(lap):
        desk.run("keep", "docs", "all", code=None)
        await_failed_download(desk)
        save_unread(desk)
    expect([("dir/book", LATER), ("dir/book (lap)", NEW)], desk, lap)


@pytest.mark.slow(2)
def a_save_replaces_an_edit_that_its_author_can_supply(make):
    desk, lap = household(make)
    write(lap.path("dir/book"), NEW)
    meet(lap, desk)
    save_unread(desk)
    meet(desk, lap)
    expect([("dir/book", LATER)], desk, lap)


@pytest.mark.slow(2)
@pytest.mark.parametrize("keepers", [(), ("nas",)], ids=["alone", "with_a_keeper"])
def the_advice_for_a_lost_commit_gives_a_valid_repository(make, keepers):
    desk, lap, *others = household(make, *keepers)
    here, there = desk.path("dir"), lap.path("dir")
    git(here, "init", "--template=", "-b", "main")
    git(here, "add", ".")
    git(here, "commit", "-m", "older")
    wanted = tips(here)
    meet(desk, lap)
    put(lap, "dir/new", data=NEW)
    git(there, "add", "new")
    git(there, "commit", "-m", "newer")
    git(there, "branch", "topic")
    meet(lap, desk)
    desk.run("restore", "--unreadable", desk.path("dir/new"))
    assert "did not check 1 file" in desk.error
    switch_off(desk, lap, *others)
    for nas in others:
        fail_to_download(desk, nas, "keep", "docs", "all")
    desk.run("restore", "--unreadable", "docs", code=3)
    path, time = re.search(r"peerfs restore (\S+) --at (\S+) --to", desk.error).groups()
    copy = os.path.join(desk.home, "copy")
    os.mkdir(copy)
    desk.run("restore", path, "--at", time, "--to", copy)
    shutil.rmtree(path)
    shutil.move(os.path.join(copy, ".git"), path)
    git(here, "fsck")
    assert tips(here) == wanted


@pytest.mark.full
def a_lost_device_that_seems_connected_is_no_success(make):
    desk, lap = household(make)
    put(lap, "added", "dir/book", data=NEW)
    meet(lap, desk)
    with stopped(lap):
        answer = json.loads(desk.run("restore", "--unreadable", "--json", "docs", code=3))
    assert answer["restored"] == answer["unchecked"] + answer["failed"] == 1
