# SPDX-License-Identifier: MIT
"""Invitations that belong to the folder, labels, and the removal of a person."""

import contextlib
import json
import os
import shutil
import socket
import subprocess

import pytest

from daemons import halt
from devices import PEERFS, eventually, free_port, read, skip, write
from findings import apply_fix, problems_in
from network import Machine, Router, put_at_home, switch
from terminal import RECOVERY_OFFER, Terminal
from transcript import recipe

SERVER = "198.51.100.10"
USAGE, PARTLY, REFUSED, NO_SUCH = 2, 3, 9, 10


def members(device, folder="docs"):
    """Return the person of each present member."""
    return {p["name"]: p.get("person") for p in device.json("devices")["peers"]
            if p["folder"] == folder and p["role"] != "none"}


def invitations(device):
    return device.json("invite", "docs", "--list")["folders"][0]["invitations"]


def promote(admin, device):
    admin.run("role", device.name, "admin", "docs")
    eventually(lambda: device.status()["role"] == "admin", what="the new role")


def shares(source, reader, name):
    write(source.path(name), name.encode())
    eventually(lambda: read(reader.path(name)) == name.encode(), what=name)


def another_admin_lists_cancels_and_admits(make):
    ann, nas, hire = make("ann"), make("nas"), make("hire")
    ann.create()
    nas.join(ann.invite())
    promote(ann, nas)
    shares(nas, ann, "address")
    wanted, unwanted = ann.invite("--for", "cat"), ann.invite("--uses", "5")
    eventually(lambda: len(invitations(nas)) == 2, what="the invitations")
    halt(ann)
    nas.run("invite", "docs", "--cancel", invitations(nas)[1]["id"])
    hire.run("join", unwanted, hire.dir, "--wait", code=REFUSED)
    hire.run("join", wanted, hire.dir, "--wait")
    shares(hire, nas, "hello")
    assert not invitations(nas)
    assert "hire, belongs to cat" in nas.run("devices") and "cat/hire" in nas.run("changes")
    write(hire.path("temporary"), b"saved")
    os.rename(hire.path("temporary"), hire.path("address"))
    eventually(lambda: read(nas.path("address")) == b"saved", what="the save")
    assert nas.json("changes", nas.path("address"))["changes"][0]["person"] == "cat"


@pytest.mark.slow(5)
def revoke_offers_to_cancel_what_is_left(make):
    ann, eve = make("ann"), make("eve")
    ann.create()
    eve.join(ann.invite())
    promote(ann, eve)
    line = ann.invite("--uses", "10")
    eve.run("recovery", "--print", "docs")
    eve.invite()
    eventually(lambda: len(invitations(ann)) == 2, what="her invitation and recovery key")
    revoking = Terminal(ann, "revoke", "eve").answer("y").expect("Cancel them?")
    eventually(lambda: eve.status()["revoked"], what="the news")
    eve.run("join", line, "--wait", eve.dir, code=REFUSED)
    assert "revoked after this invitation" in eve.error
    assert "ended with their issuer" in revoking.answer("y", "y").finish()
    assert not invitations(ann) and list(members(ann)) == ["ann"]


def a_scripts_revoke_cancels_the_invitations(make):
    ann, laptop, thief = make("ann"), make("laptop"), make("thief")
    ann.create()
    laptop.join(ann.invite())
    line = ann.invite()
    assert "cancelled the invitation" in ann.run("revoke", "laptop")
    thief.run("join", line, "--wait", thief.dir, code=REFUSED)
    assert list(members(ann)) == ["ann"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("has_new_device", [False, True])
@pytest.mark.parametrize("fate", ["member", "demoted", "leave", "retire", "revoke"])
def a_leaver_loses_the_recovery_key_of_every_device(make, fate, has_new_device):
    ann, old = make("ann"), make("old")
    ann.create()
    ann.run("recovery", "--print", "docs")
    staying = members(ann)
    old.join(ann.invite("--for", "cat"))
    promote(ann, old)
    old.run("recovery", "--print", "docs")
    eventually(lambda: len(members(ann)) == 4, what="her recovery key")
    [key] = members(ann).keys() - staying.keys() - {"old"}
    if fate == "demoted":
        ann.run("role", "old", "writer")
    elif fate == "leave":
        old.run("leave", "docs")
        eventually(lambda: "old" not in members(ann), what="the news")
    elif fate != "member":
        ann.run(fate, "old")
    if has_new_device:
        make("new").join(ann.invite("--for", "cat"))
    assert ann.run("revoke", "--person", "cat").count(f"recovery key {key}.") == 1
    assert [(k["folder"], k["name"]) for k in ann.json("revoke", "--person", "cat")[
        "recovery_keys"]] == [("docs", key)]
    Terminal(ann, "revoke", "--person", "cat").answer("y", "y").finish()
    assert members(ann) == staying
    ann.run("revoke", "--person", "cat", code=NO_SUCH)


@pytest.mark.slow(5)
def a_label_gives_no_power_over_another_folder(make):
    ann, bob, pc = make("ann"), make("bob"), make("pc")
    ann.create()
    for device in bob, pc:
        device.join(ann.invite())
    promote(ann, bob)
    ann.run("create", "hr", ann.dir + "-hr")
    ann.run("umount", "hr")
    pc.run("join", ann.run("invite", "hr", "--print").strip(), "--no-mount")
    pc.run("label", "bob", "cat", code=REFUSED)
    bob.run("label", "pc", "Cat")
    eventually(lambda: members(ann)["pc"] == "Cat", what="the label")
    ann.run("revoke", "--person", "cat", code=PARTLY)
    assert 'pc is still a member of "hr"' in ann.error and "pc" not in members(ann)
    apply_fix(ann, problems_in(ann.json("status"))["revoked_elsewhere"]["fixes"][1])
    assert "revoked_elsewhere" not in problems_in(ann.json("status")) and "pc" in members(ann, "hr")
    ann.run("invite", "hr", "--print")
    ann.run("revoke", "pc", "--cancel-invitations")
    assert "0 open invitations" in ann.run("invite", "hr", "--list")


def invite_defaults_to_the_only_folder(make):
    ann = make("ann")
    ann.run("invite", "--print", code=USAGE)
    ann.create()
    assert ann.run("invite", "--print").startswith("peerfs1:")
    assert "docs: 1 open invitation" in ann.run("invite", "--list")
    assert "cancelled 1 invitation" in ann.run("invite", "--cancel", invitations(ann)[0]["id"])
    ann.run("invite", "docs", "--all", "--print", code=USAGE)
    ann.run("create", "hr", ann.dir + "-hr")
    for option in "--print", "--revoke":
        ann.run("invite", option, code=USAGE)
    assert not invitations(ann)
    assert sorted(ann.run("invite", "--list").splitlines()) == ["docs: 0 open invitations",
                                                                "hr: 0 open invitations"]


def all_folders_reach_another_person_only_after_a_question(make):
    ann, pc, nas = make("ann"), make("pc"), make("nas")
    ann.create()
    for device in pc, nas:
        device.join(ann.invite())
    ann.run("own", "nas", "yes")
    for name in "diary", "plans":
        ann.run("create", name, f"{ann.dir}-{name}")

    for options, recipient, expected in [
            (["--print", "--for", "cat"], "cat", {"plans"}),
            (["--out", ann.dir + ".txt", "--for", "cat"], "cat", {"plans"}),
            (["--to", "pc"], "pc", {"plans"}),
            (["--to", "nas,pc"], "nas,pc", {"plans"}),
            (["--to", "nas"], None, {"diary", "plans"}),
            (["--print"], None, {"docs", "diary", "plans"})]:
        typed = Terminal(ann, "invite", "--all", *options)
        while question := typed.question():
            if "Show the recovery paper now?" in question:
                typed.answer("n")
            elif options == ["--print"]:
                assert question == "Is it your own computer? [y/n] "
                typed.answer("y")
            else:
                assert question.endswith(f" with {recipient}? [y/N] ")
                typed.answer("y" if '"plans"' in question else "")
        typed.finish()
        listed = ann.json("invite", "--all", "--list")["folders"]
        assert {f["name"] for f in listed if f["invitations"]} == expected, options
        ann.run("invite", "--all", "--revoke")

    # A script is not asked, but the invitation's folders are named.
    assert ann.run("invite", "--all", "--print", "--for", "cat").count("peerfs1:") == 3
    named = ann.error.strip().removeprefix("peerfs: this invitation is for ")
    assert named.endswith(", as a writer")
    named = named.removesuffix(", as a writer")
    assert sorted(named.split(", ")) == ['"diary"', '"docs"', '"plans"']


def the_only_admin_is_offered_a_key_when_it_invites(make):
    ann, pc = make("ann"), make("pc")

    def is_offered():
        inviting = Terminal(ann, "invite", "docs", "--print", "--role", "reader")
        return RECOVERY_OFFER in inviting.answer("n").finish()

    ann.create()
    pc.join(ann.invite())
    promote(ann, pc)
    assert not is_offered()
    ann.run("role", "pc", "writer", "docs")
    assert is_offered() and not is_offered()


def an_invalid_request_to_invite_names_the_parameter(make):
    ann = make("ann")
    ann.create()
    for key, value in ("seconds", 0), ("seconds", 1 << 32), ("uses", -1):
        parameters = {"name": "docs", "role": "writer", "seconds": 60, key: value}
        request = {"method": "invite", "parameters": parameters}
        with socket.socket(socket.AF_UNIX) as control:
            control.connect(os.path.join(ann.home, "run", "ctl.sock"))
            control.sendall(json.dumps(request).encode() + b"\0")
            failure = json.loads(control.recv(4096).rstrip(b"\0"))["parameters"]
        assert (failure["exit"], failure["text"]) == (USAGE, f'the request has no valid "{key}"')
    assert not invitations(ann)


def a_subdirectory_is_not_the_folder(make):
    ann = make("ann")
    ann.create()
    part = ann.path("client")
    os.mkdir(part)
    inviting = Terminal(ann, "invite", "--print", part).answer("y")  # It is her own computer.
    inviting.expect("whole folder? [y/N]").type("\n").finish(code=1)
    for words in ("recovery", "--print"), ("role", "ann", "admin"):
        Terminal(ann, *words, part).expect("whole folder? [y/N]").type("\n").finish(code=1)
    assert not invitations(ann) and list(members(ann)) == ["ann"]
    assert ann.run("invite", part, "--print", "--with-history").startswith("peerfs1:")
    assert "whole folder" in ann.error
    ann.run("invite", ann.dir + "/", "--print")
    assert "whole folder" not in ann.error

    for contents in b"one", b"two":
        write(ann.path("outside"), contents)
        eventually(lambda: not ann.status()["files_unsealed"], what="the version")
    for words in ("gc", "--older-than", "0"), ("gc", "--force"), ("leave", "--force"):
        ann.run(*words, part, code=USAGE)
        assert "nothing was erased" in ann.error
    ann.run("restore", ann.path("outside"))
    assert read(ann.path("outside")) == b"one"


@pytest.mark.slow(20)
def a_company_of_six_behind_routers(make):
    """With the inviter's laptop off, a hire takes two commands, and a leaver takes one."""
    if not shutil.which("nft"):
        skip("needs nft")
    internet, server = switch(), make("server", Machine)
    server.plug(internet, SERVER)
    ann, *staff, laptop, desktop = (
        put_at_home(make(name, Machine), Router, internet, number) for number, name in
        enumerate(["ann", "bob", "dan", "eve", "fay", "laptop", "desktop"], 1))
    ann.create()
    ann.run("peers", "add", SERVER)
    server.run("join", ann.invite("--role", "helper"), "--wait")
    for device in staff:
        device.run("join", ann.invite("--for", device.name), device.dir, "--wait")
    bob = staff[0]
    promote(ann, bob)

    line = ann.invite("--for", "cat", "--uses", "3")
    eventually(lambda: invitations(bob) and invitations(server), what="the invitation")
    halt(ann)
    for device in laptop, desktop:
        device.run("join", line, device.dir, "--wait")
        shares(device, staff[-1], device.name)

    bob.run("revoke", "--person", "cat")
    assert not invitations(bob)
    for device in staff:
        eventually(lambda d=device: "cat" not in members(d).values(), what="the revocations")
    shares(bob, staff[-1], "secret")
    assert not any(os.path.exists(device.path("secret")) for device in (laptop, desktop))


@pytest.mark.slow(5)
def a_later_admin_is_found_on_the_local_network(make):
    """The invitation has only its issuer's address."""
    lan = switch()
    ann, nas, hire = (make(name, Machine) for name in ("ann", "nas", "hire"))
    for number, device in enumerate((ann, nas, hire), 1):
        device.plug(lan, f"192.168.1.{number}")
    ann.create()
    line = ann.invite("--uses", "2")
    nas.join(line)
    promote(ann, nas)
    halt(ann)
    hire.run("join", line, hire.dir, "--wait")
    shares(hire, nas, "hello")


def follow(device, start, **variables):
    """Run a recipe of docs/teams.md in a home directory, and return that directory."""
    home = device.dir + "-home"
    os.makedirs(home, exist_ok=True)
    path = os.path.dirname(PEERFS) + ":" + os.environ["PATH"]
    subprocess.run(["sh", "-ec", recipe(start)], cwd=home, check=True, stdin=subprocess.DEVNULL,
                   env=dict(device.environ, HOME=home, PATH=path, **variables))
    return home


@pytest.mark.slow(5)
def recipes_for_a_contractor_and_a_runner(make):
    ann, dan, runner = make("ann"), make("pc"), make("runner")
    ann.folder_name = "team"
    ann.create()
    os.mkdir(ann.path("logo"))
    os.mkdir(ann.dir + "-home")
    os.symlink(ann.dir, ann.dir + "-home/team")
    home = follow(ann, "peerfs invite ~/team/logo")
    dan.run("join", "--file", home + "/invitation", "--no-mount")
    assert members(dan, "logo-shared")["pc"] == "dan" and list(members(ann, "team")) == ["ann"]
    ann.run("revoke", "dan")
    eventually(lambda: list(members(ann, "logo-shared")) == ["ann"], what="his removal")

    os.mkdir(ann.path("assets"))
    follow(runner, "peerfs join", INVITATION=ann.invite("--role", "reader", "--for", "ci"))
    for job in b"one", b"two":
        write(ann.path("assets", "input"), job)
        ann.run("wait", "team", "--pushed")
        assert read(follow(runner, "peerfs wait") + "/assets/input") == job
    runner.run("umount", "team")


@contextlib.contextmanager
def listening(port, *command):
    with subprocess.Popen(command, stdin=subprocess.DEVNULL) as process:
        try:
            eventually(lambda: not socket.create_connection(("127.0.0.1", port)).close())
            yield
        finally:
            process.kill()


@pytest.mark.slow(5)
def recipe_for_a_proxy(make):
    """Both devices announce a closed port, so the tunnel is their only path."""
    if not (shutil.which("socat") and shutil.which("tinyproxy")):
        skip("needs socat and tinyproxy")
    vps, pc = make("vps"), make("pc")
    for device in vps, pc:
        device.run("config", "set", "device.announce", f"127.0.0.1:{free_port()}")
    vps.create()
    settings = os.path.join(pc.home, "tinyproxy.conf")
    write(settings, b"Port 3128\nListen 127.0.0.1\nTimeout 600\nMaxClients 50\n")
    tunnel, join = (recipe("socat").replace("proxy.example.org", "127.0.0.1")
                    .replace("vps.example.org:443", f"127.0.0.1:{vps.port}").splitlines())
    words = {'"$INVITATION"': vps.invite(), "~/team": pc.dir}
    with listening(3128, "tinyproxy", "-d", "-c", settings), listening(4443, *tunnel.split()[:-1]):
        pc.run(*(words.get(word, word) for word in join.split()[1:]))
        shares(pc, vps, "out")
        shares(vps, pc, "in")
