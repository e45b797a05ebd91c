/* SPDX-License-Identifier: MIT */
/*
 * checkpoints.h - the checkpoints that this device stores
 *
 * Heads and parts are journal entries, and rows say where they are.  Deleting the rows lets a
 * compaction drop the entries.
 */
#ifndef CHECKPOINTS_H
#define CHECKPOINTS_H

#include "codec/checkpoint_format.h"
#include "replica/step/node_io.h"
#include "replica/step/step.h"

struct checkpoint {
	struct checkpoint_id id;
	struct checkpoint_head head; /* it borrows from raw */
	struct wr raw;
	uint32_t parts, stored; /* the first `stored` parts are here */
	bool is_adopted; /* it is or was the base */
	int64_t date_ms; /* if so: this device had learned of all its changes by this date */
};

struct checkpoints;
struct checkpoints *checkpoints_new(struct kv *kv, const struct node_io *io); /* NULL: no memory */
void checkpoints_free(struct checkpoints *all); /* accepts NULL */
enum err checkpoints_load(struct checkpoints *all) MUST_USE;

/* The results are valid until the checkpoint is dropped.  They ascend; NULL ends the list. */
struct checkpoint *checkpoints_at(const struct checkpoints *all, size_t position);
struct checkpoint *checkpoints_find(const struct checkpoints *all, const struct checkpoint_id *id);

/* Add a head, whose signature the caller has checked.  It may be here already.  Returns
 * ERR_MALFORMED, or ERR_EXIST if another checkpoint has its label. */
enum err checkpoints_add_head(struct checkpoints *all, struct step *s, struct bytes raw,
			      struct checkpoint **ret) MUST_USE;
/* Write a part to the journal.  The author does this before there is a head. */
enum err checkpoints_add_part(struct checkpoints *all, struct step *s, struct bytes raw) MUST_USE;
/* Replay J_PART, whose body is at this offset.  Replaying it twice does no harm. */
enum err checkpoints_replay_part(struct checkpoints *all, struct bytes raw, uint64_t at) MUST_USE;
enum err checkpoints_set_adopted(struct checkpoints *all, struct checkpoint *c,
				 int64_t date_ms) MUST_USE;
/* Forget a checkpoint and its parts, and free it. */
enum err checkpoints_drop(struct checkpoints *all, struct checkpoint *c) MUST_USE;
/* Forget the parts that belong to no head. */
enum err checkpoints_drop_orphans(struct checkpoints *all) MUST_USE;

/* Return true if a J_CHECKPOINT or J_PART entry, with its body at this offset, is still needed. */
bool checkpoints_needs(struct checkpoints *all, enum journal_kind kind, struct bytes body,
		       uint64_t at);

/* Append a stored part, as it travels.  Returns ERR_DAMAGED if its hash is wrong. */
enum err checkpoints_read(struct checkpoints *all, const struct checkpoint *c, uint32_t index,
			  struct wr *to) MUST_USE;
/* Append the decrypted body of a stored part.  Without its key, *kind is set and ERR_NOENT is
 * returned.  Other errors are ERR_DAMAGED and ERR_MALFORMED. */
enum err checkpoints_open(struct checkpoints *all, const struct checkpoint *c, uint32_t index,
			  enum checkpoint_part_kind *kind, struct wr *to) MUST_USE;

#endif
