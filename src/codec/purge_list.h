/* SPDX-License-Identifier: MIT */
/*
 * purge_list.h - which inodes a purge concerns, and how much of their history
 *
 * A list is the body of a PART_PURGE: peerfs-checkpoint(5).  It has no names and no contents.  The
 * functions that take a list need one that purge_list_check() has accepted.
 */
#ifndef PURGE_LIST_H
#define PURGE_LIST_H

#include "base/err.h"
#include "base/ids.h"

#define PURGE_ENTRY_BYTES 32
#define PURGE_ENTRIES_MAX 100000 /* in one checkpoint */
#define PURGE_DELETED UINT64_MAX /* as versions_t: the attributes are erased too */

struct purge_entry {
	struct inode_id inode;
	uint64_t
		versions_t; /* erase the retained versions that were written up to this timestamp */
	uint64_t names_t; /* erase the names that ended up to this timestamp */
};

/* Append an entry.  The inodes must ascend. */
void purge_list_put(struct wr *list, const struct purge_entry *entry);
/* Check a list of any length.  Returns ERR_MALFORMED. */
enum err purge_list_check(struct bytes list) MUST_USE;

size_t purge_list_count(struct bytes list);
struct purge_entry purge_list_at(struct bytes list, size_t position);
bool purge_list_find(struct bytes list, struct inode_id inode, struct purge_entry *ret);

/* Append the list that erases all that a or b erases. */
void purge_list_union(struct wr *to, struct bytes a, struct bytes b);
/* Append the entries of a that erase more than b does. */
void purge_list_subtract(struct wr *to, struct bytes a, struct bytes b);

/* How far a device has come with the purges of others.  It is stored as a row and in J_PURGE. */
struct purge_state {
	uint64_t seen, erased; /* numbers of checkpoints */
	bool has_missed; /* it lacks the list of a purge, so it must give up all its history */
	struct bytes list; /* of the purges after erased; borrowed */
};
void purge_list_put_state(struct wr *w, const struct purge_state *state);
/* Returns ERR_MALFORMED. */
enum err purge_list_get_state(struct bytes from, struct purge_state *ret) MUST_USE;

#endif
