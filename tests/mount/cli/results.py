# SPDX-License-Identifier: MIT
"""The commands for contents, history and stores print JSON with --json, and explain failures."""

import glob
import json
import os
import random
import select
import shutil
import socket
import subprocess
import threading

from devices import PATIENCE, PEERFS, eventually, helper, pair, read, same, tree, write
from storage import store_of

SIZE = 200_000


def result(device, *args, code=0):
    """Return the one JSON object that a command prints.  A failure must give its reason."""
    answer = json.loads(device.run(*args, "--json", code=code))
    if code:
        assert answer["exit"] == code and answer["error"] in device.error, (answer, device.error)
    return answer


def check(answer, **wanted):
    assert {key: answer.get(key) for key in wanted} == wanted, answer


@helper
def alone(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("dir"))
    write(a.path("dir", "large"), random.randbytes(SIZE))
    write(a.path("dir", "small"), b"small")
    os.mkfifo(a.path("dir", "fifo"))
    eventually(lambda: not a.status()["files_unsealed"], what="the files to be stored")
    return a


def damage(device):
    """Flip a bit in the first block of the store."""
    with open(glob.glob(store_of(device) + "/packs/*")[0], "r+b") as pack:
        os.pwrite(pack.fileno(), bytes([os.pread(pack.fileno(), 1, 1000)[0] ^ 1]), 1000)


def fsck_and_export(make):
    """Both report their counts, and name what is damaged."""
    a = alone(make)
    assert "peerfs daemon stop" in result(a, "fsck", "docs", code=1)["error"]
    a.stop()
    check(result(a, "fsck", "docs"), ok=True, store=store_of(a), index="ok", rebuilt=False,
          journal_bytes=os.path.getsize(store_of(a) + "/journal"), entries=4, files_complete=2,
          files_absent=0, files_damaged=0, damaged_bytes=0, damaged_paths=[])
    check(result(a, "fsck", "docs", "--rebuild"), ok=True, rebuilt=True)
    out = a.home + "/out"
    check(result(a, "export", "docs", out), ok=True, to=out, entries=4, files=2, bytes=SIZE + 5,
          absent=0, failed=0, skipped_paths=[])
    damage(a)
    answer = result(a, "fsck", "docs", code=1)
    assert not answer["ok"] and answer["damaged_bytes"] > 0 and answer["files_complete"] == 1
    assert "/dir/large" in answer["error"] and "peerfs scrub" in answer["errors"][-1], answer
    check(result(a, "export", "docs", out + "2", code=3), ok=False, files=1, bytes=5,
          skipped_paths=[{"path": "dir/large"}])


def store_by_any_name(make):
    """A name, a path in the unmounted mount point and the path of a store all find the store."""
    a = alone(make)
    before = tree(a.dir)
    a.run("umount", a.dir)
    a.stop()
    for i, word in enumerate(("docs", a.dir, a.dir + "/", a.path("dir", "large"), store_of(a))):
        check(result(a, "fsck", word), ok=True, store=store_of(a))
        a.run("export", word, f"{a.home}/out{i}")
        assert tree(f"{a.home}/out{i}") == before
    copy = shutil.copytree(store_of(a), a.path("copy"))
    check(result(a, "fsck", copy), store=copy)
    result(a, "fsck", "typo", code=10)


def restore(make):
    """Every form of restore prints JSON, also when it fails."""
    a = alone(make)
    shutil.rmtree(a.path("dir"))
    answer = result(a, "restore", a.path("dir"), "--to", a.home)
    check(answer, ok=True, path=a.path("dir"), to=a.home, restored=3, skipped=1, failed=0, files=2,
          bytes=SIZE + 5)
    assert "fifo" in answer["warnings"][0], answer
    assert "File exists" in result(a, "restore", a.path("dir"), "--to", a.home, code=1)["error"]
    full = a.home + "/full"
    os.mkdir(full)
    subprocess.check_call(["mount", "-t", "tmpfs", "-o", "size=64k", "none", full])
    try:
        answer = result(a, "restore", a.path("dir"), "--to", full, code=3)
        check(answer, ok=False, failed=1, files=1, bytes=5,
              errors=[f"cannot write {full}/dir/large: No space left on device"])
        assert tree(full + "/dir").keys() == {"small"}
    finally:
        subprocess.check_call(["umount", full])
    answer = result(a, "restore", a.path("dir"))
    assert list(answer) == ["restored", "unchanged", "time_ms"] and answer["restored"] == 4, answer
    result(a, "restore", a.path("dir", "small"), code=10)


def scrub(make):
    """Damage that cannot be repaired is an error with a reason."""
    a = alone(make)
    assert list(result(a, "scrub")) == ["folders"]
    damage(a)
    answer = result(a, "scrub", code=3)
    assert 'cannot repair 1 damaged block of "docs"' in answer["error"], answer
    check(answer["folders"][0], left=1, damaged_paths=[{"path": "dir/large"}])


def evict(make):
    """Each reason why contents stay is an error with its fix."""
    a, b = pair(make)
    path = a.path("my file")
    write(path, random.randbytes(SIZE))
    b.run("keep", b.dir, "all")
    eventually(lambda: a.status()["safety"]["keepers"] == 1, what="the keeper")
    a.run("wait", path, "--copies", "1")
    with open(path, "rb"):
        assert "1 file is open" in result(a, "evict", path, code=3)["error"]
    a.run("pin", path)
    assert result(a, "evict", path, code=3)["error"].endswith(f"Run: peerfs unpin '{path}'")
    a.run("unpin", path)
    a.run("copies", a.dir, "2")
    assert "too few full copies" in result(a, "evict", path, code=13)["error"]
    a.run("copies", a.dir, "1")
    a.run("keep", a.dir, "all")
    assert "this computer keeps a full copy" in result(a, "evict", path, code=3)["error"]


def resolve(make):
    """A partial success is an error with a reason."""
    a, b = pair(make)
    write(a.path("calm"), b"calm")
    write(a.path("both"), b"base")
    same(a, b)
    b.run("pause", "docs")
    eventually(lambda: not a.connected() and not b.connected(), what="the disconnection")
    write(a.path("both"), b"alpha")
    write(b.path("both"), b"beta")
    b.run("resume", "docs")
    eventually(lambda: len(same(a, b)) == 3, what="the conflict copy")
    answer = result(a, "resolve", a.path("both"), a.path("calm"), "--keep", "mine", code=3)
    check(answer, resolved=1, error="1 conflict was not resolved. Run: peerfs conflicts")
    check(answer["failed"][0],
          why="it has no conflict. To list the conflicts, run: peerfs conflicts",
          message="it has no conflict. To list the conflicts, run: peerfs conflicts")


def plain_wait_fails_if_contents_are_left(make):
    a, _ = pair(make)
    write(a.path("file"), os.urandom(1 << 20))
    check(result(a, "wait", "--timeout", "60", code=7), done=False, pointless=False)
    a.run("wait", code=7)
    assert "no helper or computer with a full copy has confirmed 1 file" in a.error
    a.run("wait", "--pushed")


def an_old_daemon_is_refused(make):
    """This server has only the version of such a daemon."""
    def answer(client):
        while request := client.recv(4096):
            methods.append(json.loads(request.rstrip(b"\0"))["method"])
            client.sendall(b'{"parameters": {"version": "0.8.0"}}\0')

    def serve():
        while True:
            threading.Thread(target=answer, args=server.accept()[:1], daemon=True).start()

    a, methods = make("alpha"), []
    a.create()
    a.stop()
    with socket.socket(socket.AF_UNIX) as server:
        server.bind(a.home + "/run/ctl.sock")
        server.listen()
        threading.Thread(target=serve, daemon=True).start()
        for words in ("gc", "docs"), ("config", "set", "device.name", "other"):
            a.run(*words, code=12)
            assert "is peerfs 0.8.0, which is too old" in a.error and "daemon restart" in a.error
        os.unlink(a.home + "/run/ctl.sock")
    assert set(methods) == {"status"}


def wait_timeout(make):
    """--timeout takes a duration or a number of seconds."""
    a, b = pair(make)
    for timeout in "60", "1m", "1h30m", "2 minutes":
        assert result(a, "wait", "--timeout", timeout) == {"done": True, "pointless": False}
    assert "--timeout" in result(a, "wait", "--timeout", "soon", code=2)["error"]
    b.stop()
    write(a.path("file"), b"new")
    check(result(a, "wait", "--timeout", "0", code=7), done=False, pointless=False)


def start(device, *args):
    return subprocess.Popen([PEERFS, *args, "--json"], env=device.environ, bufsize=0,
                            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.PIPE)


def read_until(stream, end):
    text = b""
    while not text.endswith(end):
        assert select.select([stream], [], [], PATIENCE)[0], f"the command hangs after {text}"
        byte = stream.read(1)
        assert byte, f"the output ends after {text}"
        text += byte
    return text


def next_object(process):
    return json.loads(read_until(process.stdout, b"\n}\n"))


def pairing(make):
    """Each step of a pairing is one JSON object, printed before the command waits."""
    a, b = alone(make), make("beta")
    with start(a, "invite", "docs") as inviter:
        try:
            offer = next_object(inviter)
            check(offer, folder="docs", role="writer")
            with start(b, "join", offer["code"], b.dir, "--at", "127.0.0.1") as joiner:
                request = next_object(inviter)
                check(request, device="beta", fingerprint=next_object(joiner)["fingerprint"])
                assert " ".join(request["fingerprint"]).encode() in read_until(inviter.stderr,
                                                                               b"[y/N] ")
                inviter.stdin.write(b"y\n")
                assert joiner.wait(PATIENCE) == 0
            check(json.loads(inviter.stdout.read()), ok=True, device="beta")
        finally:
            inviter.kill()
    eventually(lambda: read(b.path("dir", "small")) == b"small", what="the files")
