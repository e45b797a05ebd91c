/* SPDX-License-Identifier: MIT */
/* adopt_remove.h - remove the originals of an adoption with --move */
#ifndef ADOPT_REMOVE_H
#define ADOPT_REMOVE_H

#include "cli/adopt/adopt_job.h"
#include "cli/adopt/adopt_walk.h"

struct adopt_removal {
	struct adopt_entry original; /* as it was when it was copied */
	int copy_dir;
	const char *copy_name;
	bool is_journal; /* of a SQLite database */
	bool created; /* false if the folder had the copy already */
	int copy; /* private */
	bool was_absent; /* private */
};

/* Remove the originals that are safe to remove, and list the others.  None is a directory.  Their
 * copies must have been closed. */
void adopt_remove_batch(struct adopt_job *job, struct adopt_removal *batch, size_t count);

/*
 * Undo what removing does to a source directory, after a batch or after a crash: put back the
 * originals that were being checked, and restore the directory's mode.
 */
void adopt_remove_restore_dir(int dir, mode_t mode);

/* Remove a source directory if it is empty.  Its copy must be durable. */
void adopt_remove_dir(struct adopt_job *job, const struct adopt_entry *dir);

#endif
