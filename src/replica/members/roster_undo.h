/* SPDX-License-Identifier: MIT */
/* roster_undo.h - the records with which an admin undoes void grants */
#ifndef PEERFS_ROSTER_UNDO_H
#define PEERFS_ROSTER_UNDO_H

#include "replica/members/roster.h"

/* Return true if this device should write a record that undoes a grant. */
bool roster_undo_is_due(struct roster *r);

/*
 * Append the next such record, which the caller adds to the roster.  Returns ERR_NOENT if none is
 * due, and the errors of roster_write().
 */
enum err roster_undo_write(struct roster *r, int64_t wall_ms, struct wr *record) MUST_USE;

/* Return true if a device, given by its number, has this role only by a grant that is to be undone.
 */
bool roster_undo_takes(struct roster *r, uint32_t device, enum role role);

/*
 * Append an admission that grants nothing, for a device that is not a member.  Every release needs
 * one before it obeys a revocation of that device.  The errors are those of roster_write().
 */
enum err roster_undo_write_placeholder(struct roster *r, const struct device_id *device,
				       int64_t wall_ms, struct wr *record) MUST_USE;

/* Return true if a record is such an admission. */
bool roster_undo_is_placeholder(const struct member_record *m);

/*
 * Mark the complete vector of a revocation or demotion, so that the grants that it voids are undone
 * even if an admin with an older release accepts them.  Returns ERR_NOMEM.
 */
enum err roster_undo_mark_final(struct vector **vec) MUST_USE;

#endif
