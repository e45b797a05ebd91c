# SPDX-License-Identifier: MIT
"""A team sees who is behind, and a conflict alerts only the people whom it concerns."""

import os
import re
import subprocess

import pytest

from devices import eventually, helper, read, same, write
from findings import expect_problem, problems_in
from notifications import Desktop
from papers import create
from terminal import Terminal
from web_layout import PHONE, look, shows
from webpage import Browser, Listener, Server

ALL = "has all changes known here"
UNSENT = "it may have work that it has not sent"


@helper
def team(make, **people):
    """Return the admin ann, and a computer for each name, which belongs to the given person."""
    ann = make("ann")
    ann.create()
    others = [make(name) for name in people]
    for device, person in zip(others, people.values()):
        device.run("join", ann.invite("--for", person), device.dir, "--on-demand")
    return ann, *others


def listing(device):
    """Return the lines of "peers" without addresses and times."""
    text = re.sub(r" at \S+, direct", "", device.run("peers"))
    return re.sub(r", last seen [^;]+", ", last seen", text).splitlines()


def member(device, name):
    return next(peer for peer in device.json("peers")["peers"] if peer["name"] == name)


@pytest.mark.slow(5)
def peers_and_the_page_show_who_is_behind(make):
    ann, desk, pad, mac = team(make, desk="cat", pad="bob", mac="cat")
    desk.run("keep", "docs", "all")
    write(ann.path("large"), os.urandom(300_000))
    eventually(lambda: listing(ann) == [
        "Computers without a person's name", "  ann, admin, this computer",
        "bob", f"  pad, writer, connected; {ALL}",
        "cat", f"  desk, writer, full copy, connected; {ALL}", f"  mac, writer, connected; {ALL}"])

    # The mac meets only the desk, which tells ann later.
    ann.go_offline()
    pad.go_offline()
    write(desk.path("news"), b"news")
    same(desk, mac)
    mac.run("keep", "docs", "all")  # A keeper confirms at once what it has.
    desk.run("wait", "docs", "--copies", "1")
    eventually(lambda: ", full copy, connected; " + ALL in listing(desk)[-1], what="the promise")
    mac.stop()
    ann.run("resume")
    eventually(lambda: listing(ann)[3::3] == [
        "  pad, writer, not connected, last seen; behind: it has not confirmed all changes; "
        + UNSENT, f"  mac, writer, full copy, not connected, last seen; {ALL}; {UNSENT}"])
    told = member(ann, "mac")
    assert told["last_contact_ms"] > told["last_seen_ms"]

    with Server(ann) as server, Browser() as browser:
        browser.resize(PHONE, 800)
        browser.open(server.url)
        browser.activate("Computers and the recovery paper")
        shows(browser, ".group > h2", ["bob", "cat", "Recovery", "Connections"])
        shows(browser, ".computer .badge.warning", ["behind"])
        browser.wait_for("Has all changes known here. It may have work that it has not sent.")
        look(browser, "behind")


def a_paused_computer_calls_nobody_behind(make):
    ann, pad = team(make, pad="bob")
    same(ann, pad)
    ann.go_offline()
    write(ann.path("news"), b"news")
    eventually(lambda: member(ann, "pad")["progress"] != "complete", what="her change")
    assert listing(ann)[-1].endswith("; it is not known what it has; " + UNSENT)


def the_founder_is_told_how_to_get_a_name(make):
    pc = make("pc")
    pc.create()
    write(pc.path("news"), b"news")
    for words in ("changes", "docs", "--device", "ann"), ("revoke", "ann"):
        pc.run(*words, code=10)
        assert "peerfs label DEVICE PERSON" in pc.error
    pc.run("label", "pc", "ann")
    eventually(lambda: "news" in pc.run("changes", "docs", "--device", "ann"))


def alerts(device):
    """Return the texts about conflicts in the status."""
    problems = problems_in(device.json("status"))
    return [problems[key]["text"] for key in ("conflicts", "others_conflicts") if key in problems]


@pytest.mark.slow(6)
def a_conflict_alerts_its_authors(make):
    ann, pad, desk, mac = devices = team(make, pad="bob", desk="cat", mac="cat")
    subprocess.check_call("mkdir dir; ln -s x link; echo 0 | tee dir/a edited kept twice own",
                          shell=True, cwd=ann.dir, stdout=subprocess.DEVNULL)
    same(*devices)
    desktop = Desktop(ann)
    with desktop.login() as stream:
        stream.expect("watching")
        pad.go_offline()
        for device, script in (
                (pad, "echo 1 | tee edited kept name dir/new; mv twice one; mv link taken"),
                (desk, "echo 2 | tee edited name; rm -r kept dir; mv twice two; mkdir taken")):
            subprocess.check_call(script, shell=True, cwd=device.dir, stdout=subprocess.DEVNULL)
        pad.run("resume")
        same(*devices)
        for device in pad, desk, mac:
            assert alerts(device) == ["6 conflicts need to be resolved"]
        assert alerts(ann) == ["6 conflicts between the edits of bob and cat"]
        assert ann.status()["conflicts"] == 6 and "conflict" not in ann.status()["verdict_text"]
        listed = ann.run("conflicts")
        assert listed.count("between the edits of bob and cat.") == 6
        assert not re.search("^ +theirs", listed, re.MULTILINE)
        stream.expect("edited twice, by bob and cat")
        expect_problem(ann, "others_conflicts", notifications=False)

        pad.go_offline()
        write(pad.path("own"), b"bob")
        write(ann.path("own"), b"ann")
        pad.run("resume")
        eventually(lambda: any("own" in text for text in desktop.shown()), what="the notification")
        assert [line for text in desktop.shown() for line in text.splitlines()
                if re.search("edited|kept|name|twice|dir|taken", line) and "own" not in line] == []
    same(*devices)
    assert alerts(mac) == ["6 conflicts need to be resolved",
                           "1 conflict between the edits of ann and bob"]
    ann.run("revoke", "pad", "docs")
    assert alerts(ann) == ["7 conflicts need to be resolved"]


@pytest.mark.slow(3)
def a_side_from_a_gateway_alerts_the_admins(make):
    ann, pad, desk = devices = team(make, pad="bob", desk="cat")
    with Listener(desk, "--uploads") as gateway:
        assert gateway.put("docs/edited", b"phone") == 201
        same(*devices)
        pad.go_offline()
        assert gateway.put("docs/upload", b"phone") == 201
    write(desk.path("edited"), b"cat")  # This version is no longer the gateway's.
    for name in "upload", "edited":
        write(pad.path(name), b"bob")
    pad.run("resume")
    same(*devices)
    assert alerts(ann) == ["1 conflict needs to be resolved",
                           "1 conflict between the edits of bob and cat"]


@pytest.mark.slow(4)
def a_side_from_a_guest_alerts_the_admins(make):
    ann, pad, desk, mac = devices = team(make, pad="bob", desk="cat", mac="dan")
    ann.run("role", "pad", "admin")
    os.mkdir(ann.path("acme"))
    for name in "brief", "logo":
        write(ann.path("acme", name), b"first")
    fred = make("thinkpad")
    invitation = ann.run("invite", ann.path("acme"), "--guest", "--print", "--for", "fred").strip()
    fred.run("join", invitation, fred.dir, "--keep", "--name", "docs")
    eventually(lambda: read(fred.path("brief")) == read(fred.path("logo")) == b"first")
    same(*devices)
    fred.go_offline()
    write(fred.path("brief"), b"fred")
    for name in "brief", "logo":
        write(desk.path("acme", name), b"cat")
    eventually(lambda: ann.json("versions", "acme-shared/logo")["versions"][0]["size"] == 3)
    write(fred.path("logo"), b"fred")  # The later edit keeps the name in his folder.
    fred.run("resume")
    note = "2 conflicts between the edits of cat and fred (through ann)"
    eventually(lambda: alerts(mac) == [note])
    for device in ann, pad, desk:
        eventually(lambda: alerts(device) == ["2 conflicts need to be resolved"])


def a_team_is_told_what_it_did(make):
    ann, laptop, bob = make("ann"), make("laptop"), make("bob")
    ann.create()
    paper = ann.run("recovery", "--print", "--paper")
    ann.run("recovery", "--print", "--owner", "docs", typed=paper)
    assert ann.json("status")["paper"]["replaced_in"] == "docs"
    invitation = ann.invite("--for", "bob", "--role", "reader")
    assert 'this invitation is for "docs", as a reader' in ann.error
    bob.join(invitation)
    plan = Terminal(ann, "create", "logo", os.path.join(ann.home, "logo"))
    assert "uses your recovery paper" in (text := " ".join(plan.plan().split()))
    assert "recovery --paper" not in text
    plan.answer("n").finish(1)

    laptop.join(ann.invite())
    create(ann, "plans")
    ann.run("invite", "plans", "--to", "laptop")
    assert "sent to laptop" in ann.run("invite", "--list")
    assert ('cancelled the invitation to "plans" for laptop. To send it again, run: '
            'peerfs invite plans '
            "--to laptop") in ann.run("invite", "--all", "--revoke")

    for device, is_told in (bob, False), (laptop, True):
        ann.run("revoke", device.name, "docs")
        eventually(lambda: device.status()["revoked"], what="the revocation")
        assert ("use the recovery paper" in device.run("status", code=None)) == is_told
