# SPDX-License-Identifier: MIT
"""A throw-away machine with ordinary users, an installed peerfs and, if wanted, a real systemd.

It is made of namespaces.  The host's root is read-only in it, and /etc, /run, /home, /dev and
/usr/local are its own.  systemd sees only the units that are written here.
"""

import contextlib
import itertools
import os
import re
import shutil
import signal
import stat
import subprocess
import sys
import tempfile

import fatal_signals
import sandbox
from devices import PATIENCE, PEERFS, Device, eventually, logs_in, skip, write

SYSTEMD = "/lib/systemd/systemd"
UNITS = "/run/units"
UNIT_LOG = "/run/units.log"  # the standard error of all services, in place of a journal
LOG_DROP_INS = (UNITS + "/service.d/log.conf", "/etc/systemd/user/service.d/log.conf")
INSTALLED = "/usr/local/bin/peerfs"
BUILD = os.path.dirname(PEERFS)
PATH = "/usr/local/bin:/usr/local/sbin:/usr/bin:/usr/sbin:/bin:/sbin"
SANITIZERS = "detect_leaks=0"  # the leak checker needs ptrace, which the units forbid
USER_MANAGER = f"""[Service]
Type=notify
User=%i
Delegate=yes
KillMode=mixed
RuntimeDirectory=user/%i
RuntimeDirectoryMode=0700
Environment=XDG_RUNTIME_DIR=/run/user/%i ASAN_OPTIONS={SANITIZERS}
ExecStart={SYSTEMD} --user
"""
user_ids = itertools.count(41000)


def sh(*words):
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True,
                          timeout=PATIENCE).stdout.strip()


def tmpfs(path, mode="755"):
    sh("mount", "-t", "tmpfs", "-o", "mode=" + mode, "tmpfs", path)


def install(prefix, source):
    for directory, programs in (("bin", ["peerfs"]), ("sbin", ["peerfsd", "peerfs-poke"])):
        os.makedirs(f"{prefix}/{directory}")
        for program in programs:
            shutil.copy(shutil.which(program, path=source), f"{prefix}/{directory}")
    for program in "peerfs-reach", "peerfs-s3", "peerfs-web":  # COMPAT(0.11.0): no peerfs-web
        if optional := shutil.which(program, path=source):
            shutil.copy(optional, f"{prefix}/sbin")


def make_files():
    """Replace the directories that the tests or systemd write to."""
    os.umask(0o022)
    tmpfs("/run")
    for name in ("etc", "etc-work", "dev", "local", "units", "empty"):
        os.mkdir("/run/" + name)
    tmpfs("/run/local")
    install("/run/local", BUILD)
    sh("mount", "--bind", "/run/local", "/usr/local")
    sh("mount", "-t", "overlay", "-o", "lowerdir=/etc,upperdir=/run/etc,workdir=/run/etc-work",
       "overlay", "/etc")
    write("/etc/fstab", b"")
    tmpfs("/run/dev")
    for name in ("null", "zero", "random", "urandom", "fuse"):
        os.mknod("/run/dev/" + name, stat.S_IFCHR, os.stat("/dev/" + name).st_rdev)
        os.chmod("/run/dev/" + name, 0o666)
    sh("mount", "--bind", "/run/dev", "/dev")
    tmpfs("/home")
    sh("mount", "--bind", "/proc/sys", "/proc/sys")
    for path in ("/proc/sys", "/sys", "/"):
        sh("mount", "-o", "remount,bind,ro", path)


def write_units():
    for name in ("default", "sysinit", "basic", "shutdown"):
        write(f"{UNITS}/{name}.target", b"[Unit]\nDefaultDependencies=no\n")
    write(UNITS + "/user@.service", USER_MANAGER.encode())
    write(UNIT_LOG, b"")
    os.chmod(UNIT_LOG, 0o666)
    for path in LOG_DROP_INS:
        os.makedirs(os.path.dirname(path), exist_ok=True)
        write(path, f"[Service]\nStandardError=append:{UNIT_LOG}\n".encode())
    for unit in ("peerfs@.service", "peerfs-helper.service"):
        with open(f"{BUILD}/data/{unit}", encoding="utf-8") as f:
            text = re.sub(r'"[^"]*/peerfs"', '"/usr/local/bin/peerfs"', f.read())
        text = re.sub(r'"[^"]*/peerfsd"', '"/usr/local/sbin/peerfsd"', text)
        text = text.replace("[Service]", f"[Service]\nEnvironment=ASAN_OPTIONS={SANITIZERS}")
        write(f"{UNITS}/{unit}", text.encode())


def boot(systemd):
    """Be process 1."""
    make_files()
    sh("ip", "link", "set", "lo", "up")
    if not systemd:
        signal.signal(signal.SIGCHLD, signal.SIG_IGN)
        write("/run/booted", b"")
        while True:
            signal.pause()
    sh("mount", "-t", "cgroup2", "cgroup2", "/sys/fs/cgroup")
    write_units()
    become_systemd("default.target",
                   {"SYSTEMD_UNIT_PATH": UNITS, "SYSTEMD_GENERATOR_PATH": "/run/empty"})


def become_systemd(target, environment):
    """Replace process 1 by systemd, without the capabilities that reach the host's hardware."""
    os.symlink("systemd/private", "/run/booted")
    os.execve("/usr/bin/setpriv",
              ["setpriv", "--bounding-set=-sys_module,-sys_time,-sys_boot,-sys_rawio", SYSTEMD,
               "--system", "--unit=" + target, "--log-target=null"],
              {"container": "peerfs-test", **environment})


def make_cgroup():
    """Return a new control group below this process's own."""
    with open("/proc/self/mounts", encoding="utf-8") as f:
        tops = [line.split()[1] for line in f if line.split()[2] == "cgroup2"]
    with open("/proc/self/cgroup", encoding="utf-8") as f:
        own = [line[3:].strip() for line in f if line.startswith("0::")]
    try:
        path = tempfile.mkdtemp(prefix="peerfs-test-", dir=tops[0] + own[0])
    except (IndexError, OSError):
        skip("cannot create a control group")
    os.chmod(path, 0o755)
    return path


def remove_cgroup(path):
    for directory, _, _ in os.walk(path, topdown=False):
        eventually(lambda d=directory: os.rmdir(d) is None, what="an empty control group")


def join(init, body):
    """Enter the machine whose process 1 is init.  Call body() in a child, and return its status."""
    kinds = ("net", "pid", "uts", "ipc", "mnt")
    for fd in [os.open(f"/proc/{init}/ns/{kind}", os.O_RDONLY) for kind in kinds]:
        sandbox.libc("setns", fd, 0)
        os.close(fd)
    os.environ.update(PATH=PATH, TMPDIR="/run", ASAN_OPTIONS=SANITIZERS)
    tempfile.tempdir = None
    return sandbox.wait(sandbox.spawn(body))


@contextlib.contextmanager
def boot_in(cgroup, script):
    """Run a Python script and its arguments as process 1 of a machine, and yield that process's id.

    The control group is needed only for systemd.
    """
    def enter_cgroup():
        if cgroup:
            write(cgroup + "/cgroup.procs", b"0")

    def init():
        with open(f"/proc/{host.pid}/task/{host.pid}/children", encoding="ascii") as f:
            return f.read().strip()

    def has_booted():
        return init() and os.path.exists(os.path.join("/proc", init(), "root", "run/booted"))

    words = ["unshare", "-mnpuiC", "--kill-child", "--mount-proc", sys.executable, "-B"]
    with subprocess.Popen(words + script, preexec_fn=enter_cgroup) as host:
        try:
            eventually(lambda: host.poll() is not None or has_booted(), what="the boot")
            assert host.poll() is None, f"the machine did not boot: status {host.returncode}"
            yield int(init())
        finally:
            host.kill()  # a shutdown would remount file systems that the host uses


def note_crashes(root):
    logs = [root + UNIT_LOG, *logs_in(root + "/home/*/.local/share/peerfs")]
    if report := fatal_signals.search_logs(logs):
        fatal_signals.note(report)


@contextlib.contextmanager
def booted(systemd=False):
    """Run a new machine for the duration of the block.  Yield the id of its process 1."""
    if sandbox.in_user_namespace():
        skip("needs root to boot a test machine")
    tools = ["setpriv", "ip", "fusermount3", "mount.fuse3"]
    for tool in tools + ["systemctl", SYSTEMD] * systemd:
        if not shutil.which(tool, path=PATH):
            skip("no " + tool)
    if any(os.path.realpath(path).startswith(("/home/", "/run/", "/usr/local/"))
           for path in (sys.executable, os.__file__)):
        skip("python is in a directory that the machine replaces")
    cgroup = make_cgroup() if systemd else None
    try:
        with boot_in(cgroup, [__file__] + ["systemd"] * systemd) as init:
            try:
                yield init
            finally:
                note_crashes(f"/proc/{init}/root")
    finally:
        if cgroup:
            remove_cgroup(cgroup)


def call(body, systemd=False):
    """Call body() in a process inside a new machine, and return its exit status."""
    with booted(systemd) as init:
        return sandbox.wait(sandbox.spawn(lambda: join(init, body)))


class User(Device):
    """A new account, with peerfs in its usual places.  It starts out as cron would run it."""

    def __init__(self, _top, name):
        self.uid = next(user_ids)
        self.name = f"{name}{self.uid}"
        self.home = "/home/" + self.name
        self.dir = self.home + "/docs"
        self.data = self.home + "/.local/share/peerfs"
        self.log = self.data + "/daemon.log"
        self.program = INSTALLED
        self.environ = {"HOME": self.home, "PATH": PATH, "ASAN_OPTIONS": SANITIZERS}
        with open("/etc/passwd", "a", encoding="utf-8") as f:
            f.write(f"{self.name}:x:{self.uid}:{self.uid}::{self.home}:/bin/sh\n")
        with open("/etc/group", "a", encoding="utf-8") as f:
            f.write(f"{self.name}:x:{self.uid}:\n")
        os.mkdir(self.home, 0o755)
        os.chown(self.home, self.uid, self.uid)

    def command(self, *args):
        words = [self.program if word == PEERFS else word for word in args]
        return ["setpriv", f"--reuid={self.uid}", f"--regid={self.uid}", "--clear-groups"] + words

    def shell(self, script):
        """Run a script as this user, since root cannot look into the mount.  Return its output."""
        return subprocess.run(self.command("sh", "-ec", script), env=self.environ, cwd=self.home,
                              check=True, stdout=subprocess.PIPE, text=True,
                              timeout=PATIENCE).stdout.strip()

    def hold(self, path):
        """Keep a file open.  The function that is returned appends a word to it and closes it."""
        script = 'exec 3>>"$0"; echo; read word; printf %s "$word" >&3'
        holder = subprocess.Popen(self.command("sh", "-ec", script, path), stdin=subprocess.PIPE,
                                  stdout=subprocess.PIPE, text=True)
        assert holder.stdout.readline()

        def release(word):
            holder.communicate(word + "\n", timeout=PATIENCE)
            return holder.returncode == 0

        return release


if __name__ == "__main__":
    boot(sys.argv[1:] == ["systemd"])
