/* SPDX-License-Identifier: MIT */
/* sync_state.h - a file's verdict in one word, for the emblems of a file manager */
#ifndef SYNC_STATE_H
#define SYNC_STATE_H

#include "replica/parts/copies/verdict.h"

/* A directory has the highest state of the files below it. */
enum sync_state {
	SYNC_EMPTY, /* there is no file */
	SYNC_SAFE, /* the contents are here, and another keeper has confirmed them */
	SYNC_UNKNOWN, /* not all files could be examined */
	SYNC_ABSENT, /* some contents are not here */
	SYNC_UNSENT, /* no other keeper's copy of the contents here counts */
	SYNC_STATES
};

/* Return the state of a file, given its verdict and the number of its bytes that are here. */
enum sync_state sync_state_of(struct node *n, struct verdict_file file, const struct verdict *v,
			      uint64_t local);

/* Return the highest state that a file of the folder can have, without a look at the files. */
enum sync_state sync_state_bound(struct node *n);

#endif
