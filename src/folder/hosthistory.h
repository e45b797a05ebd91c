/* SPDX-License-Identifier: MIT */
/*
 * hosthistory.h - the instants for which a folder's history is complete
 *
 * History is lost in two ways.  Expiry removes everything that ended before some time, and leaves
 * no trace, so this module keeps track of that time.  Thinning removes single versions, and leaves
 * a gap that a search can find.
 *
 * Moments are those of replica/tree/query/past.h.  Call all functions without the folder lock.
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

/* Return a context whose searches yield the folder lock.  This call may also be made under it. */
struct plan_context hosthistory_context(struct host *h);

/* Call thinned_time_find_gap() under the lock. */
enum err hosthistory_find_gap(struct host *h, const struct past_dir *dir, uint64_t moment) MUST_USE;

/* If a file below a directory is unreadable, find the newest time at which all of its files are on
 * this device.  Returns false if there is no such file or time, or the search takes too long. */
bool hosthistory_find_stored(struct host *h, struct inode_id dir, int64_t *ret_ms);

#endif
