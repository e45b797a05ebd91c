# SPDX-License-Identifier: MIT
"""Syncthing's marker enters a folder only after everything else in its directory.

With the marker in place, a running Syncthing deletes each missing file on its other devices.
Other sync programs have no such marker, so they must not be running.
"""

import contextlib
import os
import shutil
import subprocess
import sys

import pytest

from adopting import aside, begin_adoption, contents, mounted, put

# These names sort before and after the marker.
FILES = {"!first": b"1", "phone/!first": b"2", "phone/camera/photo": b"3" * 5000,
         "phone/zebra": b"4", "zebra": b"5"}
MARKERS = (".stfolder", "phone/.stfolder")
WATCH = """import ctypes, sys
libc = ctypes.CDLL(None)
libc.prctl(15, sys.argv[1].encode())  # PR_SET_NAME
assert libc.inotify_add_watch(libc.inotify_init(), sys.argv[2].encode(), 0x200) > 0
print(flush=True)
sys.stdin.read()"""


@contextlib.contextmanager
def watching(program, directory, command=(sys.executable, "-c", WATCH), **options):
    """Run a process with this name that watches a directory for deletions."""
    with subprocess.Popen([*command, program, directory], stdin=subprocess.PIPE,
                          stdout=subprocess.PIPE, **options) as process:
        assert process.stdout.readline()
        yield


def fill(device, as_files=False):
    put(device.dir, FILES)
    for marker in MARKERS:
        if as_files:  # as old versions of Syncthing made it
            put(device.dir, {marker: b""})
        else:
            os.mkdir(device.path(marker))


def files_in(top):
    return {name: data for name, data in contents(top).items() if ".stfolder" not in name}


@pytest.mark.parametrize("as_files", [False, True])
@pytest.mark.parametrize("options", [(), ("--move",)])
def each_marker_goes_in_last(make, options, as_files):
    """The command stops at the system call that makes each marker visible."""
    nas = make("nas")
    fill(nas, as_files)
    command = begin_adoption(nas, *options)
    command.until(lambda: os.path.exists(nas.path("phone/.stfolder")))
    assert sorted(files_in(nas.path("phone"))) == ["!first", "camera/photo", "zebra"]
    command.until(lambda: os.path.exists(nas.path(".stfolder")))
    assert files_in(nas.dir) == FILES
    command.finish()


def an_interrupted_adoption_has_no_marker(make):
    nas = make("nas")
    fill(nas)
    begin_adoption(nas).until(lambda: os.path.exists(nas.path("phone/camera"))).kill()
    assert not any(os.path.exists(nas.path(marker)) for marker in MARKERS)
    nas.run("mount", "docs", "--adopt")
    assert all(os.path.isdir(nas.path(marker)) for marker in MARKERS)
    assert files_in(nas.dir) == FILES


def a_marker_waits_for_an_entry_that_was_left_out(make):
    """The marker of another directory does not."""
    nas = make("nas")
    fill(nas)
    put(nas.dir, {"phone2/.stfolder/id": b""})
    with mounted(nas.path("phone/card"), "-t", "tmpfs", "tmpfs"):
        nas.run("create", "docs", nas.dir, "--adopt", code=3)
    assert f"{aside(nas)}/phone/.stfolder is left out: Syncthing would delete" in nas.error
    assert not any(os.path.exists(nas.path(marker)) for marker in MARKERS)
    assert os.path.isdir(nas.path("phone2/.stfolder"))
    nas.run("mount", "docs", "--adopt")
    assert all(os.path.isdir(nas.path(marker)) for marker in MARKERS)


def a_running_sync_program_stops_an_adoption(make):
    """One that syncs only other directories does not, nor does a file manager."""
    a = make("alpha")
    put(a.dir, FILES)
    with watching("dropbox", a.dir):
        a.run("create", "docs", a.dir, "--adopt", code=1)
    assert "Dropbox (process" in a.error
    assert not os.path.ismount(a.dir) and contents(a.dir) == FILES
    with watching("dropbox", a.home), watching("nautilus", a.dir):
        a.run("create", "docs", a.dir, "--adopt")
    assert os.path.ismount(a.dir) and contents(a.dir) == FILES


def a_sync_program_is_found_under_another_name(make):
    """The name of a directory that another script watches is no such name."""
    a = make("alpha")
    put(a.dir, FILES)
    image = os.path.join(a.home, "image")
    put(image, {"maestral/daemon.py": WATCH.encode(), "bin/maestral": WATCH.encode()})
    shutil.copy(os.path.realpath(sys.executable), os.path.join(image, "bin/nextcloud"))
    os.symlink("bin/nextcloud", os.path.join(image, "AppRun"))
    options = {"cwd": image, "env": {**os.environ, "PYTHONHOME": sys.base_prefix}}
    for expected, name, command in (
            ("Nextcloud", "AppRun", ["./AppRun", "-c", WATCH]),
            ("Maestral", "python3", [sys.executable, "-B", "-c", "import maestral.daemon"]),
            ("Maestral", "python3", [sys.executable, "-m", "maestral.daemon"]),
            ("Maestral", "python3", [sys.executable, "-W", "ignore", "bin/maestral"])):
        with watching(name, a.dir, command, **options):
            a.run("create", "docs", a.dir, "--adopt", code=1)
        assert f"{expected} (process" in a.error
    script = [sys.executable, "-c", "import sys; del sys.argv[1]\n" + WATCH, "/home/dropbox"]
    with watching("python3", a.dir, script):
        a.run("create", "docs", a.dir, "--adopt")
