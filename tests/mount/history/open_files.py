# SPDX-License-Identifier: MIT
"""status and doctor name the open files that delay a purge, and closing them lets it finish."""

import os
import random

import pytest

from devices import eventually, helper, pair, read, write

pytestmark = pytest.mark.devices


@helper
def share(a, b, name, contents):
    write(a.path(name), contents)
    a.run("wait", "--pushed")
    eventually(lambda: os.stat(b.path(name)).st_size == len(contents), what="the version")


@helper
def delete_a_secret(a, b):
    share(a, b, "secret", b"secret")
    os.unlink(a.path("secret"))
    eventually(lambda: not os.path.exists(b.path("secret")), what="the removal")


@helper
def replace(a, b, name):
    share(a, b, "new", b"new")
    os.rename(a.path("new"), a.path(name))
    eventually(lambda: read(b.path(name)) == b"new", what="the replacement")


@helper
def named(device):
    files = device.status().get("open_files", {}).get("files", [])
    return {file.get("path"): file["why"] for file in files}


@helper
def check_advice(device, *names):
    for command in ("status", "doctor"):
        text = " ".join(device.run(command, code=None).split())
        assert "Close the file" in text and f"fuser -vm {device.dir}" in text, text
        for name in names:
            assert f"a program on this computer closes {name}" in text, text


@helper
def start_purge(device):
    device.run("purge", device.path("secret"), "--yes", "--timeout", "1s", code=None)
    assert device.code in (3, 7), device.error


@helper
def finish_purge(a, b):
    assert a.json("purge", a.path("secret"), "--yes")["done"]
    assert not named(a) and not named(b)


@pytest.mark.slow(20)
def names_the_files_that_hold_back_an_acknowledgement(make):
    a, b = pair(make)
    for name in ("renamed-over", "read-only", "current"):
        share(a, b, name, b"on both devices")
    share(a, b, "rewritten", random.randbytes(6 << 20))
    delete_a_secret(a, b)
    with open(b.path("current"), "r+b"), open(b.path("read-only"), "rb"):
        with open(b.path("rewritten"), "r+b"):
            with open(b.path("renamed-over"), "r+b"):
                replace(a, b, "renamed-over")
                assert not named(b)
                replace(a, b, "read-only")
                share(a, b, "rewritten", b"short")
                start_purge(a)
                expected = {"renamed-over": "removed", "rewritten": "replaced"}
                eventually(lambda: named(b) == expected, what="the report")
                check_advice(b, *expected)
                assert b.status()["verdict"] == "open_file"
                assert "blocks changes" not in b.run("doctor", code=4)
            eventually(lambda: list(named(b)) == ["rewritten"], what="the shorter report")
        finish_purge(a, b)


@pytest.mark.slow(50)
def names_a_lasting_hold_although_nothing_waits(make):
    a, b = pair(make)
    share(a, b, "other", b"first")
    with open(b.path("other"), "r+b"):
        replace(a, b, "other")
        assert not named(b)
        eventually(lambda: named(b) == {"other": "removed"}, 120, what="the report")
        check_advice(b, "other")
        assert b.status()["verdict"] != "open_file"
    eventually(lambda: not named(b), what="the end of the report")


@pytest.mark.slow(15)
def reports_a_purged_file_that_is_open(make):
    a, b = pair(make)
    share(a, b, "secret", b"secret")
    with open(b.path("secret"), "rb"):
        os.unlink(a.path("secret"))
        start_purge(a)
        eventually(lambda: named(b) == {None: "purged"}, what="the report")
        eventually(lambda: "closes a deleted file" in b.run("status"), what="the advice")
    finish_purge(a, b)


@pytest.mark.slow(15)
def names_a_deleted_file_whose_writes_delay_a_purge(make):
    a, b = pair(make)
    share(a, b, "scratch", b"first")
    delete_a_secret(a, b)
    with open(b.path("scratch"), "r+b", buffering=0) as file:
        os.unlink(b.path("scratch"))
        file.write(random.randbytes(100000))
        os.fsync(file.fileno())
        start_purge(a)
        eventually(lambda: named(b) == {"scratch": "writes"}, what="the report")
    finish_purge(a, b)
