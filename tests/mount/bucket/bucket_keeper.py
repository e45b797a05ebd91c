# SPDX-License-Identifier: MIT
"""A keeper or a helper whose contents are in a bucket."""

import os
import random
import subprocess

import pytest

import s3
from buckets import (MIB, Keeper, check_files, disk_usage, keeper_and_laptop, lone_keeper, put,
                     start_server)
from devices import eventually, helper, read, write
from hangs import cat_as

pytestmark = pytest.mark.devices
PACKS = "????????"  # cache_size does not count the tables of the uploaded packs
MARK = b"marker-7f3a91c4-"


def stored(server):
    return sum(server.list("docs/").values())


def put_marked(device):
    """Write small, large and compressible files whose names and contents have the mark."""
    name = MARK.decode()
    os.mkdir(device.path(name + "dir"))
    os.symlink(name + "target", device.path(name + "link"))
    files = {name + "tiny": MARK, name + "text": MARK * 5000,
             f"{name}dir/{name}large": b"".join(MARK + random.randbytes(4000) for _ in range(500))}
    for path, contents in files.items():
        write(device.path(path), contents)
    os.setxattr(device.path(name + "tiny"), "user." + name, MARK)
    return files


def check_no_mark(server):
    keys = server.list()
    assert keys and all(key.startswith("docs/") for key in keys), keys
    for key in keys:
        assert MARK.decode() not in key and MARK not in server.get(key), key


@pytest.mark.slow(10)
def members_read_through_the_keeper(make):
    """Old and new contents go to the bucket as ciphertext, and the keeper's disk is a cache."""
    server = start_server(make)
    keeper, laptop = make("keeper", Keeper), make("laptop", Keeper)
    keeper.create()
    keeper.run("keep", "docs", "all")
    files = put(keeper, before=20 * MIB)
    keeper.configure(cache_size="8M")
    assert "now stores its contents in s3://" in keeper.use(server)
    for device in keeper, laptop:  # under ThreadSanitizer, a read can take over 20 seconds
        device.configure(read_timeout="120s")
    laptop.join(keeper.invite())
    files |= put(laptop, after=20 * MIB) | put_marked(laptop)
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    keeper.upload()
    assert stored(server) >= 41 * MIB
    packs = keeper.store("packs")
    eventually(lambda: disk_usage(packs, PACKS) <= 8 * MIB, what="the cache size")

    # status leaves out the sizes if it runs out of time to add them up.
    folder = {}
    eventually(lambda: folder.update(keeper.status()) or "local" in folder, what="the sizes")
    assert folder["local"] <= 9 * MIB < folder["size"] and not keeper.bucket_problems()
    assert 41 * MIB <= folder["bucket"]["bucket_bytes"] <= stored(server)
    assert "nothing to upload" in keeper.run("status")
    assert "in this computer's bucket" in keeper.run("why", keeper.path("before"))
    assert keeper.about("before")["state"] != "local"
    scan = cat_as(keeper, "clamscan", keeper.path("before"))
    assert b"No route to host" in scan.stderr and not scan.stdout
    assert 'peerfs_bucket_objects{folder="docs"}' in keeper.run("metrics")
    assert "the last request to s3://" in keeper.run("doctor", code=None)
    keeper.run("fetch", "docs", code=6)
    keeper.run("evict", "docs", code=None)
    assert "bucket" not in laptop.status() and "ucket" not in laptop.run("status")

    laptop.run("evict", "docs")
    check_files(laptop, files)
    check_files(keeper, files)
    eventually(lambda: disk_usage(packs, PACKS) <= 8 * MIB, what="the cache size after reads")
    check_no_mark(server)


@pytest.mark.slow(8)
def a_helper_keeps_more_than_its_cache_size(make):
    server = start_server(make)
    laptop, vault = make("laptop", Keeper), make("vault", Keeper)
    laptop.create()
    vault.configure(cache_size="4M")
    vault.run("join", laptop.invite("--role", "helper"))
    vault.use(server)
    eventually(lambda: vault.connected() == 1, what="a connection")
    laptop.run("keep", "docs", "all", "--helper", "vault")
    files = put(laptop, one=12 * MIB, two=12 * MIB) | put_marked(laptop)
    laptop.run("wait", "docs", "--copies", "1")
    assert stored(server) >= 25 * MIB
    laptop.run("evict", "docs")
    vault.drop_cache()
    vault.stop()
    vault.run("daemon", "start")
    eventually(lambda: laptop.connected() == 1, what="a connection")
    check_files(laptop, files)
    check_no_mark(server)


@pytest.mark.slow(6)
def gc_shrinks_the_bucket(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    files = {}
    for k in range(6):  # every pack gets garbage and live contents
        files |= put(keeper, **{f"live{k}": MIB, f"dead{k}": 4 * MIB})
    keeper.drop_cache()
    assert stored(server) >= 30 * MIB
    for k in range(6):
        os.unlink(keeper.path(f"dead{k}"))
        del files[f"dead{k}"]
    keeper.run("gc", "docs", "--older-than", "0")
    assert stored(server) < 13 * MIB
    keeper.drop_cache()
    check_files(keeper, files)


@pytest.mark.full
def the_request_budget(make):
    """The guide's table of requests holds."""
    keeper = lone_keeper(make, start_server(make))

    def requests_of(work):
        before = keeper.bucket()["requests"]
        work()
        keeper.upload()
        print(keeper.bucket()["requests"] - before, keeper.bucket()["objects"])
        return keeper.bucket()["requests"] - before

    keeper.upload()
    assert requests_of(lambda: put(keeper, film=160 * MIB)) <= 2 * 11 + 16
    objects = keeper.bucket()["objects"]
    keeper.drop_cache()
    assert requests_of(lambda: (os.listdir(keeper.dir), keeper.run("status"))) == 0
    assert requests_of(lambda: read(keeper.path("film"))) <= 3 * objects + 4
    keeper.drop_cache()
    assert requests_of(lambda: keeper.run("scrub")) <= objects + 6
    assert sum(requests_of(lambda: put(keeper, note=5000)) for _ in range(8)) <= 8 * 8
    os.unlink(keeper.path("film"))
    assert requests_of(lambda: keeper.run("gc", "--older-than", "0")) <= 3 * (objects + 8) + 8


@helper
def round_trip(make, server):
    keeper, laptop = keeper_and_laptop(make, server, cache_size="8M")
    files = put(laptop, film=40 * MIB) | put_marked(laptop)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    keeper.drop_cache()
    return keeper, laptop, files


@pytest.mark.full
def minio_with_tls(make):
    server = start_server(make, s3.Minio)
    keeper, laptop, files = round_trip(make, server)
    check_files(laptop, files)
    check_no_mark(server)
    keeper.run("scrub")

    stranger = make("stranger", Keeper)
    stranger.create()
    stranger.run("keep", "docs", "all")
    other_ca = s3.make_certificates(os.path.join(stranger.home, "certificates"))
    stranger.use(server, "--ca-file", other_ca, prefix="other", code=9)
    assert "certificate" in stranger.error
    assert not server.list("other/")

    keeper.run("bucket", "unset", "docs")
    assert not server.list()
    check_files(keeper, files)


@pytest.mark.full
def a_cluster_loses_a_node(make):
    cluster = start_server(make, s3.Cluster)
    keeper, laptop, files = round_trip(make, cluster)
    files |= put(laptop, during=40 * MIB)
    cluster.nodes[2].kill()
    files |= put(laptop, after=20 * MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    keeper.drop_cache()
    check_files(laptop, files)

    cluster.nodes[0].kill()  # the keeper's endpoint: it changes to another node
    cluster.nodes[2].start()
    cluster.nodes[1].wait_for_bucket()  # it has no quorum until it reconnects to that node
    keeper.use(cluster.nodes[1])
    keeper.drop_cache()
    check_files(keeper, files)
    assert "no damage found" in keeper.run("scrub")


@pytest.mark.full
def a_small_disk_keeps_a_large_folder(make):
    """The disk holds a third of the folder.  In an outage it fills up, and nothing is lost."""
    server = start_server(make)
    keeper, laptop = make("keeper", Keeper), make("laptop", Keeper)
    disk = os.path.join(keeper.home, "disk")
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=100M", "tmpfs", disk])
    keeper.configure(store=disk + "/store")
    laptop.create()
    keeper.join(laptop.invite())
    keeper.run("keep", "docs", "all")
    keeper.use(server)
    files = put(laptop, **{f"film{k}": 30 * MIB for k in range(6)})
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")

    server.kill()
    files |= put(laptop, **{f"late{k}": 30 * MIB for k in range(4)})
    eventually(lambda: "bucket_unreachable" in keeper.problems(), what="the outage")
    with open(disk + "/filler", "wb", buffering=0) as filler, pytest.raises(OSError):
        while True:
            filler.write(bytes(64 << 10))
    assert "disk_full" in keeper.problems() or "low_space" in keeper.problems()
    keeper.run("bucket", "unset", "docs", code=11)
    os.unlink(disk + "/filler")
    server.start()
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    check_files(laptop, files)
    assert keeper.bucket()["state"] == "active"


@pytest.mark.full
def a_writer_does_not_outrun_the_cache(make):
    server = start_server(make)
    keeper = lone_keeper(make, server, cache_size="32M")
    packs, block, peak = keeper.store("packs"), 4 * MIB, 0
    with open(keeper.path("film"), "wb", buffering=0) as film:
        for k in range(128):
            film.write(random.Random(k).randbytes(block))
            peak = max(peak, disk_usage(packs))
    keeper.upload()
    with open(keeper.path("film"), "rb") as film:
        for k in range(128):
            assert film.read(block) == random.Random(k).randbytes(block)
            peak = max(peak, disk_usage(packs))
    assert peak <= 160 * MIB, f"{peak // MIB} MiB of 512 MiB were on the disk at once"


@pytest.mark.slow(6)
def commands_without_the_daemon(make):
    """fsck and export read the bucket, and the store can be moved."""
    server = start_server(make)
    keeper = lone_keeper(make, server)
    files = put(keeper, film=3 * MIB)
    keeper.drop_cache()
    keeper.stop()
    assert keeper.json("fsck", "docs", "--rebuild")["files_complete"] == 1
    keeper.run("export", "docs", keeper.home + "/out")
    assert read(keeper.home + "/out/film") == files["film"]
    assert not keeper.programs()

    keeper.start()
    keeper.run("store", "move", "docs", keeper.home + "/moved")
    assert os.stat(keeper.home + "/moved/s3/settings").st_mode & 0o777 == 0o600
    check_files(keeper, files)
    assert len(keeper.programs()) == 1
