/* SPDX-License-Identifier: MIT */
/* deletion_start.h - find the moment at which the deletion of a directory began */
#ifndef PEERFS_DELETION_START_H
#define PEERFS_DELETION_START_H

#include "replica/plans/plan_context.h"
#include "replica/tree/query/past.h"

struct deletion_start {
	uint64_t moment; /* just before the first removal */
	int64_t time_ms; /* of that removal */
	uint32_t left_out; /* the entries that were removed before the deletion began */
	int64_t left_out_ms; /* a time before the last series of those removals */
};

/* Find the start of the deletion that ended with the directory top.  This walks the history below
 * it.  Returns ERR_AGAIN while the last version of a removed file is being ingested, and ERR_NOMEM
 * or ERR_IO. */
enum err deletion_start_find(const struct plan_context *cx, const struct past_entry *top,
			     struct deletion_start *ret) MUST_USE;

#endif
