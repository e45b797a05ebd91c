# SPDX-License-Identifier: MIT
"""preserve - a mount of root's that keeps owners: who owns what, and access control lists"""

import errno
import os
import stat
import struct
import subprocess

import harness
from devices import PEERFS
from syscalls import mode

ACCESS, DEFAULT = "system.posix_acl_access", "system.posix_acl_default"
USER_OBJ, USER, GROUP_OBJ, GROUP, MASK, OTHER = 1, 2, 4, 8, 16, 32
NODE_OPTIONS = ["allow_other", "preserve", "privileged"]


def acl(*entries):
    """(tag, permissions[, id]) each, in the form of the extended attributes."""
    none = 0xffffffff
    return struct.pack("<I", 2) + b"".join(
        struct.pack("<HHI", e[0], e[1], e[2] if len(e) > 2 else none) for e in entries)


def touch(path, bits=0o666):
    os.close(os.open(path, os.O_CREAT | os.O_WRONLY, bits))


def has_none(path, name):
    try:
        os.getxattr(path, name)
    except OSError as e:
        return e.errno == errno.ENODATA
    return False


def as_user(uid, gid, body):
    """Whether body() ends without PermissionError as that user."""
    pid = os.fork()
    if pid == 0:
        status = 2
        try:
            os.setgroups([])
            os.setgid(gid)
            os.setuid(uid)
            body()
            status = 0
        except PermissionError:
            status = 1
        finally:
            os._exit(status)
    status = os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1])
    assert status < 2
    return status == 0


def capabilities_go_with_a_write(where):
    power = struct.pack("<5I", 0x02000000, 1 << 13, 0, 0, 0)
    with open("f", "wb", buffering=0) as f:
        f.write(b"x")
        os.setxattr("f", "security.label", b"stays")
        for change in lambda: f.write(b"y"), lambda: f.truncate(1), lambda: os.chown("f", 1, 1):
            os.setxattr("f", "security.capability", power)
            assert os.getxattr("f", "security.capability") == power
            change()
            assert os.listxattr("f") == ["security.label"]


def owners(where):
    os.chmod(".", 0o777)
    assert as_user(1000, 1001, lambda: touch("f"))
    st = os.stat("f")
    assert (st.st_uid, st.st_gid) == (1000, 1001)
    os.mkdir("d")
    os.chown("d", 5, 6)
    os.chmod("d", 0o2777)
    assert as_user(1000, 1001, lambda: (touch("d/f"), os.mkdir("d/s")))
    assert os.stat("d/f").st_gid == 6 and os.stat("d/s").st_gid == 6
    assert mode("d/s") & stat.S_ISGID
    os.chown("f", 7, 8)
    st = os.stat("f")
    assert (st.st_uid, st.st_gid) == (7, 8)


def set_id_bits_go_with_an_owner(where):
    touch("file")
    os.mkfifo("fifo")
    os.mknod("device", stat.S_IFCHR | 0o600, os.makedev(1, 3))
    os.mkdir("directory")
    for name in ("file", "fifo", "device", "directory"):
        os.chown(name, 1000, 5)
        os.chmod(name, 0o6555)
        os.chown(name, 1000, 6)
        assert mode(name) == (0o6555 if name == "directory" else 0o555), name


def a_stranger_takes_no_set_id_bits(where):
    os.chmod(".", 0o755)
    touch("f")
    os.chmod("f", 0o6755)
    assert not as_user(1000, 1000, lambda: os.chown("f", -1, -1))
    with open("f", "wb"):
        as_user(1000, 1000, lambda: os.chown("f", -1, -1))
    assert mode("f") == 0o6755


def set_group_id_without_execution_stays_for_the_group(where):
    os.chmod(".", 0o777)
    changes = {
        "write": lambda: os.write(os.open("f", os.O_WRONLY), b"x"),
        "truncate": lambda: os.truncate("f", 1),
        "allocate": lambda: os.posix_fallocate(os.open("f", os.O_WRONLY), 0, 10),
    }
    touch("f")
    for name, change in changes.items():
        for uid, gid, left in ((0, 0, 0o6666), (1000, 5, 0o2666), (1000, 1000, 0o666)):
            os.chown("f", 1, 5)
            os.chmod("f", 0o6666)
            assert as_user(uid, gid, change)
            assert mode("f") == left, (name, uid, gid, oct(mode("f")))


def a_list_and_the_mode_say_the_same(where):
    touch("f")
    os.chmod("f", 0o640)
    os.setxattr("f", ACCESS, acl((USER_OBJ, 6), (USER, 6, 1000), (GROUP_OBJ, 4), (MASK, 6),
                                 (OTHER, 0)))
    assert mode("f") == 0o660
    os.chmod("f", 0o604)
    assert os.getxattr("f", ACCESS) == acl((USER_OBJ, 6), (USER, 6, 1000), (GROUP_OBJ, 4),
                                           (MASK, 0), (OTHER, 4))
    os.setxattr("f", ACCESS, acl((USER_OBJ, 7), (GROUP_OBJ, 5), (OTHER, 1)))  # no more than a mode
    assert mode("f") == 0o751 and has_none("f", ACCESS)


def a_list_lets_in(where):
    os.chmod(".", 0o755)
    touch("f")
    os.chmod("f", 0o600)
    assert not as_user(1000, 1000, lambda: open("f"))
    os.setxattr("f", ACCESS, acl((USER_OBJ, 6), (USER, 4, 1000), (GROUP_OBJ, 0), (MASK, 4),
                                 (OTHER, 0)))
    assert as_user(1000, 1000, lambda: open("f"))
    assert not as_user(1001, 1000, lambda: open("f"))


def a_default_is_handed_down(where):
    os.mkdir("d")
    default = acl((USER_OBJ, 7), (USER, 7, 1000), (GROUP_OBJ, 5), (MASK, 7), (OTHER, 0))
    os.setxattr("d", DEFAULT, default)
    os.umask(0o077)  # counts for nothing where there is a default
    touch("d/f")
    os.mkdir("d/s", 0o755)
    os.symlink("f", "d/l")
    assert mode("d/f") == 0o660 and has_none("d/f", DEFAULT)
    assert os.getxattr("d/f", ACCESS) == acl((USER_OBJ, 6), (USER, 7, 1000), (GROUP_OBJ, 5),
                                             (MASK, 6), (OTHER, 0))
    assert mode("d/s") == 0o750 and os.getxattr("d/s", DEFAULT) == default
    touch("f")
    assert mode("f") == 0o600
    os.setxattr("d", DEFAULT, acl((USER_OBJ, 6), (GROUP_OBJ, 4), (OTHER, 4)))
    touch("d/plain")
    assert mode("d/plain") == 0o644 and has_none("d/plain", ACCESS)


def set_group_id_goes_with_a_list_of_a_stranger(where):
    os.chmod(".", 0o777)
    touch("f")
    os.chown("f", 1000, 5)
    os.chmod("f", 0o2755)
    rich = acl((USER_OBJ, 7), (USER, 4, 9), (GROUP_OBJ, 5), (MASK, 5), (OTHER, 5))
    os.setxattr("f", ACCESS, rich)
    assert mode("f") == 0o2755  # root may
    assert as_user(1000, 1000, lambda: os.setxattr("f", ACCESS, rich))
    assert mode("f") == 0o755


def remounted(where):
    top = os.path.dirname(where)
    os.chdir("/")

    def remount(options):
        p = subprocess.run(["mount", "-o", "remount," + options, top], stdout=subprocess.PIPE,
                           stderr=subprocess.STDOUT, text=True, check=False)
        assert p.returncode == 0, p.stdout

    def flags():
        return os.statvfs(top).f_flag

    harness.install(os.path.dirname(PEERFS))
    always = os.ST_NOSUID | os.ST_NODEV
    remount("ro,noexec")
    assert flags() & (always | os.ST_RDONLY | os.ST_NOEXEC) == always | os.ST_RDONLY | os.ST_NOEXEC
    try:
        touch(where + "/f")
        raise AssertionError("written to")
    except OSError as e:
        assert e.errno == errno.EROFS
    remount("rw,suid,dev")  # what is not named stays; set-id bits and devices never count
    assert flags() & (always | os.ST_RDONLY | os.ST_NOEXEC) == always | os.ST_NOEXEC
    remount("noatime")
    assert flags() & os.ST_NOATIME
    remount("exec,relatime")
    assert not flags() & (os.ST_NOATIME | os.ST_NOEXEC)
    touch(where + "/f")
