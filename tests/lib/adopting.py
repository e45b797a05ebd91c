# SPDX-License-Identifier: MIT
"""What the tests of adoption share: a varied tree, and an exact description of a tree."""

import contextlib
import hashlib
import os
import pwd
import random
import shutil
import stat
import subprocess

from devices import PATIENCE, PEERFS, Device, eventually, mount_options, read, write
from harness import in_child, open_device
from stepped import Stepped

HOLDING = ".peerfs-adopt-removing"


def aside(device):
    return device.dir + ".before-peerfs"


def begin_adoption(device, *options):
    """Return a "create --adopt" that is stopped as soon as the daemon serves the mount."""
    device.run("daemon", "start")
    command = Stepped(device, "create", "docs", device.dir, "--adopt", *options)
    command.until(lambda: os.path.exists(aside(device)))
    return command.until(lambda: mount_options(device.dir) and device.status()["mount"])


def put(top, files):
    for name, data in files.items():
        os.makedirs(os.path.dirname(os.path.join(top, name)), exist_ok=True)
        write(os.path.join(top, name), data)


def contents(top):
    return {os.path.relpath(os.path.join(parent, name), top): read(os.path.join(parent, name))
            for parent, _, names in os.walk(top) for name in names
            if not os.path.islink(os.path.join(parent, name))}


def seal(device):
    eventually(lambda: not device.status()["files_unsealed"], what="the versions")


def git(directory, *words):
    return subprocess.check_output(
        ["git", "-C", directory, "-c", "user.name=n", "-c", "user.email=n@example.org", *words],
        text=True, timeout=PATIENCE)


def commit(directory, text):
    write(directory + "/source", text.encode())
    git(directory, "add", "source")
    git(directory, "commit", "-qm", text)


def varied_tree(top):
    """Fill top with every kind of entry that can be adopted exactly."""
    def at(name):
        return os.path.join(top, name)

    put(top, {".peerfsignore": b"*.key\n", "empty": b"", "a/small": b"small", "a/b/c/deep": b"deep",
              "a/large": random.randbytes(1_200_000), "locked/inner/file": b"read-only",
              "secret.key": random.randbytes(5000), "new\nline \udcff\\'": b"odd", "n" * 255: b"n",
              "setuid": b"#!", "z/last": b"last"})
    with open(at("sparse"), "wb") as f:
        f.seek(3 << 20)
        f.write(b"between two holes")
        f.truncate(8 << 20)
    os.mkdir(at("nothing"))
    os.mkfifo(at("fifo"))
    os.symlink("a/small", at("symlink"))
    os.symlink("/nowhere", at("a/dangling"))
    for name in "a/small too", "z/small":
        os.link(at("a/small"), at(name))
    os.link(at("secret.key"), at("z/secret.key"))
    for name in "", "a", "a/small", "locked/inner/file":
        os.setxattr(at(name), "user.note", b"of " + name.encode())
    for name, mode in {"locked/inner/file": 0o444, "locked/inner": 0o500, "locked": 0o555,
                       "setuid": 0o4755, "a/b": 0o2770, "": 0o750}.items():
        os.chmod(at(name), mode)
    for path in paths(top):
        os.utime(path, ns=(10**18, 10**18 + random.randrange(10**17)), follow_symlinks=False)


def paths(top):
    yield top
    for folder, folders, files in os.walk(top):
        yield from (os.path.join(folder, name) for name in folders + files)


def describe(top):
    """Map each path to its mode, time, xattrs, contents and the first of its hard links."""
    entries, first_names = {}, {}
    for path in sorted(paths(top)):
        st, name, contents = os.lstat(path), os.path.relpath(path, top), None
        if stat.S_ISREG(st.st_mode):
            with open(path, "rb") as f:
                contents = hashlib.sha1(f.read()).hexdigest()
        elif stat.S_ISLNK(st.st_mode):
            contents = os.readlink(path)
        xattrs = {key: os.getxattr(path, key, follow_symlinks=False)
                  for key in os.listxattr(path, follow_symlinks=False) if key.startswith("user.")}
        entries[name] = (oct(st.st_mode), st.st_mtime_ns, xattrs, contents,
                         first_names.setdefault(st.st_ino, name))
    return entries


def assert_tree(top, expected):
    found = describe(top)
    wrong = {name: (found.get(name), expected.get(name)) for name in found.keys() | expected.keys()
             if found.get(name) != expected.get(name)}
    assert not wrong, f"(found, expected) in {top}: {wrong!r}"


@contextlib.contextmanager
def mounted(where, *arguments):
    """Run mount(8) on where.  The mount may be moved meanwhile."""
    os.makedirs(where, exist_ok=True)
    subprocess.check_call(["mount", *arguments, where])
    fd = os.open(where, os.O_PATH)
    try:
        yield
    finally:
        subprocess.call(["umount", "-l", os.readlink(f"/proc/self/fd/{fd}")])
        os.close(fd)


class Ordinary(Device):
    """A device of the user nobody, whose mount point is in a directory of that user."""

    def __init__(self, top, name):
        open_device()
        self.user = pwd.getpwnam("nobody")
        os.chmod(top, 0o755)
        os.mkdir(os.path.join(top, name))
        self.own(os.path.join(top, name))
        super().__init__(top, name)
        self.dir = os.path.join(top, "home-" + name, "docs")
        os.makedirs(self.dir)
        self.own(os.path.dirname(self.dir))

    def own(self, top):
        for path in paths(top):
            mode = os.lstat(path).st_mode
            os.lchown(path, self.user.pw_uid, self.user.pw_gid)
            if stat.S_ISREG(mode):
                os.chmod(path, mode)  # chown has cleared the setuid bit

    def command(self, *args):
        return ["setpriv", "--reuid", str(self.user.pw_uid), "--regid", str(self.user.pw_gid),
                "--clear-groups", *args]

    def check(self, function):
        """Run a function as the user, since the kernel lets nobody else into the mount."""
        def as_user():
            os.setgid(self.user.pw_gid)
            os.setuid(self.user.pw_uid)
            function()

        in_child(as_user)


def can_be_ordinary():
    """Return true if the user nobody can run the programs."""
    try:
        uid = pwd.getpwnam("nobody").pw_uid
        return shutil.which("fusermount3") and subprocess.call(
            ["setpriv", "--reuid", str(uid), "--clear-groups", "test", "-x", PEERFS]) == 0
    except (KeyError, OSError):
        return False
