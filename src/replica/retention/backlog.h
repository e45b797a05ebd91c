/* SPDX-License-Identifier: MIT */
/*
 * backlog.h - the files that a keeper may lack, and the order in which it gets them
 *
 * A download (duty.c) or a check of a helper (helper_check.c) adds each changed file, takes files
 * from the lanes, and reports the results.  The only error is ERR_NOMEM, except where stated.
 */
#ifndef PEERFS_BACKLOG_H
#define PEERFS_BACKLOG_H

#include "codec/interim.h"
#include "replica/transfer/lanes.h"
#include "replica/tree/query/holding.h"

/* The time between two interim promises, and before the first one. */
#define BACKLOG_INTERIM_USEC UINT64_C(1000000)

enum backlog_cover { /* of a file, by the keeper's last promise */
		     BACKLOG_UNCOVERED,
		     BACKLOG_IN_INTERIM,
		     BACKLOG_IN_BASE
};

struct backlog_ticket { /* for one attempt to get a file */
	struct inode_id file;
	uint64_t serial;
	int64_t changed_ms; /* only in an express lane */
	uint8_t lane;
	bool is_duplicate; /* a slower lane is working on the file too */
};

/* Return a new backlog, or NULL without memory.  Only backlog_ranges() needs is_promised. */
struct backlog *backlog_new(bool is_promised);
void backlog_free(struct backlog *b); /* accepts NULL */

/* Find the key of a file.  Returns false if the file has no blocks. */
bool backlog_key(const struct holding_file *file, struct interim_key *ret);

/* Queue a file, unless it is covered or has no blocks.  Both functions void its tickets. */
enum err backlog_add(struct backlog *b, const struct holding_file *file, enum backlog_cover cover,
		     uint64_t now) MUST_USE;
void backlog_remove(struct backlog *b, struct inode_id file);

/* Return true if a file was queued, and has not arrived since. */
bool backlog_is_pending(const struct backlog *b, struct inode_id file);

/* ---- lanes ---- */

bool backlog_is_express(uint32_t lane);
bool backlog_is_small(uint32_t lane); /* for files of up to 512 KiB */
/* Return how many blocks of a lane should be awaited at a time. */
uint32_t backlog_window(uint32_t lane);
/* Return when a file can be taken from a lane, or UINT64_MAX. */
uint64_t backlog_ready_usec(const struct backlog *b, uint32_t lane);
bool backlog_has_queued(const struct backlog *b);
/* Take the next file from a lane that is ready. */
enum err backlog_take(struct backlog *b, uint32_t lane, struct backlog_ticket *ret) MUST_USE;

enum backlog_result {
	BACKLOG_ARRIVED, /* the keeper has all blocks */
	BACKLOG_AGAIN, /* queue the file again */
	BACKLOG_FAILED /* the file stays pending until it is added again or removed */
};
/* End an attempt.  Returns ERR_STALE, and does nothing, if the ticket is void. */
enum err backlog_end(struct backlog *b, const struct backlog_ticket *ticket,
		     enum backlog_result result, uint64_t now) MUST_USE;

/* ---- promises ---- */

/* Advance *key, which is zeroed at first, to the next pending file.  False after the last. */
bool backlog_next_pending(const struct backlog *b, struct interim_key *key, struct inode_id *ret);
/* Append ranges that contain every pending file, and none that has arrived since the base. */
void backlog_ranges(struct backlog *b, struct wr *ranges);
uint64_t backlog_arrivals(const struct backlog *b); /* of files, since backlog_new() */
/* Forget the files that have arrived, because a new base covers them. */
void backlog_forget_arrived(struct backlog *b);

#endif
