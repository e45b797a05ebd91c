/* SPDX-License-Identifier: MIT */
/*
 * floor.h - the checkpoint from which a new index starts, and the journal entries that it replaces
 *
 * A floor is one journal entry.  It alone decides which earlier entries are dead.  A replay ignores
 * them whether they are still there or not, so a compaction can drop them in any order.
 */
#ifndef FLOOR_H
#define FLOOR_H

#include "codec/checkpoint_format.h"
#include "replica/oplog/log.h"

enum floor_flags {
	FLOOR_PENDING = 1, /* the checkpoint is still to be loaded, so this is no floor yet */
	FLOOR_PURGED = 2, /* the history of the tree that it replaces must not be kept */
	FLOOR_BOUNDED = 4 /* held is valid */
};

struct floor { /* a zeroed struct is no floor, and replaces nothing */
	uint64_t at; /* journal offset of the entry's body; not encoded */
	struct checkpoint_id id;
	int64_t date_ms; /* of the checkpoint */
	uint64_t history_from; /* J_HISTORY and J_USED entries before this offset are dead */
	uint64_t lives_from, brakes_from; /* the same for J_LIFE and J_BRAKE */
	uint64_t op, t; /* the clock of the outbox */
	uint8_t flags;
	/* Bundles up to dropped and after held are dead.  Both count as the heads of bundles do,
	 * without branches.  They are owned, and may be NULL. */
	struct vector *dropped, *held;
};

void floor_encode(struct wr *w, const struct floor *f);
/* Decode the body of a J_FLOOR or J_LOADED entry.  Returns ERR_DAMAGED or ERR_NOMEM. */
enum err floor_decode(struct bytes body, uint64_t at, struct floor *ret) MUST_USE;
/* Make a copy that shares no memory with the original.  Returns ERR_NOMEM. */
enum err floor_copy(const struct floor *f, struct floor *ret) MUST_USE;
void floor_fini(struct floor *f); /* it is zeroed afterwards */

/* Return true if the entry with its body at this offset is dead.  Pass J_OWN as J_PUBLISHED. */
bool floor_replaces(const struct floor *f, enum journal_kind kind, struct bytes body, uint64_t at);

/* Return the log that the heads of a branch's bundles name, and how many bundles come before it. */
struct where floor_root(const struct log *log, const struct log_inc *branch);

#endif
