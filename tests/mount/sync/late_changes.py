# SPDX-License-Identifier: MIT
"""Backups and scanners notice changes that arrive late, and git does no extra work."""

import os
import subprocess

import pytest

from devices import eventually, pair, read, write
from git_workload import apart, git
from processes import grows


def times(device, *names):
    return [(st.st_mtime_ns, st.st_ctime_ns) for st in map(os.stat, map(device.path, names))]


@pytest.mark.slow(3)
def a_change_has_the_ctime_of_its_arrival(make):
    a, b = pair(make)
    changed = "edited", "mode", "d/new", "d", "set"
    for name in "d", "set":
        os.mkdir(a.path(name))
    for name in "edited", "mode", "same":
        write(a.path(name), b"old")
    with apart(a, b):
        for name in "edited", "d/new", "set/new":
            write(b.path(name), b"new")
        os.chmod(b.path("mode"), 0o600)
        os.utime(b.path("set"), (5, 5))
        eventually(lambda: not b.status()["files_unsealed"])
        os.mkdir(a.path("d/backup"))
        (mtime, backup), unchanged = times(a, "d", "same")
    for end in None, a.kill, a.stop:
        if end:
            end()
            a.unmount()
            a.start()
        assert all(ctime > backup for _, ctime in times(a, *changed))
        assert times(a, "d")[0][0] > mtime and times(a, "same") == [unchanged]
        for name in "edited", "d/new", "set":
            assert times(a, name)[0][0] == times(b, name)[0][0]
    os.utime(a.path("d"), ns=(mtime, mtime))
    assert times(a, "d")[0][0] == mtime


@pytest.mark.slow(3)
def git_status_downloads_and_rewrites_nothing(make):
    a, b = pair(make)
    os.makedirs(a.path("r/sub"))
    with apart(a, b):
        write(a.path("r/sub/large"), os.urandom(300000))
        # Setting the access time too would give the file a ctime of its own on this device.
        subprocess.check_call(["touch", "-m", "-d", "@5", a.path("r/sub/large")])
        git(a.path("r"), "init", "-q")
        git(a.path("r"), "add", ".")
        git(a.path("r"), "commit", "-qm", "first")
    a.run("keep", a.dir, "all")
    b.await_keeper()
    b.run("wait", "--copies", "1")
    b.run("evict", b.path("r/sub/large"))
    index = read(b.path("r/.git/index"))
    assert times(b, "r/sub/large", "r/sub") == times(a, "r/sub/large", "r/sub")
    assert times(b, "r/.git/index") > times(a, "r/.git/index")
    assert not git(b.path("r"), "status", "--porcelain")
    assert read(b.path("r/.git/index")) == index
    assert os.getxattr(b.path("r/sub/large"), "user.peerfs.state") == b"remote"


@pytest.mark.parametrize("arguments", ["r", "r/*", "$(find r ! -type d)"])
def tar_finds_late_changes_in_a_work_tree(make, arguments):
    def back_up():
        command = f"tar -g {b.home}/snapshot -cvf {b.home}/backup {arguments}"
        listed = subprocess.check_output(command, shell=True, cwd=b.dir, text=True)
        return sorted(name for name in listed.split() if not name.endswith("/"))

    a, b = pair(make)
    os.makedirs(a.path("r/.git"))
    changed = ["r/edited", "r/replaced"]
    for name in *changed, "r/same":
        write(a.path(name), b"old")
    os.mkdir(a.path("r/sub"))
    os.link(a.path("r/edited"), a.path("r/sub/link"))
    write(a.path("r/sub/other"), b"old")
    os.link(a.path("r/sub/other"), a.path("r/second"))
    changed += ["r/second", "r/sub/link", "r/sub/other", "r/sub/plain", "r/sub/void"]
    for name in "plain", "void":
        write(a.path("r/sub", name), b"old")
    with apart(a, b):
        write(a.path("r/sub/plain"), b"new")
        write(a.path("r/sub/void"), b"")
        write(a.path("r/second"), b"new")
        write(a.path("r/edited"), b"new")
        write(a.path("r/new"), b"new")
        os.rename(a.path("r/new"), a.path("r/replaced"))
        eventually(lambda: not a.status()["files_unsealed"])
        back_up()
    shown = times(b, *changed)  # the kernel now has them in its cache
    assert back_up() == changed
    assert times(b, *changed) == shown
    assert back_up() == []


def the_rule_for_tar_costs_other_programs_no_requests(make):
    a, b = pair(make)
    os.makedirs(a.path("r/.git"))
    with apart(a, b):
        for name in "r/open", "r/linked":
            write(a.path(name), b"text")
        os.link(a.path("r/linked"), a.path("r/link"))
    subprocess.check_output(["tar", "cf", "-", "r"], cwd=b.dir)
    pid, names = b.pid(), ["r/open", "r/link"] * 100
    with open(b.path("r/open"), "rb"):
        eventually(lambda: grows(pid, "syscr", lambda: times(b, *names)) < 50, what="cached times")


def tar_sees_one_ctime_while_it_reads_a_file(make):
    a, b = pair(make)
    os.makedirs(a.path("r/.git"))
    with apart(a, b):
        for name in "r/first", "r/second":
            write(a.path(name), os.urandom(300000))
    with subprocess.Popen(["tar", "cf", "-", "r/first"], cwd=b.dir,
                          stdout=subprocess.PIPE) as first:
        first.stdout.read(1)  # the full pipe stops it within the file
        subprocess.check_output(["tar", "cf", "-", "r/second"], cwd=b.dir)
        assert times(b, "r/first") == times(a, "r/first")
        first.stdout.read()
    assert first.returncode == 0
