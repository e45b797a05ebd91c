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
	const struct origin *unchanged; /* a side that equals the base, or NULL */
};

/* Return false if both sides may have had an edit that the base lacks.  With unchanged, that counts
 * only if this side has undone an edit. */
bool lineage_is_safe(struct view *v, const struct lineage *c);

#endif
