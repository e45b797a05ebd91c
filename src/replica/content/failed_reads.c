// SPDX-License-Identifier: MIT
/*
 * failed_reads.c - the versions that a program on this device has failed to read
 *
 * Some programs take a failed read for an empty file, and save that.  The saver may be another
 * process than the reader, as in "sort f >g; mv g f", so a failure at first counts against every
 * program.  Later it counts only against those that have opened the name themselves (loads.c), or
 * one offline search would turn each later save into a conflict.  The table is only in memory.
 */
#include "replica/content/failed_reads.h"
#include <stdlib.h>

struct failed_version {
	struct hashtable_link link;
	struct dot dot;
	uint64_t failed_usec; /* the last time */
	enum failed_read state; /* FAILED_READ_NONE: the row is free */
};

static uint64_t hash_of(struct dot dot)
{
	return dot.inc + dot.op;
}

static struct failed_version *find(const struct failed_reads *f, struct dot dot)
{
	struct failed_version *row = hashtable_chain(&f->by_dot, hash_of(dot));

	while (row && dot_compare(row->dot, dot) != 0)
		row = row->link.next;
	return row;
}

void failed_reads_fini(struct failed_reads *f)
{
	hashtable_free(&f->by_dot);
	free(f->ring);
	*f = (struct failed_reads){0};
}

static bool allocate(struct failed_reads *f)
{
	f->ring = calloc(FAILED_READS_MAX, sizeof(*f->ring));
	if (f->ring &&
	    !hashtable_init(&f->by_dot, FAILED_READS_MAX, offsetof(struct failed_version, link)))
		return true;
	failed_reads_fini(f);
	return false;
}

void failed_reads_note_failure(struct failed_reads *f, struct dot version, uint64_t now_usec)
{
	struct failed_version *row = find(f, version);

	if (row) {
		row->state = FAILED_READ_LAST;
		row->failed_usec = now_usec;
		return;
	}
	if (!f->ring && !allocate(f))
		return;
	row = &f->ring[f->next++ % FAILED_READS_MAX];
	if (row->state != FAILED_READ_NONE)
		hashtable_remove(&f->by_dot, row, hash_of(row->dot));
	*row = (struct failed_version){
		.dot = version, .failed_usec = now_usec, .state = FAILED_READ_LAST};
	hashtable_insert(&f->by_dot, row, hash_of(version));
}

void failed_reads_note_success(struct failed_reads *f, struct dot version)
{
	struct failed_version *row = find(f, version);

	if (row)
		row->state = FAILED_READ_EARLIER;
}

enum failed_read failed_reads_find(const struct failed_reads *f, struct dot version)
{
	const struct failed_version *row = find(f, version);

	return row ? row->state : FAILED_READ_NONE;
}

bool failed_reads_counts_against(const struct failed_reads *f, struct dot version,
				 enum failed_read_saver saver, uint64_t now_usec)
{
	const struct failed_version *row = find(f, version);

	if (!row)
		return false;
	if (saver == FAILED_READ_SAVER_HAS_OPENED) /* It may save its defaults days later. */
		return true;
	if (saver == FAILED_READ_SAVER_UNKNOWN) /* In doubt, keep the data. */
		return true;
	return now_usec < row->failed_usec + FAILED_READS_ANY_SAVER_USEC;
}
