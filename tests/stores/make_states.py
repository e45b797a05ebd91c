#!/usr/bin/python3
# SPDX-License-Identifier: MIT
"""Let earlier releases make the archives in states/, for tests/mount/recovery/old_states.py.

    PEERFS=build/peerfs tests/stores/make_states.py NAME-VERSION...

Each archive is named after the function below that made it, and the release that it is about.
A device whose release does not matter runs 0.9.0, the last that connects to all earlier ones.
This needs root, and the releases next to $PEERFS: in the build directory, run
../scripts/build-released VERSION.

An archive is evidence of what a release stored.  Never make one again so that a test passes.
"""

import contextlib
import functools
import glob
import hashlib
import json
import os
import socket
import subprocess
import sys
import time

sys.path.insert(0, os.path.join(os.path.dirname(os.path.abspath(__file__)), "..", "lib"))
import mixed  # noqa: E402
import papers  # noqa: E402
import sandbox  # noqa: E402
from callers import give_home  # noqa: E402
from daemons import sync  # noqa: E402
from devices import PEERFS, Device, eventually, loopback_up, read, same, write  # noqa: E402
from exchanges import Share  # noqa: E402
from freedesktop import meet, put, trash  # noqa: E402
from git_workload import apart, git, use_current_git  # noqa: E402
from keeping import local  # noqa: E402
from lost_admin import await_role, roles, shares  # noqa: E402
from reports import is_ignored  # noqa: E402
from sqlite_workload import Connection, sql  # noqa: E402
from stepped import Stepped  # noqa: E402
from stored_states import (KIB, MIB, RECORDED, SECRET, STATES, churn, lines,  # noqa: E402
                           shift_clock, write_image)
from teams import await_offer, await_step, folder_of  # noqa: E402
from webpage import PASSWORD, Gateway, Server, connect, hexed  # noqa: E402

LATEST = "0.9.0"
FIRST_PORT = 19000  # below those of devices.free_port()
RECIPES = {}


class Recording:
    """The devices and the facts that go into one archive."""

    def __init__(self, top, version):
        self.top, self.version = top, version
        self.shift = RECORDED - int(time.time())
        self.devices, self.facts = [], {}

    def device(self, name, version=None):
        class Old(Device):
            program = f"{os.path.dirname(PEERFS)}/released-{version or self.version}/peerfs"

        port = FIRST_PORT + len(self.devices)
        device = shift_clock(Old(self.top, name, f"127.0.0.1:{port}"), self.shift)
        device.port = port
        self.devices.append(device)
        return device

    def pair(self, first=None, second=None):
        """Return two devices that share "docs", with these releases or the recording's."""
        a, b = self.device("alpha", first), self.device("beta", second)
        a.create()
        b.join(a.invite())
        eventually(lambda: a.connected() and b.connected(), what="the session")
        return a, b

    def pack(self, path):
        for device in self.devices:
            device.unmount()
            device.stop()
        self.facts.update(top=self.top, ports={d.name: d.port for d in self.devices})
        write(self.top + "/state.json", json.dumps(self.facts, indent=1).encode())
        subprocess.check_call(
            ["tar", "-cJSf", path, "-C", self.top, "--owner=0", "--group=0", "--sort=name",
             "--exclude=run", "--exclude=*.log", "--exclude=daemon.lock", "--exclude=last-run",
             "state.json", *self.facts["ports"]], env=dict(os.environ, XZ_OPT="-6e"))


def recipe(function):
    RECIPES[function.__name__] = function
    return function


def await_sealed(*devices):
    eventually(lambda: not any(d.status()["files_unsealed"] for d in devices), what="the versions")


def halt(device):
    await_sealed(device)
    device.unmount()
    device.stop()


def commit(repo, name):
    write(os.path.join(repo, name), name.encode())
    git(repo, "add", name)
    git(repo, "commit", "-qm", name)
    return git(repo, "rev-parse", "HEAD").strip()


def init(device, name, *options):
    git(device.dir, "init", "-q", "--template=", "-b", "main", *options, name)
    return device.path(name)


def advance(repo, *parents):
    """Commit on main without a work tree."""
    oid = git(repo, "commit-tree", *parents, "-m", repo, git(repo, "mktree").strip()).strip()
    git(repo, "update-ref", "refs/heads/main", oid)
    return oid


@recipe
def paper(r):
    """The newest kind of paper that the release prints, and a printed invitation."""
    desk, nas = r.pair()
    nas.run("keep", nas.dir, "all")
    write(desk.path("letter"), lines("letter", 100 * KIB))
    same(desk, nas)
    options = {"0.6.0": "--owner docs", "0.7.0": "--paper", "0.8.0": "--paper",
               "0.9.0": "--paper --short", "0.10.0": "--paper --short",
               "0.11.0": "--paper --short"}.get(r.version, "docs")
    if "--paper" in options:
        desk.run("own", nas.name, "yes")
    r.facts["paper"] = desk.run("recovery", "--print", *options.split())
    r.facts["invitation"] = desk.invite()
    meet(desk, nas)


@recipe
def offer(r):
    """An offer that has arrived, and has no answer yet."""
    desktop, laptop = r.pair()
    papers.create(desktop, "pics")
    write(desktop.dir + "-pics/photo", b"photo")
    desktop.run("invite", "pics", "--to", laptop.name)
    eventually(lambda: laptop.status()["offers"], what="the offer")


@recipe
def own_computers(r):
    """The desktop has introduced two computers to each other.  The NAS has since disowned it."""
    desktop, laptop, nas = r.device("desktop"), r.device("laptop", LATEST), r.device("nas")
    desktop.create()
    papers.create(desktop, "pics")
    for device in laptop, nas:
        device.run("join", desktop.invite(), "--no-mount")
        desktop.run("role", device.name, "admin", "docs")
        eventually(lambda d=device: d.status()["role"] == "admin", what="the role")
        papers.make_own(desktop, device)
    eventually(lambda: len(laptop.json("own")["computers"]) == 2, what="the introduction")
    nas.run("own", "desktop", "no")


@recipe
def port_mapping(r):
    device = r.device("alpha")
    device.create()
    device.run("config", "set", "device.port_mapping", "yes")


@recipe
def member(r):
    """A second admin with the old release, which also has a deleted secret."""
    desk, old = r.pair(first=LATEST)
    desk.run("role", old.name, "admin")
    desk.run("own", old.name, "yes")
    write(desk.path(SECRET), b"".join(SECRET.encode() + os.urandom(2000) for _ in range(3)))
    same(desk, old)
    os.unlink(desk.path(SECRET))
    same(desk, old)


@recipe
def compatible(r):
    """A folder in compatible mode, in which the old rule has brought a file back."""
    a, b, old = r.device("alpha", LATEST), r.device("beta", LATEST), r.device("old")
    a.run("create", "docs", a.dir, "--compatible")
    b.join(a.invite())
    assert not mixed.remove_on_both(a, b, "f")
    old.join(a.invite())
    mixed.exchange(a, b, old)


@recipe
def unsent_edits(r):
    """Both sides have changed the same files, and have not met since."""
    new, old = r.pair(first=LATEST)
    put(new, "edited", "removed", "renamed", data=b"base")
    assert not mixed.remove_on_both(new, old, "twice")
    halt(new)
    halt(old)
    for device in new, old:
        device.start()
        put(device, "edited", "created", data=device.name.encode())
        os.rename(device.path("renamed"), device.path("renamed by " + device.name))
        if device is old:
            write(old.path("removed"), b"edit")
        else:
            os.unlink(new.path("removed"))
        halt(device)


def add_roster_records(admin, count):
    request = {"method": "hold", "parameters": {"path": admin.dir, "what": "copies", "value": 1}}
    with socket.socket(socket.AF_UNIX) as control:
        control.connect(os.path.join(admin.home, "run", "ctl.sock"))
        for _ in range(count // 100):
            control.sendall((json.dumps(request).encode() + b"\0") * 100)
            answers = b""
            while answers.count(b"\0") < 100:
                answer = control.recv(65536)
                assert answer, "the daemon closed the connection"
                answers += answer
            assert b'"error"' not in answers, answers


@recipe
def full_roster(r):
    """The roster has reached that release's limit, so one member never learns of a revocation."""
    alpha, away = r.pair()
    lost = r.device("lost")
    lost.join(alpha.invite())
    alpha.run("pause")
    add_roster_records(alpha, 12200)
    alpha.run("resume")
    write(alpha.path("first"), b"1")
    same(alpha, lost, away)
    away.run("pause")
    away.run("keep", away.dir, "all")
    lost.run("pause")
    for number in range(100):
        lost.run("keep", lost.dir, ("all", "none")[number % 2], code=None)
    assert lost.code != 0, "the roster is not full"
    lost.run("resume")
    write(lost.path("second"), b"2")
    same(alpha, lost)
    alpha.run("revoke", "lost")
    write(alpha.path("from alpha"), b"3")
    write(away.path("from away"), b"4")
    away.run("resume")
    eventually(away.connected, what="a session")
    await_sealed(alpha, away)
    r.devices.pop().close()


@recipe
def void_grant(r):
    """The laptop makes the NAS an admin while the desktop revokes the laptop."""
    desk, lap, nas = map(r.device, ("desk", "lap", "nas"))
    desk.create()
    for device in lap, nas:
        device.join(desk.invite())
    desk.run("role", "lap", "admin")
    desk.run("recovery", "--print", "docs")
    for device in lap, nas:
        shares(desk, device, "invoice")
        eventually(lambda d=device: roles(d) == roles(desk), what="the roles")
    desk.run("pause")
    for number in range(20):  # The order of hashes now nearly always favours the laptop.
        desk.run("label", "nas", f"p{number}")
    desk.run("revoke", "lap", "--yes")
    lap.run("role", "nas", "admin")
    await_role(nas, "nas", "admin")
    desk.run("resume")
    await_role(nas, "lap", "none")
    shares(nas, desk, "heard")
    r.facts["roles"] = roles(desk)
    r.devices.remove(lap)
    lap.close()


@recipe
def evicted_own_files(r):
    """The laptop was once short of space, and has evicted files that it wrote."""
    nas, laptop = r.pair(first=LATEST)
    nas.run("keep", nas.dir, "all")
    for name in map(str, range(12)):
        write(laptop.path(name), lines(name, MIB))
    sync(laptop, nas)
    laptop.await_keeper()
    laptop.run("wait", "--copies", "1")
    laptop.run("config", "set", "folder.docs.cache_size", "16K")
    eventually(lambda: local(laptop) < 12 * MIB, what="the eviction")
    halt(laptop)
    laptop.run("config", "unset", "folder.docs.cache_size")


@recipe
def deleted_file(r):
    """Many small files, and a larger one that was deleted."""
    device = r.device("alpha")
    device.create()
    for name in map(str, range(300)):
        write(device.path(name), lines(name, 100))
    write(device.path("large"), os.urandom(48 * KIB))
    await_sealed(device)
    os.unlink(device.path("large"))


@recipe
def ignored_files(r):
    """Ignored files in blocks, and a journal of them that was never compacted."""
    device = r.device("alpha")
    device.create()
    write(device.path(".peerfsignore"), b"*.o\nbuild/\n")
    write(device.path("large.o"), lines("object", 2 * MIB))
    write(device.path("small.o"), lines("object", KIB))
    churn(device, 20)
    write(device.path("build", "old"), b"old")


@recipe
def split_repositories(r):
    """Rules have left parts of two repositories out."""
    device = r.device("alpha")
    device.create()
    write(device.path(".peerfsignore"), b"*.idx")
    put(device, "r/.git/pack/1.pack", "r/.git/pack/1.idx", "late/.git/HEAD", "app/a.idx")
    write(device.path(".peerfsignore"), b"*.idx\n/late/.git")
    put(device, "late/.git/1")


@recipe
def nested_rules(r):
    """That release obeyed only the .peerfsignore at the top."""
    device = r.device("alpha")
    device.create()
    put(device, "shop/.peerfsignore", data=b"*.key\n")
    put(device, "shop/old.key")


@recipe
def pnpm_store(r):
    """That release shared .pnpm-store.  The other device has not heard of it yet."""
    old, new = r.pair(second=LATEST)
    halt(new)
    put(old, ".pnpm-store/v10/both", ".pnpm-store/v10/theirs")
    await_sealed(old)


@recipe
def sparse_image(r):
    """That release stored holes as zeros.  The other device has not heard of the image yet."""
    new, old = r.pair(first=LATEST)
    write(new.path("image"), b"start")
    same(new, old)
    halt(new)
    write_image(old.path("image"))
    await_sealed(old)


@recipe
def fragment(r):
    """That release did not mark a version that it published while its writer paused."""
    new, old = r.pair(first=LATEST)
    new.run("config", "set", "folder.docs.working_set", "0")
    contents = lines("new", 300_000)
    write(old.path("dump"), lines("old", 100_000))
    eventually(lambda: read(new.path("dump")) == lines("old", 100_000), what="the old version")
    with open(old.path("dump"), "wb", buffering=0) as file:
        file.write(contents[:20 * KIB])
        eventually(lambda: read(new.path("dump")) == contents[:20 * KIB], what="the fragment")
        file.write(contents[20 * KIB:])
    eventually(lambda: os.path.getsize(new.path("dump")) == len(contents), what="the new version")
    sync(old, new)


@recipe
def clock_ahead(r):
    """The clock was once a year ahead.  That release then dated all later changes a year ahead."""
    old, new = r.pair(second=LATEST)
    for seconds in 365 * 86400, 0:
        halt(old)
        shift_clock(old, r.shift + seconds).start()
        put(old, "d/x" if seconds else "doc")
        same(old, new)


@recipe
def late_change(r):
    """A file arrived some time after it was written."""
    new, old = r.pair(first=LATEST)
    with apart(new, old):
        write(new.path("file"), b"text")
    r.facts["times"] = [[st.st_mtime_ns, st.st_ctime_ns]
                        for st in (os.stat(old.path("file")), os.stat(old.dir))]


@recipe
def move_and_removal(r):
    """One device has moved a directory that the other has removed, before a checkpoint."""
    def is_truncated(device):
        device.run("gc", "docs", "--older-than", "0", code=None)
        return device.status()["checkpoints"]["truncated"]

    old, new = r.pair(second=LATEST)
    os.mkdir(old.path("d"))
    with apart(old, new):
        os.rename(old.path("d"), old.path("moved"))
        os.rmdir(new.path("d"))
    mixed.exchange(old, new)
    for device in old, new:
        eventually(lambda d=device: is_truncated(d), what="the truncation")


@recipe
def trashed_work(r):
    """One device has trashed directories in which the other has worked meanwhile."""
    a, b = r.pair()
    put(a, "born/deep/f", "born/other", "d/added/f", "d/file", "d/target/f", "loose", "d/idle/f")
    os.rename(a.path("born"), a.path("d/edited"))
    same(a, b)
    halt(b)
    trash(a, "d/edited", "d/added", "d/file", "d/target", "d/idle")
    halt(a)
    b.start()
    put(b, "d/edited/deep/f", "d/added/new", "d/file", data=b"work")
    os.rename(b.path("loose"), b.path("d/target/loose"))
    await_sealed(b)


@recipe
def git_conflicts(r):
    """Both devices have committed on main.  In "shadowed", a loose ref hides a packed one."""
    a, b = r.pair()
    shadowed = init(a, "shadowed", "--bare")
    advance(shadowed)
    commit(init(a, "r"), "base")
    with apart(a, b):
        r.facts["r"] = [commit(d.path("r"), d.name) for d in (a, b)]
        r.facts["shadowed"] = [advance(d.path("shadowed"), "-p", "main") for d in (a, b)]
        git(shadowed, "pack-refs", "--all")


@recipe
def resolved_reftables(r):
    """That release has resolved a conflict between reftables as if they were ordinary files."""
    assert use_current_git(), "needs git 2.45 or later"
    new, old = r.pair(first=LATEST)
    commit(init(new, "r", "--ref-format=reftable"), "base")
    with apart(new, old):
        r.facts["tips"] = [commit(d.path("r"), d.name) for d in (new, old)]
    old.run("resolve", old.path("r"), "--all", "--keep", "both")
    os.mkdir(old.path("done"))
    same(new, old)


@recipe
def sqlite_journals(r):
    """That release shared the WAL of a killed program like any other file."""
    old, new = r.pair(second=LATEST)
    sql(old.path("app.db"), "create table item(id); insert into item values (1), (2), (3);")
    connection = Connection(old.path("app.db"), "wal")
    connection.run("insert into item values (4);")
    connection.kill()
    sync(old, new)


@recipe
def early_draft(r):
    """The daemon is killed during a large copy, whose start has already left the data log."""
    def logged():
        return sum(map(os.path.getsize, glob.glob(device.home + "/data/folders/docs/data/*")))

    device, data = r.device("alpha"), lines("film", 16 * MIB + 8 * KIB)
    device.create()
    file = os.open(device.path("film"), os.O_WRONLY | os.O_CREAT)
    for at in range(0, len(data), MIB):
        os.write(file, data[at:at + MIB])
    eventually(lambda: logged() < MIB, what="the ingestion")
    assert device.status()["files_unsealed"] == 1, "the draft has become a version"
    device.kill()
    with contextlib.suppress(OSError):
        os.close(file)


@recipe
def interrupted_upload(r):
    """The web page has sent only the start of a file."""
    def parts():
        return glob.glob(device.home + "/data/folders/docs/uploads/*")

    device, data = r.device("alpha"), lines("video", 8 * KIB)
    device.create()
    chained = "0" * 64 + hashlib.sha256(data).hexdigest()
    r.facts["checksum"] = hashlib.sha256(chained.encode()).hexdigest()
    with Server(device) as server, contextlib.closing(connect(server.port)) as upload:
        upload.request("PUT", "/api/upload/" + hexed("docs/video"), data[:KIB], {
            **server.authorization, "Content-Length": str(len(data)),
            "Peerfs-Checksum": r.facts["checksum"], "Peerfs-Offset": "0"})
        eventually(lambda: list(map(os.path.getsize, parts())) == [KIB], what="the start")
    os.utime(*parts(), (RECORDED, RECORDED))  # The kernel's clock is not shifted.


@recipe
def shared_copies(r):
    """An invitation has copied "shop".  Another one was killed while it copied all of "docs"."""
    def has_record():
        records = glob.glob(desk.home + "/data/copies/*.unfinished")
        return any(b"directory/" in read(path) for path in records)

    desk = give_home(r.device("desk"))
    desk.run("create", "docs", desk.path("docs"), "--keep")
    put(desk, "docs/a/file", "docs/b/.peerfsignore", "docs/c/file", "docs/shop/app.py")
    desk.run("invite", desk.path("docs", "shop"), "--print", "--current")
    copying = Stepped(desk, "invite", "docs", "--print", "--current").until(has_record)
    copying.until(lambda: os.path.exists(desk.path("docs-shared", "c"))).kill()
    for name in "docs", "docs-shared", "shop":
        desk.run("umount", name)


@recipe
def removed_rules(r):
    """Two .peerfsignore files were read, and then removed."""
    device = r.device("alpha")
    device.create()
    put(device, ".peerfsignore", data=b"*.pem\n")
    put(device, "shop/.peerfsignore", data=b"*.key\n")
    put(device, "shop/old.key")
    assert is_ignored(device, "shop/old.key")
    for name in ".peerfsignore", "shop/.peerfsignore":
        os.unlink(device.path(name))
    await_sealed(device)


@recipe
def personal_copies(r):
    """Ann's laptop has sealed two saves for her desktop and a recovery key, and has removed the
    file.  A later computer has recovered the folder with that key, from Bob."""
    ann, bob, desk, spare = (r.device(name) for name in ("ann", "bob", "desk", "spare"))
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    bob.run("keep", "docs", "all")
    ann.await_keeper()
    desk.join(ann.invite("--own"))
    desk.run("own", "ann", "yes")
    r.facts["paper"] = ann.run("recovery", "--print", "docs")
    put(ann, "app/.env", data=b"KEY=1")
    put(ann, "app/.env", data=b"KEY=2")
    eventually(lambda: "desk" in ann.json("why", ann.path("app/.env"))["personal"]["readers"],
               what="the desktop's sealing key")
    os.unlink(ann.path("app/.env"))
    ann.run("wait", "docs", "--pushed")
    for device in ann, desk:
        halt(device)
    spare.run(*papers.restoring(spare, bob, r.facts["paper"]))
    os.unlink(spare.home + "/paper")


def open_gateway(r, ann):
    """Serve "docs" with two logins, a password and three links.  One of each has been ended."""
    gateway = Gateway(ann, "--uploads", port=FIRST_PORT + 100)
    ann.run("web", "password", typed=PASSWORD)
    assert gateway.log_in(PASSWORD) == 200
    ended_code = gateway.code_for()
    phones = {"bob": gateway.phone("bob"), "ended": gateway.redeem(ended_code), "password": gateway}
    ann.run("web", "login", "--revoke", ended_code[:8])
    links = {"file": ann.json("link", "docs/letter"), "ended": ann.json("link", "docs/letter"),
             "receive": ann.json("link", "docs", "--receive")}
    ann.run("links", "--revoke", links["ended"]["id"])
    r.facts.update(gateway=gateway.port, links=links,
                   tokens={name: phone.token for name, phone in phones.items()})


@recipe
def studio(r):
    """Ann has a desktop, a paper, the colleague Bob and the guest Dan, a personal file and a
    gateway.  Bob has joined "film", which is like "docs", and her desktop has an offer.  Dan has
    worked since her laptop was switched off."""
    ann, desk, bob, dan = (r.device(name) for name in ("ann", "desk", "bob", "dan"))
    ann.run("create", "docs", ann.dir, "--keep")
    r.facts["paper"] = ann.run("recovery", "--print", "--paper", "--short")
    put(ann, "letter", "logo/brief", "logo/draft", "logo/notes")
    desk.run("join", ann.invite(), desk.dir, "--keep")
    ann.run("role", "desk", "admin")
    await_role(desk, "desk", "admin")
    papers.make_own(ann, desk)
    bob.join(ann.invite("--for", "bob", "--with-history"))
    put(ann, "logo/.env", data=b"KEY=1")
    put(ann, "logo/.env", data=b"KEY=2")
    eventually(lambda: "desk" in ann.json("why", ann.path("logo/.env"))["personal"]["readers"],
               what="the desktop's sealing key")

    share = Share(ann, dan, "logo", "--until", "2099-01-01")
    eventually(lambda: folder_of(desk, share.folder).get("role") == "admin", what="his folder")
    ann.run("create", "film", ann.dir + "-film", "--like", "docs", "--keep")
    write(ann.dir + "-film/cut", lines("cut", 100 * KIB))
    for device in bob, desk:
        await_offer(device, "film", ann)
    bob.run("join", "--offer", "film", bob.dir + "-film")
    await_step(ann, "film", "none")
    open_gateway(r, ann)
    share.catch_up()
    for name in "docs", "film":
        ann.run("wait", name, "--pushed")
    for device in ann, bob:
        device.run("umount", "film")
    for device in ann, desk, bob:
        halt(device)
    write(dan.path("brief"), b"edited")
    os.unlink(dan.path("draft"))
    await_sealed(dan)


def record(name, scratch):
    function, version = name.split("-")
    loopback_up()
    recording = Recording(scratch, version)
    RECIPES[function](recording)
    recording.pack(f"{STATES}/{name}.tar.xz")


def main(names):
    for name in names:
        if sandbox.call(functools.partial(record, name), "peerfs-state-"):
            sys.exit(f"{name} failed")


if __name__ == "__main__":
    if len(sys.argv) < 2:
        sys.exit(__doc__)
    main(sys.argv[1:])
