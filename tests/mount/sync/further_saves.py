# SPDX-License-Identifier: MIT
"""After a conflict, each side saves again.  An edit that nobody has read stays in some file.

Each cell of the matrix is a directory.  Two devices save its document while they are apart, in one
way each, and go on in a third way after they have met.  With PEERFS_FULL=1 all cells are played;
otherwise each pair of first ways gets one further way.
"""

import itertools
import os
import traceback

import pytest

from devices import FULL, eventually, helper, pair, read, same, write
from freedesktop import meet
from reports import conflicts
from saving import WAYS, date_backup, keep_backup, remove_backup_first

DOC = "plan.txt"
START = b"".join(b"line %d\n" % number for number in range(9))


def in_new_program(work):
    """Run a function in a process that has read nothing yet."""
    if not (pid := os.fork()):
        try:
            work()
            os._exit(0)
        except BaseException:
            traceback.print_exc()
            os._exit(1)
    assert os.waitpid(pid, 0)[1] == 0


def save_all(device, ways, line, reads=True):
    """Let one program add a line to each directory's document, or replace it by that line."""
    def work():
        for directory, way in ways.items():
            path = device.path(directory, DOC)
            way(path, read(path) + line if reads else line)

    in_new_program(work)
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


def texts(device, directory):
    return {name: read(device.path(directory, name))
            for name in os.listdir(device.path(directory))}


@helper
def diverge(a, b, ways_of_a, ways_of_b, saves_of_a=1):
    def create():
        for directory in ways_of_a:
            os.mkdir(a.path(directory))
            write(a.path(directory, DOC), START)

    in_new_program(create)
    meet(a, b)
    same(a, b)
    b.run("pause")
    eventually(lambda: not a.connected(), what="the partition")
    for _ in range(saves_of_a):
        save_all(a, ways_of_a, b"edit of a\n")
    save_all(b, ways_of_b, b"edit of b\n")
    b.run("resume")
    meet(a, b)
    same(a, b)


def cells(shift):
    """Return the ways of a, of b, and of the further saves, each by directory."""
    def is_played(x, y, z):
        repeats_after_edit_in_place = {x, y} == {0, z}
        return FULL or repeats_after_edit_in_place or z == (x + y + shift) % len(WAYS)

    found = [cell for cell in itertools.product(range(len(WAYS)), repeat=3) if is_played(*cell)]
    return [{"-".join(WAYS[k].__name__ for k in cell): WAYS[cell[column]] for cell in found}
            for column in range(3)]


def count_copies(device, directory):
    return sum("(conflict " in name for name in os.listdir(device.path(directory)))


def lacking(device, directories, line):
    return [name for name in directories
            if not any(line in text for text in texts(device, name).values())]


@pytest.mark.data_loss
@pytest.mark.slow(5)
@pytest.mark.parametrize("saves_of_a, first", [(1, "a"), (2, "b")])
def programs_that_read_the_document(make, saves_of_a, first):
    a, b = pair(make)
    ways_of_a, ways_of_b, further = cells(saves_of_a - 1)
    diverge(a, b, ways_of_a, ways_of_b, saves_of_a)
    one, other = (a, b) if first == "a" else (b, a)
    # The last save drops a backup that the earlier ones have only left alone.
    for device, ways in (one, further), (other, further), (one, ways_of_a), (other, ways_of_b):
        save_all(device, ways, b"more\n")
        meet(a, b)
        same(a, b)
        assert lacking(a, further, b"edit of a\n") == []
        assert lacking(a, further, b"edit of b\n") == []


@pytest.mark.data_loss
@pytest.mark.slow(3)
@pytest.mark.parametrize("saver", ["a", "b"])
def programs_that_read_nothing(make, saver):
    """They replace their own device's edit on purpose, but not that of the other."""
    a, b = pair(make)
    ways_of_a, ways_of_b, further = cells(3)
    further = {name: way for name, way in further.items() if way != date_backup}  # That one reads.
    diverge(a, b, ways_of_a, ways_of_b)
    device, unread = (a, b"edit of b\n") if saver == "a" else (b, b"edit of a\n")
    for text in b"new\n", b"newer\n":
        save_all(device, further, text, reads=False)
        meet(a, b)
        same(a, b)
        assert lacking(a, further, unread) == []
    assert max(count_copies(a, cell) for cell in further) <= 3


@pytest.mark.data_loss
def an_edit_of_a_removed_file_survives_a_blind_save(make):
    a, b = pair(make)
    further = {way.__name__: way for way in WAYS if way != date_backup}
    diverge(a, b, dict.fromkeys(further, lambda path, _: os.unlink(path)),
            dict.fromkeys(further, write))
    for text in b"new\n", b"newer\n", b"newest\n":
        save_all(a, further, text, reads=False)
    assert lacking(a, further, b"edit of b\n") == []
    assert [count_copies(a, cell) for cell in further] == [1] * len(further)


def working_in_turn_makes_no_conflict(make):
    a, b = pair(make)
    ways = {way.__name__: way for way in WAYS}
    for directory in ways:
        os.mkdir(a.path(directory))
        write(a.path(directory, DOC), START)
    for device in a, b, b, a, a, b:
        meet(a, b)
        same(a, b)
        save_all(device, ways, b"more\n")
    assert conflicts(b) == []
    assert {read(b.path(directory, DOC)) for directory in ways} == {START + b"more\n" * 6}


def the_user_can_still_choose_a_side(make):
    """Each command is a program of its own, which has read no side."""
    def run(directory, *commands):
        for function, *names in commands:
            in_new_program(lambda: function(*(a.path(directory, name) for name in names)))
        save_all(a, {directory: keep_backup}, b"more\n")
        return read(a.path(directory, DOC)).removeprefix(START)

    def copy_in(directory):
        name, = (name for name in os.listdir(a.path(directory)) if name != DOC)
        return name

    def copy_file(source, target):
        write(target, read(source))

    a, b = pair(make)
    ways = {"rm": keep_backup, "mv": keep_backup, "mv-copy": write, "rm-mv": write, "cp": write}
    diverge(a, b, ways, dict.fromkeys(ways, write))
    assert len(conflicts(a)) == len(ways)
    assert run("rm", (os.unlink, DOC + ".bak")) == b"edit of a\nmore\n"
    assert run("mv", (os.rename, DOC + ".bak", DOC)) == b"edit of b\nmore\n"
    assert run("mv-copy", (os.rename, copy_in("mv-copy"), DOC)) == b"edit of a\nmore\n"
    copy = copy_in("rm-mv")
    assert run("rm-mv", (os.unlink, DOC), (os.rename, copy, DOC)) == b"edit of a\nmore\n"
    copy = copy_in("cp")
    assert run("cp", (copy_file, copy, DOC), (os.unlink, copy)) == b"edit of a\nmore\n"
    assert conflicts(a) == []


@pytest.mark.data_loss
@pytest.mark.parametrize("saves_of_a", [1, 2])
def a_merge_goes_into_the_document(make, saves_of_a):
    def prepend(way):
        return lambda path, data: way(path, b"top\n" + read(path))

    a, b = pair(make)
    ways = {way.__name__: prepend(way) for way in (keep_backup, remove_backup_first)}
    diverge(a, b, ways, dict.fromkeys(ways, write), saves_of_a)
    if saves_of_a == 2:  # Two files now contend for the name of the backup.
        assert ".bak --merge" not in a.run("conflicts")
        a.run("resolve", a.path("keep_backup", DOC + ".bak"), "--merge", code=8)
        assert "it is a backup" in a.error, a.error
        del ways["remove_backup_first"]  # There, the edit is beside the document already.
    save_all(a, ways, b"")
    for directory in ways:
        a.run("resolve", a.path(directory, DOC), "--merge")
        assert read(a.path(directory, DOC)) == b"top\n" * (saves_of_a + 1) + START + b"edit of b\n"
