# SPDX-License-Identifier: MIT
"""Each finding of "peerfs doctor" about the daemon and the folders appears, and its fix ends it.

system/doctor_system.py has the findings that need an ordinary user or systemd.
"""

import os
import shutil
import signal
import socket
import subprocess
import tempfile

import pytest

import shifts
from devices import Device, eventually, freeze, pair, read, skip, write
from findings import FOUND, apply_fix, await_problem, cure, examine, failures
from keeping import enlist
from rogues import Rogue
from shims import NFS, imitate
from storage import beside, mounted

ALL = slice(None)
BEACON_PORT = 27182


@pytest.fixture(autouse=True)
def on_a_disk():
    """Put the devices on a real disk, because a store in memory is a finding."""
    disk = tempfile.mkdtemp(dir="/var/tmp")
    tempfile.tempdir = disk
    yield
    shutil.rmtree(disk, ignore_errors=True)


def snapshot(top):
    paths = [os.path.join(d, name) for d, dirs, files in os.walk(top) for name in dirs + files]
    return {path: os.lstat(path).st_ctime_ns for path in paths}


def nothing_is_set_up(make):
    a = make("alpha")
    shutil.rmtree(a.home)
    assert "peerfs create DIR" in examine(a)["no_folders"]["fixes"][0]["command"]
    assert a.run("doctor").endswith("\nfound no problems\n") and not os.path.exists(a.home)
    for timeout in ("0", "soon", "2d"):
        a.run("doctor", "--timeout", timeout, code=2)


def a_new_folder_passes(make):
    """Also with files before it is shared, and when the other member is switched off."""
    a, b = make("alpha"), make("beta")
    a.create()
    assert not failures(a)
    write(a.path("file"), os.urandom(100_000))
    await_problem(a, "this_device_only", "note")
    assert not failures(a)
    b.join(a.invite())
    b.run("keep", "docs", "all")
    a.await_keeper()
    a.run("wait", "--copies", "1")
    assert not failures(a) and not failures(b)
    assert "ok:      1 of 1 other computer is reachable" in a.run("doctor")
    b.stop()
    assert "the full copy on beta is not connected, last seen" in await_problem(
        a, "member_absent", "note")["text"]
    write(a.path("later"), os.urandom(100_000))
    await_problem(a, "this_device_only", "note")
    assert not failures(a)


def keeper_coverage(make):
    a, b = pair(make)
    write(a.path("file"), os.urandom(100_000))
    apply_fix(b, await_problem(a, "this_device_only", "warning")["fixes"][-1])
    a.run("wait", "--copies", "1")
    assert not failures(a)
    a.run("copies", "docs", "2")
    cure(a, "few_keepers", "warning")

    a.run("copies", "docs", "1")
    a.run("keep", "docs", "none")
    b.stop()
    write(a.path("later"), os.urandom(100_000))
    await_problem(a, "this_device_only", "note")
    shifts.boot(a, 8 * 24 * shifts.HOUR)  # the keeper has been away for more than a week
    a.environ["SHIM_CLOCK_COMMAND"] = "1"
    fixes = await_problem(a, "this_device_only", "warning")["fixes"]
    assert [fix["command"] for fix in fixes] == ["peerfs peers"], "beta is a keeper already"


def a_helper_as_keeper(make):
    """It counts only while it has space."""
    a, server = make("alpha"), make("server")
    server.run("config", "set", "folder.docs.cache_size", "4M")
    enlist(a, server)
    write(a.path("file"), os.urandom(100_000))
    a.run("wait", "--copies", "1")
    assert not failures(a) and not failures(server)
    write(a.path("large"), os.urandom(6 << 20))
    await_problem(a, "no_keeper", "warning")


def no_daemon(make):
    """The command starts no daemon and writes nothing."""
    a = make("alpha")
    a.create()
    a.stop()
    before = snapshot(a.home)
    assert failures(a) == {"no_daemon"} and snapshot(a.home) == before
    text = a.run("doctor", code=FOUND)
    assert "error:   the daemon is not running\n           Run: peerfs daemon start" in text
    assert "the store is in" in text and a.error == "peerfs: found 1 problem\n"
    cure(a, "no_daemon", "error")
    assert not failures(a)


def configuration_and_key(make):
    a = make("alpha")
    a.create()
    a.stop()
    path, key = a.home + "/peerfs.conf", a.home + "/data/device.key"
    good = read(path)
    write(path, good + b"nonsense = 1\n")
    assert "nonsense" in examine(a)["configuration"]["text"]
    write(path, good)
    os.chmod(key, 0o644)
    assert "other users" in cure(a, "device_key", "error")["text"]
    write(key, b"PFSK\1".ljust(133, b"\0"))  # encrypted with a passphrase
    assert examine(a)["device_key"]["fixes"][0]["command"] == "peerfs unlock"
    write(key, b"short")
    assert "damaged" in cure(a, "device_key", "error")["text"]


def the_key_is_lost(make):
    """It is named before and after a start, which creates another key."""
    a = make("alpha")
    a.create()
    write(a.path("file"), b"kept")
    a.stop()
    key, backup = a.home + "/data/device.key", a.home + "/backup"
    os.rename(key, backup)
    assert list(examine(a))[:2] == ["store_key", "no_daemon"] and not os.path.exists(key)
    assert f"{key} is missing" in examine(a)["store_key"]["text"]
    cure(a, "store_key", "error", BACKUP=backup)
    assert failures(a) == {"no_daemon"}

    os.unlink(key)
    a.run("daemon", "start")
    assert "another computer's key" in a.error and "permission denied" not in a.error
    assert f"{key} does not open \"docs\"" in examine(a)["store_key"]["text"]
    new_key = read(key)
    write(backup + "-wrong", os.urandom(32))
    advice = examine(a)["store_key"]["fixes"][0]["command"]
    subprocess.check_call(advice.replace("BACKUP", backup + "-wrong"), shell=True)
    cure(a, "store_key", "error", slice(0, 2), BACKUP=backup)
    a.run("mount", "docs")
    assert not failures(a) and read(a.path("file")) == b"kept" and read(key + ".~1~") == new_key


def the_store_is_lost(make):
    """Settings alone are no fault, before a folder is created or after it is left."""
    a = make("alpha")
    store = a.home + "/data/folders/docs"
    a.run("config", "set", "folder.docs.mount", a.dir)
    a.run("config", "set", "folder.later.store", a.home + "/later")
    assert not failures(a)
    a.create()
    assert not failures(a)
    a.stop()
    os.rename(store, a.home + "/away")
    assert failures(a) == {"no_daemon"}
    a.run("daemon", "start")
    found = examine(a)
    assert f"{store} is missing" in found["cannot_open"]["text"] and "no_folders" not in found
    os.rename(a.home + "/away", store)
    eventually(lambda: os.path.ismount(a.dir) and not failures(a), what="the folder")

    a.run("daemon", "stop")
    shutil.rmtree(store)
    a.run("daemon", "start")
    cure(a, "cannot_open", "error")
    a.run("create", "docs", a.dir)
    a.run("leave", "docs", "--force", "--yes")
    a.run("daemon", "stop")
    assert not failures(a)
    a.run("daemon", "start")
    assert not failures(a)


def dead_and_hidden_mounts(make):
    a = make("alpha")
    a.create()
    a.kill()
    assert failures(a) == {"no_daemon", "dead_mount"}
    cure(a, "dead_mount", "error")
    in_use = os.open(a.dir, os.O_PATH)
    a.unmount()
    cure(a, "hidden_mount", "warning")
    os.close(in_use)
    subprocess.check_call(["umount", a.dir])
    cure(a, "not_mounted", "warning")
    a.run("umount", "docs")
    assert examine(a)["not_mounted"]["severity"] == "note" and not failures(a)


def a_frozen_daemon(make):
    a = make("alpha")
    a.create()
    freeze(a.pid())
    for fix in examine(a, "--timeout", "1")["daemon_hangs"]["fixes"]:
        apply_fix(a, fix)
    assert not failures(a)


def a_frozen_mount(make):
    """It covers the mount point of one folder and the store of another."""
    a, b = make("alpha"), make("beta")
    a.create()
    b.create()
    b.stop()
    b.run("config", "set", "folder.docs.mount", a.dir)
    os.mkdir(a.path("store"))
    b.run("config", "set", "folder.other.store", a.path("store"))
    pid = a.pid()
    freeze(pid)
    try:
        found = examine(b, "--timeout", "1")
        assert "did not finish" in found["unchecked"]["text"]
        assert "does not answer" in found["dead_mount"]["text"]
        apply_fix(b, found["dead_mount"]["fixes"][0])
    finally:
        os.kill(pid, signal.SIGCONT)
    assert b.status()["mount"] == a.dir and not failures(b)


def store_file_system(make):
    a = make("alpha")
    with mounted("tmpfs", beside(a, "memory")):
        a.run("config", "set", "folder.docs.store", os.path.dirname(a.home) + "/memory/store")
        a.create()
        problem = cure(a, "store_file_system", "warning", DIR=beside(a, "foreign"))
    assert "erased when the machine restarts" in problem["text"]
    assert "it is on NFS" in examine(imitate(a, fs_type=NFS))["store_file_system"]["text"]
    new = imitate(make("foreign"), fs_type=NFS)
    assert "folder.NAME.store" in examine(new)["store_file_system"]["fixes"][0]["command"]


def store_space_and_access(make):
    a = make("alpha")
    disk = beside(a, "disk")
    with mounted("tmpfs", disk, "size=32m,nr_inodes=200"):
        a.run("config", "set", "folder.docs.store", disk + "/store")
        a.create()
        a.run("config", "set", "folder.docs.keep_free", "1G")
        cure(a, "low_space", "warning", SIZE="1M")
        with pytest.raises(OSError):
            write(disk + "/filler", bytes(32 << 20))
        await_problem(a, "disk_full", "error")
        a.stop()
        with pytest.raises(OSError):  # the daemon may have freed some space
            write(disk + "/filler", bytes(32 << 20))
        assert "no free space" in examine(a)["disk_full"]["text"]
        os.unlink(disk + "/filler")
        for number in range(os.statvfs(disk).f_favail):
            write(f"{disk}/{number}", b"")
        assert "no free inodes" in examine(a)["disk_full"]["text"]
        subprocess.check_call(["mount", "-o", "remount,ro", disk])
        cure(a, "store_access", "error")
    assert "the store is not there" in a.run("doctor", code=FOUND)
    a.run("daemon", "start")
    assert "disk that is not mounted" in examine(a)["cannot_open"]["text"]


def the_port_is_unusable(make):
    a = make("alpha")
    with socket.create_server(("127.0.0.1", a.port)):
        assert "the port is in use" in cure(a, "port", "error")["text"]
        a.create()
    a.stop()
    a.run("config", "set", "device.listen", f"192.0.2.1:{a.port}")
    assert "does not have that address" in cure(a, "port", "error")["text"]
    a.start()
    a.run("config", "set", "device.listen", f"192.0.2.1:{a.port}")
    a.run("daemon", "restart")  # it keeps its mounts, but cannot listen
    cure(a, "port", "error", ALL)
    assert not failures(a)


def the_ports_are_taken_or_blocked(make):
    if not shutil.which("nft"):
        skip("needs nft")
    a = make("alpha", Device, listen="*:27182")
    with socket.socket(type=socket.SOCK_DGRAM) as other:
        other.bind(("", BEACON_PORT))
        a.create()
    cure(a, "discovery", "warning", ALL)
    subprocess.check_call(["nft", "table inet t { chain c { type filter hook input priority 0; "
                           "tcp dport 27182 drop; }; }"])
    assert failures(a) == {"port_blocked"}


def an_absent_member(make):
    """It may be unable to connect because of this device's address or firewall."""
    a, b = pair(make)
    b.stop()
    cure(a, "loopback_only", "note")
    with mounted("tmpfs", "/run"):
        os.mkdir("/run/firewalld")
        assert f"--add-port={a.port}/tcp" in examine(a)["firewall"]["fixes"][0]["command"]
        b.start()
        eventually(lambda: not {"firewall", "member_absent"} & set(examine(a)), what="beta")


def a_wrong_clock(make):
    a, b = pair(make)
    shifts.boot(b, 2 * shifts.HOUR)
    assert "the clock of beta is 2 hours ahead" in await_problem(a, "clock", "warning")["text"]


def other_problems_of_status(make):
    a = make("alpha")
    a.create()
    a.run("pause")
    cure(a, "paused", "warning")


def another_protocol(make):
    a = make("alpha")
    a.create()
    assert Rogue(make, a).does("version", 3)
    problem = examine(a)["other_protocol"]
    assert problem["text"].startswith("rogue-writer uses protocol version 3")
    assert "on this computer" in problem["fixes"][0]["text"] and problem["text"] in a.run("status")


def a_helper_needs_no_fuse(make):
    a, server = make("alpha"), make("server")
    a.create()
    server.run("join", a.invite("--role", "helper"))
    with mounted("tmpfs", "/dev"):
        os.mknod("/dev/null", 0o20666, os.makedev(1, 3))
        os.mknod("/dev/urandom", 0o20666, os.makedev(1, 9))
        assert not failures(server) and failures(a) == {"fuse"}
        server.stop()
        assert failures(server) == {"no_daemon"}
        assert "FUSE is not needed" in server.run("doctor", code=FOUND)
