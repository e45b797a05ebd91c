# SPDX-License-Identifier: MIT
"""A file that an adoption adds as "NAME (from DEVICE)" is a conflict on every member."""

import os
import sqlite3

import pytest

from adopting import aside, contents, git, put, seal
from devices import eventually, helper, read, write
from findings import expect_problem, problems_in
from freedesktop import meet, trash
from released import Released
from stepped import Stepped

PARTLY, CONFLICT, NO_SUCH = 3, 8, 10
REMOVE = "mount", "docs", "--remove-originals", "--force"
YEAR_MS = 365 * 86_400_000


@helper
def differing(a, b, names):
    """Give the folder of one device, and a plain directory of another, files that differ."""
    a.create()
    for device in a, b:
        put(device.dir, dict.fromkeys(names, device.name.encode()))
    seal(a)


@helper
def join(a, b):
    seal(a)
    output = b.run("join", a.invite(), b.dir, "--adopt", "--keep")
    meet(a, b)
    return output


@helper
def pairs(device):
    """Map the copy of each conflict to the file that it contends with."""
    return {c["path"][1:]: c.get("with", {}).get("path", "/")[1:]
            for c in device.json("conflicts")["conflicts"]}


@pytest.mark.data_loss
@pytest.mark.slow(2)
def pairs_are_resolved_and_only_the_winning_originals_go(make):
    a, b = make("alpha"), make("beta")
    differing(a, b, ["won.txt", "lost", "dir/both.tar.gz"])
    os.utime(a.path("won.txt"), ns=(0, 40 * YEAR_MS * 10**6))
    os.utime(b.path("won.txt"), ns=(0, 30 * YEAR_MS * 10**6))
    assert "run: peerfs conflicts" in join(a, b)
    expected = {"won (from beta).txt": "won.txt", "lost (from beta)": "lost",
                "dir/both.tar (from beta).gz": "dir/both.tar.gz"}
    assert pairs(a) == pairs(b) == expected
    assert {p["copy"]: p["path"] for p in a.status()["doubled"] if p["conflict"]} == expected
    assert "3 conflicts" in expect_problem(a, "conflicts", notifications=False)["text"]
    assert "doubled" not in problems_in(a.json("status"))
    won, = (c for c in a.json("conflicts")["conflicts"] if c["with"]["path"] == "/won.txt")
    assert a.about("won.txt")["conflict"] and a.about("won (from beta).txt")["conflict"]
    assert won["adopted"] and "base" not in won and "mergeable" not in won
    assert [(side["device"], side["time_ms"]) for side in (won, won["with"])] == [
        ("beta", 30 * YEAR_MS), ("alpha", 40 * YEAR_MS)]

    a.run("resolve", a.path("won.txt"), "--keep", "beta")
    a.run("resolve", a.path("lost (from beta)"), "--keep", "mine")
    b.run("resolve", b.path("dir"), "--all", "--keep", "both")
    meet(a, b)
    assert not pairs(a) and not pairs(b) and "doubled" not in a.status()
    assert contents(a.dir) == contents(b.dir) == {
        "won.txt": b"beta", "lost": b"alpha", "dir/both.tar.gz": b"alpha",
        "dir/both.tar (from beta).gz": b"beta"}
    b.run(*REMOVE, code=PARTLY)
    assert contents(aside(b)) == {"lost": b"beta"} and f"{aside(b)}/lost stays" in b.error


@pytest.mark.data_loss
@pytest.mark.slow(2)
def a_side_with_both_files_must_name_one(make):
    a, b = make("alpha"), make("beta")
    differing(a, b, ["thesis"])
    join(a, b)
    write(b.path("thesis"), b"a later edit of the old text")
    meet(a, b)
    for device, side in (b, "mine"), (a, "theirs"), (a, "beta"):
        device.run("resolve", device.path("thesis"), "--keep", side, code=CONFLICT)
        assert '"thesis (from beta)", "thesis"' in device.error
    b.run("resolve", b.path("thesis"), "--keep", "thesis (from beta)")
    assert contents(b.dir) == {"thesis": b"beta"}
    b.run(*REMOVE)
    assert not os.path.exists(aside(b))


@pytest.mark.data_loss
@pytest.mark.slow(2)
def opposite_choices_leave_a_version(make):
    a, b = make("alpha"), make("beta")
    differing(a, b, ["thesis"])
    join(a, b)
    b.go_offline()
    for device in a, b:
        device.run("resolve", device.path("thesis"), "--keep", "mine")
    b.run("resume")
    meet(a, b)
    assert contents(a.dir) == contents(b.dir) == {"thesis": b"beta"}


@pytest.mark.data_loss
@pytest.mark.slow(2)
def only_adopted_files_are_pairs(make):
    """Not a directory, a shortened name, git's own data, or a file that a user has named so."""
    a, b = make("alpha"), make("beta")
    long = "n" * 250
    differing(a, b, ["list", long, "bare.git/description"])
    put(a.dir, {"offer": b"ours", "plan": b"a file", long[:243]: b"unrelated"})
    put(b.dir, {"offer (from Bob)": b"his", "plan/file": b"a directory"})
    for device in a, b:
        git(device.dir, "init", "-q", "--bare", "--template=", "bare.git")
    join(a, b)
    assert pairs(a) == {"list (from beta)": "list"}
    a.run("resolve", a.path("offer (from Bob)"), "--keep", "mine", code=NO_SUCH)
    b.go_offline()
    for device in a, b:
        write(device.path("offer (from Bob)"), device.name.encode())
    b.run("resume")
    meet(a, b)
    expected = contents(a.dir) | {"offer (from Bob)": b"alpha"}
    a.run("resolve", a.path("offer (from Bob)"), "--keep", "mine")
    a.run("resolve", a.dir, "--all", "--keep", "mine")
    assert contents(a.dir) == {name: data for name, data in expected.items()
                               if name != "list (from beta)" and "(conflict" not in name}
    assert sorted(p["path"] for p in a.status()["doubled"]) == [
        "bare.git/description", long, "plan"]


@pytest.mark.slow(2)
def choosing_a_side_of_a_later_split_leaves_the_pair(make):
    a, b = make("alpha"), make("beta")
    differing(a, b, ["dir/thesis"])
    join(a, b)
    b.go_offline()
    for device in a, b:
        write(device.path("dir/later"), device.name.encode())
    b.run("resume")
    meet(a, b)
    a.run("resolve", a.path("dir"), "--whole", "--keep", "mine")
    assert pairs(a) == {"dir/thesis (from beta)": "dir/thesis"}


@pytest.mark.slow(2)
def a_pair_ends_with_one_of_its_files(make):
    a, b = make("alpha"), make("beta")
    differing(a, b, ["removed", "renamed", "trashed/file", "moved/file"])
    join(a, b)
    os.unlink(a.path("removed"))
    os.rename(a.path("renamed (from beta)"), a.path("renamed (from the laptop)"))
    os.rename(a.path("moved"), a.path("elsewhere"))
    trash(a, "trashed")
    meet(a, b)
    assert pairs(a) == pairs(b) == {"elsewhere/file (from beta)": "elsewhere/file"}


@pytest.mark.data_loss
@pytest.mark.slow(2)
def a_database_wins_with_its_journal(make):
    a, b = make("alpha"), make("beta")
    a.create()
    for device in a, b:
        database = sqlite3.connect(f"{device.home}/notes.db", isolation_level=None)
        database.executescript("PRAGMA journal_mode=WAL; CREATE TABLE t(x);"
                               f"INSERT INTO t VALUES('{device.name}')")
        if device is a:
            database.close()
        put(device.dir, {name: read(f"{device.home}/{name}") for name in os.listdir(device.home)
                         if name.startswith("notes.db")})
        database.close()
    join(a, b)
    assert pairs(b) == {"notes (from beta).db": "notes.db"}
    b.run("resolve", b.path("notes.db"), "--keep", "mine")
    database = sqlite3.connect(b.path("notes.db"))
    assert database.execute("SELECT x FROM t").fetchall() == [("beta",)]
    database.close()


@pytest.mark.data_loss
@pytest.mark.slow(2)
def a_killed_join_forgets_no_pair(make):
    a, b = make("alpha"), make("beta")
    differing(a, b, ["file"])
    put(a.dir, {"dir": b"a file"})
    put(b.dir, {"dir/inner": b"a directory"})
    b.run("daemon", "start")
    command = Stepped(b, "join", a.invite(), b.dir, "--adopt")
    command.until(lambda: b"your files are in" in os.pread(command.output.fileno(), 4096, 0))
    for name in "dir (from beta)", "file (from beta)":
        command.until(lambda n=name: os.path.exists(b.path(n))).kill()
        command = Stepped(b, "mount", "docs", "--adopt")
    command.finish()
    b.kill()
    b.start()
    meet(a, b)
    assert pairs(a) == pairs(b) == {"file (from beta)": "file"}
    assert [p["path"] for p in a.status()["doubled"]] == ["file", "dir"]


@pytest.mark.slow(2)
def the_last_release_stays_a_member(make):
    a, b = make("alpha", Released), make("beta")
    differing(a, b, ["one", "two"])
    join(a, b)
    assert contents(a.dir) == contents(b.dir) and len(pairs(a)) == 2
    a.run("resolve", a.dir, "--all", "--keep", "both")
    eventually(lambda: not pairs(b))
    assert len(contents(b.dir)) == 4


@pytest.mark.full
def five_thousand_pairs(make):
    a, b = make("alpha"), make("beta")
    names = [f"IMG_{n}.jpg" for n in range(5000)]
    differing(a, b, names)
    join(a, b)
    assert len(pairs(a)) == a.status()["conflicts"] == 5000 and len(a.status()["doubled"]) == 1000
    a.run("resolve", a.dir, "--all", "--keep", "beta")
    meet(a, b)
    assert contents(b.dir) == dict.fromkeys(names, b"beta")
    b.run(*REMOVE)
    assert not os.path.exists(aside(b))
