/* SPDX-License-Identifier: MIT */
/*
 * backup_edits.h - edits that the merge has put into the backup of a document
 *
 * Some programs save by renaming the document to a backup and putting a new file at its name.  A
 * concurrent edit in place follows the old file into that backup (CONFLICT_RENAMED).  If a
 * second save has removed the backup meanwhile, the edit keeps it (CONFLICT_KEPT).
 */
#ifndef PEERFS_BACKUP_EDITS_H
#define PEERFS_BACKUP_EDITS_H

#include "replica/tree/view/view.h"

struct backup_conflict {
	struct shown backup, document;
	struct dot edit;
	bool is_edit_a_copy; /* the backup shows a later version, and this one as a conflict copy */
};

/* Return true if an entry is a backup that has such an edit.  Empty files and git directories
 * are left out. */
bool backup_edits_find_by_backup(struct view *v, const struct shown *entry,
				 struct backup_conflict *ret);

/* Return true if an entry has such a backup.  The two names must agree up to the document's first
 * extension, as "plan.txt" and "plan.bak" do. */
bool backup_edits_find_by_document(struct view *v, const struct shown *entry,
				   struct backup_conflict *ret);

/* Return true if a file with a backup's name has come from the location of a document, by a rename
 * on another device than that of its latest version.  This needs the history. */
bool backup_edits_was_moved_aside(struct view *v, struct inode_id file,
				  const struct place *document, struct bytes backup);

/* Return the timestamp of the last version that a file had before it was both edited and moved
 * away from a location.  Returns 0 if that has not happened, and STALE_BASE_EXPIRED if the history
 * lacks the version. */
uint64_t backup_edits_base_timestamp(struct view *v, struct inode_id file,
				     const struct place *document);

/* Return true if the file that has the name in a conflict is a backup, by that name or because of
 * how it or its conflict copy has come there. */
bool backup_edits_is_backup(struct view *v, const struct shown *file, const struct shown *copy);

#endif
