/* SPDX-License-Identifier: MIT */
/*
 * saves.h - recognize the steps of a save in the history
 *
 * One save can leave several versions and names.  The lists of the history, "restore" and expiry
 * all ask this module, so that they agree.  An answer may keep a version longer, but never makes
 * one expire.
 *
 * Failures are in v->bad.
 */
#ifndef PEERFS_SAVES_H
#define PEERFS_SAVES_H

#include "replica/tree/history/history.h"

#define SAVES_STEP_MS 60000 /* the longest time between two steps of a save */
#define SAVES_MERGING "~merging-" /* the device in the name of a merge's temporary file */

/* Return true if two records, in this order, may belong to one operation.  Its records have
 * consecutive timestamps. */
static inline bool saves_is_same_instant(uint64_t earlier_t, uint64_t later_t)
{
	return earlier_t <= later_t && later_t - earlier_t <= 16;
}

/*
 * Return true if a version is a fragment: it was committed while the writer that had created or
 * truncated the file still had it open, and that writer went on or was stopped by a crash.  The
 * file's name does not matter.  The versions of logs, databases and disk images are finished
 * (content/saving.h).
 */
bool saves_is_unfinished(struct view *v, const struct history_version *h);

/* Return true for the lock, swap and probe files of editors, and for peerfs's own scratch files. */
bool saves_is_auxiliary(struct view *v, struct bytes name, struct inode_id inode);

/*
 * Return true if a removed name was only a step of a save, so that its contents are a version of
 * another name.  Do not ask about a file that was replaced at this name, or that outlasted the
 * removal.
 */
bool saves_is_temporary(struct view *v, const struct history_name *row);

struct saves_predecessors { /* it starts zeroed; the caller frees at */
	uint32_t count, room;
	struct saves_predecessor {
		struct inode_id inode;
		struct stamp until; /* of its removal */
		int64_t until_ms;
	} *at;
};

/* List the files that had a name id before heir and before a timestamp, the latest first.  A save
 * by rename passes the id on to the new file, and a rename to an unused name keeps it. */
void saves_list_predecessors(struct view *v, struct name_id n, struct inode_id heir,
			     uint64_t before_t, struct saves_predecessors *ret);

#endif
