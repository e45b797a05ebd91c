# SPDX-License-Identifier: MIT
"""A folder that is not running never looks empty to a backup."""

import os
import re
import shutil
import subprocess

import pytest

import transcript
from devices import PATIENCE, eventually, mounted, read, skip, write
from logins import Login, fstab_entry, with_folder
from machine import User, sh, tmpfs
from syscalls import mode

RECIPES = re.findall(r"`(cd ~/Documents && .*?)`", transcript.read_page("docs/everyday.md"))


def is_closed(user):
    return not user.shell("ls -a docs || :; touch docs/stray && echo saved || :")


def mount_as_earlier_versions_did(user):
    user.run("umount", "docs")
    os.chmod(user.dir, 0o755)
    bare = os.open(user.dir, os.O_RDONLY)
    user.run("mount", "docs")
    os.fchmod(bare, 0o755)
    os.close(bare)


@pytest.mark.machine
def stops_crashes_and_failed_mounts(make):
    user = with_folder(make)
    user.stop()
    assert is_closed(user)
    user.run("why", user.path("dir/f"), code=5)
    user.run("mount", "docs")
    user.kill()
    sh("umount", "--lazy", user.dir)  # as after a power cut
    assert is_closed(user)

    sh("mount", "--bind", "/bin/false", "/usr/bin/fusermount3")
    user.shell("mkdir -m 700 other")
    for directory in user.dir, user.home + "/other":
        user.run("mount", "docs", directory, code=9)
    assert is_closed(user) and mode(user.home + "/other") == 0o700
    sh("umount", "/usr/bin/fusermount3")

    for interrupted in 0o400, 0o311:
        fstab_entry(user, "user")
        os.chmod(user.dir, interrupted)
        user.shell("mount docs")
        assert user.shell("cat docs/f") == "text"
    mount_as_earlier_versions_did(user)
    user.stop()
    assert is_closed(user)


@pytest.mark.parametrize("is_unmounted", [False, True])
def the_directory_is_given_back(make, is_unmounted):
    a = make("alpha")
    os.makedirs(a.dir, exist_ok=True)
    os.chmod(a.dir, 0o2750)
    try:
        os.setxattr(a.dir, "user.mine", b"")
    except OSError:
        skip("the file system has no extended attributes")
    a.create()
    root_mode = mode(a.dir)
    a.run("create", "notes", a.dir + "-notes")
    a.run("umount", "notes")
    assert mode(a.dir) == root_mode != 0
    for last in ["mount", "docs", a.dir + "-new"], ["leave", "docs", "--force"]:
        a.run("umount", "docs", code=None)
        a.run("mount", "docs", a.dir)
        if is_unmounted:
            a.run("umount", "docs")
        else:
            a.stop()
        assert mode(a.dir) == 0
        a.run(*last)
        assert (mode(a.dir), os.listxattr(a.dir)) == (0o2750, ["user.mine"]), last


@pytest.mark.machine
def an_unmounted_folder_stays_closed(make):
    user = with_folder(make)
    mount_as_earlier_versions_did(user)
    said = user.run("umount", "docs")
    assert "stays closed" in said and "Root still sees it empty" in said
    assert is_closed(user)
    user.stop()
    user.run("daemon", "start")
    assert is_closed(user)
    user.shell(said.split("run: ")[1])
    user.stop()
    assert not is_closed(user)


def a_mount_point_that_stays_open_is_named(make):
    a = make("alpha")
    a.create()
    a.stop()
    write(a.path("stray"), b"root can save this")
    os.chmod(a.dir, 0o755)
    assert "a mirror would delete its copies" in a.run("umount", "docs")


@pytest.mark.machine
def a_directory_that_cannot_be_protected(make):
    a = make("alpha", User)
    a.uid = 0
    os.chown(a.home, 0, 0)  # In a user's home, root's command would run as that user.
    os.makedirs("/run/disk")
    tmpfs("/run/disk")
    os.mkdir("/run/disk/docs")
    sh("mount", "-o", "remount,ro", "/run/disk")
    a.run("create", "docs", "/run/disk/docs")
    assert "cannot protect" in a.error and mounted("/run/disk/docs"), a.error


@pytest.mark.machine(systemd=True)
def a_logout_and_files_that_root_saves(make):
    user = make("user", Login)
    user.create()
    mount_as_earlier_versions_did(user)
    user.run("autostart", "on")
    user.log_out()
    assert is_closed(user)
    write(user.path("stray"), b"saved")
    os.chown(user.path("stray"), user.uid, user.uid)
    user.log_in()
    eventually(user.in_unit, what="the unit")
    user.run("mount", "docs")
    assert user.dir + ".unmounted-files" in user.error, user.error
    user.run("mount", "docs", "--adopt")
    assert user.shell("cat docs/stray") == "saved"
    user.log_out()
    assert is_closed(user)


@pytest.mark.machine
@pytest.mark.slow(5)
@pytest.mark.parametrize("program", ["rsync", "restic"])
def the_recipes_of_the_guide(make, program):
    """They run as root, whom no mode keeps out."""
    if not shutil.which(program):
        skip("no " + program)
    user = make("user", User)
    write("/etc/fuse.conf", b"user_allow_other\n")
    user.run("config", "set", "folder.docs.others", "yes")
    user.run("create", "docs", user.home + "/Documents")
    user.shell("printf text >Documents/f")
    tmpfs("/mnt")
    os.mkdir("/mnt/backup")
    user.environ.update(RESTIC_PASSWORD="secret", TMPDIR="/run")
    [recipe] = [line for line in RECIPES if program in line]

    def run(line):
        return subprocess.run(line, shell=True, env=user.environ,
                              stdout=subprocess.PIPE, timeout=PATIENCE, check=False)

    if program == "restic":
        run("restic -r /mnt/backup/restic init")
    assert run(recipe).returncode == 0
    for end in user.kill, lambda: sh("umount", "-l", user.home + "/Documents"):
        end()
        assert run(recipe).returncode != 0
    if program == "restic":
        assert run("restic -r /mnt/backup/restic dump latest f").stdout == b"text"
    else:
        assert read("/mnt/backup/mirror/f") == b"text"
