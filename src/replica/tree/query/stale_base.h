/* SPDX-License-Identifier: MIT */
/* stale_base.h - find the version from which a stale save started, as the base for a merge */
#ifndef PEERFS_STALE_BASE_H
#define PEERFS_STALE_BASE_H

#include "replica/tree/query/past.h"

#define STALE_BASE_EXPIRED 1 /* in a name id: the history no longer had the base */

struct stale_conflict {
	const struct shown *copy, *file;
	struct dot version; /* of the copy */
	const struct past_versions *copies; /* the versions at the file's conflict names */
	const struct past_versions *all; /* those and the versions at its own name, oldest first */
};

struct stale_base {
	struct inode_id inode;
	struct dot dot;
	int64_t saved_ms; /* the time of the stale save, or 0 if the base is a guess */
	/* The versions of that save, if they seem to follow the copy but have none of its text: */
	struct inode_id saved_inode;
	uint64_t saver, first_t, last_t;
};

enum stale_record {
	STALE_RECORD_NONE, /* no save has named its base */
	STALE_RECORD_USABLE,
	STALE_RECORD_UNSHARED, /* the copy does not come from that base; an older one may serve */
	STALE_RECORD_DOUBTFUL, /* it may not come from that base, and no other one is safe */
};

/* Find the base that the save which has caused a copy has named.  *ret receives it, if the
 * history has it. */
enum stale_record stale_base_read(struct view *v, const struct stale_conflict *c,
				  struct stale_base *ret);
/* Find the only base that a save can have had, if it has named none.  Returns false if several are
 * possible, or if no stale save has caused the copy. */
bool stale_base_guess(struct view *v, const struct stale_conflict *c, struct stale_base *ret);
/* Return true if a version is one of those that a stale_base describes. */
bool stale_base_has_version(const struct stale_base *base, const struct past_version *version);

#endif
