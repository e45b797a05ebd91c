/* SPDX-License-Identifier: MIT */
/* node_open_files.h - find the open files that hold back acknowledgements or a purge */
#ifndef NODE_OPEN_FILES_H
#define NODE_OPEN_FILES_H

#include "replica/content/commit_wait.h"
#include "replica/content/outdated.h"
#include "replica/node.h"

#define BLOCKERS_MAX 20 /* files that are listed */

enum blocker_reason {
	BLOCKER_REMOVED, /* it is open for writing, and another device has taken its last name */
	BLOCKER_REPLACED, /* it is open for writing on an old version that is not completely here */
	BLOCKER_PURGED, /* it is being purged */
	BLOCKER_WRITES /* its writes may be in a part of the data log that a purge must erase */
};
struct blocker_list {
	uint32_t count;
	bool has_more;
	struct {
		struct inode_id inode;
		enum blocker_reason reason;
	} files[BLOCKERS_MAX];
};
struct blocker_query {
	bool acknowledgement; /* include BLOCKER_REMOVED and BLOCKER_REPLACED */
	bool data_log; /* include BLOCKER_WRITES */
};

/* List the files that a program must close.  Each inode is listed once. */
void node_open_files_list(struct node *n, struct blocker_query query, struct blocker_list *ret);

/* Return true if a file held back the acknowledgement when that was last computed.  It takes
 * constant time. */
bool node_open_files_withhold(const struct node *n);

/* Return true if a purge or a requested checkpoint is known to be under way. */
bool node_open_files_are_awaited(struct node *n);

/* See outdated_list(). */
uint32_t node_open_files_outdated(struct node *n, struct outdated_file *ret, uint32_t max);

/* Return why the writes to a file were not committed in the last step. */
enum commit_wait node_open_files_commit_wait(struct node *n, struct inode_id inode);

#endif
