/* SPDX-License-Identifier: MIT */
/*
 * stale_caches.h - remove the caches that alone keep a directory which another device has removed
 *
 * Python would go on importing a package that has nothing but its __pycache__.
 */
#ifndef PEERFS_STALE_CACHES_H
#define PEERFS_STALE_CACHES_H

#include "fuse/ignore/trees.h"

/* Return true if an entry is a local build directory whose parent another device has removed.  The
 * caller does not hold the lock of the trees. */
bool stale_caches_is_leftover(struct trees *t, const struct shown *s);

/* Remove a private directory that has lost its shared partner, if it has only caches that nobody
 * edits.  Returns true if anything may have been removed.  No request runs, and the caller does not
 * hold the lock of the trees. */
bool stale_caches_remove(struct trees *t, struct inode_id twin);

#endif
