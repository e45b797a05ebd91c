/* SPDX-License-Identifier: MIT */
/* restore_wait.h - wait until keepers have confirmed the restored files that are not here */
#ifndef PEERFS_RESTORE_WAIT_H
#define PEERFS_RESTORE_WAIT_H

#include "folder/host.h"

struct restore_wait { /* set host, and leave the rest zeroed */
	struct host *host;
	/* Results of restore_wait_finish(): */
	uint64_t unconfirmed; /* files */
	uint64_t unavailable; /* those of them whose contents every keeper lacks */
	char keeper[MEMBER_NAME_MAX +
		    1]; /* one that could confirm a file, or else one that lacks it */
	/* Private: */
	struct wr files; /* struct inode_id */
	size_t decided; /* the first files, for which waiting does not help any more */
};

/* Call these functions without the folder lock. */

/* Add a file that the restore has put back, or has found in place. */
void restore_wait_add(struct restore_wait *w, struct inode_id file);

/* Wait while a keeper is about to confirm a file, set the results, and free the list.  A file that
 * could not be listed for lack of memory is unconfirmed. */
void restore_wait_finish(struct restore_wait *w);

#endif
