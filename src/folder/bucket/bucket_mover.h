/* SPDX-License-Identifier: MIT */
/*
 * bucket_mover.h - the thread that moves a folder's packs to its bucket, and back
 *
 * Any thread may call these functions, without the folder lock unless stated otherwise.
 */
#ifndef BUCKET_MOVER_H
#define BUCKET_MOVER_H

#include "folder/bucket/bucket_claim.h"
#include "folder/bucket/bucket_log.h"
#include "store/remote/inventory.h"
#include "store/remote/sweep.h"

enum bucket_mode {
	BUCKET_OFF,
	BUCKET_TAKING_OVER, /* ends in BUCKET_ON, or in BUCKET_LEAVING if it has interrupted that */
	BUCKET_ON,
	BUCKET_LEAVING, /* ends in BUCKET_OFF */
	BUCKET_READ_ONLY, /* without a claim; a store has this mode for all its life */
};

struct bucket_mover_config { /* all parts are borrowed */
	struct remote *remote;
	struct downloads *downloads;
	struct bucket_log *log;
	const struct bucket_claim *claim;
	struct reclaim *reclaim;
	enum bucket_mode mode;
	/* These get remote->folder.arg.  Store the mode durably. */
	enum err (*save_mode)(void *arg, enum bucket_mode mode);
	/* The status or the policy has changed, or space was freed. */
	void (*changed)(void *arg);
};

struct bucket_mover;
enum err bucket_mover_new(const struct bucket_mover_config *c, struct bucket_mover **ret) MUST_USE;
/* Begin to work.  Call it after EV_START. */
enum err bucket_mover_start(struct bucket_mover *m) MUST_USE;
/* End the threads, after objects_cancel().  Both accept NULL. */
void bucket_mover_stop(struct bucket_mover *m);
void bucket_mover_free(struct bucket_mover *m);

/* Call prepare(), and if it succeeds, save the mode and change to it.  The thread does not give up
 * the claim meanwhile.  prepare() gets the present mode, and sets the new one. */
enum err bucket_mover_change_mode(struct bucket_mover *m,
				  enum err (*prepare)(void *arg, enum bucket_mode *mode),
				  void *arg) MUST_USE;

/* Under the folder lock: a step has stored something, or has made a promise wait. */
void bucket_mover_stored(struct bucket_mover *m, uint64_t now_usec);

enum bucket_wish {
	BUCKET_HURRY = 1, /* upload everything now, and retry at once */
	BUCKET_SWEEP = 2, /* blocks have been dropped */
	BUCKET_AUDIT = 4, /* compare a listing with the store, and verify the log */
	BUCKET_SAMPLE = 8, /* read some of the objects */
	BUCKET_PROBE = 16, /* check that the bucket answers, so that the cache can be evicted */
	BUCKET_CHECK = 32, /* also look for missing packs, so that members can evict */
};
void bucket_mover_wish(struct bucket_mover *m, unsigned wishes);

/* A request for a pack has failed with e.  With ERR_DAMAGED, the pack is verified soon. */
void bucket_mover_failed(struct bucket_mover *m, uint32_t pack, enum err e);

/* Free all the space in the bucket that is worth a rewrite, and wait for that.  A call with a
 * number that was used before continues to wait.  ERR_TIMEDOUT: the work goes on. */
enum err bucket_mover_collect(struct bucket_mover *m, uint64_t number,
			      uint32_t timeout_ms) MUST_USE;

/*
 * Rewrite every object that has an unused byte, and delete the unused objects.  This does not wait:
 * start with *ticket 0, and repeat the call while it returns ERR_TIMEDOUT or ERR_UNREACHABLE. After
 * ERR_AGAIN, some object could not be rewritten and *ticket is 0.  ERR_NOTEMPTY is the same for the
 * status's leftover, and ERR_REFUSED for a refused deletion.  Blocks that a take-over has added are
 * in use until they are collected.
 */
enum err bucket_mover_erase(struct bucket_mover *m, uint64_t *ticket) MUST_USE;

/* Set the size of new packs, and how many bytes may wait for their upload. */
void bucket_mover_set_limits(struct bucket_mover *m, uint32_t pack_bytes, uint64_t backlog);

/* Wait briefly if too much is waiting while uploads succeed.  Returns true if it has waited. */
bool bucket_mover_pace(struct bucket_mover *m);

struct bucket_mover_status {
	enum bucket_mode mode;
	enum err error; /* why the last attempt has failed */
	bool is_local; /* that was a failure of this device */
	char problem[OBJECTS_PROBLEM_MAX];
	int64_t failing_since_ms;
	uint64_t answered_usec; /* when a BUCKET_CHECK last succeeded */
	bool is_leaving; /* also during a take-over that has interrupted it */
	bool is_auditing;
	bool is_listed; /* the packs have been compared with the store; only the thread sets it */
	uint64_t unused_bytes, unknown_objects;
	bool is_incomplete; /* the last take-over has skipped objects */
	char skipped[OBJECTS_NAME_MAX]; /* one of the unknown objects, or empty */
	struct inventory_versions versions; /* at the start, or the last collection or erasure */
	char leftover[OBJECTS_NAME_MAX]; /* an object that the last erasure could not use, or empty
					  */
	uint64_t backlog; /* for struct cache_policy */
	struct bucket_policy policy;
};
struct bucket_mover_status bucket_mover_status(struct bucket_mover *m);

#endif
