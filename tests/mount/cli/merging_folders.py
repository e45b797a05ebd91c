# SPDX-License-Identifier: MIT
"""After "create" on two computers, "join" merges the folders or says why they stay separate."""

import os
import random
import re

import pytest

from adopting import contents, mounted, put, seal
from devices import SOURCE, eventually, helper, read, write
from freedesktop import meet
from setting_up import CODE, start_pairing
from terminal import Terminal

REFUSED, NO_SPACE = 9, 11


@helper
def create_on_both(make):
    """Return two devices that each have a folder "Documents" in their home directory."""
    devices = make("desk"), make("lap")
    for device in devices:
        home = device.environ["HOME"] = device.dir
        device.dir, device.folder_name = home + "/Documents", "Documents"
        put(device.dir, {device.name: b"own", "thesis": device.name.encode()})
        device.run("create", "Documents", device.dir, "--adopt", "--keep")
        seal(device)
    return devices


@helper
def places(device):
    return {f["name"]: os.path.basename(f["mount"]) for f in device.json("status")["folders"]}


@pytest.mark.data_loss
@pytest.mark.slow(3)
@pytest.mark.parametrize("how", ["proposed", "typed", "list"])
def two_folders_become_one(make, how):
    desk, lap = create_on_both(make)
    put(lap.dir, {".peerfsignore.local": b"wallet\n"})
    put(lap.dir, {"wallet": b"key", "later": b"own"})
    if how == "list":
        desk.run("create", "Music", desk.environ["HOME"] + "/Music")
    if how == "typed":
        inviting, joining = None, Terminal(lap, "join", desk.invite(), lap.dir)
    else:
        inviting, joining = start_pairing(desk, lap, [*places(desk)], [])
    assert f"Merge {lap.dir} with" in joining.answer("").question()  # Enter is no answer.
    assert "history" in joining.text and lap.status()["mount"] == lap.dir
    assert f"stay in {lap.dir}.before-peerfs-2" in joining.answer("y").plan()
    joining.answer("y").finish()
    if inviting:
        inviting.finish()
    meet(desk, lap)
    assert places(lap) == places(desk)
    assert contents(desk.dir) == {"desk": b"own", "lap": b"own", "later": b"own",
                                  "thesis": b"desk", "thesis (from lap)": b"lap"}
    assert read(lap.path("wallet")) == b"key" and desk.status()["conflicts"] == 1


@pytest.mark.data_loss
@pytest.mark.slow(3)
def folders_with_different_rules_become_one(make):
    desk, lap = create_on_both(make)
    put(desk.dir, {".peerfsignore": b"*.o\n"})
    put(lap.dir, {".peerfsignore": b"*.key\n!wallet\n", ".peerfsignore.local": b"wallet\n"})
    put(lap.dir, {"my.key": b"secret", "wallet": b"secret"})
    seal(desk)
    joining = Terminal(lap, "join", desk.invite(), lap.dir).answer("y", "y")
    assert "Keep your rules for this computer" in joining.question()
    joining.answer("").finish()
    meet(desk, lap)
    assert contents(desk.dir) == {".peerfsignore": b"*.o\n", "desk": b"own", "lap": b"own",
                                  "thesis": b"desk", "thesis (from lap)": b"lap"}
    assert read(lap.path("my.key")) == read(lap.path("wallet")) == b"secret"


@pytest.mark.data_loss
@pytest.mark.slow(3)
@pytest.mark.parametrize("reason", ["declined", "foreign", "shared"])
def two_folders_stay_separate(make, reason):
    desk, lap = create_on_both(make)
    before = lap.status()["id"], contents(lap.dir)
    if reason == "shared":
        make("bob").run("join", lap.invite(), "--no-mount", "--keep")
        lap.run("role", "bob", "admin")
    inviting, joining = start_pairing(desk, lap, ["Documents"], [], own=reason != "foreign")
    if reason == "declined":
        assert "Merge" in joining.question()
        joining.answer("n")
    plan = joining.plan()
    assert 'Another folder is called "Documents". The two stay separate.' in plan
    assert (f"{lap.dir} belongs to another folder" in plan) == (reason != "foreign")
    joining.accept_defaults().finish()
    inviting.finish()
    assert places(lap) == {"Documents": "Documents", "Documents-2": "Documents-2"}
    assert (lap.status()["id"], contents(lap.dir)) == before


@pytest.mark.data_loss
@pytest.mark.slow(3)
def the_guide_repairs_crossed_folders(make):
    desk, lap = create_on_both(make)
    for inviter, joiner in (desk, lap), (lap, desk):
        joiner.run("join", inviter.invite(), joiner.dir + "-2", "--name", "Documents-2", "--keep")
        inviter.run("role", joiner.name, "admin", "Documents")
    lap.run("wait", "Documents", "--copies", "1")
    section = read(SOURCE + "/docs/accidents.md").decode().split("on **one** computer:")[1]
    for command in re.findall(r"`peerfs (.*?)`", section.split("\n## ")[0]):
        terminal = Terminal(lap, *command.replace("~", lap.environ["HOME"]).split())
        while terminal.question():
            terminal.answer("y")
        terminal.finish()
    assert places(lap) == {"Documents-2": "Documents"}
    eventually(lambda: sorted(contents(desk.dir)) == ["desk", "lap", "thesis", "thesis (from lap)"])


@pytest.mark.slow(2)
def a_failed_pairing_leaves_the_folder(make):
    """The question comes before the code is used up, and its effect after that."""
    desk, lap = create_on_both(make)
    before = lap.status()["id"]
    lap.run("join", desk.invite(), lap.dir, code=1)  # A script is not asked.
    inviting = Terminal(desk, "invite", "Documents").expect(CODE.search)
    joining = Terminal(lap, "join", CODE.search(inviting.text)[0], lap.dir).answer("y")
    inviting.answer("n", "n").finish(None)
    joining.finish(REFUSED)
    assert (lap.status()["id"], lap.status()["mount"]) == (before, lap.dir)


@pytest.mark.slow(2)
def a_lack_of_space_names_the_originals(make):
    desk, lap = make("desk"), make("lap")
    desk.create()
    with mounted(lap.dir, "-t", "tmpfs", "-o", "size=3m", "tmpfs"):
        put(place := lap.path("docs"), {"film": random.randbytes(2 << 20)})
        lap.run("create", "docs", place, "--adopt")
        text = Terminal(lap, "join", desk.invite(), place).answer("y").finish(NO_SPACE)
        assert f"originals in {place}.before-peerfs take 2.0 MiB" in text
        assert "peerfs mount docs --remove-originals --force" in text
        lap.run("mount", "docs", "--remove-originals", "--force")
        Terminal(lap, "join", desk.invite(), place).answer("y", "y").finish()
        eventually(lambda: len(read(desk.path("film"))) == 2 << 20)


@pytest.mark.slow(2)
def every_numbered_place_has_its_reason(make):
    a, b = make("alpha"), make("beta")
    b.environ["HOME"] = b.dir
    os.makedirs(a.dir)
    for name in "bin", "docs", "notes":
        a.run("create", name, a.path(name))
    put(b.dir, {"docs/private": b"mine"})
    write(b.path("notes"), b"a file")
    inviting, joining = start_pairing(a, b, ["bin", "docs", "notes"], [], own=False)
    plan = joining.change("are shared with").plan()
    for name, reason in [("bin", "is not for another person's folder"), ("docs", "has files"),
                         ("notes", "is taken")]:
        assert f"Place {b.path(name)}-2\n" in plan and f"{b.path(name)} {reason}" in plan
    joining.answer("n").finish(1)
    inviting.finish(None)
