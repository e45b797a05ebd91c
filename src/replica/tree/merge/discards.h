/* SPDX-License-Identifier: MIT */
/* discards.h - discard records, and the files on which old and new devices disagree */
#ifndef PEERFS_DISCARDS_H
#define PEERFS_DISCARDS_H

#include "replica/tree/merge/reg.h"

/* Add a discard record to its file's row and store the row.  Return false if nothing changed. */
bool discards_apply(struct view *v, struct inode_row *file, const struct record *r);

/* Record whether a file is disputed now. */
void discards_set_disputed(struct view *v, struct inode_id file, bool disputed);

/* Record that a disputed file is being garbage-collected. */
void discards_collect(struct view *v, struct inode_id file);

/* Record that a checkpoint has left out a disputed file.  No rebuild finds that file again. */
void discards_set_needed(struct view *v);
/* Return true if the tree differs from that of a device that skips discard records. */
bool discards_are_needed(struct view *v);

/* Assert I1. */
void discards_check(struct view *v, uint64_t disputed_count);

#endif
