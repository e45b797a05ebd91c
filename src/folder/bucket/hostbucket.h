/* SPDX-License-Identifier: MIT */
/*
 * hostbucket.h - keep a folder's packs in a bucket
 *
 * Call these functions without the folder lock, and not on the loop's thread.
 */
#ifndef HOSTBUCKET_H
#define HOSTBUCKET_H

#include "bucket/objects.h"
#include "folder/host.h"
#include "store/remote/inventory.h"

#define HOSTBUCKET_DIR FILES_S3 /* in the store: the directory that peerfs-s3 serves */

enum hostbucket_state {
	HOSTBUCKET_NONE,
	HOSTBUCKET_ACTIVE,
	HOSTBUCKET_LEAVING, /* the packs are being brought back */
};

struct hostbucket_status {
	enum hostbucket_state state;
	/* Why the last request failed, or ERR_OK: an error of bucket/objects.h, or ERR_BUSY if
	 * another device has the prefix. */
	enum err error;
	bool disk_full; /* the error is ERR_NOSPC of the local disk, not of the bucket */
	char problem[OBJECTS_PROBLEM_MAX];
	int64_t failing_since_ms;
	uint64_t objects, bucket_bytes; /* packs in the bucket, and their size */
	uint64_t live_bytes; /* the part of bucket_bytes that is in use */
	uint64_t obsolete_bytes; /* in objects that are about to be deleted */
	uint64_t pending_bytes; /* still to be uploaded; while leaving, to be downloaded */
	bool log_pending; /* some changes are not in the bucket yet, or it has not been listed */
	uint64_t cached_bytes; /* local copies of what is in the bucket */
	uint64_t damaged_objects; /* found missing or damaged, and not yet repaired */
	uint64_t unknown_objects; /* that this store cannot read, and has skipped */
	char skipped[OBJECTS_NAME_MAX]; /* one of them, or empty */
	struct inventory_versions versions;
	unsigned traits; /* enum objects_trait */
	bool is_read_only;
	char leftover[OBJECTS_NAME_MAX]; /* an object that stopped the last erasure, or empty */
	uint64_t requests; /* since the folder was opened */
};

/*
 * Check access with a write and a read, claim the prefix, and start to move the packs.  peerfs-s3
 * must be serving HOSTBUCKET_DIR.  The call may be repeated, also to stop leaving.  With take_over,
 * another device's claim is removed, and the packs that are in the bucket become this store's.
 *
 * ERR_BUSY: another device has the prefix.  ERR_EXIST: the prefix belongs to another folder.
 * ERR_NOENT: the packs of this store are in another bucket.  The errors of bucket/objects.h are
 * possible too.  After a failure, problem says why.  Nothing has changed then, unless a take-over
 * had begun.  That goes on in the background.
 */
enum err hostbucket_set(struct host *h, bool take_over, char problem[OBJECTS_PROBLEM_MAX]) MUST_USE;

/*
 * Start to bring all packs back.  When they are durable here, this store's objects are deleted, and
 * the state becomes HOSTBUCKET_NONE.  ERR_NOENT: there is no bucket.  ERR_NOSPC: they do not fit.
 * ERR_BUSY: a take-over is not complete.  ERR_ROFS: the store is read-only.
 */
enum err hostbucket_unset(struct host *h) MUST_USE;

/* Mark a closed store as a read-only recovery.  It never writes to the bucket, accepts a change, or
 * contacts a member.  hostbucket_set() then only adds the packs. */
enum err hostbucket_make_read_only(const char *store) MUST_USE;
bool hostbucket_is_read_only(const struct host *h); /* also under the lock */

/* Upload everything now, and retry at once after a failure.  This does not wait.  host_wait() is
 * woken whenever the status changes. */
void hostbucket_hurry(struct host *h);

/* This does not wait for the bucket, and may be called on any thread. */
struct hostbucket_status hostbucket_status(struct host *h);

/* Count the bytes of a file's current version that are only in the bucket. */
enum err hostbucket_remote_bytes(struct host *h, struct inode_id inode, uint64_t *ret) MUST_USE;
/* The same for a walk of the whole folder, given the file's bytes in this store.  In a large store,
 * the result is the share that applies to the store as a whole.  Returns 0 after an error. */
uint64_t hostbucket_estimate_remote(struct host *h, struct inode_id inode, uint64_t stored);

/* Free the unused space in the bucket, after reclaim_wait() for the request with this number.
 * ERR_TIMEDOUT: call it again.  ERR_UNREACHABLE: the status has the cause. */
enum err hostbucket_collect(struct host *h, uint64_t request, uint32_t timeout_ms) MUST_USE;

/* Erase the unused bytes in the bucket, as bucket_mover_erase() describes. */
enum err hostbucket_erase(struct host *h, uint64_t *ticket) MUST_USE;

/* ---- for the other parts of the host ---- all of these do nothing without a bucket */

/* Read whether the store has a bucket, before the replica is made. */
enum err hostbucket_load(struct host *h) MUST_USE;
/* Make remote packs readable, before EV_START; and begin to upload, after it. */
enum err hostbucket_open(struct host *h) MUST_USE;
enum err hostbucket_start(struct host *h) MUST_USE;
/* Make all requests fail and end the threads; and free the rest when nobody reads any more. */
void hostbucket_stop(struct host *h);
void hostbucket_free(struct host *h);

/* Under the lock: a step has ended. */
void hostbucket_stepped(struct host *h, const struct event *ev, const struct actions *a);
/* Find out whether the bucket answers.  Start with *asked_usec 0, and repeat the call while it
 * returns ERR_AGAIN.  Without a bucket, it returns ERR_OK.  It may be called under the lock. */
enum err hostbucket_probe(struct host *h, uint64_t *asked_usec) MUST_USE;

/* Apply the limits of an EV_POLICY to the local copies, and change it to suit the bucket. */
void hostbucket_apply_policy(struct host *h, struct event *ev);
/* Blocks have been dropped. */
void hostbucket_reclaimed(struct host *h);
/* Slow a writer down while the uploads are behind.  Returns true if it has waited. */
bool hostbucket_pace(struct host *h);

/* Verify the next remote pack after *pack, or set s->done after the last. */
enum err hostbucket_scrub(struct host *h, uint32_t *pack, struct host_scrub *s) MUST_USE;
/* Do the part of a background scrub: list the bucket, and read a sample of it. */
void hostbucket_scrub_sample(struct host *h);

#endif
