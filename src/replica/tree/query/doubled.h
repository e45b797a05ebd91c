/* SPDX-License-Identifier: MIT */
/*
 * doubled.h - the entries that an adoption has added under a second name
 *
 * A pair of regular files is a conflict: the second name, "NAME (from DEVICE).EXT", is pinned.  A
 * name alone proves nothing, because users give such names too.
 *
 * Any other pair is only noted, because "resolve" must not remove a directory.  Each device lists
 * those in a hidden extended attribute of the root (peerfs-merge(7), DOUBLED FILES).
 *
 * Either kind follows its directory, and is settled when one of the two names is gone.
 */
#ifndef PEERFS_DOUBLED_H
#define PEERFS_DOUBLED_H

#include "replica/tree/view/view.h"

#define DOUBLED_KEY_PREFIX "peerfs.doubled." /* followed by the device's id in hex */

struct doubled_pair {
	struct inode_id dir;
	struct bytes name, copy; /* borrowed */
};

/* ---- conflicts ---- */

/* Remove the last " (from DEVICE)" from a name.  Returns false if the name has no such mark at its
 * end or before its extension. */
bool doubled_original(struct bytes name, uint8_t ret[NAME_BYTES_MAX], size_t *ret_len);

/* Return true if an entry is a file with such a mark, and a file beside it has the name without the
 * mark.  That file is put into *ret.  Files in the trash are no pair. */
bool doubled_find_rival(struct view *v, const struct shown *copy, struct shown *ret);

/* Do the same, but only if the name is pinned, so that the two files are in conflict. */
bool doubled_is_conflict(struct view *v, const struct shown *copy, struct shown *ret);

/* ---- notes ---- */

void doubled_encode(struct wr *to, const struct doubled_pair *pair);

/* Read the next pair of an attribute.  Returns false at its end, or if the pair is invalid. */
bool doubled_next(struct rd *r, struct doubled_pair *ret);

/* Append the pairs of the attribute with this key that are not settled.  Returns ERR_NODATA if
 * there is no such attribute. */
enum err doubled_load(struct view *v, const char *key, struct wr *to) MUST_USE;

/* Append those of all devices. */
enum err doubled_load_all(struct view *v, struct wr *to) MUST_USE;

#endif
