# SPDX-License-Identifier: MIT
"""Recently used files stay readable offline, and unread edits survive a save."""

import errno
import os
import re
import shutil
import subprocess
import time

import pytest

import hangs
from daemons import sync
from devices import PATIENCE, eventually, helper, pair, read, same, skip, write
from findings import apply_fix, expect_problem
from saving import save_by_rename, save_with_backup
from webpage import Server

pytestmark = pytest.mark.devices
SIZE = 30000  # too large to travel inside a record


def is_local(device, name):
    return os.getxattr(device.path(name), "user.peerfs.state") == b"local"


def problems(device):
    return [problem["text"] for problem in device.status()["problems"]]


def fails_to_read(fd, size, offset):
    try:
        os.pread(fd, size, offset)
    except OSError as e:
        return e.errno == errno.EHOSTUNREACH
    return False


@helper
def outdated(make, names):
    """Return two devices and the first contents of some files.

    The second device has those contents and is offline.  It knows that the first has changed each
    file since, by rename if the name ends in "r".  The calling process has not seen them there.
    """
    a, b = pair(make, working_set="0")
    first = {name: os.urandom(SIZE) for name in names}
    for name, data in first.items():
        os.makedirs(os.path.dirname(b.path(name)), exist_ok=True)
        subprocess.run(["sh", "-c", 'cat >"$0"', b.path(name)], input=data, check=True)
    sync(b, a)
    for name in names:
        write(a.path(name), os.urandom(SIZE))
        (save_by_rename if name.endswith("r") else write)(a.path(name), os.urandom(SIZE))
    sync(a, b)
    b.run("pause")
    return a, b, first


@pytest.mark.full
def a_file_that_is_rewritten_all_day_is_not_downloaded_all_day(make):
    """test_working_set.c shows the rule with a smaller limit."""
    node, laptop = pair(make)
    write(node.path("model.pt"), os.urandom(SIZE))
    sync(node, laptop)
    read(laptop.path("model.pt"))
    for mib in 520, 520, 1:
        save_by_rename(node.path("model.pt"), os.urandom(mib << 20))
        sync(node, laptop)
        assert is_local(laptop, "model.pt") == (mib > 1)
    problem = expect_problem(laptop, "rewritten", notifications=False)
    assert problem["text"].endswith("not downloaded yet: model.pt")
    assert laptop.status()["ready"]["state"] == "quiet"
    with Server(laptop) as server:
        assert server.call("overview")["headline"]["tone"] != "good"
    apply_fix(laptop, problem["fixes"][0])
    assert is_local(laptop, "model.pt") and laptop.status()["ready"]["state"] == "ready"
    assert laptop.status()["rewritten_files"] == []


def used_files_follow_changes(make):
    """So do the files beside them.  This also holds after a crash that loses the index."""
    a, b = pair(make)
    store = b.status()["store"]
    a.run("keep", "docs", "all")
    names = ["read", "other/indexed", "evicted", "other/unused", "beside"]
    os.mkdir(a.path("other"))
    for name in names:
        write(a.path(name), os.urandom(SIZE))
    save_by_rename(b.path("written"), os.urandom(SIZE))
    sync(a, b)
    sync(b, a)
    read(b.path("read"))
    read(b.path("evicted"))
    hangs.cat_as(b, "tumblerd", b.path("other/indexed"))
    b.run("wait", "--copies", "1")
    b.run("evict", b.path("evicted"))
    names.append("written")
    for step, change in enumerate((write, save_by_rename, save_by_rename, write)):
        if step == 2:
            b.kill()
            b.unmount()
            shutil.rmtree(os.path.join(store, "index"))
            b.start()
        for name in names:
            change(a.path(name), os.urandom(SIZE))
        sync(a, b)
        assert [name for name in names if is_local(b, name)] == ["read", "beside", "written"]
    b.run("pause")
    for name in "read", "written":
        assert read(b.path(name)) == read(a.path(name))


def a_search_does_not_make_every_directory_a_used_one(make):
    """It starts a process for each file.  Of such a run, 32 directories count."""
    a, b = pair(make)
    directories = [f"{number:02}" for number in range(40)]
    for directory in directories:
        os.mkdir(a.path(directory))
        write(a.path(f"{directory}/old"), b"old")
    sync(a, b)
    for directory in directories:
        subprocess.run(["cat", b.path(f"{directory}/old")], check=True, stdout=subprocess.DEVNULL)
    for directory in directories:
        write(a.path(f"{directory}/new"), os.urandom(2000))
    sync(a, b)
    assert [name for name in directories if is_local(b, f"{name}/new")] == directories[:32]


def space_is_made_from_unused_files(make):
    """A full cache gives up other files.  A file that cannot fit is reported, and not fetched."""
    a, b = pair(make, cache_size="2M")
    a.run("keep", "docs", "all")
    write(a.path("unused"), os.urandom(1700 << 10))
    write(b.path("used"), b"small")
    sync(a, b)
    sync(b, a)
    b.run("fetch", b.path("unused"))
    b.run("wait", "--copies", "1")
    write(a.path("used"), os.urandom(600 << 10))
    sync(a, b)
    assert is_local(b, "used") and not is_local(b, "unused")
    fetched = hangs.fetched(b)
    write(a.path("used"), os.urandom(3 << 20))
    sync(a, b)
    assert b.status()["working_set_no_space"] == 1 and hangs.fetched(b) == fetched
    assert any("do not fit" in text for text in problems(b))
    b.run("config", "set", "folder.docs.cache_size", "100M")
    eventually(lambda: is_local(b, "used"), what="the download into a larger cache")
    assert b.status()["working_set_no_space"] == 0


def downloads_respect_keep_free(make):
    a, b = pair(make)
    write(b.path("used"), b"small")
    sync(b, a)
    b.run("config", "set", "folder.docs.keep_free", "1000T")
    fetched = hangs.fetched(b)
    write(a.path("used"), os.urandom(SIZE))
    sync(a, b)
    assert b.status()["working_set_no_space"] == 1 and hangs.fetched(b) == fetched
    b.run("config", "set", "folder.docs.keep_free", "1M")
    eventually(lambda: is_local(b, "used"), what="the download with enough free space")


def git(directory, *args):
    return subprocess.run(["git", "-c", "user.name=n", "-c", "user.email=n@example.org", *args],
                          cwd=directory, env={"PATH": os.environ["PATH"]}, check=True,
                          stdout=subprocess.PIPE, text=True, timeout=PATIENCE).stdout


def a_repository_is_one_file(make):
    if not shutil.which("git"):
        skip("needs git")
    a, b = pair(make)
    git(a.dir, "init", "-q", "--template=", "work")
    git(a.dir, "init", "-q", "--template=", "--bare", "bare.git")

    def commit(device, message):
        write(device.path("work", "data"), os.urandom(SIZE))
        git(device.path("work"), "add", ".")
        git(device.path("work"), "commit", "-qm", message)
        git(device.path("work"), "push", "-q", "../bare.git", "HEAD")

    commit(a, "one")
    sync(a, b)
    for name in "work/.git/HEAD", "work/data", "bare.git/HEAD":
        read(b.path(name))
    commit(a, "two")
    git(a.path("work"), "gc", "-q")
    commit(a, "three")
    sync(a, b)
    b.run("pause")
    assert git(b.path("work"), "status", "--short") == ""
    commit(b, "four")
    for name in "work", "bare.git":
        assert git(b.path(name), "log", "--format=%s").split() == ["four", "three", "two", "one"]
        git(b.path(name), "fsck")


def git_works_offline_with_new_files_of_another_device(make):
    if not shutil.which("git"):
        skip("needs git")
    a, b = pair(make)
    for name in "used", "unused":
        git(a.dir, "init", "-q", "--template=", name)
    sync(a, b)
    read(b.path("used/.git/HEAD"))
    wanted = {"used/new.c": True, "used/src/deep.c": True, "used/model": False,
              "unused/new.c": False}
    os.mkdir(a.path("used/src"))
    for name in wanted:
        write(a.path(name), os.urandom((1 << 20) + 1 if name == "used/model" else SIZE))
    git(a.path("used"), "add", "new.c", "src")
    git(a.path("used"), "commit", "-qm", "one")
    sync(a, b)
    b.run("pause")
    assert {name: is_local(b, name) for name in wanted} == wanted
    assert git(b.path("used"), "status", "--short") == "?? model\n"


def the_older_version_is_one_command_away(make):
    names = ["it's a $dir/a \"b\"\n*", "saved by the editor"]
    _, b, first = outdated(make, names)
    for name in names:
        with pytest.raises(OSError, match=os.strerror(errno.EHOSTUNREACH)):
            read(b.path(name))
        command = re.search("To open it, run: (.*)", b.run("why", b.path(name)))[1]
        eventually(lambda c=command: f"To open it, run: {c}\n" in b.log_text(), what="the log")
        out = os.path.join(b.home, "out")
        os.mkdir(out)
        path = os.path.dirname(b.program) + ":" + os.environ["PATH"]
        subprocess.run(["bash", "-c", command], env=dict(b.environ, TMPDIR=out, PATH=path),
                       check=True, timeout=PATIENCE)
        directory, = os.listdir(out)
        assert read(os.path.join(out, directory, os.path.basename(name))) == first[name]
        shutil.rmtree(out)


def save_in_place(path, data):
    """As vim does with backupcopy=yes: write, and truncate afterwards."""
    with open(path, "r+b", buffering=0) as f:
        f.write(data)
        f.truncate()


def copies_of(device, name):
    return [other for other in os.listdir(device.dir) if other.startswith(name + " (conflict ")]


def an_unread_version_becomes_a_conflict_copy(make):
    ways = {way.__name__ + end: way
            for way in (save_by_rename, write, save_with_backup, save_in_place)
            for end in ("-w", "-r")}
    a, b, first = outdated(make, [*ways, "removed", "restored", "r/.git/index"])
    theirs = {name: read(a.path(name)) for name in ways}
    for name, way in ways.items():
        way(b.path(name), b"first save" * 200)
        way(b.path(name), first[name] + b"mine")
    os.unlink(b.path("removed"))
    b.run("restore", b.path("restored"), code=6)  # the previous version is not here either
    stored = next(v for v in b.json("versions", b.path("restored"))["versions"]
                  if v["size"] == SIZE and v.get("local") == SIZE)
    ms = stored["written_ms"] + 1
    at = time.strftime("%Y-%m-%dT%H:%M:%S", time.gmtime(ms // 1000)) + f".{ms % 1000:03}Z"
    b.run("restore", b.path("restored"), "--at", at)
    assert read(b.path("restored")) == first["restored"]
    save_by_rename(b.path("r/.git/index"), b"new")
    b.run("resume")
    sync(b, a)
    same(a, b)
    for name in ways:
        copy, = copies_of(b, name)
        assert "(conflict alpha " in copy and os.stat(b.path(copy)).st_nlink == 1
        assert read(a.path(name)) == first[name] + b"mine" and read(a.path(copy)) == theirs[name]
    assert len(os.listdir(a.dir)) == 2 * len(ways) + 2 and os.listdir(a.path("r/.git")) == ["index"]
    assert a.status()["conflicts"] == len(ways)
    for name in ways:
        keeps_mine = name.endswith("-w")
        b.run("resolve", b.path(name), "--keep", "mine" if keeps_mine else "theirs")
        assert read(b.path(name)) == (first[name] + b"mine" if keeps_mine else theirs[name])
        assert not copies_of(b, name)


def no_copy_while_connected_or_without_an_older_version(make):
    ways = {way.__name__: way for way in (save_by_rename, write, save_with_backup)}
    a, b, _ = outdated(make, ways)
    b.run("resume")
    for name in ways:
        write(a.path("new-" + name), os.urandom(SIZE))
    sync(a, b)
    for name, way in ways.items():
        assert not is_local(b, name)
        way(b.path(name), b"mine")
    sync(b, a)
    b.run("pause")
    for name, way in ways.items():
        way(b.path("new-" + name), b"mine")
    b.run("resume")
    sync(b, a)
    assert [data for _, data in same(a, b).values()] == [b"mine"] * 2 * len(ways)


def appended_bytes_can_be_read_back(make):
    a, b = pair(make)
    sizes = {"small": 5000, "large": 200000, "same handle": 5000}
    for name, size in sizes.items():
        write(a.path(name), os.urandom(size))
    sync(a, b)
    b.run("pause")
    line = b"my new line\n"
    for name in "small", "large":
        with open(b.path(name), "ab") as f:
            f.write(line)
        assert subprocess.check_output(["tail", "-c", str(len(line)), b.path(name)]) == line
    with open(b.path("large"), "rb") as f:
        assert os.pread(f.fileno(), 4096, sizes["large"]) == line
        assert fails_to_read(f.fileno(), 5, sizes["large"] - 1)
    with open(b.path("same handle"), "a+b", buffering=0) as f:
        f.write(line)
        if tuple(map(int, re.findall(r"\d+", os.uname().release)[:2])) >= (6, 6):
            assert os.pread(f.fileno(), len(line), sizes["same handle"]) == line
    before = {name: read(a.path(name)) for name in sizes}
    b.run("resume")
    sync(b, a)
    for name in sizes:
        assert read(a.path(name)) == read(b.path(name)) == before[name] + line
