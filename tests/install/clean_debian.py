# SPDX-License-Identifier: MIT
"""A new Debian system that runs its own systemd in namespaces, and is deleted afterwards.

It is a copy of a tree from scripts/distro-tree: a minimal Debian with systemd, sudo and ccache.
Its network has only a loopback interface, so its daemons cannot reach the host's network.  Commands
that install packages run with online=True, in the host's network.
"""

import contextlib
import os
import shlex
import shutil
import stat
import subprocess
import sys

import machine
from devices import SOURCE, write
from machine import sh

CACHE = os.environ.get("PEERFS_TREES", "/var/cache/peerfs-check")
TREES = CACHE + "/clean"
PACKAGES = ["systemd-sysv", "dbus-user-session", "sudo", "ccache"]
EXCHANGE = "/exchange"  # a directory of the host, in which the systems pass on what they build
USERS = {"alice": 41000, "bob": 41001}  # alice may use sudo
PATH = "/usr/lib/ccache:/usr/local/bin:/usr/bin"
# Several users share the compiler cache.  The caller can choose cheaper builds.
BUILD_SETTINGS = {"CCACHE_DIR": "/var/cache/ccache", "CCACHE_NOHASHDIR": "1", "CCACHE_UMASK": "0",
                  "CCACHE_SLOPPINESS": "locale",
                  **{name: value for name, value in os.environ.items()
                     if name in ("CFLAGS", "DEB_BUILD_OPTIONS")}}
APT_SETTINGS = """APT::Get::Assume-Yes "true";
APT::Install-Recommends "false";
DPkg::Options { "--force-unsafe-io"; };
"""
# The path of unstable's sudo lacks /usr/local, where connect_apt() puts its apt-get.
SUDO_SETTINGS = f"""Defaults secure_path = "{machine.PATH}"
Defaults env_keep += "CCACHE_*"
alice ALL=(ALL) NOPASSWD: ALL
"""
ONLINE_APT = """#!/bin/sh
[ "$(id -u)" = 0 ] || exec /usr/bin/apt-get "$@"
exec nsenter --net=/run/host-network /usr/bin/apt-get "$@"
"""


class System:
    """A system in a directory.  Its users are logged in as soon as it has booted."""

    def __init__(self, root, exchange, cache):
        self.boot_script = [__file__, root, exchange, cache]
        self.power = contextlib.ExitStack()
        self.init = None

    def power_on(self):
        cgroup = machine.make_cgroup()
        self.power.callback(machine.remove_cgroup, cgroup)
        self.init = self.power.enter_context(machine.boot_in(cgroup, self.boot_script))
        self.run("root", "systemctl start multi-user.target " +
                 " ".join(f"user@{uid}" for uid in USERS.values()))

    def power_off(self):
        """Kill every process, as a power cut does."""
        self.power.close()

    def connect_apt(self):
        """Give apt-get alone the host's network, for scripts that also start daemons."""
        self.run("root", "touch /run/host-network; "
                         "mount --bind /proc/self/ns/net /run/host-network; "
                         f"printf %s {shlex.quote(ONLINE_APT)} >/usr/local/bin/apt-get; "
                         "chmod 755 /usr/local/bin/apt-get", online=True)

    def allow_user_namespaces(self):
        """Let users mount /proc in a namespace, which needs a mount of it that nothing covers."""
        self.run("root", "mkdir -p /run/hidden/proc; chmod 700 /run/hidden; "
                         "mount -t proc proc /run/hidden/proc")

    def start(self, user, script, online=False, **options):
        """Start a shell script in the user's home directory.  The options are those of Popen."""
        environment = {"PATH": PATH, "LANG": "C.UTF-8", "HOME": "/home/" + user, **BUILD_SETTINGS}
        if user == "root":
            environment.update(HOME="/root", PATH=machine.PATH)
        elif user in USERS:
            environment["PATH"] = f"/home/{user}/.local/bin:{PATH}"
            environment["XDG_RUNTIME_DIR"] = f"/run/user/{USERS[user]}"
        return subprocess.Popen(
            ["nsenter", "--target", str(self.init), "--mount", "--pid", "--uts", "--ipc",
             *([] if online else ["--net"]),
             "setpriv", "--reuid", user, "--regid", user, "--init-groups",
             "bash", "-e", "-o", "pipefail", "-c", "cd; " + script],
            env=environment, text=True, **options)

    def run(self, user, script, online=False):
        """Run a script that must succeed.  Print and return its output, including its errors."""
        print(f"{user}$ {script}", flush=True)
        lines = []
        with self.start(user, script, online, stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                        stderr=subprocess.STDOUT) as process:
            for line in process.stdout:
                print(line, end="", flush=True)
                lines.append(line)
        assert process.returncode == 0, f"exit status {process.returncode}: {user}$ {script}"
        return "".join(lines).strip()

    def output(self, user, script):
        """Run a script silently, and return its standard output."""
        return self.start(user, script, stdin=subprocess.DEVNULL,
                          stdout=subprocess.PIPE).communicate()[0]

    def succeeds(self, user, script):
        """Run a script silently, and return whether it exits with 0."""
        return self.start(user, script, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL,
                          stderr=subprocess.DEVNULL).wait() == 0


def configure(root):
    """Prepare a copy of the tree for its first boot."""
    write(root + "/etc/hostname", b"localhost\n")
    shutil.copyfile("/etc/resolv.conf", root + "/etc/resolv.conf")
    proxies = sh("apt-config", "dump", "Acquire::http::Proxy", "Acquire::https::Proxy")
    write(root + "/etc/apt/apt.conf.d/90check", f"{APT_SETTINGS}{proxies}\n".encode())
    write(root + "/etc/sudoers.d/check", SUDO_SETTINGS.encode())
    for unit in "timers.target", "systemd-journald-audit.socket":
        os.symlink("/dev/null", f"{root}/etc/systemd/system/{unit}")
    # The users have no real login, so logind would stop their units after any short session.
    os.makedirs(root + "/var/lib/systemd/linger", exist_ok=True)
    for name, uid in USERS.items():
        write(f"{root}/var/lib/systemd/linger/{name}", b"")
        sh("chroot", root, "useradd", "--create-home", "--uid", str(uid), name)


def mount_devices(dev):
    machine.tmpfs(dev)
    for name in "null", "zero", "full", "random", "urandom", "tty", "fuse":
        os.mknod(f"{dev}/{name}", stat.S_IFCHR, os.stat("/dev/" + name).st_rdev)
        os.chmod(f"{dev}/{name}", 0o666)
    os.mkdir(dev + "/pts")
    sh("mount", "-t", "devpts", "-o", "newinstance,ptmxmode=666,gid=5", "devpts", dev + "/pts")
    os.symlink("pts/ptmx", dev + "/ptmx")


def boot(root, exchange, cache):
    """Be process 1: make root the root directory, and become its systemd."""
    sh("mount", "--bind", root, root)
    machine.tmpfs(root + "/run")
    mount_devices(root + "/dev")
    sh("mount", "-t", "proc", "proc", root + "/proc")
    sh("mount", "--bind", "-o", "ro", root + "/proc/sys", root + "/proc/sys")
    sh("mount", "-t", "sysfs", "-o", "ro", "sysfs", root + "/sys")
    sh("mount", "-t", "cgroup2", "cgroup2", root + "/sys/fs/cgroup")
    for outside, inside in ((exchange, EXCHANGE), (cache + "/ccache", "/var/cache/ccache"),
                            (cache + "/apt", "/var/cache/apt/archives")):
        os.makedirs(root + inside, exist_ok=True)
        sh("mount", "--bind", outside, root + inside)
    os.chdir(root)
    sh("pivot_root", ".", "mnt")
    sh("umount", "--lazy", "/mnt")
    machine.become_systemd("multi-user.target", {})


@contextlib.contextmanager
def booted(suite, root, exchange):
    """Create a system in the new directory root, and yield it."""
    subprocess.run([SOURCE + "/scripts/distro-tree", "make", suite, *PACKAGES], check=True,
                   env=dict(os.environ, PEERFS_TREES=TREES))
    cache = f"{TREES}/{suite}.cache"
    for directory in cache + "/apt/partial", cache + "/ccache":
        os.makedirs(directory, exist_ok=True)
    os.chown(exchange, USERS["alice"], USERS["alice"])
    os.chmod(cache + "/ccache", 0o777)
    with contextlib.ExitStack() as stack:
        stack.callback(subprocess.check_call, ["rm", "-rf", "--one-file-system", root])
        subprocess.check_call(["cp", "-a", f"{TREES}/{suite}", root])
        configure(root)
        system = System(root, exchange, cache)
        stack.callback(system.power_off)
        system.power_on()
        yield system


if __name__ == "__main__":
    boot(*sys.argv[1:])
