/* SPDX-License-Identifier: MIT */
/* hostrebuild.h - start the rebuilds that a replica wants.  Call everything under the folder lock.
 */
#ifndef HOSTREBUILD_H
#define HOSTREBUILD_H

#include "replica/step/event.h"

struct host;

struct host_rebuild {
	void (*job)(
		void *host); /* runs a rebuild that has begun; NULL: none runs in the background */
	struct pool *thread; /* of that job; NULL until it is needed */
	unsigned restarts; /* background rebuilds that were abandoned in a row */
	bool is_running; /* in the background */
	bool is_blocking; /* nobody else may step or look */
	bool is_stopped; /* the folder is being closed */
	/* A replay at the start may leave out changes that a rebuild had applied.  So the tree is
	 * served during a rebuild only if it has been settled, or the previous daemon served it. */
	bool is_impossible; /* the journal has gaps (hostsalvage.h) */
	bool may_serve;
};

/* Run the short rebuilds that are due, and start a long one in the background.  The actions of the
 * former are added to a.  Only the index's thread gets the lock meanwhile. */
enum err hostrebuild_start(struct host *h, struct actions *a) MUST_USE;

/* Return true if no rebuild is due, and the front has seen all that the last one has changed. */
bool hostrebuild_is_over(struct host *h);

/* Return true if a rebuild may swap the trees now. */
bool hostrebuild_may_swap(struct host *h);
/* Swap the trees.  Then call hostrebuild_compare() until it returns false. */
enum err hostrebuild_swap(struct host *h, struct actions *a) MUST_USE;
/* Show a part of the old tree to the front.  After the last part, end the rebuild. */
bool hostrebuild_compare(struct host *h);

#endif
