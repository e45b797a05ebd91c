# SPDX-License-Identifier: MIT
"""Whole devices for tests and benchmarks: a home, a port, the real command and daemon, a mount.

Device is the one device class, and eventually() the one way to wait.  Callers provide the
namespaces (sandbox.py).  This module does not need pytest.
"""

import contextlib
import fcntl
import glob
import itertools
import json
import os
import re
import shutil
import signal
import socket
import stat
import struct
import subprocess
import time
import unittest

import barrier
import control
import fatal_signals
from explain import describe_check

PATIENCE = int(os.environ.get("PEERFS_PATIENCE", "120"))  # seconds: ends what hangs; a machine that is only busy may take its time
KERNEL = [int(n) for n in re.findall(r"\d+", os.uname().release)[:2]]
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
PEERFS = os.path.abspath(os.environ.get("PEERFS", "peerfs"))
SOURCE = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
FULL = os.environ.get("PEERFS_FULL") == "1"
COMMIT_SEED = int(os.environ.get("PEERFS_COMMIT_SEED", "0"))  # scripts/check sets it
# The sanitizers' suppressions: a leak in libfuse, and descriptors that libuv closes unnoticed, so
# that a file with the same number seems shared.
SUPPRESSIONS = (("LSAN_OPTIONS", "print_suppressions=0", "leak:fuse_session_mount"),
                ("TSAN_OPTIONS", os.environ.get("TSAN_OPTIONS", ""),
                 "race:^fdio_size$\nrace:^fdio_cleanup$"))


def why_not():
    """What is missing for a mount, if anything is."""
    if not os.path.exists("/dev/fuse"):
        return "no /dev/fuse"
    if os.geteuid() != 0:
        return "needs root for a mount namespace"
    if not os.access(PEERFS, os.X_OK):
        return "no " + PEERFS
    if subprocess.call(["unshare", "-mn", "true"], stderr=subprocess.DEVNULL) != 0:
        return "no mount and network namespaces here"
    return None


def skip(why):
    """Skip the running case."""
    raise unittest.SkipTest(why)


def helper(function):
    """Mark a function as not being a case, although its arguments look like those of one."""
    function.is_helper = True
    return function


def loopback_up():
    with socket.socket() as s:
        fcntl.ioctl(s, SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", IFF_UP))


def eventually(check, seconds=PATIENCE, what=None, pause=None):
    """Wait until check() is true; its OSErrors count as not yet.

    The pause between checks grows with the time waited, unless the caller sets it.  A failure
    shows the check and the values that it saw.
    """
    seconds = min(seconds, float(os.environ.get("PEERFS_WAIT", seconds)))
    started = time.monotonic()
    while True:
        try:
            with barrier.off():
                outcome = check()
            if outcome:
                return
        except OSError as e:
            outcome = e
        waited = time.monotonic() - started
        if waited > seconds:
            break
        time.sleep(min(0.005 + waited / 4, 0.5) if pause is None else pause)  # between two looks
    source, *values = describe_check(check)
    subject = f"{what}: {source}" if what else source
    raise AssertionError("\n  ".join([f"waited {seconds:g} s in vain for {subject}",
                                      f"last result: {outcome!r}", *values]))


def thread_states(pid):
    """Return the set of state letters that /proc shows for the threads of a process."""
    return {read(f"/proc/{pid}/task/{thread}/stat").rpartition(b") ")[2][:1].decode()
            for thread in os.listdir(f"/proc/{pid}/task")}


def thread_names(pid):
    names = []
    for thread in os.listdir(f"/proc/{pid}/task"):
        try:
            names.append(read(f"/proc/{pid}/task/{thread}/comm").decode().strip())
        except (FileNotFoundError, ProcessLookupError):
            pass  # It has ended.
    return names


def freeze(pid):
    """Stop a process, and return when it no longer runs.

    SIGSTOP goes to one thread, and the others keep working until that one gets a processor.
    A thread that is blocked in the kernel is not awaited: it stops before it returns from there.
    """
    def is_frozen():
        states = thread_states(pid)
        return "T" in states and "R" not in states

    os.kill(pid, signal.SIGSTOP)
    eventually(is_frozen, what=f"process {pid} to stop")


ports = itertools.count(20000)  # below those that the kernel gives out


def free_port():
    """A port that nobody had before: the network is this program's own."""
    return next(ports)


# With the default buffering, open() asks whether the file is a terminal: one more FUSE request.
def read(path):
    with open(path, "rb", buffering=0) as f:
        return f.read()


def write(path, data):
    with open(path, "wb", buffering=1 << 16) as f:
        f.write(data)


def mount_options(path):
    """The options of each mount on a directory."""
    with open("/proc/self/mountinfo", encoding="utf-8", errors="replace") as f:
        return [line.split()[5].split(",") for line in f if line.split()[4] == path]


def mounted(path):
    """Whether exactly one mount is on a directory.  It does not look into the mount."""
    return len(mount_options(path)) == 1


def remount_directly(path, options):
    """Remount by mount(2), without our helper.  FUSE refuses what newer mount(8) sends instead."""
    subprocess.check_call(["mount", "-i", "-o", "remount," + options, path],
                          env=dict(os.environ, LIBMOUNT_FORCE_MOUNT2="always"))


def tree(top):
    """What a tree shows: path -> type, mode, and content, target or nothing."""
    shown = {}
    for folder, folders, files in os.walk(top):
        for name in folders + files:
            path = os.path.join(folder, name)
            st = os.lstat(path)
            what = os.readlink(path) if stat.S_ISLNK(st.st_mode) else None
            if stat.S_ISREG(st.st_mode):
                what = read(path)
            shown[os.path.relpath(path, top)] = (st.st_mode, what)
    return shown


def logs_in(data):
    """Return the logs of the daemon and its companions in the data directories that match."""
    return [path for name in ("daemon.log*", "reach/log", "folders/*/s3/log")
            for path in glob.glob(f"{data}/{name}")]


class Device:
    """One device: PEERFS_HOME, port and mount point under one folder.

    A subclass overrides command() to run as another user or in another network namespace.
    """

    program = PEERFS
    folder_name = "docs"
    failure = AssertionError  # raised when a command exits with an unexpected code

    def __init__(self, top, name, listen=None):
        self.name = name
        self.home = os.path.join(top, name)
        self.dir = os.path.join(top, "mnt-" + name)
        self.port = free_port()
        self.log = os.path.join(self.home, "data", "daemon.log")
        self.environ = dict(os.environ, PEERFS_HOME=self.home)
        for variable, options, rule in SUPPRESSIONS:
            rules = os.path.join(top, variable)
            # A sanitizer reads only the last file named, so include the caller's rules in ours.
            inherited = re.findall(r"suppressions=(/[^:]+)", options)
            write(rules, b"\n".join([*map(read, inherited), rule.encode(), b""]))
            if variable == "TSAN_OPTIONS" and options:
                # A restarting daemon is already confined, but it can read its program's directory.
                beside = os.path.join(os.path.dirname(self.program), "tsan-suppressions")
                os.replace(shutil.copy(rules, f"{beside}.{os.path.basename(top)}"), beside)
                rules = beside
            self.environ[variable] = f"{options}:suppressions={rules}".lstrip(":")
        self.init(listen or f"127.0.0.1:{self.port}")

    def init(self, listen):
        self.run("init", "--name", self.name, "--listen", listen)

    def run(self, *args, code=0, timeout=4 * PATIENCE, typed=""):
        """A peerfs command; its output.  code: what it must exit with (None: whatever)."""
        barrier.turn_to(self)
        p = subprocess.run(self.command(self.program, *args), env=self.environ,
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                           input=typed, timeout=timeout, check=False)
        self.error = p.stderr
        self.code = p.returncode
        if code is not None and p.returncode != code:
            raise self.failure(f"{self.name}: peerfs {' '.join(map(str, args))}: exit "
                               f"{p.returncode}, not {code}: {p.stdout}{p.stderr}")
        return p.stdout

    def command(self, *args):
        """What is run for that; devices of other users put something before it."""
        return list(args)

    def json(self, *args):
        return json.loads(self.run(*args, "--json"))

    def daemon_status(self):
        """Return the daemon's own part of the status, without the command's verdicts and problems.

        The command answers instead if the socket is elsewhere, or the daemon is not serving it.
        """
        barrier.turn_to(self)
        with contextlib.suppress(OSError, KeyError):
            reply = control.call(self.environ["PEERFS_HOME"], "status", {}, timeout=10)
            if "error" not in reply:
                return reply["parameters"]
        return self.json("status")

    def status(self, folder=None):
        return self.folder_in(self.json("status"), folder)

    def folder_in(self, status, folder=None):
        folder = folder or self.folder_name
        for f in status["folders"]:
            if f["name"] == folder:
                return f
        raise AssertionError(f"{self.name}: no folder {folder}")

    def about(self, name):
        return self.json("status", self.path(name))

    def path(self, *names):
        barrier.turn_to(self)
        return os.path.join(self.dir, *names)

    def pid(self):
        return self.daemon_status()["pid"]

    def create(self):
        self.run("create", self.folder_name, self.dir)

    def invite(self, *options):
        return self.run("invite", self.folder_name, "--print", *options).strip()

    def join(self, invitation):
        self.run("join", invitation, self.dir)

    def stop(self):
        self.run("daemon", "stop", code=None)

    def start(self):
        """The daemon, and the mount where it was."""
        self.run("mount", self.folder_name)

    def kill(self, pid=None):
        """As a crash: the mount is left behind, dead."""
        pid = pid or self.pid()
        handle = os.pidfd_open(pid)
        signal.pidfd_send_signal(handle, signal.SIGKILL)
        os.close(handle)
        eventually(lambda: self.ended(pid), what="the daemon's end")

    @staticmethod
    def ended(pid):
        """Gone, or waiting to be collected by a parent that takes its time; or, killed, for the
        kernel: then its first thread is gone (peerfsd(8))."""
        try:
            with open(f"/proc/{pid}/stat", encoding="ascii") as f:
                return f.read().rsplit(")", 1)[1].split()[0] == "Z"
        except (FileNotFoundError, ProcessLookupError):
            return True

    def pokes(self):
        """The process ids of peerfs-poke for this device's mount."""
        found = []
        for pid in filter(str.isdigit, os.listdir("/proc")):
            try:
                args = read(f"/proc/{pid}/cmdline").split(b"\0")
            except OSError:
                continue
            if os.path.basename(args[0]) == b"peerfs-poke" and os.fsencode(self.dir) in args:
                found.append(int(pid))
        return found

    def poke(self):
        """That of the one, once it serves: the command that mounts does not wait for it."""
        eventually(lambda: self.status()["inotify"], what="peerfs-poke")
        eventually(lambda: len(self.pokes()) == 1, what="the end of the one before")
        return self.pokes()[0]

    def unmount(self):
        subprocess.call(["umount", "-l", self.dir], stderr=subprocess.DEVNULL)

    def connected(self):
        return self.folder_in(self.daemon_status())["connected"]

    def go_offline(self):
        """Pause, and wait until the folder knows that its sessions have ended."""
        self.run("pause")
        eventually(lambda: not self.connected(), what="the end of all sessions")

    def stop_awaiting(self):
        """Let reads fail without waiting 20 seconds for a member that has just been stopped."""
        self.go_offline()
        self.run("resume")

    def run_umount(self):
        """Run "peerfs umount", and wait until the daemon has noticed the end of the mount."""
        self.run("umount", self.folder_name)
        eventually(lambda: not self.status().get("mount"), what="the end of the mount")

    def await_keeper(self, count=1, folder=None):
        """Wait for the news that other devices are keepers.  Until then, "wait --copies" fails."""
        eventually(lambda: self.status(folder)["safety"]["keepers"] >= count, what="the keepers")

    def settled(self):
        s = self.folder_in(self.daemon_status())
        return not (s["files_unsealed"] or s["records_held"] or s["bundles_waiting"])

    def close(self):
        """Unmount and end the daemon, whatever state they are in."""
        self.unmount()
        try:
            with barrier.off():
                self.run("daemon", "stop", code=None)
                if self.code != 0:
                    self.kill()
        except (AssertionError, OSError, ValueError, subprocess.TimeoutExpired):
            pass  # it had ended, as it should

    def log_text(self):
        if not os.path.exists(self.log):
            return ""
        return read(self.log).decode(errors="replace")

    def crash_report(self):
        """Return the part of a log with a crash or a sanitizer's report, or None."""
        return (fatal_signals.search_text(self.log_text())
                or fatal_signals.search_logs(logs_in(os.path.dirname(self.log))))


def same(*devices):
    """All devices come to show one tree."""
    last = []

    def check():
        if not all(d.settled() for d in devices):
            return False
        last[:] = [tree(d.dir) for d in devices]
        return all(t == last[0] for t in last)

    try:
        eventually(check, what="equal trees")
    except AssertionError as e:
        for d, t in zip(devices[1:], last[1:]):
            for path in sorted(set(last[0]) ^ set(t)):
                print(f"{path}: only on one of {devices[0].name}, {d.name}")
            for path in sorted(set(last[0]) & set(t)):
                if last[0][path] != t[path]:
                    print(f"{path}: differs between {devices[0].name} and {d.name}")
        raise e
    return last[0]


def pair(make, **settings):
    """Two devices that share a folder; settings are of the second one's folder."""
    a, b = make("alpha"), make("beta")
    for name, value in settings.items():
        b.run("config", "set", "folder.docs." + name, value)
    a.create()
    b.join(a.invite())
    eventually(lambda: a.connected() == 1 and b.connected() == 1, what="a connection")
    return a, b


def json_objects(text):
    """The JSON objects in a command's output, which must contain nothing else."""
    found, decoder = [], json.JSONDecoder()
    while text.strip():
        value, end = decoder.raw_decode(text.lstrip())
        assert isinstance(value, dict), value
        found.append(value)
        text = text.lstrip()[end:]
    return found
