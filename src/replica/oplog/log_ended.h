/* SPDX-License-Identifier: MIT */
/*
 * log_ended.h - which logs have ended, and when they leave this device's vectors
 *
 * Each checkpoint has the table of its parent, and adds a generation with the logs that had ended
 * within the parent.  A device can read the vectors that name a generation of its base.  It writes
 * such vectors once the floors of all members have that generation, so that every new index and
 * every bucket's log has it before the first bundle that names it.
 *
 * A log that is wrongly taken to have ended does no harm.  It is listed again when it continues.
 */
#ifndef PEERFS_LOG_ENDED_H
#define PEERFS_LOG_ENDED_H

#include "codec/checkpoint_format.h"
#include "replica/members/roster.h"

struct log;

/*
 * Compute the table for a checkpoint whose parent is the base.  The result depends only on the
 * parent, so two admins that propose at once agree on it.  Returns ERR_NOMEM.
 */
enum err log_ended_next(const struct log *l, struct roster *roster,
			const struct checkpoint_head *parent, const struct ended **ret) MUST_USE;

/* Leave the logs out of the vectors that a checkpoint with this number has as ended. */
void log_ended_set_common_floor(struct log *l, uint64_t number);

/* Return the lowest number of a checkpoint from which the bundles here can all be read. */
uint64_t log_ended_floor_needed(const struct log *l);

/* Let a vector from a peer or a row use this device's table.  Returns the vector. */
const struct vector *log_ended_bind(const struct log *l, const struct vector *v);

#endif
