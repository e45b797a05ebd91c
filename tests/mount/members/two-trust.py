# SPDX-License-Identifier: MIT
"""two-trust - coming and going, helpers, sheets and keys, as their users and their thieves meet them"""

import contextlib
import ctypes
import ctypes.util
import functools
import os
import shutil
import signal
import socket
import stat
import subprocess
import threading

import pytest

from copies.packs import chunk_key, consists_of, plaintexts
from daemons import await_versions
from devices import PATIENCE, PEERFS, eventually, freeze, pair, read, same, tree, write
from traces import store_of

LIBC = ctypes.CDLL(None, use_errno=True)


def roles(device):
    return {p["name"]: p["role"] for p in device.json("devices")["peers"]}


def files_below(top):
    for folder, _, names in os.walk(top):
        for path in (os.path.join(folder, name) for name in names):
            if stat.S_ISREG(os.lstat(path).st_mode):
                yield path


def contents(device):
    return {name: what for name, (_, what) in tree(device.dir).items()}


def away(*devices):
    for d in devices:
        d.unmount()
        d.stop()


def helper_of(a, make):
    helper = make("helper")
    assert "as a helper" in helper.run("join", a.invite("--role", "helper"))
    return helper


def has_all(helper, a):
    """Rebuild the files from the helper's packs, without any code of peerfs.  This restarts a."""
    a.run("wait", "docs", "--helper")
    eventually(lambda: a.settled() and helper.status()["bundles"] == a.status()["bundles"],
               what="the helper's bundles")
    packs = [read(path) for path in files_below(store_of(helper) + "/packs")]
    a.stop()
    parts = plaintexts(packs, functools.cache(functools.partial(chunk_key, a)))
    a.start()
    chunked = [path for path in files_below(a.dir) if os.path.getsize(path) > 1024]
    assert len(chunked) == 2
    assert not [path for path in chunked if not consists_of(read(path), parts)]


# ---- coming and going ----

def invitations_are_revoked(make):
    """All that are still good end; one made later is good."""
    a, b, c = make("alpha"), make("beta"), make("gamma")
    a.create()
    b.join(a.invite())
    open_one = a.invite("--uses", "5")
    assert "revoked 1 " in a.run("invite", "docs", "--revoke")
    away(a)
    a.start()
    c.run("join", open_one, c.dir, code=9)
    assert "was revoked" in c.error
    c.join(a.invite())


def drawn(make):
    """--qr shows the line, and the modules that libqrencode makes of it, within a margin."""
    a = make("alpha")
    a.create()
    lines = a.run("invite", "docs", "--qr").splitlines()
    rows = [[c in half + "\u2588" for c in line] for line in lines[1:] for half in "\u2580\u2584"]

    class Code(ctypes.Structure):
        _fields_ = [("version", ctypes.c_int), ("width", ctypes.c_int),
                    ("data", ctypes.POINTER(ctypes.c_ubyte))]
    encode = ctypes.CDLL(ctypes.util.find_library("qrencode")).QRcode_encodeString8bit
    encode.restype = ctypes.POINTER(Code)
    code = encode(lines[0].encode(), 0, 0).contents
    dark = {(k % code.width + 4, k // code.width + 4) for k in range(code.width ** 2) if code.data[k] & 1}
    assert dark == {(x, y) for y, row in enumerate(rows) for x, is_dark in enumerate(row) if is_dark}
    assert len(rows) >= len(rows[0]) == code.width + 8
    b = make("beta")
    b.join(lines[0])


def adopted(make):
    """What is equal is one file, what differs stands beside it, and a member's symlink leads nowhere."""
    a, b = make("alpha"), make("beta")
    a.create()
    canary, large = a.home + "-canary", os.urandom(300_000)
    for path in canary, a.path("both"), b.path("both"), b.path("trap"), b.path("only here"):
        os.makedirs(path)
    os.symlink(canary, a.path("trap"))
    for d in a, b:
        write(d.path("both", "equal"), large)
        write(d.path("both", "notes.txt"), d.name.encode().ljust(8))
        os.symlink("equal", d.path("both", "link"))
    write(b.path("trap", "caught"), b"x")
    write(b.path("only here", "n" * 255), b"new")
    os.chmod(b.path("only here"), 0o550)
    os.utime(b.path("only here", "n" * 255), ns=(0, 123))
    before = tree(b.dir)
    await_versions(a)
    b.run("join", a.invite(), b.dir, code=1)
    assert "--adopt" in b.error
    b.run("join", a.invite("--role", "reader"), b.dir, "--adopt", code=9)
    assert tree(b.dir) == before
    b.run("join", a.invite(), b.home, "--adopt", code=2)
    assert "of peerfs itself" in b.error
    unborn = dict(b.environ, PEERFS_HOME=b.path("both", "not yet"))
    assert subprocess.call([PEERFS, "join", a.invite(), b.dir, "--adopt"], env=unborn, timeout=PATIENCE) == 2
    with socket.create_server(("127.0.0.1", 0)) as mute, subprocess.Popen(
            [PEERFS, "join", a.invite(), b.dir, "--adopt", "--at", "127.0.0.1:%d" % mute.getsockname()[1]],
            env=b.environ) as given_up:
        mute.settimeout(PATIENCE)
        mute.accept()[0].close()
        given_up.kill()
    b.kill()
    assert tree(b.dir) == before
    said = b.run("join", a.invite(), b.dir, "--adopt")
    assert "adopted 3 files; 2 were in the folder already" in said and "2 differ" in said, said
    same(a, b)
    assert contents(a) == {
        "both": None, "both/equal": large, "both/link": "equal", "both/notes.txt": b"alpha   ",
        "both/notes (from beta).txt": b"beta    ", "trap": canary, "trap (from beta)": None,
        "trap (from beta)/caught": b"x", "only here": None, "only here/" + "n" * 255: b"new"}
    assert os.stat(a.path("only here")).st_mode & 0o777 == 0o550
    assert os.stat(a.path("only here", "n" * 255)).st_mtime_ns == 123
    assert not os.listdir(canary) and tree(b.dir + ".before-peerfs") == before
    assert [c["path"] for c in a.json("conflicts")["conflicts"]] == ["/both/notes (from beta).txt"]


def leaving(make):
    """Not with the last copy of anything, nor as the last admin; and it can come again."""
    a, b = pair(make)
    data, store = os.urandom(40 << 20), b.status()["store"]  # more names than one message has
    write(b.path("mine"), data)
    eventually(lambda: os.stat(a.path("mine")).st_size == len(data), what="the name")
    a.run("leave", "docs", code=9)
    b.run("leave", "docs", code=13)
    assert "1 file is on no other" in b.error and "mine" in b.error and read(b.path("mine")) == data
    with open(a.path("mine"), "rb") as f:
        f.read(1 << 20)
    b.run("leave", "docs", code=13)
    assert read(a.path("mine")) == data
    away(a)
    b.run("leave", "docs", code=13)
    a.start()
    eventually(lambda: b.connected() == 1, what="a connection")
    assert "no other computer has heard" not in b.run("leave", "docs")
    assert roles(a)["beta"] == "none" and not os.path.exists(store) and not os.listdir(b.dir)
    assert not b.json("status")["folders"]
    a.run("retire", "beta", code=10)
    assert a.json("revoke", "beta")["folders"][0]["new_key"]  # a thief may have made it leave
    a.run("revoke", "beta", code=10)
    b.join(a.invite())
    write(b.path("again"), b"x")
    assert set(same(a, b)) == {"mine", "again"}
    away(a)
    assert "no other computer has heard" in b.run("leave", "docs", "--force")


def two_leave_at_once(make):
    """Neither counts on the other.  Both are asked while the other cannot answer."""
    a, b = pair(make)
    a.run("role", "beta", "admin")
    write(a.path("small"), b"the only copy")
    same(a, b)
    for d in a, b:
        d.unmount()
        eventually(lambda d=d: not d.status()["mount"], what="the end of the mount")
    pids, asks = [d.pid() for d in (a, b)], [socket.socket(socket.AF_UNIX) for _ in range(2)]
    try:
        for pid, d, s in zip(pids, (a, b), asks):
            freeze(pid)
            s.connect(os.path.join(d.home, "run", "ctl.sock"))
            s.sendall(b'{"method": "leave", "parameters": {"name": "docs"}}\0')
    finally:
        for pid in pids:
            os.kill(pid, signal.SIGCONT)
    for s in asks:
        with s:
            s.settimeout(PATIENCE)
            assert s.recv(1)
    assert a.json("status")["folders"] or b.json("status")["folders"]


def stores_elsewhere(make):
    """By a link or by name, a confined daemon has them; leaving empties them of its own alone."""
    a, b = make("alpha"), make("beta")
    far = {d: d.home + "-disk" for d in (a, b)}
    os.mkdir(far[b])
    b.run("config", "set", "folder.docs.store", far[b])
    a.create()
    store = a.status()["store"]
    away(a)
    shutil.move(store, far[a])
    os.symlink(far[a], store)
    a.start()
    for _ in range(2):
        b.join(a.invite())
        write(a.path("file"), os.urandom(100))
        same(a, b)
        b.run("leave", "docs")
        assert not os.listdir(far[b])
    write(far[a] + "/foreign", b"x")
    a.run("leave", "docs", "--force")
    assert os.listdir(far[a]) == ["foreign"]
    a.run("daemon", "restart")
    assert not a.json("status")["folders_unopened"]
    a.run("create", "docs", a.dir, code=1)
    assert "not empty" in a.error


def threat_08_quarantine(make):
    """What a revoked device wrote unseen is listed, until an admin drops it or takes it in."""
    a, b = pair(make)
    thief = make("thief")
    thief.join(a.invite())
    eventually(lambda: thief.connected() == 2, what="connections")
    away(thief, b)
    a.run("revoke", "thief")
    away(a)
    b.start()
    thief.start()
    write(thief.path("late"), b"x")
    eventually(lambda: read(b.path("late")) == b"x", what="one who has not heard")
    a.start()
    eventually(lambda: a.json("conflicts")["quarantine"]["docs"], what="a quarantine")
    eventually(lambda: not os.listdir(b.dir), what="the news")
    assert "peerfs reject thief" in a.run("conflicts") and not os.listdir(a.dir)
    b.run("accept", "thief", code=9)
    a.run("reject", "thief")
    eventually(lambda: b.run("conflicts") == "no conflicts\n", what="the decision")
    a.run("accept", "thief")
    eventually(lambda: read(b.path("late")) == b"x", what="second thoughts")


# ---- helpers ----

class Tap:
    """All packets on loopback, from now on."""

    def __init__(self):
        self.socket = socket.socket(socket.AF_PACKET, socket.SOCK_RAW, socket.htons(0x0800))
        self.socket.setsockopt(socket.SOL_SOCKET, 33, 256 << 20)  # SO_RCVBUFFORCE
        self.socket.bind(("lo", 0))
        self.packets = []
        self.thread = threading.Thread(target=self.listen, daemon=True)
        self.thread.start()

    def listen(self):
        while not self.packets or not self.packets[-1].endswith(b"the end of the tap"):
            self.packets.append(self.socket.recv(1 << 17))

    def end(self):
        with socket.socket(socket.AF_INET, socket.SOCK_DGRAM) as s:
            s.sendto(b"the end of the tap", ("127.0.0.1", 9))
        self.thread.join()
        return b"".join(self.packets)


def threat_06_a_helper_reads_nothing(make):
    """It takes a marked tree from one who is gone to one who comes; no mark is in its store or on the
    wire."""
    tap, a, b = Tap(), make("alpha"), make("beta")
    a.create()
    b.join(a.invite())
    mark = os.urandom(9).hex()
    noise = os.urandom(64)
    os.mkdir(a.path("dir " + mark))
    write(a.path("dir " + mark, "before"), (noise + mark.encode()) * 40_000 + os.urandom(40 << 20))
    await_versions(a)
    helper = helper_of(a, make)
    eventually(lambda: helper.connected() == 2, what="both")
    away(b)
    write(a.path("small " + mark), mark.encode())
    write(a.path("after"), os.urandom(100_000) + noise + os.urandom(100_000))
    os.symlink(mark, a.path("link"))
    os.setxattr(a.path("after"), "user." + mark, mark.encode())
    has_all(helper, a)
    want = tree(a.dir)
    away(a, helper)
    helper.run("fsck", "docs")
    helper.run("daemon", "start")
    helper.run("mount", "docs", helper.dir, code=9)
    b.start()
    eventually(lambda: tree(b.dir) == want, what="the tree, by way of the helper")
    assert helper.status()["files"] == 0
    assert "only helpers are connected" in b.run("status")
    wire = tap.end()
    assert len(wire) > 80 << 20
    assert any(mark.encode() in read(path) for path in files_below(b.home)), "the search finds nothing"
    for where, text in [("the wire", wire)] + [(path, read(path)) for path in files_below(helper.home)]:
        assert mark.encode() not in text and noise[:16] not in text, where
    a.start()
    a.run("role", "helper", "reader", code=9)
    eventually(lambda: helper.connected() == 2, what="both")
    eventually(lambda: not b.status()["freshness_unknown"], what="a member that can read")
    helper.run("leave", "docs")


def all_devices_are_lost(make):
    """A sheet and a helper bring the folder back, also what was written under a later key."""
    a, b = pair(make)
    new, later = make("new"), make("later")
    b.run("recovery", "--print", "docs", code=9)
    sheet = a.run("recovery", "--print", "docs")
    a.run("role", "alpha", "writer", code=9)
    helper = helper_of(a, make)
    write(a.path("old"), os.urandom(200_000))
    a.run("revoke", "beta")
    write(a.path("new"), os.urandom(200_000))
    has_all(helper, a)
    want = tree(a.dir)
    away(a, b)
    restore = ("recovery", "--restore", new.dir, "--at", f"127.0.0.1:{helper.port}")
    lines = sheet.splitlines()
    new.run(*restore, typed="\n".join(lines[:-2] + lines[:-3:-1]), code=2)
    assert "more than one word is wrong" in new.error
    new.run(*restore, typed=sheet.replace("\n 3 ", "\n 3 xyzzy xyzzy "), code=2)
    assert "word 17" in new.error
    new.run(*restore, typed=sheet.upper())
    eventually(lambda: tree(new.dir) == want, what="the tree")
    assert roles(new)["new"] == "admin" and new.status()["members"] == 3
    assert not [name for name in os.listdir(os.path.join(new.home, "data")) if "sheet" in name]
    new.run("revoke", "alpha")
    later.join(new.invite())
    same(new, later)


def the_admin_is_lost(make):
    """The sheet makes the writer that is left one."""
    a, b = pair(make)
    sheet = a.run("recovery", "--print", "docs")
    eventually(lambda: len(roles(b)) == 3, what="the sheet")
    away(a)
    b.run("recovery", "--restore", "--at", f"localhost:{b.port}", typed=sheet)
    b.run("revoke", "alpha")
    write(b.path("on"), b"x")
    new = make("new")
    new.join(b.invite())
    same(b, new)


# ---- keys ----

def check_keys(b, pid):
    seed, process = read(os.path.join(b.home, "data", "device.key")), f"/proc/{pid}/"
    for folder, _, names in os.walk(b.home):
        for path in [folder] + [os.path.join(folder, name) for name in names]:
            assert not os.lstat(path).st_mode & 0o077, path
    for path in [process + "cmdline", process + "environ", *files_below(b.home)]:
        text = read(path)
        assert path.endswith("device.key") or (seed not in text and seed.hex().encode() not in text), path
    if b"san.so" in read(process + "maps"):  # a sanitizer locks nothing
        return
    found, span = 0, None
    with open(process + "mem", "rb", buffering=0) as memory:
        for line in read(process + "smaps").decode().splitlines():
            words = line.split()
            if not words[0].endswith(":"):
                span = [int(at, 16) for at in words[0].split("-")] if words[1] == "rw-p" else None
            elif words[0] == "VmFlags:" and span:
                copies = os.pread(memory.fileno(), span[1] - span[0], span[0]).count(seed)
                assert not copies or "lo" in words, f"the key stands at {span[0]:x}, which is not locked"
                found += copies
    assert found


def threat_19_keys(make):
    """They are for the owner alone, in no argument or variable, and not swapped out or dumped."""
    a, b = pair(make)
    write(b.path("file"), os.urandom(100_000))
    same(a, b)
    pid = b.pid()
    freeze(pid)  # Its files and mappings must not change while they are read.
    try:
        check_keys(b, pid)
    finally:
        os.kill(pid, signal.SIGCONT)


@pytest.mark.slow(8)
def threat_25_a_passphrase(make):
    """Without it the disk does not make a thief this device."""
    if LIBC.syscall(250, 0, -4, 1) < 0 and os.uname().machine == "x86_64":  # keyctl: the user's ring
        return
    a, b = pair(make)
    key = os.path.join(b.home, "data", "device.key")
    seed, device = read(key), b.json("status")["device"]
    try:
        b.run("passphrase", typed="one\ntwo\n", code=2)
        b.run("passphrase", typed="correct horse\ncorrect horse\n")
        assert not any(seed in read(path) for path in files_below(b.home))
        b.run("daemon", "restart")
        b.unmount()
        b.run("lock")
        b.run("mount", "docs", code=9)
        assert "peerfs unlock" in b.error
        b.run("export", "docs", b.dir + "2", code=1)
        b.run("unlock", typed="wrong\n", code=9)
        b.run("unlock", typed="correct horse\n")
        b.start()
        write(b.path("file"), b"x")
        assert b.json("status")["device"] == device and "file" in same(a, b)
        b.run("passphrase", typed="correct horse\n\n\n")
        assert read(key) == seed
    finally:
        b.run("lock", code=None)


def confined(make):
    """The daemon cannot be made to run a program from elsewhere; where it cannot follow, it says so."""
    a = make("alpha")
    a.create()
    status = read(f"/proc/{a.pid()}/status").decode()
    assert "Seccomp:\t2" in status and "NoNewPrivs:\t1" in status
    if LIBC.syscall(444, None, 0, 1) < 0:  # landlock_create_ruleset: its version
        return
    elsewhere = a.home + "-elsewhere"
    os.mkdir(elsewhere)
    for name in "peerfs", "peerfsd":
        shutil.copy(os.path.join(os.path.dirname(PEERFS), name), elsewhere)
    p = subprocess.run([elsewhere + "/peerfs", "daemon", "restart"], env=a.environ, capture_output=True,
                       text=True, check=False)
    assert p.returncode == 9 and "cannot reach" in p.stderr, p
    for _ in range(17):  # Landlock takes 16 layers
        a.run("daemon", "restart")
    assert status.split("Seccomp_filters:")[1][:4] in read(f"/proc/{a.pid()}/status").decode()
    for place in a.home, elsewhere:  # it may read the first
        a.run("config", "set", "folder.far.store", place + "/store")
        a.run("daemon", "restart", code=9)
    away(a)
    a.run("create", "far", a.dir)
    assert os.listdir(elsewhere + "/store")


def a_poke_that_lags(make):
    """Confined, too, a daemon ends it when it goes: else it would remove what has that name by then."""
    a = make("alpha")
    a.create()
    poke = a.poke()
    handle = os.pidfd_open(poke)
    try:
        freeze(poke)
        a.run("daemon", "restart")
        eventually(lambda: a.ended(poke), what="its end")
    finally:
        with contextlib.suppress(ProcessLookupError):
            signal.pidfd_send_signal(handle, signal.SIGKILL)


# ---- what members make ----

def threat_15_names_that_deceive(make):
    """They are files like any other, and the command shows them for what they are."""
    a, b = pair(make)
    name = "a\x1b[2J\u202egpj.exe\u200b".encode()
    write(os.fsencode(a.dir) + b"/" + name, b"x")
    eventually(lambda: os.listdir(os.fsencode(b.dir)) == [name], what="the name")
    assert "a\\u001b[2J\\u202egpj.exe\\u200b" in b.run("status", b.path(os.fsdecode(name)))
    b.run("umount", b.path(os.fsdecode(name + b"\xff")), code=10)
    assert "\\u200b\\xff" in b.error and "\x1b" not in b.error


def threat_16_symlinks_lead_the_daemon_nowhere(make):
    """A directory becomes a symlink on one side while the other fills it: nothing outside is touched."""
    a, b = pair(make)
    canary = a.home + "-canary"
    os.mkdir(canary)
    write(canary + "/secret", b"secret")
    os.mkdir(a.path("x"))
    same(a, b)
    watch = LIBC.inotify_init1(os.O_NONBLOCK)
    assert LIBC.inotify_add_watch(watch, os.fsencode(canary), 0xfff) >= 0
    away(b)
    os.rmdir(a.path("x"))
    os.symlink(canary, a.path("x"))
    os.symlink(canary + "/secret", a.path("y"))
    away(a)
    b.start()
    write(b.path("x", "secret"), b"overwritten")
    a.start()
    eventually(lambda: sorted(os.listdir(a.dir)) == sorted(os.listdir(b.dir)) and len(os.listdir(a.dir)) == 3,
               what="the merge")
    away(a)
    a.run("export", "docs", a.dir + "2")
    try:
        assert not os.read(watch, 4096)
    except BlockingIOError:
        pass
    os.close(watch)


def threat_17_no_powers(make):
    """A member's set-id program, device node and capabilities give nobody anything, even on root's mount."""
    a, b = pair(make, others="yes")
    shutil.copy("/usr/bin/id", a.path("id"))
    os.chmod(a.path("id"), 0o6755)
    os.mknod(a.path("zero"), stat.S_IFCHR | 0o666, os.makedev(1, 5))
    shutil.copy("/bin/cat", a.path("cat"))
    os.setxattr(a.path("cat"), "security.capability", bytes.fromhex("01000002ffffffff") + bytes(12))
    same(a, b)
    os.chmod(os.path.dirname(b.dir), 0o755)
    assert subprocess.check_output([b.path("id"), "-u"], user=61001) == b"61001\n"
    assert b"CapEff:\t0000000000000000" in subprocess.check_output([b.path("cat"), "/proc/self/status"], user=61001)
    assert subprocess.call(["head", "-c1", b.path("zero")], stderr=subprocess.DEVNULL) != 0


def threat_18_other_users(make):
    """They come into no mount unless it says so, then only as modes allow, and never to the daemon."""
    a, b = pair(make, others="yes")
    write(a.path("file"), b"x")
    same(a, b)
    os.chmod(os.path.dirname(b.dir), 0o755)

    def reads(path):
        return subprocess.call(["cat", path], user=61001, stdout=subprocess.DEVNULL,
                               stderr=subprocess.DEVNULL) == 0
    assert not reads(a.path("file")) and reads(b.path("file"))
    os.chmod(a.path("file"), 0o600)
    eventually(lambda: os.stat(b.path("file")).st_mode & 0o777 == 0o600, what="the mode")
    assert not reads(b.path("file"))
    for path in b.home, b.home + "/run", b.home + "/run/ctl.sock":
        os.chmod(path, 0o777)
    with socket.socket(socket.AF_UNIX) as s:
        os.seteuid(61001)
        try:
            s.connect(b.home + "/run/ctl.sock")
        finally:
            os.seteuid(0)
        assert s.recv(1) == b""
