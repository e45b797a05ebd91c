/* SPDX-License-Identifier: MIT */
/* lineage.h - whether the base of a conflict is safe for a three-way merge */
#ifndef LINEAGE_H
#define LINEAGE_H

#include "replica/tree/query/past.h"

struct lineage {
	const struct shown *file; /* the side that has the name */
	struct dot sides[2];
	struct inode_id base_file; /* or none, if the tree knows no common ancestor */
	struct dot base;
};

/* Return false if both sides may have had an edit that the base lacks.  If c has no base, it gets
 * the version that both sides replaced with a new file, if there is one. */
bool lineage_check(struct view *v, struct lineage *c);

#endif
