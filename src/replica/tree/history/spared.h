/* SPDX-License-Identifier: MIT */
/*
 * spared.h - the old versions that the collector keeps as the last readable ones of their files,
 * and the removed entries that a conflict offers (retention/offers.c)
 *
 * Only the collector writes these rows.  Thinning, eviction and the expiry of names read them.
 * They are not journaled: each round finds them again.  Failures are in v->bad.
 */
#ifndef PEERFS_SPARED_H
#define PEERFS_SPARED_H

#include "replica/tree/rows.h"

struct spared {
	struct inode_id inode;
	struct dot version;
	struct inode_id file; /* the existing file; after a save by rename, it differs from inode */
};

void spared_put(struct view *v, const struct spared *s);
void spared_delete(struct view *v, const struct spared *s);
/* Advance *s, which starts zeroed, to the next row.  Returns false after the last. */
bool spared_next(struct view *v, struct spared *s);
/* Return true if a version of an inode is spared.  NULL stands for any version. */
bool spared_has(struct view *v, struct inode_id inode, const struct dot *version);

#endif
