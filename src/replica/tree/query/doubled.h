/* SPDX-License-Identifier: MIT */
/*
 * doubled.h - the entries that an adoption has added under a second name
 *
 * Each device lists its pairs of names in a hidden extended attribute of the root, so that all
 * members can show them (peerfs-merge(7), DOUBLED FILES).  A pair follows its directory, and is
 * settled when either name is gone.
 */
#ifndef PEERFS_DOUBLED_H
#define PEERFS_DOUBLED_H

#include "replica/tree/view/view.h"

#define DOUBLED_KEY_PREFIX "peerfs.doubled." /* followed by the device's id in hex */

struct doubled_pair {
	struct inode_id dir;
	struct bytes name, copy; /* borrowed */
};

void doubled_encode(struct wr *to, const struct doubled_pair *pair);

/* Read the next pair of an attribute.  Returns false at its end, or if the pair is invalid. */
bool doubled_next(struct rd *r, struct doubled_pair *ret);

/* Append the pairs of the attribute with this key that are not settled.  Returns ERR_NODATA if
 * there is no such attribute. */
enum err doubled_load(struct view *v, const char *key, struct wr *to) MUST_USE;

/* Append those of all devices. */
enum err doubled_load_all(struct view *v, struct wr *to) MUST_USE;

#endif
