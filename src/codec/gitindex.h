/* SPDX-License-Identifier: MIT */
/* gitindex.h - read what a git index stages */
#ifndef GITINDEX_H
#define GITINDEX_H

#include "base/bytes.h"

/* Return true if both indexes are valid, and differ at most in their stat fields and caches. */
bool gitindex_equal(struct bytes a, struct bytes b);

struct gitindex_entry {
	struct bytes path;
	struct bytes id; /* of the staged contents: gitblob.h */
	/* The low bits of st_ino of the file in which git last found the staged contents. */
	uint32_t ino;
};

typedef void gitindex_visit(void *arg, const struct gitindex_entry *entry);

#define GITINDEX_ID_MAX 32 /* bytes */

/*
 * Visit each entry.  Returns false, without any visit, if the index is not valid.
 *
 * With core.splitIndex, most entries are in a second index, "sharedindex.ID".  *shared_id gets that
 * id, or no bytes.  Entries that replace one of those have no path.
 */
bool gitindex_each_entry(struct bytes index, gitindex_visit *visit, void *arg,
			 struct bytes *shared_id);

#endif
