/* SPDX-License-Identifier: MIT */
/*
 * save_mark.h - what the timestamp of a version says about the program that wrote it
 *
 * A file that stays open gets versions before its program has finished.  Only the writing device
 * knows that, and records, checkpoints and history pages have no spare field to say it in.  But a
 * writer may choose any timestamp above its last one, and every release stores, hashes and forwards
 * timestamps unchanged.  Eight of every 4096 counter values are therefore reserved as marks:
 *
 *	bits 15-12	any
 *	bit  11		1
 *	bits 10-8	enum save_mark
 *	bits 7-0	0
 *
 * A mark advances the clock by at most 1/16 ms.  STORED(0.5.0): releases before 0.6.0 may use such
 * a value by chance, so marks choose among versions and keep more of them, but never affect the
 * tree.
 */
#ifndef PEERFS_SAVE_MARK_H
#define PEERFS_SAVE_MARK_H

#include <assert.h>
#include <stdint.h>

enum save_mark {
	SAVE_MARK_EDIT = 0, /* the file was open, but not for a save: a log or a database */
	SAVE_MARK_OPEN = 1, /* the writer that had created or emptied the file still had it open */
	SAVE_MARK_CONTINUES = 2, /* that writer also wrote the version that this one replaces */
	SAVE_MARK_INTERRUPTED = 4, /* with OPEN: a crash took the file from that writer */
	SAVE_MARK_ALL = 7
};

#define SAVE_MARK_PERIOD UINT64_C(0x1000)
#define SAVE_MARK_PRESENT UINT64_C(0x800)
#define SAVE_MARK_SHIFT 8

static inline bool save_mark_is_present(uint64_t t)
{
	return (t % SAVE_MARK_PERIOD & ~((uint64_t)SAVE_MARK_ALL << SAVE_MARK_SHIFT)) ==
	       SAVE_MARK_PRESENT;
}

/* Return true if a timestamp has a mark with all of these flags. */
static inline bool save_mark_has(uint64_t t, unsigned flags)
{
	return save_mark_is_present(t) && (t >> SAVE_MARK_SHIFT & flags) == flags;
}

/* Return the first timestamp from t on that has a mark with exactly these flags. */
static inline uint64_t save_mark_next(uint64_t t, unsigned flags)
{
	assert(flags <= SAVE_MARK_ALL);
	const uint64_t mark = SAVE_MARK_PRESENT | (uint64_t)flags << SAVE_MARK_SHIFT;

	return t + (mark - t) % SAVE_MARK_PERIOD;
}

/* Return the first timestamp from t on that has no mark. */
static inline uint64_t save_mark_skip(uint64_t t)
{
	return t + save_mark_is_present(t);
}

#endif
