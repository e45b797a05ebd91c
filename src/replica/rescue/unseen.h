/* SPDX-License-Identifier: MIT */
/*
 * unseen.h - find the visible files whose version or name a checkpoint lacks
 *
 * The search covers the live tree, whoever wrote it: an author that was restored from a backup
 * cannot save its own versions.  If this device was retired, that tree has lost its last edits,
 * so the search then also computes the tree that the device had, in the spare tables.  Edits that
 * were rejected, or that followed a revocation or the loss of write access, are left out.
 *
 * A device cannot know which files were purged while it was away.  In a folder that has had a
 * purge, a name therefore counts only if a user of this device gave it.
 */
#ifndef UNSEEN_H
#define UNSEEN_H

#include "codec/rescue_entry.h"
#include "replica/checkpoint/scratch.h"
#include "replica/members/roster.h"
#include "replica/oplog/log.h"
#include "replica/oplog/outbox.h"

struct unseen_config { /* everything is borrowed */
	struct scratch_config scratch; /* without from, cut and seen */
	struct view *view; /* the live one */
	struct outbox *outbox;
	struct roster *roster;
	const struct device_id *self;
	struct checkpoint_id base, checkpoint; /* of the live log, and the one to load */
	const struct vector *saved; /* quarantined bundles that an earlier search has covered */
	uint64_t clock; /* no record of this device has a later timestamp */
	bool (*can_supply)(void *arg, struct bytes manifest,
			   bool is_author); /* retention/supplier.h */
	void *arg;
};

struct unseen;
struct unseen *unseen_new(const struct unseen_config *config); /* NULL: no memory */
void unseen_free(struct unseen *u); /* accepts NULL */

/*
 * Do a few milliseconds of work, and append each edit that it finds to *found: its length as a u32,
 * and a struct rescue_entry.  That is at most UNSEEN_STEP_BYTES.  An edit may be found twice.
 * Returns ERR_AGAIN until the search is complete, and ERR_STALE if it must start again.  Other
 * errors are those of loader_step().
 */
#define UNSEEN_STEP_BYTES (RESCUE_ENTRY_MAX + (96u << 10))
enum err unseen_step(struct unseen *u, struct wr *found) MUST_USE;

/* Return the quarantined bundles that this search and earlier ones have covered.  It is borrowed.
 */
const struct vector *unseen_saved(const struct unseen *u);
/* Return the reason why the quarantined bundles were left out, or ERR_OK. */
enum err unseen_quarantine_error(const struct unseen *u);

/* Return the last bundle of an own log that only a retirement quarantines, unless it is within
 * saved.  Otherwise return 0. */
uint64_t unseen_retired(const struct log *l, struct roster *roster, const struct log_inc *own,
			const struct vector *saved);

#endif
