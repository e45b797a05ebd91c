# SPDX-License-Identifier: MIT
"""accounts - ordinary users of one machine: cron and logins, fstab, and a second user"""

import glob
import os
import re
import shutil
import subprocess

import pytest

import machine
from devices import PATIENCE, PEERFS, eventually, mount_options, mounted, read, write
from logins import fstab_entry, with_folder
from machine import User, sh

pytestmark = pytest.mark.machine


def log_in(user):
    runtime = user.home + "/runtime"
    user.shell("mkdir -m 700 runtime")
    user.environ["XDG_RUNTIME_DIR"] = runtime
    return runtime


def one_daemon(make):
    """A login, cron and su reach one daemon, also after the runtime directory is removed."""
    user = make("user", User)
    runtime = log_in(user)
    user.create()
    pid = user.pid()
    assert os.path.samefile(runtime + "/peerfs/ctl.sock", user.data + "/ctl.sock")
    shutil.rmtree(runtime)
    assert user.pid() == pid
    user.environ["XDG_RUNTIME_DIR"] = "/run/user/0"
    assert user.pid() == pid
    del user.environ["XDG_RUNTIME_DIR"]
    assert user.pid() == pid


def as_root(*words, **environ):
    return subprocess.run([machine.INSTALLED, *words], capture_output=True, text=True, check=False,
                          stdin=subprocess.DEVNULL, timeout=PATIENCE,
                          env={"PATH": machine.PATH, "ASAN_OPTIONS": machine.SANITIZERS, **environ})


def foreign_entries(user):
    return subprocess.check_output(["find", user.home, "!", "-uid", str(user.uid)], text=True)


@pytest.mark.parametrize("variable", ["HOME", "PEERFS_HOME"])
def root_acts_as_the_owner(make, variable):
    """The first command even finds no device yet."""
    user = make("user", User)
    if variable == "PEERFS_HOME":
        user.environ[variable] = user.home + "/device"
    environ = {"HOME": "/root", variable: user.environ[variable], "SECRET": "of root",
               "TMPDIR": user.home}
    for command in (f"create docs {user.dir}", "config set device.total_cache_size 10G", "pause",
                    "daemon stop", "fsck docs --rebuild", "daemon start"):
        result = as_root(*command.split(), **environ)
        assert result.returncode == 0, result
    assert f"Uid:\t{user.uid}\t" in read(f"/proc/{user.pid()}/status").decode()
    assert b"SECRET" not in read(f"/proc/{user.pid()}/environ")
    user.run("daemon", "stop")
    store = (user.data if variable == "HOME" else user.home + "/device/data") + "/folders/docs"
    assert as_root("init", HOME="/root", PEERFS_HOME="/run/own").returncode == 0
    for option in "--rebuild", "--repair":
        result = as_root("fsck", store, option, PEERFS_HOME="/run/own", TMPDIR="/run")
        assert "belongs to another computer" in result.stderr, result
    daemon = subprocess.run([shutil.which("peerfsd", path=machine.PATH)], env=environ, text=True,
                            stderr=subprocess.PIPE, timeout=PATIENCE, check=False)
    assert daemon.returncode == 9 and f"belongs to user {user.uid}" in daemon.stderr, daemon
    assert foreign_entries(user) == ""
    user.run("daemon", "start")


@pytest.mark.parametrize("link", ["device", "device/data", "device/peerfs.conf", "device/run"])
def root_does_not_follow_a_users_link(make, link):
    """The link leads into a device of root's own."""
    user = make("user", User)
    own = f"/run/own{user.uid}"
    assert as_root("init", PEERFS_HOME=own).returncode == 0
    os.makedirs(own + "/run", exist_ok=True)
    user.shell(f"mkdir -p ./{os.path.dirname(link)}; ln -s {link.replace('device', own)} {link}")
    listing = ["find", own, "-printf", "%p %U %s %T@\n"]
    before = subprocess.check_output(listing)
    for command in "config set device.total_cache_size 10G", "daemon start", "daemon stop":
        as_root(*command.split(), PEERFS_HOME=user.home + "/device")
    assert subprocess.check_output(listing) == before and foreign_entries(user) == ""


def root_keeps_its_device_in_a_users_directory(make):
    """Earlier releases made such devices.  A link of the user ends the trust."""
    user = make("user", User)
    home, victim = f"/run/volume{user.uid}", f"/run/victim{user.uid}"
    for command in "init", "daemon start", "daemon stop":
        assert as_root(*command.split(), PEERFS_HOME=home).returncode == 0
    for directory in home, home + "/data":
        os.chown(directory, user.uid, user.uid)
    for command in "config set device.total_cache_size 10G", "daemon start", "daemon stop":
        result = as_root(*command.split(), PEERFS_HOME=home)
        assert result.returncode == 0, result
    assert os.stat(home + "/peerfs.conf").st_uid == 0
    user.shell(f"ln -sf {victim} {home}/data/daemon.log")
    assert as_root("daemon", "start", PEERFS_HOME=home).returncode != 0
    assert not os.path.exists(victim)


def a_daemon_without_its_socket_can_be_stopped(make):
    user = with_folder(make)
    pid = user.pid()
    os.unlink(user.data + "/ctl.sock")
    user.run("daemon", "stop")
    assert user.ended(pid) and not mounted(user.dir)


def mount_all_as_root(make):
    """Root's "mount -a" runs the user's daemon, with or without setuid=, whatever HOME is."""
    user = with_folder(make)
    for options in ("defaults", "setuid=" + user.name):
        for home in ([], ["HOME=/root"], ["HOME=" + user.home]):
            fstab_entry(user, options)
            sh("env", "-u", "HOME", *home, "mount", "-a")
            sh("mount", "-a")
            assert mounted(user.dir) and user.shell("cat docs/f") == "text"
            assert os.stat(f"/proc/{user.pid()}").st_uid == user.uid
    user.kill()
    sh("sh", "-c", f"ROOTS_SECRET=1 mount {user.dir} 7</etc/fstab")
    assert b"ROOTS_SECRET" not in read(f"/proc/{user.pid()}/environ")
    assert "/etc/fstab" not in map(os.path.realpath, glob.glob(f"/proc/{user.pid()}/fd/*"))
    assert mounted(user.dir) and user.shell("cat docs/f") == "text"
    assert user.shell("find . -name docs -prune -o -user root -print") == ""
    write("/etc/fstab", b"peerfs:docs /mnt fuse.peerfs defaults 0 0\n")
    root = subprocess.run(["mount", "-a"], stderr=subprocess.PIPE, text=True, check=False)
    assert root.returncode and "must belong to the user" in root.stderr, root


def mount_as_user(make):
    """An entry with "user,noauto" works, and its options apply and survive a restart."""
    user = with_folder(make)
    fstab_entry(user, "user,noauto,ro")
    user.run("daemon", "start")
    for use in ("cd docs", "exec 3<docs/f", "exec 3<docs"):
        # A mount that a program uses is not replaced.
        assert user.shell(f"{use}; mount {user.dir} 2>/dev/null || cat {user.dir}/f") == "text"
        assert "rw" in mount_options(user.dir)[0]
    user.shell("mount docs")
    assert user.shell("cat docs/f") == "text"
    user.run("daemon", "stop")
    user.run("daemon", "start")
    assert {"ro", "noexec"} <= set(mount_options(user.dir)[0])
    user.poke()  # it opens the mount while it starts
    user.shell("umount docs")
    user.run("daemon", "stop")
    user.shell("mount docs")
    assert {"ro", "noexec"} <= set(mount_options(user.dir)[0])


def pair_by_code(inviter, joiner):
    with subprocess.Popen(inviter.command(PEERFS, "invite", "docs"), env=inviter.environ, text=True,
                          stdin=subprocess.PIPE, stdout=subprocess.PIPE,
                          stderr=subprocess.STDOUT) as invite:
        code = next(filter(None, (re.search(r"\d+-[a-z]+-[a-z]+", line)
                                  for line in invite.stdout))).group()
        invite.stdin.write("y\n")
        invite.stdin.flush()
        joiner.run("join", code, joiner.dir, typed="y\n")
        invite.communicate(timeout=PATIENCE)


def second_user(make):
    """A second user gets a free port and keeps it.  Pairing and beacons work for both."""
    sh("ip", "link", "add", "lan", "type", "veth", "peer", "name", "wire")
    sh("ip", "address", "add", "192.168.77.1/24", "broadcast", "+", "dev", "lan")
    sh("ip", "link", "set", "lan", "up")
    sh("ip", "link", "set", "wire", "up")
    first, second = with_folder(make), make("second", User)
    second.run("init", "--name", "second")
    pair_by_code(first, second)
    port = second.json("status")["port"]
    assert first.json("status")["port"] == 27182 != port
    for user in (first, second):
        user.run("daemon", "stop")
    sh("ip", "address", "flush", "dev", "lan")  # only beacons tell the new address
    sh("ip", "address", "add", "192.168.78.1/24", "broadcast", "+", "dev", "lan")
    for user in (second, first):
        user.run("daemon", "start")
    assert (first.json("status")["port"], second.json("status")["port"]) == (27182, port)
    eventually(lambda: second.connected() == 1, what="a connection")
    assert second.shell("cat docs/f") == "text"
    second.run("daemon", "stop")
    second.run("config", "set", "device.listen", "*:27182")
    second.run("daemon", "start", code=1)
    assert "in use" in second.error, second.error


def refused_mount(make):
    """A refused mount is blamed on AppArmor only where its profile forbids the directory."""
    user = with_folder(make)
    user.run("umount", "docs")
    write("/usr/local/bin/fusermount3", b"#!/bin/sh\nexit 1\n")
    os.chmod("/usr/local/bin/fusermount3", 0o755)
    real = shutil.which("fusermount3", path="/usr/bin:/bin")
    os.makedirs("/etc/apparmor.d", exist_ok=True)
    write("/etc/apparmor.d/fusermount3", b"")
    os.mkdir("/run/srv")
    os.chown("/run/srv", user.uid, user.uid)
    sh("mount", "--bind", "/usr/local/bin/fusermount3", real)
    machine.tmpfs("/sys/module")
    try:
        os.makedirs("/sys/module/apparmor/parameters")
        for enabled, where, blamed in ((b"Y\n", "/run/srv", True), (b"Y\n", user.dir, False),
                                       (b"N\n", "/run/srv", False)):
            write("/sys/module/apparmor/parameters/enabled", enabled)
            user.run("mount", "docs", where, code=9)
            assert ("AppArmor" in user.error) == blamed, user.error
    finally:
        sh("umount", real, "/sys/module")
        os.unlink("/usr/local/bin/fusermount3")


def a_nested_mount_needs_access_for_others(make):
    user = make("user", User)
    user.create()
    user.shell("echo /private >docs/.peerfsignore; mkdir docs/private")
    user.run("create", "inner", user.path("private"), code=1)
    assert "others = yes" in user.error and len(user.json("status")["folders"]) == 1
    write("/etc/fuse.conf", b"user_allow_other\n")
    user.run("config", "set", "folder.docs.others", "yes")
    user.run("umount", "docs")
    user.run("mount", "docs")
    user.run("create", "inner", user.path("private"))
    assert mounted(user.path("private"))
    user.run("daemon", "stop")


def autostart_is_off_without_systemd(make):
    user = make("user", User)
    assert user.json("autostart", "off")["autostart"] is False
    user.shell("mkdir -p .config/peerfs; touch .config/peerfs/peerfs.service")
    user.run("autostart", "off", code=1)
