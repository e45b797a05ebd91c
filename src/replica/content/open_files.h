/* SPDX-License-Identifier: MIT */
/* open_files.h - find out what the files that programs have open hold back */
#ifndef OPEN_FILES_H
#define OPEN_FILES_H

#include "replica/content/commit_wait.h"
#include "replica/content/content.h"

struct open_file {
	struct inode_id inode;
	bool has_writer; /* and it has not been removed for good */
	/* Either of these two holds back this device's acknowledgement. */
	bool misses_removal; /* see content_unaware() */
	bool borrows; /* see content_borrows() */
	bool keeps_data_log; /* its writes may stay in the data log until it is closed */
};

/* Show each open file.  An inode is shown once for each of its versions that is open.  The callback
 * must not step the node. */
void open_files_each(struct content *c, void (*show)(void *arg, const struct open_file *file),
		     void *arg);

/* Return why the writes to a file are not committed yet.  now is the monotonic time of events. */
enum commit_wait open_files_commit_wait(struct content *c, struct inode_id inode, uint64_t now);

/* Stop counting an open of a file number, without a step.  It is for a release that the store has
 * refused.  The file and its draft stay until the next start, which treats them as after a crash.
 */
void open_files_uncount(struct content *c, uint64_t file, bool write);

#endif
