/* SPDX-License-Identifier: MIT */
/* hostcensus.h - run a folder's census of copies, for a request and in the background */
#ifndef HOSTCENSUS_H
#define HOSTCENSUS_H

#include "folder/host.h"
#include "replica/parts/copies/census.h"

/*
 * Count for a short while if that is due, but not past until_usec, and return the report.  The rest
 * of the pass runs in the background.  Call it under the lock, which it releases while it works.
 * The report is valid until the caller unlocks.
 */
struct census_report hostcensus_report(struct host *h, enum census_reason reason,
				       uint64_t until_usec);

/* Return the census, which has noted the current members.  Use it under the lock. */
struct census *hostcensus_of(struct host *h);

/* Return the sync state of a file or directory.  Call both functions without the lock. */
enum sync_state hostcensus_sync_state(struct host *h, struct inode_id shown);

/* Return a number that changes whenever such a state may have changed. */
uint64_t hostcensus_stamp(struct host *h);

extern const struct job_kind hostcensus_job;

#endif
