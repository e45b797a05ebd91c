/* SPDX-License-Identifier: MIT */
/* lineage.h - whether the base of a conflict is safe for a three-way merge */
#ifndef LINEAGE_H
#define LINEAGE_H

#include "replica/tree/query/past.h"

struct lineage {
	const struct shown *file; /* the side that has the name */
	struct dot sides[2];
	struct inode_id base_file;
	struct dot base;
};

/* Return false if both sides may have had an edit that the base lacks. */
bool lineage_is_safe(struct view *v, const struct lineage *c);

#endif
