# SPDX-License-Identifier: MIT
"""Random work with real git in a shared folder, and the checks that must hold afterwards.

The folder has a repository with a working tree, and a bare repository that it pushes to.  A side is
a group of connected devices.  One device of each side works.  When the sides meet again, every
branch tip that a side has set, or that no side has moved, must be reachable from a ref.
"""

import contextlib
import os
import shutil
import subprocess
import tempfile

from devices import PATIENCE, PEERFS, eventually, same, write

BRANCHES = ("main", "topic", "feature/x")
FILES = ("notes", "src/one.c", "src/two.c")
RULES = ("*.idx", "*.pack", "logs", "tags", "feature/", "topic", "index", "*.ref", "*.list", "HEAD",
         "objects/", "[0-9a-f][0-9a-f]/", "refs", ".git", "*.git", "!main")
ENVIRONMENT = dict(os.environ, GIT_CONFIG_GLOBAL="/dev/null", GIT_CONFIG_NOSYSTEM="1", LC_ALL="C",
                   GIT_CONFIG_PARAMETERS="'maintenance.auto=false'",
                   GIT_AUTHOR_NAME="test", GIT_AUTHOR_EMAIL="test@example.invalid",
                   GIT_COMMITTER_NAME="test", GIT_COMMITTER_EMAIL="test@example.invalid")


def use_current_git():
    """Prefer the git that scripts/fetch-garage gets.  Return whether git supports reftables.

    Call this before making devices, because peerfs resolve runs git too.
    """
    build = os.path.dirname(PEERFS)
    fetched = [os.path.join(where, "git.env", "bin") for where in (build, os.path.dirname(build))]
    os.environ["PATH"] = ENVIRONMENT["PATH"] = os.pathsep.join([*fetched, os.environ["PATH"]])
    return tuple(map(int, git("/", "version").split()[2].split(".")[:2])) >= (2, 45)


@contextlib.contextmanager
def apart(a, b):
    same(a, b)  # this also fetches all contents
    b.run("pause")
    eventually(lambda: not b.connected() and not a.connected(), what="the partition")
    yield
    eventually(lambda: not any(d.status()["files_unsealed"] for d in (a, b)), what="the versions")
    b.run("resume")
    same(a, b)


def start(where, *args):
    return subprocess.Popen(["git", "-C", where, *args], env=ENVIRONMENT, text=True,
                            stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                            stderr=subprocess.PIPE)


def git(where, *args, may_fail=False):
    """Run git and return its output, or None if it failed and may do so."""
    process = start(where, *args)
    output, errors = process.communicate(timeout=PATIENCE)
    if may_fail:
        return None if process.returncode else output
    complains = any(word in errors for word in ("error:", "fatal:", "broken"))
    assert process.returncode == 0 and not complains, \
        f"git {' '.join(args)} in {where}: exit {process.returncode}: {output}{errors}"
    return output


def tips(where):
    lines = git(where, "for-each-ref", "--format=%(refname) %(objectname)", "refs/heads")
    return dict(line.split() for line in lines.splitlines())


class GitWorkload:
    def __init__(self, dice, device, directory, reftables=(False, False)):
        self.dice = dice
        self.directory = directory
        self.commits = 0
        self.base = {}  # repository -> tips before the partition
        self.sides = {}  # repository -> the tips of each side after it
        work, bare = self.paths(device)
        os.makedirs(work)
        formats = [["--ref-format=reftable"] if wanted else [] for wanted in reftables]
        git(work, "init", "-q", "--template=", "-b", "main", *formats[0])
        git(work, "init", "-q", "--template=", "-b", "main", *formats[1], "--bare", bare)
        git(work, "remote", "add", "origin", "../bare.git")
        git(work, *self.commit(work))
        git(work, "push", "-q", "origin", "main")

    def paths(self, device):
        return device.path(self.directory, "work"), device.path(self.directory, "bare.git")

    def commit(self, work):
        """Stage a change and return the command that commits it."""
        self.commits += 1
        path = os.path.join(work, self.dice.choice(FILES))
        os.makedirs(os.path.dirname(path), exist_ok=True)
        write(path, self.dice.randbytes(self.dice.choice((20, 3000))).hex().encode())
        git(work, "add", path)
        return "commit", "-qm", f"change {self.commits}"

    def next_command(self, work):
        kind = self.dice.choices(("commit", "checkout", "rebase", "push", "gc"), (8, 3, 2, 3, 2))[0]
        if kind == "commit":
            return self.commit(work)
        existing = sorted(name.removeprefix("refs/heads/") for name in tips(work))
        if kind == "checkout":
            branch = self.dice.choice(BRANCHES)
            return ("checkout", "-qf", *(() if branch in existing else ("-b",)), branch, "--")
        if kind == "rebase":
            return "rebase", "-q", "-Xtheirs", self.dice.choice(existing)
        if kind == "push":
            return "push", "-qf", "origin", self.dice.choice(existing)
        return self.dice.choice((("gc", "-q"), ("-C", "../bare.git", "gc", "-q"),
                                 ("pack-refs", "--all")))

    def begin(self, device):
        self.base = dict(enumerate(map(tips, self.paths(device))))
        self.sides = {k: [] for k in self.base}

    def step(self, device):
        """Run one command to its end, and return it."""
        work = self.paths(device)[0]
        command = self.next_command(work)
        if command[0] != "rebase":
            git(work, *command)
        elif git(work, *command, may_fail=True) is None:
            self.clean_up(device)
        return command

    def look(self, device):
        """Run commands that change nothing, although git rewrites the index."""
        work = self.paths(device)[0]
        os.utime(os.path.join(work, git(work, "ls-files").split()[0]),
                 (0, self.dice.randrange(1 << 30)))
        command = self.dice.choice((("status",), ("diff",), ("describe", "--always", "--dirty")))
        git(work, *command)
        return command

    def staged(self, device):
        return git(self.paths(device)[0], "ls-files", "--stage")

    def change_rules(self, device):
        """Write ignore rules that match names inside the repositories."""
        rules = self.dice.sample(RULES, self.dice.randrange(5))
        write(device.path(".peerfsignore"), "".join(rule + "\n" for rule in rules).encode())
        return "ignore", rules

    def start_step(self, device):
        """Start one command, for the caller to interrupt."""
        work = self.paths(device)[0]
        return start(work, *self.next_command(work))

    def clean_up(self, device):
        """Do what git tells its user to do after an interruption."""
        work, bare = self.paths(device)
        for top in (os.path.join(work, ".git"), bare):
            for folder, _, names in os.walk(top):
                for name in names:
                    if name.endswith(".lock") or name in ("gc.pid", "packed-refs.new"):
                        os.unlink(os.path.join(folder, name))
        shutil.rmtree(os.path.join(work, ".git", "rebase-merge"), ignore_errors=True)
        if git(work, "symbolic-ref", "-q", "HEAD", may_fail=True) is None:
            git(work, "checkout", "-qf", "main", "--")
        git(work, "reset", "-q", "--hard")
        git(work, "clean", "-qfd")

    def end_side(self, device):
        for k, where in enumerate(self.paths(device)):
            self.sides[k].append(tips(where))

    def check_intact(self, device):
        for where in self.paths(device):
            fsck = start(where, "fsck", "--no-dangling", "--no-progress")
            printed = "".join(fsck.communicate(timeout=PATIENCE))
            assert not fsck.returncode and not printed, f"git fsck in {where}: {printed}"
            git(where, "log", "--all", "--oneline")

    def check_usable(self, device):
        """Run the commands that write, before anyone has resolved a conflict."""
        work, bare = self.paths(device)
        git(work, "fetch", "-q", "origin")
        where = self.dice.choice((work, bare))
        git(where, "gc", "-q")
        with tempfile.TemporaryDirectory() as clone:
            git(clone, "clone", "-q", "--template=", "--no-local", where, ".")

    def check_tips(self, device):
        for k, where in enumerate(self.paths(device)):
            reachable = set(git(where, "rev-list", "--glob=refs/*").split())
            for side in self.sides[k]:
                for name, tip in side.items():
                    moved_by_others = any(other.get(name) != tip for other in self.sides[k])
                    if tip != self.base[k].get(name) or not moved_by_others:
                        assert tip in reachable, f"{where}: no ref leads to {tip}, once {name}"

    def tidy(self, device):
        """Delete the branches that conflicts have added, and restore the working tree."""
        self.clean_up(device)
        work, bare = self.paths(device)
        git(work, "checkout", "-qf", "main", "--")
        for where in (work, bare):
            for name in git(where, "for-each-ref", "--format=%(refname)").split():
                if not name.endswith(tuple("/" + branch for branch in BRANCHES)):
                    git(where, "update-ref", "--no-deref", "-d", name)
