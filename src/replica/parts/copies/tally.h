/* SPDX-License-Identifier: MIT */
/*
 * tally.h - judge the files at and below an entry in short steps, and add them up
 *
 * The replica may be stepped between two calls.  A file that moves meanwhile may be missed or
 * counted twice.  A file counts once for each of its names.
 */
#ifndef TALLY_H
#define TALLY_H

#include "replica/parts/copies/sync_state.h"

struct tally_sum {
	uint64_t files, bytes;
};

struct tally_totals {
	struct tally_sum all, by_verdict[VERDICT_KINDS]; /* with their full sizes */
	struct tally_sum absent; /* not completely here; the missing bytes */
	struct tally_sum data,
		absent_data; /* as all and absent, without the holes of sparse files */
	struct tally_sum only_here; /* at least partly here, and on no keeper; the bytes here */
	uint32_t promised, assigned; /* the fewest of any file, as in struct verdict */
	int64_t lacking_since_ms; /* the oldest ctime of a file with too few copies, or 0 */
	uint64_t extra_steps; /* that files with many chunks have taken */
	bool is_whole; /* the walk has ended, and has skipped nothing */
};

struct tally_file {
	struct inode_id shown, file; /* id and file of struct shown */
	const char *path; /* below the top; valid until the next call */
	uint64_t size, local;
	uint64_t data; /* the size without holes, as its author has stated it */
	struct verdict verdict;
	enum sync_state sync;
};

struct tally_directory {
	struct inode_id id;
	enum sync_state state;
};

/* Start at an entry, or at the root if top is NULL.  Returns NULL without memory. */
struct tally *tally_new(struct node *n, const struct shown *top);
void tally_free(struct tally *t); /* accepts NULL */

/* Have the walk append a struct tally_directory to a list for each directory that takes at least
 * this many steps.  The list is borrowed. */
void tally_list_large(struct tally *t, uint64_t steps, struct wr *list);

/* Take one step.  Returns ERR_OK with a file, ERR_AGAIN without one, and ERR_NOENT at the end.  Any
 * other error also ends the walk. */
enum err tally_next(struct tally *t, struct node *n, struct tally_file *ret) MUST_USE;

const struct tally_totals *tally_totals(const struct tally *t);

/* Add one file to a sum.  The bytes saturate at INT64_MAX. */
void tally_add(struct tally_sum *sum, uint64_t bytes);

/* Return the bytes on this device's own disk, given those that only its bucket has. */
uint64_t tally_local(const struct tally_totals *totals, uint64_t in_bucket);

#endif
