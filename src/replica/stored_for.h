/* SPDX-License-Identifier: MIT */
/*
 * stored_for.h - find the guest, or the gateway's user, for whom a device has made a change
 *
 * A new entry has that person's name in PROTECTION_VIA_KEY.  A later rename, removal or restore
 * gives the entry a *mark*: a hidden attribute that names the device, the person, and a range of
 * timestamps.  The history keeps the attributes of a removed entry.
 */
#ifndef PEERFS_STORED_FOR_H
#define PEERFS_STORED_FOR_H

#include "replica/node.h"
#include "replica/tree/query/changes.h"

constexpr size_t STORED_FOR_KEY_MAX = 32;

struct stored_for {
	bool is_set; /* Otherwise the device's own user has made the change. */
	char person[MEMBER_NAME_MAX + 1]; /* "" if the name is unknown */
};

struct stored_for_mark {
	struct device_id device;
	uint64_t after_t, until_t; /* the changes with a timestamp in (after_t, until_t] */
	char person[MEMBER_NAME_MAX + 1];
};

/* Return a timestamp between those of this device's earlier changes and its later ones. */
uint64_t stored_for_now(struct node *n);

/* Write the key of a mark, or write or read its value. */
void stored_for_key(const struct stored_for_mark *mark, char ret[STORED_FOR_KEY_MAX]);
void stored_for_encode(const struct stored_for_mark *mark, struct wr *to);
bool stored_for_decode(struct bytes value, struct stored_for_mark *ret);

/* Find the person behind a change.  The callback of changes_of_name() may call this.  An
 * unreadable attribute counts as absent. */
struct stored_for stored_for_change(struct node *n, const struct changes_event *event);

/* Do the same for the removal or rename of an entry that has ended. */
struct stored_for stored_for_end(struct node *n, const struct past_entry *entry);

/* Do the same for a version of a file.  It needs the version's inode, dot and t. */
struct stored_for stored_for_version(struct node *n, const struct past_version *version);

#endif
