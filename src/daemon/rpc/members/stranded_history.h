/* SPDX-License-Identifier: MIT */
/* stranded_history.h - the earlier versions that would be lost with a retired member */
#ifndef PEERFS_STRANDED_HISTORY_H
#define PEERFS_STRANDED_HISTORY_H

#include "folder/host.h"

/*
 * Count the earlier versions and deleted files that `leaving` has, and that neither this device nor
 * a connected keeper has.  With `fetch`, also try to download them.  Call it without the lock.
 */
enum err stranded_history(struct host *h, const struct device_id *leaving, bool fetch,
			  uint64_t *ret) MUST_USE;

#endif
