# SPDX-License-Identifier: MIT
"""A computer is the user's, or serves several people, only because somebody has said so."""

import os
import re
import shlex
import subprocess

import pytest

from devices import eventually, helper, pair, read, write
from papers import make_own
from released import Released
from reports import is_ignored
from setting_up import CODE, start_pairing
from terminal import Terminal

USAGE = 2
SAME_PERSON = 'Does it belong to the same person as "desk"? [y/n]'
UNASKED = "nobody has said whether this computer serves several people"


def own(device):
    return sorted(computer["name"] for computer in device.json("own")["computers"])


@helper
def commands(device, words):
    """Return the commands of the note that has these words, or None without such a note."""
    for problem in device.status()["problems"]:
        if words in problem["text"]:
            assert problem["severity"] == "note"
            return [shlex.split(fix["command"])[1:] for fix in problem["fixes"]]
    return None


@helper
def both_answers(device):
    short_id = "id/" + device.json("status")["device"][:16]
    return [["own", short_id, "yes"], ["own", short_id, "no"]]


@helper
def is_personal(device, directory):
    os.mkdir(device.path(directory))
    write(device.path(directory, ".env"), b"KEY=" + directory.encode())
    return is_ignored(device, directory + "/.env")


@helper
def shell(device, script):
    subprocess.run(["sh", "-ec", script], cwd=device.path(), check=True)


@pytest.mark.slow(3)
def an_env_file_is_personal_until_both_computers_have_said_yes(make):
    a, b = pair(make)
    assert not commands(a, "whose")
    assert is_personal(a, "first")
    yes, no = commands(a, 'nobody has said whose "beta" is')
    assert [yes, no] == both_answers(b)
    assert " ".join(both_answers(a)[0]) in Terminal(a, *yes).finish()
    assert is_personal(a, "second")
    [returned] = commands(a, '"beta" has not confirmed')
    b.run(*returned)
    eventually(lambda: not a.status()["keeps_env_personal"], what="the returned yes")
    assert not is_personal(a, "third")
    eventually(lambda: read(b.path("third/.env")) == b"KEY=third")

    shell(a, "rm -r second; cd first; mv .env .env~; echo KEY=saved >.env; rm .env~")
    assert is_ignored(a, "first/.env")
    eventually(lambda: a.json("why", a.path("first/.env"))["personal"]["readers"] == ["beta"])
    os.mkdir(target := a.home + "/restored")
    a.run("restore", a.path("first/.env"), "--at", "now", "--to", target)
    assert read(target + "/.env") == b"KEY=saved\n"
    [share] = commands(a, "only your computers read the folder: first/.env")
    a.run(*share, "--yes")
    eventually(lambda: read(b.path("first/.env")) == b"KEY=saved\n")
    assert not commands(a, "only your computers")


@pytest.mark.parametrize("words", [["own", "beta", "no"], ["label", "beta", "bob"]])
def status_asks_nothing_after_an_answer_or_a_label(make, words):
    a, _ = pair(make)
    assert is_personal(a, "first") and commands(a, "whose")
    a.run(*words)
    assert is_personal(a, "second") and "peerfs own" not in a.run("status", code=None)


def an_open_invitation_counts_unless_it_is_for_an_own_computer(make):
    desk = make("desk")
    desk.create()
    desk.invite("--own")
    desk.invite("--role", "helper")
    assert not is_personal(desk, "first")
    desk.invite()
    assert is_personal(desk, "second")


def a_shared_env_file_stays_shared_beside_an_unknown_computer(make):
    a, b = make("alpha"), make("beta")
    a.create()
    write(a.path(".env"), b"0\n")
    b.join(a.invite())
    for number, save in enumerate(["echo {} >.env", "sed -i s/.*/{}/ .env",
                                   "echo {} >.env.tmp; mv .env.tmp .env",
                                   "echo {} >x; mv x .env", "rm .env; echo {} >.env",
                                   "mv .env .env~; echo {} >.env; rm .env~"], 1):
        shell(a, save.format(number))
        assert not is_ignored(a, ".env"), save
        eventually(lambda n=number: read(b.path(".env")) == b"%d\n" % n, what=save)


@pytest.mark.slow(2)
@pytest.mark.parametrize("whose", ["y", "n"])
def an_invitation_with_a_role_asks_whose_the_computer_is(make, whose):
    desk, other = make("desk"), make("other")
    desk.create()
    inviting, joining = start_pairing(desk, other, ["docs", "--role", "reader"], [other.dir],
                                      own=whose == "y")
    joining.accept_defaults().finish()
    inviting.accept_defaults().finish()
    assert other.status()["role"] == "reader"
    assert own(desk) == ["other"] * (whose == "y")
    assert is_personal(desk, "app") == (whose == "n")


@helper
def nas_of_desk(make, kind=None):
    """Return a desktop, and a NAS that keeps its offers."""
    desk, nas = make("desk"), make("nas", kind) if kind else make("nas")
    desk.create()
    os.mkdir(nas.dir)
    nas.dir += "/docs"
    nas.run("join", desk.invite("--own"), nas.dir, "--keep")
    desk.run("role", "nas", "admin")
    eventually(lambda: nas.status()["role"] == "admin", what="the role")
    make_own(desk, nas)
    assert nas.run("config", "get", "device.keep_offers").strip()
    return desk, nas


@pytest.mark.slow(3)
@pytest.mark.parametrize("is_same", [True, False])
def a_keeper_asks_about_a_computer_that_it_pairs(make, is_same):
    (desk, nas), third = nas_of_desk(make), make("third")
    assert not nas.json("own")["shared"]
    inviting = Terminal(nas, "invite", "docs", "--with-history").expect(CODE.search)
    joining = Terminal(third, "join", CODE.search(inviting.text)[0], third.dir, "--on-demand")
    assert SAME_PERSON in inviting.answer("y").question()
    inviting.answer("y" if is_same else "n", "y")
    joining.accept_defaults().finish()
    inviting.accept_defaults().finish()
    assert own(nas) == ["desk", "third"] and nas.json("own")["shared"] != is_same
    assert not commands(nas, UNASKED)
    eventually(lambda: own(desk) == ["nas"] + ["third"] * is_same, what="the introduction")
    assert is_personal(desk, "app") != is_same


@pytest.mark.slow(3)
@pytest.mark.parametrize("is_typed", [True, False])
def a_second_inviter_makes_a_nas_shared_unless_the_user_objects(make, is_typed):
    (_, nas), bob = nas_of_desk(make), make("bob")
    bob.run("create", "diary", bob.dir)
    words = "join", bob.run("invite", "diary", "--own", "--print").strip(), nas.dir + "-2", "--keep"
    if is_typed:
        joining = Terminal(nas, *words)
        assert SAME_PERSON in joining.accept_defaults(same_person="n").finish()
    else:
        nas.run(*words)
    nas.stop()
    nas.start()
    assert nas.json("own")["shared"]
    assert commands(nas, UNASKED) == (None if is_typed else
                                      [["own", "--shared", "no"], ["own", "--shared", "yes"]])
    nas.run("own", "--shared", "perhaps", code=USAGE)
    nas.run("own", "bob", "yes", "--shared", "no", code=USAGE)
    nas.run("own", "--shared", "no")
    assert not nas.json("own")["shared"] and not commands(nas, UNASKED)


@pytest.mark.slow(3)
def an_upgraded_nas_asks_only_if_it_may_have_two_people(make):
    (_, nas), bob, single = nas_of_desk(make, Released), make("bob"), make("single", Released)
    bob.run("create", "diary", bob.dir)
    for device in nas, single:
        device.run("join", bob.run("invite", "diary", "--own", "--print").strip(),
                   device.dir + "-diary", "--keep")
        device.upgrade()
    assert nas.json("own")["shared"] and commands(nas, UNASKED)
    assert not single.json("own")["shared"]


@helper
def with_guest_folder(desk, lap):
    """Let the laptop keep a guest's folder, and retire it there, as the end of the share does."""
    desk.create()
    lap.run("join", desk.invite(), lap.dir, "--keep")
    make_own(desk, lap)
    desk.await_keeper()
    os.mkdir(desk.path("logo"))
    desk.run("invite", desk.path("logo"), "--guest", "--print", "--for", "gus")
    eventually(lambda: len(lap.json("status")["folders"]) == 2, what="the guest's folder")
    desk.run("retire", "lap", "logo-shared", "--force")


@pytest.mark.slow(2)
def retiring_a_computer_from_a_guests_folder_ends_nothing(make):
    desk, lap = make("desk"), make("lap")
    with_guest_folder(desk, lap)
    assert own(desk) == ["lap"] and not commands(desk, "no longer counts")


@pytest.mark.slow(3)
def an_ending_that_the_release_has_stored_gets_a_note(make):
    desk, lap = make("desk", Released), make("lap")
    with_guest_folder(desk, lap)
    assert not own(desk)
    desk.run("create", "pics", desk.dir + "-pics")
    desk.upgrade()
    yes, no = commands(desk, '"lap" no longer counts as your own computer, because it was removed '
                             'from "logo-shared"')
    assert [yes, no] == both_answers(lap)
    for answer, offers in ("n", []), ("y", ["lap"]):
        said = Terminal(desk, *yes).answer(answer).finish()
        assert re.findall(r"(?m)^  (\S+)$", said) == ["pics"]
        assert [offer["to"] for offer in desk.status("pics")["offers_sent"]] == offers
    assert own(desk) == ["lap"] and not commands(desk, "no longer counts")


@pytest.mark.slow(3)
@pytest.mark.parametrize("words", [["revoke", "desk", "docs", "--yes"], ["own", "desk", "no"]])
def an_answer_gets_no_note_but_a_lost_introduction_does(make, words):
    desk, lap, nas = make("desk"), make("lap"), make("nas")
    desk.create()
    for device in lap, nas:
        device.join(desk.invite())
        desk.run("role", device.name, "admin")
        eventually(lambda d=device: d.status()["role"] == "admin", what="the role")
        make_own(desk, device)
    eventually(lambda: own(lap) == ["desk", "nas"], what="the introduction")
    lap.run(*words)
    lap.stop()
    lap.start()
    assert commands(lap, '"nas" no longer counts as your own computer, because only "desk" had '
                         "confirmed it") == both_answers(nas)
    eventually(lambda: "lap" not in own(nas), what="the news")
    for device in lap, nas:
        assert " ".join(both_answers(desk)[0]) not in device.run("status", code=None)
    lap.run("own", "nas", "no")
    assert not commands(lap, "no longer counts")
