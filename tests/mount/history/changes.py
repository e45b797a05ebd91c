# SPDX-License-Identifier: MIT
"""The command "changes" lists who changed what."""

import os
import re
import shutil
import subprocess
import time

import pytest

from adopting import put
from devices import eventually, pair, write
from git_workload import apart
from moments import mark
from watching import Follower
from webpage import Listener, Server, hexed

pytestmark = pytest.mark.devices


def changes(device, *args):
    """Return the changes as short lines, oldest first."""
    answer = device.json("changes", *args)
    assert not answer["truncated"]
    return [" ".join([c.get("device", "?"), c["change"]]
                     + [os.path.relpath(c[key], device.dir) for key in ("path", "to") if key in c])
            for c in reversed(answer["changes"])]


def each_change_is_listed_once_with_its_author(make):
    a, b = pair(make)
    expected = []
    for device, command, lines in [
            (a, "mkdir d", ["created d"]),
            (a, "echo one > d/f", ["created d/f"]),
            (b, "echo two > d/f", ["modified d/f"]),
            (a, "sed -i s/two/three/ d/f", ["modified d/f"]),
            (b, "cd d; mv f f~; echo four > f; rm f~", ["modified d/f"]),
            (b, "ln -s f d/symlink", ["created d/symlink"]),
            (b, "ln d/f link", ["added link"]),
            (a, "mv d/f g", ["moved d/f g"]),
            (b, "mv g h", ["moved g h"]),
            (a, "rm -r d", ["removed d/symlink", "removed d"]),
            (b, "mkdir d && touch d/new && mv d/new d/newer",
             ["created d", "created d/new", "moved d/new d/newer"])]:
        since = mark(a, b)
        subprocess.check_call(["sh", "-c", command], cwd=device.dir)
        mark(a, b)
        lines = [f"{device.name} {line}" for line in lines]
        assert changes(a, "--since", since) == lines, changes(a, "--since", since)
        expected += lines
    for device in (a, b):
        assert changes(device) == changes(device, "docs", "--since", "yesterday") == expected
    assert changes(a, "--device", "beta") == [line for line in expected if line.startswith("beta")]
    assert changes(b, b.path("d/f")) == ["alpha created d/f", "beta modified d/f",
                                         "alpha modified d/f", "beta modified d/f",
                                         "alpha moved d/f"]
    assert changes(b, b.path("h")) == ["beta moved g h"]
    assert changes(b, b.path("g")) == ["? added g", "beta moved g h"]


def changes_to_notes(device, since):
    return [line for line in changes(device, "--since", since) if line.endswith(" notes.txt")]


SED = 'sed -i "s/$/ $0/" notes.txt'
BACKUP = 'mv notes.txt notes.txt~; echo "$0" >notes.txt; rm notes.txt~'


@pytest.mark.parametrize("save, order, ending", [
    (SED, "ab", "both"), (SED, "aba", "copy"), (SED, "aab", "file"),
    (BACKUP, "ab", "copy"), (BACKUP, "aba", "both")],
    ids=["sed-ab", "sed-aba", "sed-aab", "backup-ab", "backup-aba"])
def saves_by_rename_while_apart_remove_nothing(make, save, order, ending):
    a, b = pair(make)
    write(a.path("notes.txt"), b"one\n")
    since = mark(a, b)
    authors = [{"a": a, "b": b}[letter] for letter in order]
    with apart(a, b):
        for device in authors:
            subprocess.check_call(["sh", "-ec", save, device.name], cwd=device.path())
            mark(device)
    saves = [f"{device.name} modified notes.txt" for device in authors]
    copy, = set(os.listdir(a.dir)) - {"notes.txt"}
    for device in a, b:
        assert changes_to_notes(device, since) == saves
        assert any(line.endswith(" added " + copy) for line in changes(device, "--since", since))
    if ending == "both":
        os.rename(a.path(copy), a.path("other.txt"))
    elif ending == "copy":
        os.unlink(a.path(copy))
    else:
        os.unlink(a.path("notes.txt"))
        saves.append("alpha removed notes.txt")
    assert changes_to_notes(b, since) == saves


def a_removal_during_a_save_elsewhere_is_listed(make):
    a, b = pair(make)
    write(a.path("notes.txt"), b"one\n")
    subprocess.check_call(["sed", "-i", "s/one/two/", b.path("notes.txt")])
    since = mark(a, b)
    with apart(a, b):
        os.unlink(b.path("notes.txt"))
        mark(b)
        subprocess.check_call(["sed", "-i", "s/two/three/", a.path("notes.txt")])
    assert changes_to_notes(a, since) == ["beta removed notes.txt", "alpha modified notes.txt"]


def directories_that_were_renamed_or_often_removed(make):
    a = make("alpha")
    a.create()
    for number in range(20):
        os.makedirs(a.path("build", str(number)))
        shutil.rmtree(a.path("build"))
    assert len(changes(a, a.path("build"))) == 80
    since = mark(a)
    os.mkdir(a.path("old"))
    write(a.path("old", "f"), b"x")
    mark(a)
    os.rename(a.path("old"), a.path("new"))
    assert changes(a, "--since", since) == ["alpha created old", "alpha created new/f",
                                            "alpha moved old new"]
    assert f"alpha  moved     {a.dir}/old/ -> {a.dir}/new/\n" in a.run("changes")


def edits_are_found_in_directories_that_are_otherwise_unchanged(make):
    a, b = pair(make)
    subprocess.check_call("mkdir -p d/e x/y z; echo 1 >d/e/f; ln d/e/f x/y/link; echo 1 >z/g",
                          shell=True, cwd=a.dir)
    since = mark(a, b)
    write(b.path("d/e/f"), b"2")
    mark(a, b)
    os.rename(a.path("d"), a.path("z/d"))
    mark(a, b)
    b.run("daemon", "restart")
    for device in a, b:
        assert sorted(changes(device, "--since", since)) == [
            "alpha moved d z/d", "beta modified x/y/link", "beta modified z/d/e/f"]


def work_counts_from_its_arrival(make):
    a, b = pair(make)
    subprocess.check_call("mkdir d; touch d/old d/gone d/same", shell=True, cwd=b.dir)
    mark(a, b)
    b.run("pause", "docs")
    subprocess.check_call("echo 1 >d/report; echo 2 >d/same; mv d/old d/new; rm d/gone",
                          shell=True, cwd=b.dir)
    mark(b)
    written = time.time()
    eventually(lambda: time.time() > written + 1.5, what="a delay")
    looked = mark(a)
    assert changes(a, "--since", looked) == []
    b.run("resume", "docs")
    arrived = mark(a, b)
    expected = ["beta created d/report", "beta modified d/same", "beta moved d/old d/new",
                "beta removed d/gone"]
    assert sorted(changes(a, "--since", looked)) == expected
    assert a.run("changes", "--since", looked).count(" (arrived ") == 4
    assert changes(a, "--since", arrived) == changes(b, "--since", looked) == []
    a.run("daemon", "restart")
    assert sorted(changes(a, "--since", looked)) == expected
    weekday = time.strftime("%A", time.localtime(time.time() - 2 * 86400))
    assert "d/report" in a.run("changes", "--since", weekday)


def lines(device, *args):
    """Return the text without the times and the mount point, oldest first."""
    text = device.run("changes", *args).replace(device.dir + "/", "")
    return [" ".join(line.split()[2:]) for line in reversed(text.splitlines())]


def a_directory_is_one_line_and_why_names_its_remover(make):
    a = make("alpha")
    a.create()
    subprocess.check_call("mkdir -p gone/sub in/moved; touch gone/{1,2} gone/sub/3 in/moved/4;"
                          "echo 1 >letter", shell=True, cwd=a.dir, executable="bash")
    since = mark(a)
    subprocess.check_call("rm -r gone; mv in/moved out; echo 2 >lu1.tmp; mv lu1.tmp letter",
                          shell=True, cwd=a.dir)
    mark(a)
    assert lines(a, "--since", since) == [
        "alpha removed gone/, with 3 files", "alpha moved in/moved/ -> out/",
        "alpha modified letter"]
    assert lines(a, a.path("in"), "--since", since) == ["alpha moved in/moved/, now out/"]
    assert sorted(lines(a, a.path("gone"), "--since", since)) == [
        "alpha removed gone/", "alpha removed gone/1", "alpha removed gone/2",
        "alpha removed gone/sub/, with 1 file"]
    assert len(changes(a, "--since", since)) == 7
    subprocess.check_call("mv letter letter~; echo 3 >letter; rm letter~", shell=True, cwd=a.dir)
    mark(a)
    states = [version["state"] for version in a.json("versions", a.path("letter"))["versions"]]
    assert states == ["current", "replaced", "replaced"]
    for path, text in [("gone", "alpha removed it on 2"), ("gone/sub/3", "alpha removed it on 2"),
                       ("in/moved", "alpha moved it on 2"), ("in/moved", f"now {a.path('out')}\n"),
                       ("in/moved/4", f"alpha moved {a.path('in/moved')} on 2"),
                       ("gone/never", "cannot find")]:
        a.run("why", a.path(path), code=10)
        assert text in a.error, a.error


@pytest.mark.slow(2)
def a_move_to_another_folder_is_no_deletion(make):
    a = make("alpha")
    archive = os.path.join(a.home, "archive")
    put(a.dir, {f"{top}/{'sub/' * (number % 2)}{number}": top.encode() * number
                for top in ("job", "lost") for number in range(43)})
    a.run("create", "docs", a.dir, "--adopt", "--keep")
    a.run("create", "archive", archive)

    def alerts():
        status = a.status()
        return status["verdict_text"], [p["text"] for p in status["problems"]
                                        if p["id"] in ("many_deleted", "large_change")]

    try:
        since = mark(a)
        subprocess.check_call(["mv", a.path("job"), os.path.join(archive, "done")])
        assert lines(a, "--since", since) == [f"alpha moved job/ -> {archive}/done/, with 43 files"]
        # The empty file does not count.
        eventually(lambda: [re.sub(r"4\d", "N", text) for text in alerts()[1]]
                   == [f'alpha moved N files in "job" to another folder: {archive}/done'])
        assert "deleted" not in alerts()[0]
        with Follower(a, "events", "--json") as stream:
            assert not stream.wait("watching")["unresolved"]
        for server, destination in (Server, archive + "/done"), (Listener, None):
            with server(a) as page:
                told = page.call("changes", path_hex=hexed("docs"), since_ms=0)["changes"][0]
            assert (told["files"], told.get("to")) == (43, destination)
        a.run("accept", "alpha", "docs")

        subprocess.check_call(["cp", "-a", a.path("lost"), archive])
        write(os.path.join(archive, "lost", "2"), b"other")
        shutil.rmtree(a.path("lost"))
        assert lines(a, a.dir, "--since", since)[-1] == "alpha removed lost/, with 43 files"
        eventually(lambda: "alpha deleted 4" in "".join(alerts()[1]))
    finally:
        a.run("umount", archive)


def odd_names_and_mistakes(make):
    a = make("alpha")
    a.run("daemon", "start")
    a.run("changes", code=10)
    a.create()
    assert a.run("changes").startswith("no changes since ")
    name = os.fsencode(a.dir) + b"/\xff\x1b[2J\nx"
    write(name, b"")
    mark(a)
    text = a.run("changes", name)
    assert text.count("\n") == 1 and "\x1b" not in text
    assert bytes.fromhex(a.json("changes")["changes"][0]["path_hex"]) == name
    for args, code, message in [(["--since", "soon"], 2, "is not a time"),
                                (["--device", "nobody"], 10, "is not a member"),
                                ([a.path("never")], 10, "now or in the history"),
                                ([a.home], 10, "not in a mounted")]:
        a.run("changes", *args, code=code)
        assert message in a.error, a.error


@pytest.mark.full
def only_the_newest_changes_are_listed(make):
    a = make("alpha")
    a.create()
    for number in range(61000):
        os.symlink("x", a.path(str(number)))
    answer = a.json("changes")
    assert answer["truncated"]
    assert [c["path"] for c in answer["changes"]] == [a.path(str(number))
                                                      for number in range(60999, 50999, -1)]
