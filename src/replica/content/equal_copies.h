/* SPDX-License-Identifier: MIT */
/* equal_copies.h - conflict copies that turn out to equal the save which has caused them */
#ifndef PEERFS_EQUAL_COPIES_H
#define PEERFS_EQUAL_COPIES_H

#include "replica/content/content.h"

/* Note that a save at one place has just linked a version under a conflict name beside it. */
void equal_copies_note_copy(struct content *c, const struct place *saved, struct bytes copy_name,
			    struct dot version);
/* Note that a save in place leaves the previous version of a file as a conflict copy. */
void equal_copies_note_spared(struct content *c, struct inode_id file, struct dot version);
/* Find a copy that has the contents of its finished save, and stop watching it.  Returns false if
 * there is none. */
bool equal_copies_take(struct content *c, bool takes_overdue, struct shown *ret);
/* Mark the copies that are still watched although their saves have ended. */
void equal_copies_note_overdue(struct content *c);

#endif
