# SPDX-License-Identifier: MIT
"""A computer: an ordinary account with its own disks, network namespace and boot ID."""

import contextlib
import json
import os
import shutil
import signal
import subprocess
import tempfile
import uuid

import machine
from devices import PATIENCE, PEERFS, Device, read, skip, write
from disks import Disk, page_out
from harness import open_device
from network import Host, switch

from .clock import STEP, Clock

FOLDERS = {"docs": "Documents", "pictures": "Pictures", "music": "Music"}  # and mount points
NO_TRASH = "-name '.Trash-*' -prune -o"  # for find: work in the trash is not visible
TIMESHIFT = os.path.abspath("bench/space/timeshift.so")
BOOT_ID = "/proc/sys/kernel/random/boot_id"
PATIENT_STEPS = 40  # of the clock, while a command waits


class Site:
    """The programs, the network and the clock that all computers share."""

    def __init__(self):
        if b"san_init" in read(PEERFS):
            skip("a sanitizer must be the first library")
        if not shutil.which("fusermount3"):
            skip("no fusermount3")
        os.umask(0o022)
        self.dir = tempfile.mkdtemp()
        os.chmod(self.dir, 0o755)
        for path in (PEERFS, PEERFS + "d", PEERFS + "-poke", TIMESHIFT):
            shutil.copy(path, self.dir)
        write(self.dir + "/boot_id", b"")
        machine.sh("mount", "--bind", self.dir + "/boot_id", BOOT_ID)
        os.mkdir(self.dir + "/etc")
        shutil.copy("/etc/passwd", self.dir + "/etc")  # fusermount3 needs the accounts
        machine.sh("mount", "-t", "overlay", "-o", f"lowerdir={self.dir}/etc:/etc", "overlay",
                   "/etc")
        open_device()
        self.lan = switch()
        self.clock = Clock(self.dir + "/clock")

    def say(self, text):
        print(f"day {self.clock.now / 86400:7.3f}  {text}")


class Computer(Host, Device):
    """Its kind is "desktop", "laptop" or "nas".  Only a NAS has a separate data disk."""

    def __init__(self, top, name, site, data_disk=None):
        Host.__init__(self)
        os.chmod(top, 0o755)
        self.name, self.kind, self.site = name, name.rstrip("0123456789"), site
        self.uid = next(machine.user_ids)
        self.home = os.path.join(top, name)
        self.log, self.old_log = self.home + "/.local/share/peerfs/daemon.log", ""
        self.system_disk = self.store_disk = Disk(self.home)
        if self.kind == "nas":
            self.store_disk = data_disk or Disk(self.home + "-data")
        self.disks = list(dict.fromkeys([self.system_disk, self.store_disk]))
        os.mkdir(self.home + "-run", 0o700)
        machine.sh("chown", "-R", f"{self.uid}:{self.uid}", self.home, self.home + "-run",
                   self.store_disk.dir)
        with open(site.dir + "/etc/passwd", "a", encoding="utf-8") as file:
            file.write(f"{name}:x:{self.uid}:{self.uid}::{self.home}:/bin/sh\n")
        self.environ = {"HOME": self.home, "XDG_RUNTIME_DIR": self.home + "-run", "TZ": "UTC",
                        "PATH": f"{site.dir}:{machine.PATH}", "TIMESHIFT": site.clock.path,
                        "TIMESHIFT_WAKE": "1", "LD_PRELOAD": site.dir + "/timeshift.so"}
        self.boot_id = uuid.uuid4()
        self.is_on, self.is_home, self.is_lost = True, True, False
        self.keeps = False
        self.trouble = None  # an accidents.Trouble that nobody has attended to
        self.plug(site.lan, f"192.168.1.{self.uid % 100 + 10}")

    def shell(self, script, *args, typed=b"", check=False):
        """Run a script as the user and return its output.  Set self.code and self.error."""
        write(self.site.dir + "/boot_id", f"{self.boot_id}\n".encode())
        words = self.command(f"-S{self.uid}", f"-G{self.uid}", "sh", "-c", script, "sh", *args)
        with tempfile.TemporaryFile(buffering=0) as stdin:
            os.pwrite(stdin.fileno(), typed, 0)
            process = subprocess.Popen(words, env=self.environ, cwd=self.home, stdin=stdin,
                                       stdout=subprocess.PIPE, stderr=subprocess.PIPE, text=True)
        for wait in [2] + [0.2] * PATIENT_STEPS:
            with contextlib.suppress(subprocess.TimeoutExpired):
                output, self.error = process.communicate(timeout=wait)
                break
            self.site.clock.jump(STEP)
        else:
            output, self.error = process.communicate(timeout=PATIENCE)
        self.code = process.returncode
        assert not (check and self.code), f"{self.name}: {script}: {output}{self.error}"
        return output

    def type(self, line, check=False):
        """Run a command line, and show it in the story."""
        self.site.say(f"{self.name}$ {line[:150]}")
        output = self.shell(line, check=check)
        if self.code:
            self.site.say(f"    exit {self.code}: {self.error.strip()}")
        return output

    def query(self, *args):
        """Return the JSON output of a peerfs command, or {} if it has none."""
        return json.loads(self.shell('exec peerfs "$@" --json', *args) or "{}")

    def files(self):
        """Return the sizes of all files by path.  This reads no contents."""
        output = self.shell(f'exec find "$@" {NO_TRASH} -name .git -prune -o '
                            '-type f -printf "%s %p\n"', *FOLDERS.values())
        pairs = (line.split(" ", 1) for line in output.splitlines())
        return dict(sorted((path, int(size)) for size, path in pairs))

    def processes(self):
        for pid in filter(str.isdigit, os.listdir("/proc")):
            with contextlib.suppress(OSError):
                if b"\nUid:\t%d\t" % self.uid in read(f"/proc/{pid}/status"):
                    yield int(pid)

    def signal(self, number):
        for pid in self.processes():
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)

    def reclaim_memory(self):
        """Drop the store's cached pages.  Most of a large store is never cached."""
        for pid in self.processes():
            with contextlib.suppress(OSError):
                page_out(pid, self.store_disk.dir)
        self.store_disk.drop_cache()

    def leave_home(self):
        self.is_home = False
        self.unplug()

    def come_home(self):
        self.is_home = True
        self.plug(self.site.lan)

    def cut_power(self):
        """Stop at once, and lose the page cache."""
        if not self.is_on:
            return
        self.old_log = self.log_text()
        self.signal(signal.SIGKILL)
        for disk in self.disks:
            if os.path.ismount(disk.dir):
                disk.unplug()
        self.is_on = False

    def shut_down(self):
        self.shell("peerfs daemon stop")
        for disk in self.disks:
            disk.flush()
        self.cut_power()

    def boot(self):
        self.boot_id, self.is_on = uuid.uuid4(), True
        for disk in self.disks:
            disk.plug()
        self.type("peerfs daemon start")

    def log_text(self):
        """Return the log, including the lines that a power cut has removed from the disk."""
        lines = self.old_log.splitlines(True)
        with contextlib.suppress(OSError):
            lines += super().log_text().splitlines(True)
        return "".join(dict.fromkeys(lines))

    def close(self):
        self.cut_power()
