# SPDX-License-Identifier: MIT
"""Directories such as CMake's "build" are shared, also those that 0.10.0 has kept local."""

import os
import re
import shlex
import shutil
import subprocess

import pytest

from adopting import put
from daemons import halt
from devices import PEERFS, eventually, helper, pair, read, write
from git_workload import git
from reports import is_ignored
from traces import store_of

FORMER_BUILD = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "former_build")


def conflicts_offer_the_ignore_line(make):
    a, b = pair(make)
    names = ["app [2]/build/obj/a.o", "app [2]/build/Makefile", "build-rel/log", "src/build",
             "notes"]
    put(a.dir, dict.fromkeys(names, b"first"))
    eventually(lambda: all(read(b.path(name)) == b"first" for name in names))
    a.run("pause")
    for device in a, b:
        put(device.dir, dict.fromkeys(names, device.name.encode()))
    a.run("resume")
    for device in a, b:
        eventually(lambda d=device: len(d.json("conflicts")["conflicts"]) == len(names))

    said = a.run("conflicts").splitlines()
    lines = [said[k + 1].strip() for k, line in enumerate(said) if a.path(".peerfsignore") in line]
    assert sorted(lines) == [r"/app \[2]/build/", "/build-rel/"]
    write(a.path(".peerfsignore"), "\n".join(lines).encode())
    for name in "app [2]/build", "build-rel":
        shutil.rmtree(a.path(name))
    eventually(lambda: not os.path.exists(b.path("build-rel")), what="the removal")
    for device in a, b:
        put(device.dir, {names[1]: device.name.encode()})
        assert is_ignored(device, names[1])
        assert ".peerfsignore" not in device.run("conflicts")


@helper
def with_former_builds(make):
    """Return two computers, each with its own results in a "build" that 0.10.0 has kept local."""
    lap, desk = make("lap"), make("desk")
    lap.create()
    desk.join(lap.invite())
    lap.run("keep", "docs", "all")
    desk.run("keep", "docs", "all")
    put(lap.dir, {"w/.gitignore": b"build/\ntarget/\n", "w/CMakeLists.txt": b"",
                  "w/Cargo.toml": b""})
    git(lap.path("w"), "init", "-q", "--template=")
    write(lap.path(".peerfsignore"), b"/w/build/\n")
    eventually(lambda: read(desk.path(".peerfsignore")))
    for device in lap, desk:
        own = device.name.encode()
        put(device.dir, dict.fromkeys(["w/build/result", "w/build/sub/result", "w/target/app",
                                       f"w/build/{device.name}/plot"], own))
        assert is_ignored(device, "w/build")
    write(lap.path(".peerfsignore"), b"# no rules\n")
    eventually(lambda: read(desk.path(".peerfsignore")) == b"# no rules\n")
    for device in lap, desk:
        halt(device)
        for name in "build", "target":
            subprocess.check_call([FORMER_BUILD, store_of(device), "w", name], env=device.environ)
        device.start()
    eventually(lambda: lap.connected() and desk.connected(), what="the session")
    return lap, desk


@helper
def former_builds(device):
    """Return the warning, or None if the folder is safe."""
    def settled():
        status = device.status()
        found[:] = (p for p in status["problems"] if "build director" in p["text"])
        return status["copies_verdict"] == ("not_safe" if found else "safe")

    found = []
    eventually(settled, what="the verdict")
    assert not any(p["id"] == "ignore_mismatch" for p in device.status()["problems"])
    return found[0] if found else None


@helper
def texts(device):
    return sorted(read(os.path.join(top, name))
                  for top, _, names in os.walk(device.path("w/build")) for name in names)


@pytest.mark.slow(4)
def the_advice_shares_both_former_builds(make):
    lap, desk = with_former_builds(make)
    for device in lap, desk:
        assert texts(device) == [device.name.encode()] * 3
    for device in lap, desk:
        eventually(lambda d=device: "ignore apply" in former_builds(d)["fixes"][0]["command"])
        warning = former_builds(device)
        assert warning["text"].startswith("1 build directory")
        assert warning["text"].endswith(": w/build") and "not safe" in device.run("status")
        assert "1 build directory" in device.run("doctor", code=4)
        device.run(*shlex.split(warning["fixes"][0]["command"])[1:], "--yes")
        device.run("wait", "--pushed")
    for device in lap, desk:
        eventually(lambda d=device: texts(d) == [b"desk"] * 3 + [b"lap"] * 3, what="both sides")
        assert former_builds(device) is None and is_ignored(device, "w/target/app")


@pytest.mark.slow(3)
def one_line_keeps_a_former_build_local(make):
    lap, desk = with_former_builds(make)
    put(lap.dir, {"w/build/newer": b"lap"})
    plan = lap.json("ignore", "apply", "--dry-run", lap.path("w/build/sub"))
    assert [entry["path"] for entry in plan["entries"]] == ["w/build/sub"]
    line = re.search(r"such as (\S+) to", former_builds(lap)["detail"])[1]
    write(lap.path(".peerfsignore"), line.encode())
    for device in lap, desk:
        eventually(lambda d=device: former_builds(d) is None, what="a safe folder")
    assert texts(lap) == [b"lap"] * 4 and texts(desk) == [b"desk"] * 3
