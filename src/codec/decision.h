/* SPDX-License-Identifier: MIT */
/*
 * decision.h - the body of REC_DECISION, which says what a member decided about a mass change
 *
 * STORED(0.1.0): the record is no part of the tree, so the first release stores, relays and skips
 * it.  It travels in the log and not in the roster, which has room for only a few thousand records.
 * For the same reason an invalid body is not malformed: the record is then skipped. peerfs-store(5)
 * has the layout.
 */
#ifndef DECISION_H
#define DECISION_H

#include "codec/record.h"

#define REC_DECISION 8 /* a record kind; codec/record carries its body as an unknown one */
#define DECISION_BYTES 57
#define DECISION_RESTORING_OPS 1024 /* records after a DECISION_RESTORING that it applies to */

enum decision_kind {
	DECISION_ACCEPTED = 1, /* all changes of the subject up to last */
	DECISION_REJECTED = 2, /* the change from first to last has been undone */
	DECISION_RESTORING = 3, /* the next records undo a change of the subject */
	DECISION_INTENDED = 4 /* the next record is an intended removal; the other fields are 0 */
};

struct decision {
	enum decision_kind kind;
	struct device_id subject; /* the author of the mass change */
	uint64_t first, last; /* timestamps of its records */
	uint64_t overwritten; /* DECISION_REJECTED: the files that undoing it has replaced */
};

/* Fill in the kind, inode and body of a record.  The record borrows body. */
void decision_encode(const struct decision *d, uint8_t body[DECISION_BYTES], struct record *ret);

/* Return false if the record is not a decision that this version understands. */
bool decision_decode(const struct record *r, struct decision *ret);

/* Return true if a record is one of those that the DECISION_RESTORING with this dot applies to. */
static inline bool decision_marks(struct dot mark, const struct record *r)
{
	return r->dot.inc == mark.inc && r->dot.op - mark.op <= DECISION_RESTORING_OPS;
}

#endif
