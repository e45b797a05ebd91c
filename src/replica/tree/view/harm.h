/* SPDX-License-Identifier: MIT */
/*
 * harm.h - decide which changes count towards an alert
 *
 * The rule: a change counts unless a tool still has the file, or can make it again.
 *
 * HARM_INTENDED	git removed the file during a checkout, or "ignore apply" unshared it.  Only
 *			the author can know that, so it says so with a DECISION_INTENDED.
 * HARM_GENERATED	The file is an installed package or build output, or git has just packed it.
 * HARM_REPOSITORY	Any other change in a git directory.  Every commit makes a few, so they
 *			count only towards the high limit of a mass change.
 * HARM_FILE		Everything else.  Being in a work tree excuses nothing.
 *
 * Packages and build output have a name that special/toolfile.c lists, or a marker that
 * special/tooldir.c lists.  That git ignores a file excuses nothing, because people keep their
 * irreplaceable data out of git.
 *
 * An author can arrange each of these excuses, so oplog/brake accepts none of them.
 *
 * These functions read only rows, and work while a record is applied.  Failures are in v->bad.
 */
#ifndef HARM_H
#define HARM_H

#include "replica/tree/history/alert_rows.h"

/* Judge the change that an entry describes. */
enum harm harm_of(struct view *v, const struct alert_author *a, const struct alert_entry *e);

struct harm_census {
	/* Optional: return false to leave a file out. */
	bool (*counts)(struct view *v, const void *arg, struct inode_id file);
	const void *arg;
	uint32_t rows; /* that may still be read */
	int64_t now_ms; /* by which the age of a marker is judged; 0: every marker is new */
};
/* Count up to max files below a directory whose loss would be HARM_FILE, without the trash. */
uint64_t harm_count_below(struct view *v, struct harm_census *c, struct inode_id dir, uint64_t max);

#endif
