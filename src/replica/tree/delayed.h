/* SPDX-License-Identifier: MIT */
/* delayed.h - when the changes arrived that took a while to reach this device */
#ifndef PEERFS_DELAYED_H
#define PEERFS_DELAYED_H

#include "base/ids.h"
#include "replica/db/kv.h"

#define DELAYED_MIN_MS 1000 /* a change that arrives sooner is not noted */
#define DELAYED_RUNS_MAX 512

struct delayed_run { /* changes of one writer id that arrived together */
	uint64_t inc, first_t, last_t;
	int64_t oldest_ms; /* when the oldest was made */
	int64_t began_ms, ended_ms; /* when the first and the last arrived */
};

struct delayed { /* the runs that were made before a time, and arrived since then */
	uint32_t count;
	int64_t oldest_ms; /* of all runs, or else that time */
	struct delayed_run at[DELAYED_RUNS_MAX];
};

/* Note that another device's record has arrived.  Returns ERR_NOMEM or ERR_IO. */
enum err delayed_note(struct kv *kv, struct stamp record, int64_t made_ms,
		      int64_t arrived_ms) MUST_USE;

/* Find the runs for a time.  Returns ERR_NOMEM or ERR_IO. */
enum err delayed_load(struct kv *kv, int64_t since_ms, struct delayed *ret) MUST_USE;

/* Return when a record arrived, or 0 if it is in none of the runs.  If its writer id is 0, which
 * means unknown, the timestamp alone decides. */
int64_t delayed_arrival(const struct delayed *d, struct stamp record);

#endif
