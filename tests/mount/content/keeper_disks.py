# SPDX-License-Identifier: MIT
"""A keeper counts only while its disk works, and the other devices name its trouble."""

import contextlib
import errno
import glob
import os
import shutil

import pytest

from buckets import keeper_and_laptop, start_server
from devices import PEERFS, eventually, helper, read, write
from disks import Disk
from findings import await_problem, expect_problem
from reports import problems
from terminal import Terminal
from webpage import Browser, Server

MIB = 1 << 20
PHOTO = os.urandom(3 * MIB)


def share(laptop, contents=PHOTO):
    write(laptop.path("photo"), contents)
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")


@helper
def household(make, role="writer", contents=PHOTO):
    laptop, nas = make("laptop"), make("nas")
    disk = Disk(nas.home + "-disk")
    nas.run("config", "set", "folder.docs.store", disk.dir + "/store")
    laptop.create()
    if role == "helper":
        nas.run("join", laptop.invite("--role", role))
        laptop.run("keep", "docs", "all", "--helper", "nas")
    else:
        nas.join(laptop.invite())
        nas.run("keep", "docs", "all")
    share(laptop, contents)
    return laptop, nas, disk


def local(laptop):
    return laptop.json("du", laptop.path("photo"))["local"]


def pack(disk):
    return max(glob.glob(disk.dir + "/store/packs/*"), key=os.path.getsize)


def check_keeps_last_copy(laptop, key, severity, cause):
    laptop.run("config", "set", "folder.docs.cache_size", "1M")
    assert cause in await_problem(laptop, key, severity)["text"]
    assert local(laptop) == len(PHOTO)


@pytest.mark.parametrize("role", ["writer", "helper"])
def a_dead_disk_stops_evictions(make, role):
    laptop, nas, disk = household(make, role)
    disk.die()
    check_keeps_last_copy(laptop, "keeper_stopped", "error", "nas has stopped")
    assert "nas: full copy, but its store has failed" in laptop.run("why", laptop.path("photo"))
    nas.kill()
    laptop.run("daemon", "restart")
    assert "keeper_stopped" in problems(laptop) and not laptop.status()["safety"]["safe"]
    nas.unmount()
    disk.replug()
    nas.run("daemon", "start")
    eventually(lambda: local(laptop) <= MIB, what="the eviction")
    assert read(laptop.path("photo")) == PHOTO and "keeper_stopped" not in problems(laptop)


@pytest.mark.parametrize("writer", ["laptop", "nas"])
def a_dead_disk_counts_in_no_folder(make, writer):
    laptop, nas, disk = household(make)
    laptop.run("create", "busy", laptop.dir + "-busy")
    nas.run("join", laptop.run("invite", "busy", "--print").strip(), nas.dir + "-busy", "--keep",
            "--store", disk.dir + "/busy")
    nas.run("wait", "--pulled")
    eventually(lambda: laptop.status()["safety"]["safe"], what="the confirmation")
    path = (nas if writer == "nas" else laptop).dir + "-busy/new"
    with contextlib.suppress(OSError), open(path, "wb") as new:
        disk.shut_down()
        new.write(os.urandom(5000))
    eventually(lambda: "keeper_stopped" in problems(laptop), what="the idle folder's error")
    assert not laptop.status()["safety"]["safe"]


@pytest.mark.slow(2)
@pytest.mark.parametrize("trouble", ["keeper_stopped", "keeper_full"])
def enter_gives_up_no_full_copy_for_a_keeper_in_trouble(make, trouble):
    laptop, nas, disk = household(make)
    desk = make("desk")
    desk.run("join", laptop.invite(), desk.dir, "--keep")
    desk.await_keeper()
    desk.run("wait", "docs", "--copies", "1")
    if trouble == "keeper_stopped":
        disk.shut_down()
    else:
        nas.run("config", "set", "folder.docs.keep_free", "1G")
    laptop.run("keep", "docs", "all")
    contents = os.urandom(5000)
    write(laptop.path("new"), contents)
    eventually(lambda: read(desk.path("new")) == contents, what="the new file")
    eventually(lambda: trouble in problems(desk), what="the trouble")
    eventually(lambda: desk.json("du", desk.dir)["keepers"] == 2, what="both other keepers")
    desk.run("wait", "docs", "--copies", "1")
    for command in "evict", "leave":
        terminal = Terminal(desk, command, "docs")
        assert terminal.question().endswith("[y/N] ") and "on 1 other computer" in terminal.text
        terminal.answer("").finish(1)
    assert desk.status()["keeps"]


@pytest.mark.slow(2)
def enter_gives_up_no_copy_that_nobody_has_confirmed(make):
    laptop, nas, _ = household(make)
    nas.run("config", "set", "folder.docs.keep_free", "1G")
    laptop.run("keep", "docs", "all")
    write(laptop.path("new"), os.urandom(5000))
    await_problem(laptop, "keeper_full", "warning")
    terminal = Terminal(laptop, "evict", "docs")
    assert terminal.question().endswith("[y/N] ") and "No other computer has" in terminal.text
    terminal.answer("").finish(1)
    assert laptop.status()["keeps"]


def no_wait_succeeds_without_the_disk(make):
    _, nas, disk = household(make)
    nas.stop()
    disk.unplug()
    nas.run("daemon", "start")
    for goal in [], ["--pulled"], ["--copies", "1"]:
        nas.run("wait", *goal, code=4)
        assert "not open" in nas.error, nas.error


def a_missing_pack_is_fetched_after_a_restart(make):
    laptop, nas, disk = household(make)
    os.unlink(pack(disk))
    laptop.run("evict", "docs", code=None)
    assert laptop.code and local(laptop) == len(PHOTO)
    assert "lost files" in await_problem(laptop, "keeper_stopped", "error")["text"]
    nas.run("daemon", "restart")
    eventually(lambda: os.listdir(disk.dir + "/store/packs"), what="a new pack")
    eventually(lambda: os.path.getsize(pack(disk)) > len(PHOTO), what="the new copy")
    eventually(lambda: laptop.status()["safety"]["safe"], what="the confirmation")


def a_pack_is_lost_while_the_daemon_is_off(make):
    """It has only one block, so a sample is unlikely to find the loss."""
    laptop, nas, disk = household(make, contents=PHOTO[:5000])
    nas.stop()
    first = pack(disk)
    write(first[:-1] + str(int(first[-1]) + 1), b"")
    nas.start()
    write(laptop.path("film"), PHOTO)
    laptop.run("wait", "docs", "--copies", "1")
    nas.stop()
    os.unlink(first)
    nas.run("daemon", "start")
    await_problem(laptop, "keeper_stopped", "error")
    laptop.run("evict", "docs", code=None)
    assert laptop.code and local(laptop) == 5000
    assert "lost files" in await_problem(laptop, "keeper_stopped", "error")["text"]


@pytest.mark.parametrize("daemon", ["running", "stopped"])
def a_short_pack_is_fetched_again(make, daemon):
    """An interrupted restore leaves one.  A sample is unlikely to find its one lost block."""
    laptop, nas, disk = household(make)
    nas.stop()
    first = pack(disk)
    write(first[:-1] + str(int(first[-1]) + 1), b"")
    nas.start()
    write(laptop.path("later"), os.urandom(5000))
    laptop.run("wait", "docs", "--copies", "1")
    if daemon == "stopped":
        nas.stop()
    os.truncate(first, os.path.getsize(first) - 1)
    nas.run("daemon", "start")
    if daemon == "stopped":
        await_problem(laptop, "keeper_stopped", "error")
    laptop.run("evict", "docs", code=None)
    assert laptop.code and local(laptop) == len(PHOTO)
    assert "lost files" in await_problem(laptop, "keeper_stopped", "error")["text"]
    nas.run("daemon", "restart")
    eventually(lambda: local(nas) == len(PHOTO), what="the new copy")
    laptop.stop()
    assert read(nas.path("photo")) == PHOTO


def leaving_checks_the_keeper(make):
    laptop, nas, disk = household(make)
    laptop.run("role", "nas", "admin")
    os.unlink(pack(disk))
    laptop.run("leave", "docs", code=13)
    assert "keeper_stopped" in problems(laptop)
    nas.run("daemon", "restart")
    eventually(lambda: local(nas) == len(PHOTO) and laptop.status()["safety"]["safe"],
               what="the new copy")
    laptop.run("leave", "docs")
    assert read(nas.path("photo")) == PHOTO


@pytest.mark.parametrize("role", ["writer", "helper"])
def leaving_checks_a_member_that_is_no_keeper(make, role):
    laptop, nas, away = make("laptop"), make("nas"), make("away")
    laptop.create()
    away.join(laptop.invite())
    laptop.run("role", "away", "admin")
    away.stop()
    write(laptop.path("photo"), PHOTO)

    def copy():
        if role == "helper":
            laptop.run("wait", "docs", "--helper")
        else:
            eventually(lambda: read(nas.path("photo")) == PHOTO)
            nas.run("pin", "docs")
            nas.run("wait", "--pulled")

    if role == "helper":
        nas.run("join", laptop.invite("--role", role))
    else:
        nas.join(laptop.invite("--role", role))
    copy()
    os.unlink(max(glob.glob(nas.status()["store"] + "/packs/*"), key=os.path.getsize))
    laptop.run("leave", "docs", code=13)
    nas.stop()
    nas.run("daemon", "start")
    copy()
    laptop.run("leave", "docs")


def a_member_flushes_what_a_leaver_relies_on(make):
    laptop, desktop = make("laptop"), make("desktop")
    disk = Disk(desktop.home + "-disk")
    desktop.run("config", "set", "folder.docs.store", disk.dir + "/store")
    desktop.create()
    laptop.join(desktop.invite())
    write(laptop.path("photo"), PHOTO)
    eventually(lambda: read(desktop.path("photo")) == PHOTO)
    laptop.run("leave", "docs")
    disk.unplug()
    desktop.kill()
    desktop.unmount()
    disk.plug()
    desktop.start()
    assert read(desktop.path("photo")) == PHOTO


@helper
def boot_without_disk(laptop, nas, disk):
    nas.stop()
    disk.unplug()
    nas.run("daemon", "start")
    eventually(lambda: not laptop.connected())


@pytest.mark.parametrize("user", ["person", "script", "attribute"])
def evicting_waits_for_an_unreachable_keeper(make, user):
    laptop, nas, disk = household(make)
    warning = "also on nas, but it has been unreachable since 20"
    assert "nas" not in Terminal(laptop, "evict", "docs").finish() and not local(laptop)
    laptop.run("fetch", "docs")
    boot_without_disk(laptop, nas, disk)
    laptop.run("evict", "docs", "--checked", code=6)
    assert not laptop.json("du", "docs")["deferred"]["files"]
    if user == "attribute":
        with pytest.raises(OSError, match=os.strerror(errno.EHOSTUNREACH)):
            os.setxattr(laptop.path("photo"), "user.peerfs.pin", b"evict")
    else:
        terminal = Terminal(laptop, "evict", "docs") if user == "person" else Terminal(
            laptop, "-c", '"$0" evict docs; exit', PEERFS, program="/bin/sh")
        said = " ".join(terminal.finish(code=3).split())
        assert warning in said and "until another has verified" in said
    eventually(lambda: laptop.json("du", "docs")["deferred"] == {"files": 1, "bytes": len(PHOTO)})
    laptop.run("daemon", "restart")
    assert local(laptop) == len(PHOTO)
    nas.stop()
    disk.plug()
    nas.run("daemon", "start")
    eventually(lambda: not local(laptop), what="the deferred eviction")
    laptop.run("evict", "docs", "--checked")


def enough_checked_keepers_need_no_question(make):
    laptop, nas, _ = household(make)
    desktop = make("desktop")
    desktop.join(laptop.invite())
    desktop.run("keep", "docs", "all")
    laptop.run("copies", "docs", "2")
    laptop.await_keeper(2)
    laptop.run("wait", "docs", "--copies", "2")
    nas.stop()
    eventually(lambda: laptop.connected() == desktop.connected() == 1)
    laptop.run("evict", "docs", "--checked", code=6)
    assert "on nas" in laptop.error and "on desktop" not in laptop.error
    laptop.run("copies", "docs", "1")
    assert not laptop.json("evict", "docs", "--checked")["local"]


@pytest.mark.slow(5)
def the_page_says_that_an_eviction_waits(make):
    laptop, nas, disk = household(make)
    boot_without_disk(laptop, nas, disk)
    with Server(laptop) as server, Browser() as browser:
        browser.open(server.url)
        for label in "Files", "Details", "Free Space":
            browser.activate(label)
        browser.wait_for("is connected and has verified it", "#notice")
    assert local(laptop) == len(PHOTO)


@pytest.mark.parametrize("role", ["writer", "helper"])
def evicting_finds_one_bad_sector(make, role):
    laptop, nas, disk = household(make, role)
    disk.break_sector(pack(disk), MIB)
    laptop.run("evict", "docs", code=None)
    assert laptop.code == (13 if local(laptop) else 0)  # the keeper may have repaired it in time
    assert "stored data is damaged" in nas.log_text()
    laptop.run("wait", "docs", "--copies", "1")
    assert not laptop.json("evict", "docs")["local"]
    disk.drop_cache()
    laptop.stop()
    laptop.start()
    eventually(laptop.connected)
    assert read(laptop.path("photo")) == PHOTO


def the_end_of_safety_is_announced_once(make):
    laptop, _, _ = household(make)
    eventually(lambda: laptop.status()["safety"]["safe"], what="the confirmation")
    laptop.run("evict", "docs")
    assert "evicted_second_copy" not in problems(laptop)  # the user has asked for it
    laptop.run("fetch", "docs")
    laptop.run("config", "set", "folder.docs.cache_size", "1M")
    expect_problem(laptop, "evicted_second_copy")
    laptop.run("config", "set", "folder.docs.cache_size", "1G")
    laptop.run("fetch", "docs")
    assert "evicted_second_copy" not in problems(laptop)


def leaving_distrusts_a_failed_check(make):
    photo = os.urandom(2 << 20)
    laptop, _, disk = household(make, contents=photo)
    laptop.run("role", "nas", "admin")
    write(pack(disk), bytes(os.path.getsize(pack(disk))))
    laptop.run("leave", "docs", code=13)
    assert read(laptop.path("photo")) == photo


def a_repaired_sample_does_not_pass_the_check(make):
    """Of two ruined blocks, the second check must not be content with the one that is repaired."""
    laptop, nas, disk = household(make, contents=PHOTO[:5000])
    write(laptop.path("other"), PHOTO[-5000:])
    laptop.run("wait", "docs", "--copies", "1")
    write(pack(disk), bytes(os.path.getsize(pack(disk))))
    eventually(lambda: laptop.run("evict", "docs", "--checked", code=None) and not laptop.code)
    assert read(nas.path("photo")) == PHOTO[:5000] and read(nas.path("other")) == PHOTO[-5000:]


def retiring_checks_the_other_keeper(make):
    laptop, _, disk = household(make)
    old = make("old")
    old.join(laptop.invite())
    old.run("keep", "docs", "all")
    laptop.await_keeper(2)
    laptop.run("wait", "docs", "--copies", "2")
    laptop.run("evict", laptop.path("photo"))
    os.unlink(pack(disk))
    laptop.run("retire", "old")
    assert local(laptop) == len(PHOTO)


@pytest.mark.parametrize("had", ["keeper", "helper", "cache", "nothing", "lost"])
def retiring_distrusts_an_absent_keeper(make, had):
    photo = PHOTO[:100_000]
    laptop, nas, _ = household(make, contents=photo)
    old = make("old")
    if had == "helper":
        old.run("join", laptop.invite("--role", "helper"))
        laptop.run("keep", "docs", "all", "--helper", "old")
    else:
        old.join(laptop.invite())
    if had in ("keeper", "lost"):
        old.run("keep", "docs", "all")
    if had == "cache":
        eventually(lambda: read(old.path("photo")) == photo)
    elif had != "nothing":
        eventually(lambda: laptop.json("why", laptop.path("photo"))["copies"] == 2)
    laptop.run("evict", "docs")
    nas.stop()
    eventually(lambda: laptop.connected() == old.connected() == 1)
    if had == "lost":
        old.stop()
        eventually(lambda: not laptop.connected())
    if had == "helper":
        laptop.run("revoke", "old", code=13)
    said = laptop.run("retire", "old")
    assert local(laptop) == (0 if had in ("nothing", "lost") else len(photo))
    assert had == "helper" or "A full copy could not be checked" in said


def history_stays_while_the_keeper_is_absent(make):
    laptop, nas, _ = household(make, contents=PHOTO[:100_000])
    share(laptop, b"small")
    nas.stop()
    eventually(lambda: not laptop.connected())
    laptop.run("evict", "docs", "--checked")
    laptop.run("restore", laptop.path("photo"))
    assert read(laptop.path("photo")) == PHOTO[:100_000]


def a_deleted_store_confirms_nothing(make):
    laptop, _, disk = household(make)
    shutil.rmtree(disk.dir + "/store")
    write(laptop.path("new"), os.urandom(5000))
    await_problem(laptop, "keeper_stopped", "error")
    assert not laptop.status()["safety"]["copies"]


def a_bad_block_is_only_damage(make):
    laptop, nas, disk = household(make, contents=PHOTO[:14000])
    disk.break_sector(pack(disk), 8192)
    laptop.run("evict", "docs", code=None)
    assert "stored data is damaged" in nas.log_text()
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    disk.drop_cache()
    assert read(laptop.path("photo")) == PHOTO[:14000]
    laptop.run("evict", "docs")
    write(pack(disk), bytes(os.path.getsize(pack(disk))))
    nas.run("scrub", code=None)
    assert "nas" in await_problem(laptop, "keeper_damaged", "warning")["text"]


def a_full_keeper_is_named(make):
    laptop, nas, disk = household(make)
    nas.run("config", "set", "folder.docs.keep_free", "1G")
    write(laptop.path("new"), os.urandom(5000))
    assert "nas is full" in await_problem(laptop, "keeper_full", "warning")["text"]
    nas.run("serve", "--check", code=None)
    assert nas.code and "not_copying" in problems(nas)
    for device, key in (laptop, "keeper_full"), (nas, "not_copying"):
        [problem] = [p for p in device.status()["problems"] if p["id"] == key]
        assert "peerfs store move docs DIR" in str(problem)
        assert "After a day, it may erase old versions" in problem["detail"]
    nas.run("config", "set", "folder.docs.keep_free", "1M")
    eventually(lambda: "keeper_full" not in problems(laptop), what="the end of the warning")
    laptop.run("wait", "docs", "--copies", "1")
    nas.run("serve", "--check")


@pytest.mark.slow(3)
def a_bucket_must_answer(make):
    server = start_server(make)
    _, laptop = keeper_and_laptop(make, server)
    share(laptop)
    server.kill()
    check_keeps_last_copy(laptop, "keeper_bucket", "warning", "cannot use its bucket")
    server.restart()
    eventually(lambda: local(laptop) <= MIB, what="the eviction")


def an_inherited_disk_counts_once(make):
    laptop, nas, disk = household(make)
    nas.stop()
    new = make("new")
    new.run("config", "set", "folder.docs.store", disk.dir + "/store")
    new.join(laptop.invite())
    for device in new, laptop:
        eventually(lambda: "keeper_stopped" in problems(device), what="the old keeper's end")
    laptop.run("wait", "docs", "--copies", "1")
    assert laptop.json("why", laptop.path("photo"))["copies"] == 1
    assert new.json("why", new.path("photo"))["copies"] == 0
    assert "could not be checked" not in laptop.run("retire", "nas", "docs")
    assert "keeper_stopped" not in problems(laptop)
