# SPDX-License-Identifier: MIT
"""Search files for a mark, as somebody would who has the disk and the folder's keys.

The search does not rely on the structure of any file.  It decompresses whatever looks like a zstd
frame and decrypts whatever looks encrypted, without checking lengths or tags.
"""

import ctypes
import ctypes.util
import os
import re
import struct
import subprocess
import tempfile

from devices import PEERFS, eventually, read

STORE_KEYS = os.path.join(os.path.dirname(PEERFS), "tests", "mount", "store_keys")
SEALED = re.compile(rb"PFSC\x01\x01[\x01-\x03]")
FRAME = re.compile(rb"\x28\xb5\x2f\xfd")
SEAL_HEAD, PACK_HEAD, BYTES_MAX = 40, 40, 16 << 20
SAMPLE, SAMPLE_EVERY = 16, 2048

sodium = ctypes.CDLL(ctypes.util.find_library("sodium"))
sodium.crypto_stream_xchacha20_xor_ic.argtypes = (
    ctypes.c_char_p, ctypes.c_char_p, ctypes.c_ulonglong, ctypes.c_char_p, ctypes.c_uint64,
    ctypes.c_char_p)
zstd = ctypes.CDLL(ctypes.util.find_library("zstd"))
zstd.ZSTD_findFrameCompressedSize.argtypes = (ctypes.c_char_p, ctypes.c_size_t)
zstd.ZSTD_decompress.argtypes = (ctypes.c_char_p, ctypes.c_size_t) * 2
zstd.ZSTD_findFrameCompressedSize.restype = zstd.ZSTD_decompress.restype = ctypes.c_size_t


def store_of(device):
    return os.path.join(device.home, "data", "folders", device.folder_name)


def files_of(device):
    """Return the contents of all files in a device's store, by their paths."""
    found = {}
    for folder, _, names in os.walk(store_of(device)):
        for path in (os.path.join(folder, name) for name in names):
            try:
                if os.path.isfile(path):
                    found[path] = read(path).rstrip(b"\0") + bytes(SAMPLE)
            except FileNotFoundError:
                pass  # a running daemon has replaced it
    return found


def bucket_files(server):
    return {key: server.get(key) for key in server.list()}


def check_purged(search, admin, keeper, server):
    """Wait for the end of a purge.  Neither the keeper nor its bucket may have the mark then."""
    eventually(lambda: admin.status()["purge"]["done"], what="the purge")
    for files in bucket_files(server), files_of(keeper):
        assert not search.find(files), search.find(files)


class Search:
    def __init__(self, device, mark, part="."):
        """Take the keys from a member, which is stopped for that.  With the part "private", they
        are the keys of its ignored files."""
        self.mark = mark
        self.samples = set()
        self.output = ctypes.create_string_buffer(BYTES_MAX)
        device.stop()
        store = os.path.join(store_of(device), part)
        with tempfile.TemporaryDirectory() as scratch:
            lines = subprocess.check_output([STORE_KEYS, store, scratch],
                                            env=device.environ, text=True).splitlines()
        device.start()
        self.keys = {(int(words[0]), kind): bytes.fromhex(words[kind])
                     for words in map(str.split, lines) for kind in (1, 2, 3)}
        assert self.keys

    def _decrypted(self, data):
        starts = [match.start() for match in SEALED.finditer(data)]
        for start, end in zip(starts, starts[1:] + [len(data)]):
            head, body = data[start:start + SEAL_HEAD], data[start + SEAL_HEAD:end][:BYTES_MAX]
            key = body and self.keys.get((struct.unpack_from("<I", head, 8)[0], head[6]))
            if key:
                sodium.crypto_stream_xchacha20_xor_ic(self.output, body, len(body), head[16:], 1,
                                                      key)
                yield start, ctypes.string_at(self.output, len(body))

    def _decompressed(self, data):
        for match in FRAME.finditer(data):
            frame = data[match.start():match.start() + (1 << 20)]
            size = zstd.ZSTD_findFrameCompressedSize(frame, len(frame))
            if size <= len(frame):
                size = zstd.ZSTD_decompress(self.output, BYTES_MAX, frame, size)
            if size <= BYTES_MAX:
                yield ctypes.string_at(self.output, size)

    def _has_mark(self, data):
        return self.mark in data or any(self.mark in plain for plain in self._decompressed(data))

    def _forms(self, data):
        if self.mark in data:
            yield "plain"
        if any(self.mark in plain for plain in self._decompressed(data)):
            yield "compressed"
        if any(self._has_mark(plain) for _, plain in self._decrypted(data)):
            yield "encrypted"
        if any(sample in data for sample in self.samples):
            yield "fragment"

    def find(self, files):
        """Return the paths and the forms in which the files have the mark."""
        return sorted((path, form) for path, data in files.items() for form in self._forms(data))

    def sample_blocks(self, files):
        """Remember parts of the marked blocks in the packs.  A block may later lose its header."""
        for data in (data for path, data in files.items() if "/packs/" in path):
            for start, plain in self._decrypted(data):
                if not self._has_mark(plain):
                    continue
                end = start + struct.unpack_from("<I", data, start - PACK_HEAD + 4)[0]
                offsets = [*range(start + SEAL_HEAD, end - SAMPLE, SAMPLE_EVERY), end - SAMPLE]
                self.samples |= {data[at:at + SAMPLE] for at in offsets}
