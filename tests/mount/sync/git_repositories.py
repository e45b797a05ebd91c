# SPDX-License-Identifier: MIT
"""A repository that devices change while apart stays usable and loses no tip."""

import contextlib
import os
import re
import subprocess
import tempfile

import pytest

from devices import eventually, helper, pair, same, write
from git_workload import apart
from reports import conflicts

pytestmark = pytest.mark.devices
ENVIRON = dict(os.environ, GIT_CONFIG_GLOBAL="/dev/null", GIT_CONFIG_NOSYSTEM="1",
               GIT_AUTHOR_NAME="t", GIT_AUTHOR_EMAIL="t@example.invalid",
               GIT_COMMITTER_NAME="t", GIT_COMMITTER_EMAIL="t@example.invalid")


def git(repo, *args, typed=""):
    """Run git, which must neither fail nor complain."""
    p = subprocess.run(["git", "-C", repo, *args], env=ENVIRON, text=True, input=typed,
                       capture_output=True, check=False)
    assert p.returncode == 0 and not re.search("error|fatal|bad ", p.stderr), (args, p.stderr)
    return p.stdout.strip()


def commit(repo, name):
    write(os.path.join(repo, name), name.encode())
    git(repo, "add", name)
    git(repo, "commit", "-qm", name)
    return git(repo, "rev-parse", "HEAD")


def advance(repo, branch, parent="main"):
    """Commit on a branch without a work tree."""
    oid = git(repo, "commit-tree", "-p", parent, "-m", repo + branch, parent + "^{tree}")
    git(repo, "update-ref", "refs/heads/" + branch, oid)
    return oid


def refs(repo):
    lines = git(repo, "for-each-ref", "--format=%(refname:short) %(objectname)").splitlines()
    return dict(line.split() for line in lines)


def aside(name, device, oid):
    return f"{name}.conflict-{device}-{oid[:8]}"


def init(device, name, *options):
    git(device.dir, "init", "-q", "--template=", "-b", "main", *options, name)
    return device.path(name)


def init_bare(device, name):
    repo = init(device, name, "--bare")
    git(repo, "update-ref", "refs/heads/main",
        git(repo, "commit-tree", "-m", "base", git(repo, "mktree")))
    return repo


def add_tags(repo):
    """Make packed-refs too large to travel in its record."""
    git(repo, "update-ref", "--stdin",
        typed="".join(f"create refs/tags/t{n} main\n" for n in range(20)))


def branches(repo):
    return {name: oid for name, oid in refs(repo).items() if not re.fullmatch(r"t\d+", name)}


def check_usable(repo):
    git(repo, "fsck")
    git(repo, "log", "--all", "--oneline")
    with tempfile.TemporaryDirectory() as clone:
        git(clone, "clone", "-q", repo, ".")
        git(repo, "fetch", "-q", clone, "refs/remotes/origin/*:refs/fetched/*", "--dry-run")
    git(repo, "gc", "-q", "--prune=now")
    git(repo, "fsck")


def expect(repo, want):
    """Wait for these branches.  A large packed-refs is merged after its download."""
    with contextlib.suppress(AssertionError):
        eventually(lambda: branches(repo) == want)
    assert branches(repo) == want


@helper
def diverged(a, b, *options):
    """Commit to main in the repository r on both devices.  Return the two commits."""
    commit(init(a, "r", *options), "base")
    with apart(a, b):
        tips = commit(a.path("r"), "from-a"), commit(b.path("r"), "from-b")
    return tips


def both_commit(make):
    """The losing tip is a branch with a reflog, whatever the device's name and the hash."""
    a, b = make("alpha"), make("beta")
    a.run("config", "set", "device.name", "a b~^:?*[..@{.lock")
    a.create()
    b.join(a.invite())
    of_a, of_b = diverged(a, b, "--object-format=sha256")
    copy = aside("main", "a_b" + "_" * 11 + "lock", of_a)
    assert refs(a.path("r")) == {"main": of_b, copy: of_a}
    assert "from-a" in git(b.path("r"), "reflog", copy)
    check_usable(b.path("r"))
    assert refs(b.path("r")) == {"main": of_b, copy: of_a}


def one_side_packs(make):
    """A loose ref does not shadow a tip that the other side packed, in a small or a large file."""
    a, b = pair(make)
    names = ["small.git", "large"]
    for name in names:
        init_bare(a, name)
        for branch in "both", "only-b":
            git(a.path(name), "branch", branch)
    add_tags(a.path("large"))
    want = {}
    with apart(a, b):
        for name in names:
            of_a, of_b = advance(a.path(name), "both"), advance(b.path(name), "both")
            want[name] = {"main": refs(a.path(name))["main"], "both": of_b,
                          aside("both", "alpha", of_a): of_a,
                          "only-b": advance(b.path(name), "only-b")}
            git(a.path(name), "gc", "-q")
    for name in names:
        expect(a.path(name), want[name])
        check_usable(a.path(name))
        assert branches(a.path(name)) == want[name]


def both_sides_pack(make):
    """Two packed-refs files merge ref by ref."""
    a, b = pair(make)
    ra, rb = init_bare(a, "r"), b.path("r")
    add_tags(ra)
    for branch in "both", "only-a", "only-b", "deleted-b":
        git(ra, "branch", branch)
    git(ra, "gc", "-q")
    with apart(a, b):
        of_a = advance(ra, "both")
        want = {"main": refs(ra)["main"], aside("both", "alpha", of_a): of_a,
                "both": advance(rb, "both"), "only-a": advance(ra, "only-a"),
                "only-b": advance(rb, "only-b"), "new/a": advance(ra, "new/a")}
        git(rb, "branch", "-D", "deleted-b")
        git(ra, "gc", "-q")
        git(rb, "gc", "-q")
    expect(rb, want)
    assert not [path for path in same(a, b) if "(conflict" in path]
    check_usable(rb)


def packing_loses_to_a_deletion(make):
    """The winning packed-refs lacks refs that were still loose on its device."""
    a, b = pair(make)
    ra, rb = init_bare(a, "r"), b.path("r")
    git(ra, "branch", "old")
    git(ra, "pack-refs", "--all")
    want = {"topic": advance(ra, "topic"), "main": advance(ra, "main")}
    with apart(a, b):
        git(ra, "pack-refs", "--all")
        git(rb, "branch", "-D", "old")
    assert refs(ra) == want
    assert not conflicts(a)


def a_deletion_loses(make):
    """A ref that the winning packed-refs brings back has its tip, not an older packed value."""
    a, b = pair(make)
    ra, rb = init_bare(a, "r"), b.path("r")
    names = ["deleted", "advanced", "packed"]
    for branch in *names, "other":
        git(ra, "branch", branch)
    git(ra, "pack-refs", "--all")
    want = {branch: advance(ra, branch) for branch in names} | {"main": refs(ra)["main"]}
    with apart(a, b):
        advance(ra, "advanced", "advanced")
        git(ra, "branch", "-D", "deleted", "advanced")
        git(ra, "pack-refs", "--all")
        git(ra, "branch", "-D", "packed")
        git(ra, "gc", "-q", "--prune=now")
        git(rb, "branch", "-D", "other")
    found = refs(ra)
    assert {branch: found.get(branch) for branch in want} == want
    check_usable(ra)


def directory_is_named_after_the_tip(make):
    """A directory of refs that is moved aside names the device that committed, not its creator."""
    a, b = pair(make)
    ra, rb = init_bare(a, "r"), b.path("r")
    advance(ra, "f/a")
    with apart(a, b):
        git(ra, "branch", "-D", "f/a")
        advance(ra, "f")
        git(ra, "pack-refs", "--all")
        tip = advance(rb, "f/a", "f/a")
    name, = (name for name, oid in refs(ra).items() if oid == tip)
    assert re.fullmatch(r"f\.conflict-beta-\w{8}/a", name)


def ref_against_directory(make):
    """The branches x and x/y both survive, loose or packed."""
    a, b = pair(make)
    ra, rb = init(a, "r"), b.path("r")
    commit(ra, "base")
    with apart(a, b):
        tips = [advance(ra, "p"), advance(ra, "q/y")]
        git(ra, "pack-refs", "--all")
        tips += [advance(ra, "x"), advance(rb, "x/y"), advance(rb, "p/y"), advance(rb, "q")]
    assert set(tips) <= set(refs(rb).values())
    for branch in "p", "q/y", "x/y":  # no reflog is in the way
        tips.append(advance(rb, branch, branch))
    check_usable(rb)


@pytest.mark.full
def detached_head_and_stash(make):
    """Detached commits get branches, also in a linked worktree, and both stashes stay lists."""
    a, b = pair(make)
    commit(init(a, "r"), "base")
    git(a.path("r"), "worktree", "add", "-q", "--detach", "../w")
    write(a.path("w", ".git"), b"gitdir: ../r/.git/worktrees/w\n")
    tips, stashes = {}, {}
    with apart(a, b):
        for d in a, b:
            tips[d.name] = commit(d.path("w"), d.name)
            for text in b"older", b"newer":
                write(d.path("r", "base"), text + d.name.encode())
                git(d.path("r"), "stash", "-q")
            stashes[d.name] = git(d.path("r"), "rev-parse", "stash@{0}", "stash@{1}").split()
    found = refs(b.path("r"))
    for name, oid in tips.items():
        assert found[aside("HEAD", name, oid)] == oid
    copy = aside("stash", "beta", stashes["beta"][0])
    assert git(b.path("r"), "rev-parse", copy + "@{1}") == stashes["beta"][1]
    check_usable(b.path("r"))


def gc_prunes_what_the_other_uses(make):
    """Packed and loose objects come back, and the next gc can remove the unreachable ones."""
    a, b = pair(make)
    ra, rb = init_bare(a, "r"), b.path("r")
    advance(ra, "packed")
    git(ra, "gc", "-q")
    loose = advance(ra, "loose", "packed")
    tagged = f"{ra}/objects/{loose[:2]}/{loose[2:]}"
    os.chmod(tagged, 0o644)
    os.setxattr(tagged, "user.tag", b"kept")
    unused = advance(ra, "unused")
    with apart(a, b):
        git(ra, "branch", "-D", "packed", "loose", "unused")
        git(ra, "gc", "-q", "--prune=now")
        tip = advance(rb, "loose", "loose")
        git(rb, "multi-pack-index", "write")
    assert refs(ra)["loose"] == tip
    assert os.getxattr(tagged, "user.tag") == b"kept"
    assert not conflicts(a)
    check_usable(ra)
    assert f"r/objects/{unused[:2]}/{unused[2:]}" not in same(a, b)


def equal_objects_are_no_conflict(make):
    """Both sides write one object, with different compression."""
    a, b = pair(make)
    init_bare(a, "r")
    with apart(a, b):
        for d, level in (a, 0), (b, 9):
            git(d.path("r"), "-c", f"core.compression={level}", "hash-object", "-w", "--stdin",
                typed="x" * 100)
            git(d.path("r"), "hash-object", "-w", "--stdin", typed="equal")
    assert not conflicts(a)
    check_usable(a.path("r"))


def listed_as_one_and_resolved(make):
    """conflicts shows both tips.  Keeping one side names the tip that it drops."""
    a, b = pair(make)
    of_a, of_b = diverged(a, b)
    copy = "refs/heads/" + aside("main", "alpha", of_a)
    c, = conflicts(a)
    assert (c["path"], c["kind"], c["needs_repair"]) == ("/r/.git", "git", False)
    assert (c["device"], c["with"]["device"]) == ("alpha", "beta")
    assert [(t["ref"], t["commit"], t["device"]) for t in c["tips"]] == [
        ("refs/heads/main", of_b, "beta"), (copy, of_a, "alpha")]
    assert a.status()["conflicts"] == 1
    text = b.run("conflicts")
    assert of_a in text and of_b in text
    text = a.run("resolve", a.path("r"), "--keep", "mine")
    assert f"dropped {of_b}" in text and of_a not in text
    assert not [path for path in same(a, b) if "conflict" in path]
    assert refs(b.path("r")) == {"main": of_a} and not conflicts(b)
    assert git(b.path("r"), "status", "--short") == "?? from-b"
    check_usable(b.path("r"))


@pytest.mark.parametrize("command", [["fetch", "-q"], ["pull", "-q", "--ff-only"]],
                         ids=["fetch", "pull"])
def the_same_update_on_both_is_no_conflict(make, command, tmp_path):
    a, b = pair(make)
    upstream = str(tmp_path)
    git(upstream, "init", "-qb", "main")
    for k in range(12):  # The index no longer fits into its record.
        commit(upstream, f"file-{k}")
    git(a.dir, "clone", "-q", "--no-local", upstream, "r")
    tip = commit(upstream, "news")
    with apart(a, b):
        for seconds, device in enumerate([a, b]):
            subprocess.run(["git", "-C", device.path("r"), *command], check=True,
                           env=ENVIRON | {"GIT_COMMITTER_DATE": f"@{1700000000 + seconds} +0000"})
    eventually(lambda: not conflicts(a) and not conflicts(b))
    assert not [path for path in same(a, b) if "conflict" in path]
    assert refs(a.path("r"))["origin/main"] == tip and git(a.path("r"), "status", "-s") == ""
    check_usable(b.path("r"))


@pytest.mark.parametrize("work", ["commit", "commit and gc", "add"])
@pytest.mark.parametrize("refreshes", [False, True], ids=["untouched", "refreshed"])
def keeping_both_leaves_the_index_of_the_branch(make, work, refreshes):
    a, b = pair(make)
    commit(init(a, "r"), "base")
    with apart(a, b):
        commit(a.path("r"), "from-a")
        write(b.path("r/from-b"), b"from-b")
        git(b.path("r"), "add", "from-b")
        if "commit" in work:
            git(b.path("r"), "commit", "-qm", "from-b")
        if "gc" in work:
            git(b.path("r"), "gc", "-q")
    if refreshes:
        git(a.path("r"), "update-index", "--force-write-index", "--refresh")
    a.run("resolve", a.path("r"), "--keep", "both")
    same(a, b)
    for device in a, b:
        assert git(device.path("r"), "diff", "--cached", "--name-status") == ""
        assert not conflicts(device)


def the_advice_for_jujutsu_works(make):
    a, b = pair(make)
    os.makedirs(init(a, "r") + "/.jj/working_copy")
    write(a.path("r/.jj/working_copy/checkout"), b"base")
    commit(a.path("r"), "base")
    with apart(a, b):
        for device in a, b:
            write(device.path("r/.jj/working_copy/checkout"), device.name.encode())
            commit(device.path("r"), device.name)
    advice = re.search(r"peerfs (resolve \S+/r --.*)", a.run("conflicts"))[1]
    a.run(*advice.split())
    assert not conflicts(a) and len(branches(a.path("r"))) == 2


def resolving_keeps_later_work(make):
    """What this device did after the merge stays.  A mere refresh of the index is no work."""
    a, b = pair(make)
    names, tips = ["status", "add", "switch", "commit"], {}
    for name in names:
        commit(init(a, name), "base")
    with apart(a, b):
        for name in names:
            tips[name] = commit(a.path(name), "from-a"), commit(b.path(name), "from-b")
        for d in a, b:
            git(d.path("status"), "config", "from." + d.name, "1")

    repo = a.path("status")
    git(repo, "config", "from.later", "1")
    git(repo, "update-index", "--refresh", "--force-write-index")
    a.run("resolve", repo, "--keep", "mine")
    assert "from.later=1" in git(repo, "config", "--list")
    assert git(repo, "ls-files").split() == ["base", "from-a"]

    repo = a.path("add")
    write(a.path("add", "staged"), b"")
    git(repo, "add", "staged")
    a.run("resolve", repo, "--keep", "mine")
    assert "staged" in git(repo, "ls-files")

    repo = a.path("switch")
    git(repo, "checkout", "-qf", "-b", "topic")
    a.run("resolve", repo, "--keep", "mine")
    assert git(repo, "status", "--short") == "?? from-a"
    assert "to topic" in git(repo, "reflog")

    repo, copy = a.path("commit"), aside("main", "alpha", tips["commit"][0])
    git(repo, "checkout", "-qf", copy)
    a.run("resolve", repo, "--keep", "mine", code=8)
    assert copy + " is checked out" in a.error
    want = {"main": tips["commit"][1], copy: commit(repo, "later")}
    a.run("resolve", repo, "--keep", "mine", code=8)
    assert copy + ", so it is an ordinary ref" in a.error
    a.run("resolve", repo, "--keep", "both")
    assert refs(repo) == want and not conflicts(a)


def resolved_beside_packed_refs(make):
    """A saved tip belongs to the device that packed it.  A packed copy is left to git."""
    a, b = pair(make)
    names, tips = ["mine", "theirs", "packed"], {}
    for name in names:
        commit(init(a, name), "base")
    with apart(a, b):
        for name in names:
            tips[name] = commit(a.path(name), "from-a"), commit(b.path(name), "from-b")
            for d in a, b:
                git(d.path(name), "pack-refs", "--all")
    for name, kept in ("mine", 0), ("theirs", 1):
        dropped, = a.json("resolve", a.path(name, ".git"), "--keep", name)["dropped"]
        assert dropped["commit"] == tips[name][1 - kept]
        assert refs(a.path(name)) == {"main": tips[name][kept]}
    git(a.path("packed"), "pack-refs", "--all")
    a.run("resolve", a.path("packed"), "--keep", "mine", code=8)
    assert "git has packed" in a.error
    assert not a.json("resolve", a.path("packed"), "--keep", "both")["dropped"]
    assert set(refs(a.path("packed")).values()) == set(tips["packed"])
    assert not conflicts(a)


def locks_stay_here(make):
    """git's locks do not stop another device.  Other files that end in .lock are shared."""
    a, b = pair(make)
    commit(init(a, "r"), "base")
    init_bare(a, "bare")
    init(a, "sub", "--separate-git-dir", a.path("r/.git/sub"))  # nested, as a submodule's is
    git(a.path("bare"), "worktree", "add", "-q", "inside")
    local = ["r/.git/index.lock", "r/.git/refs/heads/main.lock", "r/.git/gc.pid",
             "r/.git/sub/index.lock",
             "bare/packed-refs.new", "bare/HEAD.lock", "bare/worktrees/inside/index.lock"]
    shared = ["r/Cargo.lock", "r/gc.pid", "bare/inside/yarn.lock"]
    for path in local + shared:
        write(a.path(path), b"1 elsewhere")
    eventually(lambda: all(os.path.exists(b.path(path)) for path in shared))
    assert not [path for path in local if os.path.exists(b.path(path))]
    tip = commit(b.path("r"), "next")
    git(b.path("r"), "gc", "-q")
    eventually(lambda: os.path.exists(a.path("r/.git/packed-refs")))
    assert all(os.path.exists(a.path(path)) for path in local)
    assert refs(a.path("r")) == {"main": tip}


@pytest.mark.full
def repair_survives_a_crash(make):
    """A repair that waits for packed-refs goes on after a kill."""
    a, b, relay = make("alpha"), make("beta"), make("relay")
    a.create()
    b.join(a.invite())
    relay.join(a.invite("--role", "reader"))
    ra, rb = init_bare(a, "r"), b.path("r")
    add_tags(ra)
    same(a, b)
    b.run("pause")
    of_a, of_b = advance(ra, "main"), advance(rb, "main")
    git(ra, "pack-refs", "--all")
    os.mkdir(a.path("done"))
    eventually(lambda: os.path.exists(relay.path("r/packed-refs")) and a.settled()
               and not os.listdir(relay.path("r/refs/heads")) and os.path.isdir(relay.path("done")))
    a.run("pause")
    b.run("resume")
    eventually(lambda: os.path.isdir(b.path("done")) and not os.listdir(b.path("r/refs/tags")))
    assert os.listdir(b.path("r/refs/heads")) == ["main"]
    b.kill()
    b.unmount()
    b.start()
    a.run("resume")
    expect(rb, {"main": of_b, aside("main", "alpha", of_a): of_a})


def restoring_takes_several_steps(make):
    """A device's own repairs do not hide that its commit was concurrent with the gc."""
    a, b = make("alpha"), make("beta")
    a.create()
    b.join(a.invite())
    ra, rb = init_bare(a, "r"), b.path("r")
    advance(ra, "topic")
    git(ra, "gc", "-q")
    git(ra, "fast-import", "--quiet", typed="".join(
        f"commit refs/heads/topic\ncommitter t <t@example.invalid> {n} +0000\ndata 0\n"
        + ("" if n else "from refs/heads/topic^0\n") for n in range(60)))
    with apart(a, b):
        git(ra, "branch", "-D", "topic")
        git(ra, "gc", "-q", "--prune=now")
        advance(rb, "topic", "topic")
    assert git(ra, "rev-list", "--count", "topic") == "63"
