# SPDX-License-Identifier: MIT
"""Nobody's recovery paper owns a shared folder silently, or follows a computer to its next user."""

import pytest

from devices import eventually, helper, write
from findings import problems_in
from papers import create, make_own, members, name_of, paper_of, share
from terminal import Terminal

WARNING = "doubtful_owner_key"


@helper
def problems(device):
    return problems_in(device.json("status"))


@helper
def family(make):
    """Return Ann's old laptop, which has printed her paper, her desktop, and Bob's computer."""
    old, desk, bob = make("old"), make("desk"), make("bob")
    create(old, "docs")
    paper = old.run("recovery", "--print", "--paper")
    create(old, "family", "--paper")
    for folder in "docs", "family":
        share(old, desk, folder, "admin")
    make_own(old, desk)
    share(old, bob, "family", "admin")
    eventually(lambda: paper_of(desk) == name_of(paper), what="the paper")
    eventually(lambda: "bob" in members(desk, "family"))
    return old, desk, bob


def the_first_invitation_of_another_person_names_the_paper(make):
    desk = make("desk")
    create(desk, "team")
    paper = desk.run("recovery", "--print", "--paper")
    for options in ["--own"], ["--role", "helper"]:
        desk.run("invite", "team", "--print", *options)
        assert "recovery paper" not in desk.error
    desk.run("invite", "team", "--print")
    assert f'your recovery paper {name_of(paper)} owns "team"' in desk.error
    advice = desk.error.split("run: peerfs ")[-1].split()
    desk.run("invite", "team", "--print")
    assert "recovery paper" not in desk.error
    key = desk.run(*advice, typed=paper)
    assert members(desk, "team") == {"desk", name_of(key)}


@pytest.mark.slow(3)
@pytest.mark.parametrize("command, stays", [("retire", True), ("retire", False), ("leave", True),
                                            ("leave", False)])
def the_others_are_warned_unless_she_stays(make, command, stays):
    old, desk, bob = family(make)
    run = (Terminal(desk, "retire", "old", "--force") if command == "retire"
           else Terminal(old, "leave", "family"))
    assert "have the recovery paper" in run.question()
    assert run.answer("y" if stays else "n").finish().count("have the recovery paper") == 1
    eventually(lambda: "old" not in members(desk, "family"))
    desk.run("label", "desk", "ann", "family")  # It follows her answer in the roster.
    eventually(lambda: "ann" in bob.run("devices", "family"), what="the later record")
    assert WARNING not in problems(desk)
    assert (WARNING in problems(bob)) != stays
    bob.run("retire", "desk", "--force")
    assert "the owner, and may have seen its words" in bob.error
    assert "and was removed" in problems(bob)[WARNING]["text"]


@pytest.mark.slow(3)
def a_cancelled_departure_does_not_say_that_she_stays(make):
    old, desk, bob = family(make)
    write(old.status("family")["mount"] + "/.peerfsignore.local", b"*.log\n")
    write(old.status("family")["mount"] + "/a.log", b"log")
    run = Terminal(old, "leave", "family")
    assert "have the recovery paper" in run.question()
    assert "for good, and leave?" in run.answer("y").question()
    assert "nothing was changed" in run.answer("n").finish(1)
    old.run("leave", "family", "--force")
    eventually(lambda: WARNING in problems(bob), what="the warning")


@pytest.mark.slow(2)
def a_folders_creator_is_not_said_to_have_made_the_paper(make):
    desk, laptop = make("desk"), make("laptop")
    create(desk, "docs")
    key = name_of(desk.run("recovery", "--print", "--paper"))
    share(desk, laptop, "docs", "admin")
    make_own(desk, laptop)
    eventually(lambda: paper_of(laptop) == key, what="the paper")
    create(laptop, "pics", "--paper")
    share(laptop, desk, "pics", "admin")
    laptop.stop()
    desk.run("revoke", "laptop", "--yes", "--force")
    assert f"laptop made the recovery paper {key} the owner, and may have seen" in desk.error
    assert 'control "pics".' in desk.error
    assert f"laptop made your recovery paper {key} the owner" in problems(desk)[WARNING]["text"]


@pytest.mark.slow(2)
def a_revocation_with_yes_asks_nothing(make):
    _, desk, _ = family(make)
    run = Terminal(desk, "revoke", "old", "--yes", "--force", "--cancel-invitations")
    assert run.question() is None and "peerfs approve" in run.finish()


@pytest.mark.slow(3)
@pytest.mark.parametrize("has_printed", [False, True])
def a_handed_down_computer_stops_proposing_the_paper(make, has_printed):
    old, desk, _ = family(make)
    given, kept = (old, desk) if has_printed else (desk, old)
    kept.run("own", given.name, "no")
    given.run("leave", "docs", "--force")
    given.run("daemon", "restart")
    eventually(lambda: not given.json("status")["paper"]["trusted"], what="the no")
    plan = Terminal(given, "create", "diary", given.dir + "-diary")
    assert "handed down" in " ".join(plan.plan().split())
    plan.answer("").finish()
    assert "owner_key" not in given.status("diary")
    assert has_printed or kept.json("status")["paper"]["trusted"]


def leaving_another_folder_does_not_cost_the_paper(make):
    ann, bob = make("ann"), make("bob")
    create(ann, "family")
    ann.run("recovery", "--print", "--paper")
    share(ann, bob, "family")
    ann.run("own", "bob", "no")
    create(ann, "trial")
    ann.run("leave", "trial", "--force")
    assert ann.json("status")["paper"]["trusted"]
