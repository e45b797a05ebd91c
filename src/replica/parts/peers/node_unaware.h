/* SPDX-License-Identifier: MIT */
/* node_unaware.h - the keepers and helpers that may still serve a revoked device */
#ifndef NODE_UNAWARE_H
#define NODE_UNAWARE_H

#include "replica/node.h"

struct unaware {
	const struct roster_member *revoked; /* borrowed until the next step */
	bool is_own; /* this device made the revocation */
};

/* Return true if a member stores contents, and may not have heard of a revocation.  One that this
 * device made is preferred. */
bool node_unaware_find(struct node *n, const struct node_member *member, struct unaware *ret);

#endif
