# SPDX-License-Identifier: MIT
"""older - a store that an earlier version of the program wrote opens, and shows what it showed

Each NAME.tar.xz beside this program is the home of a device, as the commit NAME left it when it was
killed; NAME.json says what its folder has to show.  make.py makes both; for ca2b0ae, it
was the make.py of that commit.
"""

import glob
import hashlib
import json
import os
import re
import shutil
import stat
import subprocess

import pytest

from buckets import Keeper, start_server
from devices import eventually, read
from sqlite_workload import sql

HERE = os.path.dirname(os.path.abspath(__file__))
STORES = sorted(path[:-len(".json")] for path in glob.glob(HERE + "/*.json"))
each_store = pytest.mark.parametrize("path", STORES, ids=os.path.basename)
assert STORES
BUCKET, RECOVERY_KEY = "bucket", "recovery-key"  # in a home whose store has a bucket
WITH_BUCKET = [os.path.join(HERE, name)
               for name in ("72a983d", "e70b272", "bd41f70", "363a6d0", "26d3823", "82668a1",
                            "c52849a", "5074432", "ff6a0d4", "7c7a4a8", "f0486f0", "059cfdb")]
IGNORED = ".ignored"  # the suffix of the ignored files, which have a store of their own


def entries(top):
    """path -> all that a tree shows of it; contents by their sum."""
    shown = {}
    for folder, folders, files in os.walk(top):
        for name in folders + files:
            path = os.path.join(folder, name)
            st = os.lstat(path)
            e = {"mode": oct(st.st_mode), "mtime_ns": st.st_mtime_ns}
            if stat.S_ISLNK(st.st_mode):
                e["target"] = os.readlink(path)
            else:
                e["xattrs"] = {k: os.getxattr(path, k).hex() for k in os.listxattr(path)}
            if stat.S_ISREG(st.st_mode):
                e.update(size=st.st_size, links=st.st_nlink,
                         sum=hashlib.sha256(read(path)).hexdigest())
            shown[os.path.relpath(path, top)] = e
    return shown


def some(told, *keys):
    return {k: told.get(k) for k in keys}


def versions(device, name):
    got = device.json("versions", device.path(name))["versions"]
    return [some(v, "device", "size", "state", "time_ms", "written_ms") for v in got]


def conflicts(device):
    side = ("path", "device", "size", "time_ms")
    return [dict(some(c, "kind", *side), **{"with": some(c["with"], *side)},
                 base=c.get("base", {}).get("size")) for c in device.json("conflicts")["conflicts"]]


def told(device, names):
    """What the folder shows, with the versions of the files that are named."""
    return {"entries": entries(device.dir),
            "versions": {name: versions(device, name) for name in names},
            "conflicts": conflicts(device),
            "members": sorted([p["name"], p["role"]] for p in device.json("peers")["peers"])}


def equal(got, want, where=""):
    """Fails with the first difference, not with all that is told."""
    if isinstance(got, dict) and isinstance(want, dict):
        for key in sorted(set(got) | set(want)):
            equal(got.get(key), want.get(key), f"{where}/{key}")
    else:
        assert got == want, f"{where!a}: {got!a}, not {want!a}"


def unpack(make, path):
    """A device with that home, and what its folder has to show."""
    device = make(os.path.basename(path), Keeper)
    shutil.rmtree(device.home)
    os.mkdir(device.home)
    subprocess.check_call(["tar", "-xJf", path + ".tar.xz", "-C", device.home, "--no-same-owner",
                           "--warning=no-timestamp"])
    device.run("config", "set", "device.listen", f"127.0.0.1:{device.port}")
    with open(path + ".json", encoding="ascii") as f:
        return device, json.load(f)


def store(device):
    return os.path.join(device.home, "data", "folders", "docs")


@each_store
@pytest.mark.no_mount
def read_alone(make, path):
    """Verified and written out without a daemon, with the index that it has, and with a new one."""
    device, want = unpack(make, path)
    for n, fsck in enumerate((["docs"], ["docs", "--rebuild"], ["docs"])):
        out = f"{device.home}/out{n}"
        device.run("fsck", *fsck)
        device.run("export", store(device), out)
        got = entries(out)
        if any(name.endswith(IGNORED) for name in want["entries"]):
            device.run("fsck", store(device) + "/private", *fsck[1:])
            device.run("export", store(device) + "/private", out + IGNORED)
            got.update(entries(out + IGNORED))
        equal(got, want["entries"], path)


@each_store
def lived_in(make, path):
    """Mounted, mounted again, and once more without its index: all is as it was."""
    device, want = unpack(make, path)
    for index in (True, True, False):
        if not index:
            shutil.rmtree(store(device) + "/index")
        device.run("mount", "docs", device.dir)
        eventually(lambda: not device.status()["files_unsealed"], what="all to be sealed")
        equal(told(device, want["versions"]), want, path)
        device.run("umount", device.dir)
        device.stop()
    assert "no problems found" in device.run("fsck", "docs")


def fill_bucket(make, device):
    """Start a server that has the objects of a device's bucket."""
    server, top = start_server(make), os.path.join(device.home, BUCKET)
    for key in glob.glob("docs/**", root_dir=top, recursive=True):
        if os.path.isfile(os.path.join(top, key)):
            server.put(key, read(os.path.join(top, key)))
    return server


@pytest.mark.parametrize("path", WITH_BUCKET, ids=os.path.basename)
def remote_packs_are_read(make, path):
    device, want = unpack(make, path)
    server = fill_bucket(make, device)
    tables = glob.glob(store(device) + "/packs/*.table")
    assert tables
    for table in tables:
        os.unlink(table.rsplit("-", 1)[0])  # the cached copy
    device.run("mount", "docs", device.dir)
    device.use(server)
    eventually(lambda: not device.status()["files_unsealed"], what="all to be sealed")
    equal(told(device, want["versions"]), want, path)


@pytest.mark.parametrize("path", WITH_BUCKET, ids=os.path.basename)
def the_bucket_alone_restores_the_folder(make, path):
    """It lacks the ignored files and the writes that were not published."""
    lost, want = unpack(make, path)
    server, spare = fill_bucket(make, lost), make("spare", Keeper)
    spare.environ |= server.env
    spare.run("recovery", "--restore", spare.dir, "--file", os.path.join(lost.home, RECOVERY_KEY),
              "--bucket", f"s3://{server.bucket}/docs", "--endpoint", server.endpoint, "--take-over")
    unpublished = ("many", "d", "d/unsealed", "app.db", "app.db-wal")
    got = entries(spare.dir)
    for name, entry in want["entries"].items():
        if name not in unpublished and not name.endswith(IGNORED):
            equal(got.get(name), entry, name)
    assert len(versions(spare, "gone")) == len(want["versions"]["gone"])


@pytest.mark.no_mount
def each_release_has_an_archive():
    """The first release had no buckets."""
    script = read(HERE + "/../../scripts/build-released").decode()
    first, *later = (f"{HERE}/{name}" for name in re.findall(r"commit=(\w{7})", script))
    assert first in STORES and later and set(later) <= set(WITH_BUCKET) <= set(STORES)


def store_version(device):
    return int.from_bytes(read(store(device) + "/local.db")[4:8], "little")


def the_version_rises_when_the_daemon_opens_a_store(make):
    """Older programs must then refuse the store.  Reading it without a daemon changes nothing."""
    device, _ = unpack(make, HERE + "/f0329d4")
    device.run("export", store(device), device.home + "/out")
    assert store_version(device) == 1
    device.run("mount", "docs", device.dir)
    assert store_version(device) == 6


def commits_in_a_wal_survive(make):
    device, _ = unpack(make, HERE + "/4ca3018")
    device.run("mount", "docs", device.dir)
    assert sql(device.path("app.db"), "select id from item") == ["1", "2", "3", "4"]


@pytest.mark.parametrize("name", ["363a6d0", "26d3823", "82668a1", "c52849a", "5074432", "ff6a0d4",
                                  "7c7a4a8", "f0486f0", "059cfdb"])
def claims_survive(make, name):
    device, _ = unpack(make, f"{HERE}/{name}")
    device.run("mount", "docs", device.dir)
    assert len(device.json("claims")["claims"]) == 2
    with pytest.raises(PermissionError):
        os.truncate(device.path("none"), 1)
    device.run("release", device.path("moved"))
    assert [claim["path"] for claim in device.json("claims")["claims"]] == ["none"]


@pytest.mark.no_mount
def a_member_without_a_mount_gets_the_files(make):
    """Two daemons share a folder, which shows replication to work where FUSE is missing."""
    (old, want), nas = unpack(make, HERE + "/f0329d4"), make("nas")
    old.run("config", "unset", "folder.docs.mount")
    old.run("daemon", "start")
    eventually(lambda: not old.status()["files_unsealed"], what="the last writes")
    nas.run("join", old.invite(), "--no-mount", "--keep")
    old.run("wait", "docs", "--pushed")
    nas.run("wait", "docs", "--pulled")
    nas.stop()
    nas.run("export", store(nas), nas.dir)
    equal(entries(nas.dir), want["entries"])
