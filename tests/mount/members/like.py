# SPDX-License-Identifier: MIT
"""A folder that is created like another, and its hand-over to the team."""

import json
import os
import re

import pytest

from devices import eventually, helper, read, write
from findings import expect_problem, problems_in
from papers import create, name_of, owners, restoring
from released import Released
from teams import await_offer, await_step, column, folder_of, senders
from terminal import Terminal
from watching import ask_daemon
from webpage import Browser, Server

FAILED, USAGE, REFUSED, NO_SUCH = 1, 2, 9, 10


def hire(admin, device, *options):
    device.join(admin.invite("--for", device.name.title(), *options))
    return device


def await_members(device, admin):
    eventually(lambda: all(column(device, key, "docs") == column(admin, key, "docs")
                           for key in ("role", "until_ms", "keeper")), what="the members")


def accept(device, folder, sender):
    await_offer(device, folder, sender)
    device.run("join", "--offer", folder, f"{device.dir}-{folder}")


@helper
def office(make, *options):
    """Return the admin and a writer of a folder with an owner key, and that key's paper."""
    ann = make("ann")
    ann.create()
    paper = ann.run("recovery", "--print", "--owner", "docs")
    bob = hire(ann, make("bob"), *options)
    return ann, bob, paper


@pytest.mark.slow(5)
def a_writers_folder_becomes_the_teams(make):
    ann, bob, paper = office(make, "--until", "4w")
    cat = hire(ann, make("cat"), "--role", "reader", "--until", "2w")
    vps = make("vps")
    vps.run("join", ann.invite("--role", "helper"))
    ann.run("keep", "docs", "all", "--helper", "vps")
    await_members(bob, ann)
    create(bob, "private")
    os.mkdir(bob.dir + "-film")
    write(bob.dir + "-film/cut", b"cut" * 5000)
    write(bob.dir + "-film/.env", b"TOKEN=his")
    bob.run("create", "film", bob.dir + "-film", "--adopt", "--like", bob.dir)

    waiting = expect_problem(bob, "team_handover", notifications=False)
    assert [fix["command"] for fix in waiting["fixes"]] == ["peerfs join --offer film"]
    await_offer(cat, "film", bob)
    assert 'for the team of "docs"' in cat.run("status")
    accept(ann, "film", bob)
    await_step(ann, "film", "none")
    assert owners(ann)["film"] == name_of(paper)
    accept(cat, "film", ann)  # His offers have ended with his role.
    await_offer(vps, "film", ann)
    vps.run("join", "--offer", "film")
    eventually(lambda: all(column(ann, key, "film") == column(ann, key, "docs")
                           for key in ("role", "until_ms", "person", "keeper")), what="the team")
    eventually(lambda: read(cat.dir + "-film/cut") == b"cut" * 5000, what="his file")
    assert not os.path.exists(cat.dir + "-film/.env")
    await_step(bob, "film", "none")
    assert owners(bob)["film"] == name_of(paper)
    for device in ann, bob, cat:
        assert "team_handover" not in problems_in(device.json("status"))
        assert not senders(device, "private")

    # The hand-over happens once, and the team's paper opens both folders.
    ann.run("until", "bob", "never")
    ann.run("role", "bob", "admin", "film")
    ann.run("keep", "film", "none", "--helper", "vps")
    new = make("new")
    new.run(*restoring(new, ann, paper))
    assert owners(new).keys() == {"docs", "film"}
    assert column(new, "role", "film")["bob"] == "admin"
    assert not column(new, "keeper", "film")["vps"]


@pytest.mark.slow(3)
def an_offer_ends_when_its_receiver_leaves_the_model(make):
    ann, bob, paper = office(make)
    cat = hire(ann, make("cat"))
    create(ann, "other")  # So bob still shares a folder with her after he has left.
    bob.run("join", ann.run("invite", "other", "--print").strip(), "--no-mount")
    create(ann, "film", "--like", "docs")
    assert owners(ann)["film"] == name_of(paper)
    await_offer(bob, "film", ann)
    await_offer(cat, "film", ann)
    ann.run("retire", "bob", "docs")
    eventually(lambda: [o["to"] for o in ann.status("film")["offers_sent"]] == ["cat"],
               what="the end of his offer")
    ann.run("invite", "film", "--to", "bob", code=REFUSED)
    assert "has left that team" in ann.error
    accept(cat, "film", ann)
    assert column(ann, "role", "film") == {"ann": "admin", "cat": "writer"}


@pytest.mark.slow(4)
def a_nas_takes_the_teams_folder_only_with_consent(make):
    ann, bob, _ = office(make)
    nas, desk, cache = make("nas"), make("desk"), make("cache")
    for device, keeps, agrees in (nas, True, True), (desk, True, False), (cache, False, True):
        device.run("join", ann.invite(), device.dir, "--keep" if keeps else "--on-demand")
        if agrees:
            os.mkdir(device.dir + "-shares")
            device.run("config", "set", "device.keep_offers", device.dir + "-shares")
    ann.run("role", "nas", "admin")
    await_members(bob, ann)
    create(bob, "his")
    bob.run("invite", "his", "--to", "nas")
    await_offer(nas, "his", bob)
    create(bob, "film", "--like", "docs")
    eventually(lambda: folder_of(nas, "film").get("keeps"), what="the full copy")
    for device in desk, cache, ann:  # It is an admin, so it repeats the offers.
        await_offer(device, "film", nas)
        assert not folder_of(device, "film")
    assert column(nas, "role", "film") == {"nas": "admin", "bob": "admin"}
    accept(ann, "film", nas)
    await_step(nas, "film", "none")
    assert column(nas, "role", "film") == {"ann": "admin", "nas": "admin", "bob": "writer"}
    assert not folder_of(nas, "his")


@pytest.mark.slow(5)
def a_revocation_in_the_model_reaches_a_folder_that_its_author_lacks(make):
    ann, bob, _ = office(make)
    cat, dan = hire(ann, make("cat")), hire(ann, make("dan"))
    await_members(bob, ann)
    create(bob, "film", "--like", "docs")
    for device in cat, dan:
        accept(device, "film", bob)
    await_offer(ann, "film", bob)
    write(bob.path("sign"), b"The announcement is older than this file.")
    eventually(lambda: read(ann.path("sign")))
    bob.stop()
    for name in "cat", "dan":
        ann.run("revoke", name)
        assert f'{name} also loses "film"' in ann.error
    warning = problems_in(ann.json("status"))["revoked_elsewhere"]
    assert "may still be a member of a folder that bob created like this one" in warning["text"]
    ids = {d["name"]: "id/" + d["device"] for d in ann.status("docs")["doubtful_members"]}
    ann.run("approve", ids["dan"], "docs")  # This dismisses the warning, and keeps nobody in.
    assert [doubt["name"] for doubt in ann.status("docs")["doubtful_members"]] == ["cat"]

    bob.start()
    eventually(lambda: column(bob, "role", "film") == {"bob": "admin"}, what="the revocations")
    eventually(lambda: folder_of(cat, "film")["revoked"], what="her notice")
    eventually(lambda: not ann.status("docs")["doubtful_members"], what="the confirmation")
    # The command still names the folder, because it may come second to the daemon.
    assert [f["name"] for f in bob.json("revoke", ids["cat"], "film")["folders"]] == ["film"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("where", [[], ["docs"], ["--person"], "elsewhere"])
def a_revocation_cancels_the_printed_invitations_of_the_teams_folder(make, where):
    """She could come back with a new key.  "elsewhere": its author lacks that folder."""
    ann, bob, _ = office(make)
    cat, dan, new = hire(ann, make("cat")), hire(ann, make("dan")), make("new")
    await_members(bob, ann)
    creator = bob if where == "elsewhere" else ann
    create(creator, "film", "--like", "docs")
    accept(cat, "film", creator)
    printed = creator.run("invite", "film", "--print").strip()
    if creator is ann:
        said = ann.run("revoke", "cat", *where)
        assert said.count('These invitations to "film" were cancelled') == 1
        assert said.count("writer, from ann, 1 use left") == 1
    else:
        ann.run("revoke", "cat")
        eventually(lambda: "cat" not in column(bob, "role", "film"), what="the revocation")
    assert "cat" not in column(creator, "role", "film")
    new.run("join", printed, new.dir, code=REFUSED)
    accept(dan, "film", creator)  # The offers to the others stay.


@pytest.mark.slow(2)
def the_daemon_cancels_no_invitation_for_a_recovery_key(make):
    ann = make("ann")
    ann.create()
    create(ann, "film", "--like", "docs")
    key = ann.json("recovery", "--print", "film")["name"]
    ann.run("invite", "film", "--print")
    answer = ann.json("revoke", key, "film")  # The command then cancels it, as in any folder.
    assert not answer["cancelled"] and len(answer["folders"][0]["invitations"]) == 1


@pytest.mark.slow(5)
def a_folder_survives_the_nas_that_joined_it_first(make):
    ann, bob, paper = office(make)
    nas = make("nas")
    nas.run("join", ann.invite(), nas.dir, "--keep")
    os.mkdir(nas.dir + "-shares")
    nas.run("config", "set", "device.keep_offers", nas.dir + "-shares")
    ann.run("role", "nas", "admin")
    await_members(bob, ann)
    create(bob, "film", "--like", "docs")
    await_offer(ann, "film", nas)
    await_step(bob, "film", "take_over")
    nas.stop()
    ann.run("revoke", "nas")
    eventually(lambda: column(bob, "role", "film") == {"bob": "admin"}, what="the revocation")
    accept(ann, "film", bob)
    await_step(ann, "film", "none")
    assert column(ann, "role", "film") == {"ann": "admin", "bob": "writer"}
    assert owners(ann)["film"] == name_of(paper)


@pytest.mark.slow(4)
def an_admin_that_only_passes_the_owner_key_on_has_not_seen_its_words(make):
    ann, bob, paper = office(make)
    desk = hire(ann, make("desk"))
    ann.run("role", "desk", "admin")
    await_members(bob, ann)
    create(bob, "film", "--like", "docs")
    accept(desk, "film", bob)
    await_step(desk, "film", "none")
    accept(ann, "film", desk)
    eventually(lambda: owners(ann).get("film") == name_of(paper), what="the owner key")
    assert ann.status("film")["owner_key"]["by"] == "desk"
    ann.run("revoke", "desk")
    assert "may have seen its words" not in ann.error
    assert "doubtful_owner_key" not in problems_in(ann.json("status"))


@pytest.mark.slow(4)
def an_admin_finishes_without_the_creator(make):
    """The first admin to join is a NAS with the previous release, which waits for a second one."""
    ann, bob, paper = office(make)
    nas = make("nas", Released)
    nas.run("join", ann.invite(), nas.dir, "--keep")
    os.mkdir(nas.dir + "-shares")
    nas.run("config", "set", "device.keep_offers", nas.dir + "-shares")
    ann.run("role", "nas", "admin")
    await_members(bob, ann)
    nas.stop()
    create(bob, "film", "--like", "docs")
    bob.run("recovery", "--print", "--owner", "film")
    nas.start()
    await_offer(ann, "film", nas)
    await_step(bob, "film", "take_over")
    fix, = problems_in(bob.json("status"))["team_handover"]["fixes"]
    assert re.fullmatch(r"peerfs role id/\w+ writer film", fix["command"])
    bob.stop()

    accept(ann, "film", nas)
    await_step(ann, "film", "replace_owner")
    assert column(ann, "role", "film") == {"ann": "admin", "nas": "admin", "bob": "writer"}
    assert "bob has made the owner key" in problems_in(ann.json("status"))["team_handover"]["text"]
    nas.run("recovery", "--print", "--owner", "--replace", "film")
    await_step(ann, "film", "none")
    assert owners(ann)["film"] != name_of(paper)


@pytest.mark.slow(3)
def the_plan_names_the_team_and_an_interruption_is_finished(make):
    ann, bob, _ = office(make)
    cat = hire(ann, make("cat"), "--role", "reader", "--until", "2w")
    await_members(bob, ann)
    place = bob.dir + "-film"
    for device, options, code in ((cat, (), REFUSED), (bob, ("--to", "ann"), USAGE)):
        device.run("create", "film", device.dir + "-film", "--like", "docs", *options, code=code)
    bob.run("create", "film", place, "--like", "nothing", code=NO_SUCH)
    terminal = Terminal(bob, "create", "film", place, "--like", "docs", "--keep")
    plan = terminal.plan()
    assert "Invited ann, as admin" in plan and "Invited cat (Cat), as reader, until 2" in plan
    assert 'until an admin of "docs" has joined, and then a writer' in " ".join(plan.split())
    terminal.answer("n").finish(FAILED)
    assert not folder_of(bob, "film") and not folder_of(cat, "film")

    create(bob, "film")  # This is the state after the first steps of the command.
    ask_daemon(bob, "team_announce", name="film", like="docs")
    fix, = problems_in(bob.json("status"))["team_handover"]["fixes"]
    assert not senders(ann, "film")
    team = json.loads(bob.run(*fix["command"].split()[1:], "--json"))["team"]
    assert {computer["name"] for computer in team["computers"]} == {"ann", "cat"}
    await_offer(ann, "film", bob)


@pytest.mark.slow(8)
def the_page_creates_a_folder_for_the_team(make):
    ann, bob, _ = office(make)
    with Server(bob) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Create a folder")
        browser.fill("[name=path]", bob.dir + "-film")
        browser.fill("[name=folder]", "film")
        assert browser.texts("[name=like] option") == [
            "Only my computers", "The same team as “docs”"]
        browser.run("document.querySelector('[name=like]').value = 'docs'")
        browser.activate("Continue")
        browser.wait_for("ann, as admin", ".question")
        browser.answer("Create the folder")
        browser.wait_for("Done", "dialog")
        assert not (complaints := browser.complaints()), complaints
    await_offer(ann, "film", bob)
