/* SPDX-License-Identifier: MIT */
/*
 * exchange_branch.h - notice that a work tree is not on the branch that it had at the invitation
 *
 * That concerns the work tree that has the shared directory, and those that were inside it then.  A
 * later clone does not count, because it has no such branch.
 */
#ifndef PEERFS_EXCHANGE_BRANCH_H
#define PEERFS_EXCHANGE_BRANCH_H

#include "exchange/exchange_private.h"

struct exchange_branch {
	char *repository; /* its path, or "" if it is the directory or is above it */
	char *name; /* of the invitation's branch */
};

/* Return EXCHANGE_YES, and replace the strings in *ret, if a HEAD is elsewhere.  The first call for
 * a share notes the branches. */
enum exchange_answer exchange_branch_is_left(struct exchange_trees *t, struct exchange_branch *ret);

void exchange_branch_fini(struct exchange_branch *branch);

#endif
