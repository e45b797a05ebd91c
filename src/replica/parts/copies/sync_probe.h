/* SPDX-License-Identifier: MIT */
/* sync_probe.h - find the sync state of a file or directory, at a bounded cost */
#ifndef SYNC_PROBE_H
#define SYNC_PROBE_H

#include "replica/parts/copies/census.h"

struct sync_probe {
	enum sync_state state; /* the result so far */
	bool is_done;
	bool needs_census; /* the directory is too large, and has not been counted as it is now */

	/* private: */
	struct tally *tally;
	enum sync_state bound; /* no file has a higher state */
	enum sync_state fallback; /* if the steps do not suffice */
	uint64_t steps_left;
};

/* Start at an entry, after census_request().  With has_bucket, stored contents may not be on this
 * device's disk, and the caller must check each file. */
struct sync_probe sync_probe_begin(struct node *n, const struct census *c, const struct shown *top,
				   bool has_bucket);

/* Take one step, unless the probe is done.  Returns true if that has judged a file.  The replica
 * may be stepped between two calls. */
bool sync_probe_step(struct sync_probe *p, struct node *n, struct tally_file *ret);

/* Note that only the bucket has some contents of that file. */
void sync_probe_note_in_bucket(struct sync_probe *p);

void sync_probe_fini(struct sync_probe *p);

#endif
