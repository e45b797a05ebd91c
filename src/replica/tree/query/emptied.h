/* SPDX-License-Identifier: MIT */
/* emptied.h - directories that one device moved while another removed them */
#ifndef EMPTIED_H
#define EMPTIED_H

#include "replica/tree/row_types.h"

/* A move wins over the removal of a directory, but not over the removal of its files. */
struct emptied {
	struct origin move, removal;
	bool was_in_trash; /* for the removing device */
};
/* Return true if a directory was both moved and removed.  Of several removals, find the latest. */
bool emptied_find(struct view *v, struct inode_id dir, struct emptied *ret);

#endif
