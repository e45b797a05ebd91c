# SPDX-License-Identifier: MIT
"""The plan of create and join: what Enter does, what it never does, and changing its lines."""

import os
import re
import signal

import pytest

from adopting import aside, put
from devices import eventually, helper, read
from setting_up import ASKS_FOR_WORDS, page_in, recovery_words, start_pairing
from terminal import RECOVERY_OFFER, Terminal


@helper
def as_script(device, *args, **options):
    """Run a command on a terminal, but from a shell script."""
    return Terminal(device, "-c", '"$@"; exit', "sh", device.program, *args, program="sh",
                    **options)


@helper
def own_computers(device):
    """Return the computers that a new folder would be offered to."""
    creating = Terminal(device, "create", "probe", device.dir + "-probe")
    names = re.findall(r"Invited +(.*)", creating.plan())
    creating.answer("n").finish(1)
    return names


def enter_adopts_for_create_but_not_for_join(make):
    a, b = make("alpha"), make("beta")
    put(a.dir, {"plan": b"plan"})
    creating = Terminal(a, "create", "team", a.dir).answer("")
    assert creating.finish().count("Go ahead") == 1
    assert read(a.path("plan")) == b"plan" and a.status("team")["keeps"]
    put(b.dir, {"diary": b"private"})
    joining = Terminal(b, "join", a.run("invite", "team", "--print").strip(), b.dir)
    question = joining.answer("", "", "what?", "99").question()
    assert f'share your files in {b.dir} with all members of "team"' in question
    assert f"stay on this computer, in {b.dir}" in joining.answer("n").plan()
    joining.answer("").finish()
    assert b.status("team")["mount"] == b.dir + "-2"
    assert os.listdir(b.dir) == ["diary"] and not os.path.exists(aside(b))
    assert os.listdir(b.dir + "-2") == ["plan"]


@pytest.mark.slow(2)
def join_proposes_the_folders_name(make):
    """It names the inviter.  A script gets the current directory, and no question."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    put(a.dir + "/Documents", {"plan": b"plan"})
    a.run("create", "docs", a.dir + "/Documents", "--adopt", "--keep")
    put(b.dir, {"docs/mine": b"mine"})
    inviting, joining = start_pairing(a, b, ["docs"], [], own=False, environ={"HOME": b.dir})
    assert f"Place {b.dir}/docs\n" in joining.plan()
    assert 'with "alpha" and all other members of "docs"? ' in joining.question()
    joining.answer("y").finish()
    inviting.finish()
    eventually(lambda: read(a.dir + "/Documents/mine") == b"mine")
    os.mkdir(c.dir)
    assert "Go ahead" not in as_script(c, "join", a.invite(), "--keep", cwd=c.dir).finish()
    assert c.status()["mount"] == c.dir + "/docs"


@pytest.mark.slow(2)
def lines_can_be_changed(make):
    a = make("alpha")
    put(a.dir, {"old/file": b"1", "other/file": b"2"})
    creating = Terminal(a, "create", "Team Files", a.path("old"))
    assert "Name Team-Files" in creating.plan()
    assert "Name Team-Files" in creating.change("Name", "a b").plan()
    assert f"Place {a.path('old')}\n" in creating.change("Place", a.path("old/file")).plan()
    assert f"Place {a.path('old')}-2\n" in creating.change("Your files").plan()
    creating.change("Name", "team").change("Place", a.path("other"))
    creating.change("The originals").change("full copy").answer("").finish()
    folder = a.status("team")
    assert (folder["mount"], folder["keeps"]) == (a.path("other"), False)
    assert sorted(os.listdir(a.dir)) == ["old", "other"] and read(a.path("other/file")) == b"2"


def a_cancelled_plan_leaves_nothing(make):
    """Options fix their lines, so a command that has them all asks nothing."""
    a = make("alpha")
    words = "create", "docs", a.dir, "--store", a.dir + "-store"
    for keys in "n\n", "\x04":
        Terminal(a, *words).expect("Go ahead").type(keys).finish(1)
        assert not os.path.exists(a.dir) and not os.path.exists(a.dir + "-store")
    assert not a.json("status")["folders"]
    assert "Go ahead" not in Terminal(a, *words, "--keep").finish()


@pytest.mark.slow(3)
def the_inviter_is_trusted_only_after_a_yes(make):
    """Its claim that the joiner is its own computer must not make it an admin of new folders."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    a.create()
    for joiner, answers, expected in (b, ["n", ""], []), (c, ["y"], ["alpha, as admin"]):
        inviting, joining = start_pairing(a, joiner, ["docs"], [joiner.dir])
        assert 'treat "alpha" as your own computer' in joining.answer("").question()
        joining.answer(*answers).finish()
        inviting.finish()
        assert sorted(own_computers(joiner))[:1] == expected
    assert sorted(own_computers(a)) == ["beta, as admin", "gamma, as admin"]
    said = as_script(a, "create", "script", a.dir + "-script", "--keep").finish()
    assert said.count("was not shared") == 2 and "invited" not in said
    creating = Terminal(a, "create", "pics", a.dir + "-pics").change("beta").answer("")
    assert "gamma" in (said := creating.finish().split("[Y/n]")[-1]) and "beta" not in said, said


@pytest.mark.slow(3)
@pytest.mark.parametrize("has_paper", [False, True])
def the_first_pairing_offers_the_recovery_page(make, has_paper):
    """Its keys exist only if their words are typed back."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    a.create()
    a.run("create", "pics", a.dir + "-pics")
    inviting, joining = start_pairing(a, b, ["--all"], [b.dir])
    joining.accept_defaults().finish()
    assert RECOVERY_OFFER in inviting.question()
    page = inviting.answer("").expect(ASKS_FOR_WORDS).text
    inviting.type("wrong\n").expect("not the words")
    inviting.type((recovery_words(page) if has_paper else "no") + "\n").finish()
    keys = [member["folder"] for member in a.json("devices")["peers"] if member["sheet"]]
    assert sorted(keys) == (["docs", "pics"] if has_paper else [])
    if not has_paper:
        inviting, joining = start_pairing(a, c, ["docs"], [c.dir])
        joining.accept_defaults().finish()
        assert RECOVERY_OFFER not in inviting.finish()
        return
    assert all("owner_key" in folder for folder in a.json("status")["folders"])
    c.run("recovery", "--restore", "--at", f"127.0.0.1:{a.port}", c.dir,
          typed=page_in(page))
    assert len(re.findall("[a-z]+", re.sub("#.*", "", page_in(page)))) == 24
    assert [folder["role"] for folder in c.json("status")["folders"]] == ["admin", "admin"]


@pytest.mark.slow(2)
def ctrl_c_ends_the_offer_of_the_page(make):
    a, b = make("alpha"), make("beta")
    a.create()
    inviting, joining = start_pairing(a, b, ["--all"], [b.dir])
    joining.accept_defaults().finish()
    inviting.answer("").expect(ASKS_FOR_WORDS).type("\x03").finish(-signal.SIGINT)


@pytest.mark.slow(2)
def the_page_may_be_confirmed_before_the_plan(make):
    a, b = make("alpha"), make("beta")
    a.create()
    inviting, joining = start_pairing(a, b, ["docs"], [b.dir])
    inviting.answer("").expect(ASKS_FOR_WORDS)
    assert 'now covers "docs"' in inviting.type(recovery_words(inviting.text) + "\n").finish()
    joining.accept_defaults().finish()
    eventually(lambda: b.status()["role"] == "admin" and "owner_key" in b.status())


@pytest.mark.slow(2)
def a_later_folder_says_what_it_lacks(make):
    a, b = make("alpha"), make("beta")
    not_offered = "was not shared"

    def create(name, *options):
        return Terminal(a, "create", name, f"{a.dir}-{name}", *options).answer("")

    assert not_offered not in create("docs").finish()
    b.join(a.invite())
    text = create("pics").finish()
    assert not_offered in text and "invite pics --to" in text
    a.run("recovery", "--print", "docs")
    creating = create("music", "--to", "beta")
    assert RECOVERY_OFFER in creating.question()
    text = creating.answer("n").finish()
    assert not_offered not in text and "peerfs recovery --print --paper" in text
    eventually(lambda: [offer["role"] for offer in b.status()["offers"]] == ["writer"])
