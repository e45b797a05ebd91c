/* SPDX-License-Identifier: MIT */
/* put_plan.h - the actions that bring back one entry */
#ifndef PEERFS_PUT_PLAN_H
#define PEERFS_PUT_PLAN_H

#include "replica/plans/plan_actions.h"
#include "replica/tree/query/past.h"

struct put_request {
	struct place at;
	struct inode_id inode; /* in the tree or the history; it gives the type and attributes */
	const struct past_version *version; /* of a file; NULL: the one that it had at the moment */
	uint64_t moment;
	bool is_in_history; /* no version of that moment has expired */
	bool is_exclusive; /* replace nothing */
	bool keeps_current; /* keep the replaced version as node_unread_plan() says */
	bool may_refer; /* to the keepers' blocks without a download, if the name is free */
	bool leaves_existing; /* fill only a free name, and accept any file that is there */
};

enum put_fetch_rule { /* when the contents for a free name are downloaded */
		      PUT_FETCH_ALWAYS,
		      PUT_FETCH_UNLESS_KEPT, /* not if the keepers give receipts for them */
		      PUT_FETCH_IF_POSSIBLE, /* the same, and the file also returns if the download
						fails */
};

enum put_fetch_rule put_plan_fetch_rule(const struct node_keeping *keeping);

/* Replace the list by the actions for a request.  A directory is created empty.  There are no
 * actions if an equal entry is there already.  The error is ERR_NODATA if the version has expired.
 */
void put_plan_fill(struct plan_actions *list, struct node *n, const struct put_request *request);

#endif
