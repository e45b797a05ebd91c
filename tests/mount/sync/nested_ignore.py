# SPDX-License-Identifier: MIT
"""A .peerfsignore applies in any directory, with git's precedence."""

import os
import random
import subprocess

import pytest

from adopting import put
from devices import FULL, eventually, pair, read, write
from git_workload import git
from reports import is_ignored
from terminal import Terminal

RULES = ".peerfsignore"
LONG = b"".join(b"# %d\n" % k for k in range(600))  # too long to travel with its record


def alone(make, files):
    one = make("one")
    one.create()
    put(one.dir, files)
    return one


def stays_here(device, name):
    """Create a file, and return true if it is ignored."""
    put(device.dir, {name: name.encode()})  # Equal contents would make it a copy.
    return is_ignored(device, name)


def arrives(device, name):
    eventually(lambda: os.path.lexists(device.path(name)), what=f"{name} on {device.name}")


def problems(device):
    return {problem["id"]: problem["text"] for problem in device.status()["problems"]}


def saved(device):
    return read(device.status()["store"] + "/nested-rules")


def a_project_keeps_its_secrets(make):
    a, b = pair(make)
    put(a.dir, {RULES: b"*.log\n", "shop/" + RULES: b"secrets/\n/top\n!audit.log\n.*\n"})
    expected = {"shop/secrets/key": True, "shop/top": True, "shop/sub/top": False, "top": False,
                "secrets/key": False, "shop/audit.log": False, "shop/a.log": True,
                "audit.log": True, "shop/sub/" + RULES: False, "shop/sub/.env": True}
    assert {name: stays_here(a, name) for name in expected} == expected
    assert f"line 1 of shop/{RULES}: secrets/" in a.run("why", a.path("shop/secrets/key"))
    assert a.json("why", a.path("shop/a.log"))["ignored"]["file"] == RULES
    put(a.dir, {"last": b""})
    arrives(b, "last")
    assert {name: not os.path.exists(b.path(name)) for name in expected} == expected
    assert stays_here(b, "shop/secrets/other")
    write(b.path(RULES + ".local"), b"!top\n/shop/sub/mine\n")
    write(b.path("shop/sub", RULES), b"!mine\n")
    assert not stays_here(b, "shop/top") and stays_here(b, "shop/sub/mine")
    assert "ignore_nested" not in problems(a) | problems(b)


def random_rules(rng):
    parts = ["a", "b", "*", "**", "a*", "*.o", "?", "[!a]*"]
    return "\n".join(rng.choice(["", "!"]) + rng.choice(["", "", "/"])
                     + "/".join(rng.choices(parts, k=rng.choice([1, 1, 1, 2, 3])))
                     + rng.choice(["", "", "/"]) for _ in range(rng.randint(1, 3))).encode()


@pytest.mark.slow(2)
def precedence_is_that_of_git(make):
    """Rule files are written and emptied at random, between the comparisons."""
    seed = int(os.environ.get("SEED", "1"))
    rng, one = random.Random(seed), alone(make, {})
    repo = one.home + "/repo"
    subprocess.check_call(["git", "init", "-q", "--template=", repo])
    dirs = ["", "a", "b", "a/a", "a/b", "b/a", "b/b", "a/a/a", "a/b/a", "b/a/a", "b/b/a"]
    names = [os.path.join(d, name) for d in dirs for name in ("ab", "a.o", "c")]
    sides = (one.dir, RULES), (repo, ".gitignore")
    for top, _ in sides:
        for d in dirs:
            os.makedirs(os.path.join(top, d), exist_ok=True)
    verdicts = set()
    for step in range(600 if FULL else 40):
        d, text, action = rng.choice(dirs), random_rules(rng), rng.random()
        for top, name in sides:
            path = os.path.join(top, d, name)
            if action < 0.35:
                write(path, text)
            elif os.path.exists(path):
                write(path, b"")
                os.unlink(path)
        asked = rng.sample(names, 12)
        by_git = subprocess.run(["git", "-C", repo, "-c", "core.excludesFile=", "check-ignore",
                                 "--", *asked], stdout=subprocess.PIPE, text=True, check=False)
        ours = [name for name in asked if stays_here(one, name)]
        assert ours == by_git.stdout.split(), (seed, step)
        verdicts |= {name in ours for name in asked}
        # A name that this thread removed and made again would count as saved, and keep its side.
        subprocess.check_call(["rm", "--", *asked], cwd=one.dir)
    assert verdicts == {False, True}


def rules_follow_their_directory(make):
    a, b = pair(make)
    put(a.dir, {"shop/" + RULES: b"*.key\n", "shop/sub/f": b"", "blog/sub/f": b""})
    arrives(b, "blog/sub/f")
    for device in a, b:
        assert not stays_here(device, f"blog/sub/{device.name}.key")
        assert stays_here(device, f"shop/sub/{device.name}.key")
    for old, new in ("shop", "spare"), ("blog", "shop"), ("spare", "blog"):
        os.rename(a.path(old), a.path(new))
    arrives(b, "blog/" + RULES)
    eventually(lambda: not os.path.exists(b.path("spare")), what="the renames")
    for device in a, b:
        assert not stays_here(device, f"shop/sub/{device.name}2.key")
        assert stays_here(device, f"blog/sub/{device.name}2.key")
        assert is_ignored(device, f"blog/sub/{device.name}.key")
    assert f"of blog/{RULES}" in b.run("why", b.path("blog/sub/beta.key"))


def a_rule_file_arrives_conflicts_and_goes(make):
    a, b = pair(make)
    assert not stays_here(b, "shop/sub/0.key")
    arrives(a, "shop/sub/0.key")
    write(a.path("shop", RULES), b"*.key\n")
    eventually(lambda: read(b.path("shop", RULES)), what="the rules")
    assert stays_here(b, "shop/sub/1.key") and not is_ignored(b, "shop/sub/0.key")
    assert "shop/sub/0.key" in problems(b)["ignore_mismatch"]
    a.run("pause")
    for device in a, b:
        write(device.path("shop", RULES), f"*.key\n*.{device.name}\n".encode())
    a.run("resume")
    eventually(lambda: a.status()["conflicts"] == b.status()["conflicts"] == 1, what="a conflict")
    for device in a, b:
        for suffix in a.name, b.name:
            assert stays_here(device, f"shop/sub/{device.name}.{suffix}")
    for name in os.listdir(a.path("shop")):
        if name.startswith(RULES):
            os.unlink(a.path("shop", name))
    eventually(lambda: os.listdir(b.path("shop")) == ["sub"], what="the removal")
    assert stays_here(b, "shop/sub/2.key") and not stays_here(b, "shop/sub/2.txt")


def directories_that_merge_share_their_rules(make):
    a, b = pair(make)
    a.run("pause")
    put(a.dir, {"first/" + RULES: b"*.key\n"})
    assert not stays_here(b, "first/0.key") and not stays_here(b, "second/0.key")
    put(a.dir, {"second/" + RULES: LONG + b"*.key\n"})
    a.run("resume")
    arrives(b, "second/" + RULES)
    arrives(a, "second/0.key")
    for device in a, b:
        for top in "first", "second":
            assert stays_here(device, f"{top}/{device.name}.key")
        assert device.status()["nested_ignore"]["files"] == 2


@pytest.mark.parametrize("changed", ["shop", "shop/app"])
def a_plan_ends_when_others_change_the_rules(make, changed):
    """The user agrees to share a directory without its key."""
    a, b = pair(make)
    put(a.dir, {"shop/" + RULES: b"*.key\nout/\n", "shop/app/out/id.key": b"token"})
    write(a.path("shop", RULES), b"*.key\n")
    eventually(lambda: read(b.path("shop", RULES)) == b"*.key\n", what="the rules")
    terminal = Terminal(a, "ignore", "apply", a.path("shop"))
    terminal.expect("[y/N]")
    write(b.path(changed, RULES), b"!*.key\n")
    eventually(lambda: read(a.path(changed, RULES)) == b"!*.key\n", what="the change")
    terminal.type("y\n")
    terminal.finish(1)
    assert is_ignored(a, "shop/app/out/id.key")


def change_while_unmounted(a, b, files):
    """Let b learn of new files without their contents, and mount it offline."""
    ends = b.log_text().count("unmounted from")
    b.run("umount", b.dir)
    # The thread that fetches rules ends after this message.  A new setting waits for that.
    eventually(lambda: b.log_text().count("unmounted from") > ends, what="the end of the mount")
    b.run("config", "set", "folder.docs.working_set", "0")
    put(a.dir, files)
    a.run("wait", "--pushed")
    a.stop()
    b.run("mount", "docs")


def a_staged_build_stays_here_while_the_newest_rules_are_absent(make):
    a, b = pair(make)
    a.run("keep", a.dir, "all")
    put(b.dir, {"app/.gitignore": b"dist/\n", "app/package.json": b"{}"})
    git(b.path("app"), "init", "-q")
    put(b.dir, {"app/dist/key": b"secret"})
    change_while_unmounted(a, b, {RULES: LONG + b"key\n"})
    git(b.path("app"), "add", "-f", "dist/key")
    assert is_ignored(b, "app/dist/key")


@pytest.mark.slow(4)
def rules_apply_offline(make):
    a, b = pair(make)
    a.run("keep", a.dir, "all")
    b.run("umount", b.dir)
    put(a.dir, {f"many/{k}/f": b"" for k in range(150)} | {"many/z/" + RULES: LONG + b"scanned\n"})
    a.run("wait", "--pushed")
    b.run("mount", "docs")
    store = b.status()["store"] + "/nested-rules"  # only its thread may look for files from now on
    put(a.dir, {"new/" + RULES: LONG + b"noticed\n"})
    eventually(lambda: b"scanned" in read(store) and b"noticed" in read(store), what="the copies")
    write(a.path("new", RULES), LONG + b"edited\n")
    eventually(lambda: b"edited" in read(store), what="the new version")
    b.run("evict", b.path("many"))
    assert b.about("many/z/" + RULES)["local"] == 0
    change_while_unmounted(a, b, {"new/" + RULES: LONG + b"unseen\n", "short/" + RULES: b"here\n"})
    assert stays_here(b, "many/z/scanned") and stays_here(b, "short/here")
    assert not b.json("why", b.path("many/z/scanned"))["ignored"]["rules_behind"]
    assert stays_here(b, "new/edited")
    assert f"new/{RULES}: its newest version cannot be read" in b.status()["ignore_error"]
    b.run("ignore", "apply", "--dry-run")
    a.start()
    eventually(lambda: "ignore_error" not in b.status(), what="the fetch")
    assert stays_here(b, "new/unseen")


def a_faulty_file_is_named(make):
    one = alone(make, {"shop/" + RULES: b"*.key\t\n"})
    assert f"shop/{RULES}: line 1 ends with a tab" in problems(one)["ignore_file"]
    write(one.path("shop", RULES), "*.key\r\n".encode("utf-16"))
    assert "ignore_file" not in problems(one) and stays_here(one, "shop/a.key")


@pytest.mark.parametrize("way", ["rename", "apply"])
def a_project_that_becomes_shared_keeps_its_secrets(make, way):
    """The secret's name sorts before that of the rule file."""
    one = alone(make, {RULES: b"/draft\n", "draft/.env": b"token", "draft/" + RULES: b".env\n",
                       **{f"draft/{k}/f": b"" for k in range(30)}})
    if way == "rename":
        os.rename(one.path("draft"), one.path("shop"))
    else:
        write(one.path(RULES), b"")
        one.run("ignore", "apply", "--yes")
    top = "shop" if way == "rename" else "draft"
    assert [is_ignored(one, f"{top}/{name}") for name in (".env", RULES, "9/f")] == [
        True, False, False]
    assert "ignore_mismatches" not in one.status()


def repositories_stay_whole(make):
    one = alone(make, {"shop/" + RULES: b"logs\n/.git/hooks/\n"})
    subprocess.check_call(["git", "init", "-q", "--template=", one.path("shop")])
    assert not stays_here(one, "shop/.git/logs/HEAD")
    assert stays_here(one, "shop/.git/hooks/x") and stays_here(one, "shop/logs/x")


def adoption_obeys_them(make):
    a, b = make("alpha"), make("beta")
    project = {"shop/.env": b"token", "shop/-/key": b"token", "shop/" + RULES: b".env\nkey\n"}
    put(a.dir, project | {"shop/main.c": b"", "blog/.env": b""})
    a.run("create", "docs", a.dir, "--adopt")
    assert [is_ignored(a, name) for name in (*project, "blog/.env")] == [True, True, False, False]
    put(b.dir, {"shop/" + RULES: b".mine\n", "shop/.mine": b"token"})
    b.run("join", a.invite(), b.dir, "--adopt", code=3)
    assert f"another shop/{RULES}" in b.error and not os.path.exists(b.path("shop/.mine"))


@pytest.mark.full
def more_rules_than_fit_in_memory(make):
    one = alone(make, {f"{k}/{RULES}": LONG * 15 + b"*.key\n" for k in range(120)})
    for _ in range(2):
        assert all(stays_here(one, f"{k}/{random.random()}.key") for k in range(120))
        one.run("daemon", "restart")
        assert 0 < len(saved(one)) <= 4 << 20


def only_the_own_directory_gets_a_new_date(make):
    one = alone(make, {RULES: b"*.o\n", "a/b/c/f": b""})
    above = [one.path(d) for d in ("", "a", "a/b")]

    def times(*dirs):
        one.run("umount", "docs")
        one.run("mount", "docs")
        return [(os.stat(d).st_mtime_ns, os.stat(d).st_ctime_ns) for d in dirs]

    for d in above:
        os.utime(d, (1000, 1000))
    before = times(*above)
    for change in lambda path: write(path, b""), os.unlink:
        os.utime(one.path("a/b/c"), (1000, 1000))
        times()
        change(one.path("a/b/c/main.o"))
        with pytest.raises(OSError, match="not empty"):
            os.rmdir(one.path("a/b"))
        *after, (own, _) = times(*above, one.path("a/b/c"))
        assert after == before and own > 1000 * 10**9


def such_a_date_survives_a_crash(make):
    one = alone(make, {RULES: b"*.o\n", "a/b/f": b""})
    write(one.path("a/b/main.o"), b"")
    dirs = [one.path(d) for d in ("", "a", "a/b")]
    before = [os.stat(d).st_mtime_ns for d in dirs]
    one.kill()
    one.start()
    assert [os.stat(d).st_mtime_ns for d in dirs] == before
