# SPDX-License-Identifier: MIT
"""What a keeper does with its disk while days and years pass."""

import os
import shutil
import signal

import pytest

from buckets import disk_usage
from devices import PEERFS, eventually, freeze, helper, read, same, skip, write
from disks import Disk
from findings import await_problem
from household.clock import DAY, Clock

MIB, HOUR = 1 << 20, 3600


@helper
def start(make):
    """Return a clock, the NAS's disk, and three devices.  The laptop is no keeper."""
    devices = desk, nas, laptop = make("desk"), make("nas"), make("laptop")
    disk = Disk(nas.home + "-disk")
    if b"san_init" in read(PEERFS):
        skip("a sanitizer must be the first library")
    clock = Clock(desk.home + "-clock")
    for device in devices:
        device.environ.update(
            LD_PRELOAD=os.path.join(os.path.dirname(PEERFS), "bench/space/timeshift.so"),
            TIMESHIFT=clock.path, TIMESHIFT_WAKE="1")
    nas.run("config", "set", "folder.docs.store", disk.dir + "/store")
    desk.create()
    nas.join(desk.invite())
    laptop.join(desk.invite())
    for device in desk, nas:
        device.run("keep", "docs", "all")
    desk.await_keeper()
    write(desk.path("film"), os.urandom(2 * MIB))
    desk.run("wait", "docs", "--copies", "1")
    clock.run(80)
    return clock, disk, *devices


@pytest.mark.slow(5)
def an_idle_disk_wakes_once_a_day(make):
    """Members come and go meanwhile.  The daily check finds a disk that has died."""
    clock, disk, desk, _, laptop = start(make)

    def requests():
        clock.run(40)
        disk.flush()
        return disk.drive.reads, disk.drive.writes

    clock.jump(DAY)
    clock.run(80)
    before, woken = requests(), []
    for hour in range(4, 73, 4):
        clock.jump(4 * HOUR)
        if hour % 24 in (8, 16):
            for device in desk, laptop:
                device.run("pause" if hour % 24 == 8 else "resume")
        after = requests()
        if after != before:
            woken.append((hour, after[0] > before[0]))
        before = after
    assert woken == [(24, True), (48, True), (72, True)]
    disk.die()
    clock.jump(DAY)
    clock.run(80)
    await_problem(laptop, "keeper_stopped", "error")


@pytest.mark.slow(3)
def a_hanging_disk_does_not_count(make):
    clock, disk, desk, _, _ = start(make)
    assert desk.status()["safety"]["safe"]

    def is_unsafe():
        clock.jump_while_busy(16)
        return not desk.status()["safety"]["safe"]

    freeze(disk.server)
    try:
        clock.jump_while_busy(DAY)
        eventually(is_unsafe, what="the keeper's report")
        assert "nas" in await_problem(desk, "keeper_stopped", "error")["text"]
    finally:
        os.kill(disk.server, signal.SIGCONT)
    eventually(lambda: desk.status()["safety"]["safe"], what="the keeper's return")


@pytest.mark.slow(5)
def a_laptop_returns_after_two_years(make):
    """It has changed a few bytes of a file whose other contents it never had."""
    clock, disk, desk, nas, laptop = start(make)
    edited = b"edit" + read(desk.path("film"))[4:]
    eventually(lambda: os.path.getsize(laptop.path("film")) == len(edited), what="the file")
    laptop.run("pause")
    with open(laptop.path("film"), "r+b", buffering=0) as file:
        file.write(b"edit")
    laptop.stop()
    for _ in range(5):
        clock.jump(146 * DAY)
        clock.run(80)
        write(desk.path("film"), os.urandom(2 * MIB))
        desk.run("wait", "docs", "--copies", "1")
        clock.run(40)

    def has_two_versions():
        clock.jump(16 * DAY)
        clock.run(80)
        return disk_usage(disk.dir + "/store/packs") < 5 * MIB

    eventually(has_two_versions, what="the collection")
    assert "laptop" in await_problem(desk, "long_absent", "note")["text"]
    laptop.start()
    laptop.run("resume")
    same(desk, nas, laptop)
    assert edited in [read(nas.path(name)) for name in os.listdir(nas.dir)]


@pytest.mark.slow(3)
def a_keeper_ends_the_catch_up_without_the_author(make):
    clock, disk, desk, nas, laptop = start(make)
    laptop.stop()
    clock.jump(HOUR)
    write(desk.path("late"), os.urandom(5000))
    desk.run("wait", "docs", "--copies", "1")
    nas.run("keep", "docs", "none")
    desk.stop()
    nas.stop()
    shutil.rmtree(disk.dir + "/store/index")  # with the author's acknowledgement
    clock.jump(24 * DAY)
    nas.start()
    laptop.start()
    laptop.run("peers", "add", f"127.0.0.1:{nas.port}")
    eventually(lambda: os.path.exists(laptop.path("late")), what="the file")
    await_problem(laptop, "late_changes", "warning")
    with pytest.raises(OSError, match="No route to host"):
        os.rename(laptop.path("late"), laptop.path("moved"))
    nas.run("keep", "docs", "all")
    eventually(lambda: not laptop.status()["late_changes"], what="the end of the catch-up")
    os.rename(laptop.path("late"), laptop.path("moved"))
