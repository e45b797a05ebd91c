# SPDX-License-Identifier: MIT
"""The command "changes" lists who changed what."""

import os
import shutil
import subprocess

import pytest

from devices import pair, write
from moments import mark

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
