/* SPDX-License-Identifier: MIT */
/* timeline.h - the changes below a directory, and which of them had seen each other */
#ifndef TIMELINE_H
#define TIMELINE_H

#include "replica/tree/cells.h"

struct node;

struct timeline_change {
	struct origin o;
	struct origin
		next; /* the record that replaced or moved this version, or zeros; no vector */
	bool is_in_unit; /* it is below .hg, .svn or .jj */
};

struct timeline {
	struct node *n;
	const char *ignored; /* files with this name do not count */
	struct timeline_change *at; /* the latest first */
	uint32_t count, room;
	bool has_git;
	/* The last version that was written through an old descriptor, or zeros.  Until then, its
	 * device's programs had not seen the changes that others made after unaware_t. */
	struct origin unaware;
	uint64_t unaware_t;
	struct origin removal; /* a change whose vector is lost, so its side is unknown; or zeros */
};

/* Fill a timeline in which only n and ignored are set.  The caller frees l->at.  Failures are in
 * the view. */
void timeline_read(struct timeline *l, struct inode_id dir);

bool timeline_same_device(const struct timeline *l, const struct origin *a, const struct origin *b);

/* Return true if the program that made change a could know of change b. */
bool timeline_saw(const struct timeline *l, const struct origin *a, const struct origin *b);

/* Return the first of the latest two neighbours that are concurrent, or NULL. */
const struct timeline_change *timeline_last_fork(const struct timeline *l);

/* Return true for a link record that only ends a conflict (tree/undo/unchanged.c, I4). */
bool timeline_is_repair(const struct link_head *h);

#endif
