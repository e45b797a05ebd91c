# SPDX-License-Identifier: MIT
"""Shift the clocks of daemons: boot() makes the date wrong, and pair_with_clock() skips time."""

import os
import struct

from daemons import restart
from devices import PEERFS, pair, read, skip, write
from freedesktop import meet
from shims import SHIM

HOUR, DAY = 3600, 86400


def advance(device, seconds):
    """Advance the clock of one device from pair_with_clock()."""
    with open(device.environ["TIMESHIFT"], "r+b", buffering=0) as f:
        [shift] = struct.unpack("q", f.read())
        os.pwrite(f.fileno(), struct.pack("q", shift + seconds), 0)


def pair_with_clock(make, **settings):
    """Also return a function that advances the clocks of both daemons."""
    devices = pair(make, **settings)
    for device in devices:
        if b"san.so" in read(f"/proc/{device.pid()}/maps"):
            skip("a sanitizer must be the first library")
        write(device.home + "/data/clock", bytes(8))
        device.environ.update(
            LD_PRELOAD=os.path.join(os.path.dirname(PEERFS), "bench/space/timeshift.so"),
            TIMESHIFT=device.home + "/data/clock", TIMESHIFT_WAKE="1")
        restart(device)

    def later(seconds):
        meet(*devices)
        for device in devices:
            device.run("pause")
        for device in devices:
            advance(device, seconds)
        for device in devices:
            device.run("resume")
        meet(*devices)

    return *devices, later


def set_clock(device, seconds):
    """Shift the clock of a daemon that boot() has started."""
    path = os.path.join(device.home, "data", "shift")
    os.symlink(str(seconds), path + ".new")
    os.rename(path + ".new", path)


def boot(device, seconds):
    device.stop()
    set_clock(device, seconds)
    device.environ.update(
        LD_PRELOAD=SHIM, SHIM_CLOCK=os.path.join(device.home, "data", "shift"),
        ASAN_OPTIONS=device.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0")
    device.start()
