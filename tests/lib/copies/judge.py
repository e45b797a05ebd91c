# SPDX-License-Identifier: MIT
"""Find out which contents exist, by decrypting the disks and comparing the bytes.

The judge asks no daemon.  Looking therefore makes no new copy and starts no repair, and a wrong
index or promise cannot mislead it.
"""

import subprocess
import tempfile

from copies.packs import chunks
from traces import STORE_KEYS


def covers(ranges, size):
    """Return true if the ranges, as pairs of start and end, leave no gap between 0 and size."""
    reached = 0
    for start, end in sorted(ranges):
        if start <= reached:
            reached = max(reached, end)
    return reached == size


class Judge:
    def __init__(self, key_holder):
        self.key_holder = key_holder
        self.contents = {}  # by kind of data
        self.keys = {}  # by epoch
        self.located = {}  # by hash: an intact block, and the result of locate()

    def key(self, epoch):
        if epoch not in self.keys:
            with tempfile.TemporaryDirectory() as scratch:
                store = scratch + "/store"
                self.key_holder.copy_store(store)  # the daemon has locked the original
                text = subprocess.check_output([STORE_KEYS, store, scratch, str(epoch)],
                                               env=self.key_holder.environ, text=True)
            self.keys[epoch] = bytes.fromhex(text.split()[1])
        return self.keys[epoch]

    def locate(self, chunk):
        """Return the kind of data and the range of it that a chunk contains, or None twice."""
        if chunk.digest not in self.located and chunk.is_intact():
            data = chunk.decrypt(self.key(chunk.epoch))
            self.located[chunk.digest] = chunk.block, self.find(data)
        intact, result = self.located.get(chunk.digest, (None, None))
        return result if chunk.block == intact else (None, None)

    def find(self, data):
        # A last chunk can be so short that it also occurs elsewhere, so try the ends first.
        for kind, contents in self.contents.items():
            if contents.endswith(data):
                return kind, (len(contents) - len(data), len(contents))
        for kind, contents in self.contents.items():
            start = contents.find(data[:32])
            if start >= 0 and contents.startswith(data, start):
                return kind, (start, start + len(data))
        return None, None

    def ranges(self, *devices):
        """Return the intact ranges of each kind of data of which the devices have any."""
        found = {}
        for device in devices:
            parts = [self.find(data) for data in device.plain_files().values() if data]
            for pack in device.packs().values():
                parts += map(self.locate, chunks(pack))
            for kind, part in parts:
                if kind:
                    found.setdefault(kind, set()).add(part)
        return found

    def whole(self, *devices):
        """Return the kinds of data of which the devices together have every byte."""
        return {kind for kind, ranges in self.ranges(*devices).items()
                if covers(ranges, len(self.contents[kind]))}
