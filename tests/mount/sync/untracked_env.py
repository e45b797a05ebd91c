# SPDX-License-Identifier: MIT
"""A .env that git has made shared is personal again when git stops tracking it."""

import os
import subprocess

import pytest

from adopting import put
from devices import eventually, helper, read, write
from guesses import shell
from reports import SecretShared, is_ignored

START = "git init -qb main --template=; echo code >main; git add .; git commit -qm start"
COMMIT = "echo K= >.env; git add .env; git commit -qm defaults"

# Each script is followed by one that adds a key.
UNTRACKING = {
    "reset": "echo K= >.env; git add -A; git reset -q",
    "intent": ": >.env; git add -N .env; git reset -q",
    "cached": f"{COMMIT}; git rm -q --cached .env",
    "saved": f"{COMMIT}; git rm -q --cached .env; rm .env",
    "template": f"{COMMIT}; git mv .env .env.example; git commit -qm x; cp .env.example .env",
    "removed": f"{COMMIT}; git rm -q .env; git commit -qm x",
    "moved_in": f"{COMMIT}; git rm -q .env; echo K= >$HOME/keys; mv $HOME/keys .env",
    "switch": f"git switch -qc other; {COMMIT}; git switch -q main",
    "stash": "echo K= >.env; git add .env; git stash -q",
    "new_index": f"{COMMIT}; rm .git/index; echo .env >.gitignore; git add .",
    "linked": f"git worktree add -q side; cd side; {COMMIT}; git rm -q --cached .env",
}
TRACKING = {
    "added_again": "echo edit >>.env; git rm -rq --cached .; git add .",
    "rebuilt": "echo edit >>.env; rm .git/index; git reset -q",
    "stash": "echo edit >>.env; git stash -q; git stash pop -q",
    "stash_new": "git reset -q --soft HEAD~; git stash -q; git stash pop -q",
    "switch": "git switch -q --detach HEAD~; git switch -q main",
    "rebase": "git switch -qc base HEAD~; git commit -qm x --allow-empty; git rebase -q base main",
    "unreadable": "echo garbage >.git/new; mv .git/new .git/index",
}


@helper
def colleagues(make):
    ann, bob = make("ann"), make("bob")
    ann.create()
    bob.join(ann.invite("--for", "bob"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    return ann, bob


@helper
def run(device, project, script):
    os.makedirs(device.path(project), exist_ok=True)
    shell(script, device.path(project), device.home)


@helper
def deliver(author, other):
    author.run("wait", "--pushed")
    other.run("wait", "--pulled")


def later_keys_stay_here(make):
    ann, bob = colleagues(make)
    for name, script in UNTRACKING.items():
        run(ann, name, f"{START}; {script}; echo K=secret-of-{name} >>.env")
    deliver(ann, bob)
    assert read(ann.path("reset/.env")) == b"K=\nK=secret-of-reset\n"
    assert read(bob.path("template/.env.example")) == b"K=\n"
    store = bob.status()["store"]
    bob.stop()  # It writes the index, which has small contents in the clear.
    found = subprocess.run(["grep", "-rhao", "secret-of-[a-z_]*", store], check=False,
                           capture_output=True, text=True)
    assert not set(found.stdout.split())


def a_tracked_file_that_is_set_aside_is_personal(make):
    ann, _ = colleagues(make)
    run(ann, "aside", f"{START}; {COMMIT}; mv .env .env.local; git commit -qam removed")
    assert is_ignored(ann, "aside/.env.local") and read(ann.path("aside/.env.local")) == b"K=\n"
    for name, script in {"git_mv": "git mv .env .env.local", "added": "mv .env .env.local"}.items():
        run(ann, name, f"{START}; {COMMIT}; {script}; git add -A")
        assert not is_ignored(ann, name + "/.env.local")


def a_program_that_removes_the_file_itself_makes_a_personal_one(make):
    ann, _ = colleagues(make)
    run(ann, "app", f"{START}; {COMMIT}")
    os.unlink(ann.path("app/.env"))
    run(ann, "app", "git commit -qam removed")
    write(ann.path("app/.env"), b"K=secret")
    assert is_ignored(ann, "app/.env")


@pytest.mark.parametrize("before, after", [(":", "git rm -q --cached .env"),
                                           (":", "rm .git/index; git add main"),
                                           ("git rm -q .env", ":")],
                         ids=["cached", "new_index", "removed"])
def a_restart_changes_nothing(make, before, after):
    ann, _ = colleagues(make)
    run(ann, "app", f"{START}; {COMMIT}; {before}")
    ann.run("daemon", "restart")
    run(ann, "app", f"{after}; echo K=secret >>.env")
    assert is_ignored(ann, "app/.env")


def a_file_that_is_tracked_in_the_end_stays_shared(make):
    ann, bob = colleagues(make)
    for name, script in TRACKING.items():
        run(ann, name, f"{START}; {COMMIT}; {script}; sed -i s/K=/K=default/ .env")
    deliver(ann, bob)
    for name, script in TRACKING.items():
        edit = b"edit\n" if "echo edit" in script else b""
        assert read(bob.path(name, ".env")) == b"K=default\n" + edit, name


def other_env_files_stay_shared(make):
    ann, bob = make("ann"), make("bob")
    ann.create()
    run(ann, "alone", f"{START}; {UNTRACKING['cached']}")
    run(ann, "team", f"{START}; echo K=team >.env")
    bob.join(ann.invite("--for", "bob", "--with-history"))
    eventually(lambda: ann.status()["has_colleagues"], what="the colleague")
    run(ann, "team", "touch .env.local; git add .env.local; git reset -q")
    assert is_ignored(ann, "team/.env.local")
    run(ann, "team", "rm .env; echo K=saved | tee .env")
    put(ann.dir, {".peerfsignore.local": b"!excepted/.env\n"})
    run(ann, "excepted", f"{START}; {UNTRACKING['cached']}")
    deliver(ann, bob)
    assert read(bob.path("team/.env")) == b"K=saved\n"
    assert read(bob.path("alone/.env")) == read(bob.path("excepted/.env")) == b"K=\n"


def the_edits_of_a_colleague_survive(make):
    ann, bob = colleagues(make)
    for name in "seen", "unseen":
        run(ann, name, f"{START}; {COMMIT}")
    deliver(ann, bob)
    run(bob, "seen", "echo bob >>.env")
    assert read(bob.path("unseen/.env")) == b"K=\n"
    deliver(bob, ann)
    bob.go_offline()
    run(bob, "unseen", "echo bob >>.env")
    for name in "seen", "unseen":
        run(ann, name, "git rm -q --cached .env; echo secret >>.env")
    bob.run("resume")
    eventually(lambda: not os.path.exists(bob.path("seen/.env")), what="the removal")
    deliver(ann, bob)
    assert read(ann.path("seen/.env")) == b"K=\nbob\nsecret\n"
    assert read(bob.path("unseen/.env")) == b"K=\nbob\n"
    bob.run("restore", bob.path("seen/.env"))
    assert read(bob.path("seen/.env")) == b"K=\nbob\n"


@pytest.mark.parametrize("label", ["", "ann"])
def a_colleague_who_changes_his_label_gets_no_secret(make, label):
    ann, bob = colleagues(make)
    ann.run("role", "bob", "admin")
    if label:
        ann.run("label", "ann", label)
    bob.run("label", "bob", label)
    deliver(bob, ann)
    ann.run("daemon", "restart")  # It decides again before it mounts the folder.
    assert ann.status()["keeps_env_personal"]
    run(ann, "app", f"{START}; echo K=secret >.env")
    deliver(ann, bob)
    assert sorted(os.listdir(bob.path("app"))) == [".git", "main"]


def a_computer_that_missed_the_invitation_shares_no_secret(make):
    ann, laptop, bob = make("ann"), make("laptop"), make("bob")
    ann.create()
    laptop.join(ann.invite("--own"))
    laptop.run("own", "ann", "yes")
    eventually(lambda: not laptop.status()["keeps_env_personal"], what="the returned yes")
    laptop.go_offline()
    bob.join(ann.invite("--for", "bob"))
    write(laptop.path(".env"), b"K=secret")
    write(laptop.path("last"), b"last")
    laptop.run("resume")
    eventually(lambda: read(bob.path("last")) == b"last", what="the last file")
    if os.path.exists(bob.path(".env")):
        raise SecretShared(read(bob.path(".env")))
