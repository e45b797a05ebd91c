/* SPDX-License-Identifier: MIT */
/*
 * stream.h - a memory buffer for blocks that a read needs and that do not fit on the disk
 *
 * The blocks are decrypted and have no rows in the index.  Only reads look here, so a streamed
 * block never counts as stored: not for a promise, a pin, a peer's request or a new version.
 */
#ifndef STREAM_H
#define STREAM_H

#include "base/hash.h"
#include "replica/db/kv.h"

#define STREAM_BYTES_MAX (64u << 20) /* of all blocks */
#define STREAM_CONSUMED_MAX (4u << 20) /* of the chunks that were read to their end */
#define STREAM_WINDOW (8u << 20) /* the read-ahead of one file, if none of it can be stored */
#define STREAM_IDLE_USEC (UINT64_C(30) * 1000 * 1000) /* a buffer without use is emptied */

struct stream;

/* Create an empty buffer in front of the index.  Returns NULL if there is no memory. */
struct stream *stream_new(struct kv *index);
void stream_free(struct stream *stream); /* accepts NULL */

/* Copy the plaintext of a block into the buffer.  The oldest blocks make room for it. */
enum err stream_put(struct stream *stream, const struct hash *name, bool is_node,
		    struct bytes plain, uint64_t now) MUST_USE;

/* Find a block.  *ret is valid until the next stream_put(), stream_tick() or stream_clear().
 * stream may be NULL. */
bool stream_get(struct stream *stream, const struct hash *name, struct bytes *ret);

/* Record that a program has read from a chunk.  If it reached the end, the chunk goes early. */
void stream_read(struct stream *stream, const struct hash *name, bool to_end, uint64_t now);

/* Return a view of the index that also has the buffered manifest nodes.  It supports only kv_get().
 */
struct kv *stream_index(struct stream *stream);

/* Return the bytes of memory that the blocks take. */
uint64_t stream_bytes(const struct stream *stream);

void stream_clear(struct stream *stream);

/* Empty the buffer if it is idle.  stream_deadline() returns when that is, or UINT64_MAX. */
void stream_tick(struct stream *stream, uint64_t now);
uint64_t stream_deadline(const struct stream *stream);

#endif
