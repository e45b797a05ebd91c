/* SPDX-License-Identifier: MIT */
/*
 * former.h - find the entries that have or had a path, and may equal one outside the folder
 *
 * The search follows every directory that has had a part of the path, even if it was moved or
 * removed and another one has its name now.  It reads no contents.
 */
#ifndef PEERFS_FORMER_H
#define PEERFS_FORMER_H

#include "replica/tree/query/past.h"

struct former_query {
	const char *path; /* from the root */
	enum inode_type type;
	uint64_t size; /* of a file */
	struct bytes target; /* of a symbolic link */
};

struct former_match {
	struct inode_id inode;
	struct dot
		version; /* to be compared; zeros if the entry has no contents, and so is equal */
	bool is_current; /* the path shows the same now */
	/* The entry is in the folder, perhaps edited or moved, or a later file with its name is.
	 * The trash does not count. */
	bool still_exists;
	const char *moved_to; /* its path from the root, if only that has changed; or NULL */
};

typedef void former_visit(void *arg, const struct former_match *match);

/* Call visit() for each match.  It must not use the view.  Returns ERR_NOMEM, ERR_IO or
 * ERR_DAMAGED, but no error for a path that is unknown. */
enum err former_find(struct view *v, const struct former_query *query, former_visit *visit,
		     void *arg) MUST_USE;

#endif
