# SPDX-License-Identifier: MIT
"""Uploads that are interrupted on a disk with little free space."""

import os
import time

import pytest

from devices import eventually, helper, read, write
from small_disks import fill, free_bytes, small_store
from uploads import MIB, begin_put, checksum_of, partial_sizes, partials
from webpage import Server, hexed

EXIT_TIME, EXIT_NO_SPACE = 7, 11


@helper
def check(server, size, checksum=None):
    return server.call("upload_check", path_hex=hexed("docs/video"), size=size, checksum=checksum)


@helper
def begin(server, size, checksum=None):
    return begin_put(server, f"/api/upload/{hexed('docs/video')}", size,
                     server.authorization | ({"Peerfs-Checksum": checksum} if checksum else {}))


@helper
def abandon(server, device, size, sent, checksum):
    with begin(server, size, checksum) as upload:
        upload.send(bytes(sent))
        eventually(lambda: sent in partial_sizes(device))
    eventually(lambda: check(server, size, checksum).get("offset") == sent)


@helper
def share_of(disk, percent):
    return free_bytes(disk) * percent // 100 // MIB * MIB


@pytest.mark.slow(2)
def a_cut_never_says_that_the_disk_is_full(make):
    """The file takes more than a third of the free space."""
    a = make("alpha")
    with small_store(a, "64m") as disk:
        a.create()
        size, sent = share_of(disk, 42), share_of(disk, 36)
        data = bytes(sent) + os.urandom(size - sent)
        checksum = checksum_of(data)
        with Server(a) as server:
            free = free_bytes(disk)
            with begin(server, size) as upload:  # Its bytes go straight to the data log.
                upload.send(os.urandom(sent))
                eventually(lambda: free_bytes(disk) <= free - sent + MIB)
            eventually(lambda: check(server, size) == {"exists": False})

            with begin(server, size, "a" * 64) as upload:  # The server does not see this cut yet.
                upload.send(bytes(sent))
                eventually(lambda: partial_sizes(a) == [sent])
                assert check(server, size, checksum)["exit"] == EXIT_TIME
                assert check(server, 2 * size, checksum)["exit"] == EXIT_NO_SPACE
            eventually(lambda: check(server, size, checksum) == {"exists": False})
            assert partial_sizes(a) == []

            abandon(server, a, size, sent, checksum)
            assert server.put("docs/video", data[sent:],
                              {"Peerfs-Checksum": checksum, "Peerfs-Offset": str(sent)}) == 201
        assert read(a.path("video")) == data and partial_sizes(a) == []


def an_attempt_that_cannot_resume_leaves_nothing_in_the_way(make):
    a = make("alpha")
    with small_store(a, "64m") as disk:
        a.create()
        fill(disk, leave=12 * MIB)
        with Server(a) as server:
            for _ in range(3):
                with begin(server, 5 * MIB, "a" * 64) as upload:
                    upload.send(os.urandom(4 * MIB + 1))
                    eventually(lambda: free_bytes(disk) < 9 * MIB)
                answers = []
                eventually(lambda: answers.append(check(server, 5 * MIB, "a" * 64)) or
                           answers[-1].get("exit") != EXIT_TIME)
                assert answers[-1] == {"exists": False, "cannot_resume": True}


@pytest.mark.slow(2)
def an_abandoned_upload_gives_way(make):
    a = make("alpha")
    with small_store(a, "96m") as disk:
        a.create()
        a.run("create", "other", other := f"{a.dir}-other")
        size, sent = share_of(disk, 40), share_of(disk, 35)
        with Server(a) as server:
            abandon(server, a, size, MIB, "a" * 64)
            write(a.path("small"), b"fits")
            assert check(server, 1 << 40, "b" * 64)["exit"] == EXIT_NO_SPACE
            assert partial_sizes(a) == [MIB], "nothing has needed its space"
            a.run("gc", "docs", "--older-than", "0")
            assert partial_sizes(a) == []

            abandon(server, a, size, MIB, "a" * 64)
            a.run("purge", a.path("small"), "--yes")
            assert partial_sizes(a) == []

            abandon(server, a, size, sent, "a" * 64)
            assert free_bytes(other) >= size, "a file manager would refuse the copy"
            with open(f"{other}/reserved", "wb") as file:
                os.posix_fallocate(file.fileno(), 0, size)
                file.truncate(0)
            assert partial_sizes(a) == []

            abandon(server, a, size, sent, "a" * 64)
            write(f"{disk}/filler", bytes(free_bytes(disk) - MIB))
            write(f"{other}/written", os.urandom(4 * MIB))
            assert partial_sizes(a) == []
        a.run("umount", "other")


@pytest.mark.slow(2)
def an_abandoned_upload_gives_way_to_a_download(make):
    a, nas = make("alpha"), make("nas")
    with small_store(nas, "64m") as disk:
        a.create()
        nas.join(a.invite())
        nas.run("keep", "docs", "all")
        with Server(nas) as server:
            abandon(server, nas, 20 * MIB, 18 * MIB, "a" * 64)
        os.utime(*partials(nas), (time.time() - 600,) * 2)
        fill(disk, leave=5 * MIB)
        write(a.path("film"), os.urandom(6 * MIB))
        eventually(lambda: partial_sizes(nas) == [])
        eventually(lambda: os.path.getsize(nas.path("film")) == 6 * MIB and
                   nas.about("film")["state"] == "local")
