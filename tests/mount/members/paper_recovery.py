# SPDX-License-Identifier: MIT
"""A recovery forgives slips and wrong addresses, and changes only what the user has decided."""

import os
import re

import pytest

from devices import eventually, helper, read, write
from papers import create, members, owners, restoring, share
from setting_up import ASKS_FOR_WORDS, page_in, recovery_words
from terminal import Terminal

PARTLY, TIME = 3, 7


@helper
def words_of(paper):
    return re.findall("[a-z]+", re.sub("#.*", "", paper))


@helper
def two_folders(make):
    """Return a desktop whose short paper has "docs" as its first folder, and that paper."""
    desk = make("desk")
    create(desk, "docs")
    paper = desk.run("recovery", "--print", "--paper", "--short")
    create(desk, "pics", "--paper")
    return desk, paper


@helper
def places(device):
    return {f["name"]: os.path.relpath(f["mount"], device.dir)
            for f in device.json("status")["folders"]}


def bare_words_with_a_slip_put_the_first_folder_on_dir(make):
    desk, paper = two_folders(make)
    words = words_of(paper)
    assert len(words) == 24 and "0.8.0 or later" in paper
    missing = next(k for k in range(9, 24) if words[k] != words[k - 1])
    del words[missing]
    new = make("new")
    os.mkdir(new.dir)
    said = new.run(*restoring(new, desk, " ".join(word[:3] for word in words), new.path("Letters")),
                   "--name", "work", "--store", new.home + "-store")
    assert f"corrected word {missing + 1}: it was missing" in new.error
    assert places(new) == {"work": "Letters", "pics": "pics"}
    assert os.path.isdir(new.home + "-store/packs") and "--without DEVICE" in said


@pytest.mark.slow(2)
@pytest.mark.parametrize("has_title, given, expected", [
    (True, "all", {"docs": "all", "pics": "pics"}),
    (False, "Pics", {"docs": "docs", "pics": "Pics"}),
    (False, ".", {"docs": "docs", "pics": "pics"})])
def dir_may_be_a_parent_or_another_folder(make, has_title, given, expected):
    desk, paper = two_folders(make)
    new = make("new")
    os.mkdir(new.dir)
    write(new.path(".profile"), b"")
    words = paper if has_title else " ".join(words_of(paper))
    for _ in "first", "repeated":
        new.run(*restoring(new, desk, words, new.path(given)))
        assert places(new) == expected


@pytest.mark.slow(2)
def without_a_name_store_is_the_parent_of_all_stores(make):
    desk, paper = two_folders(make)
    new = make("new")
    os.mkdir(new.dir)
    disk = new.home + "-disk"
    new.run(*restoring(new, desk, " ".join(words_of(paper)), new.path("Letters")), "--store", disk)
    assert places(new) == {"docs": "Letters", "pics": "pics"}
    assert [new.status(name)["store"] for name in ("docs", "pics")] == [
        disk + "/docs", disk + "/pics"]


@pytest.mark.slow(2)
def the_words_are_typed_once(make):
    desk, paper = two_folders(make)
    new, stranger = make("new"), make("stranger")
    stranger.create()
    words = words_of(paper)
    right, words[20] = words[20], "xylophone"
    os.mkdir(new.dir)
    run = Terminal(new, "recovery", "--restore", new.path("docs"), "--at", "127.0.0.1:9")
    run.expect("nothing answers at 127.0.0.1:9").expect("Enter to stop: ")
    assert "Line 1" not in run.text
    run.type(f"127.0.0.1:{stranger.port}\n")
    for line in range(3):
        run.expect(f"Line {line + 1} of the recovery paper")
        run.type(" ".join(words[8 * line:8 * line + 8]) + "\n")
    run.expect("Enter if there is none: ").type("\n").expect("lists no folder for these words")
    assert f'Word 21 is "{right}"' in run.text and "Line 4" not in run.text
    run.type(f"127.0.0.1:{desk.port}\n").accept_defaults().finish()
    assert places(new) == {"docs": "docs", "pics": "pics"}
    new.run(*restoring(new, stranger, paper), code=TIME)


@pytest.mark.slow(2)
def a_replaced_key_on_the_page_is_no_failure(make):
    desk, new = make("desk"), make("new")
    for name in "docs", "pics":
        create(desk, name)
    page = "".join(desk.run("recovery", "--print", "--owner", name) for name in ("pics", "docs"))
    desk.run("recovery", "--paper", typed=page)
    desk.run("recovery", "--paper", "pics", typed=page)
    assert len(set(owners(desk).values())) == 1
    new.run(*restoring(new, desk, page))
    assert set(owners(new)) == {"docs", "pics"} and "not restored" not in new.error


@pytest.mark.slow(3)
def a_typed_paper_is_short(make):
    """That holds also while a member is off.  A script must ask for the short form."""
    desk, nas = make("desk"), make("nas")
    create(desk, "docs")
    share(desk, nas, "docs")
    desk.run("own", "nas", "yes")
    write(desk.dir + "-docs/file", b"x")
    eventually(lambda: read(nas.dir + "-docs/file") == b"x")
    nas.stop()
    run = Terminal(desk, "recovery", "--print", "--paper").expect(ASKS_FOR_WORDS)
    paper = page_in(run.type(recovery_words(run.text) + "\n").finish())
    assert len(words_of(paper)) == 24
    assert len(words_of(desk.run("recovery", "--print", "--paper", typed=paper))) == 68


@pytest.mark.slow(2)
def a_short_paper_exports_a_members_store_but_not_a_helpers(make):
    desk, paper = two_folders(make)
    vps = make("vps")
    share(desk, vps, "pics", "helper")
    write(desk.dir + "-pics/photo", b"jpeg")
    desk.run("keep", "pics", "all", "--helper", "vps")
    desk.run("wait", "pics", "--helper")
    for device, code in (desk, 0), (vps, PARTLY):
        device.stop()
        device.run("export", "pics", device.dir + "-out", "--recovery-key", "-", typed=paper,
                   code=code)
    assert read(desk.dir + "-out/photo") == b"jpeg"
    assert "peerfs recovery --restore --at" in vps.error


@pytest.mark.data_loss
@pytest.mark.slow(4)
@pytest.mark.parametrize("has_left", [False, True])
def a_recovery_at_home_leaves_the_firm_alone(make, has_left):
    """The firm has hired somebody while her NAS was off."""
    desk, paper = two_folders(make)
    nas, bob, dan, new = make("nas"), make("bob"), make("dan"), make("new")
    for folder in "docs", "pics":
        share(desk, nas, folder)
    share(desk, bob, "pics", "admin")
    eventually(lambda: "bob" in members(nas, "pics"))
    for name in ["desk", "nas"] if has_left else []:
        bob.run("retire", name, "--force")
        eventually(lambda n=name: n not in members(nas, "pics"), what="the retirement")
    for device in desk, nas:
        device.stop()
    share(bob, dan, "pics")
    bob.stop()
    dan.stop()
    nas.start()
    new.run(*restoring(new, nas, paper), *(["--without", "desk"] if has_left else []))
    assert ('left out "pics"' in new.error) == has_left
    assert set(owners(new)) == ({"docs"} if has_left else {"docs", "pics"})
    assert ("desk" in members(nas, "docs")) != has_left
    bob.run("daemon", "start")
    if not has_left:
        eventually(lambda: "new" in members(bob, "pics"), what="the recovered computer")
    assert "dan" in members(bob, "pics")


@helper
def firm(make):
    """Her desktop and NAS have both folders, and Bob is an admin of "pics"."""
    desk, paper = two_folders(make)
    nas, bob, new = make("nas"), make("bob"), make("new")
    for folder in "docs", "pics":
        share(desk, nas, folder)
    share(desk, bob, "pics", "admin")
    eventually(lambda: "bob" in members(nas, "pics"))
    os.mkdir(new.dir)
    return desk, nas, bob, new, restoring(new, nas, paper, new.path("docs"))


@pytest.mark.slow(3)
def the_advice_for_a_left_out_folder_repeats_her_no(make):
    desk, nas, bob, new, command = firm(make)
    desk.stop()
    bob.run("retire", "nas", "--force")
    eventually(lambda: "nas" not in members(nas, "pics"))
    bob.stop()
    run = Terminal(new, *command)
    for _ in desk, bob:
        run.answer("n" if "Keep desk" in run.question() else "y")
    advice = re.search(r"or add: ([-\w ]+)", run.accept_defaults().finish())[1]
    Terminal(new, *command, *advice.split()).accept_defaults().finish()
    assert {"bob", "nas", "new"} <= members(new, "pics") and "desk" not in members(new, "pics")


@pytest.mark.slow(3)
def a_retired_survivor_returns_only_after_a_yes(make):
    desk, nas, bob, new, command = firm(make)
    desk.run("retire", "nas", "pics", "--force")
    eventually(lambda: "nas" not in members(nas, "pics"))
    desk.stop()
    bob.stop()
    run = Terminal(new, *command, "--without", "desk")
    assert "nas was retired from pics" in run.question() and 'in "pics": nas, bob' in run.text
    run.answer("n").accept_defaults().finish()
    assert set(owners(new)) == {"docs"} and "nas" not in members(nas, "pics")


@pytest.mark.slow(3)
def a_recovered_founder_does_not_leave_silently(make):
    desk, nas, bob, new, command = firm(make)
    desk.stop()
    new.run(*command, "--without", "desk")
    eventually(lambda: "new" in members(bob, "pics"))
    assert not bob.status("pics")["doubtful_owner_key"]
    bob.run("retire", "new", "--force")
    assert bob.status("pics")["doubtful_owner_key"]["by"] == "desk"
