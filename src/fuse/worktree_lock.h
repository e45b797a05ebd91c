/* SPDX-License-Identifier: MIT */
/*
 * worktree_lock.h - show git a lock in the entry of another computer's work tree
 *
 * worktree_rule.h decides.  The lock is stored nowhere and is in no listing, so the work tree's own
 * computer can still remove the entry.  It is a read-only view of the entry's file "gitdir", which
 * git prints as the reason for the lock.
 */
#ifndef PEERFS_WORKTREE_LOCK_H
#define PEERFS_WORKTREE_LOCK_H

#include "fuse/mount_impl.h"

/* Answer a lookup if it asks for the lock of a work tree's entry, and the folder has none there.
 * Returns false, without an answer, for any other lookup. */
bool worktree_lock_lookup(fuse_req_t req, fuse_ino_t parent, const char *name);

#endif
