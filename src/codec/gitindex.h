/* SPDX-License-Identifier: MIT */
/* gitindex.h - read what a git index stages */
#ifndef GITINDEX_H
#define GITINDEX_H

#include "base/bytes.h"

/* Return true if both indexes are valid, and differ at most in their stat fields and caches. */
bool gitindex_equal(struct bytes a, struct bytes b);

typedef void gitindex_visit(void *arg, struct bytes path);

/* Visit the path of each entry.  Returns false, without any visit, if the index is not valid. */
bool gitindex_each_path(struct bytes index, gitindex_visit *visit, void *arg);

#endif
