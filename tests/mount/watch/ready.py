# SPDX-License-Identifier: MIT
"""The verdict "ready" and "wait --ready" say whether a computer can be switched off."""

import contextlib
import os
import re
import signal

import pytest

from devices import PATIENCE, eventually, freeze, read, write
from findings import expect_problem, problems_in
from network import Machine, switch
from readiness import WAIT_READY, add_helper, await_ready, busy_log, join, laptop_and_nas, ready
from small_disks import small_disk
from web_layout import shows
from webpage import Browser, Server

pytestmark = pytest.mark.devices
MIB = 1 << 20
POINTLESS, NO_DAEMON, TIMED_OUT = 4, 5, 7


def unsent_work_takes_the_tick(make):
    laptop, nas = laptop_and_nas(make)
    await_ready(laptop, "ready", "Up to date")
    nas.stop()
    await_ready(laptop, "quiet", "Nothing unsent; last contact")
    laptop.run("wait", "docs", "--ready", "--timeout", "0", code=TIMED_OUT)
    assert "no computer has answered. Nothing unsent" in laptop.error
    data = os.urandom(MIB)
    write(laptop.path("report"), data)
    assert ready(laptop)[0] == "stalled"
    await_ready(laptop, "stalled", "1 file unsent: nas is not connected")
    assert "Sync     1 file unsent: nas is not connected\n" in laptop.run("status")
    laptop.run("wait", "docs", "--ready", "--timeout", "0", code=TIMED_OUT)
    assert "1 file unsent: nas is not connected" in laptop.error
    nas.start()
    laptop.run(*WAIT_READY)
    laptop.go_offline()
    laptop.run(*WAIT_READY, code=POINTLESS)
    assert "Paused" in laptop.error
    laptop.stop()
    laptop.run(*WAIT_READY, code=NO_DAEMON)
    assert read(nas.path("report")) == data


def contents_without_another_keeper_are_never_ready(make):
    laptop, nas = laptop_and_nas(make)
    nas.run("create", "unused", nas.dir + "-unused")
    write(nas.path("note"), b"part of its change")
    nas.run(*WAIT_READY)
    write(nas.path("film"), os.urandom(MIB))
    nas.run(*WAIT_READY, code=POINTLESS)
    assert ready(nas) == ("quiet", "Only on this computer: 1 file")
    laptop.run(*WAIT_READY)


DELAY_THE_FULL_OVERVIEW = """
    const send = fetch;
    const released = new Promise((resolve) => { window.release = resolve; });
    window.fetch = async (path, options) => {
        if (path === "api/overview" && options.body === "{}") await released;
        return send(path, options);
    };"""


@pytest.mark.slow(4)
@pytest.mark.parametrize("is_loading", [False, True])
def the_headline_goes_with_the_server(make, is_loading):
    laptop, _ = laptop_and_nas(make)
    await_ready(laptop, "ready", "Up to date")
    with Browser() as browser:
        if is_loading:
            browser.devtools("Page.addScriptToEvaluateOnNewDocument",
                             source=DELAY_THE_FULL_OVERVIEW)
        with Server(laptop) as server:
            browser.open(server.url)
            if not is_loading:
                browser.until("$('link[rel=icon]').href.endsWith('/peerfs-ready.svg')")
            browser.wait_for("" if is_loading else "Up to date", ".headline")
        browser.run("window.release?.()")
        shows(browser, ".headline.note", ["The state of your folders is unknown."])
        browser.until("$('link[rel=icon]').href.startsWith('data:image/svg+xml,')")


@pytest.mark.slow(4)
def a_pin_must_fit(make):
    """The laptop has 40 MiB free.  Offline, the first pin has fetched nothing, and still counts."""
    nas, laptop = make("nas"), make("laptop")
    nas.run("create", "docs", nas.dir, "--keep")
    for name, size in ("film", 60), ("trip", 25), ("work", 25), ("note", 1):
        write(nas.path(name), os.urandom(size * MIB))
    with small_disk(laptop, "tmpfs"):
        join(nas, laptop, laptop.dir, "--on-demand")
        eventually(lambda: os.path.getsize(laptop.path("note")) == MIB)
        nas.stop()
        laptop.run("pin", laptop.path("film"), code=11)
        assert re.search(r"needs 60.0 MiB, and this disk has free space for [23]\d\.\d MiB",
                         laptop.error)
        laptop.run("pin", laptop.path("trip"))
        laptop.run("pin", laptop.path("work"), code=11)
        assert "beside the other pins" in laptop.error
        laptop.run("pin", laptop.path("note"))
        assert [os.getxattr(laptop.path(name), "user.peerfs.pin")
                for name in ("film", "trip", "work", "note")] == [b"auto", b"keep"] * 2


def a_missing_pinned_file_is_named(make):
    laptop, nas = laptop_and_nas(make)
    os.mkdir(laptop.path("trip"))
    laptop.run("pin", laptop.path("trip"))
    laptop.run(*WAIT_READY)
    laptop.run("limit", "docs", "--lan-down", "64K")
    write(nas.path("trip/map"), os.urandom(16 * MIB))
    await_ready(laptop, "syncing", "Fetching 1 file")
    laptop.run("wait", "--ready", "--timeout", "0", code=TIMED_OUT)
    with Server(laptop) as page:
        eventually(lambda: page.call("overview")["headline"]["text"] == "Fetching 1 file.")
    nas.stop()
    await_ready(laptop, "stalled", "Pinned files are missing")
    assert expect_problem(laptop, "pinned_missing")["text"].endswith(": trip/map")


def a_low_disk_matters_only_if_a_pinned_file_is_missing(make):
    laptop, nas = laptop_and_nas(make)
    os.mkdir(nas.path("trip"))
    write(nas.path("trip/map"), os.urandom(MIB))
    eventually(lambda: os.path.exists(laptop.path("trip/map")))
    laptop.run("pin", laptop.path("trip"))
    nas.run("wait", "--pushed")
    laptop.run(*WAIT_READY)
    laptop.run("config", "set", "folder.docs.keep_free", "1000T")
    write(nas.path("unpinned"), os.urandom(MIB))
    nas.run("wait", "--pushed")
    laptop.run(*WAIT_READY)
    laptop.run("wait", "--pulled")
    write(nas.path("trip/ticket"), os.urandom(MIB))
    await_ready(laptop, "stalled", "too little free space")
    assert laptop.about("trip/ticket")["local"] == 0
    laptop.run("config", "set", "folder.docs.keep_free", "1M")
    eventually(lambda: laptop.about("trip/ticket")["local"] == MIB)
    laptop.run(*WAIT_READY)


@pytest.mark.parametrize("condition", ["--pulled", "--ready"])
def a_wait_needs_a_fresh_answer(make, condition):
    laptop, nas = laptop_and_nas(make)
    laptop.run(*WAIT_READY)
    pid = nas.pid()
    freeze(pid)
    try:
        laptop.run("wait", condition, "--timeout", "0", code=TIMED_OUT)
    finally:
        os.kill(pid, signal.SIGCONT)
    laptop.run("wait", condition, "--timeout", str(PATIENCE))


@pytest.mark.slow(4)
@pytest.mark.parametrize("receiver", ["keeper", "helper"])
def a_busy_log_is_sent_and_then_disregarded(make, receiver):
    laptop, nas = laptop_and_nas(make)
    if receiver == "helper":
        add_helper(make, laptop, nas)
    write(laptop.path("app.log"), b"")
    laptop.run(*WAIT_READY)
    laptop.run("limit", "docs", "--lan-up", "1M")
    with busy_log(laptop.path("app.log"), size=2 * MIB) as first:
        assert ready(laptop)[0] != "ready"
        laptop.run(*WAIT_READY)
        laptop.go_offline()
        assert ready(laptop)[0] == "stalled"
        if receiver == "helper":
            nas.start()
        eventually(lambda: read(nas.path("app.log")).startswith(first))
        laptop.run("resume")
        await_ready(laptop, "quiet", "app.log is being written")


def looking_sends_nothing(make):
    """A flush would add a change.  So does a writer that stalls, so one clean attempt is enough."""
    laptop, _ = laptop_and_nas(make)
    laptop.go_offline()

    def changes():
        folder = laptop.status()
        return folder["records_held"], folder["bundles"]

    def has_only_looked():
        with busy_log(laptop.path("app.log")):
            before = changes()
            for command in "status", "metrics", "status":
                laptop.run(command)
            return changes() == before

    eventually(has_only_looked)


def an_open_file_without_a_name_is_no_work(make):
    laptop, _ = laptop_and_nas(make)
    with busy_log(laptop.path("scratch")):
        os.unlink(laptop.path("scratch"))
        laptop.run(*WAIT_READY)
        await_ready(laptop, "ready")


@pytest.mark.slow(3)
def a_helper_counts_only_for_what_it_holds(make):
    laptop, nas = laptop_and_nas(make)
    server = add_helper(make, laptop, nas)
    write(laptop.path("first"), os.urandom(MIB))
    laptop.run(*WAIT_READY)
    assert ready(laptop)[0] == "ready"
    laptop.run("limit", "docs", "--lan-up", "64K")
    write(laptop.path("second"), os.urandom(8 * MIB))
    await_ready(laptop, "syncing", "Sending 8.0 MiB")
    laptop.run("wait", "--ready", "--timeout", "1", code=TIMED_OUT)
    server.stop()
    await_ready(laptop, "stalled", "1 file unsent")


@pytest.mark.slow(3)
def a_keeper_of_other_directories_takes_nothing(make):
    laptop, nas = laptop_and_nas(make)
    desk = make("desk")
    os.mkdir(laptop.path("music"))
    laptop.run(*WAIT_READY)
    join(nas, desk, desk.dir, "--on-demand")
    eventually(lambda: os.path.isdir(desk.path("music")))
    desk.run("keep", desk.path("music"), "all")
    laptop.await_keeper(2)
    eventually(lambda: laptop.connected() == 2)
    nas.stop()
    write(laptop.path("music/song"), os.urandom(MIB))
    laptop.run(*WAIT_READY)
    write(laptop.path("report"), os.urandom(MIB))
    await_ready(laptop, "stalled", "1 file unsent: nas is not connected")
    desk.stop()


def a_full_keeper_stalls_the_upload(make):
    laptop, nas = laptop_and_nas(make)
    nas.run("config", "set", "folder.docs.keep_free", "1000T")
    write(laptop.path("report"), os.urandom(MIB))
    await_ready(laptop, "stalled", "1 file unsent: nas is full")
    nas.run("config", "set", "folder.docs.keep_free", "1M")
    laptop.run(*WAIT_READY)


@pytest.mark.full
@pytest.mark.slow(15)
def a_large_folder_needs_no_count(make):
    """A folder with two full copies is never counted, so only the keeper's promise can answer."""
    laptop, _ = laptop_and_nas(make)
    laptop.run("keep", "docs", "all")
    for number in range(10_100):
        os.mknod(laptop.path(str(number)))
    with busy_log(laptop.path("app.log")):
        write(laptop.path("report"), os.urandom(MIB))
        laptop.run(*WAIT_READY)
        await_ready(laptop, "quiet", "app.log is being written")
    await_ready(laptop, "ready")
    assert not laptop.status()["safety"]["counted"]


@pytest.mark.slow(15)
def a_metered_keeper_is_a_possible_cause(make):
    desk, cabin, internet = make("desk", Machine), make("cabin", Machine), switch()
    for machine, address, other in (desk, "198.51.100.2", "203.0.113.2"), (cabin, "203.0.113.2",
                                                                           "198.51.100.2"):
        machine.plug(internet, address)
        machine.ip(f"route add {other} dev eth0")
    desk.run("create", "docs", desk.dir, "--keep")
    cabin.run("config", "set", "device.metered", "yes")
    join(desk, cabin, cabin.dir, "--keep", "--at", "198.51.100.2")
    write(desk.path("video"), os.urandom(17 * MIB))
    await_ready(desk, "stalled", "1 file unsent: cabin may be on a metered connection")
    assert "metered" in problems_in(desk.json("status"))["waiting"]["text"]
    for path in desk.path("video"), desk.dir:
        why = desk.run("why", path)
        assert "may be on a metered connection" in why and "nothing blocks" not in why
    await_ready(cabin, "stalled", "the connection is metered")
    cabin.run(*WAIT_READY)
    desk.run(*WAIT_READY)
    assert "nothing blocks it" in desk.run("why", desk.path("video"))


def a_stop_uploads_the_last_version_of_an_open_file(make):
    laptop, nas = laptop_and_nas(make)
    data = os.urandom(200_000)
    write(laptop.path("image"), data)
    laptop.run(*WAIT_READY)
    file = os.open(laptop.path("image"), os.O_WRONLY)
    os.write(file, data[:-1000:-1])
    os.fsync(file)
    pid = laptop.pid()
    os.kill(pid, signal.SIGTERM)
    eventually(lambda: laptop.ended(pid), what="the daemon's end")
    assert read(nas.path("image")) == data[:-1000:-1] + data[999:]
    with contextlib.suppress(OSError):  # The mount is dead.
        os.close(file)
