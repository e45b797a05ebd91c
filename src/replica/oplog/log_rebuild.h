/* SPDX-License-Identifier: MIT */
/*
 * log_rebuild.h - fill a second log from the journal, and put it in the place of the live one
 *
 * The second log applies the bundles that the live log accepted when the rebuild began, whether
 * they were applied before or not.  The live log stays in use meanwhile.
 */
#ifndef LOG_REBUILD_H
#define LOG_REBUILD_H

#include "replica/oplog/log.h"

/* Return true if the tree of a log is complete and consistent, so that it can be used meanwhile. */
bool log_rebuild_may_serve(const struct log *live);

/* Prepare a new log over empty tables.  Then load the base, and call log_replay() with it. */
enum err log_rebuild_begin(struct log *next, const struct log *live) MUST_USE;
/* Return ERR_STALE if the live log now accepts other bundles than next does. */
enum err log_rebuild_check(const struct log *next, const struct log *live) MUST_USE;
/* Complete next after the last bundle, and store its forks beside the live tables. */
enum err log_rebuild_end(struct log *next, struct log *live) MUST_USE;
/* Exchange what the logs know about their rows, after their tables have been exchanged. */
void log_rebuild_swap(struct log *next, struct log *live);
/* Forget the forks that neither the base nor two held branches prove.  Call it only after a rebuild
 * that has left no fork pending.  If the number of forks changes, the tree must be rebuilt. */
enum err log_rebuild_drop_unproved_forks(struct log *live) MUST_USE;

#endif
