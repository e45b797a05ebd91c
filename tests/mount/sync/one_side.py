# SPDX-License-Identifier: MIT
"""Saves without a change lose to work, and resolve keeps one side of a whole directory."""

import contextlib
import os
import random
import shlex
import shutil
import subprocess

import pytest

from daemons import await_versions
from devices import FULL, eventually, helper, pair, read, same, skip, tree, write
from git_workload import apart, git
from reports import conflict_paths
from saving import save_by_rename
from shifts import boot
from traces import Search, files_of


def change(dice, top):
    """Make one random change below a directory."""
    paths = sorted(os.path.join(top, path) for path in tree(top))
    dirs = [top] + [path for path in paths if os.path.isdir(path)]
    files = [path for path in paths if os.path.isfile(path)]
    new = os.path.join(dice.choice(dirs), dice.choice("abcdef"))
    old = dice.choice(files or [new])
    data = dice.randbytes(dice.choice((10, 2000)))
    call, *args = dice.choice((
        (write, new, data), (write, new, data), (write, old, data), (save_by_rename, old, data),
        (dice.choice((write, save_by_rename)), old, read(old) if files else b""),
        (os.mkdir, new), (os.mkdir, new), (os.unlink, old), (os.symlink, "nowhere/x", new),
        (os.rename, dice.choice(paths or [new]), new),
        (shutil.rmtree, dice.choice(dirs[1:] or [new]))))
    try:
        call(*args)
        print(call.__name__, *(arg if isinstance(arg, str) else arg[:4].hex() for arg in args))
    except OSError:
        pass


def directories(device):
    """Return the paths of all directories by their inode numbers."""
    return {os.stat(path).st_ino: os.path.relpath(path, device.dir)
            for path, _, _ in os.walk(device.dir)}


@pytest.mark.slow(3)
def whole_directory_is_as_one_side_had_it(make):
    a, b = pair(make)
    first = int(os.environ.get("SEED", "1"))
    count = int(os.environ.get("ROUNDS", "200" if FULL else "16"))
    seeds = *range(first, first + count), 271, 640  # these two reach rare cases
    dice = {f"d{seed}": random.Random(seed) for seed in seeds}
    had, wrong = {}, []
    for name, die in dice.items():
        os.mkdir(a.path(name))
        for _ in range(16):
            change(die, a.path(name))
    with apart(a, b):
        before = directories(a)
        for name, die in dice.items():
            print(name, "is apart")
            for _ in range(12):
                change(die, die.choice((a, b)).path(name))
            for d in a, b:
                write(d.path(name, d.name), b"last")
                had[name, d] = tree(d.path(name))
        removed = {before[ino] for ino in before.keys() - (directories(a) | directories(b))}

    def choose(name, side, *flags):
        die = dice[name]
        user = die.choice((a, b))
        keep = die.choice(("mine" if user is side else "theirs", side.name))
        user.run("resolve", user.path(name), "--whole", "--keep", keep, *flags, code=None)
        differ = tree(user.path(name)).items() ^ had[name, side].items()
        # A directory that both sides have removed may come back empty.
        differ = [(path, entry) for path, entry in differ if entry[1] is not None
                  or path in had[name, side] or f"{name}/{path}" not in removed
                  and entry in (had[name, a].get(path), had[name, b].get(path))]
        if user.code or differ:
            wrong.append(f"{name}, {user.name} keeps {keep}: {[*dict(differ)]} {user.error}")

    order = {name: die.sample((a, b), 2) for name, die in dice.items()}
    for turn in range(3):
        for name in dice:
            choose(name, order[name][turn % 2], *["--again"][:turn])
        assert not wrong, f"turn {turn}: " + "\n".join(wrong)
        for d in a, b:  # the trees can be equal before the last records arrive
            d.run("wait", "--pushed")
        same(a, b)
        assert not conflict_paths(a), (turn, conflict_paths(a))
        for name, die in dice.items():
            change(die, a.path(name))
        same(a, b)


@helper
def refuses(device, name, keep, reason, *flags):
    before = sorted(os.listdir(device.path(name)))
    device.run("resolve", device.path(name), "--whole", "--keep", keep, *flags, code=None)
    assert "nothing was changed: " + reason in device.error
    assert sorted(os.listdir(device.path(name))) == before


@pytest.mark.slow(3)
def a_side_that_missed_a_choice_loses_nothing(make):
    """beta leaves its work on a third device, and continues it while alpha resolves."""
    a, b = pair(make)
    nas = make("nas")
    nas.join(a.invite())
    os.mkdir(a.path("d"))

    def work(device, name):
        for file in name, "index":
            write(device.path("d", file), name.encode())

    work(a, "base")
    same(a, b, nas)
    a.run("pause")
    work(a, "dropped")
    work(b, "first")
    same(b, nas)
    b.run("pause")
    a.run("resume")
    same(a, nas)
    a.run("resolve", a.path("d"), "--whole", "--keep", "beta")
    work(b, "second")
    had = tree(b.path("d"))
    b.run("resume")
    same(a, b)
    refuses(a, "d", "beta", "it has changed since the sides met")
    a.run("resolve", a.path("d"), "--whole", "--keep", "beta", "--yes")
    assert tree(a.path("d")) == had
    nas.run("pause")
    with apart(a, b):  # a choice that both have seen is no obstacle
        work(a, "dropped")
        work(b, "third")
        had = tree(b.path("d"))
    a.run("resolve", a.path("d"), "--whole", "--keep", "beta")
    assert tree(a.path("d")) == had


@pytest.mark.slow(2)
def an_earlier_conflict_is_not_dropped(make):
    a, b = pair(make)
    cases = [(f"{save.__name__}-{x.name}", save, x)
             for save in (write, save_by_rename) for x in (a, b)]
    for top, *_ in cases:
        os.mkdir(a.path(top))
        write(a.path(top, "index"), b"base")
    with apart(a, b):
        for top, save, _ in cases:
            for d in a, b:
                save(d.path(top, "index"), d.name.encode())
    shown = {top: read(a.path(top, "index")) for top, *_ in cases}
    with apart(a, b):
        for top, save, editor in cases:
            save(editor.path(top, "index"), b"again")
            for d in a, b:
                write(d.path(top, d.name), b"work")
    for top, save, editor in cases:
        refuses(a, top, "alpha", "it has changed since the sides met")
        for side, flag in (a, "--yes"), (b, "--again"):
            a.run("resolve", a.path(top), "--whole", "--keep", side.name, flag)
            wanted = {"index": side.name.encode(), side.name: b"work"}
            if side is editor:  # its work ends where it built on the other side's index
                wanted = (wanted | {"index": b"again"} if shown[top] == wanted["index"]
                          else {"index": wanted["index"]})
            if save is save_by_rename and side.name not in wanted:
                wanted["index.new"] = b"again"  # it preceded the mixture
            assert {name: data for name, (_, data) in tree(a.path(top)).items()} == wanted, top


@helper
def with_keeper(make):
    a, b = pair(make)
    nas = make("nas")
    nas.run("join", a.invite(), nas.dir, "--keep")
    return a, b, nas


@contextlib.contextmanager
def before_a_missed_choice(a, b, nas):
    """Alpha is away during the block.  Then beta is, and alpha gets its work from the NAS."""
    same(a, b, nas)
    a.go_offline()
    yield
    await_versions(a)
    same(b, nas)
    nas.run("wait", "--pulled")
    b.go_offline()
    a.run("resume")
    same(a, nas)


def check_second_choice(a, b):
    """Keep alpha's side of d while beta works on, and then beta's side."""
    a.run("resolve", a.path("d"), "--whole", "--keep", "alpha")
    for name in "later", "beta":
        write(b.path("d", name), b"more")
    had = tree(b.path("d"))
    await_versions(b)
    b.run("resume")
    same(a, b)
    a.run("resolve", a.path("d"), "--whole", "--keep", "beta", "--yes")
    assert tree(a.path("d")) == had


def a_file_that_replaced_a_directory_comes_back(make):
    a, b, nas = with_keeper(make)
    os.makedirs(a.path("d/notes/old"))
    write(a.path("d/index"), b"base")
    with before_a_missed_choice(a, b, nas):
        shutil.rmtree(b.path("d/notes"))
        write(a.path("d/notes/draft"), b"alpha")
        write(b.path("d/notes"), b"beta")
        for d in a, b:
            write(d.path("d", d.name), b"work")
    check_second_choice(a, b)


@pytest.mark.parametrize("change", ["remove", "rename"])
def names_come_back_despite_equal_timestamps(make, change):
    """After a change from a clock that is ahead, both sides count on from its timestamp."""
    a, b, nas = with_keeper(make)
    os.mkdir(a.path("d"))
    for k in range(12):
        write(a.path(f"d/old{k}"), b"base")
    same(a, b, nas)
    boot(nas, 50)
    write(nas.path("stamp"), b"")
    with before_a_missed_choice(a, b, nas):
        for old in (a.path(f"d/old{k}") for k in range(12)):
            os.unlink(old) if change == "remove" else os.rename(old, old + ".moved")
        for k in range(3):
            write(b.path(f"d/file{k}"), b"work")
            os.symlink("index", b.path(f"d/link{k}"))
        for d in a, b:
            write(d.path("d", d.name), b"work")
    check_second_choice(a, b)


class SideDiffers(AssertionError):
    """resolve has not brought the chosen side back exactly."""


def work_after_a_missed_choice(make, seeds):
    """Play one history for each seed.  Beta's side must come back in each."""
    a, b, nas = with_keeper(make)
    dice = {f"d{seed}": random.Random(seed) for seed in seeds}

    def work(*devices):
        for name, die in dice.items():
            print(name, "works")
            for _ in range(10):
                change(die, die.choice(devices).path(name))
            for d in devices:
                write(d.path(name, d.name), die.randbytes(8))

    for name in dice:
        os.mkdir(a.path(name))
    work(a)
    with before_a_missed_choice(a, b, nas):
        work(a, b)
    for name, die in dice.items():
        print(name, "keeps", side := die.choice(("alpha", "beta")))
        a.run("resolve", a.path(name), "--whole", "--keep", side)
    work(b)
    had, wrong = {name: tree(b.path(name)) for name in dice}, []
    await_versions(b)  # A side consists of the versions that precede the meeting.
    b.run("resume")
    same(a, b)
    for name, die in dice.items():
        user = die.choice((a, b))
        user.run("resolve", user.path(name), "--whole", "--keep", "beta", "--yes", code=None)
        has = tree(user.path(name)).items()
        lost = [path for path, _ in had[name].items() - has]
        extra = [path for path, entry in has - had[name].items() if entry[1] is not None]
        if user.code or lost or extra:
            wrong.append(f"{name} on {user.name}: lost {lost}, extra {extra} {user.error}")
    if wrong:
        raise SideDiffers("\n".join(wrong))


@pytest.mark.slow(5)
@pytest.mark.racing
def random_work_after_a_missed_choice(make):
    first = int(os.environ.get("SEED", "1"))
    count = int(os.environ.get("ROUNDS", "100" if FULL else "2"))
    seeds = *range(first, first + count), 8, 14, 28, 41, 50, 52, 56, 66, 76, 81, 92, 111, 313, 352
    work_after_a_missed_choice(make, seeds)


@pytest.mark.parametrize("seed", [247, 314])
def known_faults_after_a_missed_choice(make, seed):
    work_after_a_missed_choice(make, [seed])


@helper
def two_sides(a, b, count):
    """Give the directory d two sides, with contested and exclusive files, and return them."""
    os.mkdir(a.path("d"))
    for k in range(count):
        write(a.path("d", f"both{k}"), b"base")
    with apart(a, b):
        for d in a, b:
            for k in range(count):
                (write, save_by_rename)[k % 2](d.path("d", f"both{k}"), d.name.encode())
                write(d.path("d", f"{d.name}{k}"), b"work")
        return {d: tree(d.path("d")) for d in (a, b)}


@pytest.mark.slow(3)
@pytest.mark.parametrize("first", ["alpha", "beta", "files"])
def a_device_that_left_with_the_conflict_gets_its_side(make, first):
    a, b = pair(make)
    had = two_sides(a, b, 2)[b]
    with apart(a, b):
        a.run("resolve", a.path("d"),
              *(["--all", "--keep", "beta"] if first == "files" else ["--whole", "--keep", first]))
        write(a.path("d/dropped"), b"later")
        for name in "beta0", "new":
            write(b.path("d", name), b"later")
            had[name] = tree(b.path("d"))[name]
    a.run("resolve", a.path("d"), "--whole", "--keep", "beta", "--yes")
    has = tree(a.path("d"))
    if first == "files":  # alpha has accepted the mixture
        del has["alpha0"], has["alpha1"]
    assert has == had


@helper
def start_keeping(device):
    return subprocess.Popen([device.program, "resolve", device.path("d"), "--whole", "--keep",
                             "mine"], env=device.environ, text=True, stderr=subprocess.PIPE)


@pytest.mark.slow(4)
@pytest.mark.parametrize("accident", ["crash", "save"])
def an_interrupted_choice_can_be_finished(make, accident):
    """The command removes files in reverse order.  It is rarely done before the accident."""
    a, b = pair(make)
    had, pid = two_sides(a, b, 100)[a], a.pid()
    last = a.path("d", max(os.listdir(a.path("d"))))
    inode = os.stat(last).st_ino
    with start_keeping(a) as command:
        with contextlib.suppress(FileNotFoundError):
            while command.poll() is None and os.stat(last).st_ino == inode:
                os.sched_yield()
        if accident == "crash":
            a.kill(pid)
            a.unmount()
            a.start()
        else:
            write(a.path("d/both98"), b"saved")
        print(command.communicate()[1], command.returncode)
    if accident == "save":
        assert read(a.path("d/both98")) == b"saved"
    same(a, b)
    refuses(a, "d", "mine", "a side was already chosen. To finish")
    a.run("resolve", a.path("d"), "--whole", "--keep", "mine", "--again")
    same(a, b)
    assert tree(b.path("d")) == had and not conflict_paths(a)


@pytest.mark.slow(4)
@pytest.mark.racing
def opposite_choices_at_once_leave_no_silent_mixture(make):
    a, b = pair(make)
    had = two_sides(a, b, 50)
    errors = [command.communicate()[1] for command in [start_keeping(d) for d in (a, b)]]
    print(errors)
    same(a, b)
    has = tree(a.path("d")).items()
    assert any(side.items() <= has for side in had.values()) or "--again to finish" in str(errors)
    a.run("resolve", a.path("d"), "--whole", "--keep", "beta", "--again")
    same(a, b)
    assert tree(b.path("d")) == had[b]


def whole_directory_refuses_and_is_restorable(make):
    a, b = pair(make)
    names = "edited", "removed", "open"
    for name in names:
        os.mkdir(a.path(name))
        write(a.path(name, "old"), b"old")
    with apart(a, b):
        for name in names:
            for d in a, b:
                write(d.path(name, "both"), d.name.encode())
                write(d.path(name, d.name), d.name.encode())
    write(b.path("edited", "old"), b"later")
    os.unlink(a.path("removed", "old"))
    same(a, b)
    for d in a, b:
        refuses(d, "edited", "alpha", "it has changed since")
        refuses(d, "removed", "beta", "it has changed since")
    refuses(a, "open", "both", "--keep does not name")
    with open(a.path("open", "beta"), "ab"):
        refuses(a, "open", "mine", "a file in it is being written")
    same(a, b)
    refuses(a, "open", "mine", "the history has no earlier --whole", "--again")
    changed = 2 + (read(a.path("open", "both")) == b"beta")
    assert a.json("resolve", a.path("open"), "--whole", "--keep", "mine")["directories"] == [
        {"path": a.path("open"), "changed": changed, "other": "beta"}]
    assert sorted(os.listdir(a.path("open"))) == ["alpha", "both", "old"]
    a.run("restore", a.path("open", "beta"))
    assert read(a.path("open", "beta")) == b"beta"
    refuses(a, "open", "theirs", "a side was already chosen")
    write(a.path("open", "later"), b"later")
    same(a, b)
    a.run("resolve", a.path("open"), "--whole", "--again", "--keep", "theirs")
    assert sorted(os.listdir(a.path("open"))) == ["beta", "both", "old"]
    a.run("restore", a.path("open", "later"))
    assert read(a.path("open", "later")) == b"later"


@pytest.mark.slow(3)
def damaged_listings_change_nothing(make):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    with apart(a, b):
        for d in a, b:
            write(d.path("d", d.name), b"work")
    a.run("resolve", a.path("d"), "--whole", "--keep", "mine")
    path = a.path("d", ".peerfs-sides")
    a.run("restore", path)
    good = read(path)
    for bad in (good[:20], *(good.replace(b"/beta", name)
                             for name in (b"/../x", b"xbeta", b"/////", b"/b\0ta", b"/beta1"))):
        write(path, bad)
        same(a, b)
        refuses(a, "d", "theirs", "", "--again")


@pytest.mark.slow(5)
def a_purge_erases_the_listings_above_a_name(make):
    a, b = pair(make)
    name = "hush-5e1f07c9ab"
    search = Search(a, name.encode())
    for top in "d", "other":
        os.makedirs(a.path(top, "sub"))
    with apart(a, b):
        write(b.path("d/sub", name), b"text")
        for d in a, b:
            for top in "d", "other":
                write(d.path(top, d.name), b"work")
    a.run("resolve", a.path("d"), a.path("other"), "--whole", "--keep", "mine")
    same(a, b)
    a.run("purge", a.path("d/alpha"), "--dry-run", code=10)  # no name has ended there
    said = a.run("purge", a.path("d/sub", name), "--yes")
    assert not search.find(files_of(a) | files_of(b))
    assert "d/.peerfs-sides" in said, said
    a.run("resolve", a.path("other"), "--whole", "--again", "--keep", "theirs")


def whole_directory_says_why_it_has_no_sides(make):
    a, b = pair(make)
    os.mkdir(a.path("calm"))
    git(a.dir, "init", "-q", "r")
    git(a.path("r"), "commit", "--allow-empty", "-qm", "base")
    with apart(a, b):
        for d in a, b:
            git(d.path("r"), "commit", "--allow-empty", "-qm", d.name)
    refuses(a, "calm", "mine", "it has no conflicts")
    refuses(a, "r", "mine", "it has a git repository")
    a.run("resolve", a.path("r"), "--all", "--keep", "mine")
    assert not conflict_paths(a)


@pytest.mark.slow(3)
def whole_directory_needs_all_versions(make):
    a, b = pair(make)
    os.mkdir(a.path("d"))
    same(a, b)
    b.run("pause")
    for d in a, b:
        write(d.path("d", d.name), os.urandom(200000))
        eventually(lambda d=d: not d.status()["files_unsealed"], what="the version")
    b.run("resume")
    eventually(lambda: os.path.getsize(b.path("d", "alpha")) == 200000 and b.settled())
    b.run("pause")
    refuses(b, "d", "theirs", "no connected computer has")


@pytest.mark.slow(5)
@pytest.mark.parametrize("flag", ["--all", "--whole"])
@pytest.mark.full
def mercurial_is_resolved_as_a_whole(make, flag):
    """Looking at the damage first does not count as a change."""
    if not shutil.which("hg"):
        skip("needs hg")
    a, b = pair(make)

    def hg(device, *args, check=True):
        return subprocess.run(["hg", "--cwd", device.dir, *args], check=check, text=True,
                              env=dict(os.environ, HGUSER="t"), stdout=subprocess.PIPE).stdout

    hg(a, "init")
    write(a.path("base"), b"base")
    hg(a, "commit", "-qAm", "base")
    with apart(a, b):
        for d in a, b:
            write(d.path(d.name), b"work")
            hg(d, "commit", "-qAm", d.name)
    hg(b, "summary", check=False)
    same(a, b)
    hints = b.run("conflicts")
    assert hints.count(f"resolve {b.dir} --whole") == 1 and "To resolve one" not in hints
    said = b.run("resolve", b.dir, flag, "--keep", "theirs")
    hg(b, "verify")
    assert hg(b, "log", "-r", "::.", "-T", "{desc} ") == "base alpha "
    assert not conflict_paths(b)
    for user, side, other in (a, "beta", "alpha"), (b, "alpha", "beta"):
        same(a, b)
        user.stop()
        user.start()
        same(a, b)
        command = said.split("To switch sides, run: peerfs ")[1]
        said = user.run(*shlex.split(command.replace((b if user is a else a).dir, user.dir)))
        hg(user, "verify")
        assert hg(user, "log", "-T", "{desc} ") == side + " base "
        assert hg(user, "status") == ("" if flag == "--whole" else f"? {other}\n")


@pytest.mark.slow(5)
def large_directory_switches_sides_on_the_other_device(make):
    """Neither the listing, of over a megabyte, nor the contents travel with the changes."""
    a, b = pair(make)
    deep = a.path("d", *["x" * 250] * 12)
    os.makedirs(deep)
    for k in range(200):
        write(f"{deep}/{k}", b"")
    with apart(a, b):
        for d in a, b:
            write(d.path("d", "both"), os.urandom(300000))
        had = tree(b.path("d"))
    a.run("resolve", a.path("d"), "--whole", "--keep", "mine")
    same(a, b)
    b.run("resolve", b.path("d"), "--whole", "--again", "--keep", "mine")
    same(a, b)
    assert tree(a.path("d")) == had
