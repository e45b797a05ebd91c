# SPDX-License-Identifier: MIT
"""All reports read one account of copies, and "wait --copies" checks the keepers."""

import glob
import os

import pytest

import shifts
from devices import eventually, helper, pair, write
from findings import expect_problem
from terminal import Terminal

PHOTO = os.urandom(200_000)


@helper
def laptop_and_keeper(make):
    laptop, nas = pair(make)
    nas.run("keep", "docs", "all")
    write(laptop.path("photo"), PHOTO)
    laptop.await_keeper()
    laptop.run("wait", "--copies", "1")
    return laptop, nas


def problems(device):
    return {p["id"]: p["text"] for p in device.status()["problems"]}


@pytest.mark.parametrize("path", ["", "photo"])
def wait_checks_a_connected_keeper(make, path):
    laptop, nas = laptop_and_keeper(make)
    os.unlink(max(glob.glob(nas.status()["store"] + "/packs/*"), key=os.path.getsize))
    laptop.run("wait", laptop.path(path), "--copies", "1", "--timeout", "3", code=7)
    assert "keeper_stopped" in problems(laptop)


def wait_announces_the_check_and_counts_an_absent_keeper(make):
    laptop, nas = laptop_and_keeper(make)
    terminal = Terminal(laptop, "wait", "--copies", "1")
    terminal.finish()
    assert b"Checking the disks of the full copies" in terminal.received
    nas.stop()
    laptop.run("wait", "--copies", "1")


def metrics_follow_evictions_and_reads(make):
    laptop, _ = laptop_and_keeper(make)
    for command, is_single in ("fetch", False), ("evict", True), ("fetch", False):
        laptop.run(command, laptop.path("photo"))
        eventually(lambda want=is_single: ('"single_copy"' in laptop.run("metrics")) == want,
                   what="the metrics after " + command)


def a_file_on_a_silent_keeper_is_not_called_lost(make):
    laptop, nas = laptop_and_keeper(make)
    desk = make("desk")
    desk.join(laptop.invite())
    laptop.run("role", "desk", "admin")
    eventually(lambda: desk.status()["role"] == "admin", what="the new role")
    eventually(lambda: desk.status()["safety"]["only_on"], what="the keeper's promise")
    laptop.stop()
    desk.run("retire", laptop.name, "--force")
    nas.stop()
    shifts.boot(desk, 8 * 24 * shifts.HOUR)
    eventually(lambda: "silent_keeper" in problems(desk), what="the silence")
    assert "no_holder" not in problems(desk)
    for text in problems(desk)["no_keeper"], desk.run("why", desk.path("photo")):
        assert "has not confirmed it lately" in text, text


@pytest.mark.slow(10)
def a_lost_file_is_found_after_many_others(make):
    desk, laptop = pair(make)
    write(laptop.path("photo"), PHOTO)
    laptop.run("wait", "--pushed")
    laptop.stop()
    desk.run("retire", laptop.name, "--force")
    os.mkdir(desk.path("archive"))
    for number in range(20_000):
        os.mknod(desk.path(f"archive/{number}"))
    # Only the first of these requests counts.  The rest of the pass runs in the background.
    eventually(lambda: 'problem="no_holder"' in desk.run("metrics"), what="the count", pause=0.2)
    write(desk.path("another"), b"change")
    assert "no_holder" in problems(desk)
    assert "photo" in expect_problem(desk, "no_holder", notifications=False)["detail"]
