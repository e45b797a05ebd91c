/* SPDX-License-Identifier: MIT */
/* spot.h - the entry at the path of a request, with a snapshot of its folder's state */
#ifndef SPOT_H
#define SPOT_H

#include "daemon/rpc/method.h"

struct spot_of {
	struct folder *f;
	struct shown s;
	struct node_keeping keeping;
	struct node_counts counts;
	struct node_member members[MEMBERS_MAX];
	uint32_t count;
	uint32_t others, connected, heard, served; /* members; a served one lacks no change */
	bool idle, paused, settled;
	bool loading; /* a checkpoint is going to replace the tree */
};

/* Find an entry by its path below the mount point.  The caller frees *ret, which a failure leaves
 * unchanged. */
enum exits spot_in(struct daemon *d, struct folder *f, const char *rest, struct spot_of **ret,
		   struct folders_say *say);

/* Take a new snapshot. */
void spot_refresh(struct spot_of *p);

/* Return the inode to which pins and promises refer. */
struct inode_id spot_inode(const struct spot_of *p);

#endif
