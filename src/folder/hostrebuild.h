/* SPDX-License-Identifier: MIT */
/* hostrebuild.h - start the rebuilds that a replica wants.  Call everything under the folder lock.
 */
#ifndef HOSTREBUILD_H
#define HOSTREBUILD_H

#include "replica/step/event.h"

struct host;

/* Run the short rebuilds that are due, and start a long one in the background.  The actions of the
 * former are added to a.  Only the index's thread gets the lock meanwhile. */
enum err hostrebuild_start(struct host *h, struct actions *a) MUST_USE;

/* End a background rebuild with its result, and call hostrebuild_start() unless it has failed. */
enum err hostrebuild_end(struct host *h, enum err e, struct actions *a) MUST_USE;
/* Abandon a running rebuild, and start no other.  The next start of the daemon repeats it.
 * Call this one without the lock. */
void hostrebuild_stop(struct host *h);

/* Return true if no rebuild is due, and the front has seen all that the last one has changed. */
bool hostrebuild_is_over(struct host *h);

/* Return true if a rebuild may swap the trees now. */
bool hostrebuild_may_swap(struct host *h);
/* Swap the trees.  Then call hostrebuild_compare() until it returns false. */
enum err hostrebuild_swap(struct host *h, struct actions *a) MUST_USE;
/* Show a part of the old tree to the front.  After the last part, end the rebuild. */
bool hostrebuild_compare(struct host *h);

#endif
