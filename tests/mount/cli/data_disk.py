# SPDX-License-Identifier: MIT
"""The place of a new store: --store, the offer on a terminal, and pools of disks."""

import contextlib
import glob
import os
import random
import shutil
import subprocess
import tempfile

import pytest

from adopting import mounted
from devices import eventually, read, skip, tree, write
from findings import apply_fix, examine, problems_in
from terminal import Terminal


def the_store_option(make):
    a, b = make("alpha"), make("beta")
    a.create()
    store, other = a.dir + "-store", a.dir + "-other"
    for bad in other + "/inside", a.path("inside"), a.status()["store"], a.home:
        a.run("create", "other", other, "--store", bad, code=1)
    a.run("create", "docs", other, "--store", store, code=1)
    assert "store move" in a.error and not os.path.exists(other) and not os.path.exists(store)
    with open(a.path("open"), "wb") as stays_open:
        a.run("create", "other", other, "--store", store)
        stays_open.write(b"x")
    assert a.status("other")["store"] == store and read(a.path("open")) == b"x"
    cancelled = a.invite()
    a.run("invite", "docs", "--revoke")
    b.run("join", cancelled, b.dir, "--store", b.dir + "-store", code=9)
    b.join(a.invite())
    assert b.status()["store"].startswith(b.home) and not os.path.exists(b.dir + "-store")
    b.run("recovery", "--restore", b.dir + "-other", "--at", f"127.0.0.1:{a.port}", "--store",
          b.dir + "-store", typed=a.run("recovery", "--print", "other"))
    assert b.status("other")["store"] == b.dir + "-store"


def a_temporary_disk_is_not_the_default(make):
    a = make("alpha")
    with mounted(a.dir, "-t", "tmpfs", "tmpfs"):
        text = Terminal(a, "create", "docs", a.path("docs")).accept_defaults().finish()
        assert "is temporary" in text and a.status()["store"].startswith(a.home), text
        a.run("create", "script", a.path("script"))
        assert f"goes to {a.home}/" in a.error and sorted(os.listdir(a.dir)) == ["docs", "script"]
        a.stop()


def a_store_in_a_cleaned_directory_is_reported(make):
    a = make("alpha")
    with tempfile.TemporaryDirectory(dir="/var/tmp") as top:
        a.run("create", "docs", a.dir, "--store", top + "/first")
        assert "is temporary" in a.error, a.error
        a.run("store", "move", "docs", top + "/second")
        assert "is temporary" in a.error, a.error
        assert "is temporary" in a.run("doctor", code=None)
        a.stop()


@contextlib.contextmanager
def pool(device, cache, *options, size=None):
    """Mount a pool with the create policy that Debian's mergerfs has by default."""
    if not shutil.which("mergerfs"):
        skip("no mergerfs")
    disks = [f"{device.dir}-disk{n}" for n in (1, 2)]
    for path in device.dir, *disks:
        os.mkdir(path)
    for disk in disks if size else ():
        subprocess.check_call(["mount", "-t", "tmpfs", "-o", f"size={size}", "disk", disk])
    options = f"cache.files={cache}", "category.create=epmfs", "minfreespace=1M", *options
    subprocess.check_call(["mergerfs", "-o", ",".join(options), ":".join(disks), device.dir])
    try:
        yield disks
    finally:
        device.stop()


def a_pool_without_memory_maps(make):
    a = make("alpha")
    with pool(a, "off"):
        a.run("create", "docs", a.path("docs"), "--store", a.path("store"), code=None)
        if not a.error.count("cache.files=auto-full"):  # newer kernels can map without the cache
            assert a.status()["store"] == a.path("store")


@pytest.mark.parametrize("option, is_confined", [
    ("category.create=epmfs", True), ("category.create=epff", True),
    ("category.create=newest", True), ("func.mkdir=epall", False), ("func.create=mfs", False),
    ("category.create=mspmfs", False)])
def the_policy_of_a_pool(make, option, is_confined):
    a = make("alpha")
    with pool(a, "auto-full", option):
        a.run("create", "docs", a.dir + "-docs", "--store", a.path("store"))
        assert ("category.create=mfs" in a.error) == is_confined, a.error
        assert ("store_file_system" in examine(a)) == is_confined
        a.run("store", "move", "docs", a.path("moved"))
        assert ("category.create=mfs" in a.error) == is_confined, a.error


@pytest.mark.slow(3)
def a_folder_outgrows_one_disk_of_a_pool(make):
    """The fix that status prints lets the keeper go on."""
    a, nas = make("alpha"), make("nas")
    a.create()
    with pool(nas, "auto-full", "minfreespace=4G", size="4250M") as disks:
        nas.run("join", a.invite(), nas.dir + "-docs", "--keep", "--store", nas.path("store"))
        a.await_keeper()
        used, spare = sorted(disks, key=lambda disk: not os.listdir(disk))
        subprocess.check_call(["mount", "-o", "remount,size=4G", used])
        write(a.path("clip"), random.randbytes(1 << 20))

        def fixes():
            return [fix for problem in problems_in(nas.json("status")).values()
                    for fix in problem["fixes"] if "category.create=mfs" in fix["text"]]

        eventually(fixes, what="the advice")
        apply_fix(nas, fixes()[0])
        eventually(lambda: "keeper_full" not in problems_in(a.json("status")) and not fixes())
        a.run("wait", "--copies", "1")
        assert os.listdir(spare + "/store/packs") and "store_file_system" not in examine(nas)


@pytest.mark.slow(3)
@pytest.mark.parametrize("lost", [0, 1])
def a_pool_loses_a_disk(make, lost):
    """The keeper stops counting, changes nothing, and is complete when the disk returns."""
    a, nas = make("alpha"), make("nas")
    a.create()
    write(a.path("photo"), photo := random.randbytes(300_000))
    with pool(nas, "auto-full") as disks:
        Terminal(nas, "join", a.invite(), nas.path("docs")).accept_defaults().finish()
        assert nas.status()["store"] == nas.path(".peerfs-docs")
        a.await_keeper()
        a.run("wait", "docs", "--copies", "1")
        nas.stop()
        disks.sort(key=lambda disk: not os.path.exists(disk + "/.peerfs-docs"))
        shutil.copytree(disks[0], disks[1], dirs_exist_ok=True, copy_function=lambda *_: None)
        for pack in glob.glob(disks[0] + "/.peerfs-docs/packs/*"):
            os.rename(pack, pack.replace(*disks))
        nas.start()
        eventually(lambda: a.status()["safety"]["safe"] and a.connected())
        os.rename(disks[lost], nas.dir + "-away")
        a.run("evict", a.path("photo"), code=None)
        eventually(lambda: not a.status()["safety"]["safe"])
        assert os.getxattr(a.path("photo"), "user.peerfs.local_bytes") == b"300000"
        nas.stop()
        left = tree(disks[1 - lost] + "/.peerfs-docs")
        nas.run("daemon", "start")
        assert "a disk of the pool" in nas.error
        nas.stop()
        nas.run("fsck", "docs", "--repair", code=None)
        assert tree(disks[1 - lost] + "/.peerfs-docs") == left
        os.rename(nas.dir + "-away", disks[lost])
        a.stop()
        nas.start()
        assert read(nas.path("docs", "photo")) == photo


def two_stores_on_one_disk(make):
    a, b = make("alpha"), make("beta")
    disk = b.dir + "-disk"
    with mounted(disk, "-t", "tmpfs", "tmpfs"):
        for name in "one", "two":
            b.run("create", name, b.dir + name, "--store", f"{disk}/{name}")
        for inside in "/one", "/one/two":
            b.run("store", "move", "two", disk + inside, code=1)
            assert "the store of another folder" in b.error
        b.stop()
    b.run("daemon", "start", code=None)
    a.create()
    b.run("join", a.invite(), b.dir, "--name", "two", code=1)
    assert disk + "/two" in b.error and disk + "/one" not in b.error
