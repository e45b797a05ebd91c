# SPDX-License-Identifier: MIT
"""Samba's own tests get the same results from the manual's share on a mount as on ext4."""

import contextlib
import os
import re
import shutil
import subprocess

import pytest

import sandbox
from devices import PATIENCE, skip
from gateway import SMBD, running_samba
from transcript import recipe

pytestmark = pytest.mark.full

# These suites are left out:
# - those about leases, oplocks and sessions, which the recipe turns off or which use no files;
# - those that need SMB1;
# - acls, dosmode and setinfo, of which nothing passes on ext4;
# - dir, compound_find and notify, which each take minutes.
SUITES = ["smb2." + name for name in """
    charset compound create delete-on-close-perms fileid getinfo ioctl lock mkdir openattr read
    rename rw sharemode streams timestamps winattr""".split()] + ["vfs.fruit"]

# These pass on ext4, and fail on a mount.
KNOWN_DIFFERENCES = {
    # peerfs stores times as 64-bit nanoseconds, which end in 2262.
    "smb2.timestamps": {"time_t_10000000000", "time_t_15032385535"},
}


@contextlib.contextmanager
def ext4(at):
    os.mkdir(at)
    with open(at + ".image", "wb") as f:
        f.truncate(512 << 20)
    subprocess.run(["mkfs.ext4", "-q", "-b4096", at + ".image"], check=True)
    subprocess.run(["mount", "-o", "loop", at + ".image", at], check=True)
    try:
        yield at
    finally:
        subprocess.run(["umount", "-l", at], check=True)


def section(name, top):
    os.mkdir(top + "/office")
    text = recipe("[team]").replace("[team]", f"[{name}]").replace("= alice", "= root")
    return text.replace("/home/alice/team", top)


def passed_tests(client, share, top, suite):
    done = subprocess.run(["smbtorture", *client.login, "//127.0.0.1/" + share, "--seed=1",
                           f"--option=torture:localdir={top}/office", f"--basedir={top}/..", suite],
                          capture_output=True, text=True, errors="replace", timeout=5 * PATIENCE,
                          check=False)
    results = re.findall(r"(?m)^(success|failure|error|skip): (.+?)(?: \[)?$", done.stdout)
    assert results, done
    print(share, suite, results)
    return {name for result, name in results if result == "success"}


@pytest.mark.parametrize("suite", SUITES)
def same_results_as_on_ext4(make, suite):
    if not shutil.which(SMBD) or not shutil.which("smbtorture"):
        skip("needs Samba and smbtorture")
    if sandbox.in_user_namespace() or not os.path.exists("/dev/loop-control"):
        skip("needs root and loop devices")
    a = make("alpha")
    a.create()
    state = a.home + "-samba"
    os.mkdir(state)
    with ext4(a.home + "-ext4") as plain, running_samba(
            state, "root", section("team", a.dir) + section("plain", plain)) as client:
        on_ext4 = passed_tests(client, "plain", plain, suite)
        on_mount = passed_tests(client, "team", a.dir, suite)
    assert on_ext4
    assert on_ext4 - on_mount == KNOWN_DIFFERENCES.get(suite, set())
