/* SPDX-License-Identifier: MIT */
/*
 * waiting_drafts.h - committed drafts whose base is not completely on this device
 *
 * Ingestion needs the parts of the base around each change.  If no member has them, the draft waits
 * for ever, and keeps old versions and purges waiting too.  It holds acknowledged data, and a
 * former member may return with the base, so only the user can give it up.
 */
#ifndef WAITING_DRAFTS_H
#define WAITING_DRAFTS_H

#include "replica/content/content.h"

struct waiting_draft {
	uint64_t number;
	struct inode_id inode;
	bool is_removed; /* its file has no name */
	struct inode_id copy_dir; /* where it is to become a conflict copy, if copy_name is set */
	char copy_name[NAME_BYTES_MAX + 1];
};

/* Find the waiting draft with the lowest number above `after`.  Return false if there is none. */
bool waiting_drafts_next(struct content *c, uint64_t after, struct waiting_draft *ret);

/*
 * Discard a waiting draft, and the later writes that lie over it.
 *
 * Returns ERR_NOENT if no such draft waits, ERR_EXIST if its file has a name, ERR_BUSY if the file
 * is open, and ERR_AGAIN during an attempt to ingest the draft.
 */
enum err waiting_drafts_discard(struct content *c, struct step *s, uint64_t number) MUST_USE;

#endif
