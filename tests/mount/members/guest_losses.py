# SPDX-License-Identifier: MIT
"""What an invitation keeps from a guest, and how his access ends if its computer is lost."""

import os
import shutil
import signal

import pytest

from devices import eventually, helper, read, write
from exchanges import Share, files_in, put
from findings import problems_in
from papers import make_own, owners, restoring
from terminal import Terminal

FAILED, REFUSED, LAST_COPY = 1, 9, 13


@helper
def role_in_guest_folder(device):
    return device.status("logo-shared")["role"]


@pytest.mark.slow(5)
def her_other_admin_revokes_the_lost_computer_and_retires_the_guest(make):
    ann, desk, bob, dan = make("ann"), make("desk"), make("bob"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    desk.run("join", ann.invite(), desk.dir, "--keep")
    make_own(ann, desk)  # It is still a writer.
    bob.join(ann.invite("--for", "bob", "--with-history"))
    ann.run("role", "desk", "admin")
    eventually(lambda: desk.status()["role"] == "admin")
    ann.await_keeper()
    Share(ann, dan, "logo")
    eventually(lambda: "logo-shared" in folders(desk) and role_in_guest_folder(desk) == "admin")
    ann.run("own", "desk", "yes")
    for role in "writer", "admin":
        ann.run("role", "desk", role, ann.folder_name)
        eventually(lambda: desk.status()["role"] == role)
        assert roles(ann)["desk"] == "admin"
        assert [computer["role"] for computer in ann.json("own")["computers"]] == [role]
    notice = desk.path("logo", "SHARED-WITH-GUESTS.txt")
    eventually(lambda: b"dan can read" in read(notice) and dan.status()["connected"] == 2)

    ann.stop()
    write(dan.path("last"), b"last")
    eventually(lambda: desk.status("logo-shared")["files"] == 2)
    desk.run("revoke", "ann", "--yes")
    eventually(lambda: not os.path.exists(notice))
    assert "still syncs" in " ".join(desk.run("status").split())
    desk.run("retire", "dan", "logo-shared")
    eventually(lambda: dan.status()["retired"])
    desk.run("mount", "logo-shared", his := desk.dir + "-his")
    assert read(his + "/last") == b"last"


@helper
def folders(device):
    return sorted(folder["name"] for folder in device.json("status")["folders"])


@helper
def studio(make, keeps_offers=True):
    """Return ann, her other admin nas, and the guest dan, once nas has his folder."""
    ann, nas, dan = make("ann"), make("nas"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    nas.run("join", ann.invite(), nas.dir, "--keep")
    ann.run("role", "nas", "admin")
    eventually(lambda: nas.status()["role"] == "admin")
    make_own(ann, nas)
    if keeps_offers:
        os.mkdir(kept := nas.dir + "-kept")
        nas.run("config", "set", "device.keep_offers", kept)
    ann.await_keeper()
    Share(ann, dan, "logo", "--until", "2099-01-01")
    eventually(lambda: "logo-shared" in folders(nas) and nas.status("logo-shared")["keeps"])
    eventually(lambda: dan.status()["connected"] == 2 and role_in_guest_folder(nas) == "admin")
    return ann, nas, dan


@helper
def awaited(ann):
    return [member["name"] for share in ann.status()["guests"]
            for member in share.get("awaited", ())]


@helper
def await_unfinished(device, cause):
    """Wait until the status says why the retirement is not complete, and how to finish it."""
    def status():
        return " ".join(device.run("status", code=None).split())

    eventually(lambda: "is not complete" in status() and cause in status(), what=cause)
    assert "peerfs retire dan logo-shared" in status() and "no longer shared" not in status()


@helper
def deliver_only_to_the_nas(ann, dan):
    ann.stop()
    write(dan.path("final"), b"final")
    dan.run("wait", "--copies", "1")
    dan.stop()


@pytest.mark.slow(5)
def a_retirement_waits_for_the_keeper_that_has_his_work(make):
    ann, nas, dan = studio(make)
    bob = make("bob")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    eventually(lambda: bob.status()["connected"] == 2)
    deliver_only_to_the_nas(ann, dan)
    eventually(lambda: nas.status("logo-shared")["connected"] == 0)
    Terminal(nas, "retire", "dan").expect("anyway? [y/N]").type("y\n").finish()
    eventually(lambda: bob.status()["guests"][0]["state"] == "retiring")
    nas.stop()
    ann.start()
    eventually(lambda: awaited(ann) == ["nas"])
    assert "until this computer has heard from nas" in " ".join(ann.run("status").split())
    nas.start()
    eventually(lambda: "logo-shared" not in folders(ann) + folders(nas))
    assert read(ann.path("logo", "final")) == b"final"


@pytest.mark.slow(4)
def the_inviter_asks_before_it_gives_up_what_a_keeper_has(make):
    ann, nas, dan = studio(make)
    deliver_only_to_the_nas(ann, dan)
    nas.stop()
    ann.start()
    ann.run("retire", "dan", code=LAST_COPY)
    assert "dan has not answered" in ann.error
    asking = Terminal(ann, "retire", "dan").expect("anyway? [y/N]").type("y\n")
    said = asking.expect("without that work? [y/N]").type("\n").finish(FAILED)
    assert "nas is not connected, and may have work" in said
    assert ann.status()["guests"][0]["state"] == "active"
    asking = Terminal(ann, "retire", "dan").expect("anyway? [y/N]").type("y\n")
    asking.expect("without that work? [y/N]").type("\x03").finish(-signal.SIGINT)
    assert ann.status()["guests"][0]["state"] == "active"
    nas.start()
    eventually(lambda: ann.status("logo-shared")["connected"])
    ann.run("retire", "dan", code=LAST_COPY)
    Terminal(ann, "retire", "dan").expect("anyway? [y/N]").type("y\n").finish()
    assert read(ann.path("logo", "final")) == b"final"


@pytest.mark.slow(4)
def another_admin_gives_up_his_unsent_work_only_after_a_yes(make):
    ann, nas, dan = studio(make)
    dan.run("pause")
    write(dan.path("final"), b"final")
    eventually(lambda: nas.status("logo-shared")["connected"] == 1)
    said = Terminal(nas, "retire", "dan").expect("anyway? [y/N]").type("\n").finish(FAILED)
    assert "dan is not connected" in said and nas.status()["guests"][0]["state"] == "active"
    assert "ordered, but not complete" in nas.run("retire", "dan")  # A script cannot be asked.
    eventually(lambda: awaited(ann) == ["dan"])
    await_unfinished(nas, "keeps its access")
    dan.run("resume")
    eventually(lambda: "logo-shared" not in folders(ann) and dan.status()["retired"])
    assert read(ann.path("logo", "final")) == b"final"


@pytest.mark.slow(4)
def the_defaults_keep_his_later_work_from_a_stolen_inviter(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    assert "logo-shared" not in nas.run("status")
    ann.stop()
    nas.run("revoke", "ann", "--yes")
    write(dan.path("later"), b"later")
    dan.run("wait", "--copies", "1")
    ann.start()
    eventually(lambda: ann.status("logo-shared")["revoked"])
    assert ann.status("logo-shared")["files"] == 1
    nas.run("revoke", "dan", "--yes")
    eventually(lambda: dan.status()["revoked"])


@helper
def add_other_admin(make, ann):
    """Return bob, an admin of the original who has no guest's folder."""
    bob = make("bob")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    ann.run("role", "bob", "admin")
    eventually(lambda: bob.status()["role"] == "admin" and bob.status()["connected"] == 2)
    return bob


@pytest.mark.slow(5)
def a_keeper_that_a_colleague_revokes_loses_the_guests_folder(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    bob = add_other_admin(make, ann)
    nas.stop()
    ann.stop()
    bob.run("revoke", "nas", "--yes")
    write(bob.path("logo", "later"), b"later")
    ann.start()
    eventually(lambda: os.path.exists(dan.path("later")))
    assert roles(ann).get("nas", "none") == "none"
    nas.start()
    eventually(lambda: nas.status("logo-shared")["revoked"])
    assert nas.status("logo-shared")["files"] == 1


@pytest.mark.slow(5)
def an_inviter_that_a_colleague_revokes_loses_the_guests_folder(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    bob = add_other_admin(make, ann)
    ann.stop()
    bob.run("revoke", "ann", "--yes")
    eventually(lambda: roles(nas).get("ann", "none") == "none")
    write(dan.path("later"), b"later")
    dan.run("wait", "--copies", "1")
    ann.start()
    eventually(lambda: ann.status("logo-shared")["revoked"])
    assert ann.status("logo-shared")["files"] == 1


@helper
def studio_with_a_writer_nas(make):
    """Return the admins ann and bob, her nas and the guest dan.  The team has its own owner key."""
    ann, nas, dan = make("ann"), make("nas"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    nas.run("join", ann.invite(), nas.dir, "--keep")
    make_own(ann, nas)
    bob = add_other_admin(make, ann)
    ann.run("recovery", "--print", "--owner", ann.folder_name)
    ann.await_keeper()
    Share(ann, dan, "logo")
    eventually(lambda: "logo-shared" in folders(nas) and nas.status("logo-shared")["keeps"])
    eventually(lambda: dan.status()["connected"] == 2 and bob.status()["guests"])
    return ann, bob, nas, dan


@pytest.mark.slow(5)
def a_keeper_that_is_only_a_writer_shuts_out_a_stolen_inviter(make):
    ann, bob, nas, dan = studio_with_a_writer_nas(make)
    assert owners(ann)["logo-shared"] == owners(ann)[ann.folder_name] is not None
    ann.stop()
    bob.run("revoke", "ann", "--yes")
    eventually(lambda: roles(nas).get("ann", "none") == roles(dan).get("ann", "none") == "none")
    write(dan.path("later"), b"later")
    dan.run("wait", "--copies", "1")
    ann.start()
    eventually(lambda: ann.status("logo-shared")["revoked"])
    assert ann.status("logo-shared")["files"] == 1


@pytest.mark.slow(4)
def revoke_says_what_a_stolen_inviter_without_another_computer_still_gets(make):
    ann, bob, dan = make("ann"), make("bob"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    bob.join(ann.invite("--for", "bob", "--with-history"))
    ann.run("role", "bob", "admin")
    Share(ann, dan, "logo")
    eventually(lambda: bob.status()["role"] == "admin" and bob.status()["guests"])
    ann.stop()
    bob.run("revoke", "ann", "--yes")
    said = " ".join(bob.error.split())
    assert "ann still gets the new work of the guest dan" in said
    dan.run(*said.split("and to run: peerfs ")[1].split()[:4])
    assert folders(dan) == [] and read(dan.path("brief")) == b"brief"


@pytest.mark.slow(5)
def status_names_the_guests_folder_in_a_warning_about_it(make):
    ann, bob, nas, _ = studio_with_a_writer_nas(make)
    ann.run("own", "nas", "no")
    ann.run("role", "nas", "writer", "logo-shared")
    eventually(lambda: role_in_guest_folder(nas) == "writer")
    ann.stop()
    bob.run("revoke", "ann", "--yes")
    eventually(lambda: "logo-shared: ann was revoked in" in nas.run("status"))


@pytest.mark.slow(5)
def an_invitation_after_a_theft_says_what_the_guests_folder_lacks(make):
    ann, nas, dan = make("ann"), make("nas"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    nas.run("join", ann.invite(), nas.dir, "--keep")
    ann.run("recovery", "--print", "--owner", ann.folder_name)
    desk = make("desk")
    desk.run("join", ann.invite(), desk.dir)
    ann.run("role", "desk", "admin")
    eventually(lambda: desk.status()["role"] == "admin" and desk.status()["connected"] == 2)
    desk.await_keeper()
    ann.stop()
    desk.run("revoke", "ann", "--yes")
    desk.run("invite", desk.path("logo"), "--guest", "--print", "--for", dan.name)
    said = " ".join(desk.error.split())
    assert "no recovery paper covers the guest's folder yet" in said
    assert "peerfs own nas yes && peerfs invite logo-shared --to nas" in said
    assert owners(desk)["logo-shared"] is None

    key = desk.status()["doubtful_owner_key"]
    desk.run("approve", "id/" + key["device"], desk.folder_name)
    eventually(lambda: owners(desk)["logo-shared"] == key["name"])
    make_own(desk, nas)
    desk.run("invite", "logo-shared", "--to", "nas")
    eventually(lambda: roles(desk).get("nas") == "admin")


@pytest.mark.slow(4)
def a_retirement_that_has_failed_is_tried_again(make):
    ann, nas, dan = studio(make)
    os.chmod(ann.path("logo"), 0)
    write(dan.path("final"), b"final")
    nas.run("retire", "dan")
    eventually(lambda: ann.log_text().count("the guest's folder was not removed") >= 3)
    eventually(lambda: dan.status()["retired"])
    await_unfinished(nas, "cannot be read")
    os.chmod(ann.path("logo"), 0o755)
    eventually(lambda: "logo-shared" not in folders(ann))
    assert read(ann.path("logo", "final")) == b"final"


@pytest.mark.slow(4)
def a_held_back_file_keeps_the_folder_but_not_the_guests_access(make):
    ann, nas, dan = studio(make)
    put(dan.dir, {".gitignore": b"*.log\n"})
    eventually(lambda: os.path.exists(ann.path("logo", ".gitignore")))
    put(dan.dir, {"run.log": b"log", "final": b"final"})
    nas.run("retire", "dan")
    eventually(lambda: dan.status()["retired"])
    await_unfinished(nas, "1 path that never crossed")
    await_unfinished(ann, "never crossed: run.log")
    ann.run("until", "dan", "never", code=REFUSED)
    ann.run("retire", "dan", "logo-shared")
    assert read(ann.path("logo", "final")) == b"final" and read(dan.path("run.log")) == b"log"
    eventually(lambda: folders(nas) == [nas.folder_name])


@pytest.mark.parametrize("decision, left", [("accept", 0), ("reject", 30)])
@pytest.mark.slow(4)
def a_retirement_leaves_a_mass_deletion_to_the_members(make, decision, left):
    ann, nas, dan = studio(make)
    put(ann.path("logo"), {f"photos/{k}": b"%d" % k for k in range(30)})
    eventually(lambda: dan.status()["files"] == 31)
    dan.go_offline()
    shutil.rmtree(dan.path("photos"))
    eventually(lambda: dan.status()["alerts"])
    nas.run("retire", "dan")
    dan.run("resume")
    eventually(lambda: dan.status()["retired"])
    await_unfinished(ann, f"peerfs {decision} dan logo-shared")
    assert len(os.listdir(ann.path("logo", "photos"))) == 30
    ann.run(decision, "dan", "logo-shared")
    eventually(lambda: "logo-shared" not in folders(ann))
    assert len(files_in(ann.path("logo"))) == 1 + left


@pytest.mark.slow(4)
def an_absent_computer_of_the_guest_keeps_no_other_one_in(make):
    ann, nas, dan = studio(make)
    tablet = make("tablet")
    tablet.folder_name = "logo-shared"
    tablet.run("join", ann.run("invite", "logo-shared", "--print", "--for", "dan").strip(),
               tablet.dir)
    eventually(lambda: os.path.exists(tablet.path("brief")))
    tablet.go_offline()
    write(tablet.path("sketch"), b"sketch")
    write(dan.path("final"), b"final")
    nas.run("retire", "dan")
    eventually(lambda: dan.status()["retired"])
    await_unfinished(ann, "has heard from tablet")
    tablet.run("resume")
    eventually(lambda: "logo-shared" not in folders(ann) and tablet.status()["retired"])
    assert (read(ann.path("logo", "final")), read(ann.path("logo", "sketch"))) == (
        b"final", b"sketch")


@pytest.mark.parametrize("role", ["admin", "writer"])
@pytest.mark.slow(5)
def a_keeper_that_is_only_a_writer_ends_a_lost_share(make, role):
    ann, bob, nas, dan = studio_with_a_writer_nas(make)
    if role == "writer":
        ann.run("own", "nas", "no")
        ann.run("role", "nas", role, "logo-shared")
    eventually(lambda: role_in_guest_folder(nas) == role)
    nas.run("retire", "dan", "logo-shared", code=REFUSED)
    ann.stop()
    bob.run("revoke", "ann", "--yes")
    assert "run there: peerfs retire dan logo-shared" in bob.run("status")
    eventually(lambda: nas.status()["guests"][0]["state"] == "lost")
    nas.run("retire", "dan", "logo-shared")
    assert ("dan still syncs" in nas.error) == (role == "writer")
    eventually(lambda: not bob.status()["guests"])
    eventually(lambda: bool(dan.status().get("retired")) == (role == "admin"))


@pytest.mark.slow(5)
def the_exchange_pauses_while_a_revoked_device_has_the_guests_folder(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    bob = add_other_admin(make, ann)
    nas.run("role", "ann", "writer", "logo-shared")  # Now ann cannot revoke it there.
    eventually(lambda: role_in_guest_folder(ann) == "writer")
    nas.stop()
    bob.run("revoke", "nas", "--yes")
    write(bob.path("logo", "later"), b"later")
    eventually(lambda: os.path.exists(ann.path("logo", "later")))
    eventually(lambda: "nas was revoked, but is still a member" in " ".join(
        ann.run("status").split()))
    ann.run("retire", "dan", code=LAST_COPY)  # It waits for a round of the exchange.
    assert ann.status("logo-shared")["files"] == 1


@pytest.mark.slow(3)
def a_device_that_was_revoked_earlier_can_be_a_guest(make):
    ann, dan = make("ann"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    dan.join(ann.invite("--for", "dan", "--with-history"))
    ann.run("revoke", "dan", "--yes")
    dan.run("leave", dan.folder_name, "--force")
    Share(ann, dan, "logo")
    write(dan.path("work"), b"work")
    eventually(lambda: os.path.exists(ann.path("logo", "work")))
    assert roles(ann)["dan"] == "writer"


@pytest.mark.slow(4)
def a_keeper_takes_and_drops_only_the_guests_folder_unasked(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    ann.run("create", "other", ann.dir + "-other")
    ann.run("invite", "other", "--to", "nas")
    eventually(lambda: 'invites you to the folder "other"' in nas.run("status"))
    nas.run("join", "--decline", "other")
    nas.stop()
    nas.start()
    eventually(lambda: ann.status("logo-shared")["connected"] == 2)
    ann.run("retire", "dan")
    eventually(lambda: folders(nas) == [nas.folder_name])


@pytest.mark.slow(4)
def a_recovered_computer_drops_the_folder_of_an_ended_share(make):
    ann, dan, new = make("ann"), make("dan"), make("new")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    paper = ann.run("recovery", "--print", "--owner", ann.folder_name)
    Share(ann, dan, "logo")
    eventually(lambda: owners(ann)["logo-shared"])
    new.run(*restoring(new, ann, paper))
    assert read(new.path("logo", "brief")) == b"brief"
    assert role_in_guest_folder(new) == "admin" and not new.status("logo-shared")["mount"]
    ann.run("retire", "dan")
    eventually(lambda: folders(new) == [new.folder_name])
    new.run("wait", "--ready")


@pytest.mark.slow(4)
def a_keeper_that_was_off_drops_the_folder_of_an_ended_share(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    nas.stop()
    ann.run("retire", "dan")
    nas.start()
    eventually(lambda: folders(nas) == [nas.folder_name])


@pytest.mark.slow(4)
def a_keeper_that_was_off_keeps_the_work_that_was_given_up(make):
    ann, nas, dan = studio(make, keeps_offers=False)
    deliver_only_to_the_nas(ann, dan)
    nas.stop()
    ann.start()
    asking = Terminal(ann, "retire", "dan").expect("anyway? [y/N]").type("y\n")
    asking.expect("without that work? [y/N]").type("y\n").finish()
    write(ann.path("after"), b"after")
    nas.start()
    eventually(lambda: os.path.exists(nas.path("after")) and not nas.status()["guests"])
    assert "guest_drained" not in nas.status("logo-shared")
    nas.run("mount", "logo-shared", his := nas.dir + "-his")
    assert read(his + "/final") == b"final"


@pytest.mark.slow(4)
def a_revoked_inviter_ends_the_share_and_demotes_nobody(make):
    ann, nas, dan = studio(make)
    ann.stop()
    nas.run("revoke", "ann", "--yes")
    ann.start()
    eventually(lambda: ann.status()["revoked"] and ann.status()["guests"][0]["state"] == "lost")
    ann.run("daemon", "hook", "guests")
    assert roles(ann)["nas"] == "admin" and "refused" not in problems_in(ann.json("status"))
    assert "no longer shared with the guest dan" in " ".join(ann.run("status").split())


@helper
def roles(device):
    return {peer["name"]: peer["role"] for peer in device.json("peers", "logo-shared")["peers"]}


@pytest.mark.slow(3)
def an_admin_that_is_no_longer_hers_does_not_become_the_guests_computer(make):
    ann, nas, dan = studio(make)
    ann.run("own", "nas", "no")
    ann.run("role", "dan", "reader")
    assert (roles(ann)["nas"], roles(ann)["dan"]) == ("admin", "reader")


def the_invitation_names_private_files_that_peerfs_ignores(make):
    ann = make("ann")
    ann.create()
    put(ann.dir, {".peerfsignore": b".env\nlocal\n", "local": b"outside"})
    put(ann.path("logo"), {"brief": b"b", ".env": b"e", "sub/local": b"l", ".env.prod": b"p"})
    ann.run("invite", ann.path("logo"), "--guest", "--print")
    named = ann.error.split("The guest does not get these: ")[1].splitlines()[0]
    assert sorted(named.split(", ")) == [".env", ".env.prod", "sub/local"]
