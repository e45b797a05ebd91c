# SPDX-License-Identifier: MIT
"""A save keeps the edits that its program has not read, and makes no other conflict copies.

The rows are in tests/lib/saving.py.  tests/unit/replica/content/test_overtaken.c has each way of
saving; these cases add real processes, the page cache and the restart of a daemon.
"""

import os

import pytest

from devices import eventually, helper, pair, read, same, write
from saving import APPLICATIONS, KEPT_EDITS, NO_FALSE_COPIES, OFFLINE, START, THEIRS, Scene, restart


@helper
def run_row(a, b, name, row):
    print("row", name)
    row(scene := Scene(a, b, name))
    return scene.copies()


@pytest.mark.data_loss
@pytest.mark.slow(6)
def unread_edits_are_kept(make):
    a, b = pair(make)
    for name, (row, count) in KEPT_EDITS.items():
        assert run_row(a, b, name, row) == [THEIRS] * count, name


@pytest.mark.slow(6)
def other_saves_make_no_copies(make):
    a, b = pair(make)
    for name, row in NO_FALSE_COPIES.items():
        assert run_row(a, b, name, row) == [], name


@pytest.mark.data_loss
@pytest.mark.slow(3)
@pytest.mark.parametrize("save, is_offline", [("overwrite", False), ("replace", True)])
def a_merge_survives_the_next_save(make, save, is_offline):
    """The program never reads the file again.  Each of its saves can be merged on either device."""
    a, b = pair(make)
    scene = Scene(a, b, "dir")
    theirs = START + b"theirs\n"
    with scene.program() as run:
        run(f"text = '0\\n' + load(); {save}(text)")
        scene.sync()
        if is_offline:
            a.run("pause")
            write(b.path("dir/doc"), b"0\n" + theirs)
        else:
            scene.edit(b"0\n" + theirs)
        lines = b"0\n"
        for number, merger in enumerate((a, a, b), 1):
            run(f"open('doc').close(); text = '{number}\\n' + text; {save}(text)")
            a.run("resume")
            eventually(lambda: len(scene.copies()) == 1, what="the copy")
            merger.run("resolve", merger.path("dir/doc"), "--merge")
            lines = b"%d\n" % number + lines
            eventually(lambda: read(a.path("dir/doc")) == lines + theirs, what="the merge")
            if number == 1:
                restart(scene)
    assert scene.copies() == []


def an_edit_does_not_follow_a_temporary_name(make):
    def save(text):
        write(a.path(".notes.tmp"), text)
        os.unlink(a.path("notes"))
        os.rename(a.path(".notes.tmp"), a.path("notes"))

    a, b = pair(make)
    write(a.path("notes"), b"0")
    save(b"1")
    same(a, b)
    b.run("pause")
    write(b.path("notes"), b"edit")
    save(b"2")
    b.run("resume")
    eventually(lambda: len(os.listdir(a.dir)) == 2, what="the conflict")
    assert all(name.startswith("notes") for name in os.listdir(a.dir))
    assert {read(a.path(name)) for name in os.listdir(a.dir)} == {b"2", b"edit"}


@pytest.mark.data_loss
@pytest.mark.parametrize("name", [
    pytest.param(name, marks=[] if name.startswith("vim") else pytest.mark.full)
    for name in APPLICATIONS])
def real_applications(make, name):
    row, count = APPLICATIONS[name]
    copies = run_row(*pair(make), name, row)
    assert [b"theirs" in copy for copy in copies] == [True] * count


@pytest.mark.data_loss
@pytest.mark.slow(3)
def saves_after_failed_reads(make):
    a, b = pair(make)
    scenes = {name: Scene(a, b, name) for name in OFFLINE}
    a.go_offline()
    for name, (script, _) in OFFLINE.items():
        scenes[name].shell(script)
    a.run("resume")
    eventually(lambda: a.connected() == 1)
    for name, (_, count) in OFFLINE.items():
        assert scenes[name].copies() == [START] * count, name


@pytest.mark.data_loss
def a_failed_read_of_an_own_evicted_file(make):
    a, b = pair(make)
    b.run("keep", b.dir, "all")
    scene = Scene(a, b, "dir")
    for name in ("renamed", "overwritten"):
        write(a.path("dir", name), name.encode() * 500)
    a.await_keeper()
    a.run("wait", "--copies", "1")
    a.run("evict", a.path("dir"))
    a.run("pause")
    scene.shell("cat renamed || { echo new >next && mv next renamed; }")
    scene.shell("cat overwritten || echo new >overwritten")
    a.run("resume")
    eventually(lambda: a.connected() == 1)
    assert sorted(scene.copies()) == [b"overwritten" * 500, b"renamed" * 500]
    assert read(b.path("dir/overwritten")) == b"new\n"
