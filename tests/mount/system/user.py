# SPDX-License-Identifier: MIT
"""user - the mount of an ordinary user: by fusermount3, refused with a reason where it cannot be

The device node of this machine may be root's alone: a node that everybody may open is bound over
it, in the test's own mount namespace.
"""

import errno
import os
import pwd
import shutil
import stat
import subprocess

import harness
from devices import PATIENCE, helper, skip
from syscalls import fails, read, write


def refused(node, prefix, words, *extra, where=None):
    """Mounting says why not, in words that help."""
    p = subprocess.run(prefix + [harness.ONENODE, node.store, where or node.dir] + list(extra),
                       stderr=subprocess.PIPE, stdout=subprocess.PIPE, text=True, timeout=PATIENCE,
                       check=False)
    assert p.returncode != 0
    for word in words:
        assert word in p.stderr, (word, p.stderr)


@helper
def ordinary_use(where):
    write("f", b"mine")
    assert read("f") == b"mine"
    st = os.stat("f")
    assert (st.st_uid, st.st_gid) == (os.getuid(), os.getgid())
    os.chown("f", os.getuid(), os.getgid())
    fails(errno.EPERM, os.chown, "f", 0, -1)
    os.chmod("f", 0o400)
    fails(errno.EACCES, os.open, "f", os.O_WRONLY)
    os.unlink("f")
    fails(errno.EPERM, os.mknod, "dev", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    fails(errno.EPERM, os.setxattr, where, "security.x", b"")
    os.mkdir("closed", 0o700)
    os.chmod("closed", 0)
    fails(errno.EACCES, os.listdir, "closed")
    os.chmod("closed", 0o700)
    flags = os.statvfs(".").f_flag
    assert flags & os.ST_NOSUID and flags & os.ST_NODEV


def mounted_by_a_user(make):
    if not shutil.which("setpriv") or not shutil.which("fusermount3"):
        skip("no setpriv(1) or no fusermount3(1)")
    try:
        user = pwd.getpwnam("nobody")
    except KeyError:
        skip("no user nobody")
    if subprocess.call(["setpriv", "--reuid", str(user.pw_uid), "--clear-groups", "test", "-x",
                        harness.ONENODE]) != 0:
        skip("nobody cannot reach " + harness.ONENODE)
    harness.open_device()
    prefix = ["setpriv", "--reuid", str(user.pw_uid), "--regid", str(user.pw_gid),
              "--clear-groups"]
    node = make("node", harness.Node, prefix=prefix, owner=user.pw_uid)

    def as_user():
        os.setgroups([])
        os.setgid(user.pw_uid)
        os.setuid(user.pw_uid)
        os.mkdir(node.path("mine"))
        os.chdir(node.path("mine"))
        ordinary_use(node.path("mine"))

    node.start()
    harness.in_child(as_user)
    fails(errno.EACCES, os.listdir, node.dir)  # root is not let in
    node.kill()
    with open("/proc/self/mounts", encoding="utf-8") as mounts:
        assert node.dir in mounts.read()
    node.start()  # takes the dead mount away by itself
    assert node.stop() == 0
    assert os.stat(node.dir).st_uid == user.pw_uid
    write(os.path.join(node.dir, "in the way"), b"")
    refused(node, prefix, ["not empty"])
    os.unlink(os.path.join(node.dir, "in the way"))
    refused(node, prefix, ["does not exist", "mkdir"], where=node.dir + "/nowhere")
    os.symlink(node.dir, node.dir + "-link")
    refused(node, prefix, ["symbolic link"], where=node.dir + "-link")
    refused(node, prefix, ["somebody else"], where="/var/empty"
            if os.path.isdir("/var/empty") else empty_of_root(node))
    refused(node, prefix, ["user_allow_other"], "allow_other")
    os.chmod("/dev/fuse", 0o600)
    refused(node, prefix, ["/dev/fuse", "chmod"])
    os.chmod("/dev/fuse", 0o666)


@helper
def empty_of_root(node):
    path = node.dir + "-root"
    os.mkdir(path, 0o755)
    return path
