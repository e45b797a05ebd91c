/* SPDX-License-Identifier: MIT */
/* node_emptied.h - the entries that a moved directory lost to a concurrent removal */
#ifndef NODE_EMPTIED_H
#define NODE_EMPTIED_H

#include "replica/node.h"
#include "replica/tree/query/emptied.h"
#include "replica/tree/query/past.h"

/*
 * Find the entry that the removal took from a name, although the moving device still had it.  dir
 * is the moved directory or one below it.  Returns false if there is no such entry, or if the name
 * is in use again.
 */
bool node_emptied_lost(struct node *n, const struct emptied *sides, const struct past_dir *dir,
		       struct bytes name, struct past_entry *ret);

#endif
