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
bool history_purge_has_attributes(struct bytes list, struct inode_id inode);

struct purge_name_facts { /* about a name that has ended, and a list */
	uint64_t until_t; /* when it ended */
	uint64_t listed_t; /* the list erases its inode's names up to here; 0: none */
	bool is_copy; /* the inode is a conflict copy */
	bool is_promoted; /* that copy has become a file of its own */
	struct inode_id original; /* the file that it is a copy of */
	uint64_t original_listed_t; /* like listed_t, for that file */
};

enum purge_name_reason {
	/* The name stays: */
	PURGE_NAME_NOT_LISTED,
	PURGE_NAME_OF_OWN_FILE, /* a promoted copy needs its own entry in the list */
	PURGE_NAME_ORIGINAL_NOT_LISTED, /* for the time at which the copy's name ended */
	/* The name is erased: */
	PURGE_NAME_LISTED,
	PURGE_NAME_WITH_ORIGINAL, /* the name of a conflict copy contains that of its file */
};

/* Gather the facts about a name.  Failures are in v->bad. */
struct purge_name_facts history_purge_name_facts(struct view *v, struct bytes list,
						 const struct history_name *name);
/* Decide whether a purge erases a name.  This reads nothing but its argument. */
enum purge_name_reason history_purge_judge_name(const struct purge_name_facts *facts);
/* Return true if that decision is to erase the name. */
bool history_purge_has_name(struct view *v, struct bytes list, const struct history_name *name);

/* Return true if a list erases a row of TABLE_HISTORY, by the rule for its kind. */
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
