# SPDX-License-Identifier: MIT
"""A copy of a small ignored file stays on its device if its name shows it to be one."""

import os

import pytest

from adopting import put
from devices import PATIENCE, helper, pair, read, write
from local_files import RULES, SECRET, alone, arrives, colleagues, has_leaked, shell
from reports import is_ignored

LIMIT = 56 << 10


@helper
def with_keys(make):
    return alone(make, {RULES: b"keys.yml\n*.o\n", "keys.yml": SECRET})


def problem_about(device, name):
    [problem] = [p for p in device.status()["problems"] if name in p["text"]]
    return problem


def edited(device):
    return [entry["path"] for entry in device.status().get("personal_at_risk", [])
            if entry["reason"] == "edited_copy"]


def the_name_the_place_and_the_bytes_decide(make):
    one = with_keys(make)
    put(one.dir, {"empty.o": b"", "largest.o": b"0" * LIMIT, "large.o": b"1" * (LIMIT + 1),
                  "a.o": b"a", "kept.o": b"k", "key.o": b"k", "zone.o": b"z"})
    shell(one, "mkdir .hidden .hidden/deep plain")
    copies = {("keys.yml", "keys.yml.bak"): True, ("keys.yml", "old keys"): True,
              ("keys.yml", ".hidden/keys-checkpoint.yml"): True, ("zone.o", "my zone"): True,
              ("largest.o", "largest.bak"): True, ("large.o", "large.bak"): False,
              ("empty.o", "empty.bak"): False, ("keys.yml", "other.yml"): False,
              ("keys.yml", "plain/keys.bak"): False, ("keys.yml", ".hidden/deep/keys.bak"): False}
    shell(one, ";".join(f"cp -p '{original}' '{copy}'" for original, copy in copies))
    assert {row: is_ignored(one, row[1]) for row in copies} == copies
    assert all(read(one.path(copy)) == read(one.path(original)) for original, copy in copies)
    write(one.path("keys.md"), SECRET.lower())
    assert not is_ignored(one, "keys.md")
    shell(one, "dd if=keys.yml of=keys.slow bs=5 status=none")
    assert is_ignored(one, "keys.slow")


def rule_files_and_repositories_stay_shared(make):
    one = alone(make, {RULES + ".local": b"head.txt\n!wanted-head\n", "head.txt": SECRET})
    shell(one, f"git init -q; cp {RULES}.local {RULES}; cp head.txt .git/head.bak;"
               "cp head.txt wanted-head; cp head.txt other-head")
    names = RULES, ".git/head.bak", "wanted-head", "other-head"
    assert [name for name in names if is_ignored(one, name)] == ["other-head"]


def a_copy_that_is_flushed_or_replaced_at_once_shares_nothing(make):
    a, b = pair(make)
    put(a.dir, {RULES: b"keys.yml\n!*.sample\n", "keys.yml": SECRET})
    shell(a, "cp keys.yml keys.sample; echo TOKEN= >keys.sample; cp keys.yml .~keys.yml;"
             "rm .~keys.yml; dd if=keys.yml of=keys.synced conv=fsync status=none")
    assert not has_leaked(a, b)


def git_add_shares_the_finished_template(make):
    ann, bob = colleagues(make)
    shell(ann, "git init -q app")
    write(ann.path("app/.env"), SECRET)
    shell(ann, "cd app; cp .env .env.example; cp .env env.txt; sed -i s/private// .env.example")
    ann.run("daemon", "restart")
    shell(ann, "cd app; git add .env.example")
    arrives(bob, "app/.env.example", b"TOKEN=")
    assert is_ignored(ann, "app/env.txt") and not has_leaked(ann, bob)


def a_template_that_equals_its_env_file_stays_shared(make, tmp_path):
    ann, bob = colleagues(make)
    shell(ann, f"cd {tmp_path}; git init -q; echo A= >.env.example; git add .; git commit -qm a;"
               "cp .env.example .env")
    shell(ann, f"mkdir first last; cd first; cp -r {tmp_path}/.git {tmp_path}/.env* .;"
               f"cd ../last; cp -r {tmp_path}/.env* {tmp_path}/.git .")
    arrives(bob, "first/.env.example", b"A=\n")
    arrives(bob, "last/.env.example", b"A=\n")
    put(ann.dir, {"saved/.env.example": b"A=\n", "saved/.env": b"A=\n"})
    os.unlink(ann.path("saved/.env.example"))
    write(ann.path("saved/.env.example"), b"A=\n")
    assert not is_ignored(ann, "saved/.env.example")


SAVES = {"in place": lambda device, path: write(path, b"TOKEN="),
         "over it": lambda device, path: shell(device, f"sed -i s/private// {path}"),
         "again": lambda device, path: (os.unlink(path), write(path, b"TOKEN="))}


@pytest.mark.parametrize("save", SAVES)
def an_edited_copy_is_at_risk_until_it_is_ignored(make, save):
    one = with_keys(make)
    shell(one, "cp keys.yml keys.sample")
    assert problem_about(one, "keys.sample")["severity"] == "note" and not edited(one)
    SAVES[save](one, one.path("keys.sample"))
    assert edited(one) == ["keys.sample"]
    write(one.path(RULES + ".local"), b"keys.sample\n")
    assert not edited(one)


def an_edited_copy_is_not_safe_until_the_advised_command_shares_it(make):
    a, b = pair(make)
    b.run("keep", "docs", "all")
    put(a.dir, {RULES: b"keys.yml\n", "keys.yml": SECRET})
    shell(a, "cp keys.yml keys.sample; sed -i s/private// keys.sample")
    wait = "wait", "docs", "--copies", "1", "--timeout", f"{PATIENCE}s"
    a.run(*wait, code=4)
    assert "keys.sample" in a.error and "not safe" in a.run("status", code=None)
    a.run("ignore", "apply", a.dir, "--yes")
    assert is_ignored(a, "keys.sample")
    [fix] = problem_about(a, "keys.sample")["fixes"]
    assert fix["command"] == "peerfs ignore apply " + a.path("keys.sample")
    a.run(*fix["command"].split()[1:], "--yes")
    a.run(*wait)
    arrives(b, "keys.sample", b"TOKEN=")
    assert not has_leaked(a, b)


def a_backup_that_is_copied_again_is_not_edited(make):
    one = with_keys(make)
    shell(one, "mkdir .checkpoints; for line in 1 2; do cp -p keys.yml .checkpoints/keys-1.yml;"
               "cat keys.yml >keys.bak; echo $line >>keys.yml; done")
    assert one.status()["local_copies"]["count"] == 2 and not edited(one)
