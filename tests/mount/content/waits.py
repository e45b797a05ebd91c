# SPDX-License-Identifier: MIT
"""How "wait" ends when a device is silent, slow or gone for good."""

import contextlib
import copy
import json
import os
import signal
import subprocess
import tarfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import PATIENCE, eventually, freeze, helper, pair, read, write
from disks import Disk
from terminal import Terminal
from watching import connect


POINTLESS, TIMED_OUT = 4, 7
# Seconds.  This is shorter than the 20 for which a daemon waits for a keeper or helper.
BOUND = 15
FORMS = [(), ("--pushed",), ("--pulled",), ("--copies", "1"), ("--helper",),
         ("--pushed", "--pulled", "--copies", "1", "--helper")]


@contextlib.contextmanager
def frozen(*pids):
    try:
        for pid in pids:
            freeze(pid)
        yield
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)


def try_each_form(device):
    """Run all forms of "wait" at once, and return their exit codes."""
    def wait(form):
        own = copy.copy(device)
        own.run("wait", *form, "--timeout", "1", code=None, timeout=BOUND)
        return own.code

    with ThreadPoolExecutor(len(FORMS)) as pool:
        return list(pool.map(wait, FORMS))


def await_sizes(device, **sizes):
    eventually(lambda: {name: os.path.getsize(device.path(name)) for name in sizes} == sizes)


@helper
def keep(laptop, nas, folder="docs"):
    """Give the NAS a file of the laptop, and wait until it has confirmed that."""
    nas.run("keep", folder, "all")
    write(laptop.status(folder)["mount"] + "/report", os.urandom(200_000))
    eventually(lambda: laptop.status(folder)["safety"]["keepers"], what="a keeper")
    laptop.run("wait", folder, "--copies", "1")


@pytest.mark.slow(8)
def the_timeout_bounds_every_form(make):
    laptop, nas = pair(make)
    server = make("server")
    server.run("join", laptop.invite("--role", "helper"))
    keep(laptop, nas)
    with frozen(nas.pid()):
        write(laptop.path("photo"), os.urandom(200_000))
        laptop.run("wait", "--helper")
        with frozen(server.pid()):
            laptop.run("wait", "--helper", "--timeout", "1", code=TIMED_OUT, timeout=BOUND)
            assert "no helper has the contents" in laptop.error
            write(laptop.path("new"), os.urandom(200_000))
            codes = try_each_form(laptop)
            del codes[FORMS.index(("--pulled",))]  # Nothing shows yet that the others are gone.
            assert set(codes) == {TIMED_OUT}
    with frozen(laptop.pid()):
        assert set(try_each_form(laptop)) == {TIMED_OUT}
        laptop.run("wait", "--timeout", "0", code=TIMED_OUT, timeout=BOUND)
        assert "the daemon has not answered" in laptop.error


@pytest.mark.slow(4)
def a_silent_keeper_counts_as_an_absent_one(make):
    """Its silence is awaited once, not in each folder."""
    laptop, nas = pair(make)
    keep(laptop, nas)
    for name in "music", "films", "photos", "books":
        laptop.run("create", name, laptop.dir + name)
        nas.run("join", laptop.run("invite", name, "--print").strip(), "--no-mount")
        keep(laptop, nas, name)
    with frozen(nas.pid()):
        laptop.run("wait", "--copies", "1", "--timeout", "1", timeout=BOUND)
        Terminal(laptop, "wait", "docs", "--copies", "1", "--timeout", "1").finish()
        write(laptop.path("new"), os.urandom(200_000))
        laptop.run("wait", "--copies", "1", "--timeout", "1", code=TIMED_OUT, timeout=BOUND)
        assert "too few full copies have the contents" in laptop.error


@pytest.mark.slow(2)
def evict_finds_that_a_keeper_has_just_gone(make):
    laptop, nas = pair(make)
    keep(laptop, nas)
    with frozen(nas.pid()):
        laptop.run("evict", "docs", code=3, timeout=BOUND)
        assert "also on beta, but it has been unreachable since" in laptop.error
        assert laptop.about("report")["state"] == "local"
    eventually(lambda: laptop.about("report")["state"] == "remote", what="the deferred eviction")


@pytest.mark.slow(9)
def an_unfinished_check_is_named(make):
    laptop, nas = make("laptop"), make("nas")
    disk = Disk(nas.home + "-disk")
    nas.run("config", "set", "folder.docs.store", disk.dir + "/store")
    laptop.create()
    nas.join(laptop.invite())
    keep(laptop, nas)
    with frozen(disk.server):
        for _ in range(2):  # The second time, the keeper has nothing to send by itself.
            laptop.run("wait", "--copies", "1", "--timeout", "4", code=TIMED_OUT, timeout=BOUND)
            assert "nas has confirmed the contents, but has not finished checking" in laptop.error
    laptop.run("wait", "--copies", "1", "--timeout", str(PATIENCE))


@pytest.mark.slow(9)
def a_lost_upload_does_not_stop_the_backup(make):
    nas, laptop, desk, phone = map(make, ("nas", "laptop", "desk", "phone"))
    nas.create()
    nas.run("keep", "docs", "all")
    for device in laptop, desk, phone:
        device.join(nas.invite())
    draft, thesis = os.urandom(100_000), os.urandom(1_000_000)
    write(laptop.path("draft"), draft)
    laptop.await_keeper()
    laptop.run("wait", "--copies", "1")
    nas.run("pause")
    for name in "draft", "video":
        write(laptop.path(name), os.urandom(200_000))
    write(desk.path("thesis"), thesis)
    await_sizes(phone, draft=200_000, video=200_000, thesis=len(thesis))
    desk.run("limit", "docs", "--lan-up", "256K")
    for device in laptop, desk:
        device.kill()
        device.unmount()
    nas.run("resume")
    await_sizes(nas, draft=200_000, video=200_000, thesis=len(thesis))
    nas.run("retire", "laptop", "--force")
    nas.run("wait", "--pulled", "--timeout", "2", code=TIMED_OUT)  # The desk may return.

    desk.start()
    nas.run("wait", "--pulled", "--timeout", str(PATIENCE), code=POINTLESS)
    assert "2 files in \"docs\" that only a removed computer had: \"draft\", \"video\"" in nas.error
    desk.kill()  # The wait has ended only after the thesis had arrived.
    archive = nas.home + "/backup.tar"
    assert subprocess.call(["tar", "-cf", archive, "."], cwd=nas.dir, timeout=PATIENCE) != 0
    with tarfile.open(archive) as saved:
        assert saved.extractfile("./thesis").read() == thesis

    nas.run("restore", "--unreadable", "docs", code=None)
    assert read(nas.path("draft")) == draft
    nas.run("wait", "--pulled", "--timeout", str(PATIENCE), code=POINTLESS)
    assert "1 file in" in nas.error and "draft" not in nas.error
    os.unlink(nas.path("video"))
    nas.run("wait", "--pulled", "--timeout", str(PATIENCE))


def the_last_member_names_the_lost_files(make):
    a, b = pair(make)
    write(b.path("report"), os.urandom(100_000))
    eventually(lambda: os.path.getsize(a.path("report")), what="the file")
    b.stop()
    a.run("retire", "beta", "--force")
    a.run("wait", "--pulled", code=4)
    assert 'that only a removed computer had: "report". No other computer' in a.error, a.error
    os.unlink(a.path("report"))
    eventually(lambda: a.status()["verdict_text"] == "no longer shared", what="the verdict")


@helper
def poll_copies(device, **more):
    """Make one of the requests of "peerfs wait DIR --copies 1"."""
    parameters = {"what": "copies", "copies": 1, "path": device.path("dir"), **more}
    with contextlib.closing(connect(device)) as control:
        control.sendall(json.dumps({"method": "wait", "parameters": parameters}).encode() + b"\0")
        reply = b""
        while not reply.endswith(b"\0"):
            reply += control.recv(1 << 16)
    return json.loads(reply[:-1])["parameters"]


def a_resumed_wait_sees_earlier_files(make):
    a, nas = pair(make)
    nas.run("keep", "docs", "all")
    os.mkdir(a.path("dir"))
    for name in "early", "middle", "z":
        write(a.path("dir", name), os.urandom(5000))
    a.await_keeper()
    a.run("wait", "--copies", "1")
    nas.stop()
    write(a.path("dir", "z"), os.urandom(5000))
    late = poll_copies(a)
    write(a.path("dir", "early"), os.urandom(5000))
    assert not late["done"] and poll_copies(a, resume=late["resume"]) == late
    early = poll_copies(a)
    assert not early["done"] and early["resume"] != late["resume"]
    os.unlink(a.path("dir", "z"))
    for resume in late["resume"], "not base64!", "A" * 9000, 7:
        assert poll_copies(a, resume=resume) == early
    nas.start()
    eventually(lambda: poll_copies(a, resume="")["done"], what="the copies")
