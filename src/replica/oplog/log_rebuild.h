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

/* Find the branches of the live log that a checkpoint has ended.  base has only the checkpoint's
 * logs.  *ret has the first bundle of each such branch that a load may drop; the caller owns it. */
enum err log_rebuild_ended_branches(struct log *live, struct log *base,
				    const struct vector **ret) MUST_USE;
/* Return true if a held bundle may depend on one of those, so that the load would drop it too.
 * The log keeps no vector for each bundle, so a bundle that survives can also get true. */
bool log_rebuild_may_drop(struct log *live, const struct vector *branches, struct where in);
/* Return true if a checkpoint has a record, but lacks a later one that the live log has applied
 * from the same bundle.  base has only the checkpoint's logs. */
bool log_rebuild_drops_after(struct log *live, struct log *base, struct dot dot);
/* Find the bundle that a record was applied from.  Returns false if it is within the base, because
 * the journal need not have it then. */
bool log_rebuild_find_bundle(struct log *live, struct dot dot, struct arrival *ret);

#endif
