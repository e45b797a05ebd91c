# SPDX-License-Identifier: MIT
"""Which new files count towards an alert, and which directories a marker excuses."""

import io
import os
import shutil
import subprocess
import tarfile

import pytest

from adopting import put
from devices import eventually, helper, write
from freedesktop import meet, trash
from shifts import HOUR, pair_with_clock

LAST_YEAR = 1_600_000_000
TAG = b"Signature: 8a477f597d28d172789f06886806bc55\n"


def alerts(*devices):
    """Return the number of files in each alert.  All devices must agree."""
    meet(*devices)
    first, *others = ([alert["files"] for alert in d.status()["alerts"]] for d in devices)
    assert all(other == first for other in others), (first, others)
    return first


def many(directory, suffix=".txt"):
    return {f"{directory}/{number}{suffix}": b"text %d" % number for number in range(24)}


@helper
def adopt(make):
    a, b = make("alpha"), make("beta")
    put(a.dir, many("letters") | {"letters/0.txt": b"", "letters/1.txt": os.urandom(100_000)})
    a.run("create", "docs", a.dir, "--adopt", "--keep")
    return a, b


def remove(device):
    shutil.rmtree(device.path("letters"))


def overwrite(device):
    put(device.dir, dict.fromkeys(many("letters"), b"ransom"))


def move_to_trash(device):
    trash(device, "letters")


@pytest.mark.parametrize("where, damage", [
    ("here", remove), ("there", remove), ("there", overwrite), ("here", move_to_trash)])
def adopted_files_count_at_once(make, where, damage):
    a, b = adopt(make)
    b.join(a.invite())
    assert alerts(a, b) == []
    damage(a if where == "here" else b)
    assert alerts(a, b) == [24]


def adopted_files_count_in_the_first_second(make):
    a, _ = adopt(make)
    remove(a)
    eventually(lambda: [alert["files"] for alert in a.status()["alerts"]] == [24], what="the alert")


@pytest.mark.slow(2)
def adopted_files_count_after_a_checkpoint(make):
    a, b = adopt(make)
    write(a.path("mistake"), b"text")
    os.unlink(a.path("mistake"))
    a.run("purge", a.path("mistake"), "--yes")
    assert a.status()["checkpoints"]["truncated"]
    b.join(a.invite())
    meet(a, b)
    remove(b)
    assert alerts(a, b) == [24]


@pytest.mark.slow(2)
@pytest.mark.parametrize("script", [
    "git switch -q empty", "rm -r node_modules",
    "echo letters/ >.peerfsignore.local; $PEERFS ignore apply --yes"],
    ids=["git switch", "packages", "ignore apply"])
def adopted_files_have_the_usual_excuses(make, script):
    a, b = make("alpha"), make("beta")

    def shell(commands):
        subprocess.run(["sh", "-ec", commands], cwd=a.dir, check=True, env={
            **a.environ, "HOME": a.home, "GIT_AUTHOR_NAME": "n", "GIT_COMMITTER_NAME": "n",
            "EMAIL": "n@example.org", "PEERFS": a.program})

    put(a.dir, many("letters") | many("node_modules"))
    shell("git init -qb empty --template=; git commit -qm 0 --allow-empty; git switch -qc main")
    shell("git add letters; git commit -qm 1")
    a.run("create", "docs", a.dir, "--adopt")
    b.join(a.invite())
    shell(script)
    assert alerts(a, b) == []
    assert not all(os.path.exists(b.path(name, "0.txt")) for name in ("letters", "node_modules"))


def make_archive(path):
    with tarfile.open(path, "w") as archive:
        for name, data in many("new").items():
            file, link = tarfile.TarInfo(name), tarfile.TarInfo(name + ".link")
            file.size, file.mtime = len(data), LAST_YEAR
            link.type, link.linkname, link.mtime = tarfile.LNKTYPE, name, LAST_YEAR
            archive.addfile(file, io.BytesIO(data))
            archive.addfile(link)


def save_without_names(directory):
    """Save files as Qt does."""
    os.mkdir(directory)
    parent = os.open(directory, os.O_RDONLY)
    for number in range(24):
        with open(os.open(directory, os.O_TMPFILE | os.O_WRONLY), "wb") as file:
            file.write(b"text")
            file.flush()
            os.link(f"/proc/self/fd/{file.fileno()}", str(number), dst_dir_fd=parent)
    os.close(parent)


def save_through_ignored_names(directory):
    """Replace files as git replaces its index."""
    put(os.path.dirname(directory), many("new"))
    for name in os.listdir(directory):
        write(f"{directory}/{name}.part", b"second")
        os.utime(f"{directory}/{name}.part", (LAST_YEAR, LAST_YEAR))
        os.rename(f"{directory}/{name}.part", f"{directory}/{name}")


@pytest.mark.slow(2)
def other_new_files_do_not_count(make):
    a, b = adopt(make)
    b.join(a.invite())
    write(a.path(".peerfsignore.local"), b"*.part\n")
    make_archive(a.home + "/old.tar")
    subprocess.run(["tar", "-xf", "old.tar"], cwd=a.home, check=True)
    ways = {
        "tar": lambda: subprocess.run(["tar", "-xf", a.home + "/old.tar"], cwd=a.dir, check=True),
        "cp": lambda: subprocess.run(["cp", "-a", a.home + "/new", a.dir], check=True),
        "an editor": lambda: save_without_names(a.path("new")),
        "ignored names": lambda: save_through_ignored_names(a.path("new")),
    }
    for way, create in ways.items():
        for remover in a, b:
            create()
            meet(a, b)
            shutil.rmtree(remover.path("new"))
            assert alerts(a, b) == [], (way, remover.name)


CONDA, VENV, CACHE = {"conda-meta/history": b""}, {"pyvenv.cfg": b""}, {"CACHEDIR.TAG": TAG}
# The directory, its marker and files, when the marker comes, and whether removing them counts.
MARKED = [
    (".conda", CONDA, many("share/terminfo"), "first", False),
    (".pixi/envs/default", CONDA | CACHE, many("lib/R", ".pdf"), "first", False),
    ("env", VENV, many("include"), "early", False),
    ("cargo", CACHE, many("debug") | many(".", ".d"), "first", False),
    ("thesis", VENV | CACHE, many("chapters"), "first", True),
    ("photos", CACHE, many(".", ".jpg"), "first", True),
    ("letters", CACHE, many("."), "late", True),
    ("notes", CONDA, many("doc"), "late", True),
    ("drafts", CACHE, many("."), "moved in", True),
    ("former", CACHE, many("."), "removed", True),
    (".", CACHE, many("top"), "first", True),
]


@pytest.mark.slow(6)
def only_a_tools_own_marker_excuses(make):
    """The marker is always removed first.  An early one is younger than the files, but not new."""
    a, b, later = pair_with_clock(make)
    for directory, marker, files, when, counts in MARKED:
        top = a.path(directory)
        put(top, {"first": marker | files, "early": files | marker, "removed": marker | files}
            .get(when, files))
        put(a.path("spare"), marker if when == "moved in" else {})
        if when == "removed":
            os.unlink(top + "/CACHEDIR.TAG")
        later(2 * HOUR)
        if when == "late":
            put(top, marker)
        if when == "moved in":
            os.rename(a.path("spare/CACHEDIR.TAG"), top + "/CACHEDIR.TAG")
        names = dict.fromkeys(os.path.normpath(name).split("/")[0] for name in marker | files)
        subprocess.run(["rm", "-rf", *names], cwd=top, check=True)
        assert bool(alerts(a, b)) == counts, directory
        if counts:
            b.run("accept", "alpha")
            eventually(lambda: not alerts(a, b))


@pytest.mark.slow(3)
def an_environment_is_no_part_of_the_folders_size(make):
    a, b, later = pair_with_clock(make)
    for name in "kept", "trashed":
        put(a.path(name), CONDA | many("bin") | many("lib") | many("share"))
    put(a.dir, many("letters"))
    later(2 * HOUR)
    trash(a, "trashed")
    assert alerts(a, b) == []
    remove(a)
    assert alerts(a, b) == [24]
