# SPDX-License-Identifier: MIT
"""A rented server gets later folders, and leaving, "own" and "retire" say what is left."""

import os
import re
import shlex

import pytest

from devices import eventually, helper, mounted, pair, read, write
from papers import make_own, members
from terminal import Terminal

REFUSED, LAST_COPY = 9, 13
LETTER = os.urandom(200_000)


@helper
def add_server(make, admin):
    server = make("vps")
    server.run("join", admin.invite("--role", "helper"))
    eventually(lambda: "vps" in members(admin, "docs"), what="the server")
    return server


def advised(text):
    return [shlex.split(command) for command in re.findall(r"(?m): peerfs (.*)$", text)]


@pytest.mark.data_loss
@pytest.mark.parametrize("keeps", [False, True], ids=["cache", "keeper"])
def the_last_computer_leaves_only_with_its_files(make, keeps):
    desk = make("desk")
    desk.create()
    write(desk.path("letter"), LETTER)
    server = add_server(make, desk)
    desk.run("keep", "docs", "all", "--helper", "vps")
    desk.run("wait", "docs", "--copies", "1")
    desk.run(*(["keep", "docs", "all"] if keeps else ["evict", "docs"]))

    desk.run("leave", "docs", code=LAST_COPY if keeps else REFUSED)
    assert advised(desk.error) == [["leave", "docs", "--keep-files"]] and mounted(desk.dir)
    output = Terminal(desk, "leave", "docs", "--keep-files").finish()
    assert not mounted(desk.dir) and read(desk.path("letter")) == LETTER
    assert "still store" in output and advised(output) == [["leave", "docs", "--force"]]
    server.run(*advised(output)[0])
    assert not server.json("status")["folders"]


@pytest.mark.data_loss
def a_writer_does_not_delete_the_last_key_either(make):
    admin, writer = pair(make)
    write(writer.path("letter"), LETTER)
    add_server(make, admin)
    admin.run("keep", "docs", "all", "--helper", "vps")
    admin.run("recovery", "--print", "docs")
    eventually(lambda: writer.connected() == 2, what="the server")
    writer.await_keeper()
    writer.run("wait", "docs", "--copies", "1")
    admin.run("leave", "docs", "--force")
    eventually(lambda: writer.status()["former_members"], what="the retirement")
    writer.run("leave", "docs", code=REFUSED)
    assert "only helpers" in writer.error and read(writer.path("letter")) == LETTER


@pytest.mark.data_loss
def a_helper_is_no_copy_of_quarantined_changes(make):
    admin, writer = pair(make)
    add_server(make, admin)
    writer.run("pause")
    write(writer.path("late"), b"late")
    admin.run("role", "beta", "reader")
    writer.run("resume")
    eventually(lambda: admin.status()["set_aside"], what="the quarantine")
    admin.run("revoke", "beta")
    admin.run("leave", "docs", "--keep-files", code=LAST_COPY)
    assert "quarantined" in admin.error and mounted(admin.dir)


def a_server_that_is_no_keeper_gets_a_later_folder(make):
    desk = make("desk")
    desk.create()
    server = add_server(make, desk)
    creating = Terminal(desk, "create", "pics", desk.dir + "-pics")
    assert "vps" in creating.plan()
    output = creating.accept_defaults().finish()
    there, here = (words for words in advised(output) if words[0] in ("join", "keep"))
    eventually(lambda: "--offer" in server.run("status"), what="the offer")
    server.run(*there)
    desk.run(*here)
    write(desk.dir + "-pics/photo", LETTER)
    desk.run("wait", "pics", "--copies", "1")


def own_no_names_each_way_in(make):
    desk, bob = pair(make)
    make_own(desk, bob)
    for name in "diary", "taxes":
        desk.run("create", name, f"{desk.dir}-{name}")
    desk.run("invite", "diary", "--to", "beta")
    desk.run("own", "beta", "no")
    assert 'can still read "docs"' in desk.error and "taxes" not in desk.error
    assert 'can still accept the invitation to "diary"' in desk.error
    revoke, cancel = advised(desk.error)
    assert revoke == ["revoke", "beta", "docs"]
    desk.run(*cancel)
    desk.run("own", "beta", "no")
    assert advised(desk.error) == [revoke]
    desk.run(*revoke)
    assert not desk.status("diary")["offers_sent"]


def retire_says_that_an_absent_writer_may_have_unsent_work(make):
    desk, _ = pair(make)
    for name, role in ("absent", "writer"), ("viewer", "reader"):
        device = make(name)
        device.join(desk.invite("--role", role))
        device.stop()
    eventually(lambda: desk.connected() == 1, what="the disconnections")
    assert ["has not sent" in desk.run("retire", name)
            for name in ("absent", "viewer", "beta")] == [True, False, False]
