# SPDX-License-Identifier: MIT
"""A store that loses its name still sends the changes that it has accepted."""

import contextlib
import os
import shutil
import signal
import subprocess

import pytest

from devices import eventually, freeze, helper, read, tree, write
from shims import imitate, slow_save

pytestmark = pytest.mark.devices


@helper
def laptop_and_keeper(make):
    keeper, laptop = make("keeper"), make("laptop")
    imitate(laptop, hold_read=laptop.home + "-hold")
    keeper.create()
    keeper.run("keep", "docs", "all")
    laptop.join(keeper.invite())
    write(laptop.path(".peerfsignore"), b"*.o\n")
    write(laptop.path("old.o"), b"ignored")
    write(laptop.path("scan"), os.urandom(50000))
    laptop.await_keeper()
    laptop.run("wait", "docs", "--copies", "1")
    laptop.store, laptop.backup = laptop.status()["store"], laptop.home + "-backup"
    shutil.copytree(laptop.store, laptop.backup, symlinks=True)
    return laptop, keeper


@contextlib.contextmanager
def restored(laptop):
    """Do as tar does: replace a file in the mount, and then the store.  Yield the new contents."""
    os.unlink(laptop.path("scan"))
    with slow_save(laptop, "scan") as contents:
        subprocess.run(["sh", "-c", 'tar -C "$2" -c . | tar -C "$1" -x', "sh", laptop.store,
                        laptop.backup], check=True)
        assert laptop.status()["stopped"]["store"] in ("replaced", "missing")
        yield contents


def the_new_file_follows_the_removal(make):
    laptop, keeper = laptop_and_keeper(make)
    with restored(laptop) as contents:
        before = tree(laptop.store)
        with pytest.raises(OSError):
            os.mkdir(laptop.path("refused"))
    eventually(lambda: read(keeper.path("scan")) == contents, what="the new file")
    laptop.stop()
    assert tree(laptop.store) == before
    assert sorted(os.listdir(keeper.dir)) == [".peerfsignore", "scan"]
    assert "may not have reached" not in laptop.log_text()


@pytest.mark.slow(6)
@pytest.mark.parametrize("command", ["stop", "restart", "signal"])
def the_daemon_waits_for_a_slow_keeper(make, command):
    laptop, keeper = laptop_and_keeper(make)
    laptop.run("config", "set", "folder.docs.lan_up", "500K")
    large = os.urandom(1_500_000)
    write(laptop.path("large"), large)
    with restored(laptop) as contents:
        pass
    if command == "signal":
        pid = laptop.pid()
        os.kill(pid, signal.SIGTERM)
        eventually(lambda: laptop.ended(pid), what="the daemon's end")
    else:
        laptop.run("daemon", command)
    laptop.stop()
    assert read(keeper.path("large")) == large
    assert read(keeper.path("scan")) == contents


@pytest.mark.full
def the_wait_has_a_limit(make):
    laptop, keeper = laptop_and_keeper(make)
    pid = keeper.pid()
    freeze(pid)
    try:
        with restored(laptop):
            pass
        laptop.run("daemon", "stop")
    finally:
        os.kill(pid, signal.SIGCONT)
    assert "may not have reached" in laptop.log_text()


def an_empty_store_of_ignored_files_is_not_removed_from_the_backup(make):
    laptop, _ = laptop_and_keeper(make)
    os.unlink(laptop.path("old.o"))
    os.rename(shutil.copy(laptop.backup + "/journal", laptop.store + "/new"),
              laptop.store + "/journal")
    laptop.stop()
    assert os.path.exists(laptop.store + "/private/journal")
