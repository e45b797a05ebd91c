# SPDX-License-Identifier: MIT
"""Open the archives in tests/stores/states, which tests/stores/make_states.py has made.

An archive has the homes of stopped devices as earlier releases left them, and state.json.  That
file has the devices' ports and the facts that a test needs, such as the words on a paper.

Offers, invitations and versions expire.  So an archive is made with the clocks set to RECORDED,
and is opened with the clocks set to half an hour later.
"""

import ctypes
import glob
import json
import os
import random
import struct
import tarfile
import time

from devices import SOURCE, Device, read, write
from shims import imitate

STATES = os.path.join(SOURCE, "tests", "stores", "states")
RECORDED = 1_767_268_800  # 2026-01-01 12:00 UTC
OPENED = RECORDED + 1800
KIB, MIB = 1 << 10, 1 << 20
SECRET = "hush-5e1c07b9d2"  # the name and the contents of a file that a test purges


def lines(name, size):
    """Return contents that differ from name to name and from line to line, but compress well."""
    dice = random.Random(name)
    return b"".join(b"%06d %s\n" % (dice.randrange(10**6), b"-" * 1016)
                    for _ in range(size // KIB + 1))[:size]


def write_image(path):
    """Write a file with islands of data between holes."""
    with open(path, "wb", buffering=0) as file:
        file.truncate(11 * MIB)
        for number in range(1, 41):
            os.pwrite(file.fileno(), lines(number, 16 * KIB), number * 256 * KIB)


def churn(device, rounds):
    """Leave nothing but one rewritten file, as git's lock files and a build's directories do."""
    for number in range(rounds):
        lock = device.path("build", str(number), "lock")
        os.makedirs(os.path.dirname(lock))
        write(lock, os.urandom(900))
        os.setxattr(lock, "user.filler", bytes(20000))
        os.rename(lock, device.path("build", "kept"))
        os.rmdir(os.path.dirname(lock))


def shift_clock(device, seconds):
    """Shift the clock of the device's commands, and of its next daemon."""
    link = device.home + "-clock"
    if os.path.islink(link):
        os.unlink(link)
    os.symlink(str(seconds), link)
    return imitate(device, clock=link, clock_command="1")


def xxh3(data):
    function = ctypes.CDLL("libxxhash.so.0").XXH3_64bits
    function.argtypes, function.restype = [ctypes.c_char_p, ctypes.c_size_t], ctypes.c_uint64
    return struct.pack("<Q", function(data, len(data)))


def keep_in_place(device):
    """Let an unpacked device's stores look as if they had never moved, as in an upgrade.

    Otherwise the daemon takes them for copies.  See "machine" in local_db_encode().
    """
    machine = read("/etc/machine-id")[:64] if os.path.exists("/etc/machine-id") else b""
    for path in glob.glob(device.home + "/data/folders/*/local.db"):
        place = xxh3(machine + struct.pack("Q", os.stat(os.path.dirname(path)).st_ino))
        stored = read(path)
        body = stored[:88] + place + stored[96:97 + stored[96]]
        write(path, body + xxh3(body))


class Unpacked(Device):
    """A device of this version with a home from an archive.  Its daemon does not run yet."""

    def __init__(self, top, name, archive, facts):
        self.archive, self.facts = archive, facts
        super().__init__(top, name)

    def init(self, listen):
        top = os.path.dirname(self.home)
        members = [member for member in self.archive if member.name.split("/")[0] == self.name]
        self.archive.extraction_filter = lambda member, path: member
        self.archive.extractall(top, members)
        config = self.home + "/peerfs.conf"
        write(config, read(config).replace(self.facts["top"].encode(), top.encode()))
        self.port = self.facts["ports"][self.name]  # The other members know this address.


class State:
    """The devices and the facts of one archive."""

    def __init__(self, make, name):
        self.make = make
        self.shift = OPENED - int(time.time())
        with tarfile.open(f"{STATES}/{name}.tar.xz") as archive:
            self.facts = json.load(archive.extractfile("state.json"))
            self.devices = [shift_clock(make(device, Unpacked, archive=archive, facts=self.facts),
                                        self.shift) for device in self.facts["ports"]]

    def new(self, name):
        """Make a further device, with the same clock."""
        return shift_clock(self.make(name), self.shift)

    def now(self):
        return time.time() + self.shift

    def start(self):
        """Start all devices, mount their folder "docs", and return them."""
        for device in self.devices:
            device.start()
        return self.devices
