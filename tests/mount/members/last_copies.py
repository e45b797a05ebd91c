# SPDX-License-Identifier: MIT
"""A member that is removed or leaves may have the last copy of a file's contents."""

import os
import random

import pytest

from devices import eventually, helper, pair, read, same, write
from shims import imitate
from terminal import Terminal

pytestmark = pytest.mark.devices
MIB = 1 << 20


@helper
def with_one_file_only_on_beta(make):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    write(b.path("fetched"), random.randbytes(MIB))
    write(b.path("absent"), random.randbytes(MIB))
    eventually(b.settled, what="the versions")
    eventually(lambda: os.path.exists(a.path("absent")), what="the files")
    read(a.path("fetched"))
    assert not b.status()["keeps"]
    return a


@helper
def question(device, subject="beta"):
    """Return the output of a revocation up to its question, and decline."""
    terminal = Terminal(device, "revoke", *subject.split()).expect("[y/N]")
    text = terminal.text
    terminal.type("n\n").finish(code=1)
    return text


@pytest.mark.parametrize("command", ["revoke", "retire --force"])
def a_removal_warns_about_a_device_that_is_no_keeper(make, command):
    a = with_one_file_only_on_beta(make)
    assert "may have the only copy of 1 file " in a.run(*command.split(), "beta")


@pytest.mark.parametrize("command", ["revoke", "retire --force"])
def a_removal_and_status_name_the_files(make, command):
    a = with_one_file_only_on_beta(make)
    c = make("gamma")
    c.join(a.invite())
    eventually(lambda: a.connected() == 2, what="the third device")
    words = "Not readable here: absent.", "invite that computer again", "peerfs fetch docs"
    text = a.run(*command.split(), "beta")
    assert all(part in text for part in (words[0], words[2], "peerfs status docs")), text
    eventually(lambda: all(part in a.run("status") for part in words), what="the file's name")


def the_list_is_short_and_begins_with_the_files_of_the_removed_device(make):
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    c = make("gamma")
    c.join(a.invite())
    for number in range(12):
        write(b.path(f"beta-{number}"), random.randbytes(MIB))
    for name in "a", "z":
        write(c.path(name), random.randbytes(MIB))
    eventually(lambda: [entry.stat().st_size for entry in os.scandir(a.dir)] == [MIB] * 14,
               what="the files")
    folder = a.json("revoke", "beta")["folders"][0]
    assert folder["stranded_files"] == 14
    assert [file["path"][:5] for file in folder["stranded_paths"]] == ["beta-"] * 10
    eventually(lambda: " and 2 more." in a.run("status"), what="a complete count")
    text = a.run("revoke", "gamma")
    assert " and 4 more." in text, text


def the_warning_precedes_the_question(make):
    a = with_one_file_only_on_beta(make)
    assert '"beta" may have the only copy of 1 file in "docs"' in question(a)
    read(a.path("absent"))
    assert "only copy" not in question(a)


@pytest.mark.slow(3)
def a_busy_machine_cuts_only_a_long_count_short(make):
    a = with_one_file_only_on_beta(make)
    a.stop()
    imitate(a, slow_request='"stranded"').start()
    assert 'the only copy of 1 file in "docs"' in question(a)
    read(a.path("absent"))
    assert "only copy" not in question(a)
    for number in range(5000):
        write(a.path(str(number)), b"small")
    assert "not all files were checked" in question(a)


def the_warning_says_how_to_save_the_files_of_a_person(make):
    a = with_one_file_only_on_beta(make)
    c = make("gamma")
    c.join(a.invite())
    for name in "beta", "gamma":
        a.run("label", name, "bob")
    lines = question(a, "--person bob").splitlines()
    for end in ('"beta" may have the only copy of 1 file in "docs"',
                '"gamma" may have the only copy of 1 file that others wrote in "docs"'):
        assert any(line.endswith(end) for line in lines), lines
    advice, = (line for line in lines if '"beta" stops its uploads' in line)
    a.run(*advice.split("run: peerfs ")[1].split())
    assert len(a.json("revoke", "--person", "bob")["devices"]) == 2
    assert len(read(a.path("absent"))) == MIB


def a_removal_is_silent_if_everything_is_here(make):
    a, b = pair(make)
    write(b.path("file"), random.randbytes(MIB))
    same(a, b)
    assert "only copy" not in a.run("revoke", "beta")


@helper
def append_elsewhere(make):
    """Only beta has most chunks of the file, and only alpha has its chunk list."""
    a, b = pair(make, working_set="0")
    a.run("config", "set", "folder.docs.working_set", "0")
    old, tail = random.randbytes(12 * MIB), random.randbytes(12 * MIB)
    write(b.path("file"), old)
    eventually(lambda: os.path.exists(a.path("file"))
               and os.path.getsize(a.path("file")) == len(old), what="the file")
    with open(a.path("file"), "ab") as file:
        file.write(tail)
    eventually(lambda: not a.status()["files_unsealed"], what="the version")
    eventually(lambda: os.path.getsize(b.path("file")) == len(old + tail), what="the edit")
    return a, b, old + tail


def leave_fetches_a_missing_chunk_list(make):
    a, b, contents = append_elsewhere(make)
    b.run("leave", "docs", code=13)
    assert "1 file is on no other connected computer" in b.error, b.error
    assert read(a.path("file")) == contents
    b.run("leave", "docs")


def leave_keeps_the_chunks_that_a_lost_list_may_name(make):
    a, b, contents = append_elsewhere(make)
    c = make("gamma")
    c.run("config", "set", "folder.docs.working_set", "0")
    c.join(a.invite())
    eventually(lambda: c.connected() == 2 and os.path.exists(c.path("file"))
               and os.path.getsize(c.path("file")) == len(contents), what="gamma")
    a.stop()
    b.run("leave", "docs", code=13)
    assert "no connected computer can read file" in b.error, b.error
    os.unlink(b.path("file"))
    b.run("leave", "docs")


@helper
def with_quarantined_file(make, size):
    """Beta writes a file while offline, and learns afterwards that it has become a reader."""
    a, b = pair(make)
    contents = random.randbytes(size)
    b.run("pause")
    write(b.path("late"), contents)
    a.run("role", "beta", "reader")
    b.run("resume")
    eventually(lambda: a.status()["set_aside"] and b.status()["set_aside"]
               and not os.path.exists(b.path("late")), what="the quarantine")
    return a, b, contents


@pytest.mark.parametrize("decision", ["accept", "reject"])
def leave_waits_for_the_decision_about_quarantined_contents(make, decision):
    a, b, contents = with_quarantined_file(make, MIB)
    b.run("leave", "docs", code=13)
    assert "quarantined changes" in b.error, b.error
    a.run(decision, "beta")
    if decision == "accept":
        eventually(lambda: read(a.path("late")) == contents, what="the file")
    eventually(lambda: "are quarantined" not in b.run("status"), what="the decision")
    b.run("leave", "docs")


def only_the_last_device_with_a_quarantined_change_must_stay(make):
    a, b, contents = with_quarantined_file(make, 10)
    b.run("leave", "docs")
    a.run("leave", "docs", "--keep-files", code=13)
    a.run("accept", "beta")
    eventually(lambda: os.path.exists(a.path("late")), what="the file")
    a.run("leave", "docs", "--keep-files")
    assert read(a.path("late")) == contents


def retire_waits_for_the_decision_about_quarantined_contents(make):
    a, _, contents = with_quarantined_file(make, MIB)
    a.run("retire", "beta", code=13)
    assert "quarantined changes" in a.error, a.error
    a.run("accept", "beta")
    eventually(lambda: os.path.exists(a.path("late")), what="the file")
    a.run("retire", "beta")
    assert read(a.path("late")) == contents


def wait_does_not_confirm_quarantined_contents(make):
    a, b, contents = with_quarantined_file(make, MIB)
    a.run("keep", "docs", "all")
    eventually(lambda: b.status()["keepers"], what="the keeper")
    b.run("wait", "docs", "--copies", "1", code=4)
    assert "quarantined changes" in b.error, b.error
    a.run("accept", "beta")
    eventually(lambda: os.path.exists(b.path("late")), what="the file")
    b.run("wait", "docs", "--copies", "1")
    b.stop()
    assert read(a.path("late")) == contents


@helper
def advises_joining(device, hidden):
    """Check that a removed device does not rely on an export.  Return the text of its status."""
    eventually(lambda: "peerfs join" in device.run("status", code=None), what="the advice")
    text = device.run("status", code=None)
    assert hidden in text and "peerfs export" not in text and "peerfs mount" not in text, text
    device.run("leave", "docs", code=13)
    assert hidden in device.error and "peerfs join" in device.error, device.error
    device.stop()
    device.run("export", "docs", device.home + "/out", code=3)
    device.run("daemon", "start")
    return text


@pytest.mark.parametrize("command", ["revoke", "retire"])
def a_removed_device_keeps_its_quarantined_contents(make, command):
    a, b, contents = with_quarantined_file(make, MIB)
    b.run("pause")
    eventually(lambda: not a.connected(), what="the end of the connection")
    assert "quarantined changes" in a.run(command, "beta", *["--yes"] * (command == "revoke"))
    b.run("resume")
    assert "--force" not in advises_joining(b, "quarantined changes")
    b.join(a.invite())
    a.run("accept", "beta")
    eventually(lambda: read(a.path("late")) == contents, what="the file")


@pytest.mark.parametrize("keeps", [False, True])
def a_removed_helper_keeps_the_last_copy(make, keeps):
    a, b = pair(make)
    server = make("server")
    server.run("join", a.invite("--role", "helper"))
    if keeps:
        a.run("keep", "docs", "all", "--helper", "server")
    eventually(lambda: b.connected() == 2, what="the helper")
    contents = random.randbytes(MIB)
    write(b.path("file"), contents)
    b.run("wait", "docs", "--helper")
    b.stop()
    eventually(lambda: os.path.getsize(a.path("file")) == MIB, what="the file")
    assert "only copy of 1 file" in a.run("revoke", "server", "--yes", "--force")
    advises_joining(server, "encrypted")
    server.run("join", a.invite("--role", "helper"))
    eventually(lambda: read(a.path("file")) == contents, what="the contents")
