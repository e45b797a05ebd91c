# SPDX-License-Identifier: MIT
"""copy_out - export and restore --to write the same files"""

import os
import shutil
import stat
import struct
import subprocess
from pathlib import Path

from devices import helper

ACCESS, DEFAULT = "system.posix_acl_access", "system.posix_acl_default"
NAMED_USER, NAMED_GROUP = 2, 8


@helper
def acl(tag, named, group, mask, other):
    entries = [(1, 4, -1), (tag, named, 1234), (4, group, -1), (16, mask, -1), (32, other, -1)]
    return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in sorted(entries))


@helper
def with_owners(make):
    a = make("alpha")
    a.run("config", "set", "folder.docs.owner", "preserve")
    a.create()
    os.mkdir(a.path("d"))
    return a, Path(a.path("d"))


@helper
def describe(top):
    return {str(path.relative_to(top)): (
        st.st_mode, st.st_uid, st.st_gid,
        None if path.is_dir() else (st.st_nlink, st.st_mtime_ns),
        path.read_bytes() if stat.S_ISREG(st.st_mode) else None,
        {key: os.getxattr(path, key) for key in os.listxattr(path, follow_symlinks=False)})
        for path in [top, *top.rglob("*")] for st in [path.lstat()]}


@helper
def copies(a, out):
    """Yield the copy of d that export writes, and the one that is restored after its removal."""
    a.run("daemon", "stop")
    a.run("export", "docs", out + "/export")
    yield Path(out, "export", "d")
    a.run("mount", "docs", a.dir)
    shutil.rmtree(a.path("d"))
    a.run("restore", a.path("d"), "--to", out)
    yield Path(out, "d")


def copies_keep_everything(make):
    a, d = with_owners(make)
    with open(d / "sparse", "wb") as file:
        file.seek((1 << 20) + 4000)
        file.write(b"data" * 100)
        file.truncate((3 << 20) + 1)
    os.link(d / "sparse", d / "link")
    (d / "empty").touch()
    (d / "also empty").touch()
    os.utime(d / "empty", ns=(0, -1_500_000_000))
    os.symlink("nowhere", d / "symlink")
    os.lchown(d / "symlink", 7, 8)
    for path in d, d / "sparse":
        os.chown(path, 5, 6)
        os.setxattr(path, "user.binary", b"\0\xff")
        os.setxattr(path, "user.empty", b"")
        os.setxattr(path, ACCESS, acl(NAMED_USER, 6, 0, 6, 0))
    os.setxattr(d, DEFAULT, acl(NAMED_GROUP, 7, 5, 7, 0))
    wanted = describe(d)
    os.chmod(d / "empty", os.stat(d / "empty").st_mode | stat.S_ISUID)
    os.setxattr(d / "empty", "trusted.privilege", b"1")
    for copy in copies(a, a.home):
        assert describe(copy) == wanted and not a.error
        assert (copy / "sparse").stat().st_blocks * 512 <= 128 << 10


def dropped_acl_widens_no_access(make):
    cases = {"group denied": (acl(NAMED_USER, 6, 0, 6, 0), 0o400),
             "user denied": (acl(NAMED_USER, 0, 4, 4, 4), 0o400),
             "other group denied": (acl(NAMED_GROUP, 0, 4, 4, 4), 0o440),
             "masked": (acl(NAMED_USER, 6, 6, 4, 6), 0o444),
             "user added": (acl(NAMED_USER, 6, 4, 6, 4), 0o444)}
    a, d = with_owners(make)
    for name, (value, _) in cases.items():
        (d / name).write_text(name)
        os.setxattr(d / name, ACCESS, value)
    out = a.home + "/no-acls"
    os.mkdir(out)
    subprocess.run(["mount", "-t", "ramfs", "none", out], check=True)
    try:
        for copy in copies(a, out):
            assert "ACL or extended attributes of 5 entries" in a.error
            for name, (_, mode) in cases.items():
                assert stat.S_IMODE((copy / name).stat().st_mode) == mode, name
    finally:
        subprocess.run(["umount", out], check=True)
