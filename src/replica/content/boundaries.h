/* SPDX-License-Identifier: MIT */
/*
 * boundaries.h - tell the ingestion of a draft where its chunks end
 *
 * Small overwrites split chunks (boundary_choice.h), so a manifest depends on how its file was
 * written.  But the merge compares manifests, and a save that changes nothing must not look like
 * an edit.  Each draft therefore has a guide: the earlier version that it most probably equals.
 * Wherever a chunk of the guide has the draft's bytes, the draft gets the same chunk.  A draft
 * with all the bytes of its guide thus has an equal manifest, if the guide's manifest nodes are
 * here.
 *
 * The daemon and the simulator call boundaries_begin(), and then boundaries_next() once at the
 * start of each chunk, in order.  A failed lookup is no error: the contents then decide.
 */
#ifndef PEERFS_BOUNDARIES_H
#define PEERFS_BOUNDARIES_H

#include "replica/content/boundary_choice.h"
#include "replica/content/content.h"

struct boundaries { /* of one ingestion; a zeroed struct gives no advice */
	uint64_t work, page;
	bool has_guide, is_guide_base;
	struct manifest guide;
	struct span window; /* the last one that was counted */
	uint32_t window_chunks;
	uint64_t split_at,
		split_end; /* the last split that was advised; the end of its old chunk */
};

enum boundary_method {
	BOUNDARY_BY_CONTENTS, /* cut as if the file ended at end */
	BOUNDARY_AT_END,
	BOUNDARY_REUSE, /* take over old without reading it */
};

struct boundary_advice {
	enum boundary_method method;
	uint64_t end; /* at most the draft's size */
	/* Unless its length is 0, this chunk or hole of the guide begins at the offset.  If the
	 * draft has the same bytes, it must get the same length, whatever the method says. */
	struct entry old;
	uint64_t read_end; /* no later byte is needed soon */
};

/* Choose the guide of a draft that is being ingested.  page is normally BOUNDARY_PAGE. */
void boundaries_begin(struct content *c, uint64_t work, uint64_t page, struct boundaries *ret);

/* Advise on the chunk that begins at off.  size is the draft's, and is larger than off. */
struct boundary_advice boundaries_next(struct content *c, struct boundaries *b, uint64_t off,
				       uint64_t size);

#endif
