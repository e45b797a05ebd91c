# SPDX-License-Identifier: MIT
"""The devices of the table, with direct access to their disks, and the four kinds of keeper."""

import contextlib
import glob
import os
import pathlib
import shutil
import subprocess

from buckets import Keeper
from devices import eventually, read
from traces import store_of


def read_files(*patterns):
    """Return the contents of the matching files by path."""
    found = {}
    for path in sorted(path for pattern in patterns for path in glob.glob(pattern)):
        with contextlib.suppress(FileNotFoundError, IsADirectoryError):
            found[path] = read(path)
    return found


class Member(Keeper):
    role = "writer"
    server = None  # the S3 server, once the device has a bucket
    is_serving = True  # it is a member that can supply the contents on its disk

    def init(self, listen):
        super().init(listen)
        self.store_dir = store_of(self)
        self.outside = [self.home + "-saved"]  # ordinary directories with the user's files
        os.mkdir(self.outside[0])
        # Nothing is fetched unasked, so the fixture decides where the copies are.
        self.configure(working_set="0")

    def peers(self):
        """Return the names of the connected members."""
        return {peer["name"] for peer in self.json("peers")["peers"] if peer["connected"]}

    def objects(self):
        objects = self.server.objects.copy() if self.server else {}
        return {key: data for key, data in objects.items() if "/packs/" in key}

    def pack_files(self):
        return read_files(self.store_dir + "/packs/????????")

    def packs(self):
        return self.pack_files() | self.objects()

    def plain_files(self):
        return read_files(self.store_dir + "/private/plain/*", *(d + "/*" for d in self.outside))

    def copy_store(self, to):
        """Copy the store of a running daemon, at a time when its files do not change."""
        def listing():
            return {path: path.stat().st_size for path in pathlib.Path(self.store_dir).rglob("*")}

        def copy():
            before = listing()
            shutil.rmtree(to, ignore_errors=True)
            os.mkdir(to)
            names = set(os.listdir(self.store_dir)) - {"reserve"}
            status = subprocess.call(["cp", "-a", *names, to], cwd=self.store_dir)
            return status == 0 and listing() == before

        eventually(copy, what="a consistent copy of the store")

    def overwrite(self, pack, offset, data):
        if pack in self.objects():
            old = self.server.objects[pack]
            self.server.objects[pack] = old[:offset] + data + old[offset + len(data):]
            return
        with open(pack, "r+b", buffering=0) as file:
            os.pwrite(file.fileno(), data, offset)
            os.fsync(file.fileno())

    def lose_packs(self):
        for path in self.pack_files():
            os.unlink(path)
        for key in self.objects():
            del self.server.objects[key]

    def lose_store(self):
        self.is_serving = False
        with contextlib.suppress(FileNotFoundError):
            os.rename(self.store_dir, self.store_dir + "-lost")
        shutil.rmtree(self.store_dir + "-lost", ignore_errors=True)
        self.lose_packs()

    def power_off(self):
        """End the daemon at once.  "daemon stop" would finish the uploads first."""
        self.run("daemon", "status", code=None)
        if self.code == 0:
            self.kill(self.json("daemon", "status")["pid"])
        self.unmount()

    def discard(self):
        self.power_off()
        self.lose_store()

    def keep_command(self, admin, what):
        """Return the device and the words of the command that starts or ends keeping."""
        return self, "keep", "docs", what


class Helper(Member):
    role = "helper"

    def keep_command(self, admin, what):
        return admin, "keep", "docs", what, "--helper", self.name


class Bucket(Member):
    """A member whose contents are in a bucket, and not on its disk."""


KEEPERS = {"member": Member, "helper": Helper, "bucket": Bucket}
