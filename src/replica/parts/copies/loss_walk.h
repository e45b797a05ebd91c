/* SPDX-License-Identifier: MIT */
/*
 * loss_walk.h - list the versions whose contents can be lost, a few rows at a time
 *
 * The current files come first, each followed by its last readable versions (fallback.h).
 * Deleted files come next, and the history last.  The tree may change between two calls.  A version
 * that ends meanwhile moves in the same direction, so it is still listed.  A version that
 * becomes current meanwhile may be missed, or listed as history.
 */
#ifndef LOSS_WALK_H
#define LOSS_WALK_H

#include "base/map.h"
#include "replica/parts/copies/loss_policy.h"
#include "replica/retention/fallback.h"

struct loss_version {
	enum loss_kind kind; /* LOSS_CURRENT, LOSS_LAST_READABLE, LOSS_HELD or LOSS_HISTORY */
	struct inode_id file; /* for LOSS_LAST_READABLE, the unreadable one */
	struct dot dot;
	uint64_t timestamp; /* of the record that wrote it */
	struct bytes manifest; /* valid until the next call */
};

struct loss_walk { /* it starts zeroed, except for the three options */
	bool with_history;
	bool with_last_readable; /* otherwise those are plain history */
	const struct map *only; /* the files to list, by ids_key(); NULL: all */
	uint64_t files; /* current files so far */
	/* Private: */
	enum { LOSS_WALK_NAMED, LOSS_WALK_DELETED, LOSS_WALK_HISTORY, LOSS_WALK_ENDED } stage;
	struct inode_id file;
	struct inode_row inode;
	enum loss_kind heads_kind;
	uint32_t heads_left;
	struct fallback search;
	bool has_fragment; /* the second result of the search comes next */
	struct rkey row;
	struct history_version past;
};

/* Find the next version.  Returns ERR_AGAIN if the rows that it read had none, ERR_NOENT at the
 * end, or an error of the index. */
enum err loss_walk_next(struct loss_walk *w, struct view *v, struct loss_version *ret) MUST_USE;
void loss_walk_fini(struct loss_walk *w);

#endif
