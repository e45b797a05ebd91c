/* SPDX-License-Identifier: MIT */
/* lineage.h - whether the base of a conflict is safe for a three-way merge */
#ifndef LINEAGE_H
#define LINEAGE_H

#include "replica/tree/query/conflicts.h"
#include "replica/tree/query/past.h"

struct lineage {
	const struct shown *file; /* the side that has the name */
	struct dot sides[2]; /* the copy, and then the file */
	struct inode_id base_file; /* or none, if the tree knows no common ancestor */
	struct dot base;
	struct dot stale_save; /* used by lineage_check() */
};

/* Return false if both sides may have had an edit that the base lacks.  If c has no base, it gets
 * the version that both sides replaced with a new file, or that a stale save must have loaded. */
bool lineage_check(struct view *v, struct lineage *c);

/* Return true if both sides of a conflict are saves of one document, whether the programs wrote in
 * place or put a new file under its name.  A failure returns false. */
bool lineage_is_edited_twice(struct view *v, const struct conflict *c);

#endif
