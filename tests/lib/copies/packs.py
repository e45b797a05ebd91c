# SPDX-License-Identifier: MIT
"""Read packs as peerfs-store(5) specifies them, without any code of peerfs."""

import ctypes
import hashlib
import struct
import subprocess
import tempfile
from typing import NamedTuple

from traces import BYTES_MAX, FRAME, STORE_KEYS, sodium, store_of, zstd

PACK_HEADER = struct.Struct("<2sBxI32s")  # magic, kind, length, hash
BLOCK_HEADER = struct.Struct("<7xBI4x24s")  # flags, epoch, nonce
CHUNK, PADDED, TAG_SIZE = 1, 2, 16


class Chunk(NamedTuple):
    offset: int  # of the block in its pack
    digest: bytes
    block: bytes

    def is_intact(self):
        return hashlib.blake2b(self.block, digest_size=32).digest() == self.digest

    @property
    def epoch(self):
        return BLOCK_HEADER.unpack_from(self.block)[1]

    def decrypt(self, key):
        """Return the data.  Random bytes are never compressed, so for them it is the plaintext."""
        flags, _, nonce = BLOCK_HEADER.unpack_from(self.block)
        body = self.block[BLOCK_HEADER.size:-TAG_SIZE]
        output = ctypes.create_string_buffer(len(body))
        sodium.crypto_stream_xchacha20_xor_ic(output, body, len(body), nonce, 1, key)
        data = output.raw
        return data[:int.from_bytes(data[-8:-4], "little")] if flags & PADDED else data


def chunks(pack):
    """Yield the chunks of a pack.  Bytes that remain inside a void do not count."""
    offset = 0
    while 0 <= (offset := pack.find(b"PK", offset)) <= len(pack) - PACK_HEADER.size:
        _, kind, length, digest = PACK_HEADER.unpack_from(pack, offset)
        offset += PACK_HEADER.size
        if kind == CHUNK:
            yield Chunk(offset, digest, pack[offset:offset + length])
        offset += length


def chunk_key(device, epoch):
    """Return the key for the chunks of an epoch, from the store of a stopped member."""
    with tempfile.TemporaryDirectory() as scratch:
        text = subprocess.check_output([STORE_KEYS, store_of(device), scratch, str(epoch)],
                                       env=device.environ, text=True)
    return bytes.fromhex(text.split()[1])


def plaintexts(packs, key_of):
    """Return the data of the intact chunks in some packs.  key_of() returns an epoch's key."""
    found, output = set(), ctypes.create_string_buffer(BYTES_MAX)
    for chunk in (chunk for pack in packs for chunk in chunks(pack) if chunk.is_intact()):
        data = chunk.decrypt(key_of(chunk.epoch))
        if FRAME.match(data):
            length = zstd.ZSTD_findFrameCompressedSize(data, len(data))
            assert length <= len(data)
            size = zstd.ZSTD_decompress(output, BYTES_MAX, data, length)
            assert size <= BYTES_MAX
            data = ctypes.string_at(output, size)
        found.add(data)
    return found


def consists_of(contents, parts):
    """Return true if a file's contents can be put together from the parts."""
    todo, seen = [0], {0}
    while todo and len(contents) not in seen:
        offset = todo.pop()
        ends = {offset + len(part) for part in parts if contents.startswith(part, offset)} - seen
        seen |= ends
        todo += ends
    return len(contents) in seen
