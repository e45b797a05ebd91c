# SPDX-License-Identifier: MIT
"""Access that ends on a date."""

import datetime
import os
import re
import time

import pytest

from devices import eventually, helper, read, write
from findings import apply_fix, examine, expect_problem, problems_in
from released import Released070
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


def shares(source, reader, name):
    write(source.path(name), name.encode())
    eventually(lambda: read(reader.path(name)) == name.encode(), what=name)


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


@pytest.mark.slow(3)
def an_older_member_is_named_and_carries_the_date(make):
    ann, cat = office(make)
    old, nas = make("old", Released070), make("nas")
    for device in old, nas:
        device.join(ann.invite())
        eventually(lambda d=device: member(ann, d.name)["connected"], what="the session")
    ann.run("until", "cat", "2w")
    assert "until they are upgraded: old\n" in ann.error and "nas" not in ann.error
    shares(nas, old, "address")
    nas.stop()
    ann.run("until", "cat", "3w")
    assert "are not connected" in ann.error or member(ann, "nas")["connected"]
    shares(ann, old, "after")
    until_ms = member(ann, "cat")["until_ms"]
    ann.stop()
    cat.stop()
    nas.start()
    eventually(lambda: member(nas, "cat")["until_ms"] == until_ms, what="the date")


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


@pytest.mark.slow(6)
def the_page_shows_and_changes_the_date(make):
    ann, _ = office(make, "--until", "2099-03-30")
    with Server(ann) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Devices")
        browser.wait_for("until 2099-03-30")
        browser.activate("cat")
        browser.activate("End date")
        browser.fill("dialog input", "31 March 2099")
        browser.activate("Set the date")
        browser.wait_for("until 2099-03-31")
        browser.activate("End date")
        browser.activate("Remove the date")
        eventually(lambda: "until_ms" not in member(ann, "cat"), what="the removal")
        assert not (complaints := browser.complaints()), complaints
