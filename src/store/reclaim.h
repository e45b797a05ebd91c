/* SPDX-License-Identifier: MIT */
/*
 * reclaim.h - give the disk space of dropped blocks back to the file system, in the background
 *
 * Any thread may call these functions, with or without the folder lock, unless stated otherwise.
 */
#ifndef RECLAIM_H
#define RECLAIM_H

#include "store/rewrite.h"

struct reclaim_config {
	struct rewrite_folder folder;
	const char *store; /* its path, for messages */
	/* Called with folder.arg and without locks, when space was returned or the work has ended.
	 */
	void (*changed)(void *arg);
};

struct reclaim;
enum err reclaim_new(const struct reclaim_config *c, struct reclaim **ret) MUST_USE;

/* End the thread, even in the middle of a rewrite.  Call it without the folder lock. */
void reclaim_stop(struct reclaim *r); /* accepts NULL */
/* After reclaim_stop(): punch the holes that are still due, without rewriting a pack. */
enum err reclaim_drain(struct reclaim *r) MUST_USE;
void reclaim_free(struct reclaim *r); /* stops it first; accepts NULL */

/* Take a block whose index row has been deleted.  Call it under the folder lock. */
void reclaim_add(struct reclaim *r, const struct pack_piece *block);

/*
 * Set the limits, and look for work.  While the packs are larger than cache_size (0: no limit), or
 * the disk has less than keep_free bytes left, work starts sooner and denser packs are rewritten.
 * The first call also starts the search for space that earlier runs left dead.
 */
void reclaim_set_limits(struct reclaim *r, uint64_t cache_size, uint64_t keep_free);

/* Allow or forbid rewrites, and wait for a running one.  Call it without the folder lock. */
void reclaim_allow_rewrites(struct reclaim *r, bool allowed);

/* Start on the blocks that were added so far, without waiting for more. */
void reclaim_hurry(struct reclaim *r);

/* Return true while space is about to be returned.  Work that has failed does not count. */
bool reclaim_is_busy(struct reclaim *r);

/* Return why the last attempt to return space has failed, or ERR_OK. */
enum err reclaim_error(struct reclaim *r) MUST_USE;

/* Start to return all the space that is worth a rewrite.  Return the number of this request. */
uint64_t reclaim_request(struct reclaim *r);
/*
 * Wait for the end of a request.  Call it without the folder lock.  ERR_TIMEDOUT: it goes on.
 * ERR_NOSPC: the disk is too full to continue.  ERR_CLOSED: the folder is being closed.
 */
enum err reclaim_wait(struct reclaim *r, uint64_t request, uint32_t timeout_ms) MUST_USE;

/* Make a request that also overwrites every unused byte of the local packs, and return its number.
 */
uint64_t reclaim_request_erasure(struct reclaim *r);
/* Return ERR_OK if such a request has succeeded, and ERR_TIMEDOUT if it goes on.  After any other
 * error, make a new one. */
enum err reclaim_erasure_result(struct reclaim *r, uint64_t request) MUST_USE;

/* Make a request and wait for it. */
static inline enum err reclaim_now(struct reclaim *r)
{
	return reclaim_wait(r, reclaim_request(r), UINT32_MAX);
}

struct reclaim_usage { /* bytes in the packs */
	uint64_t allocated; /* on the disk */
	uint64_t live; /* in blocks that the index refers to */
	uint64_t dead; /* allocated, but not live */
	/* Given back to the file system since the folder was opened, less the copies that this
	 * took. Compare two values to learn what a command has freed. */
	int64_t returned;
};
struct reclaim_usage reclaim_usage(struct reclaim *r);

#endif
