# SPDX-License-Identifier: MIT
"""Programs go on while a device rebuilds a large tree in the background."""

import contextlib
import itertools
import os
import threading

import pytest

from devices import eventually, helper, read, same, write

pytestmark = pytest.mark.devices
FILES = 4000  # too many for a rebuild that blocks the mount
REBUILT = "rebuilt the file tree"


@helper
def await_contents(path):
    eventually(lambda: os.path.exists(path) and read(path), what=path)


@helper
def start_rebuild(device):
    device.run("resume")
    eventually(lambda: "rebuilding the tree" in device.log_text(), what="a rebuild", pause=0.001)


@helper
def revoke_late(make):
    """Return the admin, and a paused device that shows a file which is no longer accepted."""
    admin, author, observer = make("alpha"), make("stolen"), make("gamma")
    admin.create()
    author.join(admin.invite())
    observer.join(admin.invite())
    os.mkdir(admin.path("many"))
    for number in range(FILES):
        os.mknod(admin.path("many", str(number)))
    write(admin.path("kept"), b"accepted")
    for device in author, observer:
        await_contents(device.path("kept"))
    admin.unmount()
    admin.stop()
    write(author.path("many", "late"), b"not accepted")
    await_contents(observer.path("many", "late"))
    author.close()
    observer.run("pause")
    admin.start()
    admin.run("revoke", "stolen")
    return admin, observer


@helper
@contextlib.contextmanager
def repeating(action):
    """Call action(0), action(1) and so on in a thread.  Yield the numbers that are done."""
    done, errors, stop = [], [], threading.Event()

    def run():
        try:
            for number in itertools.takewhile(lambda _: not stop.is_set(), itertools.count()):
                action(number)
                done.append(number)
        except (AssertionError, OSError) as e:
            errors.append(e)

    thread = threading.Thread(target=run)
    thread.start()
    try:
        yield done
    finally:
        stop.set()
        thread.join()
    assert done and not errors, errors


@helper
def reader_of(device):
    def check(number):
        assert os.stat(device.path("many", str(number % FILES))).st_size == 0
        assert read(device.path("kept")) == b"accepted"
    return repeating(check)


@helper
def writer_of(device):
    return repeating(lambda n: write(device.path(f"{device.name}-{n % 200}"), b"%d" % n))


@helper
def assert_written(tree, device, done):
    for number in done[-200:]:
        assert read(device.path(f"{device.name}-{number % 200}")) == b"%d" % number
    assert not [path for path in tree if "conflict" in path]


@pytest.mark.slow(5)
def a_revocation_takes_effect_while_programs_read_here_and_write_elsewhere(make):
    admin, observer = revoke_late(make)
    with reader_of(observer), writer_of(admin) as written:
        observer.run("resume")
        eventually(lambda: not os.path.exists(observer.path("many", "late")), what="the rebuild")
    assert len(os.listdir(observer.path("many"))) == FILES
    assert_written(same(admin, observer), admin, written)
    observer.unmount()
    observer.stop()
    observer.run("fsck", "docs")


@pytest.mark.slow(5)
def accept_returns_after_the_rebuild_and_no_write_is_lost(make):
    admin, observer = revoke_late(make)
    observer.run("resume")
    eventually(lambda: REBUILT in observer.log_text(), what="the rebuild")
    eventually(lambda: admin.status()["set_aside"], what="the quarantine")
    with reader_of(admin), writer_of(admin) as here, writer_of(observer) as there:
        admin.run("accept", "stolen")
        assert "late" in os.listdir(admin.path("many"))
        eventually(lambda: os.path.exists(observer.path("many", "late")), what="the other rebuild")
    tree = same(admin, observer)
    assert_written(tree, admin, here)
    assert_written(tree, observer, there)


@pytest.mark.slow(3)
def wait_returns_after_the_rebuild(make):
    _, observer = revoke_late(make)
    start_rebuild(observer)
    observer.run("wait", observer.dir, "--pulled")
    assert "late" not in os.listdir(observer.path("many"))


@pytest.mark.slow(5)
def a_rebuild_survives_a_restart_of_the_daemon(make):
    admin, observer = revoke_late(make)
    with reader_of(observer):
        start_rebuild(observer)
        observer.run("daemon", "restart")
        eventually(lambda: not os.path.exists(observer.path("many", "late")), what="the rebuild")
    same(admin, observer)
