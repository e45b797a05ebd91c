# SPDX-License-Identifier: MIT
"""Which computers are the user's, what a pairing covers, and whose revocations count."""

import os
import re

import pytest

from devices import eventually, helper, read, write
from setting_up import recovery_words
from terminal import QUESTION, Terminal

CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
USAGE = 2


def folders(device):
    return {f["name"]: f for f in device.json("status")["folders"]}


def own(device):
    return sorted(c["name"] for c in device.json("own")["computers"])


def offered(device):
    return sorted(o["folder"] for f in folders(device).values() for o in f["offers"])


def sent(device):
    return sorted(name for name, f in folders(device).items() if f["offers_sent"])


def create(device, name, *options):
    device.run("create", name, f"{device.dir}-{name}", *options)


def join(device, inviter, folder):
    device.run("join", inviter.run("invite", folder, "--print").strip(), "--no-mount")


def warned_of(device, folder):
    return [d["name"] for d in folders(device)[folder]["doubtful_members"]]


@helper
def pair(inviting, joiner, *answers):
    """Enter the code on the joiner, answer on the inviter, and return the inviter's output."""
    code = CODE.search(inviting.expect(CODE.search).text)[0]
    joining = Terminal(joiner, "join", code, joiner.dir, "--on-demand")
    inviting.answer(*answers)
    joining.accept_defaults().finish()
    return inviting.finish()


@helper
def own_admins(make, *names):
    """Return admins of "docs".  The first has admitted the others, and they confirm each other."""
    first, *others = [make(name) for name in names]
    first.create()
    for device in others:
        join(device, first, "docs")
        first.run("role", device.name, "admin", "docs")
        eventually(lambda d=device: d.status()["role"] == "admin", what="the role")
        first.run("own", device.name, "yes")
        device.run("own", first.name, "yes")
    for device in others:
        eventually(lambda d=device: len(own(d)) == len(others), what="the introductions")
    return first, *others


@helper
def with_a_team_folder(make):
    """Return a desktop with the private folders diary, docs and pics, and with "team"."""
    desktop = make("desktop")
    for name in "diary", "docs", "pics", "team":
        create(desktop, name)
    join(make("colleague"), desktop, "team")
    return desktop


def number_of(terminal, folder):
    line = re.compile(rf'(\d+)  "{folder}" is')
    return line.search(terminal.expect(line.search).text)[1]


@pytest.mark.slow(4)
def a_pairing_offers_the_chosen_folders_and_never_the_others(make):
    desktop, laptop = with_a_team_folder(make), make("laptop")
    inviting = Terminal(desktop, "invite", "docs")
    code = CODE.search(inviting.expect(CODE.search).text)[0]
    joining = Terminal(laptop, "join", code, laptop.dir, "--on-demand")
    inviting.answer("y")
    inviting.answer("9", number_of(inviting, "diary"), "y")
    joining.accept_defaults().finish()
    text = inviting.finish()
    assert '"team" is left out; it has other people' in text and '"diary" is left out\n' in text
    eventually(lambda: offered(laptop) == ["pics"], what="the offer")
    laptop.run("join", "--decline", "pics")
    eventually(lambda: not sent(desktop), what="the offer's end")
    desktop.stop()
    desktop.run("daemon", "start")
    create(desktop, "later")
    desktop.run("invite", "later", "--to", "laptop")
    eventually(lambda: offered(laptop), what="a later offer")
    assert offered(laptop) == sent(desktop) == ["later"]


@pytest.mark.slow(4)
def one_code_leaves_out_folders_with_other_people(make):
    desktop, laptop = with_a_team_folder(make), make("laptop")
    inviting = Terminal(desktop, "invite", "--own")
    code = CODE.search(inviting.expect(CODE.search).text)[0]
    joining = Terminal(laptop, "join", code, laptop.dir, "--on-demand")
    inviting.answer(number_of(inviting, "diary"), "y")
    joining.accept_defaults().finish()
    inviting.finish()
    assert sorted(folders(laptop)) == ["docs", "pics"] and not sent(desktop)


@pytest.mark.slow(3)
def a_no_at_the_pairing_beats_an_introduction(make):
    desktop, laptop = own_admins(make, "desktop", "laptop")
    partner = make("partner")
    pair(Terminal(laptop, "invite", "docs"), partner, "n", "y")
    eventually(lambda: desktop.status()["members"] == 3, what="the partner")
    partner.run("own", "desktop", "yes")
    desktop.run("own", "partner", "yes")
    assert own(laptop) == ["desktop"]
    laptop.run("own", "partner", "no")
    eventually(lambda: own(desktop) == ["laptop"], what="the later no on the desktop")


@pytest.mark.slow(2)
def retiring_the_first_computer_does_not_part_the_rest(make):
    desktop, laptop, nas = own_admins(make, "desktop", "laptop", "nas")
    desktop.stop()
    assert "no longer known" not in laptop.run("retire", "desktop", "--force")
    eventually(lambda: own(nas) == ["laptop"], what="the retirement")
    laptop.stop()
    laptop.run("daemon", "start")
    assert own(laptop) == ["nas"]


@pytest.mark.slow(2)
def a_computer_that_has_left_is_not_mine_when_it_returns(make):
    desktop, laptop = own_admins(make, "desktop", "laptop")
    laptop.run("leave", "docs", "--force", "--yes")
    eventually(lambda: not own(desktop), what="the retirement")
    join(laptop, desktop, "docs")
    assert not own(desktop) and not own(laptop)


@pytest.mark.slow(2)
def my_revocation_still_counts_after_i_leave_its_folder(make):
    desktop, laptop = own_admins(make, "desktop", "laptop")
    create(laptop, "pics", "--keep")
    desktop.run("join", laptop.run("invite", "pics", "--print").strip(), desktop.dir + "-pics",
                "--on-demand")
    write(desktop.dir + "-pics/photo", b"x" * 100000)
    desktop.await_keeper(folder="pics")
    desktop.run("wait", "pics", "--copies", "1")
    desktop.run("revoke", "laptop", "docs")
    desktop.run("leave", "docs", "--force", "--yes")
    assert warned_of(desktop, "pics") == ["laptop"]
    desktop.run("evict", desktop.dir + "-pics/photo", code=None)
    laptop.stop()
    assert read(desktop.dir + "-pics/photo") == b"x" * 100000


@pytest.mark.slow(3)
def a_printed_invitation_lets_a_nas_keep_later_folders(make):
    desktop, nas, other = make("desktop"), make("nas"), make("other")
    desktop.create()
    desktop.run("invite", "--own", "--print", "--uses", "2", code=USAGE)
    os.mkdir(nas.dir)
    nas.run("join", desktop.run("invite", "--own", "--print").strip(), nas.dir + "/docs", "--keep")
    other.run("join", desktop.invite(), other.dir, "--keep")
    assert own(desktop) == ["nas"] and not other.run("config", "get", "device.keep_offers").strip()
    assert not own(nas)  # Anybody can print such an invitation, so the NAS offers nothing.
    create(desktop, "pics")
    write(desktop.dir + "-pics/photo", b"x")
    desktop.run("invite", "pics", "--to", "nas")
    eventually(lambda: read(nas.dir + "/pics/photo") == b"x", what="the kept folder")


@pytest.mark.slow(2)
@pytest.mark.parametrize("answer", ["y", "n"])
def a_typed_join_asks_about_the_printer_of_such_an_invitation(make, answer):
    desktop, laptop = make("desktop"), make("laptop")
    desktop.create()
    invitation = desktop.run("invite", "--own", "--print").strip()
    joining = Terminal(laptop, "join", invitation, laptop.dir)
    assert "Is the computer that printed this your own computer? [y/n]" in joining.question()
    joining.answer(answer).accept_defaults().finish()
    assert own(laptop) == ["desktop"] * (answer == "y")
    eventually(lambda: own(desktop) == ["laptop"] * (answer == "y"), what="the laptop's answer")


@pytest.mark.slow(3)
def a_reinstalled_computer_is_told_of_its_old_key(make):
    desktop, old, new = make("desktop"), make("laptop"), make("reinstalled")
    desktop.create()
    join(old, desktop, "docs")
    old.stop()
    eventually(lambda: desktop.connected() == 0, what="its absence")
    new.run("rename", "laptop")
    text = pair(Terminal(desktop, "invite", "docs"), new, "y", "y")
    desktop.run(*re.search(r"remove the old one: peerfs (revoke \S+)", text)[1].split(), "--yes")
    assert desktop.status()["members"] == 2 and own(desktop) == ["laptop"]


@pytest.mark.slow(6)
def a_household_takes_seven_commands_and_ten_questions(make):
    """Three computers, a second folder and the paper, in the README's order."""
    desktop, laptop, nas = make("desktop"), make("laptop"), make("nas")
    commands = []

    def run(device, *words):
        os.makedirs(device.dir, exist_ok=True)
        commands.append(Terminal(device, *words, cwd=device.dir, environ={"HOME": device.dir}))
        return commands[-1]

    def invite(joiner, *options):
        inviting = run(desktop, "invite", "docs").expect(CODE.search)
        joining = run(joiner, "join", CODE.search(inviting.text)[0], joiner.dir + "/docs", *options)
        inviting.answer("y", "y")
        joining.answer("y").finish()
        return inviting

    run(desktop, "create", "docs", desktop.dir + "/docs").answer("").finish()
    inviting = invite(laptop).answer("").expect("to cancel: ")
    inviting.type(recovery_words(inviting.text) + "\n").finish()
    invite(nas, "--keep").finish()
    run(desktop, "create", "pics", desktop.dir + "/pics").answer("").finish()
    eventually(lambda: offered(laptop), what="the offer")
    run(laptop, "join").answer("").finish()

    assert len(commands) == 7
    assert sum(len(QUESTION.findall(command.text)) for command in commands) == 10
    paper = re.search(r"sheet-[0-9a-f]{4}", inviting.text)[0]
    for device in desktop, laptop, nas:
        eventually(lambda d=device: {name: f.get("owner_key", {}).get("name") for name, f in
                                     folders(d).items()} == {"docs": paper, "pics": paper},
                   what="both folders, with the paper")
