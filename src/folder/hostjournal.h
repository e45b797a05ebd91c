/* SPDX-License-Identifier: MIT */
/* hostjournal.h - compaction of a folder's journal */
#ifndef HOSTJOURNAL_H
#define HOSTJOURNAL_H

#include "store/segments.h"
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
/* Start a compaction in the background if one is due.  Call it without the folder lock. */
void hostjournal_look(struct host *h, uint64_t now);

struct hostjournal_range {
	uint64_t from, to;
	bool ends_in_frames; /* result: to is after the compacted part */
};
/* Call journal_scan() while no compaction runs.  Call it without the folder lock. */
enum err hostjournal_scan(struct host *h, struct hostjournal_range *range, segments_visitor *visit,
			  void *arg) MUST_USE;

#endif
