# SPDX-License-Identifier: MIT
"""Ways of handling a file, kinds of file, and the properties that every combination must keep.

peerfs guesses from names which files should stay on their computer.  A cell of the table is one
way of handling one kind of file, in one setting.  No cell has an expected value: faults() checks
the same three properties in all of them.
"""

import contextlib
import os
import shlex
import shutil
import subprocess
import time
from typing import NamedTuple

import traces
from adopting import put
from daemons import await_versions
from devices import PATIENCE, eventually, read, skip
from shims import imitate

SETTINGS = "alone", "colleague", "apart"


class Kind(NamedTuple):
    path: str
    is_tracked: bool = False
    secret: str = ""  # "rule" if a written rule ignores it, "name" if only its name protects it
    lines: int = 200  # of padding; 200 are too many to travel with the record


KINDS = {
    "document": Kind("notes.txt"),
    "source": Kind("main.c", is_tracked=True),
    "data": Kind("data/results.csv"),
    "result": Kind("build/thesis.tex"),
    "cache": Kind("node_modules/pad/index.js"),
    "tracked_cache": Kind("node_modules/patched/index.js", is_tracked=True),
    "ignored": Kind("secrets.yml", secret="rule"),
    "large_ignored": Kind("vault.key", secret="rule", lines=50_000),
    "env": Kind(".env", secret="name"),
    "env_variant": Kind("api/.env.production", secret="name"),
    "template": Kind("api/.env.example", is_tracked=True),
    "tracked_env": Kind("web/.env", is_tracked=True),
}
PROJECT = {".gitignore": b"/build/\n/data/\nnode_modules/\n", "package.json": b"{}\n",
           "Makefile": b"all:\n"}

# Each script handles the file $f in the directory $d.  The file $new, outside the folder, has other
# contents for it.  Editors that need a window are imitated by the calls that they make.
VIM = "vim -es -u NONE -i NONE -c 'set {}' -c 'normal Goedited' -c wq $f"
CHECKPOINT = ("mkdir -p $d/.ipynb_checkpoints; c=$d/.ipynb_checkpoints/$(echo ${f##*/} | "
              r"sed -E 's/^(.[^.]*)/\1-checkpoint/'); ")
OF_A_FILE = {
    "untouched": ":",
    "overwrite": "cat $new >$f",
    "append": "echo more >>$f",
    "vim": VIM.format("writebackup swapfile updatecount=1"),
    "vim_backup": VIM.format("backup backupskip= backupcopy=no undofile"),
    "vim_backup_copy": VIM.format("backup backupskip= backupcopy=yes"),
    "emacs": 'cat $new >"$d/#${f##*/}#"; mv $f $f~; cat $new >$f',
    "nano_crash": "cat $new >$f.save",
    "helix": "mv $f ${f}aB3xYz.bck; cat $new >$f; rm ${f}aB3xYz.bck",
    "gedit": "t=$(mktemp $d/.goutputstream-XXXXXX); cat $new >$t; mv $t $f",
    "kate": "t=$(mktemp $f.XXXXXX); cat $new >$t; mv $t $f",
    "jetbrains": "cp $f $f~; cat $new >$f; rm $f~",
    "jupyter": "t=$d/.~${f##*/}; cp -p $f $t; cat $new >$f; sync $f; rm $t",
    "jupyter_checkpoint": CHECKPOINT + "cp -p $f $c; cat $new >$f; cp -p $f $c",
    "sed": "sed -i s/padding/edited/ $f",
    "sed_backup": "sed -i.bak s/padding/edited/ $f",
    "sed_as_on_a_mac": "sed -i-e s/padding/edited/ $f",
    "perl": "perl -pi -e s/padding/edited/ $f",
    "perl_backup": "perl -pi.orig -e s/padding/edited/ $f",
    "patch": "diff -u $f $new | patch -s $f",
    "patch_backup": "diff -u $f $new | patch -sb $f",
    "filter": "grep -v none $f >$d/tmp; mv $d/tmp $f",
    "filter_by_plain_name": "grep -v none $f >$d/rest; mv $d/rest $f",
    "cp_over": "cp $new $f",
    "cp_over_with_backup": "cp --backup=numbered $new $f",
    "cp_to_backup": "cp $f $f.bak",
    "mv_aside": "mv $f $f.old; cp $new $f",
    "install": "install -b -m 644 $new $f",
    "rsync_over": "rsync -I $new $f",
    "rsync_with_backup": "rsync -Ib $new $f",
    "tar_over": "tar -cP --transform s,.*,$f, $new | tar -x",
}
# Each script handles the whole project, which is the working directory "project".
OF_A_PROJECT = {
    "cp_project": "cp -a . ../copy",
    "rsync_project": "rsync -a . ../copy",
    "tar_project": "mkdir ../copy; tar -c . | tar -xC ../copy",
    "mv_project": "mv ../project ../moved",
    "git_clone": "git clone -q --template= . ../clone",
    "git_switch": "git switch -q --orphan empty; git switch -q main",
    "git_restore": "git ls-files -z | xargs -0 rm; git restore .",
    "git_stash": 'for f in $(git ls-files); do echo >>$f; done; git stash -q; git stash pop -q',
    "git_stash_untracked": "git stash -qu; git stash pop -q || :",
}
HANDLINGS = [*OF_A_FILE, *OF_A_PROJECT]


class Cell(NamedTuple):
    setting: str
    handling: str
    kind: str

    def __str__(self):
        return "-".join(self)

    @property
    def mark(self):
        """Return the text that is in each version of the file of this cell, and nowhere else."""
        word = "secret" if self.is_secret else "public"
        return f"{word} of {self.handling} and {self.kind}.".encode()

    @property
    def is_secret(self):
        secret = KINDS[self.kind].secret
        return secret == "rule" or (secret == "name" and self.setting != "alone")

    def contents(self, version):
        padding = b"".join(b"%d padding\n" % k for k in range(KINDS[self.kind].lines))
        return b"%s version %d\n%s" % (self.mark, version, padding)


CELLS = [Cell(setting, handling, kind)
         for setting in SETTINGS for handling in HANDLINGS for kind in KINDS]


def shell(script, where, home):
    environment = {"PATH": os.environ["PATH"], "HOME": home, "GIT_CONFIG_NOSYSTEM": "1",
                   "GIT_OPTIONAL_LOCKS": "0"}
    for role in "AUTHOR", "COMMITTER":
        environment |= {f"GIT_{role}_NAME": "ann", f"GIT_{role}_EMAIL": "ann@example.org"}
    return subprocess.check_output(["sh", "-ec", script], cwd=where, env=environment,
                                   stdin=subprocess.DEVNULL, timeout=PATIENCE)


def set_up_devices(make, setting):
    """Return Ann's computer, and a keeper: her other computer, or that of a colleague."""
    ann, other = make("ann"), make("other")
    imitate(ann, hold_clock=ann.home + "/data/clock").create()
    other.join(ann.invite(*(["--own"] if setting == "alone" else ["--for", "bob"])))
    if setting != "alone":  # He invites the computer that replaces hers.
        ann.run("role", "other", "admin")
    other.run("keep", "docs", "all")
    ann.await_keeper()
    assert ann.status()["has_colleagues"] == (setting != "alone")
    return ann, other


def make_project(ann, handling, cells):
    top = ann.path(handling, "project")
    put(top, PROJECT)
    shell("git init -qb main --template=", top, ann.home)
    put(top, {KINDS[cell.kind].path: cell.contents(1) for cell in cells})
    tracked = [KINDS[cell.kind].path for cell in cells if KINDS[cell.kind].is_tracked]
    shell(f"git add -f {shlex.join([*PROJECT, *tracked])}; git commit -qm start", top, ann.home)


@contextlib.contextmanager
def held_clock(device):
    """A temporary file waits half a second for its rename, and a busy machine can take longer."""
    link = device.environ["SHIM_HOLD_CLOCK"]
    os.symlink(str(time.monotonic_ns()), link)
    try:
        yield
    finally:
        os.unlink(link)


def handle(ann, handling, cells):
    script = OF_A_PROJECT.get(handling, "")
    for cell in cells if handling in OF_A_FILE else ():
        put(ann.home, {f"new/{cell}": cell.contents(2)})
        path = KINDS[cell.kind].path
        script += (f"f={path} d={os.path.dirname(path) or '.'} new={ann.home}/new/{cell}; "
                   f"{OF_A_FILE[handling]}\n")
    with held_clock(ann):
        shell(script, ann.path(handling, "project"), ann.home)
    await_versions(ann)


def deliver(ann, other):
    ann.run("wait", "docs", "--copies", "1", "--timeout", f"{PATIENCE}s")
    other.run("wait", "docs", "--pulled")


def files_below(top):
    """Return the contents of all files outside repositories, by their relative paths."""
    found = {}
    for directory, subdirectories, names in os.walk(top):
        subdirectories[:] = set(subdirectories) - {".git"}
        for path in (os.path.join(directory, name) for name in names):
            found[os.path.relpath(path, top)] = read(path)
    return found


def repositories(device, handling):
    return [os.path.join(handling, name) for name in sorted(os.listdir(device.path(handling)))]


def git_status(device, repositories):
    return {f"{path}: {line}" for path in repositories for line in shell(
        "git status --porcelain -uno", device.path(path), device.home).decode().splitlines()}


def may_have_one_copy(cell, path):
    if KINDS[cell.kind].secret == "rule" or "/node_modules/" in path:
        return True
    # An editor's record of a personal file's changes is no version of that file.
    name = os.path.basename(path)
    return cell.setting != "alone" and name.startswith(("#.env", "..env"))


def restore_personal_files(make, other, paper):
    """Return the files of a computer that Ann adds with her paper, after she has lost hers."""
    new = make("new")
    new.join(other.invite("--for", "ann", "--with-history"))
    new.run("wait", "docs", "--pulled")
    eventually(lambda: new.status()["has_colleagues"], what="the colleague")
    new.run("restore", new.dir, "--paper", paper, "--from", "ann", code=None)
    found = {}
    for directory, subdirectories, names in os.walk(new.dir):
        subdirectories[:] = set(subdirectories) - {".git"}
        for path in (os.path.join(directory, name) for name in names if name.startswith(".env")):
            found[os.path.relpath(path, new.dir)] = read(path)
    new.stop()
    return found


def lost_files(cells, before, after):
    """Property 1: the files survive the loss of their computer."""
    for path, contents in before.items():
        for cell in cells:
            if cell.mark not in contents or may_have_one_copy(cell, path):
                continue
            if after.get(path) != contents:
                yield f"{cell}: {path} was lost with its computer"


def leaks(cells, other):
    """Property 2: no secret is in the other decrypted store, or in an object of a repository."""
    objects = b"".join(
        shell("git cat-file --batch --batch-all-objects", other.path(path), other.home)
        for handling in {cell.handling for cell in cells} for path in repositories(other, handling))
    search = traces.Search(other, b"public of ")
    other.stop()  # It writes the index, which has small contents.
    store = traces.files_of(other)
    assert search.find(store), "the search must be able to read the store"
    search.mark = b"secret of "
    has_any = bool(search.find(store))
    for cell in (cell for cell in cells if cell.is_secret):
        search.mark = cell.mark
        if cell.mark in objects or (has_any and search.find(store)):
            yield f"{cell}: the secret has reached the other computer"


def different_statuses(cells, here, there):
    """Property 3: git shows the same changes on both computers."""
    for line in sorted(here ^ there):
        culprits = [cell for cell in cells if line.startswith(cell.handling + "/")
                    and line.endswith(" " + KINDS[cell.kind].path)]
        yield f"{culprits[0] if culprits else 'no cell'}: only one computer shows {line}"


def faults(make, cells):
    """Run cells that have the same setting.  Return a line for each property that is broken."""
    for tool in "git", "patch", "perl", "rsync", "vim":
        if not shutil.which(tool):
            skip("no " + tool)
    (setting,) = {cell.setting for cell in cells}
    rows = {}
    for cell in cells:
        rows.setdefault(cell.handling, []).append(cell)
    ann, other = set_up_devices(make, setting)
    put(ann.home, {"paper": ann.run("recovery", "--print", "docs").encode()})
    # The manual puts rules for secrets at the top.  local_secrets.py tests those that come late.
    put(ann.dir, {".peerfsignore": b"secrets.yml\n*.key\n",
                  "readme": b"public of the table\n" * 100})
    for handling, row in rows.items():
        make_project(ann, handling, row)
    deliver(ann, other)

    if setting == "apart":
        ann.go_offline()
    for handling, row in rows.items():
        handle(ann, handling, row)
    if setting == "apart":
        ann.run("resume")
        eventually(ann.connected, what="the connection")
    deliver(ann, other)

    paths = [path for handling in rows for path in repositories(ann, handling)]
    files, status = files_below(ann.dir), git_status(ann, paths)
    ann.kill()
    left = files_below(other.dir)
    if setting != "alone":
        left |= restore_personal_files(make, other, ann.home + "/paper")
    return [*lost_files(cells, files, left),
            *different_statuses(cells, status, git_status(other, paths)), *leaks(cells, other)]
