# SPDX-License-Identifier: MIT
"""Another person gets what the user saw: no past, secret or neighbouring directory.

Every name and text that must stay private has the word in MARK.
"""

import os
import re
import subprocess

import pytest

from callers import INVITATION, Typed, await_code, close_at_next_output, finish, give_home
from devices import eventually, helper, mounted, read, write
from papers import make_own, members, owners
from small_disks import fill, small_store
from stepped import Stepped
from terminal import Terminal
from traces import Search, files_of
from web_layout import look
from webpage import Browser, Server

MARK = "confidential"
FAILED, USAGE, PARTLY = 1, 2, 3
ISSUED = 'peerfs: this invitation is for "docs", as a writer\n'
SHOP = {"shop/app.py": b"code", "shop/fix.patch": b"tracked",
        "shop/.gitignore": b".env*\n*.patch\n*.db\n"}


@helper
def put(device, files):
    for name, contents in files.items():
        os.makedirs(os.path.dirname(path := device.path("docs", name)), exist_ok=True)
        write(path, contents)


@helper
def contents(top):
    return {os.path.relpath(path := os.path.join(folder, name), top): read(path)
            for folder, _, names in os.walk(top) for name in names}


@helper
def folders(device):
    return sorted(folder["name"] for folder in device.json("status")["folders"])


@helper
def invited(device):
    """Return the folders that have an open invitation."""
    return [folder["name"] for folder in device.json("invite", "--all", "--list")["folders"]
            if folder["invitations"]]


@helper
def hers(make):
    """Return a computer whose folder ~/docs has a deleted file."""
    desk = give_home(make("desk"))
    desk.run("create", "docs", desk.path("docs"), "--keep")
    put(desk, {"plan": b"plan", f"{MARK}.pdf": MARK.encode()})
    desk.run("versions", desk.path("docs", f"{MARK}.pdf"))
    os.remove(desk.path("docs", f"{MARK}.pdf"))
    return desk


@helper
def add_laptop(make, desk, *options):
    laptop = give_home(make("laptop"))
    laptop.run("join", desk.invite(), laptop.path("docs"), *options)
    desk.run("role", "laptop", "admin")
    eventually(lambda: laptop.status()["role"] == "admin")
    make_own(desk, laptop)
    return laptop


@helper
def add_shop(desk):
    """Add a repository with a token, a stash, a key and a database."""
    def git(*words):
        subprocess.check_call(["git", "-C", desk.path("docs", "shop"), "-c", "user.name=a",
                               "-c", "user.email=a@example.org", *words])

    put(desk, {**SHOP, "shop/.env.test": b"tracked"})
    git("init", "-q")
    git("add", "-f", ".")
    git("commit", "-qm", "first")
    put(desk, {"shop/wip": MARK.encode()})
    git("stash", "-qu")
    git("remote", "add", "origin", f"https://a:{MARK}@example.org/shop")
    put(desk, {"shop/.env": MARK.encode(), f"shop/{MARK}.db": MARK.encode()})


class Inviting(Typed):
    """Take every default, but call the other computer somebody else's."""

    def reply(self, line):
        if "own computer" in line:
            self.terminal.answer("n")
        else:
            super().reply(line)


@helper
def join(make, invitation, name="bob"):
    bob = make(name)
    bob.run("join", INVITATION.search(invitation)[0], bob.dir, "--keep", "--name", "docs")
    return bob


@helper
def traces(bob, mark=MARK):
    bob.run("wait", "--pulled")
    return Search(bob, mark.encode()).find(files_of(bob))


@pytest.mark.slow(3)
def copies_of_a_secret_are_left_out_with_it(make):
    desk = hers(make)
    add_shop(desk)
    conflict = " (conflict laptop 2026-03-04 101500)"
    harmless = {f"shop/app{conflict}.py": b"other code", "shop/app.py~": b"older code"}
    put(desk, {"shop/.gitignore": b".env\nid.key\n*.db\n", "shop/id.key": MARK.encode()})
    put(desk, harmless)
    for name in f".env{conflict}", f"id{conflict}.key", ".env~", "..env.un~", ".id.key.swp":
        put(desk, {f"shop/{name}": MARK.encode()})
    bob = join(make, finish(Inviting(desk, "invite", desk.path("docs"), "--print")).text)
    eventually(lambda: harmless.items() <= contents(bob.dir).items())
    assert traces(bob, "other code") and not traces(bob)


@pytest.mark.slow(3)
def a_colleague_has_no_trace_of_the_past_or_the_secrets(make):
    desk = hers(make)
    add_shop(desk)
    put(desk, {"notes": MARK.encode(), f"{MARK}-name": b"report", f"{MARK}.txt": MARK.encode()})
    os.makedirs(trash := desk.path("docs", ".Trash-0", "files"))
    os.rename(desk.path("docs", f"{MARK}.txt"), f"{trash}/{MARK}.txt")
    laptop = add_laptop(make, desk, "--keep")
    desk.run("recovery", "--print", "--paper")
    laptop.run("wait", "--pulled")
    laptop.stop()
    put(desk, {"notes": b"agenda"})
    os.rename(desk.path("docs", f"{MARK}-name"), desk.path("docs", "report"))
    before = contents(desk.path("docs"))

    said = finish(Inviting(desk, "invite", desk.path("docs"), "--print")).text
    for line in ("1 earlier version: notes", f"2 earlier names: {MARK}-name", f"{MARK}.pdf",
                 "1 repository, with its stashes and settings: shop/.git",
                 "2 .env files: shop/.env, shop/.env.test",
                 f"1 file that git ignores: shop/{MARK}.db", f"1 file in the trash: {MARK}.txt",
                 "Share these too? [y/N]"):
        assert line in said, said
    assert "The guest does not get these: " in said
    bob = join(make, said)
    expected = {**SHOP, "plan": b"plan", "notes": b"agenda", "report": b"report"}
    eventually(lambda: contents(bob.dir) == expected)
    assert traces(bob, "agenda") and not traces(bob)
    assert contents(desk.path("docs")) == before and "bob" not in members(desk, "docs")
    assert owners(desk)["docs-shared"] == owners(desk)["docs"] is not None

    laptop.start()
    write(laptop.path("docs", "later"), b"from the laptop")
    eventually(lambda: os.path.exists(bob.path("later")))
    assert not laptop.status()["offers"]
    assert not traces(bob)


def a_yes_shares_the_history_and_a_later_colleague_is_one_line(make):
    desk = hers(make)
    said = Terminal(desk, "invite", "docs", "--print").answer("n", "y").finish()
    bob = join(make, said)
    assert folders(desk) == ["docs"] and traces(bob)
    desk.run("invite", "docs", "--print", "--for", "cat")
    assert desk.error == ('peerfs: a new member also gets the history of "docs", including deleted '
                          f"files\n{ISSUED}")


def one_directory_is_shared_by_a_code(make):
    desk = hers(make)
    put(desk, {".peerfsignore": f"*.key\n/shop/cache/\n/{MARK}/may\n".encode()})
    add_shop(desk)
    put(desk, {f"{MARK}/june": MARK.encode(), "shop/own.key": MARK.encode()})
    os.symlink(MARK, desk.path("docs", "shop", "link.key"))
    bob = make("bob")
    inviting = Inviting(desk, "invite", desk.path("docs", "shop"))
    code = await_code(inviting)
    joining = Terminal(bob, "join", code, bob.dir, "--at", "127.0.0.1", "--keep", "--name", "docs")
    finish(inviting)
    joining.accept_defaults().finish()
    assert sum("own computer" in question for question in inviting.questions) == 1
    assert folders(desk) == ["docs", "shop-shared"] and desk.status("shop-shared")["has_colleagues"]
    put(desk, {"shop/next.key": MARK.encode(), "shop/.env": MARK.encode()})
    os.mkdir(desk.path("docs", "shop", "done"))
    eventually(lambda: os.path.isdir(bob.path("done")))
    assert set(contents(bob.dir)) == {name[len("shop/"):] for name in SHOP}
    assert not traces(bob) and not os.path.lexists(bob.path("link.key"))


def an_offer_asks_the_same(make):
    desk = hers(make)
    desk.run("create", "team", desk.path("team"))
    bob = join(make, desk.run("invite", "team", "--print", "--for", "bob"))
    desk.run("invite", "docs", "--to", "bob", code=None)
    assert desk.code and "--with-history" in desk.error and not desk.status()["offers_sent"]
    said = finish(Typed(desk, "invite", "docs", "--to", "bob")).text
    assert f"1 deleted file: {MARK}.pdf" in said
    eventually(lambda: [offer["folder"] for offer in bob.status()["offers"]] == ["docs-shared"])


def create_asks_before_it_offers_adopted_secrets(make):
    desk = give_home(make("desk"))
    desk.run("create", "team", desk.path("team"))
    bob = join(make, desk.run("invite", "team", "--print", "--for", "bob"))
    put(desk, {"app.py": b"code", ".env": MARK.encode()})
    said = finish(Typed(desk, "create", desk.path("docs"), "--to", "bob")).text
    assert "1 .env file: .env" in said
    eventually(lambda: [offer["folder"] for offer in bob.status()["offers"]] == ["docs-shared"])
    assert not desk.status()["offers_sent"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("finishes_with", ["advice", "the same command"])
def an_interrupted_create_offers_no_secret(make, finishes_with):
    desk = give_home(make("desk"))
    desk.run("create", "team", desk.path("team"))
    bob = join(make, desk.run("invite", "team", "--print", "--for", "bob"))
    put(desk, {"app.py": b"code", ".env": MARK.encode()})
    words = "create", desk.path("docs"), "--to", "bob"
    close_at_next_output(Terminal(desk, *words, environ={"TERM": "dumb"}),
                         lambda: mounted(desk.path("docs")))
    desk.stop()
    desk.run("daemon", "start")
    if finishes_with == "advice":
        desk.run(*re.search("To finish it: peerfs (.*)", desk.run("status"))[1].split(),
                 code=PARTLY)
    said = desk.error if finishes_with == "advice" else Terminal(desk, *words).finish(PARTLY)
    assert not desk.status()["offers_sent"]
    said = finish(Typed(desk, *re.search("To share it, run: peerfs (.*)", said)[1].split())).text
    assert "1 .env file: .env" in said
    eventually(lambda: [offer["folder"] for offer in bob.status()["offers"]] == ["docs-shared"])
    assert not desk.status()["offers_sent"]


def her_own_computer_and_a_helper_are_asked_nothing(make):
    desk = hers(make)
    own = finish(Typed(desk, "invite", "docs", "--print"))
    server = finish(Typed(desk, "invite", "docs", "--print", "--role", "helper"))
    assert MARK not in own.text + server.text and folders(desk) == ["docs"]


def a_new_folder_has_no_past(make):
    desk = give_home(make("desk"))
    put(desk, {"plan": b"plan", "a/large": os.urandom(5 << 20), ".env.example": b"KEY="})
    desk.run("create", "docs", desk.path("docs"), "--adopt")
    subprocess.check_call(["cp", "-a", desk.path("docs", "a"), desk.path("docs", "b")])
    desk.invite("--for", "bob")
    assert desk.error == ISSUED


def the_daemon_is_not_asked_about_each_file(make):
    def count_system_calls():
        command, stops = Stepped(desk, "invite", "docs", "--print"), 0
        while not command.step().ended:
            stops += 1
        text = command.finish()
        assert "1 .env file: shop/.env" in text and "repositor" not in text
        return stops // 2

    desk = give_home(make("desk"))
    desk.run("create", "docs", desk.path("docs"), "--keep")
    put(desk, {".peerfsignore": b"vendor\n.env.local\n"})
    put(desk, dict.fromkeys(["shop/.env", "shop/.env.local", "vendor/.env", "vendor/.git"], b"x"))
    before = count_system_calls()
    put(desk, {f"shop/{number}": b"" for number in range(200)})
    assert count_system_calls() - before < 300  # one stat() for each


@pytest.mark.parametrize("erase", ["gc", "purge"])
def erased_history_may_still_be_on_the_laptop(make, erase):
    desk = hers(make)
    laptop = add_laptop(make, desk, "--keep")
    laptop.run("wait", "--pulled")
    laptop.stop()
    if erase == "gc":
        desk.run("gc", "docs", "--older-than", "0", "--force", code=None)
    else:
        desk.run("purge", desk.path("docs", f"{MARK}.pdf"), "--yes", code=None)
    desk.run("invite", "docs", "--print", "--for", "bob", code=None)
    assert desk.code and "any older history" in desk.error


def a_script_shares_no_more_than_it_names(make):
    desk = hers(make)
    put(desk, {"shop/app.py": b"code"})
    shop = desk.path("docs", "shop")
    for words in [shop], [shop, "--own"], ["docs", "--for", "bob"]:
        assert desk.run("invite", *words, "--print", code=None) == ""
        assert desk.code and "--guest" in desk.error and "--with-history" in desk.error
    desk.run("invite", shop, "--print", "--current", code=USAGE)
    assert "--guest" in desk.error and "peerfs create DIR --adopt" in desk.error
    for words in (["docs", "--guest", "--with-history"], [shop + "/app.py", "--guest"],
                  ["docs", "--guest", "--role", "admin"], ["docs", "--guest", "--role", "helper"],
                  ["docs", "--guest", "--own"]):
        desk.run("invite", *words, "--print", code=USAGE)
    assert folders(desk) == ["docs"] and not invited(desk)
    assert INVITATION.fullmatch(desk.invite()) and f"1 deleted file: {MARK}.pdf" in desk.error
    for words in [shop], ["docs", "--for", "bob"]:
        assert INVITATION.match(desk.run("invite", *words, "--print", "--with-history"))
    assert folders(desk) == ["docs"]


def each_guest_gets_a_new_folder_that_the_helper_is_offered(make):
    desk = hers(make)
    add_laptop(make, desk, "--keep")
    make("server").run("join", desk.invite("--role", "helper"))
    put(desk, {"shop/app.py": b"code", f"shop/{MARK}": MARK.encode()})
    desk.await_keeper()
    words = "invite", desk.path("docs", "shop"), "--print", "--guest"
    assert INVITATION.fullmatch(desk.run(*words).strip())
    first = desk.status("shop-shared")
    assert first["keeps"] and first["guest_of"] == "docs" and not first["mount"]
    eventually(lambda: {offer["to"]: offer["role"] for offer in
                        desk.status("shop-shared")["offers_sent"]} == {"server": "helper"})
    assert {peer["name"]: peer["role"] for peer in
            desk.json("peers", "shop-shared")["peers"]}["laptop"] == "admin"
    os.remove(desk.path("docs", "shop", MARK))
    again = desk.json(*words)
    assert [share["guest_folder"] for share in again["guests"]] == ["shop-shared-2"]
    bob = join(make, again["invitation"])
    eventually(lambda: contents(bob.dir) == {"app.py": b"code"})
    assert not traces(bob)


def several_folders_get_one_question(make):
    desk = hers(make)
    for name in "clean", "keys":
        desk.run("create", name, desk.path(name))
    write(desk.path("keys", ".env"), MARK.encode())
    inviting = finish(Inviting(desk, "invite", "docs", "clean", "keys", "--print"))
    assert re.findall(r'current files of "(\w+)"', inviting.text) == ["docs", "keys"]
    assert sum("these too" in question for question in inviting.questions) == 1
    assert invited(desk) == ["clean", "docs-shared", "keys-shared"]


@pytest.mark.slow(2)
def the_questions_name_what_the_guest_does_not_get(make):
    desk = hers(make)
    put(desk, {".gitignore": b"*.key\n", "id.key": MARK.encode(), "id.key.bak": MARK.encode()})
    said = finish(Inviting(desk, "invite", desk.path("docs"), "--print")).text
    assert "2 files that git ignores: id.key, id.key.bak" in said and "(2 files, " in said
    bob = join(make, said)
    eventually(lambda: contents(bob.dir).keys() == {".gitignore", "plan"})


def what_git_cannot_judge_stays_private(make):
    desk = hers(make)
    add_shop(desk)
    write(desk.path("docs", "shop", ".git", "index"), b"damaged")
    bob = join(make, desk.run("invite", "docs", "--print", "--guest"))
    eventually(lambda: read(bob.path("shop", "app.py")) == b"code")
    assert not traces(bob)


@helper
def check_nobody_is_invited(desk):
    assert not invited(desk) and folders(desk) == ["docs"] and not desk.status()["guests"]


def a_full_disk_invites_nobody(make):
    desk = give_home(make("desk"))
    with small_store(desk, "96m") as disk:
        desk.run("create", "docs", desk.path("docs"), "--keep")
        put(desk, {f"{number}": os.urandom(1 << 20) for number in range(12)})
        desk.settled()
        words = "invite", "docs", "--print", "--guest"
        filler = fill(disk, leave=10 << 20)
        assert desk.run(*words, code=None) == ""
        assert "copy of" in desk.error and "--with-history" in desk.error
        check_nobody_is_invited(desk)
        os.remove(filler)
        bob = join(make, desk.run(*words))
        eventually(lambda: contents(bob.dir) == contents(desk.path("docs")))


def an_offline_computer_names_the_file_that_it_lacks(make):
    desk = hers(make)
    put(desk, {"film": (film := os.urandom(3 << 20))})
    laptop = add_laptop(make, desk, "--on-demand")
    laptop.run("wait", "--ready")
    desk.run("invite", "docs", "--revoke")
    desk.stop()
    words = "invite", "docs", "--print", "--guest"
    assert laptop.run(*words, code=None) == ""
    assert laptop.code and "film" in laptop.error
    check_nobody_is_invited(laptop)
    desk.start()
    eventually(laptop.connected)
    bob = join(make, laptop.run(*words))
    eventually(lambda: contents(bob.dir) == {"plan": b"plan", "film": film})
    assert folders(laptop) == ["docs", "docs-shared"]


@pytest.mark.slow(3)
def the_page_asks_the_same(make):
    desk = hers(make)
    add_shop(desk)
    with Server(desk) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Add a computer")
        browser.wait_for("Whose computer", "dialog")
        browser.run("document.querySelector('[name=kind][value=writer]').click()")
        browser.activate("Create invitation")
        browser.wait_for(f"2 deleted files: wip, {MARK}.pdf", "dialog")
        look(browser, "invite-history")
        assert browser.answer("Share these too?")[1] == "No"
        browser.wait_for("Invite a guest?", "dialog")
        look(browser, "invite-guest")
        assert browser.answer("Invite a guest?")[1] == "Yes"
        browser.wait_for("paste this", "dialog")
        look(browser, "invite-done")
        assert browser.run("return document.querySelector('dialog .qr') !== null")
        bob = join(make, browser.texts("dialog code")[0])
        assert not browser.complaints()
    eventually(lambda: read(bob.path("shop", "app.py")) == b"code")
    assert not traces(bob)
