/* SPDX-License-Identifier: MIT */
/*
 * flushed.h - publish the files that a program has flushed together
 *
 * A database survives a power failure because it flushes one file before it changes another.  Other
 * devices must not get the second change without the first.  fsync() therefore marks a draft.  When
 * the program removes or renames something, or any of its files gets a version, its marked drafts
 * become due:
 *
 * 1. Each becomes a barrier at the current clock, as if it had been closed (barrier.h).
 * 2. All are committed in one step, as soon as none waits for the ingestion of an earlier version.
 *    Drafts that were marked meanwhile are included.
 * 3. The outbox does not stop between the barrier and the clock of such a version.  Other devices
 *    therefore skip the states between 1 and 2.
 *
 * A file belongs to the program that last wrote or flushed it (event.program).  Files whose
 * ingestion has stalled are left out, and so are SQLite's (content_database.h).  The marks are only
 * in memory, so a start marks every draft.
 */
#ifndef PEERFS_FLUSHED_H
#define PEERFS_FLUSHED_H

#include "replica/content/content.h"

/* Note the program that causes the current step, or 0. */
void flushed_begin_step(struct content *c, uint64_t program);

/* Mark the drafts of an open file, for EV_FLUSH. */
void flushed_mark(struct content *c, uint64_t file);

/* Mark the drafts that the previous daemon has left. */
void flushed_start(struct content *c);

struct file;
/* Return true if a version of this file would make other drafts due. */
bool flushed_has_others(struct content *c, const struct file *f);

/* Call this before the step's program removes, renames or links something. */
enum err flushed_before_names(struct content *c, struct step *s) MUST_USE;

/* Commit the due drafts that need not wait any longer.  This may free their files. */
enum err flushed_commit(struct content *c, struct step *s) MUST_USE;

#endif
