# SPDX-License-Identifier: MIT
"""A personal file has a history and a second copy, which only its owner can read."""

import json
import os
import shutil
import subprocess

import pytest

import papers
import traces
from adopting import put
from buckets import Spare, lone_keeper, start_server
from devices import PATIENCE, PEERFS, eventually, helper, read, write
from released import Released
from reports import is_ignored
from shifts import DAY, HOUR, boot, set_clock

KEY = b"KEY=sk_live_7c1e5a90"
LIMIT = 56 << 10
NO_SUCH = 10
ROOT_ATTRS = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "root_attrs")


def has_colleagues(device):
    eventually(lambda: device.status()["has_colleagues"], what="the colleague")


@helper
def team(make, kind=None):
    """Return Ann's laptop, and the computer of Bob, who keeps the folder."""
    ann, bob = make("ann"), make("bob", kind) if kind else make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    bob.run("keep", "docs", "all")
    ann.await_keeper()
    has_colleagues(ann)
    return ann, bob


def readers(device):
    return device.json("why", device.path(".env.any"))["personal"].get("readers", [])


def add_desktop(ann, desk):
    desk.join(ann.invite("--own"))
    desk.run("own", ann.name, "yes")
    eventually(lambda: desk.name in readers(ann), what="the desktop's sealing key")
    return desk


def print_paper(device, *options):
    path = device.home + "/paper"
    write(path, device.run("recovery", "--print", *(options or ["--paper"])).encode())
    return path


def wait_for_copies(device, code=0):
    device.run("wait", "docs", "--copies", "1", "--timeout", f"{PATIENCE}s", code=code)


def deliver(author, *others, waits=True):
    if waits:
        wait_for_copies(author)
    mark = os.urandom(8)
    write(author.path("last"), mark)
    for other in others:
        eventually(lambda o=other: read(o.path("last")) == mark, what="the last change")


def copies(device, name):
    answer = json.loads(device.run("versions", device.path(name), "--json", code=None))
    assert device.code in (0, NO_SUCH), device.error
    return answer.get("personal_versions", [])


def restored(device, name, *options):
    device.run("restore", device.path(name), *options)
    assert is_ignored(device, name)
    return read(device.path(name))


def moment(copy):
    return f"@{copy['time_ms'] // 1000}.{copy['time_ms'] % 1000:03}"


def risks(device):
    return [problem for problem in device.status()["problems"]
            if "personal file" in problem["text"]]


def tamper(device, changes=()):
    """Store attributes of the root as a malicious member would, and return all of them."""
    device.stop()
    words = [word for change in changes for word in change]
    lines = subprocess.check_output([ROOT_ATTRS, traces.store_of(device), *words],
                                    env=device.environ, text=True).splitlines()
    device.start()
    return dict(line.split(" ") for line in lines)


def await_doubt(device, other):
    """Wait until status asks whether another computer is the user's, and return that command."""
    command = f"own id/{other.json('status')['device'][:16]} yes"
    eventually(lambda: command in device.run("status", code=None), what="the question")
    return command.split()


def stored_copies(device):
    """Return true if the decrypted store has the name of a copy's attribute, and assert that it
    does not have the key."""
    search = traces.Search(device, b"peerfs.personal.copy.")
    device.stop()
    files = traces.files_of(device)
    has_copies = bool(search.find(files))
    search.mark = KEY
    assert not search.find(files)
    return has_copies


@pytest.mark.slow(3)
def each_save_is_a_version_that_outlives_its_directory(make):
    ann, bob = team(make)
    os.mkdir(ann.path("app"))
    for number in range(12):
        write(ann.path("app/.env"), b"%s %d" % (KEY, number))
    os.unlink(ann.path("app/.env"))
    versions = copies(ann, "app/.env")
    assert 8 <= len(versions) <= 9  # The ninth is from before midnight.
    assert not os.listdir(ann.path("app"))
    assert restored(ann, "app/.env") == KEY + b" 11"
    assert restored(ann, "app/.env") == KEY + b" 10"
    assert restored(ann, "app/.env", "--at", moment(versions[4])) == KEY + b" 7"
    assert copies(ann, "app/.env")[0]["current"]

    write(ann.path("app/main"), b"code")
    subprocess.run(["sh", "-ec", "echo kate >.env.aB3xYz; mv .env.aB3xYz .env; mv .env .envQr.bck;"
                    "echo helix >.env; rm .envQr.bck; echo swap >.env.swp; cp .env .env.prod"],
                   cwd=ann.path("app"), check=True)
    os.rename(ann.path("app"), ann.path("shop"))
    assert restored(ann, "shop/.env") == b"kate\n"
    shutil.rmtree(ann.path("shop"))
    assert ann.json("restore", ann.path("shop"))["personal"] == 2
    assert sorted(os.listdir(ann.path("shop"))) == [".env", ".env.prod", "main"]
    assert read(ann.path("shop/.env")) == b"kate\n"
    assert os.stat(ann.path("shop/.env")).st_mode & 0o777 == 0o600
    shutil.rmtree(ann.path("shop"))
    assert restored(ann, "shop/.env.prod") == b"helix\n"

    print_paper(ann)
    deliver(ann, bob)
    assert not os.listdir(bob.path("shop")) and not os.listxattr(bob.dir)
    assert stored_copies(bob)


@pytest.mark.slow(4)
def a_listing_follows_reused_slots_and_renamed_directories(make):
    """The daemon remembers the path of each copy that it has opened."""
    ann, _ = team(make)
    desk = add_desktop(ann, make("desk"))
    for name in "ab":
        os.mkdir(ann.path(name))
    for number in range(8):
        write(ann.path("a/.env"), b"%d" % number)
    deliver(ann, desk)
    assert len(copies(desk, "a/.env")) == 8 and not copies(desk, "b/.env")

    write(ann.path("a/.env"), b"8")  # This frees the slot of the oldest copy.
    write(ann.path("b/.env"), KEY)
    deliver(ann, desk)
    assert [copy["size"] for copy in copies(desk, "b/.env")] == [len(KEY)]

    os.rename(ann.path("b"), ann.path("c"))
    deliver(ann, desk)
    for device in ann, desk:
        assert len(copies(device, "c/.env")) == len(copies(device, "b/.env")) == 1


@pytest.mark.slow(4)
def a_later_computer_reads_all_versions_until_it_is_handed_down(make):
    ann, bob = team(make)
    put(ann.dir, {"app/.env": KEY, "web/.env": KEY})
    write(ann.path("app/.env"), KEY + b"2")
    os.unlink(ann.path("web/.env"))
    desk = add_desktop(ann, make("desk"))
    write(bob.path("app/.env"), b"URL=bobs")
    deliver(ann, desk)
    assert not os.listdir(desk.path("app"))
    assert [copy["device"] for copy in copies(desk, "app/.env")] == ["ann", "ann"]
    assert restored(desk, "web/.env") == KEY and restored(desk, "app/.env") == KEY + b"2"
    desk.run("restore", desk.path("app/.env"), "--from", "bob", code=None)
    assert desk.code and read(desk.path("app/.env")) == KEY + b"2"

    desk.run("wait", "--pushed")
    desk.run("pause", "docs")  # Nobody hears that it leaves, so it is still Ann's in the roster.
    desk.run("leave", "docs", "--force", "--yes")
    desk.join(ann.invite("--with-history"))
    eventually(lambda: os.path.isdir(desk.path("web")), what="the folder")
    eventually(lambda: not readers(ann), what="the end of the desktop's key")
    write(ann.path("app/.env"), KEY + b"3")
    ann.run("wait", "--pushed")
    for name in "app/.env", "web/.env":
        for options in [], ["--from", "ann"], ["--from", "desk"]:
            desk.run("restore", desk.path(name), "--to", desk.home, *options, code=None)
            assert desk.code and not os.path.exists(desk.home + "/.env")


@pytest.mark.slow(5)
def a_new_key_after_an_unheard_leave_needs_a_new_yes(make):
    ann, bob = team(make)
    write(ann.path(".env"), KEY)
    desk = add_desktop(ann, make("desk"))
    bob.stop()
    desk.run("pause", "docs")
    desk.run("leave", "docs", "--force", "--yes")
    desk.join(ann.invite("--with-history"))
    desk.run("own", "ann", "yes")  # Its next user says that.
    command = await_doubt(ann, desk)
    deliver(desk, ann, waits=False)
    has_colleagues(desk)
    write(desk.path(".env.planted"), b"URL=cats")
    deliver(desk, ann, waits=False)
    ann.stop()
    ann.start()
    deliver(ann, desk, waits=False)
    assert not readers(ann) and not copies(desk, ".env") and not copies(ann, ".env.planted")

    later = add_desktop(ann, make("later"))  # It has never seen the first key.
    await_doubt(later, desk)
    assert "desk" not in readers(later)

    ann.run(*command)  # It was Ann after all.
    eventually(lambda: copies(desk, ".env"), what="the copy for the new key")
    assert restored(desk, ".env") == KEY


@pytest.mark.slow(5)
def a_replay_counts_as_a_removal_and_is_named(make):
    ann, bob = team(make)
    desk = add_desktop(ann, make("desk"))
    put(ann.dir, {"app/.env": KEY, "old/.env": KEY})
    deliver(ann, bob)
    kept = tamper(bob)
    write(ann.path("app/.env"), b"current")
    os.unlink(ann.path("old/.env"))
    deliver(ann, desk)
    desk.run("purge", desk.path("old/.env"), "--yes", code=3)  # It is no admin.
    eventually(lambda: not copies(ann, "old/.env"), what="the purge")
    deliver(ann, bob, desk)
    assert "personal_copies_removed" not in ann.status()

    ann.stop()
    removals = {name: "" for name in tamper(bob) if ".copy." in name}
    replays = {name: value for name, value in kept.items() if ".copy." in name}
    tamper(bob, (removals | replays).items())
    deliver(bob, desk, waits=False)
    assert not copies(desk, "app/.env") and not copies(desk, "old/.env")
    assert '"bob" has removed or replaced 3 sealed copies' in desk.run("status", code=None)

    ann.start()
    eventually(lambda: copies(desk, "app/.env"), what="the new copy")
    assert restored(desk, "app/.env") == b"current" and not copies(ann, "old/.env")
    assert ann.status()["personal_copies_removed"]["count"] == 3

    name = "peerfs.personal.key." + desk.json("status")["device"]
    desk.stop()
    tamper(bob, [(name, kept[name])])
    deliver(bob, ann, waits=False)
    assert not readers(ann)
    desk.start()
    eventually(lambda: readers(ann) == ["desk"], what="the desktop's own record")
    ann.run("revoke", "bob", "--yes")
    assert "personal_copies_removed" not in ann.status()


@pytest.mark.slow(3)
def the_copies_of_a_removed_file_expire_and_stay_out_of_its_directory(make):
    ann = make("ann")
    ann.create()
    ann.invite("--for", "bob", "--expires", "500d")
    boot(ann, 0)
    for data in b"1", b"2":
        put(ann.dir, {"app/main": data, "app/.env": data, "app/.env.old": data, ".env": data,
                      ".env.back": data})
    for name in "app/.env.old", ".env", ".env.back":
        os.unlink(ann.path(name))
    assert restored(ann, ".env.back") == b"2"
    set_clock(ann, HOUR)
    shutil.rmtree(ann.path("app"))
    assert "left out 1 personal file" in ann.run("restore", ann.path("app"))
    assert sorted(os.listdir(ann.path("app"))) == [".env", "main"]

    for days, left in (29, 2), (31, 1), (366, 0):
        set_clock(ann, days * DAY)
        ann.status()
        assert [len(copies(ann, name)) for name in (".env", "app/.env.old")] == [left, left]
        assert len(copies(ann, ".env.back")) == 2 and copies(ann, "app/.env")[0]["current"]


@pytest.mark.slow(3)
def an_unmounted_folder_names_its_files_at_risk(make):
    ann, bob = team(make)
    put(ann.dir, {"app/.env": KEY, "app/.env.large": bytes(LIMIT + 1)})
    deliver(ann, bob, waits=False)
    ann.run("umount", "docs")
    os.rename(bob.path("app"), bob.path("shop"))
    eventually(lambda: sorted(risk["text"].split(": ")[-1] for risk in risks(ann)) ==
               ["shop/.env", "shop/.env.large"], what="the files under their new paths")
    wait_for_copies(ann, code=4)
    assert "--print --paper" in ann.error
    print_paper(ann)
    wait_for_copies(ann, code=4)
    assert "56 KiB" in ann.error and "--print --paper" not in ann.error
    ann.start()
    assert len(copies(ann, "shop/.env")) == 1


def a_shared_rule_that_names_a_file_leaves_it_its_copies(make):
    ann, bob = team(make)
    put(ann.dir, {".peerfsignore": b".env*\nhidden/\n", ".peerfsignore.local": b"own/.env\n"})
    names = ".env", "hidden/.env", "own/.env"
    put(ann.dir, {name: KEY for name in names} | {".env.large": b"1" * (LIMIT + 1)})
    wait_for_copies(ann)  # although nobody else can open them
    ann.run("wait", ann.path(".env"), "--copies", "1")
    assert not risks(ann) and [len(copies(ann, name)) for name in names] == [1, 0, 0]
    os.unlink(ann.path(".env"))
    assert restored(ann, ".env") == KEY
    deliver(ann, bob)
    assert stored_copies(bob)


def a_file_that_a_rule_has_ignored_is_sealed_from_its_next_save(make):
    ann, _ = team(make)
    put(ann.dir, {".peerfsignore": b".env\n", ".peerfsignore.local": b".env\n", ".env": KEY})
    ann.run("daemon", "restart")
    write(ann.path(".peerfsignore.local"), b"")
    assert not risks(ann) and not copies(ann, ".env")
    write(ann.path(".env"), KEY + b"2")
    assert len(copies(ann, ".env")) == 1


@pytest.mark.slow(3)
def no_recovery_key_opens_a_file_that_a_rule_ignores(make):
    ann, bob = team(make)
    put(ann.dir, {".peerfsignore": b"named/.env\n", "named/.env": KEY, "plain/.env": KEY})
    key = print_paper(ann, "docs")  # The existing copies are sealed again.
    write(ann.path("named/.env"), KEY + b"2")
    deliver(ann, bob)
    bob.run("restore", bob.dir, "--paper", key, "--from", "ann", code=None)
    assert read(bob.path("plain/.env")) == KEY and not copies(bob, "named/.env")


@pytest.mark.slow(3)
def the_paper_opens_a_file_that_a_rule_ignores(make):
    ann, bob = team(make)
    paper = print_paper(ann)
    put(ann.dir, {".peerfsignore": b".env\n", ".env": KEY})
    deliver(ann, bob)
    assert restored(bob, ".env", "--paper", paper, "--from", "ann") == KEY


@pytest.mark.slow(2)
def restore_writes_to_no_shared_name(make):
    ann, bob = team(make)
    put(ann.dir, {"rule/.env": KEY, "link/.env": KEY, "main": b"code"})
    print_paper(ann)
    saved = moment(max(copies(ann, "rule/.env") + copies(ann, "link/.env"),
                       key=lambda copy: copy["time_ms"]))
    for name in "rule/.env", "link/.env":
        os.unlink(ann.path(name))
    deliver(ann, bob)
    for device in ann, bob:
        put(device.dir, {".peerfsignore.local": b"!.env\n"})
    os.symlink("../main", bob.path("link/.env"))
    eventually(lambda: os.path.islink(ann.path("link/.env")), what="the link")
    for name in "rule/.env", "link/.env", "rule", "link":
        ann.run("restore", ann.path(name), "--from", "ann", "--at", saved, code=None)
        assert ann.code and "other members would now get" in ann.error
    ann.run("restore", ann.path("rule/.env"), "--to", ann.dir, code=None)
    assert ann.code and not os.listdir(ann.path("rule")) and read(ann.path("main")) == b"code"
    ann.run("restore", ann.path("rule/.env"), "--to", ann.home)
    assert read(ann.home + "/.env") == KEY
    ann.run("restore", ann.path("rule/.env"), "--to", ann.home, code=None)
    assert "exists" in ann.error
    deliver(ann, bob)
    assert stored_copies(bob)


@pytest.mark.slow(4)
def a_file_at_risk_is_named_and_a_colleague_can_print_a_paper(make):
    ann, bob = team(make)
    ann.run("keep", "docs", "all")
    bob.await_keeper()
    put(bob.dir, {"app/.env": KEY, "app/.env.large": bytes(LIMIT + 1), ".env.empty": b"",
                  ".peerfsignore.local": b".env.mine\n"})
    write(bob.path(".env.mine"), KEY)
    no_reader, too_large = sorted(risks(bob), key=lambda problem: "56 KiB" in problem["text"])
    assert no_reader["text"].endswith(": app/.env") and too_large["text"].endswith(".env.large")
    assert no_reader["fixes"][0]["command"] == "peerfs recovery --print --paper"
    assert "--print --paper" in bob.run("why", bob.path("app/.env"))
    wait_for_copies(bob, code=4)
    assert "app/.env" in bob.error and "--print --paper" in bob.error
    assert "but not safe" in bob.run("status", code=None)  # although Ann has all of its changes
    bob.run("leave", "docs", code=None)
    assert "only this computer can open the sealed copies of 1 personal file" in bob.error

    paper = print_paper(bob)
    write(bob.path("app/.env.large"), bytes(LIMIT))
    assert not risks(bob) and "sealed copy" in bob.run("why", bob.path("app/.env"))
    bob.run("leave", "docs", code=None)
    assert "sealed copies" not in bob.error
    deliver(bob, ann)
    bob.kill()

    new = make("new")
    new.join(ann.invite("--for", "bob"))
    eventually(lambda: os.path.isdir(new.path("app")), what="the folder")
    has_colleagues(new)
    deliver(ann, new, waits=False)
    new.run("restore", new.path("app/.env"), "--from", "bob", code=None)
    assert new.code and "--paper" in new.error
    new.run("purge", new.path("app/.env"), "--yes", code=None)
    assert "a purge leaves those" in new.error
    new.run("restore", new.dir, "--from", "bob", "--paper", paper)
    assert read(new.path("app/.env")) == KEY and read(new.path("app/.env.large")) == bytes(LIMIT)
    assert not os.path.exists(new.path(".env.mine")) and len(copies(new, "app/.env")) == 1
    new.run("purge", new.path("app/.env"), "--yes", code=None)
    assert "only an admin" in new.error
    os.unlink(new.path("app/.env"))
    new.run("purge", new.path("app/.env"), "--yes", code=3)
    new.run("restore", new.path("app/.env"), code=None)
    assert new.code and not os.path.exists(new.path("app/.env"))


@pytest.mark.slow(4)
def a_new_file_at_risk_is_named_at_once_in_a_large_folder(make):
    ann, bob = team(make)
    bob.stop()
    for number in range(5001):  # "status" then repeats its last survey of the ignore rules.
        os.mkdir(ann.path(str(number)))
    eventually(lambda: "ignore_mismatches" not in ann.status(), what="a complete survey")
    write(ann.path(".env"), KEY)
    assert [risk["text"].split(": ")[-1] for risk in risks(ann)] == [".env"]


@pytest.mark.slow(4)
def a_recovery_opens_the_copies_for_versions_and_purge(make):
    ann, bob = team(make)
    paper = print_paper(ann, "docs")
    put(ann.dir, {"app/.env": KEY, "web/.env": KEY})
    write(ann.path("app/.env"), KEY + b"2")
    deliver(ann, bob)
    ann.kill()

    new = make("new")
    new.run(*papers.restoring(new, bob, read(paper).decode()))
    new.run("revoke", "ann", "--yes")
    new.stop()
    new.start()
    assert [(copy["device"], copy["size"], copy["former"]) for copy in copies(new, "app/.env")] == [
        ("ann", len(KEY) + 1, True), ("ann", len(KEY), True)]
    new.run("restore", new.path("app/.env"), code=None)
    assert "--from ann" in new.error and not os.listdir(new.path("app"))
    plan = new.json("purge", new.dir, "--dry-run")  # It spares the last copy of each file.
    assert [(file["path"], file["versions"]) for file in plan["files"] if "personal" in file] == [
        ("app/.env", 1)]
    assert restored(new, "app/.env", "--from", "ann") == KEY + b"2"
    for number in range(9):  # These saves thin out the versions that were taken over.
        write(new.path("app/.env"), b"%d" % number)
    for name in "app/.env", "web/.env":
        new.run("purge", new.path(name), "--yes")
        assert "cannot open" not in new.error
        new.run("restore", new.path(name), "--from", "ann", "--paper", paper, "--to", new.home,
                code=None)
        assert new.code and not os.path.exists(new.home + "/.env")


@pytest.mark.slow(5)
def a_purge_erases_the_copies_and_its_checkpoint_keeps_the_others(make):
    ann, bob = team(make)
    paper = print_paper(ann, "docs")
    put(ann.dir, {"app/.env": KEY, "old/.env": KEY, "web/.env": b"kept"})
    write(ann.path("app/.env"), b"current")
    shutil.rmtree(ann.path("old"))
    deliver(ann, bob)
    # A value starts with its format, the writer's ID and its time.
    signer = bytes.fromhex(ann.json("status")["device"])
    marks = [b"\1" + signer + copies(ann, name)[-1]["time_ms"].to_bytes(8, "little")
             for name in ("app/.env", "old/.env")]
    searches = [(device, traces.Search(device, mark)) for device in (ann, bob) for mark in marks]
    assert all(search.find(traces.files_of(device)) for device, search in searches)

    plan = ann.json("purge", ann.path("app/.env"), "--dry-run")
    assert (plan["versions"], plan["bytes"]) == (1, len(KEY)) and len(copies(ann, "app/.env")) == 2
    for name in "app/.env", "old/.env":
        ann.run("purge", ann.path(name), "--yes")
    assert not ann.json("purge", ann.path("app/.env"), "--dry-run")["new"]
    assert not any(search.find(traces.files_of(device)) for device, search in searches)
    assert [copy["current"] for copy in copies(ann, "app/.env")] == [True]

    new = make("new")  # It starts from the checkpoint.
    new.join(ann.invite("--own"))
    deliver(ann, new)
    has_colleagues(new)
    assert restored(new, "web/.env", "--from", "ann", "--paper", paper) == b"kept"
    new.run("restore", new.path("old/.env"), "--from", "ann", "--paper", paper, "--to", new.home,
            code=None)
    assert new.code and not os.path.exists(new.home + "/.env")


@pytest.mark.slow(3)
def a_crash_loses_neither_the_key_nor_a_save(make):
    ann, bob = team(make)
    write(ann.path(".env"), KEY)
    print_paper(ann)
    deliver(ann, bob)
    pid = ann.pid()
    unclosed = os.open(ann.path(".env"), os.O_WRONLY | os.O_APPEND)
    os.write(unclosed, b"2")
    os.fsync(unclosed)
    ann.kill(pid)
    ann.start()
    assert not risks(ann)
    assert [copy["size"] for copy in copies(ann, ".env")] == [len(KEY) + 1, len(KEY)]
    assert restored(ann, ".env") == KEY


@pytest.mark.slow(4)
def a_member_of_the_previous_release_carries_the_copies(make):
    ann, bob = team(make, Released)
    desk = add_desktop(ann, make("desk"))
    desk.run("pause", "docs")
    put(ann.dir, {"app/.env": KEY})
    deliver(ann, bob)
    ann.kill()
    assert not os.listdir(bob.path("app")) and not os.listxattr(bob.dir)
    assert ".env" not in bob.run("changes") + bob.run("status", code=None)
    desk.run("resume", "docs")
    eventually(lambda: os.path.exists(desk.path("last")), what="Ann's changes")
    assert restored(desk, "app/.env") == KEY

    write(bob.path(".env"), b"URL=bobs")
    bob.upgrade()
    eventually(lambda: risks(bob), what="the file without a reader")
    os.unlink(bob.path(".env"))
    assert restored(bob, ".env") == b"URL=bobs"


@pytest.mark.slow(3)
def a_helper_carries_the_copies(make):
    ann, nas = make("ann"), make("nas")
    ann.create()
    ann.invite("--for", "bob")
    nas.run("join", ann.invite("--role", "helper"))
    ann.run("keep", "docs", "all", "--helper", "nas")
    desk = add_desktop(ann, make("desk"))
    desk.run("pause", "docs")
    put(ann.dir, {"app/.env": KEY, "last": b""})
    assert copies(ann, "app/.env") and readers(ann) == ["desk"]
    write(ann.path("sealed"), b"")
    ann.run("wait", "docs", "--helper", "--timeout", f"{PATIENCE}s")
    ann.kill()
    desk.run("resume", "docs")
    eventually(lambda: os.path.exists(desk.path("sealed")), what="Ann's changes")
    assert restored(desk, "app/.env") == KEY


@pytest.mark.slow(5)
def a_bucket_and_the_recovery_key_bring_a_file_back(make):
    server = start_server(make)
    keeper, ann = lone_keeper(make, server), make("ann")
    ann.join(keeper.invite("--for", "ann"))
    keeper.run("role", "ann", "admin")
    eventually(lambda: ann.status()["role"] == "admin", what="the role")
    has_colleagues(ann)
    ann.await_keeper()
    paper = print_paper(ann, "docs")
    put(ann.dir, {"app/.env": KEY})
    write(ann.path("app/.env"), KEY + b"2")
    wait_for_copies(ann)
    for device in ann, keeper:
        device.kill()
        device.unmount()
        device.stop()

    spare = make("spare", Spare).prepare(server, read(paper).decode())
    assert 'if "ann" was your computer, restore its personal' in spare.recover()
    assert len(copies(spare, "app/.env")) == 2
    assert restored(spare, "app/.env", "--paper", paper, "--from", "ann") == KEY + b"2"
    assert len(copies(spare, "app/.env")) == 2 and restored(spare, "app/.env") == KEY


@pytest.mark.slow(4)
def wait_takes_a_personal_file(make):
    ann, bob = team(make)
    ann.run("keep", "docs", "all")  # Its own copy does not count.
    os.mkdir(ann.path("app"))
    wait = "wait", ann.path("app/.env"), "--copies"
    ann.run(*wait, "1", code=NO_SUCH)
    write(ann.path("app/.env"), b"first")
    ann.run(*wait, "1", code=4)  # Nobody else could open the copy.
    assert "app/.env" in ann.error and "--paper" in ann.error
    print_paper(ann)
    ann.run(*wait, "1")
    ann.run(*wait, "2", code=4)
    assert "too few other full copies" in ann.error

    bob.stop()
    write(ann.path("app/.env"), KEY)
    ann.run(*wait, "1", "--timeout", "1s", code=7)
    bob.start()
    ann.run(*wait, "1")

    write(ann.path("app/.env"), bytes(LIMIT + 1))
    ann.run(*wait, "1", code=4)
    write(ann.path(".peerfsignore.local"), b".env.mine\n")
    write(ann.path(".env.mine"), KEY)
    ann.run("wait", ann.path(".env.mine"), "--copies", "1", code=4)
    assert "is ignored" in ann.error
