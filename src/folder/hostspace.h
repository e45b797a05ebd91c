/* SPDX-License-Identifier: MIT */
/* hostspace.h - disk space, for the other parts of the host */
#ifndef HOSTSPACE_H
#define HOSTSPACE_H

#include "folder/host.h"

/* Wait briefly for versions that are being sealed, then call host_trim_data_log().  No lock. */
void hostspace_await_data_log(struct host *h);
/* Look for free space from now on, because a write was refused outside a step.  No lock. */
void hostspace_refused(struct host *h);
/* Trim the data log as a chore.  If it is large for the free space, leave that to the job. */
void hostspace_trim(struct host *h);
/* Return the usage that the replica's limits apply to.  Copies of remote packs do not count. */
struct cache_usage host_usage_of(struct host *h, const struct files_space *s);

/* Call the rest under the lock. */
void hostspace_look_soon(struct host *h); /* schedule JOB_SPACE, if it is idle */
bool hostspace_is_evicting(const struct host *h); /* the replica works on an EV_EVICT */
uint64_t hostspace_awaited_bytes(const struct host *h); /* by writes that wait for an eviction */

#endif
