# SPDX-License-Identifier: MIT
"""Revoking a lost computer or replacing the paper takes no personal file from its owner."""

import ctypes
import ctypes.util
import hashlib
import itertools
import os
import re
import shlex
import subprocess

import pytest

import papers
import traces
from devices import PEERFS, eventually, helper, read, write
from setting_up import start_pairing
from terminal import Terminal

ROOT_ATTRS = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "root_attrs")
NO_SUCH = 10


def readers(device):
    return set(device.json("why", device.path(".env.any"))["personal"].get("readers", []))


def deliver(author, *others):
    mark = os.urandom(8)
    write(author.path("last"), mark)
    for other in others:
        eventually(lambda o=other: read(o.path("last")) == mark, what="the last change")


def print_paper(device, name, *options):
    path = f"{device.home}/{name}"
    write(path, device.run("recovery", "--print", *options).encode())
    return path


def pair(inviter, joiner):
    inviting, joining = start_pairing(inviter, joiner, ["docs"], [joiner.dir])
    joining.accept_defaults().finish()
    inviting.finish()


@helper
def household(make, key=("--paper",)):
    """Return a laptop, the desktop and the NAS that it has paired, and the key that it printed."""
    laptop, desk, nas, bob = make("laptop"), make("desk"), make("nas"), make("bob")
    laptop.create()
    paper = print_paper(laptop, "paper", *key)
    pair(laptop, desk)
    pair(laptop, nas)
    bob.join(laptop.invite("--for", "bob", "--with-history"))
    wanted = {"laptop", "desk", "nas", papers.name_of(read(paper).decode())}
    for device in laptop, desk, nas:
        eventually(lambda d=device: d.status()["has_colleagues"], what="the colleague")
        eventually(lambda d=device: readers(d) == wanted - {d.name}, what="the readers")
    bob.stop()
    return laptop, desk, nas, paper


def fetch(device, name, writer, *options):
    """Return the newest copy of a computer's file that can be opened, or None."""
    device.run("restore", device.path(name), "--from", writer, "--at", "now", "--to", device.home,
               *options, code=None)
    if device.code:
        return None
    contents = read(f"{device.home}/{name}")
    os.unlink(f"{device.home}/{name}")
    return contents


def store_wrong_keys(device, paper):
    """Pass a wrong key for each copy on to a paper, as any writer can."""
    name = papers.name_of(read(paper).decode())
    key, = (peer["device"] for peer in device.json("devices")["peers"] if peer["name"] == name)
    command = [ROOT_ATTRS, traces.store_of(device)]
    device.stop()
    lines = subprocess.check_output(command, env=device.environ, text=True).splitlines()
    entries = b"".join(hashlib.blake2b(bytes.fromhex(line.split(" ")[1]), digest_size=32).digest() +
                       bytes(32) for line in lines if ".copy." in line)
    sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
    public, box = ctypes.create_string_buffer(32), ctypes.create_string_buffer(len(entries) + 48)
    assert entries and sodium.sodium_init() >= 0
    assert sodium.crypto_sign_ed25519_pk_to_curve25519(public, bytes.fromhex(key)) == 0
    assert sodium.crypto_box_seal(box, entries, ctypes.c_ulonglong(len(entries)), public) == 0
    for place in "0z":  # These come before and after the right key.
        subprocess.check_output([*command, "peerfs.personal.unlock." + place, box.raw.hex()],
                                env=device.environ)
    device.start()


@helper
def recover(make, at, paper, name="spare"):
    spare = make(name)
    spare.run(*papers.restoring(spare, at, read(paper).decode()))
    deliver(at, spare)
    return spare


@pytest.mark.slow(6)
@pytest.mark.parametrize("key", ["--paper", "--owner"])
def a_revocation_takes_no_copy_from_the_paper_or_the_nas(make, key):
    laptop, desk, nas, paper = household(make, [key] if key == "--paper" else [key, "docs"])
    for name in ".env", ".env.gone":
        write(desk.path(name), b"before")
    laptop.kill()
    revoking = Terminal(desk, "revoke", "laptop").answer("y")
    assert "Do you have the recovery paper" in revoking.question()
    assert "later saves of your personal files" in " ".join(revoking.answer("").finish().split())
    assert not readers(desk)
    desk.stop()
    desk.start()
    os.unlink(desk.path(".env.gone"))  # That seals its copy again.
    write(desk.path(".env"), b"after")  # A thief may have the paper or the NAS.
    assert "personal_at_risk" in desk.status()
    deliver(desk, nas)
    desk.kill()

    spare = recover(make, nas, paper)
    for name in ".env", ".env.gone":
        assert fetch(nas, name, "desk") == b"before"
        assert fetch(spare, name, "desk", "--paper", paper) == b"before"


def advice(device):
    """Return the commands for the personal files without a reader, as lists of arguments."""
    problems = [p for p in device.status()["problems"] if "personal file" in p["text"]]
    assert all(p["text"].startswith("only this computer can open new saves") for p in problems)
    return [fix["command"].split()[1:] for p in problems for fix in p["fixes"]]


def confirm_as_advised(device, paper):
    # Until the other computer has heard of the revocation, the first advice is to answer for it.
    eventually(lambda: advice(device) and advice(device)[0][0] != "own", what="the warning")
    command = advice(device)[0]
    assert command == ["recovery", "--paper"]
    assert papers.name_of(read(paper).decode()) in device.run("why", device.path(".env"))
    assert "--print" not in device.run("why", device.path(".env"))
    device.run(*command, typed=read(paper).decode())


@pytest.mark.slow(6)
@pytest.mark.parametrize("way", ["kept", "owner_key", "renewed", "lost"])
def the_advice_after_a_revocation_ends_with_every_computer_safe(make, way):
    laptop, desk, nas, paper = household(make, ["--owner", "docs"] if way == "owner_key" else
                                         ["--paper"])
    for device in desk, nas:
        write(device.path(".env"), b"before")
    laptop.kill()
    desk.run("revoke", "laptop", "--yes")
    deliver(desk, nas)
    if way == "lost":
        paper = f"{desk.home}/new"
        write(paper, desk.run(*advice(desk)[-1]).encode())
        eventually(lambda: nas.status().get("other_owner_keys"), what="the new paper")
        assert not any("--print" in command for command in advice(nas))
        trust, = (fix["command"] for p in nas.status()["problems"] for fix in p["fixes"]
                  if "--trust" in fix["command"])
        nas.run(*trust.split()[1:])
    else:
        confirm_as_advised(desk, paper)
    confirm_as_advised(nas, paper)
    if way == "renewed":  # The desktop does not take a paper from the NAS.
        paper = print_paper(nas, "new", "--paper", "--file", paper)
        confirm_as_advised(desk, paper)
    for device in desk, nas:
        assert readers(device) == {papers.name_of(read(paper).decode())}
        assert not advice(device)
        write(device.path(".env"), device.name.encode())
        assert "personal_at_risk" not in device.status()
    deliver(desk, nas)
    desk.kill()

    spare = recover(make, nas, paper)
    for writer in "desk", "nas":
        assert fetch(spare, ".env", writer, "--paper", paper) == writer.encode()


@pytest.mark.slow(5)
@pytest.mark.parametrize("doubt", ["shared", "disowned"])
def the_words_confirm_a_received_paper_that_owns_nothing(make, doubt):
    ann, bob, nas = make("ann"), make("bob"), make("nas")
    ann.create()
    for device in bob, nas:
        device.join(ann.invite("--for", "bob", "--with-history"))
        ann.run("role", device.name, "admin")
        eventually(lambda d=device: d.status()["has_colleagues"], what="the colleague")
    deliver(ann, bob, nas)
    write(bob.path(".env"), b"key")
    paper = print_paper(bob, "paper", "--paper")
    papers.make_own(bob, nas)
    eventually(lambda: papers.paper_of(nas), what="the paper")
    if doubt == "shared":
        nas.run("config", "set", "device.keep_offers", nas.home)
        make("eve").join(ann.invite("--for", "eve", "--with-history"))  # a remaining colleague
        deliver(ann, nas)
        papers.make_own(ann, nas)
    else:
        nas.run("own", "bob", "no")
    write(nas.path(".env"), b"key")
    eventually(lambda: ["recovery", "--paper"] in advice(nas), what="the warning")
    nas.run("recovery", "--paper", typed=read(paper).decode())
    assert readers(nas) == {papers.name_of(read(paper).decode())}


@pytest.mark.slow(5)
def a_no_and_a_new_paper_take_the_copies_from_doubted_readers(make):
    laptop, desk, nas, paper = household(make)
    write(desk.path(".env"), b"before")
    laptop.kill()
    desk.run("revoke", "laptop", "--yes")
    desk.run("own", "nas", "no")
    new = print_paper(desk, "new", "--paper", "--replace")
    deliver(desk, nas)
    assert fetch(nas, ".env", "desk") is None
    assert fetch(nas, ".env", "desk", "--paper", paper) is None
    assert fetch(nas, ".env", "desk", "--paper", new) == b"before"


@pytest.mark.slow(6)
@pytest.mark.parametrize("is_revoked", [True, False])
def a_new_paper_opens_the_files_of_a_lost_computer(make, is_revoked):
    laptop, desk, nas, _ = household(make)
    write(laptop.path(".env"), b"laptop's")
    deliver(laptop, desk)
    laptop.kill()
    nas.stop()
    if is_revoked:
        desk.run("revoke", "laptop", "--yes")
    new = print_paper(desk, "new", "--paper", "--replace")
    assert "cannot open" not in desk.error
    store_wrong_keys(desk, new)

    spare = recover(make, desk, new)
    desk.kill()
    assert not os.listxattr(spare.dir) and not os.path.exists(spare.path(".env"))
    spare.run("restore", spare.path(".env"), code=None)  # A thief may have written the copy.
    assert spare.code and "--from laptop" in spare.error
    assert fetch(spare, ".env", "laptop", "--paper", new) == b"laptop's"


@pytest.mark.slow(5)
def a_later_computer_needs_the_old_paper_to_pass_the_files_on(make):
    laptop, desk, nas, paper = household(make)
    write(laptop.path(".env"), b"laptop's")
    deliver(laptop, desk)
    laptop.kill()
    nas.stop()
    Terminal(desk, "revoke", "laptop").answer("y", "y").finish()
    later = make("later")
    pair(desk, later)
    eventually(lambda: papers.paper_of(later), what="the paper")
    deliver(desk, later)
    desk.kill()

    asking = Terminal(later, "recovery", "--print", "--paper", "--replace")
    asking.expect(lambda text: "keep the old paper" in " ".join(text.split()))
    asking.process.kill()
    new = print_paper(later, "new", "--paper", "--file", paper)
    spare = recover(make, later, new)
    assert fetch(spare, ".env", "laptop", "--paper", new) == b"laptop's"


@helper
def writers(make, *names):
    """Return a colleague who owns the folder, and the computers of Eve, who is a writer."""
    ann, own = make("ann"), [make(name) for name in names]
    ann.create()
    print_paper(ann, "owner", "--owner", "docs")
    for device in own:
        device.join(ann.invite("--for", "eve", "--with-history"))
    deliver(ann, *own)
    for one, other in itertools.combinations(own, 2):
        papers.make_own(one, other)
    for device in own:
        await_readers(device, *(other.name for other in own if other is not device))
    return ann, *own


def await_readers(device, *names):
    eventually(lambda: readers(device) == set(names), what=f"the readers of {device.name}")


def name_in(paper):
    return papers.name_of(read(paper).decode())


@helper
def rejoin(make, ann, *lost):
    for device in lost:
        ann.run("revoke", device.name, "--yes")
    new = make("new")
    new.join(ann.invite("--for", "eve", "--with-history"))
    deliver(ann, new)
    return new


@pytest.mark.slow(5)
@pytest.mark.parametrize("admin", [None, "laptop", "desk"])
def a_writers_paper_opens_the_files_of_both_computers(make, admin):
    ann, laptop, desk = writers(make, "laptop", "desk")
    make("former").join(ann.invite("--for", "former"))
    ann.run("revoke", "former", "--yes")  # That casts no doubt on her paper.
    if admin:
        ann.run("role", admin, "admin")
    deliver(ann, laptop, desk)
    papers.make_own(laptop, desk)
    first = print_paper(laptop, "first", "--paper")
    await_readers(desk, "laptop", name_in(first))
    desk.run("create", "later", desk.dir + "-later", "--paper", code=0 if admin == "laptop" else 9)
    paper = first
    if admin != "laptop":
        paper = print_paper(laptop, "paper", "--paper", "--file", first)
        await_readers(desk, "laptop", name_in(paper))
    laptop.kill()
    write(desk.path(".env"), b"desk's")
    deliver(desk, ann)
    desk.kill()

    new = rejoin(make, ann, laptop, desk)
    assert fetch(new, ".env", "desk", "--paper", paper) == b"desk's"


@pytest.mark.slow(5)
def the_paper_of_a_revoked_writer_reads_no_later_save_until_it_is_confirmed(make):
    ann, laptop, desk, nas = writers(make, "laptop", "desk", "nas")
    paper = print_paper(laptop, "paper", "--paper")
    await_readers(desk, "laptop", "nas", name_in(paper))
    write(desk.path(".env"), b"before")
    laptop.kill()
    ann.run("revoke", "laptop", "--yes")
    await_readers(desk, "nas")
    write(desk.path(".env"), b"after")
    deliver(desk, ann)
    new = rejoin(make, ann)
    assert fetch(new, ".env", "desk", "--paper", paper) == b"before"

    problem, = (p for p in desk.status()["problems"] if name_in(paper) in p["text"])
    desk.run(*problem["fixes"][0]["command"].split()[1:], typed=read(paper).decode())
    assert not any(name_in(paper) in p["text"] for p in desk.status()["problems"])
    deliver(desk, new)
    assert fetch(new, ".env", "desk", "--paper", paper) == b"after"


@pytest.mark.slow(4)
def an_admin_who_gives_her_paper_no_folder_gets_one(make):
    ann, laptop, desk = writers(make, "laptop", "desk")
    ann.run("role", "laptop", "admin")
    deliver(ann, laptop)
    asking = Terminal(laptop, "recovery", "--print", "--paper")
    assert "Add your recovery paper to it?" in asking.question()
    asking.answer("n").expect(lambda text: "Type these words" in text)
    asking.process.kill()
    paper = print_paper(laptop, "paper", "--paper")
    assert "owns no folder yet" in laptop.error
    assert name_in(paper) not in papers.members(laptop, "docs")
    for device, other in (laptop, "desk"), (desk, "laptop"):
        await_readers(device, other, name_in(paper))


@pytest.mark.slow(5)
def each_of_two_papers_opens_a_later_save(make):
    ann, laptop, desk = writers(make, "laptop", "desk")
    laptop.stop()
    print_paper(desk, "paper", "--paper")
    desk.stop()
    laptop.start()
    paper = print_paper(laptop, "paper", "--paper")
    desk.start()
    new = rejoin(make, ann)
    for contents in b"first", b"second":  # The first may arrive with the new member.
        write(desk.path(".env"), contents)
        eventually(lambda c=contents: fetch(new, ".env", "desk", "--paper", paper) == c,
                   what="the key that the laptop passes on")


def printed_commands(output):
    """Return the computers and the commands with which a recovery ends."""
    found = re.findall(r'^if "(.*)" was your computer.*: peerfs (restore .*)\n', output, re.M)
    assert all("--from" in line for line in output.splitlines()[::-1][:len(found)])
    return [(name, shlex.split(command)) for name, command in found]


@pytest.mark.slow(6)
def a_recovery_prints_the_commands_that_restore_the_files(make):
    laptop, desk, nas, paper = household(make)
    write(nas.path(".env.gone"), b"nas")
    os.unlink(nas.path(".env.gone"))
    os.mkdir(nas.path("old"))
    write(nas.path("old/.env"), b"nas")
    deliver(nas, laptop)
    os.rmdir(laptop.path("old"))
    deliver(laptop, nas)
    words = read(paper).decode()
    early = make("early")
    assert "--from" not in early.run(*papers.restoring(early, nas, words))
    early.kill()
    write(desk.path(".env"), b"desk")
    deliver(desk, laptop, nas)
    for name in ".env", ".env.local":
        write(laptop.path(name), b"laptop")
    deliver(laptop, nas)
    for device in laptop, desk:
        device.kill()

    spare = make("spare")
    commands = printed_commands(spare.run(*papers.restoring(spare, nas, words)))
    assert [name for name, _ in commands] == ["laptop", "desk"]
    assert not os.path.exists(spare.path(".env"))
    outputs = [spare.run(*command) for _, command in commands]
    assert read(spare.path(".env")) == read(spare.path(".env.local")) == b"laptop"
    assert f"kept {spare.path('.env')}" in outputs[1]


@pytest.mark.slow(5)
def a_recovery_names_a_labelled_computer_but_no_colleague(make):
    ann, laptop = writers(make, "laptop")
    make("bob").join(ann.invite("--for", "bob"))
    ann.run("label", "ann", "ann")
    ann.run("role", "laptop", "admin")
    deliver(ann, laptop)
    paper = print_paper(laptop, "paper", "docs")
    ann.run("own", "laptop", "yes")  # She then seals for that key too.
    await_readers(ann, name_in(ann.home + "/owner"), name_in(paper))
    write(ann.path(".env.anns"), b"ann")
    write(laptop.path(".env"), b"laptop")
    deliver(laptop, ann)
    laptop.kill()

    spare, words = make("spare"), read(paper).decode()
    (name, command), = printed_commands(spare.run(*papers.restoring(spare, ann, words)))
    assert name == "laptop"
    spare.run(*command)  # The recovery has had the paper.
    assert read(spare.path(".env")) == b"laptop"
    spare.run("restore", spare.path(".env.anns"), "--from", "ann", code=NO_SUCH)
    assert "--paper" in spare.error
