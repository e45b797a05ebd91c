# SPDX-License-Identifier: MIT
"""Give files to keepers, and measure how much of them a device stores."""

import glob
import os
import random

from devices import PATIENCE, eventually, write

WAIT = ("--timeout", str(int(PATIENCE)))


def enlist(laptop, server):
    laptop.create()
    server.run("join", laptop.invite("--role", "helper"))
    eventually(lambda: server.connected() == 1, what="the session")
    laptop.run("keep", "docs", "all", "--helper", "server")


def put(a, b, sizes):
    """Files by a, that b knows of."""
    files = {name: random.randbytes(size) for name, size in sizes.items()}
    for name, data in files.items():
        os.makedirs(os.path.dirname(a.path(name)), exist_ok=True)
        write(a.path(name), data)
    a.run("wait", "--pushed", *WAIT)
    eventually(lambda: all(os.path.getsize(b.path(n)) == len(d) for n, d in files.items()),
               what="the files")
    return files


def local(device, name=""):
    return device.json("du", device.path(name))["local"]


def attr(device, name, key):
    return os.getxattr(device.path(name), "user.peerfs." + key).decode()


def packs(device):
    return sorted(glob.glob(device.status()["store"] + "/packs/*"))


def on_disk(device):
    return sum(os.stat(p).st_blocks * 512 for p in packs(device))


def uncached(path, off=0, size=-1):
    with open(path, "rb", buffering=0) as f:
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_RANDOM)
        f.seek(off)
        return f.read(size)


def publish(keeper, device, sizes):
    """Write files on a keeper, and wait until the device may evict them."""
    keeper.run("keep", "docs", "all")
    files = put(keeper, device, sizes)
    device.run("wait", "--copies", "1")
    return files
