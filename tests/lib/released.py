# SPDX-License-Identifier: MIT
"""Devices that run the programs of the previous release, which scripts/build-released builds."""

import os
import shutil

from devices import PEERFS, Device, skip


class Released(Device):
    """A device with the previous release.  make(name, Released) skips the case if it is not built.

    The device has its own copy of the programs, because a daemon's sandbox lets it restart only
    into a program in the same directory.
    """

    version = "0.11.0"
    build = os.path.abspath(os.environ.get("PEERFS_RELEASED")
                            or os.path.join(os.path.dirname(PEERFS), "released-" + version))

    def __init__(self, top, name, listen=None):
        if not os.access(os.path.join(self.build, "peerfs"), os.X_OK):
            skip(f"no release in {self.build}. Run: scripts/build-released {self.version}")
        self.programs = os.path.join(top, "bin-" + name)
        self.program = os.path.join(self.programs, "peerfs")
        os.mkdir(self.programs)
        self.install(self.build)
        super().__init__(top, name, listen)
        # An upgraded daemon inherits a sandbox that forbids the leak checker's ptrace().
        self.environ["ASAN_OPTIONS"] = self.environ.get("ASAN_OPTIONS", "") + ":detect_leaks=0"

    def install(self, build):
        """Replace the device's programs by those in a directory, as "make install" does."""
        for name in ("peerfs", "peerfsd", "peerfs-poke", "peerfs-s3", "peerfs-reach",
                     "peerfs-web"):
            if os.path.exists(os.path.join(build, name)):
                shutil.copy(os.path.join(build, name), os.path.join(self.programs, "new"))
                os.rename(os.path.join(self.programs, "new"), os.path.join(self.programs, name))

    def upgrade(self):
        """Install the version under test and restart the running daemon.  Mounts stay."""
        self.install(os.path.dirname(PEERFS))
        self.run("daemon", "restart")
