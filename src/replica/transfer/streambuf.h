/* SPDX-License-Identifier: MIT */
/*
 * streambuf.h - a memory buffer for blocks that a read needs and that do not fit on the disk
 *
 * The blocks are decrypted and have no rows in the index.  Only reads look here, so a streamed
 * block never counts as stored: not for a promise, a pin, a peer's request or a new version.
 */
#ifndef STREAMBUF_H
#define STREAMBUF_H

#include "base/hash.h"
#include "replica/db/kv.h"

#define STREAMBUF_BYTES_MAX (64u << 20) /* of all blocks */
#define STREAMBUF_CONSUMED_MAX (4u << 20) /* of the chunks that were read to their end */
#define STREAMBUF_WINDOW (8u << 20) /* the read-ahead of one file, if none of it can be stored */
#define STREAMBUF_IDLE_USEC (UINT64_C(30) * 1000 * 1000) /* a buffer without use is emptied */

struct streambuf;

/* Create an empty buffer in front of the index.  Returns NULL if there is no memory. */
struct streambuf *streambuf_new(struct kv *index);
void streambuf_free(struct streambuf *stream); /* accepts NULL */

/* Copy the plaintext of a block into the buffer.  The oldest blocks make room for it. */
enum err streambuf_put(struct streambuf *stream, const struct hash *name, bool is_node,
		       struct bytes plain, uint64_t now) MUST_USE;

/* Find a block.  *ret is valid until the next streambuf_put(), streambuf_tick() or
 * streambuf_clear(). stream may be NULL. */
bool streambuf_get(struct streambuf *stream, const struct hash *name, struct bytes *ret);

/* Record that a program has read from a chunk.  If it reached the end, the chunk goes early. */
void streambuf_read(struct streambuf *stream, const struct hash *name, bool to_end, uint64_t now);

/* Return a view of the index that also has the buffered manifest nodes.  It supports only kv_get().
 */
struct kv *streambuf_index(struct streambuf *stream);

/* Return the bytes of memory that the blocks take. */
uint64_t streambuf_bytes(const struct streambuf *stream);

void streambuf_clear(struct streambuf *stream);

/* Empty the buffer if it is idle.  streambuf_deadline() returns when that is, or UINT64_MAX. */
void streambuf_tick(struct streambuf *stream, uint64_t now);
uint64_t streambuf_deadline(const struct streambuf *stream);

#endif
