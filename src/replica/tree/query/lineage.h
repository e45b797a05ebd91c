/* SPDX-License-Identifier: MIT */
/* lineage.h - whether the base of a conflict is safe for a three-way merge */
#ifndef LINEAGE_H
#define LINEAGE_H

#include "replica/tree/query/conflicts.h"
#include "replica/tree/query/past.h"

struct lineage {
	const struct shown *copy, *file; /* the latter has the name */
	struct dot sides[2]; /* their versions */
	struct inode_id base_file; /* or none, if the tree knows no common ancestor */
	struct dot base;
};

enum lineage_verdict {
	LINEAGE_SAFE,
	LINEAGE_NO_BASE,
	/* Both sides may have had an edit that the base lacks, so deleted text could return: */
	LINEAGE_SHARED_EDIT, /* of a version after the base */
	LINEAGE_EARLIER_CONFLICT, /* of a conflict copy */
};

/* Tell whether the base is safe for a merge.  The base of a stale save replaces that of c.  If c
 * has none, it may also get the version that both sides replaced with a new file. */
enum lineage_verdict lineage_check(struct view *v, struct lineage *c);

/* Return true if both sides of a conflict are saves of one document, whether the programs wrote in
 * place or put a new file under its name.  A failure returns false. */
bool lineage_is_edited_twice(struct view *v, const struct conflict *c);

#endif
