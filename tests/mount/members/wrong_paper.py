# SPDX-License-Identifier: MIT
"""A paper whose words a thief or another person has gets none of the user's folders."""

import os

import pytest

from devices import eventually, helper
from papers import create, make_own, members, name_of, owners, paper_of, restoring, share
from terminal import Terminal

PARTLY, REFUSED = 3, 9


@helper
def planted(make):
    """Return a desktop that has taken the paper of its laptop's thief, and the words."""
    desk, lap = make("desk"), make("lap")
    create(desk, "docs")
    create(desk, "diary")
    share(desk, lap, "docs", "admin")
    make_own(desk, lap)
    words = lap.run("recovery", "--print", "--paper")
    eventually(lambda: owners(desk)["docs"] == name_of(words), what="the thief's paper")
    return desk, words


@helper
def is_trusted(device):
    return device.json("status").get("paper", {}).get("trusted", False)


@helper
def hear_from(sender, receiver):
    """Wait until a message that the sender writes from now on has arrived."""
    create(sender, "marker", "--to", receiver.name)
    eventually(lambda: any(f["offers"] for f in receiver.json("status")["folders"]))
    receiver.run("daemon", "restart")


@pytest.mark.slow(2)
def a_received_paper_is_not_confirmed_without_its_words(make):
    desk, words = planted(make)
    run = Terminal(desk, "recovery", "--print", "--all")
    assert 'which "lap" has passed on' in (run.question() or "")
    run.answer("n").finish()
    assert owners(desk)["diary"] is None
    desk.run("recovery", "--paper", "docs")
    assert desk.json("status")["paper"].get("from") == "lap"
    desk.run("revoke", "lap", "--yes", code=None)
    desk.run("create", "later", desk.dir + "-later", "--paper", code=REFUSED)
    desk.run("recovery", "--paper", typed=words)
    assert is_trusted(desk)


@pytest.mark.slow(3)
def a_doubted_paper_is_not_passed_on(make):
    desk, _ = planted(make)
    desk.run("revoke", "lap", "--yes", code=None)
    new = make("new")
    share(desk, new, "diary", "admin")
    new.run("own", "desk", "yes")
    pairing = desk.run("invite", "docs", "--print", "--own").strip()
    new.run("join", pairing, f"{new.dir}-docs")
    desk.run("role", "new", "admin", "docs")
    desk.run("own", "new", "yes")
    hear_from(desk, new)
    assert not paper_of(new)


@pytest.mark.slow(3)
def a_thief_cannot_confirm_his_paper_by_a_recovery(make):
    desk, words = planted(make)
    hideout = make("hideout")
    hideout.run(*restoring(hideout, desk, words), "--without", "lap")
    eventually(lambda: "lap" not in members(desk, "docs"))
    assert not is_trusted(desk)


@pytest.mark.slow(2)
def a_no_ends_the_trust_in_a_computers_paper(make):
    desk, _ = planted(make)
    desk.run("own", "lap", "no")
    assert not is_trusted(desk)


@pytest.mark.slow(3)
def a_shared_nas_gives_nobody_the_paper_of_the_other(make):
    nas, ann, bob = make("nas"), make("ann"), make("bob")
    nas.run("config", "set", "device.keep_offers", nas.home)
    for person in ann, bob:
        create(person, person.name)
        share(person, nas, person.name, "admin")
        make_own(person, nas)
    words = ann.run("recovery", "--print", "--paper")
    eventually(lambda: paper_of(nas) == name_of(words))
    nas.run("recovery", "--paper", typed=words)
    hear_from(nas, bob)
    assert name_of(words) not in members(nas, "bob") and not paper_of(bob)


@pytest.mark.slow(3)
def a_folder_with_another_owner_does_not_stop_a_recovery(make):
    desk, lap, spare = make("desk"), make("lap"), make("spare")
    create(desk, "docs")
    words = desk.run("recovery", "--print", "--paper")
    create(desk, "team")
    desk.run("recovery", "--print", "--owner", "team")
    desk.run("recovery", "--paper", "team", typed=words, code=PARTLY)
    for folder in "docs", "team":
        share(desk, lap, folder)
    os.makedirs(spare.path("other"))  # A directory that is not empty gets one for each folder.
    spare.run(*restoring(spare, desk, words), "--without", "lap", code=PARTLY)
    assert 'in "team"' in spare.error and sorted(os.listdir(spare.dir)) == ["docs", "other", "team"]
    assert "lap" not in members(desk, "docs") and "lap" in members(desk, "team")
