# SPDX-License-Identifier: MIT
"""restore and versions give what a name has shown, however the file was saved."""

import os

import pytest

from devices import helper, pair, read, same, write
from extension import press_restore
from moments import mark
from watching import make_conflicts

pytestmark = pytest.mark.devices
FIRST, GOOD, MISTAKE = b"first", b"a good chapter", b"a mistake"


@helper
def publish(device, name, contents):
    """Write a file, and wait until its contents are a version of their own."""
    write(device.path(name), contents)
    device.run("wait", "--pushed")


@helper
def in_place(device, contents):
    publish(device, "report", contents)


@helper
def office(device, contents):
    """As LibreOffice does: close the temporary file while it is empty, and fill it afterwards."""
    publish(device, "lu1234.tmp", b"")
    publish(device, "lu1234.tmp", contents)
    os.rename(device.path("lu1234.tmp"), device.path("report"))


@helper
def with_backup(device, contents):
    if os.path.exists(device.path("report")):
        os.rename(device.path("report"), device.path("report.bak"))
    office(device, contents)


@helper
def and_move_back(device, contents):
    in_place(device, contents)
    os.rename(device.path("report"), device.path("elsewhere"))
    os.rename(device.path("elsewhere"), device.path("report"))


@helper
def sizes(device, name):
    return [version["size"] for version in device.json("versions", device.path(name))["versions"]]


@pytest.fixture
def device(make):
    return pair(make)[0]


@pytest.mark.parametrize("save", [in_place, office, with_backup, and_move_back])
def restore_undoes_the_last_save(device, save):
    office(device, FIRST)
    save(device, GOOD)
    save(device, MISTAKE)
    assert sizes(device, "report") == [len(MISTAKE), len(GOOD), len(FIRST)]
    device.run("restore", device.path("report"))
    assert read(device.path("report")) == GOOD


@pytest.mark.parametrize("target, previous", [("report", GOOD), ("unused", FIRST)],
                         ids=["used", "unused"])
def a_renamed_file_keeps_its_past_only_at_an_unused_name(device, target, previous):
    publish(device, "report", GOOD)
    publish(device, "list", FIRST)
    publish(device, "list", MISTAKE)
    os.rename(device.path("list"), device.path(target))
    assert sizes(device, target) == [len(MISTAKE), len(previous)]
    assert sizes(device, "list") == [len(MISTAKE), len(FIRST)]
    device.run("restore", device.path(target))
    assert read(device.path(target)) == previous


def a_renamed_document_keeps_its_saves(device):
    """Each save has made a new file.  The list that replaced one brings no past of its own."""
    publish(device, "list", b"milk")
    office(device, FIRST)
    publish(device, "list", GOOD)
    os.rename(device.path("list"), device.path("report"))
    when = mark(device)
    office(device, MISTAKE)
    os.mkdir(device.path("done"))
    os.rename(device.path("report"), device.path("done/final"))
    assert sizes(device, "done/final") == [len(MISTAKE), len(GOOD), len(FIRST)]
    device.run("restore", device.path("done/final"), "--at", when)
    assert read(device.path("done/final")) == GOOD


def a_second_restore_undoes_the_first(device):
    for contents in FIRST, GOOD, b"":
        in_place(device, contents)
        mark(device)
    for contents in GOOD, b"":
        device.run("restore", device.path("report"))
        assert read(device.path("report")) == contents


def only_temporary_files_are_left_out(device):
    for name in "report", "short-lived", "renamed", "4913", "lu1234.tmp", ".report.swp":
        publish(device, name, FIRST)
    os.rename(device.path("renamed"), device.path("then removed"))
    for name in "short-lived", "then removed", "4913", "lu1234.tmp", ".report.swp":
        os.unlink(device.path(name))
    mark(device)  # a removal and a creation in one millisecond count as a replacement
    office(device, GOOD)  # through a name from which a file was deleted
    with open(device.path("temporary"), "wb", buffering=0) as file:
        file.write(MISTAKE)
        os.rename(device.path("temporary"), device.path("report"))
    mark(device)
    removed = {entry["name"] for entry in device.json("versions", device.dir)["ended"]
               if entry["state"] == "removed"}
    assert removed == {"short-lived", "then removed", "4913", "lu1234.tmp"}
    assert removed == {os.path.basename(c["path"]) for c in device.json("changes")["changes"]
                       if c["change"] == "removed" and not c.get("auxiliary")}
    for name, contents in ("temporary", MISTAKE), (".report.swp", FIRST):
        device.run("restore", device.path(name))
        assert read(device.path(name)) == contents


def the_dropped_side_of_a_conflict_can_be_chosen(make):
    a, b = pair(make)
    write(a.path("f"), FIRST)
    same(a, b)
    make_conflicts(a, b, ["f"])
    copy, = set(same(a, b)) - {"f"}
    dropped = read(a.path(copy))
    os.unlink(a.path(copy))
    press_restore(a, a.path("f"), 0)
    assert read(a.path("f")) == dropped
    for words, code in (["x"], 2), (["1:2"], 2), (["1.1:1.1"], 10), (["1.1:1.1", "--at=now"], 2):
        a.run("restore", a.path("f"), "--id", *words, code=code)


def a_directory_from_erased_history_may_lack_files(make):
    a = make("alpha")
    a.create()
    os.mkdir(a.path("d"))
    for name in "d/stays", "d/erased":
        write(a.path(name), FIRST)
    when = mark(a)
    a.run("restore", a.path("d"), "--at", when)
    assert a.error == ""
    os.unlink(a.path("d/erased"))
    a.run("gc", "docs", "--older-than", "0")
    for options in [], ["--to", a.home]:
        assert "still has" not in a.run("restore", a.path("d"), "--at", when, *options)
        assert "files may be missing" in a.error
    a.run("restore", a.path("d/stays"), "--at", when)
    assert a.error == ""
