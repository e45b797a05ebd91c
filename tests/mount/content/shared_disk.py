# SPDX-License-Identifier: MIT
"""Two folders on one small disk: the one that cannot fit costs the other no copy."""

import contextlib
import os
import shutil
import subprocess

import pytest

import keeping
from buckets import Keeper, start_server
from delays import slow_down
from devices import eventually, helper, pair, read, write
from findings import apply_fix
from small_disks import MIB, btrfs, free_bytes, home_with_quota, small_disk
from webpage import Browser, Server

FILM = 2 * MIB
ABOUT_SPACE = {"not_copying", "low_space", "keeper_full", "outgrown", "disk_full"}


@helper
def films_dir(device):
    return device.dir + "-films"


@helper
@contextlib.contextmanager
def two_folders(desk, *others):
    """Let all devices keep "docs" and "films"."""
    try:
        for name, place in ("docs", lambda device: device.dir), ("films", films_dir):
            desk.run("create", name, place(desk), "--keep")
            for device in others:
                device.run("join", desk.run("invite", name, "--print").strip(), place(device),
                           "--keep")
            eventually(lambda n=name: desk.status(n)["safety"]["keepers"] == len(others),
                       what="the keepers")
        yield
    finally:
        for device in desk, *others:
            subprocess.call(["umount", "-l", films_dir(device)], stderr=subprocess.DEVNULL)


@helper
def add_films(desk, size, first=0):
    for number in range(first, first + size // FILM):
        write(f"{films_dir(desk)}/{number}", os.urandom(FILM))


@helper
def await_stop(device):
    eventually(lambda: device.status("films")["no_room"], what="the stop of the films")


@helper
def await_copy(desk, folder):
    """Wait like "peerfs wait --copies", which would fail while the keeper is full."""
    def has_copy():
        desk.run("wait", folder, "--copies", "1", "--timeout", "5", code=None)
        return desk.code == 0

    eventually(has_copy, what=f"a copy of {folder}", pause=0.2)


@helper
def check_new_document(desk):
    write(desk.path("thesis"), os.urandom(MIB))
    await_copy(desk, "docs")


@helper
def space_problems(device, folder):
    """Return the problems about space that people see, by ID."""
    return {p["id"]: p for p in device.status(folder)["problems"]
            if p["id"] in ABOUT_SPACE and "cause" not in p}


@helper
def shown(device):
    return " ".join(device.run("status").split())


@pytest.mark.slow(6)
@pytest.mark.data_loss
@pytest.mark.parametrize("kind", [
    "tmpfs", *(pytest.param(kind, marks=pytest.mark.full) for kind in ("ext4", "btrfs"))])
def documents_get_their_copy_beside_films_that_cannot_fit(make, kind):
    desk, nas = make("desk"), make("nas")
    with small_disk(nas, kind) as disk, two_folders(desk, nas):
        keep_free = shutil.disk_usage(disk.dir).total // 20
        add_films(desk, 44 * MIB)
        await_stop(nas)
        for _ in range(2):
            nas.stop()
            nas.start()
            eventually(lambda: nas.status("films")["connected"], what="the connection")
            await_stop(nas)
        assert disk.free() > keep_free + 3 * MIB
        assert nas.status("films")["keep_room"] < MIB < nas.status("docs")["keep_room"]
        # A small file needs 2.3 MiB of that space, which the document may not leave.
        subtitles = os.urandom(20_000)  # in the folder that has stopped
        write(films_dir(desk) + "/subtitles", subtitles)
        eventually(lambda: os.path.exists(films_dir(nas) + "/subtitles"), what="the name")
        await_copy(desk, films_dir(desk) + "/subtitles")
        check_new_document(desk)
        eventually(lambda: list(space_problems(desk, "films")) == ["keeper_full"], what="a warning")
        assert list(space_problems(nas, "films")) == ["not_copying"]
        assert not space_problems(desk, "docs") and not space_problems(nas, "docs")
        for device in nas, desk:
            eventually(lambda d=device: "have no second copy" in shown(d), what="the amount")
            text = shown(device)
            assert text.count("warning:") + text.count("error:") == 1
            assert "folder does not fit" in text and " gc " not in text
        thesis = read(desk.path("thesis"))
        desk.stop()
        assert read(films_dir(nas) + "/subtitles") == subtitles
        assert read(nas.path("thesis")) == thesis


@pytest.mark.slow(3)
def a_keeper_without_space_confirms_the_files_that_it_has(make):
    desk, laptop = pair(make)
    for device in desk, laptop:
        device.run("keep", "docs", "all")
    desk.await_keeper()
    laptop.run("config", "set", "folder.docs.keep_free", "1000T")
    eventually(lambda: laptop.status()["no_room"], what="the stop")

    def check_own_file(name):
        write(laptop.path(name), os.urandom(FILM))
        eventually(lambda: os.path.exists(desk.path(name)), what="the name")
        await_copy(desk, "docs")
        eventually(lambda: "no second copy" not in shown(desk), what="the count")

    check_own_file("first")
    write(desk.path("missing"), os.urandom(FILM))
    eventually(lambda: "has no second copy" in shown(laptop), what="the missing file")
    assert laptop.json("du", laptop.path("missing"))["local"] == 0
    os.unlink(desk.path("missing"))
    check_own_file("second")


def wait_lets_a_distant_keeper_without_space_check_its_copy(make):
    desk, nas = pair(make)
    nas.run("keep", "docs", "all")
    desk.await_keeper()
    write(desk.path("thesis"), os.urandom(MIB))
    desk.run("wait", "--copies", "1")
    nas.run("config", "set", "folder.docs.keep_free", "1000T")
    nas.stop()
    slow_down(nas, network_ms=200)
    nas.start()
    eventually(lambda: "keeper_full" in space_problems(desk, "docs"), what="the warning")
    eventually(lambda: desk.status()["connected"], what="the connection")
    desk.run("wait", "--copies", "1")


@pytest.mark.slow(5)
def the_message_names_the_deleted_files_that_would_make_room(make):
    desk, nas = make("desk"), make("nas")
    with small_disk(nas, "tmpfs"), two_folders(desk, nas):
        write(desk.path("backup"), os.urandom(14 * MIB))
        await_copy(desk, "docs")
        os.unlink(desk.path("backup"))
        add_films(desk, 14 * MIB)
        await_stop(nas)
        eventually(lambda: "old versions in docs may take" in shown(desk), what="the hint")
        assert "peerfs gc" not in shown(desk)  # "docs" may be another person's folder there.
        eventually(lambda: "peerfs gc docs --older-than" in shown(nas), what="the advice")
        fix = space_problems(nas, "films")["not_copying"]["fixes"][-1]
        assert "--force" not in fix["command"]
        apply_fix(nas, fix)
        await_copy(desk, "films")


@pytest.mark.slow(5)
def the_advised_gc_works_while_new_files_wait_for_the_space(make):
    desk, nas = make("desk"), make("nas")
    with small_disk(nas, "tmpfs"), two_folders(desk, nas):
        write(films_dir(desk) + "/old", os.urandom(14 * MIB))
        await_copy(desk, "films")
        add_films(desk, 14 * MIB)
        await_stop(nas)
        os.unlink(films_dir(desk) + "/old")
        eventually(lambda: "peerfs gc films --older-than 0" in shown(nas), what="the advice")
        apply_fix(nas, space_problems(nas, "films")["not_copying"]["fixes"][-1])
        await_copy(desk, "films")


@pytest.mark.slow(6)
def an_outgrown_laptop_gets_one_note(make):
    desk, nas, laptop = make("desk"), make("nas"), make("laptop")
    with small_disk(laptop, "tmpfs"), two_folders(desk, nas, laptop):
        add_films(desk, 36 * MIB)
        eventually(lambda: list(space_problems(laptop, "films")) == ["outgrown"], what="the note")
        assert "warning:" not in shown(laptop) and "error:" not in shown(laptop)
        eventually(lambda: "on demand, run on laptop" in shown(desk), what="the desktop's note")
        assert "warning:" not in shown(desk)
        assert laptop.status("films")["keeps"]
        [fix] = space_problems(laptop, "films")["outgrown"]["fixes"]
        apply_fix(laptop, fix)
        for device in laptop, desk:
            eventually(lambda d=device: not space_problems(d, "films"), what="the end of the note")


@pytest.mark.slow(5)
def du_and_the_page_name_held_history(make):
    nas, laptop = pair(make)
    nas.run("keep", "docs", "all")
    write(laptop.path("film"), os.urandom(4 * MIB))
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    os.unlink(laptop.path("film"))
    eventually(lambda: not os.listdir(nas.dir), what="the deletion")
    assert "is held" not in nas.run("du", "docs")
    laptop.kill()
    eventually(lambda: not nas.connected(), what="the disconnection")
    nas.run("config", "set", "folder.docs.keep_versions", "0")
    reason = "held because an absent or removed"
    eventually(lambda: f"4.0 MiB is {reason} computer" in " ".join(nas.run("du", "docs").split()),
               what="the held history")
    with Server(nas) as server, Browser() as browser:
        browser.open(server.url)
        browser.wait_for("docs", ".folders")
        browser.activate("Space and transfers")
        browser.wait_for(f"4.0 MiB of earlier versions are {reason} computer", ".space")


@pytest.mark.slow(10)
@pytest.mark.full
def a_folder_in_a_bucket_may_use_the_reserve(make):
    server, desk, nas = start_server(make), make("desk"), make("nas", Keeper)
    with small_disk(nas, "tmpfs"), two_folders(desk, nas):
        nas.use(server)
        add_films(desk, 44 * MIB)
        await_stop(nas)
        write(desk.path("archive"), os.urandom(12 * MIB))  # more than is free
        check_new_document(desk)
        eventually(lambda: not space_problems(nas, "docs"), what="the end of the upload")


@pytest.mark.slow(6)
@pytest.mark.parametrize("is_hidden", [False, pytest.param(True, marks=pytest.mark.full)])
def a_keeper_stops_at_a_quota_and_continues_when_it_is_raised(make, is_hidden):
    desk, nas = make("desk"), make("nas")
    with home_with_quota(nas, is_hidden) as limit, two_folders(desk, nas):
        limit("48M")
        add_films(desk, 48 * MIB)
        if is_hidden:
            eventually(lambda: "because of a quota" in shown(nas), what="the problem")
        else:
            await_stop(nas)
            eventually(lambda: "A quota limits the store's disk to 48.0 MiB" in shown(nas),
                       what="the problem")
            assert free_bytes(nas.home) > 64 * MIB > nas.status("docs")["store_free"] > 4 * MIB
            check_new_document(desk)
        assert "df -h" not in shown(nas)
        limit("none")
        await_copy(desk, "films")
        check_new_document(desk)


@helper
def hurry_collector(device, folder):
    """Without history, a keeper counts what it lacks after a second instead of 30."""
    device.run("config", "set", f"folder.{folder}.keep_versions", "0")


@pytest.mark.slow(5)
@pytest.mark.parametrize("kind, cache_size", [
    ("tmpfs", None), ("tmpfs", "any"), pytest.param("btrfs", None, marks=pytest.mark.full)])
def a_cache_yields_to_a_waiting_keeper(make, kind, cache_size):
    desk, nas, laptop = make("desk"), make("nas"), make("laptop")
    with small_disk(laptop, kind) as disk:
        if kind == "btrfs":  # Subvolumes share their space.
            btrfs("subvolume", "create", laptop.home + "/films")
            laptop.run("config", "set", "folder.films.store", laptop.home + "/films/store")
        if cache_size:
            laptop.run("config", "set", "folder.films.cache_size", cache_size)
        with two_folders(desk, nas, laptop):
            laptop.run("keep", "films", "none")
            hurry_collector(laptop, "docs")
            add_films(desk, 10 * MIB)
            desk.run("wait", "films", "--copies", "1")
            eventually(lambda: laptop.status("films")["safety"]["copies"] == 2, what="the films")
            for name in os.listdir(films_dir(laptop)):
                read(f"{films_dir(laptop)}/{name}")
            assert laptop.json("du", "films")["local"] == 10 * MIB
            size = laptop.status("docs")["keep_room"] + 2 * MIB
            assert size < disk.free()
            if kind == "btrfs":  # It shows new contents late, so the keeper would overshoot.
                btrfs("filesystem", "sync", laptop.home)
                laptop.run("config", "set", "folder.docs.keep_free", str(disk.free()))
                eventually(lambda: laptop.status("docs")["no_room"], what="the stop")
                size = MIB
            write(desk.path("scans"), os.urandom(size))
            eventually(lambda: laptop.json("du", "films")["local"] < 10 * MIB, what="the eviction")
            if kind != "btrfs":  # It takes several commits to free such small extents.
                eventually(lambda: laptop.json("du", "docs")["local"] == size, what="the copy")
            assert laptop.json("du", "films")["local"] > 0


@pytest.mark.slow(3)
def the_reserve_is_silent_and_open_to_the_user(make):
    desk, laptop = make("desk"), make("laptop")
    with small_disk(laptop, "tmpfs") as disk:
        desk.run("create", "docs", desk.dir, "--keep")
        laptop.join(desk.invite())
        os.mkdir(laptop.path("own"))
        laptop.run("keep", laptop.path("own"), "all")
        files = keeping.put(desk, laptop, {"fetched": MIB // 4, "pinned": MIB // 4})
        take = disk.free() - shutil.disk_usage(disk.dir).total // 4  # down to the reserve
        write(laptop.home + "/programs", bytes(take))
        for number in range(9):  # A file needs twice its size until it is sealed.
            write(laptop.path(f"own/{number}"), os.urandom(MIB // 2))
            laptop.run("wait", "docs", "--copies", "1")
            laptop.run("gc", "docs")
        eventually(lambda: laptop.status()["keep_room"] < MIB // 4, what="the reserve")
        laptop.run("fetch", laptop.path("fetched"))
        laptop.run("pin", laptop.path("pinned"))
        laptop.run("wait", "docs", "--pulled")
        for device in desk, laptop:
            assert not space_problems(device, "docs") and not device.status()["streaming"]
        desk.stop()
        assert {name: read(laptop.path(name)) for name in files} == files


def a_fetch_uses_space_that_was_freed_just_before(make):
    desk, laptop = make("desk"), make("laptop")
    with small_disk(laptop, "tmpfs") as disk:
        desk.run("create", "docs", desk.dir, "--keep")
        laptop.join(desk.invite())
        laptop.run("config", "set", "folder.docs.cache_size", "30M")
        files = keeping.put(desk, laptop, {"fetched": 2 * MIB})
        write(laptop.home + "/programs", bytes(disk.free() - 2 * MIB))
        laptop.run("daemon", "restart")  # It measures the disk.
        laptop.run("wait", "docs", "--pulled")
        os.unlink(laptop.home + "/programs")
        laptop.run("fetch", laptop.path("fetched"))
        desk.stop()
        assert read(laptop.path("fetched")) == files["fetched"]


@pytest.mark.slow(3)
def an_explicit_keep_free_is_the_limit_of_a_lone_folder(make):
    desk, nas = make("desk"), make("nas")
    with small_disk(nas, "tmpfs") as disk:
        nas.run("config", "set", "folder.docs.keep_free", "8M")
        desk.create()
        nas.run("join", desk.invite(), nas.dir, "--keep")
        size = disk.free() - 12 * MIB
        write(desk.path("backup"), os.urandom(size))
        eventually(lambda: nas.json("du", "docs")["local"] == size, what="the copy")
        alone = nas.status()["keep_room"]
        assert alone > 2 * MIB
        nas.run("create", "films", films_dir(nas))
        nas.run("umount", "films")
        eventually(lambda: nas.status("docs")["keep_room"] <= alone // 2, what="the reserve")
