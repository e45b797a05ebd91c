# SPDX-License-Identifier: MIT
"""One paper is the owner key of all of a person's folders: making, using and replacing it."""

import json
import os
import re

import pytest

import control
from devices import eventually, helper, read, write
from papers import create, make_own, members, name_of, owners, paper_of, restoring, share
from setting_up import recovery_words
from stepped import Stepped
from terminal import Terminal

USAGE, PARTLY, REFUSED, NO_SUCH = 2, 3, 9, 10


@helper
def household(make):
    """Return two admins and a helper that share an early and a later folder, and the paper."""
    desk, lap, vps = make("desk"), make("lap"), make("vps")
    create(desk, "docs")
    paper = desk.run("recovery", "--print", "--paper")
    create(desk, "pics", "--paper")
    for folder in "docs", "pics":
        share(desk, lap, folder, "admin")
        share(desk, vps, folder, "helper")
    make_own(desk, lap)
    eventually(lambda: paper_of(lap) == name_of(paper), what="the paper on the laptop")
    return desk, lap, vps, paper


def a_script_gets_the_paper_only_if_it_asks(make):
    desk = make("desk")
    create(desk, "docs")
    desk.run("create", "early", desk.dir + "-early", "--paper", code=NO_SUCH)
    desk.run("recovery", "--print", "--all")
    assert owners(desk) == {"docs": None} and not paper_of(desk)
    key = desk.json("recovery", "--print", "--paper")["name"]
    desk.run("daemon", "restart")
    create(desk, "plain")
    create(desk, "later", "--paper")
    desk.run("create", "old", desk.dir + "-old", "--paper", "--no-paper", code=USAGE)
    assert owners(desk) == {"docs": key, "plain": None, "later": key}
    assert desk.status("plain")["paper"] == "due"
    desk.run("recovery", "--paper")
    assert set(owners(desk).values()) == {key}


@pytest.mark.slow(2)
def a_script_is_told_what_a_typed_command_would_add(make):
    desk, lap = make("desk"), make("lap")
    create(desk, "docs")
    assert "paper" not in desk.error
    key = name_of(desk.run("recovery", "--print", "--paper"))
    share(desk, lap, "docs", "admin")
    make_own(desk, lap)
    create(desk, "team", "--no-paper", "--to", "none")
    assert "paper" not in desk.error and "To share it" not in desk.error
    create(desk, "pics")
    advice = re.findall(r"To (?:add|share) it, run: peerfs (.*)", desk.error)
    assert advice == ["recovery --paper pics", "invite pics --to lap"]
    for command in advice:
        text = desk.run(*command.split())
    assert owners(desk)["pics"] == key and 'lap to "pics" as an admin' in text


@pytest.mark.slow(3)
def the_plan_says_whose_paper_owns_the_folder(make):
    desk, ann = make("desk"), make("ann")
    create(desk, "docs")
    key = name_of(desk.run("recovery", "--print", "--paper"))
    share(desk, ann, "docs")

    def plan(name, *options):
        return Terminal(desk, "create", name, f"{desk.dir}-{name}", *options)

    run = plan("pics")
    assert f"uses your recovery paper {key}" in run.plan() and "0.5.0" not in run.plan()
    assert run.answer("").finish().count("[Y/n]") == 1
    plan("none").change("Recovery").answer("").finish()
    run = plan("team", "--to", "ann")
    assert "does not use your recovery paper" in run.plan()
    run.change("no recovery paper of its own").answer("").expect("to cancel: ")
    own = re.search(r'(sheet-\w+) is now the owner key of "team"',
                    run.type(recovery_words(run.text) + "\n").finish())[1]
    assert own != key == paper_of(desk)
    assert owners(desk) == {"docs": key, "pics": key, "none": None, "team": own}


@pytest.mark.slow(3)
def shared_folders_change_only_after_a_yes(make):
    desk, ann = make("desk"), make("ann")
    for name in "docs", "invited", "keyed", "team":
        create(desk, name)
    other = desk.run("recovery", "--print", "--owner", "keyed")
    desk.run("invite", "invited", "--print")
    share(desk, ann, "team")
    key = name_of(desk.run("recovery", "--print", "--paper"))
    assert re.findall(r'left out "(\w+)"', desk.error) == ["invited", "keyed", "team"]
    expected = {"docs": key, "invited": None, "keyed": name_of(other), "team": None}
    assert owners(desk) == expected and key not in members(desk, "team")
    run = Terminal(desk, "recovery", "--paper").answer("y", "n")
    run.expect('"team"').type("\x04").finish(1)
    assert owners(desk) == expected
    Terminal(desk, "recovery", "--paper").answer("n", "n", "y").finish()
    desk.run("recovery", "--paper", "keyed", typed=other)
    assert owners(desk) == expected | {"team": key, "keyed": key}
    assert key not in members(desk, "invited")


def an_owner_key_becomes_the_paper_with_its_words(make):
    desk = make("desk")
    for name in "docs", "pics":
        create(desk, name)
    ordinary = desk.run("recovery", "--print", "docs")
    words = desk.run("recovery", "--print", "--owner", "docs")
    desk.run("recovery", "--paper", code=USAGE)
    desk.run("recovery", "--paper", typed=ordinary, code=REFUSED)
    assert not paper_of(desk)
    desk.run("recovery", "--paper", typed=words)
    assert set(owners(desk).values()) == {name_of(words)} == {paper_of(desk)}


def unconfirmed_words_change_nothing(make):
    desk = make("desk")
    create(desk, "docs")
    Terminal(desk, "recovery", "--print", "--all").expect("to cancel: ").type("no\n").finish(1)
    assert members(desk, "docs") == {"desk"} and not paper_of(desk)


@pytest.mark.data_loss
@pytest.mark.slow(5)
def a_helper_gives_all_folders_back(make):
    """Each computer costs one question, and nothing is revoked before the last one."""
    desk, lap, vps, paper = household(make)
    write(desk.dir + "-pics/photo", b"wedding")
    desk.run("keep", "pics", "all", "--helper", "vps")
    desk.run("wait", "pics", "--helper")
    create(desk, "theirs")
    share(desk, vps, "theirs", "helper")
    desk.stop()
    lap.stop()
    spare = make("spare")
    os.mkdir(spare.dir)
    before = vps.json("devices")["peers"]

    def answer_until_the_plan():
        run = Terminal(spare, *restoring(spare, vps, paper, spare.path("docs")))
        for name in "desk", "lap":
            assert re.match(rf'Keep {name} .* in "docs", "pics"\?', run.question())
            run.answer("n")
        assert "your own recovery paper" in run.question()
        assert "Join 2 folders" in run.answer("").plan()
        return run

    answer_until_the_plan().answer("n").finish(1)
    assert [p["role"] for p in vps.json("devices")["peers"]] == [p["role"] for p in before]
    answer_until_the_plan().accept_defaults().finish()
    assert read(spare.path("pics", "photo")) == b"wedding"
    assert sorted(os.listdir(spare.dir)) == ["docs", "pics"] and paper_of(spare) == name_of(paper)
    for folder in "docs", "pics":
        assert members(vps, folder) == {"spare", "vps", name_of(paper)}


@pytest.mark.slow(4)
def a_revoked_computer_returns_to_all_folders(make):
    desk, lap, vps, paper = household(make)
    lap.run("revoke", "desk", "--yes", code=None)
    eventually(lambda: all("desk" not in members(vps, folder) for folder in ("docs", "pics")))
    desk.run(*restoring(desk, vps, paper), "--without", "nobody", code=NO_SUCH)
    desk.run(*restoring(desk, vps, paper), "--without", "lap")
    for folder in "docs", "pics":
        assert members(desk, folder) == members(vps, folder) == {"desk", "vps", name_of(paper)}


@pytest.mark.slow(3)
def a_server_need_not_have_the_first_folder(make):
    desk, nas, other, spare = map(make, ("desk", "nas", "other", "spare"))
    create(desk, "docs")
    paper = desk.run("recovery", "--print", "--paper")
    create(desk, "pics", "--paper")
    share(desk, nas, "pics")
    share(desk, other, "docs")
    spare.run(*restoring(spare, nas, paper))
    assert "docs (key 1) was not restored" in spare.error and list(owners(spare)) == ["pics"]
    spare.dir += "-docs"
    spare.run(*restoring(spare, other, paper), "--paper")
    assert set(owners(spare)) == {"docs", "pics"} and paper_of(spare) == name_of(paper)


@pytest.mark.slow(4)
def the_old_words_replace_the_paper_everywhere(make):
    desk, lap, vps, old = household(make)
    desk.run("recovery", "--print", "--paper", code=USAGE)
    assert "--replace" in desk.error and paper_of(desk) == name_of(old)
    new = desk.run("recovery", "--print", "--paper", typed=old)
    for device in desk, lap, vps:
        eventually(lambda d=device: set(owners(d).values()) == {name_of(new)})
        assert all(name_of(old) not in members(device, folder) for folder in ("docs", "pics"))
    eventually(lambda: paper_of(lap) == name_of(new), what="the successor on the laptop")
    spare = make("spare")
    spare.run(*restoring(spare, vps, new))
    assert set(owners(spare)) == {"docs", "pics"}


@pytest.mark.slow(4)
def one_trust_replaces_a_lost_paper(make):
    desk, lap, vps, old = household(make)
    create(lap, "notes", "--paper")
    new = name_of(desk.run("recovery", "--print", "--paper", "--replace"))
    trust = "recovery", "--trust", re.search(r"--trust (\w+)", desk.error)[1]
    for device in lap, vps:
        eventually(lambda d=device: all(d.status(f)["other_owner_keys"] for f in ("docs", "pics")))
        assert set(owners(device).values()) == {paper_of(lap)} == {name_of(old)}
    advice = " ".join(vps.run("status", code=None).split())
    assert set(re.findall(r"--trust[ =](\w+)", advice)) == {trust[2]}, advice
    vps.run("recovery", "--trust", "0" * 20, code=NO_SUCH)
    vps.run(*trust)
    assert owners(vps) == {"docs": new, "pics": new} and not paper_of(vps)
    lap.run(*trust, code=PARTLY)
    assert 'still owns "notes"' in lap.error and paper_of(lap) == new
    assert "paper that you have replaced" in " ".join(lap.run("status", code=None).split())
    lap.run("recovery", "--paper", "--replace")
    assert set(owners(lap).values()) == {new}


@pytest.mark.slow(4)
def a_first_paper_reaches_own_computers_only(make):
    desk, lap, ann = make("desk"), make("lap"), make("ann")
    create(lap, "notes")
    create(lap, "diary")
    share(lap, desk, "notes", "admin")
    create(desk, "team")
    share(desk, ann, "team", "admin")
    make_own(desk, lap)
    desk.run("own", "ann", "yes")  # She has not said so about this computer.
    key = name_of(desk.run("recovery", "--print", "--paper"))
    eventually(lambda: owners(lap) == {"notes": key, "diary": None}, what="the senior's record")
    assert lap.json("status")["paper"]["from"] == "desk" and lap.status("diary")["paper"] == "due"
    eventually(lambda: owners(ann) == {"team": key})
    assert not paper_of(ann)

    lap.run("revoke", "desk", "--yes", code=None)
    lap.run("create", "later", lap.dir + "-later", "--paper", code=REFUSED)
    lap.run("approve", key)
    create(lap, "later", "--paper")
    for folder in owners(lap):
        lap.run("leave", folder, "--force")
    assert not paper_of(lap) and not os.path.exists(lap.home + "/data/paper.json")


def a_folder_that_gets_the_paper_meanwhile_is_no_error(make):
    """The daemon gives a guest's or a team's folder the new key of its original."""
    desk = make("desk")
    create(desk, "docs")
    command = Stepped(desk, "recovery", "--print", "--paper")
    command.until(lambda: b'"method":"sheet"' in command.request())
    request = json.loads(command.request()[:-1])
    assert "error" not in control.call(desk.home, "sheet", request["parameters"])
    said = command.finish()
    assert "exists" not in said and owners(desk) == {"docs": name_of(said)}
