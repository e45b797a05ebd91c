/* SPDX-License-Identifier: MIT */
/* sweep.h - rewrite sparse objects, and delete unused ones */
#ifndef SWEEP_H
#define SWEEP_H

#include "store/remote/downloads.h"

#define SWEEP_DELAY_MS INT64_C(86400000) /* before an unused object is deleted */

struct sweep { /* one pass over the remote packs */
	uint32_t after, last; /* the packs that are still to be considered */
	uint32_t sparse; /* rewrite a pack if one part in so many is dead */
	uint64_t small; /* or if it has fewer bytes */
	bool has_skipped; /* a pack that it could not rewrite */
};

/* Plan a pass for packs of pack_bytes.  One that the user has requested also takes denser packs. */
struct sweep sweep_begin(struct remote *r, uint32_t pack_bytes, bool requested);

/* Plan a pass that leaves no dead byte, unless has_skipped is set afterwards. */
struct sweep sweep_begin_erasure(struct remote *r);

/* Rewrite the next pack, with at most one request.  Its live blocks go to the local packs.
 * ERR_NOENT: the pass is over. */
enum err sweep_next(struct remote *r, struct downloads *d, struct sweep *s) MUST_USE;

struct sweep_unused {
	uint64_t bytes;
	int64_t oldest_ms; /* INT64_MAX: there are none */
};

/*
 * Delete the objects that have been unused since before_ms or longer, with one request each, and
 * measure the others.  No upload may be running, and all blocks that sweep_next() has moved must
 * have been uploaded.  With only_forget, the objects stay in the bucket.  ERR_REFUSED: the server
 * has kept some, and the others are deleted.
 */
enum err sweep_delete(struct remote *r, int64_t before_ms, bool only_forget,
		      struct sweep_unused *left) MUST_USE;

#endif
