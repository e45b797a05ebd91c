/* SPDX-License-Identifier: MIT */
/* last_readable.h - the last readable versions of unreadable files */
#ifndef LAST_READABLE_H
#define LAST_READABLE_H

#include "daemon/rpc/history/recall.h"

/*
 * Find the newest earlier version that is complete here.  After a rename, it may have had another
 * path.  *ret stays zeroed if there is none.  Unless ret_later is NULL, it gets the versions that
 * were skipped, the best first.  The caller does not hold the lock, and frees both in any case.
 */
enum err last_readable_find(struct host *h, struct inode_id file, struct past_version *ret,
			    struct past_versions *ret_later) MUST_USE;

#endif
