# SPDX-License-Identifier: MIT
"""What peerfs says after a computer is lost: about its paper, its files and its deletions."""

import glob
import json
import os
import re
import shutil

import pytest

from devices import eventually, helper, read, write
from findings import apply_fix, examine, expect_problem, problems_in
from freedesktop import meet
from git_workload import git
from terminal import Terminal
from webpage import Browser, Server

PARTLY = 3
WARNING = "doubtful_owner_key"


@helper
def problems(device):
    return problems_in(device.json("status"))


@helper
def await_end(device, key):
    eventually(lambda: key not in problems(device), what=f"the end of {key} on {device.name}")


@helper
def name_of(paper):
    return re.search(r"sheet-[0-9a-f]{4}", paper)[0]


@helper
def stolen_founder(make):
    """Return a desktop, a NAS, and the owner key that a laptop made before it was lost."""
    laptop, desktop, nas = make("laptop"), make("desktop"), make("nas")
    laptop.create()
    desktop.join(laptop.invite())
    nas.join(laptop.invite())
    laptop.run("role", "desktop", "admin")
    paper = laptop.run("recovery", "--print", "--owner", "docs")
    for device in desktop, nas:
        eventually(lambda d=device: "owner_key" in d.status(), what="the owner key")
    laptop.stop()
    return desktop, nas, paper


@helper
def assert_shut_out(make, paper, desktop, nas):
    write(desktop.path("later"), b"secret")
    eventually(lambda: read(nas.path("later")) == b"secret", what="the later file")
    thief = make("thief")
    for device in desktop, nas:
        thief.run("recovery", "--restore", thief.dir, "--at", f"127.0.0.1:{device.port}",
                  typed=paper, code=None)
        assert thief.code != 0 and not os.path.exists(thief.path("later"))


@pytest.mark.slow(4)
def the_manual_shuts_a_thiefs_words_out(make):
    desktop, nas, paper = stolen_founder(make)
    revoking = Terminal(desktop, "revoke", "laptop").answer("y")
    assert f"Do you have the recovery paper {name_of(paper)}" in revoking.question()
    replace = re.search(r"peerfs recovery .*", revoking.answer("").finish())[0]
    assert name_of(paper) in expect_problem(nas, WARNING, notifications=False)["text"]
    assert problems(desktop)[WARNING]["fixes"][1]["command"] == replace
    desktop.run(*replace.split()[1:])
    trust = re.search(r"peerfs (recovery --trust \w+)", desktop.error)[1]
    assert WARNING not in problems(desktop)
    eventually(lambda: "other_owner_key" in problems(nas), what="the new key")
    assert WARNING in problems(nas)
    nas.run(*trust.split(), "docs")
    assert WARNING not in problems(nas)
    assert_shut_out(make, paper, desktop, nas)


@pytest.mark.parametrize("asked", [pytest.param(True, marks=pytest.mark.slow(2)), False])
def the_admin_has_the_paper(make, asked):
    desktop, nas, paper = stolen_founder(make)
    if asked:
        Terminal(desktop, "revoke", "laptop").answer("y", "y").finish()
    else:
        desktop.run("revoke", "laptop", "--yes")
        assert f"made the recovery paper {name_of(paper)} the owner" in desktop.error
        eventually(lambda: WARNING in problems(nas), what="the warning")
        nas.run("approve", name_of(paper), code=9)
        apply_fix(desktop, problems(desktop)[WARNING]["fixes"][0])
    assert WARNING not in problems(desktop)
    eventually(lambda: nas.status()["former_members"], what="the revocation")
    await_end(nas, WARNING)


@pytest.mark.slow(8)
def the_page_asks_and_replaces_the_key(make):
    desktop, nas, paper = stolen_founder(make)
    with Server(desktop) as server, Browser() as browser:
        browser.open(server.url)
        browser.activate("Computers and the recovery paper")
        browser.activate("Revoke laptop")
        browser.answer("Revoke", "Yes")
        browser.answer(f"recovery paper {name_of(paper)}", "No")
        browser.activate("Done")
        browser.activate("Overview")
        browser.wait_for("I have that paper")
        browser.activate("Replace the owner key")
        browser.activate("Replace the key")
        browser.wait_for("Recovery key", ".sheet")
        assert name_of(browser.texts(".sheet")[0]) == desktop.status()["owner_key"]["name"]
        assert WARNING not in problems(desktop) and not browser.complaints()


def a_team_is_advised_an_owner_key_and_a_second_admin(make):
    boss, ann, bob = make("boss"), make("ann"), make("bob")
    boss.create()
    for device in ann, bob:
        device.join(boss.invite())
    notes = {"single_admin", "revocable_key", "one_admin_computer"}
    assert notes & problems(boss).keys() == {"single_admin"}
    boss.run("recovery", "--print", "docs")
    assert notes & problems(boss).keys() == {"revocable_key", "one_admin_computer"}
    eventually(lambda: boss.status()["owner_key_possible"], what="the members' versions")
    apply_fix(boss, problems(boss)["revocable_key"]["fixes"][0])
    assert notes & problems(boss).keys() == {"one_admin_computer"}
    apply_fix(boss, problems(boss)["one_admin_computer"]["fixes"][0], DEVICE="ann")
    assert not notes & problems(boss).keys()


@pytest.mark.slow(3)
def the_advice_finds_the_originals_in_another_folder(make):
    desktop, laptop = make("desktop"), make("laptop")
    desktop.create()
    laptop.join(desktop.invite())
    desktop.run("keep", "docs", "all")
    desktop.run("create", "pics", desktop.dir + "-pics", "--on-demand")
    laptop.run("join", desktop.run("invite", "pics", "--print").strip(), laptop.dir + "-pics")
    desktop.run("config", "set", "folder.pics.working_set", "0")
    photo = os.urandom(300_000)
    os.mkdir(laptop.path("our trip"))
    for name in "our trip/1.jpg", "our trip/2.jpg", "junk", "renamed", "not by it":
        write(laptop.path(name), photo + name.encode())
    laptop.run("wait", "docs", "--copies", "1")
    os.remove(desktop.path("not by it"))
    shutil.move(laptop.path("our trip"), laptop.dir + "-pics")
    os.rename(laptop.path("renamed"), laptop.path("new name"))
    os.remove(laptop.path("junk"))
    for folder in "docs", "pics":
        laptop.run("wait", folder, "--pushed")
    laptop.stop()

    retired = desktop.run("retire", "laptop")
    said = [desktop.run("status"),
            desktop.run("restore", "--unreadable", "pics", code=PARTLY) + desktop.error]
    listing = (f"last deletions: '{desktop.path('our trip')}'/ (in \"docs\"), "
               f"{desktop.path('junk')} (in \"docs\").")
    assert 0 <= retired.find(listing) < retired.find("peerfs status pics"), retired
    for text in (" ".join(text.split()) for text in said):
        assert 0 <= text.find(listing) < text.find("remove the file"), text
    fixes = {fix["command"].split()[1]: fix
             for fix in reversed(problems(desktop)["no_holder"]["fixes"])}
    apply_fix(desktop, fixes["changes"])
    apply_fix(desktop, fixes["restore"])
    assert read(desktop.path("our trip/2.jpg")) == photo + b"our trip/2.jpg"


@helper
def lose_work(make, new_files):
    """Return a NAS, after the loss of a laptop with an edit, a commit and some new files."""
    nas, laptop = make("nas"), make("laptop")
    nas.run("config", "set", "folder.docs.working_set", "0")
    nas.create()
    laptop.join(nas.invite())
    git(laptop.dir, "init", "--template=", "repo")
    git(laptop.path("repo"), "commit", "--allow-empty", "-m", "older")
    write(laptop.path("thesis"), os.urandom(50_000))
    for _ in range(2):
        write(laptop.path("draft"), b"x")
        meet(laptop, nas)
        os.remove(laptop.path("draft"))
    read(nas.path("thesis"))
    for name in "thesis", "repo/code", *new_files:
        write(laptop.path(name), os.urandom(50_000))
    git(laptop.path("repo"), "add", "code")
    git(laptop.path("repo"), "commit", "-m", "newer")
    meet(laptop, nas)
    laptop.stop()
    return nas


@helper
def commands(device):
    return [fix["command"] for fix in problems(device)["no_holder"]["fixes"]]


@pytest.mark.slow(3)
@pytest.mark.parametrize("count", [1, 11])
def the_last_member_reaches_a_clean_status(make, count):
    new_files = [f"photo-{number}" for number in range(count)]
    nas = lose_work(make, new_files)
    text = nas.run("revoke", "laptop")
    assert f"last deletions: {nas.path('draft')} (in \"docs\").\n" in text, text
    assert "peerfs fetch" not in text and "If you still have that computer" in text, text
    assert "no other members any more" in nas.run("doctor", code=None)
    restore = "peerfs restore --unreadable docs"
    assert commands(nas)[1:] == [restore]
    nas.run(*restore.split()[1:], code=PARTLY)
    assert "full copy" not in nas.error

    assert "--unreadable" not in nas.run("status") + nas.run("why", nas.path("photo-0"))
    copy = os.path.join(nas.home, "copy")
    os.mkdir(copy)
    apply_fix(nas, problems(nas)["no_holder"]["fixes"][-1], **{"$(mktemp -d)": copy})
    shutil.rmtree(nas.path("repo/.git"))
    shutil.move(copy + "/.git", nas.path("repo"))
    git(nas.path("repo"), "fsck")
    for name in "repo/code", *new_files:
        os.remove(nas.path(name))
    await_end(nas, "no_holder")
    assert "no_holder" not in examine(nas) and "no damage found" in nas.run("scrub")


@pytest.mark.parametrize("evidence", ["written", "kept", "index"])
def the_last_member_lists_what_its_disk_has_lost(make, evidence):
    """The first two need no index, which is rebuilt when the daemon of a keeper finds a loss."""
    nas, laptop = make("nas"), make("laptop")
    nas.create()
    laptop.join(nas.invite())
    if evidence == "kept":
        nas.run("keep", "docs", "all")
    write((nas if evidence == "written" else laptop).path("photo"), os.urandom(50_000))
    meet(laptop, nas)
    read(nas.path("photo"))
    laptop.stop()
    nas.run("revoke", "laptop")
    store = nas.status()["store"]
    nas.stop()
    os.unlink(max(glob.glob(store + "/packs/*"), key=os.path.getsize))
    options = [] if evidence == "index" else ["--rebuild"]
    answer = json.loads(nas.run("fsck", "docs", "--json", *options, code=1))
    assert answer["damaged_paths"] == [{"path": "photo"}]
    assert (answer["files_damaged"], answer["files_absent"]) == (1, 0)


@pytest.mark.slow(2)
def contents_that_never_arrived_are_no_damage(make):
    nas, laptop = make("nas"), make("laptop")
    nas.run("config", "set", "folder.docs.working_set", "0")
    nas.create()
    laptop.join(nas.invite())
    for name in "arrived", "late":
        write(laptop.path(name), os.urandom(50_000))
    meet(laptop, nas)
    read(nas.path("arrived"))
    laptop.stop()
    nas.run("revoke", "laptop")
    store = nas.status()["store"]
    text = nas.run("scrub", code=PARTLY) + nas.error
    nas.stop()
    text += nas.run("fsck", "docs", code=PARTLY) + nas.error
    assert text.count("cannot tell whether they never arrived") == 2, text
    assert "damaged" not in text.replace("1 incomplete, 0 damaged", ""), text

    pack = max(glob.glob(store + "/packs/*"), key=os.path.getsize)
    data = bytearray(read(pack))
    data[len(data) // 2] ^= 1
    write(pack, data)
    nas.run("fsck", "docs", code=1)
    assert "/arrived may be damaged" in nas.error and "is damaged. To see which" in nas.error
    nas.start()
    text = nas.run("scrub", code=PARTLY)
    assert "damaged: arrived" in text and "incomplete: late" in text, text


@pytest.mark.slow(2)
def the_files_of_a_retired_author_are_not_safe(make):
    laptop, desktop = make("laptop"), make("desktop")
    laptop.create()
    desktop.join(laptop.invite())
    laptop.run("keep", "docs", "all")
    write(desktop.path("thesis"), os.urandom(50_000))
    desktop.await_keeper()
    desktop.run("wait", "docs", "--copies", "1")
    desktop.stop()
    laptop.run("retire", "desktop")
    assert laptop.status()["copies_verdict"] == "not_safe"
    assert "1 file" in problems(laptop)["this_device_only"]["text"]


@pytest.mark.slow(3)
def a_keeper_counts_no_cached_copy_of_a_retired_authors_file(make):
    """Only the laptop knows of its cached copy, so the NAS warns until there is another keeper."""
    laptop, desktop, nas = make("laptop"), make("desktop"), make("nas")
    laptop.create()
    for device in desktop, nas:
        device.join(laptop.invite())
    nas.run("keep", "docs", "all")
    thesis = os.urandom(50_000)
    write(desktop.path("thesis"), thesis)
    desktop.await_keeper()
    desktop.run("wait", "docs", "--copies", "1")
    eventually(lambda: read(laptop.path("thesis")) == thesis, what="the cached copy")
    desktop.stop()
    laptop.run("retire", "desktop", "--force")
    eventually(lambda: nas.status()["former_members"], what="the retirement")
    eventually(lambda: laptop.status()["safety"]["safe"], what="the laptop's verdict")
    nas.run("wait", "--pushed")
    assert nas.status()["copies_verdict"] == "not_safe"
    assert "do not report what they have read" in problems(nas)["this_device_only"]["detail"]
    laptop.run("keep", "docs", "all")
    eventually(lambda: nas.status()["copies_verdict"] == "safe", what="the second keeper")


@pytest.mark.slow(3)
@pytest.mark.data_loss
def nothing_relies_on_a_keeper_that_was_revoked_elsewhere(make):
    desktop, laptop = make("desktop"), make("laptop")
    desktop.create()
    laptop.join(desktop.invite())
    laptop.run("create", "pics", laptop.dir + "-pics", "--keep")
    desktop.run("join", laptop.run("invite", "pics", "--print").strip(), desktop.dir + "-pics",
                "--on-demand")
    path, photo = desktop.dir + "-pics/photo", os.urandom(300_000)
    write(path, photo)
    desktop.await_keeper(folder="pics")
    desktop.run("wait", "pics", "--copies", "1")
    assert desktop.status("pics")["safety"]["safe"]
    desktop.run("revoke", "laptop", "docs", "--yes")
    for _ in "at once", "after a restart":
        for words in (("evict", path, "--force"), ("evict", path),
                      ("wait", "pics", "--copies", "1"), ("leave", "pics")):
            desktop.run(*words, code=None)
            assert desktop.code != 0, words
        pics = desktop.status("pics")
        assert (pics["safety"]["copies"], pics["copies_verdict"]) == (0, "not_safe")
        desktop.run("daemon", "restart")
    desktop.run("approve", "laptop", "pics")
    desktop.run("wait", "pics", "--copies", "1")
    laptop.stop()
    assert read(path) == photo


@pytest.mark.slow(4)
@pytest.mark.parametrize("has_paper", [True, False])
def one_question_covers_all_folders_of_a_paper(make, has_paper):
    laptop, desktop, thief = make("laptop"), make("desktop"), make("thief")
    for name in "docs", "pics":
        laptop.run("create", name, f"{laptop.dir}-{name}")
        desktop.run("join", laptop.run("invite", name, "--print").strip(),
                    f"{desktop.dir}-{name}")
        laptop.run("role", "desktop", "admin", name)
        eventually(lambda n=name: desktop.status(n)["role"] == "admin", what="the role")
    desktop.run("own", "laptop", "yes")
    laptop.run("own", "desktop", "yes")
    paper = laptop.run("recovery", "--print", "--paper")
    eventually(lambda: [f.get("paper") for f in desktop.json("status")["folders"]] == ["owns"] * 2,
               what="the paper")
    laptop.stop()
    said = Terminal(desktop, "revoke", "laptop").answer("y", "y" if has_paper else "n").finish()
    assert 'control "docs", "pics"' in said
    assert desktop.json("status")["paper"]["trusted"] == has_paper
    if not has_paper:
        replace = problems(desktop)[WARNING]["fixes"][1]
        assert replace["command"] in said
        apply_fix(desktop, replace)
        thief.run("recovery", "--restore", "--at", f"127.0.0.1:{desktop.port}", typed=paper,
                  code=None)
        assert thief.code != 0
        assert {p["role"] for p in desktop.json("devices")["peers"]
                if p["name"] in (name_of(paper), "thief")} == {"none"}
    assert WARNING not in problems(desktop)
