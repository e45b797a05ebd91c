# SPDX-License-Identifier: MIT
"""Tools for testing the file system alone: a device without a network, and disk images."""

import os
import select
import shutil
import signal
import stat
import subprocess
import traceback

from devices import PATIENCE, Device, skip

ONENODE = os.path.abspath(os.environ.get("ONENODE", "tests/mount/onenode"))


def install(folder):
    """Programs in folder are found by mount.fuse(8), which looks in the usual places alone."""
    subprocess.check_call(["mount", "-t", "overlay", "-o", f"lowerdir={folder}:/usr/local/bin",
                           "overlay", "/usr/local/bin"])


class Node(Device):
    """A device that runs tests/mount/onenode instead of the daemon, and has no commands.

    The program is a child of the test, so the test sees its exit status and can kill it at an
    exact moment.  A store is restarted without the command line, the network or peerfs-poke.
    """

    def __init__(self, top, name, options=(), prefix=(), owner=None):
        if not os.access(ONENODE, os.X_OK):
            skip("no " + ONENODE)
        super().__init__(top, name)
        self.top = self.home
        self.store = os.path.join(self.top, "store")
        self.dir = os.path.join(self.top, "mnt")
        self.log = os.path.join(top, name + ".log")
        self.options = list(options)
        self.prefix = list(prefix)
        self.process = None
        os.chmod(top, os.stat(top).st_mode | 0o055)
        os.mkdir(self.top, 0o700)
        os.mkdir(self.dir)
        if owner is not None:
            os.chown(self.top, owner, owner)
            os.chown(self.dir, owner, owner)

    def init(self, listen):
        """Do nothing: onenode creates its store when it first starts."""

    def command(self, *args):
        return self.prefix + list(args)

    def start(self, seconds=PATIENCE):
        with open(self.log, "ab") as log:
            self.process = subprocess.Popen(
                self.command(ONENODE, self.store, self.dir, *self.options),
                stdout=subprocess.PIPE, stderr=log, text=True)
        if not select.select([self.process.stdout], [], [], seconds)[0]:
            self.kill()
            raise AssertionError("onenode does not become ready")
        line = self.process.stdout.readline()
        if line != "ready\n":
            raise AssertionError(f"onenode said {line!r}, status {self.process.wait()}: "
                                 + self.log_text()[-2000:])

    def stop(self, seconds=PATIENCE):
        """Stop in good order; the exit status."""
        self.process.send_signal(signal.SIGTERM)
        status = self.process.wait(seconds)
        self.process.stdout.close()
        self.process = None
        return status

    def kill(self):
        if self.process:
            self.process.kill()
            self.process.wait()
            self.process.stdout.close()
            self.process = None

    def close(self):
        self.kill()
        self.unmount()


class Image:
    """A file system of the kernel's in a file below top, mounted."""

    @staticmethod
    def need(kind):
        with open("/proc/filesystems", encoding="ascii") as f:
            known = kind in f.read().split()
        if not (known and shutil.which("mkfs." + kind) and os.access("/dev/loop-control", os.W_OK)):
            skip(f"no {kind}, no mkfs.{kind}, or no access to loop devices")

    def __init__(self, top, kind, size=2 << 30):
        self.dir, self.file = os.path.join(top, kind), os.path.join(top, kind + ".image")
        os.mkdir(self.dir)
        with open(self.file, "wb") as f:
            f.truncate(size)
        subprocess.check_call(["mkfs." + kind, "-q", self.file])
        self.mount()

    def mount(self):
        subprocess.check_call(["mount", "-o", "loop", self.file, self.dir])

    def unmount(self):
        subprocess.check_call(["umount", self.dir])


def in_child(body):
    """Call body() in a child process, which may change its user.  Fail if it raises."""
    pid = os.fork()
    if pid:
        assert os.waitpid(pid, 0)[1] == 0, "the child process failed"
        return
    try:
        body()
        os._exit(0)
    finally:
        traceback.print_exc()
        os._exit(1)


def open_device():
    """Let every user open /dev/fuse, in this mount namespace only."""
    device = os.stat("/dev/fuse")
    if device.st_mode & 0o666 == 0o666:
        return
    subprocess.check_call(["mount", "-t", "tmpfs", "tmpfs", "/mnt"])
    os.mknod("/mnt/fuse", stat.S_IFCHR | 0o666, device.st_rdev)
    os.chmod("/mnt/fuse", 0o666)
    subprocess.check_call(["mount", "--bind", "/mnt/fuse", "/dev/fuse"])
