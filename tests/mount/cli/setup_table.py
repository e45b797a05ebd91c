# SPDX-License-Identifier: MIT
"""The table of set-up (lib/setting_up.py): where a folder lands, and whether its plan fits."""

import os
import re
import subprocess

import pytest

from adopting import put, seal
from devices import eventually, helper, pair, read, write
from setting_up import CREATED_PLACES, PROPOSED_PLACES, SPACE, TYPED_PLACES, start_pairing
from small_disks import MIB
from terminal import QUESTION, Terminal


@helper
def give_home(device):
    """Give the device's user a home directory.  Return a directory of sources in it."""
    device.user = device.environ["HOME"] = device.home + "-user"
    put(device.user, {"peerfs/docs/guide.md": b"guide"})
    return device.user + "/peerfs"


@helper
def place_in(terminal, device):
    return re.search(r"Place (.*)", terminal.plan())[1].replace(device.user, "~")


@helper
def ending(text):
    """Return the lines after a command's last question, without the progress."""
    return re.sub(r"[^\n]*\r|\x1b\[\d*[A-Za-z]", "", QUESTION.split(text)[-1]).splitlines()[1:]


@helper
def small_disk(device, mib=32):
    os.mkdir(disk := device.home + "-disk")
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", f"size={mib}m,mode=700", "tmpfs", disk])
    return disk


@helper
def await_offer(device, name):
    eventually(lambda: name in [offer["folder"] for offer in device.status()["offers"]],
               what="the offer")


@pytest.mark.slow(3)
def an_offer_is_proposed_in_the_home_directory(make):
    a, b = pair(make)
    sources = give_home(b)
    os.mkdir(b.user + "/Music")
    b.environ["PATH"] += f":{b.user}/tools/x86"
    os.mkdir(there := a.home + "-user")
    for name, place, *_ in PROPOSED_PLACES:
        a.run("create", name, f"{there}/{place}", "--to", "beta")
        await_offer(b, name)
    for column, is_own in (2, "no"), (3, "yes"):
        b.run("own", "alpha", is_own)
        for row in PROPOSED_PLACES:
            joining = Terminal(b, "join", "--offer", row[0], cwd=sources)
            assert place_in(joining, b) == row[column], row
            joining.answer("n").finish(1)


@pytest.mark.slow(2)
def the_place_follows_the_answer_about_the_inviter(make):
    """Its claim to be the user's own computer does not let it choose the place."""
    a, b = make("alpha"), make("beta")
    sources = give_home(b)
    os.mkdir(a.dir)
    a.run("create", "photos", a.path("bin"))
    inviting, joining = start_pairing(a, b, ["photos"], [], cwd=sources)
    assert place_in(joining.answer(""), b) == "~/bin"
    assert place_in(joining.answer("n"), b) == "~/photos"
    assert place_in(joining.change('"alpha"'), b) == "~/bin"
    lines = ending(joining.change('"alpha"').accept_defaults().finish())
    inviting.finish()
    assert sorted(os.listdir(b.user)) == ["peerfs", "photos"]
    assert [line.split()[0] for line in lines] == ["joined", "autostart", "backups", "this"], lines


def a_typed_place_may_have_a_tilde_or_quotes(make):
    a = make("alpha")
    sources = give_home(a)
    creating = Terminal(a, "create", "pics", a.dir, cwd=sources)
    for typed, expected in TYPED_PLACES:
        assert place_in(creating.change("Place", typed.replace("HOME", a.user)), a) == expected
    creating.answer("n").finish(1)
    assert os.listdir(a.user) == ["peerfs"] and os.listdir(sources) == ["docs"]


@pytest.mark.slow(2)
def create_needs_only_a_name_or_a_directory(make):
    a = make("alpha")
    sources = give_home(a)
    for typed, name, expected in CREATED_PLACES:
        creating = Terminal(a, "create", typed.replace("~", a.user), cwd=sources)
        assert place_in(creating, a) == expected and f'folder "{name}"' in creating.plan()
        assert ("peerfs create ./docs" in creating.answer("n").finish(1)) == (typed == "docs")
    a.run("create", "docs", code=2)
    assert a.json("create", a.user + "/Team Files")["folder"] == "Team-Files"


@pytest.mark.slow(2)
def create_proposes_only_an_offer_from_an_own_computer(make):
    a, b = pair(make)
    a.run("create", "pics", a.dir + "-pics", "--to", "beta")
    write(a.dir + "-pics/beach", b"photo")
    await_offer(b, "pics")
    b.run("accept", "pics", code=10)
    assert "peerfs join --offer pics" in b.error
    put(b.dir + "-pics", {"private": b"mine"})
    words = "create", "pics", b.dir + "-pics", "--adopt"
    creating = Terminal(b, *words)
    assert "Create the folder" in creating.plan()
    said = creating.answer("n").finish(1)
    assert "alpha, which is not one of your own computers, invites you" in said
    b.run("own", "alpha", "yes")
    assert "Create the folder" in (creating := Terminal(b, *words).answer("n")).plan()
    creating.answer("n").finish(1)
    creating = Terminal(b, *words).answer("", "")
    assert "share your files" in creating.question()  # --adopt was not meant for that folder.
    creating.answer("y").accept_defaults().finish()
    assert b.status("pics")["id"] == a.status("pics")["id"]
    eventually(lambda: read(b.dir + "-pics/beach") == b"photo")


@pytest.mark.slow(3)
@pytest.mark.parametrize("command, files, outcome", SPACE)
def a_plan_that_is_shown_fits(make, command, files, outcome):
    a = make("alpha")
    disk = small_disk(a)
    pictures = {f"{number}.jpg": os.urandom(size * MIB) for number, size in enumerate(files)}
    put(place := disk + "/Pictures", pictures)
    what = "docs"
    if command == "join":
        (b := make("beta")).create()
        what = b.invite()

    def start():
        return Terminal(a, command, what, place, "--store", disk + "/store")

    def is_untouched():
        return {name: read(f"{place}/{name}") for name in os.listdir(place)} == pictures

    if outcome == "refused":
        assert "Go ahead" not in (text := start().finish(None)) and "free space" in text
    elif outcome == "left out":
        assert "stay on this computer" in start().accept_defaults().finish()
        assert a.status()["mount"] == place + "-2"
    elif outcome == "moved":
        asking = start().answer("", "ok")
        assert "remove the originals" in asking.question()
        asking.answer(*"n" * (1 + (command == "join"))).finish(1)
        assert is_untouched() and not a.json("status")["folders"]
        start().answer("y").finish()
        assert a.status()["keeps"] and not os.path.exists(place + ".before-peerfs")
    else:
        lines = ending(start().answer("").finish())
        assert len(lines) <= 6 and lines[-1].endswith("peerfs invite docs"), lines
        assert len(os.listdir(place + ".before-peerfs")) == len(files)
    assert is_untouched()


@pytest.mark.slow(3)
@pytest.mark.parametrize("command, answers", [("create", "y"), ("join", "y"), ("join", "ny")])
def the_originals_make_room_for_a_full_copy(make, command, answers):
    a = make("alpha")
    disk = small_disk(a, 160)
    write(disk + "/other data", bytes(110 * MIB))
    pictures = {f"{number}.jpg": os.urandom(MIB) for number in range(16)}
    put(place := disk + "/Pictures", pictures)
    what = "docs"
    if command == "join":
        (b := make("beta")).create()
        put(b.dir, pictures)
        seal(b)
        what = b.invite()
    asking = Terminal(a, command, what, place, "--store", disk + "/store")
    plan = asking.plan()
    assert "A full copy needs their space" in plan and "will need 16.0 MiB" in plan, plan
    assert "remove the originals" in asking.question()
    asking.answer(*answers).finish()
    assert a.status()["mount"] == place
    assert all(read(f"{place}/{name}") == data for name, data in pictures.items())
    assert a.status()["keeps"] == (answers == "y") != os.path.exists(place + ".before-peerfs")


@pytest.mark.slow(3)
def a_printed_size_is_measured_again(make):
    a, b = make("alpha"), make("beta")
    a.create()
    a.run("create", "films", a.dir + "-films")
    invitation = a.run("invite", "--all", "--print")
    write(a.dir + "-films/film", os.urandom(32 * MIB))
    eventually(lambda: not a.status("films")["files_unsealed"], what="the film")
    joining = Terminal(b, "join", invitation, b.dir, "--store", small_disk(b))
    assert joining.plan().count("keeps a full copy (") == 2
    assert 'a full copy of "films" needs 32' in joining.accept_defaults().finish()
    assert b.status()["keeps"] and not b.status("films")["keeps"]


@pytest.mark.slow(2)
@pytest.mark.parametrize("shell_in, place", [("sources", "~/Documents"),
                                             ("empty", "~/empty/Documents")])
def a_recovered_folder_takes_the_standard_directory(make, shell_in, place):
    a, b = make("alpha"), make("beta")
    cwd = {"sources": give_home(b), "empty": b.user + "/empty"}
    os.mkdir(cwd["empty"])
    os.mkdir(b.user + "/Documents")
    a.run("create", "Documents", a.dir)
    write(key := a.home + "-key", a.run("recovery", "--print", "Documents").encode())
    restoring = Terminal(b, "recovery", "--restore", "--file", key, "--at", f"127.0.0.1:{a.port}",
                         cwd=cwd[shell_in])
    while "Keep" in restoring.question():
        restoring.answer("y")
    assert place_in(restoring, b) == place
    restoring.accept_defaults().finish()


@pytest.mark.slow(2)
def a_recovery_says_that_a_member_becomes_an_admin(make):
    a, nas = make("alpha"), make("nas")
    a.create()
    a.run("create", "pics", a.dir + "-pics")
    nas.join(a.run("invite", "docs", "--print").strip())
    write(key := a.home + "-key", a.run("recovery", "--print", "--all").encode())
    restoring = Terminal(nas, "recovery", "--restore", nas.dir + "-all", "--file", key, "--at",
                         f"127.0.0.1:{a.port}")
    assert '"docs" is set up already; this computer becomes an admin' in restoring.plan()
    restoring.answer("n").finish(1)
    assert nas.status()["role"] == "writer"
