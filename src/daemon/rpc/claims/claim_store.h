/* SPDX-License-Identifier: MIT */
/*
 * claim_store.h - write claims, and end those whose processes are gone
 *
 * A pending claim, and that of a command, lasts as long as its lock (os/range_lock.h).  The kernel
 * does not announce the end of a lock, so a thread looks regularly while there are such claims.
 * It also runs while files are open for writing.  It then claims those with long locks.  Programs
 * lock and unlock when they open, write or close, so it looks rarely while nobody does that.
 */
#ifndef PEERFS_CLAIM_STORE_H
#define PEERFS_CLAIM_STORE_H

#include "daemon/folders.h"
#include "replica/claims.h"

/* Hold this lock from reading the claims until writing one.  It comes before the folder lock.
 * Unlocking starts the thread. */
void claim_store_lock(void);
void claim_store_unlock(void);

/* Make the thread look at all folders soon.  Call it without the folder lock. */
void claim_store_wake(void);

/* Write a claim of this device or, with forced_by, the forced release of another device's. */
enum err claim_store_put(struct host *h, const struct claim *c,
			 const struct device_id *forced_by) MUST_USE;
enum err claim_store_remove(struct host *h, const struct claim *c) MUST_USE;

/* Commit the files that were last written by a time, and wait a little for their ingestion.  Return
 * false if that goes on.  A file that is still open is no barrier, so a release could pass it. */
bool claim_store_save(struct host *h, int64_t until_ms);

/* End the claim with this id, or all for 0, if their locks are gone and claim_store_save() is done.
 * Return false if some remain.  Set *was_forced if one had been released by force. */
bool claim_store_end(struct daemon *d, struct host *h, uint64_t id, int64_t until_ms,
		     bool *was_forced);

/* Call these after the folders were opened, and before they are closed. */
void claim_store_start(struct daemon *d);
void claim_store_stop(void);

#endif
