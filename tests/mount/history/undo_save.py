# SPDX-License-Identifier: MIT
"""restore and versions give what a name has shown, however the file was saved."""

import os

import pytest

from devices import helper, pair, read, write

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
