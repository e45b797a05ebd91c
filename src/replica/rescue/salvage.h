/* SPDX-License-Identifier: MIT */
/* salvage.h - write a saved edit into the tree that was loaded from a checkpoint */
#ifndef SALVAGE_H
#define SALVAGE_H

#include "codec/rescue_entry.h"
#include "replica/oplog/log.h"

struct salvage { /* everything is borrowed */
	struct view *view;
	struct log *log;
	const struct device_id *self;
	const char *device_name; /* for conflict names */
	bool has_purged; /* the base, or a checkpoint before it, has a purge */
	bool (*is_written)(void *arg, struct inode_id file); /* it has a draft */
	void *arg;
};

enum salvage_fate {
	SALVAGE_SHOWN, /* the tree has the edit, in its place or as a conflict copy */
	SALVAGE_ENDED, /* it was knowingly replaced or removed, or is shown and not ours to keep */
	SALVAGE_SAVED, /* this or another device has written it again; that copy may be gone */
	SALVAGE_LOST
};
enum err salvage_judge(const struct salvage *s, const struct rescue_entry *entry,
		       enum salvage_fate *ret) MUST_USE;

/*
 * Write a lost edit with ordinary records, and create the directories that it needs.  A new entry
 * gets its own name if that is free and no other version of it has been saved.  Any other gets a
 * conflict name.  No file is created if one of the two names has the same contents.  The edit is
 * marked as saved in either case.  *ret is the new inode, or {0, 0}.
 * An awaited version overwrites its substitute instead (tree/merge/unread.h).
 */
enum err salvage_write(const struct salvage *s, const struct emitter *emitter,
		       const struct rescue_entry *entry, struct inode_id *ret) MUST_USE;

/* Return true if some device has saved the version in a record with salvage_write(). */
bool salvage_has_saved(struct view *v, const struct record *r);

#endif
