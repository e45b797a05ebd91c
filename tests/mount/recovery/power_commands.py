# SPDX-License-Identifier: MIT
"""A power cut inside or right after a command costs no file, and a failed flush fails the command.

Each command runs once on a recorded disk, which holds the home directory and the mount point.
The disk is then shown as it was at its flushes: at a few of them, or with PEERFS_FULL at all.
"""

import os
import signal
import subprocess

import pytest

import disks
from devices import FULL, PATIENCE, Device, eventually, freeze, helper, read, tree, write
from shims import imitate

LETTER = b"Dear all,\n" * 3000
INSIDE, RETURNED, SAVED = 1, 2, 3  # how many marks a cut has passed


class Computer(Device):
    """A device on a recorded disk.  Its key does not exist yet."""

    def __init__(self, top, name, file_system):
        self.disk = disks.RecordedDisk(os.path.join(top, "disk"), file_system)
        super().__init__(self.disk.dir, name)

    def init(self, listen):
        self.init_command = ["init", "--name", self.name, "--listen", listen]

    def has_folder(self):
        self.run("daemon", "start")
        status = self.json("status")
        assert not status.get("unopened"), status
        return bool(status["folders"])

    def letter(self):
        return read(self.path("letter"))


def save(path, data=LETTER):
    with open(path, "wb", buffering=0) as file:
        file.write(data)
        os.fsync(file.fileno())


def with_letter(c):
    c.run(*c.init_command)
    c.create()
    save(c.path("letter"))


@helper
def with_keeper(make):
    keeper = make("keeper")
    keeper.create()
    keeper.run("keep", "docs", "all")
    save(keeper.path("letter"))
    return keeper


def record(c, *command, saves=False):
    """Run a command, and optionally save a file.  Yield at each cut how far that has come."""
    c.disk.flush()
    c.disk.mark()
    c.run(*command)
    c.disk.mark()
    if saves:
        save(c.path("saved"))
        c.disk.mark()
    c.close()
    return cuts(c, saves)


def cuts(c, saves):
    for stage in c.disk.cuts(inside=None if FULL else 2):
        yield stage
        if saves and stage == SAVED:
            assert read(c.path("saved")) == LETTER
        c.close()
        assert not c.crash_report()


def key(c, make):
    for stage in record(c, *c.init_command):
        if stage == INSIDE:
            c.run(*c.init_command)
        assert len(read(c.home + "/data/device.key")) == 32
        assert c.run("config", "get", "device.name").strip() == c.name


def configuration(c, make):
    c.run(*c.init_command)
    for stage in record(c, "config", "set", "device.name", "renamed"):
        name = c.run("config", "get", "device.name").strip()
        assert name == "renamed" or (stage == INSIDE and name == c.name)


def create(c, make):
    c.run(*c.init_command)
    for stage in record(c, "create", "docs", c.dir, saves=True):
        if not c.has_folder():
            assert stage == INSIDE
            c.run("create", "docs", c.dir)
        elif stage == INSIDE:
            c.run("mount", "docs", c.dir)
        assert os.path.ismount(c.dir)
        save(c.path("new"))


def join(c, make):
    keeper = with_keeper(make)
    c.run(*c.init_command)
    for stage in record(c, "join", keeper.invite(), c.dir, saves=True):
        if not c.has_folder():
            assert stage == INSIDE
            c.join(keeper.invite())
        elif stage == INSIDE:
            c.run("mount", "docs", c.dir)
        eventually(lambda: c.letter() == LETTER, what="the folder's file")


def leave(c, make):
    with_letter(c)
    store = c.status()["store"]
    for stage in record(c, "leave", "docs", "--force"):
        if c.has_folder():
            assert stage == INSIDE
            c.run("mount", "docs", c.dir)
            assert c.letter() == LETTER
        else:
            assert not os.path.exists(store) or not os.listdir(store)
            c.create()


def leave_and_keep_files(c, make):
    with_letter(c)
    for stage in record(c, "leave", "docs", "--keep-files", "--force"):
        if c.has_folder():
            assert stage == INSIDE
            if not os.path.exists(c.path("letter")):
                c.run("mount", "docs", c.dir)
        eventually(lambda: c.letter() == LETTER, what="the file")


def adopt(c, make):
    c.run(*c.init_command)
    os.makedirs(c.path("mail"))
    for name in "letter", "mail/first", "mail/second":
        write(c.path(name), LETTER + name.encode())
    before = tree(c.dir)
    command = ["create", "docs", c.dir, "--adopt", "--move"]
    for stage in record(c, *command, saves=True):
        if stage == INSIDE:
            c.run(*command, code=None)
        else:
            assert c.has_folder()
        assert os.path.ismount(c.dir), c.error
        assert {name: entry for name, entry in tree(c.dir).items() if name != "saved"} == before


def move_store(c, make):
    with_letter(c)
    target = c.disk.dir + "/moved"
    for stage in record(c, "store", "move", "docs", target, saves=True):
        assert c.has_folder()
        assert stage == INSIDE or c.status()["store"] == target
        c.start()
        assert c.letter() == LETTER


def rebuild(c, make):
    with_letter(c)
    c.stop()
    for _ in record(c, "fsck", "docs", "--rebuild"):
        c.run("fsck", "docs")
        c.start()
        assert c.letter() == LETTER


COMMANDS = [key, configuration, create, join, leave, leave_and_keep_files, adopt, move_store,
            rebuild]


def cell(command, file_system):
    """Only btrfs shows a missing flush of a directory, so CI runs each command there."""
    in_ci = file_system == "btrfs" or command is create
    return pytest.param(command, file_system, id=f"{command.__name__}-{file_system}",
                        marks=[] if in_ci else [pytest.mark.full])


@pytest.mark.slow(3)
@pytest.mark.time_limit(10 * PATIENCE)
@pytest.mark.parametrize("command, file_system",
                         [cell(command, kind) for command in COMMANDS
                          for kind in disks.FILE_SYSTEMS])
def a_cut_costs_no_file(make, command, file_system):
    command(make("laptop", Computer, file_system=file_system), make)


@helper
def failing(make):
    """Return a device, and a function that makes the flushes of a directory fail, or work."""
    a = make("alpha")
    link = a.home + "-bad"
    imitate(a, bad_file=link)

    def fail_flushes(directory):
        if os.path.islink(link):
            os.unlink(link)
        if directory:
            os.symlink(directory, link)

    return a, fail_flushes


def a_temporary_record_has_no_folders_name(make):
    """A power cut may leave it behind, and the next start would miss that folder's store."""
    a = make("alpha")
    a.run("daemon", "start")
    write(a.home + "/data/disks/docs.new", b"another folder's record")
    a.create()
    assert read(a.home + "/data/disks/docs.new") == b"another folder's record"


def a_marker_does_not_outlive_its_store(make):
    a = make("alpha")
    os.mkdir(a.home + "/data/folders", 0o700)
    write(a.home + "/data/folders/.new-docs", b"")
    a.run("daemon", "start")
    assert not os.listdir(a.home + "/data/folders")


def no_key_without_a_flush(make):
    a, fail_flushes = failing(make)
    os.unlink(a.home + "/data/device.key")
    fail_flushes(a.home + "/data")
    a.run("init", code=1)
    assert "cannot create the computer's key" in a.error


def no_configuration_without_a_flush(make):
    a, fail_flushes = failing(make)
    a.environ["PEERFS_HOME"] = a.home + "/other"
    fail_flushes(a.home)
    a.run("config", "set", "device.name", "renamed", code=1)
    assert not os.path.exists(a.home + "/other")


@pytest.mark.parametrize("directory", ["marker", "mount point", "store"])
def no_folder_without_a_flush(make, directory):
    a, fail_flushes = failing(make)
    os.mkdir(a.home + "/data/folders", 0o700)
    os.mkdir(a.home + "/big")
    fail_flushes({"marker": a.home + "/data/folders", "mount point": os.path.dirname(a.dir),
                  "store": a.home + "/big"}[directory])
    command = ["create", "docs", a.dir, "--store", a.home + "/big/docs"]
    a.run(*command, code=1)
    assert "Input/output error" in a.error and not os.path.ismount(a.dir)
    assert directory != "store" or f"cannot create {a.home}/big/docs" in a.error
    assert not os.listdir(a.home + "/big") and not os.listdir(a.home + "/data/folders")
    fail_flushes(None)
    a.run(*command)


def no_join_if_the_marker_may_return(make):
    """The disk fails after the store was created, while the inviter is slow to answer."""
    keeper = with_keeper(make)
    invitation = keeper.invite()
    a, fail_flushes = failing(make)
    pid = keeper.pid()
    freeze(pid)
    with subprocess.Popen([a.program, "join", invitation, a.dir], env=a.environ) as joining:
        try:
            eventually(lambda: os.path.exists(a.home + "/data/folders/docs/index"))
            fail_flushes(a.home + "/data/folders")
        finally:
            os.kill(pid, signal.SIGCONT)
    assert joining.returncode == 1
    assert not os.path.ismount(a.dir) and not a.json("status")["folders"]


def no_leaving_without_a_marker(make):
    a, fail_flushes = failing(make)
    a.create()
    save(a.path("letter"))
    fail_flushes(a.home + "/data/folders")
    a.run("leave", "docs", "--force", code=1)
    a.stop()
    a.start()
    assert read(a.path("letter")) == LETTER


@pytest.mark.parametrize("directory", ["folders/docs", "disks"])
def a_removal_that_may_be_undone_is_finished_later(make, directory):
    a, fail_flushes = failing(make)
    a.create()
    fail_flushes(f"{a.home}/data/{directory}")
    a.run("leave", "docs", "--force", code=1)
    assert "cannot remove its store" in a.error
    assert os.path.exists(a.home + "/data/folders/.new-docs")
    fail_flushes(None)
    a.run("daemon", "restart")
    a.create()


def no_adoption_if_the_rename_may_be_undone(make):
    a, fail_flushes = failing(make)
    os.mkdir(a.dir)
    write(a.path("letter"), LETTER)
    fail_flushes(os.path.dirname(a.dir))
    a.run("create", "docs", a.dir, "--adopt", "--move", code=None)
    assert a.code and "Input/output error" in a.error
    assert not os.path.ismount(a.dir) and read(a.path("letter")) == LETTER


def a_move_names_an_old_store_that_may_return(make):
    a, fail_flushes = failing(make)
    a.create()
    fail_flushes(a.status()["store"])
    a.run("store", "move", "docs", a.home + "/moved", code=None)
    assert a.code and "could not be deleted" in a.error


def no_rebuild_without_a_flush(make):
    a, fail_flushes = failing(make)
    a.create()
    store = a.status()["store"]
    a.stop()
    fail_flushes(store)
    a.run("fsck", "docs", "--rebuild", code=1)
    assert "Input/output error" in a.error


def no_new_index_while_the_old_one_may_return(make):
    a, fail_flushes = failing(make)
    a.create()
    index = a.status()["store"] + "/index"
    a.stop()
    write(index + "/data.mdb", b"damaged" * 2000)
    fail_flushes(index)
    a.run("mount", "docs", code=None)
    assert a.code and not os.path.ismount(a.dir)
    assert f"cannot flush {index}:" in a.log_text()


def a_new_passphrase_is_not_called_unchanged(make):
    a, fail_flushes = failing(make)
    before = read(a.home + "/data/device.key")
    fail_flushes(a.home + "/data")
    a.run("passphrase", typed="a long passphrase\n" * 2, code=1)
    assert read(a.home + "/data/device.key") != before and "has taken effect" in a.error
