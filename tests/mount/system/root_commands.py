# SPDX-License-Identifier: MIT
"""root_commands - in a user's device, root keeps its own paths, variables and programs"""

import os
import re
import subprocess

import pytest

import machine
from devices import PATIENCE, eventually, helper, read, write
from machine import User

pytestmark = pytest.mark.machine
ALL_IDS_ARE_ROOTS = "Uid:\t0\t0\t0\t0\nGid:\t0\t0\t0\t0\n"


class Root:
    """Root's shell, with the user's device selected and a directory that only root can enter."""

    def __init__(self, user):
        self.user, self.home = user, f"/run/root{user.uid}"
        os.mkdir(self.home, 0o700)
        self.environ = {"PATH": machine.PATH, "ASAN_OPTIONS": machine.SANITIZERS, "SECRET": "mine",
                        "HOME": self.home, "PEERFS_HOME": user.environ["PEERFS_HOME"],
                        "TMPDIR": user.home}

    def shell(self, script, code=0):
        result = subprocess.run(["sh", "-c", script], capture_output=True, text=True, check=False,
                                stdin=subprocess.DEVNULL, timeout=PATIENCE, cwd=self.home,
                                env=self.environ)
        assert result.returncode == code, result
        return result.stdout + result.stderr

    def owner(self, name):
        return os.lstat(os.path.join(self.home, name)).st_uid

    def strangers_in_device(self):
        return self.shell(f'find "$PEERFS_HOME" ! -uid {self.user.uid}')


@helper
def service_account(make, name="nas"):
    user = make(name, User)
    user.environ["PEERFS_HOME"] = user.home + "/device"
    user.run("init", "--name", name)
    return Root(user)


@helper
def account_with_folder(make):
    root = service_account(make)
    root.user.run("create", "docs", root.user.dir)
    root.user.shell("mkdir docs/d; head -c 300000 /dev/urandom | tee copy >docs/d/f; sync docs/d/f")
    root.contents = read(root.user.home + "/copy")
    eventually(lambda: not root.user.json("status")["folders"][0]["files_unsealed"])
    return root


def files_on_the_command_line_are_roots(make):
    root, joiner = account_with_folder(make), service_account(make, "joiner")
    root.shell(f"peerfs invite docs --out {joiner.home}/invitation")
    assert joiner.owner("invitation") == 0
    joiner.shell("peerfs join --file invitation --no-mount")
    assert [f["name"] for f in joiner.user.json("status")["folders"]] == ["docs"]
    assert b"SECRET" not in read(f"/proc/{joiner.user.pid()}/environ")
    assert "CapPrm:\t0000000000000000" in read(f"/proc/{joiner.user.pid()}/status").decode()
    root.shell(f"mkdir old; peerfs restore {root.user.dir}/d --at now --to old")
    root.shell("echo correct horse >password; "
               "peerfs web password --file password --password-file hash")
    root.shell("peerfs daemon stop && peerfs export docs plain")
    for name in "old/d/f", "plain/d/f":
        assert read(f"{root.home}/{name}") == root.contents
    assert [root.owner(name) for name in ("old/d", "plain/d/f", "hash")] == [0, 0, 0]
    store = "$PEERFS_HOME/data/folders/docs"
    root.shell(f"cp -r {store} saved")
    assert "imported" in root.shell("peerfs fsck docs --import saved")
    assert root.strangers_in_device() == joiner.strangers_in_device() == ""


@pytest.mark.parametrize("way", ["link", "link_behind_roots", "shared_directory", "sticky"])
def root_does_not_use_a_path_that_the_user_controls(make, way):
    root = account_with_folder(make)
    user, shared = root.user, f"/run/shared{root.user.uid}"
    root.shell(f"mkdir empty; echo not an invitation >secret; mkdir -m 777 {shared}")
    if way == "sticky":
        os.chmod(shared, 0o1777)
    path = (shared if way in ("shared_directory", "sticky") else user.home) + "/link"
    if way == "shared_directory":  # The link is root's now, but the user could replace it.
        os.symlink(root.home, path)
    else:
        user.shell(f"ln -s {root.home} {path}")
    if way == "link_behind_roots":
        os.symlink(path, root.home + "/mine")
        path = root.home + "/mine"
    for command in (f"invite docs --out {path}/new", f"join --file {path}/secret",
                    f"daemon stop; peerfs export docs {path}/empty"):
        said = root.shell("peerfs " + command, code=1)
        assert f"as user {user.uid}" in said and "Permission denied" in said
    assert not os.path.exists(root.home + "/new") and os.listdir(root.home + "/empty") == []


def programs_run_as_root_with_roots_variables(make):
    root = account_with_folder(make)
    job = "sh -c 'grep -E \"^[UG]id\" /proc/self/status; echo $SECRET $HOME'"
    said = root.shell(f"peerfs claim {root.user.dir}/d/f -- {job}")
    assert said.startswith(f"{ALL_IDS_ARE_ROOTS}mine {root.home}\n")
    prefix = re.search("before the command: (.*)", said)[1]
    assert root.shell(f"peerfs claim {root.user.dir}/d/f -- {prefix} wc -c {root.user.dir}/d/f"
                      " 2>/dev/null").split()[0] == "300000"
    assert root.strangers_in_device() == ""


def the_key_of_a_bucket_is_roots(make):
    """Each source has half a key, so the error tells which one was read."""
    root = account_with_folder(make)
    root.user.run("keep", "docs", "all")
    root.user.shell("mkdir .aws; printf '[default]\\naws_access_key_id=user\\n' >.aws/credentials")
    command = "peerfs bucket set docs s3://files/docs --endpoint http://127.0.0.1:9 --region r"
    assert "AWS_SECRET_ACCESS_KEY is not" in root.shell("AWS_ACCESS_KEY_ID=new " + command, code=2)
    os.mkdir(root.home + "/.aws")
    write(root.home + "/.aws/credentials", b"[default]\naws_access_key_id=root\n")
    assert f"in {root.home}/.aws/credentials has no aws_secret" in root.shell(command, code=2)


@pytest.mark.parametrize("command", ["PEERFS_HOME=$HOME/snapshot peerfs export docs 'my files'",
                                     "peerfs export snapshot/data/folders/docs 'my files'"])
def the_command_that_a_refusal_prints_works(make, command):
    root = account_with_folder(make)
    root.shell('peerfs daemon stop && cp -a "$PEERFS_HOME" snapshot')
    said = root.shell(command, code=9)
    assert f"as its user, {root.user.uid}" in said
    root.shell(said.split("Run: ")[1])
    assert read(root.home + "/my files/d/f") == root.contents
