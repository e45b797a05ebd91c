# SPDX-License-Identifier: MIT
"""A file that cannot be read fails at its open, before a program has truncated its destination."""

import errno
import os
import shutil
import signal
import subprocess
import sys
import zipfile

import pytest

from daemons import restart, sync
from delays import slow_down
from devices import PATIENCE, eventually, freeze, helper, pair, read, skip, write
from disks import drop_pages

pytestmark = pytest.mark.devices
MIB = 1 << 20
NAMES = ["letter1.pdf", "letter2.pdf"]


@helper
def away(make, size=300_000):
    """Return a keeper, a paused laptop that lacks the keeper's files, and their contents."""
    desk, laptop = pair(make, working_set="0")
    desk.run("keep", "docs", "all")
    files = {name: os.urandom(size) for name in NAMES}
    for name, data in files.items():
        write(desk.path(name), data)
    sync(desk, laptop)
    laptop.go_offline()
    return desk, laptop, files


def come_home(laptop):
    laptop.run("resume")
    eventually(laptop.connected, what="the connection")


def open_error(path):
    try:
        os.close(os.open(path, os.O_RDONLY))
    except OSError as e:
        return e.errno
    return 0


def files_in(directory):
    return {name: read(os.path.join(directory, name)) for name in os.listdir(directory)}


def archived(directory):
    with zipfile.ZipFile(directory + "/all.zip") as archive:
        return {name: archive.read(name) for name in archive.namelist()}


def shell(device, script, target):
    """Run a script in the folder, with the target as $1.  Return its exit code."""
    if not shutil.which(script.split()[0]):
        skip("no " + script.split()[0])
    return subprocess.run(["sh", "-c", script, "sh", target], cwd=device.dir, check=False,
                          env={"PATH": os.environ["PATH"], "HOME": device.home},
                          timeout=PATIENCE).returncode


COPY_TREE = "import shutil, sys; shutil.copytree('.', sys.argv[1], dirs_exist_ok=True)"
BACKUPS = {
    "zip": ('zip -q "$1/all.zip" *.pdf', archived),
    "cp": ('cp -a . "$1"', files_in),
    "gio": ('gio copy *.pdf "$1"', files_in),
    "rclone": ('rclone copy --ignore-times --retries 1 --low-level-retries 1 . "$1"', files_in),
    "rsync": ('rsync --inplace --ignore-times *.pdf "$1"', files_in),
    "python": (f'{sys.executable} -c "{COPY_TREE}" "$1"', files_in),
}


@pytest.mark.parametrize("tool", BACKUPS)
def a_good_copy_stays_whole(make, tool):
    script, contents_of = BACKUPS[tool]
    desk, laptop, files = away(make)
    stick = laptop.home + "-stick"
    os.mkdir(stick)
    assert shell(desk, script, stick) == 0
    assert shell(laptop, script, stick) != 0
    assert contents_of(stick) == files
    files[NAMES[0]] = os.urandom(200_000)
    write(desk.path(NAMES[0]), files[NAMES[0]])
    come_home(laptop)
    sync(desk, laptop)
    assert shell(laptop, script, stick) == 0
    assert contents_of(stick) == files


@pytest.mark.slow(4)
def the_next_backup_at_home_is_complete(make):
    """After a failed read, duplicity stores an empty file, and never looks at it again.

    After a failed open it goes on, but only if it knows the error.
    """
    _, laptop, files = away(make)
    top, duplicity = laptop.home + "-backup", 'duplicity --no-encryption --archive-dir "$1/cache"'
    own = {"written-away": b"the only copy"}

    def back_up_and_restore(name):
        assert shell(laptop, f'{duplicity} . "file://$1/volumes"', top) == 0
        assert shell(laptop, f'{duplicity} restore "file://$1/volumes" "$1/{name}"', top) == 0
        return files_in(f"{top}/{name}")

    write(laptop.path("written-away"), own["written-away"])
    assert back_up_and_restore("away") == own
    come_home(laptop)
    assert back_up_and_restore("home") == files | own


def work_that_needs_no_bytes_goes_on(make):
    desk, laptop, files = away(make)
    first, second = NAMES
    write(laptop.home + "/" + second, b"newer")
    assert shell(laptop, f'rsync "$1/{second}" . && ! cp {first} copy && mv {first} moved && ls -l',
                 laptop.home) == 0
    assert open_error(laptop.path("moved")) == errno.EHOSTUNREACH
    assert open_error(laptop.path(".peerfs/at/now/moved")) == errno.EHOSTUNREACH
    come_home(laptop)
    sync(laptop, desk)
    assert files_in(desk.dir) == {"moved": files[first], second: b"newer"}


@pytest.mark.parametrize("is_busy", [False, True])
def a_copy_within_the_folder_downloads_nothing(make, is_busy):
    """On a busy computer, a copy is not a version yet when it is copied again."""
    desk, laptop, files = away(make)
    if is_busy:
        restart(slow_down(laptop, workers_ms=1))
    come_home(laptop)
    laptop.run("wait", "--copies", "1")
    first, second = NAMES
    assert shell(laptop, f"cp {first} copy && cp copy other && cp {second} absent", "") == 0
    assert laptop.json("du", laptop.path("absent"))["local"] == 0  # "copy" may have had a probe
    sync(laptop, desk)
    assert files_in(desk.dir) == files | {"copy": files[first], "other": files[first],
                                          "absent": files[second]}


def borg_can_open_the_files_that_it_need_not_read(make):
    """It leaves a file out of the archive if the open fails, even an unchanged one."""
    _, laptop, _ = away(make)
    program = laptop.home + "/borg"
    os.symlink(sys.executable, program)
    script = ("import sys\nfile = open(sys.argv[1])\n"
              "try: file.read()\nexcept OSError as e: sys.exit(e.errno)")
    assert subprocess.call([program, "-c", script, laptop.path(NAMES[0])],
                           timeout=PATIENCE) == errno.EHOSTUNREACH


def a_program_that_saves_its_defaults_hides_nothing(make):
    desk, laptop, files = away(make)
    assert open_error(laptop.path(NAMES[0])) == errno.EHOSTUNREACH
    write(laptop.path("new"), b"defaults")
    os.rename(laptop.path("new"), laptop.path(NAMES[0]))
    come_home(laptop)
    sync(laptop, desk)
    assert sorted(files_in(desk.dir).values()) == sorted([b"defaults", *files.values()])


@pytest.mark.slow(2)
def a_half_watched_film_plays(make):
    """A file of which only the head is here does not count as one."""
    desk, laptop = pair(make, working_set="0")
    film = os.urandom(40 * MIB)
    write(desk.path("film"), film)
    write(desk.path("sniffed"), film[:19 * MIB:-1])
    sync(desk, laptop)
    with open(laptop.path("film"), "rb", buffering=0) as file:
        assert file.read(5 * MIB) == film[:5 * MIB]
    fd = os.open(laptop.path("sniffed"), os.O_RDONLY)
    os.posix_fadvise(fd, 0, 0, os.POSIX_FADV_RANDOM)
    os.read(fd, 1_100_000)  # as much as a scan of tags with its read-ahead
    os.close(fd)
    laptop.go_offline()
    assert MIB < laptop.json("du", laptop.path("sniffed"))["local"] <= 4 * MIB
    assert open_error(laptop.path("sniffed")) == errno.EHOSTUNREACH
    with open(laptop.path("film"), "rb", buffering=0) as file:
        assert file.read(5 * MIB) == film[:5 * MIB]
        with pytest.raises(OSError):
            file.read()


def read_as(device, name, path, size):
    """Let a program of this name read the start of a file.  Return "done", "open" or "read"."""
    program = f"{device.home}/{name}"
    if not os.path.exists(program):
        os.symlink(sys.executable, program)
    script = ("import sys\nstep = 'open'\ntry:\n file = open(sys.argv[1], 'rb')\n step = 'read'\n"
              " file.read(int(sys.argv[2]))\n step = 'done'\nfinally: print(step, end='')")
    return subprocess.run([program, "-Sc", script, device.path(path), str(size)], check=False,
                          capture_output=True, text=True, timeout=PATIENCE).stdout


@helper
def with_film(make):
    desk, laptop = pair(make, working_set="0")
    desk.run("keep", "docs", "all")
    write(desk.path("film"), os.urandom(60 * MIB))
    sync(desk, laptop)
    return desk, laptop


@pytest.mark.slow(3)
@pytest.mark.data_loss
def only_the_player_opens_a_half_watched_film(make):
    _, laptop = with_film(make)
    others = {"previewer": MIB} | dict.fromkeys(["cp", "gio", "rsync", "tar"], 5 * MIB)
    for name, size in (others | {"player": 5 * MIB}).items():
        drop_pages(laptop.path("film"))
        assert read_as(laptop, name, "film", size) == "done"
    laptop.go_offline()
    for _ in range(2):
        for name in [*others, "backup"]:
            assert read_as(laptop, name, "film", MIB) == "open", name
        assert read_as(laptop, "player", "film", 60 * MIB) == "read"
        assert read_as(laptop, "player", "film", 5 * MIB) == "done"
        laptop.stop()
        laptop.start()


@pytest.mark.slow(3)
@pytest.mark.data_loss
def a_backup_is_not_taken_for_a_player(make):
    """One backup has read the whole file before its eviction, and another is cut off."""
    _, laptop = with_film(make)
    assert read_as(laptop, "player", "film", 5 * MIB) == "done"
    assert read_as(laptop, "backup", "film", 60 * MIB) == "done"
    laptop.run("evict", laptop.path("film"))
    with open(laptop.path("film"), "rb") as file:
        os.posix_fadvise(file.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        file.read(5 * MIB)
        laptop.go_offline()
        with pytest.raises(OSError):
            file.read()
    assert open_error(laptop.path("film")) == errno.EHOSTUNREACH
    assert read_as(laptop, "backup", "film", MIB) == "open"


def a_failed_open_leaves_no_outdated_pages(make):
    """The kernel drops the pages of the previous version only when an open succeeds.

    Each read has a program of its own, because one that reloads a file never gets cached pages.
    The replay of a change for inotify would drop them too.
    """
    desk, laptop = pair(make, working_set="0", inotify="no")
    for reader in ["cat"], ["head", "-c1M"]:
        data = os.urandom(30_000)
        with open(desk.path("file"), "r+b" if os.listdir(desk.dir) else "wb") as file:
            file.write(data)
        os.utime(desk.path("file"), (1e9, 1e9))
        sync(desk, laptop)
        laptop.go_offline()
        assert open_error(laptop.path("file")) == errno.EHOSTUNREACH
        come_home(laptop)
        assert subprocess.check_output([*reader, laptop.path("file")]) == data


@helper
def beside_a_cache(make, read_timeout):
    """Return a laptop, the only device that it can reach, and a file that only this one has."""
    desk, laptop = pair(make, working_set="0", read_timeout=read_timeout)
    mate, data = make("mate"), os.urandom(300_000)
    mate.join(desk.invite())
    write(desk.path("letter"), data)
    write(laptop.path("own"), b"local")
    for device in laptop, mate:
        sync(desk, device)
    assert read(mate.path("letter")) == data
    eventually(lambda: laptop.connected() == 2, what="both connections")
    desk.stop()
    eventually(lambda: laptop.connected() == 1, what="the end of one")
    return laptop, mate, data


def opener(path):
    return subprocess.Popen(["sh", "-c", 'exec <"$1" && echo opened && exec cat', "sh", path],
                            stdout=subprocess.PIPE)


@pytest.mark.slow(2)
def opens_that_wait_delay_nothing(make):
    """They are more than the request threads, and can be interrupted."""
    laptop, mate, data = beside_a_cache(make, "10m")
    pid = mate.pid()
    freeze(pid)
    try:
        openers = [opener(laptop.path("letter")) for _ in range(40)]
        eventually(lambda: laptop.status()["reads_waiting"] == 40, what="the opens")
        assert read(laptop.path("own")) == b"local"
        write(laptop.path("new"), b"saved")
        for process in openers[2:]:
            process.terminate()
            assert process.communicate(timeout=PATIENCE)[0] == b""
        assert laptop.status()["reads_waiting"] == 2
    finally:
        os.kill(pid, signal.SIGCONT)
    for process in openers[:2]:
        assert process.communicate(timeout=PATIENCE)[0] == b"opened\n" + data


@pytest.mark.data_loss
def a_keeper_that_has_fallen_silent_is_not_relied_on(make):
    """Its connection still looks alive, so the first file is opened.  The next one is not."""
    desk, laptop = pair(make, working_set="0", read_timeout="3s")
    desk.run("keep", "docs", "all")
    for name in NAMES:
        write(desk.path(name), os.urandom(300_000))
    sync(desk, laptop)
    laptop.run("wait", "--copies", "1")
    pid = desk.pid()
    freeze(pid)
    try:
        with pytest.raises(OSError):
            read(laptop.path(NAMES[0]))
        assert open_error(laptop.path(NAMES[1])) in (errno.ETIMEDOUT, errno.EHOSTUNREACH)
    finally:
        os.kill(pid, signal.SIGCONT)


def an_open_has_the_deadline_of_a_read(make):
    """A restart makes the kernel repeat an open that waits.  It must not just let it pass."""
    laptop, mate, _ = beside_a_cache(make, "2s")
    pid = mate.pid()
    freeze(pid)
    try:
        assert open_error(laptop.path("letter")) == errno.ETIMEDOUT
        process = opener(laptop.path("letter"))
        eventually(lambda: laptop.status()["reads_waiting"] or process.poll(), what="the open")
        laptop.run("daemon", "restart")
        assert process.communicate(timeout=PATIENCE)[0] == b"" and process.returncode
        assert read(laptop.path("own")) == b"local"
    finally:
        os.kill(pid, signal.SIGCONT)


@pytest.mark.slow(2)
def duplicity_gets_an_error_that_it_knows_after_a_timeout(make):
    laptop, mate, _ = beside_a_cache(make, "2s")
    program = laptop.home + "/duplicity"
    os.symlink(sys.executable, program)
    script = "import sys\ntry: open(sys.argv[1])\nexcept OSError as e: sys.exit(e.errno)"
    pid = mate.pid()
    freeze(pid)
    try:
        assert subprocess.call([program, "-c", script, laptop.path("letter")],
                               timeout=PATIENCE) == errno.EIO
    finally:
        os.kill(pid, signal.SIGCONT)
