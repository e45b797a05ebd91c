# SPDX-License-Identifier: MIT
"""Space that a write was promised stays free, and space that comes back can be used at once."""

import os
import subprocess

import pytest

import keeping
from devices import eventually, helper, read, write
from small_disks import MIB, btrfs, free_bytes, home_with_quota, is_refused, small_disk
from watching import ask_daemon


def fill_file(fd, piece=MIB):
    """Append random bytes until the disk is full, and return them."""
    accepted = bytearray()
    while True:
        data = os.urandom(piece)
        if is_refused(lambda: accepted.extend(data[:os.write(fd, data)])):
            return bytes(accepted)


def fill_with_ignored_files(device):
    def fill():
        with open(device.path("main.o"), "wb") as file:
            fill_file(file.fileno(), 64 << 10)

    is_refused(fill)


@helper
def paused_laptop(make, laptop, has_ignored_files=True):
    """Create a folder that cannot evict for now, and return its keeper."""
    nas = make("nas")
    laptop.create()
    nas.join(laptop.invite())
    nas.run("keep", nas.dir, "all")
    write(laptop.path(".peerfsignore"), b"*.o\n")
    if has_ignored_files:
        write(laptop.path("old.o"), b"old")
    laptop.await_keeper()
    laptop.run("pause")
    return nas


def expect_on_keeper(laptop, nas, data):
    laptop.run("resume")
    film = nas.path("film")
    eventually(lambda: os.path.exists(film) and os.path.getsize(film) == len(data),
               what="the film on the keeper")
    assert read(film) == data


@pytest.mark.parametrize("has_ignored_files", [True, False], ids=["later", "first"])
def ignored_files_leave_the_space_of_a_copy(make, has_ignored_files):
    laptop = make("laptop")
    with small_disk(laptop, "tmpfs"):
        nas = paused_laptop(make, laptop, has_ignored_files)
        with open(laptop.path("film"), "wb") as film:
            data = fill_file(film.fileno())
            fill_with_ignored_files(laptop)
        assert len(data) > 8 * MIB
        expect_on_keeper(laptop, nas, data)


def ignored_files_leave_preallocated_space(make):
    laptop, data = make("laptop"), os.urandom(6 * MIB)
    with small_disk(laptop, "tmpfs"):
        nas = paused_laptop(make, laptop)
        with open(laptop.path("film"), "wb", buffering=0) as film:
            os.posix_fallocate(film.fileno(), 0, len(data))
            fill_with_ignored_files(laptop)
            assert os.path.getsize(laptop.path("main.o")) > 2 * MIB
            assert film.write(data) == len(data)
        expect_on_keeper(laptop, nas, data)


def an_ignored_file_cannot_preallocate_promised_space(make):
    laptop, data, size = make("laptop"), os.urandom(6 * MIB), 0
    with small_disk(laptop, "tmpfs"):
        nas = paused_laptop(make, laptop)
        with open(laptop.path("film"), "wb", buffering=0) as film, \
                open(laptop.path("main.o"), "wb", buffering=0) as ignored:
            os.posix_fallocate(film.fileno(), 0, len(data))
            while not is_refused(os.posix_fallocate, ignored.fileno(), size, MIB):
                size += MIB
            assert size > 0
            assert ignored.write(os.urandom(size)) == size
            assert film.write(data) == len(data)
        expect_on_keeper(laptop, nas, data)


def a_write_beside_ignored_files_is_accepted_only_if_it_can_be_stored(make):
    """The first write finds much free space, which must not count for the later ones."""
    laptop = make("laptop")
    with small_disk(laptop, "tmpfs"):
        nas = paused_laptop(make, laptop)
        with open(laptop.path("film"), "wb", buffering=0) as film:
            film.write(b"1")
            fill_with_ignored_files(laptop)
            data = b"1" + fill_file(film.fileno(), 64 << 10)
        expect_on_keeper(laptop, nas, data)


@helper
def with_keeper(nas, laptop, sizes):
    nas.create()
    laptop.join(nas.invite())
    return keeping.publish(nas, laptop, sizes)


@pytest.mark.slow(3)
def evicted_space_counts_at_once_under_a_quota(make):
    """btrfs counts freed space until its next commit, which is put off here."""
    nas, laptop = make("nas"), make("laptop")
    with home_with_quota(laptop) as limit:
        subprocess.check_call(["mount", "-o", "remount,commit=300", laptop.home])
        films = with_keeper(nas, laptop, {f"film{k}": 2 * MIB for k in range(24)})
        limit("48M")
        for name in films:
            read(laptop.path(name))
        eventually(lambda: keeping.on_disk(laptop) < 32 * MIB, what="the eviction")
        eventually(lambda: laptop.status()["store_free"] > 6 * MIB, what="the evicted space")
        write(laptop.path("report"), os.urandom(2 * MIB))


@pytest.mark.slow(2)
def evicted_space_counts_although_no_write_was_refused(make):
    """A refusal makes the daemon ask for a commit too.  Here, only the eviction can do that."""
    nas, laptop = make("nas"), make("laptop")
    with home_with_quota(laptop) as limit:
        subprocess.check_call(["mount", "-o", "remount,commit=300", laptop.home])
        limit("200M")
        for name in with_keeper(nas, laptop, {f"film{k}": 2 * MIB for k in range(8)}):
            read(laptop.path(name))
        btrfs("filesystem", "sync", laptop.home)
        free = laptop.status()["store_free"]
        laptop.run("config", "set", "folder.docs.keep_free", "1G")
        eventually(lambda: keeping.on_disk(laptop) < MIB, what="the eviction")
        eventually(lambda: laptop.status()["store_free"] > free + 8 * MIB, what="the space")


@pytest.mark.slow(2)
def space_that_another_program_frees_counts_at_once(make):
    laptop = make("laptop")
    with home_with_quota(laptop) as limit:
        subprocess.check_call(["mount", "-o", "remount,commit=300", laptop.home])
        laptop.create()
        write(laptop.home + "/other", os.urandom(24 * MIB))
        limit("36M")
        btrfs("filesystem", "sync", laptop.home)
        os.unlink(laptop.home + "/other")
        write(laptop.path("report"), os.urandom(6 * MIB))


@pytest.mark.slow(3)
@pytest.mark.parametrize("then", ["rests", "preallocates", "uploads"])
def an_assumed_quota_ends_when_it_is_raised(make, then):
    nas, laptop = make("nas"), make("laptop")
    with home_with_quota(laptop, is_hidden=True) as limit:
        with_keeper(nas, laptop, {"film": MIB})
        with open(laptop.path("report"), "wb", buffering=0) as report:
            report.write(b"1" * 1_900_000)  # Its ingestion frees keep_free, and little more.
            limit()
            assert is_refused(report.write, os.urandom(MIB))
            assert laptop.status()["store_free"] < 4 * MIB < free_bytes(laptop.home)
            limit("1G")
            if then == "preallocates":
                os.posix_fallocate(report.fileno(), 0, 64 * MIB)
            if then == "uploads":
                reply = ask_daemon(laptop, "upload_check", path=laptop.path("new"), size=64 * MIB)
                assert not reply.get("exit"), reply
        eventually(lambda: laptop.status()["store_free"] > 64 * MIB, what="the real space")
        eventually(lambda: not laptop.status()["disk_full"], what="the end of the problem")
