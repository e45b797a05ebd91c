# SPDX-License-Identifier: MIT
"""Pins and keepers follow a directory that is created again, and sockets stay on their device."""

import os
import shutil
import socket
import stat
import time

import pytest

from devices import eventually, pair, read, write


@pytest.mark.slow(3)
@pytest.mark.parametrize("command", ["pin", "keep"])
def a_recreated_directory_stays_on_the_device(make, command):
    a, b = pair(make)
    os.makedirs(a.path("top/d"))
    eventually(lambda: os.path.isdir(b.path("top/d")))
    b.run(command, b.path("top/d"), *["all"][:command == "keep"])
    for how in "restore", "parent", "swap":
        if how == "swap":
            os.rename(a.path("top/d"), a.path("old"))
        else:
            shutil.rmtree(a.path("top" if how == "parent" else "top/d"))
        a.run("wait", "--pushed")
        if how == "restore":
            a.run("restore", a.path("top/d"))
        os.makedirs(a.path("top/d"), exist_ok=True)
        for where in "top", "top/d":
            write(a.path(where, how), os.urandom(100000))
        a.run("wait", "--pushed")
        b.run("wait", "--pulled")
        assert [os.getxattr(b.path(where, how), "user.peerfs.state")
                for where in ("top", "top/d")] == [b"remote", b"local"], how


@pytest.mark.slow(3)
def a_directory_that_was_recreated_before_a_checkpoint_stays_pinned(make):
    a, b = pair(make)
    os.makedirs(a.path("top/d"))
    eventually(lambda: os.path.isdir(b.path("top/d")))
    b.run("pin", b.path("top/d"))
    b.run("pause")
    a.run("retire", "beta", "--force")
    shutil.rmtree(a.path("top"))
    os.makedirs(a.path("top/d"))
    for where in "top", "top/d":
        write(a.path(where, "new"), os.urandom(100000))
        eventually(lambda: not a.status()["files_unsealed"])
        a.run("gc", "--older-than", "0")
    assert a.status()["checkpoints"]["truncated"]
    b.run("resume")
    eventually(lambda: b.status()["retired"])
    b.join(a.invite())
    eventually(lambda: os.getxattr(b.path("top/d/new"), "user.peerfs.state") == b"local")
    assert os.getxattr(b.path("top/new"), "user.peerfs.state") == b"remote"


def sockets_stay_on_their_device(make):
    a, b = pair(make)
    with socket.socket(socket.AF_UNIX) as server, socket.socket(socket.AF_UNIX) as client:
        server.bind(a.path("tmp"))
        server.listen()
        os.link(a.path("tmp"), a.path("link"))  # as ssh does
        write(a.path("s"), b"replaced")
        os.rename(a.path("link"), a.path("s"))
        client.connect(a.path("s"))
    a.run("wait", "--pushed")
    assert not os.listdir(b.dir)
    os.unlink(a.path("tmp"))
    for name in "tmp", "new":
        write(a.path(name), b"shared")
    os.rename(a.path("new"), a.path("s"))
    eventually(lambda: read(b.path("tmp")) == read(b.path("s")) == b"shared")


def times_of(path):
    """Return the mtime and ctime, once the clock has passed them."""
    st = os.stat(path)
    eventually(lambda: time.time_ns() > st.st_ctime_ns + 20_000_000)
    return st.st_mtime_ns, st.st_ctime_ns


def removing_a_private_entry_advances_the_directory(make):
    a, b = pair(make)
    write(a.path(".peerfsignore"), b"*.o\n")
    places = "top/plain", "dated", "repository", "."
    for place in "top/plain", "dated", "repository/.git", "other":
        os.makedirs(a.path(place))
    os.utime(a.path("dated"), (1, 1))

    def move_away(path):
        os.rename(path, a.path("other/x.o"))
        os.unlink(a.path("other/x.o"))

    for place in places:
        for name, create, remove in (("s", lambda p: os.mknod(p, stat.S_IFSOCK), os.unlink),
                                     ("x.o", os.mknod, os.unlink), ("x.o", os.mknod, move_away),
                                     ("d.o", os.mkdir, os.rmdir)):
            create(a.path(place, name))
            before = times_of(a.path(place))
            remove(a.path(place, name))
            assert min(times_of(a.path(place))) > max(before), (place, name)
    shown = [times_of(a.path(place)) for place in places]
    a.run("wait", "--pushed")
    assert os.stat(b.path("dated")).st_mtime == 1, "the time has left the device"
    a.stop()
    a.start()
    assert [times_of(a.path(place)) for place in places] == shown
    os.utime(a.path("dated"), (2, 2))
    assert os.stat(a.path("dated")).st_mtime == 2
    write(a.path(places[0], "shared"), b"")
    assert min(times_of(a.path(places[0]))) > max(shown[0])


def removing_a_socket_advances_the_directory_of_an_idle_folder(make):
    """The shared tree has not read the clock for a while, but must accept the new time."""
    a = make("alpha")
    a.create()
    os.mkdir(a.path("d"))
    os.mknod(a.path("d/s"), stat.S_IFSOCK)
    before = times_of(a.path("d"))
    eventually(lambda: time.time_ns() > max(before) + 4 * 10**9)
    os.unlink(a.path("d/s"))
    assert min(times_of(a.path("d"))) > max(before)
