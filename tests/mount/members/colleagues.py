# SPDX-License-Identifier: MIT
"""Another person gets what the user saw: no past, secret or neighbouring directory.

Every name and text that must stay private has the word in MARK.
"""

import glob
import json
import os
import re
import signal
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
SHOP = {"shop/app.py": b"code", "shop/fix.patch": b"tracked", "shop/.env.test": b"tracked",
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

    put(desk, SHOP)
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
                 "1 repository, with its stashes and settings: shop/.git", "1 .env file: shop/.env",
                 f"1 file that git ignores: shop/{MARK}.db", f"1 file in the trash: {MARK}.txt",
                 "Share these too? [y/N]"):
        assert line in said, said
    assert said.splitlines()[-1].endswith(
        f"the shared files are in {desk.path('docs-shared')}. They do not sync with "
        f"{desk.path('docs')}, which stays as it is.")
    bob = join(make, said)
    expected = {**SHOP, "plan": b"plan", "notes": b"agenda", "report": b"report",
                ".peerfsignore": b"/shop/.env\n"}
    eventually(lambda: contents(bob.dir) == expected)
    assert traces(bob, "agenda") and not traces(bob)
    assert contents(desk.path("docs")) == before and "bob" not in members(desk, "docs")
    assert owners(desk)["docs-shared"] == owners(desk)["docs"] is not None

    laptop.start()
    eventually(lambda: laptop.status()["offers"])
    laptop.run("join", "--offer", "docs-shared", laptop.path("shared"), "--keep")
    desk.run("role", "bob", "admin", "docs-shared")
    write(laptop.path("shared", "later"), b"from the laptop")
    eventually(lambda: bob.status()["role"] == "admin" and os.path.exists(bob.path("later")))
    assert not traces(bob)


def a_yes_shares_the_history_and_a_later_colleague_is_one_line(make):
    desk = hers(make)
    said = Terminal(desk, "invite", "docs", "--print").answer("n", "y").finish()
    bob = join(make, said)
    assert folders(desk) == ["docs"] and traces(bob)
    desk.run("invite", "docs", "--print", "--for", "cat")
    assert desk.error == ('peerfs: a new member also gets the history of "docs", including deleted '
                          "files\n")


def one_directory_is_shared_by_a_code_with_its_rules(make):
    desk = hers(make)
    put(desk, {".peerfsignore": f"*.key\n/shop/cache/\n/{MARK}/may\n".encode()})
    add_shop(desk)
    put(desk, {f"{MARK}/june": MARK.encode(), "shop/own.key": MARK.encode()})
    os.symlink(MARK, desk.path("docs", "shop", "link.key"))
    os.mkdir(desk.path("shop"))
    write(desk.path("shop", "other"), b"")
    bob = make("bob")
    inviting = Inviting(desk, "invite", desk.path("docs", "shop"))
    code = await_code(inviting)
    joining = Terminal(bob, "join", code, bob.dir, "--at", "127.0.0.1", "--keep", "--name", "docs")
    finish(inviting)
    joining.accept_defaults().finish()
    assert sum("own computer" in question for question in inviting.questions) == 1
    assert f"{desk.path('shop')} is not free" in inviting.text
    assert "  *.key\n  /cache/\n  /.env\n" in inviting.text
    assert folders(desk) == ["docs", "shop-shared"] and desk.status("shop-shared")["has_colleagues"]
    write(desk.path("shop-shared", "next.key"), MARK.encode())
    write(desk.path("shop-shared", ".env"), MARK.encode())
    os.mkdir(desk.path("shop-shared", "done"))
    eventually(lambda: os.path.isdir(bob.path("done")))
    assert set(contents(bob.dir)) == {".peerfsignore", *(name[len("shop/"):] for name in SHOP)}
    assert not traces(bob) and not os.path.lexists(desk.path("shop-shared", "link.key"))


def a_file_that_was_left_out_stays_private_in_the_copy(make):
    desk = hers(make)
    add_shop(desk)
    put(desk, {f"shop/{MARK}.db": MARK.encode()})
    bob = join(make, desk.run("invite", desk.path("docs", "shop"), "--print", "--current"))
    subprocess.check_call(["cp", desk.path("docs", "shop", f"{MARK}.db"), desk.path("shop")])
    write(desk.path("shop", "new.db"), b"new")
    eventually(lambda: read(bob.path("new.db")) == b"new")
    assert not traces(bob)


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
    said = finish(Typed(desk, *re.search("To offer it, run: peerfs (.*)", said)[1].split())).text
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
    assert desk.error == ""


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
        assert desk.code and "--current" in desk.error and "--with-history" in desk.error
    for words in (["docs", "--current", "--with-history"], [shop + "/app.py", "--current"],
                  ["docs", "--current", "--role", "admin"]):
        desk.run("invite", *words, "--print", code=USAGE)
    assert folders(desk) == ["docs"] and not invited(desk)
    assert INVITATION.fullmatch(desk.invite()) and f"1 deleted file: {MARK}.pdf" in desk.error
    for words in [shop], ["docs", "--for", "bob"]:
        assert INVITATION.match(desk.run("invite", *words, "--print", "--with-history"))
    assert folders(desk) == ["docs"]


def a_finished_copy_is_never_written_again(make):
    desk = hers(make)
    add_laptop(make, desk)
    make("server").run("join", desk.invite("--role", "helper"))
    add_shop(desk)
    words = "invite", desk.path("docs", "shop"), "--print", "--current"
    assert INVITATION.fullmatch(desk.run(*words).strip())
    copy = desk.status("shop")
    assert copy["keeps"]
    assert {offer["to"]: offer["role"] for offer in copy["offers_sent"]} == {"laptop": "admin",
                                                                             "server": "helper"}
    put(desk, {"shop/app.py": MARK.encode(), "shop/new": MARK.encode()})
    desk.stop()
    desk.start()
    again = json.loads(desk.run(*words, "--json"))
    assert again["copies"] == [{"folder": "shop", "mount": desk.path("shop"),
                                "original": desk.path("docs", "shop")}]
    bob = join(make, again["invitation"])
    eventually(lambda: read(bob.path("app.py")) == b"code")
    write(bob.path("app.py"), b"his work")
    eventually(lambda: read(desk.path("shop", "app.py")) == b"his work")
    assert read(join(make, desk.run(*words), "cat").path("app.py")) == b"his work"
    assert folders(desk) == ["docs", "shop"] and not traces(bob)


def several_folders_get_one_question(make):
    desk = hers(make)
    for name in "clean", "keys":
        desk.run("create", name, desk.path(name))
    write(desk.path("keys", ".env"), MARK.encode())
    inviting = finish(Inviting(desk, "invite", "docs", "clean", "keys", "--print"))
    assert re.findall(r'current files of "(\w+)"', inviting.text) == ["docs", "keys"]
    assert sum("these too" in question for question in inviting.questions) == 1
    assert invited(desk) == ["clean", "docs-shared", "keys-shared"]


def what_git_cannot_judge_is_not_copied(make):
    desk = hers(make)
    add_shop(desk)
    write(desk.path("docs", "shop", ".git", "index"), b"damaged")
    assert desk.run("invite", "docs", "--print", "--current", code=FAILED) == ""
    assert "cannot ask git" in desk.error and folders(desk) == ["docs"]


@helper
def start_copy(desk, words):
    """Stop a command before its first file.  Until then, a look at the mount may block."""
    records = os.path.join(desk.home, "data", "copies", "*.unfinished")
    return Stepped(desk, *words).until(
        lambda: any(b"directory/" in read(path) for path in glob.glob(records)))


@helper
def check_nobody_is_invited(desk):
    assert not invited(desk)
    assert desk.run("invite", "docs-shared", "--print", code=None) == ""
    assert "unfinished copy" in desk.error


@pytest.mark.parametrize("number", [signal.SIGINT, signal.SIGKILL])
def an_interrupted_copy_is_finished_by_the_same_command(make, number):
    desk = hers(make)
    add_laptop(make, desk)
    desk.run("invite", "docs", "--revoke")
    files = {f"{name}/file": name.encode() for name in "abc"}
    put(desk, {**files, "a/.peerfsignore": b"*.o\n"})
    words = "invite", "docs", "--print", "--current"
    copying = start_copy(desk, words).until(lambda: os.path.exists(desk.path("docs-shared", "c")))
    if number == signal.SIGKILL:
        copying.kill()
    else:
        assert "was interrupted" in copying.send(number).finish(FAILED)
    check_nobody_is_invited(desk)
    write(desk.path("docs-shared", "hers"), b"new work")
    bob = join(make, desk.run(*words))
    eventually(lambda: contents(bob.dir) == {**contents(desk.path("docs")), "hers": b"new work"})
    assert folders(desk) == ["docs", "docs-shared"]
    assert [offer["to"] for offer in desk.status("docs-shared")["offers_sent"]] == ["laptop"]


def a_file_that_is_deleted_after_an_interruption_stays_private(make):
    desk = hers(make)
    put(desk, {f"a/{MARK}": MARK.encode(), "b/.peerfsignore": b"*.o\n", "c/file": b"c"})
    words = "invite", "docs", "--print", "--current"
    start_copy(desk, words).until(lambda: os.path.exists(desk.path("docs-shared", "c"))).kill()
    assert read(desk.path("docs-shared", "a", MARK))
    os.remove(desk.path("docs", "a", MARK))
    bob = join(make, desk.run(*words))
    eventually(lambda: contents(bob.dir) == contents(desk.path("docs")))
    assert not traces(bob)


def a_full_disk_invites_nobody(make):
    desk = give_home(make("desk"))
    with small_store(desk, "96m") as disk:
        desk.run("create", "docs", desk.path("docs"), "--keep")
        put(desk, {f"{number}": os.urandom(1 << 20) for number in range(12)})
        desk.settled()
        words = "invite", "docs", "--print", "--current"
        filler = fill(disk, leave=10 << 20)
        assert desk.run(*words, code=None) == ""
        assert "a copy of" in desk.error and "--with-history" in desk.error
        assert folders(desk) == ["docs"]
        os.remove(filler)
        copying = start_copy(desk, words)
        fill(disk, leave=6 << 20)
        said = copying.finish(None)
        assert "No space left" in said and "peerfs1:" not in said
        os.remove(filler)
        check_nobody_is_invited(desk)
        bob = join(make, desk.run(*words))
        eventually(lambda: contents(bob.dir) == contents(desk.path("docs")))


def an_offline_computer_names_the_file_that_it_lacks(make):
    desk = hers(make)
    put(desk, {"film": (film := os.urandom(3 << 20))})
    laptop = add_laptop(make, desk, "--on-demand")
    laptop.run("wait", "--ready")
    desk.run("invite", "docs", "--revoke")
    desk.stop()
    words = "invite", "docs", "--print", "--current"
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
        browser.wait_for("Share a copy", "dialog")
        look(browser, "invite-copy")
        assert browser.answer("Share a copy")[1] == "Yes"
        browser.wait_for("Keeps a full copy", "dialog")
        look(browser, "invite-plan")
        browser.activate("Create")
        browser.answer("recovery", "No")
        browser.wait_for("paste this", "dialog")
        browser.wait_for(f"shared files are in {desk.path('docs-shared')}", "dialog")
        look(browser, "invite-done")
        assert browser.run("return document.querySelector('dialog .qr') !== null")
        bob = join(make, browser.texts("dialog code")[0])
        assert not browser.complaints()
    eventually(lambda: read(bob.path("shop", "app.py")) == b"code")
    assert not traces(bob)
