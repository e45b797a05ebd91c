/* SPDX-License-Identifier: MIT */
/*
 * last_open.h - when a program on this device last opened a file
 *
 * Unlike the last use in notes.h, no download or prefetch counts.  Like the other notes, this one
 * is in no journal, so a new index has none.
 */
#ifndef PEERFS_LAST_OPEN_H
#define PEERFS_LAST_OPEN_H

#include "base/ids.h"
#include "replica/db/kv.h"

/* Return the time in milliseconds since 1970, or 0 if none is noted or the row is unreadable. */
int64_t last_open_get(struct kv *kv, struct inode_id inode);

enum err last_open_set(struct kv *kv, struct inode_id inode, int64_t ms) MUST_USE;

/* Remove the note of an inode, if it has one. */
enum err last_open_forget(struct kv *kv, struct inode_id inode) MUST_USE;

#endif
