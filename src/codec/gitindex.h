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

struct gitindex { /* It borrows the bytes of its file. */
	/* With core.splitIndex, most entries are in a second index, "sharedindex.ID".  This is that
	 * id, or no bytes. */
	struct bytes shared_id;

	struct bytes entries, bitmaps; /* private, like the rest */
	uint32_t version, count;
	size_t id_len;
};

/* Check a file, and describe it.  Returns false if it is not a valid index. */
bool gitindex_parse(struct bytes file, struct gitindex *ret);

/* Visit each entry.  shared is the index that shared_id names, or NULL if there is none.  Returns
 * false, without any visit, if the two do not belong together. */
bool gitindex_each_entry(const struct gitindex *index, const struct gitindex *shared,
			 gitindex_visit *visit, void *arg);

#endif
