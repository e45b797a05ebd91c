# SPDX-License-Identifier: MIT
"""A laptop with a slow uplink and a small disk: saves, imports, and the default cache limit."""

import os
import signal
import subprocess

import pytest

import keeping
from devices import PATIENCE, eventually, freeze, helper, read, write
from small_disks import fill, free_bytes, small_store
from webpage import Server

MIB = 1 << 20


def is_confirmed(device, name):
    return "nas" in keeping.attr(device, name, "holders")


@helper
def connect(laptop, nas, kind="member"):
    laptop.create()
    if kind == "helper":
        nas.run("join", laptop.invite("--role", "helper"))
        eventually(lambda: nas.connected() == 1, what="the session")
        laptop.run("keep", "docs", "all", "--helper", "nas")
    else:
        nas.join(laptop.invite())
        nas.run("keep", "docs", "all")
    laptop.await_keeper()
    write(laptop.path("old"), os.urandom(50_000))
    laptop.run("wait", "--copies", "1")


@helper
def start_import(laptop, count):
    """Start copying photos of 2 MiB, and return the process and their directory."""
    card = laptop.home + "-card"
    os.mkdir(card)
    for k in range(count):
        write(f"{card}/{k}", os.urandom(2 * MIB))
    return subprocess.Popen(["cp", "-r", card, laptop.path("card")], stderr=subprocess.PIPE), card


@helper
def save_during_upload(laptop):
    """The video would take more than three minutes."""
    laptop.run("limit", "--lan-up", "200K")
    write(laptop.path("video"), os.urandom(40 * MIB))
    laptop.run("wait", "--pushed")
    os.mkdir(laptop.path("work"))
    write(laptop.path("work/thesis"), os.urandom(100_000))
    laptop.run("wait", laptop.path("work"), "--copies", "1")
    assert not is_confirmed(laptop, "video")


@pytest.mark.parametrize("kind", ["member", "helper"])
def a_save_is_confirmed_during_an_upload(make, kind):
    laptop, nas = make("laptop"), make("nas")
    connect(laptop, nas, kind)
    save_during_upload(laptop)
    laptop.run("evict", laptop.path("work"))
    assert keeping.local(laptop, "work") == 0
    assert not [p for p in laptop.status()["problems"] if p["severity"] == "error"]


@pytest.mark.slow(4)
def a_restart_keeps_the_backlog(make):
    laptop, nas = make("laptop"), make("nas")
    connect(laptop, nas)
    save_during_upload(laptop)
    nas.run("daemon", "restart")
    write(laptop.path("later"), os.urandom(50_000))
    for name in "later", "work/thesis":
        laptop.run("wait", laptop.path(name), "--copies", "1")
    assert is_confirmed(laptop, "old") and not is_confirmed(laptop, "video")


def a_crash_does_not_widen_an_old_promise(make):
    laptop, nas = make("laptop"), make("nas")
    laptop.create()
    os.mkdir(laptop.path("work"))
    write(laptop.path("video"), os.urandom(40 * MIB))
    laptop.run("limit", "--lan-up", "200K")
    nas.join(laptop.invite())
    eventually(lambda: os.path.getsize(nas.path("video")) == 40 * MIB, what="the video's name")
    nas.run("keep", nas.path("work"), "all")
    write(laptop.path("work/old"), os.urandom(50_000))
    eventually(lambda: is_confirmed(laptop, "work/old"), what="the first promise")
    nas.stop()
    nas.run("daemon", "start")
    nas.run("keep", "docs", "all")
    nas.kill()
    nas.run("daemon", "start")
    write(laptop.path("later"), os.urandom(50_000))
    eventually(lambda: is_confirmed(laptop, "later"), what="the second promise")
    assert not is_confirmed(laptop, "video")


@pytest.mark.slow(5)
@pytest.mark.parametrize("kind", ["member", pytest.param("helper", marks=pytest.mark.full)])
def an_import_is_larger_than_the_disk(make, kind):
    laptop, nas = make("laptop"), make("nas")
    with small_store(laptop, "48m"):
        connect(laptop, nas, kind)
        laptop.run("limit", "--lan-up", "4M")
        copy, card = start_import(laptop, 28)
        assert copy.communicate(timeout=3 * PATIENCE)[1] == b"" and copy.returncode == 0
        for name in os.listdir(card):
            assert keeping.uncached(laptop.path("card", name)) == read(f"{card}/{name}")


@pytest.mark.slow(5)
def uploads_from_the_page_are_larger_than_the_disk(make):
    laptop, nas = make("laptop"), make("nas")
    photos = {f"photo{k}": os.urandom(2 * MIB) for k in range(24)}
    with small_store(laptop, "48m"):
        connect(laptop, nas)
        laptop.run("limit", "--lan-up", "1M")
        with Server(laptop) as server:
            for name, data in photos.items():
                assert server.put(f"docs/{name}", data) == 201, name
        laptop.run("limit", "--lan-up", "100M")
        laptop.run("wait", "--copies", "1")
        for name, data in photos.items():
            assert read(nas.path(name)) == data


@pytest.mark.slow(3)
@pytest.mark.parametrize("has_keeper", [True, False])
def an_upload_may_need_the_space_of_the_cache(make, has_keeper):
    """A file that cannot fit is refused before it is sent."""
    laptop, nas = make("laptop"), make("nas")
    video = os.urandom(12 * MIB)
    with small_store(laptop, "128m") as disk:
        connect(laptop, nas)
        laptop.run("config", "set", "folder.docs.cache_size", "1G")
        laptop.run("config", "set", "folder.docs.keep_free", "1M")
        keeping.publish(nas, laptop, {f"f{k}": 4 * MIB for k in range(12)})
        laptop.run("fetch", laptop.dir)
        fill(disk, 10 * MIB)
        with Server(laptop) as server:
            assert server.put("docs/huge", None, {"Content-Length": str(100 * MIB)}) == 507
            if has_keeper:
                assert server.put("docs/video", video) == 201
                eventually(lambda: read(nas.path("video")) == video, what="the video")
            else:
                nas.stop()
                eventually(lambda: not laptop.connected(), what="the disconnection")
                assert server.put("docs/video", None, {"Content-Length": str(len(video))}) == 507


@pytest.mark.slow(5)
@pytest.mark.parametrize("end", ["signal", "no keeper",
                                 pytest.param("frozen keeper", marks=pytest.mark.full)])
def a_waiting_write_ends(make, end):
    """More writes wait than the mount has threads, and other requests are served meanwhile."""
    laptop, nas = make("laptop"), make("nas")
    with small_store(laptop, "48m") as disk:
        connect(laptop, nas)
        laptop.run("limit", "--lan-up", "64K")
        write(laptop.path("video"), os.urandom(10 * MIB))
        files = [os.open(laptop.path(f"new{k}"), os.O_WRONLY | os.O_CREAT) for k in range(40)]
        laptop.run("wait", laptop.path("video"), "--pushed")
        fill(disk, 2 * MIB)
        writers = [subprocess.Popen(["fallocate", "-l", "12M", f"/dev/fd/{fd}"], pass_fds=[fd],
                                    stderr=subprocess.PIPE) for fd in files]
        for fd in files:
            os.close(fd)
        eventually(lambda: all(b" 0xc00000 " in read(f"/proc/{w.pid}/syscall") for w in writers),
                   what="all calls of fallocate")
        assert len(keeping.uncached(laptop.path("old"))) == 50_000
        assert all(writer.poll() is None for writer in writers)
        keeper = nas.pid()
        if end == "frozen keeper":
            freeze(keeper)
        if end == "no keeper":
            nas.stop()
        for writer in writers if end == "signal" else []:
            writer.terminate()
        for writer in writers:
            error = writer.communicate(timeout=2 * PATIENCE)[1]
            assert writer.returncode and (b"No space" in error) == (end != "signal")
        if end == "frozen keeper":
            os.kill(keeper, signal.SIGCONT)


@pytest.mark.slow(5)
def caches_leave_half_of_the_disk(make):
    """Two folders share the limit, and a pinned file does not count.

    Each has a file that is never read, or else it could become safe, and would then stay whole.
    """
    nas, laptop = make("nas"), make("laptop")
    with small_store(laptop, "80m") as disk:
        nas.create()
        laptop.join(nas.invite())
        keeping.publish(nas, laptop, {"other/unread": 4 * MIB, "pinned": 20 * MIB,
                                      **{f"f{k}": MIB for k in range(28)}})
        nas.run("create", "films", nas.dir + "2", "--keep")
        os.mkdir(nas.dir + "2/other")
        write(nas.dir + "2/other/unread", os.urandom(4 * MIB))
        for k in range(20):
            write(f"{nas.dir}2/f{k}", os.urandom(MIB))
        laptop.run("join", nas.run("invite", "films", "--print").strip(), laptop.dir + "2")
        eventually(lambda: laptop.json("du", laptop.dir + "2")["size"] == 24 * MIB, what="films")
        laptop.run("pin", laptop.path("pinned"))
        laptop.run("wait", "--pulled")
        room = free_bytes(disk)
        for suffix, count in ("", 28), ("2", 20):
            for k in range(count):
                assert read(f"{laptop.dir}{suffix}/f{k}") == read(f"{nas.dir}{suffix}/f{k}")
            eventually(lambda: free_bytes(disk) >= room / 2 - MIB, what="the eviction")
            assert keeping.local(laptop) > 23 * MIB
        assert laptop.json("du", laptop.dir + "2")["local"] > 3 * MIB
        assert not laptop.status()["streaming"]
        laptop.run("unpin", laptop.path("pinned"))
        eventually(lambda: keeping.local(laptop, "pinned") == 0, what="the former pin's eviction")
