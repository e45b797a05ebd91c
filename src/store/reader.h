/* SPDX-License-Identifier: MIT */
/*
 * reader.h - bytes of a file from the pieces that the core maps: data log, packs, zeros
 *
 * Opened chunks are kept in a small shared cache, as a reader of 128 KiB at a time meets most
 * chunks twice.  All calls from any thread, never under the node's lock.
 */
#ifndef READER_H
#define READER_H

#include "replica/step/event.h"
#include "store/files.h"

#define READER_CACHE_BYTES (32u << 20) /* for plaintext, what is being read included */

struct reader;
struct reader_ops {
	void *arg;
	/* The keys of an epoch; ERR_NOENT.  May take the node's lock. */
	enum err (*keys)(void *arg, uint32_t epoch, struct seal_keys *ret);
	/* A chunk does not open: whether it is not there any more, and is to be mapped again.  May
	 * take the node's lock; may be NULL. */
	bool (*gone)(void *arg, const struct piece *p);
	/* Download a chunk from the bucket, and wait for it.  May be NULL without a bucket. */
	enum err (*download)(void *arg, const struct piece *p);
};
enum err reader_new(struct files *f, const struct folder_id *folder, const struct reader_ops *ops,
		    struct reader **ret) MUST_USE;
void reader_forget(struct reader *r); /* the chunks that it keeps at hand; any thread */
void reader_free(struct reader *r); /* accepts NULL */
/*
 * Bytes [skip, skip + len) of what a piece covers, to to.  Not for PIECE_INLINE, whose bytes were
 * copied under the lock.  ERR_DAMAGED: it does not open; ERR_NOENT: it is there no more (map
 * again); ERR_IO, ERR_NOMEM.  A chunk in a bucket also has the errors of offload_read().
 */
enum err reader_copy(struct reader *r, const struct piece *p, uint64_t skip, uint8_t *to,
		     size_t len) MUST_USE;
/* The same, but wait for the bucket instead of returning ERR_AGAIN. */
enum err reader_copy_waiting(struct reader *r, const struct piece *p, uint64_t skip, uint8_t *to,
			     size_t len) MUST_USE;

#endif
