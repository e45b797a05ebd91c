/* SPDX-License-Identifier: MIT */
/*
 * history_purge.h - which rows of the history a purge erases
 *
 * These are the rows that hold names or contents: versions, names that ended, and the attributes of
 * deleted inodes.  The other rows hold only ids, and expire as usual.
 */
#ifndef HISTORY_PURGE_H
#define HISTORY_PURGE_H

#include "codec/purge_list.h"
#include "replica/tree/history/history.h"

/* Return true if a list erases a version that is no longer current.  *ret_by, unless ret_by is
 * NULL, is set to the listed inode, which may be a conflict copy of the file. */
bool history_purge_has_version(struct bytes list, struct inode_id file,
			       const struct origin *version, struct inode_id *ret_by);
bool history_purge_has_name(struct bytes list, const struct history_name *name);
bool history_purge_has_attributes(struct bytes list, struct inode_id inode);
/* Apply those three to any row of TABLE_HISTORY.  The names of a dropped conflict copy are erased
 * with those of its file. */
bool history_purge_has_row(struct view *v, struct bytes list, const struct rkey *key,
			   struct bytes value);

/* Begin a walk for history_names_next(): over the names in a directory, or all if parent is NULL.
 */
struct walk history_purge_names(const struct inode_id *parent);

/*
 * Read the purges that this device has not completed, from the row that node_purge.c writes.  The
 * result borrows from buffer.  It is empty if there is no row, or with a failure in v->bad.
 */
struct purge_state history_purge_state(struct view *v, struct wr *buffer);

/* Delete some of the rows that a list erases, except the versions for which spares() returns true.
 * at->len is 0 at first.  Returns ERR_AGAIN if it must be called again. */
enum err history_purge_rows(struct view *v, struct bytes list,
			    bool (*spares)(void *arg, const struct history_version *version),
			    void *arg, struct rkey *at) MUST_USE;

#endif
