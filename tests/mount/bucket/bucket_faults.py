# SPDX-License-Identifier: MIT
"""Outages of the bucket, damaged objects, and crashes."""

import os
import random
import signal

import pytest

from buckets import MIB, check_files, keeper_and_laptop, put, start_server
from devices import FULL, eventually, freeze, read

pytestmark = pytest.mark.devices


def check_read_fails(device, name):
    """test_bucket_packs.c shows that the request has read_timeout as its deadline."""
    with pytest.raises(OSError):
        read(device.path(name))


@pytest.mark.slow(10)
@pytest.mark.parametrize("how", ["killed", pytest.param("frozen", marks=pytest.mark.full)])
def an_outage(make, how):
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server, read_timeout="1s")
    files = put(keeper, cold=2 * MIB)
    keeper.drop_cache()
    laptop.run("wait", laptop.path("cold"), "--copies", "1")
    cached = put(keeper, cached=2 * MIB)
    keeper.upload()
    keeper.run("umount", "docs")
    keeper.start()
    if how == "killed":
        server.process.kill()
    else:
        freeze(server.process.pid)

    check_read_fails(keeper, "cold")
    check_files(keeper, cached)
    os.mkdir(keeper.path("directory"))
    files |= cached | put(keeper, own=MIB) | put(laptop, new=2 * MIB)
    eventually(lambda: os.path.isdir(laptop.path("directory")), what="the change")
    eventually(lambda: read(keeper.path("new")) == files["new"], what="the keeper's download")
    eventually(lambda: "bucket_unreachable" in keeper.problems(), what="the diagnosis")
    for words, code in (["status"], 0), (["why", keeper.path("cold")], 0), (["doctor"], 4):
        assert f"s3://{server.bucket}/docs cannot be reached" in keeper.run(*words, code=code)
    check_read_fails(laptop, "cold")
    why = laptop.run("why", laptop.path("cold"))
    assert "keeper may be unable to read its disk or its bucket" in why
    assert "nothing blocks" not in why
    assert 'problem="bucket_unreachable"' in keeper.run("metrics")
    keeper.run("bucket", "wait", "--timeout", "0.1", code=7)
    laptop.run("wait", laptop.path("new"), "--copies", "1", "--timeout", "3", code=7)
    laptop.run("evict", laptop.path("new"), code=13)

    if how == "killed":
        server.restart()
    else:
        server.process.send_signal(signal.SIGCONT)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    keeper.drop_cache()
    assert not keeper.bucket_problems()
    check_files(laptop, files)


def spoil(server, how):
    """Damage or delete the largest object."""
    sizes = server.list("docs/")
    key = max(sizes, key=sizes.get)
    if how == "missing":
        server.delete(key)
        return
    contents = bytearray(server.get(key))
    if how == "truncated":
        del contents[len(contents) // 2:]
    else:
        contents[len(contents) // 2] ^= 1
    server.put(key, bytes(contents))


@pytest.mark.slow(8)
@pytest.mark.parametrize("how, finder", [
    ("flipped", "read"), ("missing", "scrub"),
    *(pytest.param(*case, marks=pytest.mark.full) for case in [
        ("flipped", "scrub"), ("missing", "read"), ("truncated", "read"), ("truncated", "scrub")])])
def a_spoilt_object_is_repaired(make, how, finder):
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server, read_timeout="1s")
    files = put(laptop, film=3 * MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.stop()
    keeper.drop_cache()
    spoil(server, how)

    if finder == "read":
        check_read_fails(keeper, "film")
        eventually(lambda: "damaged" in keeper.run("why", keeper.path("film")), what="the report")
    assert "damaged: film" in keeper.run("scrub", code=3)
    assert keeper.status()["verdict_text"] == "some data is damaged"
    keeper.run("doctor", code=4)

    laptop.start()
    eventually(lambda: not {"damaged", "bucket_damaged"} & set(keeper.problems()), what="a repair")
    keeper.drop_cache()
    laptop.stop()
    check_files(keeper, files)
    assert "no damage found" in keeper.run("scrub")


def crash_and_restart(keeper, server):
    victims = random.sample(["daemon", "program", "server"], random.choice([1, 1, 2, 3]))
    pids = {"daemon": [keeper.pid()], "server": [server.process.pid],
            "program": keeper.programs_and_workers()[random.randrange(2):]}
    print("killing", *victims)
    for pid in (pid for victim in victims for pid in pids[victim]):
        try:
            keeper.kill(pid)
        except ProcessLookupError:  # peerfs-s3 is stopped when the daemon dies
            assert pid in pids["program"]
    if "server" in victims:
        server.restart()
    return "daemon" in victims


def is_safe(laptop):
    laptop.run("wait", "docs", "--copies", "1", "--timeout", "0", code=None)
    return laptop.code == 0


def evict_promised(laptop, files):
    """Evict the files that the keeper has promised, and return their names."""
    laptop.run("evict", "docs", code=None)
    return {name for name in files if laptop.about(name)["state"] == "remote"}


@pytest.mark.slow(8)
def crashes_lose_nothing_promised(make):
    """The laptop evicts each file once it is promised, so the bucket has the only copy."""
    server = start_server(make)
    keeper, laptop = keeper_and_laptop(make, server, cache_size="4M")
    files, promised = {}, set()
    for k in range(int(os.environ.get("KILLS", "30" if FULL else "3"))):
        goal = keeper.bucket()["requests"] + random.randrange(5)
        files |= put(laptop, **{f"file{k}": random.choice([5000, MIB, 3 * MIB, 18 * MIB])})
        eventually(lambda n=goal: keeper.bucket()["requests"] >= n or is_safe(laptop),
                   what="some requests", pause=0)
        daemon_died = crash_and_restart(keeper, server)
        promised |= evict_promised(laptop, set(files) - promised)
        if daemon_died:
            keeper.start()
    print(len(promised), "of", len(files), "files were evicted during the crashes")
    keeper.upload()
    eventually(lambda: "keeper_bucket" not in laptop.problems(), what="the bucket's recovery")
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", "docs")
    keeper.drop_cache()
    check_files(laptop, files)
    assert "no damage found" in keeper.run("scrub")
    keeper.stop()
    keeper.run("fsck", "docs")
