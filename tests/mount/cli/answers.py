# SPDX-License-Identifier: MIT
"""Every question reads yes and no alike, and nothing is lost before a command's last question."""

import os

import pytest

from devices import eventually, helper, pair, write
from setting_up import CODE, UNCLEAR_ANSWERS
from terminal import Terminal


@helper
def members(device):
    return sorted(peer["name"] for peer in device.json("devices")["peers"]
                  if peer["role"] != "none")


def an_unclear_answer_is_asked_again(make):
    a, _ = pair(make)
    revoking = Terminal(a, "revoke", "beta").answer(*UNCLEAR_ANSWERS)
    assert 'Answer yes or no. Revoke "beta"' in revoking.question()
    assert members(a) == ["alpha", "beta"]
    revoking.answer(" YES ").finish()
    assert members(a) == ["alpha"]


@pytest.mark.slow(2)
def a_pairing_does_not_guess_from_the_first_letter(make):
    a, b = make("alpha"), make("beta")
    a.create()
    inviting = Terminal(a, "invite", "docs").expect(CODE.search)
    joining = Terminal(b, "join", CODE.search(inviting.text)[0], b.dir, "--on-demand")
    assert "own computer" in inviting.answer(*UNCLEAR_ANSWERS).question()
    assert "as writer" in inviting.answer("No", *UNCLEAR_ANSWERS).question()
    inviting.answer("Yes")
    joining.accept_defaults().finish()
    inviting.finish()
    assert b.status()["role"] == "writer"


def the_end_of_the_input_cancels_earlier_answers(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"private\n")
    for name in "private", "shared":
        write(a.path(name), b"text")
    write(a.path(".peerfsignore"), b"shared\n")
    eventually(lambda: a.json("ignore", "apply", a.dir, "--dry-run")["share"] == 1)
    applying = Terminal(a, "ignore", "apply", a.dir).answer("y")
    assert "Delete 1 entry" in applying.question()
    assert "nothing was changed" in applying.type("\x04").finish(1)
    assert a.json("ignore", "apply", a.dir, "--dry-run")["share"] == 1
    assert os.path.exists(a.path("private"))


def a_plan_says_which_answers_it_takes(make):
    a = make("alpha")
    creating = Terminal(a, "create", "docs", a.dir).answer("ok")
    assert creating.question().startswith("Answer yes or no. Go ahead")
    creating.accept_defaults().finish()
