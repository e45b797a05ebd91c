# SPDX-License-Identifier: MIT
"""The owner key: making it, recovering with it, and replacing it."""

import glob
import json
import os
import re
import signal
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import eventually, freeze, helper, read, same, write
from findings import apply_fix, expect_problem, problems_in
from setting_up import recovery_words
from terminal import Terminal
from webpage import Server, hexed

REFUSED, NO_SUCH = 9, 10


@helper
def roles(device):
    return {p["name"]: p["role"] for p in device.json("devices")["peers"]}


@helper
def await_role(device, name, role):
    eventually(lambda: roles(device).get(name) == role, what=f"{name} as {role} on {device.name}")


@helper
def owner_of(device):
    return device.status().get("owner_key", {}).get("name")


@helper
def name_of(paper):
    return re.search(r"sheet-[0-9a-f]{4}", paper)[0]


@helper
def await_owner(paper, *devices):
    for device in devices:
        eventually(lambda d=device: owner_of(d) == name_of(paper), what=f"the key on {device.name}")


@helper
def shares(source, reader, name):
    write(source.path(name), name.encode())
    eventually(lambda: read(reader.path(name)) == name.encode(), what=f"{name} on {reader.name}")


@helper
def household(make, nas_role="writer"):
    """Return the admins desk and lap, a NAS, and the words of the owner key."""
    desk, lap, nas = make("desk"), make("lap"), make("nas")
    desk.create()
    lap.join(desk.invite())
    if nas_role == "helper":
        nas.run("join", desk.invite("--role", "helper"))
    else:
        nas.join(desk.invite())
    desk.run("role", "lap", "admin")
    paper = desk.run("recovery", "--print", "--owner", "docs")
    await_owner(paper, lap, nas)
    return desk, lap, nas, paper


@helper
def restore(device, at, paper, *options, code=0):
    return device.run("recovery", "--restore", "--at", f"127.0.0.1:{at.port}", *options,
                      typed=paper, code=code)


@helper
def asked(times):
    return lambda text: text.count("to cancel: ") == times


def no_device_removes_the_owner_key(make):
    desk = make("desk")
    desk.create()
    assert desk.status()["owner_key_possible"] and not owner_of(desk)
    ordinary = desk.run("recovery", "--print", "docs")
    assert not owner_of(desk)
    key = json.loads(desk.run("recovery", "--print", "--owner", "docs", "--json"))
    assert key["owner_key"] == desk.status()["owner_key"]["id"]
    assert f"admin   {key['name']} (the owner key)" in desk.run("devices")
    for words in ("revoke", key["name"]), ("retire", key["name"]), ("role", key["name"], "reader"):
        desk.run(*words, code=REFUSED)
        assert "is the owner key" in desk.error
    desk.run("recovery", "--make-owner", name_of(ordinary), "docs", code=REFUSED)
    desk.run("daemon", "restart")
    assert owner_of(desk) == key["name"] and roles(desk)[name_of(ordinary)] == "admin"


@pytest.mark.slow(3)
def the_paper_undoes_a_takeover(make):
    desk, lap, nas, paper = household(make)
    nas.run("keep", "docs", "all")
    shares(desk, nas, "thesis")
    lap.run("revoke", "desk", "--yes")
    await_role(nas, "desk", "none")
    lap.run("revoke", "nas", "--yes")
    await_role(nas, "nas", "none")
    spare = make("spare")
    restore(spare, nas, paper, spare.dir, "--without", "nobody", code=NO_SUCH)
    assert roles(nas)["nas"] == "none"
    said = restore(spare, nas, paper, spare.dir, "--without", "lap", "--with", "desk")
    assert "revoked lap" in said and "brought back nas" in said
    assert roles(nas) == {"desk": "admin", "lap": "none", "nas": "writer", "spare": "admin",
                          name_of(paper): "admin"}
    assert nas.status()["keeps"]
    eventually(lambda: read(spare.path("thesis")) == b"thesis", what="the old file")
    shares(spare, desk, "secret")
    shares(desk, spare, "more")
    shares(nas, spare, "last")
    same(desk, nas, spare)
    assert not os.path.exists(lap.path("secret"))
    assert not spare.status()["doubtful_members"]


@pytest.mark.slow(3)
def the_questions_name_their_folder(make):
    desk, nas = make("desk"), make("nas")
    paper = ""
    for name in "docs", "pics":
        desk.run("create", name, f"{desk.dir}-{name}")
        nas.run("join", desk.run("invite", name, "--print").strip(), "--no-mount")
        key = desk.json("recovery", "--print", "--owner", name)
        paper += f'# Recovery key {key["name"]} of the peerfs folder "{name}"\n'
        paper += " ".join(key["words"]) + "\n"
    eventually(lambda: all("owner_key" in f for f in nas.json("status")["folders"]))
    write(nas.home + "/key", paper.encode())
    run = Terminal(nas, "recovery", "--restore", "--at", f"127.0.0.1:{nas.port}", "--file",
                   nas.home + "/key")
    text = run.expect('admin) in "docs", "pics"? ').answer("n").accept_defaults().finish()
    assert all(f'revoked desk in "{name}"' in text for name in ("docs", "pics"))


@pytest.mark.slow(3)
def a_revoked_helper_answers_the_paper(make):
    desk, lap, nas, paper = household(make, "helper")
    shares(desk, lap, "thesis")
    lap.run("revoke", "desk", "--yes")
    await_role(nas, "desk", "none")
    lap.run("revoke", "nas", "--yes", "--force")
    await_role(nas, "nas", "none")
    write(desk.home + "/key", paper.encode())
    run = Terminal(desk, "recovery", "--restore", "--at", f"127.0.0.1:{nas.port}", "--file",
                   desk.home + "/key")
    run.expect("Keep lap (").type("n\n").finish()
    for device in desk, nas:
        assert roles(device) == {"desk": "admin", "lap": "none", "nas": "helper",
                                 name_of(paper): "admin"}
    write(desk.path("after"), b"after")
    desk.run("wait", "docs", "--helper")


@pytest.mark.slow(4)
def a_recovery_ends_when_its_question_is_cancelled(make):
    """Otherwise the key stays connected, and collides with the next attempt."""
    desk, _, nas, paper = household(make)
    new, at, before = make("new"), f"127.0.0.1:{nas.port}", roles(nas)
    new.run("daemon", "start")
    write(new.home + "/key", paper.encode())
    for key in "\x03", "\x04":  # Ctrl-C and Ctrl-D
        run = Terminal(new, "recovery", "--restore", new.dir, "--at", at, "--file",
                       new.home + "/key")
        assert "revoked" not in run.expect("[y/n] ").type(key).finish(1)
    with Server(new) as server:
        job = server.call("recover", questions=True, code=paper, at=hexed(at), path=hexed(new.dir))
        eventually(lambda: "question" in server.call("job", **job), what="the question")
        server.call("job", **job, cancel=True)
        eventually(lambda: server.call("job", **job).get("exit") == 1, what="the command's end")
    assert not glob.glob(f"{new.home}/data/sheet-*")
    assert roles(nas) == roles(desk) == before


@pytest.mark.slow(3)
def the_words_are_typed_back(make):
    desk, nas = make("desk"), make("nas")
    desk.create()
    nas.join(desk.invite())
    run = Terminal(desk, "recovery", "--print", "docs").answer("")
    assert "It cannot revoke\nthe owner key" in run.text
    assert "only an ordinary recovery key" in run.expect("cancel: ").type("no\n").finish()
    assert not owner_of(desk)

    run = Terminal(desk, "recovery", "--print", "docs").answer("")
    run.expect("to cancel: ").type("wrong\n").expect("not the words")
    run.type("\n").expect("valid only after")
    for count, word in enumerate(recovery_words(run.expect(asked(3)).text).split(), 3):
        run.expect(asked(count))
        assert not owner_of(desk)
        run.type(word[:3].upper() + "\n")
    key = name_of(run.finish())
    assert owner_of(desk) == key
    announcement = expect_problem(nas, "new_owner_key")
    assert announcement["text"] == f"desk has made the recovery paper {key} the folder's owner"
    assert "owner key?" not in Terminal(desk, "recovery", "--print", "docs").finish()


@pytest.mark.slow(3)
def the_paper_appoints_its_successor(make):
    desk, lap, nas, paper = household(make)
    other = lap.run("recovery", "--print", "docs")
    before = roles(lap)
    for words in "", other:
        lap.run("recovery", "--print", "--owner", "docs", typed=words, code=None)
        assert "--replace" in lap.error and roles(lap) == before
    successor = lap.run("recovery", "--print", "--owner", "docs", typed=paper)
    await_owner(successor, desk, lap, nas)
    assert roles(nas) == before | {name_of(paper): "none", name_of(successor): "admin"}
    assert not any(device.status()["other_owner_keys"] for device in (desk, lap, nas))
    restore(nas, desk, successor, "--without", "lap")
    await_role(desk, "nas", "admin")
    shares(desk, nas, "after")


@pytest.mark.slow(3)
def each_device_replaces_a_lost_key(make):
    desk, lap, nas, lost = household(make)
    paper = desk.run("recovery", "--print", "--owner", "--replace", "docs")
    advice = desk.error
    assert f"--trust {desk.status()['owner_key']['id'][:16]}" in advice
    problem = expect_problem(nas, "other_owner_key", notifications=False)
    assert problem["text"] == (f"desk trusts the recovery paper {name_of(paper)}, "
                               f"and this computer trusts {name_of(lost)}")
    assert f"ID {desk.status()['owner_key']['id'][:16]}," in problem["fixes"][0]["text"]
    # The device that has replaced the key must not advise going back to the lost one.
    [fix] = expect_problem(desk, "other_owner_key", notifications=False)["fixes"]
    assert fix["command"] == problem["fixes"][0]["command"] and "action" not in fix
    eventually(lambda: desk.status()["key_exposed"], what="lap to give the lost key its key")
    assert "key_exposed" not in problems_in(desk.json("status"))
    tablet = make("tablet")
    tablet.join(desk.invite())
    assert owner_of(tablet) == name_of(paper)
    shares(tablet, nas, "meanwhile")
    nas.run("recovery", "--trust", "0" * 16, "docs", code=NO_SUCH)
    for device in lap, nas:
        eventually(lambda d=device: d.status()["other_owner_keys"], what="the disagreement")
        apply_fix(device, problem["fixes"][0])
    nas.run("daemon", "restart")
    for device in desk, lap, nas:
        eventually(lambda d=device: not d.status()["other_owner_keys"], what="agreement")
        assert owner_of(device) == name_of(paper) and roles(device)[name_of(lost)] == "none"
    eventually(lambda: not desk.status()["key_exposed"], what="a new key")
    spare = make("spare")
    restore(spare, nas, paper)
    assert owner_of(spare) == name_of(paper)


@pytest.mark.slow(3)
def the_page_makes_a_printed_key_the_owner_key(make):
    desk = make("desk")
    desk.create()
    with Server(desk) as page:
        key = name_of(page.act("recovery", folder="docs")["output"][0])
        assert not owner_of(desk)
        page.act("owner_key", folder="docs", key=key)
    assert owner_of(desk) == key


@pytest.mark.slow(4)
def a_recovery_keeps_rejected_changes_out(make):
    desk, lap, nas, paper = household(make)
    nas.stop()
    shares(desk, lap, "thesis")
    desk.run("pause")
    desk.run("revoke", "lap", "--yes")
    guest = make("guest")
    guest.join(lap.invite())
    eventually(lambda: read(guest.path("thesis")) == b"thesis", what="the guest's copy")
    os.unlink(lap.path("thesis"))
    eventually(lambda: not os.listdir(guest.dir), what="the deletion")
    shares(guest, lap, "work")
    guest.stop()
    desk.run("resume")
    lap.run("join", desk.invite())
    eventually(lambda: desk.status()["doubtful_members"], what="the void admission")
    desk.run("approve", "guest", "docs")
    assert "upgrade" not in desk.run("status", code=None)
    eventually(lambda: desk.run("accept", "guest", "docs", code=None) is not None and not desk.code,
               what="the guest's changes")
    desk.run("reject", "lap", "docs", "--yes")
    spare = make("spare")
    restore(spare, desk, paper, spare.dir)
    shares(spare, desk, "later")
    shares(desk, spare, "last")
    for device in desk, spare:
        assert sorted(os.listdir(device.dir)) == ["last", "later", "thesis"]


@pytest.mark.slow(3)
@pytest.mark.parametrize("host", ["127.0.0.1", "*"])
def a_revoked_device_is_told_to_use_the_paper(make, host):
    desk, lap, nas, paper = household(make)
    nas.stop()
    desk.run("config", "set", "device.listen", f"{host}:{desk.port}")
    desk.stop()
    desk.start()
    eventually(desk.connected, what="the session")
    said = lap.run("revoke", "desk", "--yes")
    assert "--print --owner --replace docs" in said and "To cancel it" not in said
    command = expect_problem(desk, "revoked")["fixes"][0]["command"].split()
    assert command[:4] == ["peerfs", "recovery", "--restore", "--at"]
    desk.run(*command[1:], "--without", "lap", typed=paper)
    assert roles(desk)["desk"] == "admin" and roles(desk)["lap"] == "none"


@helper
def revoked_household(make):
    """A thief has revoked desk and then the NAS, which therefore refuses desk."""
    desk, lap, nas, paper = household(make)
    lap.run("revoke", "desk", "--yes")
    for device in desk, nas:
        await_role(device, "desk", "none")
    lap.run("revoke", "nas", "--yes")
    await_role(nas, "nas", "none")
    return desk, nas, paper


@helper
def expect_recovered(desk, nas, paper):
    assert roles(nas) == {"desk": "admin", "lap": "none", "nas": "writer", name_of(paper): "admin"}
    shares(desk, nas, "secret")


@pytest.mark.slow(3)
def a_recovery_waits_for_a_slow_member(make):
    desk, nas, paper = revoked_household(make)
    pid = nas.pid()
    with ThreadPoolExecutor() as pool:
        freeze(pid)
        try:
            recovery = pool.submit(restore, desk, desk, paper, "--without", "lap")
            await_role(desk, "desk", "admin")
        finally:
            os.kill(pid, signal.SIGCONT)
        recovery.result()
    expect_recovered(desk, nas, paper)


@pytest.mark.slow(3)
def a_recovery_hears_only_the_survivor_before_its_questions(make):
    """Otherwise the thief's laptop would decide, by chance, whether the NAS is still a member."""
    desk, nas, paper = revoked_household(make)
    for _ in range(20):
        restore(desk, desk, paper, "--without", "nobody", code=NO_SUCH)
    assert roles(desk)["nas"] == "writer"
    assert f"({name_of(paper)})" not in nas.log_text()


@pytest.mark.slow(3)
def a_recovery_names_the_member_that_it_has_not_reached(make):
    desk, nas, paper = revoked_household(make)
    nas.stop()
    restore(desk, desk, paper, "--without", "lap")
    assert "nas has not received the list of members" in desk.error
    nas.start()
    restore(desk, nas, paper, "--without", "lap")
    assert "has not received" not in desk.error
    expect_recovered(desk, nas, paper)
