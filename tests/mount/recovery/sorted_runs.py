# SPDX-License-Identifier: MIT
"""Commands, restarts and other releases deal with an index that has sorted runs."""

import json
import os
import random
import shutil
from pathlib import Path

import pytest

from devices import eventually, helper, read, tree, write
from storage import make_runs, runs_of, store_of

REBUILT = "rebuilding it"


def save(device, *names):
    for name in names:
        write(device.path(name), random.randbytes(400_000))
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


@helper
def stopped_with_runs(device):
    """Return the tree of a new folder whose blocks are listed in sorted runs."""
    device.create()
    save(device, "one", "two")
    files = tree(device.dir)
    device.stop()
    make_runs(device)
    return files


def sizes_include_the_runs(make):
    a = make("alpha")
    stopped_with_runs(a)
    a.start()
    before = a.json("du", "docs")["space"]["metadata"]
    extra = Path(store_of(a), "index/0000000000000001.run")
    write(extra, random.randbytes(8 << 20))
    assert a.json("du", "docs")["space"]["metadata"] > before + (7 << 20)
    a.stop()
    extra.touch()
    os.truncate(extra, shutil.disk_usage(a.home).total)
    os.mkdir(elsewhere := a.home + "-index")
    a.run("store", "move", "docs", elsewhere, "--index", code=11)


def a_restart_hands_over_open_files(make):
    a = make("alpha")
    files = stopped_with_runs(a)
    runs = runs_of(a)
    a.start()
    with open(a.path("one"), "rb") as file:
        a.run("daemon", "restart")
        data = file.read()
    assert len(data) == 400_000 and tree(a.dir) == files
    assert runs_of(a) == runs and REBUILT not in a.log_text()


@pytest.mark.parametrize("way,verdict", [("flip", "mismatch"), ("remove", "unusable")])
@pytest.mark.slow(2)
def damage_costs_only_a_rebuild(make, way, verdict):
    a = make("alpha")
    files = stopped_with_runs(a)
    assert a.json("fsck", "docs")["index"] == "ok"
    for run in runs_of(a) if way == "flip" else runs_of(a)[:1]:
        data = bytearray(read(run))
        data[20] ^= 1  # in its first block, which a start need not read
        write(run, data)
        if way == "remove":
            run.unlink()
    assert json.loads(a.run("fsck", "docs", "--json", code=None))["index"] == verdict
    a.start()
    a.run("gc", "docs", "--older-than", "0", code=None)
    a.run("daemon", "restart")
    assert tree(a.dir) == files and not runs_of(a)


def a_copy_that_straddles_a_merge_opens(make):
    a = make("alpha")
    stopped_with_runs(a)
    older = shutil.copy(store_of(a) + "/index/data.mdb", a.home)
    a.start()
    save(a, "three")
    files = tree(a.dir)
    a.stop()
    make_runs(a)
    os.rename(older, store_of(a) + "/index/data.mdb")
    a.start()
    assert tree(a.dir) == files and REBUILT in a.log_text()


@pytest.mark.slow(2)
def a_purge_rewrites_the_runs(make):
    a = make("alpha")
    stopped_with_runs(a)
    before, kept = runs_of(a), sum(run.stat().st_size for run in runs_of(a))
    a.start()
    other = read(a.path("two"))
    os.unlink(a.path("one"))
    a.run("purge", a.path("one"), "--yes")
    eventually(lambda: a.status()["purge"]["done"], what="the purge")
    assert not set(before) & set(runs_of(a))
    assert 0 < sum(run.stat().st_size for run in runs_of(a)) < kept
    a.run("daemon", "restart")
    assert read(a.path("two")) == other
