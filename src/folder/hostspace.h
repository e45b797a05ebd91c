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

/*
 * A write that would leave less than a margin of free space waits while an eviction can be expected
 * to make room.  The margin lets files be created and ingested meanwhile.  After the wait, the
 * write goes to host_room() as usual.  Call these functions without the lock.
 */
struct hostspace_wait {
	struct host *host;
	struct span range; /* of the file */
	bool fits; /* at the last test, the write would have succeeded */
	uint64_t looks; /* the run count at which JOB_CARE has seen this wait */
	uint64_t activity; /* node_evict_activity() */
	uint64_t began_usec, active_usec;
};
/* For host_wait().  Deadlines, and space that other programs free, give no signal. */
#define HOSTSPACE_WAIT_LIMITS ((struct eventcount_limits){.timeout_ms = 500, .rest_ms = 20})

/* Return true if a write must wait.  The caller then ends the wait when it is over, or earlier. */
bool hostspace_wait_begin(struct host *h, struct inode_id inode, struct span range,
			  struct hostspace_wait *ret);
bool hostspace_wait_is_over(void *wait);
void hostspace_wait_end(const struct hostspace_wait *wait);
void hostspace_wake_waits(struct host *h); /* make host_wait() test again */

/* A new file from a browser.  Call its functions without the lock. */
struct hostspace_upload {
	uint64_t size;
	bool has_partial; /* the caller has a partial upload open (store/partial_upload.h) */
	uint64_t partial_bytes; /* they are given back while the file is written */
	bool keeps_free; /* it must leave the space that keep_free asks for */
};

/*
 * Return ERR_NOSPC if the file would not fit, even after evictions.  What earlier attempts and
 * abandoned uploads have left is removed if it is in the way.  Returns ERR_AGAIN if the answer
 * depends on another upload that is running, because its connection may be dead.
 */
enum err hostspace_admit_upload(struct host *h, const struct hostspace_upload *upload) MUST_USE;

/* Return how many bytes of an upload would fit.  This removes nothing. */
uint64_t hostspace_upload_room(struct host *h, const struct hostspace_upload *upload);

/* Return the free space that partial uploads may take. */
uint64_t hostspace_spare_bytes(struct host *h, const struct hostspace_upload *upload);

/* Return true if so many bytes are spare, if necessary after abandoned uploads have given way. */
bool hostspace_make_spare(struct host *h, const struct hostspace_upload *upload, uint64_t bytes);

/* Return ERR_NOSPC if a new store of ignored files would take space that the folder's open files
 * were promised.  No lock. */
enum err hostspace_admit_private(struct host *folder) MUST_USE;

/* After the file system has refused len bytes, evict if a quota may be the reason.  No lock. */
void hostspace_await_quota(struct host *h, size_t len);

/* Call the rest under the lock. */
void hostspace_review_quota(struct host *h); /* before the disk is measured for the replica */
void hostspace_look_soon(struct host *h); /* schedule JOB_SPACE, if it is idle */
bool hostspace_is_evicting(const struct host *h); /* the replica works on an EV_EVICT */
uint64_t hostspace_awaited_bytes(const struct host *h); /* by writes that wait for an eviction */

#endif
