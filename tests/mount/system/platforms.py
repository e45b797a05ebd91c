# SPDX-License-Identifier: MIT
"""platforms - peerfs on other kernels, libraries, file systems and resolver setups

shim.c imitates what this machine does not have.
"""

import contextlib
import mmap
import os
import socket
import subprocess
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from devices import KERNEL, PATIENCE, eventually, read, write
from saving import save_by_rename
from shims import EXFAT, FAT, NFS, SMB2, imitate
from storage import beside, mounted


def short_init(make):
    """A mount survives daemon restarts on a kernel whose INIT request has 16 bytes."""
    a = imitate(make("alpha"), short_init="1")
    a.create()
    with open(a.path("file"), "wb", buffering=0) as f:
        for data in (b"one ", b"two "):
            f.write(data)
            a.run("daemon", "restart")
        f.write(b"three")
    assert read(a.path("file")) == b"one two three"


def negative_dentries(make):
    """A peer's new file is found by name on kernels that cannot expire a negative dentry."""
    a = make("alpha")
    a.create()
    for number, release in enumerate(("6.19.0-1-amd64", "7.0.3", "7.1.12-arch1")):
        b = imitate(make(f"beta{number}"), release=release, keep_negative="1")
        b.run("config", "set", "folder.docs.inotify", "no")
        b.join(a.invite())
        name = f"late{number}"
        assert not os.path.exists(b.path(name))
        write(a.path(name), b"data")
        # Listing the directory would replace the negative dentry, so ask by name only.
        eventually(lambda: read(b.path(name)) == b"data", what=f"the file on Linux {release}")


def statx_is_answered(make):
    """Asking for the birth time does not hang with a libfuse that ignores STATX."""
    a = imitate(make("alpha"), drop_statx="1")
    a.create()
    write(a.path("file"), b"12345")
    with subprocess.Popen(["stat", "-c", "%s %W", a.path("file")], stdout=subprocess.PIPE) as stat:
        try:
            size, birth = map(int, stat.communicate(timeout=PATIENCE)[0].split())
            assert size == 5 and (birth > 0) == (KERNEL >= [6, 6])
        except subprocess.TimeoutExpired:
            a.kill()  # nothing else ends a request that the daemon has read
            raise


def copy_of_more_than_4_gib(make):
    """copy_file_range returns the number of bytes that it copied."""
    size = (5 << 30) + 3
    a = imitate(make("alpha"), long_copy="1")
    a.create()
    with open(a.path("big"), "wb") as f:
        f.seek(size - 3)
        f.write(b"end")
    eventually(lambda: not a.status()["files_unsealed"], what="the file to be stored")
    with open(a.path("big"), "rb") as source, open(a.path("copy"), "w+b") as copy:
        copied = 0
        while count := os.copy_file_range(source.fileno(), copy.fileno(), size):
            copied += count
            assert a.about("copy")["size"] == copied
        assert copied == size
        assert os.pread(copy.fileno(), 10, size - 4) == b"\0end"


@contextlib.contextmanager
def private_etc():
    """Cover /etc with a writable copy in which only /etc/hosts resolves names."""
    with tempfile.TemporaryDirectory() as top, mounted("tmpfs", top):
        os.mkdir(top + "/upper")
        os.mkdir(top + "/work")
        with mounted("overlay", "/etc", f"lowerdir=/etc,upperdir={top}/upper,workdir={top}/work"):
            write("/etc/nsswitch.conf", b"hosts: files\n")
            yield


def link(target, path):
    os.symlink(target, path + ".new")
    os.replace(path + ".new", path)


def join_by_name(a, b):
    """Let b join through the host name nas.test."""
    a.run("config", "set", "device.announce", f"nas.test:{a.port}")
    a.create()
    b.join(a.invite())


def linked_resolver_files(make):
    """A confined daemon reads resolver files that are links, also after they are replaced."""
    a, b = make("alpha"), make("beta")
    hosts, switch = beside(a, "net/hosts.d") + "/hosts", beside(a, "net/nss.d") + "/nsswitch.conf"
    indirect = beside(a, "static") + "/hosts"
    with private_etc():
        link("../net/hosts.d/hosts", indirect)  # relative, and dangling at first
        link(indirect, "/etc/hosts")
        write(switch, b"hosts: files\n")
        link(switch, "/etc/nsswitch.conf")
        b.run("daemon", "start")
        save_by_rename(hosts, b"127.0.0.1 nas.test\n")
        save_by_rename(switch, b"hosts: files\n")
        assert socket.gethostbyname("nas.test") == "127.0.0.1"
        join_by_name(a, b)
        assert b"cannot resolve" not in read(b.log)


def unresolved_name_is_logged(make):
    """The log names an address that does not resolve, and a resolver file that is denied."""
    a, b = make("alpha"), make("beta")
    with private_etc():
        save_by_rename("/etc/hosts", b"127.0.0.1 nas.test\n")
        join_by_name(a, b)
        moved = beside(a, "elsewhere") + "/hosts"
        write(moved, b"")
        link(moved, "/etc/hosts")
        a.stop()
        warning = f"cannot resolve the peer address nas.test:{a.port}: ".encode()
        eventually(lambda: warning in read(b.log), what="the warning")
        if b"confined by Landlock: no" not in read(b.log):
            assert warning + b"the daemon may not read /etc/hosts" in read(b.log)


def with_foreign_store(device, fs_type):
    """Put the device's store on a file system of that type; return the store's path."""
    store = beside(device, device.name + "-disk/foreign") + "/store"
    device.run("config", "set", "folder.docs.store", store)
    imitate(device, fs_type=fs_type)
    return store


def unsafe_store_is_refused(make):
    """create and join refuse a file system that cannot hold a store, and leave nothing behind."""
    a = make("alpha")
    a.create()
    invitation = a.invite()
    for name, fs_type in (("NFS", NFS), ("SMB", SMB2), ("FAT", FAT)):
        b = make(name.lower())
        store = with_foreign_store(b, fs_type)
        for command in (("create", "docs"), ("join", invitation)):
            b.run(*command, b.dir, code=1)
            assert f"{store}: it is on {name}, " in b.error, b.error
            assert "peerfs config set folder.docs.store DIR" in b.error, b.error
            assert "--name" not in b.error, b.error
        assert not os.path.exists(store)
    b.run("config", "set", "folder.docs.store", os.path.join(b.home, "other"))
    b.run("daemon", "stop")
    b.join(invitation)


def store_on_9p_is_refused(make):
    """9p is recognized although statfs reports the server's file system."""
    a = make("alpha")
    share = os.path.realpath(beside(a, "share"))
    table = os.path.join(a.home, "data", "mount-table")
    os.makedirs(os.path.dirname(table), exist_ok=True)
    write(table, f"2 1 0:40 / {share} rw shared:2 - 9p host rw\n"
                 "1 0 8:0 / / rw - ext4 /dev/sda rw\n".encode())
    a.run("config", "set", "folder.inside.store", share + "/store")
    a.run("config", "set", "folder.docs.store", share + "-local")
    imitate(a, mounts=table).run("create", "inside", a.dir, code=1)
    assert "it is on 9p, " in a.error, a.error
    a.create()


def store_inside_a_folder_is_refused(make):
    """A store cannot be inside a peerfs mount."""
    a, b = make("alpha"), make("beta")
    a.create()
    b.run("config", "set", "folder.docs.store", a.path("store"))
    b.run("create", "docs", b.dir, code=1)
    assert "it is on a FUSE file system" in b.error, b.error
    assert os.listdir(a.dir) == []


def existing_store_opens_anywhere(make):
    """Only a new store is refused.  exFAT is accepted."""
    a = make("alpha")
    with_foreign_store(a, EXFAT)
    a.create()
    write(a.path("file"), b"data")
    a.run("umount", a.dir)
    a.stop()
    imitate(a, fs_type=NFS).run("mount", "docs", a.dir)
    assert read(a.path("file")) == b"data"


def store_in_memory_is_accepted(make):
    """A store on tmpfs works, and the log says that it does not survive a reboot."""
    a = make("alpha")
    disk = beside(a, "memory")
    with mounted("tmpfs", disk):
        a.run("config", "set", "folder.docs.store", disk + "/store")
        a.create()
        assert b"it is on tmpfs, which is erased when the machine restarts" in read(a.log)


@pytest.mark.parametrize("readers", [1, 3])
def a_version_arrives_during_an_open(make, readers):
    """On a busy machine, readers get whole versions, and the kernel keeps no outdated pages."""
    a, b = make("alpha"), imitate(make("beta"), slow_open="1")
    a.create()
    versions = [bytes([k]) * (100 - k) for k in range(60)]
    write(a.path("f"), versions[0])
    b.join(a.invite())
    eventually(lambda: os.path.exists(b.path("f")), what="the file")

    def follow(version):
        def arrived():
            for _ in range(20):
                seen = read(b.path("f"))
                assert seen in versions
                if seen == version:
                    return True
        eventually(arrived, what="the new version")

    with ThreadPoolExecutor(readers) as pool:
        for version in versions[1:]:
            followers = pool.map(follow, [version] * readers)
            write(a.path("f"), version)
            list(followers)


@contextlib.contextmanager
def held_after_a_save(make, switch, look, new, **switches):
    """Look at a file, and let another device save it while the shim holds a thread back."""
    a, b = make("alpha"), make("beta")
    hold = os.path.join(b.home, "hold")
    a.create()
    write(a.path("f"), b"old")
    imitate(b, **{switch: hold}, **switches)
    b.run("config", "set", "folder.docs.inotify", "no")  # peerfs-poke would refresh the file
    b.join(a.invite())
    eventually(lambda: os.path.exists(b.path("f")), what="the file")
    write(hold, b"")
    try:
        look(b.path("f"))
        write(a.path("f"), new)
        a.run("wait", "--pushed")
        b.run("wait", "--pulled")
        yield b
    finally:
        os.unlink(hold)


def the_first_open_gets_the_new_size(make):
    with held_after_a_save(make, "hold_notify", os.stat, b"longer") as b:
        with open(b.path("f"), "rb", buffering=0) as file:
            assert file.read(100) == b"longer"


def an_append_at_the_old_size_leaves_no_wrong_pages(make):
    new, added = b"new" * 9000, b"+" * 9000
    with held_after_a_save(make, "hold_notify", os.stat, new) as b:
        fd = os.open(b.path("f"), os.O_WRONLY | os.O_APPEND)  # open() would call fstat()
        os.write(fd, added)
        os.close(fd)
        assert read(b.path("f")) == new + added


@pytest.mark.parametrize("size", [1, 27000])
def an_append_at_the_old_size_is_readable_before_the_close(make, size):
    new, added = os.urandom(size), os.urandom(9000)
    with held_after_a_save(make, "hold_notify", os.stat, new) as b, contextlib.ExitStack() as stack:
        stack.callback(os.close, fd := os.open(b.path("f"), os.O_RDWR | os.O_APPEND))
        for count in 1, 2:
            os.write(fd, added)
            assert read(b.path("f")) == new + added * count


@pytest.mark.parametrize("kernel", [{}, {"short_init": "1"}], ids=["running", "5.15"])
@pytest.mark.parametrize("size", [1, 27000])
def an_appender_at_the_old_size_reads_its_own_data(make, size, kernel):
    new, added = os.urandom(size), os.urandom(9000)
    with contextlib.ExitStack() as stack:
        b = stack.enter_context(held_after_a_save(make, "hold_notify", os.stat, new, **kernel))
        stack.callback(os.close, fd := os.open(b.path("f"), os.O_RDWR | os.O_APPEND))
        os.write(fd, added)
        assert os.pread(fd, 1 << 16, 0) == new + added
        with open(b.path("f"), "a+b") as later, mmap.mmap(later.fileno(), 0) as mapped:
            assert mapped[:] == new + added


def a_reader_overtakes_the_open_of_a_writer(make):
    with ThreadPoolExecutor(1) as pool, held_after_a_save(make, "hold_open", read, b"new") as b:
        pool.submit(lambda: os.close(os.open(b.path("f"), os.O_RDWR)))
        eventually(lambda: b"shim: holding" in read(b.log), what="the writer's open")
        assert read(b.path("f")) == b"new"
