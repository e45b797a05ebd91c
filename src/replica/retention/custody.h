/* SPDX-License-Identifier: MIT */
/*
 * custody.h - facts about who else has an old version
 *
 * A cache may drop a retained version only if it cannot have the last copy.  A keeper's promise
 * says nothing about versions that have ended, and clocks cannot order a version and a change of
 * the roster.  Two facts are therefore recorded at the moment when they are known:
 *
 * - Enough keepers had confirmed a version when this device ended it.  They retain it from then on.
 *   A rebuilt index has lost this fact, and the version then stays here until it expires.
 * - This device held a bundle when custody changed: it became or stopped being a keeper, its role
 *   changed, or a writer left.  The replay of the journal restores this fact.
 *
 * Errors are ERR_NOMEM and ERR_IO.  A query that fails gives the answer that keeps the version.
 */
#ifndef CUSTODY_H
#define CUSTODY_H

#include "replica/members/roster.h"
#include "replica/tree/view/view.h"

/* Record that enough keepers have the current versions of a file. */
enum err custody_note_confirmed(struct kv *kv, struct view *view, struct inode_id file) MUST_USE;
bool custody_is_confirmed(struct kv *kv, struct dot version);
enum err custody_forget_confirmed(struct kv *kv, struct dot version) MUST_USE;

/* Return true if a record of the roster removes a device that may have been a writer. */
bool custody_removes_writer(const struct roster *roster, const struct member_record *record);
/* Return true if a record of the roster may leave this device with the last copy of a version. */
bool custody_may_change(const struct roster *roster, const struct member_record *record,
			const struct device_id *self);

/* Record the bundles that are held at such a change.  held may be NULL. */
enum err custody_note_change(struct kv *kv, const struct vector *held) MUST_USE;
bool custody_was_held_at_change(struct kv *kv, struct where bundle);

#endif
