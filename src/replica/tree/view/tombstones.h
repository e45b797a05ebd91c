/* SPDX-License-Identifier: MIT */
/* tombstones.h - leave old tombstones out of a checkpoint, on all members alike: peerfs-merge(7) */
#ifndef PEERFS_TOMBSTONES_H
#define PEERFS_TOMBSTONES_H

#include "replica/tree/rows.h"

/* Do a part of snapshot_mark() or of snapshot_prune().  Return ERR_AGAIN if more is left. */
enum err tombstones_mark(struct view *v, struct rows_pass *pass) MUST_USE;
enum err tombstones_drop(struct view *v, struct rows_pass *pass) MUST_USE;

/* Remove the marks that a record concerns, and set v->met_revival if it needs a tombstone that a
 * checkpoint may have dropped.  Call it when the record is in its registers. */
void tombstones_note(struct view *v, const struct record *r);

#endif
