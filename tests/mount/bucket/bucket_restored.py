# SPDX-License-Identifier: MIT
"""A device with a bucket is restored from a backup that is older than some of its objects."""

import os
import random
import shutil

import pytest

from buckets import MIB, Keeper, check_files, keeper_and_laptop, lone_keeper, put, start_server
from devices import eventually, helper, write
from traces import Search, bucket_files, check_purged, files_of, store_of

pytestmark = pytest.mark.devices
NAME = "hush-5e1c07b9d2"


def back_up(device):
    device.upload()
    device.stop()
    shutil.copytree(store_of(device), os.path.join(device.home, "backup"),
                    ignore=shutil.ignore_patterns("*socket*"))
    device.run("daemon", "start")


def restore(device):
    """Restore the store, and leave the daemon stopped."""
    device.upload()
    device.stop()
    shutil.rmtree(store_of(device))
    shutil.copytree(os.path.join(device.home, "backup"), store_of(device))


def packs(server):
    return server.list("docs/packs/")


def write_secret(device):
    write(device.path(NAME), b"".join(NAME.encode() + random.randbytes(2000) for _ in range(500)))


def begin_purge(admin):
    said = admin.run("purge", admin.path(NAME), "--yes", "--timeout", "1", code=None)
    assert "the purge is not complete" in admin.error or not admin.code, (said, admin.error)


@helper
def helper_and_laptop(make, server):
    laptop, vault = make("laptop", Keeper), make("vault", Keeper)
    laptop.create()
    vault.run("join", laptop.invite("--role", "helper"))
    vault.use(server)
    eventually(lambda: vault.connected() == 1, what="a connection")
    laptop.run("keep", "docs", "all", "--helper", "vault")
    return vault, laptop


@pytest.mark.slow(10)
@pytest.mark.parametrize("role", ["keeper", pytest.param("helper", marks=pytest.mark.full)])
def the_only_copy_is_found(make, role):
    server = start_server(make)
    keeper, laptop = (keeper_and_laptop if role == "keeper" else helper_and_laptop)(make, server)
    back_up(keeper)
    files = put(laptop, only=3 * MIB, shared=8 * MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", laptop.path("only"))
    restore(keeper)
    before = packs(server)
    keeper.run("daemon", "start")
    keeper.upload()
    # The laptop reconnects meanwhile, and its changes can cause another upload.
    eventually(lambda: keeper.bucket()["objects"] == len(packs(server)), what="all objects")
    eventually(lambda: laptop.connected() == 1, what="a connection")
    files |= put(laptop, later=5000)
    laptop.run("wait", "docs", "--copies", "1")
    check_files(laptop, files)
    assert sum(packs(server).values()) < sum(before.values()) + MIB
    assert not keeper.bucket_problems()


@pytest.mark.slow(40)
@pytest.mark.parametrize("role, bucket", [
    ("keeper", "up"), *(pytest.param(*case, marks=pytest.mark.full) for case in [
        ("keeper", "down"), ("helper", "up"), ("helper", "down")])])
def a_purge_erases_the_later_objects(make, role, bucket):
    """If the bucket is down, the device finds them only after it has freed its own blocks."""
    server = start_server(make)
    keeper, laptop = (keeper_and_laptop if role == "keeper" else helper_and_laptop)(make, server)
    admin = keeper if role == "keeper" else laptop
    search = Search(admin, NAME.encode())
    files = put(laptop, early=MIB)
    back_up(keeper)
    write_secret(laptop)
    files |= put(laptop, only=MIB)
    laptop.run("wait", "docs", "--copies", "1")
    search.sample_blocks(files_of(laptop))
    assert search.find(bucket_files(server))
    restore(keeper)
    os.unlink(laptop.path(NAME))
    if bucket == "down":
        server.kill()
    keeper.run("daemon", "start")
    eventually(lambda: admin.run("versions", admin.path(NAME), code=None) and not admin.code
               and not os.path.exists(admin.path(NAME)), what="the deletion")
    begin_purge(admin)
    if bucket == "down":
        eventually(lambda: keeper.status().get("purge", {}).get("step") == "bucket",
                   what="the last steps")
        server.restart()
        keeper.upload()
    check_purged(search, admin, keeper, server)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    keeper.drop_cache()
    check_files(laptop, files)


@pytest.mark.full
@pytest.mark.slow(45)
def a_purge_names_an_object_that_it_cannot_read(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    back_up(keeper)
    write_secret(keeper)
    eventually(lambda: not keeper.status()["files_unsealed"], what="a version")
    restore(keeper)
    key = max(packs(server), key=packs(server).get)
    server.put(key, server.get(key)[:-1])
    keeper.run("daemon", "start")
    eventually(lambda: keeper.bucket()["unknown_objects"] == 1, what="the damaged object")
    os.unlink(keeper.path(NAME))
    begin_purge(keeper)
    advice = f"aws s3 rm s3://{server.bucket}/{key} "
    eventually(lambda: advice in keeper.run("status"), what="the advice")
    assert advice in keeper.run("purge", keeper.path(NAME), "--yes", code=3) + keeper.error
    server.delete(key)
    eventually(lambda: keeper.status()["purge"]["done"], what="the purge")
