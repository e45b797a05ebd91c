# SPDX-License-Identifier: MIT
"""git's split index says as much about a .env as a plain one does."""

import os

import pytest

from devices import eventually
from guesses import shell
from reports import is_ignored

# git writes a new shared index when a fifth of the entries have changed.  The many files also give
# the bitmaps several words.
START = ("git init -qb main --template=; git config index.version {version}; mkdir z; "
         "seq 70 | xargs touch; echo K= >z/.env; git add .; git commit -qm start; "
         "git update-index --split-index")


@pytest.mark.slow(2)
@pytest.mark.parametrize("version", [2, 4])
def a_file_is_personal_once_its_entry_is_deleted(make, version):
    def run(script):
        shell(script, ann.path("app"), ann.home)

    ann, bob = make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    os.mkdir(ann.path("app"))
    run(START.format(version=version))
    run("echo edit >>z/.env; git add z/.env; git rm -q 1")
    assert not is_ignored(ann, "app/z/.env")
    run("git rm -qf --cached z/.env; echo K=secret >>z/.env")
    assert is_ignored(ann, "app/z/.env")
