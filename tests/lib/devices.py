# SPDX-License-Identifier: MIT
"""Whole devices for tests: a home, a port, the real command and daemon, a mount.

Each test program runs in a mount and a network namespace of its own, so nothing it mounts is seen
elsewhere or left behind, and no port is anybody else's; daemons are ended by the process ids they
told.
"""

import fcntl
import itertools
import json
import os
import random
import shutil
import signal
import socket
import struct
import subprocess
import sys
import tempfile
import time
import traceback

SKIP = 77
PATIENCE = int(os.environ.get("PEERFS_PATIENCE", "120"))  # seconds: ends what hangs; a machine that is only busy may take its time
SIOCSIFFLAGS, IFF_UP = 0x8914, 1
PEERFS = os.path.abspath(os.environ.get("PEERFS", "peerfs"))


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


def need():
    """Skip where nothing can be mounted; move into a mount namespace of our own."""
    why = why_not()
    if why:
        print("SKIP:", why)
        sys.exit(SKIP)
    if os.environ.get("PEERFS_TEST_NS") != "1":
        os.execvpe("unshare", ["unshare", "-mn", "--propagation", "private", sys.executable]
                   + sys.argv, dict(os.environ, PEERFS_TEST_NS="1"))
    with socket.socket() as s:
        fcntl.ioctl(s, SIOCSIFFLAGS, struct.pack("16sH14x", b"lo", IFF_UP))


def eventually(check, seconds=PATIENCE, what="condition", pause=0.005):
    """Wait until check() is true; its OSErrors count as not yet."""
    end = time.monotonic() + seconds
    error = None
    while True:
        try:
            if check():
                return
        except OSError as e:
            error = e
        if time.monotonic() > end:
            raise AssertionError(f"waited in vain for {what}" + (f": {error}" if error else ""))
        time.sleep(pause)  # between two looks


ports = itertools.count(20000)  # below those that the kernel gives out


def free_port():
    """A port that nobody had before: the network is this program's own."""
    return next(ports)


def soon(acts, seconds):
    """Whether the middle one of some like acts took less: a busy machine may stop us at any one."""
    times = []
    for act in acts:
        begun = time.monotonic()
        act()
        times.append(time.monotonic() - begun)
    times.sort()
    return times[len(times) // 2] < seconds


def read(path):
    with open(path, "rb") as f:
        return f.read()


def write(path, data):
    with open(path, "wb") as f:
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
            what = os.readlink(path) if os.path.islink(path) else None
            if what is None and os.path.isfile(path):
                what = read(path)
            shown[os.path.relpath(path, top)] = (st.st_mode, what)
    return shown


class Device:
    """One device: PEERFS_HOME, port and mount point under one folder."""

    def __init__(self, top, name):
        self.name = name
        self.home = os.path.join(top, name)
        self.dir = os.path.join(top, "mnt-" + name)
        self.port = free_port()
        self.log = os.path.join(self.home, "data", "daemon.log")
        leaks = os.path.join(top, "leaks")
        write(leaks, b"leak:fuse_session_mount\n")  # libfuse's own, in a build that looks
        self.environ = dict(os.environ, PEERFS_HOME=self.home,
                            LSAN_OPTIONS="print_suppressions=0:suppressions=" + leaks)
        self.run("init", "--name", name, "--listen", f"127.0.0.1:{self.port}")

    def run(self, *args, code=0, timeout=PATIENCE, typed=""):
        """A peerfs command; its output.  code: what it must exit with (None: whatever)."""
        p = subprocess.run(self.command(PEERFS, *args), env=self.environ,
                           stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True,
                           input=typed, timeout=timeout, check=False)
        self.error = p.stderr
        self.code = p.returncode
        if code is not None and p.returncode != code:
            raise AssertionError(f"{self.name}: peerfs {' '.join(args)}: exit {p.returncode}, "
                                 f"not {code}: {p.stdout}{p.stderr}")
        return p.stdout

    def command(self, *args):
        """What is run for that; devices of other users put something before it."""
        return list(args)

    def json(self, *args):
        return json.loads(self.run(*args, "--json"))

    def status(self, folder="docs"):
        for f in self.json("status")["folders"]:
            if f["name"] == folder:
                return f
        raise AssertionError(f"{self.name}: no folder {folder}")

    def about(self, name):
        return self.json("status", self.path(name))

    def path(self, *names):
        return os.path.join(self.dir, *names)

    def pid(self):
        return self.json("status")["pid"]

    def create(self):
        self.run("create", "docs", self.dir)

    def invite(self, *options):
        return self.run("invite", "docs", "--print", *options).strip()

    def join(self, invitation):
        self.run("join", invitation, self.dir)

    def stop(self):
        self.run("daemon", "stop", code=None)

    def start(self):
        """The daemon, and the mount where it was."""
        self.run("mount", "docs")

    def kill(self):
        """As a crash: the mount is left behind, dead."""
        pid = self.pid()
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
        except FileNotFoundError:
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
        return self.status()["connected"]

    def settled(self):
        s = self.status()
        return not (s["files_unsealed"] or s["records_held"] or s["bundles_waiting"])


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


def run(*cases, mounts=True):
    """Each case gets a function that makes devices; everything is ended and removed after it."""
    if mounts:
        need()
    only = sys.argv[1:]
    random.seed(int(os.environ.get("SEED", "1")))
    failed = 0
    for case in cases:
        if only and case.__name__ not in only:
            continue
        top = tempfile.mkdtemp(prefix="peerfs-two-")
        made = []

        def make(name, kind=Device, top=top, made=made):
            made.append(kind(top, name))
            return made[-1]

        begun = time.monotonic()
        try:
            case(make)
            print(f"PASS: {case.__name__} ({time.monotonic() - begun:.1f} s)", flush=True)
        except Exception:  # pylint: disable=broad-except
            failed += 1
            traceback.print_exc()
            print(f"FAIL: {case.__name__}: {case.__doc__}", flush=True)
            for d in made:
                if os.path.exists(d.log):
                    with open(d.log, encoding="utf-8", errors="replace") as f:
                        print(f"--- {d.name}\n" + "".join(f.readlines()[-30:]), flush=True)
        for d in made:
            end(d)
            if broken(d):
                failed += 1
                print(f"FAIL: {case.__name__}: {d.name}'s daemon ended in disgrace", flush=True)
        shutil.rmtree(top, ignore_errors=True)
    sys.exit(1 if failed else 0)


def broken(device):
    """Whether the log tells of an assertion, or of what a sanitizer found; it is shown."""
    if not os.path.exists(device.log):
        return False
    with open(device.log, encoding="utf-8", errors="replace") as f:
        text = f.read()
    for word in ("Assertion", "Sanitizer", "runtime error:"):
        if word in text:
            print(text[max(0, text.index(word) - 500):][:6000], flush=True)
            return True
    return False


def end(device):
    device.unmount()
    try:
        device.run("daemon", "stop", code=None)
        device.kill()
    except (AssertionError, OSError, ValueError, subprocess.TimeoutExpired):
        pass  # it had ended, as it should


def pair(make, **settings):
    """Two devices that share a folder; settings are of the second one's folder."""
    a, b = make("alpha"), make("beta")
    for name, value in settings.items():
        b.run("config", "set", "folder.docs." + name, value)
    a.create()
    b.join(a.invite())
    eventually(lambda: a.connected() == 1 and b.connected() == 1, what="a connection")
    return a, b
