# SPDX-License-Identifier: MIT
"""A computer that was restored from a backup erases no sealed copy that it has not seen."""

import json
import os
import subprocess

import pytest

import restoring
import traces
from devices import PEERFS, eventually, helper, read, write
from released import Released

ROOT_ATTRS = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "root_attrs")


@helper
def team(make, kind=None):
    """Return Ann's laptop, which has the projects "app" and "api", and Bob's computer."""
    ann, bob = make("ann", kind) if kind else make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    for name in "app", "api":
        os.mkdir(ann.path(name))
    return ann, bob


def deliver(author, *others):
    name = "from-" + os.urandom(4).hex()
    write(author.path(name), b"mark")
    for other in others:
        eventually(lambda o=other: os.path.exists(o.path(name)), what="the last change")


def sizes(device, name):
    """Return the sizes of a file's copies, the newest first.  Each save here has its own size."""
    answer = json.loads(device.run("versions", device.path(name), "--json", code=None))
    return [copy["size"] for copy in answer.get("personal_versions", [])]


def save(device, name, *lengths):
    for length in lengths:
        write(device.path(name), b"x" * length)
        eventually(lambda n=length: sizes(device, name)[:1] == [n], what="the copy")


def stored_slots(device):
    device.stop()
    lines = subprocess.check_output([ROOT_ATTRS, traces.store_of(device)], env=device.environ,
                                    text=True).splitlines()
    device.start()
    return {line.split(" ")[0] for line in lines if ".copy." in line}


@helper
def lose_later_saves(ann, bob, restore):
    """Restore a backup after the slots that it knows have got other copies.  Bob is off then."""
    save(ann, "app/.env", *range(1, 10))  # That leaves a free slot.
    deliver(ann, bob)
    ann.stop()
    backup = restoring.back_up(ann)
    ann.start()
    deliver(bob, ann)
    save(ann, "api/.env", 100)  # It takes the free slot.
    save(ann, "app/.env", 10)
    save(ann, "api/.env", 101)  # It takes the slot of the oldest copy in the backup.
    deliver(ann, bob)
    bob.stop()
    ann.stop()
    restore(ann, backup)


@helper
def expect_later_saves(ann, bob):
    bob.start()
    deliver(bob, ann)
    deliver(ann, bob)
    assert sizes(ann, "api/.env") == [101, 100]
    assert {20, 10} <= set(sizes(ann, "app/.env"))
    ann.run("restore", ann.path("api/.env"))
    assert read(ann.path("api/.env")) == b"x" * 101


@pytest.mark.slow(3)
@pytest.mark.parametrize("restore", [restoring.restore_files, restoring.restore_image])
def a_save_before_any_member_answers_erases_nothing(make, restore):
    ann, bob = team(make)
    lose_later_saves(ann, bob, restore)
    ann.start()
    save(ann, "app/.env", 20)
    expect_later_saves(ann, bob)


@pytest.mark.slow(4)
def a_member_that_knows_no_more_than_the_backup_frees_no_slot(make):
    ann, bob = team(make)
    cat = make("cat")
    cat.join(ann.invite("--for", "cat"))
    deliver(ann, cat)
    cat.stop()
    lose_later_saves(ann, bob, restoring.restore_in_place)
    ann.start()
    cat.start()
    deliver(cat, ann)
    deliver(ann, cat)
    save(ann, "app/.env", 20)
    expect_later_saves(ann, bob)

    def is_thinned():
        deliver(bob, ann)
        deliver(cat, ann)
        ann.status()
        return len(stored_slots(ann)) == len(sizes(ann, "app/.env") + sizes(ann, "api/.env")) <= 11

    save(ann, "app/.env", 21)
    eventually(lambda: save(ann, "app/.env", 22, 23) or is_thinned(), what="the members' answers")


@pytest.mark.slow(3)
def the_copies_of_the_previous_release_stay(make):
    ann, bob = team(make, Released)
    lose_later_saves(ann, bob, restoring.restore_files)
    ann.install(os.path.dirname(PEERFS))
    ann.start()
    save(ann, "app/.env", 20)
    ann.run("recovery", "--print", "--paper")  # A new reader makes it seal all copies again.
    expect_later_saves(ann, bob)


@pytest.mark.slow(2)
def a_removal_before_any_member_answers_is_recorded_once(make):
    ann, bob = team(make)
    save(ann, "app/.env", 1, 2)
    deliver(ann, bob)
    bob.stop()
    ann.stop()
    ann.start()
    os.unlink(ann.path("app/.env"))
    assert sizes(ann, "app/.env") == [2, 1]
    assert len(stored_slots(ann)) == 3
    ann.run("restore", ann.path("app"), "--at", "now")
    assert not os.listdir(ann.path("app"))
    bob.start()

    def count_after_a_review():
        deliver(bob, ann)
        ann.status()
        return len(stored_slots(ann))

    eventually(lambda: count_after_a_review() == 2, what="the removal of the replaced copy")


@pytest.mark.slow(2)
def a_file_from_the_backup_is_no_new_save(make):
    ann, bob = team(make)
    save(ann, "app/.env", 1)
    deliver(ann, bob)
    ann.stop()
    backup = restoring.back_up(ann)
    ann.start()
    save(ann, "app/.env", 2)
    deliver(ann, bob)
    ann.stop()
    restoring.restore_files(ann, backup)
    ann.start()
    deliver(bob, ann)
    ann.status()
    assert read(ann.path("app/.env")) == b"x" and sizes(ann, "app/.env") == [2, 1]
    save(ann, "app/.env", 1)
    assert sizes(ann, "app/.env") == [1, 2, 1]


@pytest.mark.slow(3)
def restarts_add_no_slots(make):
    ann, bob = team(make)
    save(ann, "app/.env", *range(1, 10))
    slots = stored_slots(ann)
    for length in range(10, 14):
        deliver(bob, ann)
        save(ann, "app/.env", length)
        slots |= stored_slots(ann)
    assert len(slots) <= 10  # The tenth is for a copy from before midnight.
