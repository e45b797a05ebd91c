/* SPDX-License-Identifier: MIT */
/*
 * changes.h - who changed a name since a given time
 *
 * The history is stored by name and by file, not by time.  A caller therefore walks the tree with
 * past_step() at PAST_NOW, which also finds the names that are gone, and asks about each name.
 * Changes of modes, owners and extended attributes have no history.
 */
#ifndef CHANGES_H
#define CHANGES_H

#include "base/map.h"
#include "replica/tree/delayed.h"
#include "replica/tree/query/past.h"

enum changes_kind {
	CHANGES_CREATED,
	CHANGES_ADDED, /* an existing entry got the name, by a rename or a link */
	CHANGES_MODIFIED,
	CHANGES_MOVED, /* away from the name; the new name has CHANGES_ADDED in the same instant */
	CHANGES_REMOVED /* also the old name of a file that was renamed over another */
};

struct changes_event {
	enum changes_kind kind;
	enum inode_type type;
	struct inode_id inode;
	struct stamp stamp; /* its inc is the author, or 0 if the history does not have that */
	int64_t time_ms;
	/* For CHANGES_CREATED and CHANGES_ADDED: another entry lost the name in the same instant.
	 * That removal is not reported. */
	bool replaces;
	bool is_auxiliary; /* saves_is_auxiliary() */
	/* The end of a temporary name.  It is reported only to give the author of its rename. */
	bool is_temporary;
};

struct changes_query {
	int64_t since_ms;
	void (*found)(void *arg, const struct changes_event *event); /* must keep view->bad */
	void *arg;
	/* If it is set, only the changes since that time for which it returns true are reported. */
	bool (*selects)(void *arg, const struct changes_event *event);
};

/* Find the changes that were made before a time, and have arrived since. */
enum err changes_find_delayed(struct view *v, int64_t since_ms, struct delayed *ret) MUST_USE;

/* Return false if a result of recent_dirs() rules out changes in or below a directory. */
bool changes_may_be_in(const struct map *recent, const struct past_dir *dir);

/* Report the changes of one name in a directory, in no particular order.  entry is the result of a
 * lookup at PAST_NOW.  A file's first version counts as part of its creation.  The temporary files
 * and unfinished versions of a save are left out (saves.h). */
enum err changes_of_name(struct view *v, const struct past_dir *dir, const struct past_entry *entry,
			 const struct changes_query *query) MUST_USE;

/*
 * Find the next directory that was removed from a name since a time, the latest first.  *before
 * starts as CHANGES_LATEST and is updated.  Returns ERR_NOENT after the last one.
 */
#define CHANGES_LATEST ((struct stamp){UINT64_MAX, UINT64_MAX})
enum err changes_next_removed_dir(struct view *v, const struct past_dir *dir, struct bytes name,
				  int64_t since_ms, struct stamp *before,
				  struct past_dir *ret) MUST_USE;

#endif
