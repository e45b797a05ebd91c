# SPDX-License-Identifier: MIT
"""Which folders "peerfs invite" shares if none is named."""

import os
import re

import pytest

from devices import eventually, helper
from terminal import Terminal

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
USAGE = 2


@helper
def with_three_folders(make):
    a = make("alpha")
    os.mkdir(a.dir)
    for name in "diary", "docs", "pics":
        a.run("create", name, a.path(name))
    return a


@helper
def roles_after_pairing(inviting, b):
    """Enter the code on b, admit it, and return its role in each folder."""
    code = CODE.search(inviting.expect(CODE.search).text)[0]
    joining = Terminal(b, "join", code, b.dir, "--on-demand")
    inviting.answer("y")
    joining.accept_defaults().finish()
    inviting.finish()
    eventually(lambda: not any(f["joining"] for f in b.json("status")["folders"]), what="the join")
    return {folder["name"]: folder["role"] for folder in b.json("status")["folders"]}


@pytest.mark.slow(4)
@pytest.mark.parametrize("options, answers", [([], ["", "y"]), (["--own"], [])])
def an_own_computer_gets_every_folder(make, options, answers):
    inviting = Terminal(with_three_folders(make), "invite", *options).answer(*answers)
    assert roles_after_pairing(inviting, make("beta")) == dict.fromkeys(
        ["diary", "docs", "pics"], "admin")
    assert inviting.text.count("Is it your own computer?") == len(answers)  # Enter repeats it.


@pytest.mark.slow(4)
def another_computer_gets_only_the_chosen_folders(make):
    a = with_three_folders(make)
    assert "no folder was chosen" in Terminal(a, "invite").answer("n", "", "", "").finish(1)
    for options in [], ["--print"], ["--own", "--qr"], ["--own", "--role", "writer"]:
        a.run("invite", *options, code=USAGE)
    inviting = Terminal(a, "invite").answer("n", "", "y", "")
    chosen = re.findall(r'Share "(\w+)" with it', inviting.text)[1]
    assert roles_after_pairing(inviting, make("beta")) == {chosen: "writer"}
