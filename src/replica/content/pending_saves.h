/* SPDX-License-Identifier: MIT */
/*
 * pending_saves.h - the saves that a command must not overtake
 *
 * close() returns before a save is a version, and the history knows only versions.  A command is
 * one more later change (barrier.h), so it waits until no earlier save is pending.
 *
 * A save counts if its draft began before the command, and is closed or is a barrier.  No later
 * draft counts, so a file that is written for ever delays nothing.  A save that cannot be stored is
 * no barrier, but it is found too, so that the command can name it.
 */
#ifndef PEERFS_PENDING_SAVES_H
#define PEERFS_PENDING_SAVES_H

#include "replica/content/content.h"

struct saves_query {
	struct inode_id inode; /* the only file that counts, or zeros */
	/* Without an inode: files that are or were at or below this path, relative to the root. */
	struct bytes path;
	int64_t until_ms; /* drafts that were changed later do not count; 0 sets no limit */
	bool includes_open; /* committed drafts of files that are still open count too */
	uint64_t drafts_end; /* 0 at first; pending_saves_find() notes which drafts exist */
};

enum save_state {
	SAVE_NONE,
	SAVE_STALLED, /* its ingestion has failed, or lacks parts of the file */
	SAVE_DELAYED, /* appends.h delays it, until EV_FLUSH_APPENDS */
	SAVE_UNDER_WAY,
};

struct pending_save {
	enum save_state state;
	struct inode_id inode;
	uint64_t size;
	enum err error; /* why it is stalled; ERR_BUSY if nothing has failed */
};

/* Find a save that counts for a query.  A stalled one is returned only if there is no other.  now
 * is the monotonic time of events. */
struct pending_save pending_saves_find(struct content *c, struct saves_query *query, uint64_t now);

#endif
