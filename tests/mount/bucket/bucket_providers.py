# SPDX-License-Identifier: MIT
"""Buckets with versions, locks, limited keys, slow links and unreadable objects."""

import concurrent.futures
import contextlib
import errno
import json
import os
import signal
import threading
from xml.etree import ElementTree

import pytest

import s3
from buckets import (MIB, Keeper, Spare, check_files, keeper_and_laptop, lone_keeper, put,
                     start_server)
from devices import PATIENCE, eventually, helper
from s3_provider import Provider

pytestmark = pytest.mark.devices
PARTLY, REFUSED = 3, 9


def findings(keeper, server):
    return {finding["id"] for finding in json.loads(keeper.use(server, "--json"))["findings"]}


def save_singly(keeper, count):
    """Write files that each get their own object."""
    files = {}
    for k in range(count):
        files |= put(keeper, **{f"f{k}": 100_000})
        keeper.upload()
    return files


@helper
def lose_keeper(make, server, count):
    """Return a new device with the recovery key, and the files in the bucket."""
    keeper = lone_keeper(make, server)
    key = keeper.run("recovery", "--print", "docs")
    files = save_singly(keeper, count)
    keeper.stop()
    return make("spare", Spare).prepare(server, key), files


def delete_secret(keeper):
    put(keeper, secret=MIB)
    keeper.upload()
    os.unlink(keeper.path("secret"))


def purge_secret(keeper, code=0):
    return keeper.run("purge", keeper.path("secret"), "--yes", code=code) + keeper.error


def a_locked_unsorted_bucket_works_with_a_limited_key(make):
    server = start_server(make, Provider)
    server.is_unsorted = server.needs_md5 = True
    server.denies = lambda action, key: action == "GET" and key not in server.objects
    spare, files = lose_keeper(make, server, 3)
    spare.recover()
    check_files(spare, files)
    assert findings(spare, server) == {"unsorted", "object_lock", "limited_key"}
    assert not server.list("docs/probe/")


def refused_deletions_stop_no_upload(make):
    server = start_server(make, Provider)
    server.denies = lambda action, key: action == "DELETE"
    keeper = lone_keeper(make, server)
    assert findings(keeper, server) == {"refuses_deletions"}
    delete_secret(keeper)
    keeper.run("gc", "docs", "--older-than", "0")
    assert "could not be deleted" in keeper.error
    files = save_singly(keeper, 3)
    assert "refuses deletions" in purge_secret(keeper, PARTLY)
    assert not keeper.bucket_problems()
    server.denies = lambda action, key: False
    keeper.run("daemon", "restart")
    eventually(lambda: keeper.status()["purge"]["done"], what="the purge")
    assert sum(server.list().values()) < MIB
    check_files(keeper, files)


def gc_reports_old_versions_and_purge_deletes_them(make):
    server = start_server(make, Provider)
    server.is_versioned = True
    keeper = lone_keeper(make, server)
    assert findings(keeper, server) == {"versioned"}
    save_singly(keeper, 1)
    in_use, = server.list("docs/packs/")
    delete_secret(keeper)
    bucket = keeper.json("gc", "docs", "--older-than", "0")["folders"][0]["bucket"]
    assert "old object versions remain" in keeper.error
    assert MIB < bucket["old_version_bytes"] <= sum(map(len, server.versions.values()))
    others = {(in_use, "1"): b"before an attack", ("docs/nested/folder", "1"): b"not ours"}
    old = set(server.versions)
    server.versions |= others
    assert "purged on all computers" in purge_secret(keeper)
    assert not old & set(server.versions) and set(others) <= set(server.versions)


def purge_says_that_old_versions_remain(make):
    server = start_server(make, Provider)
    server.is_versioned = True
    keeper = lone_keeper(make, server)
    for denied, words in (("DELETE_VERSION", "versions remain"), ("LIST_VERSIONS", "cannot list")):
        server.denies = lambda action, key: action == denied
        assert findings(keeper, server) == {"versioned", "keeps_versions"}
        delete_secret(keeper)
        text = purge_secret(keeper, PARTLY)
        assert words in text and "not purged everywhere" in text, text
    keeper.run("daemon", "restart")
    eventually(lambda: "purged data" in keeper.run("bucket", "status"), what="the reminder")
    assert "its objects" not in keeper.run("bucket", "unset", "docs")


def old_versions_are_counted_again_after_a_failure(make):
    def kill_at_first_count(action, key):
        if key == "docs/probe/absent" and not killed:
            killed.extend(keeper.programs_and_workers())
            for pid in killed:
                with contextlib.suppress(ProcessLookupError):
                    os.kill(pid, signal.SIGKILL)

    server = start_server(make, Provider)
    server.is_versioned = True
    keeper = lone_keeper(make, server)
    keeper.run("daemon", "stop")
    server.versions["docs/packs/" + "0" * 32, "1"] = bytes(MIB)
    killed, server.denies = [], kill_at_first_count
    keeper.run("daemon", "start")
    eventually(lambda: "1.0 MiB in old object versions" in keeper.run("bucket", "status"),
               what="the count")
    assert killed


@pytest.mark.full
@pytest.mark.slow(30)
def purge_deletes_old_versions_on_seaweedfs(make):
    def stored():
        page = ElementTree.fromstring(server.succeed("GET", query="versions="))
        return sum(int(size.text) for size in page.iterfind("{*}Version/{*}Size"))

    server = start_server(make, s3.SeaweedFS)
    server.succeed("PUT", query="versioning=", body=b"<VersioningConfiguration><Status>Enabled"
                   b"</Status></VersioningConfiguration>")
    keeper = lone_keeper(make, server)
    assert findings(keeper, server) == {"versioned"}
    files = put(keeper, kept=100_000)
    delete_secret(keeper)
    keeper.run("gc", "docs", "--older-than", "0")
    assert "old object version" in keeper.error and stored() > MIB
    purge_secret(keeper)
    assert stored() < 150_000
    keeper.drop_cache()
    check_files(keeper, files)


def the_proxy_is_saved(make):
    proxy, origin = start_server(make, Provider), start_server(make, Provider, "origin")
    origin.objects = proxy.objects
    keeper = make("keeper", Keeper)
    keeper.create()
    keeper.run("keep", "docs", "all")
    keeper.use(origin, credentials=origin.env | {"http_proxy": proxy.endpoint})
    keeper.use(origin)
    keeper.stop()
    keeper.run("daemon", "start")
    save_singly(keeper, 1)
    assert proxy.list("docs/packs/") and not origin.seen
    keeper.use(origin, credentials={"http_proxy": proxy.endpoint + "\nregion = x"}, code=2)
    assert "invalid http_proxy" in keeper.error
    keeper.use(origin, credentials={"http_proxy": ""})
    assert origin.seen


@pytest.mark.slow(15)
def eight_readers_share_a_slow_link(make):
    """Each download takes longer than the timeout, and two readers wait for a thread."""
    server = start_server(make, Provider)
    keeper = lone_keeper(make, server, read_timeout="4")
    files = put(keeper, **{f"f{k}": MIB for k in range(8)})
    keeper.run("daemon", "restart")
    keeper.drop_cache()
    server.rate = 1_000_000
    with concurrent.futures.ThreadPoolExecutor(8) as pool:
        list(pool.map(lambda name: check_files(keeper, {name: files[name]}), files))
    assert not keeper.bucket_problems()


def recovery_reads_objects_at_once(make):
    server = start_server(make, Provider)
    spare, _ = lose_keeper(make, server, 8)
    all_there = threading.Barrier(8, timeout=PATIENCE)
    server.denies = lambda action, key: "/packs/" in key and all_there.wait() < 0
    spare.recover()
    assert spare.bucket()["objects"] == 8 and not all_there.broken


def an_unreadable_pack_is_skipped_and_retried(make):
    server = start_server(make, Provider)
    spare, files = lose_keeper(make, server, 3)
    bad = min(server.list("docs/packs/"))
    before = set(server.list("docs/packs/") | server.list("docs/log/"))
    server.denies = lambda action, key: key == bad
    spare.recover(code=PARTLY)
    assert bad.removeprefix("docs/") in spare.error
    check_files(spare, {"f1": files["f1"], "f2": files.pop("f2")})
    spare.run("revoke", "keeper", "--yes")
    os.unlink(spare.path("f2"))
    for _ in range(2):
        eventually(lambda: not spare.bucket()["log_pending"], what="the upload")
        assert bad.removeprefix("docs/") in spare.problems()["bucket_damaged"]["text"]
        spare.run("gc", "docs", "--older-than", "0", code=PARTLY)
        spare.run("bucket", "unset", "docs", code=None)
        assert "cannot be read" in spare.error and before <= set(server.list())
        spare.run("daemon", "restart")
    eventually(lambda: spare.bucket()["unknown_objects"], what="another failure")
    server.denies = lambda action, key: False
    eventually(lambda: not spare.bucket()["unknown_objects"], what="a retry")
    spare.upload()
    spare.run("gc", "docs", "--older-than", "0")
    assert len(server.list("docs/packs/")) == 2
    spare.drop_cache()
    check_files(spare, files)


def an_unreadable_log_object_is_skipped_and_retried(make):
    server = start_server(make, Provider)
    server.denies = lambda action, key: action == "DELETE"  # so that the log is not merged
    spare, files = lose_keeper(make, server, 3)
    bad = max(server.list("docs/log/0"))
    server.denies = lambda action, key: key == bad
    spare.recover(code=None)
    assert bad.removeprefix("docs/") in spare.error and "--force" in spare.error
    spare.recover("--force")
    check_files(spare, {"f0": files["f0"]})
    spare.run("gc", "docs", code=PARTLY)
    server.denies = lambda action, key: False
    eventually(lambda: not spare.bucket()["unknown_objects"], what="a retry")
    check_files(spare, files)


def a_rehearsal_changes_nothing(make):
    server = start_server(make, Provider)
    keeper, laptop = keeper_and_laptop(make, server)
    key = keeper.run("recovery", "--print", "docs")
    delete_secret(keeper)
    files = save_singly(keeper, 2)
    view = start_server(make, Provider, "view")  # records the requests of the rehearsal
    view.objects = server.objects
    spare = make("spare", Spare).prepare(view, key)
    spare.recover("--read-only", code=2)
    for _ in range(2):
        assert spare.json(*spare.words, "--read-only")["read_only"]
        check_files(spare, files)
        with pytest.raises(OSError) as failure:
            put(spare, new=1)
        assert failure.value.errno == errno.EROFS
        assert "resumed" not in spare.run("resume", "docs")
        assert "read-only recovery" in spare.problems()["paused"]["text"]
        assert spare.status()["paused"] and not spare.connected()
        spare.run("gc", "docs", code=None)
        spare.run("scrub", "docs")
        spare.run("daemon", "restart")
    spare.recover(code=REFUSED)
    spare.use(view, "--take-over", code=REFUSED)
    for words in (["bucket", "unset", "docs"], ["invite", "docs"], ["revoke", "laptop", "--yes"],
                  ["recovery", "--print", "docs"], ["invite", "docs", "--print"],
                  ["purge", spare.path("secret"), "--yes"]):
        spare.run(*words, code=REFUSED)
    spare.run("leave", "docs")
    assert {method for method, *_ in view.seen} == {"GET"}
    files |= save_singly(keeper, 1)
    assert "spare" not in keeper.run("devices") + laptop.run("devices")
    keeper.stop()
    spare.recover()
    check_files(spare, files)
