/* SPDX-License-Identifier: MIT */
/* hostjournal.h - compaction of a folder's journal */
#ifndef HOSTJOURNAL_H
#define HOSTJOURNAL_H

#include "base/err.h"
#include <stdint.h>

struct host;

/*
 * Compact the whole journal now, and set *freed to the number of bytes by which it has shrunk.
 * Call it from any thread, without the folder lock.  Returns ERR_AGAIN if the tree is about to be
 * rebuilt or very many changes are in progress, and ERR_NOSPC, ERR_IO or ERR_DAMAGED.
 */
enum err hostjournal_compact(struct host *h, uint64_t *freed) MUST_USE;
/* The same, but leave no dead byte in any file of the journal.  That needs free space. */
enum err hostjournal_erase(struct host *h) MUST_USE;

enum review { REVIEW_IF_DUE, REVIEW_THOROUGH, REVIEW_EVERY_BYTE }; /* of the older segments */

struct hostjournal_facts {
	enum review review;
	bool index_fits_memory;
	bool has_new_floor; /* no compaction has completed it */
	bool may_have_collected; /* blocks, since all segments were last examined with lookups */
};
/* Return true if a compaction must look up each stored block, to drop the dead ones. */
bool hostjournal_needs_lookups(const struct hostjournal_facts *facts);

#endif
