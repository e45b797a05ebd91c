/* SPDX-License-Identifier: MIT */
/*
 * inspect.h - verify an object, repair it, or bring it back
 *
 * Both functions read the whole object with one request.  A bad block is reported to the replica,
 * and stored again if the cache has it.  A block that was reported earlier and is good again is
 * given back to the replica.  ERR_NOENT: the pack is not remote.
 */
#ifndef INSPECT_H
#define INSPECT_H

#include "store/remote/remote.h"

struct inspect_counts {
	uint64_t blocks, bytes; /* that were read */
	uint64_t damaged; /* blocks that the replica was using */
};

/* Verify a remote pack, and add to the counts. */
enum err inspect_pack(struct remote *r, uint32_t no, struct inspect_counts *counts) MUST_USE;

/* Make a remote pack local.  This makes no request if all of it is cached. */
enum err inspect_bring_back(struct remote *r, uint32_t no) MUST_USE;

#endif
