/* SPDX-License-Identifier: MIT */
/* last_readable.h - the last readable versions of unreadable files */
#ifndef LAST_READABLE_H
#define LAST_READABLE_H

#include "daemon/rpc/history/recall.h"

/* Find the version that the collector spares.  After a rename, it may have had another path.  *ret
 * stays zeroed if there is none.  The caller does not hold the lock. */
enum err last_readable_find(struct host *h, struct inode_id file,
			    struct past_version *ret) MUST_USE;

#endif
