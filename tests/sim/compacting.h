/* SPDX-License-Identifier: MIT */
/* compacting.h - compaction of a simulated journal */
#ifndef COMPACTING_H
#define COMPACTING_H

#include "world.h"

/* Compact a part of the journal now and then.  Call it just before the index commits. */
void compacting_run(struct simnode *n);
/* Like simdisk_frame(), but return what is left of the compacted part first. */
bool compacting_next(const struct simdisk *d, size_t *at, uint64_t *payload_at,
		     struct bytes *payload);
/* Compact the whole journal, and commit.  Returns false if the node cannot do that now. */
bool compacting_run_fully(struct simnode *n);
/* Return bytes of the journal, or NULL if they do not exist or a compaction has dropped them. */
const uint8_t *compacting_find(const struct simdisk *d, uint64_t at, uint32_t len);

#endif
