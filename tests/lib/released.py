# SPDX-License-Identifier: MIT
"""Devices that run the programs of a release, which scripts/build-released builds."""

import os
import shutil

from devices import PEERFS, Device, skip


def find_build(variable, version):
    """Return the directory that the variable names, or the one next to the peerfs under test."""
    beside = os.path.join(os.path.dirname(PEERFS), "released-" + version)
    return os.path.abspath(os.environ.get(variable) or beside)


RELEASED = find_build("PEERFS_RELEASED", "0.1.0")


class Released(Device):
    """A device with 0.1.0.  make(name, Released) skips the case if that is not built.

    The device has its own copy of the programs, because a daemon's sandbox lets it restart only
    into a program in the same directory.
    """

    version, build = "0.1.0", RELEASED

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
        for name in ("peerfs", "peerfsd", "peerfs-poke", "peerfs-s3"):
            if os.path.exists(os.path.join(build, name)):
                shutil.copy(os.path.join(build, name), os.path.join(self.programs, "new"))
                os.rename(os.path.join(self.programs, "new"), os.path.join(self.programs, name))

    def upgrade(self):
        """Install the version under test and restart the running daemon.  Mounts stay."""
        self.install(os.path.dirname(PEERFS))
        self.run("daemon", "restart")


class Released020(Released):
    """A device with 0.2.0."""

    version, build = "0.2.0", find_build("PEERFS_RELEASED_020", "0.2.0")


class Released030(Released):
    """A device with 0.3.0."""

    version, build = "0.3.0", find_build("PEERFS_RELEASED_030", "0.3.0")


class Released040(Released):
    """A device with 0.4.0."""

    version, build = "0.4.0", find_build("PEERFS_RELEASED_040", "0.4.0")


class Released050(Released):
    """A device with 0.5.0."""

    version, build = "0.5.0", find_build("PEERFS_RELEASED_050", "0.5.0")


class Released060(Released):
    """A device with 0.6.0."""

    version, build = "0.6.0", find_build("PEERFS_RELEASED_060", "0.6.0")


class Released070(Released):
    """A device with 0.7.0."""

    version, build = "0.7.0", find_build("PEERFS_RELEASED_070", "0.7.0")


class Released080(Released):
    """A device with 0.8.0."""

    version, build = "0.8.0", find_build("PEERFS_RELEASED_080", "0.8.0")


def versions_among(values):
    """Return the versions of the classes of released devices among some values."""
    return {v.version for v in values if isinstance(v, type) and issubclass(v, Released)}
