# SPDX-License-Identifier: MIT
"""git does not know which files peerfs keeps from other devices, so a stash can copy them."""

import subprocess

import pytest

from adopting import put
from devices import eventually, read, write
from reports import SecretShared

SECRET = b"TOKEN=private"


def git(device, *words):
    identity = "-c", "user.name=ann", "-c", "user.email=ann@example.org"
    return subprocess.check_output(["git", *identity, *words], cwd=device.path("app"))


@pytest.mark.parametrize("name", ["key.pem", ".env"], ids=["ignored", "personal"])
def a_stash_of_untracked_files_shares_no_secret(make, name):
    ann, bob = make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    put(ann.dir, {".peerfsignore": b"*.pem\n", "app/main.py": b"code"})
    git(ann, "init", "-q")
    git(ann, "add", ".")
    git(ann, "commit", "-qm", "one")
    write(ann.path("app", name), SECRET)
    ann.run("wait", "--pushed")
    bob.run("wait", "--pulled")
    assert read(bob.path("app/main.py")) == b"code"
    with pytest.raises(FileNotFoundError):
        read(bob.path("app", name))

    git(ann, "stash", "-qu")
    ann.run("wait", "--pushed")
    bob.run("wait", "--pulled")
    if SECRET in git(bob, "cat-file", "--batch-all-objects", "--batch"):
        raise SecretShared(name)
