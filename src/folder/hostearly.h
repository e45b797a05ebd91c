/* SPDX-License-Identifier: MIT */
/* hostearly.h - write a large file to the disk once, by ingesting it while it grows */
#ifndef PEERFS_HOSTEARLY_H
#define PEERFS_HOSTEARLY_H

#include "folder/host.h"
#include "replica/content/early.h"

/* Smaller files are only ingested at their commit.  An fsync(2) of another file may have to write
 * this much more.  Each window costs three flushes, for which a hard disk needs as long as for
 * 12 MiB. */
#define HOSTEARLY_WINDOW (UINT64_C(16) << 20)

enum hostearly_action {
	HOSTEARLY_NOTHING,
	HOSTEARLY_DELAY_WRITEBACK, /* the bytes in the data log will probably not be needed */
	HOSTEARLY_FOLLOW, /* delay the write-back, and let another thread ingest the bytes so far */
	HOSTEARLY_AWAIT_SEALER, /* and then decide again */
	HOSTEARLY_INGEST,
};

enum hostearly_saves { /* of small files, each of which flushes the data log */
		       HOSTEARLY_NO_SAVE,
		       HOSTEARLY_ONE_SAVE, /* another may follow */
		       HOSTEARLY_REPEATED_SAVES,
};

/* Decide what follows a write that has completed a MiB of its file.  early_judge() has decided
 * whether the file is written once, and this function chooses when its windows end. */
enum hostearly_action hostearly_decide(struct early_offer offer, uint64_t disk_free,
				       enum hostearly_saves saves);

/* Note that a program calls fsync(2) on an open file.  If that saves a small file, more saves are
 * expected.  Call it without the lock, before the draft is committed. */
void hostearly_flushing(struct host *h, uint64_t file);

/* Ingest the draft of an open file if that is possible, and remove the data log.  Call it without
 * the lock.  A failure leaves the bytes in the log, so none is returned. */
void hostearly_ingest(struct host *h, uint64_t file);

/* Start a follower for an open file, or tell the running one of the draft's size.  A new follower
 * gives up when it has waited patience_ms for that.  Call it without the lock. */
void hostearly_follow(struct host *h, uint64_t file, unsigned patience_ms);

/* Decide and act after a write has succeeded.  Call it without the lock. */
void hostearly_written(struct host *h, uint64_t file, struct span range);

/* Return true if the store has a bucket, or is about to get one.  Call it without the lock. */
bool hostearly_has_bucket(struct host *h);

/* End early ingestion, and wait until the packs have no blocks that only uncommitted drafts have
 * had.  Call it without the lock, before the store gets a bucket. */
void hostearly_end(struct host *h);

#endif
