/* SPDX-License-Identifier: MIT */
/*
 * backups.h - ignored files that stay so under another form of their name, and copies of them
 *
 * No rule matches the name of such a file, so the file stores a *mark* with the name of the ignored
 * file, its *origin*.  That counts only while the present name is a form of it.  The origin can
 * thus be stored before a rename, and need never be removed.  In the mark of a copy, a NUL and the
 * hash of the copied bytes follow.
 */
#ifndef PEERFS_BACKUPS_H
#define PEERFS_BACKUPS_H

#include "fuse/ignore/trees.h"

#define BACKUPS_RULE "backups and copies of ignored files"

struct backup_mark {
	uint8_t origin[NAME_BYTES_MAX];
	size_t origin_len;
	bool is_copy; /* Otherwise the ignored file itself was renamed or linked. */
	struct hash contents; /* of a copy, when it was made */
};

/* Return true if an ignored file has this name as a backup or a copy, and get its mark.  The caller
 * holds the lock. */
bool backups_find(struct trees *t, struct inode_id file, struct bytes name,
		  struct backup_mark *ret);

/* Store the mark of an ignored file.  After a failure the file stays here all the same, and the
 * status says that no rule matches.  The caller does not hold the lock. */
void backups_mark(struct trees *t, struct inode_id file, const struct backup_mark *mark);

/* Make an ignored file a backup, if a new name is a longer form of its name or a form of its
 * origin.  Returns true in that case.  The caller does not hold the lock. */
bool backups_keep(struct trees *t, const struct shown *file, struct bytes new_name);

#endif
