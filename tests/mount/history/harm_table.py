# SPDX-License-Identifier: MIT
"""Which activities are accidents, in each situation, and how several accidents are kept apart."""

import os
import shutil
import subprocess

import pytest

from daemons import restart
from devices import FULL, eventually, write
from freedesktop import files, meet, put, trash
from mass_changes import names
from shifts import DAY, HOUR, advance, pair_with_clock
from watching import Follower

GITIGNORE = "node_modules/\n/{output}\n*.o\nphotos/\nscans/\n"

# Each activity is a script, and the directory that its alert names, or None if it raises none.
ACTIVITIES = {
    "reinstall": ("rm -r node_modules; fill node_modules/m .js", None),
    "clean build": ("rm -r $OUTPUT; fill $OUTPUT .bin", None),
    "rebuild in place": ("fill $OUTPUT .bin; fill src .o", None),
    "switch": ("git switch -q other", None),
    "reset": ("git reset -q --hard main", None),
    "gc": ("git gc -q", None),
    "delete the sources": ("git status -s; rm -r src; git status -s >/dev/null", "src"),
    "delete during a commit": (": >.git/index.lock; rm -r src; rm .git/index.lock", "src"),
    "delete after a commit": (
        "python3 -c \"import os, shutil; open('.git/index.lock', 'w');"
        " os.unlink('.git/index.lock'); shutil.rmtree('src')\"", "src"),
    "encrypt": ("fill src .c", "src"),
    "encrypt what git ignores": ("fill photos .jpg", "photos"),
    "delete what git ignores": ("rm -r scans", "scans"),
    "git clean": ("git clean -qfdx scans", "scans"),
    "encrypt below a catch-all": ("echo '*' >src/.gitignore; fill src .c", "src"),
    "delete the project": ('rm -rf .git .gitignore *; rmdir "$PWD" 2>&- || :', ""),
    "ignore apply": ('echo src/ >"$TOP/.peerfsignore.local"; $PEERFS ignore apply --yes', None),
}


def events(device):
    return [(event["why"], event["directory"]) for alert in device.status()["alerts"]
            for event in alert["events"]]


def send(author, other):
    """Wait until another device has the author's changes.  This is much cheaper than meet()."""
    mark = os.urandom(8)
    eventually(author.settled, pause=0.2)
    os.setxattr(author.dir, "user.mark", mark)
    eventually(lambda: os.getxattr(other.dir, "user.mark") == mark)


@pytest.mark.slow(10)
@pytest.mark.parametrize("project, output", [
    pytest.param("work/site", "dist", id="a project"),
    pytest.param("", "build", id="one repository", marks=pytest.mark.full),
])
def only_harm_raises_an_alert(make, project, output):
    a, b, _ = pair_with_clock(make)

    def shell(script):
        fill = "fill() { mkdir -p $1; for i in $(seq 24); do echo $$ $i >$1/$i$2; done; }"
        subprocess.run(["sh", "-ec", f"{fill}; {script}"], cwd=a.path(project), check=True, env={
            **a.environ, "HOME": a.home, "GIT_AUTHOR_NAME": "n", "GIT_COMMITTER_NAME": "n",
            "EMAIL": "n@example.org", "OUTPUT": output, "TOP": a.dir, "PEERFS": a.program})

    def contents():
        return {path: data for name in ("src", "photos", "scans")
                for path, data in files(a, os.path.join(project, name)).items()
                if path.endswith((".c", ".jpg", ".png"))}

    os.makedirs(a.path(project), exist_ok=True)
    write(a.path(project, ".gitignore"), GITIGNORE.format(output=output).encode())
    write(a.path(project, "Makefile"), b"all:")
    shell("git init -qb other; fill src .c; git add .; git commit -qm 1; git switch -qc main")
    shell("fill src .c; git commit -qam 2; fill src .o; fill photos .jpg; fill scans .png")
    shell("fill node_modules/m .js; fill $OUTPUT .bin; fill $OUTPUT/sub .bin")
    send(a, b)
    deciders = [a, b]
    for activity, (script, harmed) in ACTIVITIES.items():
        for device in a, b:
            advance(device, 2 * HOUR)
        before = harmed is not None and contents()
        shell(script)
        send(a, b)
        if harmed is None:
            assert not events(a) and not events(b), activity
            continue
        expected = [("large change", f"{project}/{harmed}".strip("/"))]
        assert events(a) == events(b) == expected, activity
        deciders.reverse()
        deciders[0].run("reject", "alpha")
        send(*deciders)
        assert contents() == before and not events(a) and not events(b), activity
    if FULL:  # a stall of a second would separate .git from the rest of the project
        shell("git fsck --no-progress")
    b.stop()
    shutil.rmtree(b.home + "/data/folders/docs/index")
    b.start()
    assert not events(b)


@pytest.mark.slow(2)
def usual_output_needs_no_gitignore(make):
    a, b, later = pair_with_clock(make)
    output = "htmlcov", ".hypothesis", ".nyc_output", "site.egg-info"
    for directory in *output, "src":
        put(a, *names(directory, 22))
    later(2 * HOUR)
    for directory in output:
        shutil.rmtree(a.path(directory))
    send(a, b)
    assert not events(b)
    later(2 * HOUR)
    shutil.rmtree(a.path("src"))
    send(a, b)
    assert events(b) == [("large change", "src")]


@pytest.mark.full
@pytest.mark.parametrize("script, expected", [
    ("git gc -q", []), ("rm -rf .git", [("mass change", ".git")])])
def many_objects_of_git(make, script, expected):
    a, b, later = pair_with_clock(make)
    subprocess.run("git init -q; seq 1100 | split -l 1 -a 3; git add .", shell=True, cwd=a.dir,
                   check=True)
    later(2 * HOUR)
    subprocess.run(script, shell=True, cwd=a.dir, check=True)
    meet(a, b)
    assert events(a) == events(b) == expected


@pytest.mark.slow(5)
@pytest.mark.parametrize("size, pause, undone_first", [
    ("small", 10, "older"), ("mass", 10, "newer"),
    *(pytest.param(*row, marks=pytest.mark.full) for row in [
        ("small", 10, "newer"), ("small", DAY, "newer"),
        ("mass", 10, "older"), ("mass", DAY, "older")])])
def one_event_never_hides_another(make, size, pause, undone_first):
    a, b, later = pair_with_clock(make)
    count, kind = (1100, "mass change") if size == "mass" else (30, "large change")
    expected = put(a, *names("mail/in", count), *names("work/thesis", 22), "work/list")
    later(2 * HOUR)
    with Follower(b, "events", "--json") as stream:
        stream.wait("watching")
        expected |= put(a, "work/list", data=b"ordinary work")
        later(120)
        shutil.rmtree(a.path("mail"))
        stream.wait("alert")
        later(pause)
        trash(a, "work/thesis")
        assert " in work/thesis. To undo it, run: peerfs " in stream.wait("alert", 2)["text"]
        restart(b)
        stream.wait("watching", 2)
        older, newer = stream.events("alert")
    left = [("large change", "work/thesis"), (kind, "mail")]
    assert events(b) == left
    assert [p["severity"] for p in b.status()["problems"] if "_change" in p["id"]] == ["note"] * 2
    for event in (older, newer) if undone_first == "older" else (newer, older):
        assert len(left) == 1 or event["undo"] in b.run("status")
        b.run(*event["undo"].split()[1:])
        b.run(*event["undo"].split()[1:], code=4)
        left.pop(-1 if event is older else 0)
        assert events(b) == left
    eventually(lambda: files(b) == expected and not events(a))


@pytest.mark.slow(5)
def an_accident_follows_a_mass_change(make):
    a, b, later = pair_with_clock(make)
    put(a, *names("mail", 1100), *names("thesis", 22), "list")
    later(2 * HOUR)
    shutil.rmtree(a.path("mail"))
    later(10)
    shutil.rmtree(a.path("thesis"))
    send(a, b)
    assert events(a) == events(b) == [("large change", "thesis"), ("mass change", "mail")]
    b.run("reject", a.name)
    send(b, a)
    put(a, "list", data=b"ordinary work")
    send(a, b)
    assert events(b) == [("mass change", "mail")]
