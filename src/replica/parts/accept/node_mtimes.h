/* SPDX-License-Identifier: MIT */
/*
 * node_mtimes.h - a late edit of a source file gets the mtime of its arrival
 *
 * An edit is *late* if a program here has opened the old contents after the edit was made.  With
 * its author's mtime, it would look older than what was built from those contents, and make or
 * Cargo would skip it.  It therefore shows its arrival, on this device only and until the file
 * changes again.  Records, restores and the history keep the author's time.
 *
 * This concerns only files in a git work tree or below a build file.  Other files, and edits that
 * arrive in time, have the same mtime on all devices.
 */
#ifndef PEERFS_NODE_MTIMES_H
#define PEERFS_NODE_MTIMES_H

#include "replica/node.h"

/* Note that a program has opened a file. */
enum err node_mtimes_opened(struct node *n, struct inode_id file) MUST_USE;

/* Note a record of another device that has been applied to the live tree. */
enum err node_mtimes_applied(struct node *n, const struct record *r, int64_t arrival_ms) MUST_USE;

/* Note a file that has an entry in a rebuilt tree, and that differs from the live one. */
enum err node_mtimes_compare(struct node *n, struct view *rebuilt, const struct shown *entry,
			     int64_t arrival_ms) MUST_USE;

/* Return the timestamp of the change that gave a file or directory its mtime, or UINT64_MAX. */
uint64_t node_mtimes_origin(struct view *v, struct inode_id inode);

#endif
