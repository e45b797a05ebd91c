/* SPDX-License-Identifier: MIT */
/* last_readable.h - the last readable versions of unreadable files */
#ifndef LAST_READABLE_H
#define LAST_READABLE_H

#include "daemon/rpc/history/recall.h"

/*
 * Find the newest earlier version that is complete here.  After a rename, it may have had another
 * path.  *ret stays zeroed if no version is found.  ret_later is optional, and receives the
 * versions that are not complete here, in the order in which to try them.  Call this without the
 * lock, and free both results even after an error.
 */
enum err last_readable_find(struct host *h, struct inode_id file, struct past_version *ret,
			    struct past_versions *ret_later) MUST_USE;

#endif
