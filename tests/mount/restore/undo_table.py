# SPDX-License-Identifier: MIT
"""Each way of saving against each way of undoing.  One device saves, and another undoes."""

import os
import shutil
import subprocess

import pytest

from devices import PATIENCE, eventually, helper, pair, read, skip, write
from extension import press_restore
from moments import mark
from webpage import Server, hexed

FIRST, GOOD, MISTAKE = b"first\n", b"a good chapter\n", b"oops, a long mistake\n"
BYTE_ORDER_MARK = b"\xef\xbb\xbf"


@helper
def script(program, text):
    """The script gets the names.  $NEW has the text, and so has each of those names in $FROM."""
    def save(a, _, names, contents):
        if not shutil.which(program):
            skip("no " + program)
        os.makedirs(source := a.home + "/source", exist_ok=True)
        for name in names:
            write(f"{source}/{name}", contents)
        environ = {"PATH": os.environ["PATH"], "HOME": a.home, "GIO_USE_VFS": "local",
                   "FROM": source, "NEW": f"{source}/{names[0]}"}
        subprocess.run(["sh", "-ec", text, "sh", *names], cwd=a.dir, env=environ, check=True,
                       stdin=subprocess.DEVNULL, timeout=3 * PATIENCE)
    return save


@helper
def each(command):
    return script(command.split()[0], f"for f; do {command}; done")


@helper
def slow(*lengths):
    """Redirect a command that pauses at each of these lengths until the other device shows it."""
    def save(a, b, names, contents):
        jobs = [subprocess.Popen(["sh", "-c", 'cat >"$0"', a.path(name)], stdin=subprocess.PIPE,
                                 bufsize=0) for name in names]
        for start, end in zip((0, *lengths), lengths):
            for job in jobs:
                job.stdin.write(contents[start:end])
            eventually(lambda: all(read(b.path(name)) == contents[:end] for name in names))
        for job in jobs:
            job.communicate(contents[lengths[-1]:], PATIENCE)
    return save


VIM = """vim -u NONE -i NONE -Nes -c 'set backupskip= backupcopy=no updatecount=200' \
    -c 'argdo call setline(1, readfile($NEW)) | w' -c q "$@" """
EMACS = """emacs -Q --batch --eval '(dolist (name (mapcar (quote expand-file-name) argv))
    (setq backup-enable-predicate (quote identity) file-precious-flag {})
    (find-file name) (erase-buffer) (insert-file-contents (getenv "NEW")) (save-buffer))' "$@" """
SAVES = {
    "libreoffice": script("soffice", 'soffice --headless --convert-to txt:Text "$FROM"/*'),
    "vim": script("vim", VIM),
    "emacs": script("emacs", EMACS.format("nil")),
    "emacs-precious": script("emacs", EMACS.format("t")),
    "sed": each('sed -i -e "r $NEW" -e d $f'),
    "gio": each("gio save $f <$NEW"),
    "rsync": script("rsync", 'rsync -I "$FROM"/* .'),
    "mv": each("mktemp XXXXXX | { read t; cat $NEW >$t; mv $t $f; }"),
    "slow-start": slow(0),
    "slow-middle": slow(0, 3),
}
MARKS = {"libreoffice": pytest.mark.full, "emacs": pytest.mark.full,
         "emacs-precious": pytest.mark.full, "slow-start": pytest.mark.slow(5),
         "slow-middle": pytest.mark.slow(9)}


@helper
def saves_of(answer):
    return [version for version in answer["versions"] if not version.get("unfinished")]


@helper
def restore_at(device, path, ms):
    device.run("restore", path, f"--at=@{ms // 1000}.{ms % 1000:03}")


@helper
def plain(device, _, path):
    device.run("restore", path)


@helper
def by_versions(device, _, path):
    restore_at(device, path, saves_of(device.json("versions", path))[1]["time_ms"])


@helper
def page(_, server, path):
    version = saves_of(server.call("versions", path_hex=hexed(path)))[1]
    assert server.call("put_back", path_hex=hexed(path), inode=version["inode"],
                       version=version["version"])["restored"] == 1


@helper
def nautilus(device, _, path):
    answer = device.json("versions", path)
    press_restore(device, path, answer["versions"].index(saves_of(answer)[1]) - 1)


@helper
def after_rename(device, _, path):
    os.rename(path, path + ".new")
    device.run("restore", path + ".new")
    os.rename(path + ".new", path)


UNDOS = {undo.__name__ + ".txt": undo
         for undo in (plain, by_versions, page, nautilus, after_rename)}


@helper
def text_of(path):
    return read(path).removeprefix(BYTE_ORDER_MARK)


@pytest.mark.parametrize("way", [pytest.param(way, marks=MARKS.get(way, ())) for way in SAVES])
def every_undo_gives_the_previous_save(make, way):
    a, b = pair(make)
    names, sizes = list(UNDOS), [len(FIRST)]
    if way == "emacs":  # it renames the old file to a lasting backup, which takes the past along
        names.remove("after_rename.txt")
    for name in *names, "letter":
        write(a.path(name), FIRST)
    mark(a, b)
    os.unlink(a.path("letter"))
    since = mark(a, b)
    for contents in GOOD, MISTAKE:
        SAVES[way](a, b, names, contents)
        eventually(lambda: not a.status()["files_unsealed"])
        mark(a, b)
        assert {text_of(b.path(name)) for name in names} == {contents}
        sizes.insert(0, os.path.getsize(b.path(names[0])))

    with Server(b) as server:
        ended = server.call("versions", path_hex=hexed(b.dir), below=True)["ended"]
        assert [entry["name"] for entry in ended if entry["state"] == "removed"] == ["letter"]
        changes = [line.split(maxsplit=3)[3].replace(b.dir + "/", "").split()
                   for line in b.run("changes", "--since", since).splitlines() if b.dir in line]
        if way.startswith("emacs"):  # its backups stay, so they are files of their own
            assert {words[1].strip("'~") for words in changes} == set(names)
        else:
            assert sorted(changes) == sorted(2 * [["modified", name] for name in names])
        for name in names:
            assert [v["size"] for v in saves_of(b.json("versions", b.path(name)))] == sizes, name
            UNDOS[name](b, server, b.path(name))
            assert text_of(b.path(name)) == GOOD, name
    eventually(lambda: {text_of(a.path(name)) for name in names} == {GOOD})
