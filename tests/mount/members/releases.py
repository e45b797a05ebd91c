# SPDX-License-Identifier: MIT
"""The previous release as a peer, and the upgrade of its running daemon.

tests/stores/older.py opens a store and a bucket of each release.
"""

import filecmp
import os

import pytest

import mixed
from buckets import MIB, Keeper, check_files, put, start_server
from busy_programs import go_on_over, works
from devices import PEERFS, eventually, same, tree, write
from released import Released

pytestmark = [pytest.mark.devices, pytest.mark.slow(10)]


def upgrade(device):
    assert device.json("status")["version"] == device.version
    device.upgrade()
    assert device.json("status")["version"] == device.json("version")["version"]
    assert filecmp.cmp(f"/proc/{device.pid()}/exe", os.path.dirname(PEERFS) + "/peerfsd", False)


def truncate(admin, *others):
    """Make a checkpoint, and wait until all these devices have truncated their logs at it."""
    def is_truncated(device):
        device.run("gc", "docs", "--older-than", "0", code=None)
        state = device.status()["checkpoints"]
        return state["truncated"] == state["latest"] > before

    before = admin.status()["checkpoints"]["latest"]
    write(admin.path("counter"), b"%d" % before)
    eventually(lambda: not admin.status()["files_unsealed"], what="the new version")
    if others:
        mixed.exchange(admin, *others)
    for device in (admin, *others):
        eventually(lambda d=device: is_truncated(d), what="the truncation on " + device.name)


@pytest.mark.parametrize("founder", ["old", "new"])
def both_versions_share_a_folder(make, founder):
    """The joiner loads a checkpoint of the other version, and later verifies one."""
    old, new = make("old", Released), make("new")
    admin, joiner = (old, new) if founder == "old" else (new, old)
    admin.create()
    truncate(admin)
    joiner.join(admin.invite())
    assert list(same(old, new)) == ["counter"]
    os.unlink(joiner.path("counter"))
    mixed.make_conflicts(new, old)
    assert mixed.remove_on_both(old, new, "removed twice")
    files = put(old, by_old=MIB) | put(new, by_new=MIB)
    truncate(admin, joiner)
    for device in (old, new):
        check_files(device, files)
        assert not any(peer["lies"] for peer in device.json("peers")["peers"])

    before = tree(old.dir)
    upgrade(old)
    assert mixed.exchange(old, new) == before
    truncate(admin, joiner)


@pytest.mark.parametrize("keeps", ["old", "new"])
def a_keeper_of_the_other_version_allows_eviction(make, keeps):
    old, new = make("old", Released), make("new")
    keeper, laptop = (old, new) if keeps == "old" else (new, old)
    keeper.create()
    keeper.run("keep", "docs", "all")
    laptop.join(keeper.invite())
    files = put(laptop, film=2 * MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", laptop.path("film"))
    assert laptop.about("film")["state"] == "remote"
    check_files(laptop, files)


def programs_survive_the_upgrade(make):
    old = make("old", Released)
    old.create()
    truncate(old)
    go_on_over(old, works(old), lambda: upgrade(old), 1)


def a_bucket_stays_in_use_after_the_upgrade(make):
    class OldKeeper(Released, Keeper):
        pass

    server, keeper = start_server(make), make("keeper", OldKeeper)
    keeper.create()
    keeper.run("keep", "docs", "all")
    keeper.use(server)
    files = put(keeper, before=2 * MIB)
    truncate(keeper)
    keeper.drop_cache()
    upgrade(keeper)
    check_files(keeper, files)
    files |= put(keeper, after=2 * MIB)
    truncate(keeper)
    keeper.drop_cache()
    check_files(keeper, files)
    assert not keeper.bucket_problems()
