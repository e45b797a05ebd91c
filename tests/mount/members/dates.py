# SPDX-License-Identifier: MIT
"""Access that ends on a date."""

import datetime
import os
import re
import time

import pytest

from devices import eventually, helper, read, write
from findings import apply_fix, examine, expect_problem, problems_in
from terminal import Terminal
from webpage import Browser, Server

FAILED, USAGE, REFUSED = 1, 2, 9
CODE = re.compile(r"\d+-[a-z]+-[a-z]+(?=\s)")
ABOUT_ADDRESSES = {"offline", "member_absent", "out_of_reach", "silent_keeper"}


def member(admin, name, folder="docs"):
    return next(p for p in admin.json("devices")["peers"]
                if p["name"] == name and p["folder"] == folder)


def problems(device):
    return problems_in(device.json("status"))


@helper
def end_access(admin, name):
    """Set the nearest date that a slow machine can still record, and wait for it."""
    def is_set():
        admin.run("until", name, "1s", "docs", code=None)
        return admin.code == 0

    eventually(is_set, what="the date")
    eventually(lambda: member(admin, name)["access"] == "ended", what="the end")


@helper
def office(make, *options):
    ann, cat = make("ann"), make("cat")
    ann.create()
    cat.join(ann.invite(*options))
    return ann, cat


@pytest.mark.slow(2)
def a_date_pauses_one_folder_and_more_time_loses_nothing(make):
    ann, cat = office(make, "--until", "90d")
    ann.run("create", "other", ann.dir + "-other")
    cat.run("join", ann.run("invite", "other", "--print").strip(), cat.dir + "-other")
    assert member(ann, "cat")["access"] == "limited" and "access_ending" not in problems(ann)
    end_access(ann, "cat")
    eventually(lambda: "refused" in problems(cat), what="her problem")
    write(ann.path("secret"), b"new")
    write(cat.path("late"), b"x" * 5000)
    write(ann.dir + "-other/news", b"news")
    eventually(lambda: read(cat.dir + "-other/news") == b"news", what="the other folder")
    eventually(lambda: "1 file (4.8 KiB) is only on this" in problems(cat)["refused"]["detail"],
               what="the count of her files")
    assert not os.path.exists(cat.path("secret")) and not os.path.exists(ann.path("late"))
    assert "the access of this computer ended" in cat.run("why", cat.path("late"), code=None)
    assert "cat, access ended on" in ann.run("devices")
    for device in ann, cat:
        assert not ABOUT_ADDRESSES & (problems(device).keys() | examine(device).keys())

    assert 'still has no date in "other"' in ann.run("until", "cat", "2w")
    assert "until_ms" not in member(ann, "cat", "other")
    eventually(lambda: read(ann.path("late")) == b"x" * 5000, what="her work")
    eventually(lambda: read(cat.path("secret")) == b"new", what="the new file")
    assert not {"refused", "access_ended"} & (problems(ann).keys() | problems(cat).keys())


@pytest.mark.slow(20)
def both_sides_are_told_and_retire_asks(make):
    ann, cat = office(make)
    write(cat.path("draft"), os.urandom(3_000_000))
    eventually(lambda: os.path.getsize(ann.path("draft")) == 3_000_000, what="its name")
    ann.run("until", "cat", "3d")
    assert "may be only on cat" in expect_problem(ann, "access_ending")["detail"]
    eventually(lambda: "only on this computer" in problems(cat)["access_ending"]["detail"]
               if "access_ending" in problems(cat) else False, what="her notice")

    end_access(ann, "cat")
    ended = expect_problem(ann, "access_ended")
    assert [fix["command"] for fix in ended["fixes"]] == [
        "peerfs until cat DATE docs", "peerfs retire cat docs"]
    terminal = Terminal(ann, "retire", "cat")
    terminal.answer("n")
    assert "only copy of 1 file" in terminal.finish(FAILED)
    apply_fix(ann, ended["fixes"][0], DATE="never")
    eventually(lambda: len(read(ann.path("draft"))) == 3_000_000, what="the draft")
    assert "until_ms" not in member(ann, "cat")


def a_device_that_missed_its_date_is_told(make):
    ann, cat = office(make)
    cat.stop()
    end_access(ann, "cat")
    ann.stop()
    ann.start()
    cat.start()
    eventually(lambda: "refused" in problems(cat), what="her problem")
    assert problems(cat)["refused"]["text"].startswith("ann says that the access")


@pytest.mark.data_loss
def a_keeper_is_no_copy_while_its_access_has_ended(make):
    ann, cat = office(make)
    cat.run("keep", "docs", "all")
    write(ann.path("logo"), os.urandom(50_000))
    ann.await_keeper()
    ann.run("wait", "--copies", "1")
    eventually(lambda: ann.status()["safety"]["safe"], what="safety")
    end_access(ann, "cat")
    eventually(lambda: not ann.status()["safety"]["safe"], what="the end of safety")
    ann.run("wait", "--copies", "1", "--timeout", "1", code=None)
    assert ann.code != 0
    assert "access_ended" in problems(ann) and not ABOUT_ADDRESSES & problems(ann).keys()
    ann.run("evict", "--force", ann.path("logo"), code=None)
    assert ann.about("logo")["local"] == 50_000
    ann.run("until", "cat", "never")
    ann.run("wait", "--copies", "1")


@pytest.mark.slow(3)
def an_offer_admits_nobody_whose_access_has_ended_everywhere(make):
    ann, cat = office(make)
    for folder in "pay", "logo":
        ann.run("create", folder, f"{ann.dir}-{folder}")
        ann.run("invite", folder, "--to", "cat")
    eventually(lambda: len(cat.status()["offers"]) == 2, what="the offers")
    end_access(ann, "cat")
    cat.run("join", "--offer", "logo", cat.dir + "-logo", code=REFUSED)
    assert "access has ended in every folder" in cat.error

    ann.run("until", "cat", "2w")
    cat.run("join", "--offer", "logo", cat.dir + "-logo")
    end_access(ann, "cat")  # She stays in "logo".
    cat.run("join", "--offer", "pay", cat.dir + "-pay")


def until_gives_the_command_that_cancels_an_offer(make):
    ann, _ = office(make)
    ann.run("create", "pay", ann.dir + "-pay")
    ann.run("invite", "pay", "--to", "cat")
    ann.run("invite", "pay", "--print")
    ann.run("until", "cat", "2w")
    command, = re.findall(r"run: peerfs (invite .*)", ann.error)
    ann.run(*command.split())
    assert ann.json("until", "cat", "2w")["offers"] == []


def m_is_ambiguous(make):
    ann, _ = office(make)
    for words in (["until", "cat", "3m"], ["until", "cat", "in 1.5 m"], ["until", "cat", "+12m"],
                  ["invite", "docs", "--print", "--until", "6m"]):
        assert "minutes or months" in Terminal(ann, *words).finish(USAGE)
        ann.run(*words, code=USAGE)
    assert "until_ms" not in member(ann, "cat")
    for date in "30min", "1h30m", "tomorrow 5pm":
        Terminal(ann, "until", "cat", date).finish()
    before = time.time()
    assert before + 179 < ann.json("until", "cat", "3min")["until_ms"] / 1000 < time.time() + 181


def a_typed_duration_does_not_shorten_access(make):
    ann, _ = office(make)
    Terminal(ann, "until", "cat", "12w").finish()
    before = member(ann, "cat")["until_ms"]
    last = datetime.date.fromtimestamp(before / 1000)
    said = Terminal(ann, "until", "cat", "2w").finish(USAGE)
    assert member(ann, "cat")["until_ms"] == before
    assert f"To extend it, run: peerfs until cat {last + datetime.timedelta(weeks=2)}" in said
    earlier = said.split("To shorten it, run: peerfs until cat ")[1].strip()
    assert f"until {earlier}" in Terminal(ann, "until", "cat", earlier).finish()
    assert member(ann, "cat")["until_ms"] < before
    Terminal(ann, "until", "cat", "3w").finish()


def dates_are_checked(make):
    ann, cat = office(make)
    day = datetime.date.today() + datetime.timedelta(days=40)
    assert f"until {day}" in ann.run("until", "cat", day.strftime("%d %B %Y"))
    end = time.mktime((day + datetime.timedelta(days=1)).timetuple())
    assert member(ann, "cat")["until_ms"] == end * 1000 - 1
    assert f"cat, until {day}" in ann.run("devices")
    for date in "yesterday", "2001-01-01", "soon", "":
        ann.run("until", "cat", date, code=USAGE)
        ann.run("invite", "docs", "--print", "--until", date, code=USAGE)
    ann.run("until", "ann", "2w", code=REFUSED)
    cat.run("until", "cat", "never", code=REFUSED)
    ann.run("role", "cat", "admin", code=REFUSED)
    assert "peerfs until DEVICE never" in ann.error
    ann.run("invite", "docs", "--role", "admin", "--until", "2w", code=USAGE)
    ann.run("invite", "docs", "--own", "--until", "2w", code=USAGE)

    ann.invite("--until", "1h", "--expires", "1w")
    invitation, = ann.json("invite", "docs", "--list")["folders"][0]["invitations"]
    assert invitation["expires_ms"] <= (time.time() + 3600) * 1000

    ann.run("create", "pics", ann.dir + "-pics")
    ann.run("invite", "pics", "--to", "cat", "--role", "admin", "--until", "2w", code=REFUSED)
    ann.run("invite", "pics", "--to", "cat", "--until", str(day))
    eventually(lambda: cat.status("docs")["offers"], what="the offer")
    cat.run("join", "--offer", "pics", "--no-mount")
    assert member(ann, "cat", "pics")["until_ms"] == end * 1000 - 1


@helper
def pair_by_code(admin, device, *options):
    """Say no if asked whose computer it is, and admit it.  Return the admin's output."""
    inviting = Terminal(admin, "invite", "docs", *options)
    joining = Terminal(device, "join", CODE.search(inviting.expect(CODE.search).text)[0],
                       device.dir, "--on-demand")
    while "own computer" in inviting.question():
        inviting.answer("n")
    inviting.answer("y")
    joining.accept_defaults().finish()
    return inviting.finish()


@pytest.mark.slow(3)
def a_code_carries_a_date_and_no_computer_is_missed(make):
    ann, cat = office(make, "--for", "cat")
    thinkpad, temp = make("thinkpad"), make("temp")
    assert "peerfs label thinkpad PERSON" in pair_by_code(ann, thinkpad)
    said = pair_by_code(ann, temp, "--until", "2w", "--for", "tim")
    assert "own computer?" not in said and "peerfs label" not in said
    assert (member(ann, "temp")["role"], member(ann, "temp")["access"]) == ("writer", "limited")
    answer = ann.json("revoke", "--person", "cat")
    assert [one["name"] for one in answer["unlabelled"]] == ["thinkpad"]
    ann.run("revoke", "--person", "tim")
    assert "their person is unknown: thinkpad." in ann.error


@pytest.mark.slow(10)
def the_page_shows_and_changes_the_date(make):
    ann, cat = office(make, "--until", "2099-03-30")
    with Server(ann) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Computers and the recovery paper")
        browser.wait_for("until 2099-03-30")
        browser.activate("cat")
        browser.activate("End date")
        browser.fill("dialog input", "31 Marhc 2099")
        browser.activate("Set the date")
        browser.until("$('dialog .failure') && $('dialog input').value === '31 Marhc 2099'")
        browser.fill("dialog input", "31 March 2099")
        browser.activate("Set the date")
        browser.wait_for("until 2099-03-31")
        browser.activate("End date")
        browser.activate("Remove the date")
        eventually(lambda: "until_ms" not in member(ann, "cat"), what="the removal")

        # The warning's buttons concern only its folder.
        ann.run("create", "other", ann.dir + "-other")
        cat.run("join", ann.run("invite", "other", "--print").strip(), "--no-mount")
        end_access(ann, "cat")
        browser.activate("Overview")
        browser.activate("Give it more time")
        browser.fill("dialog input", "30d")
        browser.activate("Set the date")
        eventually(lambda: member(ann, "cat")["access"] == "limited", what="more time")
        end_access(ann, "cat")
        browser.activate("No longer used")
        browser.answer("stops being a member", "Yes")
        eventually(lambda: member(ann, "cat")["role"] == "none", what="the retirement")
        assert member(ann, "cat", "other")["role"] == "writer"
        assert not (complaints := browser.complaints()), complaints
