# SPDX-License-Identifier: MIT
"""comeback - mounts return when the daemon starts or a disk appears, and go when it stops"""

import contextlib
import glob
import os
import shutil
import socket
import subprocess
import sys

import pytest

from buckets import processes
from devices import eventually, helper, mounted, read, skip, write
from inotify import Watch
from storage import store_on_disk


@helper
def two_folders(make):
    """Return a device with the folder "docs", and the mount point of its folder "notes"."""
    a = make("alpha")
    notes = a.dir + "-notes"
    a.create()
    a.run("create", "notes", notes)
    write(a.path("f"), b"docs")
    write(notes + "/f", b"notes")
    return a, notes


@pytest.mark.parametrize("first", ["daemon stop", "daemon restart", "umount docs", "status"])
def a_mount_follows_its_parent(make, first):
    a, b = make("alpha"), make("beta")
    old, new = a.dir + "-old", a.dir + "-new"
    os.mkdir(old)
    a.dir = old + "/docs"
    a.create()
    b.join(a.invite())
    a.poke()
    os.rename(old, new)
    a.dir = new + "/docs"
    watch = Watch(a.dir)
    write(b.path("f"), b"text")
    watch.until([("CREATE", a.dir, "f")])
    watch.close()
    eventually(lambda: read(a.path("f")) == b"text", what="the file")
    a.run("why", a.path("f"))
    a.run(*first.split())
    if first == "status":  # After a power failure, only the configuration is left.
        a.kill()
        a.unmount()
    a.stop()
    a.run("mount", "docs")
    assert read(a.path("f")) == b"text" and a.status()["last_mount"] == a.dir


def start_and_stop(make):
    """A stop unmounts.  A start mounts all that the user did not unmount with peerfs."""
    a, notes = two_folders(make)
    a.run("daemon", "stop")
    assert os.listdir(a.dir) == os.listdir(notes) == []
    assert {f["name"] for f in a.json("daemon", "start")["mounted"]} == {"docs", "notes"}
    a.run("umount", notes + "/typo", code=10)
    a.run("umount", notes + "/f")
    a.run("umount", "notes", code=10)
    a.unmount()  # as the system does at shutdown
    a.run("daemon", "stop")
    a.run("daemon", "start")
    assert read(a.path("f")) == b"docs" and not mounted(notes)
    assert a.json("daemon", "status")["running"]
    a.run("mount", "--all")
    assert read(notes + "/f") == b"notes"
    a.run("daemon", "stop")
    a.run("daemon", "status", code=5)
    assert len(a.invite().splitlines()) == 1, "an implicit start prints nothing"
    assert mounted(a.dir) and mounted(notes)
    a.run("daemon", "stop")


def released_scripts(make):
    """Scripts that mount after the start and unmount after the stop keep working."""
    a = make("alpha")
    elsewhere = a.dir + "-elsewhere"
    a.create()
    write(a.path("f"), b"text")
    for words in (["docs", a.dir], ["docs"], ["docs", elsewhere]):
        a.run("daemon", "stop")
        a.run("daemon", "start")
        a.run("mount", *words)
    assert read(elsewhere + "/f") == b"text" and not mounted(a.dir)
    a.run("mount", "docs", a.dir, code=1)
    a.run("daemon", "stop")
    a.run("umount", elsewhere)
    a.run("daemon", "start")
    assert not mounted(elsewhere)


def changed_mount_point(make):
    """Unmounting by name finds the mount although the configuration names another directory."""
    a = make("alpha")
    a.create()
    a.run("config", "set", "folder.docs.mount", a.dir + "-new")
    a.run("umount", "docs")
    assert not mounted(a.dir)


def shared_mount_point(make):
    """A start does not take the directory that the command needs, and its last folder returns."""
    a = make("alpha")
    a.create()
    write(a.path("f"), b"docs")
    for words, names in ((["create", "notes"], []), (["mount", "docs"], ["f"])):
        a.run("daemon", "stop")
        a.run(*words, a.dir)
        a.run("daemon", "stop")
        a.run("mount", "--all", code=3)
        assert os.listdir(a.dir) == names


def busy_at_stop(make):
    """A busy mount is named and detached, and what was written to it is kept."""
    a = make("alpha")
    a.create()
    data = os.urandom(8 << 20)
    write(a.path("mapped"), bytes(len(data)))
    plain = os.open(a.path("plain"), os.O_WRONLY | os.O_CREAT)
    os.write(plain, b"unsaved")
    script = ("import mmap, sys; f = open(sys.argv[1], 'r+b'); m = mmap.mmap(f.fileno(), 0); "
              "m[:] = sys.stdin.buffer.read(len(m)); print(flush=True); sys.stdin.read()")
    with subprocess.Popen([sys.executable, "-c", script, a.path("mapped")], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE) as mapper:
        mapper.stdin.write(data)
        mapper.stdin.flush()
        mapper.stdout.readline()
        a.run("daemon", "stop")
        assert a.dir in a.error and "busy" in a.error and not mounted(a.dir), a.error
    with contextlib.suppress(OSError):
        os.close(plain)
    a.run("daemon", "start")
    assert read(a.path("plain")) == b"unsaved" and read(a.path("mapped")) == data


def detached_but_in_use(make):
    """A folder whose detached mount is still in use is not reported as mounted."""
    a = make("alpha")
    a.create()
    with open(a.path("f"), "wb"):
        a.run("umount", "docs", code=1)
        a.run("umount", "--lazy", "docs")
        a.run("mount", "docs", code=1)
        assert "still in use" in a.error, a.error
    a.run("mount", "docs")


def dead_mounts(make):
    """The mounts of a killed daemon are replaced by a start, and removed by a stop."""
    a, notes = two_folders(make)
    a.kill()
    a.run("daemon", "start")
    assert mounted(a.dir) and read(a.path("f")) == b"docs" and read(notes + "/f") == b"notes"
    a.kill()
    a.run("daemon", "stop", code=5)
    assert os.listdir(a.dir) == os.listdir(notes) == []


def one_folder_fails(make):
    """A folder that cannot be mounted is reported, and does not stop the others."""
    a, notes = two_folders(make)
    a.run("daemon", "stop")
    os.rmdir(a.dir)
    write(a.dir, b"a file")
    assert a.json("daemon", "start")["not_mounted"] == ["docs"]
    assert a.dir in a.error and mounted(notes)
    a.run("mount", "--all", code=3)
    a.run("daemon", "stop")


def nested(make):
    """A folder that is mounted inside another is mounted after it and unmounted before it."""
    a = make("alpha")
    a.run("create", "outer", a.dir)
    a.run("create", "inner", a.dir + "-inner")
    a.run("umount", "inner")
    a.run("config", "set", "folder.inner.mount", a.path("inner"))  # as 0.2.0 allowed
    a.run("mount", "inner", a.path("inner"))
    assert "A rename on another computer can unmount it" in a.error, a.error
    write(a.path("inner/f"), b"text")
    a.run("daemon", "stop")
    assert not a.error and os.listdir(a.dir) == []
    a.run("daemon", "start")
    assert mounted(a.path("inner")) and read(a.path("inner/f")) == b"text"
    a.run("umount", "inner")
    write(a.path("inner/shared"), b"a file of the outer folder")
    a.run("mount", "inner", code=1)
    assert os.listdir(a.dir) == ["inner"] and os.listdir(a.path("inner")) == ["shared"]
    a.run("daemon", "stop")


def a_new_nested_mount_needs_an_ignored_top_directory(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("late"))
    write(a.path(".peerfsignore"), b"private/\nlate/\n")
    os.makedirs(a.path("jobs/private"))
    os.mkdir(a.path("private"))
    write(a.path("jobs/f"), b"text")
    os.symlink(a.path("jobs"), a.dir + "-link")
    for place, *options in (["new"], ["late/new"], ["jobs/private/new"], ["jobs", "--adopt"],
                            [a.dir + "-link/new"]):
        a.run("create", "inner", a.path(place), *options, code=1)
        assert f"inside the peerfs folder {a.dir}" in a.error, a.error
    assert sorted(os.listdir(a.dir)) == [".peerfsignore", "jobs", "late", "private"]
    a.run("create", "inner", a.path("private/new"))
    assert mounted(a.path("private/new")) and "inside" not in a.error
    a.run("daemon", "stop")


def unmounted_before_upgrade(make):
    """Version 0.1 kept no record of unmounting, so a directory that has files is left alone."""
    a = make("alpha")
    a.create()
    a.run("daemon", "stop")
    shutil.rmtree(a.home + "/data/mounts")
    write(a.path("private"), b"text")
    a.run("daemon", "start")
    assert read(a.path("private")) == b"text" and "peerfs mount docs" in a.error, a.error
    a.run("mount", "docs")
    assert mounted(a.dir)


def stray_files(make):
    """Files in the bare mount point are moved and reported.  Another directory is left alone."""
    a = make("alpha")
    a.create()
    a.run("daemon", "stop")
    write(a.path("stray"), b"saved")
    a.run("daemon", "start")
    assert os.listdir(a.dir) == [] and "--adopt" in a.error, a.error
    assert [read(path) for path in glob.glob(a.dir + "?*/stray")] == [b"saved"]
    a.run("mount", "docs", "--adopt")
    assert read(a.path("stray")) == b"saved"
    a.run("umount", "docs")
    a.run("mount", "docs", a.home, code=1)
    assert "not empty" in a.error and os.path.exists(a.home + "/peerfs.conf")


def passphrase(make):
    """Locking unmounts, and unlocking mounts."""
    a = make("alpha")
    a.create()
    a.run("passphrase", typed="secret\nsecret\n", code=None)
    if "keyring" in a.error:
        return
    a.run("lock")
    assert not mounted(a.dir)
    a.run("unlock", typed="secret\n")
    assert mounted(a.dir)
    write(a.path("f"), b"text")
    a.stop()
    a.run("export", "docs", a.home + "/out")
    assert read(a.home + "/out/f") == b"text"
    a.run("lock")


def comes_up(a, plug_in):
    """The folder is mounted by itself, and a file that is open in another one stays usable."""
    with open(a.dir + "-notes/log", "wb", buffering=0) as log:
        log.write(b"before ")
        plug_in()
        eventually(lambda: read(a.path("f")) == b"kept", what="the folder")
        log.write(b"after")
    assert read(a.dir + "-notes/log") == b"before after"
    assert a.json("status")["unopened"] == []
    with open(f"/proc/{a.pid()}/status", encoding="ascii") as f:
        assert "Seccomp:\t2" in f.read(), "the new daemon is confined"
    a.run("daemon", "stop")


def late_disk(make):
    """A missing disk is reported, gets no new store, and its folder comes up when it appears."""
    a = make("alpha")
    at, plug_in = store_on_disk(a)
    a.run("daemon", "start")
    assert "not mounted" in a.error and at in a.error, a.error
    [folder] = a.json("status")["unopened"]
    assert (folder["name"], folder["store"], folder["why"]) == ("docs", at + "/docs",
                                                                "store_missing")
    for words in (["mount", "docs"], ["invite", "docs", "--print"], ["fetch", a.dir]):
        a.run(*words, code=10)
        assert at in a.error, (words, a.error)
    a.run("conflicts")
    assert "skipped" in a.error and at in a.error, a.error
    a.run("create", "docs", a.dir, code=1)
    assert os.listdir(at) == []
    a.run("daemon", "restart")
    assert "not mounted" in a.error and at in a.error, a.error
    comes_up(a, plug_in)


def late_disk_after_upgrade(make):
    """The disk may be missing at the first start after a version that kept no record of it."""
    a = make("alpha")
    at, plug_in = store_on_disk(a)
    shutil.rmtree(a.home + "/data/disks")
    a.run("create", "docs", a.dir, code=1)
    assert os.listdir(at) == []
    comes_up(a, plug_in)


def lost_disk_is_given_up(make):
    """leave --force ends the wait for a disk that will not return."""
    a = make("alpha")
    at, _ = store_on_disk(a)
    a.run("leave", "docs", code=10)
    assert "stopped waiting" in a.run("leave", "docs", "--force")
    assert a.json("status")["unopened"] == []
    a.run("daemon", "stop")
    a.create()
    assert a.status()["store"] == at + "/docs"


def deleted_store_is_replaced(make):
    """A store that is gone from a disk that is there is reported, and does not block a new one."""
    a = make("alpha")
    os.mkdir(a.home + "-disk")
    a.run("config", "set", "folder.docs.store", a.home + "-disk/store")
    a.create()
    a.run("daemon", "stop")
    shutil.rmtree(a.home + "-disk/store")
    a.run("daemon", "start")
    assert "peerfs leave docs --force" in a.json("status")["unopened"][0]["text"]
    a.create()
    status = a.json("status")
    assert (status["unopened"], status["folders_unopened"]) == ([], 0) and mounted(a.dir)


def a_new_store_is_not_taken_for_the_deleted_one(make):
    """The process that waits for the store must not replace the daemon during the join."""
    def watchers():
        return processes(lambda words, environment: words[1:4] == ["daemon", "hook", "disks"]
                         and f"PEERFS_HOME={a.home}" in environment)

    a, b = make("alpha"), make("beta")
    os.mkdir(a.home + "-disk")
    a.run("config", "set", "folder.docs.store", a.home + "-disk/store")
    a.create()
    b.create()
    invitation = b.invite()
    b.stop()
    a.stop()
    shutil.rmtree(a.home + "-disk/store")
    a.run("daemon", "start")
    pid = a.pid()
    eventually(watchers, what="the waiting process")
    with subprocess.Popen([a.program, "join", invitation, a.dir, "--wait"], env=a.environ) as join:
        try:
            eventually(lambda: not watchers(), what="the end of the waiting process")
        finally:
            b.start()
    assert join.returncode == 0 and a.pid() == pid and mounted(a.dir)


def late_mount_point(make):
    """A mount point on a missing disk is not created in that disk's bare mount point."""
    a = make("alpha")
    plug_in = ["mount", "--bind", a.dir + "-disk", a.dir]
    os.mkdir(a.dir)
    os.mkdir(a.dir + "-disk")
    subprocess.check_call(plug_in)
    a.run("create", "docs", a.path("docs"))
    a.run("daemon", "stop")
    subprocess.check_call(["umount", a.dir])
    a.run("daemon", "start")
    assert "not mounted" in a.error and os.listdir(a.dir) == [], a.error
    subprocess.check_call(plug_in)
    eventually(lambda: mounted(a.path("docs")), what="the mount")
    a.run("daemon", "stop")


def store_in_default_place(make):
    """A configured store that is missing is reported together with the store that exists."""
    a = make("alpha")
    a.create()
    a.run("daemon", "stop")
    with open(a.home + "/peerfs.conf", "a", encoding="utf-8") as f:
        f.write(f"store = {a.home}/elsewhere\n")
    a.run("mount", "docs", code=10)
    assert a.home + "/data/folders/docs" in a.error and "config unset" in a.error, a.error


def stale_socket(make):
    """The socket that a killed daemon of version 0.1 left is replaced by a link to the new one."""
    a = make("alpha")
    del a.environ["PEERFS_HOME"]
    a.environ.update(XDG_CONFIG_HOME=a.home, XDG_DATA_HOME=a.home, XDG_RUNTIME_DIR=a.home + "/rt")
    old = a.home + "/rt/peerfs/ctl.sock"
    os.makedirs(os.path.dirname(old))
    with socket.socket(socket.AF_UNIX) as dead:
        dead.bind(old)
    a.run("daemon", "start")
    with socket.socket(socket.AF_UNIX) as client:
        client.connect(old)


def subvolume(make):
    """An empty btrfs subvolume is not taken for a mount."""
    a = make("alpha")
    image, top = a.home + ".img", a.home + "-btrfs"
    os.mkdir(top)
    with open(image, "wb") as f:
        f.truncate(128 << 20)
    if subprocess.call(f"mkfs.btrfs -q {image} && mount -o loop {image} {top}", shell=True,
                       stdout=subprocess.DEVNULL):
        skip("no btrfs here")
    try:
        subprocess.check_call(["btrfs", "-q", "subvolume", "create", top + "/docs"])
        a.run("create", "docs", top + "/docs")
        assert mounted(top + "/docs")
    finally:
        a.stop()
        subprocess.call(["umount", "-l", top])
