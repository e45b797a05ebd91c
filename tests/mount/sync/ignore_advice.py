# SPDX-License-Identifier: MIT
"""Advice about ignore rules neither takes a file from its owner nor shares a secret."""

import os
import shlex
import shutil

import pytest

from daemons import restart, sync
from devices import eventually, pair, read, write
from papers import make_own

pytestmark = pytest.mark.devices


def put(device, files):
    for name, data in files.items():
        os.makedirs(os.path.dirname(device.path(name)), exist_ok=True)
        write(device.path(name), data)


def mismatches(device):
    return [p for p in device.status()["problems"] if p["id"] == "ignore_mismatch"]


def advice(device):
    return [fix["command"] for problem in mismatches(device) for fix in problem["fixes"]]


def only_the_author_is_advised_to_unshare(make):
    """Both have written to "mixed" and to "edited", so neither may take them from the other."""
    alice, bob = pair(make)
    make_own(alice, bob)
    eventually(lambda: not alice.status()["keeps_env_personal"], what="the returned yes")
    put(alice, {"shop/.env": b"secret", "shop/mixed/a/1": b"1", "shop/edited": b"1"})
    sync(alice, bob)
    put(bob, {"shop/mixed/a/2": b"2", "shop/edited": b"2", "shop/build/a/out": b"3"})
    sync(bob, alice)
    put(alice, {"shop/.peerfsignore": b".env\nmixed\nedited\nbuild\n"})
    sync(alice, bob)
    for device, own in (alice, "shop/.env"), (bob, "shop/build"):
        eventually(lambda d=device, n=own: advice(d) == [f"peerfs ignore apply {d.path(n)}",
                                                         "peerfs purge PATH"], what="the advice")
        [note] = [p for p in mismatches(device) if not p["fixes"]]
        assert note["severity"] == "note" and note["text"].startswith("3 entries are shared")
    assert "peerfs purge PATH" in alice.run(*shlex.split(advice(alice)[0])[1:], "--yes")
    sync(alice, bob)
    assert read(alice.path("shop/.env")) == b"secret" and not os.path.exists(bob.path("shop/.env"))
    alice.run("purge", alice.path("shop/.env"), "--yes")
    assert read(alice.path("shop/.env")) == b"secret"
    eventually(lambda: bob.run("versions", bob.path("shop/.env"), code=None) is not None
               and bob.code, what="the purge")


def nobody_is_advised_to_share_after_a_remote_change(make):
    alice, bob = pair(make)
    make_own(alice, bob)
    eventually(lambda: not alice.status()["keeps_env_personal"], what="the returned yes")
    projects = "project-deleted", "file-deleted", "line-deleted", "own-line", "own-file"
    for project in projects:
        put(alice, {f"{project}/.peerfsignore": b".env\n", f"{project}/.env": b"secret"})
    sync(alice, bob)
    shutil.rmtree(bob.path("project-deleted"))
    write(bob.path("file-deleted/.peerfsignore"), b"")
    os.unlink(bob.path("file-deleted/.peerfsignore"))
    write(bob.path("line-deleted/.peerfsignore"), b"*.o\n")
    write(alice.path("own-line/.peerfsignore"), b"*.o\n")
    write(alice.path("own-file/.peerfsignore"), b"")
    os.unlink(alice.path("own-file/.peerfsignore"))
    sync(bob, alice)
    sync(alice, bob)
    assert advice(alice) == [f"peerfs ignore apply {alice.path(project, '.env')}"
                             for project in ("own-file", "own-line")]
    [note] = [p for p in mismatches(alice) if not p["fixes"]]
    assert all(f"{project}/.env" in note["text"] for project in projects[:3])
    for project in projects:
        is_advised = "ignore apply" in alice.run("why", alice.path(project, ".env"))
        assert is_advised == project.startswith("own"), project


def a_nested_file_of_local_rules_is_named(make):
    """The folder has no other rules, so its entries are never compared with any."""
    alice, bob = pair(make)
    put(alice, {"shop/.peerfsignore.local": b".env\n"})
    sync(alice, bob)
    restart(bob)
    for device, severity in (alice, "warning"), (bob, "note"):
        [problem] = mismatches(device)
        assert problem["text"] == "shop/.peerfsignore.local has no effect"
        assert problem["severity"] == severity
    os.rename(alice.path("shop/.peerfsignore.local"), alice.path(".peerfsignore.local"))
    assert not mismatches(alice)
