# SPDX-License-Identifier: MIT
"""peerfs purge erases the history of a path on every member, and nothing else."""

import contextlib
import ctypes
import itertools
import json
import os
import random
import shlex
import shutil
import signal
import subprocess
import time

import pytest

from buckets import Keeper, lone_keeper, start_server
from devices import eventually, freeze, helper, pair, read, same, write
from shims import SHIM
from terminal import Terminal
from traces import Search, bucket_files, check_purged, files_of, store_of

pytestmark = pytest.mark.devices
NAME = "hush-5e1c07b9d2"
MARK = NAME.encode()


def marked(size):
    return b"".join(MARK + random.randbytes(2000) for _ in range(size // 2000))


@helper
def save(device, name, contents):
    write(device.path(name), contents)
    eventually(lambda: not device.status()["files_unsealed"], what="a version")
    return contents


def versions(device, name):
    return [v["size"] for v in device.json("versions", device.path(name))["versions"]]


def purge(device, name, *options, code=0):
    return json.loads(device.run("purge", device.path(name), "--json", *options, code=code))


def finished(result):
    return sorted(d["name"] for d in result["purge"]["devices"] if d["done"])


def write_secrets(device):
    """Fill a directory whose names, contents and attributes have the mark."""
    top = NAME + ".d"
    os.makedirs(device.path(top, NAME + ".sub"))
    os.symlink(NAME + ".target", device.path(top, NAME + ".link"))
    for _ in range(2):
        save(device, f"{top}/{NAME}.tiny", MARK + random.randbytes(8))
        save(device, f"{top}/{NAME}.small", marked(4000))
    save(device, f"{top}/{NAME}.sub/{NAME}.large", marked(3 << 20))
    os.setxattr(device.path(top, NAME + ".tiny"), "user." + NAME, MARK)
    save(device, NAME + ".first", MARK * 1000)
    os.rename(device.path(NAME + ".first"), device.path(top, NAME + ".moved"))
    return top


def write_bystanders(device):
    """Give other files a history, in the same packs as the secrets."""
    old = {"notes": save(device, "notes", random.randbytes(5000)),
           "gone": save(device, "gone", random.randbytes(300000)),
           "tiny": save(device, "tiny", b"tiny")}
    save(device, "notes", random.randbytes(6000))
    os.unlink(device.path("gone"))
    os.unlink(device.path("tiny"))
    return old


def check_history(device, old):
    for name, contents in old.items():
        to = os.path.join(device.home, "restored")
        os.mkdir(to)
        device.run("restore", device.path(name), "--to", to)
        assert read(os.path.join(to, name)) == contents, (device.name, name)
        shutil.rmtree(to)


def check_no_traces(search, *devices):
    for device in devices:
        assert not search.find(files_of(device)), search.find(files_of(device))


@pytest.mark.slow(40)
def leaves_no_trace_on_any_member(make):
    server = start_server(make)
    admin, keeper = make("admin", Keeper), make("keeper", Keeper)
    writer, reader, vault = make("writer"), make("reader"), make("vault")
    admin.create()
    search = Search(admin, MARK)
    for device, role in (writer, "writer"), (keeper, "writer"), (reader, "reader"):
        device.join(admin.invite("--role", role))
    vault.run("join", admin.invite("--role", "helper"))
    keeper.run("keep", "docs", "all")
    keeper.use(server)
    members = [admin, writer, reader, keeper, vault]

    old = write_bystanders(writer)
    top = write_secrets(writer)
    writer.run("wait", "docs", "--copies", "1", "--helper")
    same(admin, writer, reader, keeper)
    keeper.upload()
    for device in members:
        search.sample_blocks(files_of(device))
        assert "encrypted" in dict.fromkeys(form for _, form in search.find(files_of(device)))
    assert {form for _, form in search.find(files_of(writer))} == {
        "plain", "compressed", "encrypted", "fragment"}
    assert search.find(bucket_files(server))

    shutil.rmtree(writer.path(top))
    same(admin, writer)
    result = purge(admin, top, "--yes")
    assert result["done"] and finished(result) == sorted(d.name for d in members), result
    assert (result["file_count"], result["versions"], result["shared"]) == (7, 6, []), result
    check_no_traces(search, *members)
    assert not search.find(bucket_files(server))

    for device in admin, writer, keeper:
        device.stop()
        if device is not admin:
            shutil.rmtree(os.path.join(store_of(device), "index"))
        device.start()
    late = make("late")
    late.join(admin.invite())
    same(admin, writer, reader, keeper, late)
    eventually(lambda: late.run("versions", late.path("gone"), code=None) and not late.code,
               what="the history")
    for device in admin, writer, reader, keeper, late:
        check_history(device, old)
        device.run("restore", device.path(top), code=10)
    check_no_traces(search, late, *members)
    assert purge(admin, top)["done"]


@pytest.mark.slow(15)
def a_helper_erases_what_it_stored_before_its_restart(make):
    a, vault = make("alpha"), make("vault")
    a.create()
    search = Search(a, MARK)
    vault.run("join", a.invite("--role", "helper"))
    save(a, NAME, marked(100000))
    a.run("wait", "docs", "--helper")
    search.sample_blocks(files_of(vault))
    assert search.samples
    vault.run("daemon", "restart")
    os.unlink(a.path(NAME))
    eventually(a.connected, what="a connection")
    purge(a, NAME, "--yes")
    check_no_traces(search, a, vault)


def erases_old_versions_and_leaves_the_current_one(make):
    a = make("alpha")
    a.create()
    search = Search(a, MARK)
    old = write_bystanders(a)
    save(a, "config", MARK)
    save(a, "config", marked(100000))
    save(a, "new", b"saved by a rename " + MARK)
    os.rename(a.path("new"), a.path("config"))
    current = save(a, "config", random.randbytes(50000))
    search.sample_blocks(files_of(a))

    plan = purge(a, "config", "--dry-run")
    assert plan["versions"] == 3 and len(versions(a, "config")) == 4, plan
    assert [(kept["path"], kept["name"]) for kept in plan["kept_names"]] == [("config", "new")]
    text = a.run("purge", a.path("config"), "--yes")
    assert "is purged on all computers" in text and "alpha: erased" in text, text
    assert text.count("  config (") == 1 and "config (exists): 3 earlier versions" in text, text
    assert 'config keeps "new"' in text and "Current contents were not changed" in text, text
    assert versions(a, "config") == [len(current)] and read(a.path("config")) == current
    check_no_traces(search, a)
    check_history(a, old)
    a.stop()
    a.run("fsck", "docs")


def erases_where_holes_cannot_be_punched(make):
    a = make("alpha")
    a.environ |= {"LD_PRELOAD": SHIM, "SHIM_NO_FALLOCATE": "1",
                  "ASAN_OPTIONS": "verify_asan_link_order=0"}
    a.create()
    search = Search(a, MARK)
    before = save(a, "before", random.randbytes(4 << 20))
    save(a, NAME, marked(20000))
    after = save(a, "after", random.randbytes(4 << 20))
    search.sample_blocks(files_of(a))
    os.unlink(a.path(NAME))
    purge(a, NAME, "--yes")
    check_no_traces(search, a)
    a.stop()
    a.run("fsck", "docs")
    shutil.rmtree(os.path.join(store_of(a), "index"))
    a.start()
    assert (read(a.path("before")), read(a.path("after"))) == (before, after)


def names_the_files_that_share_contents(make):
    a = make("alpha")
    a.create()
    contents = save(a, "secret", random.randbytes(1 << 20))
    save(a, "copy", contents + b"and more")
    save(a, "former copy", contents)
    save(a, "unrelated", random.randbytes(1 << 20))
    for name in "secret", "former copy":
        os.unlink(a.path(name))
    assert "  copy (current version)\n" in a.run("purge", a.path("secret"), "--dry-run")
    shared = purge(a, "secret", "--yes")["shared"]
    assert sorted((s["path"], s["current"]) for s in shared) == [
        ("copy", True), ("former copy", False)], shared
    assert read(a.path("copy")) == contents + b"and more"
    check_history(a, {"former copy": contents})


def a_file_that_moved_away_keeps_its_later_history(make):
    a = make("alpha")
    a.create()
    for size in 1, 2:
        save(a, "old", b"x" * size)
    os.rename(a.path("old"), a.path("new"))
    for size in 3, 4:
        save(a, "new", b"x" * size)
    purge(a, "old", "--yes")
    assert versions(a, "new") == [4, 3]
    a.run("versions", a.path("old"), code=10)


def describes_files_that_have_an_internal_name(make):
    a = make("alpha")
    a.create()
    search = Search(a, MARK)
    os.mkdir(a.path("d"))

    def save_without_name(directory, contents, name):
        with open(os.open(a.path(directory), os.O_TMPFILE | os.O_WRONLY), "wb", 0) as file:
            file.write(contents)
            subprocess.check_call(["ln", "-L", "/dev/stdin", a.path(directory, "new")], stdin=file)
        eventually(lambda: not a.status()["files_unsealed"], what="a version")
        os.rename(a.path(directory, "new"), a.path(directory, name))

    save_without_name("d", MARK, "file")
    save_without_name("d", b"clean", "file")
    save_without_name(".", MARK, "top")
    os.unlink(a.path("top"))
    text = a.run("purge", a.path("d"), "--dry-run")
    assert "  d/file (exists): 1 earlier version, 15 bytes" in text, text
    assert ".unnamed" not in text and "  a former or temporary file in ./ (history)" in text, text
    assert purge(a, ".", "--dry-run")["versions"] == 2
    text = a.run("purge", a.dir, "--yes")
    assert ".unnamed" not in text and "  new (deleted): 1 version" in text, text
    check_no_traces(search, a)


@helper
def move_out_and_back(device, name):
    outside = os.path.join(device.home, "outside")
    subprocess.check_call(["mv", device.path(name), outside])
    subprocess.check_call(["mv", outside, device.path(name)])


@pytest.mark.slow(15)
@pytest.mark.parametrize("file", [NAME, NAME + "/f"], ids=["file", "directory"])
def the_advice_about_a_kept_name_erases_it(make, file):
    a, b = pair(make)
    search = Search(a, MARK)
    os.makedirs(os.path.dirname(a.path(file)), exist_ok=True)
    save(a, file, b"harmless")
    os.rename(a.path(NAME), a.path("plain"))
    before = same(a, b)
    text = a.run("purge", a.path(NAME), "--yes")
    assert f'plain keeps "{NAME}"' in text and search.find(files_of(a)), text
    assert "move the entry out of the folder and back to the same path" in text, text
    move_out_and_back(a, "plain")
    text = a.run("purge", a.path("plain"), "--yes")
    assert " keeps " not in text and same(a, b) == before, text
    check_no_traces(search, a, b)


@pytest.mark.slow(15)
@pytest.mark.parametrize("first", ["--dry-run", "--yes"])
def the_advice_about_a_deleted_directory_erases_its_name(make, first):
    a, b = pair(make)
    search = Search(a, MARK)
    os.makedirs(a.path(NAME, "d"))
    save(a, NAME + "/d/f", b"harmless")
    os.rename(a.path(NAME, "d"), a.path("plain"))
    os.rmdir(a.path(NAME))
    before = same(a, b)
    text = a.run("purge", a.path(NAME), first)
    assert "move the entry before you purge that directory" in text, text
    assert "  peerfs gc docs --older-than 0" in text, text
    move_out_and_back(a, "plain")
    assert same(a, b) == before
    if first == "--yes":
        for device in (a, b):
            device.run("gc", "docs", "--older-than", "0")
        eventually(lambda: "may have versions" not in a.run(
            "purge", a.path(NAME), "--dry-run", code=None), what="the report")
    a.run("purge", a.path(NAME), "--yes")
    check_no_traces(search, a, b)


def names_the_other_hard_link(make):
    a = make("alpha")
    a.create()
    save(a, "first", b"secret")
    os.link(a.path("first"), a.path("second"))
    os.unlink(a.path("first"))
    text = a.run("purge", a.path("first"), "--yes")
    assert "first (deleted, but it has another hard link)" in text, text
    assert "contents stay in these files:\n  second (current version)\n" in text, text


def asks_first(make):
    a = make("alpha")
    a.create()
    save(a, "\x1b[2Jsecret", b"password")
    path = a.path("\x1b[2Jsecret")
    os.unlink(path)
    assert "\x1b" not in a.run("purge", path, code=2) and "Add --yes" in a.error
    for answer, code in ("n", 1), ("y", 0):
        assert versions(a, path) == [8]
        terminal = Terminal(a, "purge", path)
        terminal.expect("1 version, 8 bytes")
        terminal.expect("[y/N]")
        terminal.type(answer + "\n")
        terminal.finish(code)
    a.run("versions", path, code=10)
    save(a, "\udcff", b"text")
    os.unlink(a.path("\udcff"))
    assert "  \\xff (deleted)" in a.run("purge", a.path("\udcff"), "--dry-run")


def refuses_what_it_cannot_do(make):
    a, b = pair(make)
    save(a, "current", b"only version")
    save(a, "removed", b"text")
    os.unlink(a.path("removed"))
    same(a, b)
    b.run("purge", b.path("removed"), "--yes", code=9)
    assert "only an admin" in b.error
    for name in "current", "never", "never/there":
        a.run("purge", a.path(name), "--yes", code=10)
        assert ("has no earlier version of it" in a.error) == (name == "current"), a.error
    a.run("purge", a.path("removed"), "--yes", "--timeout", "soon", code=2)
    assert "purge" not in a.status() and versions(a, "removed") == [4]
    purge(a, "removed", "--yes")
    a.run("purge", a.path("never"), "--yes", code=10)


@pytest.mark.slow(20)
@pytest.mark.parametrize("remedy", ["invite", "delete", "replace"])
def waits_for_an_edit_of_a_member_that_is_retired_meanwhile(make, remedy):
    a, b = pair(make)
    path = a.path("file")
    save(b, "file", b"first")
    old = save(b, "file", random.randbytes(12 << 20))
    with open(b.path("file"), "ab") as file:
        file.write(b"edit")
    eventually(lambda: os.path.exists(path) and os.path.getsize(path) > len(old),
               what="the edit on alpha")
    b.stop()
    purge(a, "file", "--yes", code=3)
    a.run("retire", "beta", "docs")
    unreadable = purge(a, "file", "--yes", code=3)["purge"]["unreadable"]
    assert unreadable == {"path": "file", "why": "lost"}
    assert "a purge waits for file, which no computer can read" in a.run("status", code=None)

    if remedy == "invite":
        b.start()
        b.run("join", a.invite())
    elif remedy == "delete":
        os.unlink(path)
    else:
        save(a, "file", b"new")
        for copy in set(os.listdir(a.dir)) - {"file"}:
            named = {**unreadable, "path": copy}
            eventually(lambda: a.status()["purge"].get("unreadable") == named,
                       what="the conflict copy is named")
            os.unlink(a.path(copy))
    eventually(lambda: a.status()["purge"]["done"], what="the purge")
    if remedy != "delete":
        assert read(path) == (b"new" if remedy == "replace" else old + b"edit")


@pytest.mark.slow(30)
@pytest.mark.parametrize("step", ["checkpoint", "unread"])
def names_an_edit_that_cannot_be_stored(make, step):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    save(a, "secret", marked(100000))
    os.unlink(a.path("secret"))
    os.mkdir(b.path("sub"))
    save(b, "sub/my file", random.randbytes(12 << 20))
    path = a.path("sub/my file")
    eventually(lambda: os.path.exists(path), what="the file")
    b.stop()
    a.run("retire", "beta", "docs")
    if step == "unread":
        purge(a, "secret", "--yes", code=3)
    with open(path, "r+b", buffering=0) as file:
        file.seek(1 << 20)
        file.write(bytes(range(256)) * 16)
    advice = "peerfs gc docs --discard-edit 'sub/my file'"
    command = shlex.split(advice)[1:]
    eventually(lambda: advice in a.run("status", code=None), what="the advice")
    a.run(*command, code=9)
    assert "Remove it first" in a.error
    with open(path, "rb"):
        os.unlink(path)
        a.run(*command, code=9)
        assert "Close it first" in a.error
    a.run("gc", "docs", "--discard-edit", "secret", code=10)
    a.run(*command, "--dry-run", code=2)
    if step == "unread":
        eventually(lambda: a.status()["purge"].get("unreadable", {}).get("why") == "edit",
                   what="the edit is named")
    said = a.run("purge", a.path("secret"), "--yes", code=3)
    assert a.status()["purge"]["step"] == step
    assert "a purge waits for an edit of 'sub/my file'" in said and advice in said, said

    a.run(*command)
    eventually(lambda: a.status()["purge"]["done"], what="the purge")
    a.kill()
    a.start()
    assert not a.status()["files_unsealed"] and not os.listdir(a.path("sub"))


@pytest.mark.slow(30)
def names_a_deleted_file_that_it_waits_for(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    name = "top/sub/file"
    os.makedirs(b.path("top/sub"))
    old = save(b, name, random.randbytes(12 << 20))
    with open(b.path(name), "ab") as file:
        file.write(b"edit")
    for device in a, c:
        eventually(lambda: os.path.exists(device.path(name))
                   and os.path.getsize(device.path(name)) > len(old), what="the edit")
    b.stop()
    a.run("retire", "beta", "docs")
    assert purge(a, name, "--yes", code=3)["purge"]["unreadable"]["path"] == name
    c.stop()
    shutil.rmtree(a.path("top/sub"))
    eventually(lambda: a.status()["purge"].get("unreadable") == {"path": name, "why": "history"},
               what="the deleted file is named")
    c.start()
    eventually(lambda: a.status()["purge"]["done"], what="the purge")


@pytest.mark.slow(20)
def names_an_absent_member_and_continues_after_a_restart(make):
    a, b = pair(make)
    search = Search(a, MARK)
    save(b, NAME, marked(100000))
    same(a, b)
    b.stop()
    os.unlink(a.path(NAME))
    text = " ".join(a.run("purge", a.path(NAME), "--yes", code=3).split())
    assert "waits for beta, which is not connected" in text and "retire beta" in text, text
    assert "continues when it next connects" in text and "several times" in text, text
    a.kill()
    a.unmount()
    shutil.rmtree(os.path.join(store_of(a), "index"))
    a.start()
    assert "purge" in [problem["id"] for problem in a.status()["problems"]]
    b.start()
    eventually(lambda: b.status().get("purge", {}).get("done"), what="the purge")
    assert finished(purge(a, NAME)) == ["alpha", "beta"]
    check_no_traces(search, a, b)


@pytest.mark.slow(15)
def waits_for_a_program_that_has_the_file_open(make):
    a = make("alpha")
    a.create()
    make("vault").run("join", a.invite("--role", "helper"))
    search = Search(a, MARK)
    contents = save(a, NAME, marked(100000))
    with open(a.path(NAME), "rb") as held:
        os.unlink(a.path(NAME))
        text = a.run("purge", a.path(NAME), "--yes", code=3)
        assert "closes a purged file" in text, text
        assert "vault: waiting for the other computers" in text, text
        assert held.read() == contents
    eventually(lambda: a.status()["purge"]["done"], what="the purge")
    check_no_traces(search, a)


@pytest.mark.slow(20)
def a_restored_backup_gives_up_the_purged_history(make):
    a, b = pair(make)
    search = Search(a, MARK)
    old = write_bystanders(a)
    save(b, NAME, marked(100000))
    same(a, b)
    b.stop()
    backup = shutil.copytree(store_of(b), os.path.join(b.home, "backup"),
                             ignore=shutil.ignore_patterns("reserve"))
    b.start()
    os.unlink(a.path(NAME))
    purge(a, NAME, "--yes")
    save(a, "later", b"change")
    assert a.json("gc", "docs")["folders"][0]["checkpoints"]["made"]

    b.stop()
    shutil.rmtree(store_of(b))
    os.rename(backup, store_of(b))
    b.start()
    same(a, b)
    eventually(lambda: b.status().get("purge", {}).get("step") == "done", what="the purge")
    eventually(lambda: b.run("versions", b.path("gone"), code=None) and not b.code,
               what="the history")
    b.run("versions", b.path(NAME), code=10)
    check_history(b, old)
    check_no_traces(search, a, b)


@pytest.mark.slow(20)
def two_admins_purge_at_the_same_time(make):
    a, b = pair(make)
    a.run("role", "beta", "admin")
    search = Search(a, MARK)
    for device in a, b:
        save(device, NAME + device.name, marked(100000))
    same(a, b)
    for device in a, b:
        os.unlink(a.path(NAME + device.name))
    same(a, b)
    a.run("pause")
    for device in a, b:
        purge(device, NAME + device.name, "--yes", "--timeout", "0", code=None)
    a.run("resume")
    for device in a, b:
        assert purge(device, NAME + device.name)["done"]
    check_no_traces(search, a, b)


def erases_both_sides_of_a_conflict(make):
    a, b = pair(make)
    search = Search(a, MARK)
    save(a, "file", b"base")
    same(a, b)
    a.run("pause")
    for device in a, b:
        save(device, "file", MARK + device.name.encode())
    a.run("resume")
    eventually(lambda: len(os.listdir(a.dir)) == 2, what="a conflict copy")
    same(a, b)
    for name in os.listdir(a.dir):
        os.unlink(a.path(name))
    purge(a, "file", "--yes")
    check_no_traces(search, a, b)


@pytest.mark.slow(20)
def a_mass_removal_must_be_decided_first(make):
    a, b = pair(make)
    search = Search(a, MARK)
    os.mkdir(a.path("many"))
    for number in range(1500):
        write(a.path("many", f"{NAME}-{number}"), MARK)
    same(a, b)
    shutil.rmtree(b.path("many"))
    eventually(lambda: a.status()["alerts"] and not os.listdir(a.dir), what="an alert")
    assert "decision about a mass change" in a.run("purge", a.path("many"), "--yes", code=3)
    a.run("accept", "beta")
    assert purge(a, "many")["done"]
    check_no_traces(search, a, b)


@pytest.mark.slow(30)
def survives_a_crash_in_any_step(make):
    a = make("alpha")
    a.create()
    search = Search(a, MARK)
    old = write_bystanders(a)
    save(a, NAME, marked(100000))
    search.sample_blocks(files_of(a))
    os.unlink(a.path(NAME))
    purge(a, NAME, "--yes", "--timeout", "0", code=None)
    crashed_in = set()
    while (step := a.status()["purge"]["step"]) != "done":
        if step in crashed_in:
            continue
        crashed_in.add(step)
        a.kill()
        a.unmount()
        if len(crashed_in) % 2:
            shutil.rmtree(os.path.join(store_of(a), "index"))
        a.start()
    assert crashed_in
    check_no_traces(search, a)
    check_history(a, old)


@pytest.mark.full
@pytest.mark.slow(45)
def is_not_done_while_a_bucket_is_unreachable(make):
    server = start_server(make)
    keeper = lone_keeper(make, server)
    search = Search(keeper, MARK)
    kept = save(keeper, "kept", random.randbytes(4 << 20))
    save(keeper, NAME, marked(20000))
    keeper.upload()
    search.sample_blocks(files_of(keeper))
    os.unlink(keeper.path(NAME))
    server.kill()
    text = " ".join(keeper.run("purge", keeper.path(NAME), "--yes", code=3).split())
    assert "rewriting the bucket: the bucket cannot be reached" in text, text
    assert "peerfs bucket status docs" in text, text
    server.restart()
    check_purged(search, keeper, keeper, server)
    keeper.drop_cache()
    assert read(keeper.path("kept")) == kept


def an_earlier_purge_does_not_cover_a_new_file(make):
    a = make("alpha")
    a.create()
    save(a, "file", b"first")
    os.unlink(a.path("file"))
    a.run("gc", "docs")
    for _ in range(2):
        assert purge(a, "file", "--yes")["done"]
    save(a, "file", b"second")
    purge(a, "file", "--yes", code=10)
    os.unlink(a.path("file"))
    a.run("gc", "docs", "--older-than", "0")
    result = purge(a, "file", "--yes")
    assert result["new"] and result["remains"], result


@helper
def check_not_found(device, name, *options):
    """Purge a path that has no history.  The command must say what it has erased instead."""
    text = device.run("purge", device.path(name), *options)
    assert "the remains of expired and dropped history are purged on all" in text, text
    assert f"{name} is purged" not in text, text
    assert f"{name} was not found in the history" in device.error, device.error


@helper
def save_and_remove_secret(a, *others):
    save(a, NAME, marked(100000))
    save(a, NAME, MARK)
    if others:
        same(a, *others)
    os.unlink(a.path(NAME))


@helper
def follow_advice(admin, *members):
    """Purge the secret, and run the advised commands.  Return the names of their devices."""
    devices = {device.name: device for device in (admin, *members)}
    result = purge(admin, NAME, "--yes", code=3)
    named = [m["name"] for m in result["older_history"] if not m["dropped"]]
    ran_on = []
    for name, problem in zip(named, result["problems"], strict=True):
        for fix in problem["fixes"]:
            device = admin if fix["text"].endswith("here") else devices[name]
            assert ("FOLDER" in fix["command"]) == (device is not admin)
            device.run(*shlex.split(fix["command"].replace("FOLDER", "docs"))[1:])
            ran_on.append(device.name)
        eventually(lambda: f"{name} may have versions" not in admin.run(
            "purge", admin.path(NAME), "--dry-run", code=None), what="the report")
    return ran_on


@pytest.mark.slow(15)
def erases_the_remains_of_a_file_that_gc_has_dropped(make):
    a = make("alpha")
    a.create()
    search = Search(a, MARK)
    save_and_remove_secret(a)
    search.sample_blocks(files_of(a))
    a.run("gc", "docs", "--older-than", "0")
    old = write_bystanders(a)
    assert "To be erased instead" in a.run("purge", a.path(NAME), "--dry-run")
    a.run("purge", a.path(NAME), code=2)
    assert search.find(files_of(a)) and "purge" not in a.status()

    terminal = Terminal(a, "purge", a.path(NAME))
    terminal.expect("was not found in the history")
    terminal.expect("[y/N]")
    terminal.type("y\n")
    assert "were erased instead" in terminal.finish(0)
    check_no_traces(search, a)
    check_history(a, old)
    check_not_found(a, NAME)
    purge(a, "misspelled", "--yes", code=10)


@pytest.mark.slow(20)
@pytest.mark.parametrize("keep_versions", ["30d", "0"])
def the_advice_about_older_history_leaves_no_trace(make, keep_versions):
    a, b = pair(make)
    search = Search(a, MARK)
    a.run("config", "set", "folder.docs.keep_versions", keep_versions)
    save_and_remove_secret(a, b)
    same(a, b)
    a.run("gc", "docs", *([] if keep_versions == "0" else ["--older-than", "0"]))
    assert follow_advice(a, b) == (["alpha", "beta"] if keep_versions == "0" else ["beta"])
    check_not_found(a, NAME, "--yes")
    check_no_traces(search, a, b)


@pytest.mark.slow(30)
def names_itself_if_gc_had_to_keep_the_versions(make):
    a, b = pair(make)
    search = Search(a, MARK)
    save(a, NAME, marked(100000))
    save(a, NAME, MARK + marked(100000))
    same(a, b)
    b.run("pause")
    eventually(lambda: not a.connected(), what="the disconnection")
    os.unlink(a.path(NAME))
    a.run("gc", "docs", "--older-than", "0", code=3)
    b.run("resume")
    same(a, b)
    for name in "beta", "alpha", "beta":
        assert follow_advice(a, b) == [name]
    check_not_found(a, NAME, "--yes")
    check_no_traces(search, a, b)


@helper
def boot_at(device, seconds):
    """Restart a daemon with its clock at that time."""
    device.stop()
    link = os.path.join(device.home, "data", "shift")
    with contextlib.suppress(FileNotFoundError):
        os.unlink(link)
    os.symlink(str(seconds - int(time.time())), link)
    device.environ |= {"LD_PRELOAD": SHIM, "SHIM_CLOCK": link,
                       "ASAN_OPTIONS": "verify_asan_link_order=0"}
    device.start()


@pytest.mark.slow(20)
@pytest.mark.parametrize("fate", ["expired", "thinned"])
def erases_the_remains_of_old_versions(make, fate):
    a, b = pair(make)
    search = Search(a, MARK)
    past_the_hour = (int(time.time()) // 3600 + 1) * 3600 + 300
    for device in a, b:
        boot_at(device, past_the_hour)
    save(a, "file", b"first")
    save(a, "file", b"second")
    purge(a, "file", "--yes")  # This must not cover the later versions.
    save(a, "file", MARK)
    save(a, "file", b"harmless")
    if fate == "expired":
        os.unlink(a.path("file"))
    else:
        for k in range(10):  # The last ten are never thinned.
            save(a, "file", b"harmless %d" % k)
    same(a, b)
    for device in a, b:
        boot_at(device, past_the_hour + (40 if fate == "expired" else 9) * 86400)
    eventually(a.connected, what="a connection")
    for device in a, b:
        device.run("gc", "docs")
    if fate == "thinned":
        purge(a, "misspelled", "--yes", code=10)
        assert len(a.json("versions", a.path("file"))["versions"]) == 11
        assert search.find(files_of(a))
        purge(a, "file", "--yes")
    else:
        eventually(lambda: "To be erased instead" in a.run(
            "purge", a.path("file"), "--dry-run", code=None), what="the report")
        assert search.find(files_of(a))
        check_not_found(a, "file", "--yes")
    check_no_traces(search, a, b)


@helper
def check_names_beta(text):
    text = " ".join(text.split())
    assert "beta may have versions from before" in text, text
    assert "on an admin that has the longer history" in text, text
    assert "peerfs gc FOLDER --older-than 0" in text and "purged on all" not in text, text


@helper
def drop_history_on_the_admin(make):
    """Return an admin that has forgotten a removed secret, a member that has not, and a search."""
    a, b = pair(make)
    search = Search(a, MARK)
    save(a, "file", MARK)
    save(a, "replaced", b"first")
    same(a, b)
    os.unlink(a.path("file"))
    save(a, "replaced", b"second")
    same(a, b)
    assert "beta" not in a.run("purge", a.path("file"), "--dry-run") + a.error
    a.run("gc", "docs", "--older-than", "0")
    return a, b, search


@helper
def drop_history_on_the_member(a, b):
    b.run("gc", "docs", "--older-than", "0")

    def is_reported():
        plan = a.run("purge", a.path("file"), "--dry-run", code=None)
        return "may have versions" not in plan
    eventually(is_reported, what="the report")


@pytest.mark.slow(20)
def names_a_member_that_has_a_forgotten_file(make):
    a, b, _ = drop_history_on_the_admin(make)
    for name in "file", "replaced":
        check_names_beta(a.run("purge", a.path(name), "--yes", code=3))
    result = purge(a, "file", "--yes", code=3)
    assert not result["done"] and [m["name"] for m in result["older_history"]] == ["beta"]
    drop_history_on_the_member(a, b)
    assert "beta" not in a.run("purge", a.path("file"), "--dry-run") + a.error


@pytest.mark.slow(20)
def reports_a_purge_from_before_a_gc(make):
    """The admin's history begins after its request, and the member's before it."""
    a, b = pair(make)
    write_bystanders(a)
    save(a, "file", MARK)
    os.unlink(a.path("file"))
    assert purge(a, "file", "--yes")["done"]
    save(a, "notes", b"later")
    same(a, b)
    a.run("gc", "docs", "--older-than", "0")
    text = a.run("purge", a.path("file"), code=3)
    assert "was requested earlier:" in text and "  beta: erased" in text, text
    assert "only if that purge" in a.error and "cannot purge" not in a.error, a.error
    assert purge(a, "file", code=3)["requested_earlier"]
    assert not purge(a, "misspelled", code=3)["requested_earlier"]


@pytest.mark.slow(30)
def overwrites_older_history_once_the_member_has_dropped_it(make):
    a, b, search = drop_history_on_the_admin(make)
    save(a, "file", b"x")
    os.unlink(a.path("file"))
    terminal = Terminal(a, "purge", a.path("file"))
    terminal.expect("beta may have versions")
    terminal.expect("[y/N]")
    terminal.type("y\n")
    check_names_beta(terminal.finish(3))
    result = purge(a, "file", code=3)
    assert result["purge"]["erased"] and not result["done"] and not result["new"]
    assert versions(b, "file") == [len(MARK)]

    drop_history_on_the_member(a, b)
    assert search.find(files_of(b))
    text = a.run("purge", a.path("file"), "--yes")
    assert "beta has dropped" in text and "purged on all computers" in text and not a.error, text
    check_no_traces(search, a, b)
    result = purge(a, "file")
    assert result["done"] and not result["new"] and not result["older_history"]


@pytest.mark.slow(20)
def an_admin_with_the_longer_history_purges_everything(make):
    a, b, search = drop_history_on_the_admin(make)
    a.stop()
    shutil.rmtree(os.path.join(store_of(a), "index"))
    a.start()
    check_names_beta(a.run("purge", a.path("file"), "--yes", code=3))
    a.run("role", "beta", "admin")
    eventually(lambda: b.run("purge", b.path("file"), "--dry-run", code=None) and not b.code,
               what="the new role")
    assert purge(b, "file", "--yes")["done"] and not b.error
    check_no_traces(search, a, b)


@pytest.mark.slow(15)
def retries_at_once_after_a_full_disk(make):
    a = make("alpha", Keeper)
    disk = os.path.join(a.home, "disk")
    os.mkdir(disk)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=64M", "tmpfs", disk])
    a.configure(store=disk + "/store")
    a.create()
    write_bystanders(a)
    save(a, NAME, marked(100000))

    def fill_disk():
        with open(disk + "/filler", "ab", buffering=0) as filler, contextlib.suppress(OSError):
            while True:
                filler.write(bytes(4096))
        return "no space" in a.status()["purge"].get("error", "")

    with open(a.path(NAME), "rb"):
        os.unlink(a.path(NAME))
        purge(a, NAME, "--yes", "--timeout", "0", code=None)
        eventually(lambda: a.status()["purge"]["step"] == "file_open", what="the wait")
        fill_disk()
    eventually(fill_disk, what="the failure")
    os.unlink(disk + "/filler")
    assert purge(a, NAME, "--yes", "--timeout", "20")["done"]


def says_so_if_an_offline_edit_brings_the_file_back(make):
    a, b = pair(make)
    save(a, "file", b"secret")
    same(a, b)
    b.run("pause")
    save(b, "file", b"secret, edited")
    os.unlink(a.path("file"))
    terminal = Terminal(a, "purge", a.path("file"), "--yes")
    terminal.expect("1 version")
    b.run("resume")
    assert "file exists again" in terminal.finish(3)
    assert not purge(a, "file", "--yes", code=3)["done"]
    assert read(a.path("file")) == b"secret, edited"


def revived_fixes(device):
    """Return the commands that status offers for purged files that have come back."""
    return [fix["command"] for problem in device.status()["problems"]
            if problem["id"] == "purge_revived" for fix in problem["fixes"]]


@pytest.mark.slow(15)
def reports_files_that_come_back_after_the_command_has_ended(make):
    a, b = pair(make)
    search = Search(a, MARK)
    for name in "dir", "gone":
        os.mkdir(a.path(name))
    names = "file", "dir/file", "gone/file", "unrelated"
    for name in names:
        save(a, name, MARK if name == "file" else b"first")
    same(a, b)
    b.run("pause")
    for name in names:
        save(b, name, read(b.path(name)) + b", edited")
        os.unlink(a.path(name))
    os.rmdir(a.path("gone"))
    for name in "file", "dir", "gone":
        purge(a, name, "--yes", "--timeout", "0", code=3)
    b.run("resume")
    eventually(lambda: all(d["done"] for d in a.status()["purge"]["devices"]), what="the purge")
    same(a, b)

    a.kill()
    a.start()
    status = a.status()["purge"]
    assert not status["done"], status
    assert sorted(f["path"] for f in status["revived"]) == ["dir/file", "file", "gone/file"]
    assert f"rm {a.path('file')} && peerfs purge {a.path('file')}" in revived_fixes(a)
    assert "has come back" in a.run("purge", a.path("file"), "--dry-run")
    for name in "file", "dir", "gone":
        assert not purge(a, name, "--yes", code=3)["done"]
        assert "exists again" in a.error and "Delete it, then run: peerfs purge" in a.error

    os.unlink(a.path("file"))
    assert purge(a, "file", "--yes")["done"]
    check_no_traces(search, a, b)
    for command in revived_fixes(a):
        if command.startswith("peerfs resolve"):
            a.run(*command.split()[1:])
    assert a.status()["purge"]["done"] and not revived_fixes(a)


@helper
def delete_during_edit(a, b, name):
    """Make an edit/delete conflict, of which a learns when b is resumed."""
    same(a, b)
    b.run("pause")
    save(b, name, read(b.path(name)) + b", edited")
    os.unlink(a.path(name))


@helper
def check_not_reported(a, b, name):
    b.run("resume")
    eventually(lambda: os.path.exists(a.path(name)), what="the kept file")
    eventually(lambda: a.status()["purge"]["erased"], what="the purge")
    assert name in a.run("conflicts", code=None)
    assert a.status()["purge"]["done"] and not revived_fixes(a)


def does_not_report_a_conflict_from_before_the_purge(make):
    a, b = pair(make)
    os.mkdir(a.path("dir"))
    save(a, "dir/report", b"first")
    save(a, "dir/secret", b"secret")
    delete_during_edit(a, b, "dir/report")
    b.run("resume")
    eventually(lambda: os.path.exists(a.path("dir/report")), what="the kept file")
    os.unlink(a.path("dir/secret"))
    for _ in range(2):
        assert purge(a, "dir", "--yes")["done"]
    check_not_reported(a, b, "dir/report")


def request_checksum(path):
    """Return the checksum by which a device remembers its purge of a deleted path."""
    xxh3 = ctypes.CDLL("libxxhash.so.0").XXH3_64bits_withSeed
    xxh3.argtypes = ctypes.c_char_p, ctypes.c_size_t, ctypes.c_uint64
    xxh3.restype = ctypes.c_uint64
    return xxh3(path.encode(), len(path), xxh3(bytes(16), 16, 0)) & 0xFFFF


def does_not_report_a_file_whose_path_has_the_same_checksum(make):
    a, b = pair(make)
    wanted = request_checksum("secret")
    twin = next(n for k in itertools.count() if request_checksum(n := f"report{k}") == wanted)
    save(a, twin, b"first")
    save(a, "secret", b"secret")
    delete_during_edit(a, b, twin)
    os.unlink(a.path("secret"))
    purge(a, "secret", "--yes", "--timeout", "0", code=3)
    check_not_reported(a, b, twin)


@pytest.mark.slow(15)
def does_not_report_a_later_conflict_of_a_purged_file(make):
    a, b = pair(make)
    save(a, "file", b"first")
    delete_during_edit(a, b, "file")
    purge(a, "file", "--yes", "--timeout", "0", code=3)
    b.run("resume")
    eventually(lambda: revived_fixes(a) and a.status()["purge"]["erased"], what="the warning")
    a.run("resolve", a.path("file"), "--keep", "both")
    delete_during_edit(a, b, "file")
    check_not_reported(a, b, "file")


def names_a_connected_member_that_does_not_answer(make):
    a, b = pair(make)
    save(a, "file", b"secret")
    same(a, b)
    pid = b.pid()
    freeze(pid)
    try:
        os.unlink(a.path("file"))
        text = a.run("purge", a.path("file"), "--yes", "--timeout", "1s", code=7)
        assert "waits for beta, which is connected but has not confirmed" in text, text
    finally:
        os.kill(pid, signal.SIGCONT)
    assert purge(a, "file")["done"]


def explains_a_wait_for_an_absent_member(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    save(a, "file", b"secret")
    same(a, b, c)
    c.run("pause")
    eventually(lambda: a.status()["connected"] == 1, what="the disconnection")
    os.unlink(a.path("file"))
    text = " ".join(a.run("purge", a.path("file"), "--yes", "--timeout", "1s", code=3).split())
    assert "beta: waiting for a checkpoint" in text and "run there" not in text, text
    assert "If you retire it instead, the purge finishes without it" in text, text
