# SPDX-License-Identifier: MIT
"""What an earlier release stored, on disk or on paper, means the same to this version.

tests/stores/make_states.py shows how each state came about.
"""

import glob
import os
import re
import shutil
import time

import pytest

import mixed
import papers
from callers import give_home
from daemons import sync
from devices import eventually, read, same, skip, tree, write
from findings import apply_fix
from freedesktop import files, meet, put, trash
from git_workload import git, tips, use_current_git
from keeping import local, uncached
from lost_admin import await_problem, await_role, roles, shares
from reports import conflicts, is_ignored, problems
from small_disks import fill, on_each_disk, small_disk, small_store
from sqlite_workload import Connection, sql
from stored_states import KIB, MIB, SECRET, State, churn, lines, write_image
from traces import Search, files_of
from webpage import Server, hexed

pytestmark = pytest.mark.slow(2)
RELEASES = [f"0.{minor}.0" for minor in range(1, 12)]
INCOMPLETE, REFUSED, DISK_FULL = 3, 9, 11


def store(device):
    return device.home + "/data/folders/docs"


def problem_texts(device):
    return {problem["id"]: problem["text"] for problem in device.status()["problems"]}


def conflict_kinds(device):
    return {(conflict["path"].strip("/"), conflict["kind"]) for conflict in conflicts(device)}


@pytest.mark.parametrize("release", RELEASES)
def a_paper_restores_the_folder(make, release):
    state = State(make, "paper-" + release)
    (lost, nas), spare = state.devices, state.new("spare")
    nas.start()
    spare.run(*papers.restoring(spare, nas, state.facts["paper"]))
    assert read(spare.path("letter")) == lines("letter", 100 * KIB)
    spare.run("revoke", lost.name, "--yes")
    await_role(nas, lost.name, "none")


@pytest.mark.parametrize("release", RELEASES)
def a_printed_invitation_admits_a_device(make, release):
    state = State(make, "paper-" + release)
    guest = state.new("guest")
    state.devices[0].start()
    guest.join(state.facts["invitation"])
    assert read(guest.path("letter")) == lines("letter", 100 * KIB)


@pytest.mark.parametrize("release", RELEASES[6:])
def a_remembered_paper_covers_a_new_folder(make, release):
    state = State(make, "paper-" + release)
    desk, key = state.devices[0], papers.name_of(state.facts["paper"])
    assert os.path.exists(desk.home + "/data/paper.json")
    desk.start()
    papers.create(desk, "pics", "--paper")
    assert papers.paper_of(desk) == key
    assert papers.owners(desk) == {"docs": key, "pics": key}


@pytest.mark.parametrize("release", ["0.6.0", "0.7.0"])
def an_offer_can_be_accepted(make, release):
    desktop, laptop = State(make, "offer-" + release).devices
    laptop.start()
    assert [offer["folder"] for offer in laptop.status()["offers"]] == ["pics"]
    desktop.start()
    assert [offer["to"] for offer in desktop.status("pics")["offers_sent"]] == [laptop.name]
    eventually(lambda: laptop.status()["offers"][0]["connected"], what="the sender")
    laptop.run("join", "--offer", "pics", laptop.dir + "-pics")
    eventually(lambda: read(laptop.dir + "-pics/photo") == b"photo", what="the photo")


def the_answers_about_own_computers_stay_and_nothing_is_offered(make):
    def own(device):
        return sorted(computer["name"] for computer in device.json("own")["computers"])

    desktop, laptop, nas = State(make, "own_computers-0.6.0").devices
    for device in desktop, laptop:
        device.run("daemon", "start")
    eventually(lambda: own(laptop) == ["desktop", "nas"], what="the desktop's introduction")
    nas.run("daemon", "start")
    assert "desktop" not in own(nas)
    # The desktop learns that the NAS has disowned it, and withdraws the introduction.
    eventually(lambda: own(desktop) == ["laptop"], what="the refusal of the NAS")
    eventually(lambda: own(laptop) == ["desktop"], what="the end of the introduction")
    nas.run("own", "desktop", "yes")
    eventually(lambda: own(nas) == ["desktop", "laptop"], what="the introduction")
    eventually(lambda: own(desktop) == ["laptop", "nas"], what="the answer of the NAS")
    eventually(lambda: own(laptop) == ["desktop", "nas"], what="the new introduction")
    assert not any(folder["offers_sent"] for folder in desktop.json("status")["folders"])


def a_mapped_port_is_no_consent_to_the_dht(make):
    device, = State(make, "port_mapping-0.6.0").start()
    assert device.json("status")["dht"]["state"] == "off"
    assert device.run("config", "get", "device.dht").strip() == "no"
    assert b"dht" not in read(device.home + "/peerfs.conf")


def a_purge_waits_for_an_absent_old_member(make):
    desk, old = State(make, "member-0.1.0").devices
    desk.start()
    search = Search(desk, SECRET.encode())
    assert search.find(files_of(desk)) and "needs_upgrade" in problems(desk)
    assert "waits for beta, which runs an older version" in desk.run(
        "purge", desk.path(SECRET), "--yes", code=INCOMPLETE)
    assert "not truncated: beta runs an older version" in desk.run("gc", "docs")
    old.start()
    eventually(lambda: desk.status()["purge"]["done"], what="the purge")
    for device in desk, old:
        assert not search.find(files_of(device))
    assert "needs_upgrade" not in problems(desk)


def an_absent_old_member_prevents_an_owner_key(make):
    desk, _ = State(make, "member-0.5.0").devices
    desk.start()
    assert not desk.status()["owner_key_possible"]
    desk.run("recovery", "--print", "--owner", "docs", code=REFUSED)
    assert "beta runs an older version" in desk.error and len(roles(desk)) == 2
    papers.create(desk, "pics")
    paper = papers.name_of(desk.run("recovery", "--print", "--paper"))
    assert 'can recover "docs", but an admin can revoke it' in desk.error
    assert papers.owners(desk) == {"docs": None, "pics": paper}
    desk.run("recovery", "--make-owner", paper, "docs", code=REFUSED)
    assert "beta runs an older version" in desk.error and "peerfs retire" in desk.error
    desk.run("retire", "beta", "--force")
    eventually(lambda: papers.owners(desk) == {"docs": paper, "pics": paper}, what="the owner key")


def a_short_paper_works_once_an_absent_old_member_is_upgraded(make):
    state = State(make, "member-0.6.0")
    (desk, old), spare = state.devices, state.new("spare")
    desk.start()
    paper = desk.run("recovery", "--print", "--paper", "--short")
    assert len(re.findall("[a-z]+", re.sub("#.*", "", paper))) == 24
    write(desk.path("letter"), b"text")
    old.start()
    same(desk, old)
    spare.run(*papers.restoring(spare, old, paper))
    assert read(spare.path("letter")) == b"text"


def compatible_mode_ends_and_changes_no_file(make):
    a, b, old = State(make, "compatible-0.1.0").devices
    a.start()
    b.start()
    assert a.status()["rules"] == []
    assert [member["name"] for member in a.status()["needs_upgrade"]] == ["old"]
    old.start()
    eventually(lambda: all("seen_removal" in d.status()["rules"] for d in (a, b, old)),
               what="the rule")
    assert list(mixed.exchange(a, b, old)) == ["f"] and read(old.path("f")) == b"two"
    assert mixed.remove_on_both(a, old, "g")


def compatible_mode_lasts_until_an_admin_is_upgraded(make):
    admin, *writers = State(make, "compatible-0.1.0").devices
    for writer in writers:
        writer.start()
    eventually(lambda: not writers[0].status()["needs_upgrade"], what="the feature statements")
    assert "is in compatible mode until an admin runs" in writers[0].run("gc", "docs")
    admin.start()
    eventually(lambda: writers[0].status()["checkpoints"]["enabled"], what="the end of the mode")


def unsent_edits_arrive(make):
    new, old = State(make, "unsent_edits-0.1.0").start()
    shown = {name: contents for name, (_, contents) in mixed.exchange(new, old).items()}
    assert len(shown) == 7 and shown["removed"] == b"edit" and shown["twice"] == b"two"
    for prefix in "edited", "created":
        assert {shown[name] for name in shown if name.startswith(prefix)} == {b"alpha", b"beta"}
    assert not any(peer["lies"] for device in (new, old) for peer in device.json("peers")["peers"])


@pytest.mark.full
def a_folder_that_a_full_roster_split_heals(make):
    alpha, away = State(make, "full_roster-0.1.0").start()
    assert len(same(alpha, away)) == 4
    eventually(lambda: not away.status()["needs_upgrade"], what="the feature statements")
    away.run("keep", away.dir, "none")


def a_void_grant_is_only_reported(make):
    state = State(make, "void_grant-0.5.0")
    desk, nas = state.start()
    warning = await_problem(desk, "void_grant")
    assert warning["text"] == "lap made nas an admin while it was losing the admin role"
    shares(desk, nas, "upgraded")
    assert roles(desk) == roles(nas) == state.facts["roles"]
    apply_fix(desk, warning["fixes"][1])
    eventually(lambda: not desk.status()["doubtful_members"], what="the end of the warning")
    await_role(nas, "nas", "admin")


def the_advice_brings_evicted_files_back(make):
    nas, laptop = State(make, "evicted_own_files-0.5.0").devices
    os.rename(store(laptop), laptop.home + "-store")
    with small_store(laptop, "64m") as disk:
        shutil.move(laptop.home + "-store", store(laptop))
        fill(disk, 28 * MIB)  # enough for the files, the index and a keeper's reserve
        laptop.start()
        assert local(laptop) < 12 * MIB
        nas.start()
        eventually(laptop.connected, what="the session")
        apply_fix(laptop, await_problem(laptop, "single_copy")["fixes"][0])
        eventually(lambda: laptop.status()["safety"]["safe"], what="the second copy")
        nas.stop()
        assert all(uncached(laptop.path(name)) == lines(name, MIB) for name in map(str, range(12)))


@on_each_disk
def gc_frees_a_full_disk(make, kind):
    device, = State(make, "deleted_file-0.1.0").devices
    with small_disk(device, kind) as disk:
        before = disk.used("packs")
        disk.fill()
        if kind in ("xfs", "btrfs"):  # for the daemon's socket, and for writes in place
            disk.give_back(2 * MIB)
        device.start()
        device.run("gc", device.dir, "--older-than", "0", code=DISK_FULL)  # The file is small.
        assert disk.used("packs") < before - 40 * KIB
        disk.give_back(12 * MIB)
        device.run("gc", device.dir)
        write(device.path("new"), b"new")
        assert all(read(device.path(name)) == lines(name, 100) for name in map(str, range(300)))


def ignored_files_become_plain_when_they_are_rewritten(make):
    def plain_contents():
        return sorted(map(read, glob.glob(store(device) + "/private/plain/*-*-*")))

    device, = State(make, "ignored_files-0.1.0").start()
    data = lines("object", 2 * MIB)
    assert not plain_contents()
    with open(device.path("small.o"), "ab") as file:
        file.write(data[KIB:MIB])
    assert uncached(device.path("large.o")) == data
    write(device.path("large.o"), data[::-1])
    eventually(lambda: plain_contents() == sorted([data[:MIB], data[::-1]]), what="the plain files")
    device.kill()
    device.unmount()
    device.start()
    assert [read(device.path(name)) for name in ("small.o", "large.o")] == [data[:MIB], data[::-1]]


def ignored_files_are_compacted_under_churn(make):
    def has_shrunk():
        churn(device, 1)  # The journal never comes to rest.
        segments = glob.glob(store(device) + "/private/segments/[0-9]*")
        journal = store(device) + "/private/journal"
        return segments and sum(map(os.path.getsize, [journal, *segments])) < 1_000_000

    device, = State(make, "ignored_files-0.1.0").start()
    with open(device.path("build", "old"), "ab", buffering=0) as file:
        churn(device, 120)
        eventually(has_shrunk, what="a compaction", pause=0.5)
        file.write(b" and new")
    shown = tree(device.dir)
    device.run("store", "move", "docs", device.home + "/moved")
    device.kill()
    device.unmount()
    shutil.rmtree(device.home + "/moved/private/index")
    device.start()
    assert tree(device.dir) == shown and read(device.path("build", "old")) == b"old and new"


def shows(device, *names):
    eventually(lambda: files(device).keys() - {".peerfsignore"} == set(names), what=str(names))


def split_repositories_stay_split_until_the_repair(make):
    state = State(make, "split_repositories-0.1.0")
    (a,), b = state.start(), state.new("beta")
    b.join(a.invite())
    put(a, "late/.git/2", "r/.git/pack/2.idx", "last")
    shows(b, "r/.git/pack/1.pack", "late/.git/HEAD", "last")
    os.rename(b.path("app"), b.path("shop"))
    eventually(lambda: list(files(a, "shop")) == ["a.idx"], what="the move")
    report = a.run("doctor", code=None)
    for repository in "r/.git", "late/.git":
        assert f"{repository} is partly ignored" in report
        assert f"peerfs ignore apply {a.path(repository)}" in report
        a.run("ignore", "apply", "--yes", a.path(repository))
    put(a, "r/.git/pack/3.idx")
    shows(b, "last", *("r/" + name for name in files(a, "r")))
    assert len(files(a, "late")) == 3 and "ignore_mismatches" not in a.status()


def nested_rules_are_named_once(make):
    device, = State(make, "nested_rules-0.6.0").start()
    assert "ignore_nested" in problems(device)
    put(device, "blog/.peerfsignore", data=b"*.key\n")
    device.run("daemon", "restart")
    assert problem_texts(device)["ignore_nested"].endswith("since the upgrade: shop/.peerfsignore")
    put(device, "shop/new.key")
    assert is_ignored(device, "shop/new.key") and not is_ignored(device, "shop/old.key")
    assert "shop/.peerfsignore" in device.run("status")
    device.run("daemon", "restart")
    assert "shop/.peerfsignore" not in device.run("status")


@pytest.mark.parametrize("has_own", [False, True])
def a_shared_pnpm_store_stays_shared(make, has_own):
    old, new = State(make, "pnpm_store-0.5.0").devices
    both, theirs, own, later = (".pnpm-store/v10/" + name
                                for name in ("both", "theirs", "own", "later"))
    private = [both, own] if has_own else []
    new.start()
    put(new, *private)
    old.start()
    shows(new, both, theirs, *private)
    put(new, later, "last")
    shows(old, both, theirs, "last", *([] if has_own else [later]))
    ignored = {name for name in files(new) if is_ignored(new, name)}
    assert ignored == ({*private, later} if has_own else set())
    assert not new.json("ignore", "apply", "--dry-run")["entries"] and not conflicts(new)
    if not has_own:  # A rule still unshares all of it.
        write(new.path(".peerfsignore"), b"/.pnpm-store/")
        new.run("wait", "--pulled")
        new.run("ignore", "apply", new.path(".pnpm-store"), "--yes")
        shows(old, "last")
        assert all(is_ignored(new, name) for name in (both, theirs, later))


def an_equal_image_without_holes_is_no_conflict(make):
    new, old = State(make, "sparse_image-0.5.0").devices
    new.start()
    new.run("pause")
    write_image(new.path("image"))
    eventually(lambda: not new.status()["files_unsealed"], what="the new version")
    old.start()
    assert os.stat(new.path("image")).st_blocks < os.stat(old.path("image")).st_blocks / 4
    expected = read(new.path("image"))
    new.run("resume")
    assert list(mixed.exchange(new, old)) == ["image"] and read(old.path("image")) == expected


def restore_passes_over_an_unmarked_fragment(make):
    def has_checkpoint():
        new.run("gc", "docs")
        return min(device.status()["checkpoints"]["latest"] for device in (old, new)) > 0

    new, old = State(make, "fragment-0.5.0").start()
    eventually(has_checkpoint, what="a checkpoint")
    assert new.json("restore", new.path("dump"))["passed_over"][0]["size"] == 20 * KIB
    eventually(lambda: read(old.path("dump")) == lines("old", 100_000), what="the restored version")


def changes_get_the_right_time_after_a_clock_was_ahead(make):
    def is_now(seconds):
        return abs(seconds - state.now()) < 600

    state = State(make, "clock_ahead-0.1.0")
    a, b = state.start()
    assert same(a, b).keys() == {"d", "d/x", "doc"}
    write(a.path("doc"), b"good")
    sync(a, b)
    second = int(state.now()) + 1
    eventually(lambda: state.now() > second + 1, what="the next second")
    write(a.path("doc"), b"spoilt")
    when = time.strftime("%Y-%m-%dT%H:%M:%S", time.localtime(second))
    a.run("restore", a.path("doc"), "--at", when)
    assert read(a.path("doc")) == b"good"
    *new_versions, old_version = a.json("versions", a.path("doc"))["versions"]
    assert all(is_now(version["time_ms"] / 1000) for version in new_versions)
    assert old_version["time_ms"] / 1000 < state.now()
    for name in "y", "z":
        before = os.stat(a.path("d")).st_mtime_ns
        write(a.path("d", name), b"y")
        after = os.stat(a.path("d"))
        assert after.st_mtime_ns != before and is_now(after.st_mtime) and is_now(after.st_ctime)
    eventually(lambda: os.stat(b.path("d")).st_mtime_ns == after.st_mtime_ns, what="equal mtimes")
    shutil.rmtree(a.path("d"))
    a.run("restore", a.path("d"))
    assert sorted(os.listdir(a.path("d"))) == ["x", "y", "z"]


def no_ctime_moves(make):
    state = State(make, "late_change-0.3.0")
    new, old = state.start()
    same(new, old)
    assert [[st.st_mtime_ns, st.st_ctime_ns]
            for st in (os.stat(old.path("file")), os.stat(old.dir))] == state.facts["times"]


@pytest.mark.parametrize("release", ["0.2.0", "0.3.0"])
def a_move_that_met_a_removal_needs_no_new_index(make, release):
    """Only the later release has noted the conflict in its index."""
    old, new = State(make, "move_and_removal-" + release).start()
    for device in old, new:
        assert os.listdir(device.dir) == ["moved"]
        assert [c["kind"] for c in conflicts(device)] == (["emptied"] if device is new else [])
        device.unmount()
        device.stop()
        assert "no problems found" in device.run("fsck", "docs")


def unseen_work_comes_back_from_the_trash(make):
    a, b = State(make, "trashed_work-0.3.0").start()
    work = dict.fromkeys(["d/edited/deep/f", "d/added/new", "d/file"], b"work")
    work |= dict.fromkeys(["d/target/loose", "d/edited/other", "d/added/f", "d/target/f"], b"old")
    eventually(lambda: files(a) == files(b) == work, what="the work")
    assert {("d/edited", "survivors"), ("d/added", "survivors"),
            ("d/file", "kept")} <= conflict_kinds(a)
    a.run("resolve", a.path("d/file"), "--keep", "both")
    assert ("d/file", "kept") not in conflict_kinds(a)
    trash(a, "d/edited", "d/added", "d/file", "d/target")  # Now it has seen the work.
    meet(a, b)
    assert not files(b)


def git_conflicts_stay_until_resolve_repairs_them(make):
    state = State(make, "git_conflicts-0.1.0")
    a, b = state.start()
    mixed.exchange(a, b)
    conflict, = conflicts(a)
    assert conflict["needs_repair"]
    assert {tip["commit"] for tip in conflict["tips"]} == set(state.facts["r"])
    a.run("resolve", a.path("r"), a.path("shadowed"), "--keep", "both")
    same(a, b)
    for name in "r", "shadowed":
        assert set(tips(b.path(name)).values()) == set(state.facts[name])
        git(b.path(name), "gc", "-q", "--prune=now")
        git(b.path(name), "fsck")
    assert not conflicts(a)


def resolve_repairs_reftables_that_were_resolved_as_files(make):
    if not use_current_git():
        skip("needs git 2.45 or later; run scripts/fetch-garage in the build directory")
    state = State(make, "resolved_reftables-0.1.0")
    new, _ = state.start()
    new.run("resolve", new.path("r"), "--keep", "both")
    assert set(tips(new.path("r")).values()) == set(state.facts["tips"])


def shared_sqlite_journals_keep_their_rows(make):
    """They stay in the tree until SQLite opens them."""
    a, b = State(make, "sqlite_journals-0.1.0").start()
    for device in a, b:
        assert sorted(os.listdir(device.dir)) == ["app.db", "app.db-shm", "app.db-wal"]
    connection = Connection(b.path("app.db"), "wal")
    connection.run("insert into item values (5);")
    eventually(b.connected, what="the session")
    b.run("wait", "--pushed")
    eventually(lambda: os.listdir(a.dir) == ["app.db"], what="the end of the shared journals")
    eventually(lambda: sql(a.path("app.db"), "select id from item") == list("12345"), what="rows")
    connection.close()


@pytest.mark.parametrize("has_index", [True, False])
def a_draft_that_was_ingested_early_is_whole(make, has_index):
    device, = State(make, "early_draft-0.10.0").devices
    if not has_index:
        shutil.rmtree(store(device) + "/index")
    device.start()
    assert read(device.path("film")) == lines("film", 16 * MIB + 8 * KIB)
    eventually(lambda: not device.status()["files_unsealed"], what="the version")
    assert len(device.json("versions", device.path("film"))["versions"]) == 1
    assert uncached(device.path("film")) == lines("film", 16 * MIB + 8 * KIB)


def an_interrupted_upload_resumes(make):
    state = State(make, "interrupted_upload-0.10.0")
    (device,), data, checksum = state.start(), lines("video", 8 * KIB), state.facts["checksum"]
    with Server(device) as server:
        assert server.call("upload_check", path_hex=hexed("docs/video"), size=len(data),
                           checksum=checksum)["offset"] == KIB
        assert server.put("docs/video", data[KIB:],
                          {"Peerfs-Checksum": checksum, "Peerfs-Offset": str(KIB)}) == 201
    assert read(device.path("video")) == data


def the_copies_of_invitations_are_ordinary_folders(make):
    names = ["docs", "docs-shared", "shop"]
    desk = give_home(State(make, "shared_copies-0.10.0").devices[0], *names)
    for name in names:
        desk.run("mount", name, desk.path(name))
    write(desk.path("docs", "shop", "app.py"), b"later")
    desk.run("invite", desk.path("docs", "shop"), "--print", "--guest")
    assert files(desk, "shop") == {"app.py": b"old"}
    assert files(desk, "docs-shared/a") == {"file": b"old"}
    originals = {one["name"]: one.get("guest_of") for one in desk.json("status")["folders"]}
    assert originals == {**dict.fromkeys(names), "shop-shared": "docs"}
    assert desk.run("invite", "docs-shared", "--print").startswith("peerfs1:")


def rules_outlive_their_removed_files(make):
    device, = State(make, "removed_rules-0.10.0").start()
    names = ["new.pem", "shop/new.key", "new.key"]
    for name in names:  # With equal contents, new.key would be a copy of new.pem.
        put(device, name, data=name.encode())
    assert [is_ignored(device, name) for name in names] == [True, True, False]


def the_sealed_copies_of_a_personal_file_open(make):
    state = State(make, "personal_copies-0.11.0")
    ann, bob, desk, spare = state.devices
    for device, options in (ann, []), (desk, []), (spare, ["--from", "ann"]):
        device.start()
        path = device.path("app/.env")
        assert len(device.json("versions", path)["personal_versions"]) == 2
        device.run("restore", path, "--to", device.home, *options)
        assert read(device.home + "/.env") == b"KEY=2"
        device.stop()
    bob.start()
    new = state.new("new")
    new.run(*papers.restoring(new, bob, state.facts["paper"]))
    new.run("restore", new.path("app/.env"), "--from", "ann")
    assert read(new.path("app/.env")) == b"KEY=2"
