# SPDX-License-Identifier: MIT
"""Both sides of a share know what has not crossed, and the history names the guest.
tests/unit/cli/test_crossing.c has the table of the decision."""

import json
import os
import shutil
import signal
import time

import pytest

from devices import eventually, freeze, helper, read, write
from exchanges import Share, git, put
from findings import expect_problem
from released import Released
from shifts import advance, pair_with_clock
from uploads import begin_put
from watching import ask_daemon
from webpage import Gateway, hexed

NO_SUCH = 10


@helper
def share_with_team(make, files, *options, prepare=None):
    """Return a share from the computer nas, and the computer of the writer cat."""
    nas, cat = make("nas"), make("cat")
    nas.create()
    put(nas.path("shop"), files)
    if prepare:
        prepare(nas.path("shop"))
    cat.join(nas.invite("--for", "cat", "--with-history"))
    share = Share(nas, make("fred"), "shop", *options)
    await_crossing("current", nas, cat, share.guest)
    return share, cat


@helper
def share_of(device):
    folder = device.status()
    return folder.get("as_guest") or (folder["guests"] or [{}])[0]


@helper
def await_crossing(crossing, *devices):
    for device in devices:
        eventually(lambda: share_of(device).get("crossing") == crossing,
                   what=f"{crossing} on {device.name}")


@helper
def guest_problems(device):
    return {problem["id"]: problem["text"] for problem in device.status()["problems"]
            if problem["id"].startswith("guest")}


@helper
def ready_warnings(device):
    device.run("wait", "--ready")
    return " ".join(device.error.split())


@pytest.mark.slow(5)
def everybody_hears_of_a_pause(make):
    def commit(top):
        git(top, "init", "-q", "--template=", "-b", "merger")
        git(top, "commit", "-qm", "first", "--allow-empty")

    s, cat = share_with_team(make, {"a": b"a"}, "--until", "2099-03-31", prepare=commit)
    fred = s.guest
    eventually(lambda: "until 2099-03-31, through nas; no change of yours" in fred.run("status"))
    git(cat.path("shop"), "switch", "-qc", "takeover")
    await_crossing("paused", cat, fred)
    write(s.theirs("work"), b"his")
    eventually(lambda: share_of(fred)["waiting"] == 1)
    assert "git switch merger" in cat.run("status")
    why = cat.run("why", cat.path("shop/a"))
    assert "not on the branch merger" in why and "nothing blocks it" not in why
    assert "with the guest fred is paused" in ready_warnings(cat)
    assert "invited you is paused" in ready_warnings(fred)
    why = fred.run("why", s.theirs("work"))
    assert "have not crossed" in why and "nothing blocks it" not in why
    assert "have not crossed" not in fred.run("why", s.theirs("a"))
    assert fred.status()["verdict"] == "guest_paused"
    expect_problem(fred, "guest_paused", notifications=False)
    told = json.dumps(fred.json("status"))
    assert "merger" not in told and "takeover" not in told

    s.kill()  # The next process is paused from its start, and must keep the position.
    git(cat.path("shop"), "switch", "-q", "merger")
    await_crossing("current", cat, fred)
    assert read(s.ours("work")) == b"his" and not guest_problems(fred) | guest_problems(cat)
    assert "nothing blocks it" in fred.run("why", s.theirs("work"))


@pytest.mark.slow(5)
def a_hung_or_absent_exchange_is_no_secret(make):
    s, cat = share_with_team(make, {"a": b"a", "d/b": b"b"})
    nas, fred = s.owner, s.guest
    freeze(s.pid())
    write(cat.path("elsewhere"), b"not shared")
    eventually(lambda: read(nas.path("elsewhere")))
    assert share_of(cat)["crossing"] == share_of(nas)["crossing"] == "current"
    os.unlink(s.theirs("d/b"))
    assert "no delay" not in cat.run("status")  # It cannot see the guest's changes.
    write(s.ours("a"), b"hers")
    for device, waiting in (nas, 2), (cat, 1), (fred, 1):
        eventually(lambda: share_of(device)["waiting"] == waiting)
        assert "no delay" not in device.run("status") and not guest_problems(device)
    fred.run("wait", "--ready", "--timeout", "3", code=None)
    assert "1 change waits" in fred.error
    os.kill(s.pid(), signal.SIGCONT)
    await_crossing("current", nas, cat, fred)

    nas.go_offline()
    await_crossing("idle_away", cat, fred)
    assert not guest_problems(fred) | guest_problems(cat)
    write(cat.path("shop/new"), b"hers")
    write(s.theirs("a"), b"his")
    await_crossing("away", cat, fred)
    assert guest_problems(fred) == {"guest_delayed": "1 change has not crossed to the people who "
                                    "invited you, because nas is not connected"}
    assert "fred, because nas is not connected" in guest_problems(cat)["guest_delayed"]
    freeze(s.pid())
    back_ms = int(time.time() * 1000)
    nas.run("resume")
    await_crossing("under_way", fred)  # The time without the computer is no fault of the exchange.
    assert share_of(fred)["waiting_since_ms"] < back_ms <= share_of(fred)["due_since_ms"]
    os.kill(s.pid(), signal.SIGCONT)
    await_crossing("current", nas, cat, fred)


@pytest.mark.slow(5)
def stuck_and_held_paths_are_named(make):
    files = {".gitignore": b"*.h5\n*.o\n", "private.h5": b"SECRET", "both": b"0"}
    s, cat = share_with_team(make, files)
    nas, fred = s.owner, s.guest
    put(s.theirs(), {"main.o": b"his", "results.h5": b"his"})
    assert "1 path is not shared with the people who invited you: results.h5." in \
        ready_warnings(fred)
    eventually(lambda: "it stays on this side" in fred.run("why", s.theirs("main.o")))
    assert "main.o" not in fred.run("status") and fred.status()["verdict"] != "guest_held"

    with open(s.ours("both"), "ab"):
        write(s.theirs("both"), b"his")
        await_crossing("stuck", cat, fred)
        assert "both (on nas, a program has the file open" in guest_problems(cat)["guest_stuck"]
        assert "cannot cross: on nas, a program" in cat.run("why", cat.path("shop/both"))
        assert "cannot cross to or from" in fred.run("why", s.theirs("both"))
        freeze(s.pid())  # It gets her new file when the contents are out of reach.
        write(s.ours("unseen"), os.urandom(100_000))
        cat.run("keep", "docs", "all")
        nas.await_keeper()
        nas.run("wait", s.ours("unseen"), "--copies", "1")
        nas.run("keep", "docs", "none")
        nas.run("evict", s.ours("unseen"))
        cat.go_offline()
        nas.stop_awaiting()
        os.kill(s.pid(), signal.SIGCONT)
        eventually(lambda: guest_problems(fred)["guest_stuck"].endswith(": both and 1 more"))
        told = json.dumps(fred.json("status"))
        assert "unseen" not in told and "private" not in told
    cat.run("resume")
    await_crossing("current", cat, fred)


@pytest.mark.slow(3)
def an_idle_share_writes_nothing(make):
    s, _ = share_with_team(make, {"a": b"a"})

    def clocks():
        return [ask_daemon(s.owner, "tree_feed", name=name, directory="0.1")["clocks"]
                for name in (s.owner.folder_name, s.folder)]

    eventually(lambda: os.path.exists(s.ours("SHARED-WITH-GUESTS.txt")))
    write(s.theirs("b"), b"his")
    eventually(lambda: read(s.ours("b")))
    await_crossing("current", s.owner)
    s.owner.run("wait", "--ready")
    before, old_pid = clocks(), s.pid()
    s.kill()
    eventually(lambda: s.pid() not in (None, old_pid) and s.catch_up())
    assert clocks() == before


@pytest.mark.slow(2)
def a_share_without_a_guest_is_not_called_shared(make):
    ann, cat = make("ann"), make("cat")
    ann.create()
    put(ann.path("shop"), {"a": b"a"})
    cat.join(ann.invite("--for", "cat", "--with-history"))
    ann.run("invite", ann.path("shop"), "--guest", "--print", "--for", "fred")
    await_crossing("unused", ann, cat)
    for device in ann, cat:
        assert "shared with" not in device.run("status") and not guest_problems(device)
        assert "the guest has not joined" in device.run("status")
    invitation, = ann.json("invite", "shop-shared", "--list")["folders"][0]["invitations"]
    ann.run("invite", "shop-shared", "--cancel", invitation["id"])
    assert "shared with" not in ann.run("status")
    assert "was removed" in ann.run("retire", "fred")  # No computer has to answer.


@pytest.mark.slow(3)
def an_older_inviter_leaves_the_state_unknown(make):
    old, cat = make("old", Released), make("cat")
    old.create()
    put(old.path("shop"), {"a": b"a"})
    cat.join(old.invite("--for", "cat", "--with-history"))
    old.run("invite", old.path("shop"), "--guest", "--print", "--for", "fred")
    await_crossing("unknown", cat)
    assert expect_problem(cat, "guest_unknown", notifications=False)["severity"] == "note"


@pytest.mark.slow(3)
def the_history_names_the_guest(make):
    s, cat = share_with_team(make, dict.fromkeys(["edited", "gone", "moved", "hers"], b"old"))

    def changes(*options):
        return {(os.path.basename(c["path"]), c["change"], c.get("stored_for"))
                for c in cat.json("changes", cat.path("shop"), *options)["changes"]}

    put(s.theirs(), {"edited": b"his", "dir/new": b"his", "passed on": b"his"})
    os.unlink(s.theirs("gone"))
    os.rename(s.theirs("moved"), s.theirs("renamed"))
    s.await_equal()
    os.rename(s.ours("renamed"), s.ours("again"))
    os.rename(s.ours("passed on"), s.ours("taken"))
    os.unlink(s.ours("hers"))
    with open(s.ours("dir/new"), "ab") as f:
        f.write(b" hers")
    his = {("edited", "modified"), ("dir", "created"), ("new", "created"), ("gone", "removed"),
           ("moved", "moved"), ("passed on", "created")}
    hers = {("renamed", "moved"), ("passed on", "moved"), ("hers", "removed"), ("new", "modified")}
    eventually(lambda: changes() >= {(*change, None) for change in hers})
    assert {change for change in changes() if change[2]} == {(*change, "fred") for change in his}
    assert changes("--device", "fred") == {(*change, "fred") for change in his}
    assert "fred through nas  removed" in cat.run("changes", cat.path("shop/gone"))

    new, old = cat.run("versions", cat.path("shop/edited")).splitlines()
    assert "  fred through nas, " in new and "  nas, " in old
    assert old.endswith("by fred through nas")
    assert "by fred through nas" in cat.run("versions", cat.path("shop/gone"))
    assert "removed by fred through nas, file: gone" in cat.run("versions", cat.path("shop"))
    assert "written by fred through nas" in cat.run("why", cat.path("shop/edited"))
    for name, text in ("gone", "fred through nas removed it"), ("hers", ": nas removed it"), \
            ("moved", "fred through nas moved it"):
        cat.run("why", cat.path("shop", name), code=NO_SUCH)
        assert text in cat.error
    assert "written by nas" in cat.run("why", cat.path("shop/dir/new"))

    put(s.theirs("many"), {f"{k}": b"his" for k in range(30)})
    s.await_equal()
    shutil.rmtree(s.theirs("many"))
    eventually(lambda: "nas or the guest fred deleted" in cat.run("status", code=None))


@pytest.mark.slow(3)
def the_history_names_the_user_of_a_gateway(make):
    nas, bob = make("nas"), make("laptop")
    nas.create()
    put(nas.dir, {"gone": b"old", "stays": b"old"})
    bob.join(nas.invite("--for", "bob", "--with-history"))
    gateway = Gateway(nas, "--edit")
    phone = gateway.phone("bob")

    def delete(name, stamp=None):
        path = hexed(f"docs/{name}")
        stamp = stamp or phone.call("delete", path_hex=path, dry_run=True)["stamp"]
        return phone.call("delete", path_hex=path, stamp=stamp)

    assert phone.put("docs/photo", b"jpeg") == 201
    assert "error" not in delete("gone") and "error" in delete("stays", "0" * 32)
    assert "error" not in phone.call("put_back", path_hex=hexed("docs/gone"))
    os.unlink(nas.path("stays"))
    listed = nas.json("changes", nas.dir, "--device", "bob")["changes"]
    assert sorted((os.path.basename(c["path"]), c["change"], c["stored_for"]) for c in listed) == [
        ("gone", "created", "bob"), ("gone", "removed", "bob"), ("photo", "created", "bob")]
    assert not any("person" in change for change in listed)
    assert gateway.phone().put("docs/own", b"jpeg") == 201
    assert "nas through its gateway" in nas.run("versions", nas.path("own"))


def a_slow_upload_keeps_its_author(make):
    """A first version that takes over a minute is a change of its own."""
    a, _, _ = pair_with_clock(make)
    del a.environ["LD_PRELOAD"]  # The gateway would drop the connection as idle.

    def changes():
        return sorted((c["change"], c.get("stored_for"))
                      for c in a.json("changes", a.path("film"))["changes"])

    with Gateway(a, "--uploads") as gateway:
        phone, path = gateway.phone(), f"/api/upload/{hexed('docs/film')}"
        with begin_put(phone, path, 4, phone.authorization) as upload:
            advance(a, 120)
            upload.send(b"film")
            assert upload.getresponse().status == 201
    eventually(lambda: len(changes()) == 2)
    assert changes() == [("added", a.name), ("modified", a.name)]
