# SPDX-License-Identifier: MIT
"""The members decide what a guest's share deletes, gives up, erases and releases."""

import os
import shutil
import signal

import pytest

import control
from devices import eventually, freeze, helper, read, write
from exchanges import Share, files_in, put
from findings import cure
from released import Released
from stepped import Stepped
from terminal import Terminal

FAILED, USAGE, PARTLY, REFUSED, NO_SUCH, LAST_COPY = 1, 2, 3, 9, 10, 13
PHOTOS = {f"photos/{k}": b"%d" % k for k in range(30)}


@helper
def share_files(make, files, guest=None):
    ann = make("ann")
    ann.create()
    put(ann.path("job"), files)
    return Share(ann, guest or make("dan"), "job")


@helper
def said(device, *args, **options):
    """Run a command, and return all its output as one line."""
    return " ".join((device.run(*args, **options) + device.error).split())


@pytest.mark.slow(4)
def the_guest_cannot_accept_his_mass_deletion(make):
    s = share_files(make, PHOTOS)
    s.guest.go_offline()
    shutil.rmtree(s.theirs("photos"))
    eventually(lambda: s.guest.status()["alerts"])
    advice = said(s.guest, "status", code=None)
    assert "peerfs accept" not in advice and "peerfs reject dan" in advice
    assert "who invited you" in said(s.guest, "accept", "dan", code=REFUSED)
    s.guest.run("resume")
    s.await_pause("mass_change")
    s.owner.run("accept", "dan", s.folder)
    eventually(lambda: files_in(s.ours()) == {} and not s.guest.status()["alerts"])


@helper
def put_old_photos(top):
    put(top, PHOTOS)
    for path in PHOTOS:
        os.utime(os.path.join(top, path), (1e9, 1e9))


@pytest.mark.slow(4)
def only_an_accepted_deletion_raises_no_alert_in_the_original(make):
    ann = make("ann")
    put_old_photos(ann.path("job"))
    ann.run("create", "docs", ann.dir, "--adopt")
    s = Share(ann, make("dan"), "job")
    s.guest.go_offline()
    shutil.rmtree(s.theirs("photos"))
    s.guest.run("resume")
    s.guest.run("wait", "--pushed")
    assert s.catch_up().get("pause") == "mass_change"
    ann.run("accept", "dan", s.folder)
    eventually(lambda: not os.path.exists(s.ours("photos")))
    assert not ann.status()["alerts"]

    put_old_photos(s.theirs())  # They are new to his folder, so it raises no alert for them.
    s.guest.run("wait", "--pushed")
    eventually(lambda: files_in(s.ours()) == PHOTOS)
    shutil.rmtree(s.theirs("photos"))
    eventually(lambda: ann.status()["alerts"])


@pytest.mark.slow(4)
def the_acceptance_of_a_guest_on_the_last_release_does_not_count(make):
    s = share_files(make, PHOTOS, make("dan", Released))
    s.guest.go_offline()
    shutil.rmtree(s.theirs("photos"))
    eventually(lambda: s.guest.status()["alerts"])
    s.guest.run("accept", "dan")
    s.guest.run("resume")
    s.guest.run("wait", "--pushed")
    assert s.catch_up().get("pause") == "mass_change" and files_in(s.ours()) == PHOTOS


@pytest.mark.slow(4)
def a_share_of_the_last_release_gets_that_rule(make):
    ann = make("ann", Released)
    ann.create()
    put(ann.path("job"), PHOTOS)
    s = Share(ann, make("dan"), "job")
    ann.upgrade()
    shutil.rmtree(s.theirs("photos"))
    eventually(lambda: s.guest.status()["alerts"][0]["needs_admin"])


@pytest.mark.slow(4)
def the_guest_accepts_what_deletes_nothing_of_the_members(make):
    s = share_files(make, PHOTOS | {f"old/{path}": b"old" for path in PHOTOS})
    put(s.theirs(), dict.fromkeys(PHOTOS, b"new"))
    eventually(lambda: s.guest.status()["alerts"])
    s.guest.run("accept", "dan")
    s.await_equal()
    shutil.rmtree(s.ours("old"))
    eventually(lambda: not os.path.exists(s.theirs("old")) and s.guest.status()["alerts"])
    s.guest.run("accept", "ann")
    assert not s.guest.status()["alerts"]


@pytest.mark.racing
@pytest.mark.slow(4)
def retire_needs_an_answer_from_the_guest(make):
    s = share_files(make, {"brief": b"brief"})
    eventually(lambda: s.owner.status(s.folder)["connected"] == 1)
    pid = s.guest.pid()
    freeze(pid)  # His session stays open, as after a lost connection.
    assert "dan has not answered" in said(s.owner, "retire", "dan", code=LAST_COPY)
    assert s.owner.status()["guests"][0]["state"] == "active"
    os.kill(pid, signal.SIGCONT)
    write(s.theirs("last"), b"last")
    s.guest.run("wait", "--pushed")
    eventually(lambda: s.owner.status(s.folder)["connected"] == 1)
    s.owner.run("retire", "dan")
    assert read(s.ours("last")) == b"last"


@pytest.mark.slow(3)
def retire_prints_no_error_about_a_helper_that_has_just_left(make):
    s = share_files(make, {"brief": b"brief"})
    for name in "one", "two":
        invitation = s.owner.run("invite", s.folder, "--role", "helper", "--print")
        server = make(name)
        server.run("join", invitation.split()[-1], "--no-mount")
        server.stop()  # The test decides when it leaves.

    def helpers():
        peers = control.call(s.owner.home, "peers", {})["parameters"]["peers"]
        return [peer["name"] for peer in peers if peer["role"] == "helper"]

    terms = os.path.join(s.owner.home, "data", "exchanges", s.id, "share.json")
    command = Stepped(s.owner, "retire", "dan", "--force").until(lambda: not os.path.exists(terms))
    command.until(lambda: len(helpers()) == 1)
    request = {"device": helpers()[0], "folder": s.folder, "force": True}
    assert "error" not in control.call(s.owner.home, "retire", request)
    assert "not a member" not in command.finish()


@helper
def can_restore(s, name):
    eventually(lambda: not os.path.exists(s.theirs(name)))
    s.guest.run("restore", s.theirs(name), code=None)
    return os.path.exists(s.theirs(name))


@pytest.mark.slow(6)
def a_purge_erases_the_guests_copies(make):
    s = share_files(make, {"other": b"other", "logins/hers": b"SECRET"})
    write(s.theirs("logins/his"), os.urandom(1_200_000))
    s.await_equal()
    shutil.rmtree(s.ours("logins"))
    os.unlink(s.ours("other"))
    assert "the guest dan" in s.owner.run("purge", s.ours("logins"), "--dry-run")
    result = s.owner.json("purge", s.ours("logins"), "--yes")
    assert result["done"] and [guest["done"] for guest in result["guests"]] == [True]
    assert "digests" not in result
    assert b"logins" not in read(f"{s.owner.home}/data/exchanges/{s.id}/base")
    assert not can_restore(s, "logins/hers") and not can_restore(s, "logins/his")
    assert can_restore(s, "other")


@pytest.mark.slow(6)
def a_purge_spares_the_guests_work_that_has_not_crossed(make):
    """Both histories have two versions of the same size."""
    ann = make("ann")
    ann.create()
    put(ann.path("job"), {"login": b"BEFORE"})
    ann.json("versions", ann.path("job/login"))  # This waits until the save is a version.
    write(ann.path("job/login"), b"SECRET")
    s = Share(ann, make("dan"), "job")
    freeze(s.pid())
    write(s.theirs("login"), b"result")
    s.guest.run("wait", "--pushed")
    os.unlink(s.theirs("login"))
    s.guest.run("wait", "--pushed")
    os.kill(s.pid(), signal.SIGCONT)
    eventually(lambda: not os.path.exists(s.ours("login")))
    assert s.owner.json("purge", s.ours("login"), "--dry-run")["bytes"] == 12
    text = said(s.owner, "purge", s.ours("login"), "--yes", code=PARTLY)
    assert "never crossed" in text and "peerfs purge job-shared/login" in text
    assert can_restore(s, "login") and read(s.theirs("login")) == b"result"


@pytest.mark.slow(8)
def a_purge_names_each_folder_that_it_has_not_reached(make):
    s = share_files(make, dict.fromkeys(["moved", "paused", "away", "elsewhere"], b"SECRET"))
    ann, bob = s.owner, make("bob")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    ann.run("role", "bob", "admin")

    def purge(device, *path):
        os.unlink(device.path(*path))
        text = said(device, "purge", device.path(*path), "--yes", code=PARTLY)
        assert 'has not reached "job-shared"' in text and "on all computers" not in text
        return text

    eventually(lambda: bob.status()["role"] == "admin" and read(bob.path("job/elsewhere")))
    text = purge(bob, "job/elsewhere")
    assert "Only a purge on ann" in text and "on ann: peerfs purge job-shared/elsewhere" in text
    s.catch_up()
    ann.run("purge", "job-shared/elsewhere", "--yes")
    assert not can_restore(s, "elsewhere")

    os.rename(s.ours("moved"), ann.path("outside"))
    assert "peerfs purge job-shared/moved" in purge(ann, "outside")

    os.chmod(s.ours(), 0o300)
    s.await_pause("unreadable")
    assert "have not crossed" in purge(ann, "job/paused")
    os.chmod(s.ours(), 0o755)

    s.guest.go_offline()
    assert "waits for dan" in purge(ann, "job/away")
    s.guest.run("resume")
    eventually(lambda: ann.status(s.folder)["connected"])
    ann.run("purge", s.ours("away"), "--yes")
    assert not can_restore(s, "away")


@pytest.mark.slow(6)
def an_admin_releases_an_ignored_directory_for_one_guest(make):
    files = {".gitignore": b"data/\n*.h5\n", "data/in/a": b"a", "data/in/.env": b"SECRET",
             "data/other": b"SECRET"}
    s = share_files(make, files)
    ann, gina = s.owner, make("gina")
    os.makedirs(s.ours("data/in/.hg"))
    gina.run("join", ann.run("invite", s.ours(), "--guest", "--print", "--for", "gina").split()[-1],
             gina.dir)

    def release(path):
        return "invite", "--release", s.ours(path), "--for", "dan"

    ann.run("invite", "--release", s.ours("data/in"), code=USAGE)
    ann.run(*release("data/in"), "--print", code=USAGE)
    ann.run(*release("../outside"), code=NO_SUCH)
    for path in "data/in/.env", "data/in/.hg", ".peerfsignore":
        ann.run(*release(path), code=REFUSED)
    text = Terminal(ann, *release("data/in")).expect("Release it? [y/N]").type("\n").finish(FAILED)
    assert "data/in/a" in text and ".env" not in text and "data/other" not in text
    assert not any(share["released"] for share in ann.status()["guests"])

    Terminal(ann, *release("data/in")).expect("Release it? [y/N]").type("y\n").finish()
    eventually(lambda: read(s.theirs("data/in/a")))
    put(s.theirs(), {"data/in/his": b"his", "result.h5": b"result"})
    eventually(lambda: read(s.ours("data/in/his")))
    assert not os.path.exists(s.ours("result.h5"))
    assert "The guest's own files there arrive too" in said(ann, *release("result.h5"))
    eventually(lambda: read(s.ours("result.h5")))
    assert b"SECRET" not in files_in(s.theirs()).values()
    assert not os.path.exists(s.theirs("data/in/.hg"))
    write(s.ours("last"), b"last")
    eventually(lambda: sorted(files_in(gina.dir)) == [".gitignore", "last"])


@pytest.mark.slow(5)
def any_admin_releases_what_only_its_past_holds_back(make):
    s = share_files(make, {".gitignore": b"*.pdf\n*.part\n", "a b.pdf": b"old", "z.part": b"z"})
    ann, bob = s.owner, make("bob")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    write(s.ours(".gitignore"), b"*.part\n!*.pdf\n")
    os.rename(s.ours("z.part"), s.ours("z"))
    eventually(lambda: s.state()["earlier_count"] == 1 and read(s.theirs("z")))
    assert not os.path.exists(s.theirs("a b.pdf"))
    eventually(lambda: "once had to stay" in bob.run("why", bob.path("job/a b.pdf"), code=None))
    bob.run("invite", "--release", bob.path("job/a b.pdf"), code=REFUSED)
    ann.run("role", "bob", "admin")
    cure(bob, "guest_held", "note")
    eventually(lambda: read(s.theirs("a b.pdf")) == b"old")

    ann.run("role", "bob", "writer")  # A writer could have forged the release.
    write(s.ours("a b.pdf"), b"SECRET")
    assert [held["path"] for held in s.catch_up()["held"]] == ["a b.pdf"]
    assert read(s.theirs("a b.pdf")) == b"old"
