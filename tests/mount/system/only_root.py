# SPDX-License-Identifier: MIT
"""With others = root, a user's mount admits root and nobody else."""

import os
import subprocess

import pytest

from devices import mounted, read, write
from findings import cure
from machine import User, sh

pytestmark = pytest.mark.machine

STRANGER = 4242


def stranger_can(*command, cwd="/"):
    """The process enters cwd as root, like one that sudo or Docker starts."""
    return subprocess.run(["setpriv", f"--reuid={STRANGER}", f"--regid={STRANGER}",
                           "--clear-groups", *command], cwd=cwd, capture_output=True,
                          check=False).returncode == 0


def pretend_snapd():
    os.makedirs("/run/with-snapd/snapd")
    write("/run/with-snapd/snapd/snap-confine", b"")
    sh("mount", "-t", "overlay", "-o", "lowerdir=/run/with-snapd:/usr/libexec", "overlay",
       "/usr/libexec")


def check_only_root(user):
    project = user.path("project")
    for _ in range(2):  # The owner and root fill the kernel's caches before each attempt.
        for command in (["cat", project + "/diary"], ["stat", project + "/diary"], ["ls", user.dir],
                        ["ls", project], ["readlink", project + "/link"],
                        ["test", "-e", project + "/diary"], ["ls", user.path(".peerfs")],
                        ["touch", project + "/new"]):
            user.shell("ls -lR docs; cat docs/project/link")
            assert read(project + "/link") == b"private\n"
            assert not stranger_can(*command), command
        for command in ["cat", "diary"], ["ls"], ["touch", "new"], ["rm", "-f", "diary"]:
            assert not stranger_can(*command, cwd=project), command
        user.shell("chmod 777 docs")
    assert sorted(os.listdir(project)) == ["diary", "link"]


@pytest.mark.slow(3)
def root_comes_in_and_others_stay_out(make):
    user = make("user", User)
    user.create()
    user.shell("cd docs; mkdir -m 777 project; cd project; echo private >diary; ln -s diary link")
    assert stranger_can("ls", user.home)
    with pytest.raises(PermissionError):
        os.listdir(user.dir)
    pretend_snapd()
    write("/etc/fuse.conf", b"user_allow_other\n")
    assert "others = root" in cure(user, "snaps", "note")["text"]
    check_only_root(user)
    write(user.path("by-root"), b"text")
    user.shell("echo more >>docs/by-root")

    # The kernel keeps the options of the mount, whatever the next daemon finds in the file.
    user.run("config", "set", "folder.docs.others", "no")
    user.run("daemon", "restart")
    check_only_root(user)
    user.run("umount", "docs")
    user.run("mount", "docs")
    assert mounted(user.dir) and user.shell("stat -c %a docs") == "777"
