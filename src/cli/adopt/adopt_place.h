/* SPDX-License-Identifier: MIT */
/*
 * adopt_place.h - put one entry that is not a directory into the folder
 *
 * It takes two steps, so that one sync of the log can serve a whole batch of entries.  Functions
 * that return an int return 0 or an errno value.
 *
 * A small file may get its copy and its name from job->batch (adopt_batch.h).  It then needs
 * adopt_place_log_batched() before the sync, and adopt_place_name_batched() after it.
 */
#ifndef ADOPT_PLACE_H
#define ADOPT_PLACE_H

#include "cli/adopt/adopt_dirs.h"

enum adopt_route {
	ADOPT_ALONE, /* the entry is placed with ordinary system calls */
	ADOPT_BATCHED, /* job->batch has it, and has not named it */
	ADOPT_BATCH_NAMED,
};

struct adopt_placement {
	struct adopt_dir *dir;
	struct adopt_entry original;
	struct adopt_key key;
	struct adopt_item item;
	char name[NAME_MAX + 1]; /* of the copy */
	size_t suffix_len; /* of the name of a database's journal, or 0 */
	uint64_t earlier_copy; /* the inode that an earlier run made of it, or 0 */
	enum adopt_route route;
	uint32_t number; /* in job->batch */
	int unnamed; /* the copy until it has its name, or -1 */
	int current_dir; /* adopt_place_outdated(): the directory of the equal file; otherwise -1 */
	const char *lost; /* an attribute that the copy lacks, or NULL */
};

/* Start a placement.  It borrows dir and the strings in e.  Its stage is ADOPT_PLACED if an earlier
 * run has placed this version of the entry, whatever has become of the copy since. */
int adopt_place_start(struct adopt_job *job, struct adopt_dir *dir, const struct adopt_entry *e,
		      struct adopt_placement *ret);

/* Start a placement for an outdated file that equals the folder's file at the path current.  Its
 * stage is ADOPT_PLACED, and it is not logged.  The caller closes ret->current_dir, which is -1 if
 * the directory is gone. */
int adopt_place_outdated(struct adopt_job *job, struct adopt_dir *dir, const struct adopt_entry *e,
			 const char *current, struct adopt_placement *ret);

/* Give the daemon the contents of such a file, so that it need not download them. */
int adopt_place_seed(struct adopt_job *job, const struct adopt_placement *p);

/* Return the number of bytes that placing the entry will write. */
uint64_t adopt_place_bytes(const struct adopt_job *job, const struct adopt_placement *p);

/* Choose a name, copy the contents into a file without a name, and log the intention.  The stage
 * becomes ADOPT_PLACED instead if the folder has an equal entry. */
int adopt_place_prepare(struct adopt_job *job, struct adopt_placement *p);

/* Log the intention for an ADOPT_BATCHED entry.  If the daemon has declined it, copy it alone. */
int adopt_place_log_batched(struct adopt_job *job, struct adopt_placement *p);

/* Name the ADOPT_BATCHED entries with which an array begins.  The log must have been synced.
 * Returns false if that has failed for one of them. */
bool adopt_place_name_batched(struct adopt_job *job, struct adopt_placement *first, size_t count);

/* After such a failure, copy an ADOPT_BATCHED entry alone, unless it has got its name.  The log
 * must then be synced again. */
int adopt_place_withdraw(struct adopt_job *job, struct adopt_placement *p);

/* Give the copy its name.  The log must have been synced since adopt_place_prepare(). */
int adopt_place_publish(struct adopt_job *job, struct adopt_placement *p);

/* Close the copy, if it is still open. */
void adopt_place_end(struct adopt_placement *p);

#endif
