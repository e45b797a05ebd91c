# SPDX-License-Identifier: MIT
"""Read packs as peerfs-store(5) specifies them, without any code of peerfs."""

import ctypes
import hashlib
import struct
from typing import NamedTuple

from traces import sodium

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
