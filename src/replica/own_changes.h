/* SPDX-License-Identifier: MIT */
/*
 * own_changes.h - whether the tree has all changes that this device has made
 *
 * A store that was restored from a backup lacks the device's later changes.  It may look like any
 * other store, so only the members can tell.
 */
#ifndef PEERFS_OWN_CHANGES_H
#define PEERFS_OWN_CHANGES_H

#include <stdint.h>

struct node;

/* Return true if the folder has no other member. */
bool own_changes_have_no_witness(const struct node *n);

/* Return true if the tree has everything that at least one connected member has. */
bool own_changes_match_one_member(struct node *n);

/* Return true if each other member has signed an acknowledgement after a time, and the tree has
 * everything that those name. */
bool own_changes_match_all_members(struct node *n, int64_t since_ms);

#endif
