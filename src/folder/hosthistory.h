/* SPDX-License-Identifier: MIT */
/*
 * hosthistory.h - the instants for which a folder's history is complete
 *
 * History is lost in two ways.  Expiry removes everything that ended before some time, and leaves
 * no trace, so this module keeps track of that time.  Thinning removes single versions, and leaves
 * a gap that a search can find.
 *
 * Moments are those of replica/tree/query/past.h.  Call all functions without the folder lock,
 * unless they say otherwise.
 */
#ifndef HOSTHISTORY_H
#define HOSTHISTORY_H

#include "folder/host.h"
#include "replica/plans/thinned_time.h"

/* Return the earliest time, in ms since 1970, from which nothing has expired or is missing. */
int64_t hosthistory_start_ms(struct host *h);

/* Record that the history before a time is being erased ahead of its expiry. */
void hosthistory_note_erased(struct host *h, int64_t before_ms);

/* Record the retention time.  A longer one does not bring back what a shorter one has removed. */
void hosthistory_note_retention(struct host *h, int64_t keep_ms);

/*
 * Take the folder lock for queries that only read.  Until hosthistory_unlock(), they yield it at
 * the points of replica/tree/yield.h.  The caller must not run a step meanwhile, nor keep a result
 * that is borrowed from the view across a query of the history.
 */
void hosthistory_lock(struct host *h);
void hosthistory_unlock(struct host *h);

/* Begin or end the same for a caller that holds the lock. */
void hosthistory_set_yielding(struct host *h, bool is_yielding);

/* Count the bytes of a version that are on this device.  Call it under the lock, which it yields.
 */
enum err hosthistory_count_local(struct host *h, struct bytes manifest, uint64_t *ret) MUST_USE;

/* Return a context whose searches yield the folder lock.  This call may also be made under it. */
struct plan_context hosthistory_context(struct host *h);

/* Call thinned_time_find_gap() under the lock. */
enum err hosthistory_find_gap(struct host *h, const struct past_dir *dir, uint64_t moment) MUST_USE;

/* If a file below a directory is unreadable, find the newest time at which all of its files are on
 * this device.  Returns false if there is no such file or time, or the search takes too long. */
bool hosthistory_find_stored(struct host *h, struct inode_id dir, int64_t *ret_ms);

#endif
