# SPDX-License-Identifier: MIT
"""A guest works in one directory: who sees that, who can stop it, and how it ends."""

import glob
import os

import pytest

import restoring
from callers import Typed, await_code, finish
from devices import eventually, helper, read, write
from findings import await_problem, cure, problems_in
from papers import make_own, members, owners
from shifts import boot, set_clock
from terminal import Terminal
from web_layout import PHONE, close, look
from webpage import Browser, Server

FAILED, USAGE, REFUSED = 1, 2, 9
NOTICE = "SHARED-WITH-GUESTS.txt"


@helper
def team(make, **roles):
    """Return ann, whose folder has the directory acme, and a member for each name."""
    ann, others = make("ann"), [make(name) for name in roles]
    ann.run("create", "docs", ann.dir, "--keep")
    os.mkdir(ann.path("acme"))
    write(ann.path("acme", "brief"), b"brief")
    for other in others:
        other.join(ann.invite("--for", other.name, "--with-history"))
        ann.run("role", other.name, roles[other.name])
        eventually(lambda other=other: other.status()["role"] == roles[other.name])
    return ann, *others


@helper
def guest(make, ann, *options, name="thinkpad"):
    device = make(name)
    invitation = ann.run("invite", ann.path("acme"), "--guest", "--print", *options).strip()
    device.run("join", invitation, device.dir, "--keep", "--name", "docs")
    eventually(lambda: read(device.path("brief")) == b"brief")
    return device


@helper
def shares(device):
    return [(share["guest"], share["state"]) for share in device.status()["guests"]]


@helper
def folders(device):
    return sorted(folder["name"] for folder in device.json("status")["folders"])


@pytest.mark.slow(4)
def every_member_sees_the_guest_and_any_admin_stops_him(make):
    ann, bob, cat = team(make, bob="admin", cat="writer")
    cat.run("invite", cat.path("acme"), "--guest", "--print", code=None)
    assert cat.code and "only an admin" in cat.error and folders(cat) == ["docs"]
    fred = guest(make, ann, "--for", "fred", "--until", "2099-03-31")
    assert "Nothing crosses while this computer is off" in ann.error
    line = "shared with the guest fred until 2099-03-31"
    for device, ending in (ann, "; no delay"), (cat, ", through ann"):
        eventually(lambda: f"{device.path('acme')}: {line}{ending}" in device.run("status"))
        assert line in device.run("why", device.path("acme", "brief"))
    eventually(lambda: "acme-shared" not in ann.run("status") and shares(bob))
    assert "thinkpad" not in members(cat, "docs")
    eventually(lambda: b"fred can read and change the files until 2099-03-31"
               in read(cat.path("acme", NOTICE)))
    assert ann.run("invite", "--print").startswith("peerfs1:")  # She still has one folder.

    cat.run("revoke", "fred", code=None)
    assert cat.code and "only an admin" in cat.error and shares(cat) == [("fred", "active")]
    bob.run("until", "fred", "2099-06-30")
    eventually(lambda: fred.status()["until_ms"] == bob.status()["guests"][0]["until_ms"])
    eventually(lambda: b"2099-06-30" in read(cat.path("acme", NOTICE)))
    bob.run("role", "fred", "reader")
    eventually(lambda: fred.status()["role"] == "reader")
    assert os.listdir(fred.dir) == ["brief"]

    assert "when ann" in bob.run("revoke", "fred")
    eventually(lambda: fred.status()["revoked"])
    eventually(lambda: os.listdir(cat.path("acme")) == ["brief"])
    bob.run("until", "fred", "never", code=None)
    assert bob.code and "was revoked" in bob.error
    await_problem(bob, "guest_ended", "note")
    bob.run("retire", "fred")
    eventually(lambda: folders(ann) == ["docs"] and not shares(cat))


@helper
def invite_again(ann):
    return ann.run("invite", "acme-shared", "--print", "--for", "fred").strip()


@pytest.mark.slow(4)
def a_revoked_guest_loses_all_his_computers_and_invitations(make):
    """Her tablet only reads the original.  Bob's computer was hers, and is still an admin."""
    ann, bob, tablet = team(make, bob="admin", tablet="reader")
    make_own(ann, tablet)
    guest(make, ann, "--for", "fred")
    second, third = make("second"), make("third")
    for device in bob, tablet, second:
        device.run("join", invite_again(ann), "--no-mount")
    make_own(ann, bob)
    ann.run("role", "bob", "writer", "docs")  # A change of a member makes the guests follow.
    eventually(lambda: bob.status("acme-shared")["role"] == "admin", what="the role")
    ann.run("own", "bob", "no")
    unused = invite_again(ann)
    ann.run("revoke", "fred")
    assert members(ann, "acme-shared") == {"ann", "bob", "tablet"}
    third.run("join", unused, "--no-mount", code=REFUSED)


@pytest.mark.slow(2)
def a_guest_that_is_revoked_before_he_joins_stays_out(make):
    (ann,), fred = team(make), make("fred")
    printed = ann.run("invite", ann.path("acme"), "--guest", "--print", "--for", "fred").strip()
    ann.run("revoke", "fred")
    fred.run("join", printed, "--no-mount", code=REFUSED)


@pytest.mark.slow(3)
def a_repeated_revocation_cancels_the_printed_invitations(make):
    ann, bob, nas = team(make, bob="admin", nas="writer")
    guest(make, ann, "--for", "fred")
    nas.run("join", invite_again(ann), "--no-mount")
    printed, thief = invite_again(ann), make("thief")
    bob.run("revoke", "nas")
    eventually(lambda: members(ann, "acme-shared") == {"ann", "thinkpad"}, what="the revocation")
    thief.run("join", printed, "--no-mount", code=REFUSED)


@pytest.mark.slow(3)
def the_last_day_stops_the_exchange_until_a_later_one(make):
    ann, = team(make)
    fred = guest(make, ann, "--until", "2d")
    eventually(lambda: shares(ann) == [("thinkpad", "active")])
    assert os.listdir(ann.path("acme")) == ["brief"]  # Nobody else would read a notice.
    for device in ann, fred:
        boot(device, 0)
    for device in ann, fred:
        set_clock(device, 4 * 86400)
    eventually(lambda: shares(ann) == [("thinkpad", "ended")])
    write(ann.path("acme", "hers"), b"hers")
    write(fred.path("his"), b"his")
    eventually(lambda: ann.status()["guests"][0]["exchange"].get("pause") == "stopped")
    assert "whose access ended" in ann.run("status") and ann.status("acme-shared")["files"] == 1
    ann.run("until", "thinkpad", "2099-01-01")
    eventually(lambda: read(ann.path("acme", "his")) + read(fred.path("hers")) == b"hishers")


@pytest.mark.slow(4)
def retire_brings_in_the_rest_and_the_nas_forgets_the_folder(make):
    ann, = team(make)
    nas = make("nas")
    nas.run("join", ann.invite(), nas.dir, "--keep")
    ann.run("role", "nas", "admin")
    eventually(lambda: nas.status()["role"] == "admin")
    make_own(ann, nas)
    os.mkdir(kept := nas.dir + "-kept")
    nas.run("config", "set", "device.keep_offers", kept)
    ann.run("recovery", "--print", "--paper")
    ann.await_keeper()
    fred = guest(make, ann, "--for", "fred")
    eventually(lambda: "acme-shared" in folders(nas) and nas.status("acme-shared")["keeps"])
    assert owners(ann)["acme-shared"] == owners(ann)["docs"] is not None
    eventually(lambda: "keeps the new folder" in nas.log_text())
    assert not os.listdir(kept)
    eventually(lambda: "acme-shared" not in nas.run("status"))

    ann.run("invite", "acme-shared", "--print", "--for", "gina", code=None)
    assert ann.code and "the folder of one guest" in ann.error
    os.chmod(ann.path("acme"), 0)
    write(fred.path("last"), b"last")
    write(fred.path(".peerfsignore"), b"")
    await_problem(ann, "guest_paused", "warning")
    ann.run("retire", "fred", code=None)
    assert ann.code and "have not crossed" in ann.error and shares(ann) == [("fred", "active")]
    os.chmod(ann.path("acme"), 0o755)
    ann.run("retire", "fred")
    assert "stayed on his side: .peerfsignore" in ann.error and "peerfs leave" not in ann.error
    assert read(ann.path("acme", "last")) == b"last" and folders(ann) == ["docs"]
    eventually(lambda: fred.status()["retired"] and folders(nas) == ["docs"])


@pytest.mark.slow(3)
def a_lost_computer_ends_the_share_and_a_keeper_has_his_work(make):
    ann, = team(make)
    nas = make("nas")
    nas.run("join", ann.invite(), nas.dir, "--keep")
    ann.run("role", "nas", "admin")
    eventually(lambda: nas.status()["role"] == "admin")
    make_own(ann, nas)
    ann.await_keeper()
    fred = guest(make, ann, "--for", "fred")
    eventually(lambda: "acme-shared" in folders(nas) and nas.status("acme-shared")["keeps"])
    eventually(lambda: len(members(fred, "docs")) == 3 and fred.status()["connected"] == 2)
    ann.stop()
    write(fred.path("last"), b"last")
    nas.run("revoke", "ann", "--yes")
    eventually(lambda: shares(nas) == [("fred", "lost")])
    assert "peerfs mount acme-shared DIR" in nas.run("status")
    nas.run("retire", "fred", "docs")
    assert "guest_lost" not in problems_in(nas.json("status"))
    nas.run("mount", "acme-shared", his := nas.dir + "-his")
    eventually(lambda: read(his + "/last") == b"last")


@pytest.mark.slow(3)
@pytest.mark.parametrize("is_forced", [False, True])
def a_backup_that_brings_a_retired_guests_folder_back_says_how_to_remove_it(make, is_forced):
    ann, bob = team(make, bob="writer")
    fred = guest(make, ann, "--for", "fred")
    ann.stop()
    backup = restoring.back_up(ann)
    ann.start()
    write(fred.path("last"), b"last")
    eventually(lambda: read(bob.path("acme", "last")) == b"last")
    ann.run("retire", "fred", *["--force"] * is_forced)
    write(ann.path("later"), b"later")
    eventually(lambda: read(bob.path("later")) == b"later")
    ann.stop()
    restoring.restore_files(ann, backup)
    ann.start()
    said = "may be only in this one" if is_forced else "had crossed"
    eventually(lambda: said in " ".join(ann.run("status", code=None).split()), what="the note")
    if not is_forced:
        assert [p["id"] for p in ann.status("acme-shared")["problems"]] == ["guest_ended"]
    cure(ann, "guest_ended", "note", slice(-1, None))
    assert folders(ann) == ["docs"] and read(ann.path("acme", "last")) == b"last"
    assert not glob.glob(f"{ann.home}/data/exchanges/*")


@pytest.mark.slow(3)
def commands_about_all_folders_leave_the_guests_out(make):
    ann, bob = team(make, bob="writer")
    bob.run("keep", "docs", "all")
    fred = guest(make, ann, "--for", "fred")
    fred.run("pause")
    write(fred.path("brief"), b"his")
    write(ann.path("acme", "brief"), b"her brief")
    eventually(lambda: len(ann.json("versions", "acme-shared/brief")["versions"]) == 2)
    fred.run("resume")
    eventually(lambda: ann.status()["conflicts"] and ann.status("acme-shared")["conflicts"])
    assert "acme-shared" not in ann.run("conflicts") + ann.run("changes")
    fred.stop()
    write(ann.path("acme", "new"), b"new")
    eventually(lambda: ann.status("acme-shared")["files"] == 3)
    ann.run("wait", "--copies", "1")


def a_restore_names_the_guest_first(make):
    ann, = team(make)
    for name in "acme/price", "acme/.env", "other":
        write(ann.path(name), b"old")
        ann.run("versions", ann.path(name))
        os.remove(ann.path(name))
    ann.run("invite", ann.path("acme"), "--guest", "--print", "--for", "fred")
    ann.run("restore", ann.path("other"))
    assert "fred" not in ann.error
    for path in ann.path("acme", "price"), ann.dir:
        said = Terminal(ann, "restore", path).expect("Restore anyway? [y/N]").type("\n")
        assert "the guest fred gets the files" in said.finish(FAILED)
    assert os.listdir(ann.path("acme")) == ["brief"]
    ann.run("restore", ann.path("acme", "price"))
    assert "the guest fred" in ann.error and read(ann.path("acme", "price")) == b"old"
    ann.run("restore", ann.path("acme", ".env"))
    assert "fred" not in ann.error and read(ann.path("acme", ".env")) == b"old"


def a_restore_names_the_guest_of_a_directory_with_a_private_name(make):
    """Only the names below the shared directory hold a file back."""
    ann, = team(make)
    os.mkdir(ann.path(".envs"))
    write(ann.path(".envs", "price"), b"old")
    ann.run("versions", ann.path(".envs", "price"))
    os.remove(ann.path(".envs", "price"))
    ann.run("invite", ann.path(".envs"), "--guest", "--print", "--for", "fred")
    ann.run("restore", ann.path(".envs"), "--at", "now")
    assert "the guest fred" in ann.error


def an_abandoned_code_leaves_no_folder(make):
    ann, = team(make)
    inviting = Typed(ann, "invite", ann.path("acme"), "--guest")
    await_code(inviting)
    assert folders(ann) == ["acme-shared", "docs"]
    inviting.terminal.process.kill()
    eventually(lambda: folders(ann) == ["docs"] and not shares(ann))


def one_command_makes_a_guest_a_member(make):
    ann, = team(make)
    ann.run("versions", ann.path("acme", "brief"))
    write(ann.path("acme", "brief"), b"second")
    said = finish(Typed(ann, "invite", "docs", "--print", "--for", "fred")).text
    assert "permanent colleague" in said and "peerfs invite docs --to fred --with-history" in said
    fred = make("thinkpad")
    fred.run("join", next(word for word in said.split() if word.startswith("peerfs1:")), fred.dir)
    eventually(lambda: read(fred.path("acme", "brief")) == b"second")
    ann.run("role", "fred", "admin", code=USAGE)
    ann.run("invite", "docs", "--to", "fred", "--with-history")
    eventually(lambda: fred.status("docs-shared")["offers"])
    fred.run("join", "--offer", "docs", fred.dir + "-full")
    eventually(lambda: "fred is a member now" in ann.run("status"))
    eventually(lambda: read(fred.dir + "-full/acme/brief") == b"second")
    ann.run("retire", "fred", "docs-shared")
    assert folders(ann) == ["docs"] and fred.status()["role"] == "writer"
    assert len(fred.json("versions", fred.dir + "-full/acme/brief")["versions"]) == 2


@pytest.mark.slow(3)
def the_page_invites_a_guest_to_a_directory_and_ends_the_share(make):
    ann, = team(make)
    with Server(ann) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.activate("Files")
        browser.activate("Details of acme")
        browser.activate("Invite a guest")
        browser.wait_for("The guest's name", "dialog")
        browser.run("document.querySelector('[name=person]').value = 'fred';"
                    "document.querySelector('[name=date]').value = '2099-03-32'")
        browser.activate("Continue")
        browser.until("$('dialog .failure') && $('[name=person]').checkVisibility()")
        browser.fill("[name=date]", "2099-03-31")
        look(browser, "guest-form")
        browser.activate("Continue")
        browser.wait_for("Nothing crosses while this computer is off", "dialog")
        browser.answer("Invite a guest?", "Yes")
        browser.wait_for("paste this", "dialog")
        close(browser)
        browser.wait_for("guest: fred", ".files .badge")
        look(browser, "guest-directory")
        browser.activate("Overview")
        browser.activate("New invitation: fred")
        browser.answer("Show the recovery paper now?", "No")
        browser.wait_for("paste this", "dialog")
        fred = make("thinkpad")
        fred.join(browser.texts("dialog code")[0])
        eventually(lambda: read(fred.path("brief")) == b"brief")
        close(browser)
        browser.wait_for("Shared with the guest fred until 2099-03-31", ".guests")
        browser.wait_for("no change is waiting to cross", ".guests")
        assert "acme-shared" not in " ".join(browser.texts(".folders"))
        look(browser, "guests")
        browser.activate("Last day: fred")
        browser.fill("dialog [name=date]", "2099-06-30")
        browser.activate("Set the date")
        browser.wait_for("Shared with the guest fred until 2099-06-30", ".guests")
        browser.activate("Make a member: fred")
        browser.activate("Send the invitation")
        eventually(lambda: fred.json("status")["folders"][0]["offers"])
        browser.answer("Show the recovery paper now?", "No")
        browser.activate("Done")
        browser.activate("Revoke: fred")
        browser.answer("Revoke the guest", "Yes")
        browser.wait_for("is no longer shared with fred", "dialog")
        assert shares(ann) == [("fred", "revoked")]
        browser.activate("Done")
        browser.activate("End the work: fred")
        browser.activate("End it")
        browser.wait_for("was removed", "dialog")
        assert not browser.complaints()
    assert folders(ann) == ["docs"]
