# SPDX-License-Identifier: MIT
"""text_merge - "peerfs resolve --merge" writes only results that have every edit of both sides"""

import base64
import contextlib
import functools
import json
import os
import random
import re
import subprocess
import threading
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import eventually, pair, read, same, write
from freedesktop import meet
from saving import save_with_backup
from watching import Follower, connect

LINES = b"".join(b"line %d\n" % i for i in range(300))
TOP, BOTTOM = LINES.replace(b"line 5\n", b"five\n"), LINES.replace(b"line 90\n", b"ninety\n")
BOTH = TOP.replace(b"line 90\n", b"ninety\n")


def save_by_rename(path, data):
    write(path + ".tmp", data)
    os.rename(path + ".tmp", path)


def save_and_keep_backup(path, data):
    os.rename(path, path + "~")
    write(path, data)


def remove_and_create(path, data):
    os.unlink(path)
    write(path, data)


SAVES = {"in-place": write, "rename": save_by_rename, "backup": save_with_backup,
         "recreate": remove_and_create}


def seal(*devices):
    eventually(lambda: not any(d.status()["files_unsealed"] for d in devices), what="the versions")


@contextlib.contextmanager
def apart(*devices):
    meet(*devices)
    same(*devices)
    for d in devices[1:]:
        d.run("pause")
    eventually(lambda: not any(d.connected() for d in devices), what="the partition")
    yield
    seal(*devices)
    for d in devices[1:]:
        d.run("resume")
    meet(*devices)
    same(*devices)


def diverge(a, b, files):
    """Make a conflict of each name: (base, a's text, b's later text, ...)."""
    for name, texts in files.items():
        if texts[0] is not None:
            write(a.path(name), texts[0])
    with apart(a, b):
        for side, d in enumerate((a, b), 1):
            for name, texts in files.items():
                SAVES.get(name, write)(d.path(name), texts[side])
            seal(d)


def copies(d, name=""):
    return [n for n in os.listdir(d.dir) if (name + " (conflict ") in n]


def clean_merges_and_refusals(make):
    """Each file gets the exact result, or stays unchanged and has its reason named."""
    edits = b"1\n2\n3\n", b"x\n2\n3\n", b"1\n2\ny\n", b"x\n2\ny\n"
    clean = {
        **{name: (LINES, TOP, BOTTOM, BOTH) for name in SAVES},
        "appends": (b"1\n", b"1\n\na\n", b"1\n\nb\n", b"1\n\na\n\nb\n"),
        "longer": (b"1\n", b"1\nmilk\n", b"1\nmilk\neggs\n", b"1\nmilk\neggs\n"),
        "shorter": (b"1", b"1\nmilk\neggs", b"1\nmilk", b"1\nmilk\neggs"),
        "word": (b"1", b"1\nmilk", b"1\nmilky", b"1\nmilk\nmilky"),
        "no-newline": (b"1", b"1\r\na", b"1\r\nb", b"1\r\na\r\nb"),
        "newline-added": (b"1\n2\n3", b"1\n2\n3\n", b"1\n2\ny", b"1\n2\ny\n"),
        "was-empty": (b"", b"a\n", b"b\n", b"a\nb\n"),
        "same-edit": (LINES, TOP + b"end\n", BOTH, BOTH + b"end\n"),
        "markers": [t.replace(b"2", b"<<<<<<< base\r\n=======\r>>>>>>> second") for t in edits],
        "utf-16": [t.decode().encode("utf-16") for t in edits],
        "-latin\udce9": [t.replace(b"2", b"\xe9") for t in edits],
        "largest": [t.replace(b"2", b"2" * (2**20 - 5)) for t in edits],
    }
    refused = {
        "overlap": (b"1\n", b"a\n", b"b\n", "the edits overlap"),
        "middle": (b"1\n2\n", b"1\na\n2\n", b"1\nb\n2\n", "the edits overlap"),
        "binary": (*(t.replace(b"2", b"222\0") for t in edits[:3]), "it is a binary file"),
        "large": (*(t + b"\n" for t in clean["largest"][:3]), "it is larger than 1 MiB"),
        "new": (None, b"a\n", b"b\n", "the history does not show which version"),
        "encodings": (b"1\n", b"1\n\xe9\n", b"1\n\xc3\xa9\n", "the sides have different character"),
    }
    a, b = pair(make)
    diverge(a, b, {**clean, **refused})
    assert sum(c.get("mergeable", False) for c in a.json("conflicts")["conflicts"]) == len(clean)
    assert f"It can be merged: peerfs resolve {a.path('appends')} --merge" in a.run("conflicts")
    assert a.json("resolve", a.path("utf-16"), "--merge", "--dry-run")["merged"] == [
        {"path": a.path("utf-16"), "text": "x\n2\ny\n"}]
    a.run("resolve", a.path("overlap"), "--merge", code=8)
    a.run("resolve", a.dir, "--merge", code=10)
    a.run("resolve", a.path("appends"), "--merge", "--keep", "mine", code=2)
    a.run("resolve", a.path("appends"), "--dry-run", "--keep", "mine", code=2)
    assert len(copies(a)) == len(clean) + len(refused)
    a.run("resolve", a.dir, "--merge", "--all", code=3)
    for name, (_, first, second, reason) in refused.items():
        assert f"cannot merge {a.path(name)}: {reason}" in a.error, a.error
        assert {read(a.path(n)) for n in (name, *copies(a, name))} == {first, second}
    for name, texts in clean.items():
        assert read(a.path(name)) == texts[3], name
    same(a, b)
    assert len(copies(b)) == len(refused)
    for name in SAVES:
        sizes = [v["size"] for v in b.json("versions", b.path(name))["versions"] if v["size"]]
        assert sorted(sizes) == sorted(map(len, clean[name])), (name, sizes)
    b.run("resolve", b.path("overlap"), "--keep", "alpha")
    assert read(b.path("overlap")) == b"a\n"


@pytest.mark.slow(2)
def two_saves_are_called_edited_twice(make):
    """Each way of saving meets each other one.  Files without a common past are a name clash."""
    saves = {**SAVES, "kept-backup": save_and_keep_backup}
    documents = {f"{x}+{y}": (saves[x], saves[y]) for x in saves for y in saves}
    a, b = pair(make)
    for name in *documents, "rotated":
        write(a.path(name), LINES)
    with Follower(a, "events", "--json") as stream:
        stream.wait("watching")
        with apart(a, b):
            for name, (first, second) in documents.items():
                first(a.path(name), TOP)
                second(b.path(name), BOTTOM)
            os.rename(a.path("rotated"), a.path("rotated.1"))
            for name in "unrelated", "rotated":
                write(a.path(name), TOP)
                write(b.path(name), BOTTOM)
        eventually(lambda: {c["path"][1:] for c in a.json("conflicts")["conflicts"]} <=
                   {event["path"] for event in stream.events("conflict")}, what="the events")
        announced = {event["path"]: event["text"] for event in stream.events("conflict")}
    paths = [c["path"][1:] for c in a.json("conflicts")["conflicts"]]
    expected = {path: re.split("[ ~]", path)[0] in documents for path in paths}
    assert {re.split("[ ~]", path)[0] for path in paths} == {*documents, "unrelated", "rotated.1"}
    assert {path: "edited twice" in announced[path] for path in paths} == expected
    for device in a, b:
        text = device.run("conflicts")
        assert text.count(": edited twice, on different computers\n") == sum(expected.values()), \
            text
        assert expected == {c["path"][1:]: c.get("edited_twice", False)
                            for c in device.json("conflicts")["conflicts"]}


@pytest.mark.parametrize("first", ["--merge", "--keep=alpha"])
def deleted_text_does_not_come_back(make, first):
    """One device takes over a line while its author deletes it. Later conflicts merge as usual."""
    a, b = pair(make)
    for name in SAVES:
        write(a.path(name), LINES)
    with apart(a, b):
        for name, save in SAVES.items():
            save(a.path(name), TOP)
            seal(a)
            save(b.path(name), BOTTOM)
    with apart(a, b):
        b.run("resolve", b.dir, "--all", first)
        a.run("resolve", a.dir, "--all", first)
        for name, save in SAVES.items():
            save(a.path(name), read(a.path(name)).replace(b"five\n", b"line 5\n"))
    a.run("resolve", a.dir, "--all", "--merge", code=None)
    for name in SAVES:
        assert copies(a, name) or b"five" not in read(a.path(name)), name
    for name in copies(a):
        os.unlink(a.path(name))
    write(a.path("recreate"), LINES)  # its removed copy was newer than the file
    for turn in range(2):
        before = {name: read(a.path(name)) for name in SAVES}
        diverge(a, b, {n: (None, b"a\n" + t, t + b"b\n") for n, t in before.items()})
        (a, b)[turn].run("resolve", (a, b)[turn].dir, "--all", "--merge")
        same(a, b)
        assert all(read(a.path(n)) == b"a\n" + t + b"b\n" for n, t in before.items())


@pytest.mark.parametrize("first", ["--merge", pytest.param("--keep=alpha", marks=pytest.mark.full)])
@pytest.mark.slow(4)
@pytest.mark.parametrize("more", [b"", b"end"])
def the_author_deletes_a_line_without_knowing_of_the_conflict(make, first, more):
    """The line reaches the other side through a third device, while its author is away."""
    a, b = pair(make)
    c = make("gamma")
    c.join(a.invite())
    for name in SAVES:
        write(a.path(name), LINES)
    with apart(c, a, b):
        for d, text in (a, TOP), (b, BOTTOM):
            for name, save in SAVES.items():
                save(d.path(name), text)
            d.run("resume")
            meet(d, c)
            same(d, c)
            d.run("pause")
            eventually(lambda: not d.connected(), what="the partition")
        b.run("resolve", b.dir, "--all", first)
        for name, save in SAVES.items():
            save(a.path(name), LINES + more)
        b.run("resume")
        meet(b, c)
        same(b, c)
    b.run("resolve", b.dir, "--all", "--merge", code=None)
    for name in SAVES:
        assert copies(b, name) or b"five" not in read(b.path(name)), name


@pytest.mark.slow(3)
@pytest.mark.parametrize("edit", [BOTTOM, LINES], ids=["both", "one"])
def undone_edits_stay_undone(make, edit):
    """With many files, a device receives an edit well before the save that undoes it."""
    a, b = pair(make)
    names = [f"n{i}" for i in range(60)]
    for name in names:
        write(a.path(name), LINES[:800])
    with apart(a, b):
        for d, text in (b, edit), (b, LINES), (a, TOP), (a, LINES):
            for name in names:
                save_by_rename(d.path(name), text[:800])
            seal(d)
    eventually(lambda: not copies(a) and not copies(b), what="the repairs")
    meet(a, b)
    same(a, b)
    assert [name for name in names if read(a.path(name)) != LINES[:800]] == []


def ask(d, **parameters):
    with contextlib.closing(connect(d)) as client:
        client.sendall(json.dumps({"method": "merge", "parameters": parameters}).encode() + b"\0")
        answer = b""
        while not answer.endswith(b"\0"):
            answer += client.recv(65536) or b"\0"
    return json.loads(answer[:-1])["parameters"]


@contextlib.contextmanager
def being_appended(path, data):
    """Append data, and keep rewriting it.  After a pause, it would become a version."""
    done = threading.Event()
    with open(path, "r+b", buffering=0) as file, ThreadPoolExecutor() as pool:
        write_once = functools.partial(os.pwrite, file.fileno(), data, file.seek(0, os.SEEK_END))

        def keep_writing():
            while not done.wait(0.01):
                write_once()

        write_once()
        writer = pool.submit(keep_writing)
        try:
            yield
        finally:
            done.set()
        writer.result()


def a_side_that_changes_is_refused(make):
    """The result is not stored if a side was saved since it was read, is open, or is claimed."""
    a, b = pair(make)
    diverge(a, b, {name: (LINES, TOP, BOTTOM) for name in SAVES})
    a.run("claim", a.path("rename"))
    eventually(lambda: b.json("claims")["claims"], what="the claim")
    b.run("resolve", b.path("rename"), "--merge", code=8)
    assert "another computer has claimed it" in b.error
    for name, save in SAVES.items():
        copy = a.path(*copies(a, name))
        versions = ask(a, path=copy)["versions"]
        save(a.path(name), read(a.path(name)) + b"more\n")
        seal(a)
        answer = ask(a, path=copy, versions=versions, text=base64.b64encode(b"old").decode())
        assert answer == {"exit": 8, "text": "a side has changed in the meantime"}, answer
        with being_appended(a.path(name), b"open\n"):
            a.run("resolve", a.path(name), "--merge", code=8)
            assert "being written" in a.error
        seal(a)
        a.run("resolve", a.path(name), "--merge")
        assert read(a.path(name)) == BOTH + b"more\nopen\n"
    assert not copies(a)


def saves_that_move_the_old_file_away(make):
    """The old file is the base only if both devices have replaced it."""
    a, b = pair(make)
    saves = save_and_keep_backup, remove_and_create, save_by_rename, write
    files = {f"f{i}{k}": (x, y) for i, x in enumerate(saves) for k, y in enumerate(saves)}
    for name in *files, "gone":
        write(a.path(name), LINES)
    meet(a, b)
    same(a, b)
    os.unlink(a.path("gone"))
    for texts in (TOP, BOTTOM, BOTH), (b"a\n" + BOTH, BOTH + b"b\n", b"a\n" + BOTH + b"b\n"):
        with apart(a, b):
            for side, d in enumerate((a, b)):
                for name, save in files.items():
                    save[side](d.path(name), texts[side])
                if not copies(d, "gone"):
                    write(d.path("gone"), texts[side])
        offers = a.run("conflicts").count("It can be merged")
        a.run("resolve", a.dir, "--all", "--merge", code=3)
        assert [name for name in files if read(a.path(name)) != texts[2]] == [], a.error
        assert f"{a.path('gone')}: the history does not show which version" in a.error
        assert offers == len(files)


def a_side_that_both_have_discarded_is_no_base(make):
    a, b = pair(make)
    diverge(a, b, {"rename": (LINES, TOP, BOTTOM)})
    with apart(a, b):
        for d in a, b:
            d.run("resolve", d.path("rename"), "--keep", "alpha")
        for d, text in (a, LINES), (b, TOP + b"end\n"):
            remove_and_create(d.path("rename"), text)
    a.run("resolve", a.path("rename"), "--merge", code=None)
    assert copies(a) or read(a.path("rename")) == LINES + b"end\n"


def the_result_has_the_attributes_of_both_sides(make):
    a, b = pair(make)
    cases = [(0o700, False), (0o700, True), (0o755, True), (0o666, False)]
    files = {f"{d.name}{i}": (d, *case) for d in (a, b) for i, case in enumerate(cases)}
    for name in *files, "values":
        write(a.path(name), LINES)
    with apart(a, b):
        for d, text in (a, TOP), (b, BOTTOM):
            for name, (changer, mode, before_saving) in files.items():
                if d is changer and before_saving:
                    os.chmod(d.path(name), mode)
                save_by_rename(d.path(name), text)
                os.setxattr(d.path(name), f"user.{d.name}", b"1" if d is changer else b"")
                if d is changer:
                    os.chmod(d.path(name), mode)
            save_by_rename(d.path("values"), text)
            os.setxattr(d.path("values"), "user.k", d.name.encode())
    a.run("resolve", a.dir, "--all", "--merge", code=3)
    assert "values: an ACL or extended attribute differs" in a.error
    for name, (changer, mode, _) in files.items():
        assert os.stat(a.path(name)).st_mode & 0o7777 == mode, name
        for d in a, b:
            assert os.getxattr(a.path(name), f"user.{d.name}") == (b"1" if d is changer else b"")


def the_printed_command_works_for_any_name(make):
    a, b = pair(make)
    diverge(a, b, {"it's \udcff": (LINES, TOP, BOTTOM)})
    words = a.run("conflicts").split("It can be merged: peerfs ")[1].splitlines()[0]
    parsed = subprocess.check_output(["bash", "-c", f"printf '%s\\n' {words}"])
    a.run(*os.fsdecode(parsed).splitlines())
    assert read(a.path("it's \udcff")) == BOTH


def merging_needs_no_mount(make):
    a, b = pair(make)
    diverge(a, b, {"f": (LINES, TOP, BOTTOM)})
    b.run_umount()
    assert "It can be merged: peerfs resolve docs/f --merge" in b.run("conflicts")
    b.run("resolve", "docs/f", "--merge")
    eventually(lambda: read(a.path("f")) == BOTH, what="the merge")


class Note:
    """A file with numbered lines that stay, and unique lines that are added and deleted."""

    def __init__(self, name, rng):
        self.name, self.rng, self.log = name, rng, []
        self.saves = rng.sample(list(SAVES), rng.choice((1, 1, 3)))
        self.lines = {b"%03d\n" % i for i in range(200)}
        self.free = rng.sample(range(0, 200, 2), 100)

    def edit(self, d):
        lines = set(read(d.path(self.name)).splitlines(True))
        added = sorted(line for line in lines if b"+" in line)
        if added and self.rng.random() < 0.5:
            line = self.rng.choice(added)
            self.lines.discard(line)
        else:
            line = b"%03d+\n" % self.free.pop()
            self.lines.add(line)
        save = self.rng.choice(self.saves)
        self.log.append(f"{d.name} {save} {'deletes' if line in lines else 'adds'} {line[:3]}")
        SAVES[save](d.path(self.name), b"".join(sorted(lines ^ {line})))

    def merge_in_editor(self, d):
        write(d.path(self.name), b"".join(sorted(self.lines)))
        for name in copies(d, self.name):
            os.unlink(d.path(name))
        self.log.append("merged in an editor")


def merge_notes(d, notes):
    seal(d)
    paths = {d.path(n.name): n for n in notes}
    merged = json.loads(d.run("resolve", "--merge", "--json", *paths, code=None))["merged"]
    for entry in merged:
        paths[entry["path"]].log.append(f"{d.name} merges")
    return len(merged)


@pytest.mark.slow(10)
@pytest.mark.parametrize("count", [2, pytest.param(3, marks=pytest.mark.full)])
def random_edits_and_merges(make, count):
    """A note without a conflict has exactly the lines that were added and not deleted."""
    seed = int(os.environ.get("SEED", 1))
    rng, devices, merges = random.Random(seed), list(pair(make)), 0
    a = devices[0]
    if count == 3:
        devices.append(make("gamma"))
        devices[2].join(a.invite())
    notes = [Note(f"n{i}", rng) for i in range(100 if os.environ.get("PEERFS_FULL") else 20)]
    for note in notes:
        note.merge_in_editor(a)
    for _ in range(8):
        with apart(*devices):
            for d in rng.sample(devices * 2, 2 * count):
                merges += merge_notes(d, rng.sample(notes, len(notes) // 3))
                for note in rng.sample(notes, len(notes) // count):
                    note.edit(d)
        for note in notes:
            note.log.append("they meet")
        chosen = rng.sample(notes, len(notes) // 2)
        merges += merge_notes(a, chosen)
        for note in notes:
            if not copies(a, note.name):
                lines = read(a.path(note.name)).splitlines(True)
                assert lines == sorted(note.lines), (seed, set(lines) ^ note.lines, note.log)
            elif note in chosen:
                note.merge_in_editor(a)
    print(f"{merges} merges, {sum(n.log[1:].count(n.log[0]) for n in notes)} refusals")
    assert merges >= len(notes)
