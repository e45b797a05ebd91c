/* SPDX-License-Identifier: MIT */
/*
 * streams.h - the readers of one open file, each with its own read-ahead
 *
 * The page cache merges the reads of all handles, so readers are told apart by their positions.
 * A seek looks like a new reader.  A seek or a close therefore cancels the queued read-ahead of
 * all streams, and those that are still in use request theirs again with their next read.
 */
#ifndef STREAMS_H
#define STREAMS_H

#include "replica/content/pattern.h"
#include "replica/transfer/fetch.h"

#define STREAMS_MAX 4

struct stream {
	struct pattern pattern;
	uint64_t reader; /* the id of its WAITER_AHEAD; 0: it has no requests */
	uint32_t idle; /* reads of other streams since its last one */
};
struct streams { /* zeroed at first */
	struct stream at[STREAMS_MAX]; /* the most recently used is first */
};

/* Move the stream of a read to at[0], and return the result of pattern_read() for it. */
uint32_t streams_read(struct streams *all, struct fetch *fetch, struct span read, uint64_t size,
		      struct span ret[PATTERN_STRIDES_MAX]);

/* Cancel all read-ahead that has not been requested from a peer yet. */
void streams_cancel(struct streams *all, struct fetch *fetch);

#endif
