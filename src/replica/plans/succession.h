/* SPDX-License-Identifier: MIT */
/*
 * succession.h - whether only saves lead from an earlier entry at a path to the present one
 *
 * A link for an outsider gives the present entry if they do.  A wrong yes would show him another
 * file, so each doubt, such as a history that has expired, gives a no.
 */
#ifndef PEERFS_SUCCESSION_H
#define PEERFS_SUCCESSION_H

#include "replica/tree/view/view.h"

constexpr int64_t SUCCESSION_PAUSE_MS = 10000; /* how long a save may leave the name unused */
constexpr int64_t SUCCESSION_AGE_MS = 600000; /* how long it may write its temporary file */

/* ---- one change of the file at a name ---- */

enum succession_fate { /* of the file that had the name */
		       SUCCESSION_REPLACED, /* a rename has put the next one over it */
		       SUCCESSION_REMOVED,
		       SUCCESSION_BACKUP, /* it got the name of a backup */
		       SUCCESSION_SCRATCH, /* it got a name that no document of its kind has */
		       SUCCESSION_MOVED,
};

struct succession_change {
	enum succession_fate fate;
	int64_t pause_ms; /* until the next file got the name */
	int64_t age_ms; /* of that file at the time; 0 if it is the same one */
	bool inherits; /* the next file got its name id, as when a program removes its backup */
};

enum succession_verdict {
	SUCCESSION_IS_SAVE,
	SUCCESSION_MOVED_AWAY,
	SUCCESSION_STILL_ASIDE, /* This can become a save, when the program removes the old file. */
	SUCCESSION_TOO_LATE,
	SUCCESSION_NOT_NEW, /* as when photos are renumbered after one was removed */
};

/* Decide whether a change is a save. */
enum succession_verdict succession_judge(struct succession_change change);

/* ---- all changes since an earlier entry ---- */

struct succession_entry {
	struct inode_id inode; /* or zeros */
	uint64_t arrived; /* the latest timestamp at which it or a parent had got its name */
};

struct succession_query {
	const char *path; /* from the root */
	struct succession_entry first;
	struct succession_entry later; /* an earlier answer, which spares the history before it */
	struct name_id trusted; /* or zeros; another file with this name id needs no history */
};

enum succession_result {
	SUCCESSION_UNBROKEN,
	SUCCESSION_ABSENT, /* nothing has the path */
	SUCCESSION_RETURNED, /* the same entry has it, but has had another path meanwhile */
	SUCCESSION_OTHER, /* another entry has it, or nothing shows that saves have led to it */
};

struct succession {
	enum succession_result result;
	struct succession_entry present; /* these two are set unless it is absent */
	enum inode_type type;
};

/* Answer a query.  This may yield (yield.h).  Returns ERR_NOMEM, ERR_IO or ERR_DAMAGED. */
enum err succession_trace(struct view *v, const struct succession_query *query,
			  struct succession *ret) MUST_USE;

#endif
