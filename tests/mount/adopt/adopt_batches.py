# SPDX-License-Identifier: MIT
"""Small files are adopted in batches, with the same results as one by one, whatever happens."""

import ctypes
import errno
import fcntl
import os
import pathlib
import signal
import struct

import pytest

from adopting import aside, assert_tree, contents, describe, git, put, seal
from busy_programs import needs_resending
from devices import eventually, helper, read, write
from disks import Disk, reboot
from harness import in_child
from inotify import Watch
from manager import Unit
from stepped import Stepped

FILES_MAX, FILE_BYTES_MAX = 512, 128 << 10
BEGIN, CREATE, NAME = 0xbf02, 2 << 30 | 8 * FILES_MAX << 16 | 0xbf03, 1 << 30 | 8 << 16 | 0xbf04
PIDFD_GETFD = 438
FILES = {"dir/1": b"inline", "dir/2": os.urandom(5000), "dir/3": b"", "dir/sub/4": b"deep"}


def system_call(command):
    """Return the fields of the system call at which a command is stopped."""
    return read(f"/proc/{command.process.pid}/syscall").decode().split()


def until_ioctl(command, request):
    """Stop a command just before an ioctl."""
    return command.until(lambda: not command.ended and system_call(command)[2:3] == [hex(request)])


def adopt_until(device, request, *options):
    device.run("daemon", "start")
    command = Stepped(device, "create", "docs", device.dir, "--adopt", *options)
    return until_ioctl(command, request)


def everything_is_kept(make):
    """There are more files and bytes than one batch takes, and files of every kind among them."""
    a = make("alpha")
    sizes = [0, 1, 1024, 1025, FILE_BYTES_MAX + 1, *[FILE_BYTES_MAX] * 9]
    put(a.dir, {f"many/{number}": b"%d" % number for number in range(FILES_MAX + 5)})
    put(a.dir, {f"sizes/{number}": os.urandom(size) for number, size in enumerate(sizes)})
    put(a.dir, {"sizes/1 zeros": bytes(9000), "sizes/2 new\nline \udcff": b"odd",
                "sizes/3 hole": b""})
    os.truncate(a.path("sizes/3 hole"), 100_000)
    os.setxattr(a.path("many/1"), "user.note", b"text")
    os.link(a.path("many/2"), a.path("sizes/link"))
    os.symlink("1", a.path("many/1 link"))
    for name, mode in {"many/3": 0o444, "many/4": 0o4755, "many/5": 0o777, "sizes": 0o555}.items():
        os.chmod(a.path(name), mode)
    os.utime(a.path("many/6"), ns=(0, -10**9 - 1))
    before = describe(a.dir)
    os.utime(a.path("many/7"), ns=(123, before["many/7"][1]))
    result = a.json("create", "docs", a.dir, "--adopt")["adopted"][0]
    assert (result["copied"], result["problems"]) == (len(before) - 3, [])
    assert os.stat(a.path("many/7")).st_atime_ns == 123
    assert_tree(a.dir, before)
    a.stop()
    a.start()
    assert_tree(a.dir, before)


def one_request_names_all_files(make):
    """The names appear at once, also those that the kernel has cached as absent."""
    a = make("alpha")
    put(a.dir, FILES)
    command = adopt_until(a, NAME, "--move")
    assert not any(os.path.exists(a.path(name)) for name in FILES)
    command.step()
    eventually(lambda: {name: read(a.path(name)) for name in FILES} == FILES)
    command.finish()
    assert not os.path.exists(aside(a))


@pytest.mark.parametrize("request_", [CREATE, NAME], ids=["create", "name"])
def a_watcher_gets_its_events(make, request_):
    a = make("alpha")
    put(a.dir, FILES)
    before = describe(a.dir)
    command = adopt_until(a, request_)
    watch = Watch(a.path("dir"))
    assert os.listdir(a.path("dir")) == ["sub"]
    command.finish()
    assert [name for kind, _, name in watch.take() if kind == "CREATE"] == ["1", "2", "3"]
    assert_tree(a.dir, before)


def a_name_that_is_taken_is_not_replaced(make):
    a = make("alpha")
    put(a.dir, FILES)
    command = adopt_until(a, NAME, "--move")
    write(a.path("dir/2"), b"saved meanwhile")
    command.finish()
    assert contents(a.dir) == FILES | {"dir/2": b"saved meanwhile",
                                       "dir/2 (from alpha)": FILES["dir/2"]}
    assert len(a.json("conflicts")["conflicts"]) == 1


def a_file_that_changes_is_read_again(make):
    a = make("alpha")
    put(a.dir, FILES)
    command = adopt_until(a, BEGIN, "--move")
    write(aside(a) + "/dir/1", b"longer than before")
    command.finish()
    assert contents(a.dir) == FILES | {"dir/1": b"longer than before"}


def ignored_files_stay_here(make):
    """The editor's backup is ignored for the sake of a file that is named just before it."""
    a, b = make("alpha"), make("beta")
    put(a.dir, {".peerfsignore": b"*.key\nout/\n", "dir/a": b"a", "dir/z": b"z",
                "js/package.json": b""})
    git(a.path("js"), "init", "-q", "--template=")
    shared = contents(a.dir)
    ignored = {"dir/id.key": os.urandom(100_000), "dir/id.key~": b"old", "dir/tiny.key": b"key",
               "out/file": os.urandom(100_000), "js/node_modules/m/index.js": os.urandom(100_000)}
    put(a.dir, ignored)
    a.run("create", "docs", a.dir, "--adopt", "--move")
    assert contents(a.dir) == shared | ignored
    packs = pathlib.Path(a.status()["store"], "packs")
    assert sum(pack.stat().st_size for pack in packs.iterdir()) < 100_000
    b.join(a.invite())
    eventually(lambda: contents(b.dir) == shared, what="the shared files, and no others")


@pytest.mark.parametrize("request_", [CREATE, NAME], ids=["create", "name"])
def a_restart_ends_only_the_batch(make, request_):
    a = make("alpha")
    put(a.dir, FILES)
    before = describe(a.dir)
    command = adopt_until(a, request_)
    a.run("daemon", "restart")
    command.finish()
    assert_tree(a.dir, before)
    seal(a)


@needs_resending
def a_crash_in_the_middle_of_the_names(make):
    """The request reaches a new daemon when the old one has named two files."""
    a = make("alpha", Unit)
    put(a.dir, FILES)
    before = describe(a.dir)
    command = adopt_until(a, NAME, "--json")
    carrier = ctypes.CDLL(None).syscall(PIDFD_GETFD, os.pidfd_open(command.process.pid),
                                        int(system_call(command)[1], 16), 0)
    assert name_files(carrier, 0, 2) == 2
    os.close(carrier)
    a.crash()
    assert '"copied":4,' in "".join(command.finish().split())
    assert_tree(a.dir, before)


@pytest.mark.parametrize("how", ["kill", "ctrl-c"])
def a_later_run_respects_the_users_changes(make, how):
    a = make("alpha")
    put(a.dir, FILES)
    command = adopt_until(a, NAME).step()
    if how == "kill":
        command.kill()
    else:
        command.send(signal.SIGINT).finish(3)
    seal(a)
    os.unlink(a.path("dir/1"))
    write(a.path("dir/2"), b"edited")
    a.run("mount", "docs", "--adopt")
    assert contents(a.dir) == {"dir/2": b"edited", "dir/3": b"", "dir/sub/4": b"deep"}


def a_power_cut_spares_the_log_of_named_files(make):
    """The folder is on another disk, and keeps the names."""
    a = make("alpha")
    disk = Disk(a.home + "/data/adoptions")
    put(a.dir, FILES)
    adopt_until(a, NAME).step().kill()
    disk.replug()
    reboot()
    seal(a)
    write(a.path("dir/2"), b"edited")
    a.run("mount", "docs", "--adopt")
    assert contents(a.dir) == FILES | {"dir/2": b"edited"}


@pytest.mark.slow(2)
@pytest.mark.parametrize("request_, steps", [(CREATE, 0), (CREATE, 1), (NAME, 0), (NAME, 1)],
                         ids=["written", "created", "logged", "named"])
def a_power_cut_at_each_step(make, request_, steps):
    """The journal reaches the disk, and the other files of the store only if they were flushed."""
    a = make("alpha")
    disk = Disk(a.home + "-disk")
    a.run("config", "set", "folder.docs.store", disk.dir + "/store")
    put(a.dir, FILES)
    before = describe(a.dir)
    command = adopt_until(a, request_, "--move").step(steps)
    pid = a.pid()
    with open(disk.dir + "/store/journal", "rb") as journal:
        os.fsync(journal)
    disk.die()
    command.kill()
    a.kill(pid)
    a.unmount()
    disk.replug()
    reboot()
    a.run("mount", "docs", "--adopt")
    assert_tree(a.dir, before)
    assert not os.path.exists(aside(a))


# ---- the requests ----


def checksum(data):
    function = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    function.restype = ctypes.c_uint64
    return function(data, ctypes.c_size_t(len(data)))


def encode(directory, name, data=b"data", damage=0, uid=0):
    return struct.pack("<QIIIqqqQII", os.stat(directory).st_ino, 0o644, uid, 0, 0, 0, 0,
                       checksum(data) ^ damage, len(name), len(data)) + name + data


def begin(directory):
    fd = os.open(directory, os.O_TMPFILE | os.O_WRONLY | os.O_DIRECT)
    fcntl.ioctl(fd, BEGIN)
    return fd


def create_files(carrier, *files):
    """Return for each file whether the daemon has taken it."""
    inodes = bytearray(8 * FILES_MAX)
    os.pwrite(carrier, b"".join(files), 0)
    fcntl.ioctl(carrier, CREATE, inodes)
    return [inode != 0 for inode in struct.unpack_from(f"{len(files)}Q", inodes)]


def name_files(carrier, first, count):
    return fcntl.ioctl(carrier, NAME, bytearray(struct.pack("II", first, count)))


def error_of(function, *arguments):
    with pytest.raises(OSError) as failure:
        function(*arguments)
    return failure.value.errno


@helper
def with_directory(make, others="no"):
    a = make("alpha")
    a.run("config", "set", "folder.docs.others", others)
    a.create()
    os.mkdir(a.path("dir"))
    return a, a.path("dir")


def wrong_files_are_declined(make):
    a, top = with_directory(make)
    os.mkdir(a.path("locked"), 0o555)
    write(a.path("file"), b"")
    carrier = begin(a.dir)
    assert create_files(carrier, encode(top, b"good"), encode(top, b"damaged", damage=1),
                        encode(top, b"chunk", bytes(range(256)) * 9, damage=1),
                        encode(top, b"foreign", uid=1), encode(a.path("locked"), b"x"),
                        encode(a.path("file"), b"x"), encode(top, b"unnamed")) == [
        True, False, False, False, False, False, True]
    assert name_files(carrier, 0, 7) == 1
    for first, count in (0, 1), (7, 1), (2**32 - 1, 2):
        assert name_files(carrier, first, count) == 0
    os.chmod(top, 0o555)
    assert name_files(carrier, 6, 1) == 0
    os.close(carrier)
    assert contents(a.dir) == {"dir/good": b"data", "file": b""}
    seal(a)


def wrong_requests_are_refused(make):
    a, top = with_directory(make)
    assert error_of(begin, top) == errno.EPERM
    assert error_of(fcntl.ioctl, os.open(a.path("named"), os.O_CREAT | os.O_WRONLY),
                    BEGIN) == errno.EPERM
    assert error_of(fcntl.ioctl, begin(a.dir), BEGIN) == errno.EEXIST
    assert error_of(os.pwrite, begin(a.dir), b"x", 1) == errno.EINVAL
    for files in ([encode(top, b"cut")[:-1]], [encode(top, b"..")],
                  [encode(a.path("named"), b"x")] * (FILES_MAX + 1)):
        assert error_of(create_files, begin(a.dir), *files) == errno.EINVAL


def another_account_gets_no_batch(make):
    a, _ = with_directory(make, others="yes")
    os.chmod(a.dir, 0o777)

    def as_another():
        os.chdir(a.dir)
        os.setuid(1001)
        assert error_of(begin, ".") == errno.EPERM

    in_child(as_another)
