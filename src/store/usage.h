/* SPDX-License-Identifier: MIT */
/*
 * usage.h - how much disk space each pack takes, and how much of it is in use
 *
 * All functions may be called from any thread.  Their lock is never held during I/O, so they may be
 * called under the folder lock.  A pack that is not in the table is ignored.
 */
#ifndef USAGE_H
#define USAGE_H

#include "base/err.h"
#include <stdint.h>

struct usage_pack {
	uint32_t no;
	uint64_t size; /* of the file */
	uint64_t allocated; /* the size without holes */
	uint64_t live; /* blocks that the index refers to, with their headers */
	uint64_t expected; /* see usage_expect_hole() */
	bool skipped; /* see usage_skip() */
	bool remote; /* it is in a bucket (store/offload.h), and allocated is 0 */
	uint64_t cached; /* the disk space of a remote pack's cached copy */
	int64_t used_ms; /* see usage_touch() */
};

struct usage_totals {
	uint32_t packs; /* local and remote */
	uint64_t allocated, live; /* of the local packs */
	uint64_t written, released; /* since the packs were opened */
	uint32_t remote_packs;
	uint64_t remote_size, remote_live, cached;
};

struct usage_extent {
	uint64_t last; /* the highest number of a pack; 0: there is none */
	uint64_t bytes_before; /* the total size of the other packs, local and remote */
};

struct usage;
struct usage *usage_new(void); /* NULL: no memory */
void usage_free(struct usage *u); /* accepts NULL */

/* Add a pack with a higher number than all others.  Its allocated bytes count as live. */
enum err usage_add(struct usage *u, uint32_t no, uint64_t size, uint64_t allocated) MUST_USE;
void usage_remove(struct usage *u, uint32_t no);

/* Record that a live block was appended, that a hole was punched, or that a pack was truncated. */
void usage_append(struct usage *u, uint32_t no, uint64_t bytes);
void usage_punch(struct usage *u, uint32_t no, uint64_t bytes);
void usage_truncate(struct usage *u, uint32_t no, uint64_t size, uint64_t allocated);

/* Record that the block at addr is no longer live.  visited says whether a count that is under way
 * has already passed the block's index row. */
void usage_drop(struct usage *u, uint64_t addr, uint32_t len, bool visited);

/* Record that a hole of about so many bytes is going to be punched, or forget all such holes. */
void usage_expect_hole(struct usage *u, uint32_t no, uint64_t bytes);
void usage_forget_expected(struct usage *u);

/*
 * Count the live bytes anew: begin, report every index row, and end.  Blocks from the address limit
 * on may not have their rows yet, and keep their present state.  A count may be abandoned.
 */
void usage_count_begin(struct usage *u, uint64_t limit);
void usage_count_block(struct usage *u, uint64_t addr, uint32_t len);
void usage_count_end(struct usage *u);

/* Mark a pack that cannot be rewritten.  The next count removes the mark. */
void usage_skip(struct usage *u, uint32_t no);

struct usage_totals usage_totals(struct usage *u);
struct usage_extent usage_extent(struct usage *u);

/* Copy the first local pack with a number above after to *ret.  Returns false if there is none. */
bool usage_next(struct usage *u, uint32_t after, struct usage_pack *ret);
bool usage_get(struct usage *u, uint32_t no, struct usage_pack *ret); /* local or remote */

/* ---- remote packs ---- */

/* Make a pack remote, or add a remote one.  Its file becomes the cached copy. */
enum err usage_set_remote(struct usage *u, uint32_t no, uint64_t size, uint64_t live) MUST_USE;
void usage_set_local(struct usage *u, uint32_t no, uint64_t size);
void usage_set_cached(struct usage *u, uint32_t no, uint64_t bytes);

/* Return the part of some stored bytes that is only in the bucket, by the store's average. */
uint64_t usage_remote_part(const struct usage_totals *t, uint64_t bytes);

/* Record a use of the cached copy, or find the copy that was used longest ago. */
void usage_touch(struct usage *u, uint32_t no, int64_t wall_ms);
bool usage_least_recent(struct usage *u, struct usage_pack *ret);

/* These are like usage_next(), for remote packs and for all packs. */
bool usage_next_remote(struct usage *u, uint32_t after, struct usage_pack *ret);
bool usage_next_any(struct usage *u, uint32_t after, struct usage_pack *ret);

#endif
