/* SPDX-License-Identifier: MIT */
/* gitindex.h - compare two git indexes by what they stage */
#ifndef GITINDEX_H
#define GITINDEX_H

#include "base/bytes.h"

/* Return true if both indexes are valid, and differ at most in their stat fields and caches. */
bool gitindex_equal(struct bytes a, struct bytes b);

#endif
