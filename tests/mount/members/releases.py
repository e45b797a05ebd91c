# SPDX-License-Identifier: MIT
"""Releases since 0.2.0 as peers, and the upgrade of their running daemons.

tests/stores/older.py opens a store and a bucket that each wrote.
"""

import os

import pytest

import mixed
from buckets import MIB, Keeper, check_files, put, start_server
from busy_programs import go_on_over, works
from devices import eventually, same, tree, write
from git_workload import apart
from released import (Released020, Released030, Released040, Released050, Released060, Released070,
                      Released080)

pytestmark = [pytest.mark.devices, pytest.mark.slow(10)]
each_release = pytest.mark.parametrize("release", [
    Released020, *(pytest.param(release, marks=pytest.mark.old_release)
                   for release in (Released030, Released040, Released050, Released060,
                                   Released070)),
    Released080])


def daemon_version(device):
    return device.json("status")["version"]


def upgrade(device):
    assert daemon_version(device) == device.version
    device.upgrade()
    assert daemon_version(device) == device.json("version")["version"] != device.version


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
@each_release
def both_versions_share_a_folder(make, release, founder):
    """The joiner loads a checkpoint of the other version, and later verifies one."""
    old, new = make("old", release), make("new")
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
@each_release
def a_keeper_of_the_other_version_allows_eviction(make, release, keeps):
    old, new = make("old", release), make("new")
    keeper, laptop = (old, new) if keeps == "old" else (new, old)
    keeper.create()
    keeper.run("keep", "docs", "all")
    laptop.join(keeper.invite())
    files = put(laptop, film=2 * MIB)
    laptop.run("wait", "docs", "--copies", "1")
    laptop.run("evict", laptop.path("film"))
    assert laptop.about("film")["state"] == "remote"
    check_files(laptop, files)


@each_release
def programs_survive_the_upgrade(make, release):
    old = make("old", release)
    old.create()
    truncate(old)
    go_on_over(old, works(old), lambda: upgrade(old), 1)


@each_release
def a_bucket_stays_in_use_after_the_upgrade(make, release):
    class OldKeeper(release, Keeper):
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


@pytest.mark.parametrize("release", [Released020, Released030])
def a_move_that_met_a_removal_needs_no_new_index(make, release):
    """Only the new version notes it in its index.  Both must compute the same checkpoint."""
    old, new = make("old", release), make("new")
    old.create()
    os.mkdir(old.path("d"))
    new.join(old.invite())
    with apart(old, new):
        os.rename(old.path("d"), old.path("moved"))
        os.rmdir(new.path("d"))
    truncate(old, new)
    upgrade(old)
    for device in old, new:
        assert sorted(os.listdir(device.dir)) == ["counter", "moved"]
        kinds = [conflict["kind"] for conflict in device.json("conflicts")["conflicts"]]
        assert kinds == (["emptied"] if device is new else [])
        device.unmount()
        device.stop()
        assert "no problems found" in device.run("fsck", "docs")
