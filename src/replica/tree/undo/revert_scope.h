/* SPDX-License-Identifier: MIT */
/*
 * revert_scope.h - tell a mass change from the other work of its author
 *
 * The entries of a change (alerts.h) include other work of up to ALERTS_WINDOW_MS before and after
 * it.  These rules separate the two.  In case of doubt they leave a file, which loses nothing.
 * Sizes are numbers of different files.  "Few" is at most a hundredth of the limit.
 *
 * 1. A run either removes or overwrites, whichever it does to more files.  If only the runs of one
 *    kind are a mass change, those of the other kind stay.
 * 2. The largest runs are undone, until they are a mass change and the remaining ones are not.  If
 *    the last of them is no mass change by itself, the change came in parts, and each next run is
 *    undone too while it is at least half as large as the one before.
 * 3. Within a run, a few files of the other kind stay.  So do a few files at either end, or any
 *    number of overwritten ones at an end of a removal, after a short pause in another directory.
 * 4. A run of few files never has the second save of a file undone.
 * 5. If the removed files are a mass change and the overwritten ones are not, only removals are
 *    undone, whatever the runs are.  A git directory in which git has worked then stays as it is,
 *    unless it takes the files removed there to make a mass change.
 * 6. Trashing is a removal.  A trashed directory with more than a few files always comes back.
 * 7. The limit of an accident is low, so its overwritten files stay if they are a small part of it.
 *
 * Removals that go on at once, or in the same directory, count as one run.
 */
#ifndef REVERT_SCOPE_H
#define REVERT_SCOPE_H

#include "replica/tree/history/alert_rows.h"

enum scope_effect {
	SCOPE_REMOVES = 1,
	SCOPE_OVERWRITES = 2,
	SCOPE_MOVES = 4
}; /* these also form sets */

struct scope_item {
	uint64_t position;
	uint64_t run; /* as in struct alert_entry */
	int64_t wall_ms;
	struct inode_id inode, dir;
	struct inode_id repo; /* if is_in_git */
	enum scope_effect effect;
	uint64_t weight; /* as in struct alert_entry */
	bool is_dir;
	bool is_counted; /* its inode counts towards the limit */
	bool is_in_git; /* it is in a git directory that still exists */
	bool is_git_state; /* HEAD or the index, which belong to the files of a checkout */
	bool after_break; /* it follows a short pause, and is in another directory */
	/* Set by this module: */
	bool is_stray; /* it is other work, even if its run is part of the change (rules 3, 4) */
	bool is_chosen; /* it is to be undone */
};

struct scope { /* zeroed at first; scope_fini() */
	uint64_t limit; /* alert_rules.files, which the caller sets */
	bool is_accident; /* the caller sets this too, and then the limit is that of accidents.h */
	struct scope_item *items;
	uint32_t count;
	/* Private: */
	uint32_t room, run_start;
	struct scope_run *runs;
	uint32_t runs_count, runs_room;
	enum err bad;
};

void scope_fini(struct scope *s);
/* Append an item.  Returns ERR_NOMEM. */
enum err scope_add(struct scope *s, const struct scope_item *item) MUST_USE;
/* Set is_chosen in the items that are to be undone.  Call this once.  Returns ERR_NOMEM. */
enum err scope_choose(struct scope *s) MUST_USE;

/* Return true for more than a few files. */
static inline bool scope_are_many(const struct scope *s, uint64_t files)
{
	return files > MAX(s->limit / 100, 1U);
}

#endif
