/* SPDX-License-Identifier: MIT */
/* node_open_files.h - find the open files that hold back acknowledgements or a purge */
#ifndef NODE_OPEN_FILES_H
#define NODE_OPEN_FILES_H

#include "replica/node.h"

#define HOLD_LIST_MAX 20 /* files that are listed */

enum hold_reason {
	HOLD_REMOVED, /* it is open for writing, and another device has taken its last name */
	HOLD_REPLACED, /* it is open for writing on an old version that is not completely here */
	HOLD_PURGED, /* it is being purged */
	HOLD_WRITES /* its writes may be in a part of the data log that a purge must erase */
};
struct hold_list {
	uint32_t count;
	bool has_more;
	struct {
		struct inode_id inode;
		enum hold_reason reason;
	} files[HOLD_LIST_MAX];
};
struct holds_query {
	bool acknowledgement; /* include HOLD_REMOVED and HOLD_REPLACED */
	bool data_log; /* include HOLD_WRITES */
};

/* List the files that a program must close.  Each inode is listed once. */
void node_open_files_list(struct node *n, struct holds_query query, struct hold_list *ret);

/* Return true if a file held back the acknowledgement when that was last computed.  It takes
 * constant time. */
bool node_open_files_withhold(const struct node *n);

/* Return true if a purge or a requested checkpoint is known to be under way. */
bool node_open_files_are_awaited(struct node *n);

#endif
