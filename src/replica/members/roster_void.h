/* SPDX-License-Identifier: MIT */
/* roster_void.h - apply grants.h to a roster; for the files roster*.c alone */
#ifndef PEERFS_ROSTER_VOID_H
#define PEERFS_ROSTER_VOID_H

#include "replica/members/roster_impl.h"

/* The token of an admission that only lets a revocation follow.  It grants nothing. */
#define ROSTER_VOID_PLACEHOLDER ((struct hash){"placeholder"})

/* Entries of a record's vector that name no log, so that older releases ignore them. */
#define ROSTER_VOID_MARK_FINAL (DERIVED_BIT | 2) /* the removal's author undoes void grants */
#define ROSTER_VOID_MARK_UNDO (DERIVED_BIT | 3) /* the record undoes a void grant */

/* Visit the records that concern a device's role, from the last in the roster's order. */
#define ROSTER_VOID_EACH(r, device, n)                                                             \
	for (uint32_t n = (r)->voids.last[device]; (n) != SEATS_NONE;                              \
	     (n) = (r)->at[n].voids.previous)

bool roster_void_is_placeholder(const struct record_held *h);
bool roster_void_is_undo(const struct record_held *h);
bool roster_void_is_final(const struct record_held *h);

/* Judge the roster if it has grown.  The result has one entry for each record, by its number. */
struct grants roster_void_judge(struct roster *r);

/* These need a judged roster. */
bool roster_void_is_void_grant(const struct roster *r, uint32_t record);
/* Return true if a device has a void appointment as an admin, and no sound one. */
bool roster_void_is_void_admin(struct roster *r, uint32_t device);
/* Return true if a record has taken effect, and was written with a right that this device accepts.
 */
bool roster_void_is_decision(const struct roster *r, uint32_t record);

/* Return the role that a device's sound grants give it, or would if it had not left by itself. */
enum role roster_void_sound_role(const struct roster *r, uint32_t device);

/* Return the role of a record's subject according to the record's ancestors. */
enum role roster_void_role_before(struct roster *r, uint32_t record);

#endif
