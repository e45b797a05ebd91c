# SPDX-License-Identifier: MIT
"""status names every condition of a folder, with a command that fixes it."""

import contextlib
import errno
import json
import os
import random
import shlex
import shutil
import subprocess

import pytest

from devices import PATIENCE, PEERFS, eventually, freeze, helper, pair, read, write
from shims import SHIM
from syscalls import fails
from terminal import Terminal

pytestmark = pytest.mark.devices
MIB = 1 << 20
WAIT = ("--timeout", str(PATIENCE))


def problems(device):
    return {p["id"]: p for p in device.status()["problems"]}


def expect(device, verdict, *phrases):
    """Wait for a verdict on the first line and for phrases after it.  Returns the text."""
    text = ""

    def check():
        nonlocal text
        text = device.run("status", "docs", "--verbose")
        return text.startswith(f"docs: {verdict}\n") and all(p in text for p in phrases)

    try:
        eventually(check, what=verdict, pause=0.05)
    except AssertionError:
        print(text)
        raise
    if os.environ.get("PEERFS_VERBOSE"):
        print(text)
    return text


def fix(device, problem, on=None):
    """Run the first command that status offers for a problem, as a shell would."""
    words = shlex.split(problems(device)[problem]["fixes"][0]["command"])
    assert words[0] == "peerfs", words
    (on or device).run(*words[1:])


def unkept(device):
    classes = device.status()["safety"]["unkept"]
    return {key: (c["files"], c["bytes"]) for key, c in classes.items() if c["files"]}


def share(author, other, name, size):
    os.makedirs(os.path.dirname(author.path(name)), exist_ok=True)
    write(author.path(name), random.randbytes(size))
    author.run("wait", "--pushed", *WAIT)
    eventually(lambda: os.path.getsize(other.path(name)) == size, what=name)


def with_shim(device):
    """Prepare a device for failing_writes().  Call it before the daemon starts."""
    asan = device.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    device.environ.update(SHIM_BAD_FILE=device.home + "/bad", LD_PRELOAD=SHIM, ASAN_OPTIONS=asan)
    return device


@helper
@contextlib.contextmanager
def failing_writes(device, name):
    """Make writes to a file of the store fail with EIO."""
    link = device.environ["SHIM_BAD_FILE"]
    os.symlink(os.path.join(device.status()["store"], name), link)
    yield
    os.unlink(link)


def a_folder_alone(make):
    """A new folder is not shared; its files are here only; it is found by name when unmounted."""
    a = make("alpha")
    a.run("daemon", "start")
    assert "no folders yet" in a.run("status")
    a.create()
    a.run("create", "other", a.dir + "2")
    a.run("umount", a.dir + "2")
    expect(a, "not shared yet", "0 files", "this computer, an admin")
    write(a.path("f"), b"x")
    text = expect(a, "not shared yet, and not safe", "1 file (1 byte) is only on this computer",
                  "peerfs invite docs")
    assert "peerfs keep" not in text, "the plan of the new device proposes the full copy"
    assert "other:" not in text and "\033" not in text
    assert [f["name"] for f in a.json("status", "docs")["folders"]] == ["docs"]
    assert a.json("status", a.dir)["type"] == "dir"
    assert a.run("status", a.dir).startswith("docs: not shared yet")
    a.run("umount", a.dir)
    expect(a, "not mounted, and not safe", "Run: peerfs mount docs\n")
    assert list(problems(a)) == ["not_mounted", "this_device_only", "single_admin"]
    assert a.run("status", a.dir, code=10).startswith("docs: not mounted")
    a.run("status", "nothing", code=10)
    fix(a, "not_mounted")
    assert a.status()["verdict"] == "not_shared"


def where_the_copies_are(make):
    """Each device says what it knows about files that no full copy has, and no more."""
    a, b = pair(make)
    share(a, b, "large", MIB)
    share(a, b, "small", 10)
    expect(a, "up to date, but not safe", "1 file (1.0 MiB) is only on this computer",
           "1 file (10 bytes) is also on other computers, but no full copy has it")
    assert unkept(a) == {"this_device_only": (1, MIB), "also_elsewhere": (1, 10)}
    assert a.status()["safety"]["only_here_files"] == 2
    assert "it is only on this computer" in a.run("status", a.path("large"))
    expect(b, "up to date, but not safe",
           "is not on this computer, and no full copy has confirmed it")
    b.run("fetch", b.dir)
    text = expect(b, "up to date, but not safe",
                  "2 files (1.0 MiB) are also on other computers, but no full copy has them")
    assert "only on this" not in text + b.run("du", b.dir)
    fix(a, "no_keeper", on=b)
    expect(a, "up to date and safe", "1 other computer keeps everything")
    assert a.status()["verdict"] == "up_to_date" and not unkept(a)
    assert list(problems(a)) == ["single_admin"]
    expect(b, "up to date", "2 files (1.0 MiB) are kept by this computer and in no other full copy")
    a.run("copies", a.dir, "2")
    expect(a, "up to date, with too few full copies",
           "should have 2 full copies, but only 1 has everything")
    a.run("copies", a.dir, "1")
    a.run("evict", a.dir)
    b.run("keep", b.dir, "none")
    assert unkept(b) == {"unknown": (1, MIB), "also_elsewhere": (1, 10)}


def an_author_may_lack_the_contents(make):
    """Appending to a file does not fetch it, and a former member's copy does not count."""
    a, b = pair(make)
    a.run("config", "set", "folder.docs.working_set", "0")  # It would fetch the second file.
    share(a, b, "log", 4 * MIB)
    with open(b.path("log"), "ab") as f:
        f.write(b"x")
    eventually(lambda: len(read(a.path("log"))) == 4 * MIB + 1, what="the appended byte")
    assert unkept(a) == {"unknown": (1, 4 * MIB + 1)}
    share(b, a, "his", MIB)
    a.run("revoke", "beta")
    expect(a, "needs attention",
           "1 file (1.0 MiB) is not on this computer, and its author has left")


def a_rejoined_author_has_a_new_store(make):
    a, b = pair(make)
    share(b, a, "large", MIB)
    a.run("fetch", a.dir)
    assert unkept(a) == {"also_elsewhere": (1, MIB)}
    b.run("leave", "docs", "--force")
    b.join(a.invite())
    assert unkept(a) == {"unknown": (1, MIB)}


def a_directory_has_a_residency(make):
    """status and the extended attributes add up the files below a directory."""
    a, b = pair(make)
    share(a, b, "d/e/one", MIB)
    share(a, b, "d/two", MIB)

    def check(state, local):
        about = b.about("d")
        assert [about[k] for k in ("state", "local", "size", "files")] == [state, local, 2 * MIB, 2]
        assert f": {state} (2 files, 2.0 MiB, " in b.run("status", b.path("d"))
        assert os.getxattr(b.path("d"), "user.peerfs.state").decode() == state
        assert os.getxattr(b.dir, "user.peerfs.progress").decode() == f"{local}/{2 * MIB}"

    check("remote", 0)
    b.run("fetch", b.path("d/e"))
    check("partial", MIB)
    b.run("fetch", b.dir)
    check("local", 2 * MIB)
    os.mkdir(b.path("empty"))
    assert b.about("empty")["state"] == "local"


def paused_and_limited(make):
    a, b = pair(make)
    expect(a, "up to date", "beta, a writer: connected")
    b.run("limit", "docs", "--down", "1M")
    b.run("pause", "docs")
    expect(b, "paused", "Run: peerfs resume docs", "transfers have a rate limit")
    assert list(problems(b)) == ["paused", "rate_limit", "single_admin"]
    assert b.run("why", b.dir).count("peerfs resume docs") == 1
    expect(a, "offline", "no other computer is connected")
    fix(b, "paused")
    expect(b, "up to date")


def a_paused_device_does_not_call_a_member_a_stranger(make):
    a, b = pair(make)
    b.run("pause", "docs")
    a.run("daemon", "restart")
    eventually(lambda: "a connection from" in b.log_text(), what="the declined connection")
    assert "a folder that is paused" in b.log_text() and "not a member" not in b.log_text()


def a_failed_write_stops_the_folder(make):
    """status, why and wait name the stop, and the restart that they suggest ends it."""
    a, b = pair(lambda name: with_shim(make(name)))
    share(a, b, "f", 10)
    with failing_writes(a, "journal"):
        fails(errno.EIO, os.mkdir, a.path("d"))
    expect(a, "stopped on an error", "a write to the store's disk failed", "peerfs daemon restart")
    fails(errno.EIO, os.mkdir, a.path("e"))
    assert a.status()["verdict"] == "stopped" and a.status()["stopped"]["why"] == "disk"
    for command in "why", "status":
        assert "the folder has stopped" in a.run(command, a.path("f"))
    a.run("wait", *WAIT, code=4)
    assert "has stopped because a write" in a.error, a.error
    a.run("pin", a.path("f"), code=1)
    assert "has stopped because a write" in a.error, a.error
    a.run("daemon", "restart")
    eventually(lambda: "stopped" not in a.status(), what="the restart")
    share(a, b, "g", 10)


def the_store_of_ignored_files_stops(make):
    a = with_shim(make("alpha"))
    a.create()
    write(a.path(".peerfsignore"), b"*.o\n")
    os.mkdir(a.path("1.o"))
    with failing_writes(a, "private/journal"):
        fails(errno.EIO, os.mkdir, a.path("last.o"))
    expect(a, "needs attention", "the store for ignored files has stopped")
    assert "stopped" not in a.status() and "has stopped" in a.run("why", a.path("1.o"))
    fix_command = problems(a)["ignored_stopped"]["fixes"][-1]["command"]
    a.run(*fix_command.split()[1:])
    eventually(lambda: "ignored_stopped" not in problems(a), what="the restart")
    a.run("status", a.path("1.o"), code=10)
    assert "1.o is ignored" in a.error, a.error


def a_change_waits_for_the_rest_of_its_file(make):
    a, b = pair(make)
    share(a, b, "f", 4 * MIB)
    a.stop()
    with open(b.path("f"), "r+b", buffering=0) as f:
        f.write(b"x")
    expect(b, "offline, and not safe", "sent when the rest of it has been fetched")
    a.start()
    eventually(lambda: not b.status()["seal_waiting"] and b.settled(), what="the new version")


def a_full_disk(make):
    a = make("alpha")
    stores = os.path.join(a.home, "data", "folders")
    os.mkdir(stores)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=48m", "tmpfs", stores])
    try:
        a.create()
        fails(errno.ENOSPC, write, os.path.join(stores, "filler"), bytes(48 * MIB))
        fails(errno.ENOSPC, write, a.path("f"), random.randbytes(MIB))
        expect(a, "the disk is full", "Writes fail", f"df -h {stores}/docs")
        assert "store is full" in a.run("why", a.dir)
        assert a.json("why", a.dir)["health"]["disk_full"]
        os.unlink(os.path.join(stores, "filler"))
        eventually(lambda: "disk_full" not in problems(a), what="free space")
        a.run("config", "set", "folder.docs.keep_free", "1G")
        a.run("daemon", "restart")
        eventually(lambda: a.status()["verdict"] == "low_space", what="low space")
    finally:
        a.unmount()
        a.stop()
        subprocess.call(["umount", "-l", stores])


def a_helper_has_no_mount(make):
    a, h = make("alpha"), make("server")
    a.create()
    h.run("join", a.invite("--role", "helper"))
    expect(h, "up to date", "this computer cannot read them", "this computer, a helper")
    expect(a, "up to date", "only helpers are connected")
    assert problems(a)["only_helpers"]["severity"] == "note"
    assert json.loads(h.run("status", "docs", "--json"))["folders"][0]["problems"] == []


def a_broken_index(make):
    """Damage that a read finds is reported, although no write has failed."""
    a = make("alpha")
    a.create()
    for k in range(300):
        write(a.path(f"f{k}"), random.randbytes(1000))
    eventually(lambda: not a.status()["files_unsealed"], what="the versions")
    index = a.status()["store"] + "/index/data.mdb"
    contents = read(a.path("f150"))[500:516]  # the contents of a small file are in the index
    a.stop()
    assert contents in read(index)
    write(index, read(index).replace(contents, bytes(16)))
    a.start()
    expect(a, "the index is broken", "index cannot be used", "Run: peerfs daemon restart")
    reports = a.log_text().count("is damaged")
    for _ in range(3):
        assert a.status()["verdict"] == "index" and "stopped" not in a.status()
    assert a.log_text().count("is damaged") == reports
    a.run("gc", code=1)  # the collector cannot go on after a failed read
    expect(a, "the index is broken", "The folder has stopped", "Run: peerfs daemon restart")
    a.run("daemon", "restart")
    expect(a, "not shared yet, and not safe", "300 files")


def removed_devices_are_told(make):
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: a.connected() == 2, what="the connections")
    a.run("revoke", "beta")
    a.run("retire", "gamma")
    text = expect(b, "this computer was revoked", "read-only", "peerfs leave --force docs",
                  "this computer, no longer a member")
    assert list(problems(b)) == ["revoked"] and "writer: connected" not in text
    assert "has revoked this computer" in b.run("why", b.dir)
    expect(c, "this computer was retired", "read-only", "To leave instead")
    for device in b, c:
        with pytest.raises(OSError) as refusal:
            write(device.path("late"), b"refused")
        assert refusal.value.errno == errno.EROFS
    assert c.status()["verdict"] == "retired" and "beta" not in a.run("status", "--verbose")


def revoked_while_offline(make):
    """Its last changes cannot be passed on, and the commands say so."""
    a, b = pair(make)
    b.run("pause")
    write(b.path("late"), b"only here")
    a.run("revoke", "beta")
    b.run("resume")
    text = expect(b, "this computer was revoked", "exist only here",
                  "only copy of files that the members")
    write(b.path("later"), b"a notice does not change the role")
    assert "new work is not sent" in text and "read-only" not in text, text
    b.run("wait", "docs", "--timeout", "60", code=4)
    b.run("leave", "docs", code=13)
    assert "was revoked" in b.error and "peerfs leave docs --force" in b.error, b.error
    assert "retire" not in b.run("leave", "docs", "--force")


@pytest.mark.parametrize("state", ["member", "revoked", "notified"])
def export_suggests_fetching_only_to_a_member(make, state):
    a, b = pair(make, working_set="0")
    write(a.path("absent"), random.randbytes(MIB))
    eventually(lambda: os.path.getsize(b.path("absent")) == MIB, what="the file")
    if state == "notified":
        b.run("pause")
        eventually(lambda: not a.connected(), what="the disconnection")
    if state != "member":
        a.run("revoke", "beta")
        b.run("resume")
        expect(b, "this computer was revoked")
    b.stop()
    b.run("export", "docs", b.home + "/out", code=3)
    assert ("peerfs fetch" if state == "member" else "no longer a member") in b.error, b.error


@pytest.mark.parametrize("role", ["helper", "writer"])
def status_says_where_to_decide(make, role):
    a, b = pair(make)
    c = make("gamma")
    c.run("join", a.invite("--role", role), *([] if role == "helper" else [c.dir]))
    eventually(lambda: b.connected() == 2, what="the connections")
    a.run("pause")
    eventually(lambda: not a.connected(), what="the disconnection")
    a.run("revoke", "beta")
    write(b.path("late"), b"late")
    b.run("wait", "docs", "--helper" if role == "helper" else "--pushed", *WAIT)
    a.run("resume")
    for problem in "quarantine", "rejected":
        eventually(lambda: problem in problems(a) and problem in problems(c), what=problem)
        c.run("accept", "beta", code=9)
        for device in a, c:
            offer = problems(device)[problem]["fixes"][0]
            assert offer["command"] == "peerfs accept beta docs"
            assert ("on an admin" in offer["text"], "action" in offer) == (device is c, device is a)
        if problem == "quarantine":
            a.run("reject", "beta")


def an_invalid_configuration(make):
    a = make("alpha")
    a.create()
    with open(a.home + "/peerfs.conf", "a", encoding="utf-8") as f:
        f.write("nonsense\n")
    a.run("status")
    assert "cannot start until this is corrected" in a.error and "peerfs.conf:" in a.error


def one_key_on_two_machines(make):
    a, b = pair(make)
    b.unmount()
    b.stop()
    expect(a, "offline", "beta, a writer: not connected, last seen ")
    assert a.status()["other_members"][0]["last_seen_ms"] and "last seen" in a.run("peers")
    c = make("gamma")
    shutil.rmtree(c.home)
    shutil.copytree(b.home, c.home, symlinks=True)
    c.run("config", "set", "device.listen", f"127.0.0.1:{c.port}")
    c.run("config", "set", "folder.docs.mount", c.dir)
    os.mkdir(c.dir)
    b.start()
    c.start()
    expect(a, "two machines use the same key", "the key of beta", "They are at 127.0.0.1:")
    expect(b, "two machines use the same key", "the key of this computer")
    expect(c, "two machines use the same key", "the key of this computer")
    assert a.status()["verdict"] == "duplicate_key" and "two machines" in a.run("why", a.dir)


def a_missing_store(make):
    a = make("alpha")
    disk = a.home + "-disk"
    os.makedirs(disk + "/docs")
    a.run("config", "set", "folder.docs.store", disk + "/docs")
    a.create()
    a.unmount()
    a.stop()
    os.rename(disk, disk + "-away")
    a.run("daemon", "start", code=None)
    expect(a, "cannot be opened", f"{disk}/docs is missing")
    assert "docs: cannot be opened" in a.run("status") and "no folders" not in a.run("status")
    assert a.json("status")["unopened"][0]["verdict"] == "cannot_open"


def stray_files(make):
    """The command that status offers merges them, also if the path needs quotes."""
    a = make("alpha")
    a.dir += " it's"
    a.create()
    a.run("umount", a.dir)
    write(a.path("saved"), b"while unmounted")
    a.start()
    expect(a, "needs attention", "saved while the folder was not mounted", ".unmounted-files")
    fix(a, "stray_files")
    assert read(a.path("saved")) == b"while unmounted" and "stray_files" not in problems(a)


@pytest.mark.slow(8)
def an_interrupted_adoption(make):
    a = make("alpha")
    os.mkdir(a.dir)
    for k in range(3000):
        write(a.path(f"f{k}"), b"x")
    with subprocess.Popen([PEERFS, "create", "docs", a.dir, "--adopt"], env=a.environ,
                          stdout=subprocess.DEVNULL) as adoption:
        eventually(lambda: os.path.ismount(a.dir) and os.listdir(a.dir), what="the first file")
        freeze(adoption.pid)
        try:
            expect(a, "adopting files, and not safe", "are being adopted")
        finally:
            adoption.kill()
    expect(a, "adoption is unfinished, and not safe", ".before-peerfs")
    fix(a, "adoption_unfinished")
    assert len(os.listdir(a.dir)) == 3000 and a.status()["verdict"] == "not_shared"


def an_unusable_ignore_file(make):
    a = make("alpha")
    a.create()
    write(a.path(".peerfsignore"), b"secret\0\1\2\xff\0\0\0\n")
    expect(a, "needs attention", "does not apply in full", ".peerfsignore: it contains")
    assert "does not apply in full" in a.run("why", a.dir)
    write(a.path(".peerfsignore"), b"secret\n")
    eventually(lambda: "ignore_file" not in problems(a), what="the corrected rules")


def on_a_terminal(make):
    """The verdict has a colour unless NO_COLOR is set.  Text is wrapped, but no command is."""
    a, b = pair(make)
    expect(a, "up to date")
    assert "\033[32mup to date\033[0m" in Terminal(a, "status").finish()
    b.stop()
    expect(a, "offline")
    assert "\033[33moffline\033[0m" in Terminal(a, "status").finish()
    text = Terminal(a, "status", columns=50, environ={"NO_COLOR": "1"}).finish()
    *prose, command = text.split("  note:")[0].splitlines()
    assert "\033" not in text and max(map(len, prose)) <= 50, text
    assert command.endswith(": peerfs peers add HOST"), text
