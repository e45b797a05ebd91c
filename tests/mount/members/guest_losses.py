# SPDX-License-Identifier: MIT
"""What an invitation keeps from a guest, and how his access ends if its computer is lost."""

import os

import pytest

from devices import eventually, helper, read, write
from exchanges import Share, put
from papers import make_own


@helper
def role_in_guest_folder(device):
    return device.status("logo-shared")["role"]


@pytest.mark.slow(5)
def her_other_admin_revokes_the_lost_computer_and_retires_the_guest(make):
    ann, desk, bob, dan = make("ann"), make("desk"), make("bob"), make("dan")
    ann.create()
    put(ann.path("logo"), {"brief": b"brief"})
    desk.run("join", ann.invite(), desk.dir, "--keep")
    make_own(ann, desk)  # It is still a writer.
    bob.join(ann.invite("--for", "bob", "--with-history"))
    ann.run("role", "desk", "admin")
    eventually(lambda: desk.status()["role"] == "admin")
    ann.await_keeper()
    Share(ann, dan, "logo")
    eventually(lambda: "joined" in desk.run(
        "join", "--offer", "logo-shared", "--no-mount", code=None))
    eventually(lambda: role_in_guest_folder(desk) == "admin")
    for role in "writer", "admin":
        ann.run("role", "desk", role, ann.folder_name)
        eventually(lambda: role_in_guest_folder(desk) == desk.status()["role"] == role)
    notice = desk.path("logo", "SHARED-WITH-GUESTS.txt")
    eventually(lambda: b"dan can read" in read(notice) and dan.status()["connected"] == 2)

    ann.stop()
    write(dan.path("last"), b"last")
    eventually(lambda: desk.status("logo-shared")["files"] == 2)
    desk.run("revoke", "ann", "--yes")
    eventually(lambda: not os.path.exists(notice))
    assert "still syncs" in " ".join(desk.run("status").split())
    desk.run("retire", "dan", "logo-shared")
    eventually(lambda: dan.status()["retired"])
    desk.run("mount", "logo-shared", his := desk.dir + "-his")
    assert read(his + "/last") == b"last"


def the_invitation_names_private_files_that_peerfs_ignores(make):
    ann = make("ann")
    ann.create()
    put(ann.dir, {".peerfsignore": b".env\nlocal\n", "local": b"outside"})
    put(ann.path("logo"), {"brief": b"b", ".env": b"e", "sub/local": b"l", ".env.prod": b"p"})
    ann.run("invite", ann.path("logo"), "--guest", "--print")
    named = ann.error.split("These stay private: ")[1].splitlines()[0]
    assert sorted(named.split(", ")) == [".env", ".env.prod", "sub/local"]
