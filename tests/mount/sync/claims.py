# SPDX-License-Identifier: MIT
"""peerfs claim, release and claims, and the lock and swap files of editors."""

import concurrent.futures
import contextlib
import itertools
import os
import random
import shutil
import signal
import subprocess
import sys

import pytest

import barrier
from adopting import Ordinary
from devices import (FULL, PATIENCE, PEERFS, SOURCE, Device, eventually, freeze, helper, pair, read,
                     same, skip, write)
from network import Machine, switch
from released import Released
from watching import Follower, diverge, make_conflicts
from webpage import Server

pytestmark = pytest.mark.devices
PATIENT = ("--timeout", str(PATIENCE))
INCREMENT = 'n=$(cat "$0") && echo $((n + 1)) >"$0"'


def holders(device):
    return sorted(c["name"] for c in device.json("claims")["claims"] if "forced_by" not in c)


def is_writable(path):
    return bool(os.stat(path).st_mode & 0o222)


def start(device, *words, **options):
    return subprocess.Popen([device.program, *words], env=device.environ, **options)


def hold(device, name, script="echo; read _", **options):
    """Start a command with a claim.  It ends when its input is closed."""
    job = start(device, "claim", device.path(name), "--", "bash", "-c", script,
                stdin=subprocess.PIPE, stdout=subprocess.PIPE, start_new_session=True, **options)
    assert job.stdout.readline() == b"\n"
    return job


def pause(device):
    device.run("pause")
    eventually(lambda: not device.connected())


@helper
def with_file(make, **settings):
    a, b = pair(make, **settings)
    write(a.path("f"), b"0\n")
    same(a, b)
    return a, b


@helper
def three(make):
    a, b = with_file(make)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: all(d.connected() == 2 for d in (a, b, c)))
    same(a, b, c)
    return a, b, c


def claimed_file_is_read_only_elsewhere(make):
    a, b = with_file(make)
    f, other = b.path("f"), b.path("other")
    write(other, b"x")
    assert is_writable(f)
    assert a.json("claim", a.path("f"), *PATIENT)["unconfirmed"] == []
    eventually(lambda: not is_writable(f))
    for act in (lambda: write(f, b"x"), lambda: os.truncate(f, 0), lambda: os.unlink(f),
                lambda: os.rename(other, f), lambda: os.rename(f, other),
                lambda: os.chmod(f, 0o644), lambda: os.setxattr(f, "user.x", b"x")):
        pytest.raises(PermissionError, act)
    assert os.getxattr(f, "user.peerfs.claim").split()[::2] == [b"other", b"alpha"]
    assert os.getxattr(a.path("f"), "user.peerfs.claim").startswith(b"mine ")
    assert "claimed by alpha" in b.run("why", f) and f"{f}: claimed by alpha" in b.run("claims")
    for command in "claim", "release":
        b.run(command, f, code=8)
        assert "claimed by alpha" in b.error
    a.run("claim", a.path("f"))
    assert holders(a) == ["alpha"]

    os.rename(a.path("f"), a.path("f~"))  # as an editor saves
    eventually(lambda: not os.path.exists(f) and is_writable(b.path("f~")))
    pytest.raises(PermissionError, write, f, b"x")
    data = os.urandom(1 << 20)
    with open(a.path("f"), "wb") as file:
        a.run("release", a.path("f"), code=4)
        assert "open for writing" in a.error
        file.write(data)
    eventually(lambda: not is_writable(f))
    write(a.path("f"), data[::-1])
    a.run("release", a.path("f"))
    eventually(lambda: is_writable(f))
    assert read(f) == data[::-1]
    write(f, b"mine")


def claim_survives_restarts_and_is_not_copied(make):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    write(a.path("d/f"), b"one")
    a.run("claim", a.path("d/f"))
    os.rename(a.path("d"), a.path("e"))
    subprocess.check_call(["cp", "-a", a.path("e"), a.path("copy")])
    eventually(lambda: read(b.path("copy/f")) == b"one")
    b.run("daemon", "restart")
    a.kill()
    a.start()
    for device in a, b:
        assert [c["path"] for c in device.json("claims")["claims"]] == ["e/f"]
        assert os.listxattr(device.dir) == os.listxattr(device.path("e")) == []
    assert is_writable(b.path("copy/f")) and not is_writable(b.path("e/f"))
    a.run("claim", a.path("e/f"))
    shutil.rmtree(a.path("e"))
    a.run("release", a.path("e/f"))
    a.run("restore", a.path("e"))
    assert read(a.path("e/f")) == b"one" and holders(a) == []


def claim_outlasts_its_directory(make):
    a, b = pair(make)
    for name in "d", "new":
        os.makedirs(a.path(name, "sub"))
        write(a.path(name, "sub/f"), b"one")
    write(a.path("g"), b"")
    same(a, b)
    a.run("claim", a.path("d/sub/f"), *PATIENT)
    shutil.rmtree(a.path("d"))
    a.run("claim", a.path("g"), *PATIENT)  # this must not take the same slot
    eventually(lambda: not is_writable(b.path("g")) and not os.path.exists(b.path("d")))
    assert [c["path"] for c in b.json("claims")["claims"]] == ["d/sub/f", "g"]
    f = b.path("d/sub/f")
    for device in a, b:
        eventually(lambda: is_writable(b.path("new/sub/f")))
        os.rename(device.path("new"), device.path("d"))
        eventually(lambda: not is_writable(f))
        pytest.raises(PermissionError, write, f, b"x")
        os.rename(device.path("d"), device.path("new"))
    b.run("release", "--force", f)
    assert [c["path"] for c in b.json("claims")["claims"]] == ["g"]


@pytest.mark.parametrize("change", ["rmdir w", "rmdir w; mkdir w", "mv w old; mkdir w"])
def job_outlasts_its_directory(make, change):
    a, b = pair(make)
    os.mkdir(a.path("w"))
    same(a, b)
    job = hold(a, "w/lock")
    eventually(lambda: [c["pending"] for c in b.json("claims")["claims"]] == [False])
    subprocess.check_call(change, shell=True, cwd=b.dir)
    assert [c["path"] for c in b.json("claims")["claims"]] == ["w/lock"]
    b.run("claim", b.dir + "/w/.//lock", "--timeout", "0", "--", "true", code=8)
    job.stdin.close()
    b.run("claim", b.path("w/lock"), *PATIENT, "--", "true")


def waiting_job_names_the_holder(make):
    a, b = pair(make)
    job = hold(a, "f")
    near, far = (start(d, "claim", d.path("f"), *PATIENT, "--", "true", stderr=subprocess.PIPE,
                       text=True) for d in (a, b))
    assert "waiting: another command on this computer" in near.stderr.readline()
    line = far.stderr.readline()
    assert "waiting: " in line and "on alpha" in line and f"release --force {b.path('f')}" in line
    job.stdin.close()
    assert (near.wait(PATIENCE), far.wait(PATIENCE), far.stderr.read()) == (0, 0, "")


@pytest.mark.parametrize("role", ["helper", "keeper"])
def output_leaves_before_the_job_ends(make, role):
    a, b = pair(make)
    server = make("server")
    server.run("config", "set", "folder.docs.lan_down", "1M")
    if role == "helper":
        server.run("join", a.invite("--role", "helper"))
    else:
        server.join(a.invite())
        server.run("keep", "docs", "all")
        eventually(lambda: a.status()["safety"]["keepers"] == 1)
    eventually(lambda: a.connected() == b.connected() == 2)
    os.makedirs(a.path("d/sub"))
    same(a, b)
    pause(b)
    data, source = os.urandom(2 << 20), a.home + "/source"
    write(source, data)
    a.run("claim", a.path("lock"), "--via", "server", "--", "cp", "-p", source, a.path("d/sub/out"))
    assert a.error == ""
    a.kill()
    b.run("resume")
    b.run("claim", b.path("lock"), "--via", "server", *PATIENT, "--", "cmp", source,
          b.path("d/sub/out"))


def output_that_cannot_leave_is_named(make):
    a, b = pair(make)
    write(a.path("earlier"), os.urandom(1 << 20))
    same(a, b)
    a.run("claim", a.path("lock"), "--", "sh", "-c", 'head -c 1M /dev/urandom >"$0"', a.path("out"))
    assert a.error.endswith("may be only on this computer: out\n"), a.error
    a.run("claim", a.path("earlier"))
    a.run("release", a.path("earlier"))
    assert a.error.endswith("may be only on this computer: earlier\n"), a.error
    job = hold(a, "lock", stderr=subprocess.PIPE)
    pause(a)
    assert b"the release has yet to reach beta" in job.communicate(timeout=PATIENCE)[1]


@pytest.mark.slow(3)
def release_follows_a_large_output_that_is_still_open(make):
    """The wait starts an ingestion, so the last write cannot be committed at once."""
    a, b = pair(make)
    job = hold(a, "lock")
    following = start(b, "claim", b.path("lock"), "--", "stat", "-c%s", b.path("out"),
                      stdout=subprocess.PIPE)
    with open(a.path("out"), "wb", buffering=0) as file:
        file.write(os.urandom(96 << 20))
        a.run("wait", "--pushed", "--timeout", "0.001", code=None)
        file.write(b"x")
        job.stdin.close()
        assert int(following.communicate(timeout=PATIENCE)[0]) == file.tell()
    job.wait(PATIENCE)


def listing_without_a_mount(make):
    a, nas = make("alpha"), make("nas")
    a.create()
    write(a.path("f"), b"")
    a.run("claim", a.path("f"))
    nas.run("join", a.invite(), "--no-mount")
    eventually(lambda: nas.run("claims").startswith("docs/f: claimed by alpha"))


def web_upload_respects_a_claim(make):
    a, b = with_file(make)
    a.run("claim", a.path("f"), *PATIENT)
    eventually(lambda: not is_writable(b.path("f")))
    with Server(b) as server:
        assert server.put("docs/f", b"new", {"If-Match": "*"}) == 403
    assert os.listdir(b.dir) == ["f"] and read(b.path("f")) == b"0\n"


def ordinary_user_sees_the_holder_save(make):
    if not shutil.which("setpriv") or not shutil.which("fusermount3"):
        skip("no setpriv(1) or no fusermount3(1)")
    a, b = make("alpha"), make("beta", Ordinary)
    if subprocess.call(b.command("test", "-x", PEERFS)) != 0:
        skip("nobody cannot reach " + PEERFS)
    a.create()
    write(a.path("f"), b"0")
    a.run("claim", a.path("f"))
    b.join(a.invite())
    eventually(lambda: b.status()["inotify"] and holders(b) == ["alpha"])
    script = """import os, sys, time
from inotify import Watch
top = sys.argv[1]
watch = Watch(top, mask=8)
print(os.access(top + "/f", os.W_OK), flush=True)
watch.until([("CLOSE_WRITE", top, "f")])
try:
    os.open(top + "/f", os.O_WRONLY)
except PermissionError:
    print("refused")
# While the event is being raised, the kernel may briefly have the mode that peerfs-poke was given.
deadline = time.monotonic() + 60
while (writable := os.access(top + "/f", os.W_OK)) and time.monotonic() < deadline:
    time.sleep(0.01)  # between two looks
print(writable)"""
    watcher = subprocess.Popen(b.command(sys.executable, "-B", "-c", script, b.dir),
                               cwd=SOURCE + "/tests/lib", stdout=subprocess.PIPE)
    assert watcher.stdout.readline() == b"False\n"
    write(a.path("f"), b"saved")
    assert watcher.stdout.read() == b"refused\nFalse\n"


def forced_release_and_former_members(make):
    a, b = with_file(make)
    b.run("claim", b.path("f"))
    eventually(lambda: [c["pending"] for c in a.json("claims")["claims"]] == [False])
    with Follower(b, "events", "--json") as events:
        events.wait("watching")
        a.run("release", "--force", a.path("f"))
        assert events.wait("claim")["text"] == "f: the claim of this computer was released by alpha"
    assert is_writable(a.path("f")) and "alpha has released" in b.run("status")
    b.run("claim", b.path("f"))
    eventually(lambda: not is_writable(a.path("f")))

    pause(a)  # a late forced release must not end a newer claim
    b.run("release", b.path("f"))
    b.run("claim", b.path("f"))
    a.run("release", "--force", a.path("f"))
    a.run("resume")
    eventually(lambda: not is_writable(a.path("f")))
    a.run("revoke", "beta", "--yes")
    assert holders(a) == [] and is_writable(a.path("f"))
    write(a.path("f"), b"free")


@pytest.mark.racing
def one_of_two_simultaneous_claims_succeeds(make):
    devices = with_file(make)
    for _ in range(100 if FULL else 5):
        codes = [p.wait(PATIENCE) for p in [start(d, "claim", d.path("f")) for d in devices]]
        assert sorted(codes) == [0, 8]
        winner = devices[codes.index(0)]
        winner.run("release", winner.path("f"))
        eventually(lambda: not any(map(holders, devices)))


def claims_made_apart_meet(make):
    """The directories are created apart too, and become one."""
    a, b = pair(make)
    pause(a)
    for device, other in (a, b), (b, a):
        os.mkdir(device.path("d"))
        write(device.path("d/f"), device.name.encode())
        device.run("claim", device.path("d/f"))
        assert f"could not ask {other.name}" in device.error
    with Follower(a, "events", "--json") as on_a, Follower(b, "events", "--json") as on_b:
        on_a.wait("watching")
        on_b.wait("watching")
        a.run("resume")
        assert on_a.wait("claim")["text"] == "d/f is also claimed by beta"
        assert on_b.wait("claim")["text"] == "d/f is also claimed by alpha"
    assert {data for _, data in same(a, b).values()} == {None, b"alpha", b"beta"}
    assert is_writable(a.path("d/f"))
    b.run("release", b.path("d/f"))
    assert not is_writable(b.path("d/f"))


def commands_respect_a_claim(make):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    write(a.path("d/f"), b"base")
    same(a, b)
    make_conflicts(a, b, ["d/f"])
    before = same(a, b)
    loser = "mine" if read(b.path("d/f")) == b"alpha" else "theirs"
    a.run("claim", a.path("d/f"), *PATIENT)
    write(b.path(".peerfsignore.local"), b"f\n")
    for words in [("restore", b.path("d/f")), ("resolve", b.path("d/f"), "--keep", "theirs"),
                  ("resolve", b.path("d"), "--whole", "--keep", loser),
                  ("ignore", "apply", "docs", "--yes")]:
        b.run(*words, code=None)
        assert b.code and "Run: peerfs claims" in b.error, (words, b.error)
    os.unlink(b.path(".peerfsignore.local"))
    a.run("release", a.path("d/f"))
    assert same(a, b) == before


def claim_survives_a_repair_and_a_checkpoint(make):
    a, b = with_file(make)
    a.run("claim", a.path("f"))
    eventually(lambda: [c["pending"] for c in b.json("claims")["claims"]] == [False])
    a.run("umount", a.dir)
    a.stop()
    journal = a.home + "/data/folders/docs/journal"
    write(journal, read(journal).replace(b"peerfs.claim", b"peerfs.cl4im", 1))
    shutil.rmtree(a.home + "/data/folders/docs/index")
    a.run("fsck", "docs", "--repair", code=None)
    a.start()
    eventually(lambda: not a.status()["store_damaged"] and holders(a) == ["alpha"])
    eventually(lambda: a.json("gc", "--older-than", "0")["folders"][0]["checkpoints"]["truncated"])
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: not is_writable(c.path("f")))
    a.run("release", a.path("f"))
    eventually(lambda: is_writable(b.path("f")) and is_writable(c.path("f")))


def claim_passes_through_a_helper(make):
    a, b = with_file(make)
    server = make("server")
    server.run("join", a.invite("--role", "helper"))
    eventually(lambda: a.connected() == b.connected() == 2)
    pause(b)
    a.run("claim", a.path("f"), "--timeout", "0.1", "--", "touch", a.path("ran"), code=7)
    assert "no confirmation from beta" in a.error and not os.path.exists(a.path("ran"))
    a.run("claim", a.path("f"), "--via", "server", "--", "sh", "-c", INCREMENT, a.path("f"))
    assert a.json("claim", a.path("f"))["unconfirmed"] == ["beta"]
    pause(a)
    b.run("resume")
    eventually(lambda: not is_writable(b.path("f")) and read(b.path("f")) == b"1\n")


@pytest.mark.slow(5)
def silence_and_quarantine_confirm_nothing(make):
    a, b = with_file(make, brake="yes")
    pid = b.pid()
    freeze(pid)
    a.run("claim", a.path("f"), "--timeout", "0.1", "--", "true", code=7)
    assert holders(a) == []
    a.run("claim", a.path("f"), "--via", "alpha", "--", "true")
    os.kill(pid, signal.SIGCONT)
    os.mkdir(b.path("many"))
    for n in range(1050):
        write(b.path("many", str(n)), b"x")
    eventually(lambda: len(os.listdir(a.path("many"))) == 1050)
    shutil.rmtree(a.path("many"))
    eventually(lambda: b.status()["set_aside"])
    b.run("claim", b.path("f"), "--", "true", code=4)
    assert "quarantined" in b.error


def command_status_and_bad_input(make):
    a = make("alpha")
    a.create()
    f = a.path("absent")
    for script, code in ("exit 0", 0), ("exit 42", 42), ("kill $$", 143):
        a.run("claim", f, "--", "sh", "-c", script, code=code)
    assert a.run("claim", f, "--", "echo", "--json") == "--json\n"
    for name in "ASAN_OPTIONS", "TSAN_OPTIONS":
        a.environ[name] = a.environ.get(name, "") + ":disable_coredump=0"
    limits = "ulimit -Sc; ulimit -Hc"
    script = f'ulimit -Sc hard; {limits}; "$0" claim "$1" -- bash -c "{limits}"'
    lines = subprocess.check_output(["bash", "-c", script, a.program, f], env=a.environ).split()
    assert lines[:2] == lines[2:]
    assert "claim PATH [OPTIONS] [-- PROGRAM...]\n" in a.run("claim", "--help")
    write(a.path(".peerfsignore.local"), b"")
    for words, code, text in [((f, "--", "/nonexistent"), 127, "cannot run"),
                              ((f,), 10, "no such file"), ((a.dir,), 1, "only files"),
                              ((a.path(".peerfsignore.local"),), 1, "ignored"),
                              ((f, "true"), 2, "put -- before"), ((a.home,), 10, "not in a"),
                              ((f, "--timeout", "soon"), 2, "invalid --timeout"),
                              ((f, "--via", "nobody", "--", "true"), 10, "not a member")]:
        a.run("claim", *words, code=code)
        assert text in a.error, a.error
    a.run("release", f, code=4)
    assert a.run("claims") == "no files are claimed\n"
    write(f, b"0")
    jobs = [start(a, "claim", f, "--", "sh", "-c", INCREMENT, f) for _ in range(40)]
    assert [job.wait(PATIENCE) for job in jobs] == [0] * 40 and read(f) == b"40\n"


def claim_lasts_as_long_as_caller_or_command(make):
    a, b = with_file(make)
    job = hold(a, "f", 'for n in {3..9}; do eval "exec $n>&-"; done; echo; read _')
    a.run("daemon", "restart")
    job.kill()
    job.wait(PATIENCE)
    a.kill()
    a.start()
    for device in a, b:
        device.run("claim", device.path("f"), "--timeout", "1", "--", "true", code=7)
        assert "claimed by a command on alpha" in device.error
    job.stdin.close()
    b.run("claim", b.path("f"), *PATIENT, "--", "true")

    job = hold(a, "f")  # as in a power failure
    a.kill()
    os.killpg(job.pid, signal.SIGKILL)
    eventually(lambda: Device.ended(job.pid))
    a.start()
    b.run("claim", b.path("f"), *PATIENT, "--", "true")


def claimed_increments_are_not_lost(make):
    """The second counter is not claimed, and is replaced by a rename."""
    devices = three(make)
    rounds = 100 if FULL else 10
    write(devices[0].path("g"), b"0")
    same(*devices)
    script = f'{INCREMENT} && expr $(cat "$1") + 1 >"$1.new" && mv "$1.new" "$1"'

    def count(d):
        for _ in range(rounds):
            d.run("claim", d.path("f"), *PATIENT, "--", "sh", "-c", script,
                  d.path("f"), d.path("g"))

    with concurrent.futures.ThreadPoolExecutor() as pool:
        list(pool.map(count, devices))
    assert [int(data) for _, data in same(*devices).values()] == [3 * rounds] * 2


def a_command_needs_a_majority_of_the_writers(make):
    """The laptop's lid is closed, so its sessions last for a while.  Later it is switched off."""
    a, b, laptop = three(make)

    def increment(device):
        device.run("claim", device.path("f"), *PATIENT, "--", "sh", "-c", INCREMENT,
                   device.path("f"))
        assert device.error == ""

    pid = laptop.pid()
    with barrier.off():
        freeze(pid)
        increment(a)
    laptop.kill(pid)
    increment(b)
    increment(a)
    assert read(a.path("f")) == b"3\n"
    pid = b.pid()
    with barrier.off():
        freeze(pid)
        a.run("claim", a.path("f"), "--timeout", "0.1", "--", "true", code=7)
        os.kill(pid, signal.SIGCONT)
    assert "no confirmation from beta, gamma. More than half" in a.error
    pause(b)
    for device, others in (a, "beta, gamma"), (b, "alpha, gamma"):
        device.run("claim", device.path("f"), "--timeout", "0.1", "--", "true", code=7)
        assert f"no confirmation from {others}. More than half" in device.error


def the_previous_release_is_a_witness_and_a_rival(make):
    a, old = make("alpha"), make("old", Released)
    a.create()
    write(a.path("f"), b"0\n")
    b = make("beta")
    for device in old, b:
        device.join(a.invite())
    eventually(lambda: all(d.connected() == 2 for d in (a, old, b)))
    job = hold(old, "f")
    pause(b)
    a.run("claim", a.path("f"), "--timeout", "0", "--", "true", code=8)
    job.stdin.close()
    job.wait(PATIENCE)
    job = hold(a, "f")
    pause(a)
    b.run("resume")
    eventually(lambda: holders(b) == ["alpha"])  # It has heard of the claim from the witness.
    b.run("claim", b.path("f"), "--timeout", "1", "--", "true", code=7)
    assert "claimed by a command on alpha" in b.error
    a.run("resume")
    job.stdin.close()
    job.wait(PATIENCE)
    b.run("claim", b.path("f"), *PATIENT, "--", "true")


def other_work_does_not_delay_a_claim(make):
    """The name of a new file stays unpublished while the file is being written."""
    a, _ = with_file(make)
    with open(a.path("download"), "wb", buffering=0) as file:
        job = start(a, "claim", a.path("f"), "--", "true")
        eventually(lambda: file.write(b"x") and job.poll() is not None, pause=0.01)
    assert job.returncode == 0


def losing_lock_files_go_and_swap_files_stay(make):
    a, b = pair(make)
    locks = [".~lock.a.odt#", "~$a.docx"]
    diverge(a, b, [*locks, ".a.swp"])
    a.run("resume")
    eventually(lambda: all(len(os.listdir(d.dir)) == 4 and d.status()["conflicts"] == 1
                           for d in (a, b)))
    files = same(a, b)
    assert sorted(files[name][1] for name in files if name not in locks) == [b"alpha", b"beta"]


def losing_lock_file_goes_after_the_winner(make):
    """Its author is away while the other device sees the conflict and closes the document."""
    a, b, c = three(make)
    lock = ".~lock.a.odt#"
    pause(b)
    write(b.path(lock), b"beta")  # the earlier file keeps the name
    eventually(lambda: not b.status()["files_unsealed"])
    write(a.path(lock), b"alpha")
    same(a, c)
    pause(a)
    b.run("resume")
    eventually(lambda: len(os.listdir(b.dir)) == len(os.listdir(c.dir)) == 3)
    os.unlink(b.path(lock))
    same(b, c)
    a.run("resume")
    eventually(lambda: all(os.listdir(d.dir) == ["f"] for d in (a, b, c)))


def changes_hides_swap_files(make):
    a = make("alpha")
    a.create()
    for name in "notes.swp", ".notes.swp", ".~lock.a.odt#":
        write(a.path(name), b"x")
    eventually(lambda: len(a.json("changes")["changes"]) == 3 and not a.status()["files_unsealed"])
    shown, hidden = a.run("changes").splitlines()
    assert shown.endswith("/notes.swp") and hidden.startswith("not shown: 2 changes")


@contextlib.contextmanager
def partition(*pairs):
    """Drop the packets between pairs of machines."""
    routes = [*pairs, *((b, a) for a, b in pairs)]
    for a, b in routes:
        a.ip(f"route add blackhole {b.address}")
    yield
    for a, b in routes:
        a.ip(f"route del blackhole {b.address}")


@pytest.mark.slow(15)
def commands_never_overlap_despite_partitions_and_kills(make):
    lan, machines = switch(), [make(name, Machine) for name in ("a", "b", "c", "server")]
    for n, machine in enumerate(machines):
        machine.address = f"10.7.0.{n + 1}"
        machine.plug(lan, machine.address)
    *writers, server = machines
    writers[0].create()
    server.run("join", writers[0].invite("--role", "helper"))
    for device in writers[1:]:
        device.join(writers[0].invite())
    eventually(lambda: all(d.connected() == 3 for d in machines))
    seed = int(os.environ.get("SEED", random.randrange(1 << 32)))
    print("SEED", seed)
    chance, log = random.Random(seed), os.path.join(server.home, "turns")
    # The job's work is a round trip to the other members, which gives a rival time to start.
    script = 'echo $$ >>"$0"; echo >"$2/$$"; "$1" wait "$2" --pushed --timeout 1; echo $$ >>"$0"'

    def begin():
        return [start(d, "claim", d.path("f"), "--via", "server", *PATIENT, "--", "sh", "-c",
                      script, log, d.program, d.dir) for d in writers]

    for fault in ["writers", "alone", "daemon", "caller"] * (15 if FULL else 1):
        if fault == "writers":
            with partition(*itertools.combinations(writers, 2)):
                assert [job.wait(PATIENCE) for job in begin()] == [0] * 3
            continue
        victim = chance.choice(machines if fault == "daemon" else writers)
        pid, size = victim.pid(), len(read(log))
        jobs = begin()
        eventually(lambda: len(read(log)) > size, pause=0.005)
        if fault == "alone":
            with partition(*((victim, other) for other in machines if other is not victim)):
                victim.run("claim", victim.path("g"), "--via", "server", "--timeout", "0.1", "--",
                           "true", code=7)
        elif fault == "daemon":
            victim.kill(pid)
            victim.run(*(("daemon", "start") if victim is server else ("mount", "docs")))
        else:
            chance.choice(jobs).kill()
        assert [job.wait(PATIENCE) for job in jobs].count(0) >= 2
    eventually(lambda: not any(map(holders, writers)))
    turns = read(log).split()
    assert turns[::2] == turns[1::2]
